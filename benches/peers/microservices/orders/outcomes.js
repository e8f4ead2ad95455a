/**
 * Lets a request wait for its saga. Every instance sees each outcome through a plain subscription, whichever instance records it.
 * The buyer need not wait for that record: the inventory has committed the outcome, and its outbox guarantees the delivery.
 */
import { Overloaded } from "../common/batcher.js";
import { connection, SUBJECTS } from "../common/broker.js";

/** @typedef {{event: number | string, hold: string, buyer: string}} OrderKey */

/** After this time the client is asked to retry, and the saga continues. */
const OUTCOME_TIMEOUT_MS = 2000;
const WAITING_BATCHES_MAX = 1024;

/** @type {Set<Map<string, PromiseWithResolvers<string>>>} */
const batches = new Set();

/** @param {OrderKey} order */
const keyOf = ({ event, hold, buyer }) => `${event} ${hold} ${buyer}`;

connection.subscribe(SUBJECTS.orders, {
  callback(error, message) {
    if (error || !batches.size) return;
    for (const outcome of /** @type {(OrderKey & {answer: string})[]} */ (message.json())) {
      const key = keyOf(outcome);
      for (const batch of batches) batch.get(key)?.resolve(outcome.answer);
    }
  },
});

/**
 * Listens from before `start` runs, so that no outcome is missed.
 * @param {OrderKey[]} orders
 * @param {() => Promise<{answer: string | null, reference: string}[]>} start
 */
export async function awaitOutcomes(orders, start) {
  if (batches.size >= WAITING_BATCHES_MAX) throw new Overloaded("too many purchases are waiting");
  /** @type {Map<string, PromiseWithResolvers<string>>} */
  const batch = new Map(orders.map((order) => [keyOf(order), Promise.withResolvers()]));
  const timer = setTimeout(() => batch.forEach(({ resolve }) => resolve("unavailable")), OUTCOME_TIMEOUT_MS);
  batches.add(batch);
  try {
    const results = await start();
    for (const [index, result] of results.entries()) result.answer ??= (await batch.get(keyOf(orders[index]))?.promise) ?? null;
    return results;
  } finally {
    clearTimeout(timer);
    batches.delete(batch);
  }
}
