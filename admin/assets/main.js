// Entry point of the dashboard. It renders the selected view from the cache, and keeps the
// cache up to date while the page is visible. A view is a module with a title and a
// synchronous render(page) function.

import { connection, sessionHeaders, signIn } from "./api.js";
import { invalidate, onChange, prune, read } from "./cache.js";
import { loading } from "./components.js";
import { focusKeeper, h, patch } from "./dom.js";
import { subscribe, unsubscribe } from "./events.js";
import { ago, timestamp } from "./format.js";
import { readLocations } from "./locations.js";
import { summarize } from "./problems.js";
import * as overview from "./overview.js";

// The other views are loaded after the overview, so that it appears sooner on a slow connection.
const laterViews = ["service", "history", "profiles", "apis", "backends", "latency", "trace", "drills", "cluster", "audit"];
const views = { overview, ...Object.fromEntries(laterViews.map((name) => [name, { title: "Loading", render: () => loading() }])) };
const pollInterval = 3000; // ms
const staleAfter = 5000; // ms without a new status, after which the page is marked as stale

const main = document.querySelector("main");

let shownView; // name of the view that main contains
let visibleSince = Date.now();

function selectedView() {
  const name = location.hash.slice(1).split("?")[0];
  return Object.hasOwn(views, name) ? name : "overview";
}

// readPage returns the state that all views share. The node has all of it locally.
function readPage() {
  const status = read("/v1/status");
  const canChange = document.body.dataset.switch === "true";
  const limited = document.body.dataset.profiles !== ""; // the token is limited to profiles
  return {
    canChange, limited, canChangeAll: canChange && !limited,
    dnsOnly: status.data?.dnsOnly ?? false,
    status,
    nodes: limited ? [] : read("/v1/nodes").data?.nodes ?? [],
    locations: readLocations(),
    stale: connection.sessionEnded || connection.error !== null || Date.now() - Math.max(status.updated ?? 0, visibleSince) > staleAfter,
  };
}

function render() {
  const [name, page] = [selectedView(), readPage()];
  if (shownView !== name) main.replaceChildren();
  shownView = name;
  const keepFocus = focusKeeper();
  patch(main, h("h1", { tabindex: "-1" }, views[name].title), views[name].render(page));
  keepFocus();
  for (const link of document.querySelectorAll("nav a")) {
    link.ariaCurrent = link.hash === "#" + name ? "page" : null;
    link.hidden = page.dnsOnly && ["#apis", "#backends"].includes(link.hash);
  }
  const summary = summarize(page);
  patch(document.getElementById("summary"), summary && h("a", { href: "#overview", class: `state ${summary.kind}` }, summary.short));
  document.title = [summary?.kind !== "good" && summary?.short, views[name].title, page.status.data?.node, "Meridian"].filter(Boolean).join(" · ");
  document.body.classList.toggle("stale", page.stale);
  patch(document.getElementById("notice"), staleNotice(page));
  prune();
}

// staleNotice warns that the page may be out of date, because the session has ended, the
// node is not responding, or the node is isolated from the cluster.
// If the node is not responding, the page also turns grey (the class "stale"), and the notice gives the
// age of the data and suggests other nodes, as links where otherNodes can build them.
function staleNotice({ status, stale, nodes }) {
  const notice = (...content) => h("p", { class: "bad" }, content);
  if (connection.sessionEnded) return notice("Your session has ended. ", h("a", { href: `/login${location.hash}` }, "Log in again"), ".");
  const node = status.data ? `Node ${status.data.node}` : "The node";
  if (stale) {
    const cause = connection.error ?? status.error?.message;
    const fault = connection.error === null && status.error?.status > 0 ? "did not return its status" : "is not responding";
    return notice(`${node} ${fault}${cause ? ` (${cause})` : ""}. `,
      status.updated && `This page was last updated at ${timestamp(status.updated)}, ${ago(status.updated)}. `, otherNodes(nodes));
  }
  const isolated = status.data?.problems.find((p) => p.code === "isolated" && (p.nodes?.includes(status.data.node) ?? true));
  return isolated && notice(`${node} cannot reach most locations, so its information about other nodes may be out of date. `, otherNodes(nodes));
}

const hostOf = (address) => address?.replace(/:\d+$/, "");
const isLoopback = (host) => /^127\.[\d.]+$/.test(host);

// otherNodes suggests one node in each other location. If this page was loaded from the node's gossip
// address, or all nodes run on this machine, the other dashboards probably are at theirs, and are linked.
function otherNodes(nodes) {
  const self = nodes.find((n) => n.here);
  const linkable = hostOf(self?.gossip) === location.hostname || [hostOf(self?.gossip), location.hostname].every(isLoopback);
  const alive = nodes.filter((n) => !n.here && n.member === "alive" && n.gossip && n.location !== self?.location);
  const suggested = alive.filter((n, i) => alive.findIndex((o) => o.location === n.location) === i);
  return suggested.length > 0 && ["Try another node: ", suggested.map((n, i) => [i > 0 && ", ", linkable
    ? h("a", { key: n.id, href: `${location.protocol}//${hostOf(n.gossip)}:${location.port}/${location.hash}` }, n.name)
    : `${n.name} (${hostOf(n.gossip)})`]), "."];
}

// batched returns a function that schedules a call of action. Further calls within the
// delay are merged into that one.
function batched(action, delay) {
  let timer = null;
  return () => {
    if (timer !== null) return;
    timer = setTimeout(() => {
      timer = null;
      action();
    }, delay);
  };
}

const scheduleRender = batched(render, 30);
const focusContent = () => main.querySelector("h1").focus({ preventScroll: true });

function onVisibilityChange() {
  if (document.hidden) {
    unsubscribe();
    return;
  }
  visibleSince = Date.now();
  invalidate();
  subscribe(batched(invalidate, 200));
}

onChange(scheduleRender);
document.addEventListener("visibilitychange", onVisibilityChange);
addEventListener("resize", scheduleRender);
addEventListener("hashchange", () => {
  const previous = shownView;
  render();
  for (const form of main.querySelectorAll("form")) form.reset(); // to the values of the new URL
  if (shownView !== previous) {
    scrollTo(0, 0);
    focusContent();
  }
});
document.querySelector(".skip").addEventListener("click", (event) => {
  event.preventDefault(); // the fragment holds the view and its query
  focusContent();
});
// The stored session is ended even if this page uses an older one, or a login with a token.
document.querySelector("form[action='/logout']")?.addEventListener("formdata", ({ formData }) => {
  formData.set("session", localStorage.getItem("session") ?? signIn.token ?? "");
  localStorage.removeItem("session");
});
// A login in another tab replaces the session of this one, which then has to load its new role and secret.
const session = JSON.stringify(sessionHeaders());
const tabs = new BroadcastChannel("session");
tabs.onmessage = ({ data }) => { if (data !== session) location.reload(); };
tabs.postMessage(session);
setInterval(() => { if (!document.hidden && !connection.sessionEnded) invalidate(); }, pollInterval);
onVisibilityChange();
render();
for (const name of laterViews) {
  const failed = { title: "Error", render: () => h("p", { class: "bad", role: "alert" }, "This view could not be loaded. Reload the page.") };
  import(`./${name}.js`).catch(() => failed).then((view) => {
    views[name] = view;
    if (name === shownView) render();
  });
}
