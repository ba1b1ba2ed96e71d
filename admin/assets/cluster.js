// Cluster: nodes, the active plan, and recent changes and events.

import { undoChange } from "./actions.js";
import { read } from "./cache.js";
import { badge, collapsed, definition, note, section, table, truncated, whenLoaded } from "./components.js";
import { h } from "./dom.js";
import { recentEvents } from "./events.js";
import { ago, caller, count, hostname, ms, override, timestamp } from "./format.js";

export const title = "Cluster";

const maxChanges = 10; // rows in each table of changes

export function render({ status, canChangeAll }) {
  return [
    section("Nodes", whenLoaded(read("/v1/nodes"), nodeTable),
      status.data && note(`This node serves ${hostname(status.data.zone)} and started at ${timestamp(status.data.started)}.`)),
    section("Active plan", whenLoaded(read("/v1/plan"), planDetails), canChangeAll && undoLatestChange()),
    section("Recent changes", whenLoaded(read("/v1/changes?limit=100"), changeTables)),
    section("Recent events", recentEvents.length === 0 ? h("p", { class: "quiet" }, "None.") : h("ul", { class: "plain events" },
      truncated(recentEvents, 8, (e) => h("li", null, h("time", { datetime: e.at }, timestamp(e.at)), " ", e.text)))),
  ];
}

function undoLatestChange() {
  const isByOperator = (p) => p.objects && !p.superseded && !p.reason?.startsWith("ExternalDNS in cluster ");
  const latest = read("/v1/plan/history?limit=100").data?.plans.find(isByOperator);
  return latest && undoChange(`plan-${latest.version.text}`);
}

const memberKinds = { alive: "good", suspect: "warn", dead: "bad", left: "off" };

function nodeTable({ nodes }) {
  return table("Nodes", ["Node", "Location", "Gossip", "Registration", "Plan", "Version"], nodes.map((n) => [
    [n.name, note([n.here && "this node", n.primary && "primary"].filter(Boolean).join(", "))], n.locationName ?? n.location ?? "–",
    [badge(memberKinds[n.member] ?? "plain", n.member), n.heardAt && n.member !== "alive" && note(`last seen ${ago(n.heardAt)}`)],
    [n.state, n.why && note(n.why)], n.plan, n.version,
  ]));
}

function planDetails({ version, provisional, fork, file, planSource, writer, by, reason, held, rejected }) {
  return h("dl", null,
    definition("Version", version.text, provisional && " (provisional)", fork && [" ", badge("bad", "conflicting plans have this version")]),
    definition("Source", file ?? (planSource === "file" ? "a file on the primary" : "the admin API")),
    definition("Primary", writer.name ?? "none", !writer.reachable && [" ", badge("bad", "unreachable"), note(writer.why)]),
    by && definition("Changed by", caller(by), reason && `: ${reason}`),
    held && definition("Newer plan", badge("warn", "on hold"), " ", held.why),
    rejected && definition("Newer document", badge("bad", "rejected"), " ", rejected.why));
}

function describeChange({ kind, object, property, value }) {
  if (!property) return object;
  if (kind === "drill") return `${object}: drill ${value ? "started" : "stopped"}`;
  if (kind === "intent" && !value) return `${object}: override of ${property} removed`;
  return `${object}: ${value ? override(property, value) : property}`;
}

// changeTables collapses the changes to TXT records, of which every certificate renewal
// makes several.
function changeTables({ changes }) {
  const records = changes.filter((c) => c.kind === "record");
  const list = (caption, rows) => table(caption, ["Change", "Time", "Author", "Applied on", "Pending on"], rows.slice(0, maxChanges).map((c) => [
    describeChange(c), timestamp(c.acceptedAt), [caller(c.by), c.reason && note(c.reason)],
    c.applied.length > 0 && `${count(c.applied.length, "node")} within ${ms(Math.max(...c.applied.map((a) => a.ms)))}`,
    c.missing.map((m) => h("div", null, `${m.name}: ${m.reason}`)),
  ]));
  return [
    list("Recent changes", changes.filter((c) => c.kind !== "record")),
    records.length > 0 && collapsed("Changes to temporary TXT records (ACME)", list("Changes to TXT records", records)),
  ];
}
