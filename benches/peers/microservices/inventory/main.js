/** The inventory service owns events, seats and holds. Its rules are stored functions, so that a batch needs one round trip. */
import { consume } from "../common/broker.js";
import { Database } from "../common/database.js";
import { Outbox } from "../common/outbox.js";
import { periodically } from "../common/periodic.js";
import { serve } from "../common/rpc.js";
import { ports } from "../common/settings.js";

const SWEEP_INTERVAL_MS = 500;
/** Bounds the locks of one transaction. */
const TRANSACTION_HOLDS_MAX = 500;
const PAGE_SEATS_MAX = 10_000;

const database = new Database(ports["inventory-db"]);
const outbox = new Outbox(database);
const consumer = await consume("inventory", 0, async (commands) => {
  while (commands.length) await outbox.transact("sell_holds", JSON.stringify(commands.splice(0, TRANSACTION_HOLDS_MAX)));
});

void periodically("expiring holds", SWEEP_INTERVAL_MS, () => outbox.transact("sweep_holds", TRANSACTION_HOLDS_MAX));

serve(
  {
    hold_or_release: (requests) => outbox.transact("hold_or_release", JSON.stringify(requests)),
    create_event: ({ id, terms, rows }) => database.call("create_event", id, terms, JSON.stringify(rows)),
    find_event: (id) => database.call("find_event", id),
    changed_seats: ([event, seat]) => database.call("changed_seats", event, seat, PAGE_SEATS_MAX),
    backlog: async () => (await consumer.backlog()) + (await outbox.backlog()),
  },
  () => consumer.drain().then(() => outbox.drain()),
);
