// The dashboard: shows one of its views, and keeps it fresh while somebody looks.

import { Fault, get, ifThere, line } from "./api.js";
import { h, patch } from "./dom.js";
import { follow, pause } from "./events.js";
import { ago, clock } from "./text.js";
import * as backends from "./backends.js";
import * as drills from "./drills.js";
import * as now from "./now.js";
import * as why from "./why.js";

const views = { now, why, backends, drills };
const every = 3000; // ms between two looks if nothing happens
const late = 5000; // ms after which what is shown is called old

const main = document.querySelector("main");
const notice = document.getElementById("notice");
const page = {
  can: document.body.dataset.switch === "true", // the caller may give orders
  status: null,
  nodes: [],
  seen: null, // when the node returned what is shown
  old: false, // it may not be true any more
  refresh,
};

const chosen = () => (location.hash.slice(1).split("?")[0] in views ? location.hash.slice(1).split("?")[0] : "now");

let name; // of the view that is shown
let shown; // its data
let fault = null; // the error that the node answered to the last look
let awake = Date.now(); // since when somebody looks
let running = false;
let again = false;

// refresh reads what the view needs and shows it. Calls in the meantime make one
// more.
async function refresh() {
  if (running) { again = true; return; }
  running = true;
  const asked = chosen();
  try {
    const [status, nodes, data] = await Promise.all([get("/v1/status"), ifThere(get("/v1/nodes")), views[asked].load(page)]);
    Object.assign(page, { status, nodes: nodes?.nodes ?? [], seen: Date.now(), old: false });
    fault = null;
    if (asked === chosen()) show(asked, data);
  } catch (err) {
    if (!(err instanceof Fault)) throw err;
    fault = err.status ? err.message : null;
  } finally {
    running = false;
    doubt();
  }
  if (again) { again = false; setTimeout(refresh, 200); }
}

function show(asked, data) {
  if (name !== asked) main.replaceChildren();
  name = asked;
  shown = data;
  patch(main, h("h1", { tabindex: "-1" }, views[asked].title), views[asked].render(data, page));
  const problems = page.status.problems.filter((p) => p.severity !== "info").length;
  const first = page.old ? "No answer · " : problems ? `(${problems}) ` : "";
  document.title = `${first}${views[asked].title} · ${page.status.node} · Meridian`;
  for (const link of document.querySelectorAll("nav a")) {
    if (link.hash === "#" + asked) link.setAttribute("aria-current", "page");
    else link.removeAttribute("aria-current");
  }
}

// doubt says where what is shown may not be true any more: the session is over,
// the node does not answer, or it is cut off from the others.
function doubt() {
  const old = line.ended || line.lost !== null || Date.now() - Math.max(page.seen, awake) > late;
  document.body.classList.toggle("old", old);
  if (old !== page.old) {
    page.old = old;
    if (name) show(name, shown);
  }
  const alone = page.status?.problems.find((p) => p.code === "isolated");
  patch(notice,
    line.ended && h("p", { class: "bad" }, "The session has ended. ", h("a", { href: "/" }, "Log in again"), "."),
    old && !line.ended && h("p", { class: "bad" }, `${page.status?.node ?? "The node"} does not answer${line.lost ?? fault ? `: ${line.lost ?? fault}` : ""}. `,
      page.seen && `What is below is from ${clock(page.seen)}, ${ago(page.seen)}. `, others()),
    !old && alone && h("p", { class: "bad" }, `${page.status.node} is cut off from most locations${alone.since ? ` since ${clock(alone.since)}` : ""}: what it says of other nodes is old. `, others()));
}

const hostOf = (address) => address?.replace(/:\d+$/, "");

// others names nodes that can be asked instead, one for each location. Where this
// page came from the address that its node has for the others, theirs are there too.
function others() {
  const here = page.nodes.find((n) => n.here);
  const alike = hostOf(here?.gossip) === location.hostname;
  const alive = page.nodes.filter((n) => !n.here && n.member === "alive" && n.gossip && n.location !== here?.location);
  const first = alive.filter((n, i) => alive.findIndex((o) => o.location === n.location) === i).slice(0, 5);
  return first.length > 0 && ["Ask another node: ", first.map((n, i) => [i > 0 && ", ", alike
    ? h("a", { href: `${location.protocol}//${hostOf(n.gossip)}:${location.port}/${location.hash}` }, n.name)
    : `${n.name} (${hostOf(n.gossip)})`]), "."];
}

function wake() {
  if (document.hidden) {
    pause();
  } else {
    awake = Date.now();
    refresh();
    follow(refresh);
  }
}

line.changed = doubt;
document.addEventListener("visibilitychange", wake);
addEventListener("hashchange", async () => {
  await refresh();
  main.querySelector("h1")?.focus({ preventScroll: true });
});
setInterval(() => { if (!document.hidden && !line.ended) refresh(); }, every);
setInterval(() => { if (!document.hidden) doubt(); }, 1000);
wake();
