// Components that several views share.

import { download, signIn } from "./api.js";
import { redraw } from "./cache.js";
import { h } from "./dom.js";
import { capitalize, localTimes, number } from "./format.js";

// badge shows a state as a label with a shape and a colour. Its kind is good, busy, warn,
// bad, off or plain.
export const badge = (kind, label) => h("span", { class: `state ${kind}` }, label);

// section is a titled part of a view. aside is shown next to the title.
export function section(title, content, aside) {
  const id = "s-" + title.toLowerCase().replace(/[^a-z0-9]+/g, "-");
  return h("section", { "aria-labelledby": id, id: id + "-section" },
    h("div", { class: "heading" }, h("h2", { id }, title), aside), content);
}

export const loading = (text = "Loading…") => h("p", { class: "loading quiet", role: "status" }, text);

// whenLoaded renders the data of a cache entry, or a placeholder if there is none yet.
// Outdated data is still shown if the last attempt to reload it failed.
export function whenLoaded({ data, error }, render) {
  if (data) return [render(data), error?.status > 0 && h("p", { class: "bad" }, `This data may be out of date: ${error.message}`)];
  if (error?.status === 403) return h("p", { class: "quiet" }, "Not available with this token.");
  if (error) return h("p", { class: "bad", role: "alert" }, `Error: ${error.message}`);
  return data === null ? h("p", { class: "quiet" }, "Not available on this node.") : loading();
}

// table renders rows of cells, with the first cell as the row header. A column whose name
// ends in # is numeric. On narrow screens, each row becomes a card.
export function table(caption, columns, rows, emptyText = "None.") {
  if (rows.length === 0) return h("p", { class: "quiet" }, emptyText);
  const names = columns.map((c) => c.replace("#", ""));
  const align = (i) => (columns[i].endsWith("#") ? "number" : null);
  return h("div", { class: "scroll", tabindex: "0", role: "group", "aria-label": caption },
    h("table", null,
      h("thead", null, h("tr", null, names.map((name, i) => h("th", { scope: "col", class: align(i) }, name)))),
      h("tbody", null, rows.map((cells) => h("tr", null, cells.slice(0, columns.length).map((cell, i) => i === 0
        ? h("th", { scope: "row" }, cell)
        : h("td", { class: align(i), "data-label": names[i] }, h("div", null, cell))))))));
}

// collapsed hides content until the user expands it.
export const collapsed = (summary, ...content) => h("details", null, h("summary", null, summary), content);

// truncated renders the first few items, and collapses the rest.
export function truncated(items, limit, render) {
  if (items.length <= limit + 1) return items.map(render);
  const [first, rest] = [items.slice(0, limit).map(render), items.slice(limit).map(render)];
  const summary = `${rest.length} more`;
  if (first[0].nodeName !== "LI") return [first, collapsed(summary, rest)];
  return [first, h("li", { class: "rest" }, collapsed(summary, h("ul", { class: "plain" }, rest)))];
}

export const note = (...content) => h("div", { class: "quiet small" }, ...content);

// notes lists the reasons why data may be incomplete.
export const notes = (texts = []) => truncated(texts, 3, (text) => note(badge("warn", "note"), " ", withCommands(capitalize(localTimes(text)))));

const pages = new Map(); // index of the current page, by the name of the items
addEventListener("hashchange", () => pages.clear());

export const resetPage = (name) => pages.delete(name);

// paged renders one page of a long list, with buttons for the others.
export function paged(name, items, size, render) {
  const last = Math.max(0, Math.ceil(items.length / size) - 1);
  const page = Math.min(pages.get(name) ?? 0, last);
  const shown = items.slice(page * size, (page + 1) * size);
  const turn = (label, to) => button(label, () => {
    pages.set(name, to);
    redraw();
  }, { class: "small", "aria-label": `${label} ${name}`, disabled: to < 0 || to > last });
  return [render(shown), last > 0 && h("p", { class: "row" }, turn("Previous", page - 1), turn("Next", page + 1),
    h("span", { class: "quiet small" }, `${number(page * size + 1)}–${number(page * size + shown.length)} of ${number(items.length)} ${name}`))];
}

// reportLinks links to a report in each format.
export const reportLinks = (urlOf) => [["html", "HTML"], ["markdown", "Markdown"], ["json", "JSON"]].map(([format, label], i) => [
  i > 0 && ", ", reportLink(urlOf(format), format, label),
]);

// After single sign-on, a report is downloaded, because a link cannot send the session.
function reportLink(href, format, label) {
  if (!signIn.token) return h("a", { href, target: "_blank", rel: "noopener" }, label);
  const onclick = () => download(href, `meridian-report.${format === "markdown" ? "md" : format}`)
    .catch((err) => alert(`The report could not be downloaded: ${err.message}`));
  return h("button", { type: "button", class: "small", "aria-label": `Download the report as ${label}`, onclick }, label);
}

// definition is one entry of a dl element.
export const definition = (name, ...value) => h("div", null, h("dt", null, name), h("dd", null, value));

export const swatch = (colour) => h("span", { class: `swatch c${colour}`, "aria-hidden": "true" });

// A command is either quoted, or extends to the next punctuation mark.
const command = /["`](meridian [a-z][^"`]*)["`]|(meridian [a-z](?:[^;,().]|\.(?=\S))*)/;

// withCommands formats the meridian commands in a message as code.
export const withCommands = (text) => text.split(command).map((part, i) => (i % 3 && part ? h("code", null, part.trim()) : part));

export const button = (label, onclick, properties) => h("button", { type: "button", onclick, ...properties }, label);
