// Makes assets/land.js, the outlines of the countries on the dashboard's map,
// from Natural Earth's countries at 1:110,000,000 (public domain), in the version of
// the npm package world-atlas:
//
//	node land.mjs assets/land.js

import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { project, width } from "./assets/projection.js";

const source = "world-atlas@2.0.2";
const tolerance = 0.2; // degrees by which an outline may be off
const smallest = 3; // units: islands of less width and height are left out

// fetch returns the package's countries as TopoJSON. npm checks the package's sum.
function fetch() {
  const dir = mkdtempSync(join(tmpdir(), "land-"));
  try {
    const archive = execFileSync("npm", ["pack", "--silent", source], { cwd: dir, encoding: "utf8" }).trim();
    execFileSync("tar", ["-xzf", archive, "package/countries-110m.json"], { cwd: dir });
    return JSON.parse(readFileSync(join(dir, "package/countries-110m.json"), "utf8"));
  } finally {
    rmSync(dir, { recursive: true });
  }
}

// borders returns the simplified arcs of a topology as longitudes and latitudes.
// Neighbours share their arcs, so no gaps open between them.
function borders({ arcs, transform: { scale, translate } }) {
  return arcs.map((arc) => {
    let x = 0, y = 0;
    return simplify(arc.map(([dx, dy]) => {
      x += dx;
      y += dy;
      return [x * scale[0] + translate[0], y * scale[1] + translate[1]];
    }));
  });
}

// rings returns the outlines of a country's polygons.
function rings(country, lines) {
  const line = (i) => (i < 0 ? lines[~i].toReversed() : lines[i]);
  return (country.type === "Polygon" ? [country.arcs] : country.arcs).flat().map((ring) => ring.flatMap((i) => line(i).slice(1)));
}

// code returns the two-letter code under which a country's addresses are listed.
// The source has numeric ISO 3166 codes, except for these three areas.
const code = ({ id, properties }) => (id ? new Intl.Locale(`und-${id}`).region : { Kosovo: "XK", "N. Cyprus": "CY", Somaliland: "SO" }[properties.name]);

// simplify leaves out points that are near the line between others (Douglas and
// Peucker).
function simplify(points) {
  const [a, b] = [points[0], points.at(-1)];
  const length = Math.hypot(b[0] - a[0], b[1] - a[1]);
  let worst = 0, at = 0;
  points.forEach((p, i) => {
    const off = length === 0
      ? Math.hypot(p[0] - a[0], p[1] - a[1])
      : Math.abs((b[0] - a[0]) * (a[1] - p[1]) - (a[0] - p[0]) * (b[1] - a[1])) / length;
    if (off > worst) [worst, at] = [off, i];
  });
  if (worst <= tolerance) return [a, b];
  return [...simplify(points.slice(0, at + 1)).slice(0, -1), ...simplify(points.slice(at))];
}

// whole returns an outline without jumps from one edge of the map to the other,
// once for each edge that it crosses.
function whole(ring) {
  let turn = 0;
  const unrolled = ring.map(([longitude, latitude], i) => {
    const step = i > 0 ? longitude - ring[i - 1][0] : 0;
    if (Math.abs(step) > 180) turn -= 360 * Math.sign(step);
    return [longitude + turn, latitude];
  });
  const crosses = [-360, 0, 360].filter((shift) => unrolled.some(([longitude]) => Math.abs(longitude + shift) < 180));
  return crosses.map((shift) => unrolled.map(([longitude, latitude]) => [Math.max(-181, Math.min(181, longitude + shift)), latitude]));
}

const extent = (ring, i) => Math.max(...ring.map((p) => p[i])) - Math.min(...ring.map((p) => p[i]));

// path writes an outline with steps in whole units.
function path(ring) {
  const whole = ring.map((p) => p.map(Math.round));
  const steps = whole.slice(1).map((p, i) => [p[0] - whole[i][0], p[1] - whole[i][1]]).filter(([x, y]) => x || y);
  return `M${whole[0]}l${steps.join(" ")}z`;
}

const topology = fetch();
const lines = borders(topology);
const land = {};
for (const country of topology.objects.countries.geometries) {
  const outline = rings(country, lines)
    .filter((ring) => Math.max(...ring.map((p) => p[1])) > -60) // without Antarctica
    .flatMap(whole)
    .map((ring) => ring.map(([longitude, latitude]) => project(longitude, latitude)))
    .filter((ring) => ring.length > 2 && (extent(ring, 0) > smallest || extent(ring, 1) > smallest))
    .map(path)
    .join("");
  if (outline) land[code(country)] = (land[code(country)] ?? "") + outline;
}

writeFileSync(process.argv[2], `// Made by land.mjs from Natural Earth (public domain), ${source}; not edited by hand.
// Outlines of the countries as SVG paths, ${width} units wide.
export const land = {
${Object.keys(land).sort().map((c) => `${c}: "${land[c]}",`).join("\n")}
};
`);
