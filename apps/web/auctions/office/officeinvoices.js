/** A sale's invoices, for its staff: payments, due dates, corrections, handover, disputes and credit notes. */
/**
 * @import { InvoicePage, Money, PaymentMethod } from "../../../../client/npm/calls.js"
 * @import { Action } from "./listing.js"
 * @import { Office } from "./office.js"
 */
import { invoiceAddress } from "../addresses.js";
import { askBooking, reversalOf } from "./bookings.js";
import { INVOICE_STATES } from "../documents.js";
import { textField, timeField } from "../../common/fields.js";
import { Mistake } from "../../accounts/forms.js";
import { askCorrection } from "../invoicecorrection.js";
import { t } from "../../common/language.js";
import { aside, Listing } from "./listing.js";
import { badgeOf } from "../lots.js";
import { show as money } from "../../common/money.js";
import { send } from "./officecalls.js";
import { isManager, withRole } from "../../common/ownpage.js";
import { grid, make } from "../../common/page.js";
import { askFirst } from "../../common/question.js";
import { day } from "../../common/times.js";

/** @param {InvoicePage} page */
const buyerOf = ({ invoice, billing }) => [t("Paddle {number}", { number: invoice.paddle }), billing?.name].filter(Boolean).join(" · ");
/** @param {InvoicePage} page */
const nameOf = (page) => `${page.invoice.reference} · ${buyerOf(page)}`;
/** @param {InvoicePage} page @param {string} path @param {object} fields */
const sendFor = ({ invoice: { sale_id, number } }, path, fields = {}) => send(path, { sale_id, number, ...fields });
/** @param {InvoicePage} page */
const isOverdue = ({ invoice }) => invoice.state === "open" && Date.parse(invoice.due_at ?? "") < grid.serverNow();

/** @param {Office} office @param {InvoicePage} page @param {"cash"} [method] */
export function askPayment(office, page, method) {
  const dialog = { title: nameOf(page), text: t("Record money that you have received, in full or in part."), yes: t("Record a payment"), most: page.invoice.due, method };
  return askBooking(office, dialog, (entry) => sendFor(page, "/v1/invoices/record-payment", entry));
}

/** Refunds, and the counter-entries of all that the staff has recorded. @param {Office} office @param {InvoicePage} page @returns {Action[]} */
function reversalsOf(office, page) {
  const [{ invoice, payments = [] }, title] = [page, nameOf(page)];
  const [received, refunded] = [reversalOf(payments, false, page.carried_over), reversalOf(payments, true)];
  const refundable = invoice.refund_due ?? received?.most;
  const goodwill = invoice.state === "paid" && !invoice.refund_due && t("A partial refund is goodwill, and the invoice stays paid. A full refund opens it again.");
  const refundText = [t("Record money that you have returned to the buyer. This does not move any money."), goodwill].filter(Boolean).join(" ");
  /** @param {string} yes @param {{text: string, most: Money, method?: PaymentMethod}} dialog @param {object} flags @returns {Action} */
  const booking = (yes, dialog, flags) => [yes, () => office.run(() => askBooking(office, { title, yes, ...dialog, method: dialog.method ?? "" }, (entry) => sendFor(page, "/v1/invoices/record-payment", { ...entry, ...flags })))];
  /** @param {string} yes @param {string} path @param {object} flags @param {string} [text] @returns {Action} */
  const removal = (yes, path, flags, text) => [yes, () => office.run(() => askFirst({ title, text, yes, deed: () => sendFor(page, path, { ...flags, is_reversal: true }) }))];
  const mayReturnDeposit = Boolean(page.from_deposit) && (invoice.state === "open" || isManager());
  return [
    refundable && booking(t("Record a refund"), { text: refundText, most: refundable, method: received?.method }, { is_refund: true }),
    received && booking(t("Reverse a payment"), received, { is_reversal: true }),
    refunded && booking(t("Reverse a refund"), refunded, { is_refund: true, is_reversal: true }),
    mayReturnDeposit && removal(t("Return the deposit"), "/v1/invoices/use-deposit", {}, t("The deposit goes back to the buyer, and its amount is due again.")),
    Boolean(invoice.handed_over_at) && removal(t("Undo collection or shipping"), "/v1/invoices/note", { is_handed_over: true }),
    Boolean(invoice.is_disputed) && removal(t("Remove the dispute"), "/v1/invoices/note", { is_disputed: true }),
  ];
}

/** @param {InvoicePage} page @param {Money} deposit */
function askDeposit(page, deposit) {
  const text = t("The deposit of {money} counts towards this invoice. Any excess is returned.", { money: money(deposit) });
  return askFirst({ title: nameOf(page), text, yes: t("Apply the deposit"), deed: () => sendFor(page, "/v1/invoices/use-deposit") });
}

/** @param {InvoicePage} page */
function askDueDate(page) {
  const due = timeField("due-at", t("Due date"), page.invoice.due_at);
  const text = t("The buyer is notified, and the reminders start again.");
  return askFirst({ title: nameOf(page), text, parts: [due.element], yes: t("Extend the due date"), deed: async () => sendFor(page, "/v1/invoices/set-due-date", { due_at: due.needed() }) });
}

/** @param {InvoicePage} page */
function askHandover(page) {
  const tracking = textField("tracking", t("Tracking number"), page.tracking, { hint: t("Only for shipped lots. The buyer can see it.") });
  return askFirst({
    title: nameOf(page),
    text: t("The invoice will show that its lots were collected or shipped."),
    parts: [tracking.element],
    yes: page.invoice.handed_over_at ? t("Save") : t("Mark as collected or shipped"),
    deed: () => sendFor(page, "/v1/invoices/note", { is_handed_over: true, tracking: tracking.read() }),
  });
}

/** @param {InvoicePage} page */
function askDispute(page) {
  const text = t("Use this if the buyer or their bank disputes the payment. The buyer gets a negative mark.");
  return askFirst({ title: nameOf(page), text, yes: t("Record a dispute"), deed: () => sendFor(page, "/v1/invoices/note", { is_disputed: true }) });
}

/** @param {InvoicePage} page */
function askCredit(page) {
  const { lines, credited = [], state } = page.invoice;
  const remaining = lines.filter(({ lot }) => !credited.includes(lot));
  const boxes = remaining.map(({ lot }) => make("input", { type: "checkbox", value: lot, checked: remaining.length === 1 }));
  const choices = remaining.map(({ label, title, cost }, position) => make("label", { class: "choice" }, boxes[position], `${t("Lot {label}", { label })} · ${title} · ${money(cost.total)}`));
  const deed = async () => {
    const lots = boxes.filter((box) => box.checked).map((box) => Number(box.value));
    // An empty list would credit all lots.
    if (lots.length === 0) {
      throw new Mistake(boxes[0], t("Please choose at least one lot."));
    }
    await sendFor(page, "/v1/invoices/credit", { lots });
  };
  const paid = t("The sellers' proceeds are reversed. Online payments are refunded automatically; payments that you recorded, you refund yourself. This cannot be undone.");
  return askFirst({
    title: nameOf(page),
    text: state === "paid" ? paid : t("The sale of these lots is cancelled, and the buyer does not pay for them. This cannot be undone."),
    parts: [make("fieldset", {}, make("legend", {}, t("Lots to cancel")), ...choices)],
    yes: t("Issue a credit note"),
    deed,
  });
}

/** @param {InvoicePage} page */
function statusOf(page) {
  const { state, is_disputed: isDisputed, refund_due: refundDue, prepaid } = page.invoice;
  return [
    badgeOf(isOverdue(page) ? ["bad", t("Overdue")] : state === "open" && prepaid ? ["bad", t("Partly paid")] : INVOICE_STATES[state]),
    isDisputed && badgeOf(["bad", t("Disputed")]),
    refundDue && badgeOf(["bad", t("Refund due: {money}", { money: money(refundDue) })]),
  ];
}

/** @param {InvoicePage} page */
function handoverOf({ invoice: { state, handover, handed_over_at: handed }, tracking }) {
  const planned = handover === "shipping" ? t("To be shipped") : t("To be collected");
  return [handed ? day(handed) : (state === "paid" || state === "open") && planned, aside(tracking)];
}

/** @param {Office} office */
export function invoiceListing(office) {
  /** @param {InvoicePage} page @returns {Action[]} */
  function actionsOf(page) {
    const { invoice, deposit } = page;
    const [isOpen, isPaid] = [invoice.state === "open", invoice.state === "paid"];
    const action = (/** @type {string} */ text, /** @type {() => Promise<boolean>} */ question) => /** @type {Action} */ ([text, () => office.run(question)]);
    return [
      isOpen && action(t("Record a payment"), () => askPayment(office, page)),
      isOpen && (deposit ?? undefined) && action(t("Apply the deposit"), () => askDeposit(page, deposit ?? invoice.due)),
      isOpen && action(t("Extend the due date"), () => askDueDate(page)),
      isPaid && action(invoice.handed_over_at ? t("Tracking number") : t("Mark as collected or shipped"), () => askHandover(page)),
      (isOpen || isPaid) && action(t("Correct the invoice"), () => askCorrection(page, send)),
      isPaid && !invoice.is_disputed && action(t("Record a dispute"), () => askDispute(page)),
      (isOpen || (isPaid && isManager())) && action(t("Issue a credit note"), () => askCredit(page)),
      ...reversalsOf(office, page),
    ];
  }

  return new Listing({
    id: "office-invoices",
    none: t("Invoices are issued when the sale has ended. To invoice a buyer earlier, open the list of bidders."),
    keyOf: (/** @type {InvoicePage} */ page) => page.invoice.number,
    nameOf,
    wordsOf: (page) => [nameOf(page), page.contact?.mail, page.invoice.due.amount, page.invoice.total.amount],
    columns: () => [
      { name: t("Invoice"), cell: ({ invoice }) => [make("a", { href: withRole(invoiceAddress(invoice.sale_id, invoice.number)) }, make("b", {}, invoice.reference)), aside(t("{count} lots", { count: invoice.lines.length }))] },
      { name: t("Buyer"), cell: (page) => [make("bdi", {}, buyerOf(page)), aside([page.contact?.mail, page.contact?.phone].filter(Boolean).join(" · "))] },
      { name: t("Status"), cell: statusOf },
      { name: t("Invoice total"), isNumber: true, cell: ({ invoice }) => [`${invoice.state === "credit_note" ? "−" : ""}${money(invoice.total)}`] },
      { name: t("Balance due"), isNumber: true, cell: ({ invoice }) => [invoice.state === "open" && make("b", {}, money(invoice.due))] },
      { name: t("Due date"), isNumber: true, cell: ({ invoice }) => [invoice.state === "open" && invoice.due_at && day(invoice.due_at)] },
      { name: t("Collection or shipping"), cell: handoverOf },
    ],
    actionsOf,
    filters: [
      [t("Awaiting payment"), ({ invoice }) => invoice.state === "open"],
      [t("Overdue"), isOverdue],
      [t("Paid"), ({ invoice }) => invoice.state === "paid"],
      [t("Ready for release"), ({ invoice }) => invoice.state === "paid" && !invoice.handed_over_at],
      [t("Refund due"), ({ invoice }) => Boolean(invoice.refund_due)],
    ],
  });
}
