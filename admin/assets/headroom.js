// Headroom: whether the other locations could absorb the loss of each one.

import { badge, note, section, table } from "./components.js";
import { h } from "./dom.js";
import { capitalize } from "./format.js";
import { readable } from "./message.js";

const results = {
  absorbed: ["good", "yes"], needs_scaling: ["warn", "after scaling"], overloaded: ["bad", "no"], stranded: ["warn", "no"], unknown: ["plain", "unknown"],
};

export function headroomSection({ status, dnsOnly }) {
  const all = status.data?.headroom ?? [];
  if (all.length === 0 || (dnsOnly && !all.some((l) => l.peakAt))) return null;
  const content = all.some((l) => l.peakAt)
    ? table("Headroom", ["Loss of", "Absorbed", "Effect"], all.map((l) => [l.name, badge(...results[l.result]), capitalize(readable(l.text))]))
    : h("p", { class: "quiet" }, `Unknown, because ${all[0].text}.`);
  return section("Headroom", content, note("The loss of each location, at the peak of the last 24 hours."));
}
