// Now: what is wrong, where clients go, and how much there is to do.

import { get, ifThere, path } from "./api.js";
import { chart } from "./chart.js";
import { h } from "./dom.js";
import { recent } from "./events.js";
import * as latency from "./latency.js";
import { map } from "./map.js";
import { more, section, small, state, table, withCommands } from "./parts.js";
import { remedy, toggleEndpoint, toggleLocation, toggleProfile } from "./remedies.js";
import { ago, clock, count, ms, number, order, percent, until, who } from "./text.js";

export const title = "Now";

const closest = 20; // locations whose arriving requests are asked for

let sent = { places: [] }; // where clients of each place were sent, and by which answers

// placesOf returns what is known, and asks again when answers may have changed:
// the page does not wait for that.
function placesOf(profile, page) {
  const generation = page.status?.generation; // not known yet at the first look
  if (profile && generation && (sent.name !== profile.name || sent.generation !== generation)) {
    sent = { name: profile.name, generation, places: sent.places };
    get(`/v1/places?profile=${encodeURIComponent(profile.name)}`).then((found) => {
      sent.places = found.places;
      page.refresh();
    }, () => { sent.name = ""; }); // asked again with the next look
  }
  return sent.places;
}

export async function load(page) {
  const [locations, profiles, health, plan, changes, traffic] = await Promise.all([
    ifThere(get("/v1/locations")), ifThere(get("/v1/profiles?limit=1000")), ifThere(get("/v1/health?limit=1000")),
    ifThere(get("/v1/plan")), ifThere(get("/v1/changes?limit=10")), ifThere(get("/v1/traffic")),
  ]);
  const all = locations?.locations ?? [];
  const off = all.filter((l) => l.disableGateway).slice(0, closest);
  const drilled = all.some((l) => l.settings.some((s) => s.intent?.layer === "drill"));
  const [drills, ...details] = await Promise.all([
    drilled && ifThere(get("/v1/drills?limit=20")), ...off.map((l) => ifThere(get(path("locations", l.id)))),
  ]);
  const drillOf = (l) => drills?.drills?.find((d) => d.state === "running" && d.location === l.id);
  const profile = profiles?.profiles.find((p) => p.endpoints.some((e) => e.location || e.endpointLocation));
  return {
    locations: all.map((l) => ({ ...(details.find((d) => d?.id === l.id) ?? l), drill: drillOf(l) })),
    profiles: profiles?.profiles ?? [], targets: health?.targets ?? [], total: health?.total ?? 0,
    plan, changes: changes?.changes ?? [], traffic, profile, places: placesOf(profile, page), learned: latency.load(page),
  };
}

export function render(data, page) {
  const flow = flowOf(data);
  return [
    problems(page, data.locations),
    section("Locations", [world(data, flow), locationTable(data, flow, page)]),
    latency.render(data.learned, data.locations),
    data.traffic?.locations[0]?.answers.length > 1 && section("Last hour", charts(data)),
    section("Profiles", profileTable(data, page)),
    health(data),
    section("Nodes", nodeTable(page)),
    section("Plan", planText(data, page)),
    section("Changes", changeTable(data)),
    recent.length > 0 && section("Events", h("ul", { class: "plain events" }, more(recent, 8, (e) =>
      h("li", null, h("time", { datetime: e.at }, clock(e.at)), " ", e.text)))),
    small(`${page.status.node} runs Meridian ${page.status.version} since ${clock(page.status.started)}, zone ${page.status.zone}`),
  ];
}

// problems lists what is wrong, worst first; what follows from another problem is
// below that one.
function problems(page, locations) {
  const all = page.status.problems;
  const subjects = new Set(all.map((p) => p.subject));
  const isCause = (p) => !p.followsFrom || !subjects.has(p.followsFrom);
  const causes = all.filter(isCause);
  const kinds = { critical: "bad", warning: "warn", info: "plain" };
  const serious = causes.filter((p) => p.severity !== "info").length;
  const now = serious ? count(serious, "problem") : "All is well";
  const words = page.old ? `${serious ? now : "All was well"} at ${clock(page.seen)}` : now;
  const follow = (p) => all.filter((q) => q.followsFrom === p.subject && !isCause(q));
  return h("section", { "aria-labelledby": "verdict" },
    h("h2", { id: "verdict", class: page.old ? "off" : serious ? "bad" : "good" }, words),
    causes.length > 0 && h("ul", { class: "problems" }, more(causes, 8, (p) => h("li", { class: kinds[p.severity] },
      h("div", null, state(kinds[p.severity], p.severity), " ", withCommands(p.text), p.since && !p.text.includes(" since ") && h("span", { class: "quiet" }, ` since ${clock(p.since)}`),
        consequences(follow(p))),
      page.can && [p, ...follow(p)].map((q) => remedy(q, page, locations)).find(Boolean)))));
}

const consequences = (list) => list.length > 0 && h("details", null,
  h("summary", null, count(list.length, "consequence")), h("ul", null, list.map((p) => h("li", null, withCommands(p.text)))));

export const kindOf = (l) => (l.disableGateway ? "off"
  : { Online: "good", CheckingEndpoint: "busy", Degraded: "bad", Stopped: "bad", Unmonitored: "plain" }[l.status] ?? "off");

export const wordOf = (l) => (l.drill && (l.disableGateway || l.status === "Disabled") ? "in a drill" : l.disableGateway ? "disabled"
  : { Online: "in service", CheckingEndpoint: "being checked", Degraded: "down", Stopped: "no gateway", Unmonitored: "not probed" }[l.status] ?? l.status);

// flowOf returns for each location the answers and requests a second in the last
// half minute, and the part of all answers that name it.
function flowOf({ locations, traffic }) {
  const out = {};
  const rate = (values) => {
    const last = values?.slice(-3) ?? [];
    return last.length ? last.reduce((sum, v) => sum + v, 0) / last.length / traffic.stepSeconds : 0;
  };
  const all = traffic?.locations ?? [];
  const total = all.reduce((sum, l) => sum + rate(l.answers), 0);
  locations.forEach((l, i) => {
    const own = all.find((t) => t.id === l.id);
    out[l.id] = {
      colour: i % 8, known: Boolean(own), answers: rate(own?.answers), share: total ? rate(own?.answers) / total : 0,
      requests: rate(own?.requests), errors: rate(own?.errors), latency: own?.latencyMs.slice(-3).findLast((v) => v !== null),
    };
  });
  return out;
}

// lately says that clients were sent to a location a moment ago, not that they are.
const lately = (l) => (kindOf(l) === "good" ? "" : " of the last 30 s");

function world({ locations, places, profile, learned }, flow) {
  const placed = locations.filter((l) => l.latitude !== undefined);
  if (placed.length === 0) return null;
  const at = Object.fromEntries(placed.map((l) => [l.id, [l.longitude, l.latitude]]));
  const lines = places.flatMap((p) => p.locations.filter((id) => at[id]).map((id) => ({ from: [p.longitude, p.latitude], to: at[id], colour: flow[id].colour })));
  return [
    map({
      label: `World map. ${placed.map((l) => `${l.name}: ${wordOf(l)}`).join("; ")}. The table below says the same.`, lines,
      shades: latency.shades(learned, locations),
      markers: placed.map((l) => ({ ...l, kind: kindOf(l), note: [wordOf(l), flow[l.id].answers > 0 && percent(flow[l.id].share) + lately(l)].filter(Boolean).join(", ") })),
    }),
    latency.legend(learned),
    lines.length > 0 && small(`Lines: where ${profile.fqdn.replace(/\.$/, "")} sends clients of each country. Percentages: answers of the last half minute, all names.`),
  ];
}

function locationTable({ locations }, flow, page) {
  const units = Object.fromEntries((page.status.units ?? []).map((u) => [u.location, u]));
  return table("Locations", ["Location", "State", "Clients#", "Requests/s#", "Errors/s#", "p95#", "Gateways", "Operators' orders", page.can ? "Change" : ""].filter(Boolean), locations.map((l) => {
    const f = flow[l.id];
    return [
      [h("span", { class: `swatch c${f.colour}`, "aria-hidden": "true" }), l.name, l.primary && small("primary")],
      [state(kindOf(l), wordOf(l)), small(l.why), arrivals(l.arrivals)],
      f.known ? [percent(f.share), small(`${number(f.answers)}/s`, f.answers > 0 && lately(l))] : "–",
      f.known ? number(f.requests) : "–", f.known ? number(f.errors) : "–", ms(f.latency),
      [more(l.gateways, 3, (g) => h("div", null, state({ up: "good", down: "bad" }[g.verdict] ?? "busy", g.verdict), ` ${g.node} `, h("span", { class: "quiet" }, g.address), g.state && g.state !== "active" && ` ${g.state}`)),
        l.gateways.length === 0 && "none", size(units[l.id], l)],
      l.settings.filter((s) => s.intent).map(({ property, intent }) => h("div", null, order(property, intent.value), small(
        `by ${who(intent.by)}`, intent.reason && `: ${intent.reason}`, intent.until && `, for ${until(intent.until)}`),
      intent.held && h("div", null, state("warn", "held"), " ", intent.held), intent.conflict?.length > 0 && state("warn", "conflict"))),
      page.can && toggleLocation(l, page),
    ].slice(0, page.can ? 9 : 8);
  }));
}

const arrivals = (a) => a && small(a.text, a.t95Seconds !== undefined && `; 95 % of the late clients came within ${number(a.t95Seconds)} s`,
  a.networksPastTTL > 0 && `; ${count(a.networksPastTTL, "network")} kept answers for longer than the TTL`,
  `; ${number(a.relayed)} requests carried elsewhere, ${number(a.refused)} refused`);

// size says how many gateways a location shall have, and why on demand.
function size(u, l) {
  if (!u) return l.capacity && small(`${l.capacity} wanted`);
  return [
    h("details", { class: "small" }, h("summary", null, u.units === u.wanted ? count(u.units, "gateway") : `${u.units} of ${u.wanted} gateways`),
      u.why, u.node && `; changed by ${u.node}${u.driver ? ` (${u.driver})` : ""}`, u.setting && `, autoscale setting ${u.setting}`),
    u.error && h("div", null, state("bad", "error"), " ", u.error),
  ];
}

function charts({ traffic, locations }) {
  const steps = traffic.locations[0]?.answers.length ?? 0;
  const end = new Date(new Date(traffic.start).getTime() + steps * traffic.stepSeconds * 1000);
  const colour = Object.fromEntries(locations.map((l, i) => [l.id, i % 8]));
  const name = Object.fromEntries(locations.map((l) => [l.id, l.name]));
  const one = (heading, unit, key, values) => {
    const series = traffic.locations.map((l) => ({ name: name[l.id] ?? l.id, colour: colour[l.id] ?? 0, values: values(l) }));
    return chart({
      title: heading, unit, series, format: number, from: clock(traffic.start).slice(0, -3), to: clock(end).slice(0, -3),
      label: `${heading}, now: ${series.map((s) => `${s.name} ${number(s.values.findLast((v) => v !== null))}${unit}`).join(", ")}`,
    });
  };
  const rate = (key) => (l) => l[key].map((v) => v / traffic.stepSeconds);
  return [
    h("div", { class: "charts" },
      one("DNS answers", "/s", "answers", rate("answers")), one("Requests", "/s", "requests", rate("requests")),
      one("Errors", "/s", "errors", rate("errors")), one("Latency, p95", " ms", "latencyMs", (l) => l.latencyMs)),
    h("p", { class: "legend", "aria-hidden": "true" }, locations.map((l) => h("span", null, h("span", { class: `swatch c${colour[l.id]}` }), l.name))),
  ];
}

const servings = {
  available: ["good", "endpoints that are up"], drill: ["warn", "endpoints in a drill: nothing else is left"],
  bestEffort: ["bad", "endpoints that are down: nothing else is left"], off: ["off", "nothing"],
};

function profileTable({ profiles }, page) {
  const ill = (p) => p.serving !== "available" || p.profileMonitorStatus === "Degraded";
  const sorted = [...profiles.filter(ill), ...profiles.filter((p) => !ill(p))];
  const row = (p) => [
    [h("a", { href: `#why?name=${encodeURIComponent(p.name)}` }, p.fqdn.replace(/\.$/, "")), small(`${p.trafficRoutingMethod}, TTL ${p.ttl} s`)],
    [state(...servings[p.serving]), small(p.why)],
    h("details", null, h("summary", null, p.endpoints.map((e) => e.name).join(", ") || "none"), p.endpoints.map((e) => h("div", { class: "row" },
      state({ available: "good", degraded: "bad", drill: "warn" }[e.tier] ?? "off", e.endpointMonitorStatus), ` ${e.name} `, small(e.why), page.can && toggleEndpoint(p, e, page))),
    page.can && toggleProfile(p, page)),
  ];
  const columns = ["Name", "Answered", "Endpoints"];
  const first = table("Profiles", columns, sorted.slice(0, 8).map(row));
  return sorted.length <= 8 ? first : [first, h("details", null, h("summary", null, `${sorted.length - 8} more profiles`), table("More profiles", columns, sorted.slice(8).map(row)))];
}

function health({ targets, total }) {
  const ill = targets.filter((t) => t.verdict !== "up");
  return section("Health", ill.length === 0 ? h("p", null, `${count(total, "target")}, none down`) : table("Targets that are not up", ["Target", "Verdict", "Since", "Reason"], ill.slice(0, 50).map((t) => [
    t.id, state(t.verdict === "down" ? "bad" : "busy", t.verdict), ago(t.since), [t.reason, t.detail && small(t.detail)],
  ])));
}

function nodeTable({ nodes }) {
  const kinds = { alive: "good", suspect: "warn", dead: "bad", left: "off" };
  return table("Nodes", ["Node", "Location", "State", "Seen", "Plan"], nodes.map((n) => [
    [n.name, small([n.here && "this one", n.primary && "writes the plan"].filter(Boolean).join(", "))], n.locationName ?? n.location ?? "–",
    [n.state, n.why && small(n.why)], [state(kinds[n.member] ?? "plain", n.member), n.heardAt && small(`last seen ${ago(n.heardAt)}`)], n.plan,
  ]));
}

function planText({ plan }, page) {
  if (!plan) return h("p", null, `${page.status.plan.source}, serial ${page.status.plan.serial}`);
  return [
    h("p", null, plan.version.text, plan.provisional && " (provisional)", plan.fork && [" ", state("bad", "fork")],
      ` from ${plan.file ?? "the API"}, written by ${plan.writer.name ?? "no node"}`, plan.by && `, by ${who(plan.by)}`, plan.reason && `: ${plan.reason}`),
    !plan.writer.reachable && h("p", null, state("bad", "writer not reachable"), " ", plan.writer.why),
    plan.held && h("p", null, state("warn", "a newer plan is held"), " ", plan.held.why),
    plan.rejected && h("p", null, state("bad", "a newer document cannot be used"), " ", plan.rejected.why),
  ];
}

function changeTable({ changes }) {
  return table("Changes", ["What", "When", "Who", "Applied", "Missing"], changes.map((c) => [
    `${c.object}: ${order(c.property ?? "", c.value ?? "")}`, clock(c.acceptedAt), [who(c.by), c.reason && small(c.reason)],
    c.applied.length > 0 && `${count(c.applied.length, "node")} within ${ms(Math.max(...c.applied.map((a) => a.ms)))}`,
    c.missing.map((m) => h("div", null, `${m.name}: ${m.reason}`)),
  ]));
}
