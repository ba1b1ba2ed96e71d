// Backends: pools, circuit breakers and addresses at every gateway, plus TCP and UDP
// listeners and certificates.

import { read, readFromPeers } from "./cache.js";
import { badge, keyed, note, section, shortened, table, truncated, whenLoaded } from "./components.js";
import { h } from "./dom.js";
import { ago, count, number, percent, remaining, timestamp } from "./format.js";
import { locationName } from "./locations.js";
import { readable } from "./message.js";
import { backendButtons, resetBreaker, tripBreaker } from "./overrides.js";

export const title = "Backends";

const maxReportLag = 5000; // ms that a gateway's report may be older than the newest one

export function render(page) {
  const listeners = page.limited ? [] : readFromPeers("/v1/listeners").data?.listeners ?? [];
  const certificates = page.limited ? [] : read("/v1/certificates").data?.certificates ?? [];
  return [
    h("div", null, whenLoaded(readFromPeers("/v1/backends"), ({ backends }) => pools(backends, page))),
    listeners.length > 0 && section("TCP and UDP listeners", listenerTable(listeners, page)),
    certificates.length > 0 && section("Certificates", certificateTable(certificates)),
  ];
}

// silentGateways returns the names of the gateways without a current report. The node
// returns the last report of a gateway that does not respond, or none.
function silentGateways(reports, nodes) {
  const newest = Math.max(...reports.map((r) => new Date(r.at)));
  const isCurrent = (n) => ["alive", "suspect"].includes(n.member) && reports.some((r) => r.node === n.name && newest - new Date(r.at) < maxReportLag);
  return nodes.filter((n) => n.roles.includes("gateway") && n.state === "active" && !isCurrent(n)).map((n) => n.name);
}

function pools(backends, page) {
  if (backends.length === 0) return h("section", null, h("p", null, page.limited ? "This token's services have no backends of their own." : "The plan has no backends."));
  const silent = silentGateways(backends.flatMap((b) => b.nodes), page.nodes);
  const byPool = new Map();
  for (const b of backends) {
    for (const name of b.pools.length ? b.pools.map((p) => p.pool) : [""]) byPool.set(name, [...(byPool.get(name) ?? []), b]);
  }
  return [
    h("div", { id: "silent-gateways" }, silent.length > 0 && h("section", { class: "edge-warn" },
      badge("warn", "incomplete"), ` No current report from ${silent.join(", ")}. The status of each backend is based on the other gateways.`)),
    [...byPool].map(([name, members]) => section(name ? `Pool ${name}` : "Backends without a pool",
      members.map((b) => backend(b, b.pools.find((p) => p.pool === name), silent, page)), note(count(members.length, "backend")))),
  ];
}

const isClosed = (report) => ["closed", "forcedClosed"].includes(report.breaker.state);
const isEjected = (address) => address.ejectedUntil && new Date(address.ejectedUntil) > Date.now();
const failsProbes = (address) => address.probe?.health === "down";
const isUnhealthy = (report) => !isClosed(report) || report.lookup || report.probe?.health === "down" || report.addresses.some((a) => isEjected(a) || failsProbes(a));

function backendStatus(b, reports) {
  if (b.disabled) return ["off", "disabled"];
  if (b.locationState) return ["off", { disabled: "avoided, because its location is disabled", lost: "unreachable during a drill" }[b.locationState]];
  if (reports.length === 0) return ["busy", "unknown"];
  const unhealthy = reports.filter(isUnhealthy).length;
  if (unhealthy === 0) return ["good", "available"];
  return [unhealthy === reports.length ? "bad" : "warn", `unhealthy at ${unhealthy} of ${count(reports.length, "gateway")}`];
}

function backend(b, membership, silent, { canChange, locations }) {
  const reports = b.nodes.filter((r) => !silent.includes(r.node));
  return h("article", { class: "backend", key: b.name },
    h("div", { class: "heading" }, h("h3", null, b.name), badge(...backendStatus(b, reports)),
      canChange && h("span", { class: "buttons" }, backendButtons(b), tripBreaker(b.name), !reports.every(isClosed) && resetBreaker(b.name))),
    note(b.url, b.region && ` in ${locationName(locations, b.region)}`, membership && `, priority ${membership.priority}, weight ${membership.weight}`,
      b.rule && `. Circuit breaker: ${b.rule}`),
    h("details", { open: reports.some(isUnhealthy) }, h("summary", null, "Status at each gateway"),
      table(`Status of ${b.name} at each gateway`, ["Gateway", "Circuit breaker", "Failures#", "In flight#", "Addresses", "Last failure"],
        b.nodes.map((r) => gatewayRow(r, silent.includes(r.node), locations)))));
}

const breakerStates = {
  closed: ["good", "closed"], forcedClosed: ["warn", "forced closed"], halfOpen: ["warn", "half-open"], open: ["bad", "open"], forcedOpen: ["bad", "forced open"],
};

function gatewayRow({ node, location, at, breaker, inFlight, addresses, lookup, probe }, silent, locations) {
  const failure = breaker.lastError;
  return keyed(node, [
    [node, note(locationName(locations, location)), silent && note(badge("warn", `last report ${ago(at)}`))],
    [badge(...breakerStates[breaker.state]), breaker.until && note(`${remaining(breaker.until)} left`), breaker.cause && note(shortened(readable(breaker.cause))),
      breaker.share < 1 && note(`allows ${percent(breaker.share)} of requests`)],
    breaker.attempts > 0 ? `${number(breaker.failures)} of ${number(breaker.attempts)}` : "–", number(inFlight),
    [truncated(addresses, 4, addressLine), lookup && h("div", null, badge("warn", "DNS lookup"), " ", lookup),
      probe && probe.health !== "up" && badge(probe.health === "down" ? "bad" : "busy", `probe: ${probe.reason}`)],
    failure ? [failure.status ? `status ${failure.status}` : failure.reason, note(failure.text && `${failure.text}, `, ago(failure.at))] : "none",
  ]);
}

const addressLine = (a) => h("div", null, a.address, isEjected(a) && [" ", badge("warn", `ejected for ${remaining(a.ejectedUntil)}`)],
  failsProbes(a) && [" ", badge("bad", `probe: ${a.probe.reason}`)], a.stale && " (stale)", a.lastError && note(`${a.lastError}, ${ago(a.lastErrorAt)}`));

// totals adds up a map of counters over all gateways.
function totals(reports, key) {
  const sums = new Map();
  for (const [name, value] of reports.flatMap((r) => Object.entries(r[key] ?? {}))) sums.set(name, (sums.get(name) ?? 0) + value);
  return [...sums].map(([name, value]) => `${name} ${number(value)}`).join(", ") || "none";
}

function listenerTable(listeners, { nodes }) {
  return table("Listeners", ["Listener", "Gateways", "Open connections#", "Closed, by outcome", "Refused or aborted"], listeners.map((l) => {
    const silent = silentGateways(l.nodes, nodes);
    return [
      [l.name, note(`${l.protocol} ${l.port}${l.tls ? `, TLS ${l.tls}` : ""}, ${l.backend ? `to ${l.backend}` : "routed by server name"}`)],
      l.nodes.map((r) => r.addresses.map((a) => h("div", null,
        silent.includes(r.node) ? badge("warn", `last report ${ago(r.at)}`) : badge(a.bound ? "good" : "bad", a.bound ? "listening" : "not listening"),
        ` ${r.node} ${a.address}`, a.problem && note(a.problem)))),
      number(l.nodes.reduce((sum, r) => sum + r.open, 0)), totals(l.nodes, "outcomes"), totals(l.nodes, "reasons"),
    ];
  }));
}

const certificateKinds = { valid: "good", failing: "warn", expired: "bad", missing: "bad", revoked: "bad" };

function certificateTable(certificates) {
  return table("Certificates", ["Host", "Status", "Expires", "Next renewal", "Issuer"], certificates.map((c) => [
    c.host, [badge(certificateKinds[c.state], c.state), c.error && note(c.error)],
    c.notAfter ? [new Date(c.notAfter) > Date.now() ? `in ${remaining(c.notAfter)}` : ago(c.notAfter), note(timestamp(c.notAfter))] : "–",
    c.renewal ? timestamp(c.renewal) : "–", c.issuer ?? "–",
  ]));
}
