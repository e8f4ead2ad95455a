/** The bidder's one button, with the total cost of the bid that it places. */
/**
 * @import { LiveBidOutcome, LotNow, Money, SaleHead } from "../../../../client/npm/calls.js"
 * @import { PaddleCard } from "../paddle.js"
 * @import { Ring } from "./ring.js"
 * @typedef {{lot: number, step: number, amount: Money}} Offer
 */
import { bidFields } from "../bidding.js";
import { isNothing } from "../costs.js";
import { t } from "../../common/language.js";
import { write } from "../../common/livetext.js";
import { show as money } from "../../common/money.js";
import { at, failureText, grid, isOutcomeUnknown, say } from "../../common/page.js";
import { keepReceipt } from "../receipts.js";
import { rereading } from "../../common/rereading.js";
import { writeAmount } from "./ringboard.js";

/** After its amount has changed, the button ignores presses for this long: they were meant for the old amount. */
const GUARD_MS = 700;
/** The client resends a bid after a reconnection, but only for this long: a later bid would surprise the bidder. */
const DEADLINE_MS = 5_000;

/** @type {Record<LiveBidOutcome, string>} */
const OUTCOMES = {
  accepted: "",
  below_ask: t("Too late: another bid came first."),
  not_open: t("Too late: the lot was closed. The auctioneer may reopen it."),
  paused: t("Your bid was not placed, because bidding is paused."),
  over_limit: t("This bid exceeds your bidding limit. Ask us to raise it."),
  leading_already: t("You are already the highest bidder."),
};

/** @param {Offer | null} offer */
const nameOf = (offer) => (offer ? `${offer.lot} ${offer.amount.amount}` : "");

export class BidButton {
  /** @param {Ring} ring @param {PaddleCard} paddle */
  constructor(ring, paddle) {
    this.ring = ring;
    this.paddle = paddle;
    /** The bid that the button shows. @type {Offer | null} */
    this.offer = null;
    this.guardTimer = 0;
    this.isSending = false;
    /** Whether presses were being ignored at any time since this press began. */
    this.isPressSpoilt = false;
    /** The lot that the message is about. */
    this.saidLot = 0;
    this.cost = { of: "", text: "" };
    // Errors are ignored: bidding works without the cost, and the fallback text says that charges are added.
    this.readCost = rereading(() => this.readCostNow(), () => {});
    const button = at("room-bid");
    const press = () => (this.isPressSpoilt = this.guardTimer !== 0);
    button.addEventListener("pointerdown", press);
    button.addEventListener("keydown", (event) => (event.repeat && event.key === "Enter" ? event.preventDefault() : event.repeat || press()));
    button.addEventListener("click", () => void this.click());
  }

  get needsPaddle() {
    const { sale } = this.ring;
    return sale.head?.stage === "open" && !sale.mayBid && !this.ring.isStaff && sale.ownStep >= 0;
  }

  /** The reason why the visitor cannot bid now, or the empty text. @param {LotNow | undefined} now */
  obstacle(now) {
    const { ring, ring: { sale } } = this;
    const limit = sale.own?.paddle?.limit;
    if (!ring.isCurrent || sale.ownStep < 0) {
      return t("Connecting…");
    }
    if (ring.isStaff) {
      return t("Staff cannot bid");
    }
    if (limit && isNothing(limit)) {
      return t("Not approved");
    }
    if (!ring.isCalled || now?.live?.phase === "paused" || !sale.mayBid) {
      return t("Bid now");
    }
    return now?.leader === sale.paddle && now?.reserve_met !== false ? t("You lead") : "";
  }

  show() {
    const now = this.ring.currentLot;
    const [obstacle, before] = [this.obstacle(now), nameOf(this.offer)];
    this.offer = !obstacle && now?.ask ? { lot: now.lot, step: now.step, amount: now.ask } : null;
    const { offer, needsPaddle } = this;
    if (offer && nameOf(offer) !== before) {
      this.guard();
      void this.readCost();
    }
    if (this.saidLot !== this.ring.lot) {
      this.say("");
    }
    writeAmount(at("room-bid-label"), needsPaddle ? t("Register to bid") : offer ? t("Bid {money}", { money: money(offer.amount) }) : obstacle);
    write(at("room-cost"), !offer ? "" : this.cost.of === nameOf(offer) ? this.cost.text : t("Binding, plus premium and tax"));
    at("room-bid").ariaDisabled = String(!needsPaddle && (!offer || this.isSending || this.guardTimer !== 0));
  }

  guard() {
    this.isPressSpoilt = at("room-bid").matches(":active");
    clearTimeout(this.guardTimer);
    this.guardTimer = setTimeout(() => {
      this.guardTimer = 0;
      this.show();
    }, GUARD_MS);
  }

  async readCostNow() {
    const { offer } = this;
    if (offer) {
      const { total } = await grid.call("lot_cost", { sale_id: this.ring.sale.id, lot: offer.lot, amount: offer.amount.amount });
      this.cost = { of: nameOf(offer), text: t("Binding: {money} in total", { money: money(total) }) };
      this.show();
    }
  }

  /** @param {string} text */
  say(text) {
    this.saidLot = this.ring.lot;
    say(at("room-said"), "error", text);
  }

  async click() {
    const { offer, isPressSpoilt } = this;
    this.isPressSpoilt = false;
    if (this.needsPaddle) {
      await this.paddle.register();
    } else if (offer && !this.isSending && (isPressSpoilt || this.guardTimer !== 0)) {
      this.say(t("No bid was placed, because the amount had just changed."));
    } else if (offer && !this.isSending) {
      this.isSending = true;
      this.say("");
      this.show();
      this.say(await this.send(offer));
      this.isSending = false;
      this.ring.listener.onChange();
    }
  }

  /** Returns the text for a bid that does not lead. @param {Offer} offer */
  async send(offer) {
    const { sale } = this.ring;
    try {
      const reply = await grid.call("bid_live", { ...bidFields(/** @type {SaleHead} */ (sale.head)), ...offer }, { deadlineMs: DEADLINE_MS });
      await keepReceipt(reply);
      const { outcome, is_leading: isLeading, now } = reply;
      sale.take(now);
      return outcome === "accepted" && !isLeading ? t("Outbid at once by an earlier maximum bid.") : OUTCOMES[outcome];
    } catch (error) {
      return isOutcomeUnknown(error) ? t("No answer came. If your bid has arrived, it will show here.") : failureText(error);
    }
  }
}
