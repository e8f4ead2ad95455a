/** Live seat maps. The edge reads an event's changes from Redis once for all its subscribers. */
import { ROW_PLACES } from "../../sale/hall.js";
import { Overloaded } from "../common/batcher.js";
import { logError } from "../common/log.js";
import { changesSince } from "../seat-map/model.js";

/** @import { Hall } from "../../sale/hall.js" */

/** A gateway merges seat changes for as long. */
const UPDATE_INTERVAL_MS = 200;
const WATCHED_EVENTS_MAX = 512;
/** @type {Record<string, "available" | "held" | "sold">} */
const STATE_NAMES = { a: "available", h: "held", s: "sold" };

/** @type {Map<string, LiveMap>} */
const watched = new Map();

class LiveMap {
  #cursor = 0;

  /** @param {Hall} hall */
  constructor(hall) {
    this.hall = hall;
    this.sections = [...hall.sections].map(([name, rows]) => {
      const states = rows.flatMap((row) => row.seats.map(() => "a"));
      return { rows, states, counts: { name, available: states.length, held: 0, sold: 0 } };
    });
    this.sectionOfRow = this.sections.flatMap((section) => section.rows.map(() => section));
    this.loaded = this.refresh();
  }

  /** Returns the data of a `seats_changed` message. */
  async refresh() {
    const changes = await changesSince(this.hall.key, this.#cursor);
    this.#cursor = changes.cursor;
    const sections = new Set();
    const seats = changes.seats.map((seat, position) => {
      const [{ label, index }] = this.hall.described(seat);
      const { rows, states, counts } = this.sectionOfRow[Math.floor(Number(seat) / ROW_PLACES) - 1];
      const [offset, state] = [index - rows[0].firstIndex, changes.states[position]];
      counts[STATE_NAMES[states[offset]]] -= 1;
      counts[STATE_NAMES[state]] += 1;
      states[offset] = state;
      sections.add(counts);
      return [label, STATE_NAMES[state]];
    });
    return { sections: [...sections], seats };
  }

  snapshot() {
    const { name, currency } = this.hall.terms;
    const sections = this.sections.map(({ rows, states, counts }) => ({
      ...counts,
      price: this.hall.money(rows[0].cents),
      states: states.join(""),
    }));
    return { name, currency, sections };
  }

  /**
   * Sends updates until the last subscriber has left.
   * @param {Bun.Server<unknown>} server
   */
  async broadcast(server) {
    const { id } = this.hall;
    // `subscribe` reports a failed load to the client.
    await this.loaded.catch(() => {});
    await Bun.sleep(UPDATE_INTERVAL_MS);
    while (server.subscriberCount(id)) {
      const interval = Bun.sleep(UPDATE_INTERVAL_MS);
      const data = await this.refresh().catch((error) => logError("reading seat changes", error));
      if (data?.seats.length) server.publish(id, JSON.stringify({ type: "seats_changed", event_id: id, data }));
      await interval;
    }
    watched.delete(id);
  }
}

/**
 * Returns the snapshot message. A subscription cannot be resumed from a cursor.
 * @param {Bun.Server<any>} server
 * @param {Bun.ServerWebSocket<unknown>} socket
 * @param {Hall} hall
 * @param {number} id the request's ID
 */
export async function subscribe(server, socket, hall, id) {
  let map = watched.get(hall.id);
  if (!map) {
    if (watched.size >= WATCHED_EVENTS_MAX) throw new Overloaded("too many events are watched");
    map = new LiveMap(hall);
    watched.set(hall.id, map);
    void map.broadcast(server);
  }
  await map.loaded;
  socket.subscribe(hall.id);
  return JSON.stringify({ type: "snapshot", id, event_id: hall.id, data: map.snapshot() });
}
