// Profiles: DNS profiles with their endpoints, and the health checks behind them.

import { read } from "./cache.js";
import { badge, collapsed, note, paged, searchFor, section, table, whenLoaded } from "./components.js";
import { h } from "./dom.js";
import { ago, count, hostname, timestamp } from "./format.js";
import { message } from "./message.js";
import { endpointButtons, profileButtons, statusButton } from "./overrides.js";
import { link } from "./query.js";

export const title = "Profiles";

const pageSize = 20;

export const readProfiles = () => read("/v1/profiles");

export const tierKinds = { available: "good", drill: "warn", degraded: "bad", off: "off" };

export function render(page) {
  return [
    section("Health checks", whenLoaded(read("/v1/health"), (health) => healthChecks(health, page))),
    section("DNS profiles", whenLoaded(readProfiles(), ({ profiles }) => profileTables(profiles, page))),
  ];
}

function healthChecks({ targets, total }, page) {
  const unhealthy = targets.filter((t) => t.verdict !== "up");
  const columns = ["Target", "Status", "Last change", "Reason", ...(page.canChange ? ["Action"] : [])];
  return [
    h("p", null, `${count(total, "target")} monitored, ${unhealthy.filter((t) => t.verdict === "down").length || "none"} down.`),
    unhealthy.length > 0 && paged("targets", unhealthy, pageSize, (rows) => table("Targets that are not up", columns, rows.map((t) => [
      t.id, badge(t.verdict === "down" ? "bad" : "busy", t.verdict), ago(t.since),
      [t.reason, t.detail && note(t.detail), t.heldUntil && note(`Responding again, but held down until ${timestamp(t.heldUntil)}`)],
      statusButton(t.id, page),
    ]))),
  ];
}

const servingStatuses = {
  drill: ["warn", "only endpoints in a drill are left"], bestEffort: ["bad", "only unhealthy endpoints are left"], off: ["off", "no endpoint is returned"],
};

export function profileStatus(p) {
  if (p.active?.noMajority) return ["bad", "no active location, so this node answers SERVFAIL"];
  if (p.profileStatus === "Disabled") return ["off", "disabled"];
  if (p.failing) return ["bad", "failing"];
  const degraded = p.failingIn || p.profileMonitorStatus === "Degraded";
  return servingStatuses[p.serving] ?? (degraded ? ["warn", "degraded"] : ["good", "healthy"]);
}

export function endpointBadge(p, e) {
  const failing = e.tier === "available" && (p.failing || p.failingIn?.includes(e.location));
  return failing ? badge("bad", "failing") : badge(tierKinds[e.tier], e.endpointMonitorStatus);
}

// profileTables lists unhealthy profiles first, and collapses the generated ones.
function profileTables(profiles, page) {
  const isHealthy = (p) => profileStatus(p)[0] === "good";
  const [found, searchField] = searchFor("profile", profiles.toSorted((a, b) => isHealthy(a) - isHealthy(b)), (p) => p.fqdn);
  const [configured, generated] = [found.filter((p) => !p.generated), found.filter((p) => p.generated)];
  const list = (name, all) => paged(name.toLowerCase(), all, pageSize, (rows) =>
    table(name, ["Name", "Routing method", "TTL#", "Status", "Endpoints"], rows.map((p) => profileRow(p, page))));
  return [
    searchField, list("Profiles", configured),
    generated.length > 0 && collapsed(`${count(generated.length, "generated profile")} for individual locations and gateways`, list("Generated profiles", generated)),
  ];
}

function profileRow(p, { canChange }) {
  const available = p.endpoints.filter((e) => e.tier === "available").length;
  return [
    h("a", { href: link("service", { name: p.name }) }, hostname(p.fqdn)), p.trafficRoutingMethod, `${p.ttl} s`,
    [badge(...profileStatus(p)), p.active?.location && note(message(p.active.text))],
    collapsed(`${available} of ${p.endpoints.length} available`,
      p.endpoints.map((e) => h("div", { class: "row", key: e.name },
        endpointBadge(p, e), ` ${e.name} `, note(message(e.why)), canChange && endpointButtons(p, e))),
      canChange && profileButtons(p)),
  ];
}
