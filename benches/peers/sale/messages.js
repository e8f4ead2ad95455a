/** Handles buyers' WebSocket requests, with the same responses as a gateway (docs/reference/protocol.md). */
import { halls } from "./hall.js";
import { ticketCode, ticketId } from "./tickets.js";

/** @import { Store } from "./batches.js" */
/** @import { Hall } from "./hall.js" */

/**
 * @typedef {object} Message
 * @property {string} type
 * @property {number} id
 * @property {string} event_id
 * @property {string} [key]
 * @property {string[]} [seats]
 * @property {number} [quantity]
 * @property {string} [section]
 * @property {string} [hold_id]
 * @property {string} [payment_reference]
 */

/** @typedef {{data: object} | {code: string, detail?: object}} Outcome */
/** @typedef {(store: Store, hall: Hall, buyer: string, message: Message) => Promise<Outcome>} Call */

const SEATS_PER_REQUEST_MAX = 100;
const BAD_REQUEST = { code: "bad_request" };

/** @type {Record<string, string>} */
const TEXTS = {
  bad_request: "the request is not understood",
  not_found: "there is no such event or seat",
  seat_taken: "a seat is taken",
  too_many_seats: "the buyer may not have more seats of this event",
  not_enough_seats: "there are not that many seats side by side",
  hold_not_found: "there is no such hold",
  hold_expired: "the hold has expired",
  idempotency_conflict: "the key was used for another request",
  overloaded: "nothing was done; retry shortly",
  unavailable: "the outcome is unknown; retry with the same key",
};

/** @type {Call} */
async function hold(store, hall, buyer, { key = crypto.randomUUID(), seats: labels, quantity = 0, section }) {
  const count = labels ? labels.length : quantity;
  if (section || !Number.isInteger(count) || count < 1 || count > SEATS_PER_REQUEST_MAX) return BAD_REQUEST;
  const numbers = labels?.map((label) => hall.seat(label)).sort((one, other) => one - other);
  if (numbers?.[0] === 0) return { code: "not_found", detail: { seats: labels?.filter((label) => !hall.seat(label)) } };
  if (numbers?.some((number, place) => number === numbers[place + 1])) return BAD_REQUEST;

  const id = Bun.randomUUIDv5(buyer + key, hall.id);
  const { max_seats_per_buyer: limit, hold_seconds: seconds } = hall.terms;
  const [procedure, wish] = numbers ? ["hold", numbers.join()] : ["hold_best", String(count)];
  const said = await store([procedure, hall.key, id, buyer, String(limit), String(Date.now() + seconds * 1000), wish]);
  const [code, first, second] = said.split(" ");
  if (code === "seat_taken") return { code, detail: { seats: hall.described(first).map((seat) => seat.label) } };
  if (code === "too_many_seats") return { code, detail: { limit, has: Number(first) } };
  if (code !== "ok") return { code };
  const seats = hall.described(second);
  const total = hall.money(seats.reduce((cents, seat) => cents + seat.cents, 0));
  const expires = new Date(Number(first)).toISOString();
  return { data: { hold_id: id, seats: seats.map((seat) => seat.label), total, expires_at: expires } };
}

/** @type {Call} */
async function confirm(store, hall, buyer, { hold_id: id, payment_reference: reference }) {
  if (typeof id !== "string" || typeof reference !== "string") return BAD_REQUEST;
  // A store may add the URI-encoded reference of the payment that bought the seats.
  const [code, numbers, paid] = (await store(["confirm", hall.key, id, buyer, String(Date.now()), reference])).split(" ");
  if (code !== "ok") return { code };
  const tickets = hall.described(numbers).map(({ label, cents }) => {
    const ticket = ticketId(id, label);
    return { ticket_id: ticket, seat: label, price: hall.money(cents), code: ticketCode(ticket, hall.id, label) };
  });
  return { data: { tickets, payment_reference: paid ? decodeURIComponent(paid) : reference } };
}

/** @type {Call} */
async function release(store, hall, buyer, { hold_id: id }) {
  if (typeof id !== "string") return BAD_REQUEST;
  const [code, numbers] = (await store(["release", hall.key, id, buyer, String(Date.now())])).split(" ");
  return code === "ok" ? { data: { released: numbers.split(",").length } } : { code };
}

const CALLS = new Map([
  ["hold_seats", hold],
  ["confirm_hold", confirm],
  ["release_hold", release],
]);

/**
 * A store error is deliberately not caught: it stops the front, because the measurement would be invalid.
 * @param {Store} store
 * @param {string} buyer
 * @param {string} text
 */
export function answer(store, buyer, text) {
  /** @type {Message} */
  const message = JSON.parse(text);
  return respond(store, halls.get(message.event_id), buyer, message);
}

/**
 * @param {Store} store
 * @param {Hall | undefined} hall
 * @param {string} buyer
 * @param {Message} message
 */
export async function respond(store, hall, buyer, message) {
  const { id } = message;
  const call = CALLS.get(message.type);
  /** @type {Outcome} */
  const outcome = call && hall ? await call(store, hall, buyer, message) : { code: call ? "not_found" : "bad_request" };
  if ("data" in outcome) return JSON.stringify({ type: "reply", id, data: outcome.data });
  return rejection(id, outcome.code, outcome.detail);
}

/**
 * @param {number | undefined} id
 * @param {string} code
 * @param {object} [detail]
 */
export function rejection(id, code, detail) {
  return JSON.stringify({ type: "error", id, code, message: TEXTS[code], detail });
}
