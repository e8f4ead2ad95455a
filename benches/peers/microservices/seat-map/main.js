/** The projector keeps the seat map in Redis up to date. Redis has no disk or replica, because the inventory can refill it. */
import { consume } from "../common/broker.js";
import { periodically } from "../common/periodic.js";
import { client, serve } from "../common/rpc.js";
import { apply, isComplete, rebuild } from "./model.js";

const CHECK_INTERVAL_MS = 250;

const inventory = client("inventory");
const consumer = await consume("seat-map", 0, apply);

async function* changedSeats() {
  let page = await inventory("changed_seats", [0, 0]);
  while (page.length) {
    yield page;
    page = await inventory("changed_seats", page.at(-1));
  }
}

void periodically("rebuilding", CHECK_INTERVAL_MS, async () => {
  if (!(await isComplete())) await rebuild(changedSeats());
});

serve({ backlog: async () => (await consumer.backlog()) + Number(!(await isComplete())) }, consumer.drain);
