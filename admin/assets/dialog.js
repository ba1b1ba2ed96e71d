// The confirmation dialog. It previews a change, asks for a reason, submits the change,
// and shows which nodes have applied it.

import { APIError, get, optional, post, send } from "./api.js";
import { invalidate } from "./cache.js";
import { badge, button, collapsed, loading, note, table, withCommands } from "./components.js";
import { h, patch } from "./dom.js";
import { capitalize, count, ms, percent } from "./format.js";

const dialog = document.getElementById("confirm");
const maxProgressTime = 30000; // ms for which the progress of a change is polled
const expiries = [["", "Until re-enabled"], ["30m", "30 minutes"], ["2h", "2 hours"], ["24h", "24 hours"]];

const sleep = (time) => new Promise((resolve) => setTimeout(resolve, time));

// confirmChange opens the dialog for the request given by method, path and body. The
// reason and the values of fields are added to the body. If a dry run of the request has
// no forecast, scenario converts the body to a request for POST /v1/simulate. canExpire
// lets the user choose a duration.
export function confirmChange({ title, text, submitLabel, danger, method, path, body, scenario, canExpire, fields = [] }) {
  const preview = h("div", { class: "preview" }, loading("Previewing the change…"));
  const outcome = h("div", { role: "status", "aria-live": "polite" });
  const reason = h("input", { id: "reason", name: "reason", required: true, maxlength: "1024", autocomplete: "off" });
  const expiry = canExpire && h("select", { id: "expiry", name: "for" }, expiries.map(([value, name]) => h("option", { value }, name)));
  const requestBody = () => withFields(body, fields);
  const lastRegion = h("div");
  let previewed;
  const updatePreview = () => {
    previewed = showPreview(preview, { method, path, body: requestBody(), scenario })
      .then((change) => change && patch(lastRegion, lastRegionConfirmation(change)));
  };
  const submit = h("button", { class: danger ? "danger" : "primary" }, submitLabel);
  const form = h("form", {
    onsubmit: async (event) => {
      event.preventDefault();
      submit.disabled = true;
      await previewed; // it may add a confirmation
      if (!dialog.open || !form.isConnected || !form.reportValidity()) {
        submit.disabled = false;
        return;
      }
      try {
        const response = await send(method, path, { ...requestBody(), reason: reason.value.trim(), ...(expiry?.value && { for: expiry.value }) });
        form.hidden = preview.hidden = true;
        await pollProgress(outcome, response.body.change ?? response.body, response.location);
      } catch (err) {
        if (!(err instanceof APIError)) throw err;
        patch(outcome, h("p", { class: "bad" }, err.status ? withCommands(err.message) : `${capitalize(err.message)}. The outcome is unknown, so check it before you retry.`));
        submit.disabled = false;
      }
      invalidate();
    },
  },
  fields.length > 0 && h("div", { class: "fields", onchange: updatePreview }, fields.map((f) => h("p", null, h("label", { for: f.id }, f.dataset.label), f))),
  expiry && h("p", null, h("label", { for: "expiry" }, "Duration"), expiry),
  h("p", null, h("label", { for: "reason" }, "Reason"), reason),
  lastRegion,
  h("p", { class: "buttons" }, submit, button("Cancel", () => dialog.close())));
  dialog.replaceChildren(h("h2", { id: "confirm-title" }, title), text ? h("p", null, text) : "", preview, form, outcome);
  dialog.showModal();
  (fields[0] ?? reason).focus();
  updatePreview();
}

// withFields adds the fields that have a value to a body. data-in names the object that holds a field.
function withFields(body, fields) {
  const result = { ...body };
  for (const { name, type, value, dataset } of fields.filter((f) => f.value)) {
    const entry = { [name]: type === "number" ? Number(value) : value };
    Object.assign(result, dataset.in ? { [dataset.in]: { ...result[dataset.in], ...entry } } : entry);
  }
  return result;
}

// lastRegionConfirmation returns a required checkbox if a dry run would leave a service
// without a working endpoint.
function lastRegionConfirmation(change) {
  const warnings = (change.findings ?? []).filter((f) => f.rule === "lastWorkingRegion");
  return warnings.length > 0 && h("div", { role: "alert" },
    warnings.map((f) => h("p", { class: "bad" }, `${capitalize(f.text)}.`)),
    h("p", null, h("label", null, h("input", { type: "checkbox", id: "last-region", required: true }), " Disable it anyway")));
}

let latestPreview = 0;

// showPreview shows and returns the result of a dry run. It adds a forecast if one is available.
async function showPreview(container, { method, path, body, scenario }) {
  const id = ++latestPreview;
  const [simulated, dryRun] = await Promise.all([
    scenario && optional(post("/v1/simulate", scenario(body))).catch(() => null),
    send(method, path + "?dryRun=true", { ...body, reason: "preview" }).catch((error) => ({ error })),
  ]);
  if (id !== latestPreview) return; // the user has edited the form in the meantime
  const forecast = simulated ?? dryRun.body?.forecast;
  const checks = dryRun.error ? h("p", { class: "bad" }, withCommands(dryRun.error.message)) : dryRunResult(dryRun.body);
  patch(container, forecast && forecastDetails(forecast), forecast && !dryRun.error ? collapsed("Checks and DNS changes", checks) : checks);
  return dryRun.body;
}

function forecastDetails(forecast) {
  const affected = forecast.locations.filter((l) => l.before || l.after);
  return h("div", null,
    h("p", null, forecast.text),
    forecast.warnings.map((w) => h("p", null, badge("warn", "warning"), " ", w)),
    table("Forecast", ["Location", "Clients before#", "Clients after#", "Round trip after#", "Load after#"], affected.map((l) => [
      l.name, percent(l.before), percent(l.after), ms(l.latencyMs?.after),
      l.load?.after === undefined ? "–" : [`${Math.round(l.load.after)}% `, l.load.over && h("div", null, badge("bad", "overloaded"))],
    ])),
    affected.some((l) => l.load?.basis === "resources") &&
      note("For locations without a unitCapacity, load is based on CPU or connection usage, including the usage of an idle node."));
}

function dryRunResult(change) {
  const { answers } = change;
  const changed = answers?.profiles ?? [];
  return h("div", null,
    change.noop && h("p", null, "No change is needed."),
    change.held && h("p", null, badge("warn", "on hold"), " ", change.held),
    findings(change.findings ?? []),
    (change.notes ?? []).map((n) => h("p", null, withCommands(n))),
    answers && h("p", null, changed.length ? `DNS answers will change in ${count(changed.length, "profile")}:` : "No DNS answers will change."),
    changed.length > 0 && h("ul", { class: "plain" }, changed.slice(0, 5).map((p) =>
      h("li", null, `${p.name}: ${percent(p.groups / answers.groups)} of client groups`))),
    changed.length > 5 && note(`and ${changed.length - 5} more`));
}

// findings lists the results of the checks that run before a change.
export const findings = (list) => list.length > 0 && h("ul", { class: "plain" }, list.map((f) =>
  h("li", null, badge({ refusal: "bad", warning: "warn" }[f.severity] ?? "plain", f.severity), " ", withCommands(f.text))));

// pollProgress shows a change until every reachable node has applied it.
async function pollProgress(container, change, url) {
  const deadline = Date.now() + maxProgressTime;
  showProgress(container, change);
  while (change.id && !change.reached && Date.now() < deadline) {
    await sleep(200);
    change = await get(url ?? `/v1/changes/${encodeURIComponent(change.id)}?wait=reachable`);
    showProgress(container, change);
  }
}

function showProgress(container, change) {
  const total = change.applied.length + change.missing.length;
  patch(container,
    h("p", null, change.reached || change.noop ? badge("good", "done") : badge("busy", "in progress"),
      change.noop ? " No change was needed." : ` Applied on ${change.applied.length} of ${count(total, "node")}.`),
    change.held && h("p", null, badge("warn", "on hold"), " ", change.held),
    total > 0 && h("progress", { max: total, value: change.applied.length, "aria-label": "Nodes that have applied the change" }),
    h("ul", { class: "plain" },
      change.missing.map((m) => h("li", null, badge("busy", "pending"), ` ${m.name}: ${m.reason}`)),
      change.applied.map((a) => h("li", null, badge("good", "applied"), ` ${a.name} after ${ms(a.ms)}`))),
    (change.notes ?? []).map((n) => h("p", null, withCommands(n))),
    h("p", { class: "buttons" }, button("Close", () => dialog.close(), { class: "primary" })));
}
