// The summary of the cluster's health, and the list of causes.

import { problemAction, stopDrill } from "./actions.js";
import { connection } from "./api.js";
import { badge, collapsed, note, truncated, whenLoaded, withCommands } from "./components.js";
import { h } from "./dom.js";
import { caller, capitalize, count, listOf, localTimes, remaining, timestamp } from "./format.js";
import { drillEffect, locationStatus, refusesRequests } from "./locations.js";
import { link } from "./query.js";

const severityKinds = { critical: "bad", warning: "warn", info: "plain" };
const isDrill = (p) => p.code === "drill_running";

// summarize returns a badge kind, a headline and a short form of it, or null until the
// status has been loaded. The API rates a drill as mere information, because it is
// intended. It affects real clients, though, so the summary is never good during one.
export function summarize({ status, locations, stale }) {
  if (!status.data) return null;
  const { problems, causes = [] } = status.data;
  const serious = causes.filter((c) => c.severity !== "info").length;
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
  const cause = connection.sessionEnded ? "Session ended" : "Not responding";
  if (stale) return { kind: "off", short: cause, headline: `Last known status, from ${timestamp(status.updated)}: ${headline}` };
  return { kind: serious > 0 || details ? "bad" : short ? "warn" : "good", short: short || headline, headline };
}

// problemSection lists running drills, then the causes of problems by severity.
export function problemSection(page) {
  const summary = summarize(page);
  return h("section", { id: "problems", class: summary && `edge-${summary.kind}`, "aria-label": "Status" }, whenLoaded(page.status, ({ causes = [] }) => {
    const drilled = page.locations.filter((l) => l.drill);
    const listed = causes.filter((c) => !drilled.some((l) => isDrill(c) && c.subject === `drill/${l.drill.id}`));
    return [
      h("h2", { id: "headline", class: summary.kind }, summary.headline),
      causes.some((c) => c.ownView) &&
        note("This node cannot reach most locations, so the following is only its own view."),
      drilled.length > 0 && h("ul", { class: "problems" }, drilled.map((l) => drillItem(l, page))),
      causeList(listed, page),
    ];
  }));
}

// causeList describes causes with their effect on all services, or else on the named one.
export const causeList = (causes, page, service) =>
  causes.length > 0 && h("ul", { class: "problems" }, truncated(causes, 4, (c) => causeItem(c, page, service)));

function drillItem({ name, drill }, page) {
  return h("li", null,
    h("div", null, badge(refusesRequests(drill) ? "bad" : "warn", "drill"), " ",
      h("a", { href: "#drills" }, `${capitalize(drill.mode)} drill in ${name}`), `: ${drillEffect(drill)}. `,
      h("span", { class: "quiet" }, `Started by ${caller(drill.by)}`, drill.reason && ` (${drill.reason})`, `, ends in ${remaining(drill.until)}.`)),
    page.canChangeAll && stopDrill(drill, name, { class: "small" }));
}

const effects = {
  moved: "Its clients were moved.",
  sameLocation: "Its clients use the location's other gateways.",
  standby: "It uses that endpoint only as a standby.",
  unchecked: "Its clients are still sent there, because the endpoint has no health check.",
  noAlternative: "Its clients are still sent there, because it has no healthy alternative.",
  undetected: "Its clients are still sent there, because the endpoint has not been marked as down.",
};

const maxListed = 50; // problems or services below a cause

function causeItem(cause, page, service) {
  const { kind, severity, summary, failure, since, advice, services = [] } = cause;
  const problems = page.status.data.problems.filter((p) => p.cause === cause.id);
  const related = service ? [] : problems.filter((p) => p.text !== summary);
  const stayed = service ? [] : services.filter((s) => !["moved", "sameLocation", "standby"].includes(s.effect));
  const effect = service ? effects[services.find((s) => s.profile === service)?.effect] : cause.effect;
  const label = badge(severityKinds[severity], severity);
  const lead = kind === "profile" || !failure ? summary : capitalize(summary);
  return h("li", null,
    h("div", null, label, " ",
      failure ? [h("strong", null, lead, since && ` since ${timestamp(since)}`, "."), " ", effect] : withCommands(localTimes(summary)),
      stayed.length > 0 && note("Not moved: ", stayed.slice(0, maxListed).map((s, i) => [i > 0 && ", ", h("a", { href: link("service", { name: s.profile }) }, s.profile)]),
        stayed.length > maxListed && ` and ${stayed.length - maxListed} more`),
      severity !== "info" && !service && h("div", { class: "small" }, collapsed(related.length > 0 ? count(related.length, "related problem") : "Advice",
        note(withCommands(advice ?? "")),
        h("ul", null, related.slice(0, maxListed).map((p) => h("li", null, withCommands(localTimes(p.text)))))))),
    page.canChange && !service && problems.slice(0, maxListed).map((p) => problemAction(p, page)).find(Boolean));
}
