/** A service's configuration, which benches/drivers/microservices/stack.py passes in the environment. */

/**
 * @typedef {object} Settings
 * @property {number} port This instance's HTTP port.
 * @property {Record<"inventory" | "orders" | "inventory-db" | "orders-db" | "nats" | "redis", number[]>} ports
 * @property {Tuning} tuning
 */

/**
 * @typedef {object} Tuning Explained in stack.py.
 * @property {number} batch_requests_max
 * @property {number} batches_in_flight
 * @property {number} batch_interval_ms
 * @property {number} pool_connections
 * @property {boolean} prepares_statements
 * @property {boolean} publishes_on_commit
 * @property {number} background_interval_ms
 */

export const HOST = "127.0.0.1";

if (!process.env.SETTINGS) throw new Error("SETTINGS is not set: start the services with benches/peers/microservices/up");
export const { port, ports, tuning } = /** @type {Settings} */ (JSON.parse(process.env.SETTINGS));
