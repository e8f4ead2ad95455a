/**
 * Requests a hold, and asks the visitor to confirm if the price differs from the one shown or the seats are not adjacent.
 * Seats are never held at a total that the visitor has not agreed to.
 */
/**
 * @import { Hold, Money } from "../../../../client/npm/spacegrid.js"
 * @typedef {{code?: string, total?: Money} & ({seats: string[]} | {quantity: number, section?: string, price?: Money, wheelchairs?: number, apart?: boolean})} Wish
 */
import { t } from "../../common/language.js";
import { show as money } from "../../common/money.js";
import { answerOf, at, codeOf, failureText, grid } from "../../common/page.js";
import { SeatTaken, SpacegridError } from "../../../../client/npm/spacegrid.js";

/** How often one click is retried with other standing places when another buyer took them first. */
const SWAPS_MAX = 3;

/** @param {string} title @param {string} text @param {string} yes */
async function isAgreed(title, text, yes) {
  at("offer-title").textContent = title;
  at("offer-text").textContent = text;
  at("offer-yes").textContent = yes;
  return (await answerOf(at("offer-dialog"))) === "yes";
}

export class Holding {
  /** @param {string} eventId @param {(label: string) => string | undefined} swap finds an equivalent for a taken place */
  constructor(eventId, swap) {
    this.eventId = eventId;
    this.swap = swap;
    /** The waiting room pass. @type {string | undefined} */
    this.pass = undefined;
  }

  /** Resolves to null if the visitor declined. @param {Wish} request @returns {Promise<Hold | null>} */
  async take(request, swaps = SWAPS_MAX) {
    try {
      return await grid.holdSeats(this.eventId, { ...request, pass: this.pass });
    } catch (error) {
      if (!(error instanceof SpacegridError)) {
        throw error;
      }
      if (codeOf(error) === "email_confirmation_needed") {
        const { confirmMail } = await import("../../accounts/mailproof.js");
        return (await confirmMail((path, body) => grid.post(path, body), failureText)) ? this.take(request, swaps) : null;
      }
      const { total, available = 0 } = /** @type {{total?: Money, available?: number}} */ (error.detail ?? {});
      if (codeOf(error) === "price_changed" && total && request.total) {
        const sums = { money: money(total), before: money(request.total) };
        const title = request.code ? t("Price with your promo code") : t("The price has changed");
        const isWanted = await isAgreed(title, t("These seats cost {money} in total instead of {before}. Nothing is reserved yet.", sums), t("Reserve for {money}", { money: sums.money }));
        return isWanted ? this.take({ ...request, total }, swaps) : null;
      }
      if (codeOf(error) === "not_enough_seats" && "quantity" in request && !request.apart && request.quantity > 1 && available >= request.quantity) {
        const isWanted = await isAgreed(t("Sit separately?"), t("There are not enough seats next to each other."), t("Find separate seats"));
        return isWanted ? this.take({ ...request, apart: true }, swaps) : null;
      }
      if (error instanceof SeatTaken && "seats" in request && swaps > 0) {
        const seats = request.seats.map((label) => (error.seats.includes(label) ? this.swap(label) : label));
        if (seats.every((label) => label !== undefined)) {
          return this.take({ ...request, seats }, swaps - 1);
        }
      }
      throw error;
    }
  }
}
