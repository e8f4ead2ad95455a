/** Turns the clerk's entries into calls, and tells the steps that they caused from those of other people. */
/**
 * @import { Money } from "../../../../client/npm/calls.js"
 * @import { ClerkBook } from "./clerkbook.js"
 * @import { Entry } from "./entryqueue.js"
 * @import { Step } from "../livesale.js"
 * @import { Ring } from "./ring.js"
 */
import { askEndSale, askReason } from "./clerkdialogs.js";
import { isImplausible } from "./entryqueue.js";
import { t } from "../../common/language.js";
import { digitsOf, isBelow, show as money, typed } from "../../common/money.js";
import { codeOf, Said } from "../../common/page.js";
import { isOnlineLead } from "./staffboard.js";
import { staffCall } from "../office/staffcall.js";
import { waitUntil } from "./webrtc.js";

/** An action without a reply fails after this time, together with the entries behind it. */
const DEADLINE_MS = 5_000;
export const PADDLE_TEXT = /^\d{1,9}$/;

/** @typedef {Entry & {takes?: "paddle" | "amount" | "label"}} ClerkEntry */

export class ClerkDesk {
  /** @param {Ring} ring @param {ClerkBook} book @param {(step: Step) => void} onForeignStep */
  constructor(ring, book, onForeignStep) {
    this.ring = ring;
    this.book = book;
    this.onForeignStep = onForeignStep;
    /** The steps that arrived while an action was unanswered; null while none is. @type {Step[] | null} */
    this.held = null;
    /** The step that this console's latest action produced. */
    this.ownStep = 0;
    /** The online bidders whom the clerk has confirmed to be in the room or on the phone. @type {Set<number>} */
    this.present = new Set();
  }

  /** @param {ClerkEntry} entry */
  paddleOf({ takes, text }) {
    if (takes !== "paddle" || text === "") {
      return undefined;
    }
    if (!PADDLE_TEXT.test(text)) {
      throw new Said(t("No bidder has this paddle number."));
    }
    return Number(text);
  }

  /** @param {ClerkEntry} entry @returns {Money | undefined} */
  amountOf({ action, takes, text }) {
    if (takes !== "amount" || (action === "set_increment" && text === "")) {
      return undefined;
    }
    const ask = this.ring.isCalled ? this.ring.currentLot?.ask : undefined;
    if (!ask) {
      throw new Said(t("No lot is open. Press N for the next lot."));
    }
    const amount = typed(text, digitsOf(ask.amount));
    if (amount === null) {
      throw new Said(text ? t("This is no amount.") : t("Type the amount first, then press the key."));
    }
    return { amount, currency: ask.currency };
  }

  /** @param {ClerkEntry} entry */
  isBelowReserve({ action }) {
    const { currentLot: now, isCalled } = this.ring;
    return action === "sell" && isCalled && now?.price !== undefined && now.reserve_met === false;
  }

  /** Why an entry needs a second key press, or the empty text. @param {ClerkEntry} entry */
  async doubt(entry) {
    const { ring: { currentLot: now, isCalled }, book } = this;
    const [amount, paddle] = [this.amountOf(entry), this.paddleOf(entry)];
    // The sale itself rejects a bid or an ask that is not above the price.
    const isTooLow = amount && now?.price && entry.action !== "set_increment" && !isBelow(now.price, amount);
    if (amount && now?.ask && !isTooLow && isImplausible(entry.action, Number(amount.amount), Number(now.ask.amount))) {
      const values = { money: money(amount), ask: money(now.ask) };
      return entry.action === "set_increment" ? t("An increment of {money} is large for an ask of {ask}.", values) : t("{money} is far from the ask of {ask}.", values);
    }
    const isNew = paddle !== undefined && isCalled && paddle !== now?.leader && !this.present.has(paddle);
    const holder = isNew ? (await book.findPaddle(paddle))?.paddle : undefined;
    const isOnline = holder && (holder.kind ?? "user") === "user";
    const ofPaddle = isOnline ? t("{bidder} has registered online, not at the desk.", { bidder: book.describe(holder.paddle) }) : "";
    return `${ofPaddle} ${this.isBelowReserve(entry) ? t("The price is below the reserve.") : ""}`.trim();
  }

  /** The fields that an entry gets from the catalogue or from a dialog. @param {ClerkEntry} entry */
  async complete(entry) {
    const { action, takes, text, lot } = entry;
    const reason = this.isBelowReserve(entry) ? await askReason() : undefined;
    if (reason === "" || (action === "end_sale" && !(await askEndSale()))) {
      throw new Said(t("Not sent, because it was not confirmed."));
    }
    if (takes === "label" && text) {
      return { lot: await this.book.findLot(text) };
    }
    // The ring's latest lot may already be the one after the late bid's.
    return { reason, lot: lot ?? (action === "reopen" ? this.ring.notices.late_bid?.lot : undefined) };
  }

  /** A rejected action is never sent again by itself. @param {ClerkEntry} entry @param {number} step */
  async send(entry, step) {
    const { ring } = this;
    const { action } = entry;
    const request = { action, amount: this.amountOf(entry), paddle: this.paddleOf(entry), ...(await this.complete(entry)) };
    // A short doubt about the connection rejects nothing: the step keeps the entry from acting on a newer state.
    if (!(await waitUntil(() => ring.isCurrent, DEADLINE_MS, new AbortController().signal))) {
      throw new Said(t("Not sent: the console is reconnecting."));
    }
    this.held = [];
    try {
      const status = await staffCall("run_ring", { sale_id: ring.sale.id, ring: ring.number, step, ...request }, { deadlineMs: DEADLINE_MS });
      this.ownStep = status.step;
      ring.takeStatus(status);
      request.paddle === undefined || this.present.add(request.paddle);
      const isBid = action === "floor_bid" || action === "phone_bid";
      return { step: status.step, isOutbid: isBid && status.now?.live?.channel === "absentee" };
    } catch (error) {
      // The step that came first may still be on its way.
      codeOf(error) === "stale_step" && (await ring.read());
      throw error;
    } finally {
      const steps = this.held;
      this.held = null;
      steps.forEach((held) => this.takeStep(held));
    }
  }

  /** @param {Step} step */
  takeStep(step) {
    const isOnline = isOnlineLead(step);
    if (this.held && !isOnline) {
      this.held.push(step);
    } else if (step.now.lot === this.ring.lot && (step.now.step > this.ownStep || isOnline)) {
      this.onForeignStep(step);
    }
  }
}
