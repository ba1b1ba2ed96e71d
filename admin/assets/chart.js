// Line charts with axes. The pointer or the arrow keys select a point and show its values.
// Page Up and Page Down move between the marks of events, so that these can be read without a pointer.

import { badge, swatch } from "./components.js";
import { h, patch, svg } from "./dom.js";
import { count, dateAndTime, number, timeOfDay, timestamp } from "./format.js";
import { readable } from "./message.js";

const maxTicks = 4; // on the x axis
const day = 86400; // seconds
const tickIntervals = [1, 2, 5, 10, 20, 30, 60, 120, 300, 600, 900, 1800, 3600, 7200, 21600, day / 2, day, 2 * day, 5 * day, 10 * day];
const markColumns = 50; // events of one kind that share a column get a single mark
const markHeight = 9; // px
const maxListed = 3; // events in a tooltip
const markSymbols = { bad: "■", good: "●", warn: "▲", plain: "•" }; // as in badges

const selected = new Map(); // index of the selected point, by chart id
const dragStarts = new Map(); // index of the point at which the mouse was pressed, by chart id

// timeAxis is an x axis of wall-clock intervals. Each point is in the middle of its interval.
export function timeAxis(start, step, steps) {
  const from = new Date(start) / 1000;
  const to = from + step * steps;
  return {
    from, to, step, values: Array.from({ length: steps }, (_, i) => from + (i + 0.5) * step),
    origin: 60 * new Date(start).getTimezoneOffset(), // aligns ticks with local midnight
    label: (seconds) => `${timestamp(1000 * (seconds - step / 2))} to ${timeOfDay(1000 * (seconds + step / 2))}`,
    tick: (seconds, interval) => (interval >= day
      ? dateAndTime(1000 * (seconds + day / 2)).slice(5, 10) // noon has the right date even after a change of daylight saving time
      : timeOfDay(1000 * seconds).slice(0, interval < 60 ? 8 : 5)),
  };
}

// elapsedAxis is an x axis of seconds relative to an event.
export function elapsedAxis(values) {
  const label = (seconds) => `${seconds < 0 ? "−" : ""}${number(Math.abs(seconds))} s`;
  return { from: values[0], to: values.at(-1), origin: 0, values, label, tick: label };
}

export const legend = (series) => h("p", { class: "legend" }, series.map((s) => h("span", null, swatch(s.colour), s.name)));

// chart plots series ({name, colour, values}) that have one value for each value of the
// axis x; null is a gap. format and unit write a value. mark is an x value to highlight.
// id distinguishes charts that have the same title.
//
// A chart with a time axis has more options. gaps is the set of indexes without data. events
// has a list of {at, kind, label, text}, and the kinds in the order of their rows of marks.
// onZoom receives the x values between which the mouse was dragged.
export function chart(options) {
  const { title, id = title, x, events, onZoom } = options;
  const last = x.values.length - 1;
  const marks = groupEvents(x, events?.list ?? []);
  const select = (event, index) => {
    selected.set(id, index);
    if (index === undefined) dragStarts.delete(id);
    patch(event.currentTarget, contents(options, marks));
  };
  const onpointermove = (event) => {
    const box = event.currentTarget.getBoundingClientRect();
    const at = x.from + ((event.clientX - box.left) / box.width) * (x.to - x.from);
    select(event, x.values.reduce((best, v, i) => (Math.abs(v - at) < Math.abs(x.values[best] - at) ? i : best), 0));
  };
  const onpointerdown = (event) => {
    onpointermove(event);
    if (!onZoom || event.pointerType !== "mouse" || event.button !== 0) return;
    dragStarts.set(id, selected.get(id));
    event.currentTarget.setPointerCapture(event.pointerId);
  };
  const onpointerup = (event) => {
    const range = draggedRange(id, x);
    dragStarts.delete(id);
    if (!range) return;
    select(event, undefined);
    onZoom(...range);
  };
  const onkeydown = (event) => {
    const index = Math.min(last, selected.get(id) ?? last);
    const targets = {
      ArrowLeft: Math.max(0, index - 1), ArrowRight: Math.min(last, index + 1), Home: 0, End: last, Escape: undefined,
      ...(events && { PageUp: marks.findLast((m) => m.index < index)?.index ?? index, PageDown: marks.find((m) => m.index > index)?.index ?? index }),
    };
    if (!Object.hasOwn(targets, event.key)) return;
    event.preventDefault();
    select(event, targets[event.key]);
  };
  return h("figure", { key: id, class: "chart" }, h("figcaption", null, title),
    h("div", {
      class: events ? "plot with-events" : "plot", tabindex: "0", role: "group",
      "aria-label": `${title} chart. Use the arrow keys to read its values${events ? ", and Page Up and Page Down to move between events" : ""}.`,
      onkeydown, onpointermove, onpointerdown, onpointerup,
      onpointerleave: (event) => { if (event.pointerType !== "touch") select(event, undefined); },
      onfocus: (event) => select(event, selected.get(id) ?? last), onblur: (event) => select(event, undefined),
    }, contents(options, marks)));
}

function draggedRange(id, x) {
  const ends = [dragStarts.get(id), selected.get(id)].map((i) => x.values[i]);
  return Math.abs(ends[0] - ends[1]) > 0 && [Math.min(...ends) - x.step / 2, Math.max(...ends) + x.step / 2];
}

const columnOf = (x, index) => Math.floor((markColumns * index) / x.values.length);

// groupEvents divides a sorted list into columns, so that the number of marks is limited.
// The index of a column is the point of its first event.
function groupEvents(x, list) {
  const marks = [];
  for (const event of list.filter((e) => e.at >= x.from && e.at < x.to)) {
    const index = Math.floor((event.at - x.from) / x.step);
    if (marks.at(-1)?.column !== columnOf(x, index)) marks.push({ column: columnOf(x, index), index, events: [] });
    marks.at(-1).events.push(event);
  }
  return marks;
}

const firstOfEachKind = (list, kinds) => kinds.flatMap((kind) => list.find((e) => e.kind === kind) ?? []);

function eventList(list, kinds) {
  const shown = [...new Set([...firstOfEachKind(list, kinds), ...list])].slice(0, maxListed).sort((a, b) => a.at - b.at);
  return [
    shown.map((e) => h("div", { class: "event" }, badge(e.kind, e.label), ` ${timestamp(1000 * e.at)} ${readable(e.text)}`)),
    list.length > shown.length && h("div", { class: "quiet" }, `and ${count(list.length - shown.length, "more event")}`),
  ];
}

// gapRanges returns the start and the end of each run of intervals without data.
function gapRanges(x, gaps = new Set()) {
  const ends = [...gaps].filter((i) => !gaps.has(i + 1));
  return [...gaps].filter((i) => !gaps.has(i - 1)).map((first, n) => [first, ends[n] + 1].map((i) => x.from + i * x.step));
}

// contents draws in percentages of the plot area, so that text keeps its size at any width.
function contents({ title, id = title, x, series, format, unit = "", mark, gaps, events }, marks) {
  const top = axisMaximum(Math.max(0, ...series.map((s) => Math.max(...s.values))));
  const { from, to } = x;
  const left = (v) => ((100 * (v - from)) / (to - from)).toFixed(2);
  const down = (v) => (100 - (100 * v) / top).toFixed(2);
  const vertical = (kind, v) => svg("line", { class: kind, x1: `${left(v)}%`, x2: `${left(v)}%`, y1: 0, y2: "100%" });
  const band = (kind, [start, end]) => svg("rect", { class: kind, x: `${left(start)}%`, width: `${left(end) - left(start)}%`, height: "100%" });
  const interval = tickIntervals.find((i) => (to - from) / i <= maxTicks) ?? to - from;
  const index = selected.get(id);
  const at = x.values[index];
  const nearby = marks.find((m) => m.column === columnOf(x, index));
  const dragged = draggedRange(id, x);
  const value = (v) => (v === null ? "no data" : format(v) + unit);
  return [
    svg("svg", { "aria-hidden": "true" },
      gapRanges(x, gaps).map((range) => band("gap", range)),
      [0, top / 2, top].map((v) => [
        svg("line", { class: v ? "grid" : "axis", x1: 0, x2: "100%", y1: `${down(v)}%`, y2: `${down(v)}%` }),
        svg("text", { class: "y-tick", x: -6, y: `${down(v)}%` }, value(v)),
      ]),
      ticks(x, interval).map((v) => [vertical("grid", v), svg("text", { class: "x-tick", x: `${left(v)}%`, y: "100%", dy: 15 }, x.tick(v, interval))]),
      mark > from && mark < to && vertical("mark", mark),
      marks.flatMap((m) => firstOfEachKind(m.events, events.kinds)).map((e) => svg("g", { class: `event-mark ${e.kind}` },
        e.kind !== "plain" && marks.length <= markColumns / 3 && vertical(null, e.at),
        svg("text", { x: `${left(e.at)}%`, y: -3 - markHeight * events.kinds.indexOf(e.kind) }, markSymbols[e.kind]))),
      svg("svg", { viewBox: "0 0 100 100", preserveAspectRatio: "none" },
        series.map((s) => svg("path", { class: `line c${s.colour}`, d: linePath(s.values, (i) => left(x.values[i]), down) }))),
      dragged && band("dragged", dragged),
      at !== undefined && [vertical("cursor", at), series.filter((s) => s.values[index] !== null)
        .map((s) => svg("circle", { class: `point c${s.colour}`, cx: `${left(at)}%`, cy: `${down(s.values[index])}%`, r: 3 }))]),
    h("div", { "aria-live": "polite" }, at !== undefined && !dragged && h("div", { class: `tooltip ${left(at) > 50 ? "left" : "right"}` },
      h("div", { class: "quiet" }, x.label(at)),
      series.map((s) => h("div", { class: "reading" }, h("span", null, swatch(s.colour), s.name), " ", h("b", null, value(s.values[index])))),
      nearby && eventList(nearby.events, events.kinds))),
  ];
}

function ticks({ from, to, origin }, interval) {
  const first = Math.ceil((from - origin) / interval);
  return Array.from({ length: Math.floor((to - origin) / interval) - first + 1 }, (_, i) => origin + (first + i) * interval);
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
