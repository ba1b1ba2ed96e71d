// The summary of the cluster's health, and the list of causes.

import { problemAction, stopDrill } from "./actions.js";
import { connection } from "./api.js";
import { badge, collapsed, note, truncated, whenLoaded, withCommands } from "./components.js";
import { h } from "./dom.js";
import { capitalize, count, listOf, remaining, timestamp } from "./format.js";
import { drillEffect, locationName, locationStatus, readRunningDrills, readRuns, refusesRequests } from "./locations.js";
import { message, readable } from "./message.js";
import { runCounts, runItem, startedBy } from "./playbooks.js";
import { link } from "./query.js";

const severityKinds = { critical: "bad", warning: "warn", info: "plain" };
const isDrill = (p) => p.code === "drill_running";
const isRun = (p) => ["playbook_running", "playbook_stopped"].includes(p.code);

// plannedStates has the label of each problem that only describes an override.
const plannedStates = {
  switched_off: "disabled", partly_drained: "partly drained", maintenance: "in maintenance", breaker_open: "overridden",
  verdict_forced: "forced", frozen: "paused", steering_stopped: "stopped",
};

// isPlanned is false for a circuit breaker that has opened automatically, and for an override that harms clients.
const isPlanned = ({ code, severity }) =>
  Object.hasOwn(plannedStates, code) && (severity === "info" || (severity === "warning" && code !== "breaker_open"));

// plannedCounts summarizes overrides for the headline. The services that a playbook has moved are part of its run.
function plannedCounts(problems, locations, runs) {
  const moved = runs.flatMap(({ playbook: run }) => (run.moved ?? []).map((name) => `profileLocation/${name}/${run.from}`));
  const overrides = problems.filter((p) => isPlanned(p) && !moved.includes(p.subject));
  const subjects = (code, kind) => overrides.filter((p) => p.code === code && (!kind || p.subject.startsWith(`${kind}/`))).map((p) => p.subject);
  const counted = (list, noun, state, many) => list.length > 0 && `${count(list.length, noun, many)} ${state}`;
  const inState = (code, state = plannedStates[code]) => [
    counted(subjects(code, "profile"), "service", state),
    counted([...new Set(subjects(code, "profileLocation").map((s) => s.split("/")[1]))], "service", `${state} in a location`),
    counted(subjects(code, "endpoint"), "endpoint", state), counted(subjects(code, "backend"), "backend", state),
  ];
  return [
    counted(locations.filter((l) => l.disableGateway && !l.drill), "location", "disabled"), // a team does not get their problems
    ...inState("switched_off"), ...inState("maintenance"),
    counted(subjects("partly_drained", "location"), "location", "partly drained"), ...inState("partly_drained"),
    counted(subjects("breaker_open"), "circuit breaker", "overridden"),
    counted(subjects("verdict_forced"), "health status", "forced", "health statuses"),
    subjects("frozen").length > 0 && "failover paused", subjects("steering_stopped").length > 0 && "steering stopped",
  ];
}

// unplannedCauses leaves out the causes that consist only of overrides, and of targets that were forced down.
function unplannedCauses({ causes = [], problems }, locations) {
  const members = Map.groupBy(problems, (p) => p.cause);
  const forced = new Set(problems.filter((p) => p.code === "verdict_forced").map((p) => p.subject));
  for (const l of locations.filter((l) => l.forced)) forced.add(`location/${l.id}`);
  const isForcedDown = (p) => ["target_down", "location_lost"].includes(p.code) && forced.has(p.subject);
  return causes.filter((c) => !members.get(c.id)?.every((p) => isPlanned(p) || isForcedDown(p)));
}

// summarize returns a badge kind, a headline and a short form of it, or null until the
// status has been loaded. Planned work is not a problem, but it affects real clients, so the
// summary is never good during it.
export function summarize({ status, locations, stale }) {
  if (!status.data) return null;
  const { problems } = status.data;
  const serious = unplannedCauses(status.data, locations).filter((c) => c.severity !== "info").length;
  const drilled = locations.filter((l) => l.drill);
  const drills = Math.max(drilled.length, problems.filter(isDrill).length);
  const refusing = drilled.filter((l) => refusesRequests(l.drill)).map((l) => l.name);
  const runs = readRuns();
  const switching = status.data.services?.filter((s) => s.active?.switching).length;
  const short = capitalize([
    serious > 0 && count(serious, "problem"), ...runCounts(runs), drills > 0 && `${count(drills, "drill")} running`,
    ...plannedCounts(problems, locations, runs), switching > 0 && `${count(switching, "service")} switching over`,
  ].filter(Boolean).join(", "));
  const down = locations.filter((l) => !l.drill && locationStatus(l)[1] === "down").map((l) => l.name);
  const details = [
    down.length > 0 && `${listOf(down)} ${down.length > 1 ? "are" : "is"} down.`, refusing.length > 0 && `Requests to ${listOf(refusing)} are being refused.`,
  ].filter(Boolean).join(" ");
  const headline = [short, details].filter(Boolean).join(". ") || "No problems";
  const cause = connection.sessionEnded ? "Session ended" : "Not responding";
  if (stale) return { kind: "off", short: cause, headline: `Last known status, from ${timestamp(status.updated)}: ${headline}` };
  const [first, ...rest] = short.split(", "); // the header has little room
  return {
    kind: serious > 0 || details ? "bad" : short ? "warn" : "good", headline,
    short: rest.length > 1 ? `${first} and more` : short || headline,
  };
}

// problemSection lists the causes of problems, running playbooks and drills, the overrides, and other information.
export function problemSection(page) {
  const summary = summarize(page);
  return h("section", { id: "problems", class: summary && `edge-${summary.kind}`, "aria-label": "Status" }, whenLoaded(page.status, (status) => {
    const [drills, runs] = [readRunningDrills(), readRuns()];
    const shown = [...runs, ...drills].map((d) => `drill/${d.id}`);
    const isShown = (p) => (isDrill(p) || isRun(p)) && shown.includes(p.subject);
    const members = Map.groupBy(status.problems, (p) => p.cause);
    const listed = unplannedCauses(status, page.locations).filter((c) => !members.get(c.id)?.every(isShown));
    const overrides = status.problems.filter(isPlanned);
    return [
      h("h2", { id: "headline", class: summary.kind }, summary.headline),
      status.causes?.some((c) => c.ownView) &&
        note("This node cannot reach most locations, so the following is only its own view."),
      causeList(listed.filter((c) => c.severity !== "info"), page),
      shown.length > 0 && h("ul", { key: "drills", class: "problems" }, runs.map((d) => runItem(d, page)), drills.map((d) => drillItem(d, page))),
      overrides.length > 0 && h("ul", { id: "overrides", class: "problems" }, truncated(overrides, 6, (p) => overrideItem(p, page))),
      h("div", { key: "information" }, causeList(listed.filter((c) => c.severity === "info"), page)),
    ];
  }));
}

const problemKey = (p) => `${p.code} ${p.subject}`;

const overrideItem = (problem, page) => h("li", { key: problemKey(problem) },
  h("div", null, badge("warn", plannedStates[problem.code]), " ", message(problem.text)),
  page.canChange && problemAction(problem, page));

// causeList describes causes with their effect on all services, or else on the named one.
export const causeList = (causes, page, service) =>
  causes.length > 0 && h("ul", { class: "problems" }, truncated(causes, 4, (c) => causeItem(c, page, service)));

function drillItem(drill, page) {
  const name = locationName(page.locations, drill.location);
  return h("li", { key: drill.id },
    h("div", null, badge(refusesRequests(drill) ? "bad" : "warn", "drill"), " ",
      h("a", { href: link("drills", { id: drill.id }) }, `${capitalize(drill.mode)} drill in ${name}`, drill.profile && ` for ${drill.profile}`),
      `: ${drillEffect(drill)}. `,
      h("span", { class: "quiet" }, "Started ", startedBy(drill), `, ends in ${remaining(drill.until)}, at ${timestamp(drill.until)}.`)),
    (drill.profile ? page.canChange : page.canChangeAll) && stopDrill(drill, name, { class: "small" }));
}

const effects = {
  moved: "Its clients were moved.",
  sameLocation: "Its clients use the location's other gateways.",
  standby: "It uses that endpoint only as a standby.",
  unchecked: "Its clients are still sent there, because the endpoint has no health check.",
  noAlternative: "Its clients are still sent there, because it has no healthy alternative.",
  undetected: "Its clients are still sent there, because the endpoint has not been marked as down.",
};

// effectOn describes the effect of a cause on one service.
function effectOn({ effect, sentTo } = {}) {
  return sentTo ? `Its clients were moved, and are now sent to ${listOf(sentTo)}.` : effects[effect];
}

const maxListed = 50; // problems or services below a cause, before the rest is collapsed

function causeItem(cause, page, service) {
  const { kind, severity, summary, failure, since, advice, services = [] } = cause;
  const problems = page.status.data.problems.filter((p) => p.cause === cause.id);
  const related = problems.filter((p) => p.text !== summary && (!service || (!failure && p.subject?.split("/")[1] === service)));
  const stayed = service ? [] : services.filter((s) => !["moved", "sameLocation", "standby"].includes(s.effect));
  const effect = service ? effectOn(services.find((s) => s.profile === service)) : cause.effect;
  const label = badge(severityKinds[severity], severity);
  const lead = kind === "profile" ? readable(summary) : capitalize(readable(summary));
  const serviceLink = (s) => h("span", { key: s.profile }, h("a", { href: link("service", { name: s.profile }) }, s.profile), s !== stayed.at(-1) && ", ");
  return h("li", { key: cause.id },
    h("div", null, label, " ",
      failure ? [h("strong", null, lead, since && ` since ${timestamp(since)}`, "."), " ", readable(effect ?? "")] : message(summary),
      stayed.length > 0 && note("Not moved: ", truncated(stayed, maxListed, serviceLink)),
      (related.length > 0 || (severity !== "info" && !service)) && h("div", { class: "small" },
        collapsed(related.length > 0 ? count(related.length, "related problem") : "Advice",
          note(withCommands(advice ?? "")),
          h("ul", null, truncated(related, maxListed, (p) => h("li", { key: problemKey(p) }, message(p.text))))))),
    page.canChange && !service && problems.slice(0, maxListed).map((p) => problemAction(p, page)).find(Boolean));
}
