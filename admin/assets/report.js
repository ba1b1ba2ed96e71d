// A summary of the incident report for a time range, with links to the full report.

import { read } from "./cache.js";
import { badge, collapsed, keyed, note, notes, paged, reportLinks, section, table, whenLoaded } from "./components.js";
import { h } from "./dom.js";
import { count, duration, listOf, number, rfc3339, timestamp } from "./format.js";
import { hasCoordinates, locationName } from "./locations.js";
import { message } from "./message.js";
import { link } from "./query.js";
import { bounds, fixedRange, historyPath, readHistory } from "./range.js";

const pageSize = 5;
const context = 60000; // ms shown before and after a selected incident
const spread = 2000; // ms in which all name servers learn of a change

export function reportSection(query, page) {
  const filters = { profile: query.profile, location: query.location };
  const entry = readHistory("/v1/report", query, filters);
  return section("Incidents", whenLoaded(entry, (report) => [
    !page.dnsOnly && h("p", null, failureText(report.failures)),
    paged("incidents", report.incidents.toReversed(), pageSize, (incidents) => incidentTable(incidents, query, page)),
    report.earlierUntil > 0 && earlierIncidents(report, query),
    report.ownViews?.map((v) => note(badge("plain", "own view"),
      ` While it was cut off, ${v.nodes.join(" and ")} saw ${count(v.faults, "fault")} elsewhere from ${timestamp(v.from)}. They are not incidents.`)),
    notes(report.notes),
  ]), entry.data && note("Full report: ", reportLinks((format) => historyPath("/v1/report", query, { ...filters, format }), "incidents")));
}

// earlierIncidents links to the part of the range whose incidents exceed the limit of a report.
function earlierIncidents({ earlierUntil }, query) {
  const earlier = { ...query, range: null, since: rfc3339(bounds(query)[0]), until: new Date(earlierUntil).toISOString() };
  return h("p", { class: "small" }, badge("warn", "incomplete"), ` Of the incidents before ${timestamp(earlierUntil)}, only those that have not ended are listed. `,
    h("a", { href: link("history", earlier) }, "Show earlier incidents"));
}

function failureText({ requests, counted, estimated, unconfirmed }) {
  return [
    requests > 0 ? `Gateways counted ${count(counted, "failed request")} out of ${number(requests)}.` : "No gateway counted a request, so it is not known whether any failed.",
    estimated > 0 && ` An estimated ${number(estimated)} more never reached a gateway.`,
    unconfirmed > 0 && ` An estimated ${number(unconfirmed)} more may have failed, which the available counts cannot confirm.`,
  ];
}

// incidentKey avoids the start of an incident, which is an estimate that can change.
const incidentKey = ({ faults: [first] = [], from }) => (first ? `${first.at} ${first.subject}` : from);

function incidentTable(incidents, query, { locations, dnsOnly }) {
  const columns = ["Began", "Fault", "Detected after#", "DNS changed after#", "Clients moved after#", "Recovered after#", ...(dnsOnly ? [] : ["Failed requests#"])];
  return table("Incidents, newest first", columns, incidents.map((i) => keyed(incidentKey(i), [
    [h("a", { href: link("history", { ...query, ...fixedRange(i.from - context, i.to + context) }), title: "Zoom in on this incident" }, timestamp(i.from)),
      note(i.locations?.map((id) => locationName(locations, id)).join(", "))],
    h("div", { class: "prose" }, faultList(i, query), movedText(i, locations), pastAnswerLinks(i, query, locations)),
    ...[i.detected, i.firstChanged, i.clientsMoved, i.recovered].map((m) => h("span", { title: m.how },
      m.known ? duration((m.at - i.from) / 1000) : "–", m.estimated === true && " (estimate)")),
    [`${number(i.failures.counted)} counted`, ["estimated", "unconfirmed"].map((key) => i.failures[key] > 0 && h("div", null, `${number(i.failures[key])} ${key}`))],
  ])), "No incident was found in this period.");
}

function causeText(cause = "", services = 0) {
  const [kind, name] = cause.split("/");
  const text = { location: "The whole location was down", address: `The address ${name} was down` }[kind];
  return text && h("div", null, h("strong", null, text), services > 0 && ` (${count(services, "service")})`);
}

function faultList({ faults: [first, ...rest] = [], moreFaults = 0, detected, cause, services, from, to }, query) {
  const showCause = rest.length > 0 || (cause ?? "").startsWith("location/");
  const all = link("history", { ...query, ...fixedRange(from, to), type: "failure" });
  return [
    showCause && causeText(cause, services),
    first ? message(first.text) : detected.known ? "Not available with this token." : `Requests failed, but ${detected.how}.`,
    rest.length > 0 && collapsed(count(rest.length + moreFaults, "more fault"), rest.map((f) => note(message(f.text))),
      moreFaults > 0 && note(h("a", { href: all }, `Show the other ${number(moreFaults)} in the timeline`))),
  ];
}

function movedText({ movedTo, noAlternative }, locations) {
  return (movedTo || noAlternative) && h("div", null,
    movedTo && `Clients were sent to ${listOf(movedTo.map((id) => locationName(locations, id)))}. `,
    noAlternative && "Some clients could not move, because a service had no healthy alternative.");
}

// pastAnswerLinks replays the DNS answers for a client near the location of an incident.
function pastAnswerLinks({ service, locations: ids = [], from, firstChanged, recovered }, query, locations) {
  const place = locations.find((l) => ids.includes(l.id) && hasCoordinates(l));
  const distance = (p) => (place ? Math.hypot(p.latitude - place.latitude, p.longitude - place.longitude) : 0);
  const places = read("/v1/places", { maxAge: 600000 }).data?.places ?? [];
  const client = places.toSorted((a, b) => distance(a) - distance(b))[0]?.client;
  const replay = (label, at) => h("a", { href: link("trace", { name: query.profile || service, client, at: new Date(at).toISOString() }) }, label);
  const changed = firstChanged.known ? firstChanged.at : from;
  const during = Math.min(changed + spread, recovered.known ? (changed + recovered.at) / 2 : Date.now());
  return note("What clients were told: ", replay("before", from - spread), ", ", replay("during the incident", during));
}
