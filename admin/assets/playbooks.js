// Playbooks and their runs. The API lists a run as a drill that has the field playbook.

import { abortRun, continueRun, failOver, rehearse } from "./actions.js";
import { path } from "./api.js";
import { badge, note, reportLinks, section, shortened, table } from "./components.js";
import { h } from "./dom.js";
import { caller, capitalize, count, duration, timestamp } from "./format.js";
import { locationName } from "./locations.js";
import { message } from "./message.js";

const runStates = {
  running: ["busy", "running"], waiting: ["warn", "waiting for approval"], moved: ["warn", "moved out"],
  stopped: ["bad", "stopped"], completed: ["good", "completed"], aborted: ["plain", "aborted"],
};
const stepKinds = { running: "busy", waiting: "warn", done: "good", skipped: "warn", failed: "bad", aborted: "off" };

export const runBadge = (run) => badge(...(runStates[run.state] ?? ["plain", run.state]));

const runTitle = (run) => `${run.realLoss ? "Failover with" : "Rehearsal of"} playbook ${run.name}`;

// needsOperator reports whether a drill is a run that is unfinished, or was aborted with services still moved or paused.
export const needsOperator = ({ state, playbook: run }) => !!run && (state === "running" || run.actions.length > 0 || !!run.paused);

// situation includes the next command only if there is no button for it.
const situation = (run) => message(run.actions.length > 0 ? run.situation : run.summary);

// startedBy names the author of a drill or a run, and the reason.
export const startedBy = (d) => [`by ${caller(d.by)}`, d.reason && [" (", shortened(d.reason), ")"]];

export const drillReportLinks = (d) => reportLinks((format) => `${path("drills", d.id)}/report?format=${format}`, d.id);

// runItem describes a run in a list of problems.
export function runItem(d, page) {
  const run = d.playbook;
  const awaited = { waiting: "approve", moved: "back" }[run.state];
  return h("li", { key: d.id },
    h("div", null, runBadge(run), " ", h("a", { href: "#drills" }, runTitle(run)), ". ", situation(run), " ",
      h("span", { class: "quiet" }, "Started ", startedBy(d), ".")),
    page.canChangeAll && awaited && continueRun(d, awaited, { class: "small" }));
}

// runSection shows the progress of a run and its controls. results is shown above the steps.
export function runSection(d, page, results) {
  const run = d.playbook;
  const controls = page.canChangeAll ? [
    ...run.actions.map((action, i) => continueRun(d, action, { class: i === 0 && "primary" })), ...(d.endedAt ? [] : [abortRun(d)]),
  ] : [];
  return section(runTitle(run), h("div", { class: "run" },
    h("p", { class: "prose" }, runBadge(run), " ", situation(run)),
    controls.length > 0 && h("p", { class: "buttons" }, controls),
    note(`Run ${d.id} was started at ${timestamp(d.startedAt)} `, startedBy(d), ". ",
      d.abortedBy && [`It was aborted by ${caller(d.abortedBy)}`, d.why && [" (", shortened(d.why), ")"], ". "],
      "Report: ", drillReportLinks(d)),
    results,
    stepTable(run)));
}

function stepTable(run) {
  const took = (s) => (s.endedAt ? duration((new Date(s.endedAt) - new Date(s.startedAt)) / 1000) : "");
  const status = (s) => {
    if (s.status === "pending") return h("span", { class: "quiet" }, run.state === "aborted" || s.number < run.step ? "not run" : "pending");
    return s.status === "running" && run.state === "stopped" ? badge("bad", "unknown") : badge(stepKinds[s.status] ?? "plain", s.status);
  };
  return table(`Steps of ${run.name}`, ["Step", "Status", "Began", "Took", "By", "Result"], run.steps.map((s) => [
    h("div", { class: "prose" }, `${s.number}. `, message(capitalize(s.title))), status(s), s.startedAt && timestamp(s.startedAt), took(s),
    s.by && h("span", { class: "caller" }, caller(s.by)), s.text && h("span", { class: "result" }, message(capitalize(s.text))),
  ]));
}

// runCounts summarizes the unfinished runs for the headline. A stopped run is counted as a problem instead.
export function runCounts(runs) {
  const inState = (...states) => runs.filter((d) => states.includes(d.playbook.state)).length;
  const [waiting, running] = [inState("waiting"), inState("running", "moved")];
  return [waiting > 0 && `${count(waiting, "playbook")} waiting for approval`, running > 0 && `${count(running, "playbook")} running`];
}

// playbookSection lists the playbooks of the plan.
export function playbookSection(playbooks, page) {
  const name = (id) => locationName(page.locations, id);
  const columns = ["Playbook", "From", ...(playbooks.some((b) => b.to) ? ["To"] : []), ...(page.canChangeAll ? ["Action"] : [])];
  return section("Playbooks", table("Playbooks", columns, playbooks.map((b) => [
    b.name, name(b.from), ...(columns.includes("To") ? [b.to ? name(b.to) : "–"] : []),
    h("div", { class: "buttons" }, rehearse(b, page), failOver(b, name(b.from))),
  ]), "The plan has no playbooks. You can add them to the service document."));
}
