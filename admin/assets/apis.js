// APIs: the routes, backends and policies of each API in the active plan.

import { read } from "./cache.js";
import { collapsed, definition, note, table, whenLoaded } from "./components.js";
import { h } from "./dom.js";
import { count } from "./format.js";

export const title = "APIs";

const maxExpanded = 5; // if there are more APIs, their routes and policies start collapsed

export function render({ limited }) {
  const none = limited ? "No API belongs only to the profiles of this token. Other APIs are not shown."
    : ["The plan has no APIs. To add one, list it under ", h("code", null, "apis"), " in the service document."];
  return whenLoaded(read("/v1/apis"), ({ apis }) => (apis.length === 0
    ? h("section", null, h("p", null, none))
    : apis.map((api) => apiSection(api, apis.length <= maxExpanded))));
}

function apiSection(api, expanded) {
  const details = h("div", { class: "split even" },
    h("div", null, h("h3", null, "Routes"), routeTable(api)),
    h("div", null, h("h3", null, "Policies"), policyOutline(api.policies)));
  return h("section", { key: api.name, class: "api" },
    h("div", { class: "heading" }, h("h2", null, api.displayName), h("code", null, api.path), api.displayName !== api.name && note(api.name)),
    h("dl", null,
      definition("Hosts", api.hosts.join(", ") || "any"),
      api.protocols.length > 0 && definition("Protocols", api.protocols.join(", ")),
      api.subscriptionRequired === true && definition("Subscription key", "required"),
      api.products !== undefined && definition("Products", api.products.join(", ")),
      api.redirectTo === undefined
        ? definition("Backend", backend(api), selectsBackend(api) && note("A policy can select a different backend."))
        : definition("Redirects to", api.redirectTo)),
    expanded ? details : collapsed("Routes and policies", details));
}

function backend({ backend: name, serviceUrl, poolMembers }) {
  if (!name) return serviceUrl ?? ["the default backend (", h("code", null, "gateway.backend"), " in the node file)"];
  return [h("a", { href: "#backends" }, name), poolMembers.length > 0 && ` (a pool of ${poolMembers.join(", ")})`];
}

const selectsBackend = (api) => [api, ...api.operations].some(({ policies }) => policies.some((p) => p.element === "set-backend-service"));

function routeTable(api) {
  const operations = api.operations.length > 0 ? api.operations : [{ method: "*", urlTemplate: "/*", displayName: "all requests" }];
  const fullPath = (template) => api.path.replace(/\/$/, "") + (template.startsWith("/") ? "" : "/") + template;
  return table(`Routes of ${api.displayName}`, ["Route", "Operation", "Policies"], operations.map((o) => [
    [o.method === "*" ? "ANY" : o.method, " ", h("code", null, fullPath(o.urlTemplate))], o.displayName,
    o.ownPolicies ? collapsed(count(o.policies.length, "element"), policyOutline(o.policies)) : h("span", { class: "quiet" }, "same as the API"),
  ]));
}

// policyOutline lists the policy elements of each section in execution order.
function policyOutline(policies) {
  if (policies.length === 0) return h("p", { class: "quiet" }, "None. Requests are forwarded to the backend.");
  const sections = [...new Set(policies.map((p) => p.section))];
  return h("dl", { class: "policies" }, sections.map((name) => definition(name, elementList(policies.filter((p) => p.section === name)))));
}

// elementList builds nested lists from elements that are in document order.
function elementList(elements) {
  const root = h("ol");
  const lists = [root]; // the list that is open at each depth
  for (const { element, key, depth, scope, file, line } of elements) {
    lists[depth] ??= lists[depth - 1].lastChild.appendChild(h("ol"));
    lists.length = depth + 1;
    lists[depth].append(h("li", { key: `${element} ${file}:${line}` }, h("code", null, key ?? element), " ",
      h("span", { class: "quiet small" }, `${file}:${line}`, scope === "global" && " (global)")));
  }
  return root;
}
