/** An invoice or a credit note as a document, on a screen and on paper. */
/**
 * @import { CreditReason, Invoice, InvoicePage, InvoiceSeller, LotCost, Money, PaidWith } from "../../../client/npm/calls.js"
 * @import { CostPart, TaxDisplay } from "./invoicetaxes.js"
 */
import { isNothing, percentText } from "./costs.js";
import { bankPairs, documentTable, negated, pair, partyPart, PAYMENT_METHODS, total } from "./documents.js";
import { make } from "../common/elements.js";
import { sumOf, taxDisplayOf } from "./invoicetaxes.js";
import { t } from "../common/language.js";
import { less, show as money, sum } from "../common/money.js";
import { day } from "../common/times.js";

/** @type {Record<CreditReason, string>} */
const REASONS = {
  unpaid: t("The invoice was not paid in time."),
  corrected: t("A corrected invoice replaces it."),
  taken_back: t("The auction house has cancelled the sale of these lots."),
};
/** @type {Record<PaidWith, string>} */
const PAID_WITH = { wallet: t("Paid from the wallet"), provider: t("Paid online"), deposit: t("Paid from the deposit"), recorded: t("Paid in full") };

/** The credits and payments that lead from the total to the balance. @param {InvoicePage} page */
function balancePairs({ invoice, payments = [], from_deposit: deposit, carried_over: carried, goodwill, refund_pending: pending }) {
  const { lines, total: all, state, due, credited = [], prepaid, refund_due: refundDue, paid_with: paidWith } = invoice;
  const cancelled = sum(lines.filter((line) => credited.includes(line.lot)).map((line) => line.cost.total));
  const recorded = payments.map(({ at, amount, method, reference, is_reversal: isReversal }) => {
    const name = [isReversal ? t("Counter-entry") : amount.amount.startsWith("-") && t("Refund to the buyer"), PAYMENT_METHODS[method], day(at), reference];
    return pair(name.filter(Boolean).join(" · "), money(negated(amount)));
  });
  // An online payment becomes a prepayment when a reversal opens the invoice again.
  const online = sum([prepaid, refundDue, deposit && negated(deposit), carried && negated(carried), goodwill && negated(goodwill), ...payments.map(({ amount }) => negated(amount))].flatMap((part) => (part ? [part] : [])));
  const isItemised = Boolean(prepaid) || payments.length > 0;
  const rest = less(all, total([cancelled, prepaid, less(all, all)].flatMap((part) => (part ? [part] : []))));
  const isRestPaid = isItemised && state === "paid" && (paidWith === "wallet" || paidWith === "provider") && !isNothing(rest);
  const hasBalance = (state === "open" && Boolean(cancelled)) || (isItemised && (state === "open" || state === "paid"));
  return [
    cancelled && pair(t("Cancelled by credit note"), money(negated(cancelled))),
    deposit ? pair(t("Paid from the deposit"), money(negated(deposit))) : null,
    ...recorded,
    carried ? pair(t("Set off with another invoice"), money(negated(carried))) : null,
    goodwill ? pair(t("Goodwill"), money(negated(goodwill))) : null,
    online && !isNothing(online) ? pair(PAID_WITH.provider, money(negated(online))) : null,
    isRestPaid ? pair(PAID_WITH[paidWith], money(negated(rest))) : null,
    hasBalance ? pair(t("Balance due"), money(due), "cost-total") : null,
    refundDue ? pair(t("Refund due"), money(refundDue), "cost-total") : null,
    pending ? pair(t("Your refund is on its way"), money(pending), "cost-total") : null,
  ];
}

/** @param {InvoicePage} page @param {TaxDisplay} tax */
function sums(page, tax) {
  const { lines, total: all, state } = page.invoice;
  const costs = lines.map((line) => line.cost);
  const unlessNothing = (/** @type {string} */ name, /** @type {Money} */ amount) => (isNothing(amount) ? null : pair(name, money(amount)));
  return make(
    "dl",
    { class: "cost sheet-sums" },
    pair(t("Hammer total"), money(sumOf(costs, "hammer"))),
    unlessNothing(t("Buyer's premium"), sumOf(costs, "premium")),
    unlessNothing(t("Shipping"), sumOf(costs, "shipping")),
    ...tax.added,
    pair(state === "credit_note" ? t("Total credited") : t("Invoice total"), money(all), "cost-total"),
    ...tax.included,
    ...balancePairs(page),
  );
}

/** @param {Invoice} invoice @param {TaxDisplay} tax */
function linesTable({ lines, credited = [] }, tax) {
  /** @param {string} name @param {CostPart} part */
  const column = (name, part) => (lines.every(({ cost }) => isNothing(cost[part])) ? [] : [{ name, text: (/** @type {LotCost} */ cost) => tax.amountText(cost, part) }]);
  const columns = [...column(t("Hammer price"), "hammer"), ...column(t("Buyer's premium"), "premium"), ...column(t("Shipping"), "shipping"), { name: t("Tax"), text: tax.taxText }, ...column(t("Sum"), "total")];
  const rows = lines.map(({ lot, label, title, cost, promoter }) => {
    const notes = [tax.lineNote(cost), promoter ? t("The promoter pays a further {money}.", { money: money(promoter) }) : "", credited.includes(lot) ? t("Cancelled by credit note") : ""];
    const name = [`${t("Lot {label}", { label })} · `, make("bdi", {}, title), ...notes.filter(Boolean).map((note) => make("p", { class: "hint" }, note))];
    return { name, cells: columns.map(({ text }) => text(cost)) };
  });
  return documentTable([t("Lot"), ...columns.map(({ name }) => name)], rows);
}

/** A seller who owes the tax on hammer prices, with that tax by rate. @param {Invoice} invoice @param {InvoiceSeller} seller */
function sellerPart(invoice, { lots, name, address, tax_id: taxId }) {
  const lines = invoice.lines.filter(({ lot }) => lots.includes(lot));
  const taxed = lines.flatMap(({ cost }) => cost.taxes?.hammer ?? []);
  const part = partyPart(t("Sold in the name and for the account of"), name || address ? { name: name ?? "", address: address ?? "", tax_id: taxId } : undefined);
  const rates = [...new Set(taxed.map(({ percent }) => percent))].map((percent) => {
    const ofRate = taxed.filter((one) => one.percent === percent);
    return `${t("Tax, {percent} on {money}", { percent: percentText(percent), money: money(total(ofRate.map(({ net }) => net))) })}: ${money(total(ofRate.map(({ tax }) => tax)))}`;
  });
  part.append(...[lines.map(({ label }) => t("Lot {label}", { label })).join(", "), ...rates].map((text) => make("p", { class: "hint" }, text)));
  return part;
}

/** @param {InvoicePage} page */
function facts({ invoice, sale_title: title, tracking, supplied_at: supplied }) {
  const { reference, issued_at: issued, due_at: due, paid_at: paid, handed_over_at: handed, paddle } = invoice;
  return make(
    "dl",
    { class: "sheet-facts" },
    pair(t("Number"), reference),
    pair(t("Date"), day(issued)),
    pair(t("Date of supply"), supplied && day(supplied)),
    pair(t("Due date"), invoice.state === "open" && due ? day(due) : ""),
    pair(PAID_WITH[invoice.paid_with ?? "recorded"], paid && day(paid)),
    pair(t("Collected or shipped"), handed && day(handed)),
    pair(t("Tracking number"), tracking),
    pair(t("Auction"), title),
    pair(t("Paddle"), String(paddle)),
  );
}

/** @param {InvoicePage} page */
function bankPart({ invoice, bank }) {
  const request = t("Please transfer {money} to this account, and quote the transfer reference.", { money: money(invoice.due) });
  return bank && invoice.state === "open" ? [make("section", { class: "sheet-bank" }, make("p", {}, request), make("dl", { class: "sheet-facts" }, ...bankPairs(bank), pair(t("Transfer reference"), invoice.reference)))] : [];
}

/** How the lots reach their buyer. @param {InvoicePage} page */
export function handoverText({ invoice, place, is_single: isSingle }) {
  if (isSingle) {
    return "";
  }
  const way = invoice.handover === "shipping" ? t("Lots that can be shipped go to the buyer's address. The others must be collected.") : t("The lots are to be collected.");
  return place ? `${way} ${t("Collection: {place}", { place })}` : way;
}

/** The document below its heading. @param {InvoicePage} page @param {Invoice | null} corrected the invoice that a credit note refers to */
export function sheetParts(page, corrected) {
  const { invoice, sellers = [] } = page;
  const tax = taxDisplayOf(invoice);
  // `kept_until` is the first moment of the following year.
  const year = new Date(Date.parse(invoice.kept_until) - 1).getUTCFullYear();
  const why = corrected && invoice.reason && `${t("This corrects invoice {reference} of {day}.", { reference: corrected.reference, day: day(corrected.issued_at) })} ${REASONS[invoice.reason]}`;
  const notes = [
    ...tax.notes,
    page.tax_note,
    invoice.state === "open" || invoice.state === "paid" ? handoverText(page) : "",
    page.billing && t("For tax purposes, the buyer's name and address are kept with this document until the end of {year}.", { year }),
  ];
  return [
    make("div", { class: "sheet-parties" }, partyPart(t("Issued by"), page.issuer), partyPart(t("Buyer"), page.billing)),
    facts(page),
    ...(why ? [make("p", { class: "sheet-why" }, why)] : []),
    linesTable(invoice, tax),
    sums(page, tax),
    ...bankPart(page),
    ...tax.summary,
    ...(sellers.length > 0 ? [make("div", { class: "sheet-parties sheet-sellers" }, ...sellers.map((seller) => sellerPart(invoice, seller)))] : []),
    make("div", { class: "sheet-notes" }, ...notes.flatMap((note) => (note ? [make("p", { class: "written", dir: "auto" }, note)] : []))),
  ];
}
