// Fields of the confirmation dialog. Each sets the key of the request body that it is named after.

import { h } from "./dom.js";

export const field = (label, properties, tag = "input", ...children) => h("p", null,
  h("label", { for: `field-${properties.name}` }, label),
  h(tag, { id: `field-${properties.name}`, autocomplete: "off", ...properties }, children));

// select offers [value, text] pairs.
export const select = (label, name, options) => field(label, { name }, "select", options.map(([value, text]) => h("option", { value }, text)));

export const checkbox = (label, name) => h("p", null, h("label", null, h("input", { type: "checkbox", id: `field-${name}`, name }), " ", label));

// duration is required if it has an initial value.
export const duration = (value, label = value ? "Duration" : "Duration (leave empty for no end)") =>
  field(label, { name: "for", value, required: Boolean(value), placeholder: "such as 10m or 2h" });

export const share = (label = "Share of clients") => field(`${label} (leave empty for all)`, { name: "share", placeholder: "such as 20%" });

// withFields adds the controls that have a value to a body. data-in names the object that holds one.
export function withFields(body, controls) {
  const result = { ...body };
  for (const { name, type, value, checked, dataset } of controls) {
    const typed = { checkbox: checked, number: value && Number(value) }[type] ?? value.trim();
    if (typed === "" || typed === false) continue;
    Object.assign(result, dataset.in ? { [dataset.in]: { ...result[dataset.in], [name]: typed } } : { [name]: typed });
  }
  return result;
}
