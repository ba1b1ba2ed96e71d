// The summary of the cluster's health, and the list of problems.

import { problemAction, stopDrill } from "./actions.js";
import { badge, collapsed, truncated, whenLoaded, withCommands } from "./components.js";
import { h } from "./dom.js";
import { caller, capitalize, count, listOf, remaining, timestamp } from "./format.js";
import { drillEffect, locationStatus, refusesRequests } from "./locations.js";

const severityKinds = { critical: "bad", warning: "warn", info: "plain" };
const isDrill = (p) => p.code === "drill_running";

// rootCauses returns the problems that are not caused by another listed problem.
function rootCauses(problems) {
  const subjects = new Set(problems.filter((p) => !p.followsFrom).map((p) => p.subject));
  return problems.filter((p) => !p.followsFrom || !subjects.has(p.followsFrom));
}

// summarize returns a badge kind, a headline and a short form of it, or null until the
// status has been loaded. The API rates a drill as mere information, because it is
// intended. It affects real clients, though, so the summary is never good during one.
export function summarize({ status, locations, stale }) {
  if (!status.data) return null;
  const { problems } = status.data;
  const serious = rootCauses(problems).filter((p) => p.severity !== "info").length;
  const drilled = locations.filter((l) => l.drill);
  const drills = Math.max(drilled.length, problems.filter(isDrill).length);
  const refusing = drilled.filter((l) => refusesRequests(l.drill)).map((l) => l.name);
  const disabled = locations.filter((l) => l.disableGateway && !l.drill).length;
  const drained = problems.filter((p) => p.code === "partly_drained" && p.subject.startsWith("location/")).length;
  const short = [
    serious > 0 && count(serious, "problem"), drills > 0 && `${count(drills, "drill")} running`, disabled > 0 && `${count(disabled, "location")} disabled`,
    drained > 0 && `${count(drained, "location")} partly drained`,
  ].filter(Boolean).join(", ");
  const down = locations.filter((l) => !l.drill && locationStatus(l)[1] === "down").map((l) => l.name);
  const details = [
    down.length > 0 && `${listOf(down)} ${down.length > 1 ? "are" : "is"} down.`, refusing.length > 0 && `Requests to ${listOf(refusing)} are being refused.`,
  ].filter(Boolean).join(" ");
  const headline = [short, details].filter(Boolean).join(". ") || "No problems";
  if (stale) return { kind: "off", short: "Not responding", headline: `Last known status, from ${timestamp(status.updated)}: ${headline}` };
  return { kind: serious > 0 || details ? "bad" : short ? "warn" : "good", short: short || headline, headline };
}

// problemSection lists running drills, then problems by severity. The consequences of a
// problem are collapsed below it.
export function problemSection(page) {
  const summary = summarize(page);
  return h("section", { id: "problems", class: summary && `edge-${summary.kind}`, "aria-label": "Status" }, whenLoaded(page.status, ({ problems }) => {
    const drilled = page.locations.filter((l) => l.drill);
    const causes = rootCauses(problems);
    const consequencesOf = (p) => problems.filter((q) => !causes.includes(q) && causes.find((c) => c.subject === q.followsFrom) === p);
    const listed = causes.filter((p) => !drilled.some((l) => isDrill(p) && p.subject === `drill/${l.drill.id}`));
    return [
      h("h2", { id: "headline", class: summary.kind }, summary.headline),
      drilled.length + listed.length > 0 && h("ul", { class: "problems" },
        drilled.map((l) => drillItem(l, page)), truncated(listed, 3, (p) => problemItem(p, consequencesOf(p), page))),
    ];
  }));
}

function drillItem({ name, drill }, page) {
  return h("li", null,
    h("div", null, badge(refusesRequests(drill) ? "bad" : "warn", "drill"), " ",
      h("a", { href: "#drills" }, `${capitalize(drill.mode)} drill in ${name}`), `: ${drillEffect(drill)}. `,
      h("span", { class: "quiet" }, `Started by ${caller(drill.by)}`, drill.reason && ` (${drill.reason})`, `, ends in ${remaining(drill.until)}.`)),
    page.canChange && stopDrill(drill, name, { class: "small" }));
}

function problemItem(problem, consequences, page) {
  const { code, severity, text, since } = problem;
  // The API rates a lost location as a warning, because other locations serve its clients.
  const label = code === "location_lost" ? badge("bad", "outage") : badge(severityKinds[severity], severity);
  return h("li", null,
    h("div", null, label, " ", withCommands(text),
      since && !text.includes(" since ") && h("span", { class: "quiet" }, ` (since ${timestamp(since)})`),
      consequences.length > 0 && collapsed(count(consequences.length, "related problem"),
        h("ul", null, consequences.map((p) => h("li", null, withCommands(p.text)))))),
    page.canChange && [problem, ...consequences].map((p) => problemAction(p, page)).find(Boolean));
}
