/** The buyer's view of orders: those awaiting payment, and the outcome of the others. */
/** @import { Order, Stage } from "../../../../client/npm/calls.js" */
/** @import { RefundWords } from "../../payments/paying.js" */
import { askAddress } from "../../desk/about.js";
import { t } from "../../common/language.js";
import { show as shown } from "../../common/money.js";
import { grid, make } from "../../common/page.js";
import { eventSeatName, orderNumber, payAt, wordsFor } from "../../payments/paying.js";
import { moment } from "../../common/times.js";

/** @type {Record<Stage, [kind: string, text: string]>} */
const STAGES = {
  opening: ["", t("Preparing payment")],
  open: ["", t("Awaiting payment")],
  promised: ["", t("Payment pending")],
  paid: ["good", t("Paid")],
  declined: ["bad", t("Declined")],
  lapsed: ["muted", t("Not paid")],
  too_late: ["muted", t("Paid too late")],
};
/** @type {RefundWords<(money: string) => string>} */
const MONEY_BACK = {
  under_way: (money) => t("Refund of {money} in progress", { money }),
  "under_way with_bank": (money) => t("Refund of {money} sent. Your bank may need a few days", { money }),
  "under_way no_funds": (money) => t("Refund of {money} delayed at the organiser's payment provider. It will be sent as soon as possible", { money }),
  "under_way to_wallet": (money) => t("Refund of {money} to your wallet in progress", { money }),
  "under_way disputed": (money) => t("Refund of {money} on hold until the payment dispute is resolved", { money }),
  sent: (money) => t("{money} refunded", { money }),
  "sent to_wallet": (money) => t("{money} refunded to your wallet", { money }),
  "sent elsewhere": (money) => t("{money} refunded by the organiser", { money }),
  "sent disputed": (money) => t("{money} charged back by your bank", { money }),
  "sent by_hand": (money) => t("{money} refunded directly by the organiser", { money }),
  failed: (money) => t("Refund of {money} failed. The organiser has been notified", { money }),
  "failed at_counter": (money) => t("Collect your refund of {money} at the box office", { money }),
  "failed came_back": (money) => t("Your bank rejected the refund of {money}. The organiser has been notified", { money }),
};

/** Whether the order's seats are still held for a retry after a declined payment. @param {Order} order */
const isHeld = ({ stage, pay_until }) => stage === "declined" && Date.parse(pay_until ?? "") > grid.serverNow();

/** Whether the order's seats are awaiting payment. @param {Order} order */
export const isWaiting = (order) => ["opening", "open", "promised"].includes(order.stage) || isHeld(order);

/** Whether the order can be hidden, because another order replaced it and it has no refunds. @param {Order} order */
export const isGone = ({ replaced_by, refunds = [] }) => Boolean(replaced_by) && refunds.length === 0;

const note = (/** @type {string} */ text) => make("span", { class: "hint note" }, text);

/** Notes and actions for an order that is awaiting payment. @param {Order} order @param {() => void} tryAgain @returns {(HTMLElement | null)[]} */
function nextSteps({ event_id, stage, url, pay_until, total }, tryAgain) {
  const until = pay_until ? note(t("Your seats are reserved until {time}.", { time: moment(pay_until, grid.serverNow()) })) : null;
  if (stage === "opening") {
    return [note(t("Waiting for the payment page")), make("a", { class: "button", href: `/event/${event_id}?shop` }, t("Continue to payment"))];
  }
  if (stage === "promised") {
    return [note(t("Your bank is still processing the payment. You do not need to do anything.")), until];
  }
  if (stage === "open") {
    const isOver = Date.parse(pay_until ?? "") <= grid.serverNow();
    const way = url && !isOver ? make("a", { class: "button", href: payAt(url, "/orders") }, t("Continue to payment")) : null;
    return [note(t("If you have already paid, your tickets will appear here in a moment.")), isOver ? note(t("The payment deadline has passed.")) : until, way];
  }
  return [
    make("span", { class: "note" }, t("You have not been charged. Your seats stay reserved so that you can try again:"), " ", make("strong", { class: "time", "data-until": pay_until ?? "" }, "…")),
    make("button", { type: "button", class: "primary", "data-person": "click", click: tryAgain }, t("Try again: order and pay {money}", { money: shown(total) })),
    make("a", { class: "button", href: `/event/${event_id}?shop` }, t("Change seats")),
  ];
}

/** @param {Order} order */
const askAbout = ({ event_id, order_id: id }) => make("a", { class: "ask", href: askAddress({ kind: "order", id, event_id }) }, t("Get help"));

/** The card of an order that is awaiting payment. @param {Order} order @param {string} name the event's name @param {() => void} tryAgain */
export function waitingRow(order, name, tryAgain) {
  const [kind, text] = STAGES[order.stage];
  const what = [make("span", { class: `badge ${kind}` }, text), make("strong", {}, `${name} · ${shown(order.total)}`), note(order.seats.map((seat) => eventSeatName(order.event_id, seat)).join("; "))];
  return make("li", { class: "card" }, ...what, ...nextSteps(order, tryAgain), askAbout(order));
}

/** The row that shows a payment's outcome. @param {Order} order @param {string} name the event's name */
export function pastRow(order, name) {
  const { total, stage, ordered_at, from_wallet, refunds = [], disputes = [], tickets = [] } = order;
  const isLost = disputes.some((dispute) => dispute.state === "lost") && tickets.length === 0;
  const ofWallet = from_wallet && t("including {money} from your wallet", { money: shown(from_wallet) });
  const open = disputes.filter((dispute) => dispute.state === "open");
  return make(
    "li",
    {},
    make("span", { class: "who" }, name),
    make("span", { class: "amount" }, shown(total)),
    note([t("Order {number}", { number: orderNumber(order) }), STAGES[stage][1], moment(ordered_at, grid.serverNow()), ofWallet].filter(Boolean).join(" · ")),
    ...open.map((dispute) => note(t("A payment of {money} is disputed at your bank", { money: shown(dispute.money) }))),
    isLost ? note(t("Your payment was charged back, so the tickets are no longer valid")) : null,
    ...refunds.map((refund) => note(wordsFor(MONEY_BACK, refund)(shown(refund.money)))),
    askAbout(order),
  );
}

/** The message for an order whose stage has changed. @param {Order} order @returns {["good" | "info" | "error", string]} */
export function stageNews({ stage }) {
  /** @type {Partial<Record<Stage, ["good" | "error", string]>>} */
  const texts = {
    too_late: ["error", t("Your payment arrived after the seats had been sold. You will get a full refund.")],
    declined: ["error", t("Your payment was declined. You have not been charged.")],
    lapsed: ["error", t("The payment was not completed. If it still arrives, you will get your tickets or a refund.")],
  };
  return texts[stage] ?? ["info", ""];
}
