/** Background jobs that run for the life of a service. */
import { logError } from "./log.js";

/**
 * @param {string} name
 * @param {number} intervalMs
 * @param {() => Promise<boolean | void>} job returns true if it has more work, and then runs again at once
 */
export async function periodically(name, intervalMs, job) {
  for (;;) {
    const hasMore = await job().catch((error) => logError(name, error));
    if (!hasMore) await Bun.sleep(intervalMs);
  }
}
