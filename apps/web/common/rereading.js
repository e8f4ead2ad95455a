/** Coalesces frequent refresh requests into sequential reads. */

/**
 * Returns a function that requests a read. Reads run one at a time, so responses stay in order, and all calls made meanwhile
 * share the next read. The function's promise resolves when a read that started after the call has finished.
 * @param {() => Promise<void>} read
 * @param {(error: unknown) => void} onError
 * @param {number} pauseMs the minimum pause between reads
 */
export function rereading(read, onError, pauseMs = 0) {
  /** @type {Promise<unknown>} */
  let rested = Promise.resolve();
  /** @type {Promise<void> | null} */
  let next = null;
  return () => {
    if (next === null) {
      next = rested.then(() => {
        next = null;
        return read().catch(onError);
      });
      rested = next.then(() => new Promise((done) => setTimeout(done, pauseMs)));
    }
    return next;
  };
}
