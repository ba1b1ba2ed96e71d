// The grid of services by location.

import { badge, paged, searchFor, section, table } from "./components.js";
import { h } from "./dom.js";
import { toggleSteering } from "./overrides.js";
import { link } from "./query.js";

const pageSize = 12;

const kinds = {
  up: "good", unchecked: "plain", checking: "busy", draining: "warn", drill: "warn", degraded: "warn", down: "bad", disabled: "off",
  maintenance: "off",
};

// role labels the locations of a service with singleActive.
function role({ active, locations }, id) {
  if (!active || !locations[id]) return null;
  if (active.noMajority) return h("span", null, " ", badge("bad", "no active location"));
  if (active.deposed?.includes(id)) return h("span", null, " ", badge("warn", "deposed"));
  if (active.location !== id) return h("span", null, " ", badge("plain", "standby"));
  if (active.switching) return h("span", null, " ", badge("warn", "switching over"));
  return h("span", null, " ", active.activated ? badge("warn", "activated by an operator") : badge("good", "active"));
}

// stateCell shows the state of a service in a location.
export function stateCell(service, id) {
  const [state, finding] = [service.locations[id], service.steering?.[id]];
  return h("span", null, state ? badge(kinds[state] ?? "plain", state) : h("span", { class: "quiet" }, "not used"),
    role(service, id), finding && h("span", null, " ", badge("warn", finding)));
}

export function serviceSection({ status, locations, canChange, canChangeAll }) {
  const services = status.data?.services ?? [];
  if (services.length === 0) return null;
  const steered = services.some((s) => s.steeringState);
  const hasStop = (subject) => status.data.problems.some((p) => p.code === "steering_stopped" && p.subject === subject);
  const steering = ({ profile, steeringState }) => {
    const [stopped, own] = [steeringState === "stopped", hasStop(`profileSteering/${profile}`)];
    const label = own ? "Resume" : stopped ? "Keep stopped" : "Stop";
    return steeringState && [badge(stopped ? "off" : "good", steeringState), " ", canChange && toggleSteering(profile, !own, label)];
  };
  const used = locations.filter((l) => services.some((s) => s.locations[l.id]));
  const columns = ["Service", ...used.map((l) => l.name), ...(steered ? ["Steering"] : [])];
  const [found, searchField] = searchFor("service", services, (s) => s.host);
  return section("Services", paged("services", found, pageSize, (rows) => table("Services by location", columns, rows.map((s) => [
    h("a", { href: link("service", { name: s.profile }) }, s.host), ...used.map((l) => stateCell(s, l.id)), steering(s) ?? "–",
  ]), "No service matches.")),
  [searchField, steered && canChangeAll && toggleSteering(null, !hasStop("service"))]);
}
