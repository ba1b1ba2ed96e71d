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
// ends in # is numeric. On narrow screens, each row becomes a card. A row is identified by
// the text of its first cell, unless keyed has given it a key.
export function table(caption, columns, rows, emptyText = "None.") {
  if (rows.length === 0) return h("p", { class: "quiet" }, emptyText);
  const names = columns.map((c) => c.replace("#", ""));
  const align = (i) => (columns[i].endsWith("#") ? "number" : null);
  const row = (cells) => {
    const header = h("th", { scope: "row" }, cells[0]);
    return h("tr", { key: cells.key ?? header.textContent }, header, cells.slice(1, columns.length).map((cell, i) =>
      h("td", { class: align(i + 1), "data-label": names[i + 1] }, h("div", null, cell))));
  };
  return h("div", { key: caption, class: "scroll", tabindex: "0", role: "group", "aria-label": caption },
    h("table", null,
      h("thead", null, h("tr", null, names.map((name, i) => h("th", { scope: "col", class: align(i) }, name)))),
      h("tbody", null, rows.map(row))));
}

// keyed gives a row of a table its identity.
export const keyed = (key, cells) => Object.assign(cells, { key });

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

const searches = new Map(); // text in the search field, by the name of an item

// searchFor returns the items whose text matches what the user has typed, and the search field.
export function searchFor(name, items, textOf) {
  const value = searches.get(name) ?? "";
  const oninput = (event) => {
    searches.set(name, event.target.value);
    pages.delete(`${name}s`);
    redraw();
  };
  const label = `Find a ${name}`;
  return [
    items.filter((item) => textOf(item).toLowerCase().includes(value.trim().toLowerCase())),
    (items.length > 1 || value) && h("input", { id: `find-${name}`, type: "search", placeholder: label, "aria-label": label, autocomplete: "off", value, oninput }),
  ];
}

// paged renders one page of a long list, with buttons for the others.
export function paged(name, items, size, render) {
  const last = Math.max(0, Math.ceil(items.length / size) - 1);
  const page = Math.min(pages.get(name) ?? 0, last);
  const shown = items.slice(page * size, (page + 1) * size);
  const turn = (label, to) => button(label, () => {
    pages.set(name, to);
    redraw();
  }, { key: `${label} ${name}`, class: "small", "aria-label": `${label} ${name}`, disabled: to < 0 || to > last });
  return [render(shown), last > 0 && h("p", { class: "row" }, turn("Previous", page - 1), turn("Next", page + 1),
    h("span", { class: "quiet small" }, `${number(page * size + 1)}–${number(page * size + shown.length)} of ${number(items.length)} ${name}`))];
}

// reportLinks opens a report, or downloads it in one of its formats. name is that of the file.
// After single sign-on it can only be downloaded, because a link cannot send the session.
export const reportLinks = (urlOf, name = "report") => [
  signIn.token ? "Download " : [h("a", { href: urlOf("html"), target: "_blank", rel: "noopener" }, "View"), ", or download "],
  [["html", "HTML", "html"], ["markdown", "Markdown", "md"], ["json", "JSON", "json"]].map(([format, label, extension], i) => [
    i > 0 && ", ", downloadLink(urlOf(format), `meridian-${name}.${extension}`, label),
  ]),
];

function downloadLink(href, file, label) {
  const properties = { "aria-label": `Download the report as ${label}` };
  if (!signIn.token) return h("a", { href, download: file, ...properties }, label);
  const onclick = () => download(href, file).catch((err) => alert(`The report could not be downloaded: ${err.message}`));
  return button(label, onclick, { class: "small", ...properties });
}

// shortened shows the beginning of a long text, such as a reason, and the rest when the user expands it.
export function shortened(text) {
  const [limit, characters] = [100, [...text]];
  if (characters.length <= 1.2 * limit) return text;
  return [characters.slice(0, limit).join(""),
    h("details", { class: "shortened" }, h("summary", { "aria-label": "Full text" }), characters.slice(limit).join(""))];
}

// definition is one entry of a dl element.
export const definition = (name, ...value) => h("div", null, h("dt", null, name), h("dd", null, value));

export const swatch = (colour) => h("span", { class: `swatch c${colour}`, "aria-hidden": "true" });

// A command is either quoted, or extends to the next punctuation mark.
const command = /["`](meridian [a-z][^"`]*)["`]|(meridian [a-z](?:[^;,().]|\.(?=\S))*)/;

// withCommands formats the meridian commands in a message as code.
export const withCommands = (text) => text.split(command).map((part, i) => (i % 3 && part ? h("code", null, part.trim()) : part));

export const button = (label, onclick, properties) => h("button", { type: "button", onclick, ...properties }, label);
