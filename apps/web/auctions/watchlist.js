/** Subscribes the visitor to notifications about an auction or a hold, and remembers the watched auctions. */
import { ownName } from "../accounts/identity.js";
import { grid } from "../common/page.js";
import { device, store, stored } from "../common/storage.js";

const WATCHED_AS = "spacegrid.watched";
/** The most auctions that this browser remembers as watched. Older ones are forgotten here, but still notify. */
const WATCHED_LOTS_MAX = 200;

/** @typedef {{auction_id: string} | {event_id: string, hold_id: string}} Followed */

/** @param {Followed & {stop?: boolean}} what */
const tellGrid = (what) => grid.call("follow", what);

/** @returns {string[]} */
const watched = () => stored(device, WATCHED_AS) ?? [];

/** Several people may log in at one browser. @param {string} auctionId */
const entryOf = async (auctionId) => `${await ownName()} ${auctionId}`;

/** Whether the visitor watches an auction, as far as this browser knows. @param {string} auctionId */
export async function isWatched(auctionId) {
  return watched().includes(await entryOf(auctionId));
}

/** Starts or stops the notifications about an auction. @param {string} auctionId @param {boolean} isWanted */
export async function watchLot(auctionId, isWanted) {
  await tellGrid({ auction_id: auctionId, ...(isWanted ? {} : { stop: true }) });
  const entry = await entryOf(auctionId);
  const others = watched().filter((one) => one !== entry);
  store(device, WATCHED_AS, (isWanted ? [...others, entry] : others).slice(-WATCHED_LOTS_MAX));
}

/** Requests a reminder before a hold expires. @param {string} eventId @param {string} holdId */
export function followHold(eventId, holdId) {
  tellGrid({ event_id: eventId, hold_id: holdId }).catch(() => {
    // Without the reminder the seats are still held, and the page shows a countdown.
  });
}
