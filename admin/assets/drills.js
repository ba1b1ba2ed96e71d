// Drills: start a failover drill or a playbook, watch its effect on clients, and read past results.

import { startDrill, stopDrill } from "./actions.js";
import { path } from "./api.js";
import { readFromPeers } from "./cache.js";
import { chart, elapsedAxis, legend } from "./chart.js";
import { badge, keyed, note, paged, section, shortened, table, whenLoaded } from "./components.js";
import { h } from "./dom.js";
import { capitalize, count, duration, number, percent, remaining, timestamp } from "./format.js";
import { drillEffect, locationName, readDrills, refusesRequests } from "./locations.js";
import { message } from "./message.js";
import { drillReportLinks, needsOperator, playbookSection, runBadge, runSection, startedBy } from "./playbooks.js";
import { findings } from "./preview.js";
import { link, readQuery } from "./query.js";

export const title = "Drills";

const maxPoints = 400; // in the chart
const pageSize = 20;

export function render(page) {
  const name = (drill) => subject(drill, page);
  const historyRow = (d) => keyed(d.id, [
    name(d), [h("a", { href: link("drills", { id: d.id }), title: "Show this drill", onclick: () => scrollTo(0, 0) }, timestamp(d.startedAt)), note(startedBy(d))],
    modeCell(d), [d.playbook ? runBadge(d.playbook) : badge(d.state === "running" ? "busy" : "plain", drillState(d)), d.why && note(shortened(d.why))],
    hypothesisResult(d), drillReportLinks(d),
  ]);
  return whenLoaded(readDrills(), ({ drills, schedules, playbooks = [] }) => [
    h("div", null, featured(drills, readQuery().id).map((d) =>
      h("div", { key: d.id }, d.playbook ? runSection(d, page, runResults(d)) : drillSection(d, page)))),
    !page.limited && playbookSection(playbooks, page),
    section("History", paged("drills", drills, pageSize, (rows) =>
      table("Drill history", ["Location", "Started", "Mode", "Status", "Limits", "Report"], rows.map(historyRow), "No drills have run yet.")),
    page.canChange && startDrill(page, page.limited ? page.status.data?.services?.map((s) => s.profile) : undefined)),
    section("Schedule", table("Drill schedule", ["Name", "Location", "Mode", "Window", "Next run"], schedules.map((s) => [
      s.name, name(s), s.mode, s.window, [s.next ? timestamp(s.next) : "–", s.blocked && h("div", null, badge("warn", "blocked"), " ", message(s.blocked))],
    ]), "No drills are scheduled. You can schedule them in the service document.")),
  ]);
}

// featured returns the selected drill, those that are running and the runs that need an operator,
// or else the one that ended last.
function featured(drills, selected) {
  const current = [...drills.filter((d) => d.id === selected), ...drills.filter((d) => d.id !== selected && (d.state === "running" || needsOperator(d)))];
  return current.length > 0 ? current : drills.toSorted((a, b) => new Date(b.endedAt) - new Date(a.endedAt)).slice(0, 1);
}

function modeCell({ mode, share, playbook: run }) {
  return run ? [run.realLoss ? "failover" : "rehearsal", note(`playbook ${run.name}`)] : [mode, share && note(`${share} of clients`)];
}

// runResults summarizes a run that has ended. Its report says whether the count of failed requests is complete.
const runResults = (d) => [
  d.provisional && note("The results are being measured."),
  d.failedRequests > 0 && h("p", null, failureText(d.failedRequests, false)),
  d.verdict && h("p", null, "Limits: ", hypothesisResult(d), d.regressions?.length > 0 && ` ${d.regressions.join("; ")}.`),
];

const results = { met: ["good", "met"], not_met: ["bad", "not met"], not_measurable: ["warn", "not measurable"] };
export const drillState = (d) => (d.end === "expired" ? "completed" : d.end ?? d.state);
export const hypothesisResult = (d) => (results[d.verdict] ? badge(...results[d.verdict]) : d.hypothesis ? "pending" : "–");

// subject names the location of a drill or a schedule, and its profile if it has one.
const subject = (d, page) => locationName(page.locations, d.location) + (d.profile ? ` (profile ${d.profile})` : "");

// drillSection shows one drill. Its measurements come from all nodes, so they load separately.
function drillSection(d, page) {
  const [running, name] = [d.state === "running", subject(d, page)];
  return section(`${running ? "Running" : "Past"} drill in ${name}`, [
    h("p", null, running ? badge(refusesRequests(d) ? "bad" : "warn", `ends in ${remaining(d.until)}`) : badge("plain", drillState(d)),
      ` ${capitalize(d.mode)} drill: ${drillEffect(d)}.`),
    note(`Started at ${timestamp(d.startedAt)} `, startedBy(d), ".",
      d.endedAt && [` Ended after ${duration((new Date(d.endedAt) - new Date(d.startedAt)) / 1000)}`, d.why && [" (", shortened(d.why), ")"], "."]),
    whenLoaded(readFromPeers(path("drills", d.id)), measurements),
  ], running && page.canChange && stopDrill(d, name, { class: "danger" }));
}

function measurements(d) {
  const curve = d.curve ?? [];
  const complete = !d.incomplete?.length;
  const failed = d.failedRequests ?? 0;
  return [
    h("div", null,
      h("p", null, !d.dnsOnly && failureText(failed, complete), d.detectionSeconds !== undefined && ` Health checks detected the outage after ${number(d.detectionSeconds)} s.`,
        d.recoverySeconds !== undefined && recoveryText(d)),
      d.verdict && h("p", null, "Limits: ", hypothesisResult(d), d.unmetLimits?.map((text) => ` The limit ${text}.`)),
      d.stayed?.length > 0 && h("p", null, badge("bad", "stayed"), ` Profiles that have not left the location: ${d.stayed.join(", ")}.`),
      d.regressions?.length > 0 && h("p", null, badge("bad", "clients affected"), message(` ${d.regressions.join("; ")}.`)),
      !complete && !d.dnsOnly && h("p", null, badge("warn", "incomplete"), message(` Some requests were not counted: ${d.incomplete.join("; ")}.`)),
      (complete || d.dnsOnly) && d.missing?.length > 0 && h("p", null, badge("warn", "incomplete"), ` No measurements from ${d.missing.join(", ")}.`),
      findings(d.findings)),
    curve.length > 1 && shareChart(d, curve, complete),
    d.state === "running" && d.arrivals?.t95Seconds !== undefined && note(`95% of late requests arrived within ${number(d.arrivals.t95Seconds)} s of the start.`),
    d.signals.length > 0 && h("ul", { class: "plain" }, d.signals.map((s) => h("li", { key: `${s.kind} ${s.name}` }, s.good ? badge("good", "passing") : badge("bad", "failing"), ` ${s.name} ${s.value ?? ""}`))),
  ];
}

function recoveryText(d) {
  if (d.served) return ` Clients recovered after ${number(d.recoverySeconds)} s.`;
  return ` DNS moved after ${number(d.dnsSeconds)} s, and cached answers expire after ${number(d.recoverySeconds)} s.` +
    " This measures only DNS and health checks.";
}

// failureText describes the failed requests. If some were not counted, the count is a lower bound.
function failureText(failed, complete) {
  if (complete) return `${count(failed, "request")} failed.`;
  return failed > 0 ? `At least ${count(failed, "request")} failed.` : "The number of failed requests is unknown.";
}

function shareChart({ id }, curve, complete) {
  const points = curve.filter((_, i) => i % Math.ceil(curve.length / maxPoints) === 0);
  const series = [
    { name: "DNS answers", colour: 0, values: points.map((p) => (p.noAnswers ? null : p.answers)) },
    ...(complete ? [{ name: "Requests", colour: 1, values: points.map((p) => (p.noArrivals ? null : p.arrivals)) }] : []),
  ];
  return [
    chart({
      id, title: "Share of traffic at this location, by time since the drill started",
      x: elapsedAxis(points.map((p) => p.second)), series, format: percent, mark: 0,
    }),
    legend(series),
  ];
}
