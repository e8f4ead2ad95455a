/**
 * The seat map's read model in Redis. The projector writes it, and the edges read it.
 *
 *     seats:EVENT      hash: seat → state and version, such as `h3`. A seat without an entry is available
 *     changed:EVENT    sorted set: each seat by the position of its last change
 *     complete         absent from a new Redis until the projector has rebuilt the model
 */
import { HOST, ports } from "../common/settings.js";

/** @typedef {[event: number, seat: number, version: number, state: string]} Change */

/** Lua can unpack at most 8,000 values. */
const SCRIPT_CHANGES_MAX = 2000;
const APPLY = await Bun.file(`${import.meta.dir}/apply.lua`).text();

/** @type {Bun.RedisClient | undefined} */
let shared;

/**
 * Fails at once while Redis is down, instead of queueing commands. The next command reconnects.
 * @param {string} command
 * @param {string[]} values
 */
async function send(command, values) {
  const client = (shared ??= new Bun.RedisClient(`redis://${HOST}:${ports.redis[0]}`, { autoReconnect: false }));
  try {
    return await client.send(command, values);
  } catch (error) {
    if (shared === client) shared = undefined;
    client.close();
    throw error;
  }
}

/** @param {Change[]} changes */
export async function apply(changes) {
  /** @type {Map<string, Change>} */
  const newest = new Map();
  for (const change of changes) {
    const [event, seat, version] = change;
    const key = `${event} ${seat}`;
    if (version > (newest.get(key)?.[2] ?? 0)) newest.set(key, change);
  }
  const merged = Array.from(newest.values(), (change) => change.map(String));
  while (merged.length) await send("EVAL", [APPLY, "0", JSON.stringify(merged.splice(0, SCRIPT_CHANGES_MAX))]);
}

export async function isComplete() {
  return Boolean(await send("EXISTS", ["complete"]));
}

/** @param {AsyncIterable<Change[]>} pages */
export async function rebuild(pages) {
  await send("SET", ["rebuilding", "1"]);
  for await (const page of pages) await apply(page);
  // This fails if Redis lost its data again meanwhile.
  await send("RENAME", ["rebuilding", "complete"]);
}

/**
 * @param {string} event
 * @param {string[]} seats
 * @returns {Promise<string[]>} `a`, `h` or `s` for each seat
 */
export async function statesOf(event, seats) {
  const [isUsable, values] = await Promise.all([isComplete(), seats.length ? send("HMGET", [`seats:${event}`, ...seats]) : []]);
  if (!isUsable) throw new Error("the seat map is being rebuilt");
  return values.map((/** @type {string | null} */ value) => value?.[0] ?? "a");
}

/**
 * @param {string} event
 * @param {number} cursor 0, or the cursor of the previous call
 */
export async function changesSince(event, cursor) {
  /** @type {[string, number][]} */
  const changed = await send("ZRANGE", [`changed:${event}`, `(${cursor}`, "+inf", "BYSCORE", "WITHSCORES"]);
  const seats = changed.map(([seat]) => seat);
  return { seats, states: await statesOf(event, seats), cursor: changed.at(-1)?.[1] ?? cursor };
}
