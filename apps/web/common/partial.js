/** The pages' client. It reads lists with `partial`, so that a lost partition hides only its own entries, and runs a repeated command once. */
/** @import { RequestOptions, SpacegridOptions } from "../../../client/npm/spacegrid.js" */
import { sendOnce } from "./repeats.js";
import { BadRequest, Spacegrid } from "../../../client/npm/spacegrid.js";

/** The lists that span all partitions. */
const LISTS = /^\/v1\/(events|auctions|artists|shows(\/office|\/orders)?|me\/(bids|holds|tickets)|saleroom\/(sales|find|all-mine)|reputation\/objections)$/;

/** The paths whose latest response was incomplete. @type {Set<string>} */
const incomplete = new Set();

/** Dispatches `change` after each list. */
export const listEvents = new EventTarget();

export const hasIncompleteList = () => incomplete.size > 0;

/** How long a request waits for an overloaded grid, besides its deadline, before the user is asked to try again. */
const OVERLOAD_WAIT_MS = 60_000;

/** Dispatches `wait` when any client of the page waits for an overloaded grid. The `detail` is the pause in ms. */
export const overloadEvents = new EventTarget();

export class PageClient extends Spacegrid {
  /** @param {SpacegridOptions} [options] */
  constructor(options) {
    super({ overloadWaitMs: OVERLOAD_WAIT_MS, ...options });
    this.on("overloaded", ({ retryInMs }) => overloadEvents.dispatchEvent(Object.assign(new Event("wait"), { detail: retryInMs })));
  }

  /**
   * A caller that sets `partial` itself, to either value, also deals with the result itself.
   * @override @param {string} path @param {RequestOptions} [options] @returns {Promise<any>}
   */
  async get(path, options = {}) {
    const [name] = path.split("?");
    if (!LISTS.test(name)) {
      return super.get(path, options);
    }
    // During an upgrade, a gateway of the older build may reject the parameter.
    const retry = (/** @type {unknown} */ error) => (error instanceof BadRequest ? super.get(path, { ...options, partial: false }) : Promise.reject(error));
    const list = await super.get(path, { partial: true, ...options }).catch(retry);
    if (options.partial === undefined) {
      list.missing_partitions ? incomplete.add(name) : incomplete.delete(name);
      listEvents.dispatchEvent(new Event("change"));
    }
    return list;
  }

  /** @override @type {Spacegrid["call"]} */
  call(name, data, options) {
    return sendOnce(name, data, options, (keyed) => super.call(name, data, keyed));
  }

  /** @override @type {Spacegrid["post"]} */
  post(path, body, options) {
    return sendOnce(path, body, options, (keyed) => super.post(path, body, keyed));
  }

  /** @override @type {Spacegrid["placeBid"]} */
  placeBid(auctionId, amount, options) {
    return sendOnce("place_bid", [auctionId, amount], options, (keyed) => super.placeBid(auctionId, amount, keyed));
  }

  /** @override @type {Spacegrid["withdrawBid"]} */
  withdrawBid(auctionId, bidId, options) {
    return sendOnce("withdraw_bid", bidId, options, (keyed) => super.withdrawBid(auctionId, bidId, keyed));
  }

  /** @override @type {Spacegrid["holdSeats"]} */
  holdSeats(eventId, choice, options) {
    return sendOnce("hold_seats", { eventId, ...choice, pass: undefined }, options, (keyed) => super.holdSeats(eventId, choice, keyed));
  }

  /** @override @type {Spacegrid["confirmHold"]} */
  confirmHold(eventId, holdId, reference, options) {
    return sendOnce("confirm_hold", [holdId, reference], options, (keyed) => super.confirmHold(eventId, holdId, reference, keyed));
  }

  /** @override @type {Spacegrid["releaseHold"]} */
  releaseHold(eventId, holdId, options) {
    return sendOnce("release_hold", holdId, options, (keyed) => super.releaseHold(eventId, holdId, keyed));
  }
}
