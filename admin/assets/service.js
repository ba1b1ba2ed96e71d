// Service: the state, checks, traffic, events and drills of one service.
// A team's token can disable or drill its service in one location here, but not the whole location.

import { startDrill, stopDrill } from "./actions.js";
import { path } from "./api.js";
import { read } from "./cache.js";
import { badge, keyed, note, section, shortened, table, whenLoaded } from "./components.js";
import { drillState, hypothesisResult } from "./drills.js";
import { h } from "./dom.js";
import { caller, hostname, remaining, timestamp } from "./format.js";
import { locationName, readDrills, readRuns } from "./locations.js";
import { sentence } from "./message.js";
import {
  activeLocationButtons, endMaintenance, endpointButtons, profileButtons, serviceLocationButtons, startMaintenance, statusButton,
} from "./overrides.js";
import { drillReportLinks, runItem } from "./playbooks.js";
import { causeList } from "./problems.js";
import { endpointBadge, profileStatus } from "./profiles.js";
import { encode, link, readQuery } from "./query.js";
import { readHistory } from "./range.js";
import { stateCell } from "./services.js";
import { readTimeline, timelineTable } from "./timeline.js";
import { trafficCharts } from "./traffic.js";

export const title = "Service";

export function render(page) {
  const { name } = readQuery();
  const entry = read(path("profiles", name ?? ""));
  if (!name || entry.data === null) return h("p", null, "There is no such service. ", h("a", { href: "#overview" }, "Show all services"), ".");
  const query = { profile: name, range: "1h" };
  return whenLoaded(entry, (profile) => {
    const row = page.status.data?.services?.find((s) => s.profile === profile.name);
    const running = readDrills().data?.drills.filter((d) => d.profile === profile.name && d.state === "running") ?? [];
    return [
      summarySection(profile, row, page),
      row && section("Locations", locationTable(profile, row, running, page)),
      section("Endpoints and checks", endpointTable(profile, page), profile.monitorConfig && note(checkText(profile.monitorConfig))),
      drillSection(profile, row, page),
      section("Traffic", whenLoaded(readHistory("/v1/traffic", query, { profile: name }), (data) => trafficCharts(data, page, query)),
        h("a", { href: link("history", query), class: "small" }, "History and incidents")),
      section("Events of the last hour", whenLoaded(readTimeline(query), (timeline) => timelineTable(timeline, query))),
    ];
  });
}

// causesOf returns the causes that affect a service or one of its objects.
function causesOf({ name }, { causes = [], problems = [] } = {}) {
  const own = new Set(problems.filter((p) => p.subject?.split("/")[1] === name).map((p) => p.cause));
  return causes.filter((c) => own.has(c.id) || c.services?.some((s) => s.profile === name));
}

function summarySection(profile, row, page) {
  const runs = readRuns().filter(({ playbook: { moved = [], paused = [] } }) => [...moved, ...paused].includes(profile.name));
  const inMaintenance = Object.values(row?.locations ?? {}).includes("maintenance");
  const maintenance = row && !page.dnsOnly && [startMaintenance(profile.name, inMaintenance), inMaintenance && endMaintenance(profile.name)];
  return h("section", { id: "service", "aria-label": "Summary" },
    h("div", { class: "heading" }, h("h2", { class: "answer" }, hostname(profile.fqdn)), badge(...profileStatus(profile)),
      page.canChange && h("span", { class: "buttons" }, maintenance, profileButtons(profile))),
    note(`${profile.trafficRoutingMethod} routing, TTL ${profile.ttl} s. `, profile.active && [sentence(profile.active.text), ". "],
      h("a", { href: link("trace", { name: profile.name }) }, "Trace a query")),
    runs.length > 0 && h("ul", { class: "problems" }, runs.map((d) => runItem(d, page))),
    causeList(causesOf(profile, page.status.data), page, profile.name));
}

const locationOf = (e) => e.belongsTo ?? e.endpointLocation;

function locationTable(profile, row, running, page) {
  const columns = ["Location", "State", "Reason", ...(page.canChange ? ["Action"] : [])];
  return table("State by location", columns, page.locations.filter((l) => row.locations[l.id]).map((l) => {
    const endpoints = profile.endpoints.filter((e) => locationOf(e) === l.id);
    const settings = l.profiles?.find((p) => p.profile === profile.name)?.settings ?? [];
    const override = settings.find((s) => s.intent && s.intent.layer !== "drill" && !["false", "0"].includes(s.intent.value))?.intent;
    const drill = running.find((d) => d.location === l.id);
    // An endpoint that only has a position there does not follow the location's overrides.
    const unbound = endpoints.length > 0 && endpoints.every((e) => !e.belongsTo);
    return [
      l.name, stateCell(row, l.id),
      h("div", { class: "prose" }, endpoints.map((e) => h("div", null, sentence(e.why))),
        override && note(`Changed for this service by ${caller(override.by)}`, override.reason && [": ", shortened(override.reason)],
          override.until && ` (${remaining(override.until)} left)`)),
      page.canChange && h("div", { class: "buttons" }, drill && stopDrill(drill, l.name),
        unbound ? endpoints.map((e) => endpointButtons(profile, e)) : serviceLocationButtons(profile, l, row.locations[l.id]),
        profile.active && activeLocationButtons(profile, l)),
    ];
  }));
}

const checkText = (m) => `${m.protocol} check of port ${m.port}${m.path ? `, ${m.path}` : ""}, every ${m.intervalInSeconds} s.`;

const checkKinds = { up: "good", down: "bad" };

function endpointTable(profile, page) {
  const readTargets = (filter) => read(`/v1/health?${encode(filter)}`).data?.targets ?? [];
  const checks = (e) => {
    if (e.profile) return h("a", { href: link("service", { name: e.profile }) }, `Those of ${e.profile}`);
    if (e.healthTargets.length === 0) return badge("plain", "not checked");
    const targets = readTargets(e.location ? { location: e.location } : { profile: profile.name }).filter((t) => e.healthTargets.includes(t.id));
    if (targets.length === 0) return note(sentence(e.why)); // a team may not read the checks of gateways
    return targets.map((t) => h("div", { key: t.id },
      badge(checkKinds[t.verdict] ?? "busy", t.verdict), t.since && h("span", { class: "quiet" }, ` since ${timestamp(t.since)}`),
      t.verdict !== "up" && note(t.detail ?? t.reason),
      (e.location ? page.canChangeAll : page.canChange) && [" ", statusButton(t.id, page)]));
  };
  const columns = ["Endpoint", "Target", "Status", "In DNS", "Checks", ...(page.canChange ? ["Action"] : [])];
  return table("Endpoints", columns, profile.endpoints.map((e) => [
    e.name, h("div", { class: "prose" }, e.target ?? e.profile ?? `Gateways of ${locationName(page.locations, e.location)}`),
    endpointBadge(profile, e), e.candidate ? "yes" : "no", checks(e),
    page.canChange && h("div", { class: "buttons" }, endpointButtons(profile, e)),
  ]));
}

function drillSection(profile, row, page) {
  const locations = page.locations.filter((l) => row?.locations[l.id] && row.locations[l.id] !== "disabled");
  return section("Drills", whenLoaded(readDrills(), ({ drills }) => table("Drills of this service",
    ["Location", "Started", "Status", "Result", "Report"], drills.filter((d) => d.profile === profile.name).map((d) => keyed(d.id, [
      locationName(page.locations, d.location), [timestamp(d.startedAt), note(`${d.mode} drill by ${caller(d.by)}`)],
      d.state === "running" ? badge("busy", `ends in ${remaining(d.until)}`) : badge("plain", drillState(d)), hypothesisResult(d),
      drillReportLinks(d),
    ])), "This service has no recent drills of its own.")),
  page.canChange && locations.length > 0 && startDrill({ ...page, locations }, [profile.name]));
}
