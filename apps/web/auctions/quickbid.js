/** Bidding from a list: a button on each open lot's card, and a dialog that shows the total cost before the bid binds. */
/**
 * @import { LotPage, Money, OwnSale } from "../../../client/npm/calls.js"
 * @import { LotCards } from "./lots.js"
 * @typedef {object} BidList
 * @property {() => unknown} onBid
 * @property {() => Promise<boolean>} [register] without it, an unregistered bidder goes to the lot's page
 */
import { lotAddress, ringAddress } from "./addresses.js";
import { bidResultText, leastBid, mayBidIn, minor, placeBid, typoWarning } from "./bidding.js";
import { opensLater } from "./cards.js";
import { isNothing } from "./costs.js";
import { costTable } from "./costtable.js";
import { moneyField } from "../common/fields.js";
import { t } from "../common/language.js";
import { isCalled } from "./lots.js";
import { digitsOf, show as money } from "../common/money.js";
import { at, failureText, grid, make, Said, say, sayForNow, show } from "../common/page.js";
import { askFirst } from "../common/question.js";

const TYPING_PAUSE_MS = 200;

/** Returns the result's text, or null if no bid was placed. @param {OwnSale} own @param {LotPage} lot */
async function askBid(own, lot) {
  const [{ about, now }, sale_id] = [lot, own.sale.sale_id];
  const [isMaximum, isLeading] = [about.closing !== "silent", now.leader === own.paddle?.paddle];
  const ownBid = own.lots.find((one) => one.lot.now.lot === now.lot)?.maximum;
  const least = leastBid(lot, isLeading, ownBid);
  const { currency } = least;
  const label = isMaximum ? t("Your maximum bid in {currency}", { currency }) : t("Amount in {currency}", { currency });
  const hint = [t("At least {money}", { money: money(least) }), ownBid && (isMaximum && isLeading ? t("Your maximum bid: {money}", { money: money(ownBid) }) : t("Your bid: {money}", { money: money(ownBid) }))];
  const amount = moneyField("bid", label, isMaximum && isLeading ? ownBid : least, () => ({ currency, digits: digitsOf(least.amount) }), { hint: hint.filter(Boolean).join(" · ") });
  const [cost, warning] = [make("div", { id: "quick-cost" }), make("p", { class: "message", role: "alert", hidden: true })];
  // Only the amount whose cost is on the screen can be bid.
  let [pricedAmount, warnedAmount, result, timer] = ["", "", "", 0];
  const typedBid = () => {
    try {
      return amount.read();
    } catch {
      return undefined;
    }
  };
  const showCost = async (/** @type {Money} */ bid) => {
    const table = costTable(await grid.call("lot_cost", { sale_id, lot: now.lot, amount: bid.amount }));
    const button = cost.closest("form")?.querySelector("#question-yes");
    if (button && typedBid()?.amount === bid.amount) {
      pricedAmount = bid.amount;
      cost.replaceChildren(table);
      button.textContent = isMaximum ? t("Place a binding maximum bid of {money}", { money: money(bid) }) : t("Place a binding bid of {money}", { money: money(bid) });
    }
  };
  const reprice = (/** @type {number} */ delayMs) => {
    const bid = typedBid();
    pricedAmount = "";
    cost.querySelectorAll("dd").forEach((sum) => (sum.textContent = "…"));
    cost.closest("form")?.querySelector("#question-yes")?.replaceChildren(t("Place a binding bid"));
    say(warning, "error", "");
    clearTimeout(timer);
    timer = setTimeout(() => bid && showCost(bid).catch((error) => say(warning, "error", failureText(error))), delayMs);
  };
  amount.input.addEventListener("input", () => reprice(TYPING_PAUSE_MS));
  reprice(0);
  const deed = async () => {
    const bid = amount.needed();
    minor(bid) < minor(least) && amount.refuse(t("Too low: at least {money}.", { money: money(least) }));
    isMaximum && isLeading && bid.amount === ownBid?.amount && amount.refuse(t("This is already your maximum bid. Please enter another amount."));
    const typo = bid.amount === warnedAmount ? "" : typoWarning(bid, least, about);
    warnedAmount = bid.amount;
    if (typo || pricedAmount !== bid.amount) {
      await showCost(bid);
      throw new Said(`${typo} ${t("No bid was placed yet. Check the total, then confirm.")}`.trim());
    }
    result = bidResultText(await placeBid(own.sale, now.lot, bid, isMaximum), bid, isMaximum);
    // Watching brings a reminder before the lot closes. The bid is valid without it.
    await grid.call("watch_lot", { sale_id, lot: now.lot }).catch(() => {});
  };
  const title = `${t("Lot {label}", { label: about.label })}: ${about.title}`;
  const text = isMaximum ? t("Bids are binding. If you win, you pay at most this total:") : t("Bids are binding: if you win, you must pay.");
  const isPlaced = await askFirst({ title, parts: [amount.element, make("p", {}, text), cost, warning], yes: t("Place a binding bid"), deed });
  return isPlaced ? result : null;
}

/** @param {string} sale_id @param {number} lot @param {BidList} list */
async function bid(sale_id, lot, { onBid, register }) {
  const read = () => Promise.all([grid.call("my_sale", { sale_id }), grid.call("lot", { sale_id, lot })]);
  let [own, page] = await read();
  if (page.now.live && isCalled(page.now)) {
    location.assign(ringAddress("live", sale_id, page.now.live.ring));
    return;
  }
  if (opensLater(own.sale) || page.now.state !== "open" || (!mayBidIn(own) && !register)) {
    location.assign(lotAddress(sale_id, lot));
    return;
  }
  if (!mayBidIn(own)) {
    if (!(await register?.())) {
      return;
    }
    [own, page] = await read();
  }
  if (own.paddle?.limit && isNothing(own.paddle.limit)) {
    sayForNow(toast, "info", t("The auction house must approve you before you can bid."));
    return;
  }
  const result = await askBid(own, page);
  if (result !== null) {
    sayForNow(toast, "info", result);
    await onBid();
  }
}

const toast = make("p", { id: "quick-said", class: "message", role: "status", hidden: true });
/** @type {WeakMap<Element, HTMLButtonElement>} */
const buttons = new WeakMap();

/** Call this after each `show` of the cards. @param {LotCards} cards @param {BidList} list @param {boolean} isOpen whether the sale takes bids, if that is known */
export function offerBids(cards, list, isOpen = true) {
  toast.isConnected || at("main").append(toast);
  for (const { element, lot: { id, lot, label, state } } of cards.cards.values()) {
    if (typeof lot === "number") {
      const click = () => void bid(id, lot, list).catch((error) => sayForNow(toast, "error", failureText(error)));
      const attributes = { type: "button", class: "lot-bid", "aria-haspopup": "dialog", "data-person": "click", click };
      const button = buttons.get(element) ?? element.appendChild(make("button", attributes, t("Place bid"), make("span", { class: "unseen" }, ` ${t("Lot {label}", { label: label ?? "" })}`)));
      buttons.set(element, button);
      show(button, isOpen && state === "open");
    }
  }
}
