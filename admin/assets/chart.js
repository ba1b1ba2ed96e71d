// Line charts with axes. The pointer or the arrow keys select a point and show its values.

import { swatch } from "./components.js";
import { h, patch, svg } from "./dom.js";
import { number, timeOfDay } from "./format.js";

const maxTicks = 4; // on the x axis
const tickIntervals = [1, 2, 5, 10, 20, 30, 60, 120, 300, 600, 900, 1800, 3600, 7200, 21600, 86400]; // seconds

const selected = new Map(); // index of the selected point, by chart title

// timeAxis is an x axis of wall-clock times at regular steps.
export function timeAxis(start, stepSeconds, steps) {
  const first = new Date(start) / 1000;
  const label = (seconds) => timeOfDay(1000 * seconds);
  return {
    values: Array.from({ length: steps }, (_, i) => first + i * stepSeconds), label,
    tick: (seconds, interval) => label(seconds).slice(0, interval < 60 ? 8 : 5),
  };
}

// elapsedAxis is an x axis of seconds relative to an event.
export function elapsedAxis(values) {
  const label = (seconds) => `${seconds < 0 ? "−" : ""}${number(Math.abs(seconds))} s`;
  return { values, label, tick: label };
}

export const legend = (series) => h("p", { class: "legend" }, series.map((s) => h("span", null, swatch(s.colour), s.name)));

// chart plots series ({name, colour, values}) that have one value for each value of the
// axis x; null is a gap. format and unit write a value. mark is an x value to highlight.
export function chart(options) {
  const { title, x } = options;
  const last = x.values.length - 1;
  const select = (event, index) => {
    selected.set(title, index);
    patch(event.currentTarget, contents(options));
  };
  const onpointermove = (event) => {
    const box = event.currentTarget.getBoundingClientRect();
    const at = x.values[0] + ((event.clientX - box.left) / box.width) * (x.values[last] - x.values[0]);
    select(event, x.values.reduce((best, v, i) => (Math.abs(v - at) < Math.abs(x.values[best] - at) ? i : best), 0));
  };
  const onkeydown = (event) => {
    const index = selected.get(title) ?? last;
    const targets = { ArrowLeft: Math.max(0, index - 1), ArrowRight: Math.min(last, index + 1), Home: 0, End: last, Escape: undefined };
    if (!Object.hasOwn(targets, event.key)) return;
    event.preventDefault();
    select(event, targets[event.key]);
  };
  return h("figure", { class: "chart" }, h("figcaption", null, title),
    h("div", {
      class: "plot", tabindex: "0", role: "group", "aria-label": `${title} chart. Use the arrow keys to read its values.`,
      onkeydown, onpointermove, onpointerdown: onpointermove,
      onpointerleave: (event) => { if (event.pointerType !== "touch") select(event, undefined); },
      onfocus: (event) => select(event, selected.get(title) ?? last), onblur: (event) => select(event, undefined),
    }, contents(options)));
}

// contents draws in percentages of the plot area, so that text keeps its size at any width.
function contents({ title, x, series, format, unit = "", mark }) {
  const top = axisMaximum(Math.max(0, ...series.map((s) => Math.max(...s.values))));
  const [from, to] = [x.values[0], x.values.at(-1)];
  const left = (v) => ((100 * (v - from)) / (to - from)).toFixed(2);
  const down = (v) => (100 - (100 * v) / top).toFixed(2);
  const vertical = (kind, v) => svg("line", { class: kind, x1: `${left(v)}%`, x2: `${left(v)}%`, y1: 0, y2: "100%" });
  const interval = tickIntervals.find((i) => (to - from) / i <= maxTicks) ?? to - from;
  const index = selected.get(title);
  const at = x.values[index];
  const value = (v) => (v === null ? "no data" : format(v) + unit);
  return [
    svg("svg", { "aria-hidden": "true" },
      [0, top / 2, top].map((v) => [
        svg("line", { class: v ? "grid" : "axis", x1: 0, x2: "100%", y1: `${down(v)}%`, y2: `${down(v)}%` }),
        svg("text", { class: "y-tick", x: -6, y: `${down(v)}%` }, value(v)),
      ]),
      multiples(interval, from, to).map((v) => [vertical("grid", v), svg("text", { class: "x-tick", x: `${left(v)}%`, y: "100%", dy: 15 }, x.tick(v, interval))]),
      mark > from && mark < to && vertical("mark", mark),
      svg("svg", { viewBox: "0 0 100 100", preserveAspectRatio: "none" },
        series.map((s) => svg("path", { class: `line c${s.colour}`, d: linePath(s.values, (i) => left(x.values[i]), down) }))),
      at !== undefined && [vertical("cursor", at), series.filter((s) => s.values[index] !== null)
        .map((s) => svg("circle", { class: `point c${s.colour}`, cx: `${left(at)}%`, cy: `${down(s.values[index])}%`, r: 3 }))]),
    h("div", { "aria-live": "polite" }, at !== undefined && h("div", { class: `tooltip ${left(at) > 50 ? "left" : "right"}` },
      h("div", { class: "quiet" }, x.label(at)),
      series.map((s) => h("div", { class: "reading" }, h("span", null, swatch(s.colour), s.name), " ", h("b", null, value(s.values[index])))))),
  ];
}

function multiples(interval, from, to) {
  const first = Math.ceil(from / interval);
  return Array.from({ length: Math.floor(to / interval) - first + 1 }, (_, i) => (first + i) * interval);
}

// linePath lifts the pen at each gap. A point between two gaps is drawn as a dot.
function linePath(values, x, y) {
  return values.map((v, i) => {
    if (v === null) return "";
    return i > 0 && values[i - 1] !== null ? `L${x(i)} ${y(v)}` : `M${x(i)} ${y(v)}h0`;
  }).join("") || "M0 0";
}

// axisMaximum rounds up to a number whose half is a round number too.
function axisMaximum(value) {
  if (!(value > 0)) return 1;
  const power = 10 ** Math.floor(Math.log10(value));
  return [1, 2, 4, 6, 8, 10].find((n) => n * power >= value * 0.999) * power;
}
