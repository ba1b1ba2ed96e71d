// Latency: the measured and estimated round-trip times of each country.

import { read } from "./cache.js";
import { collapsed, keyed, note, section, table, whenLoaded, withCommands } from "./components.js";
import { h } from "./dom.js";
import { ago, capitalize, count, country, ms, number, percent } from "./format.js";
import { hasCoordinates, locationName, locationStatus } from "./locations.js";
import { map } from "./map.js";

export const title = "Latency";

const maxAge = 10000; // ms between requests; summarizing a large table is expensive
const bounds = [25, 50, 100, 150]; // ms at which the colour changes
const maxCountries = 8; // rows that are shown without a click

const level = (time) => bounds.filter((bound) => time >= bound).length;
const isMeasured = (c) => c.source === "measured";
const countryName = (code) => (code === "WORLD" ? "Unknown country" : country(code));

export function render({ locations }) {
  const entry = read("/v1/latency", { maxAge });
  const { networks, mode, updated } = entry.data ?? {};
  return section("Latency by country",
    whenLoaded(entry, (summary) => h("div", { class: "split wide" }, latencyMap(summary, locations), h("div", null, countryTables(summary, locations)))),
    networks > 0 && note(`${count(networks, "network")} measured in ${mode} mode`, updated && `, updated ${ago(updated)}`));
}

function latencyMap({ countries }, locations) {
  const shades = countries.map((c) => ({
    ...c, level: level(c.ms), hatched: !isMeasured(c),
    title: isMeasured(c)
      ? `${countryName(c.code)}: ${ms(c.ms)}, measured (${count(c.samples, "sample")}), mainly to ${locationName(locations, c.location)}`
      : `${countryName(c.code)}: about ${ms(c.ms)}, estimated, to ${locationName(locations, c.location)}`,
  }));
  const markers = locations.filter(hasCoordinates).map((l) => ({ ...l, kind: locationStatus(l)[0] }));
  return h("div", null, map({ id: "latency-map", label: "World map of round-trip times. The tables list the same values.", markers, shades }), shadeLegend());
}

function shadeLegend() {
  const key = (kind, text) => h("span", null, h("span", { class: `shade ${kind}`, "aria-hidden": "true" }), text);
  const range = (i) => (i === 0 ? `under ${bounds[0]} ms` : i === bounds.length ? `${bounds.at(-1)} ms or more` : `${bounds[i - 1]}–${bounds[i]} ms`);
  return h("p", { class: "legend", id: "latency-legend" },
    h("span", { class: "quiet" }, "Round-trip time:"), [0, ...bounds].map((_, i) => key(`level${i}`, range(i))),
    key("solid", "measured"), key("hatched", "estimated"), key("", "no data"));
}

function countryTables(summary, locations) {
  const name = (id) => locationName(locations, id);
  const measured = summary.countries.filter(isMeasured);
  const estimated = summary.countries.filter((c) => !isMeasured(c)).map((c) => ({ ...c, name: countryName(c.code) })).sort((a, b) => a.name.localeCompare(b.name));
  const measuredTable = (caption, rows) => table(caption, ["Country", "Traffic#", "Round trip#", "Networks#", "Samples#", "Main location"], rows.map((c) => [
    countryName(c.code), percent(c.share), ms(c.ms), number(c.networks), number(c.samples), name(c.location),
  ]));
  const savings = summary.countrySavings.map((s) => keyed(`${s.country} ${s.from} ${s.to}`, [
    countryName(s.country), percent(s.share), `${name(s.from)}, ${ms(s.fromMs)}`, `${name(s.to)}, ${ms(s.toMs)}`, ms(s.fromMs - s.toMs), s.applied ? "yes" : "no",
  ]));
  const part = (key, ...content) => h("div", { key }, collapsed(...content));
  const rest = measured.slice(maxCountries);
  return [
    h("p", null, capitalize(summary.text)),
    summary.notes.map((text) => note(withCommands(text))),
    measured.length > 0 && measuredTable("Measured countries", measured.slice(0, maxCountries)),
    rest.length > 0 && part("rest", count(rest.length, "more measured country", "more measured countries"), measuredTable("More measured countries", rest)),
    savings.length > 0 && part("savings", "Largest savings (up to 10)",
      table("Largest savings", ["Country", "Traffic#", "From", "To", "Saving#", "Applied"], savings)),
    estimated.length > 0 && part("estimated", `Estimates for ${count(estimated.length, "country", "countries")} without measurements`,
      table("Estimated countries", ["Country", "Estimated round trip#", "Location"], estimated.map((c) => [c.name, ms(c.ms), name(c.location)]))),
  ];
}
