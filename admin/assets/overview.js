// Overview: problems, locations and traffic on one screen.

import { stopDrill } from "./actions.js";
import { get, optional, path } from "./api.js";
import { read } from "./cache.js";
import { badge, collapsed, keyed, note, section, shortened, swatch, table, truncated, whenLoaded } from "./components.js";
import { h } from "./dom.js";
import { caller, capitalize, count, hostname, ms, number, override, percent, remaining } from "./format.js";
import { headroomSection } from "./headroom.js";
import { hasCoordinates, locationStatus } from "./locations.js";
import { map } from "./map.js";
import { sentence } from "./message.js";
import { locationButtons, scaleLocation, statusButton, toggleFailover } from "./overrides.js";
import { problemSection } from "./problems.js";
import { readProfiles } from "./profiles.js";
import { serviceSection } from "./services.js";
import { trafficCharts } from "./traffic.js";

export const title = "Overview";

const recentSteps = 3; // traffic steps that the current rates are averaged over
const reportDelay = 2000; // ms until the traffic of other nodes has been counted

export function render(page) {
  const traffic = page.limited ? {} : read("/v1/traffic"); // a team's traffic is on the pages of its services
  const steps = traffic.data ? currentSteps(traffic.data, page) : 0;
  const rates = currentRates(traffic.data, steps);
  return [
    problemSection(page),
    section("Locations", whenLoaded(read("/v1/locations"), () => h("div", { class: "split" }, locationMap(page), locationTable(page, rates))),
      [
        traffic.data && note(`Rates are averages over the last ${Math.max(1, steps) * traffic.data.stepSeconds} s.`, steps < 1 && " Measuring the new DNS shares…"),
        page.canChangeAll && toggleFailover(!read("/v1/freeze").data?.frozen),
      ]),
    serviceSection(page),
    headroomSection(page),
    !page.limited && section("Traffic", whenLoaded(traffic, (data) => trafficCharts(data, page, {})),
      h("a", { href: "#history", class: "small" }, "History and traffic by service")),
  ];
}

// currentSteps returns the number of steps to average. It leaves out those from before a
// location went out of service, which would suggest that it still gets clients.
function currentSteps(traffic, { locations, status }) {
  const step = 1000 * traffic.stepSeconds;
  const end = Date.parse(traffic.start) + step * (traffic.locations[0]?.answers.length ?? 0);
  const changed = Math.max(0, ...locations.map((l) => outOfServiceSince(l, status.data?.problems ?? [])));
  return traffic.locations.length === 0 ? recentSteps : Math.min(recentSteps, Math.floor((end - changed - reportDelay) / step));
}

// outOfServiceSince returns when a location was disabled, drilled or lost, or else 0.
function outOfServiceSince(l, problems) {
  const times = [
    l.drill?.startedAt, ...l.settings.map((s) => s.intent?.at),
    ...problems.filter((p) => l.status !== "Online" && p.cause === `location/${l.id}`).map((p) => p.since),
  ];
  return Math.max(0, ...times.filter(Boolean).map(Date.parse));
}

// currentRates returns the traffic of each location in the last steps, by id. If no step is
// recent enough, it uses the last one and leaves out the DNS shares.
function currentRates(traffic, steps) {
  const first = -Math.max(1, steps);
  const rate = (values) => {
    const recent = values.slice(first);
    return recent.length ? recent.reduce((sum, v) => sum + v, 0) / recent.length / traffic.stepSeconds : 0;
  };
  const all = traffic?.locations ?? [];
  const totalAnswers = all.reduce((sum, l) => sum + rate(l.answers), 0);
  return new Map(all.map((l) => [l.id, {
    share: steps < 1 ? null : rate(l.answers) / (totalAnswers || 1), requests: rate(l.requests), errors: rate(l.errors),
    latency: l.latencyMs.slice(first).findLast((v) => v !== null),
  }]));
}

// locationMap shows the locations, with a line from each country to the location that its
// clients are sent to.
function locationMap({ locations, status }) {
  const placed = locations.filter(hasCoordinates);
  if (placed.length === 0) return null;
  const profile = readProfiles().data?.profiles.find((p) => p.endpoints.some((e) => e.location || e.endpointLocation));
  const places = profile && status.data && read(`/v1/places?profile=${encodeURIComponent(profile.name)}`, { version: status.data.generation }).data?.places;
  const lines = (places ?? []).flatMap((from) => placed.filter((l) => from.locations.includes(l.id)).map((to) => ({ from, to, colour: to.colour })));
  const markers = placed.map((l) => {
    const [kind, detail] = locationStatus(l);
    return { ...l, kind, detail };
  });
  return h("div", null,
    map({ id: "location-map", label: `World map. ${markers.map((m) => `${m.name}: ${m.detail}`).join("; ")}.`, markers, lines }),
    lines.length > 0 && note(`Lines show where ${hostname(profile.fqdn)} sends the clients of each country.`));
}

function locationTable(page, rates) {
  const { locations, status, canChangeAll, limited, dnsOnly } = page;
  const arrivals = !dnsOnly && !limited && readArrivals(locations);
  const loadOf = (l) => (l.nodes.length > 0 && l.liveNodes === 0 ? null : rates.get(l.id)); // unknown if no node reports it
  const columns = [
    ["Location", (l) => [swatch(l.colour), l.name, l.primary && note("primary")]],
    ["Status", (l) => [badge(...locationStatus(l)), overrides(l), l.disableGateway && arrivals !== false && lateRequests(arrivals?.get(l.id))]],
    !limited && ["DNS share#", (l) => ((rates.get(l.id)?.share ?? null) === null ? "–" : percent(rates.get(l.id).share))],
    ...(dnsOnly || limited ? [["Services", (l) => serviceCounts(l, status.data?.services)]] : [
      ["Requests/s#", (l) => number(loadOf(l)?.requests)],
      ["Errors/s#", (l) => h("span", { class: loadOf(l)?.errors > 0 && "bad" }, number(loadOf(l)?.errors))],
      ["p95#", (l) => ms(loadOf(l)?.latency)],
    ]),
    dnsOnly ? ["Nodes", (l) => (l.nodes.length > 0 ? `${l.liveNodes} of ${l.nodes.length} reachable` : "none")]
      : ["Gateways", (l) => (l.gateways.length > 0 ? gateways(l, page) : "none")],
    canChangeAll && ["Action", (l) => h("div", { class: "buttons" }, l.drill && stopDrill(l.drill, l.name), locationButtons(l, page))],
  ].filter(Boolean);
  return table("Locations", columns.map(([name]) => name), locations.map((l) => keyed(l.id, columns.map(([, cell]) => cell(l)))), "The plan has no locations.");
}

// serviceCounts counts the services in each state in a location.
function serviceCounts({ id }, services = []) {
  const states = Map.groupBy(services.filter((s) => s.locations[id]), (s) => s.locations[id]);
  return [...states].map(([state, list]) => `${list.length} ${state}`).join(", ") || "none";
}

// readArrivals returns the requests that still arrive at disabled locations, by id. It
// makes one request at a time, because each may wait for other nodes, and browsers open
// only a few connections to a server.
function readArrivals(locations) {
  const ids = locations.filter((l) => l.disableGateway).map((l) => l.id);
  return read(`arrivals of ${ids}`, {
    load: async () => {
      const arrivals = new Map();
      for (const id of ids) arrivals.set(id, (await optional(get(path("locations", id))))?.arrivals);
      return arrivals;
    },
  }).data;
}

function overrides({ settings }) {
  return settings.filter((s) => s.intent && s.intent.layer !== "drill").map(({ property, intent }) => [
    note(`${capitalize(override(property, intent.value))} by ${caller(intent.by)}`,
      intent.reason && [": ", shortened(intent.reason)], intent.until && ` (${remaining(intent.until)} left)`),
    intent.held && h("div", null, badge("warn", "on hold"), " ", intent.held),
    intent.conflict?.length > 0 && h("div", null, badge("warn", "conflicting overrides")),
  ]);
}

function lateRequests(arrivals) {
  if (!arrivals) return h("div", { class: "loading quiet small" }, "Counting late requests…");
  const { safeToStop, text, relayed, refused, t95Seconds, networksPastTTL, unknown } = arrivals;
  return h("div", { class: "small" }, collapsed(safeToStop ? "Safe to stop" : "Not safe to stop yet",
    note(sentence(text)),
    note(`Late requests: ${number(relayed)} relayed, ${number(refused)} refused.`),
    t95Seconds !== undefined && note(`95% of them arrived within ${number(t95Seconds)} s.`),
    networksPastTTL > 0 && note(`${count(networksPastTTL, "network")} cached the DNS answer for longer than its TTL.`),
    unknown?.length > 0 && note(`No response from ${unknown.join(", ")}.`)));
}

const gatewayKinds = { up: "good", down: "bad", unchecked: "busy" };

function gateways(l, page) {
  const { gateways: list, capacity, why } = l;
  const scaling = page.status.data?.units?.find((u) => u.location === l.id);
  const up = list.filter((g) => g.verdict === "up").length;
  const desired = scaling?.wanted ?? capacity;
  return [
    collapsed(`${up} of ${list.length} up`, note(why),
      truncated(list, 8, (g) => h("div", { class: "small", key: g.node + g.address }, badge(gatewayKinds[g.verdict], g.verdict), ` ${g.node} `,
        h("span", { class: "quiet" }, g.address), g.state && g.state !== "active" && ` (${g.state})`,
        g.nodes && note(`Load balancer for ${count(g.nodes.length, "gateway")}`),
        page.canChangeAll && g.healthTarget && h("div", null, statusButton(g.healthTarget, page)))),
      desired > 0 && note(`Desired: ${count(desired, "gateway")}`), scaling && note(scaling.why),
      scaling?.node && note(`Scaled by ${scaling.node}`, scaling.driver && ` (${scaling.driver})`),
      scaling?.setting && note(`Autoscale setting: ${scaling.setting}`),
      page.canChangeAll && scaling?.driver && scaleLocation(l, scaling.wanted)),
    scaling && scaling.units !== scaling.wanted && note(`Scaling from ${scaling.units} to ${scaling.wanted}`),
    scaling?.error && h("div", null, badge("bad", "scaling failed"), " ", scaling.error),
  ];
}
