// The dialog in which something is changed: it shows what will happen, asks for a
// reason, sends the order, and shows how far it has been applied.

import { Fault, ask, get, ifThere, send } from "./api.js";
import { button, small, state, table, withCommands } from "./parts.js";
import { h, patch } from "./dom.js";
import { count, ms, percent } from "./text.js";

const dialog = document.getElementById("order");
const pause = (time) => new Promise((done) => setTimeout(done, time));

// order opens the dialog. The call is method, path and body, to which the reason
// and the values of fields are added. scenario makes of the body what POST
// /v1/simulate shall look at beforehand, where a dry run has no forecast; leases
// offers a time after which the order ends by itself. done is called afterwards.
export function order({ title, text, verb, danger, method, path, body, scenario, leases, fields = [], done }) {
  const preview = h("div", { class: "preview" }, small("Looking what would happen…"));
  const outcome = h("div", { role: "status", "aria-live": "polite" });
  const reason = h("input", { id: "reason", name: "reason", required: true, maxlength: "1024", autocomplete: "off" });
  const lease = leases && h("select", { id: "lease", name: "for" },
    [["", "until somebody ends it"], ["30m", "30 minutes"], ["2h", "2 hours"], ["24h", "24 hours"]]
      .map(([value, name]) => h("option", { value }, name)));
  const wanted = () => ({ ...body, ...Object.fromEntries(fields.filter((f) => f.value).map((f) => [f.name, f.value])) });
  const look = () => foresee(preview, { method, path, body: wanted(), scenario });
  const submit = h("button", { class: danger ? "danger" : "primary" }, verb);
  const cancel = button("Cancel", () => dialog.close());
  const form = h("form", {
    onsubmit: async (event) => {
      event.preventDefault();
      submit.disabled = true;
      const order = { ...wanted(), reason: reason.value.trim(), ...(lease?.value && { for: lease.value }) };
      try {
        const { body: change, location } = await send(method, path, order);
        form.hidden = preview.hidden = true;
        await follow(outcome, change.change ?? change, location);
      } catch (err) {
        if (!(err instanceof Fault)) throw err;
        patch(outcome, h("p", { class: "bad" }, err.status ? withCommands(err.message) : `${err.message}; look before you repeat it`));
        submit.disabled = false;
      }
      done?.();
    },
  },
  fields.length > 0 && h("div", { onchange: look }, fields.map((f) => h("p", null, h("label", { for: f.id }, f.dataset.label), f))),
  lease && h("p", null, h("label", { for: "lease" }, "For how long"), lease),
  h("p", null, h("label", { for: "reason" }, "Reason"), reason),
  h("p", { class: "buttons" }, submit, cancel));
  dialog.replaceChildren(h("h2", { id: "order-title" }, title), text && h("p", null, text) || "", preview, form, outcome);
  dialog.showModal();
  (fields[0] ?? reason).focus();
  look();
}

let looks = 0;

// foresee shows what an order would do: what a dry run says, and the forecast that
// is in it or made of the scenario, if the node has one.
async function foresee(place, { method, path, body, scenario }) {
  const mine = ++looks;
  const [simulated, rehearsed] = await Promise.all([
    scenario && ifThere(ask("/v1/simulate", scenario(body))).catch(() => null),
    send(method, path + "?dryRun=true", { ...body, reason: "preview" }).catch((fault) => ({ fault })),
  ]);
  if (mine !== looks) return; // the order has changed since
  const expected = simulated ?? rehearsed.body?.forecast;
  const found = rehearsed.fault ? h("p", { class: "bad" }, withCommands(rehearsed.fault.message)) : rehearsal(rehearsed.body);
  patch(place, expected && forecast(expected),
    expected && !rehearsed.fault ? h("details", null, h("summary", null, "Checks and changed answers"), found) : found);
}

function forecast(f) {
  const moving = f.locations.filter((l) => l.before || l.after);
  return h("div", null,
    h("p", null, f.text),
    f.warnings.map((w) => h("p", null, state("warn", "warning"), " ", w)),
    table("Forecast", ["Location", "Clients now#", "Then#", "Round trip then#", "Load then#"], moving.map((l) => [
      l.name, percent(l.before), percent(l.after), ms(l.latencyMs?.after),
      l.load?.after === undefined ? "–" : [`${Math.round(l.load.after)} %`, l.load.over && state("bad", "too much")],
    ])),
    moving.some((l) => l.load?.basis === "resources") &&
      h("p", null, "Where the plan has no unitCapacity, load is the use of processors or connections, including what an idle node uses."));
}

// rehearsal is what a dry run found.
function rehearsal(change) {
  const answers = change.answers;
  const changed = answers?.profiles ?? [];
  return h("div", null,
    change.noop && h("p", null, "Nothing has to change."),
    change.held && h("p", null, state("warn", "held back"), " ", change.held),
    findings(change.findings ?? []),
    (change.notes ?? []).map((n) => h("p", null, withCommands(n))),
    answers && h("p", null, changed.length ? `Other answers in ${count(changed.length, "profile")}:` : "No answer changes."),
    changed.length > 0 && h("ul", { class: "plain" }, changed.slice(0, 5).map((p) =>
      h("li", null, `${p.name}: ${percent(p.groups / answers.groups)} of the client groups`))),
    changed.length > 5 && small(`and ${changed.length - 5} more`));
}

export const findings = (list) => list.length > 0 && h("ul", { class: "plain" }, list.map((f) =>
  h("li", null, state({ refusal: "bad", warning: "warn" }[f.severity] ?? "plain", f.severity), " ", withCommands(f.text))));

// follow shows a change until every node that can be reached has it, at most 30 s.
async function follow(place, change, location) {
  const end = Date.now() + 30000;
  show(place, change);
  while (change.id && !change.reached && Date.now() < end) {
    await pause(200);
    change = await get(location ?? `/v1/changes/${encodeURIComponent(change.id)}?wait=reachable`);
    show(place, change);
  }
}

function show(place, change) {
  const all = change.applied.length + change.missing.length;
  patch(place,
    h("p", null, state(change.reached || change.noop ? "good" : "busy", change.reached || change.noop ? "done" : "under way"),
      change.noop ? " Nothing had to change." : ` Applied at ${change.applied.length} of ${count(all, "node")}.`),
    change.held && h("p", null, state("warn", "held back"), " ", change.held),
    all > 0 && h("progress", { max: all, value: change.applied.length, "aria-label": "nodes that have the change" }),
    h("ul", { class: "plain" },
      change.missing.map((m) => h("li", null, state("busy", "missing"), ` ${m.name}: ${m.reason}`)),
      change.applied.map((a) => h("li", null, state("good", "applied"), ` ${a.name} after ${ms(a.ms)}`))),
    (change.notes ?? []).map((n) => h("p", null, withCommands(n))),
    h("p", { class: "buttons" }, button("Close", () => dialog.close(), { class: "primary" })));
}
