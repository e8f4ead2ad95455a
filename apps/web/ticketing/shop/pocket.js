/**
 * An offline copy of the visitor's tickets. A ticket code admits anyone who has it, so the copy lasts only as long as the
 * login, unless the visitor chooses to keep it.
 */
/** @import { RowKind } from "../../../../client/npm/calls.js" */
/**
 * @typedef {{ticket_id: string, seat: string, kind?: RowKind, code: string, name?: string, picture?: string, group?: string | null, warning?: string}} KeptTicket
 * @typedef {{event_id: string, name: string, place: string, starts_at: string, time_zone?: string, is_cancelled: boolean,
 *   tickets: KeptTicket[]}} KeptEvent
 * @typedef {{owner: string, at: string, events: KeptEvent[]}} Pocket
 */
import { device, store, stored, tab } from "../../common/storage.js";

const POCKET_AS = "spacegrid.pocket";

/** The owner's stored tickets. For a visitor without a login, any tickets left on this device. @param {string} owner @returns {Pocket | null} */
export function pocketOf(owner) {
  const pocket = stored(tab, POCKET_AS) ?? stored(device, POCKET_AS);
  return Array.isArray(pocket?.events) && (owner === "" || pocket.owner === owner) ? pocket : null;
}

/** Whether the owner's tickets are stored beyond this tab's lifetime. @param {string} owner */
export const isOnDevice = (owner) => stored(device, POCKET_AS)?.owner === owner;

/** @param {Pocket} pocket @param {boolean} isLasting whether to keep the copy after this tab closes */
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
