/** Groups single items into batches. A batch grows while earlier ones are in flight, so an idle system adds no delay. */

/** Further items are rejected with `Overloaded`. */
const QUEUED_ITEMS_MAX = 8192;

export class Overloaded extends Error {}

/**
 * @template Item, Result
 * @param {{itemsMax: number, inFlightMax: number, intervalMs?: number}} limits `intervalMs` spaces the starts of batches that are not full
 * @param {(items: Item[]) => Promise<Result[] | void>} run returns the items' results in order, if they have any
 * @returns {(item: Item) => Promise<Result>}
 */
export function batcher({ itemsMax, inFlightMax, intervalMs = 0 }, run) {
  /** @type {{item: Item, resolve: (result: Result) => void, reject: (error: unknown) => void}[]} */
  const queue = [];
  let inFlight = 0;

  async function send() {
    const batch = queue.splice(0, itemsMax);
    const nextAt = performance.now() + intervalMs;
    inFlight += 1;
    try {
      const results = (await run(batch.map((entry) => entry.item))) ?? [];
      batch.forEach((entry, index) => entry.resolve(results[index]));
    } catch (error) {
      for (const entry of batch) entry.reject(error);
    }
    const pauseMs = nextAt - performance.now();
    if (pauseMs > 0 && batch.length < itemsMax) await Bun.sleep(pauseMs);
    inFlight -= 1;
    flush();
  }

  function flush() {
    while (queue.length && inFlight < inFlightMax) void send();
  }

  return (item) =>
    new Promise((resolve, reject) => {
      if (queue.length >= QUEUED_ITEMS_MAX) reject(new Overloaded("the queue is full"));
      else if (queue.push({ item, resolve, reject }) === 1) setImmediate(flush);
    });
}
