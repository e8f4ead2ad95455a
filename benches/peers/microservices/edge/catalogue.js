/** Creates events in the inventory, and caches their immutable data. */
import { Hall } from "../../sale/hall.js";
import { inventory } from "./store.js";

/** Beyond this number, the event that was loaded first is evicted. */
const CACHED_EVENTS_MAX = 512;

/** @type {Map<string, Promise<Hall | undefined>>} */
const cache = new Map();

/**
 * Concurrent requests for an event share one call to the inventory.
 * @param {string} id
 */
export function findHall(id) {
  let hall = cache.get(id);
  if (!hall) {
    if (cache.size >= CACHED_EVENTS_MAX) cache.delete(cache.keys().next().value ?? "");
    hall = inventory("find_event", id).then((found) => (found ? new Hall(found.terms, id, String(found.event)) : undefined));
    cache.set(id, hall);
    hall.then(
      (found) => found ?? cache.delete(id),
      () => cache.delete(id),
    );
  }
  return hall;
}

/** @param {import("../../sale/hall.js").Terms} terms */
export async function createEvent(terms) {
  const { id, sections } = new Hall(terms);
  const rows = [...sections].flatMap(([section, own]) =>
    own.map(({ number, cents, seats }) => ({ section, number, cents, length: seats.length })),
  );
  await inventory("create_event", { id, terms, rows });
  return { event_id: id, seats: rows.reduce((sum, row) => sum + row.length, 0) };
}
