/**
 * The relay of the transactional outbox. A transaction returns the rows that it added, and the relay publishes them right after
 * the commit. Polling finds the rows that a crash or a broker outage left behind.
 */
import { batcher, Overloaded } from "./batcher.js";
import { publish, SUBJECTS } from "./broker.js";
import { logError } from "./log.js";
import { periodically } from "./periodic.js";
import { tuning } from "./settings.js";

/** @typedef {{id: number, subject: string, items: unknown[]}} Row */

const POLL_INTERVAL_MS = tuning.publishes_on_commit ? 250 : 50;
const BATCH_ROWS_MAX = 512;
/** With so many unpublished rows, the service rejects requests. */
const BACKLOG_ROWS_MAX = 100_000;

export class Outbox {
  #database;
  #isFull = false;
  /** @type {Map<string, (row: Row) => Promise<unknown>>} */
  #publishers = new Map();
  /** @type {Set<Promise<unknown>>} */
  #relaying = new Set();
  #remove = batcher({ itemsMax: BATCH_ROWS_MAX, inFlightMax: 1, intervalMs: POLL_INTERVAL_MS }, async (ids) => {
    await this.#database.call("outbox_remove", ids);
  });

  /** @param {import("./database.js").Database} database */
  constructor(database) {
    this.#database = database;
    void periodically("polling the outbox", POLL_INTERVAL_MS, async () => {
      this.#isFull = (await this.backlog()) >= BACKLOG_ROWS_MAX;
      /** @type {Row[]} */
      const rows = await database.call("outbox_claim", BATCH_ROWS_MAX, !tuning.publishes_on_commit);
      await Promise.all(rows.map((row) => this.#relay(row)));
      return rows.length === BATCH_ROWS_MAX;
    });
  }

  /**
   * Runs a stored function that ends with `outbox_commit`, and returns its result.
   * @param {string} name
   * @param {unknown[]} values
   */
  async transact(name, ...values) {
    if (this.#isFull) throw new Overloaded("the outbox is full");
    const { result, rows } = await this.#database.call(name, ...values);
    for (const row of tuning.publishes_on_commit ? rows : []) {
      const relayed = this.#relay(row)
        .catch((error) => logError("publishing", error))
        .finally(() => this.#relaying.delete(relayed));
      this.#relaying.add(relayed);
    }
    return result;
  }

  /** @returns {Promise<number>} */
  backlog() {
    return this.#database.call("outbox_backlog");
  }

  async drain() {
    await Promise.all(this.#relaying);
  }

  /** @param {Row} row */
  async #relay(row) {
    const { subject } = row;
    let publisher = this.#publishers.get(subject);
    if (!publisher) {
      // No response waits for the seat map, so its changes can share fewer messages.
      const intervalMs = subject === SUBJECTS["seat-map"] ? tuning.background_interval_ms : 0;
      const limits = { itemsMax: BATCH_ROWS_MAX, inFlightMax: 1, intervalMs };
      publisher = batcher(limits, (rows) => publish(subject, rows.flatMap(({ items }) => items)));
      this.#publishers.set(subject, publisher);
    }
    await publisher(row);
    this.#remove(row.id).catch((error) => logError("removing published rows", error));
  }
}
