// History: the traffic, events and incidents of a time range.

import { note, paged, section, table, whenLoaded } from "./components.js";
import { h } from "./dom.js";
import { duration, number, precisePercent, timeZone } from "./format.js";
import { readProfiles } from "./profiles.js";
import { field, formValues, link, readQuery, timeInput } from "./query.js";
import { bounds, defaultRange, fixedRange, presets, readHistory } from "./range.js";
import { reportSection } from "./report.js";
import { eventTypes, readTimeline, timelineTable } from "./timeline.js";
import { trafficCharts } from "./traffic.js";

export const title = "History";

const pageSize = 10; // services
const sortOrders = [["requests", "Requests"], ["errors", "Errors"], ["answers", "DNS answers"], ["name", "Name"]];

export function render(page) {
  const { locations, limited, dnsOnly } = page;
  const profiles = readProfiles();
  const names = profiles.data?.profiles.map((p) => p.name) ?? [];
  const query = readQuery();
  if (limited) query.profile ||= names[0]; // such a token may not read the traffic of the whole cluster
  if (limited && !query.profile) return whenLoaded(profiles, () => h("p", null, "None of this token's profiles exists."));
  const form = queryForm(query, [...(limited ? [] : [["", "All"]]), ...names.map((n) => [n, n])], locations);
  const [from, to] = bounds(query);
  if (!(from < to)) return [form, h("p", { class: "bad", role: "alert" }, "The time range is invalid. Select a start that is before the end.")];
  const traffic = readHistory("/v1/traffic", query, { profile: query.profile });
  return [
    form,
    h("div", { id: "history" },
      section("Traffic", whenLoaded(traffic, (data) => trafficCharts(data, page, query)),
        traffic.data && note(`Averages over ${duration(traffic.data.stepSeconds)}. Times are in ${timeZone}. `, h("span", { class: "with-mouse" }, "Drag across a chart to zoom in."))),
      reportSection(query, page),
      section("Timeline", whenLoaded(readTimeline(query), (timeline) => timelineTable(timeline, query))),
      section("Traffic by service", whenLoaded(traffic, (data) => serviceTable(data.profiles ?? [], query, dnsOnly)), note("Totals of all locations."))),
  ];
}

// select lists [value, label] pairs. It adds the current value if that is not among them,
// such as a profile that has been removed.
function select(name, options, current = options[0][0]) {
  const all = options.some(([value]) => value === current) ? options : [...options, [current, current]];
  return h("select", { id: name, name, onchange: (event) => event.target.form.requestSubmit() },
    all.map(([value, label]) => h("option", { key: value, value, selected: value === current }, label)));
}

// queryEditor is a form that replaces some values of the query.
function queryEditor(query, adjust, ...fields) {
  const onsubmit = (event) => {
    event.preventDefault();
    location.hash = link("history", adjust({ ...query, ...formValues(event.currentTarget) }));
  };
  return h("form", { class: "query compact", onsubmit }, fields);
}

function queryForm(query, profiles, locations) {
  const custom = Boolean(query.since || query.until);
  const applyRange = (next) => {
    if (next.range !== "custom") return { ...next, since: null, until: null };
    return { ...next, range: null, ...(!custom && fixedRange(...bounds(query).map((time) => time || Date.now()))) };
  };
  return queryEditor(query, applyRange,
    field("Time range", select("range", [...presets, ["custom", "Custom"]], custom ? "custom" : query.range || defaultRange)),
    field("Profile", select("profile", profiles, query.profile)),
    field("Location", select("location", [["", "All"], ...locations.map((l) => [l.id, l.name])], query.location)),
    field("Events", select("type", [["", "All"], ...Object.keys(eventTypes).map((t) => [t, t])], query.type)),
    custom && [field("From", timeInput("since", query.since)), field("To (empty for now)", timeInput("until", query.until)), h("button", { class: "primary" }, "Apply")]);
}

function serviceTable(services, query, dnsOnly) {
  const { sort = "requests", find = "" } = query;
  const columns = ["Profile", "DNS answers#", ...(dnsOnly ? [] : ["Requests#", "Errors#", "Error rate#"])];
  const found = services.filter((s) => s.name.toLowerCase().includes(find.toLowerCase()));
  if (sort !== "name") found.sort((a, b) => b[sort] - a[sort] || b.answers - a.answers);
  return [
    (services.length > 1 || find) && queryEditor(query, (next) => next,
      !dnsOnly && field("Sort by", select("sort", sortOrders, sort)),
      field("Name contains", h("input", { id: "find", name: "find", value: find, autocomplete: "off" })), h("button", null, "Find")),
    paged("services", found, pageSize, (rows) => table("Services", columns, rows.map((s) => [
      h("a", { href: link("history", { ...query, profile: s.name, find: null }), onclick: () => scrollTo(0, 0) }, s.name),
      number(s.answers), number(s.requests), h("span", { class: s.errors > 0 && "bad" }, number(s.errors)), s.requests > 0 ? precisePercent(s.errors / s.requests) : "–",
    ]), find ? "No service with traffic matches." : "No traffic has been recorded in this period.")),
  ];
}
