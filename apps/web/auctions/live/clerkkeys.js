/** The clerk's keys and buttons, and the outcome of each entry. Text that was typed first gives an action its paddle, amount or lot. */
/**
 * @import { ClerkAction } from "../../../../client/npm/calls.js"
 * @import { ClerkBook } from "./clerkbook.js"
 * @import { ClerkEntry } from "./clerkdesk.js"
 * @import { Reason } from "./entryqueue.js"
 * @import { Step } from "../livesale.js"
 * @import { Ring } from "./ring.js"
 * @import { StaffBoard } from "./staffboard.js"
 * @typedef {object} Key
 * @property {string} key
 * @property {string} label
 * @property {string} [hint]
 * @property {() => boolean} [isOffered]
 * @property {ClerkAction} [action]
 * @property {ClerkEntry["takes"]} [takes]
 * @property {boolean} [asksForLabel] without a text before it, the key takes a catalogue number after it
 * @property {() => unknown} [run] for a key that is no action on the ring
 */
import { ClerkDesk, PADDLE_TEXT } from "./clerkdesk.js";
import { clerkFailureText } from "./clerkfailures.js";
import { EntryQueue, REACTION_MS, WAITING_MAX } from "./entryqueue.js";
import { t } from "../../common/language.js";
import { write } from "../../common/livetext.js";
import { beginsLabel, lotsLabelled } from "./lotlabels.js";
import { show as money } from "../../common/money.js";
import { at, codeOf, grid, isOutcomeUnknown, make, Said, say, show } from "../../common/page.js";
import { stepText } from "./ringwords.js";
import { isOnlineLead } from "./staffboard.js";

const ENTRIES_LISTED_MAX = 2 * WAITING_MAX;
const CLERK_EVENTS = ["called", "skipped", "ask_changed", "fair_warning", "paused", "resumed", "undone", "reopened", "ended"];
const MARKS = { waiting: "…", asking: "?", done: "✓", rejected: "✕" };

/** @type {Record<Exclude<Reason, "overtaken">, string>} */
const REASONS = {
  double: t("A double key press was ignored."),
  dropped: t("Not sent, because the entry before it did not go as typed."),
  after_failure: t("Not sent, because the entry before it did not go as typed."),
  full: t("Not sent: too many entries are waiting."),
  halted: t("Not sent: check which lot is open, then press Escape."),
  unconfirmed: t("Not sent, because it was not confirmed."),
};

/** @param {ClerkEntry} entry */
const asTyped = ({ text, key }) => `${text} ${key.toUpperCase()}`.trim();

/** @param {Step} step */
function describe({ event, paddle, now }) {
  const text = stepText({ event, paddle, leader: now.leader, channel: now.live?.channel }, now.state === "sold");
  return event === "bid" && now.price ? `${text}, ${money(now.price)}` : text;
}

/** On a keyboard without Latin letters, the key's position counts. @param {KeyboardEvent} event */
const letterOf = ({ key, code }) => (/^[a-z]$/i.test(key) ? key : /^\p{L}$/u.test(key) ? code.replace(/^Key/, "") : "").toLowerCase();

export class ClerkKeys {
  /** @param {Ring} ring @param {StaffBoard} board @param {ClerkBook} book @param {Key[]} more keys that are no actions on the ring */
  constructor(ring, board, book, more) {
    this.ring = ring;
    this.board = board;
    this.book = book;
    this.desk = new ClerkDesk(ring, book, (step) => this.takeForeignStep(step));
    this.queue = new EntryQueue({
      nowMs: () => performance.now(),
      step: () => ring.currentLot?.step ?? 0,
      doubt: (entry) => this.desk.doubt(entry),
      send: (entry, step) => this.desk.send(entry, step),
      onChange: (entry) => this.showEntry(entry),
    });
    /** The latest step that this console did not cause. @type {Step | null} */
    this.foreign = null;
    /** Whether another clerk has changed the lot since the text in the field was begun. */
    this.isTextStale = false;
    /** The key whose catalogue number is being typed. @type {Key | null} */
    this.prompting = null;
    this.readyTimer = 0;
    /** @type {WeakMap<ClerkEntry, HTMLElement>} */
    this.rows = new WeakMap();
    /** @type {Map<Key, HTMLButtonElement>} */
    this.buttons = new Map();
    const [usual, others] = this.groups();
    for (const group of [usual, [...others, ...more]]) {
      at("clerk-keys").append(make("div", { class: "clerk-group" }, ...group.map((key) => this.addButton(key))));
    }
    document.addEventListener("keydown", (event) => this.takeKey(event));
    at("clerk-entry").addEventListener("input", () => {
      this.isTextStale &&= at("clerk-entry").value !== "";
      this.show();
    });
    at("clerk-continue").addEventListener("click", () => this.escape());
    grid.on("live", ({ isLive }) => isLive && ring.isRead && void ring.read());
  }

  /** @returns {Key[][]} */
  groups() {
    const { ring } = this;
    const phase = () => ring.currentLot?.live?.phase;
    const isRunning = () => ring.sale.head?.stage === "open";
    const [isCalled, isFree] = [() => ring.isCalled, () => !ring.isCalled && isRunning()];
    const isBidding = () => ring.isCalled && phase() !== "paused";
    const canReopen = () => isFree() && ring.currentLot !== undefined;
    const [paddle, amount, label] = [t("Paddle"), t("Amount"), t("Lot number")];
    return [
      [
        { key: "f", label: t("Floor bid"), hint: t("Paddle (optional)"), isOffered: isBidding, action: "floor_bid", takes: "paddle" },
        { key: "w", label: t("Fair warning"), isOffered: isBidding, action: "fair_warning" },
        { key: "s", label: t("Sell the lot"), hint: t("Paddle of a floor bidder"), isOffered: isBidding, action: "sell", takes: "paddle" },
        { key: "n", label: t("Next lot"), isOffered: () => isFree() && ring.queue.waiting > 0, action: "open" },
      ],
      [
        { key: "t", label: t("Phone bid"), hint: paddle, isOffered: isBidding, action: "phone_bid", takes: "paddle" },
        { key: "b", label: t("Bid by amount"), hint: amount, isOffered: isBidding, action: "floor_bid", takes: "amount" },
        { key: "a", label: t("Set the ask"), hint: amount, isOffered: isCalled, action: "set_ask", takes: "amount" },
        { key: "i", label: t("Bid increment"), hint: t("Amount, or none to reset"), isOffered: isCalled, action: "set_increment", takes: "amount" },
        { key: "x", label: t("Pass the lot"), isOffered: isBidding, action: "pass" },
        { key: "u", label: t("Undo"), isOffered: () => ring.shown !== undefined && isRunning(), action: "undo" },
        { key: "p", label: t("Pause"), isOffered: isBidding, action: "pause" },
        { key: "c", label: t("Resume bidding"), isOffered: () => isCalled() && phase() !== "open", action: "resume" },
        { key: "k", label: t("Skip the lot"), isOffered: isCalled, action: "skip" },
        { key: "j", label: t("Jump to a lot"), hint: label, isOffered: isFree, action: "open", takes: "label", asksForLabel: true },
        { key: "r", label: t("Reopen the lot"), hint: t("Lot number (optional)"), isOffered: canReopen, action: "reopen", takes: "label" },
        { key: "l", label: t("Reopen another lot"), hint: label, isOffered: canReopen, action: "reopen", takes: "label", asksForLabel: true },
        { key: "o", label: t("Keep the sale open"), isOffered: isRunning, action: "keep_open" },
        { key: "e", label: t("End the sale"), isOffered: () => isFree() && ring.queue.waiting === 0, action: "end_sale" },
      ],
    ];
  }

  /** @param {Key} key */
  addButton(key) {
    const attributes = { type: "button", "aria-keyshortcuts": key.key.toUpperCase(), click: () => this.press(key) };
    const words = make("span", {}, key.label, key.hint ? make("small", {}, key.hint) : null);
    const button = make("button", attributes, make("kbd", {}, key.key.toUpperCase()), words);
    this.buttons.set(key, button);
    return button;
  }

  /** @param {KeyboardEvent} event */
  takeKey(event) {
    const isShortcut = (event.ctrlKey || event.metaKey || event.altKey) && !event.getModifierState("AltGraph");
    if (isShortcut || event.isComposing || at("ring-view").hidden || document.querySelector("dialog[open]")) {
      return;
    }
    const field = at("clerk-entry");
    const key = [...this.buttons.keys()].find((one) => one.key === letterOf(event));
    if (event.repeat && !["Backspace", "Tab"].includes(event.key)) {
      event.preventDefault();
    } else if (event.key === "Escape") {
      this.escape();
    } else if (event.key === "Enter" && this.prompting) {
      event.preventDefault();
      this.press(this.prompting);
    } else if (key && !this.prompting && !this.continuesLabel(event.key)) {
      event.preventDefault();
      this.press(key);
    } else if (/^\S$|^Backspace$/u.test(event.key) || (event.key === " " && field.value !== "")) {
      // The browser then types the character into the field. Even a stray one goes there, because `1-50` must not become 150.
      field.focus();
    }
  }

  /** Between lots, the `A` of `12A` is part of a catalogue number, and sets no ask. @param {string} letter */
  continuesLabel(letter) {
    const text = at("clerk-entry").value;
    return text !== "" && !this.queue.expectsOpenLot(this.ring.isCalled) && beginsLabel(this.book.lines, text + letter);
  }

  /** Empties the field, so that its text cannot reach a second action. */
  takeText() {
    const text = at("clerk-entry").value.trim();
    at("clerk-entry").value = "";
    Object.assign(this, { prompting: null, isTextStale: false });
    return text;
  }

  escape() {
    this.takeText();
    this.queue.resume();
    say(at("clerk-said"), "info", "");
    this.show();
  }

  /** A key that is not offered still runs, so that the clerk gets the reason. @param {Key} key */
  press(key) {
    const { action, takes } = key;
    const [isStale, text] = [this.isTextStale, this.takeText()];
    if (!action) {
      key.run?.();
    } else if (key.asksForLabel && text === "") {
      this.prompting = key;
      at("clerk-entry").focus();
    } else {
      const fault = text && !takes ? t("This key takes no number.") : isStale ? this.overtakenText(0) : "";
      /** @type {Omit<ClerkEntry, "state">} */
      const typed = { action, key: key.key, text, takes };
      this.queue.add(typed, fault ? new Said(fault) : undefined);
    }
    this.show();
  }

  /** For the list of the next lots. @param {number} lot @param {string} label */
  open(lot, label) {
    this.takeText();
    this.queue.add({ action: "open", key: "j", text: label, lot });
  }

  /** @param {number} seen the step that the action was meant for */
  overtakenText(seen) {
    const { foreign } = this;
    const isNamed = foreign && foreign.now.step > Math.max(seen, this.desk.ownStep);
    return isNamed ? t("Not done, because this came first: {step}. Check, then press again.", { step: describe(foreign) }) : t("Not done, because the lot has changed. Check, then press again.");
  }

  /** @param {ClerkEntry} entry */
  rejectionText({ reason, error, step = 0 }) {
    if (reason === "overtaken" || codeOf(error) === "stale_step") {
      return this.overtakenText(reason ? 0 : step);
    }
    return reason ? REASONS[reason] : clerkFailureText(error);
  }

  /** @param {ClerkEntry} entry */
  showEntry(entry) {
    const { state } = entry;
    const [list, row] = [at("clerk-entries"), this.rows.get(entry) ?? make("li", {})];
    this.rows.has(entry) || list.prepend(row);
    this.rows.set(entry, row);
    list.children[ENTRIES_LISTED_MAX]?.remove();
    row.dataset.state = state;
    row.textContent = `${asTyped(entry)} ${isOutcomeUnknown(entry.error) ? "?" : MARKS[state]}`;
    if (state === "rejected") {
      row.title = this.rejectionText(entry);
      say(at("clerk-said"), "error", `${asTyped(entry)}: ${row.title}`);
    } else if (state === "asking") {
      say(at("clerk-said"), "error", `${entry.doubt} ${t("Press {key} again to confirm.", { key: entry.key.toUpperCase() })}`);
    } else if (state === "waiting") {
      say(at("clerk-said"), "info", "");
    }
    at("clerk-said").classList.toggle("clerk-doubt", state === "asking");
    this.ring.listener.onChange();
  }

  /** @param {Step} step */
  takeForeignStep(step) {
    const { event, paddle, now } = step;
    const wasAsking = this.queue.asking !== null;
    this.foreign = step;
    this.queue.overtake();
    this.isTextStale ||= (event === "called" || event === "reopened") && at("clerk-entry").value !== "";
    // A step names only the leader's channel. A beaten bid that this console did not enter is most likely an online bid.
    const [isOnline, isBeaten] = [isOnlineLead(step), event === "bid" && now.leader !== paddle];
    if (isOnline || isBeaten) {
      this.board.alert();
    }
    const isOfClerk = CLERK_EVENTS.includes(event) || (event === "bid" && !isBeaten);
    isOnline || wasAsking || say(at("clerk-said"), "info", isOfClerk ? t("Another clerk acted: {step}", { step: describe(step) }) : describe(step));
  }

  /** The bidder or the lot that the text in the field names, so that the clerk can check it before the key. */
  previewText() {
    const { book } = this;
    const text = at("clerk-entry").value.trim();
    if (!this.prompting && this.queue.expectsOpenLot(this.ring.isCalled)) {
      return PADDLE_TEXT.test(text) && book.nameOf(Number(text)) ? book.describe(Number(text)) : "";
    }
    const found = text ? lotsLabelled(book.lines, text) : [];
    return found.length === 1 ? `${t("Lot {label}", { label: found[0].label })}: ${found[0].title}` : "";
  }

  show() {
    const { ring, queue, prompting } = this;
    at("clerk-keys").dataset.state = ring.isCurrent && queue.isReady ? "ready" : "waiting";
    clearTimeout(this.readyTimer);
    this.readyTimer = queue.isReady ? 0 : setTimeout(() => this.show(), REACTION_MS / 4);
    for (const [key, button] of this.buttons) {
      button.ariaDisabled = String(!ring.isCurrent || key.isOffered?.() === false);
      const isAdvised = key.key === "r" ? ring.notices.late_bid !== undefined : key.key === "o" && ring.ending.sale_ends_at !== undefined && !ring.ending.kept_open_until;
      button.classList.toggle("primary", queue.asking ? key.key === queue.asking.key : isAdvised);
    }
    write(at("clerk-entry-label"), prompting ? t("Lot number, then Enter") : t("Paddle, amount or lot"));
    at("clerk-entry").inputMode = prompting ? "text" : "decimal";
    write(at("clerk-preview"), this.previewText());
    show(at("clerk-halted"), queue.isHalted);
  }
}
