// Locations and their drills, as several views show them.

import { read } from "./cache.js";

const colours = 8; // the style sheet defines c0 to c7

// readDrills returns all the drills that the cluster keeps.
export const readDrills = () => read("/v1/drills?limit=1000");

// Every view needs the running drills. The API lists them even beyond the limit.
const readCurrent = () => read("/v1/drills?limit=1").data ?? { drills: [] };
const readRunning = () => readCurrent().drills.filter((d) => d.state === "running");

export const readRunningDrills = () => readRunning().filter((d) => !d.playbook);

// readRuns returns the unfinished runs of playbooks.
export const readRuns = () => readRunning().filter((d) => d.playbook);

// readLocations returns the locations of the plan, each with its chart colour, its running drill,
// a playbook that leaves it, the run that has moved services out of it,
// whether steering avoids it for a service, and whether a failure that several services share is in it.
// The list is empty until it has been loaded.
export function readLocations() {
  const [{ playbooks = [] }, running] = [readCurrent(), readRunningDrills()];
  const { problems = [], causes = [], services = [] } = read("/v1/status").data ?? {};
  return (read("/v1/locations").data?.locations ?? []).map((l, i) => ({
    ...l, colour: i % colours, drill: running.find((d) => d.location === l.id && !d.profile),
    playbook: playbooks.find((b) => b.from === l.id), run: readRuns().map((d) => d.playbook).find((r) => r.from === l.id && r.moved),
    allFail: services.every((s) => !s.locations[l.id] || l.failing?.includes(s.profile)),
    forced: l.gateways.length > 0 && l.gateways.every((g) => problems.some((p) => p.code === "verdict_forced" && p.subject === `target/${g.healthTarget}`)),
    avoided: problems.some((p) => p.code === "location_avoided" && p.subject.split("/")[2] === l.id),
    impaired: causes.some((c) => ["location", "address", "services"].includes(c.kind) && c.locations?.length === 1 && c.locations[0] === l.id),
  }));
}

// withRemoved adds the ids that are no longer in the plan to a list of locations.
export const withRemoved = (locations, ids) => [
  ...locations, ...ids.filter((id) => !locations.some((l) => l.id === id)).map((id, i) => ({ id, name: id, colour: (locations.length + i) % colours })),
];

export const locationName = (locations, id) => locations.find((l) => l.id === id)?.name ?? id;

export const hasCoordinates = (l) => l.latitude !== undefined;

export const drillModes = {
  drain: "the location is withdrawn from DNS, and requests that still arrive are relayed to other locations",
  loss: "the location is withdrawn from DNS, and requests that still arrive are refused",
  outage: "the location refuses requests and fails its probes, and health checks must detect it",
};

// dnsOnlyDrillModes replaces drillModes if there are no gateways to relay or refuse requests.
export const dnsOnlyDrillModes = {
  drain: "the location is withdrawn from DNS",
  outage: "the probes of the location fail, and health checks must detect it",
};

// refusesRequests reports whether a drill makes requests fail. A drill for a share of the
// clients only changes DNS answers.
export const refusesRequests = (drill) => drill.mode !== "drain" && !drill.share && !drill.dnsOnly;

export function drillEffect({ share, mode, dnsOnly }) {
  if (share) return `${share} of its clients are sent to other locations`;
  return dnsOnly ? dnsOnlyDrillModes[mode] ?? dnsOnlyDrillModes.drain : drillModes[mode];
}

const statuses = {
  Online: ["good", "healthy"], CheckingEndpoint: ["busy", "checking"], Degraded: ["bad", "down"],
  Stopped: ["bad", "no gateway"], Unmonitored: ["plain", "not monitored"],
};

// locationStatus returns the badge kind and the label for the state of a location.
export function locationStatus(l) {
  if (l.drill) return [refusesRequests(l.drill) ? "bad" : "warn", `${l.drill.mode} drill`];
  if (l.disableGateway) return ["off", "disabled"];
  if (l.forced && l.status === "Degraded") return ["warn", "forced down"];
  if (l.failing && l.status === "Online") return l.allFail ? ["bad", "failing"] : ["warn", "partly failing"];
  if (l.avoided && l.status === "Online") return ["warn", "avoided"];
  if (l.impaired && l.status === "Online") return ["warn", "partly down"];
  if (l.run && ["Online", "Unmonitored"].includes(l.status)) return ["warn", "services moved out"];
  return statuses[l.status] ?? ["off", l.status.toLowerCase()];
}
