// A summary of the incident report for a time range, with links to the full report.

import { badge, collapsed, note, notes, paged, reportLinks, section, table, whenLoaded } from "./components.js";
import { h } from "./dom.js";
import { count, duration, number, timestamp } from "./format.js";
import { locationName } from "./locations.js";
import { link } from "./query.js";
import { fixedRange, historyPath, readHistory } from "./range.js";

const pageSize = 5;
const context = 60000; // ms shown before and after a selected incident

export function reportSection(query, page) {
  const filters = { profile: query.profile, location: query.location };
  const entry = readHistory("/v1/report", query, filters);
  return section("Incidents", whenLoaded(entry, (report) => [
    !page.dnsOnly && h("p", null, failureText(report.failures)),
    paged("incidents", report.incidents.toReversed(), pageSize, (incidents) => incidentTable(incidents, query, page)),
    report.ownViews?.map((v) => note(badge("plain", "own view"),
      ` While it was cut off, ${v.nodes.join(" and ")} saw ${count(v.faults, "fault")} elsewhere from ${timestamp(v.from)}. They are not incidents.`)),
    notes(report.notes),
  ]), entry.data && note("Full report: ", reportLinks((format) => historyPath("/v1/report", query, { ...filters, format }))));
}

function failureText({ requests, counted, estimated, unconfirmed }) {
  return [
    requests > 0 ? `Gateways counted ${count(counted, "failed request")} out of ${number(requests)}.` : "No gateway counted a request, so it is not known whether any failed.",
    estimated > 0 && ` An estimated ${number(estimated)} more never reached a gateway.`,
    unconfirmed > 0 && ` An estimated ${number(unconfirmed)} more may have failed, which the available counts cannot confirm.`,
  ];
}

function incidentTable(incidents, query, { locations, dnsOnly }) {
  const columns = ["Began", "Fault", "Detected after#", "DNS changed after#", "Clients moved after#", "Recovered after#", ...(dnsOnly ? [] : ["Failed requests#"])];
  return table("Incidents, newest first", columns, incidents.map((i) => [
    [h("a", { href: link("history", { ...query, ...fixedRange(i.from - context, i.to + context) }), title: "Zoom in on this incident" }, timestamp(i.from)),
      note(i.locations?.map((id) => locationName(locations, id)).join(", "))],
    faultList(i),
    ...[i.detected, i.firstChanged, i.clientsMoved, i.recovered].map((m) => h("span", { title: m.how },
      m.known ? duration((m.at - i.from) / 1000) : "–", m.estimated === true && " (estimate)")),
    [`${number(i.failures.counted)} counted`, ["estimated", "unconfirmed"].map((key) => i.failures[key] > 0 && h("div", null, `${number(i.failures[key])} ${key}`))],
  ]), "No incident was found in this period.");
}

function causeText(cause = "", services = 0) {
  const [kind, name] = cause.split("/");
  const text = { location: "The whole location was down", address: `The address ${name} was down` }[kind];
  return text && h("div", null, h("strong", null, text), services > 0 && ` (${count(services, "service")})`);
}

function faultList({ faults: [first, ...rest] = [], moreFaults = 0, detected, cause, services }) {
  const showCause = rest.length > 0 || (cause ?? "").startsWith("location/");
  return h("div", { class: "prose" }, showCause && causeText(cause, services),
    first?.text ?? (detected.known ? "Not available with this token." : `Requests failed, but ${detected.how}.`),
    rest.length > 0 && collapsed(count(rest.length + moreFaults, "more fault"), rest.map((f) => note(f.text)), moreFaults > 0 && note("See the timeline for the others.")));
}
