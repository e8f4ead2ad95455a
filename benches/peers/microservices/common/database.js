/** A service's connections to whichever of its PostgreSQL servers is the primary. A standby accepts no connections. */
import pg from "pg";
import { Overloaded } from "./batcher.js";
import { logError } from "./log.js";
import { HOST, tuning } from "./settings.js";

const CONNECT_TIMEOUT_MS = 5000;
const QUERY_TIMEOUT_MS = 10_000;
/** Further calls are rejected with `Overloaded`. */
const WAITING_CALLS_MAX = 1024;
/** A table grows from nothing within seconds of an on-sale, so a cached plan must not depend on its statistics. */
const PINNED_PLANS =
  "-c plan_cache_mode=force_generic_plan -c enable_seqscan=off -c enable_bitmapscan=off -c enable_hashjoin=off -c enable_mergejoin=off";

export class Database {
  #pools;
  #primary = 0;

  /** @param {number[]} ports */
  constructor(ports) {
    this.#pools = ports.map((port) => {
      const pool = new pg.Pool({
        host: HOST,
        port,
        max: tuning.pool_connections,
        idleTimeoutMillis: 0,
        connectionTimeoutMillis: CONNECT_TIMEOUT_MS,
        query_timeout: QUERY_TIMEOUT_MS,
        options: tuning.prepares_statements ? PINNED_PLANS : undefined,
      });
      pool.on("error", (error) => logError("idle connection", error));
      pool.on("connect", (connection) => connection.on("error", (error) => logError("connection", error)));
      return pool;
    });
  }

  /**
   * Runs a stored function in its own transaction, and returns its value once the standby has the commit.
   * @param {string} name a literal, never input
   * @param {unknown[]} values
   * @returns {Promise<any>}
   */
  async call(name, ...values) {
    const connection = await this.#connect();
    // When its wait for the standby is cancelled, PostgreSQL reports success with only a warning.
    let warning;
    connection.on("notice", (notice) => {
      if (notice.severity === "WARNING") warning = new Error(notice.message);
    });
    let hasFailed = true;
    try {
      const text = `SELECT ${name}(${values.map((_, index) => `$${index + 1}`).join()}) AS value`;
      const { rows } = await connection.query({ name: tuning.prepares_statements ? name : undefined, text, values });
      if (warning) throw warning;
      hasFailed = false;
      return rows[0].value;
    } finally {
      connection.removeAllListeners("notice");
      connection.release(hasFailed);
    }
  }

  async #connect() {
    const first = this.#primary;
    if (this.#pools[first].waitingCount >= WAITING_CALLS_MAX) throw new Overloaded("too many calls wait for the database");
    for (let attempt = 0; ; attempt += 1) {
      const server = (first + attempt) % this.#pools.length;
      try {
        const connection = await this.#pools[server].connect();
        this.#primary = server;
        return connection;
      } catch (error) {
        if (attempt + 1 === this.#pools.length) throw error;
      }
    }
  }
}
