// The cluster's timeline, as a table and as marks for charts.

import { badge, keyed, note, notes, paged, shortened, table } from "./components.js";
import { h } from "./dom.js";
import { caller, count, listOf, number, timestamp } from "./format.js";
import { message } from "./message.js";
import { link } from "./query.js";
import { bounds, fixedRange, readHistory } from "./range.js";

const maxEvents = 5000;
const pageSize = 15;
const context = 300000; // ms shown before and after a selected event

// eventTypes maps the types of events to badge kinds. Each has its own row of marks, so that
// a flapping endpoint cannot hide an operator's change.
export const eventTypes = { failure: "bad", recovery: "good", change: "warn", other: "plain" };

// typeOf keeps what a cut-off node believed apart from the failures.
const typeOf = ({ type = "other", ownView }) => (ownView ? "other" : type);

// readTimeline cannot leave the type "other" to the node, because typeOf adds to it.
export const readTimeline = (query) => readHistory("/v1/events", query, {
  profile: query.profile, location: query.location, type: query.type !== "other" && query.type, limit: maxEvents,
});

const ofType = (events, type) => events.filter((e) => !type || typeOf(e) === type);

// eventMarks converts a timeline to the events option of a chart.
export function eventMarks(timeline, type) {
  return {
    kinds: Object.values(eventTypes),
    list: ofType(timeline?.events ?? [], type).map((e) => ({ at: Date.parse(e.at) / 1000, kind: eventTypes[typeOf(e)], label: typeOf(e), text: e.text })),
  };
}

export const eventLegend = () => h("p", { class: "legend" },
  h("span", { class: "quiet" }, "Events:"), Object.entries(eventTypes).map(([type, kind]) => badge(kind, type)));

// omittedEvents links to the part of the range whose events exceed the limit.
export function omittedEvents(timeline, query) {
  const oldest = timeline?.more && timeline.events[0]?.at;
  return oldest && h("p", { class: "small" }, badge("warn", "incomplete"),
    ` Only the newest ${number(timeline.events.length)} events are loaded, from ${timestamp(oldest)} onwards. Select a profile or a location, or `,
    h("a", { href: link("history", { ...query, ...fixedRange(bounds(query)[0], Date.parse(oldest)) }) }, "show the earlier period"), ".");
}

// eventText describes an event, and adds its author and the reason, unless the text quotes that.
export function eventText({ kind, text, by, reason, ownView }) {
  const namesAuthor = by === "file" || ["switched", "location_scaled"].includes(kind) || (by && text.includes(` by ${caller(by)}`));
  const [author, unquoted] = [by && !namesAuthor && `By ${caller(by)}`, reason && !text.includes(reason) && shortened(reason)];
  return [
    ownView && h("span", { class: "quiet" }, "Own view of a cut-off node: "), message(text, reason),
    (author || unquoted) && note(author, author && unquoted && ": ", unquoted),
  ];
}

export const eventKey = (e) => `${e.at} ${e.kind} ${e.subject}`;

export function timelineTable(timeline, query) {
  const around = (at) => link("history", { ...query, ...fixedRange(at - context, at + context) });
  const columns = ["Time", "Type", "Event", ...(timeline.events.some((e) => e.nodes) ? ["Recorded by"] : [])];
  const recorders = (nodes = []) => (nodes.length > 1 ? h("span", { title: listOf(nodes) }, count(nodes.length, "node")) : nodes);
  return [
    paged("events", ofType(timeline.events, query.type).reverse(), pageSize, (events) => table("Events, newest first", columns, events.map((e) => keyed(eventKey(e), [
      h("a", { href: around(Date.parse(e.at)), title: "Show the ten minutes around this event" }, h("time", { datetime: e.at }, timestamp(e.at))),
      badge(eventTypes[typeOf(e)], e.planned ? "planned" : typeOf(e)), h("div", { class: "prose" }, eventText(e)), recorders(e.nodes),
    ])), "No events match.")),
    omittedEvents(timeline, query),
    notes(timeline.notes),
  ];
}
