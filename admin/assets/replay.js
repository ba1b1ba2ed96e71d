// The answers that each group of name servers gave at an earlier time.

import { badge, note, notes, table } from "./components.js";
import { h } from "./dom.js";
import { precisePercent, timestamp } from "./format.js";
import { eventText } from "./timeline.js";

const states = { answering: ["good", "answering"], refusing: ["bad", "refusing queries"], stopped: ["off", "not running"], unknown: ["warn", "unknown"] };

export const answerText = (reply) => reply.answers.map((a) => a.data).join(", ") || `no records (${reply.rcode})`;

const isUncertain = (group) => group.status === "answering" && group.notes?.length > 0;

// disagree compares only the answers, because groups can also differ in their plan alone.
const disagree = (groups) => new Set(groups.map((g) => g.possible.map((p) => answerText(p) + precisePercent(p.probability)).sort().join())).size > 1;

// replaySummary warns if the most likely answer was not the only one.
export function replaySummary({ groups, notes: general = [] }) {
  const answering = groups.filter((g) => g.status === "answering");
  const certain = disagree(answering.filter((g) => !isUncertain(g)));
  const warning = (label, text) => h("p", { key: label }, badge("warn", label), " ", text);
  return [
    disagree(answering) && warning(certain ? "disagreement" : "possible disagreement",
      `The name servers ${certain ? "gave" : "may have given"} different answers. This is the answer of the first group below.`),
    groups[0].possible.length > 1 && warning("random", `This was the most likely answer, with a probability of ${precisePercent(groups[0].possible[0].probability)}.`),
    (general.length > 0 || groups.some((g) => g.status === "unknown" || isUncertain(g))) && warning("incomplete", "Some inputs are not available. See the name servers below."),
  ];
}

export function nameServerTable({ groups, notes: general }) {
  return [
    table("Answers by name server", ["Nodes", "State", "Plan", "Answers", "Causes"], groups.map((g) => [
      g.nodes.join(", "),
      [isUncertain(g) ? badge("warn", "uncertain") : badge(...states[g.status] ?? ["plain", g.status]), g.isolated && note("Cut off from most locations")],
      g.plan?.text,
      [g.possible.map((p) => h("div", { key: answerText(p) }, h("b", null, precisePercent(p.probability)), " ", answerText(p), " ",
        h("span", { class: "quiet" }, p.endpoints.join(", "), p.explored && " (to measure latency)"))), notes(g.notes)],
      g.causes?.map((e) => h("div", { key: `${e.at} ${e.subject}`, class: "prose" }, h("time", { class: "quiet", datetime: e.at }, timestamp(e.at)), " ", eventText(e))),
    ])),
    notes(general),
  ];
}
