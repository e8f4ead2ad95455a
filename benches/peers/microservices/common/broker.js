/**
 * Asynchronous messages between services, through NATS JetStream. A message is a JSON array of items. Delivery is at least once
 * and in any order, so every handler is idempotent.
 */
import { jetstream } from "@nats-io/jetstream";
import { connect } from "@nats-io/transport-node";
import { batcher } from "./batcher.js";
import { logError } from "./log.js";
import { periodically } from "./periodic.js";
import { HOST, ports } from "./settings.js";

export const STREAM = "sale";
/** The subject of each service's durable consumer. The consumer of `sale.refund` is the shop that took the payment. */
export const SUBJECTS = { inventory: "sale.sell", orders: "sale.outcome", "seat-map": "sale.seats" };

/** Keeps a message below the broker's limit of 1 MiB. */
const MESSAGE_ITEMS_MAX = 1000;
const BATCH_MESSAGES_MAX = 128;
const REQUEST_TIMEOUT_MS = 2000;
const RETRY_PAUSE_MS = 250;
/** After so many attempts for each server the service exits, and its supervisor restarts it. */
const RECONNECTS_MAX = 240;
/** A pull request that was lost with its server is renewed after this time. */
const PULL_EXPIRY_MS = 2000;

export const connection = await connect({
  servers: ports.nats.map((port) => `${HOST}:${port}`),
  ignoreClusterUpdates: true,
  // Clients of the same server save a hop.
  noRandomize: true,
  maxReconnectAttempts: RECONNECTS_MAX,
  reconnectTimeWait: RETRY_PAUSE_MS,
  noAsyncTraces: true,
});
void connection.closed().then((error) => process.exit(error ? 1 : 0));
export const stream = jetstream(connection, { timeout: REQUEST_TIMEOUT_MS });

/**
 * Resolves when a majority of the brokers has the items.
 * @param {string} subject
 * @param {unknown[]} items
 */
export async function publish(subject, items) {
  for (let first = 0; first < items.length; first += MESSAGE_ITEMS_MAX) {
    await stream.publish(subject, JSON.stringify(items.slice(first, first + MESSAGE_ITEMS_MAX)));
  }
}

/**
 * Shares the service's messages with its other instances. A message is acknowledged after `handle` has succeeded.
 * @param {keyof SUBJECTS} service
 * @param {number} intervalMs the least time between batches
 * @param {(items: any[]) => Promise<unknown>} handle
 */
export async function consume(service, intervalMs, handle) {
  const consumer = await stream.consumers.get(STREAM, service);
  const submit = batcher({ itemsMax: BATCH_MESSAGES_MAX, inFlightMax: 1, intervalMs }, async (/** @type {unknown[][]} */ bodies) => {
    await handle(bodies.flat());
  });
  /** @type {import("@nats-io/jetstream").ConsumerMessages | undefined} */
  let messages;
  let lastHandled = Promise.resolve();
  let isDraining = false;

  /** @param {import("@nats-io/jetstream").JsMsg} message */
  async function deliver(message) {
    try {
      await submit(message.json());
      message.ack();
    } catch (error) {
      logError("handling a message", error);
      message.nak(RETRY_PAUSE_MS);
    }
  }

  void periodically("consuming", RETRY_PAUSE_MS, async () => {
    if (isDraining) return;
    messages = await consumer.consume({ max_messages: 2 * BATCH_MESSAGES_MAX, expires: PULL_EXPIRY_MS });
    for await (const message of messages) lastHandled = deliver(message);
  });

  return {
    async backlog() {
      const info = await consumer.info();
      return info.num_pending + info.num_ack_pending;
    },
    async drain() {
      isDraining = true;
      await messages?.close();
      await lastHandled;
      await connection.flush();
    },
  };
}
