// Learned latency: the colours of the countries on the map, and the section below it.

import { get, ifThere } from "./api.js";
import { h } from "./dom.js";
import { section, small, table, withCommands } from "./parts.js";
import { ago, count, country, ms, number, percent } from "./text.js";

const maxAge = 10000; // ms until the summary is requested again
const bounds = [25, 50, 100, 150]; // ms at which the colour changes
const listed = 8; // countries that are shown without a click

let summary = null;
let requested = 0;

// load returns the last summary, and requests a new one if it is old. The page does not
// wait for the response, because a large table takes a moment to summarize.
export function load(page) {
  if (Date.now() - requested > maxAge) {
    requested = Date.now();
    ifThere(get("/v1/latency")).then((found) => {
      summary = found;
      page.refresh();
    }, () => {}); // the last summary stays until the next request
  }
  return summary;
}

const level = (time) => bounds.filter((bound) => time >= bound).length;
const isMeasured = (c) => c.source === "measured";
const countryName = (code) => (code === "WORLD" ? "Unknown country" : country(code));
const locationName = (locations, id) => locations.find((l) => l.id === id)?.name ?? id;

// shades returns the colour and the tooltip of each country on the map.
export function shades(learned, locations) {
  return (learned?.countries ?? []).map((c) => ({
    ...c, level: level(c.ms), hatched: !isMeasured(c),
    title: isMeasured(c)
      ? `${countryName(c.code)}: ${ms(c.ms)}, measured (${count(c.samples, "sample")}), mainly to ${locationName(locations, c.location)}`
      : `${countryName(c.code)}: about ${ms(c.ms)}, estimated, to ${locationName(locations, c.location)}`,
  }));
}

export function legend(learned) {
  const key = (kind, text) => h("span", null, h("span", { class: `shade ${kind}`, "aria-hidden": "true" }), text);
  const range = (i) => (i === 0 ? `under ${bounds[0]} ms` : i === bounds.length ? `${bounds.at(-1)} ms or more` : `${bounds[i - 1]}–${bounds[i]} ms`);
  return learned?.countries.length > 0 && h("p", { class: "legend", id: "latency-legend" },
    h("span", { class: "quiet" }, "Round-trip time:"), [0, ...bounds].map((_, i) => key(`level${i}`, range(i))),
    key("solid", "measured"), key("hatched", "estimated"), key("", "no data"));
}

export function render(learned, locations) {
  if (!learned) return null;
  const name = (id) => locationName(locations, id);
  const measured = learned.countries.filter(isMeasured);
  const estimated = learned.countries.filter((c) => !isMeasured(c)).map((c) => ({ ...c, name: countryName(c.code) })).sort((a, b) => a.name.localeCompare(b.name));
  const measuredTable = (caption, rows) => table(caption, ["Country", "Traffic#", "Round trip#", "Networks#", "Samples#", "Main location"], rows.map((c) => [
    countryName(c.code), percent(c.share), ms(c.ms), number(c.networks), number(c.samples), name(c.location),
  ]));
  const savings = learned.countrySavings.map((s) => [
    countryName(s.country), percent(s.share), `${name(s.from)}, ${ms(s.fromMs)}`, `${name(s.to)}, ${ms(s.toMs)}`, ms(s.fromMs - s.toMs), s.applied ? "yes" : "no",
  ]);
  const folded = (rows, text, content) => rows.length > 0 && h("details", null, h("summary", null, text), content);
  const rest = measured.slice(listed);
  return section("Latency by country", [
    h("p", null, learned.text),
    learned.notes.map((note) => small(withCommands(note))),
    measured.length > 0 && measuredTable("Measured countries", measured.slice(0, listed)),
    folded(rest, count(rest.length, "more measured country", "more measured countries"), measuredTable("More measured countries", rest)),
    folded(savings, "Largest savings", table("Largest savings", ["Country", "Traffic#", "From", "To", "Saving#", "Moved"], savings)),
    folded(estimated, `Estimates for ${count(estimated.length, "country", "countries")} without measurements`,
      table("Estimated countries", ["Country", "Estimated round trip#", "Location"], estimated.map((c) => [c.name, ms(c.ms), name(c.location)]))),
  ], learned.networks > 0 && small(`geo.learn: ${learned.mode}, ${count(learned.networks, "network")}`, learned.updated && `, updated ${ago(learned.updated)}`));
}
