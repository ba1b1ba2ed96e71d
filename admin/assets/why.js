// Why: what a client is answered, which candidates were skipped and why, and how its
// request goes on from there.

import { Fault, ask, get, ifThere } from "./api.js";
import { h } from "./dom.js";
import { map } from "./map.js";
import { section, small, state, table } from "./parts.js";
import { clock, count, country, number, who } from "./text.js";

export const title = "Why";

// asked is the question on the form; the address of the page has it too, so that
// it can be sent to somebody.
const read = () => Object.fromEntries(new URLSearchParams(location.hash.split("?")[1] ?? ""));

export async function load() {
  const asked = read();
  const [profiles, places, locations] = await Promise.all([
    ifThere(get("/v1/profiles?limit=1000")), ifThere(get("/v1/places")), ifThere(get("/v1/locations")),
  ]);
  const names = (profiles?.profiles ?? []).map((p) => p.name);
  asked.name ??= names[0];
  const data = { asked, names, profiles: profiles?.profiles ?? [], places: places?.places ?? [], locations: locations?.locations ?? [] };
  if (!asked.name || !asked.client) return data;
  try {
    return { ...data, ...await answer(data) };
  } catch (err) {
    if (!(err instanceof Fault) || !err.status) throw err;
    return { ...data, fault: err.message };
  }
}

// answer asks as the client's resolver would: with the client's network, and
// without it.
async function answer({ asked, profiles }) {
  const query = (more) => "/v1/resolve?" + new URLSearchParams({ name: asked.name, type: asked.type || "A", explain: "true", ...more });
  const resolver = asked.resolver ? { resolver: asked.resolver } : {};
  const [reply, bare] = await Promise.all([
    get(query({ client: asked.client, ...resolver })),
    get(query({ resolver: asked.resolver || asked.client.split("/")[0] })),
  ]);
  const url = new URL(asked.path || "/", `http://${reply.name.replace(/\.$/, "")}`).href;
  const at = locationOf(reply, profiles);
  const negative = reply.answers.length === 0 && !reply.profile ? await keptWithout(query) : null;
  const request = at && await ifThere(ask("/v1/request", { url, client: asked.client.split("/")[0], location: at, explain: true }))
    .catch((err) => ({ fault: err.message }));
  return { reply, bare, url, request, negative };
}

// keptWithout is how many seconds resolvers cache a negative answer: the
// last number of the zone's SOA record, or its TTL if that is less (RFC 2308).
async function keptWithout(query) {
  const { zone } = await get("/v1/status");
  const soa = (await get(query({ name: zone, type: "SOA" }))).answers[0];
  return soa ? Math.min(soa.ttl, Number(soa.data.split(" ").at(-1))) : null;
}

// locationOf is the location whose gateways the reply names.
function locationOf({ trace }, profiles) {
  const step = trace?.steps?.at(-1);
  const chosen = step?.candidates.find((c) => c.chosen);
  return profiles.find((p) => p.name === step?.name)?.endpoints.find((e) => e.name === chosen?.endpoint)?.location;
}

function submit(event) {
  event.preventDefault();
  const filled = [...new FormData(event.currentTarget)].filter(([, value]) => value.trim()).map(([name, value]) => [name, value.trim()]);
  location.hash = "why?" + new URLSearchParams(filled);
}

// choose asks for a client in a country.
function choose(place) {
  const form = document.getElementById("question");
  form.elements.client.value = place.client;
  form.requestSubmit();
}

export function render(data) {
  const { asked, places } = data;
  return [
    h("form", { id: "question", class: "question", onsubmit: submit },
      field("Client", h("input", { id: "client", name: "client", required: true, placeholder: "address or network", value: asked.client, autocomplete: "off", spellcheck: "false" })),
      places.length > 0 && field("or a country", h("select", { id: "country", onchange: (e) => choose(places.find((p) => p.code === e.target.value)) },
        h("option", { value: "" }, "choose"),
        places.map((p) => [country(p.code), p]).sort(([a], [b]) => a.localeCompare(b)).map(([name, p]) => h("option", { value: p.code }, name)))),
      field("Name", h("input", { id: "name", name: "name", required: true, value: asked.name, list: "names", autocomplete: "off", spellcheck: "false" }),
        h("datalist", { id: "names" }, data.names.map((n) => h("option", { value: n })))),
      field("Type", h("select", { id: "type", name: "type" }, ["A", "AAAA", "HTTPS"].map((t) => h("option", { selected: t === asked.type }, t)))),
      field("Path of the request", h("input", { id: "path", name: "path", placeholder: "/", value: asked.path, autocomplete: "off", spellcheck: "false" })),
      field("Resolver", h("input", { id: "resolver", name: "resolver", placeholder: "beside the client", value: asked.resolver, autocomplete: "off", spellcheck: "false" })),
      h("button", { class: "primary" }, "Ask")),
    places.length > 0 && section("Where", [whereabouts(data), small("Click a place to ask as a client there.")]),
    data.fault && h("p", { class: "bad", role: "alert" }, data.fault),
    data.reply && [answered(data), ...(data.reply.trace?.steps ?? []).map((one) => step(one, data)), roundTrips(data.reply), route(data)],
  ];
}

const field = (label, input, ...more) => h("p", null, h("label", { for: input.id }, label), input, more);

function whereabouts({ places, locations, reply, profiles }) {
  const here = reply && places.find((p) => p.code === reply.geo);
  const target = reply && locations.find((l) => l.id === locationOf(reply, profiles));
  const to = target?.latitude !== undefined && [target.longitude, target.latitude];
  return map({
    label: "World map to choose a client's place; the list of countries does the same.",
    markers: [
      ...locations.filter((l) => l.latitude !== undefined).map((l) => ({ ...l, kind: l === target ? "good" : "busy", note: l === target && "the answer" })),
      ...(here ? [{ ...here, name: country(here.code), kind: "warn", note: "the client" }] : []),
    ],
    lines: here && to ? [{ from: [here.longitude, here.latitude], to, colour: 0 }] : [],
    pick: (longitude, latitude) => choose(nearest(places, longitude, latitude)),
  });
}

function nearest(places, longitude, latitude) {
  const rad = Math.PI / 180;
  const closeness = (p) => Math.sin(p.latitude * rad) * Math.sin(latitude * rad)
    + Math.cos(p.latitude * rad) * Math.cos(latitude * rad) * Math.cos((p.longitude - longitude) * rad);
  return places.reduce((best, p) => (closeness(p) > closeness(best) ? p : best));
}

const reasons = { available: "the endpoints that are up", drill: "an endpoint in a drill: nothing else is left", bestEffort: "an endpoint that is down: nothing else is left" };
const data = (reply) => reply.answers.map((a) => a.data).join(", ") || `no address (${reply.rcode})`;

// reasonOf says why the answer is as it is, also where no profile decided.
function reasonOf(reply) {
  if (reply.reason) return reasons[reply.reason] ?? reply.reason;
  if (reply.answers.length > 0) return "a record of the zone";
  if (reply.rcode === "NXDOMAIN") return `there is no name ${reply.name.replace(/\.$/, "")}`;
  if (reply.rcode === "NOERROR") return `the name has no ${reply.type} record`;
  return reply.rcode === "REFUSED" ? "the name is in no zone of this server" : reply.rcode;
}

function answered({ reply, bare, negative }) {
  const kept = negative ?? reply.ttl;
  const same = data(reply) === data(bare);
  return section("Answer", [
    h("p", { class: "answer" }, data(reply)),
    h("dl", null,
      pair("Why", reasonOf(reply)),
      pair("Client", `${reply.client ?? "unknown"}${reply.geo ? `, in ${country(reply.geo)}` : ""}${reply.block ? `; its block is ${reply.block}` : ""}`),
      pair("Resolvers keep it for", `${count(kept, "second")}${reply.scope ? `, for clients in the same /${reply.scope}` : ", for all their clients"}`),
      pair("A resolver that hides the client", same ? "gets the same answer" : `gets ${data(bare)}, by its own address ${bare.resolver}`)),
  ]);
}

const pair = (name, value) => h("div", null, h("dt", null, name), h("dd", null, value));

const tiers = { available: "good", drill: "warn", degraded: "bad", off: "off" };

// orderOf is the order that keeps an endpoint from being answered, and
// the command that takes it away.
function orderOf(profile, name, { profiles, locations }) {
  const p = profiles.find((o) => o.name === profile);
  const e = p?.endpoints.find((o) => o.name === name);
  const place = locations.find((l) => l.id === e?.location);
  const [intent, undo] = [
    [place, "disableGateway", "true", `location enable ${place?.id}`],
    [e, "endpointStatus", "Disabled", `endpoint enable ${profile}/${name}`],
    [p, "profileStatus", "Disabled", `profile enable ${profile}`],
  ].map(([object, property, off, command]) => [object?.settings?.find((s) => s.property === property && s.effective === off)?.intent, command])
    .find(([found]) => found) ?? [];
  return intent && small(`ordered by ${who(intent.by)} at ${clock(intent.at)}`, intent.reason && `: ${intent.reason}`, "; to undo it: ",
    h("code", null, `meridian ${intent.layer === "drill" ? "drill abort" : undo}`));
}

function step(one, data) {
  return section(`Candidates of ${one.name}`, [
    table(`Candidates of ${one.name}`, ["Endpoint", "Chosen", "State", "Why"], one.candidates.map((c) => [
      c.endpoint, c.chosen ? state("good", "chosen") : "no", state(tiers[c.tier] ?? "plain", c.status), [c.why, c.tier === "off" && orderOf(one.name, c.endpoint, data)],
    ])),
    (one.notes ?? []).map((n) => small(n)),
  ], h("span", { class: "quiet" }, one.method));
}

// roundTrips lists the times by which a Performance profile ranks the locations.
function roundTrips({ latency }) {
  return latency && section("Round-trip times", [
    table("Round-trip times of the client, in the order of its ranking", ["Location", "Milliseconds#", "Source"], latency.locations.map((t) => [
      t.location, t.source === "unknown" ? "unknown" : t.ms.toFixed(1), t.text,
    ])),
    small(latency.text),
  ]);
}

// route is the way of the request from the gateway to the backend.
function route({ request, url }) {
  if (!request) return null;
  if (request.fault) return section("The request", h("p", null, request.fault));
  return section("The request", [
    h("p", { class: "answer" }, request.text),
    h("dl", null,
      pair("Request", `${request.method} ${url}`), pair("Gateway", `${request.node} in ${request.location}`),
      request.relay && pair("Relayed", `${request.relay.to ?? "nowhere"}: ${request.relay.why}`),
      pair("API", request.api ? `${request.api}${request.operation ? `, operation ${request.operation}` : ""}` : "none claims it"),
      request.status && pair("Status", `${request.status}${request.reason ? ` (${request.reason})` : ""}`)),
    request.policies?.length > 0 && h("details", null, h("summary", null, count(request.policies.length, "policy step")),
      h("ol", null, request.policies.map((p) => h("li", null, `${p.section}, ${p.element}: ${p.text}`)))),
    request.forwards.map((f) => f.members?.length > 0 && table(`Members of ${f.target}`, ["Backend", "Outcome", "Priority#", "Weight#", "Breaker"], f.members.map((m) => [
      m.backend, state({ chosen: "good", next: "plain", standby: "plain", locationDisabled: "off" }[m.why] ?? "bad", m.why), number(m.priority), number(m.weight), m.breaker.state,
    ]))),
  ]);
}
