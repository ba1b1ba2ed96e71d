// Cluster: nodes, the active plan, and recent changes and events.

import { undoChange } from "./actions.js";
import { read } from "./cache.js";
import { badge, collapsed, definition, keyed, note, notes, paged, section, shortened, table, truncated, whenLoaded } from "./components.js";
import { h } from "./dom.js";
import { recentEvents } from "./events.js";
import { ago, caller, count, hostname, ms, override, timestamp } from "./format.js";
import { message } from "./message.js";
import { link } from "./query.js";
import { eventKey, eventText } from "./timeline.js";

export const title = "Cluster";

const maxChanges = 100; // that are loaded
const pageSize = 10;

export function render({ status, canChangeAll, limited }) {
  return [
    !limited && section("Nodes", whenLoaded(read("/v1/nodes"), nodeTable),
      status.data && note(`This node serves ${hostname(status.data.zone)} and started at ${timestamp(status.data.started)}.`)),
    !limited && section("Active plan", whenLoaded(read("/v1/plan"), planDetails), canChangeAll && undoLatestChange()),
    section("Recent changes", [whenLoaded(readChanges(), changeTable), whenLoaded(read(`/v1/changes?limit=${maxChanges}`), deliveries)]),
    section("Recent events", recentEvents.length === 0 ? h("p", { class: "quiet" }, "None.") : h("ul", { class: "plain events" },
      truncated(recentEvents, 8, (e) => h("li", { key: e.id }, h("time", { datetime: e.at }, timestamp(e.at)), " ", eventText(e)))),
    note("The newest events of this node. ", h("a", { href: "#history" }, "History"), " has those of the whole cluster.")),
  ];
}

// readChanges searches the whole timeline, so it is repeated only after an event, and for those that arrive late.
const readChanges = () => read(`/v1/events?type=change&limit=${maxChanges}`, { version: `${recentEvents[0]?.id} ${Math.floor(Date.now() / 15000)}` });

function changeTable({ events, more, notes: gaps }) {
  const earlier = () => link("history", { type: "change", range: "30d", until: events[0]?.at });
  return [
    paged("changes", events.toReversed(), pageSize, (rows) => table("Recent changes", ["Time", "Change"], rows.map((e) =>
      keyed(eventKey(e), [h("time", { datetime: e.at }, timestamp(e.at)), h("div", { class: "prose" }, eventText(e))])))),
    more && note(`Only the newest ${events.length} changes are loaded. `, h("a", { href: earlier() }, "Show earlier changes")),
    notes(gaps),
  ];
}

function undoLatestChange() {
  const isByOperator = (p) => p.objects && !p.superseded && !p.reason?.startsWith("ExternalDNS in cluster ");
  const latest = read("/v1/plan/history?limit=100").data?.plans.find(isByOperator);
  return latest && undoChange(`plan-${latest.version.text}`);
}

const memberKinds = { alive: "good", suspect: "warn", dead: "bad", left: "off" };

function nodeTable({ nodes }) {
  return table("Nodes", ["Node", "Location", "Gossip", "Registration", "Plan", "Version"], nodes.map((n) => keyed(n.name, [
    [n.name, note([n.here && "this node", n.primary && "primary"].filter(Boolean).join(", "))], n.locationName ?? n.location ?? "–",
    [badge(memberKinds[n.member] ?? "plain", n.member), n.heardAt && n.member !== "alive" && note(`last seen ${ago(n.heardAt)}`)],
    [n.state, n.why && note(message(n.why))], n.plan, n.version,
  ])));
}

function planDetails({ version, provisional, fork, file, planSource, writer, by, reason, held, rejected }) {
  return h("dl", null,
    definition("Version", version.text, provisional && " (provisional)", fork && [" ", badge("bad", "conflicting plans have this version")]),
    definition("Source", file ?? (planSource === "file" ? "a file on the primary" : "the admin API")),
    definition("Primary", writer.name ?? "none", !writer.reachable && [" ", badge("bad", "unreachable"), note(message(writer.why ?? ""))]),
    by && definition("Changed by", caller(by), reason && [": ", shortened(reason)]),
    held && definition("Newer plan", badge("warn", "on hold"), " ", message(held.why)),
    rejected && definition("Newer document", badge("bad", "rejected"), " ", rejected.why));
}

function describeChange({ kind, object, property, value }) {
  if (!property) return object;
  if (kind === "drill") return `${object}: drill ${value ? "started" : "stopped"}`;
  if (kind === "intent" && !value) return `${object}: override of ${property} removed`;
  return `${object}: ${value ? override(property, value) : property}`;
}

// deliveries shows which nodes have applied the changes that this node has seen. They include those of
// secrets, tokens and TXT records, which the timeline does not list as changes.
function deliveries({ changes }) {
  const pending = changes.filter((c) => c.missing.length > 0).length;
  const row = (c) => keyed(`${c.id} ${c.object}`, [
    h("div", { class: "prose" }, describeChange(c)), timestamp(c.acceptedAt), [caller(c.by), c.reason && note(shortened(c.reason))],
    c.applied.length > 0 && `${count(c.applied.length, "node")} within ${ms(Math.max(...c.applied.map((a) => a.ms)))}`,
    c.missing.map((m) => h("div", { key: m.node }, `${m.name}: `, message(m.reason))),
  ]);
  return changes.length > 0 && collapsed(["Delivery to nodes, including secrets and tokens", pending > 0 && [" ", badge("warn", `${pending} pending`)]],
    paged("deliveries", changes, pageSize, (rows) => table("Delivery of changes", ["Change", "Time", "Author", "Applied on", "Pending on"], rows.map(row))),
    note("This node remembers only its recent changes. ", h("a", { href: "#audit" }, "The audit log"), " has all requests."));
}
