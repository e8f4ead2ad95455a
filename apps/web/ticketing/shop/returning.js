/** Returning tickets: the refund that each ticket is entitled to, and the dialog that confirms a return. */
/**
 * @import { HeldTicket, RefundOffer, ReturnTerms } from "../../../../client/npm/calls.js"
 * @import { Outing, Ticket } from "./tickets.js"
 * @typedef {HeldTicket & Pick<ReturnTerms, "order_id" | "is_payer">} Terms
 */
import { t } from "../../common/language.js";
import { show as money, sum } from "../../common/money.js";
import { answerOf, at, grid, show } from "../../common/page.js";
import { seatName } from "../../payments/paying.js";
import { openDeadlines, shareText } from "./returnpolicy.js";

/** Tickets are shown without their terms if these take longer. */
const TERMS_DEADLINE_MS = 3_000;

/**
 * Adds the return terms to one event's tickets. One response covers all tickets of an order. A reseller's tickets have no terms.
 * @param {Ticket[]} tickets
 * @returns {Promise<Ticket[]>}
 */
export async function withTerms(tickets) {
  const firstOfEach = tickets.filter((ticket) => !ticket.order || tickets.find(({ order }) => order === ticket.order) === ticket);
  /** @type {(ticket: Ticket) => Promise<ReturnTerms>} */
  const read = ({ client, event_id, ticket_id }) => client.get(`/v1/tickets/return-terms?${new URLSearchParams({ event_id, ticket_id })}`, { deadlineMs: TERMS_DEADLINE_MS });
  const answers = (await Promise.allSettled(firstOfEach.map(read))).flatMap((answer) => (answer.status === "fulfilled" ? [answer.value] : []));
  const terms = new Map(answers.flatMap(({ order_id, is_payer, tickets: held }) => held.map((one) => [one.ticket_id, { ...one, order_id, is_payer }])));
  return tickets.map((ticket) => ({ ...ticket, terms: terms.get(ticket.ticket_id) }));
}

/**
 * A ticket's refund deadlines that have not passed, earliest first. Without its terms, as during an upgrade, a buyer's ticket
 * follows the event's current rules.
 * @param {Ticket} ticket
 * @param {Outing} outing
 * @returns {(Omit<RefundOffer, "money"> & Partial<RefundOffer>)[]}
 */
export function openOffers({ terms, order, ticket_id }, { rules, event }) {
  const now = grid.serverNow();
  const isReseated = order?.tickets?.some((one) => one.ticket_id === ticket_id && one.moved_from);
  const fullUntil = isReseated ? event.starts_at : rules.moved?.return_until;
  const byRules = () => [...(fullUntil ? [{ until: fullUntil, percent: 100 }] : []), ...openDeadlines(rules, event.starts_at, now)];
  const offers = terms?.refunds ?? (order ? byRules() : []);
  return offers.filter(({ until }) => Date.parse(until) > now);
}

/** Where a refund goes. `isFixed` is false if the buyer may choose the wallet instead. @param {Ticket} ticket @param {{seat: string, share: string, price: string}} values */
function destination({ order, terms }, values) {
  if (!order || terms?.is_payer === false) {
    return { isFixed: true, text: t("{seat}: {share} of {price} will be refunded to the person who paid for it, not to you.", values) };
  }
  if (order.counter) {
    return { isFixed: true, text: t("{seat}: you will be refunded {share} of {price} at the box office.", values) };
  }
  return order.from_wallet?.amount === order.total.amount
    ? { isFixed: true, text: t("{seat}: {share} of {price} will be refunded to your wallet.", values) }
    : { isFixed: false, text: t("{seat}: {share} of {price} will be refunded to your original payment method.", values) };
}

/** @param {Ticket} ticket */
const orderIdOf = ({ terms, order }) => terms?.order_id ?? order?.order_id;

/** @param {Ticket[]} tickets */
const priceOf = (tickets) => money(sum(tickets.map((one) => one.price)) ?? tickets[0].price);

/**
 * Asks for confirmation, and returns a ticket with the rest of its table. Resolves to the message about the outcome, or to
 * nothing if the holder keeps the ticket.
 * @param {Ticket} ticket
 * @param {Outing} outing
 * @param {Ticket[]} party the tickets that also get a full refund if they are returned together with a reseated one
 */
export async function returnTicket(ticket, outing, party) {
  const { client, event_id, order, terms } = ticket;
  const table = outing.tickets.filter((one) => one === ticket || terms?.table?.includes(one.seat));
  const offers = table.flatMap((one) => openOffers(one, outing).slice(0, 1));
  const seat = table.map((one) => seatName(one.seat, one.terms?.kind)).join("; ");
  const { isFixed, text } = destination(ticket, { seat, share: shareText(offers[0]?.percent ?? 0), price: priceOf(table) });
  const refund = sum(offers.flatMap((offer) => offer.money ?? []));
  const notes = [terms?.table ? t("A table can only be returned as a whole.") : "", text, refund ? t("Refund: {money}.", { money: money(refund) }) : ""];
  at("back-text").textContent = notes.filter(Boolean).join(" ");
  at("back-all-text").textContent = party.length > 0 ? t("Return all {count} tickets of this order, for their full price of {money}", { count: party.length, money: priceOf(party) }) : "";
  show(at("back-all-part"), party.length > table.length);
  show(at("to-wallet-part"), !isFixed);
  at("back-all").checked = false;
  at("to-wallet").checked = false;
  if ((await answerOf(at("back-dialog"))) !== "yes") {
    return undefined;
  }
  const toWallet = at("to-wallet").checked;
  const tickets = (at("back-all").checked ? party : table).map((one) => one.ticket_id);
  const given = await client.call("give_back", { event_id, order_id: orderIdOf(ticket) ?? "", tickets, ...(toWallet ? { to_wallet: true } : {}) });
  if (!given.money || !order) {
    return t("Your ticket has been returned.");
  }
  const back = { money: money(given.money) };
  if (order.counter) {
    return t("Collect your refund of {money} at the box office", back);
  }
  return toWallet || isFixed ? t("Refund of {money} to your wallet in progress", back) : t("Refund of {money} in progress", back);
}
