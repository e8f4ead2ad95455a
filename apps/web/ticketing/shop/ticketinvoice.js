/** The invoice for a ticket order: asks for the billing address, and shows the invoice and its credit notes on screen and in print. */
/** @import { InvoicedEvent, Money, Order, Party, ReplacedInvoice, Show, TicketCreditNote, TicketInvoice } from "../../../../client/npm/calls.js" */
/** @import { Spacegrid } from "../../../../client/npm/spacegrid.js" */
import { BillingFields } from "../../payments/billing.js";
import { percentText } from "../../auctions/costs.js";
import { pair, partyPart } from "../../auctions/documents.js";
import { t } from "../../common/language.js";
import { less, show as money } from "../../common/money.js";
import { answerOf, grid, make } from "../../common/page.js";
import { eventSeatName, learnRows } from "../../payments/paying.js";
import { askFirst } from "../../common/question.js";
import { day, when } from "../../common/times.js";

/** Whether the order has an invoice, or one can be issued. @param {Order} order @param {Pick<Show, "billing"> | null | undefined} show */
export const mayHaveInvoice = (order, show) => order.stage === "paid" && (typeof order.invoice === "number" || Boolean(show?.billing.issuer));

/** @param {[what: string, price: Money][]} lines */
function table(lines) {
  const head = make("tr", {}, make("th", { scope: "col" }, t("Tickets")), make("th", { scope: "col" }, t("Sum")));
  const rows = lines.map(([what, price]) => make("tr", {}, make("th", { scope: "row" }, what), make("td", { "data-name": t("Sum") }, money(price))));
  return make("table", { class: "sheet-lines" }, make("thead", {}, head), make("tbody", {}, ...rows));
}

/**
 * @param {ReplacedInvoice & Pick<TicketInvoice, "tax_rate" | "event_id">} invoice
 * @param {InvoicedEvent} event
 * @param {ReplacedInvoice | TicketCreditNote} paper the invoice itself, or a note that corrects it
 */
function sheet(invoice, event, paper) {
  const { number, issued_at: issued, total, tax } = paper;
  const isNote = "seats" in paper;
  const seatName = (/** @type {string} */ label) => eventSeatName(invoice.event_id, label);
  const isReplaced = invoice.credit_notes.some((note) => note.is_cancellation);
  const status = isReplaced ? t("This invoice was cancelled and replaced.") : t("This invoice has been paid.");
  /** @type {[string, Money][]} */
  const lines = isNote
    ? [[paper.seats.map(seatName).join("; ") || (paper.is_cancellation ? t("Cancellation of the invoice") : t("Refund")), total]]
    : paper.lines.map(({ seat, group, price }) => [seat ? [seatName(seat), group].filter(Boolean).join(" · ") : t("Retained fees and adjustments"), price]);
  const facts = [pair(t("Number"), number), pair(t("Date"), day(issued)), pair(t("Event"), event.name), pair(t("Starts"), when(event.starts_at, event.time_zone ?? undefined)), pair(t("Venue"), event.venue)];
  const sums = [
    pair(t("Net amount"), money(less(total, tax))),
    pair(t("Tax, {percent}", { percent: percentText(invoice.tax_rate) }), money(tax)),
    pair(isNote ? t("Total credited") : t("Invoice total"), money(total), "cost-total"),
  ];
  return make(
    "article",
    { class: "sheet" },
    make("h2", {}, isNote ? t("Credit note") : t("Invoice")),
    make("div", { class: "sheet-parties" }, partyPart(t("Issued by"), invoice.issuer), partyPart(t("Buyer"), invoice.to)),
    make("dl", { class: "sheet-facts" }, ...facts),
    table(lines),
    make("dl", { class: "cost sheet-sums" }, ...sums),
    make("p", { class: "sheet-why" }, isNote ? t("This corrects invoice {reference} of {day}.", { reference: invoice.number, day: day(invoice.issued_at) }) : status),
  );
}

/** Returns whether the reader wants to correct the address. @param {TicketInvoice} invoice @param {InvoicedEvent} event */
async function showSheets(invoice, event) {
  const dialog = make("dialog", { class: "ticket-invoice", "aria-label": t("Invoice") });
  const deeds = [
    make("button", { type: "button", class: "primary", click: () => print() }, t("Print or save as PDF")),
    make("button", { type: "button", class: "correct", "data-person": "click", click: () => dialog.close("correct") }, t("Correct the address")),
    make("button", { type: "button", click: () => dialog.close() }, t("Close")),
  ];
  const all = [invoice, ...[...(invoice.replaced ?? [])].reverse().map((earlier) => ({ ...earlier, tax_rate: invoice.tax_rate, event_id: invoice.event_id }))];
  dialog.append(make("div", { class: "row wrap end" }, ...deeds), ...all.flatMap((one) => [one, ...one.credit_notes].map((paper) => sheet(one, event, paper))));
  document.body.append(dialog);
  const answer = await answerOf(dialog);
  dialog.remove();
  return answer === "correct";
}

/**
 * Shows an order's invoice, first asking for the billing address if none has been issued. Returns whether an invoice now exists.
 * @param {Pick<Order, "event_id" | "order_id" | "invoice">} order
 * @param {{client?: Spacegrid, to?: Partial<Party>}} options the client of the order's owner, and the form's initial values
 */
export async function openInvoice({ event_id, order_id, invoice }, { client = grid, to } = {}) {
  const write = (/** @type {Partial<Party> | undefined} */ party, /** @type {{text?: string, yes: string}} */ words) => {
    const fields = new BillingFields("ticket-invoice");
    fields.fill(party);
    const deed = async () => client.post("/v1/orders/invoice", { event_id, order_id, to: fields.read() });
    return askFirst({ title: t("Invoice"), parts: [fields.element], ...words, deed });
  };
  if (typeof invoice !== "number" && !(await write(to, { yes: t("Create invoice") }))) {
    return false;
  }
  const correction = { text: t("A credit note cancels the current invoice, and a new invoice is issued."), yes: t("Issue a new invoice") };
  await learnRows(event_id);
  for (;;) {
    /** @type {TicketInvoice} */
    const written = await client.get(`/v1/orders/invoice?${new URLSearchParams({ event_id, order_id })}`);
    const event = written.event ?? (await grid.get(`/v1/events/${event_id}?read=stale`));
    if (!(await showSheets(written, event)) || !(await write(written.to, correction))) {
      return true;
    }
  }
}
