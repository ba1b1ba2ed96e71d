// The Audit view: the merged audit logs of all nodes, and the result of verifying each one.

import { get, optional } from "./api.js";
import { read } from "./cache.js";
import { badge, keyed, note, notes, section, table, whenLoaded } from "./components.js";
import { h } from "./dom.js";
import { number, timestamp, timeZone } from "./format.js";
import { encode, field, formValues, link, readQuery, timeInput } from "./query.js";

export const title = "Audit";

const maxAge = 10000; // ms
const outcomes = { done: "good", refused: "warn", failed: "bad" };
const states = {
  reachable: ["good", "reachable"],
  unreachable: ["warn", "unreachable"],
  gone: ["off", "gone"],
};

export function render() {
  const { node, caller, operation, since, until, before } = readQuery();
  const query = { node, caller, operation, since, until, before };
  const path = `/v1/cluster/audit?${encode(query)}`;
  const response = read(path, { maxAge, load: () => optional(get(path, 20)) });
  return [filterForm(query, response.data?.entries ?? []), whenLoaded(response, (log) => [
    section("Logs", [
      table("Audit logs", ["Node", "State", "Entries", "Last entry", "Result"], log.nodes.flatMap(chainRows)),
      notes(log.notes),
    ]),
    section("Entries", [
      table("Audit entries", ["Time", "Node", "Caller", "Operation", "Outcome", "Reason"],
        log.entries.toReversed().map(entryRow), "No entries match."),
      h("div", { class: "row" },
        before && h("a", { href: link("audit", { ...query, before: null }) }, "Newest entries"),
        log.older && h("a", { href: link("audit", { ...query, before: log.older }) }, "Older entries")),
    ], note(`Times are in ${timeZone}.`)),
  ])];
}

function filterForm(query, entries) {
  const input = (name, placeholder, list) => h("input", { id: name, name, placeholder, list, value: query[name] });
  const operations = [...new Set(entries.map((e) => e.operation))].sort();
  const onsubmit = (event) => {
    event.preventDefault();
    location.hash = link("audit", formValues(event.target));
  };
  return h("form", { class: "query", onsubmit },
    field("Node", input("node", "all nodes")),
    field("Caller", input("caller", "token or person")),
    field("Operation", input("operation", "such as patchLocation", "operations"),
      h("datalist", { id: "operations" }, operations.map((value) => h("option", { key: value, value })))),
    field("From", timeInput("since", query.since)),
    field("To", timeInput("until", query.until)),
    h("button", { class: "primary" }, "Apply"));
}

function chainRows({ name, state, chains }) {
  const node = () => [name, badge(...states[state])];
  if (chains.length === 0) return [[...node(), "none", "", ""]];
  return chains.map(({ id, first, head, lastAt, fault }) => keyed(`${name} ${id}`, [
    ...node(),
    [`${first} to ${head.seq}`, note(`chain ${id.slice(0, 8)}`)],
    lastAt && timestamp(lastAt),
    fault ? [badge("bad", `entry ${fault.seq} ${fault.what}`), note(fault.text)] : badge("good", "verified"),
  ]));
}

function entryRow(e) {
  const details = (...parts) => note(parts.filter(Boolean).join(" "));
  const reason = e.reason ?? e.note;
  return keyed(e.hash, [
    timestamp(e.at),
    [e.node, note(`entry ${e.seq}`), e.conflict && badge("bad", "conflict"),
      e.skipped > 0 && badge("warn", `after ${number(e.skipped)} skipped`)],
    [h("span", { class: "caller", title: e.subject }, e.principal ?? "–"), details(e.remote)],
    [e.operation, details(e.target ?? e.path, e.set)],
    [badge(outcomes[e.outcome] ?? "plain", e.outcome), details(e.status, e.dryRun && "(dry run)")],
    reason && h("span", { class: "prose" }, reason),
  ]);
}
