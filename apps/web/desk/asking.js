/** The form for a new support request: a topic, chosen from the customer's tickets, orders, bids and payments, and the question. */
/** @import { About, Own, OwnRequest } from "../../../client/npm/calls.js" */
/** @import { OwnBid, OwnTicket, Page } from "../../../client/npm/spacegrid.js" */
/** @import { Outbox } from "./unsent.js" */
import { t } from "../common/language.js";
import { at, failureText, grid, make, say } from "../common/page.js";
import { aboutText, KINDS, nameOf } from "./about.js";
import { bytesOf, lengthText } from "./chat.js";
import { show as money } from "../common/money.js";
import { eventSeatName, learnRows } from "../payments/paying.js";
import { dayHere } from "../common/times.js";

/** Only this many of the newest topics of each kind are offered. */
const OFFERED_MAX = 30;
const SUBJECT_BYTES_MAX = 200;
/** Lists show no more of a subject than this. */
const SUBJECT_CHARS_MAX = 80;
/** The placeholder request ID under which the draft of a new question is stored. */
const NEW = "new";

/** @typedef {{about: About, text: Promise<string> | string}} Choice */

/** The first line of a question, truncated to fit a subject. @param {string} text */
export function subjectOf(text) {
  const line = text.trim().split("\n")[0].trim();
  const letters = Array.from(new Intl.Segmenter().segment(line.slice(0, 1_000)), ({ segment }) => segment);
  let subject = letters.slice(0, SUBJECT_CHARS_MAX).join("");
  while (bytesOf(subject) > SUBJECT_BYTES_MAX - 3) {
    letters.length = Math.min(letters.length, SUBJECT_CHARS_MAX) - 1;
    subject = letters.join("");
  }
  return subject === line ? subject : `${subject.trimEnd()}…`;
}

export class Asking {
  /** @param {Outbox} outbox @param {(request: OwnRequest) => void} onFiled */
  constructor(outbox, onFiled) {
    this.outbox = outbox;
    this.onFiled = onFiled;
    /** The topics, by option value. @type {Map<string, About>} */
    this.abouts = new Map();
    /** The topic given in the URL. @type {About | null} */
    this.wanted = null;
    at("question").addEventListener("input", () => this._typed());
    at("asking").addEventListener("submit", (submit) => {
      submit.preventDefault();
      void this._file();
    });
  }

  /** Opens the form. @param {About | null} about */
  begin(about) {
    this.wanted = about;
    at("question").value ||= this.outbox.draft(NEW);
    if (at("about-what").options.length === 0) {
      this._fill([]);
    }
    this._choose();
    at("question").focus();
  }

  /** Fills the topic select with the customer's tickets, orders, auctions and payments. @param {Own} own */
  async offer(own) {
    const lists = ["tickets", "bids"].map((what) => grid.get(`/v1/me/${what}?limit=${OFFERED_MAX}`).catch(() => ({ items: [] })));
    const [tickets, bids] = /** @type {[Page<OwnTicket>, Page<OwnBid>]} */ (await Promise.all(lists));
    const auctions = [...new Set(bids.items.map((bid) => bid.auction_id))];
    const day = (/** @type {string} */ time) => dayHere(time, grid.serverNow());
    /** @type {[string, Choice[]][]} */
    const groups = [
      [t("Tickets"), tickets.items.map(({ ticket_id: id, event_id, seat }) => ({ about: { kind: "ticket", id, event_id }, text: Promise.all([nameOf("events", event_id), learnRows(event_id)]).then(([name]) => `${name}: ${eventSeatName(event_id, seat)}`) }))],
      [t("Orders"), own.orders.map(({ order_id: id, event_id, total, ordered_at }) => ({ about: { kind: "order", id, event_id }, text: nameOf("events", event_id).then((name) => `${name}: ${money(total)}, ${day(ordered_at)}`) }))],
      [t("Auctions"), auctions.map((id) => ({ about: { kind: "auction", id }, text: nameOf("auctions", id) }))],
      [t("Payments"), [
        ...own.payments.map((payment) => ({ about: /** @type {About} */ ({ kind: "payment", id: payment.payment_id }), text: t("{money}, pending", { money: money(payment.money) }) })),
        ...own.wallets.flatMap(({ newest }) => newest).map((entry) => ({ about: /** @type {About} */ ({ kind: "payment", id: entry.movement_id }), text: `${money(entry.change)}, ${day(entry.at)}` })),
      ]],
    ];
    const named = groups.map(async ([name, choices]) => {
      const texts = await Promise.all(choices.slice(0, OFFERED_MAX).map(async ({ about, text }) => /** @type {[About, string]} */ ([about, await text])));
      return /** @type {[string, [About, string][]]} */ ([name, texts]);
    });
    this._fill(await Promise.all(named));
    this._choose();
  }

  /** @param {[name: string, choices: [About, string][]][]} groups */
  _fill(groups) {
    const option = (/** @type {[About, string]} */ [about, text]) => {
      this.abouts.set(about.id, about);
      return make("option", { value: about.id }, text);
    };
    const shown = groups.filter(([, choices]) => choices.length > 0).map(([label, choices]) => make("optgroup", { label }, ...choices.map(option)));
    const chosen = at("about-what").value;
    at("about-what").replaceChildren(make("option", { value: "" }, KINDS.other), ...shown);
    at("about-what").value = this.abouts.has(chosen) ? chosen : "";
  }

  /** Selects the topic given in the URL. Adds an option if it is not among the customer's own, such as an event. */
  _choose() {
    const about = this.wanted;
    if (!about) {
      return;
    }
    const select = at("about-what");
    if (![...select.options].some((option) => option.value === about.id)) {
      const option = make("option", { value: about.id }, KINDS[about.kind]);
      select.prepend(option);
      this.abouts.set(about.id, about);
      void aboutText(about).then((text) => (option.textContent = text));
    }
    select.value = about.id;
  }

  _typed() {
    const text = at("question").value;
    this.outbox.keepDraft(NEW, text);
    say(at("question-length"), "error", lengthText(text));
    at("file").disabled = lengthText(text) !== "";
  }

  async _file() {
    const text = at("question").value.trim();
    if (text === "") {
      say(at("asked"), "error", t("Please enter your question."));
      at("question").focus();
      return;
    }
    const about = this.abouts.get(at("about-what").value);
    const request = { subject: subjectOf(text), text, ...(about ? { about } : {}) };
    at("file").disabled = true;
    say(at("asked"), "info", "");
    try {
      const filed = await grid.call("file_request", request);
      this.wanted = null;
      at("question").value = "";
      at("about-what").value = "";
      this.outbox.keepDraft(NEW, "");
      this.onFiled(filed);
    } catch (error) {
      say(at("asked"), "error", failureText(error));
    }
    at("file").disabled = false;
  }
}
