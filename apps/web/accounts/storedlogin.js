/** Where the browser keeps the visitor's login. The waiting page reads it without loading the client. */
/** @import { Session } from "./identity.js" */
import { device, stored, tab } from "../common/storage.js";

/** The visitor's ID in mode `trusted`. */
export const VISITOR_AS = "spacegrid.visitor";
/** A login for one tab. */
export const SESSION_AS = "spacegrid.session";
/** An account's login, for all tabs. */
export const ACCOUNT_AS = "spacegrid.account";
/** The login of a guest who has gone to pay on a site that sends no email. It is their only way to their tickets. */
export const PAYER_AS = "spacegrid.payer";

/** The token of a guest who comes from the waiting page, and so has no holds or tickets yet. */
export const NEW_GUEST_AS = "spacegrid.new-guest";

/** @returns {Session | null} */
export function storedSession() {
  /** @type {Session | null} */
  const payer = stored(device, PAYER_AS);
  return stored(tab, SESSION_AS) ?? stored(device, ACCOUNT_AS) ?? (payer && payer.endsAt > Date.now() ? payer : null);
}
