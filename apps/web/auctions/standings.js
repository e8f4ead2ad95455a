/** The single auctions that the visitor has bid on. A lead is shown only while the subscription is live. */
/**
 * @import { Auction, AuctionEvents, OwnBid, Page, Subscription } from "../../../client/npm/spacegrid.js"
 * @typedef {[kind: string, text: string]} Badge
 * @typedef {{bid: OwnBid, auction?: Auction, watch?: Subscription, isHeard: boolean}} Lot an auction with the visitor's latest valid bid
 */
import { refill } from "../common/elements.js";
import { t } from "../common/language.js";
import { show as money } from "../common/money.js";
import { grid, make, onOld } from "../common/page.js";
import { moment } from "../common/times.js";

const BIDS_MAX = 1_000;
const UPDATES_PER_S = 5;

/** A row of one of the visitor's own lists. @param {string} href @param {Badge} badge @param {string} title @param {string} detail */
export function row(href, [kind, text], title, detail) {
  const parts = [make("span", { class: `badge ${kind}` }, text), make("strong", { dir: "auto" }, title), make("span", { class: "hint" }, detail)];
  return make("li", {}, make("a", { class: "card", href }, ...parts));
}

/** @param {Auction} auction @param {OwnBid} bid @param {boolean} isCurrent @returns {Badge} */
function standing({ status, outcome, current_price: price }, bid, isCurrent) {
  const isHighest = price?.amount === bid.amount.amount;
  if (status === "cancelled") {
    return ["muted", t("Cancelled")];
  }
  if (status === "ended") {
    return !outcome?.sold ? ["muted", t("Unsold")] : isHighest ? ["good", t("Won")] : ["muted", t("Sold to another bidder")];
  }
  if (!isCurrent) {
    return ["muted", t("Bid placed")];
  }
  return isHighest ? ["good", t("You lead")] : ["bad", t("Outbid")];
}

export class OwnBids {
  /** @param {HTMLElement} list @param {number} lotsMax the most auctions shown: running ones first, then the newest @param {() => void} onShown */
  constructor(list, lotsMax, onShown) {
    this.list = list;
    this.lotsMax = lotsMax;
    this.onShown = onShown;
    /** @type {Map<string, Lot>} */
    this.lots = new Map();
    this.isOld = false;
    this.readings = 0;
    onOld((isOld) => {
      this.isOld = isOld;
      this.show();
    });
  }

  async read() {
    const reading = ++this.readings;
    /** @type {Page<OwnBid>} */
    const { items } = await grid.get(`/v1/me/bids?limit=${BIDS_MAX}`);
    if (reading !== this.readings) {
      return;
    }
    const before = this.lots;
    this.lots = new Map();
    const standingBids = items.filter((bid) => !bid.withdrawn);
    for (const bid of standingBids.sort((a, b) => Number(b.status === "open") - Number(a.status === "open"))) {
      if (!this.lots.has(bid.auction_id) && this.lots.size < this.lotsMax) {
        this.lots.set(bid.auction_id, Object.assign(before.get(bid.auction_id) ?? { isHeard: false }, { bid }));
      }
    }
    before.forEach((lot, id) => this.lots.has(id) || lot.watch?.close());
    await Promise.all([...this.lots].map(([id, lot]) => this.follow(id, lot)));
    this.show();
  }

  /** @param {string} id @param {Lot} lot */
  async follow(id, lot) {
    if (lot.bid.status === "open") {
      lot.watch ??= this.watch(id, lot);
    }
    if (!lot.isHeard && lot.auction?.status !== lot.bid.status) {
      const auction = await grid.get(`/v1/auctions/${id}`);
      lot.auction = lot.isHeard ? lot.auction : auction;
    }
  }

  /** @param {string} id @param {Lot} lot */
  watch(id, lot) {
    // The list stays correct if this fails, and the next read tries again.
    const readAgain = () => void this.read().catch(() => {});
    return grid.watchAuction(id, {
      updatesPerS: UPDATES_PER_S,
      onSnapshot: (auction) => {
        const hasMissedSome = lot.isHeard;
        Object.assign(lot, { auction, isHeard: true });
        this.show();
        hasMissedSome && readAgain();
      },
      onEvent: (type, data) => {
        const ends = { auction_ended: { status: "ended", outcome: data }, auction_cancelled: { status: "cancelled" } };
        Object.assign(lot.auction ?? {}, type === "auction_ended" ? ends.auction_ended : type === "auction_cancelled" ? ends.auction_cancelled : data);
        const { own, amount } = /** @type {Partial<AuctionEvents["bid_placed"]>} */ (data);
        if (own && type === "bid_placed" && amount) {
          lot.bid = { ...lot.bid, amount };
        } else if (own && type === "bid_withdrawn") {
          readAgain();
        }
        this.show();
      },
      onError: () => {
        Object.assign(lot, { watch: undefined, isHeard: false });
        this.show();
      },
    });
  }

  show() {
    const rows = [...this.lots].flatMap(([id, { auction, bid, isHeard }]) => {
      if (!auction) {
        return [];
      }
      const details = [t("Your bid: {money}", { money: money(bid.amount) })];
      if (auction.current_price && auction.current_price.amount !== bid.amount.amount) {
        details.push(t("Highest bid: {money}", { money: money(auction.current_price) }));
      }
      if (auction.status === "open") {
        details.push(t("Ends {time}", { time: moment(auction.end_time, grid.serverNow()) }));
      }
      return [row(`/auction/${id}`, standing(auction, bid, isHeard && !this.isOld), auction.title, details.join(" · "))];
    });
    refill(this.list, rows);
    this.onShown();
  }
}
