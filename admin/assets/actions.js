// Buttons that change something. Each opens the confirmation dialog.

import { path } from "./api.js";
import { button } from "./components.js";
import { confirmChange } from "./dialog.js";
import { h } from "./dom.js";
import { dnsOnlyDrillModes, drillModes } from "./locations.js";

// actionButton opens the dialog for a change. The title of the change is also the
// accessible name of the button.
const actionButton = (label, change, properties = { class: "small" }) =>
  button(label, () => confirmChange(change), { "aria-label": change.title, ...properties });

// toggleButton disables the named object if it is enabled, and enables it otherwise.
function toggleButton(name, enabled, change, labelSuffix = "") {
  const verb = enabled ? "Disable" : "Enable";
  return actionButton(verb + labelSuffix, { title: `${verb} ${name}`, submitLabel: verb, danger: enabled, canExpire: enabled, method: "PATCH", ...change });
}

export function toggleLocation({ id, name, disableGateway: disabled, drill }, { dnsOnly }, labelSuffix) {
  if (drill) return stopDrill(drill, name);
  return toggleButton(name, !disabled, {
    path: path("locations", id), body: { disableGateway: !disabled },
    text: disabled ? "The location will be returned in DNS answers again."
      : `The location will be withdrawn from DNS immediately. ${dnsOnly
        ? "Clients with a cached answer keep using it until the TTL ends." : "Requests that still arrive will be relayed to other locations."}`,
  }, labelSuffix);
}

export const toggleServiceLocation = (profile, { id, name }, enabled) => toggleButton(`${profile.name} in ${name}`, enabled, {
  path: path("profiles", profile.name, "locations", id), body: { disableGateway: enabled },
  text: `Only the DNS answers of ${profile.name} will change.`,
});

export function toggleEndpoint(profile, endpoint) {
  const enabled = endpoint.endpointStatus === "Enabled";
  return toggleButton(`endpoint ${profile.name}/${endpoint.name}`, enabled, {
    path: path("profiles", profile.name, "endpoints", endpoint.name), body: { endpointStatus: enabled ? "Disabled" : "Enabled" },
    scenario: () => ({ profile: profile.name, endpoints: [{ profile: profile.name, endpoint: endpoint.name, state: enabled ? "disabled" : "enabled" }] }),
  });
}

export function toggleProfile({ name, profileStatus }) {
  const enabled = profileStatus === "Enabled";
  return toggleButton(`profile ${name}`, enabled, {
    path: path("profiles", name), body: { profileStatus: enabled ? "Disabled" : "Enabled" },
    text: enabled && "DNS queries for this name will no longer return any endpoint.",
  }, " profile");
}

// toggleSteering stops or resumes the automatic steering of a profile, or of all if profile is null.
export function toggleSteering(profile, stop, labelSuffix = " steering") {
  const verb = stop ? "Stop" : "Resume";
  return actionButton(verb + labelSuffix, {
    title: `${verb} steering of ${profile ?? "all profiles"}`, submitLabel: verb, danger: stop, canExpire: stop,
    method: "PATCH", path: profile ? path("steering", profile) : path("steering"), body: { stopped: stop },
    text: stop
      ? "Traffic that was moved automatically will return, even to a location that is failing or full. Health checks will still cause failover."
      : "Traffic will be moved away from failing or full locations again.",
  });
}

export const toggleBackend = ({ name, disabled }) =>
  toggleButton(`backend ${name}`, !disabled, { path: path("backends", name), body: { disabled: !disabled } });

export const resetBreaker = (name) => actionButton("Reset breaker", {
  title: `Reset breaker of ${name}`, submitLabel: "Reset", method: "POST", path: path("breakers", name, "reset"), body: {},
  text: "The circuit breaker will be closed on every gateway, and its failure count will start from zero.",
});

// undoChange confirms the safety check protection if opened says which clients the undo lets in.
export const undoChange = (change, opened) => actionButton("Undo change", {
  title: `Undo change ${change}`, submitLabel: "Undo", danger: true,
  method: "POST", path: path("plan", "undo"), body: { change, ...(opened && { bypass: ["protection"] }) },
  text: `Only this change will be reverted. Later changes and overrides stay in effect.${opened ? ` This lets more clients in: ${opened}.` : ""}`,
});

const clearForcedStatus = (target) => actionButton("Clear override", {
  title: `Clear override of ${target}`, submitLabel: "Clear", method: "PATCH", path: path("targets", target), body: { verdict: null },
  text: "Health checks will determine the status of the target again.",
});

export const stopDrill = (drill, name, properties) => actionButton("Stop drill", {
  title: `Stop drill in ${name}`, submitLabel: "Stop", danger: true, method: "POST", path: path("drills", drill.id, "abort"), body: {},
  text: "The location will receive traffic again.",
}, properties);

// startDrill opens the form for a drill of a whole location or, if profiles are given, of one of them.
export function startDrill({ locations, dnsOnly }, profiles) {
  const field = (tag, label, properties, options) => h(tag, { id: `drill-${properties.name}`, "data-label": label, ...properties }, options);
  const select = (label, name, options) => field("select", label, { name }, options.map(([value, text]) => h("option", { value }, text)));
  const limit = (label, name) => field("input", label, { name, type: "number", min: 0, step: name === "maxErrors" ? 1 : "any", "data-in": "hypothesis" });
  return button("Start a drill", () => confirmChange({
    title: profiles?.length === 1 ? `Start a drill of ${profiles[0]}` : "Start a drill", submitLabel: "Start", danger: true, method: "POST", path: "/v1/drills",
    text: "The drill ends automatically. You can stop it earlier from any node. Leave a limit empty to skip it.",
    body: { profile: profiles?.[0] },
    fields: [
      profiles?.length > 1 && select("Service", "profile", profiles.map((name) => [name, name])),
      select("Location", "location", locations.filter((l) => !l.disableGateway).map((l) => [l.id, l.name])),
      select("Mode", "mode", Object.entries(dnsOnly ? dnsOnlyDrillModes : drillModes).map(([mode, text]) => [mode, `${mode}: ${text}`])),
      field("input", "Duration", { name: "for", value: "5m", required: true }),
      field("input", "Share of clients (leave empty for all)", { name: "share", placeholder: "20%" }),
      limit("Maximum recovery time (s)", "maxRecoverySeconds"),
      limit("Maximum time until DNS has moved (s)", "maxDnsSeconds"),
      limit("Maximum detection time in outage mode (s)", "maxDetectionSeconds"),
      !dnsOnly && limit("Maximum number of failed requests", "maxErrors"),
    ].filter(Boolean),
    scenario: (body) => ({ disable: [body.location], profile: body.profile }),
  }), { class: "primary" });
}

// problemAction returns the button or link that helps with a problem, if there is one.
export function problemAction(problem, page) {
  const { locations, status, limited } = page;
  const [kind, ...rest] = (problem.subject ?? "").split("/");
  const id = rest.join("/");
  const toggle = (locationID, disableGateway) => {
    const location = { id: locationID, name: locationID, ...locations.find((l) => l.id === locationID), disableGateway };
    return !limited && toggleLocation(location, page, ` ${location.name}`);
  };
  const undo = problem.change && problem.text.match(/meridian plan undo (\S+) --reason WHY(?: --bypass protection\.[^:]*: (.*))?/);
  if (undo) return undoChange(undo[1], undo[2]);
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
      if (kind === "profile") return toggleProfile({ name: id, profileStatus: "Disabled" });
      return kind === "location" && toggle(id, true);
    case "serving_best_effort":
    case "serving_nothing": {
      const healthyButDisabled = problem.remedies?.find((subject) => subject.startsWith("location/"))?.split("/")[1];
      return healthyButDisabled && toggle(healthyButDisabled, true);
    }
    case "breaker_open":
      return resetBreaker(id);
    case "verdict_forced":
      return clearForcedStatus(id);
    case "drill_running":
      return h("a", { href: "#drills" }, "Drills");
    case "backends_out":
    case "backend_down":
      return h("a", { href: "#backends" }, "Backends");
    default:
      return null;
  }
}
