/**
 * The chat view for customers and agents: sent messages, pending messages and the input field. The page chooses the conversation
 * and the available actions.
 */
/** @import { ChatSide } from "../../../client/npm/calls.js" */
/** @import { Said, Thread } from "./thread.js" */
/** @import { Outbox, Unsent } from "./unsent.js" */
import { locale, t } from "../common/language.js";
import { at, failureText, grid, make, say, show } from "../common/page.js";
import { dayHere, timeHere } from "../common/times.js";

/** The maximum message size, in UTF-8. */
const BYTES_MAX = 4_000;
/** Messages from one author less than this far apart are grouped under one name. */
const TOGETHER_MS = 5 * 60_000;
/** Whether the device probably has a physical keyboard. On a phone, autofocus would open a keyboard that covers the messages. */
const hasKeys = () => matchMedia("(hover: hover)").matches;
const ADDRESS = /(https?:\/\/[^\s<>"]*[^\s<>"'.,;:!?)\]])/;

/** The length in UTF-8 bytes, which is how the server measures it. @param {string} text */
export const bytesOf = (text) => new TextEncoder().encode(text).length;

/** The error message for a text that exceeds the size limit; empty if it fits. @param {string} text */
export function lengthText(text) {
  const share = bytesOf(text.trim()) / BYTES_MAX;
  if (share <= 1) {
    return "";
  }
  if (share >= 2) {
    return t("This message is {count} times the maximum length. Please send it in parts.", { count: Math.floor(share) });
  }
  const percent = (Math.ceil((share - 1) * 100) / 100).toLocaleString(locale, { style: "percent" });
  return t("This message is {percent} over the maximum length. Please send it in parts.", { percent });
}

/** Renders plain text, with its URLs as links. @param {string} text */
export function written(text) {
  // Splitting on a capture group puts the URLs at the odd indexes.
  const parts = text.split(ADDRESS).map((part, index) => (index % 2 === 0 ? part : make("a", { href: part, target: "_blank", rel: "noopener noreferrer" }, part)));
  return make("p", { dir: "auto" }, ...parts);
}

export class Chat {
  /**
   * @param {object} options
   * @param {ChatSide} options.side the visitor's side of the conversation
   * @param {Outbox} options.outbox
   * @param {(message: Said) => string} options.nameOf
   * @param {{answer: HTMLInputElement, note: HTMLInputElement}} [options.sides] for agents, the choice between a reply and an internal note
   */
  constructor({ side, outbox, nameOf, sides }) {
    this.side = side;
    this.outbox = outbox;
    this.nameOf = nameOf;
    this.sides = sides;
    /** @type {Thread | null} */
    this.thread = null;
    /** The messages currently rendered. @type {Said[]} */
    this.drawn = [];
    at("writing").addEventListener("submit", (submit) => {
      submit.preventDefault();
      this._send();
    });
    [at("message"), sides?.answer, sides?.note].forEach((field) => field?.addEventListener("input", () => this._typed()));
    at("message").addEventListener("keydown", (event) => {
      // On a phone, Enter inserts a line break and only the button sends.
      if (event.key === "Enter" && !event.shiftKey && !event.isComposing && hasKeys()) {
        event.preventDefault();
        at("writing").requestSubmit();
      }
    });
    at("earlier").addEventListener("click", async () => {
      const { thread } = this;
      try {
        await thread?.older();
        this.draw();
      } catch (error) {
        say(at("chat-said"), "error", failureText(error));
      }
    });
  }

  /** Shows another conversation, or none. @param {Thread | null} thread */
  open(thread) {
    if (this.thread === thread) {
      return;
    }
    this.thread = thread;
    this.drawn = [];
    at("messages").replaceChildren();
    say(at("chat-said"), "info", "");
    this._recall();
    this.draw();
    at("log").scrollTop = 0;
  }

  /** Focuses the input field, except on touch devices. */
  focus() {
    if (this.thread && hasKeys()) {
      at("message").focus();
    }
  }

  /** Renders the thread's new messages. Existing elements are kept, because the user may be selecting their text. */
  draw() {
    const { thread } = this;
    if (!thread) {
      return;
    }
    const { messages } = thread;
    const [first, last] = [this.drawn[0]?.number ?? Infinity, this.drawn.at(-1)?.number ?? 0];
    const isOther = messages.length === 0 || (this.drawn.length > 0 && messages[0].number > first);
    if (isOther) {
      at("messages").replaceChildren(...messages.map((message, index) => this._item(message, messages[index - 1])));
    } else {
      const before = messages.filter(({ number }) => number < first);
      const isFirst = this.drawn.length === 0;
      if (!isFirst && before.length > 0) {
        // The previously first message may no longer need its date or author heading.
        at("messages").firstElementChild?.replaceWith(this._item(this.drawn[0], before.at(-1)));
      }
      at("messages").prepend(...before.map((message, index) => this._item(message, before[index - 1])));
      const after = isFirst ? [] : messages.filter(({ number }) => number > last);
      at("messages").append(...after.map((message, index) => this._item(message, after[index - 1] ?? this.drawn.at(-1))));
    }
    this.drawn = messages;
    show(at("earlier"), thread.first > 1);
    at("unsent").replaceChildren(...this.outbox.for(thread.of.request_id).filter(({ number }) => !number || number > thread.last).map((typed) => this._unsentItem(typed)));
  }

  /** @param {Said} message @param {Said} [before] */
  _item(message, before) {
    const { from, at: time, text } = message;
    const day = dayHere(time, grid.serverNow());
    const isNewDay = !before || dayHere(before.at, grid.serverNow()) !== day;
    const isSame = !isNewDay && before.from === from && before.by === message.by && before.name === message.name;
    const isTogether = isSame && Date.parse(time) - Date.parse(before.at) < TOGETHER_MS;
    const isOwn = from === this.side;
    const name = this.nameOf(message);
    return make(
      "li",
      { class: `said ${from} ${isOwn ? "own" : ""}` },
      isNewDay ? make("span", { class: "day" }, day) : null,
      isTogether || name === "" ? null : make("span", { class: "by" }, name),
      make("div", { class: "bubble" }, written(text), make("time", { datetime: time }, timeHere(time))),
    );
  }

  /** @param {Unsent} typed */
  _unsentItem(typed) {
    const { text, isNote, problem } = typed;
    const edit = () => {
      this.outbox.drop(typed);
      at("message").value = [at("message").value, text].filter(Boolean).join("\n");
      this._typed();
      at("message").focus();
    };
    return make(
      "li",
      { class: `said own ${isNote ? "note" : this.side}` },
      make("div", { class: "bubble unsent" }, written(text), make("span", { class: "state" }, grid.isLive ? t("Sending…") : t("Will be sent when you are back online"))),
      problem ? make("span", { class: "by problem" }, problem) : null,
      problem ? make("button", { type: "button", class: "quiet", click: edit }, t("Edit message")) : null,
    );
  }

  get _isNote() {
    return Boolean(this.sides?.note.checked);
  }

  /** Saves the draft together with its kind, so that an internal note is never restored as a reply. */
  _typed() {
    if (this.thread) {
      const { request_id: id } = this.thread.of;
      const text = at("message").value;
      this.outbox.keepDraft(id, this._isNote ? "" : text);
      this.outbox.keepDraft(`${id} note`, this._isNote ? text : "");
    }
    this._measure();
  }

  _recall() {
    const id = this.thread?.of.request_id ?? "";
    const note = this.outbox.draft(`${id} note`);
    at("message").value = note || this.outbox.draft(id);
    const side = note ? this.sides?.note : this.sides?.answer;
    side && (side.checked = true);
    this._measure();
  }

  /** Shows an error and disables sending while the text is too long. */
  _measure() {
    const text = lengthText(at("message").value);
    say(at("length"), "error", text);
    at("send").disabled = text !== "";
  }

  _send() {
    const text = at("message").value.trim();
    if (!this.thread || text === "" || lengthText(text) !== "") {
      return;
    }
    at("message").value = "";
    this._typed();
    this.outbox.send(this.thread.of, text, this._isNote);
    at("log").scrollTop = 0;
    at("message").focus();
  }
}
