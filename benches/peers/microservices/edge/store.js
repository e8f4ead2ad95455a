/** Implements the store of the shared front (benches/peers/sale) by batched calls to the services. */
import { batcher } from "../common/batcher.js";
import { client } from "../common/rpc.js";
import { tuning } from "../common/settings.js";

export const inventory = client("inventory");
export const orders = client("orders");

// Each service has its own queue, so that holds continue while the order service is down.
const limits = { itemsMax: tuning.batch_requests_max, inFlightMax: tuning.batches_in_flight, intervalMs: tuning.batch_interval_ms };
/** @type {(request: object) => Promise<string>} */
const holdOrRelease = batcher(limits, (requests) => inventory("hold_or_release", requests));
/** @type {(request: object) => Promise<{answer: string, reference: string}>} */
const purchase = batcher(limits, (requests) => orders("purchase", requests));

/** @type {import("../../sale/batches.js").Store} */
export async function store([procedure, event, hold, buyer, ...values]) {
  if (procedure === "release") return holdOrRelease({ event, hold, buyer });
  if (procedure === "confirm") {
    const { answer, reference } = await purchase({ event, hold, buyer, reference: values[1] });
    return `${answer} ${encodeURIComponent(reference)}`;
  }
  const [limit, expiry, wanted] = values;
  const seats = procedure === "hold" ? wanted.split(",") : undefined;
  return holdOrRelease({ event, hold, buyer, seats, quantity: seats?.length ?? wanted, seats_max: limit, expires_ms: expiry });
}
