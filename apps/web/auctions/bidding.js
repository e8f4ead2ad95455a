/** The rules of bidding that a lot's page and the lists share. */
/** @import { LotBidTaken, LotNow, Money, NewLot, OwnSale, SaleHead } from "../../../client/npm/calls.js" */
import { t } from "../common/language.js";
import { digitsOf, minorOf, show as money, toText } from "../common/money.js";
import { grid } from "../common/page.js";
import { keepReceipt } from "./receipts.js";

/** A bid of this many times the minimum and the estimate may have a misplaced zero or comma. */
const FAR_ABOVE_TIMES = 5n;
/** The states of a deposit in which a paddle may bid. */
const GOOD_DEPOSITS = ["not_needed", "in_wallet", "on_card", "charged", "applied"];

/** @param {Money} amount */
export const minor = ({ amount }) => minorOf(amount, digitsOf(amount));

/** @param {OwnSale | null} own */
export const mayBidIn = (own) => GOOD_DEPOSITS.includes(own?.paddle?.deposit ?? "") && !own?.paddle?.needs_new_deposit;

/** The lowest amount that a bidder may enter. @param {{about: NewLot, now: LotNow}} lot @param {boolean} isLeading @param {Money | null | undefined} ownBid @returns {Money} */
export function leastBid({ about, now }, isLeading, ownBid) {
  if (about.closing === "silent") {
    return ownBid ? { ...ownBid, amount: toText(minor(ownBid) + 1n, digitsOf(ownBid.amount)) } : (now.ask ?? about.start);
  }
  return (isLeading ? now.price : now.ask) ?? about.start;
}

/** A warning if a bid looks like a typo; otherwise empty. @param {Money} bid @param {Money} least @param {NewLot} about */
export function typoWarning(bid, least, about) {
  const usual = [least, about.estimate_high ?? about.estimate_low ?? about.start].map(minor).reduce((a, b) => (a > b ? a : b));
  return minor(bid) >= usual * FAR_ABOVE_TIMES ? t("{money} is far above the minimum bid and the estimate. Please check the amount.", { money: money(bid) }) : "";
}

/** The fields that name a bid's sale. During an upgrade, an older gateway would reject `receipt`. @param {SaleHead} sale */
export const bidFields = ({ sale_id, has_receipts: hasReceipts }) => ({ sale_id, ...(hasReceipts ? { receipt: true } : {}) });

/** @param {SaleHead} sale @param {number} lot @param {Money} bid @param {boolean} isMaximum */
export async function placeBid(sale, lot, bid, isMaximum) {
  const taken = await grid.call("bid_on_lot", { ...bidFields(sale), lot, ...(isMaximum ? { maximum: bid } : { amount: bid }) });
  await keepReceipt(taken);
  return taken;
}

/** @param {LotBidTaken} taken @param {Money} bid @param {boolean} isMaximum */
export function bidResultText(taken, bid, isMaximum) {
  const values = { money: money(bid) };
  const leading = isMaximum ? t("Your maximum bid of {money} is in.", values) : t("Your bid of {money} is in.", values);
  const limited = taken.is_limited ? t("Your bidding limit currently covers only part of it.") : "";
  return `${taken.is_leading ? leading : t("Your bid of {money} is in, but another bidder is ahead.", values)} ${limited}`.trim();
}
