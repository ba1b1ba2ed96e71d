// Backends: pools, breakers, addresses and last failures at every gateway;
// listeners and certificates.

import { get, ifThere } from "./api.js";
import { h } from "./dom.js";
import { more, section, small, state, table } from "./parts.js";
import { resetBreaker, toggleBackend } from "./remedies.js";
import { ago, clock, count, number, percent, until } from "./text.js";

export const title = "Backends";

export async function load() {
  const [backends, listeners, certificates] = await Promise.all([
    ifThere(get("/v1/backends")), ifThere(get("/v1/listeners")), ifThere(get("/v1/certificates")),
  ]);
  return { backends: backends?.backends ?? [], listeners: listeners?.listeners ?? [], certificates: certificates?.certificates ?? [] };
}

const closed = (n) => ["closed", "forcedClosed"].includes(n.breaker.state);
const ejected = (a) => a.ejectedUntil && new Date(a.ejectedUntil) > Date.now();

// troubles are the gateways at which something is wrong with a backend.
const troubles = (b) => b.nodes.filter((n) => !closed(n) || n.lookup || n.probe?.health === "down" || n.addresses.some(ejected));

export function render({ backends, listeners, certificates }, page) {
  const pools = new Map();
  for (const b of backends) {
    const names = b.pools.length ? b.pools.map((p) => p.pool) : [""];
    for (const name of names) pools.set(name, [...(pools.get(name) ?? []), b]);
  }
  return [
    backends.length === 0 && h("p", { class: "quiet" }, "The plan has no backends."),
    [...pools].map(([name, members]) => section(name ? `Pool ${name}` : "Without a pool", members.map((b) => backend(b, b.pools.find((p) => p.pool === name), page)),
      h("span", { class: "quiet" }, count(members.length, "member")))),
    listeners.length > 0 && section("TCP and UDP", listenerTable(listeners)),
    certificates.length > 0 && section("Certificates", certificateTable(certificates)),
  ];
}

function backend(b, place, page) {
  const ill = troubles(b);
  const out = b.disabled ? "disabled" : { disabled: "avoided: its location is disabled", lost: "lost in a drill" }[b.locationState];
  const kind = out ? "off" : ill.length === 0 ? "good" : ill.length === b.nodes.length ? "bad" : "warn";
  const word = out ?? (ill.length === 0 ? "in service" : `trouble at ${ill.length} of ${count(b.nodes.length, "gateway")}`);
  return h("article", { class: "backend" },
    h("div", { class: "heading" }, h("h3", null, b.name), state(kind, word),
      page.can && h("span", { class: "buttons" }, toggleBackend(b, page), b.nodes.some((n) => !closed(n)) && resetBreaker(b.name, page))),
    small(b.url, b.region && `, in ${b.region}`, place && `, priority ${place.priority}, weight ${place.weight}`, b.rule && `; breaker: ${b.rule}`),
    h("details", { open: ill.length > 0 }, h("summary", null, "At each gateway"),
      table(`${b.name} at each gateway`, ["Gateway", "Breaker", "Failures#", "Under way#", "Addresses", "Last failure"], b.nodes.map(gateway))));
}

const breakers = { closed: "good", forcedClosed: "warn", halfOpen: "warn", open: "bad", forcedOpen: "bad" };
const words = { closed: "closed", forcedClosed: "held closed", halfOpen: "half-open", open: "open", forcedOpen: "held open" };

function gateway(n) {
  const last = n.breaker.lastError;
  return [
    [n.node, small(n.location, Date.now() - new Date(n.at) > 15000 && `, as of ${ago(n.at)}`)],
    [state(breakers[n.breaker.state], words[n.breaker.state]), n.breaker.until && small(`for ${until(n.breaker.until)}`), n.breaker.cause && small(n.breaker.cause),
      n.breaker.share < 1 && small(`lets ${percent(n.breaker.share)} pass`)],
    `${number(n.breaker.failures)} of ${number(n.breaker.attempts)}`, number(n.inFlight),
    [more(n.addresses, 4, (a) => h("div", null, a.address, ejected(a) && [" ", state("warn", `ejected for ${until(a.ejectedUntil)}`)], a.stale && " not confirmed", a.lastError && small(`${a.lastError}, ${ago(a.lastErrorAt)}`))),
      n.lookup && state("warn", n.lookup), n.probe && n.probe.health !== "up" && state(n.probe.health === "down" ? "bad" : "busy", `probe: ${n.probe.reason}`)],
    last ? [last.status ? `status ${last.status}` : last.reason, small(last.text && `${last.text}, `, ago(last.at))] : "none",
  ];
}

function listenerTable(listeners) {
  return table("Listeners", ["Listener", "Gateways", "Open#", "Ended", "Refused or cut off"], listeners.map((l) => {
    const sum = (key) => Object.entries(l.nodes.reduce((all, n) => {
      for (const [name, value] of Object.entries(n[key] ?? {})) all[name] = (all[name] ?? 0) + value;
      return all;
    }, {})).map(([name, value]) => `${name} ${number(value)}`).join(", ") || "none";
    return [
      [l.name, small(`${l.protocol} ${l.port}${l.tls ? `, TLS ${l.tls}` : ""} to ${l.backend ?? "routes only"}`)],
      l.nodes.map((n) => n.addresses.map((a) => h("div", null, state(a.bound ? "good" : "bad", a.bound ? "bound" : "not bound"), ` ${n.node} ${a.address}`, a.problem && small(a.problem)))),
      number(l.nodes.reduce((all, n) => all + n.open, 0)), sum("outcomes"), sum("reasons"),
    ];
  }));
}

function certificateTable(certificates) {
  const kinds = { valid: "good", failing: "warn", expired: "bad", missing: "bad", revoked: "bad" };
  return table("Certificates", ["Host", "State", "Expires", "Renewal", "Issuer"], certificates.map((c) => [
    c.host, [state(kinds[c.state], c.state), c.error && small(c.error)], c.notAfter ? [`in ${until(c.notAfter)}`, small(clock(c.notAfter))] : "–",
    c.renewal ? clock(c.renewal) : "–", c.issuer ?? "–",
  ]));
}
