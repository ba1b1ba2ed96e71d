// Drills: take a location out of service on purpose, watch what happens to its
// clients, and read what was measured.

import { get, ifThere, path } from "./api.js";
import { chart } from "./chart.js";
import { h } from "./dom.js";
import { findings, order } from "./order.js";
import { section, small, state, table } from "./parts.js";
import { stopDrill } from "./remedies.js";
import { clock, count, number, percent, span, until, who } from "./text.js";

export const title = "Drills";

export async function load() {
  const [drills, locations] = await Promise.all([ifThere(get("/v1/drills?limit=20")), ifThere(get("/v1/locations"))]);
  const all = drills?.drills ?? [];
  return {
    drills: all, schedules: drills?.schedules ?? [], locations: locations?.locations ?? [],
    latest: all.length > 0 ? await get(path("drills", all[0].id)) : null, available: drills !== null,
  };
}

export function render({ drills, schedules, locations, latest, available }, page) {
  if (!available) return h("p", null, "This node runs no drills.");
  const name = (id) => locations.find((l) => l.id === id)?.name ?? id;
  return [
    page.can && h("p", null, h("button", { type: "button", class: "primary", onclick: () => start(locations, page) }, "Start a drill")),
    latest && course(latest, name, page),
    section("All drills", table("All drills", ["Location", "Started", "How", "State", "Hypothesis", "Report"], drills.map((d) => [
      name(d.location), [clock(d.startedAt), small(`by ${who(d.by)}`, d.reason && `: ${d.reason}`)], how(d),
      [state(d.state === "running" ? "busy" : "plain", d.end ?? d.state), d.why && small(d.why)], hypothesis(d), reports(d),
    ]), "There has been none yet.")),
    section("Schedule", table("Schedule", ["Name", "Location", "Window", "Next"], schedules.map((s) => [
      s.name, `${name(s.location)}, ${modes[s.mode]}`, s.window, [s.next ? clock(s.next) : "–", s.blocked && h("div", null, state("warn", "blocked"), " ", s.blocked)],
    ]), "No drill starts by itself: the service document can say when one shall.")),
  ];
}

const modes = { drain: "late clients are carried elsewhere", loss: "late clients are refused", outage: "probes and requests fail until health checks detect it" };
const how = (d) => [d.mode, small(modes[d.mode], d.share && `, ${d.share} of the clients`)];
const results = { met: ["good", "met"], not_met: ["bad", "not met"], not_measurable: ["warn", "not measurable"] };
const hypothesis = (d) => (results[d.verdict] ? state(...results[d.verdict]) : d.hypothesis ? "pending" : "–");

// failures describes the failed requests. If some were not counted, the count is a lower bound.
function failures(failed, complete) {
  if (complete) return `${count(failed, "request")} failed`;
  return failed > 0 ? `at least ${count(failed, "request")} failed` : "number of failed requests unknown";
}

const reports = (d) => ["html", "markdown", "json"].map((format, i) => [
  i > 0 && " ", h("a", { href: `${path("drills", d.id)}/report?format=${format}`, target: "_blank", rel: "noopener" }, format),
]);

// course shows the latest drill: its curve, and what it found.
function course(d, name, page) {
  const running = d.state === "running";
  const curve = d.curve ?? [];
  const complete = !d.incomplete?.length;
  const failed = failures(curve.filter((p) => p.second > 0).reduce((sum, p) => sum + p.errors, 0), complete);
  const last = curve.at(-1);
  return section(running ? `Running in ${name(d.location)}` : `Latest, in ${name(d.location)}`, [
    h("p", null, state(running ? "busy" : "plain", running ? `ends in ${until(d.until)}` : d.end ?? "ended"),
      ` ${d.mode}, since ${clock(d.startedAt)}`, d.endedAt && `, for ${span((new Date(d.endedAt) - new Date(d.startedAt)) / 1000)}`,
      `, by ${who(d.by)}`, d.reason && `: ${d.reason}`, d.why && `; ${d.why}`),
    d.verdict && h("p", null, "Hypothesis: ", hypothesis(d)),
    d.detectionSeconds !== undefined && h("p", null, `Health checks detected the outage after ${number(d.detectionSeconds)} s.`),
    !complete && h("p", null, state("warn", "incomplete"), ` Some requests were not counted: ${d.incomplete.join("; ")}.`),
    findings(d.findings),
    curve.length > 1 && chart({
      title: "Share of the location", format: percent, from: `${number(curve[0].second)} s`, to: `${number(last.second)} s`,
      series: [{ colour: 0, values: thin(curve, "answers") }, ...(complete ? [{ colour: 1, values: thin(curve, "arrivals") }] : [])],
      marks: [thinned(curve).findIndex((p) => p.second >= 0)].filter((i) => i > 0),
      label: `At ${number(last.second)} s ${percent(last.answers)} of the answers name it${complete ? ` and ${percent(last.arrivals)} of the requests arrive there` : ""}; ${failed}.`,
    }),
    curve.length > 1 && h("p", { class: "legend" }, h("span", null, h("span", { class: "swatch c0" }), `answers ${percent(last.answers)}`),
      complete && h("span", null, h("span", { class: "swatch c1" }), `arriving requests ${percent(last.arrivals)}`), h("span", null, failed)),
    d.arrivals && h("p", null, d.arrivals.text, d.arrivals.t95Seconds !== undefined && `; 95 % of the late clients came within ${number(d.arrivals.t95Seconds)} s`),
    d.signals.length > 0 && h("ul", { class: "plain" }, d.signals.map((s) => h("li", null, state(s.good ? "good" : "bad", s.good ? "good" : "bad"), ` ${s.name} ${s.value ?? ""}`))),
  ], running && page.can && stopDrill(d, name(d.location), page, { class: "danger" }));
}

// thinned has at most 400 points of a curve.
const thinned = (curve) => curve.filter((_, i) => i % Math.ceil(curve.length / 400) === 0);
const thin = (curve, key) => thinned(curve).map((p) => p[key]);

// start asks which location shall be taken out, and how.
function start(locations, page) {
  const field = (tag, label, properties, ...options) => h(tag, { id: `drill-${properties.name}`, "data-label": label, ...properties }, options);
  const where = field("select", "Location", { name: "location" }, locations.filter((l) => !l.disableGateway).map((l) => h("option", { value: l.id }, l.name)));
  const mode = field("select", "How", { name: "mode" }, Object.entries(modes).map(([value, text]) => h("option", { value }, `${value}: ${text}`)));
  const time = field("input", "For how long", { name: "for", value: "5m", required: true });
  const share = field("input", "Share of the clients, or all", { name: "share", placeholder: "20%" });
  order({
    title: "Start a drill", verb: "Start", danger: true, method: "POST", path: "/v1/drills", done: page.refresh,
    text: "It ends by itself, and can be stopped at any node.", fields: [where, mode, time, share],
    scenario: (body) => ({ disable: [body.location] }),
  });
}
