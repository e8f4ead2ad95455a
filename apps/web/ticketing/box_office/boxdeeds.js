/** Staff actions on an order. Any action that sends an email or moves money asks for confirmation first. */
/** @import { EventOrders, GivenBack, Order, OrderTicket, Refund } from "../../../../client/npm/calls.js" */
/** @import { HallPicker } from "../hall/hallpicker.js" */
import { followHall, isToBeHad, newHall, placeName, typedLabel } from "./boxhall.js";
import { ask, done, eventId, order as command, stand } from "./boxstand.js";
import { PAYMENT_METHODS } from "../../auctions/documents.js";
import { save } from "../../common/download.js";
import { choiceField, moneyField, textField } from "../../common/fields.js";
import { t } from "../../common/language.js";
import { digitsOf, isBelow, less, show as money, sum } from "../../common/money.js";
import { grid, make, Said } from "../../common/page.js";
import { orderNumber, shortOf } from "../../payments/paying.js";
import { askFirst } from "../../common/question.js";

/** The tickets that the buyer has not transferred. @param {Order} order */
export const ownTickets = ({ tickets = [], buyer }) => tickets.filter(({ passed_to: to }) => !to || to.user === buyer);

/** @param {Pick<OrderTicket, "seat" | "group">} ticket */
export const ticketName = ({ seat, group }) => [placeName(seat), group].filter(Boolean).join(" · ");

/** Whether the refund still has to be paid out at the box office. @param {Refund} refund */
export const isOwedAtCounter = ({ stage, detail }) => stage === "failed" && detail === "at_counter";

/** @param {string} orderId @returns {Promise<Order | undefined>} */
export async function freshOrder(orderId) {
  /** @type {Pick<EventOrders, "orders">} */
  const { orders } = await ask("/v1/shows/orders", { q: orderId });
  return orders.find((one) => one.order_id === orderId);
}

/** @param {string} text @param {boolean} checked */
function tick(text, checked) {
  const input = make("input", { type: "checkbox", checked });
  return { input, element: make("label", { class: "choice" }, input, text) };
}

/** A checkbox for each ticket. @param {OrderTicket[]} tickets */
function ticketChoice(tickets) {
  const ticks = tickets.map((ticket) => tick(`${ticketName(ticket)} · ${money(ticket.price)}`, true));
  const chosen = () => tickets.filter((_, place) => ticks[place].input.checked);
  const needed = () => {
    if (chosen().length === 0) {
      throw new Said(t("Please choose at least one ticket."));
    }
    return chosen();
  };
  return { chosen, needed, element: make("fieldset", {}, make("legend", { class: "unseen" }, t("Tickets")), ...ticks.map(({ element }) => element)) };
}

/** The method by which an order was paid, if staff pay its refund. @param {Order["counter"]} counter */
const usualMethod = (counter) => /** @type {const} */ ({ online: "bank_transfer", cash: "cash", terminal: "card_terminal" })[counter?.way ?? "online"];

/** Records that the box office has paid out the refunds it owed for these seats. @param {string} orderId @param {string[]} seats @param {object} how */
async function notePaidOut(orderId, seats, how) {
  const { refunds = [] } = (await freshOrder(orderId)) ?? {};
  for (const { refund_id } of refunds.filter((one) => isOwedAtCounter(one) && one.seats?.some((seat) => seats.includes(seat)))) {
    await command("/v1/sales/settle-refund", { order_id: orderId, refund_id, ...how });
  }
}

/** The part of a ticket's price that has not been refunded. @param {OrderTicket} ticket */
const unrefunded = ({ price, refunded }) => (refunded ? less(price, refunded) : price);

/** Whether an order's tickets still have an amount to refund. @param {Order} order */
export const refundable = ({ tickets = [] }) => tickets.some((ticket) => Number(unrefunded(ticket).amount) > 0);

/** Refunds an amount, and leaves the tickets valid. @param {Order} order */
export function refundPart({ order_id, total, counter, tickets = [] }) {
  const choice = ticketChoice(tickets);
  const amount = moneyField("refund-amount", t("Amount"), undefined, () => ({ currency: total.currency, digits: digitsOf(total.amount) }), { hint: t("Amounts are in {currency}.", { currency: total.currency }) });
  return askFirst({
    title: t("Refund part of the price?"),
    text: t("The tickets stay valid. The amount is split among the selected tickets, and deducted from any later refund."),
    parts: [choice.element, amount.element],
    yes: t("Issue refund"),
    deed: async () => {
      const [chosen, wanted] = [choice.needed(), amount.needed()];
      const most = sum(chosen.map(unrefunded)) ?? total;
      (Number(wanted.amount) > 0 && !isBelow(most, wanted)) || amount.refuse(t("Please enter an amount above zero, up to {money}.", { money: money(most) }));
      await command("/v1/orders/refund", { order_id, money: wanted, tickets: chosen.map(({ ticket_id }) => ticket_id) });
      const back = { money: money(wanted) };
      done(counter ? t("{money} is still to be refunded at the box office.", back) : t("Refund of {money} in progress", back));
    },
  });
}

/** @param {Order} order */
export function refund(order) {
  const { order_id, counter, tickets = [] } = order;
  const choice = ticketChoice(tickets);
  const atOnce = counter ? tick(t("I am paying this refund now, at the box office"), true) : null;
  const method = choiceField("refund-method", t("How does the money go back?"), usualMethod(counter), PAYMENT_METHODS);
  atOnce?.input.addEventListener("change", () => (method.element.hidden = !atOnce.input.checked));
  const effect = make("p", { class: "message", role: "status" });
  const count = () => {
    const worth = sum(choice.chosen().map(unrefunded));
    const values = { count: choice.chosen().length, money: worth ? money(worth) : "" };
    effect.textContent = worth ? t("{count} tickets will be cancelled, and up to {money} refunded to the buyer.", values) : t("Please choose at least one ticket.");
  };
  choice.element.addEventListener("change", count);
  count();
  return askFirst({
    title: t("Cancel and refund these tickets?"),
    text: t("The seats go back on sale, and the remaining amount is refunded to the buyer."),
    parts: [choice.element, effect, atOnce?.element ?? null, atOnce && method.element],
    yes: t("Cancel and refund"),
    deed: async () => {
      /** @type {GivenBack} */
      const given = await command("/v1/orders/give-back", { order_id, tickets: choice.needed().map(({ ticket_id }) => ticket_id) });
      if (!given.money || Number(given.money.amount) === 0 || shortOf(order) === "all") {
        return done(t("The seats are back on sale."));
      }
      const back = { money: money(given.money) };
      if (!atOnce) {
        return done(t("Refund of {money} in progress", back));
      }
      // The tickets are cancelled even if this fails. A refund that is not recorded as paid out stays listed as an error.
      const how = method.needed() === usualMethod(counter) ? {} : { method: method.needed() };
      const isNoted = atOnce.input.checked && (await notePaidOut(order_id, given.seats, how).then(() => true, () => false));
      return done(isNoted ? t("Tickets cancelled. Pay back {money}: {method}.", { ...back, method: PAYMENT_METHODS[method.needed()] }) : t("{money} is still to be refunded at the box office.", back));
    },
  });
}

/** One seating plan is reused for all seat changes. @type {{element: HTMLElement, picker: HallPicker, onChoice: (label: string) => void} | null} */
let drawing = null;

function hallForMoves() {
  const element = drawing?.element ?? make("div", { class: "box-moving" });
  drawing ??= { element, picker: newHall(element, { most: 1, onChange: ([label = ""]) => drawing?.onChoice(label) }), onChoice: () => {} };
  return drawing;
}

/** @param {Order} order */
export async function move({ tickets = [], counter }) {
  const hall = hallForMoves();
  await followHall();
  const which = choiceField("ticket", t("Ticket"), undefined, Object.fromEntries(tickets.map((ticket) => [ticket.ticket_id, ticketName(ticket)])));
  const to = textField("to-seat", t("New seat"), "", { max: 100, hint: t("Select it on the seating plan, or enter the section, row and seat.") });
  hall.picker.select([]);
  hall.onChoice = (label) => (to.input.value = label);
  await askFirst({
    title: t("Change the seat?"),
    text: counter ? t("The price stays the same. The old ticket becomes invalid, so print the new one.") : t("The price stays the same. The old ticket becomes invalid, and the holder gets the new one by email."),
    parts: [which.element, to.element, hall.element],
    yes: t("Change seat"),
    deed: async () => {
      const { ticket_id, seat } = tickets.find((ticket) => ticket.ticket_id === which.needed()) ?? tickets[0];
      const wanted = hall.picker.seat(typedLabel(to.needed()) ?? "") ?? to.refuse(t("This seat is not on the seating plan."));
      if (!isToBeHad(wanted)) {
        to.refuse(t("This seat is not available."));
      }
      await command("/v1/tickets/move", { ticket_id, seat, to: wanted.label });
      done(t("Moved to {seat}.", { seat: placeName(wanted.label) }));
    },
  });
}

/** @param {Order} order @param {string} who */
export function send(order, who) {
  return askFirst({
    title: t("Resend the tickets?"),
    text: t("We will email {count} tickets to {who}.", { count: ownTickets(order).length, who }),
    yes: t("Resend"),
    deed: async () => {
      await command("/v1/tickets/send", { order_id: order.order_id });
      done(t("Resending."));
    },
  });
}

/** Saves an order's tickets as one PDF. @param {Order} order @param {string} [ticketId] only this one */
export async function printTickets(order, ticketId) {
  const file = await grid.get(`/v1/events/${eventId}/orders/${order.order_id}/pdf${ticketId ? `?ticket_id=${ticketId}` : ""}`);
  save(file, `${stand.event.name} ${orderNumber(order)}.pdf`);
}

/** Prints tickets. If the order has several, asks which to print. @param {Order} order */
export async function printSome(order) {
  const tickets = ownTickets(order);
  if (tickets.length === 1) {
    return printTickets(order);
  }
  const names = Object.fromEntries(tickets.map((ticket) => [ticket.ticket_id, ticketName(ticket)]));
  const which = choiceField("ticket", t("Tickets"), undefined, names, { none: t("All tickets of this order") });
  await askFirst({ title: t("Print tickets"), parts: [which.element], yes: t("Print"), deed: () => printTickets(order, which.read()) });
}

/** @param {Order} order @param {Refund[]} refunds the failed refunds */
export function sendMoneyAgain({ order_id, total }, refunds) {
  return askFirst({
    title: t("Retry the refund?"),
    text: t("{money} will be refunded to the buyer through the payment provider.", { money: money(sum(refunds.map((one) => one.money)) ?? total) }),
    yes: t("Resend"),
    deed: async () => {
      await command("/v1/sales/retry-refunds", { order_id });
      done(t("Resending."));
    },
  });
}

/** Marks a refund as paid by other means, which stops the automatic refund. @param {Order} order @param {Refund} refund */
export function settle({ order_id, counter }, { refund_id, money: owed }) {
  const usual = usualMethod(counter);
  const method = choiceField("refund-method", t("Payment method"), usual, PAYMENT_METHODS);
  return askFirst({
    title: t("Mark as refunded?"),
    text: t("Confirm that you have paid {money} to the buyer yourself, for example in cash or by bank transfer. The automatic refund stops, and the buyer sees it as completed.", { money: money(owed) }),
    parts: [method.element],
    yes: t("Mark as refunded"),
    deed: async () => {
      // A grid that is being upgraded does not know the field yet.
      await command("/v1/sales/settle-refund", { order_id, refund_id, ...(method.needed() === usual ? {} : { method: method.needed() }) });
      done(t("Marked as refunded: {money}.", { money: money(owed) }));
    },
  });
}

/** Reverses a mistaken `settle`. @param {Order} order @param {Refund} refund */
export function reopenRefund({ order_id }, { refund_id, money: owed }) {
  return askFirst({
    title: t("Reverse a refund"),
    text: t("Use this if you marked {money} as refunded by mistake. The buyer is then owed it again.", { money: money(owed) }),
    yes: t("Reverse a refund"),
    deed: async () => {
      await command("/v1/sales/settle-refund", { order_id, refund_id, is_reversal: true });
      done(t("Manual refund reversed"));
    },
  });
}
