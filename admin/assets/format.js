// Formatting of times, numbers and names.

const pad = (n) => String(n).padStart(2, "0");

// timeOfDay formats a local time as HH:MM:SS.
export function timeOfDay(at) {
  const t = new Date(at);
  return [t.getHours(), t.getMinutes(), t.getSeconds()].map(pad).join(":");
}

// timestamp formats a local time, with the date unless it is today.
export const timestamp = (at) => (new Date(at).toDateString() === new Date().toDateString() ? timeOfDay(at) : dateAndTime(at));

// localTimes converts the UTC times in a message.
export const localTimes = (text) => text.replace(/(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d(:[\d.]+)?)(?:Z| UTC)/g,
  (_, date, time, seconds) => timestamp(`${date}T${time}Z`).slice(0, seconds ? undefined : -3));

export const rfc3339 = (at) => new Date(at).toISOString().replace(/\.\d+/, "");

export const { timeZone } = new Intl.DateTimeFormat().resolvedOptions();

// dateAndTime formats a local time as YYYY-MM-DD HH:MM:SS.
export function dateAndTime(at) {
  const t = new Date(at);
  return `${t.getFullYear()}-${pad(t.getMonth() + 1)}-${pad(t.getDate())} ${timeOfDay(t)}`;
}

// duration formats seconds with at most two units.
export function duration(seconds) {
  const s = Math.max(0, Math.round(seconds));
  if (s < 60) return `${s} s`;
  if (s < 3600) return `${Math.floor(s / 60)} min${s % 60 && s < 600 ? ` ${s % 60} s` : ""}`;
  if (s < 86400) return `${Math.floor(s / 3600)} h${s % 3600 >= 60 ? ` ${Math.floor((s % 3600) / 60)} min` : ""}`;
  return `${Math.floor(s / 86400)} d`;
}

export const ago = (at) => duration((Date.now() - new Date(at)) / 1000) + " ago";
export const remaining = (at) => duration((new Date(at) - Date.now()) / 1000);

// number formats with up to two decimals, and a thin space between thousands.
export function number(n) {
  if (n === null || n === undefined || Number.isNaN(n)) return "–";
  if (n >= 100 || Number.isInteger(n)) return Math.round(n).toString().replace(/\B(?=(\d{3})+$)/g, "\u202f");
  if (n > 0 && n < 0.01) return String(Number(n.toPrecision(1))); // a few errors in a long interval
  return n.toFixed(n >= 10 ? 1 : 2).replace(/\.?0+$/, "");
}

export const percent = (share) => (share > 0 && share < 0.01 ? "<1%" : `${Math.round(100 * share)}%`);
export const precisePercent = (share) => (share > 0 && share < 0.0001 ? "<0.01%" : `${number(100 * share)}%`);
export const ms = (n) => (n === null || n === undefined ? "–" : `${number(n)} ms`);
export const count = (n, one, many = one + "s") => `${number(n)} ${n === 1 ? one : many}`;
export const listOf = (names) => new Intl.ListFormat("en").format(names);
export const capitalize = (text) => text.charAt(0).toUpperCase() + text.slice(1);
export const hostname = (fqdn) => fqdn.replace(/\.$/, "");

// caller formats the author of a change, as api.DescribeCaller does. Without a token, it came from the node's machine.
export function caller(by) {
  if (by === "file") return "an edit of the file";
  if (by.split(" ")[0] === "loopback") return "a local user";
  return by.replace(/^socket:0$/, "socket:root").replace(/^socket:/, "local user ");
}

// override describes the effect of overriding a property.
export function override(property, value) {
  if (property === "disableGateway") return value === "true" ? "disabled" : "enabled";
  if (property === "shed") return `${Math.round((100 * value) / 4096)}% of clients shifted away`;
  return [property, value].filter(Boolean).join(" ");
}

const countries = new Intl.DisplayNames(["en"], { type: "region" });

// country returns the name for a geographic code such as DE or US-WA.
export function country(code) {
  const [nation, state] = code.split("-");
  if (!/^[A-Z]{2}$/.test(nation)) return code;
  return countries.of(nation) + (state ? `, ${state}` : "");
}
