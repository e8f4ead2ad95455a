/** An event with the visitor's tickets for it: their codes, and saving, transferring and returning them. */
/** @import { Order, SaleRules } from "./calls.js" */
/** @import { KeptEvent } from "./pocket.js" */
/** @import { EventDescription, OwnTicket, Spacegrid } from "./spacegrid.js" */
/**
 * @typedef {OwnTicket & {client: Spacegrid, order?: Order, name?: string, picture?: string, isOffered: boolean}} Ticket with
 *   whose it is, and the name that it was bought for
 * @typedef {{event: EventDescription, rules: SaleRules, tickets: Ticket[]}} Outing
 * @typedef {{forms: string[], onDone: (text: string) => void}} Offered as what tickets can be saved, and who is told of changes
 */
import { askAddress } from "./about.js";
import { attempt } from "./forms.js";
import { locale, t } from "./language.js";
import { show as money } from "./money.js";
import { answerOf, at, grid, make, show } from "./page.js";
import { seatName, shortOf } from "./paying.js";
import { moment, when } from "./times.js";
import { transfer } from "./transfer.js";
import { codeParts } from "./unplugged.js";

const HOUR_MS = 3_600_000;
/** The browser has saved a file by then. */
const SAVED_AFTER_MS = 60_000;

/** What a ticket can be saved as, with what its button says. @type {[format: "pdf" | "ics" | "pkpass" | "google-wallet", text: string][]} */
const FORMS = [
  ["pdf", "PDF"],
  ["ics", t("Calendar")],
  ["pkpass", "Apple Wallet"],
  ["google-wallet", "Google Wallet"],
];

/** Until when everything comes back, since the event was moved. @param {SaleRules} rules */
function movedUntil({ moved }) {
  return moved && Date.parse(moved.return_until) > grid.serverNow() ? moved.return_until : undefined;
}

/** How much comes back now, in percent; 0 for nothing. @param {Outing} outing */
export function shareNow({ rules, event }) {
  const leftMs = Date.parse(event.starts_at) - grid.serverNow();
  if (leftMs <= 0) {
    return 0;
  }
  return movedUntil(rules) ? 100 : (rules.returns?.find((step) => step.hours_before * HOUR_MS <= leftMs)?.percent ?? 0);
}

/** @param {Ticket} ticket @param {Offered} offered */
function passOn({ client, event_id, ticket_id, seat }, { onDone }) {
  transfer({
    client,
    name: seatName(seat),
    gift: { ticket: { event_id, ticket_id } },
    send: (to, _note, key) => client.call("pass_on", { event_id, ticket_id, seat, to }, { key }),
    onDone,
  });
}

/** @param {Ticket} ticket @param {Order} order @param {number} percent @param {Offered} offered */
async function giveBack({ client, event_id, ticket_id, seat, price }, { order_id, total, from_wallet }, percent, { onDone }) {
  const isFromWallet = from_wallet?.amount === total.amount;
  const values = { seat: seatName(seat), share: new Intl.NumberFormat(locale, { style: "percent" }).format(percent / 100), price: money(price) };
  at("back-text").textContent = isFromWallet
    ? t("{seat}: {share} of {price} comes back into your wallet, from where it was paid.", values)
    : t("{seat}: {share} of {price} comes back to you, the way it was paid.", values);
  show(at("to-wallet-part"), !isFromWallet);
  at("to-wallet").checked = false;
  if ((await answerOf(at("back-dialog"))) !== "yes") {
    return;
  }
  const toWallet = at("to-wallet").checked;
  const given = await client.call("give_back", { event_id, order_id, tickets: [ticket_id], ...(toWallet ? { to_wallet: true } : {}) });
  if (!given.money) {
    onDone(t("The ticket is returned."));
    return;
  }
  const sum = { money: money(given.money) };
  onDone(toWallet || isFromWallet ? t("{money} is on its way into your wallet", sum) : t("{money} is on its way back", sum));
}

/** Saves the ticket as a page to print, or in the phone's wallet. @param {Ticket} ticket @param {string} form */
async function save({ client, ticket_id, seat }, form) {
  const saved = await client.get(`/v1/me/tickets/${ticket_id}/${form}`);
  if (typeof saved === "string") {
    // Google adds it there.
    location.assign(saved);
    return;
  }
  const link = make("a", { href: URL.createObjectURL(saved), download: `${t("Ticket")} ${seat}.${form}` });
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), SAVED_AFTER_MS);
}

/** Why no door takes a ticket, if so. @param {Ticket} ticket */
function warningOf({ order, ticket_id }) {
  const letIn = order?.tickets?.find((own) => own.ticket_id === ticket_id)?.let_in;
  if (letIn) {
    return t("Used, {time}", { time: moment(letIn, grid.serverNow()) });
  }
  if (order?.disputes?.some((dispute) => dispute.state === "open")) {
    return t("Your bank was asked to take the money back. Until it has decided, no door takes this ticket.");
  }
  return order && shortOf(order) === "all" ? t("Your money went back, so no door takes this ticket. Ask whoever runs the event.") : undefined;
}

/** @param {Ticket} ticket @param {Outing} outing @param {Offered} offered */
function ticketItem(ticket, outing, offered) {
  const { order, event_id, ticket_id, isOffered } = ticket;
  const warning = warningOf(ticket);
  const isFree = !warning && !isOffered && !outing.rules.cancelled;
  const share = isFree ? shareNow(outing) : 0;
  const keep = (/** @type {string} */ form) => void attempt(at("said"), () => save(ticket, form));
  const deed = (/** @type {string} */ name, /** @type {string} */ text, /** @type {() => void} */ click) =>
    make("button", { type: "button", class: name, "data-person": "click", click }, text);
  const buttons = [
    isFree ? deed("transfer", t("Transfer"), () => passOn(ticket, offered)) : null,
    order && share > 0 ? deed("return", t("Return"), () => void attempt(at("said"), () => giveBack(ticket, order, share, offered))) : null,
    ...FORMS.filter(([form]) => offered.forms.includes(form)).map(([form, text]) => make("button", { type: "button", click: () => keep(form) }, text)),
    make("a", { class: "button", href: askAddress({ kind: "ticket", id: ticket_id, event_id }) }, t("Ask about this")),
  ];
  return make(
    "li",
    {},
    ...codeParts({ ...ticket, warning }),
    isOffered ? make("p", { class: "message info" }, t("You have offered this ticket to somebody. It is yours until they accept.")) : null,
    make("div", { class: "row wrap" }, ...buttons),
  );
}

/** What whoever bought for another time should know. @param {Outing} outing */
function movedNote({ rules, event: { time_zone } }) {
  if (!rules.moved || rules.cancelled) {
    return null;
  }
  const until = movedUntil(rules);
  const right = until ? t("If you cannot come, return your tickets for their full price until {time}.", { time: when(until, time_zone) }) : null;
  return make("p", { class: "message info" }, t("It was to be {time}.", { time: when(rules.moved.from, time_zone) }), " ", right);
}

/** @param {EventDescription} event */
const placeOf = ({ artist, venue }) => [artist, venue].filter(Boolean).join(" · ");

/** @param {Outing} outing @param {Offered} offered */
export function outingCard(outing, offered) {
  const { event, rules, tickets } = outing;
  const cancelled = [t("This event is cancelled."), rules.cancelled?.reason, t("Whoever has paid gets the money back by itself.")];
  return make(
    "section",
    { class: "card" },
    make("h2", {}, make("a", { href: `/event/${event.event_id}` }, event.name)),
    make("p", { class: "hint" }, when(event.starts_at, event.time_zone)),
    make("p", { class: "hint" }, placeOf(event)),
    movedNote(outing),
    rules.cancelled ? make("p", { class: "message error" }, cancelled.filter(Boolean).join(" ")) : null,
    tickets.length > 0 ? make("ul", { class: "tickets" }, ...tickets.map((ticket) => ticketItem(ticket, outing, offered))) : null,
  );
}

/** What is needed of it at the door. @param {Outing} outing @returns {KeptEvent} */
export function forPocket({ event, rules, tickets }) {
  const { event_id, name, starts_at, time_zone } = event;
  const kept = tickets.map((one) => ({ ticket_id: one.ticket_id, seat: one.seat, code: one.code, name: one.name, picture: one.picture, warning: warningOf(one) }));
  return { event_id, name, starts_at, time_zone, place: placeOf(event), is_cancelled: Boolean(rules.cancelled), tickets: kept };
}
