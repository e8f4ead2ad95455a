/** The order confirmation that a buyer sees after paying. */
/** @import { Order, Person } from "../../../../client/npm/calls.js" */
import { t } from "../../common/language.js";
import { show as money } from "../../common/money.js";
import { at, grid, make, show } from "../../common/page.js";
import { orderNumber } from "../../payments/paying.js";

/** Payment providers do not all return to a URL that names the order, so the page confirms the latest order of this age. */
const RECENT_MS = 30 * 60_000;

/** Orders whose payment arrived while the page was open, whatever their age. @type {Set<string>} */
const justPaid = new Set();
/** @type {{order: Order, name: string} | undefined} */
let latest;
/** @type {Person | null} */
let buyer = null;

/** @param {Order} order */
function isToConfirm({ order_id, stage, counter, ordered_at, seats, tickets = [], refunds = [], disputes = [] }) {
  const isRecent = justPaid.has(order_id) || grid.serverNow() - Date.parse(ordered_at) < RECENT_MS;
  const isUntouched = refunds.length + disputes.length === 0 && tickets.filter((ticket) => !ticket.passed_to).length === seats.length;
  return stage === "paid" && !counter && isRecent && isUntouched;
}

/** @param {Person} person */
function deliveryText({ mail, new_mail: newMail, mail_unknown: isUnknown, muted = [] }) {
  const address = mail ?? newMail;
  return address && !isUnknown && !muted.includes("tickets")
    ? t("Your tickets are below, and we are also emailing them to {mail}.", { mail: address })
    : t("Your tickets are below. Download them, or show them on this page at the door.");
}

function draw() {
  show(at("confirmation"), latest !== undefined);
  if (!latest) {
    return;
  }
  const { order, name } = latest;
  const facts = [
    [t("Event"), name],
    [t("Order number"), orderNumber(order)],
    [t("Total"), `${money(order.total)} · ${t("{count} tickets", { count: order.seats.length })}`],
  ];
  at("confirmation-facts").replaceChildren(...facts.map(([label, value]) => make("div", {}, make("dt", { class: "label" }, label), make("dd", { dir: "auto" }, value))));
  at("confirmation-delivery").textContent = buyer ? deliveryText(buyer) : "";
}

/** @param {Order} order */
export function notePaid({ order_id }) {
  justPaid.add(order_id);
}

/** @param {{order: Order, name: string}[]} orders newest first, with their events' names */
export function confirmLatest(orders) {
  latest = orders.find(({ order }) => isToConfirm(order));
  draw();
}

/** @param {Person} person */
export function setBuyer(person) {
  buyer = person;
  draw();
}
