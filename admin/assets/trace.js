// Trace: the DNS answer that a client would get, the endpoints that were considered, and
// the path of its HTTP request through a gateway. With a time, it replays an earlier answer.
// HTTP requests can be traced only for the present.

import { get, optional, post } from "./api.js";
import { read, redraw } from "./cache.js";
import { badge, collapsed, definition, note, section, table, whenLoaded } from "./components.js";
import { h } from "./dom.js";
import { caller, capitalize, count, country, hostname, number, timestamp, timeZone } from "./format.js";
import { hasCoordinates, locationName } from "./locations.js";
import { map } from "./map.js";
import { readProfiles, tierKinds } from "./profiles.js";
import { encode, field, formValues, link, readQuery, timeInput } from "./query.js";
import { answerText, nameServerTable, replaySummary } from "./replay.js";

export const title = "Trace";

const replayMaxAge = 30000; // ms; history from other nodes can arrive late

// The headers of the traced request are not stored in the URL, because they may contain credentials.
let headerLines = "";

export function render({ locations, nodes, limited }) {
  const profiles = readProfiles().data?.profiles ?? [];
  const places = read("/v1/places").data?.places ?? [];
  const query = { name: profiles[0]?.name, ...readQuery() };
  const result = query.name && query.client ? readAnswer(query) : null;
  const reply = result?.data;
  const gateways = reply && !reply.at && gatewayLocation(reply, locations); // the plan may have changed since
  const target = gateways || (reply && !reply.at && endpointLocation(reply, profiles));
  return [
    queryForm(query, profiles, places, limited),
    section("DNS answer", h("div", { class: "split even" },
      h("div", null, result ? whenLoaded(result, answerDetails) : h("p", { class: "quiet" }, "Enter a client address, select a country or click the map to see the answer that a client would get.")),
      clientMap(places, locations, reply, target))),
    reply?.at ? replaySections(reply) : (reply?.trace?.steps ?? []).map((step) => candidateSection(step, profiles, locations)),
    reply?.latency && roundTripSection(reply.latency),
    gateways && !limited && section("HTTP request", isUnreachable(gateways, nodes)
      ? h("p", null, `The request cannot be traced, because no node in ${locationName(locations, gateways)} is reachable.`)
      : whenLoaded(readRequest(query, reply, gateways), (request) => requestDetails(request, locations))),
  ];
}

function readAnswer({ name, type, client, resolver, at }) {
  const path = "/v1/resolve?" + encode({ name, type, client, resolver, at, explain: "true" });
  return read(path, at ? { load: () => get(path, 20), maxAge: replayMaxAge } : { load: () => get(path) });
}

// replaySections explains the answer of each group of name servers. It passes no profiles or
// locations, because their current overrides say nothing about the past.
function replaySections(reply) {
  const traced = reply.groups.filter((g) => g.trace?.steps);
  return [
    section("Name servers", nameServerTable(reply)),
    traced.map((g) => g.trace.steps.map((step) => candidateSection(step, [], [], traced.length > 1 ? ` at ${g.nodes.join(", ")}` : ""))),
  ];
}

// readRequest traces the request on a gateway of the location, which may be slow to respond.
function readRequest({ client, scheme = "https", method = "GET", path = "/" }, reply, target) {
  const base = `${scheme}://${hostname(reply.name)}`;
  const url = URL.parse(path, base)?.href ?? path; // the node rejects an invalid URL
  const body = { url, method: method.toUpperCase(), headers: parseHeaders(headerLines), client: client.split("/")[0], location: target, explain: true };
  return read(`request ${JSON.stringify(body)}`, { load: () => optional(post("/v1/request", body)) });
}

// parseHeaders parses lines of the form "Name: value". An invalid line gives null.
const parseHeaders = (text) => text.split("\n").filter((line) => line.trim()).map((line) => {
  const [, name, value] = line.trim().match(/^([\w!#$%&'*+.^|~-]+):\s*(.*)$/) ?? [];
  return name ? { name, value } : null;
});

function checkHeaders({ target }) {
  target.setCustomValidity(parseHeaders(target.value).includes(null) ? "Write each header on its own line, as Name: value." : "");
}

function isUnreachable(locationID, nodes) {
  const local = nodes.filter((n) => n.location === locationID);
  return local.length > 0 && local.every((n) => ["dead", "left"].includes(n.member));
}

// gatewayLocation returns the id of the location whose gateways are in the answer.
function gatewayLocation({ endpoints, answers }, locations) {
  const isAnswered = (gateway) => answers.some((a) => a.data === gateway.address);
  return (locations.find((l) => endpoints.includes(l.name)) ?? locations.find((l) => l.gateways.some(isAnswered)))?.id;
}

// endpointLocation returns the id of the location that the plan gives for the first endpoint in the answer.
function endpointLocation({ endpoints }, profiles) {
  return profiles.flatMap((p) => p.endpoints.filter((e) => `${p.name}/${e.name}` === endpoints[0]))[0]?.location;
}

function submitQuery(event) {
  event.preventDefault();
  headerLines = event.currentTarget.elements.headers?.value ?? "";
  location.hash = link("trace", formValues(event.currentTarget));
  redraw(); // the URL stays the same if only the headers have changed
}

// traceFrom submits the form with a client network in a place.
function traceFrom(place) {
  if (!place) return;
  const form = document.getElementById("query");
  form.elements.client.value = place.client;
  form.requestSubmit();
}

function queryForm(query, profiles, places, limited) {
  const input = (name, properties) => h("input", { id: name, name, value: query[name], autocomplete: "off", spellcheck: "false", ...properties });
  const select = (name, values) => h("select", { id: name, name }, values.map((v) => h("option", { key: v, selected: v === query[name] }, v)));
  const countries = places.map((p) => [country(p.code), p]).sort(([a], [b]) => a.localeCompare(b));
  return h("form", { id: "query", class: "query", onsubmit: submitQuery },
    field("Client", input("client", { required: true, placeholder: "IP address or network" })),
    field("Or select a country", h("select", { id: "country", onchange: (event) => traceFrom(places.find((p) => p.code === event.target.value)) },
      h("option", { value: "" }, "Select…"), countries.map(([name, p]) => h("option", { key: p.code, value: p.code, selected: p.client === query.client }, name)))),
    field("Name", input("name", { required: true, list: "names" }), h("datalist", { id: "names" }, profiles.map((p) => h("option", { key: p.name, value: p.name })))),
    field("Record type", select("type", ["A", "AAAA", "HTTPS"])),
    field("Resolver", input("resolver", { placeholder: "same as the client" })),
    field(`Time in ${timeZone} (empty for now)`, timeInput("at", query.at)),
    !limited && [
      h("div", { class: "break" }),
      field("Method", input("method", { placeholder: "GET", size: 8 })),
      field("Scheme", select("scheme", ["https", "http"])),
      field("Request path", input("path", { placeholder: "/" })),
      field("Headers, one per line", h("textarea", {
        id: "headers", rows: 1, cols: 40, placeholder: "Name: value", spellcheck: "false", oninput: checkHeaders,
      }, headerLines)),
    ],
    h("button", { class: "primary" }, "Trace"),
    query.at && h("a", { href: link("trace", { ...query, at: null }) }, "Show the current answer"));
}

function clientMap(places, locations, reply, targetID) {
  const client = reply && places.find((p) => p.code === reply.geo);
  const placed = locations.filter(hasCoordinates);
  const target = placed.find((l) => l.id === targetID);
  return map({
    id: "client-map", label: "World map for selecting a client's country. You can also use the list of countries.",
    markers: [
      ...placed.map((l) => ({ ...l, kind: l === target ? "good" : "busy", detail: l === target && "answer" })),
      ...(client ? [{ ...client, name: country(client.code), kind: "warn", detail: "client" }] : []),
    ],
    lines: client && target ? [{ from: client, to: target, colour: 0 }] : [],
    onPick: places.length > 0 && ((longitude, latitude) => traceFrom(nearest(places, longitude, latitude))),
  });
}

function nearest(places, longitude, latitude) {
  const rad = Math.PI / 180;
  const closeness = (p) => Math.sin(p.latitude * rad) * Math.sin(latitude * rad)
    + Math.cos(p.latitude * rad) * Math.cos(latitude * rad) * Math.cos((p.longitude - longitude) * rad);
  return places.reduce((best, p) => (closeness(p) > closeness(best) ? p : best));
}

function answerDetails(reply) {
  const { at, answers, rcode, scope, ttl, withoutSubnet } = reply;
  const cached = answers.length > 0 || ["NOERROR", "NXDOMAIN"].includes(rcode);
  const audience = scope ? `clients in the same /${scope}` : "all clients of the resolver";
  return [
    h("p", { class: "answer" }, answerText(reply)),
    at && replaySummary(reply),
    h("dl", null,
      at && definition("Time", timestamp(at)),
      definition("Reason", capitalize(reply.why ?? rcode)),
      definition("Client", reply.client ?? "unknown", reply.geo && ` in ${country(reply.geo)}`, reply.block && ` (block ${reply.block})`),
      cached && definition("Cached for", `${count(ttl, "second")}${answers.length > 0 ? "" : " (negative TTL)"}, for ${audience}`),
      !at && definition("Without ECS", withoutSubnet
        ? `${answerText(withoutSubnet)}, based on the resolver's address ${withoutSubnet.resolver}` : "The client subnet makes no difference")),
  ];
}

// overrideNote names the override that disables an endpoint, and the command that reverts it.
function overrideNote(profileName, endpointName, profiles, locations) {
  const profile = profiles.find((p) => p.name === profileName);
  const endpoint = profile?.endpoints.find((e) => e.name === endpointName);
  const site = locations.find((l) => l.id === endpoint?.location);
  const [intent, undo] = [
    [site, "disableGateway", "true", `location enable ${site?.run?.realLoss ? `--playbook ${site.run.name}` : site?.id}`],
    [endpoint, "endpointStatus", "Disabled", `endpoint enable ${profileName}/${endpointName}`],
    [profile, "profileStatus", "Disabled", `profile enable ${profileName}`],
  ].map(([object, property, disabled, command]) => [object?.settings?.find((s) => s.property === property && s.effective === disabled)?.intent, command])
    .find(([found]) => found) ?? [];
  return intent && note(`Disabled by ${caller(intent.by)} at ${timestamp(intent.at)}`, intent.reason && ` (${intent.reason})`, ". To undo this, run ",
    h("code", null, `meridian ${intent.layer === "drill" ? "drill abort" : undo}`));
}

function candidateSection(step, profiles, locations, titleSuffix = "") {
  return section(`Endpoints of ${step.name}${titleSuffix}`, [
    step.candidates && table(`Endpoints of ${step.name}`, ["Endpoint", "Selected", "Status", "Reason"], step.candidates.map((c) => [
      c.endpoint, c.chosen ? badge("good", "yes") : "no", badge(tierKinds[c.tier] ?? "plain", c.status),
      [c.why, c.tier === "off" && overrideNote(step.name, c.endpoint, profiles, locations)],
    ])),
    (step.notes ?? []).map((text) => note(text)),
  ], note(`${step.method} routing`));
}

// roundTripSection lists the times by which a Performance profile ranks the locations.
function roundTripSection(latency) {
  return section("Round-trip times", [
    table("Round-trip times of the client, best location first", ["Location", "Milliseconds#", "Source"], latency.locations.map((t) => [
      t.location, t.source === "unknown" ? "unknown" : t.ms.toFixed(1), t.text,
    ])),
    note(latency.text),
  ]);
}

const memberOutcomes = {
  chosen: ["good", "selected"], next: ["plain", "next"], standby: ["plain", "standby"], locationDisabled: ["off", "location disabled"],
  outlier: ["bad", "worse than the other members"],
  locationLost: ["bad", "location in a drill"], probesFail: ["bad", "failing health checks"], noReadyPods: ["bad", "no ready pods"],
  otherLocation: ["off", "not in the location of the direct name"],
  standbyLocation: ["off", "in a location that is not active"],
  outsideBoundary: ["off", "outside the residency boundary"],
};

function requestDetails(request, locations) {
  const { relay } = request;
  return [
    h("p", { class: "answer" }, capitalize(request.text)),
    h("dl", null,
      definition("Request", `${request.method} ${request.url}`),
      definition(relay?.to ? "Received in" : "Gateway", !relay?.to && `${request.node} in `, locationName(locations, request.location)),
      relay && definition(relay.to ? "Relayed to" : "Not relayed", relay.to && `${relay.node} in ${locationName(locations, relay.to)}: `, relay.why),
      definition("API", request.api ?? "No API matches", request.operation && `, operation ${request.operation}`),
      request.status && definition("Status", request.status, request.reason && ` (${request.reason})`)),
    request.policies?.length > 0 && collapsed(count(request.policies.length, "policy step"),
      h("ol", null, request.policies.map((p) => h("li", { key: `${p.section} ${p.path}` }, `${p.section}, ${p.element}: ${p.text}`)))),
    request.forwards.map((f) => f.members?.some((m) => m.backend) && table(`Members of ${f.target}`, ["Backend", "Outcome", "Priority#", "Weight#", "Circuit breaker"], f.members.map((m) => [
      m.backend, badge(...memberOutcomes[m.why] ?? ["bad", m.why]), number(m.priority), number(m.weight), m.breaker.state,
    ]))),
  ];
}
