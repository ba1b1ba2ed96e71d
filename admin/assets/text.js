// How values are written.

const two = (n) => String(n).padStart(2, "0");

// clock is the time of day; with the date if that is another one.
export function clock(at) {
  const t = new Date(at);
  const time = [t.getHours(), t.getMinutes(), t.getSeconds()].map(two).join(":");
  if (t.toDateString() === new Date().toDateString()) return time;
  return `${t.getFullYear()}-${two(t.getMonth() + 1)}-${two(t.getDate())} ${time}`;
}

// span is a duration in its two largest units at most.
export function span(seconds) {
  const s = Math.max(0, Math.round(seconds));
  if (s < 60) return `${s} s`;
  if (s < 3600) return `${Math.floor(s / 60)} min${s % 60 && s < 600 ? ` ${s % 60} s` : ""}`;
  if (s < 86400) return `${Math.floor(s / 3600)} h${s % 3600 >= 60 ? ` ${Math.floor((s % 3600) / 60)} min` : ""}`;
  return `${Math.floor(s / 86400)} d`;
}

export const ago = (at) => span((Date.now() - new Date(at)) / 1000) + " ago";
export const until = (at) => span((new Date(at) - Date.now()) / 1000);

// number has three significant digits, and a thin space between thousands.
export function number(n) {
  if (n === null || n === undefined || Number.isNaN(n)) return "–";
  if (n >= 100 || Number.isInteger(n)) return Math.round(n).toString().replace(/\B(?=(\d{3})+$)/g, "\u202f");
  return n.toFixed(n >= 10 ? 1 : 2).replace(/\.?0+$/, "");
}

export const percent = (share) => (share > 0 && share < 0.01 ? "< 1 %" : `${Math.round(100 * share)} %`);
export const ms = (n) => (n === null || n === undefined ? "–" : `${number(n)} ms`);
export const count = (n, one, many = one + "s") => `${number(n)} ${n === 1 ? one : many}`;

// who names a caller; one without a token came from the node's own machine.
export const who = (by) => (by.split(" ")[0] === "loopback" ? "somebody on the node's machine" : by);

// order is what an operator's value of a setting does.
export function order(property, value) {
  if (property === "disableGateway") return value === "true" ? "taken out of service" : "kept in service";
  if (property === "shed") return `${Math.round((100 * value) / 4096)} % of the clients sent elsewhere`;
  return [property, value].filter(Boolean).join(" ");
}

const countries = new Intl.DisplayNames(["en"], { type: "region" });

// country is the name of a geographic code such as DE or US-WA.
export function country(code) {
  const [nation, state] = code.split("-");
  if (!/^[A-Z]{2}$/.test(nation)) return code;
  return countries.of(nation) + (state ? `, ${state}` : "");
}
