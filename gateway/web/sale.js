/** A sale for those who run it: how it stands, payments that need somebody, returns, and the end of it all. */
/** @import { DisputeState, EventOrders, Order, Refund, ReturnStep, SaleRules, Stage } from "./calls.js" */
/** @import { RefundWords } from "./paying.js" */
/** @import { EventDescription } from "./spacegrid.js" */
import { locale, t } from "./language.js";
import { answerOf, at, failureText, grid, idInAddress, make, say, sayForNow, show, startPage } from "./page.js";
import { actAs } from "./identity.js";
import { show as money } from "./money.js";
import { refundText, seatName, shortOf, wordsFor } from "./paying.js";
import { forField, fromField, moment, when } from "./times.js";

const LOOK_PERIOD_MS = 5_000;
/** @type {Record<Stage, string>} */
const STAGES = {
  opening: t("being prepared"),
  open: t("not paid yet"),
  promised: t("with the buyer's bank"),
  paid: t("paid"),
  declined: t("declined"),
  lapsed: t("not paid"),
  too_late: t("paid too late"),
};
/** What somebody can do about it. @type {RefundWords} */
const REMEDIES = {
  under_way: t("It takes unusually long. The payment provider's page says how it stands."),
  "under_way with_bank": t("Banks may take days. Nothing is left to do here."),
  "under_way no_funds": t("Pay money in there. It is tried again every hour by itself."),
  "under_way disputed": t("It is sent by itself if the bank leaves the money with you."),
  sent: "",
  failed: t("The payment provider refuses it, and its page says why. Send it again, or give the buyer the money by other means."),
  "failed came_back": t("The buyer's card or account may be closed. Ask them where the money is to go, and settle it by other means."),
};
/** What becomes of a payment that the buyer's bank was asked to take back. @type {Record<DisputeState, (money: string) => string>} */
const DISPUTES = {
  open: (money) => t("{money} disputed: the buyer's bank decides", { money }),
  won: (money) => t("{money} was disputed, and is yours", { money }),
  lost: (money) => t("{money} was disputed, and taken back by the buyer's bank", { money }),
};
const DISPUTE_REMEDY = t("Answer at the payment provider's page before its time is up. Until the bank has decided, no door takes these tickets.");

const eventId = idInAddress();
/** Where older orders begin. @type {number | undefined} */
let next;
/** Older orders that are being read stay where they are; all else on the page goes on. */
let isReadingOlder = false;
/** The event as the page has it. @type {EventDescription | null} */
let shown = null;
/** What lists were made of: one that is the same stays, with whatever has the focus in it. @type {Map<Element, string>} */
const drawn = new Map();

/** @param {Order} order @param {HTMLElement[]} more */
function row({ order_id, seats, total, stage, ordered_at, from_wallet, refunds = [], disputes = [] }, ...more) {
  const wallet = from_wallet ? t("{money} of it from the buyer's wallet", { money: money(from_wallet) }) : "";
  const back = refunds.map(refundText);
  const disputed = disputes.map((dispute) => DISPUTES[dispute.state](money(dispute.money)));
  const notes = [STAGES[stage], moment(ordered_at, grid.serverNow()), wallet, ...back, ...disputed, order_id.slice(0, 8)];
  return make(
    "li",
    {},
    make("span", { class: "who" }, seats.map(seatName).join("; ")),
    make("span", { class: "amount" }, money(total)),
    make("span", { class: "hint note" }, notes.filter(Boolean).join(" · ")),
    ...more,
  );
}

/** Shows orders in a list, unless they are there already. @param {Element} list @param {Order[]} orders @param {(order: Order) => HTMLElement} item */
function draw(list, orders, item) {
  const text = JSON.stringify(orders);
  if (drawn.get(list) !== text) {
    drawn.set(list, text);
    list.replaceChildren(...orders.map(item));
  }
}

/** Says what came of something; it lies over the page, so it goes by itself. @param {"error" | "good" | "info"} kind @param {string} text */
const tell = (kind, text) => sayForNow(at("said"), kind, text);

/** @param {() => Promise<unknown>} deed @param {string} text */
async function carryOut(deed, text) {
  try {
    await deed();
    tell("good", text);
    await look();
  } catch (error) {
    tell("error", failureText(error));
  }
}

/** Has money that was given by other means no longer sent, once that is sure. @param {string} orderId @param {Refund} refund */
async function settle(orderId, { refund_id, money: sum }) {
  at("settle-text").textContent = t("The buyer has got {money} from you, such as in cash or by a transfer of your own. It is not sent any more, and the buyer reads that they have it.", { money: money(sum) });
  if ((await answerOf(at("settle-dialog"))) === "yes") {
    await carryOut(() => grid.post("/v1/sales/settle-refund", { event_id: eventId, order_id: orderId, refund_id }), t("Settled: {money}.", { money: money(sum) }));
  }
}

/** Takes back tickets whose money went back without them, once that is sure. @param {string} orderId */
async function end(orderId) {
  if ((await answerOf(at("end-dialog"))) === "yes") {
    await carryOut(() => grid.post("/v1/orders/give-back", { event_id: eventId, order_id: orderId }), t("The seats are free again."));
  }
}

/** An order with what is wrong with its money, and what can be done. @param {Order} order */
function needingRow(order) {
  const { order_id, refunds = [], disputes = [] } = order;
  const retry = () => carryOut(() => grid.post("/v1/sales/retry-refunds", { event_id: eventId, order_id }), t("It is being sent again."));
  const open = disputes.filter((dispute) => dispute.state === "open");
  const failed = refunds.filter((refund) => refund.stage === "failed");
  const over = { ...order, refunds: refunds.filter((refund) => refund.stage === "sent"), disputes: disputes.filter((dispute) => dispute.state !== "open") };
  const reasons = [
    ...open.map((dispute) => `${DISPUTES.open(money(dispute.money))}. ${DISPUTE_REMEDY}`),
    ...refunds.filter((refund) => refund.stage !== "sent").map((refund) => `${refundText(refund)}. ${wordsFor(REMEDIES, refund)}`),
  ];
  const short = shortOf(order);
  if (short) {
    reasons.push(`${t("More money went back than for the tickets that were returned.")} ${short === "all" ? t("No door takes the others.") : t("The others are still good.")}`);
  }
  const settled = failed.map((refund) => {
    const text = failed.length > 1 ? t("{money} settled by other means", { money: money(refund.money) }) : t("Settled by other means");
    return make("button", { type: "button", click: () => void settle(order_id, refund) }, text);
  });
  const taken = short ? [make("button", { type: "button", click: () => void end(order_id) }, t("Take the tickets back"))] : [];
  // What was sent at the provider's page is sent again there.
  const again = failed.some((refund) => !refund.provider_reference) ? [make("button", { type: "button", class: "primary", click: () => void retry() }, t("Send again"))] : [];
  return row(over, ...reasons.map((reason) => make("p", { class: "note" }, reason)), make("div", { class: "row wrap" }, ...again, ...settled, ...taken));
}

/** @param {Partial<ReturnStep>} step */
function addStep({ hours_before: hours, percent }) {
  const number = at("steps").children.length;
  const field = (/** @type {string} */ name, /** @type {string} */ text, /** @type {number | undefined} */ value, /** @type {number} */ max) =>
    make("div", { class: "grow" }, make("label", { for: `${name}-${number}` }, text), make("input", { id: `${name}-${number}`, class: name, type: "number", min: 0, max, value: value ?? "" }));
  at("steps").append(make("div", { class: "row" }, field("hours", t("Hours before"), hours, 10_000), field("percent", t("Percent"), percent, 100)));
}

async function saveReturns() {
  const steps = [...at("steps").children].map((step) => {
    const [hours, percent] = [...step.querySelectorAll("input")].map((input) => input.value.trim());
    return { hours, percent };
  });
  if (steps.some(({ hours, percent }) => (hours === "") !== (percent === ""))) {
    tell("error", t("A step needs both numbers, or neither."));
    return;
  }
  const filled = steps.filter(({ hours, percent }) => hours !== "" || percent !== "");
  const returns = filled.map(({ hours, percent }) => ({ hours_before: Number(hours), percent: Number(percent) }));
  await carryOut(() => grid.post("/v1/sales/returns", { event_id: eventId, steps: returns }), t("Saved."));
}

/** Moves the event if something else stands there than is so: everybody who has a ticket is written to. */
async function move() {
  const [typed, venue] = [at("new-start").value, at("new-venue").value.trim()];
  const starts = fromField(typed, shown?.time_zone);
  if (starts === undefined || shown === null) {
    tell("error", t("Say when the event begins."));
    at("new-start").focus();
    return;
  }
  if (Date.parse(starts) <= grid.serverNow()) {
    tell("error", t("That time is over. Say when the event begins."));
    at("new-start").focus();
    return;
  }
  const { starts_at: before, venue: place, time_zone: zone } = shown;
  const [isLater, isElsewhere] = [typed !== forField(before, zone), venue !== place];
  if (!isLater && !isElsewhere) {
    tell("info", t("That is when and where it takes place already. Nobody was written to."));
    return;
  }
  const where = venue ? t("It takes place here: {venue}.", { venue }) : t("It has no place yet.");
  const changes = [isLater ? t("It begins {time}, and not {before}.", { time: when(starts, zone), before: when(before, zone) }) : "", isElsewhere ? where : ""];
  at("move-text").textContent = changes.filter(Boolean).join(" ");
  if ((await answerOf(at("move-dialog"))) !== "yes") {
    return;
  }
  const wanted = { event_id: eventId, starts_at: isLater ? starts : before, ...(isElsewhere ? { venue } : {}) };
  await carryOut(() => grid.post("/v1/sales/move", wanted), t("The event is moved, and buyers are told."));
}

/** Has all times told by other clocks; when the event begins stays as it is. */
async function saveZone() {
  const zone = at("zone").value.trim();
  const wanted = { event_id: eventId, ...(zone ? { time_zone: zone } : {}) };
  await carryOut(() => grid.post("/v1/sales/time-zone", wanted), t("Saved. Pages, mails and tickets tell the time by these clocks."));
  at("steps").replaceChildren();
}

async function savePayments() {
  const days = Number(at("bank-days").value);
  if (at("bank-days").value.trim() === "" || !Number.isInteger(days) || days < 0) {
    tell("error", t("Write for how many days seats may wait; 0 for none."));
    at("bank-days").focus();
    return;
  }
  await carryOut(() => grid.post("/v1/sales/payments", { event_id: eventId, bank_days: days }), t("Saved. It holds for payments that begin from here on."));
}

async function cancel() {
  if ((await answerOf(at("cancel-dialog"))) !== "yes") {
    return;
  }
  const reason = at("reason").value.trim();
  await carryOut(() => grid.post("/v1/sales/cancel", { event_id: eventId, ...(reason ? { reason } : {}) }), t("The event is cancelled. The money goes back."));
}

/** @param {string} more @returns {Promise<EventOrders>} */
const ask = (more) => grid.get(`/v1/sales/orders?event_id=${eventId}${more}`);

/** @param {string} label @param {string} value */
const figure = (label, value) => make("div", {}, make("dt", { class: "label" }, label), make("dd", { class: "time" }, value));

async function look() {
  /** @type {[EventDescription, SaleRules, EventOrders, EventOrders]} */
  const [event, rules, newest, needing] = await Promise.all([
    grid.get(`/v1/events/${eventId}?read=stale`),
    grid.get(`/v1/sales/rules?event_id=${eventId}`),
    ask(""),
    ask("&needing_somebody=true"),
  ]);
  shown = event;
  at("name").textContent = event.name;
  at("about").textContent = `${when(event.starts_at, event.time_zone)} · ${event.venue}${rules.cancelled ? ` · ${t("cancelled")}` : ""}`;
  const ended = rules.cancelled ? [t("This event is cancelled."), rules.cancelled.reason].filter(Boolean).join(" ") : "";
  // The same words again would be read aloud again.
  if (at("cancelled").textContent !== ended) {
    say(at("cancelled"), "error", ended);
  }
  const count = (/** @type {"sold" | "held" | "available"} */ what) => event.sections.reduce((sum, section) => sum + section[what], 0).toLocaleString(locale);
  at("figures").replaceChildren(figure(t("Seats sold"), count("sold")), figure(t("Being bought"), count("held")), figure(t("Seats free"), count("available")), figure(t("People let in"), newest.let_in.toLocaleString(locale)));
  at("figures").setAttribute("aria-busy", "false");
  draw(at("needing"), needing.orders, needingRow);
  show(at("no-needing"), needing.orders.length === 0);
  if (!isReadingOlder) {
    draw(at("orders"), newest.orders, (order) => row(order));
    show(at("no-orders"), newest.orders.length === 0);
    next = newest.next ?? undefined;
    show(at("more"), next !== undefined);
  }
  show(at("cancel-part"), !rules.cancelled);
  show(at("move-part"), !rules.cancelled);
  if (at("steps").children.length === 0) {
    (rules.returns?.length ? rules.returns : [{}]).forEach(addStep);
    at("new-start").value = forField(event.starts_at, event.time_zone);
    at("zone").value = event.time_zone ?? "";
    at("new-venue").value = event.venue;
    at("bank-days").value = String(rules.bank_days ?? 0);
  }
}

async function older() {
  const page = await ask(`&before=${next}`);
  isReadingOlder = true;
  at("orders").append(...page.orders.map((order) => row(order)));
  next = page.next ?? undefined;
  show(at("more"), next !== undefined);
}

function start() {
  actAs("manager");
  startPage();
  at("to-door").href = `/door/${eventId}`;
  at("to-event").href = `/event/${eventId}`;
  at("returns").addEventListener("submit", (event) => {
    event.preventDefault();
    void saveReturns();
  });
  at("payments").addEventListener("submit", (event) => {
    event.preventDefault();
    void savePayments();
  });
  at("zones").append(...(Intl.supportedValuesOf?.("timeZone") ?? []).map((value) => make("option", { value })));
  at("clocks").addEventListener("submit", (event) => {
    event.preventDefault();
    void saveZone();
  });
  at("add-step").addEventListener("click", () => addStep({}));
  at("move").addEventListener("submit", (event) => {
    event.preventDefault();
    void move();
  });
  at("cancel").addEventListener("click", () => void cancel());
  at("more").addEventListener("click", () => void older().catch((error) => say(at("problem"), "error", failureText(error))));
  const lookOn = () =>
    look().then(
      () => say(at("problem"), "error", ""),
      (error) => say(at("problem"), "error", failureText(error)),
    );
  void lookOn();
  grid.watchRules(eventId, { onEvent: lookOn });
  setInterval(() => document.visibilityState === "visible" && void lookOn(), LOOK_PERIOD_MS);
}

start();
