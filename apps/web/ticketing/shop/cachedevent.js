/** Detects an event's description that came from a cache, and is older than the event's sale rules. */
/** @import { SaleRules } from "../../../../client/npm/calls.js" */
/** @import { EventDescription } from "../../../../client/npm/spacegrid.js" */

/** A cached description may lack a rescheduling that is younger than this. */
const RECENT_MOVE_MS = 60_000;

/** @param {EventDescription} event @param {SaleRules} rules @param {number} nowMs the server's time */
export function mayBeOutdated(event, { moved, cancelled, time_zone: zone }, nowMs) {
  const isJustMoved = moved && nowMs - Date.parse(moved.at) < RECENT_MOVE_MS;
  return Boolean(isJustMoved || (cancelled && !event.cancelled) || (zone && zone !== event.time_zone));
}
