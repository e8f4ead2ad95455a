/** The texts for a lot's status and bid history. */
/** @import { LotEvent, LotNow, OwnLot, PastStep, PriceReason, SilentBid } from "../../../client/npm/calls.js" */
/** @import { Badge } from "./lots.js" */
import { t } from "../common/language.js";
import { show as money } from "../common/money.js";
import { grid, make } from "../common/page.js";
import { clockTime, dayHere } from "../common/times.js";

/** @type {Record<PriceReason, string>} */
const REASONS = {
  start: t("The price is the starting bid, as there is no competing bid."),
  bid: t("The highest bidder bid exactly this amount."),
  above_next: t("The price is at most one increment above the underbid."),
  earlier: t("Of two equal bids, the earlier one takes precedence."),
  reserve: t("A maximum bid has raised the price to the reserve."),
  doubled: t("The promoter has doubled the leading bid."),
  second_offer: t("The lot was sold by an offer after the auction."),
  agreed: t("The price was agreed after the bidding."),
};

/** @type {Record<LotEvent, (who: string) => string>} */
const EVENTS = {
  bid: (who) => t("Bid: {who}", { who }),
  bid_withdrawn: (who) => t("Bid withdrawn: {who}", { who }),
  doubled: (who) => t("Bid doubled: {who}", { who }),
  ended_late: () => t("Bidding was extended after a technical delay"),
  ended: () => t("Ended"),
  held_back: () => t("Suspended"),
  released: () => t("Bidding resumed"),
  withdrawn: () => t("Withdrawn"),
  added: () => t("Added to the catalogue"),
  changed: () => t("Catalogue entry amended"),
  unpaid: () => t("Not paid"),
  second_offer: (who) => t("After-sale offer accepted: {who}", { who }),
  called: () => t("Lot opened"),
  skipped: () => t("Lot postponed"),
  ask_changed: () => t("Next bid changed"),
  fair_warning: () => t("Fair warning"),
  paused: () => t("Bidding is paused"),
  resumed: () => t("Bidding resumed"),
  undone: () => t("Last step undone"),
  reopened: () => t("Lot reopened"),
  buyer_changed: (who) => `${t("Buyer changed")} · ${who}`,
  sold_afterwards: (who) => `${t("Sold after the bidding")} · ${who}`,
};

/** @param {LotEvent} event @param {string} who the paddle that the step concerns */
export const eventText = (event, who) => EVENTS[event](who);

/** @param {number | undefined} paddle @param {number | undefined} own */
const nameOf = (paddle, own) => (paddle !== undefined && paddle === own ? t("You") : t("Paddle {number}", { number: paddle ?? "" }));

/** The number of bids, the reserve's status, and the rule that set the price. @param {LotNow} now */
export function whyText({ why, bids, reserve_met: isMet, state }) {
  const reserve = isMet === undefined ? t("No reserve") : isMet ? t("Reserve met") : t("Reserve not met");
  return state === "withdrawn" ? "" : `${t("{count} bids", { count: bids })} · ${reserve}. ${why ? REASONS[why] : ""}`;
}

/** The status badge of a lot that takes no bids. @param {LotNow} now @param {number | undefined} paddle @returns {Badge} */
function outcome({ state, leader, price }, paddle) {
  if (state === "sold" && price) {
    return leader === paddle ? ["good", t("✓ You won at {price}.", { price: money(price) })] : ["muted", t("Sold to {winner} for {price}.", { winner: nameOf(leader, paddle), price: money(price) })];
  }
  const words = {
    held_back: t("Bidding on this lot is suspended. Existing bids remain valid."),
    withdrawn: t("This lot was withdrawn. All bids on it are void."),
    unpaid: t("The buyer did not pay for this lot."),
    passed: price ? t("Unsold: reserve not met.") : t("Unsold: no bids."),
  };
  return ["muted", words[/** @type {keyof typeof words} */ (state)]];
}

/**
 * The visitor's own status, with a symbol that does not depend on colour.
 * @param {LotNow} now @param {{paddle?: number, own?: OwnLot, isSilent: boolean, isCurrent: boolean}} visitor
 * @returns {Badge}
 */
export function standingText(now, { paddle, own, isSilent, isCurrent }) {
  if (now.state !== "open") {
    return outcome(now, paddle);
  }
  if (!isCurrent) {
    return ["muted", t("This information may be out of date.")];
  }
  const isLeading = paddle !== undefined && now.leader === paddle;
  if (!own?.maximum) {
    return isLeading ? ["good", t("✓ You lead the bidding.")] : ["muted", t("You have not bid.")];
  }
  const values = { money: money(own.maximum) };
  const words = [
    isLeading ? t("✓ You lead the bidding.") : t("✕ You have been outbid."),
    isLeading && !isSilent ? t("Your maximum bid: {money}", values) : t("Your bid: {money}", values),
    own.promoter ? `· ${t("The promoter adds {money}", { money: money(own.promoter) })}` : "",
  ];
  return [isLeading ? "good" : "bad", words.join(" ").trim()];
}

/** @param {PastStep} step @param {number | undefined} own the visitor's paddle @param {boolean} isSilent */
export function stepRow({ at, event, paddle, price, why, leader, is_undone: isUndone }, own, isSilent) {
  const isOfBids = paddle !== undefined || event === "ended";
  const isAnswered = event === "bid" && leader !== paddle && !isSilent;
  const after = [
    leader !== paddle && leader !== undefined ? t("Highest bidder: {who}.", { who: nameOf(leader, own) }) : "",
    isAnswered && why !== "earlier" ? t("Outbid at once by an earlier maximum bid.") : "",
    why === "earlier" || why === "reserve" ? REASONS[why] : "",
  ];
  const note = isUndone ? t("This step no longer counts.") : paddle === undefined ? "" : after.filter(Boolean).join(" ");
  return make(
    "li",
    { class: paddle !== undefined && paddle === own ? "own" : "" },
    make("span", { class: "who" }, EVENTS[event](nameOf(paddle, own))),
    isOfBids && price ? make("span", { class: "amount" }, t("Price: {money}", { money: money(price) })) : null,
    make("span", { class: "hint note" }, make("time", { datetime: at }, `${dayHere(at, grid.serverNow())}, ${clockTime(at)}`), note ? ` · ${note}` : ""),
  );
}

/** @param {SilentBid} bid @param {number | undefined} own the visitor's paddle */
export function silentRow({ paddle, amount, promoter }, own) {
  return make(
    "li",
    { class: paddle === own ? "own" : "" },
    make("span", { class: "who" }, nameOf(paddle, own)),
    make("span", { class: "amount" }, money(amount)),
    promoter ? make("span", { class: "hint note" }, make("span", { class: "badge good" }, t("Doubled")), " ", t("The promoter adds {money}", { money: money(promoter) })) : null,
  );
}
