/** A desk's settings: staff, time limits, workload weights and outgoing webhooks. */
/** @import { DeskSettings, DeskSignals, ReceiverNow, SignalKind, SignalNow, Staff } from "../../../client/npm/calls.js" */
/** @import { Here } from "./following.js" */
import { t } from "../common/language.js";
import { at, failureText, grid, make, say, sayForNow } from "../common/page.js";
import { KINDS } from "./about.js";
import { isNumber } from "../payments/paying.js";
import { momentHere } from "../common/times.js";

/** The most deliveries shown for each webhook receiver. */
const SIGNALS_SHOWN_MAX = 10;
/** @type {Record<SignalKind, string>} */
const SIGNALS = {
  "request.solved": t("Request solved"),
  "request.closed": t("Request closed"),
  "request.cancelled": t("Request closed by customer"),
  "request.reopened": t("Request reopened"),
};

export class Running {
  /** @param {Here} here @param {(user: string) => string} nameOf */
  constructor(here, nameOf) {
    this.here = here;
    this.nameOf = nameOf;
    /** The settings last written into the form. If they are unchanged, the form keeps the user's unsaved edits. */
    this.filled = "";
    /** @type {Staff[]} */
    this.staff = [];
    at("weights").append(...Object.entries(KINDS).map(([kind, text]) => make("div", {}, make("label", { for: `weighs-${kind}` }, text), make("input", { id: `weighs-${kind}`, name: kind, type: "number", min: 1, max: 10 }))));
    at("add-staff").addEventListener("click", () => this._add());
    at("settings").addEventListener("submit", (submit) => {
      submit.preventDefault();
      void this._save();
    });
    at("add-receiver").addEventListener("click", () => at("receivers").append(this._receiverItem()));
    at("receivers-form").addEventListener("submit", (submit) => {
      submit.preventDefault();
      void this._saveReceivers();
    });
  }

  /** @param {DeskSettings} settings */
  take(settings) {
    const text = JSON.stringify(settings);
    if (this.filled === text) {
      return;
    }
    this.filled = text;
    at("called-desk").value = settings.name ?? "";
    at("answer-within").value = String(settings.answer_within_minutes);
    at("close-after").value = String(settings.close_after_hours);
    for (const input of at("weights").querySelectorAll("input")) {
      input.value = String(settings.weights?.[input.name] ?? 1);
    }
    this.staff = settings.staff.map((one) => ({ ...one }));
    this._drawStaff();
  }

  _drawStaff() {
    const items = this.staff.map((one) => {
      const name = this.nameOf(one.user);
      const role = make("select", { id: `role-${one.user}`, "aria-label": t("{name}: role", { name }) }, make("option", { value: "agent" }, t("agent")), make("option", { value: "lead" }, t("team lead")));
      role.value = one.role;
      role.addEventListener("change", () => (one.role = /** @type {Staff["role"]} */ (role.value)));
      const remove = () => {
        this.staff = this.staff.filter((other) => other !== one);
        this._drawStaff();
        at("new-staff").focus();
      };
      return make("li", { class: "row" }, make("label", { class: "who", for: role.id }, name), role, make("button", { type: "button", "aria-label": t("Remove {name} from the team", { name }), class: "quiet", click: remove }, "✕"));
    });
    at("staff").replaceChildren(...items);
  }

  _add() {
    const user = at("new-staff").value.trim().toLowerCase();
    if (!isNumber(user) || this.staff.some((one) => one.user === user)) {
      say(at("set-said"), "error", isNumber(user) ? t("This person is already on the list.") : t("Please enter a user ID, as shown on the person's wallet page."));
      at("new-staff").focus();
      return;
    }
    this.staff.push({ user, role: "agent" });
    at("new-staff").value = "";
    say(at("set-said"), "info", t("Save to add this agent."));
    this._drawStaff();
  }

  async _save() {
    const weights = Object.fromEntries([...at("weights").querySelectorAll("input")].map((input) => [input.name, Number(input.value)]));
    const settings = { name: at("called-desk").value.trim(), answer_within_minutes: Number(at("answer-within").value), close_after_hours: Number(at("close-after").value) };
    try {
      await grid.call("set_desk", { ...this.here, ...settings, staff: this.staff, weights });
      sayForNow(at("set-said"), "good", t("Saved."));
    } catch (error) {
      say(at("set-said"), "error", failureText(error));
    }
  }

  /** Loads the webhook receivers and their deliveries. */
  async read() {
    try {
      /** @type {DeskSignals} */
      const { receivers } = await grid.call("signals", this.here);
      at("receivers").replaceChildren(...receivers.map((receiver) => this._receiverItem(receiver)));
    } catch (error) {
      say(at("receivers-said"), "error", failureText(error));
    }
  }

  /** @param {ReceiverNow} [receiver] omitted for a new receiver */
  _receiverItem(receiver) {
    const field = (/** @type {string} */ label, /** @type {string} */ name, /** @type {string} */ value, /** @type {string} */ type) =>
      make("label", { class: "grow" }, label, make("input", { name, type, value, autocomplete: "off", spellcheck: "false" }));
    const item = make("li", { class: "stack receiver" });
    const remove = make("button", { type: "button", click: () => item.remove() }, t("Remove"));
    const signals = (receiver?.signals ?? []).slice(0, SIGNALS_SHOWN_MAX).map((signal) => this._signalItem(/** @type {ReceiverNow} */ (receiver), signal));
    item.append(
      make("div", { class: "row wrap" }, field(t("Name"), "name", receiver?.name ?? "", "text"), field(t("URL"), "url", receiver?.url ?? "", "url"), remove),
      signals.length > 0 ? make("ol", { class: "signals" }, ...signals) : make("p", { class: "hint" }, receiver ? t("No deliveries yet.") : ""),
    );
    return item;
  }

  /** @param {ReceiverNow} receiver @param {SignalNow} signal */
  _signalItem({ receiver }, { number, at: time, kind, stage, status, reason }) {
    const stages = { waiting: ["", t("pending")], taken: ["good", t("delivered")], given_up: ["bad", t("failed")] };
    const [badge, text] = stages[stage];
    const again = async () => {
      try {
        await grid.call("send_again", { ...this.here, receiver, number });
        await this.read();
      } catch (error) {
        say(at("receivers-said"), "error", failureText(error));
      }
    };
    const answer = status ? t("HTTP status {status}", { status: String(status) }) : "";
    // The raw network error, untranslated, for the administrator of the receiving system.
    const why = stage === "taken" ? "" : reason ? make("code", { lang: "en", translate: "no" }, reason) : answer;
    return make(
      "li",
      {},
      make("span", { class: `badge ${badge}` }, text),
      ` ${number} · ${SIGNALS[kind]} · ${momentHere(time, grid.serverNow())}${why ? " · " : ""}`,
      why,
      " ",
      stage === "given_up" ? make("button", { type: "button", click: () => void again() }, t("Resend")) : null,
    );
  }

  async _saveReceivers() {
    const receivers = [...at("receivers").children].map((item) => {
      const [name, url] = [...item.querySelectorAll("input")].map((input) => input.value.trim());
      return { name, url };
    });
    try {
      // Only managers may change receivers. This uses HTTP, which sends the role with each request.
      await grid.post("/v1/desk/receivers", { ...this.here, receivers: receivers.filter(({ name, url }) => name || url) });
      sayForNow(at("receivers-said"), "good", t("Saved."));
      await this.read();
    } catch (error) {
      say(at("receivers-said"), "error", failureText(error));
    }
  }
}
