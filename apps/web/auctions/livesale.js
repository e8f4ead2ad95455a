/** The live state of a sale, through one subscription for all its lots, with the visitor's paddle and bids. */
/**
 * @import { LotNow, OwnLot, OwnSale, RingNotices, SaleHead } from "../../../client/npm/calls.js"
 * @import { SaleEvents } from "../../../client/npm/spacegrid.js"
 * @typedef {SaleEvents["lot_step"]} Step
 * @typedef {object} Hearer
 * @property {() => void} [onUnknown] called initially and after missed steps: the visible lots must be reloaded
 * @property {(step: Step, atMs: number) => void} [onStep]
 * @property {(ring: number, notices: RingNotices) => void} [onNotices]
 * @property {() => void} [onChange] the page may need a redraw
 */
import { mayBidIn } from "./bidding.js";
import { isKnown } from "../accounts/identity.js";
import { standingOf } from "./lots.js";
import { grid } from "../common/page.js";
import { rereading } from "../common/rereading.js";

/** Steps that arrive within this time are rendered together. */
const TOGETHER_MS = 40;
const OWN_PAUSE_MS = 400;

export class LiveSale {
  /** @param {string} id @param {(error: unknown) => void} onError */
  constructor(id, onError) {
    this.id = id;
    this.onError = onError;
    /** @type {SaleHead | null} */
    this.head = null;
    /** The visitor's paddle and bids. Null until loaded, and for visitors who only watch. @type {OwnSale | null} */
    this.own = null;
    /** @type {Map<number, OwnLot>} */
    this.ownLots = new Map();
    /** The states of the lots that were read or reported. @type {Map<number, LotNow>} */
    this.nows = new Map();
    /** @type {Set<Hearer>} */
    this.hearers = new Set();
    /** The subscription delivers every step after this one; null without a subscription. @type {number | null} */
    this.heardAfter = null;
    /** The sale's step when the visitor's part was read. */
    this.ownStep = -1;
    this.timer = 0;
    this.readOwn = rereading(async () => this.takeOwn((await isKnown()) ? await grid.call("my_sale", { sale_id: id }) : null), onError, OWN_PAUSE_MS);
    this.readHead = rereading(async () => this.takeHead((await grid.call("catalogue", { sale_id: id, limit: 1 })).sale), onError, OWN_PAUSE_MS);
  }

  /** Whether the state is known to be up to date. */
  get isCurrent() {
    return this.heardAfter !== null && this.ownStep >= this.heardAfter && !document.querySelector("main.old");
  }

  get paddle() {
    return this.own?.paddle?.paddle;
  }

  get mayBid() {
    return mayBidIn(this.own);
  }

  /** @param {(error: unknown) => void} onRefused */
  watch(onRefused) {
    return grid.watchSale(this.id, {
      onSnapshot: (head) => {
        this.heardAfter = head.step;
        this.takeHead(head);
        this.ownStep < head.step && void this.readOwn();
        this.hearers.forEach((one) => one.onUnknown?.());
      },
      onEvent: (type, data, message) => {
        if (type === "lot_step") {
          this.hear(/** @type {Step} */ (data), message.timestamp ?? grid.serverNow());
        } else if (type === "sale_changed") {
          void this.readHead();
        } else if (type === "ring_changed") {
          const { ring, notices } = /** @type {SaleEvents["ring_changed"]} */ (data);
          this.hearers.forEach((one) => one.onNotices?.(ring, notices));
        }
      },
      onError: (error) => {
        this.heardAfter = null;
        this.changed();
        onRefused(error);
      },
    });
  }

  /** @param {Step} step @param {number} atMs */
  hear(step, atMs) {
    this.take(step.now);
    // Steps do not say how much of the bidding limit is used, or how high a beaten maximum bid went.
    if (this.ownLots.get(step.now.lot)?.maximum || (step.paddle !== undefined && step.paddle === this.paddle)) {
      void this.readOwn();
    }
    this.hearers.forEach((one) => one.onStep?.(step, atMs));
  }

  /** The newer of a state that was read and the known one. @param {LotNow} read */
  latest(read) {
    const known = this.nows.get(read.lot);
    return known && known.step > read.step ? known : read;
  }

  /** @param {LotNow} now */
  take(now) {
    this.nows.set(now.lot, this.latest(now));
    this.changed();
  }

  /** @param {SaleHead} head */
  takeHead(head) {
    this.head = this.head && this.head.step > head.step ? this.head : head;
    this.changed();
  }

  /** @param {OwnSale | null} own */
  takeOwn(own) {
    if (own && this.own && own.sale.step < this.ownStep) {
      return;
    }
    this.own = own;
    this.ownStep = own?.sale.step ?? Infinity;
    this.ownLots = new Map(own?.lots.map((one) => [one.lot.now.lot, one]));
    own?.lots.forEach((one) => this.take(one.lot.now));
    own ? this.takeHead(own.sale) : this.changed();
  }

  changed() {
    this.timer ||= setTimeout(() => {
      this.timer = 0;
      this.hearers.forEach((one) => one.onChange?.());
    }, TOGETHER_MS);
  }

  /** The visitor's status on a lot's card. @param {number} lot */
  ownPart(lot) {
    const [own, now] = [this.ownLots.get(lot), this.nows.get(lot)];
    return { standing: now ? standingOf(now, this.paddle, own, this.isCurrent) : null, isWatched: Boolean(own?.is_watched) };
  }

  /** @param {number} lot @param {boolean} isWanted */
  async watchLot(lot, isWanted) {
    await grid.call("watch_lot", { sale_id: this.id, lot, stop: !isWanted });
    await this.readOwn();
  }
}
