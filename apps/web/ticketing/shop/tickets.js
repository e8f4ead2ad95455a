/** An event with the visitor's tickets for it: their codes, and saving, transferring and returning them. */
/** @import { Order, SaleRules } from "../../../../client/npm/calls.js" */
/** @import { KeptEvent } from "./pocket.js" */
/** @import { Terms } from "./returning.js" */
/** @import { EventDescription, OwnTicket, Spacegrid } from "../../../../client/npm/spacegrid.js" */
/**
 * @typedef {OwnTicket & {client: Spacegrid, order?: Order, name?: string, picture?: string, terms?: Terms, isOffered: boolean}} Ticket includes
 *   its owner's client, and the name that it was bought for
 * @typedef {{event: EventDescription, rules: SaleRules, tickets: Ticket[], cancelledSeats: string[], isOfCounter: boolean, isOver: boolean}} Outing
 *   `isOfCounter`: has a box office order
 * @typedef {{forms: string[], onDone: (text: string) => void}} Offered the export formats, and a callback for completed actions
 */
import { askAddress } from "../../desk/about.js";
import { attempt } from "../../accounts/forms.js";
import { t } from "../../common/language.js";
import { at, grid, make } from "../../common/page.js";
import { seatName, shortOf } from "../../payments/paying.js";
import { openOffers, returnTicket } from "./returning.js";
import { policyText } from "./returnpolicy.js";
import { moment, when } from "../../common/times.js";
import { transfer } from "../../accounts/transfer.js";
import { codeParts } from "./unplugged.js";

/** By this time the browser has saved the file, so its object URL can be revoked. */
const SAVED_AFTER_MS = 60_000;

/** The export formats and their button labels. @type {[format: "pdf" | "ics" | "pkpass" | "google-wallet", text: string][]} */
const FORMS = [
  ["pdf", "PDF"],
  ["ics", t("Calendar")],
  ["pkpass", "Apple Wallet"],
  ["google-wallet", "Google Wallet"],
];

/** The refund of each ticket at this moment, in percent. @param {Outing} outing */
export const sharesNow = (outing) => outing.tickets.map((ticket) => openOffers(ticket, outing).at(0)?.percent);

/** @param {Ticket} ticket @param {Offered} offered */
function passOn({ client, event_id, ticket_id, seat, terms }, { onDone }) {
  transfer({
    client,
    name: seatName(seat, terms?.kind),
    gift: { ticket: { event_id, ticket_id } },
    send: (to) => client.call("pass_on", { event_id, ticket_id, seat, to }),
    onDone,
  });
}

/** A ticket's group, check-in and former seat. @param {Ticket} ticket */
const detailsOf = ({ terms, order, ticket_id }) => terms ?? order?.tickets?.find((own) => own.ticket_id === ticket_id);

/** Whether the ticket qualifies for a full refund because its original seat was removed. @param {Ticket} ticket @param {Outing} outing */
const wasMoved = (ticket, { event }) => Boolean(detailsOf(ticket)?.moved_from) && Date.parse(event.starts_at) > grid.serverNow();

/** @param {Ticket} ticket @param {Outing} outing @param {Offered} offered */
async function giveBack(ticket, outing, { onDone }) {
  // The order's other tickets get a full refund only if they are returned together with a reseated one.
  const party = ticket.order && wasMoved(ticket, outing) ? outing.tickets.filter((one) => one.order === ticket.order && !warningOf(one) && !one.isOffered) : [];
  const outcome = await returnTicket(ticket, outing, party);
  outcome && onDone(outcome);
}

/** Saves the ticket as a file or to the phone's wallet. @param {Ticket} ticket @param {string} form */
async function save({ client, ticket_id, seat }, form) {
  const saved = await client.get(`/v1/me/tickets/${ticket_id}/${form}`);
  if (typeof saved === "string") {
    // The response is a URL where Google adds the ticket to the wallet.
    location.assign(saved);
    return;
  }
  const link = make("a", { href: URL.createObjectURL(saved), download: `${t("Ticket")} ${seat}.${form}` });
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), SAVED_AFTER_MS);
}

/** The reason that a ticket would be rejected at the door, if any. @param {Ticket} ticket */
function warningOf(ticket) {
  const [{ order }, letIn] = [ticket, detailsOf(ticket)?.let_in];
  if (letIn) {
    return t("Checked in: {time}", { time: moment(letIn, grid.serverNow()) });
  }
  if (order?.disputes?.some((dispute) => dispute.state === "open")) {
    return t("Your payment is disputed. This ticket is blocked until your bank has decided.");
  }
  return order && shortOf(order) === "all" ? t("Your payment was refunded, so this ticket is not valid. Please contact the organiser.") : undefined;
}

/** @param {Ticket} ticket @param {Outing} outing @param {Offered} offered */
function ticketItem(ticket, outing, offered) {
  const { event_id, ticket_id, isOffered, terms } = ticket;
  const warning = warningOf(ticket);
  const isFree = !warning && !isOffered && !outing.rules.cancelled;
  const isMoved = isFree && wasMoved(ticket, outing);
  const { group, moved_from: before } = detailsOf(ticket) ?? {};
  const offers = isFree ? openOffers(ticket, outing) : [];
  const right = isMoved ? t("If it does not suit you, you can return it for a full refund until the event starts.") : null;
  const keep = (/** @type {string} */ form) => void attempt(at("said"), () => save(ticket, form));
  const deed = (/** @type {string} */ name, /** @type {string} */ text, /** @type {() => void} */ click) =>
    make("button", { type: "button", class: name, "data-person": "click", click }, text);
  const buttons = [
    isFree ? deed("transfer", t("Transfer"), () => passOn(ticket, offered)) : null,
    offers.length > 0 ? deed("return", t("Return"), () => void attempt(at("said"), () => giveBack(ticket, outing, offered))) : null,
    ...FORMS.filter(([form]) => offered.forms.includes(form)).map(([form, text]) => make("button", { type: "button", click: () => keep(form) }, text)),
    make("a", { class: "button", href: askAddress({ kind: "ticket", id: ticket_id, event_id }) }, t("Get help")),
  ];
  return make(
    "li",
    {},
    ...codeParts({ ...ticket, kind: terms?.kind, warning, group }),
    before ? make("p", { class: "message info" }, t("This is your new seat. The organiser had to remove {seat}.", { seat: seatName(before) }), " ", right) : null,
    isOffered ? make("p", { class: "message info" }, t("Transfer pending. The ticket stays yours until the recipient accepts it.")) : null,
    make("div", { class: "row wrap" }, ...buttons),
    offers.length > 0 && !isMoved ? make("p", { class: "hint written return-terms" }, policyText(offers, outing.event.time_zone)) : null,
  );
}

/** The original date of a rescheduled event, and the holder's right to a full refund. @param {Outing} outing */
function movedNote(outing) {
  const { rules: { moved, cancelled }, event: { time_zone, starts_at }, tickets } = outing;
  if (!moved || cancelled) {
    return null;
  }
  const hasRight = (/** @type {Ticket} */ ticket) => openOffers(ticket, outing).some(({ until, percent }) => percent === 100 && Date.parse(until) >= Date.parse(moved.return_until));
  const isOpen = Date.parse(moved.return_until) > grid.serverNow() && tickets.some(hasRight);
  const right = isOpen ? t("If you cannot attend, you can return your tickets for a full refund until {time}.", { time: when(moved.return_until, time_zone) }) : null;
  const change = Date.parse(moved.from) === Date.parse(starts_at) ? t("The venue has changed.") : t("Original date: {time}.", { time: when(moved.from, time_zone) });
  return make("p", { class: "message info" }, change, " ", right);
}

/** The seats of an order's returned or cancelled tickets. Pushed orders lack `cancelled_tickets`, so this derives the same list. @param {Order} order */
export function cancelledSeatsOf({ stage, seats, tickets = [], refunds = [] }) {
  const valid = new Set(tickets.flatMap(({ seat, moved_from: before }) => [seat, before]));
  const ended = new Set([...refunds.flatMap((refund) => refund.seats ?? []), ...seats].filter((seat) => !valid.has(seat)));
  return stage === "paid" ? [...ended].slice(0, Math.max(0, seats.length - tickets.length)) : [];
}

/** @param {Outing} outing */
function cancelledList({ cancelledSeats }) {
  const line = (/** @type {string} */ seat) => make("li", {}, make("span", { class: "badge bad" }, t("Ticket cancelled")), " ", seatName(seat));
  return cancelledSeats.length > 0 ? make("ul", { class: "cancelled-tickets" }, ...cancelledSeats.map(line)) : null;
}

/** @param {EventDescription} event */
const placeOf = ({ artist, venue }) => [artist, venue].filter(Boolean).join(" · ");

/** @param {Outing} outing @param {Offered} offered */
export function outingCard(outing, offered) {
  const { event, rules, tickets } = outing;
  const cancelled = [t("This event is cancelled."), rules.cancelled?.reason, t("All payments are refunded automatically."), outing.isOfCounter && t("Tickets bought at the box office are refunded there.")];
  return make(
    "section",
    { class: "card" },
    make("h2", {}, make("a", { href: `/event/${event.event_id}` }, event.name)),
    make("p", { class: "hint" }, when(event.starts_at, event.time_zone)),
    make("p", { class: "hint" }, placeOf(event)),
    movedNote(outing),
    rules.cancelled ? make("p", { class: "message error" }, cancelled.filter(Boolean).join(" ")) : null,
    tickets.length > 0 ? make("ul", { class: "tickets" }, ...tickets.map((ticket) => ticketItem(ticket, outing, offered))) : null,
    cancelledList(outing),
  );
}

/** A past event. Its tickets have no code and no actions. @param {Outing} outing */
export function expiredCard(outing) {
  const { event, tickets } = outing;
  const line = (/** @type {Ticket} */ { seat, terms }) => make("li", {}, make("span", { class: "badge muted" }, t("Expired")), " ", seatName(seat, terms?.kind));
  return make(
    "section",
    { class: "card" },
    make("h3", {}, make("a", { href: `/event/${event.event_id}` }, event.name)),
    make("p", { class: "hint" }, when(event.starts_at, event.time_zone)),
    tickets.length > 0 ? make("ul", { class: "tickets" }, ...tickets.map(line)) : null,
    cancelledList(outing),
  );
}

/** The data needed to show the tickets offline at the door. @param {Outing} outing @returns {KeptEvent} */
export function forPocket({ event, rules, tickets }) {
  const { event_id, name, starts_at, time_zone } = event;
  const kept = tickets.map((one) => ({ ticket_id: one.ticket_id, seat: one.seat, code: one.code, name: one.name, picture: one.picture, kind: one.terms?.kind, group: detailsOf(one)?.group, warning: warningOf(one) }));
  return { event_id, name, starts_at, time_zone, place: placeOf(event), is_cancelled: Boolean(rules.cancelled), tickets: kept };
}
