// Trace: the DNS answer that a client would get, the endpoints that were considered, and
// the path of its HTTP request through a gateway. With a time, it replays an earlier answer.
// HTTP requests can be traced only for the present.

import { get, optional, post } from "./api.js";
import { read } from "./cache.js";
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

export function render({ locations, nodes }) {
  const profiles = readProfiles().data?.profiles ?? [];
  const places = read("/v1/places").data?.places ?? [];
  const query = { name: profiles[0]?.name, ...readQuery() };
  const source = query.at ? { load: () => replay(query), maxAge: replayMaxAge } : { load: () => resolve(query) };
  const result = query.name && query.client ? read(`resolve ${JSON.stringify(query)}`, source) : null;
  const reply = result?.data?.reply;
  const target = reply && !reply.at && chosenLocation(reply, profiles); // the plan may have changed since
  return [
    queryForm(query, profiles, places),
    section("DNS answer", h("div", { class: "split even" },
      h("div", null, result ? whenLoaded(result, answerDetails) : h("p", { class: "quiet" }, "Enter a client address, select a country or click the map to see the answer that a client would get.")),
      clientMap(places, locations, reply, target))),
    reply?.at ? replaySections(reply) : (reply?.trace?.steps ?? []).map((step) => candidateSection(step, profiles, locations)),
    reply?.latency && roundTripSection(reply.latency),
    target && section("HTTP request", isUnreachable(target, nodes)
      ? h("p", null, `The request cannot be traced, because no node in ${locationName(locations, target)} is reachable.`)
      : whenLoaded(readRequest(query, reply, target), (request) => requestDetails(request, locations))),
  ];
}

// resolve queries as the client's resolver would, with and without EDNS Client Subnet.
async function resolve({ name, type, client, resolver }) {
  const lookUp = (params) => get("/v1/resolve?" + new URLSearchParams({ name, type: type || "A", explain: "true", ...params }));
  const [reply, withoutSubnet] = await Promise.all([lookUp({ client, ...(resolver && { resolver }) }), lookUp({ resolver: resolver || client.split("/")[0] })]);
  const isNegative = reply.answers.length === 0 && !reply.profile;
  return { reply, withoutSubnet, ttl: (isNegative ? await negativeTTL(lookUp) : null) ?? reply.ttl };
}

async function replay({ name, type, client, resolver, at }) {
  const reply = await get("/v1/resolve?" + encode({ name, type, client, resolver, at, explain: "true" }), 20);
  return { reply, ttl: reply.answers.length > 0 ? reply.ttl : null };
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

// negativeTTL returns how long resolvers cache a negative answer, which is the lower of
// the SOA record's TTL and its last field (RFC 2308).
async function negativeTTL(lookUp) {
  const { zone } = await get("/v1/status");
  const soa = (await lookUp({ name: zone, type: "SOA" })).answers[0];
  return soa ? Math.min(soa.ttl, Number(soa.data.split(" ").at(-1))) : null;
}

// readRequest traces the request on a gateway of the location, which may be slow to respond.
function readRequest({ client, path }, reply, target) {
  const base = `http://${hostname(reply.name)}`;
  const url = URL.canParse(path ?? "/", base) ? new URL(path ?? "/", base).href : path; // the node rejects an invalid URL
  const body = { url, client: client.split("/")[0], location: target, explain: true };
  return read(`request ${JSON.stringify(body)}`, { load: () => optional(post("/v1/request", body)) });
}

function isUnreachable(locationID, nodes) {
  const local = nodes.filter((n) => n.location === locationID);
  return local.length > 0 && local.every((n) => ["dead", "left"].includes(n.member));
}

// chosenLocation returns the id of the location whose gateways are in the answer.
function chosenLocation({ trace }, profiles) {
  const step = trace?.steps?.at(-1);
  const chosen = step?.candidates.find((c) => c.chosen);
  return profiles.find((p) => p.name === step?.name)?.endpoints.find((e) => e.name === chosen?.endpoint)?.location;
}

function submitQuery(event) {
  event.preventDefault();
  location.hash = link("trace", formValues(event.currentTarget));
}

// traceFrom submits the form with a client network in a place.
function traceFrom(place) {
  if (!place) return;
  const form = document.getElementById("query");
  form.elements.client.value = place.client;
  form.requestSubmit();
}

function queryForm(query, profiles, places) {
  const input = (name, properties) => h("input", { id: name, name, value: query[name], autocomplete: "off", spellcheck: "false", ...properties });
  const countries = places.map((p) => [country(p.code), p]).sort(([a], [b]) => a.localeCompare(b));
  return h("form", { id: "query", class: "query", onsubmit: submitQuery },
    field("Client", input("client", { required: true, placeholder: "IP address or network" })),
    field("Or select a country", h("select", { id: "country", onchange: (event) => traceFrom(places.find((p) => p.code === event.target.value)) },
      h("option", { value: "" }, "Select…"), countries.map(([name, p]) => h("option", { value: p.code, selected: p.client === query.client }, name)))),
    field("Name", input("name", { required: true, list: "names" }), h("datalist", { id: "names" }, profiles.map((p) => h("option", { value: p.name })))),
    field("Record type", h("select", { id: "type", name: "type" }, ["A", "AAAA", "HTTPS"].map((t) => h("option", { selected: t === query.type }, t)))),
    field("Request path", input("path", { placeholder: "/" })),
    field("Resolver", input("resolver", { placeholder: "same as the client" })),
    field(`Time in ${timeZone} (empty for now)`, timeInput("at", query.at)),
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

const reasons = {
  no_majority: "SERVFAIL, because this node is out of contact with too many locations",
  available: "Selected from the healthy endpoints", drill: "Only endpoints in a drill are left", bestEffort: "Only unhealthy endpoints are left",
};

// answerReason explains an answer, including one that no profile produced.
function answerReason(reply) {
  if (reply.reason) return reasons[reply.reason] ?? reply.reason;
  if (reply.answers.length > 0) return "Static record in the zone";
  if (reply.rcode === "NXDOMAIN") return `The name ${hostname(reply.name)} does not exist`;
  if (reply.rcode === "NOERROR") return `The name has no ${reply.type} record`;
  return reply.rcode === "REFUSED" ? "The name is not in a zone of this server" : reply.rcode;
}

function answerDetails({ reply, withoutSubnet, ttl }) {
  return [
    h("p", { class: "answer" }, answerText(reply)),
    reply.at && replaySummary(reply),
    h("dl", null,
      reply.at && definition("Time", timestamp(reply.at)),
      definition("Reason", answerReason(reply)),
      definition("Client", reply.client ?? "unknown", reply.geo && ` in ${country(reply.geo)}`, reply.block && ` (block ${reply.block})`),
      ttl !== null && definition("Cached for", `${count(ttl, "second")}, for ${reply.scope ? `clients in the same /${reply.scope}` : "all clients of the resolver"}`),
      withoutSubnet && definition("Without ECS", answerText(reply) === answerText(withoutSubnet) ? "Same answer"
        : `${answerText(withoutSubnet)}, based on the resolver's address ${withoutSubnet.resolver}`)),
  ];
}

// overrideNote names the override that disables an endpoint, and the command that reverts it.
function overrideNote(profileName, endpointName, profiles, locations) {
  const profile = profiles.find((p) => p.name === profileName);
  const endpoint = profile?.endpoints.find((e) => e.name === endpointName);
  const site = locations.find((l) => l.id === endpoint?.location);
  const [intent, undo] = [
    [site, "disableGateway", "true", `location enable ${site?.id}`],
    [endpoint, "endpointStatus", "Disabled", `endpoint enable ${profileName}/${endpointName}`],
    [profile, "profileStatus", "Disabled", `profile enable ${profileName}`],
  ].map(([object, property, disabled, command]) => [object?.settings?.find((s) => s.property === property && s.effective === disabled)?.intent, command])
    .find(([found]) => found) ?? [];
  return intent && note(`Disabled by ${caller(intent.by)} at ${timestamp(intent.at)}`, intent.reason && ` (${intent.reason})`, ". To undo this, run ",
    h("code", null, `meridian ${intent.layer === "drill" ? "drill abort" : undo}`));
}

function candidateSection(step, profiles, locations, titleSuffix = "") {
  return section(`Endpoints of ${step.name}${titleSuffix}`, [
    table(`Endpoints of ${step.name}`, ["Endpoint", "Selected", "Status", "Reason"], step.candidates.map((c) => [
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
  standbyLocation: ["off", "in a location that is not active"],
  outsideBoundary: ["off", "outside the residency boundary"],
};

function requestDetails(request, locations) {
  const { relay } = request;
  return [
    h("p", { class: "answer" }, capitalize(request.text)),
    h("dl", null,
      definition("Request", `${request.method} ${request.url}`),
      definition("Gateway", `${request.node} in ${locationName(locations, request.location)}`),
      relay && definition(relay.to ? "Relayed" : "Not relayed", relay.to && `to ${locationName(locations, relay.to)}: `, relay.why),
      definition("API", request.api ?? "No API matches", request.operation && `, operation ${request.operation}`),
      request.status && definition("Status", request.status, request.reason && ` (${request.reason})`)),
    request.policies?.length > 0 && collapsed(count(request.policies.length, "policy step"),
      h("ol", null, request.policies.map((p) => h("li", null, `${p.section}, ${p.element}: ${p.text}`)))),
    request.forwards.map((f) => f.members?.length > 0 && table(`Members of ${f.target}`, ["Backend", "Outcome", "Priority#", "Weight#", "Circuit breaker"], f.members.map((m) => [
      m.backend, badge(...memberOutcomes[m.why] ?? ["bad", m.why]), number(m.priority), number(m.weight), m.breaker.state,
    ]))),
  ];
}
