/** Loads the event list: upcoming events by date, or search results. */
/** @import { ShowLine } from "../../../../client/npm/calls.js" */
/** @import { Line } from "./eventcards.js" */
/** @import { EventDescription, Page } from "../../../../client/npm/spacegrid.js" */
/** @typedef {{lines: Line[], hasMore: boolean}} Programme */
import { byShow, isPast, lineOf, listedFrom } from "./eventcards.js";
import { codeOf, grid } from "../../common/page.js";

/** The server's limit for one response. */
const LINES_MAX = 200;
/** The most requests made for one list. */
const ROUNDS_MAX = 5;
/** The initial page size of a search. It is small because each result includes all its sections. */
const FOUND_MIN = 24;

/** Loads at least `shows` shows, if that many exist. One show may have many dates. @param {number} shows @param {AbortSignal} signal @returns {Promise<Programme>} */
async function next(shows, signal) {
  /** @type {Map<string, Line>} */
  const lines = new Map();
  let [from, limit, hasMore] = [listedFrom(), Math.min(LINES_MAX, 2 * shows), true];
  for (let round = 0; hasMore && round < ROUNDS_MAX && byShow([...lines.values()]).length < shows; round += 1) {
    /** @type {{shows: ShowLine[]}} */
    const { shows: some } = await grid.get(`/v1/shows?${new URLSearchParams({ from, limit: String(limit) })}`, { signal });
    some.forEach((line) => lines.set(line.event_id, line));
    [from, hasMore, limit] = [some.at(-1)?.starts_at ?? from, some.length === limit, LINES_MAX];
  }
  return { lines: [...lines.values()], hasMore: hasMore && byShow([...lines.values()]).length >= shows };
}

/** Search results are sorted here, because the server does not order them by date. @param {string} query @param {number} shows @param {AbortSignal} signal @returns {Promise<Programme>} */
async function found(query, shows, signal) {
  const limit = Math.max(FOUND_MIN, shows);
  /** @type {Page<EventDescription>} */
  const page = await grid.get(`/v1/events?${new URLSearchParams({ limit: String(limit), ...(query ? { q: query } : {}) })}`, { signal });
  const lines = page.items.map(lineOf).sort((a, b) => Number(isPast(a)) - Number(isPast(b)) || Date.parse(a.starts_at) - Date.parse(b.starts_at));
  return { lines, hasMore: page.next !== undefined };
}

/** @param {string} query @param {number} shows how many are wanted @param {AbortSignal} signal */
export function readProgramme(query, shows, signal) {
  // During an upgrade, the server may not support the list by date yet.
  const otherwise = (/** @type {unknown} */ error) => (["aborted", "overloaded", "rate_limited"].includes(codeOf(error)) ? Promise.reject(error) : found("", shows, signal));
  return query ? found(query, shows, signal) : next(shows, signal).catch(otherwise);
}
