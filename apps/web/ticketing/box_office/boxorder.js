/** The staff view of an order: buyer, seats, payment problems and the permitted actions. */
/**
 * @import { BuyerName, DisputeState, Order, OrderTicket, Stage } from "../../../../client/npm/calls.js"
 * @import { RefundWords } from "../../payments/paying.js"
 */
import { isOwedAtCounter, move, ownTickets, printSome, refund, refundable, refundPart, reopenRefund, send, sendMoneyAgain, settle, ticketName } from "./boxdeeds.js";
import { WAYS } from "./boxfigures.js";
import { placeName } from "./boxhall.js";
import { lookAgain, may, redraw, shortTime, stand, trying } from "./boxstand.js";
import { t } from "../../common/language.js";
import { show as money } from "../../common/money.js";
import { grid, make } from "../../common/page.js";
import { orderNumber, refundText, shortOf, wordsFor } from "../../payments/paying.js";
import { mayHaveInvoice, openInvoice } from "../shop/ticketinvoice.js";

/** @type {Record<Stage, string>} */
const STAGES = {
  opening: t("preparing payment"),
  open: t("awaiting payment"),
  promised: t("pending at the bank"),
  paid: t("paid"),
  declined: t("declined"),
  lapsed: t("not paid"),
  too_late: t("paid too late"),
};
/** Advice for staff, by refund status. @type {RefundWords} */
const REMEDIES = {
  under_way: t("This is taking longer than usual. Check the status in the payment provider's dashboard."),
  "under_way with_bank": t("Banks can take several days. No action is needed."),
  "under_way no_funds": t("Top up that balance. The refund is retried every hour."),
  "under_way retrying": t("It is retried every hour, up to three times. Do not pay it by other means yet."),
  "under_way disputed": t("It is sent automatically if you win the dispute."),
  sent: "",
  failed: t("The payment provider rejected it: see their dashboard for the reason. Retry it, or refund the buyer manually."),
  "failed came_back": t("The buyer's card or account may be closed. Ask for their bank details and refund them manually."),
};
/** Status texts for a disputed payment (chargeback). @type {Record<DisputeState, (money: string) => string>} */
const DISPUTES = {
  open: (money) => t("{money} disputed, awaiting the bank's decision", { money }),
  won: (money) => t("Dispute over {money} won", { money }),
  lost: (money) => t("Dispute over {money} lost and charged back", { money }),
};
const DISPUTE_REMEDY = t("Respond in the payment provider's dashboard before the deadline. These tickets are blocked until the bank has decided.");
/** A refund that is pending for longer than this is flagged. The server uses the same threshold. */
const LATE_MS = 600_000;

/** @param {string} user @param {BuyerName[]} people */
function nameOf(user, people) {
  const { name, mail } = people.find((one) => one.user === user) ?? {};
  return name ?? mail ?? t("Unnamed customer");
}

/** Payment notes: `well` lists those that are finished or on track, `wrong` those that need attention. @param {Order} order */
function moneyNotes(order) {
  const { refunds = [], disputes = [], from_wallet: wallet } = order;
  const isWell = (/** @type {(typeof refunds)[number]} */ one) => one.stage === "sent" || (one.stage === "under_way" && one.detail !== "retrying" && grid.serverNow() - Date.parse(one.since) < LATE_MS);
  const well = [
    ...(wallet ? [t("including {money} from the buyer's wallet", { money: money(wallet) })] : []),
    ...refunds.filter(isWell).map(refundText),
    ...disputes.filter(({ state }) => state !== "open").map((one) => DISPUTES[one.state](money(one.money))),
  ];
  const wrong = [
    ...disputes.filter(({ state }) => state === "open").map((one) => `${DISPUTES.open(money(one.money))}. ${DISPUTE_REMEDY}`),
    ...refunds
      .filter((one) => !isWell(one))
      .map((one) => (isOwedAtCounter(one) ? t("{money} is still to be refunded at the box office.", { money: money(one.money) }) : `${refundText(one)}. ${wordsFor(REMEDIES, one)}`)),
  ];
  const short = shortOf(order);
  if (short) {
    wrong.push(`${t("The refunds exceed the value of the returned tickets.")} ${short === "all" ? t("The remaining tickets are not valid.") : t("The remaining tickets are still valid.")}`);
  }
  return { well, wrong };
}

/** @param {Order} order @param {BuyerName[]} people */
function buttons(order, people) {
  const { order_id: id, tickets = [], refunds = [], counter, buyer } = order;
  const button = (/** @type {string} */ name, /** @type {string} */ text, /** @type {() => Promise<unknown>} */ deed) =>
    make("button", { type: "button", class: name === "retry" && "primary", "data-deed": name, "data-key": `${id} ${name}`, click: () => trying(deed) }, text);
  const failed = may("refunds") ? refunds.filter(({ stage }) => stage === "failed") : [];
  // A refund started in the payment provider's dashboard must be retried there.
  const again = failed.filter((one) => !one.provider_reference && !isOwedAtCounter(one));
  const looksAfter = may("orders") || (Boolean(counter) && may("counter"));
  const person = people.find(({ user }) => user === buyer);
  const invoice = () => openInvoice(order, { to: person?.name ? { name: person.name } : {} }).then(lookAgain);
  const settling = failed.map((one) => {
    const text = failed.length > 1 ? t("{money} refunded manually", { money: money(one.money) }) : t("Mark as refunded");
    return button("settle", isOwedAtCounter(one) ? t("Mark {money} as paid out", { money: money(one.money) }) : text, () => settle(order, one));
  });
  return [
    again.length > 0 && button("retry", t("Retry refund"), () => sendMoneyAgain(order, again)),
    ...settling,
    ...refunds.map((one) => may("refunds") && one.detail === "by_hand" && button("reopen", `${t("Reverse a refund")} · ${money(one.money)}`, () => reopenRefund(order, one))),
    looksAfter && ownTickets(order).length > 0 && button("print", t("Print"), () => printSome(order)),
    may("orders") && !counter && ownTickets(order).length > 0 && button("send", t("Resend tickets"), () => send(order, person?.mail ?? nameOf(buyer, people))),
    may("orders") && tickets.length > 0 && button("move", t("Change seat"), () => move(order)),
    looksAfter && order.stage === "paid" && mayHaveInvoice(order, stand.office.show) && button("invoice", t("Invoice"), invoice),
    may("refunds") && refundable(order) && button("refund-part", t("Partial refund"), () => refundPart(order)),
    may("refunds") && tickets.length > 0 && button("refund", t("Cancel tickets"), () => refund(order)),
  ].filter((one) => one !== false);
}

/** @param {OrderTicket} ticket @param {BuyerName[]} people */
function ticketLine(ticket, people) {
  const { price, passed_to: to, let_in: letIn, moved_from: from, refunded } = ticket;
  const notes = [
    refunded ? t("{money} refunded", { money: money(refunded) }) : "",
    to ? t("transferred to {who}", { who: nameOf(to.user, people) }) : "",
    from ? t("moved from {seat}", { seat: placeName(from) }) : "",
    letIn ? t("Checked in: {time}", { time: shortTime(letIn) }) : "",
  ];
  const name = make("span", {}, ticketName(ticket), ...notes.filter(Boolean).map((note) => make("span", { class: "hint" }, ` · ${note}`)));
  return make("li", {}, name, make("span", {}, money(price)));
}

/** @param {Order} order @param {BuyerName[]} people */
function card(order, people) {
  const { buyer, counter, stage, total, seats, tickets = [] } = order;
  const person = people.find(({ user }) => user === buyer);
  const who = counter && !person?.name && !person?.mail ? t("Box office sale") : nameOf(buyer, people);
  const facts = [person?.name && person.mail, counter && WAYS[counter.way], STAGES[stage], shortTime(order.ordered_at), orderNumber(order)];
  const without = seats.filter((seat) => !tickets.some((ticket) => ticket.seat === seat));
  const lines = [
    ...tickets.map((ticket) => ticketLine(ticket, people)),
    ...without.map((seat) => make("li", { class: "hint" }, make("span", {}, placeName(seat)), stage === "paid" ? t("cancelled or returned") : null)),
  ];
  const { well, wrong } = moneyNotes(order);
  const deeds = buttons(order, people);
  return make(
    "li",
    { class: "card", "data-order": order.order_id },
    make("div", {}, make("h3", { class: "box-pair" }, make("bdi", {}, who), make("span", {}, money(total))), make("p", { class: "hint" }, facts.filter(Boolean).join(" · "))),
    make("ul", { class: "box-lines" }, ...lines),
    well.length > 0 ? make("p", { class: "hint" }, well.join(" · ")) : null,
    ...wrong.map((text) => make("p", { class: "message error" }, text)),
    deeds.length > 0 ? make("div", { class: "row wrap" }, ...deeds) : null,
  );
}

/** @param {Element} list @param {Order[]} orders @param {BuyerName[]} people the users whose names are known */
export function showOrders(list, orders, people) {
  const { may: rights, show } = stand.office;
  redraw(list, [orders, people, rights, show.billing], () => orders.map((order) => card(order, people)));
}
