/** Where the browser keeps the visitor's login. The waiting page reads it without loading the client. */
/** @import { Session } from "./identity.js" */
import { device, store, stored, tab } from "../common/storage.js";

/** The visitor's ID in mode `trusted`. */
export const VISITOR_AS = "spacegrid.visitor";
/** A login for one tab. */
export const SESSION_AS = "spacegrid.session";
/** An account's login, for all tabs. */
export const ACCOUNT_AS = "spacegrid.account";
/** The login of a guest who has gone to pay on a site that sends no email. It is their only way to their tickets. */
export const PAYER_AS = "spacegrid.payer";
/** The login of a guest in a waiting room, until they go to pay. A new tab then needs no CAPTCHA, and finds the basket. */
export const QUEUED_AS = "spacegrid.queued";

/** The token of a guest who comes from the waiting page, and so has no holds or tickets yet. */
export const NEW_GUEST_AS = "spacegrid.new-guest";

/** @param {string} name @returns {Session | null} */
function validOnDevice(name) {
  /** @type {Session | null} */
  const kept = stored(device, name);
  return kept && kept.endsAt > Date.now() ? kept : null;
}

/** A queued guest's login becomes this tab's own, because it leaves the device at the checkout. @returns {Session | null} */
export function storedSession() {
  const own = stored(tab, SESSION_AS) ?? stored(device, ACCOUNT_AS);
  const queued = own ? null : validOnDevice(QUEUED_AS);
  queued && store(tab, SESSION_AS, queued);
  return own ?? queued ?? validOnDevice(PAYER_AS);
}
