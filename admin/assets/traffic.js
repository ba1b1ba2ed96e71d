// Charts of the traffic of each location, with the events of the same period.

import { chart, legend, timeAxis } from "./chart.js";
import { notes } from "./components.js";
import { h } from "./dom.js";
import { number } from "./format.js";
import { withRemoved } from "./locations.js";
import { link } from "./query.js";
import { fixedRange } from "./range.js";
import { eventLegend, eventMarks, omittedEvents, readTimeline } from "./timeline.js";

// trafficCharts applies the filters of a History query. Dragging across a chart opens that view.
// That zooms in on the dragged range, which becomes part of the URL with the filters, so that the
// selection can be shared.
export function trafficCharts(traffic, { locations, dnsOnly }, query) {
  const shown = withRemoved(locations, traffic.locations.map((t) => t.id))
    .filter((l) => !query.location || l.id === query.location)
    .flatMap(({ id, name, colour }) => traffic.locations.filter((t) => t.id === id).map((t) => ({ ...t, name, colour })));
  const steps = shown[0]?.answers.length ?? 0;
  if (steps === 0) return [h("p", { class: "quiet" }, "No traffic has been recorded in this period."), notes(traffic.notes)];
  const timeline = readTimeline(query).data;
  const gaps = new Set(traffic.missing);
  const shared = {
    x: timeAxis(traffic.start, traffic.stepSeconds, steps), format: number, gaps, events: eventMarks(timeline, query.type),
    onZoom: (from, to) => { location.hash = link("history", { ...query, ...fixedRange(1000 * from, 1000 * to) }); },
  };
  const plot = (title, unit, valuesOf) => chart({
    ...shared, title, unit, series: shown.map((t) => ({ ...t, values: valuesOf(t).map((v, i) => (gaps.has(i) ? null : v)) })),
  });
  // Other name servers still count the answers for a location whose own nodes have no data.
  const perSecond = (key) => (t) => t[key].map((v, i) => (key !== "answers" && t.missing?.includes(i) ? null : v / traffic.stepSeconds));
  return [
    h("div", { class: "legends" }, legend(shown), gaps.size > 0 && h("p", { class: "legend" }, h("span", null, h("span", { class: "shade gap" }), "no data")), eventLegend()),
    h("div", { class: "charts" },
      plot("DNS answers", "/s", perSecond("answers")),
      !dnsOnly && [plot("Requests", "/s", perSecond("requests")), plot("Errors", "/s", perSecond("errors"))],
      !dnsOnly && !query.profile && plot("Latency (p95)", " ms", (t) => t.latencyMs)),
    omittedEvents(timeline, query),
    notes(traffic.notes),
  ];
}
