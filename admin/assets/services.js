// The grid of services by location.

import { badge, collapsed, section, table } from "./components.js";
import { h } from "./dom.js";
import { count } from "./format.js";

const maxRows = 12; // rows that are shown without a click

const kinds = {
  up: "good", unchecked: "plain", checking: "busy", draining: "warn", drill: "warn", degraded: "warn", down: "bad", disabled: "off",
};

// serviceSection is omitted for a single service, whose state is that of the locations,
// unless automatic steering has a finding.
export function serviceSection({ status, locations }) {
  const services = status.data?.services ?? [];
  if (services.length < 2 && !services[0]?.steering) return null;
  const used = locations.filter((l) => services.some((s) => s.locations[l.id]));
  const cell = (state) => (state ? badge(kinds[state] ?? "plain", state) : h("span", { class: "quiet" }, "not used"));
  const finding = (text) => text && h("span", null, " ", badge("warn", text));
  const grid = (caption, rows) => table(caption, ["Service", ...used.map((l) => l.name)], rows.map((s) => [
    h("a", { href: `#trace?name=${encodeURIComponent(s.profile)}` }, s.host), ...used.map((l) => h("span", null, cell(s.locations[l.id]), finding(s.steering?.[l.id]))),
  ]));
  const rest = services.slice(maxRows);
  return section("Services", [
    grid("Services by location", services.slice(0, maxRows)),
    rest.length > 0 && collapsed(count(rest.length, "more service"), grid("More services", rest)),
  ]);
}
