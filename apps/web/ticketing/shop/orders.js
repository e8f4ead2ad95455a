/** Loads and refreshes a user's tickets and orders, including those of earlier user IDs that were merged into the account. */
/** @import { Order, OrderChanged, OwnOrders, Person, SaleRules, Show, TicketCame } from "../../../../client/npm/calls.js" */
/** @import { Offer } from "../../accounts/offers.js" */
/** @import { EventDescription, OwnTicket, Page, Spacegrid } from "../../../../client/npm/spacegrid.js" */
/** @import { Outing, Ticket } from "./tickets.js" */
/** @typedef {{tickets: Ticket[], orders: Order[], offers: Offer[], isPartial: boolean}} Holdings */
/** @typedef {{order: Order, name: string, hasInvoice: boolean}} Named an order, its event's name, and whether it has or can have an invoice */
import { onNews } from "../../accounts/bell.js";
import { offerCode } from "../../accounts/buyer.js";
import { mayBeOutdated } from "./cachedevent.js";
import { PaymentPage } from "./checkout.js";
import { confirmLatest, notePaid, setBuyer } from "./confirmation.js";
import { attempt } from "../../accounts/forms.js";
import { description, goToLogin, goToRegister, hasAccount, hasLogin, isByLink, isKnown, isPassing, offersAccounts, onSession, ownName } from "../../accounts/identity.js";
import { t } from "../../common/language.js";
import { earlierNumbers } from "../../accounts/numbers.js";
import { isOpen, offersOf, showOffers } from "../../accounts/offers.js";
import { at, announce, Countdown, duration, failureText, grid, make, onOld, say, sayForNow, show, spokenDuration, startPage, watchOwn } from "../../common/page.js";
import { eventSeatName, learnRows, learnRowsAt, offerNumber } from "../../payments/paying.js";
import { pocketOf } from "./pocket.js";
import { isGone, isWaiting, pastRow, stageNews, waitingRow } from "./purchases.js";
import { withTerms } from "./returning.js";
import { mayHaveInvoice, openInvoice } from "./ticketinvoice.js";
import { cancelledSeatsOf, expiredCard, forPocket, outingCard, sharesNow } from "./tickets.js";
import { hasEnded } from "../../common/times.js";
import { hideTickets, keepTickets, showKept, startUnplugged } from "./unplugged.js";

const LIST_LIMIT = 1_000;
/** Polling interval for data without push updates: earlier user IDs, transfer offers, and everything for a visitor who came by a link. */
const READ_PERIOD_MS = 15_000;
/** Polling interval otherwise. Still needed because not every event is watched, and the offline tickets show their age. */
const CALM_PERIOD_MS = 60_000;
/** This many upcoming events are watched, so that a rescheduling or cancellation shows at once. */
const WATCHED_MAX = 8;
/** Debounce delay, so that a burst of changes causes one refresh. */
const LOOK_AFTER_MS = 150;
/** How long an event may take to load while a partition is down. */
const PROBE_MS = 1_000;
/** How long the page waits for the provider's webhook when it loads with an open payment. */
const WEBHOOK_WAIT_MS = 1_500;

const paymentPage = new PaymentPage((text) => say(at("said"), "error", text));
const orders = paymentPage.heard;
/** @type {Map<string, Promise<[EventDescription, SaleRules]>>} */
const events = new Map();
/** Profiles and transfer offers, by client and name. @type {Map<Spacegrid, Map<string, Promise<any>>>} */
const responses = new Map();
/** Each show is fetched once, to learn whether it offers invoices. @type {Map<string, Promise<Show | null>>} */
const shows = new Map();
/** By order ID, the client for the user ID that owns the order. @type {Map<string, Spacegrid>} */
const owners = new Map();
/** QR codes by ticket ID. Each is fetched once, since it never changes. @type {Map<string, string>} */
const pictures = new Map();
/** Events whose tickets this page has shown. A cancellation removes the tickets, and the page must still explain why. @type {Set<string>} */
const seen = new Set();
/** @type {Set<string>} */
const watched = new Set();
/** Clients for the merged user IDs, except those without tickets or orders. @type {Spacegrid[] | null} */
let earlier = null;
/** The formats in which this server can export tickets. */
let forms = ["pdf", "ics"];
let looking = 0;
/** Sequence number of the refresh, because responses to an older refresh may arrive late. */
let looks = 0;
let shownAs = "";
let isStopped = false;

/**
 * Reads once until `responses` is cleared, or again after a failure.
 * @template T
 * @param {Spacegrid} client @param {string} name @param {() => Promise<T>} read @returns {Promise<T>}
 */
function once(client, name, read) {
  /** @type {Map<string, Promise<any>>} */
  const own = responses.get(client) ?? new Map();
  const response = own.get(name) ?? read();
  responses.set(client, own.set(name, response));
  response.catch(() => own.delete(name));
  return response;
}

/** @param {string} id @returns {Promise<[EventDescription, SaleRules]>} */
async function readEvent(id) {
  /** @type {[EventDescription, SaleRules]} */
  const [event, rules] = await Promise.all([grid.get(`/v1/events/${id}?read=stale`), grid.get(`/v1/sales/rules?event_id=${id}`)]);
  return [mayBeOutdated(event, rules, grid.serverNow()) ? await grid.get(`/v1/events/${id}`) : event, rules];
}

/** An event's description and sale rules, cached. @param {string} id */
function eventOf(id) {
  const known = events.get(id) ?? readEvent(id);
  events.set(id, known);
  known.catch(() => events.delete(id));
  return known;
}

/** @param {Spacegrid} client @returns {Promise<Person>} */
const profileOf = (client) => once(client, "person", () => client.get("/v1/person"));

/** @param {Order} order */
const learnRowsOf = async ({ event_id: id }) => learnRowsAt(id, (await eventOf(id))[0].show?.hall_version);

/** @param {EventDescription} event */
function showOf({ event_id: id, show: card }) {
  card && shows.set(id, shows.get(id) ?? grid.get(`/v1/shows/one?event_id=${id}`).catch(() => null));
  return shows.get(id);
}

/** @param {Order} order */
const offersInvoice = async (order) => order.stage === "paid" && mayHaveInvoice(order, await showOf((await eventOf(order.event_id))[0]));

/** Fetches the event's end time only once the event could be over. @param {EventDescription} event */
const hasPassed = async (event) => hasEnded(event.starts_at, null, grid.serverNow()) && hasEnded(event.starts_at, (await showOf(event))?.about.ends_at, grid.serverNow());

/** The tickets, orders and offers of one user ID. @param {Spacegrid} client @returns {Promise<Holdings>} */
async function holdingsOf(client) {
  const isTold = client === grid && !isByLink();
  /** @type {[Page<OwnTicket>, Pick<OwnOrders, "orders">, Person, Offer[]]} */
  const [tickets, own, person, offers] = await Promise.all([
    client.get(`/v1/me/tickets?limit=${LIST_LIMIT}`),
    isTold ? { orders: [...orders.values()] } : client.get("/v1/orders"),
    // Tickets are still shown if these two requests fail.
    profileOf(client).catch(() => ({})),
    isByLink() ? [] : once(client, "offers", () => offersOf(client)).catch(() => []),
  ]);
  own.orders.forEach((order) => owners.set(order.order_id, client));
  const whole = tickets.items.map((ticket) => {
    const order = own.orders.find((one) => one.tickets?.some(({ ticket_id }) => ticket_id === ticket.ticket_id));
    const name = person.ticket_names?.findLast((one) => one.event_id === ticket.event_id && one.seats.includes(ticket.seat))?.name ?? person.name;
    const isOffered = offers.some(({ gift }) => isOpen(gift) && gift.ticket?.ticket_id === ticket.ticket_id);
    return { ...ticket, client, order, name, isOffered };
  });
  return { tickets: whole, orders: own.orders, offers: offers.filter(({ gift }) => gift.ticket), isPartial: Boolean(tickets.is_partial) };
}

/** @returns {Promise<Holdings>} */
async function allHoldings() {
  const others = earlier ?? (await earlierNumbers());
  const all = await Promise.all([grid, ...others].map(holdingsOf));
  earlier = others.filter((_, place) => all[place + 1].isPartial || all[place + 1].tickets.length + all[place + 1].orders.length > 0);
  const isPartial = all.some((one) => one.isPartial);
  return { tickets: all.flatMap((one) => one.tickets), orders: all.flatMap((one) => one.orders), offers: all.flatMap((one) => one.offers), isPartial };
}

/** The visitor's events whose partition is down. The page goes on without them. @param {Holdings} holdings @param {string} owner */
async function unreachableEvents({ tickets, orders: all, isPartial }, owner) {
  const ids = new Set(isPartial ? [...seen, ...[...all, ...(pocketOf(owner)?.events ?? [])].map((one) => one.event_id)] : []);
  tickets.forEach((ticket) => ids.delete(ticket.event_id));
  const probe = (/** @type {string} */ id) => grid.get(`/v1/events/${id}`, { deadlineMs: PROBE_MS }).then(() => ids.delete(id));
  await Promise.allSettled([...ids].map(probe));
  return ids;
}

/** Adds the QR code. If that fails, the code is still available as text. @param {Ticket} ticket */
async function withPicture(ticket) {
  const picture = pictures.get(ticket.ticket_id) ?? (await ticket.client.ticketPicture(ticket.ticket_id).catch(() => undefined));
  picture && pictures.set(ticket.ticket_id, picture);
  return { ...ticket, picture };
}

/** @param {Ticket} a @param {Ticket} b */
const bySeat = (a, b) => a.seat.localeCompare(b.seat, undefined, { numeric: true });

/** Events that the visitor has tickets for, or had until they were cancelled; the earliest first. @param {Holdings} holdings */
async function outingsOf({ tickets, orders: all }) {
  tickets.forEach((ticket) => seen.add(ticket.event_id));
  const ids = new Set([...seen, ...all.filter((order) => order.stage === "paid").map((order) => order.event_id)]);
  const found = [...ids].map(async (id) => {
    const [event, rules] = await eventOf(id);
    const isOver = await hasPassed(event);
    const held = tickets.filter((ticket) => ticket.event_id === id).sort(bySeat);
    const own = await withTerms(isOver ? held : await Promise.all(held.map(withPicture)));
    const isOfCounter = all.some((order) => order.event_id === id && order.counter);
    const cancelledSeats = all.filter((order) => order.event_id === id).flatMap(cancelledSeatsOf);
    return own.length + cancelledSeats.length > 0 || (rules.cancelled && !isOver) ? [{ event, rules, tickets: own, cancelledSeats, isOfCounter, isOver }] : [];
  });
  return (await Promise.all(found)).flat().sort((a, b) => Date.parse(a.event.starts_at) - Date.parse(b.event.starts_at));
}

/** Pays for the seats of a declined payment once more. @param {Order} order */
async function tryAgain({ event_id, order_id, total, from_wallet }) {
  say(at("said"), "info", t("Taking you to the payment page…"));
  const wanted = { event_id, hold_id: order_id, ...(from_wallet ? { from_wallet } : {}) };
  // A hold that belongs to an earlier user ID cannot be paid for with the current one.
  if (!orders.has(order_id) || !(await paymentPage.open(wanted, total))) {
    location.assign(`/event/${event_id}?shop`);
  }
}

/** Counts down how long seats are held for a retry, and refreshes when the payment deadline passes. */
const clock = new Countdown({
  tick: (leftMs) => {
    document.querySelectorAll("[data-until]").forEach((shown) => {
      shown.textContent = duration(Date.parse(shown.getAttribute("data-until") ?? "") - grid.serverNow());
    });
    if (leftMs <= 0) {
      clock.at = null;
      lookSoon();
    }
  },
  speak: (leftMs) => announce(t("{time} left to pay", { time: spokenDuration(leftMs) })),
});

/** Adds the event's name to each order, and sorts them newest first. @param {Order[]} all */
function named(all) {
  const sorted = all.filter((order) => !isGone(order)).sort((a, b) => b.ordered_at.localeCompare(a.ordered_at));
  return Promise.all(sorted.map(async (order) => ({ order, name: (await eventOf(order.event_id))[0].name, hasInvoice: await offersInvoice(order) })));
}

/** @param {Named} named */
function paymentRow({ order, name, hasInvoice }) {
  const row = pastRow(order, name);
  const click = () => void attempt(at("said"), () => openInvoice(order, { client: owners.get(order.order_id) }).then(lookSoon));
  hasInvoice && row.append(make("button", { type: "button", class: "order-invoice", "aria-haspopup": "dialog", "data-person": "click", click }, t("Invoice")));
  return row;
}

/** @param {string} text the outcome of the visitor's action */
function onDone(text) {
  sayForNow(at("said"), "good", text);
  at("said").scrollIntoView({ block: "nearest" });
  lookSoon();
}

/** @param {Outing[]} outings @param {Outing[]} past @param {Named[]} all @param {boolean} isPartial */
function draw(outings, past, all, isPartial) {
  const waiting = all.filter(({ order }) => isWaiting(order));
  const ends = waiting.map(({ order }) => order.pay_until ?? "").filter((end) => Date.parse(end) > grid.serverNow());
  clock.at = ends.sort()[0] ?? null;
  // Skip the redraw if nothing changed, to keep the focus and open elements. Seat availability is not shown, so it is ignored.
  const now = JSON.stringify([outings, past, outings.map(sharesNow), all, ends, isPartial], (name, value) => (name === "client" || name === "sections" ? undefined : value));
  if (now === shownAs) {
    return;
  }
  shownAs = now;
  at("waiting").replaceChildren(...waiting.map(({ order, name }) => waitingRow(order, name, () => void attempt(at("said"), () => tryAgain(order)))));
  at("past").replaceChildren(...all.filter(({ order }) => !isWaiting(order)).map(paymentRow));
  at("events").replaceChildren(...outings.map((outing) => outingCard(outing, { forms, onDone })));
  at("events").setAttribute("aria-busy", "false");
  at("expired").replaceChildren(...past.map(expiredCard));
  show(at("expired-part"), past.length > 0);
  confirmLatest(all);
  show(at("waiting"), waiting.length > 0);
  show(at("past-part"), at("past").children.length > 0);
  show(at("nothing"), !isPartial && outings.length === 0 && waiting.length === 0);
  show(at("elsewhere"), !at("nothing").hidden && past.length + all.length === 0);
}

/** @param {Outing} outing */
function watchRules({ event: { event_id: id } }) {
  if (!watched.has(id) && watched.size < WATCHED_MAX && !isByLink()) {
    watched.add(id);
    grid.watchRules(id, { onEvent: lookSoon });
  }
}

async function look() {
  looks += 1;
  const [number, owner] = [looks, await ownName()];
  const holdings = await allHoldings();
  const unreachable = await unreachableEvents(holdings, owner);
  unreachable.forEach((id) => seen.delete(id));
  holdings.orders = holdings.orders.filter((order) => !unreachable.has(order.event_id));
  const [ever, all] = await Promise.all([outingsOf(holdings), named(holdings.orders), ...holdings.orders.filter(isWaiting).map(learnRowsOf)]);
  if (number !== looks) {
    return;
  }
  const outings = ever.filter(({ isOver }) => !isOver);
  draw(outings, ever.filter(({ isOver }) => isOver).reverse(), all, holdings.isPartial);
  outings.forEach(watchRules);
  showOffers(holdings.offers, async () => lookSoon());
  say(at("problem"), "info", "");
  const isTold = !holdings.isPartial && !isByLink() && earlier?.length === 0 && !holdings.offers.some(({ gift }) => isOpen(gift));
  lookIn(isTold ? CALM_PERIOD_MS : READ_PERIOD_MS);
  show(at("register-part"), outings.length > 0 && (!hasLogin() || isPassing()) && (await offersAccounts()));
  await keepTickets(outings.map(forPocket), owner, unreachable);
}

/** @param {unknown} error */
async function failed(error) {
  if (!(await showKept())) {
    say(at("problem"), "error", failureText(error));
  }
  lookIn(READ_PERIOD_MS);
}

function forgetResponses() {
  responses.clear();
  [...seen, ...[...orders.values()].filter(isWaiting).map((order) => order.event_id)].forEach((id) => events.delete(id));
}

/** @param {number} ms */
function lookIn(ms) {
  clearTimeout(looking);
  const isWanted = () => !isStopped && (ms === LOOK_AFTER_MS || !document.hidden);
  looking = setTimeout(() => {
    ms === LOOK_AFTER_MS || forgetResponses();
    isWanted() && void look().catch(failed);
  }, ms);
}

/** Schedules a debounced refresh. */
function lookSoon() {
  forgetResponses();
  refreshTickets();
}

/** Like `lookSoon`, but keeps the events, profiles and offers that the page has read. */
function refreshTickets() {
  // Discard a refresh in flight, which may have missed the change.
  looks += 1;
  lookIn(LOOK_AFTER_MS);
}

/** @param {Order} order */
function take(order) {
  const before = orders.get(order.order_id)?.stage;
  paymentPage.hear(order);
  if (before !== undefined && before !== order.stage && !order.replaced_by) {
    order.stage === "paid" && notePaid(order);
    sayForNow(at("said"), ...stageNews(order));
    refreshTickets();
  } else {
    events.delete(order.event_id);
    lookSoon();
  }
}

/** Has the server check open payments with the provider now, so that a buyer back from paying need not wait for the next poll. */
function lookAgain() {
  const open = [...orders.values()].filter((order) => order.stage === "open");
  open.forEach(({ event_id, order_id }) => void grid.call("look_again", { event_id, order_id }).catch(() => {}));
  looks === 0 ? refreshTickets() : lookSoon();
}

/** A buyer often returns just before the webhook arrives. Waiting for it saves a call to the provider and a list of tickets. */
function refreshAfterSnapshot() {
  const hasOpenPayment = () => [...orders.values()].some((order) => order.stage === "open");
  if (looks === 0 && hasOpenPayment()) {
    // If the order changes meanwhile, `take` refreshes the page.
    setTimeout(() => !isStopped && hasOpenPayment() && lookAgain(), WEBHOOK_WAIT_MS);
  } else {
    lookAgain();
  }
}

/** Shows the payments of archived events. They come from the database, so they are loaded only on request. */
async function showArchived() {
  /** @type {OwnOrders[]} */
  const lists = await Promise.all([grid, ...(await earlierNumbers())].map((client) => client.get("/v1/me/archive/orders")));
  const all = await named(lists.flatMap((list) => list.orders));
  at("earlier").replaceChildren(...all.map(({ order, name }) => pastRow(order, name)));
  show(at("earlier"), all.length > 0);
  show(at("show-earlier"), false);
  say(at("earlier-said"), "info", all.length > 0 ? "" : t("There are none."));
}

function watch() {
  show(at("earlier-part"), true);
  at("show-earlier").addEventListener("click", () => attempt(at("earlier-said"), showArchived));
  onNews(({ kind }) => {
    if (kind.startsWith("gift_")) {
      // The message may still say that the ticket was offered.
      say(at("said"), "info", "");
    }
    // The order's own change has announced new tickets.
    kind === "tickets_ready" || lookSoon();
  });
  watchOwn({
    onSnapshot: (own) => {
      orders.clear();
      own.orders.forEach((order) => paymentPage.hear(order));
      at("number").textContent = own.user;
      show(at("number-part"), true);
      refreshAfterSnapshot();
    },
    onEvent: (type, data) => {
      if (type === "own_order_changed") {
        take(/** @type {OrderChanged} */ (data).order);
      } else if (type === "ticket_came") {
        const { event_id: id, seat } = /** @type {TicketCame} */ (data);
        lookSoon();
        void learnRows(id).then(() => onDone(t("You received a ticket: {seat}.", { seat: eventSeatName(id, seat) })));
      }
    },
    onError: (error) => say(at("problem"), "error", failureText(error)),
  });
}

/** Hides tickets and orders when the session ends. A user who was logged out remotely may have lost this device. */
function stop() {
  isStopped = true;
  looks += 1;
  clearTimeout(looking);
  hideTickets();
  [at("confirmation"), at("expired-part"), at("waiting"), at("offers-part"), at("past-part"), at("earlier-part"), at("number-part")].forEach((part) => show(part, false));
}

async function start() {
  startPage();
  offerNumber();
  at("to-register").addEventListener("click", goToRegister);
  at("elsewhere-login").addEventListener("click", goToLogin);
  const showCode = offerCode(() => sayForNow(at("said"), "good", t("Your email address is confirmed.")));
  await startUnplugged();
  if (!(await isKnown())) {
    at("events").setAttribute("aria-busy", "false");
    // A guest's bank may have sent them back in a new tab.
    const { guests_may_buy: hasGuests, sends_mail: sendsMail } = await description();
    hasGuests && sendsMail && say(at("said"), "info", t("Did you buy as a guest? Your tickets, and a link to them, are in your confirmation email."));
    return;
  }
  onSession((what) => what === "ended" && stop());
  onOld((isOld) => (isOld ? void showKept() : lookSoon()));
  // The buyer may have paid in another tab, or in their bank's app.
  document.addEventListener("visibilitychange", () => document.hidden || lookAgain());
  forms = [...forms, ...((await description()).passes ?? [])];
  show(at("elsewhere-login"), !hasAccount() && (await offersAccounts()));
  const showPerson = (/** @type {Person} */ person) => {
    setBuyer(person);
    showCode(isByLink() ? {} : person);
    const mail = person.mail ?? person.new_mail ?? "";
    say(at("mail-unknown"), "error", person.mail_unknown ? t("We could not deliver our email to {mail}. Please check the address for typos.", { mail }) : "");
  };
  profileOf(grid).then(showPerson, () => {
    // Tickets are still shown if the profile fails to load.
  });
  if (isByLink()) {
    refreshTickets();
  } else {
    watch();
  }
}

start().catch((error) => say(at("problem"), "error", failureText(error)));
