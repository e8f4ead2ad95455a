/**
 * The visitor's tickets as they were seen last, for where there is no network. A code lets whoever has it in, so they lie only
 * as long as the login does, unless the visitor wants them kept.
 */
/** @import { RowKind } from "./calls.js" */
/**
 * @typedef {{ticket_id: string, seat: string, kind?: RowKind, code: string, name?: string, picture?: string, group?: string | null, warning?: string}} KeptTicket
 * @typedef {{event_id: string, name: string, place: string, starts_at: string, time_zone?: string, is_cancelled: boolean,
 *   tickets: KeptTicket[]}} KeptEvent
 * @typedef {{owner: string, at: string, events: KeptEvent[]}} Pocket
 */
import { device, store, stored, tab } from "./storage.js";

const POCKET_AS = "spacegrid.pocket";

/** What was kept for somebody; for a visitor without a login, what was left on this device. @param {string} owner @returns {Pocket | null} */
export function pocketOf(owner) {
  const pocket = stored(tab, POCKET_AS) ?? stored(device, POCKET_AS);
  return Array.isArray(pocket?.events) && (owner === "" || pocket.owner === owner) ? pocket : null;
}

/** Whether somebody's tickets outlast this tab. @param {string} owner */
export const isOnDevice = (owner) => stored(device, POCKET_AS)?.owner === owner;

/** @param {Pocket} pocket @param {boolean} isLasting whether it is to outlast this tab */
export function fillPocket(pocket, isLasting) {
  store(tab, POCKET_AS, isLasting ? null : pocket);
  if (isLasting || isOnDevice(pocket.owner)) {
    store(device, POCKET_AS, isLasting ? pocket : null);
  }
}

export function emptyPocket() {
  store(tab, POCKET_AS, null);
  store(device, POCKET_AS, null);
}
