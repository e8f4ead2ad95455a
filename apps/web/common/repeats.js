/** Gives a repeated command the idempotency key of its earlier attempt while that attempt's outcome is unknown, so that it runs once. */
/** @import { CommandOptions } from "../../../client/npm/spacegrid.js" */
import { Doubt, errorOf, newKey, SpacegridError } from "../../../client/npm/spacegrid.js";

/** The grid remembers a key for ten minutes; this leaves a margin. */
export const KEY_MS = 9 * 60_000;
/** Beyond this, the oldest command is forgotten. */
const UNRESOLVED_MAX = 200;

/** The pages' calls and posts that change nothing. */
const QUERIES = new Set([
  "archived_requests", "catalogue", "desk", "find_lots", "hold_prices", "invoice", "lot", "lot_cost", "lot_receipts", "lot_seal", "my_sale", "orders", "person",
  "rates", "receipt_keys", "request", "requests", "rings", "sale_paddles", "signals", "video", "wallets", "/v1/halls/read", "/v1/saleroom/read-lots", "/v1/shows/find-staff",
]);
/** These set a value, so they are safe to run twice. With an old key they would be skipped, although the value may have changed since. */
const SETTERS = /^(set_\w+|assign|be_present|choose_prices|follow|give_consent|look_again|mark_read|watch_lot)$|\/((person|desk|hosts)\/set|roles|push|receivers|rate|pause|resume)$/;

/** By request. Kept only in memory, because requests may contain passwords. @type {Map<string, {key: string, doubt: Doubt, sentAt: number}>} */
const unresolved = new Map();

/**
 * @template Reply
 * @param {string} name the call or the path
 * @param {unknown} data
 * @param {CommandOptions | undefined} options
 * @param {(options: CommandOptions) => Promise<Reply>} send
 */
export async function sendOnce(name, data, options, send) {
  if (QUERIES.has(name) || Object(data).dry_run) {
    return send({ ...options, isQuery: true });
  }
  const request = JSON.stringify([name, data, options?.key]);
  const command = unresolved.get(request) ?? { key: options?.key ?? newKey(), doubt: new Doubt(), sentAt: Date.now() };
  const ownKey = options?.key ?? (SETTERS.test(name) ? newKey() : undefined);
  const [key, { doubt }] = [ownKey ?? command.key, command];
  if (Date.now() - command.sentAt > KEY_MS) {
    unresolved.delete(request);
    if (ownKey) {
      return send({ ...options, key });
    }
    // The user is asked to check first, and their next click is a new command.
    throw doubt.resolve(errorOf("key_expired", "the grid may have forgotten the key"), key);
  }
  unresolved.set(request, command);
  if (unresolved.size > UNRESOLVED_MAX) {
    unresolved.delete([...unresolved.keys()][0]);
  }
  doubt.sent();
  try {
    const reply = await send({ ...options, key });
    unresolved.delete(request);
    return reply;
  } catch (error) {
    if (!(error instanceof SpacegridError)) {
      throw error;
    }
    // A bug can strike after the command has run.
    if (error.code !== "internal") {
      doubt.rejected(error);
    }
    doubt.isRaised ? unresolved.set(request, command) : unresolved.delete(request);
    throw doubt.resolve(error, key);
  }
}
