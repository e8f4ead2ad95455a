/**
 * The requests of one event loop iteration go to the store in one call, as the grid packs commands into one log entry.
 * They share a transaction and the wait for replicas. While all connections are busy, the next batch grows.
 */

/**
 * Runs a procedure of rules.lua. `words` has the name of the procedure, then its arguments.
 * @typedef {(words: string[]) => Promise<string>} Store
 */

/**
 * A connection that sends one batch at a time to rules.lua, and returns the responses.
 * @typedef {(words: string[]) => Promise<string>} Line
 */

/** Divided among the connections, so that the store works on one batch while the front answers another. */
const CALLS_IN_FLIGHT_MAX = 1024;

/**
 * @param {number} lines
 * @param {() => Promise<Line>} connect
 * @returns {Promise<Store>}
 */
export async function batched(lines, connect) {
  const idle = await Promise.all(Array.from({ length: lines }, connect));
  /** @type {{words: string[], resolve: (said: string) => void}[]} */
  const waiting = [];

  /** @param {Line} line */
  async function carry(line) {
    const batch = waiting.splice(0, CALLS_IN_FLIGHT_MAX / lines);
    const words = [];
    for (const call of batch) words.push(String(call.words.length), ...call.words);
    const answers = (await line(words)).split("\n");
    idle.push(line);
    flush();
    batch.forEach((call, place) => call.resolve(answers[place]));
  }

  function flush() {
    for (let line; waiting.length && (line = idle.pop()); ) void carry(line);
  }

  return (words) =>
    new Promise((resolve) => {
      if (waiting.push({ words, resolve }) === 1) setImmediate(flush);
    });
}
