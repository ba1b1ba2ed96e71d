// Buttons for plans, drills and playbooks, and the button that helps with each problem.

import { path } from "./api.js";
import { actionButton } from "./dialog.js";
import { h } from "./dom.js";
import { duration, field, select, share } from "./fields.js";
import { capitalize } from "./format.js";
import { dnsOnlyDrillModes, drillModes } from "./locations.js";
import {
  backendButtons, clearForcedStatus, endActivation, endMaintenance, endpointButtons, locationButtons, profileButtons, resetBreaker,
  serviceLocationButtons, toggleFailover, toggleSteering,
} from "./overrides.js";

export const undoChange = (change) => document.body.dataset.admin === "true" && actionButton("Undo change", {
  title: `Undo change ${change}`, submitLabel: "Undo", danger: true, method: "POST", path: path("plan", "undo"), body: { change },
  text: "Only this change will be reverted. Later changes and overrides stay in effect.",
});

export const stopDrill = (drill, name, properties) => actionButton("Stop drill", {
  title: `Stop drill in ${name}`, submitLabel: "Stop", danger: true, method: "POST", path: path("drills", drill.id, "abort"),
  key: drill.id,
}, properties);

const limit = (label, name) => field(label, { name, type: "number", min: 0, step: name === "maxErrors" ? 1 : "any", "data-in": "hypothesis" });

const limitFields = (dnsOnly) => [
  limit("Maximum recovery time (s)", "maxRecoverySeconds"),
  limit("Maximum time until DNS has moved (s)", "maxDnsSeconds"),
  ...(dnsOnly ? [] : [limit("Maximum number of failed requests", "maxErrors")]),
];

// startDrill opens the form for a drill of a whole location or, if profiles are given, of one of them.
export function startDrill({ locations, dnsOnly }, profiles) {
  return actionButton("Start a drill", {
    title: profiles?.length === 1 ? `Start a drill of ${profiles[0]}` : "Start a drill", submitLabel: "Start", danger: true,
    method: "POST", path: "/v1/drills", canForce: true,
    text: "The drill ends automatically. You can stop it earlier from any node. Leave a limit empty to skip it.",
    body: { profile: profiles?.[0] },
    fields: () => [
      profiles?.length > 1 && select("Service", "profile", profiles.map((name) => [name, name])),
      select("Location", "location", locations.filter((l) => !l.disableGateway).map((l) => [l.id, l.name])),
      select("Mode", "mode", Object.entries(dnsOnly ? dnsOnlyDrillModes : drillModes).map(([mode, text]) => [mode, `${mode}: ${text}`])),
      duration("5m"),
      share(),
      ...limitFields(dnsOnly),
      limit("Maximum detection time in outage mode (s)", "maxDetectionSeconds"),
    ],
  }, { class: "primary" });
}

const stepsPass = "The checks found no step that would fail now.";

export const rehearse = ({ name }, { dnsOnly }) => actionButton("Rehearse", {
  title: `Rehearse playbook ${name}`, submitLabel: "Start", danger: true, method: "POST", path: "/v1/drills", body: { playbook: name },
  text: "The steps move real clients and call the webhooks. Nothing returns until you start the way back. Leave a limit empty to skip it.",
  fields: () => limitFields(dnsOnly), noFindings: stepsPass, canForce: true,
});

export const failOver = ({ name, from }, fromName) => actionButton("Fail over", {
  title: `Fail over with playbook ${name}`, submitLabel: "Fail over", danger: true,
  method: "POST", path: path("playbooks", name, "failover"), body: { location: from }, noFindings: stepsPass,
  text: `Use this only if ${fromName} has been lost. The steps do not wait for it, and the whole location is disabled after them.`,
});

const continuations = {
  approve: ["Approve", "The run will continue with the next step."],
  retry: ["Retry", "The step will be repeated, and the run will continue if it succeeds."],
  skip: ["Skip", "The run will continue as if the step had succeeded. Skip it only if you have done its work yourself."],
  back: ["Start the way back", "All steps of the way back will run."],
};

// continueRun returns the button for one of the actions of a run. The request names the current
// step, so it is refused if the run moves on while the dialog is open.
export function continueRun({ id, playbook: run }, action, properties) {
  const [label, effect] = continuations[action];
  const goesBack = action === "back";
  const steps = run.steps.filter((s) => (goesBack ? s.back && s.kind !== "stay" : s.number === run.step));
  return actionButton(label, {
    title: `${goesBack ? label : `${label} step ${run.step}`} of playbook ${run.name}`,
    submitLabel: goesBack ? "Start" : label, danger: action === "skip",
    method: "POST", path: path("drills", id, "continue"), body: { action, step: run.step }, noFindings: stepsPass,
    text: [effect, steps.map((s) => h("strong", { class: "step" }, `${s.number}. ${capitalize(s.title)}`))],
  }, properties);
}

export const abortRun = ({ id, playbook: run }) => actionButton("Abort", {
  title: `Abort playbook ${run.name}`, submitLabel: "Abort", danger: true, method: "POST", path: path("drills", id, "abort"),
  text: "The run will end without its remaining steps.",
}, {});

// problemAction returns the button or link that helps with a problem, if there is one.
export function problemAction(problem, page) {
  const { locations, status, limited } = page;
  const [kind, ...rest] = (problem.subject ?? "").split("/");
  const id = rest.join("/");
  const locationOf = (locationID) => ({ id: locationID, name: locationID, ...locations.find((l) => l.id === locationID) });
  const toggle = (locationID, disableGateway) => {
    const location = { ...locationOf(locationID), disableGateway };
    return !limited && locationButtons(location, page, ` ${location.name}`)[0];
  };
  const undo = problem.change && problem.text.match(/meridian plan undo (\S+) --reason WHY/);
  if (undo) return undoChange(undo[1]);
  switch (problem.code) {
    case "location_avoided":
    case "location_returning":
    case "load_shifted": {
      const steered = status.data.services?.some((s) => s.profile === rest[0] && s.steeringState === "active");
      return kind === "profileLocation" && steered && toggleSteering(rest[0], true);
    }
    case "steering_stopped":
      return kind === "service" ? !limited && toggleSteering(null, false) : toggleSteering(id, false);
    case "location_lost":
    case "down_unconfirmed":
      return kind === "location" && toggle(id, false);
    case "switched_off":
    case "partly_drained":
      return {
        location: () => toggle(id, true),
        profile: () => profileButtons({ name: id, profileStatus: "Disabled" })[0],
        profileLocation: () => serviceLocationButtons({ name: rest[0] }, locationOf(rest[1])).find((b) => b.textContent === "Enable"),
        endpoint: () => endpointButtons({ name: rest[0] }, { name: rest[1], endpointStatus: "Disabled" })[0],
        backend: () => backendButtons({ name: id, disabled: true })[0],
      }[kind]?.();
    case "maintenance":
      return endMaintenance(id);
    case "frozen":
      return !limited && toggleFailover(false);
    case "location_activated":
      return endActivation(id);
    case "serving_best_effort":
    case "serving_nothing": {
      const healthyButDisabled = problem.remedies?.find((subject) => subject.startsWith("location/"))?.split("/")[1];
      return healthyButDisabled && toggle(healthyButDisabled, true);
    }
    case "breaker_open":
      return !problem.text.includes("is held closed") && resetBreaker(id);
    case "verdict_forced":
      return kind === "target" && clearForcedStatus(id);
    case "drill_running":
    case "playbook_running":
    case "playbook_stopped":
      return h("a", { href: "#drills" }, "Drills");
    case "backends_out":
    case "backend_down":
      return h("a", { href: "#backends" }, "Backends");
    default:
      return null;
  }
}
