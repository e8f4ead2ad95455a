/** The activity tab: an event's orders that need attention, and its activity log. */
/** @import { BuyerName, DeedKind, EventDeed, EventOrders, FoundOrders, Order } from "../../../../client/npm/calls.js" */
import { showOrders } from "./boxorder.js";
import { ask, may, number, redraw, shortTime, stand } from "./boxstand.js";
import { t } from "../../common/language.js";
import { at, make, show } from "../../common/page.js";

/** Buyer names are looked up for at most this many orders that need attention. The rest are shown without a name. */
const NAMED_MAX = 20;
/** @type {Record<DeedKind, string>} */
const DEEDS = {
  edited: t("Event edited"),
  prices_set: t("Prices changed"),
  staff_set: t("Team changed"),
  sale_opened: t("Sales started"),
  sale_closed: t("Sales closed"),
  hall_edited: t("Seating plan edited"),
  seats_added: t("Seats added"),
  seats_repriced: t("Seats repriced"),
  seats_held_back: t("Seats blocked"),
  seats_released: t("Seats released"),
  seats_taken_out: t("Seats removed"),
  moved: t("Event rescheduled"),
  cancelled: t("Event cancelled"),
  tickets_taken_back: t("Tickets cancelled"),
  tickets_moved: t("Seat changed"),
  tickets_sent: t("Tickets resent"),
  refund_settled: t("Refunded manually"),
  refund_reopened: t("Manual refund reversed"),
  part_refunded: t("Partial refund"),
  invoice_corrected: t("Invoice corrected"),
  buyers_removed: t("Queue positions and reservations removed"),
  published: t("Event published"),
  unpublished: t("Event reverted to draft"),
};

/** A user's name or, failing that, their role in the event. @param {string} user */
function actorName(user) {
  const { people, host, terms } = stand.office;
  const role = user === host ? t("Organiser") : terms?.staff?.some((member) => member.user === user) ? t("Team member") : t("Manager or former team member");
  return people.find((one) => one.user === user)?.name ?? role;
}

/** @param {EventDeed} deed */
function deedLine({ at: time, by, kind, seats, note }) {
  return make(
    "li",
    {},
    make("strong", {}, seats ? `${DEEDS[kind]}: ${number(seats)}` : DEEDS[kind]),
    make("span", { class: "hint" }, make("bdi", {}, actorName(by)), ` · ${shortTime(time)}`),
    note ? make("p", { class: "hint", dir: "auto" }, note) : null,
  );
}

/** Cached names by order ID, because each lookup costs a search request. @type {Map<string, BuyerName[]>} */
let names = new Map();

/** @param {Order[]} orders */
async function peopleOf(orders) {
  const named = may("orders") && !at("panel-activity").hidden ? orders.slice(0, NAMED_MAX) : [];
  const find = (/** @type {string} */ id) => ask("/v1/shows/orders", { q: id }).then((/** @type {FoundOrders} */ { people }) => people);
  names = new Map(await Promise.all(named.map(async ({ order_id: id }) => /** @type {const} */ ([id, names.get(id) ?? (await find(id))]))));
  return [...names.values()].flat();
}

/** Refreshes the orders that need attention. Runs on every tab, because the activity tab's link shows their count. */
export async function countNeeding() {
  const sees = may("orders", "refunds");
  /** @type {Partial<EventOrders>} */
  const { orders = [], next } = sees ? await ask("/v1/sales/orders", { needing_somebody: "true" }) : {};
  at("needing-count").textContent = number(orders.length);
  show(at("needing-count"), orders.length > 0);
  show(at("needing-part"), sees);
  showOrders(at("needing"), orders, await peopleOf(orders));
  const more = typeof next === "number" ? t("Only the latest orders are shown. Use the search to find others.") : "";
  at("needing-note").textContent = orders.length === 0 ? t("No payments need attention.") : more;
}

export function lookAtActivity() {
  const { deeds, people, is_clearing: isClearing } = stand.office;
  show(at("clearing"), isClearing);
  show(at("deeds-part"), may("edit"));
  show(at("no-deeds"), deeds.length === 0);
  redraw(at("deeds"), [deeds, people], () => deeds.map(deedLine));
}
