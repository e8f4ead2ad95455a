/** A person's tickets and orders: to show at the door, to pay, to give away or back. */
/** @import { Order, OrderChanged, OwnOrders, Person, SaleRules, Stage, TicketCame } from "./calls.js" */
/** @import { RefundWords } from "./paying.js" */
/** @import { EventDescription, OwnTicket, Page } from "./spacegrid.js" */
import { announce, answerOf, at, Countdown, duration, failureText, grid, make, say, sayForNow, show, spokenDuration, startPage, watchOwn } from "./page.js";
import { askAddress } from "./about.js";
import { description, isByLink, isKnown } from "./identity.js";
import { show as money } from "./money.js";
import { offerCode, readPerson } from "./buyer.js";
import { moment, when } from "./times.js";
import { codePicture, offerNumber, payAt, seatName, shortOf, wordsFor } from "./paying.js";
import { PaymentPage } from "./checkout.js";

const LIST_LIMIT = 1_000;
const HOUR_MS = 3_600_000;
/** A ticket is of no use so long after the beginning. */
const EVENT_MS_MAX = 12 * HOUR_MS;
/** How often whoever came by a link sees how things stand. */
const READ_PERIOD_MS = 15_000;
/** Changes that come together are looked at together. */
const LOOK_AFTER_MS = 150;

/** @type {Record<Stage, [kind: string, text: string]>} */
const STAGES = {
  opening: ["", "Being prepared"],
  open: ["", "Payment begun"],
  promised: ["", "With your bank"],
  paid: ["good", "Paid"],
  declined: ["bad", "Declined"],
  lapsed: ["muted", "Not paid"],
  too_late: ["muted", "Paid too late"],
};
/** What follows a sum that goes back. @type {RefundWords} */
const MONEY_BACK = {
  under_way: "is on its way back",
  "under_way with_bank": "is on its way back: your bank has it, which may take some days",
  "under_way no_funds": "waits for the organiser's payment provider, and is sent to you as soon as that can",
  "under_way to_wallet": "is on its way into your wallet",
  "under_way disputed": "waits until your bank has decided",
  sent: "went back",
  "sent to_wallet": "is in your wallet",
  "sent elsewhere": "was sent back by the organiser",
  "sent disputed": "was taken back by your bank",
  "sent by_hand": "was given back to you by the organiser",
  failed: "could not go back yet. The organiser is told",
  "failed came_back": "came back from your bank. The organiser is told",
};

const paymentPage = new PaymentPage((text) => say(at("said"), "error", text));
const orders = paymentPage.heard;
/** @type {Map<string, Promise<[EventDescription, SaleRules]>>} */
const events = new Map();
let looking = 0;

/** What an event is, and what holds for its tickets. @param {string} id */
function eventOf(id) {
  const known = events.get(id) ?? Promise.all([grid.get(`/v1/events/${id}?read=stale`), grid.get(`/v1/sales/rules?event_id=${id}`)]);
  events.set(id, known);
  return known;
}

/** Until when everything comes back, since the event was moved. @param {SaleRules} rules */
function movedUntil({ moved }) {
  return moved && Date.parse(moved.return_until) > grid.serverNow() ? moved.return_until : undefined;
}

/** Whether a bank has yet to decide who gets the money for an order. @param {Order | undefined} order */
const isDisputed = (order) => order?.disputes?.some((dispute) => dispute.state === "open") ?? false;

/** Whether its seats are held for another try. @param {Order} order */
const isHeld = ({ stage, pay_until }) => stage === "declined" && Date.parse(pay_until ?? "") > grid.serverNow();

/** Whether its seats wait for a payment. @param {Order} order */
const isWaiting = (order) => ["opening", "open", "promised"].includes(order.stage) || isHeld(order);

/** How much comes back now, in percent; 0 for nothing. @param {SaleRules} rules @param {string} startsAt */
function shareNow(rules, startsAt) {
  const steps = rules.returns ?? [];
  const leftMs = Date.parse(startsAt) - grid.serverNow();
  if (movedUntil(rules) && leftMs > 0) {
    return 100;
  }
  return leftMs <= 0 ? 0 : (steps.find((step) => step.hours_before * HOUR_MS <= leftMs)?.percent ?? 0);
}

/** Does something to a ticket, and says what came of it. @param {() => Promise<string>} deed */
async function carryOut(deed) {
  try {
    sayForNow(at("said"), "good", await deed());
    announce(at("said").textContent ?? "");
    await look();
  } catch (error) {
    say(at("said"), "error", failureText(error));
  }
  at("said").scrollIntoView({ block: "nearest" });
}

/** @param {OwnTicket} ticket */
async function giveAway({ event_id, ticket_id, seat }) {
  at("pass-to").value = "";
  const answer = await answerOf(at("pass-dialog"));
  const to = at("pass-to").value.trim();
  if (answer !== "yes") {
    return;
  }
  await carryOut(async () => {
    await grid.call("pass_on", { event_id, ticket_id, seat, to });
    return `${seatName(seat)} has a new owner.`;
  });
}

/** @param {OwnTicket} ticket @param {Order} order @param {number} share */
async function giveBack({ event_id, ticket_id, seat, price }, { order_id, total, from_wallet }, share) {
  const isFromWallet = from_wallet?.amount === total.amount;
  const way = isFromWallet ? "into your wallet, from where it was paid" : "the way it was paid";
  at("back-text").textContent = `${seatName(seat)}: ${share} % of ${money(price)} comes back to you, ${way}.`;
  show(at("to-wallet-part"), !isFromWallet);
  at("to-wallet").checked = false;
  if ((await answerOf(at("back-dialog"))) !== "yes") {
    return;
  }
  const toWallet = at("to-wallet").checked;
  await carryOut(async () => {
    const given = await grid.call("give_back", { event_id, order_id, tickets: [ticket_id], ...(toWallet ? { to_wallet: true } : {}) });
    const where = toWallet || isFromWallet ? "into your wallet" : "back to you";
    return given.money ? `${money(given.money)} is on its way ${where}.` : "The ticket is given back.";
  });
}

/** What a ticket can be saved as, with what its button says. @type {[format: "pdf" | "ics" | "pkpass" | "google-wallet", text: string][]} */
const FORMS = [
  ["pdf", "PDF"],
  ["ics", "Calendar"],
  ["pkpass", "Apple Wallet"],
  ["google-wallet", "Google Wallet"],
];
/** Those that this house has. @type {string[]} */
let forms = ["pdf", "ics"];

/** Saves the ticket as a page to print, or in the phone's wallet. @param {OwnTicket} ticket @param {string} form */
async function save({ ticket_id, seat }, form) {
  const saved = await grid.get(`/v1/me/tickets/${ticket_id}/${form}`);
  if (typeof saved === "string") {
    // Google adds it there.
    location.assign(saved);
    return;
  }
  const link = make("a", { href: URL.createObjectURL(saved), download: `ticket ${seat}.${form}` });
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
}

/** @param {OwnTicket} ticket @param {SaleRules} rules @param {EventDescription} event */
function ticketItem(ticket, rules, event) {
  const order = [...orders.values()].find((one) => one.tickets?.some((own) => own.ticket_id === ticket.ticket_id));
  const letIn = order?.tickets?.find((own) => own.ticket_id === ticket.ticket_id)?.let_in;
  const disputed = isDisputed(order);
  const unpaid = order !== undefined && shortOf(order) === "all";
  const share = order && !letIn && !disputed && !unpaid ? shareNow(rules, event.starts_at) : 0;
  const canGiveBack = order !== undefined && share > 0;
  const keep = (/** @type {string} */ form) => void save(ticket, form).catch((error) => say(at("said"), "error", failureText(error)));
  const buttons = [
    ...FORMS.filter(([form]) => forms.includes(form)).map(([form, text]) => make("button", { type: "button", click: () => keep(form) }, text)),
    letIn || disputed || unpaid ? null : make("button", { type: "button", "data-person": "click", click: () => void giveAway(ticket) }, "Give away"),
    canGiveBack ? make("button", { type: "button", "data-person": "click", click: () => void giveBack(ticket, order, share) }, "Give back") : null,
    make("a", { class: "button", href: askAddress({ kind: "ticket", id: ticket.ticket_id, event_id: ticket.event_id }) }, "Ask about it"),
  ];
  return make(
    "li",
    {},
    make("strong", {}, seatName(ticket.seat)),
    letIn ? make("span", { class: "badge muted" }, `Used, ${moment(letIn, grid.serverNow())}`) : null,
    disputed ? make("p", { class: "message error" }, "Your bank was asked to take the money back. Until it has decided, no door takes this ticket.") : null,
    unpaid ? make("p", { class: "message error" }, "Your money went back, so no door takes this ticket. Ask whoever runs the event.") : null,
    codePicture(ticket.ticket_id, seatName(ticket.seat), 240),
    make("div", { class: "row wrap" }, ...buttons),
    make("details", {}, make("summary", {}, "Code as text"), make("code", { "aria-label": "Ticket code" }, ticket.code)),
  );
}

/** What whoever bought for another time should know. @param {SaleRules} rules @param {EventDescription} event */
function moved(rules, { time_zone }) {
  const until = movedUntil(rules);
  const before = rules.moved ? `It was to be ${when(rules.moved.from, time_zone)}.` : "";
  return until ? `${before} If you cannot come, give your tickets back for their full price until ${when(until, time_zone)}.` : before;
}

/** @param {string} id @param {OwnTicket[]} tickets */
async function eventCard(id, tickets) {
  const [event, rules] = await eventOf(id);
  if (Date.parse(event.starts_at) + EVENT_MS_MAX < grid.serverNow()) {
    return null;
  }
  const { cancelled } = rules;
  return make(
    "section",
    { class: "card" },
    make("h2", {}, make("a", { href: `/event/${id}` }, event.name)),
    make("p", { class: "hint" }, when(event.starts_at, event.time_zone)),
    make("p", { class: "hint" }, [event.artist, event.venue].filter(Boolean).join(" · ")),
    rules.moved ? make("p", { class: "message info" }, moved(rules, event)) : null,
    cancelled ? make("p", { class: "message error" }, `Cancelled. ${cancelled.reason ?? ""} Your money comes back by itself.`) : null,
    make("ul", { class: "tickets" }, ...tickets.map((ticket) => ticketItem(ticket, rules, event))),
  );
}

/** Pays for the seats of a declined payment once more. @param {Order} order */
async function tryAgain({ event_id, order_id, total, from_wallet }) {
  say(at("said"), "info", "You are taken to the payment page…");
  try {
    const isSame = await paymentPage.open({ event_id, hold_id: order_id, ...(from_wallet ? { from_wallet } : {}) }, total);
    if (!isSame) {
      location.assign(`/event/${event_id}`);
    }
  } catch (error) {
    say(at("said"), "error", failureText(error));
  }
}

/** What whoever waits for a payment should know, and can do. @param {Order} order @returns {(HTMLElement | null)[]} */
function nextSteps(order) {
  const { event_id, stage, url, pay_until } = order;
  const until = pay_until ? moment(pay_until, grid.serverNow()) : "";
  const note = (/** @type {string} */ text) => make("span", { class: "hint note" }, text);
  if (stage === "opening") {
    return [note("The payment page opens in a moment.")];
  }
  if (stage === "promised") {
    return [note(`You have done all you can. Your bank takes its time, and your seats wait for you${until ? ` until ${until}` : ""}.`)];
  }
  if (stage === "open") {
    const isOver = Date.parse(pay_until ?? "") <= grid.serverNow();
    const more = isOver ? "The time to pay is over." : `If not, you can${until ? ` until ${until}` : ""}.`;
    const way = url && !isOver ? make("a", { class: "button", href: payAt(url, "/orders") }, "To the payment page") : null;
    return [note(`If you have paid, your tickets come by themselves in a moment. ${more}`), way];
  }
  return [
    make("span", { class: "note" }, "Nothing was taken. Your seats are held for ", make("strong", { class: "time", "data-until": pay_until ?? "" }, "…")),
    make("button", { type: "button", class: "primary", "data-person": "click", click: () => void tryAgain(order) }, "Try again"),
    make("a", { class: "button", href: `/event/${event_id}` }, "Change seats"),
  ];
}

/** @param {Order} order */
const askAbout = ({ event_id, order_id: id }) => make("a", { class: "ask", href: askAddress({ kind: "order", id, event_id }) }, "Ask about this");

/** An order that waits for its payment. @param {Order} order */
async function waitingRow(order) {
  const { event_id, total, seats, stage } = order;
  const [event] = await eventOf(event_id);
  const [kind, text] = STAGES[stage];
  const what = [make("span", { class: `badge ${kind}` }, text), make("strong", {}, `${event.name} · ${money(total)}`), make("span", { class: "hint note" }, seats.map(seatName).join("; "))];
  return make("li", { class: "card" }, ...what, ...nextSteps(order), askAbout(order));
}

/** What became of a payment. @param {Order} order */
async function pastRow(order) {
  const { event_id, total, stage, ordered_at, from_wallet, refunds = [], disputes = [], tickets = [] } = order;
  const [event] = await eventOf(event_id);
  const note = (/** @type {string} */ text) => make("span", { class: "hint note" }, text);
  const isLost = disputes.some((dispute) => dispute.state === "lost") && tickets.length === 0;
  return make(
    "li",
    {},
    make("span", { class: "who" }, event.name),
    make("span", { class: "amount" }, money(total)),
    note([STAGES[stage][1], moment(ordered_at, grid.serverNow()), from_wallet ? `${money(from_wallet)} of it from your wallet` : ""].filter(Boolean).join(" · ")),
    ...disputes.filter((dispute) => dispute.state === "open").map((dispute) => note(`Your bank was asked to take ${money(dispute.money)} back, and has not decided`)),
    isLost ? note("Your bank took the money back, and the tickets are good no more") : null,
    ...refunds.map((refund) => note(`${money(refund.money)} ${wordsFor(MONEY_BACK, refund)}`)),
    askAbout(order),
  );
}

/** Whether there is anything to say of an order whose seats are in another one since. @param {Order} order */
const isGone = ({ replaced_by, refunds = [] }) => Boolean(replaced_by) && refunds.length === 0;

/** Shows how long seats are held for another try, and looks again when the time to pay is over. */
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
  speak: (leftMs) => announce(`${spokenDuration(leftMs)} left to pay`),
});

async function look() {
  /** @type {Page<OwnTicket>} */
  const tickets = await grid.get(`/v1/me/tickets?limit=${LIST_LIMIT}`);
  /** @type {Map<string, OwnTicket[]>} */
  const byEvent = new Map();
  tickets.items.forEach((ticket) => byEvent.set(ticket.event_id, [...(byEvent.get(ticket.event_id) ?? []), ticket]));
  const cards = await Promise.all([...byEvent].map(([id, own]) => eventCard(id, own)));
  const shown = cards.filter((card) => card !== null);
  const all = [...orders.values()].filter((order) => !isGone(order)).sort((a, b) => b.ordered_at.localeCompare(a.ordered_at));
  at("waiting").replaceChildren(...(await Promise.all(all.filter(isWaiting).map(waitingRow))));
  at("past").replaceChildren(...(await Promise.all(all.filter((order) => !isWaiting(order)).map(pastRow))));
  const ends = all.filter(isWaiting).map((order) => order.pay_until ?? "");
  clock.at = ends.filter((end) => Date.parse(end) > grid.serverNow()).sort()[0] ?? null;
  at("events").replaceChildren(...shown);
  at("events").setAttribute("aria-busy", "false");
  show(at("waiting"), at("waiting").children.length > 0);
  show(at("past-part"), at("past").children.length > 0);
  show(at("nothing"), shown.length === 0 && !all.some(isWaiting));
}

/** Looks again once nothing more has changed for a moment. */
function lookSoon() {
  clearTimeout(looking);
  looking = setTimeout(() => void look().catch((error) => say(at("problem"), "error", failureText(error))), LOOK_AFTER_MS);
}

/** What is said when an order has gone on. @param {Order} order @returns {["good" | "info" | "error", string]} */
function news(order) {
  if (order.stage === "paid") {
    return ["good", "Paid. Your tickets are below."];
  }
  if (order.stage === "too_late") {
    return ["error", "Your payment came when the seats were gone. All of it goes back to you."];
  }
  if (order.stage === "declined" || order.stage === "lapsed") {
    return ["error", `${STAGES[order.stage][1]}. Nothing was taken.`];
  }
  return ["info", ""];
}

/** @param {Order} order */
function take(order) {
  const before = orders.get(order.order_id)?.stage;
  paymentPage.hear(order);
  if (before !== undefined && before !== order.stage && !order.replaced_by) {
    sayForNow(at("said"), ...news(order));
  }
  lookSoon();
}

/** Has the provider asked about open payments: whoever comes back from paying need not wait until the grid asks by itself. */
function lookAgain() {
  const open = [...orders.values()].filter((order) => order.stage === "open");
  open.forEach(({ event_id, order_id }) => void grid.call("look_again", { event_id, order_id }).catch(() => {}));
}

/** How the visitor's orders stand, for whoever came by a link: they are not told of changes. */
async function readOrders() {
  /** @type {OwnOrders} */
  const own = await grid.get("/v1/orders");
  own.orders.forEach((order) => orders.set(order.order_id, order));
  lookSoon();
}

/** Shows the payments of events that are archived. They come from the database, so only who wants them asks. */
async function showEarlier() {
  try {
    /** @type {OwnOrders} */
    const own = await grid.get("/v1/me/archive/orders");
    const rows = await Promise.all(own.orders.filter((order) => !isGone(order)).map(pastRow));
    at("earlier").replaceChildren(...rows);
    show(at("earlier"), rows.length > 0);
    show(at("show-earlier"), false);
    say(at("earlier-said"), "info", rows.length > 0 ? "" : "There are none.");
  } catch (error) {
    say(at("earlier-said"), "error", failureText(error));
  }
}

async function start() {
  startPage();
  offerNumber();
  const showCode = offerCode(() => sayForNow(at("said"), "good", "Confirmed. Your tickets are on their way to you by mail."));
  if (!(await isKnown())) {
    at("events").setAttribute("aria-busy", "false");
    return;
  }
  forms = ["pdf", "ics", ...((await description()).passes ?? [])];
  const showPerson = (/** @type {Person} */ person) => {
    showCode(isByLink() ? {} : person);
    const address = person.mail ?? person.new_mail;
    say(at("mail-unknown"), "error", person.mail_unknown ? `Nobody gets our mails at ${address}: there is no such address. Say the right one on the page About you.` : "");
  };
  readPerson().then(showPerson, () => {
    // Tickets are shown without it.
  });
  if (isByLink()) {
    const read = () => void readOrders().catch((error) => say(at("problem"), "error", failureText(error)));
    read();
    setInterval(read, READ_PERIOD_MS);
    return;
  }
  show(at("earlier-part"), true);
  at("show-earlier").addEventListener("click", () => void showEarlier());
  watchOwn({
    onSnapshot: (own) => {
      orders.clear();
      own.orders.forEach((order) => paymentPage.hear(order));
      at("number").textContent = own.user;
      show(at("number-part"), true);
      lookSoon();
      lookAgain();
    },
    onEvent: (type, data) => {
      if (type === "own_order_changed") {
        take(/** @type {OrderChanged} */ (data).order);
      } else if (type === "ticket_came") {
        sayForNow(at("said"), "good", `You got a ticket: ${seatName(/** @type {TicketCame} */ (data).seat)}.`);
        lookSoon();
      }
    },
    onError: (error) => say(at("problem"), "error", failureText(error)),
  });
  // They may have paid in another tab, or in their bank's app.
  document.addEventListener("visibilitychange", () => document.hidden || lookAgain());
}

void start();
