// The confirmation dialog. It shows the dry run of a request, and then sends that request
// with the state of the dry run, so that the node refuses it if anything has changed.

import { APIError, send } from "./api.js";
import { invalidate } from "./cache.js";
import { button, loading } from "./components.js";
import { focusKeeper, h, patch } from "./dom.js";
import { withFields } from "./fields.js";
import { sentence } from "./message.js";
import { dryRunResult, hasRemarks, isRisk, pollProgress, refusalsOf } from "./preview.js";
import { encode } from "./query.js";

const dialog = document.getElementById("confirm");
const typingPause = 250; // ms after the last key, until the preview is updated

// actionButton opens the dialog for the request given by method, path and body. The reason and
// the values of fields() are added to the body. noFindings is shown if the dry run has no findings,
// and canForce says that the body takes the key force. The title is the accessible name of the
// button. Buttons with the same key replace each other without losing the focus.
export function actionButton(label, change, properties = { class: "small" }) {
  const open = () => {
    dialog.onclose = focusKeeper();
    new Confirmation(change).show();
  };
  const name = change.title.includes(label) ? change.title : `${label}: ${change.title}`; // voice control needs the label
  return button(label, open, { key: change.key || change.title, "aria-label": name, ...properties });
}

class Confirmation {
  preview = h("div", { class: "preview", "aria-live": "polite" });
  outcome = h("div", { role: "status", "aria-live": "polite" });
  reason = h("input", { id: "reason", required: true, pattern: ".*\\S.*", maxlength: "1024", autocomplete: "off" });
  skipBoxes = h("div", { class: "confirmations" }); // for the safety checks that have refused the request
  riskBox = h("div", { class: "confirmations" });
  cancel = button("Cancel", () => dialog.close());
  shown = null; // the body and the result of the last dry run that succeeded
  pending = null; // resolves when the preview matches the form
  round = 0;

  constructor(change) {
    this.change = change;
    this.fields = (change.fields?.() ?? []).filter(Boolean);
    this.submit = h("button", { class: change.danger ? "danger" : "primary" }, change.submitLabel);
    const edited = () => this.followForm();
    this.form = h("form", { onsubmit: (event) => this.onSubmit(event), oninput: edited, onchange: edited },
      this.fields.length > 0 && h("div", { class: "fields" }, this.fields),
      this.preview, this.skipBoxes, this.riskBox,
      h("p", null, h("label", { for: "reason" }, "Reason"), this.reason),
      h("p", { class: "buttons" }, this.submit, this.cancel));
  }

  show() {
    const { title, text } = this.change;
    this.content = [h("h2", { id: "confirm-title" }, title), h("p", null, text), this.form, this.outcome];
    dialog.replaceChildren(...this.content);
    dialog.showModal();
    this.form.querySelector("input, select").focus({ preventScroll: true });
    this.refresh(0);
  }

  body() {
    const skipped = [...this.skipBoxes.querySelectorAll(":checked")].map((box) => box.value);
    const bypass = skipped.filter((name) => name !== "force");
    return {
      ...withFields(this.change.body, this.form.querySelectorAll(".fields [name]")),
      ...(bypass.length > 0 && { bypass }), ...(skipped.includes("force") && { force: true }),
    };
  }

  // request sends the change. A DELETE request has its reason in the query.
  request(body, query) {
    const { method, path } = this.change;
    if (method === "DELETE") return send(method, `${path}?${encode({ ...body, ...query })}`);
    return send(method, `${path}?${encode(query)}`, body);
  }

  dryRun = async (body, ifState) => (await this.request({ ...body, reason: "preview" }, { dryRun: true, ifState })).body;

  followForm() {
    if (JSON.stringify(this.body()) !== this.requested) this.refresh(typingPause);
  }

  refresh(delay) {
    this.requested = JSON.stringify(this.body());
    this.submit.disabled = false;
    patch(this.outcome);
    patch(this.preview, loading("Previewing the change…"));
    this.pending = this.loadPreview(++this.round, delay);
  }

  async loadPreview(round, delay) {
    await new Promise((resolve) => setTimeout(resolve, delay));
    if (round !== this.round) return;
    const body = JSON.parse(this.requested);
    try {
      const result = await this.dryRun(body);
      // Editing a field must not accept what someone else has changed meanwhile.
      if (this.shown?.result.state) await this.dryRun(this.shown.body, this.shown.result.state);
      if (round === this.round) this.showResult(body, result);
    } catch (err) {
      if (!(err instanceof APIError)) throw err;
      if (round === this.round) this.showRefusal(err);
    }
    if (round === this.round) this.pending = null;
  }

  showResult(body, result) {
    this.shown = { body, result };
    const refusals = refusalsOf(result);
    this.submit.disabled = refusals.length > 0;
    patch(this.preview, dryRunResult(result, this.change.noFindings));
    for (const { rule, text } of refusals) this.offerSkip(this.change.canForce && rule !== "minEnabledLocations" ? "force" : rule, text);
    const risks = result.findings?.filter(isRisk) ?? [];
    patch(this.riskBox, risks.length > 0 && h("label", { key: risks.map((f) => f.text).join() },
      h("input", { type: "checkbox", id: "accept-risk", required: true }), " Continue despite this warning"));
  }

  // showRefusal replaces the preview by an error. Only a new preview enables the request again.
  showRefusal(err) {
    const again = () => {
      this.shown = null;
      this.refresh(0);
      this.reason.focus({ preventScroll: true });
    };
    const hadFocus = !this.form.contains(document.activeElement) || document.activeElement === this.submit;
    const retry = button("Preview again", again);
    this.submit.disabled = true;
    patch(this.riskBox);
    this.preview.replaceChildren(h("p", { class: "bad", role: "alert" }, sentence(err.message)), h("p", null, retry));
    this.preview.scrollIntoView({ block: "nearest" });
    const check = err.status === 409 && /--bypass (\w+)/.exec(err.message)?.[1];
    if (check) this.offerSkip(check, err.message);
    if (hadFocus) retry.focus();
  }

  // offerSkip adds the equivalent of the command line's --bypass or --force. While it is
  // checked, the preview lacks the refusal, so the box repeats that.
  offerSkip(name, refusal) {
    const id = `skip-${name}`;
    const label = name === "force" ? "Skip the failed checks (--force)" : `Skip the safety check ${name} (--bypass ${name})`;
    if (!this.skipBoxes.querySelector(`#${id}`)) {
      this.skipBoxes.append(h("div", null, h("label", null, h("input", { type: "checkbox", id, value: name }), " ", label)));
    }
    const group = this.skipBoxes.querySelector(`#${id}`).closest("div");
    if (!group.textContent.includes(refusal)) group.append(h("p", { class: "skipped bad" }, "Skipped: ", refusal));
  }

  async onSubmit(event) {
    event.preventDefault();
    if (this.sending) return;
    this.sending = true;
    try {
      if (await this.isReviewed()) await this.send();
    } finally {
      this.sending = false;
    }
  }

  // isReviewed waits for a preview that is still loading. If that has anything to warn of, the
  // user has to read it and submit again.
  async isReviewed() {
    this.followForm();
    if (!this.pending) return true;
    while (this.pending) await this.pending;
    const isPlain = !this.submit.disabled && !hasRemarks(this.shown.result);
    if (!isPlain && !this.submit.disabled) patch(this.outcome, h("p", { class: "warn" }, "Nothing has been sent. Read the preview, and submit again."));
    return isPlain && dialog.open && this.form.isConnected;
  }

  async send() {
    this.lock(true);
    patch(this.outcome, loading("The request has been sent. Closing this dialog does not cancel it."));
    try {
      const response = await this.request({ ...this.shown.body, reason: this.reason.value.trim() }, { ifState: this.shown.result.state });
      this.lock(false);
      this.form.hidden = true;
      invalidate();
      await pollProgress(this.outcome, response.body, response.location, () => dialog.close());
    } catch (err) {
      if (!(err instanceof APIError)) throw err;
      this.showFailure(err);
    }
    invalidate();
  }

  lock(sent) {
    this.cancel.textContent = sent ? "Close" : "Cancel";
    if (sent) this.cancel.focus();
    for (const control of this.form.elements) control.disabled = sent && control !== this.cancel;
  }

  // showFailure opens the dialog again if the user has closed it, and may think that the change was made.
  showFailure(err) {
    const isUnknown = this.form.hidden || [0, 500, 504].includes(err.status);
    if (isUnknown) err.message += ". The outcome is unknown, so check it before you retry.";
    if (!dialog.open) {
      dialog.replaceChildren(...this.content);
      dialog.showModal();
    }
    if (!this.form.isConnected) alert(`${this.change.title}: ${err.message}`);
    this.form.hidden = false;
    this.lock(false);
    this.submit.focus();
    patch(this.outcome);
    this.showRefusal(err);
  }
}
