/** The clerk's actions, each with a key and a button. Digits that were typed first give an action its paddle or amount. */
/**
 * @import { ClerkAction, RunRing } from "./calls.js"
 * @import { Step } from "./livesale.js"
 * @import { Ring } from "./ring.js"
 * @import { StaffBoard } from "./staffboard.js"
 * @typedef {Pick<RunRing, "action" | "lot" | "amount" | "paddle">} Request
 * @typedef {{key: string, label: string, hint?: string, isOffered?: () => boolean, run: () => unknown}} Key
 */
import { askEndSale, askLotLabel, findLot } from "./clerkdialogs.js";
import { clerkFailureText } from "./clerkfailures.js";
import { t } from "./language.js";
import { digitsOf, show as money, typed } from "./money.js";
import { at, codeOf, grid, make, Said, say } from "./page.js";
import { stepText } from "./ringwords.js";
import { isOnlineLead } from "./staffboard.js";
import { staffCall } from "./staffcall.js";

/** The same action within this time is a bouncing key or a double click. */
const DOUBLE_PRESS_MS = 250;
/** A key that is pressed this soon after another person's step was meant for the state before that step. */
const REACTION_MS = 600;
/** An action that arrives later than this would surprise the room. */
const DEADLINE_MS = 5_000;
/** The actions that bind a bidder, or that revert whichever step came last. @type {ClerkAction[]} */
const GUARDED = ["floor_bid", "phone_bid", "sell", "pass", "undo"];
const CLERK_EVENTS = ["called", "skipped", "ask_changed", "fair_warning", "paused", "resumed", "undone", "reopened", "ended"];

/** @param {Step} step */
function describe({ event, paddle, now }) {
  const text = stepText({ event, paddle, leader: now.leader, channel: now.live?.channel }, now.state === "sold");
  return event === "bid" && now.price ? `${text}, ${money(now.price)}` : text;
}

/** On a keyboard without Latin letters, the key's position counts. @param {KeyboardEvent} event */
const letterOf = ({ key, code }) => (/^[a-z]$/i.test(key) ? key : /^\p{L}$/u.test(key) ? code.replace(/^Key/, "") : "").toLowerCase();

export class ClerkKeys {
  /** @param {Ring} ring @param {StaffBoard} board @param {Key[]} more keys that are no actions on the ring */
  constructor(ring, board, more) {
    this.ring = ring;
    this.board = board;
    /** The steps that arrived while an action was unanswered; null while none is. @type {Step[] | null} */
    this.held = null;
    /** The step that this console's latest action produced. */
    this.ownStep = 0;
    this.lastPress = { action: "", atMs: 0 };
    /** The latest step that this console did not cause. @type {Step | null} */
    this.foreign = null;
    this.guardTimer = 0;
    this.entryLot = 0;
    /** @type {Map<Key, HTMLButtonElement>} */
    this.buttons = new Map();
    for (const group of [...this.groups(), more]) {
      at("clerk-keys").append(make("div", { class: "clerk-group" }, ...group.map((key) => this.addButton(key))));
    }
    document.addEventListener("keydown", (event) => this.takeKey(event));
    grid.on("live", ({ isLive }) => isLive && ring.isRead && void ring.read());
  }

  /** @returns {Key[][]} */
  groups() {
    const { ring } = this;
    const phase = () => ring.now?.live?.phase;
    const [isCalled, isFree] = [() => ring.isCalled, () => !ring.isCalled && ring.sale.head?.stage === "open"];
    const isBidding = () => ring.isCalled && phase() !== "paused";
    const [paddle, amount] = [t("Paddle"), t("Amount")];
    const plain = (/** @type {ClerkAction} */ action) => () => this.send({ action });
    const withPaddle = (/** @type {ClerkAction} */ action) => () => this.send({ action, paddle: this.takePaddle() });
    const withAmount = (/** @type {ClerkAction} */ action) => () => this.send({ action, amount: this.takeAmount() });
    return [
      [
        { key: "f", label: t("Floor bid"), hint: t("Paddle (optional)"), isOffered: isBidding, run: withPaddle("floor_bid") },
        { key: "w", label: t("Fair warning"), isOffered: isBidding, run: plain("fair_warning") },
        { key: "s", label: t("Sell the lot"), hint: t("Paddle of a floor bidder"), isOffered: isBidding, run: withPaddle("sell") },
        { key: "n", label: t("Next lot"), isOffered: () => isFree() && ring.queue.waiting > 0, run: plain("open") },
      ],
      [
        { key: "t", label: t("Phone bid"), hint: paddle, isOffered: isBidding, run: withPaddle("phone_bid") },
        { key: "b", label: t("Floor bid"), hint: amount, isOffered: isBidding, run: withAmount("floor_bid") },
        { key: "a", label: t("Set the ask"), hint: amount, isOffered: isCalled, run: withAmount("set_ask") },
        { key: "i", label: t("Bid increment"), hint: amount, isOffered: isCalled, run: withAmount("set_increment") },
        { key: "x", label: t("Pass the lot"), isOffered: isBidding, run: plain("pass") },
        { key: "u", label: t("Undo"), isOffered: () => ring.shown !== undefined, run: plain("undo") },
        { key: "p", label: t("Pause"), isOffered: isBidding, run: plain("pause") },
        { key: "c", label: t("Resume bidding"), isOffered: () => isCalled() && phase() !== "open", run: plain("resume") },
        { key: "k", label: t("Skip the lot"), isOffered: isCalled, run: plain("skip") },
        { key: "j", label: t("Jump to a lot"), hint: t("Lot number"), isOffered: isFree, run: () => this.jump() },
        { key: "r", label: t("Reopen the lot"), hint: t("Lot number (optional)"), isOffered: () => isFree() && ring.now !== undefined, run: () => this.reopen() },
        { key: "e", label: t("End the sale"), isOffered: () => isFree() && ring.queue.waiting === 0, run: async () => (await askEndSale()) && this.send({ action: "end_sale" }) },
      ],
    ];
  }

  /** @param {Key} key */
  addButton(key) {
    const attributes = { type: "button", "aria-keyshortcuts": key.key.toUpperCase(), click: () => void this.run(key) };
    const words = make("span", {}, key.label, key.hint ? make("small", {}, key.hint) : null);
    const button = make("button", attributes, make("kbd", {}, key.key.toUpperCase()), words);
    this.buttons.set(key, button);
    return button;
  }

  /** A key that is not offered still runs, so that the clerk gets the reason. @param {Key} key */
  async run(key) {
    try {
      await key.run();
    } catch (error) {
      say(at("clerk-said"), "error", clerkFailureText(error));
    }
  }

  /** @param {KeyboardEvent} event */
  takeKey(event) {
    if (event.ctrlKey || event.metaKey || event.altKey || at("ring-view").hidden || document.querySelector("dialog[open]")) {
      return;
    }
    const letter = letterOf(event);
    const key = [...this.buttons.keys()].find((one) => one.key === letter);
    if (event.repeat && !["Backspace", "Tab"].includes(event.key)) {
      event.preventDefault();
    } else if (letter) {
      event.preventDefault();
      key && void this.run(key);
    } else if (/^[\d.,]$|^Backspace$/.test(event.key)) {
      // The browser then types the character into the field.
      at("clerk-entry").focus();
    } else if (event.key === "Escape") {
      this.takeEntry();
    }
  }

  /** Empties the field, so that its digits cannot reach a second action. */
  takeEntry() {
    const text = at("clerk-entry").value.trim();
    at("clerk-entry").value = "";
    return text;
  }

  takePaddle() {
    const text = this.takeEntry();
    if (!/^\d{0,9}$/.test(text)) {
      throw new Said(t("No bidder has this paddle number."));
    }
    return text === "" ? undefined : Number(text);
  }

  takeAmount() {
    const [text, ask] = [this.takeEntry(), this.ring.now?.ask];
    if (!ask) {
      throw new Said(t("No lot is open. Press N for the next lot."));
    }
    const amount = typed(text, digitsOf(ask.amount));
    if (amount === null) {
      throw new Said(t("Type the amount first, then press the key."));
    }
    return { amount, currency: ask.currency };
  }

  async jump() {
    const label = this.takeEntry();
    const lot = label ? await findLot(this.ring, label) : await askLotLabel(this.ring);
    lot && (await this.send({ action: "open", lot }));
  }

  async reopen() {
    const label = this.takeEntry();
    await this.send({ action: "reopen", lot: label ? await findLot(this.ring, label) : undefined });
  }

  /** The reason why an action must not be sent now, or the empty text. @param {Request} request */
  obstacle({ action, paddle, amount }) {
    if (!this.ring.isCurrent) {
      return t("Not sent: the console is reconnecting.");
    }
    // The first press empties the field, so a press with a number is no repeat.
    if (paddle === undefined && !amount && action === this.lastPress.action && performance.now() - this.lastPress.atMs < DOUBLE_PRESS_MS) {
      return t("A double key press was ignored.");
    }
    if (this.held) {
      return t("Not sent: the previous action has no answer yet.");
    }
    return this.guardTimer && GUARDED.includes(action) ? this.overtakenText(0) : "";
  }

  /** @param {number} seen the step that the action was meant for */
  overtakenText(seen) {
    const { foreign } = this;
    return foreign && foreign.now.step > seen ? t("Not done, because this came first: {step}. Check, then press again.", { step: describe(foreign) }) : t("Not done, because the lot has changed. Check, then press again.");
  }

  /** Sends an action for the step on the screen. A rejected action is never sent again by itself. @param {Request} request */
  async send(request) {
    const { ring } = this;
    const obstacle = this.obstacle(request);
    say(at("clerk-said"), "error", obstacle);
    if (obstacle) {
      return;
    }
    const step = ring.now?.step ?? 0;
    this.lastPress = { action: request.action, atMs: performance.now() };
    this.held = [];
    this.show();
    try {
      const status = await staffCall("run_ring", { sale_id: ring.sale.id, ring: ring.number, step, ...request }, { deadlineMs: DEADLINE_MS });
      this.ownStep = status.step;
      ring.takeStatus(status);
      this.release();
    } catch (error) {
      const isStale = codeOf(error) === "stale_step";
      // The step that came first may still be on its way.
      if (isStale) {
        await ring.read();
      }
      this.release();
      say(at("clerk-said"), "error", isStale ? this.overtakenText(step) : clerkFailureText(error));
    }
  }

  release() {
    const steps = this.held ?? [];
    this.held = null;
    steps.forEach((step) => this.takeStep(step));
    this.ring.listener.onChange();
  }

  /** Reports the steps that this console did not cause. @param {Step} step */
  takeStep(step) {
    const { event, paddle, now } = step;
    const isOnline = isOnlineLead(step);
    if (this.held && !isOnline) {
      this.held.push(step);
      return;
    }
    if (now.lot !== this.ring.lot || (now.step <= this.ownStep && !isOnline)) {
      return;
    }
    this.foreign = step;
    clearTimeout(this.guardTimer);
    this.guardTimer = setTimeout(() => {
      this.guardTimer = 0;
      this.show();
    }, REACTION_MS);
    // A step names only the leader's channel. A beaten bid that this console did not enter is most likely an online bid.
    const isBeaten = event === "bid" && now.leader !== paddle;
    if (isOnline || isBeaten) {
      this.board.alert();
    }
    const isOfClerk = CLERK_EVENTS.includes(event) || (event === "bid" && !isBeaten);
    isOnline || say(at("clerk-said"), "info", isOfClerk ? t("Another clerk acted: {step}", { step: describe(step) }) : describe(step));
  }

  show() {
    const { ring } = this;
    at("clerk-keys").dataset.state = ring.isCurrent && !this.held && !this.guardTimer ? "ready" : "waiting";
    for (const [key, button] of this.buttons) {
      button.ariaDisabled = String(!ring.isCurrent || key.isOffered?.() === false);
      button.classList.toggle("primary", key.key === "r" && ring.notices.late_bid !== undefined);
    }
    if (ring.lot !== this.entryLot) {
      this.entryLot = ring.lot;
      this.takeEntry();
    }
  }
}
