/** The order service owns payments and tickets, and runs the purchase saga of saga.sql. */
import { consume } from "../common/broker.js";
import { Database } from "../common/database.js";
import { Outbox } from "../common/outbox.js";
import { periodically } from "../common/periodic.js";
import { serve } from "../common/rpc.js";
import { ports, tuning } from "../common/settings.js";
import { awaitOutcomes } from "./outcomes.js";

const RESEND_INTERVAL_MS = 1000;
const RESENT_ORDERS_MAX = 1000;
const PAGE_ORDERS_MAX = 1000;

const database = new Database(ports["orders-db"]);
const outbox = new Outbox(database);
const consumer = await consume("orders", tuning.background_interval_ms, (outcomes) =>
  outbox.transact("settle_orders", JSON.stringify(outcomes)),
);

void periodically("resending commands", RESEND_INTERVAL_MS, () => outbox.transact("resend_overdue", RESENT_ORDERS_MAX));

serve(
  {
    purchase: (orders) => awaitOutcomes(orders, () => outbox.transact("place_orders", JSON.stringify(orders))),
    completed_orders: ({ event, after }) => database.call("completed_orders", event, after, PAGE_ORDERS_MAX),
    backlog: async () => (await database.call("pending_count")) + (await outbox.backlog()),
  },
  () => consumer.drain().then(() => outbox.drain()),
);
