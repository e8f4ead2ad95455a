/** Guest user IDs that the visitor used before they had an account. Purchases stay under those IDs, so each is queried with its own token. */
/** @import { OwnAccount } from "../../../client/npm/calls.js" */
import { accountToken, hasAccount } from "./identity.js";
import { grid } from "../common/page.js";
import { PageClient } from "../common/partial.js";
import { bearer } from "../../../client/npm/spacegrid.js";

/** A token is renewed this long before it expires. */
const TOKEN_MARGIN_MS = 30_000;

/** @type {Map<string, PageClient>} */
const clients = new Map();

/** @param {string} user */
function clientOf(user) {
  let [token, goodUntil] = ["", 0];
  const fresh = async () => {
    if (goodUntil <= Date.now()) {
      const entered = await accountToken(user);
      [token, goodUntil] = [entered.access_token, Date.now() + entered.expires_in * 1_000 - TOKEN_MARGIN_MS];
    }
    return token;
  };
  const client = clients.get(user) ?? new PageClient({ identity: bearer(fresh) });
  clients.set(user, client);
  return client;
}

/** One client for each guest user ID that was merged into the visitor's account. */
export async function earlierNumbers() {
  if (!hasAccount()) {
    return [];
  }
  /** @type {OwnAccount} */
  const { moved_in: numbers = [] } = await grid.get("/v1/account");
  return numbers.map(clientOf);
}
