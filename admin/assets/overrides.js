// Buttons that set and remove overrides. Their texts say only what is always true, and leave the
// effect on clients to the preview.

import { path } from "./api.js";
import { actionButton } from "./dialog.js";
import { checkbox, duration, field, select, share } from "./fields.js";

// overrideOf returns the override that decides a property, unless a drill or the plan does.
export const overrideOf = (settings = [], property) =>
  settings.find((s) => s.property === property)?.layers.find((intent) => intent.layer !== "drill");

const isPartlyOut = (settings = []) => settings.some((s) => s.property.startsWith("shed") && overrideOf(settings, s.property) && s.effective !== "0");

// switchButtons returns the buttons that disable and enable an object. key is the key in the body,
// and off and on are its values. An object that is out of service for another reason can be kept so.
function switchButtons({ name, suffix = "", url, key, off, on, settings, disabled, alreadyOut, offFields = () => [], onFields, offText, onText }) {
  const change = (value) => ({ method: "PATCH", path: url, body: { [key]: value } });
  const drained = isPartlyOut(settings);
  const overridesPlan = settings?.some((s) => ["false", "Enabled"].includes(overrideOf(settings, s.property)?.value));
  const disable = actionButton(alreadyOut ? "Keep disabled" : `Disable${suffix}`, {
    ...change(off), title: alreadyOut ? `Keep ${name} disabled` : `Disable ${name}`, submitLabel: "Disable", danger: true, key: url,
    text: offText, fields: () => [duration(), ...offFields()],
  });
  const enable = actionButton(`Enable${suffix}`, {
    ...change(on), title: `Enable ${name}`, submitLabel: "Enable", key: disabled && url, text: onText, fields: onFields,
  });
  const reset = actionButton("Remove override", {
    ...change(null), title: `Remove override of ${name}`, submitLabel: "Remove", text: "The setting in the plan will apply again.",
  });
  return [!disabled && disable, (disabled || drained) && enable, overridesPlan && reset].filter(Boolean);
}

const locationSwitch = {
  key: "disableGateway", off: true, on: false,
  offFields: () => [share("Share of clients to move")],
  onFields: () => [
    share("Share of its clients that it gets"),
    field("Time in which the share grows to all (optional)", { name: "over", placeholder: "such as 10m" }),
  ],
};

export const locationButtons = ({ id, name, disableGateway: disabled, drill, run, playbook, settings }, { dnsOnly }, suffix) => switchButtons({
  ...locationSwitch, name, suffix, url: path("locations", id), settings, disabled, alreadyOut: drill && !drill.share,
  offText: [
    dnsOnly ? "Clients with a cached answer keep using the location until the TTL ends." : "Requests that still arrive will be relayed to other locations.",
    playbook && ` This does not run the steps of playbook ${playbook.name}, which you can start on the Drills tab.`,
  ],
  onText: run && `The services that playbook ${run.name} has moved return only on its way back.`,
});

export function serviceLocationButtons(profile, { id, name, run, profiles }, state) {
  const settings = profiles?.find((p) => p.profile === profile.name)?.settings;
  return switchButtons({
    ...locationSwitch, name: `${profile.name} in ${name}`, url: path("profiles", profile.name, "locations", id), settings,
    disabled: overrideOf(settings, "disableLocation")?.value === "true", alreadyOut: ["disabled", "drill"].includes(state),
    onText: run?.moved.includes(profile.name) && `Playbook ${run.name} has moved this service, and the steps of its way back will not run first.`,
  });
}

export const endpointButtons = (profile, endpoint) => switchButtons({
  name: `endpoint ${profile.name}/${endpoint.name}`, url: path("profiles", profile.name, "endpoints", endpoint.name),
  key: "endpointStatus", off: "Disabled", on: "Enabled", settings: endpoint.settings, offFields: () => [share("Share of clients to move")],
  disabled: endpoint.endpointStatus === "Disabled", alreadyOut: endpoint.tier === "off",
});

export const profileButtons = ({ name, profileStatus, settings }) => switchButtons({
  name: `profile ${name}`, suffix: " profile", url: path("profiles", name), key: "profileStatus", off: "Disabled", on: "Enabled",
  settings, disabled: profileStatus === "Disabled", offText: "DNS queries for this name will no longer return any endpoint.",
});

export const backendButtons = ({ name, disabled, settings }) => switchButtons({
  name: `backend ${name}`, url: path("backends", name), key: "disabled", off: true, on: false, settings, disabled,
  offText: "No gateway will send new requests to it.",
  offFields: () => [checkbox("Also close its open TCP connections and WebSockets", "closeConnections")],
});

export const tripBreaker = (name) => actionButton("Trip breaker", {
  title: `Trip breaker of ${name}`, submitLabel: "Trip", danger: true, method: "POST", path: path("breakers", name, "trip"),
  text: "The circuit breaker will open on every gateway. Afterwards it recovers as it does after failures.", fields: () => [duration("10m")],
});

export const resetBreaker = (name) => actionButton("Reset breaker", {
  title: `Reset breaker of ${name}`, submitLabel: "Reset", method: "POST", path: path("breakers", name, "reset"),
  text: "The circuit breaker will be closed on every gateway, and its failure count will start from zero.",
  fields: () => [duration("10s", "Time in which it cannot trip")],
});

// toggleSteering stops or resumes the automatic steering of a profile, or of all if profile is null.
export function toggleSteering(profile, stop, label = `${stop ? "Stop" : "Resume"} steering`) {
  const [verb, url] = [stop ? "Stop" : "Resume", profile ? path("steering", profile) : path("steering")];
  return actionButton(label, {
    title: `${verb} steering of ${profile ?? "all profiles"}`, submitLabel: verb, danger: stop, key: url,
    method: "PATCH", path: url, body: { stopped: stop }, fields: () => [stop && duration()],
    text: stop
      ? "Traffic that was moved automatically will return, even to a location that is failing or full. Health checks will still cause failover."
      : "Traffic will be moved away from failing or full locations again, unless another override stops that.",
  });
}

export const toggleFailover = (pause) => actionButton(pause ? "Pause failover" : "Resume failover", {
  title: `${pause ? "Pause" : "Resume"} failover for all services`, submitLabel: pause ? "Pause" : "Resume", danger: pause, key: "freeze",
  method: pause ? "POST" : "DELETE", path: path("freeze"), fields: () => [pause && duration("30m")],
  text: pause ? "Health checks will not change any DNS answer, even if a location fails. Overrides still apply."
    : "Health checks will change DNS answers again.",
});

export const forceStatus = (target) => actionButton("Force status", {
  title: `Force status of ${target}`, submitLabel: "Force", danger: true, method: "PATCH", path: path("targets", target),
  text: "Every node will use this status instead of the results of health checks.",
  fields: () => [select("Status", "verdict", [["down", "down"], ["up", "up"]]), duration()],
});

export const clearForcedStatus = (target) => actionButton("Clear override", {
  title: `Clear override of ${target}`, submitLabel: "Clear", method: "PATCH", path: path("targets", target), body: { verdict: null },
  text: "Health checks will determine the status of the target again.",
});

// statusButton forces the health status of a target, or ends that.
export const statusButton = (target, { status }) =>
  (status.data?.problems.some((p) => p.code === "verdict_forced" && p.subject === `target/${target}`) ? clearForcedStatus : forceStatus)(target);

export const startMaintenance = (name, running) => actionButton(running ? "Change maintenance" : "Start maintenance", {
  title: `${running ? "Change" : "Start"} maintenance of ${name}`, submitLabel: running ? "Change" : "Start", danger: true,
  method: "PUT", path: path("profiles", name, "maintenance"), key: `maintenance ${name}`,
  fields: () => [duration("30m", "Duration from now"), field("HTML page for clients (optional)", { name: "page", rows: 2 }, "textarea")],
});

export const endMaintenance = (name) => actionButton("End maintenance", {
  title: `End maintenance of ${name}`, submitLabel: "End", method: "DELETE", path: path("profiles", name, "maintenance"),
  text: "Requests will reach the backends again.",
});

export const scaleLocation = ({ id, name }, units) => actionButton("Scale", {
  title: `Scale ${name}`, submitLabel: "Scale", method: "PUT", path: path("autoscale", id, "units"),
  text: "The number stays until an autoscale rule fires, or it is outside the autoscale limits.",
  fields: () => [field("Number of gateways", { name: "units", type: "number", min: 1, value: units, required: true })],
});

export const endActivation = (profile) => actionButton("End activation", {
  title: `End activation for ${profile}`, submitLabel: "End", method: "PATCH", path: path("profiles", profile, "activation"),
  body: { location: null }, text: "The active location will be chosen automatically again.",
});

// activeLocationButtons returns the controls of a service with singleActive in one location.
export function activeLocationButtons({ name: profile, active }, { id, name }) {
  const change = (action, more) => ({ method: "POST", path: path("profiles", profile, action), body: { location: id }, ...more });
  const [isActive, deposed] = [active.location === id, active.deposed?.includes(id)];
  const switchOver = actionButton(isActive ? "Complete switchover" : "Switch over", change("switchover", {
    title: `Switch over ${profile} to ${name}`, submitLabel: "Switch over", danger: true,
    text: `The active location is drained first. Requests are held for up to 30 s, until ${name} opens. Its database must be the primary by then.`,
    fields: () => [!isActive && checkbox("Pause after draining, so that I can promote the database", "pause")],
  }));
  const activate = actionButton("Activate", change("activation", {
    method: "PATCH", title: `Activate ${name} for ${profile}`, submitLabel: "Activate", danger: true, fields: () => [duration()],
    text: "Use this only if the active location is lost. Automatic failover is off while the override lasts.",
  }));
  const release = actionButton("Release", change("release", {
    title: `Release ${name} as a standby of ${profile}`, submitLabel: "Release", danger: true,
    text: `${name} may have missed writes. Release it only when its database is an up-to-date replica.`,
  }));
  if (isActive) return [active.switching && switchOver, active.activated && endActivation(profile)].filter(Boolean);
  return [deposed ? release : switchOver, activate];
}
