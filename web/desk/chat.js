/**
 * A conversation on the screen, for those who ask and for those who answer: what was said, what is on its way, and what is being
 * written. The page says which one, and what can be done there.
 */
/** @import { ChatSide } from "./calls.js" */
/** @import { Said, Thread } from "./thread.js" */
/** @import { Outbox, Unsent } from "./unsent.js" */
import { locale, t } from "./language.js";
import { at, failureText, grid, make, say, show } from "./page.js";
import { dayHere, timeHere } from "./times.js";

/** The longest message. */
const BYTES_MAX = 4_000;
/** Messages of one person that are closer together than this stand below one name. */
const TOGETHER_MS = 5 * 60_000;
/** Whether there is a keyboard at hand: on a phone one that comes by itself would cover the messages. */
const hasKeys = () => matchMedia("(hover: hover)").matches;
const ADDRESS = /(https?:\/\/[^\s<>"]*[^\s<>"'.,;:!?)\]])/;

/** As the grid counts. @param {string} text */
export const bytesOf = (text) => new TextEncoder().encode(text).length;

/** What is said of a text that is longer than a message can be; nothing of others. @param {string} text */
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

/** A text as it was written. Addresses in it can be followed. @param {string} text */
export function written(text) {
  // Every second part is an address.
  const parts = text.split(ADDRESS).map((part, index) => (index % 2 === 0 ? part : make("a", { href: part, target: "_blank", rel: "noopener noreferrer" }, part)));
  return make("p", { dir: "auto" }, ...parts);
}

export class Chat {
  /**
   * @param {object} options
   * @param {ChatSide} options.side on which the visitor is
   * @param {Outbox} options.outbox
   * @param {(message: Said) => string} options.nameOf
   * @param {{answer: HTMLInputElement, note: HTMLInputElement}} [options.sides] who reads what is written, where that can be chosen
   */
  constructor({ side, outbox, nameOf, sides }) {
    this.side = side;
    this.outbox = outbox;
    this.nameOf = nameOf;
    this.sides = sides;
    /** @type {Thread | null} */
    this.thread = null;
    /** Messages that are on the screen. @type {Said[]} */
    this.drawn = [];
    at("writing").addEventListener("submit", (submit) => {
      submit.preventDefault();
      this._send();
    });
    [at("message"), sides?.answer, sides?.note].forEach((field) => field?.addEventListener("input", () => this._typed()));
    at("message").addEventListener("keydown", (event) => {
      // On a phone it begins a line, and the button sends.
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

  /** Has the next keys go into the message. */
  focus() {
    if (this.thread && hasKeys()) {
      at("message").focus();
    }
  }

  /** Brings the screen up to what the thread has. What is there already stays: somebody may be marking it. */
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
        // What stood first may have no day or name above it any more.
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
      problem ? make("span", { class: "by problem" }, `${t("Not sent.")} ${problem}`) : null,
      problem ? make("button", { type: "button", class: "quiet", click: edit }, t("Edit message")) : null,
    );
  }

  get _isNote() {
    return Boolean(this.sides?.note.checked);
  }

  /** Keeps what is being written, and for whom: a note must not become an answer. */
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

  /** Says before it is sent that a text is too long. */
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
