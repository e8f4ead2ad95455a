/** The parts that invoices, credit notes and sellers' statements share. */
/** @import { BankAccount, InvoiceState, Money, Party, PaymentMethod } from "../../../client/npm/calls.js" */
import { make } from "../common/elements.js";
import { t } from "../common/language.js";
import { less, sum } from "../common/money.js";

/** @type {Record<InvoiceState, [kind: string, text: string]>} */
export const INVOICE_STATES = { open: ["bad", t("Unpaid")], paid: ["good", t("Paid")], credited: ["muted", t("Cancelled by credit note")], credit_note: ["muted", t("Credit note")] };
/** @type {Record<PaymentMethod, string>} */
export const PAYMENT_METHODS = { bank_transfer: t("Bank transfer"), cash: t("Cash"), cheque: t("Cheque"), card_terminal: t("Card terminal") };

/** The sum of one or more amounts. @param {Money[]} amounts */
export const total = (amounts) => /** @type {Money} */ (sum(amounts));

/** @param {Money} amount */
export const negated = (amount) => less(less(amount, amount), amount);

/** An entry of a description list; null without a value. @param {string} name @param {string | null | undefined} value */
export const pair = (name, value, kind = "") => (value ? make("div", { class: kind }, make("dt", {}, name), make("dd", {}, value)) : null);

/** @param {string} role @param {Party | null | undefined} party */
export function partyPart(role, party) {
  const lines = party ? [make("strong", { dir: "auto" }, party.name), make("p", { class: "written", dir: "auto" }, party.address)] : [make("p", {}, t("No name and address"))];
  return make("div", {}, make("p", { class: "label" }, role), ...lines, party?.tax_id ? make("p", {}, t("VAT number: {number}", { number: party.tax_id })) : null);
}

/** @param {BankAccount} account */
export const bankPairs = ({ holder, number, bank_code: code }) => [pair(t("Account holder"), holder), pair(t("IBAN or account number"), number), pair(t("BIC or bank code"), code)];

/** On a narrow screen, each cell shows its column's heading. @param {string[]} headings @param {{name: (Node | string | null)[], cells: string[]}[]} rows */
export function documentTable(headings, rows) {
  const head = make("tr", {}, ...headings.map((heading) => make("th", { scope: "col" }, heading)));
  const body = rows.map(({ name, cells }) => make("tr", {}, make("th", { scope: "row" }, ...name), ...cells.map((cell, position) => make("td", { "data-name": headings[position + 1] }, cell))));
  return make("table", { class: "sheet-lines" }, make("thead", {}, head), make("tbody", {}, ...body));
}
