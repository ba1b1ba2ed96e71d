// The grid of services by location.

import { toggleSteering } from "./actions.js";
import { badge, collapsed, section, table } from "./components.js";
import { h } from "./dom.js";
import { count } from "./format.js";

const maxRows = 12; // rows that are shown without a click

const kinds = {
  up: "good", unchecked: "plain", checking: "busy", draining: "warn", drill: "warn", degraded: "warn", down: "bad", disabled: "off",
};

// role labels the locations of a service with singleActive.
function role({ active, locations }, id) {
  if (!active || !locations[id]) return null;
  if (active.noMajority) return h("span", null, " ", badge("bad", "no majority"));
  if (active.location !== id) return h("span", null, " ", badge("plain", "standby"));
  return h("span", null, " ", active.activated ? badge("warn", "activated by an operator") : badge("good", "active"));
}

// serviceSection is omitted for a single service, whose state is that of the locations,
// unless it is steered automatically, has a finding or has a single active location.
export function serviceSection({ status, locations, canChange, limited }) {
  const services = status.data?.services ?? [];
  const steered = services.some((s) => s.steeringState);
  if (services.length < 2 && !steered && !services[0]?.steering && !services[0]?.active) return null;
  const hasStop = (subject) => status.data.problems.some((p) => p.code === "steering_stopped" && p.subject === subject);
  const steering = ({ profile, steeringState }) => steeringState && [
    badge(steeringState === "stopped" ? "off" : "good", steeringState), " ",
    canChange && toggleSteering(profile, !hasStop(`profileSteering/${profile}`), ""),
  ];
  const used = locations.filter((l) => services.some((s) => s.locations[l.id]));
  const cell = (state) => (state ? badge(kinds[state] ?? "plain", state) : h("span", { class: "quiet" }, "not used"));
  const finding = (text) => text && h("span", null, " ", badge("warn", text));
  const columns = ["Service", ...used.map((l) => l.name), ...(steered ? ["Steering"] : [])];
  const grid = (caption, rows) => table(caption, columns, rows.map((s) => [
    h("a", { href: `#trace?name=${encodeURIComponent(s.profile)}` }, s.host),
    ...used.map((l) => h("span", null, cell(s.locations[l.id]), role(s, l.id), finding(s.steering?.[l.id]))),
    steering(s) ?? "–",
  ]));
  const rest = services.slice(maxRows);
  return section("Services", [
    grid("Services by location", services.slice(0, maxRows)),
    rest.length > 0 && collapsed(count(rest.length, "more service"), grid("More services", rest)),
  ], steered && canChange && !limited && toggleSteering(null, !hasStop("service"), " all steering"));
}
