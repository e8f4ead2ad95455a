/** Error logging, throttled so that an outage does not write a line for each request. */

const LOG_INTERVAL_MS = 1000;

/** @type {Map<string, number>} */
const loggedAt = new Map();

/**
 * @param {string} activity one of a fixed set of names
 * @param {unknown} error
 */
export function logError(activity, error) {
  if (Date.now() - (loggedAt.get(activity) ?? 0) < LOG_INTERVAL_MS) return;
  loggedAt.set(activity, Date.now());
  console.error(`${new Date().toISOString()} ${activity}: ${error}`);
}
