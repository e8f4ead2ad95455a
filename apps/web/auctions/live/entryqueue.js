/**
 * Runs the clerk's entries in the order in which they were typed, however late the replies come. An entry is a key with the text
 * before it. Each one is either done on the state that it was meant for, or rejected. This module needs no browser.
 */
/**
 * @import { ClerkAction } from "../../../../client/npm/calls.js"
 * @typedef {"double" | "dropped" | "full" | "halted" | "overtaken" | "after_failure" | "unconfirmed"} Reason
 * @typedef {{action: ClerkAction, key: string, text: string, lot?: number}} Typed
 * @typedef {object} Progress
 * @property {"waiting" | "asking" | "done" | "rejected"} state
 * @property {number} [step] the ring's step that the entry is meant for; absent if the previous entry's reply decides that
 * @property {string} [doubt] why the entry needs a second key press
 * @property {boolean} [isConfirmed]
 * @property {Reason} [reason] why the queue rejected it
 * @property {unknown} [error] why it failed otherwise
 * @typedef {Typed & Progress} Entry
 * @typedef {{step: number, isOutbid: boolean}} Reply `isOutbid`: a maximum has beaten the entry's bid
 * @typedef {object} Desk
 * @property {() => number} nowMs
 * @property {() => number} step the ring's step on the screen
 * @property {(entry: Entry) => Promise<string>} doubt returns the empty text for a plausible entry, and throws for an invalid one
 * @property {(entry: Entry, step: number) => Promise<Reply>} send
 * @property {(entry: Entry) => void} onChange
 */

/** The same key within this time is a bouncing key or a double click. */
const DOUBLE_PRESS_MS = 250;
/** A key that is pressed this soon after a surprise was meant for the state before it. */
export const REACTION_MS = 600;
/** Further entries are rejected. */
export const WAITING_MAX = 200;
/** An amount is implausible if it differs from the ask by more than this factor, as it does with a digit too many or too few. */
const PLAUSIBLE_FACTOR = 2;

/** @type {ClerkAction[]} */
const OPENING = ["open", "reopen"];
/** @type {ClerkAction[]} */
const CLOSING = ["sell", "pass", "skip"];
/** The actions that would settle or revert the wrong bid after a rejected entry. @type {ClerkAction[]} */
const SETTLING = ["sell", "pass", "undo"];
/** The actions that bind a bidder, or that revert whichever step came last. @type {ClerkAction[]} */
const GUARDED = ["floor_bid", "phone_bid", ...SETTLING];
/** @type {ClerkAction[]} */
const OF_THE_SALE = ["keep_open", "end_sale"];

/** @param {ClerkAction} action @param {number} amount @param {number} ask */
export function isImplausible(action, amount, ask) {
  return action === "set_increment" ? amount > ask / PLAUSIBLE_FACTOR : amount > ask * PLAUSIBLE_FACTOR || amount < ask / PLAUSIBLE_FACTOR;
}

/** @param {Typed} typed */
const namesLot = ({ action, text, lot }) => OPENING.includes(action) && (text !== "" || lot !== undefined);

export class EntryQueue {
  /** @param {Desk} desk */
  constructor(desk) {
    this.desk = desk;
    /** The first one is being sent. @type {Entry[]} */
    this.waiting = [];
    /** The entry that waits for its second key press. @type {Entry | null} */
    this.asking = null;
    /** Whether a lot was not opened as typed. The following entries would then reach another lot than the clerk has in mind. */
    this.isHalted = false;
    this.lastPress = { key: "", atMs: -Infinity };
    this.askedAtMs = -Infinity;
    this.overtakenAtMs = -Infinity;
    this.failedAtMs = -Infinity;
  }

  /** Whether every key would be taken at once. */
  get isReady() {
    return this.waiting.length === 0 && this.desk.nowMs() - Math.max(this.overtakenAtMs, this.failedAtMs, this.askedAtMs) >= REACTION_MS;
  }

  /** Whether a lot will be open after the waiting entries. @param {boolean} isOpenNow */
  expectsOpenLot(isOpenNow) {
    const last = this.waiting.findLast(({ action }) => OPENING.includes(action) || CLOSING.includes(action));
    return last ? OPENING.includes(last.action) : isOpenNow;
  }

  /** @param {Typed} typed @param {unknown} [error] rejects the entry, in its place among the others */
  add(typed, error) {
    /** @type {Entry} */
    const entry = { ...typed, state: "waiting" };
    const { asking, lastPress } = this;
    const atMs = this.desk.nowMs();
    const isBare = entry.text === "" && entry.lot === undefined;
    this.lastPress = { key: entry.key, atMs };
    if (isBare && entry.key === lastPress.key && atMs - Math.max(lastPress.atMs, this.askedAtMs) < DOUBLE_PRESS_MS) {
      this.settle(entry, { state: "rejected", reason: "double" });
    } else if (asking?.key === entry.key && (isBare || entry.text === asking.text) && !error) {
      this.asking = null;
      this.enqueue(Object.assign(asking, { state: "waiting", isConfirmed: true }));
    } else {
      // A corrected number for the same key is no reason to wait.
      this.dismiss(asking?.key === entry.key ? this.askedAtMs : atMs);
      const reason = this.obstacle(entry, atMs);
      reason || error ? this.reject(entry, { reason, error }) : this.enqueue(entry);
    }
  }

  /** Takes note of a step that this console did not cause. Waiting entries then fail with `stale_step`. */
  overtake() {
    this.overtakenAtMs = this.desk.nowMs();
    this.dismiss(this.overtakenAtMs, "overtaken");
  }

  /** The clerk has seen the state, and starts afresh. */
  resume() {
    this.dismiss(-Infinity);
    Object.assign(this, { isHalted: false, failedAtMs: -Infinity });
  }

  /** @param {Entry} entry @param {number} atMs @returns {Reason | undefined} */
  obstacle(entry, atMs) {
    if (this.isHalted && !namesLot(entry) && !OF_THE_SALE.includes(entry.action)) {
      return "halted";
    }
    if (GUARDED.includes(entry.action) && atMs - this.overtakenAtMs < REACTION_MS) {
      return "overtaken";
    }
    if ((SETTLING.includes(entry.action) || (entry.action === "reopen" && !namesLot(entry))) && atMs - this.failedAtMs < REACTION_MS) {
      return "after_failure";
    }
    return this.waiting.length >= WAITING_MAX ? "full" : undefined;
  }

  /** Rejects the entry that waits for its second key press. @param {number} failedAtMs @param {Reason} reason */
  dismiss(failedAtMs, reason = "unconfirmed") {
    const { asking } = this;
    if (asking) {
      Object.assign(this, { asking: null, failedAtMs });
      this.settle(asking, { state: "rejected", reason });
    }
  }

  /** @param {Entry} entry @param {Pick<Progress, "reason" | "error">} why */
  reject(entry, why) {
    this.failedAtMs = this.desk.nowMs();
    // After a full queue, any entry may be missing between those that are done.
    this.isHalted ||= OPENING.includes(entry.action) || why.reason === "full";
    this.settle(entry, { state: "rejected", ...why });
  }

  /** @param {Entry} entry @param {Progress} progress */
  settle(entry, progress) {
    this.desk.onChange(Object.assign(entry, progress));
  }

  /** @param {Entry} entry */
  enqueue(entry) {
    this.isHalted &&= !namesLot(entry);
    const isIdle = this.waiting.push(entry) === 1;
    entry.step ??= isIdle ? this.desk.step() : undefined;
    this.desk.onChange(entry);
    isIdle && void this.run();
  }

  /** The waiting entries were typed for a state that will not come about. */
  dropWaiting() {
    this.waiting.splice(0).forEach((entry) => this.reject(entry, { reason: "dropped" }));
  }

  async run() {
    for (let step = 0; this.waiting.length > 0; ) {
      const [entry] = this.waiting;
      entry.step ??= step;
      try {
        const doubt = entry.isConfirmed ? "" : await this.desk.doubt(entry);
        if (doubt) {
          Object.assign(this, { asking: this.waiting.shift(), askedAtMs: this.desk.nowMs() });
          this.dropWaiting();
          this.settle(entry, { state: "asking", doubt });
          return;
        }
        const reply = await this.desk.send(entry, entry.step);
        step = reply.step;
        this.waiting.shift();
        this.settle(entry, { state: "done" });
        if (reply.isOutbid) {
          this.overtake();
          this.dropWaiting();
        }
      } catch (error) {
        this.waiting.shift();
        this.dropWaiting();
        this.reject(entry, { error });
      }
    }
  }
}
