// What the confirmation dialog shows: the result of a dry run, and the progress of a change.

import { get } from "./api.js";
import { badge, button, note, table, truncated } from "./components.js";
import { h, patch } from "./dom.js";
import { capitalize, count, ms, percent } from "./format.js";
import { message, sentence } from "./message.js";

const maxProgressTime = 30000; // ms for which the progress of a change is polled
const severityKinds = { refusal: "bad", warning: "warn" };

export const refusalsOf = ({ findings = [] }) => findings.filter((f) => f.severity === "refusal");

// isRisk reports whether the command line would ask for a confirmation of a finding.
export const isRisk = (f) => ["lastWorkingRegion", "outOfContact"].includes(f.rule);

// hasRemarks reports whether the result of a dry run has more than the expected effect.
export const hasRemarks = (change) =>
  Boolean(change.findings?.length || change.notes?.length || change.held || change.forecast?.warnings.length);

// findings lists the results of the checks that run before a change.
export const findings = (list = []) => list.length > 0 && h("ul", { class: "plain" }, list.map((f) =>
  h("li", null, badge(isRisk(f) ? "bad" : severityKinds[f.severity] ?? "plain", f.rule === "currentState" ? "now" : f.severity), " ", message(f.text))));

const paragraphs = (texts = []) => texts.map((text) => h("p", null, sentence(text)));

export function dryRunResult(change, noFindings) {
  return h("div", { class: "result" },
    change.noop && h("p", null, "No change is needed."),
    change.held && h("p", null, badge("warn", "on hold"), " ", change.held),
    findings(change.findings) || (noFindings && h("p", null, noFindings)),
    paragraphs(change.notes),
    change.forecast && forecastDetails(change.forecast),
    change.answers && effects(change.answers));
}

function forecastDetails(forecast) {
  const rows = forecast.profiles.find((p) => p.name === forecast.profile)?.locations ?? forecast.locations;
  const affected = rows.filter((l) => l.before || l.after).map((l) => ({ ...l, load: forecast.locations.find((all) => all.id === l.id)?.load }));
  return h("div", null,
    h("p", null, capitalize(forecast.text)),
    forecast.warnings.map((w) => h("p", null, badge("warn", "warning"), " ", message(w))),
    table("Forecast", ["Location", "Clients before#", "Clients after#", "Round trip after#", "Load after#"], affected.map((l) => [
      l.name, percent(l.before), percent(l.after), ms(l.latencyMs?.after),
      l.load?.after === undefined ? "–" : [`${Math.round(l.load.after)}% `, l.load.over && h("div", null, badge("bad", "overloaded"))],
    ])),
    affected.some((l) => l.load?.basis === "resources") &&
      note("For locations without a unitCapacity, load is based on CPU or connection usage, including the usage of an idle node."));
}

const verbs = { "+": "Adds", "-": "Removes", "~": "Changes" };

// effects lists what changes in the gateways, in the zone and in the answers of profiles.
function effects({ gateway = [], other = [], zone = [], profiles = [], groups, skipped }) {
  const list = (heading, items) => items.length > 0 && [
    h("p", null, heading), h("ul", { class: "plain" }, truncated(items, 8, (text) => h("li", null, text))),
  ];
  const inWords = (lines) => lines.map((line) => line.replace(/^[-+~]/, (sign) => verbs[sign]));
  const describe = (p) => `${p.name}: ${p.kind === "changed" ? `${percent(p.groups / groups)} of client groups` : p.kind}`;
  return [
    list("The gateways will change:", inWords(gateway)), list("Records will change:", inWords(zone)),
    list("Settings will change:", inWords(other)),
    list(`DNS answers will change in ${count(profiles.length, "profile")}:`, profiles.map(describe)),
    skipped > 0 && note(`${count(skipped, "more profile")} may change too.`),
    profiles.length + zone.length === 0 && !skipped && note("DNS answers are not affected."),
  ];
}

// pollProgress shows a change until every reachable node has applied it.
export async function pollProgress(container, change, url, close) {
  const deadline = Date.now() + maxProgressTime;
  const warnings = (change.findings ?? []).filter((f) => f.severity === "warning"); // only the first response has them
  const show = () => patch(container, progress(change, warnings), h("p", { class: "buttons" }, button("Close", close, { class: "primary" })));
  show();
  container.querySelector(".primary").focus();
  while (change.id && !change.reached && Date.now() < deadline) {
    await new Promise((resolve) => setTimeout(resolve, 200));
    change = await get(url ?? `/v1/changes/${encodeURIComponent(change.id)}?wait=reachable`, 15);
    show();
  }
}

function progress(change, warnings) {
  const total = change.applied.length + change.missing.length;
  return h("div", null,
    h("p", null, change.reached || change.noop ? badge("good", "done") : badge("busy", "in progress"),
      change.noop ? " No change was needed." : total > 0 && ` Applied on ${change.applied.length} of ${count(total, "node")}.`),
    change.held && h("p", null, badge("warn", "on hold"), " ", change.held),
    findings(warnings),
    total > 0 && h("progress", { max: total, value: change.applied.length, "aria-label": "Nodes that have applied the change" }),
    h("ul", { class: "plain" },
      change.missing.map((m) => h("li", { key: m.name }, badge("busy", "pending"), ` ${m.name}: ${m.reason}`)),
      change.applied.map((a) => h("li", { key: a.name }, badge("good", "applied"), ` ${a.name} after ${ms(a.ms)}`))),
    paragraphs(change.notes));
}
