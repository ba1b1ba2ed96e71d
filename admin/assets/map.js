// The world map: land, places of clients with lines to where they are sent, and
// locations.

import { s } from "./dom.js";
import { land } from "./land.js";
import { height, locate, project, width } from "./projection.js";

// scale is how many units of the map a pixel has, so that texts have one size on
// every screen.
const scale = () => Math.max(0.7, width / Math.min(1160, document.documentElement.clientWidth - 24));

// map draws markers ({latitude, longitude, name, note, kind, colour}) and lines
// ({from, to, colour}, places as on earth). It colours the countries in shades
// ({code, latitude, longitude, level, hatched, title}). pick is called with longitude
// and latitude of a click.
export function map({ label, markers, lines = [], shades = [], pick }) {
  const unit = scale();
  const taken = markers.map((m) => dot(m, unit)); // boxes of what is drawn
  return s("svg", {
    class: pick ? "map picking" : "map", viewBox: `0 0 ${width} ${height}`, role: "img", "aria-label": label,
    onclick: pick && ((event) => pick(...locate(...position(event)))),
  },
  shades.length > 0 ? shadedLand(shades, unit) : s("path", { class: "land", d: Object.values(land).join("") }),
  s("g", { class: "lines" }, lines.map((l) => s("path", { class: `line c${l.colour}`, d: bow(project(...l.from), project(...l.to)) }))),
  markers.map((m) => marker(m, unit, taken)));
}

// shadedLand draws each country in its shade. A country that is too small for an
// outline gets a square, unless it would be hatched.
function shadedLand(shades, unit) {
  const byCode = Object.fromEntries(shades.map((c) => [c.code, c]));
  const square = (c) => `M${project(c.longitude, c.latitude).map((v) => (v - 3 * unit).toFixed(1))}h${6 * unit}v${6 * unit}h${-6 * unit}z`;
  const shape = (d, c) => s("path", { d, class: c && !c.hatched && `level${c.level}`, fill: c?.hatched && `url(#hatch${c.level})` }, c && s("title", null, c.title));
  return s("g", { class: "land countries" },
    s("defs", null, [...new Set(shades.map((c) => c.level))].sort().map((level) =>
      s("pattern", { id: `hatch${level}`, width: 5, height: 5, patternUnits: "userSpaceOnUse", patternTransform: "rotate(45)" },
        s("rect", { class: "land", width: 5, height: 5 }), s("rect", { class: `level${level}`, width: 1.8, height: 5 })))),
    Object.entries(land).map(([code, outline]) => shape(outline, byCode[code])),
    shades.filter((c) => !land[c.code] && !c.hatched && c.latitude !== undefined).map((c) => shape(square(c), c)));
}

function dot(m, unit) {
  const [x, y] = project(m.longitude, m.latitude);
  return Object.assign([x - 6 * unit, y - 6 * unit, x + 6 * unit, y + 6 * unit], { of: m });
}

function position(event) {
  const box = event.currentTarget.getBoundingClientRect();
  return [((event.clientX - box.left) / box.width) * width, ((event.clientY - box.top) / box.height) * height];
}

// bow is a curve that bends to the north, by the shorter way around the earth.
function bow([start, y1], [x2, y2]) {
  const x1 = start - width * Math.round((start - x2) / width);
  const lift = Math.hypot(x2 - x1, y2 - y1) / 8;
  return `M${x1.toFixed(1)} ${y1.toFixed(1)}Q${((x1 + x2) / 2).toFixed(1)} ${((y1 + y2) / 2 - lift).toFixed(1)} ${x2.toFixed(1)} ${y2.toFixed(1)}`;
}

// shapes have an area of about one each, so that kinds differ without colour.
const shapes = {
  good: (r) => s("circle", { r }),
  busy: (r) => s("circle", { r, class: "hollow" }),
  warn: (r) => s("path", { d: `M0 ${-1.2 * r}L${1.2 * r} ${r}H${-1.2 * r}z` }),
  bad: (r) => s("path", { d: `M${-r} ${-r}H${r}V${r}H${-r}z` }),
  off: (r) => s("path", { class: "hollow", d: `M${-r} ${-r}L${r} ${r}M${r} ${-r}L${-r} ${r}` }),
  plain: (r) => s("circle", { r: r / 2 }),
};

// marker draws a location. Its name is left out where another one is; the table
// below the map has all.
function marker(m, unit, taken) {
  const [x, y] = project(m.longitude, m.latitude);
  const size = 12 * unit;
  const left = x > width * 0.8;
  const length = Math.max(m.name.length, m.note?.length ?? 0) * size * 0.56;
  const box = [left ? x - length - size : x, y - size, left ? x : x + length + size, y + size * 1.3];
  const free = taken.every((t) => t.of === m || t[0] > box[2] || t[2] < box[0] || t[1] > box[3] || t[3] < box[1]);
  if (free) taken.push(box);
  const at = { x: (left ? -1 : 1) * size * 0.85, "text-anchor": left ? "end" : "start", "font-size": size.toFixed(1) };
  return s("g", { class: `marker ${m.kind}`, transform: `translate(${x.toFixed(1)} ${y.toFixed(1)})` },
    s("title", null, [m.name, m.note].filter(Boolean).join(": ")),
    shapes[m.kind](5.5 * unit),
    free && s("text", { ...at, y: m.note ? -size * 0.1 : size * 0.35, class: "name" }, m.name),
    free && m.note && s("text", { ...at, y: size }, m.note));
}
