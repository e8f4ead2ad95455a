/**
 * Asks for seats, and asks the visitor where the answer is "not so, but": at another price than they saw, or not side by side.
 * Nothing is held at a sum that they have not agreed to.
 */
/**
 * @import { Hold, Money } from "./spacegrid.js"
 * @typedef {{code?: string, total?: Money} & ({seats: string[]} | {quantity: number, section?: string, price?: Money, wheelchairs?: number, apart?: boolean})} Wish
 */
import { t } from "./language.js";
import { show as money } from "./money.js";
import { answerOf, at, codeOf, grid } from "./page.js";
import { newKey, SeatTaken, SpacegridError } from "./spacegrid.js";

/** How often one click is tried with other standing places, where somebody else was quicker. */
const SWAPS_MAX = 3;

/** @param {string} title @param {string} text @param {string} yes */
async function isAgreed(title, text, yes) {
  at("offer-title").textContent = title;
  at("offer-text").textContent = text;
  at("offer-yes").textContent = yes;
  return (await answerOf(at("offer-dialog"))) === "yes";
}

export class Holding {
  /** @param {string} eventId @param {(label: string) => string | undefined} swap finds a place as good as one that is gone */
  constructor(eventId, swap) {
    this.eventId = eventId;
    this.swap = swap;
    /** The waiting room's. @type {string | undefined} */
    this.pass = undefined;
    /** A request whose outcome is in doubt. @type {{wish: string, key: string} | null} */
    this.doubtful = null;
  }

  /** Null where the visitor said no. @param {Wish} wish @returns {Promise<Hold | null>} */
  async take(wish, swaps = SWAPS_MAX) {
    // The same click repeated after a lost answer is the same request.
    const text = JSON.stringify(wish);
    const asked = this.doubtful?.wish === text ? this.doubtful : { wish: text, key: newKey() };
    this.doubtful = null;
    try {
      return await grid.holdSeats(this.eventId, { ...wish, pass: this.pass }, { key: asked.key });
    } catch (error) {
      if (!(error instanceof SpacegridError)) {
        throw error;
      }
      this.doubtful = error.isRetryable ? asked : null;
      const { total, available = 0 } = /** @type {{total?: Money, available?: number}} */ (error.detail ?? {});
      if (codeOf(error) === "price_changed" && total && wish.total) {
        const sums = { money: money(total), before: money(wish.total) };
        const title = wish.code ? t("Price with your promo code") : t("The price has changed");
        const isWanted = await isAgreed(title, t("These seats cost {money} in total instead of {before}. Nothing is reserved yet.", sums), t("Reserve for {money}", { money: sums.money }));
        return isWanted ? this.take({ ...wish, total }, swaps) : null;
      }
      if (codeOf(error) === "not_enough_seats" && "quantity" in wish && !wish.apart && wish.quantity > 1 && available >= wish.quantity) {
        const isWanted = await isAgreed(t("Sit separately?"), t("There are not enough seats next to each other."), t("Find separate seats"));
        return isWanted ? this.take({ ...wish, apart: true }, swaps) : null;
      }
      if (error instanceof SeatTaken && "seats" in wish && swaps > 0) {
        const seats = wish.seats.map((label) => (error.seats.includes(label) ? this.swap(label) : label));
        if (seats.every((label) => label !== undefined)) {
          return this.take({ ...wish, seats }, swaps - 1);
        }
      }
      throw error;
    }
  }
}
