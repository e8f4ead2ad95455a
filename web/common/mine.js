/** What the visitor has going, on the front page: seats that are held for them, tickets, the lots that they bid on, and invoices. */
/** @import { Order, OwnOrders, OwnSale } from "./calls.js" */
/** @import { EventDescription, OwnHold, OwnTicket, Page } from "./spacegrid.js" */
import { invoiceAddress } from "./addresses.js";
import { isKnown } from "./identity.js";
import { refill } from "./elements.js";
import { t } from "./language.js";
import { show as money } from "./money.js";
import { at, countAnswers, grid, show, watchOwn } from "./page.js";
import { OwnBids, row } from "./standings.js";
import { hasEnded, moment, when } from "./times.js";

/** Of each kind, the newest. */
const SHOWN_MAX = 6;
const LIST_LIMIT = 1_000;
/** Changes that come within it are read together. */
const TOGETHER_MS = 300;

/** By what they belong to, in order. @template {{event_id: string}} Thing @param {Thing[]} things */
function byEvent(things) {
  /** @type {Map<string, Thing[]>} */
  const groups = new Map();
  things.forEach((thing) => groups.set(thing.event_id, [...(groups.get(thing.event_id) ?? []), thing]));
  return [...groups].slice(0, SHOWN_MAX);
}

/** @param {string} id @returns {Promise<EventDescription>} */
const eventOf = (id) => grid.get(`/v1/events/${id}?read=stale`);

/** @param {EventDescription} event */
const cancelledRow = (event) => row("/orders", ["bad", t("Cancelled")], event.name, when(event.starts_at, event.time_zone));

/** @typedef {OwnHold & {order?: Order}} Held with the order that was begun for it */

/** @param {Held} held until when it can be paid for */
const endOf = ({ order, expires_at }) => order?.pay_until ?? expires_at;

/** @param {Held[]} holds @param {boolean} isPromised whether they are paid for, and wait for the buyer's bank */
function holdRows(holds, isPromised) {
  return byEvent(holds).map(async ([id, own]) => {
    const event = await eventOf(id);
    if (event.cancelled) {
      return cancelledRow(event);
    }
    const count = own.flatMap((hold) => hold.seats).length;
    const held = t("{count} seats reserved until {time}", { count, time: moment(own.map(endOf).sort()[0], grid.serverNow()) });
    return isPromised ? row("/orders", ["", t("Payment pending")], event.name, held) : row(`/event/${id}`, ["bad", t("Buy now")], event.name, held);
  });
}

/** Holds with what was begun to be paid of them. @param {OwnHold[]} holds @returns {Promise<Held[]>} */
async function withOrders(holds) {
  if (holds.length === 0) {
    return [];
  }
  /** @type {OwnOrders} */
  const { orders } = await grid.get("/v1/orders");
  return holds.map((hold) => ({ ...hold, order: orders.find((order) => order.order_id === hold.hold_id) }));
}

/** @param {OwnTicket[]} tickets */
function ticketRows(tickets) {
  return byEvent(tickets).map(async ([id, own]) => {
    const event = await eventOf(id);
    if (hasEnded(event.starts_at, null, grid.serverNow())) {
      return null;
    }
    return event.cancelled ? cancelledRow(event) : row("/orders", ["good", t("{count} tickets", { count: own.length })], event.name, when(event.starts_at, event.time_zone));
  });
}

/** Who leads is not said: these sales are not heard from here. @param {OwnSale[]} sales */
function saleRows(sales) {
  const rows = sales.flatMap(({ sale, lots, invoices }) => {
    const { title } = sale.terms;
    const due = invoices.filter((one) => one.state === "open");
    const count = sale.stage === "open" ? lots.filter((lot) => lot.maximum ?? lot.is_watched).length : 0;
    return [
      ...due.map((one) => row(invoiceAddress(sale.sale_id, one.number), ["bad", t("To pay: {money}", { money: money(one.due) })], title, one.reference)),
      ...lots.filter((lot) => lot.offered_until).map(({ lot }) => row("/bids", ["good", t("Second offer")], lot.title, title)),
      ...(count > 0 ? [row("/bids", ["", t("{count} lots", { count })], title, t("Your bids and watched lots"))] : []),
    ];
  });
  return rows.slice(0, SHOWN_MAX);
}

const showPart = () => show(at("mine-part"), at("mine-part").querySelector("li") !== null);

/** @type {OwnBids | null} */
let bids = null;
let isWatching = false;
/** Answers may overtake each other: only the last reading is shown. */
let readings = 0;

/** @param {() => void} onChange */
function watch(onChange) {
  let timer = 0;
  const soon = () => {
    clearTimeout(timer);
    timer = setTimeout(onChange, TOGETHER_MS);
  };
  isWatching = true;
  // A snapshot too: something may have happened between reading and watching.
  watchOwn({ onSnapshot: soon, onEvent: (type) => ["own_order_changed", "ticket_came", "own_sale_changed"].includes(type) && soon() });
}

/**
 * Reads and shows it; who has nothing sees nothing. Returns when something of it may be otherwise, by the server's clock.
 * @param {() => void} onChange told when something has become of the visitor's seats
 */
export async function showMine(onChange) {
  if (!(await isKnown())) {
    return Infinity;
  }
  const reading = ++readings;
  // Without it the rest is shown all the same.
  void grid.get("/v1/requests").then(({ requests }) => countAnswers(requests), () => {});
  bids ??= new OwnBids(at("own-bids"), SHOWN_MAX, showPart);
  /** @type {Promise<OwnSale[]>} */
  const sales = grid.get("/v1/saleroom/all-mine").then((own) => own.sales, () => []);
  const lists = ["holds", "tickets"].map((what) => grid.get(`/v1/me/${what}?limit=${LIST_LIMIT}`));
  const [, holds, tickets] = /** @type {[void, Page<OwnHold>, Page<OwnTicket>]} */ (await Promise.all([bids.read(), ...lists]));
  const held = await withOrders(holds.items);
  const payable = held.filter(({ order }) => order?.stage !== "promised");
  const waiting = held.filter(({ order }) => order?.stage === "promised");
  const rows = await Promise.all([...holdRows(payable, false), ...holdRows(waiting, true), ...ticketRows(tickets.items)]);
  rows.push(...saleRows(await sales));
  if (reading === readings) {
    refill(at("mine"), rows.filter((one) => one !== null));
    showPart();
  }
  if (rows.length > 0 && !isWatching) {
    watch(onChange);
  }
  return Math.min(...payable.map((hold) => Date.parse(endOf(hold))).filter((end) => end > grid.serverNow()));
}
