/** The visitor's section of the front page: held seats, tickets, lots that they bid on, and invoices. */
/** @import { Order, OwnOrders, OwnSale } from "../../../client/npm/calls.js" */
/** @import { EventDescription, OwnHold, OwnTicket, Page } from "../../../client/npm/spacegrid.js" */
import { invoiceAddress } from "../auctions/addresses.js";
import { isKnown } from "../accounts/identity.js";
import { refill } from "./elements.js";
import { t } from "./language.js";
import { show as money } from "./money.js";
import { at, countAnswers, grid, show, watchOwn } from "./page.js";
import { OwnBids, row } from "../auctions/standings.js";
import { hasEnded, moment, when } from "./times.js";

/** Only this many of the newest entries of each kind are shown. */
const SHOWN_MAX = 6;
const LIST_LIMIT = 1_000;
/** Debounce delay for reloading after change events. */
const TOGETHER_MS = 300;

/** Groups items by event, in their original order, and keeps the first `SHOWN_MAX` groups. @template {{event_id: string}} Thing @param {Thing[]} things */
function byEvent(things) {
  /** @type {Map<string, Thing[]>} */
  const groups = new Map();
  things.forEach((thing) => groups.set(thing.event_id, [...(groups.get(thing.event_id) ?? []), thing]));
  return [...groups].slice(0, SHOWN_MAX);
}

/** A bounded age bypasses the caches, which may lack the cancellation that caused this load. @param {string} id @returns {Promise<EventDescription>} */
const eventOf = (id) => grid.get(`/v1/events/${id}?read=stale&max_age_ms=${TOGETHER_MS}`);

/** @param {EventDescription} event */
const cancelledRow = (event) => row("/orders", ["bad", t("Cancelled")], event.name, when(event.starts_at, event.time_zone));

/** @typedef {OwnHold & {order?: Order}} Held a hold with its order, if checkout has started */

/** @param {Held} held the hold whose payment deadline is returned */
const endOf = ({ order, expires_at }) => order?.pay_until ?? expires_at;

/** @param {Held[]} holds @param {boolean} isPromised whether their payment is pending at the buyer's bank */
function holdRows(holds, isPromised) {
  return byEvent(holds).map(async ([id, own]) => {
    const event = await eventOf(id);
    if (event.cancelled) {
      return cancelledRow(event);
    }
    const count = own.flatMap((hold) => hold.seats).length;
    const held = t("{count} seats reserved until {time}", { count, time: moment(own.map(endOf).sort()[0], grid.serverNow()) });
    return isPromised ? row("/orders", ["", t("Payment pending")], event.name, held) : row(`/event/${id}?shop`, ["bad", t("Buy now")], event.name, held);
  });
}

/** Attaches to each hold its order, if checkout has started. @param {OwnHold[]} holds @returns {Promise<Held[]>} */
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

/** The rows do not show who leads, because this page does not subscribe to these sales. @param {OwnSale[]} sales */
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
/** Counts the loads. Responses can arrive out of order, so only the latest load is rendered. */
let readings = 0;

/** @param {() => void} onChange */
function watch(onChange) {
  let timer = 0;
  const soon = () => {
    clearTimeout(timer);
    timer = setTimeout(onChange, TOGETHER_MS);
  };
  isWatching = true;
  // Reload on a snapshot too: the data may have changed between the load and the subscription.
  watchOwn({ onSnapshot: soon, onEvent: (type) => ["own_order_changed", "ticket_came", "own_sale_changed"].includes(type) && soon() });
}

/**
 * Loads and renders the section, which is hidden if empty. Returns the server time in ms of the next payment deadline, or Infinity.
 * @param {() => void} onChange called when the visitor's orders, tickets or sales change
 */
export async function showMine(onChange) {
  if (!(await isKnown())) {
    return Infinity;
  }
  const reading = ++readings;
  // If this request fails, the rest of the section is still shown.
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
