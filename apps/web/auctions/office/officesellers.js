/** A sale's sellers, for its staff: their details, their statements, and the payout list. */
/**
 * @import { ConsignorLine, Money, StatementsIssued } from "../../../../client/npm/calls.js"
 * @import { Action } from "./listing.js"
 * @import { Office } from "./office.js"
 */
import { askBooking, ifPositive, reversalOf } from "./bookings.js";
import { isNothing, percentText } from "../costs.js";
import { negated, PAYMENT_METHODS } from "../documents.js";
import { saveTable } from "../../common/download.js";
import { beside, choiceField, folded, moneyField, textField } from "../../common/fields.js";
import { Mistake } from "../../accounts/forms.js";
import { languages, t } from "../../common/language.js";
import { aside, Listing, toolButton } from "./listing.js";
import { badgeOf } from "../lots.js";
import { isBelow, show as money, sum } from "../../common/money.js";
import { batches, send } from "./officecalls.js";
import { tick } from "../../ticketing/organiser/organiserrows.js";
import { withRole } from "../../common/ownpage.js";
import { make, show } from "../../common/page.js";
import { userName } from "./people.js";
import { askFirst } from "../../common/question.js";
import { asEdit, bankFields, CODE_LETTERS_MAX, COMMISSION_PERCENT_MAX, tiersField, trackChanges } from "./salefields.js";
import { statementAddress } from "./statements.js";
import { day } from "../../common/times.js";

const ADDRESS_LETTERS_MAX = 500;

/** @param {ConsignorLine} line */
export const sellerName = ({ details, user, code }) => details.name ?? (user ? userName(user) : code);
/** @param {ConsignorLine} line */
const isDue = ({ due }) => !isNothing(due) && !due.amount.startsWith("-");

/** @param {Office} office @param {ConsignorLine} [line] the seller to edit */
function askSeller(office, line) {
  const details = line?.details ?? {};
  const code = textField("code", t("Consignor code"), line?.code, { max: CODE_LETTERS_MAX });
  const [name, taxId] = [textField("name", t("Name"), details.name), textField("tax-id", t("VAT number (optional)"), details.tax_id, { max: CODE_LETTERS_MAX })];
  const address = textField("address", t("Postal address"), details.address, { max: ADDRESS_LETTERS_MAX, rows: 3 });
  const mail = textField("mail", t("Email address"), details.mail, { hint: t("For the sale's results, statements and corrections.") });
  const tags = [...new Set([...languages, details.language ?? "en"])];
  const names = Object.fromEntries(tags.map((tag) => [tag, languages.includes(tag) ? (new Intl.DisplayNames(tag, { type: "language" }).of(tag) ?? tag) : tag]));
  const language = choiceField("language", t("Language of emails"), details.language, names, { none: t("Default language") });
  const [bank, hint] = [bankFields(details.bank), t("Leave empty to use the sale's.")];
  const commission = tiersField("commission", t("Seller's commission, %"), details.commission, office.unit, { max: COMMISSION_PERCENT_MAX, hint });
  const minimum = moneyField("commission-minimum", t("Minimum commission per lot"), details.commission_minimum, office.unit, { hint });
  const fields = Object.entries({ name, address, tax_id: taxId, mail, language, bank, commission, commission_minimum: minimum });
  const changes = trackChanges(Object.fromEntries(fields.map(([key, field]) => [key, () => field.read()])));
  const deed = async () => {
    const isTaken = !line && office.consignors().some((other) => other.code.toLowerCase() === code.needed().toLowerCase());
    isTaken && code.refuse(t("Another seller has this code."));
    const { set, clear } = asEdit(changes());
    await send("/v1/saleroom/set-consignors", { sale_id: office.saleId, consignors: [{ code: line?.code ?? code.needed(), details: set, clear }] });
  };
  const terms = folded(t("Commission"), make("p", { class: "hint" }, t("A change applies to lots that are not paid yet.")), commission.element, minimum.element);
  const parts = [line ? name.element : beside(code, name), address.element, taxId.element, mail.element, language.element, ...bank.parts, terms];
  return askFirst({ title: line ? sellerName(line) : t("Add seller"), parts, yes: t("Save"), deed, isWide: true });
}

/** @param {Office} office @param {ConsignorLine[]} lines @param {(first: number, last: number) => void} onIssued */
function askStatements({ saleId }, lines, onIssued) {
  const [unnamed, waiting] = [lines.filter(({ details }) => !details.address), lines.filter(({ unpaid }) => !isNothing(unpaid))];
  const warning = (/** @type {string} */ text, /** @type {ConsignorLine[]} */ some) => (some.length > 0 ? make("p", { class: "office-warning" }, text, " ", make("bdi", {}, some.map(sellerName).join(", "))) : null);
  /** Kept across tries, since a failed try may have issued some. @type {number[]} */
  const numbers = [];
  const deed = async () => {
    for (const codes of batches(lines.map(({ code }) => code))) {
      /** @type {StatementsIssued} */
      const { statements } = await send("/v1/saleroom/issue-statements", { sale_id: saleId, codes });
      numbers.push(...statements);
    }
    numbers.length > 0 && onIssued(Math.min(...numbers), Math.max(...numbers));
  };
  return askFirst({
    title: lines.length === 1 ? sellerName(lines[0]) : t("{count} sellers", { count: lines.length }),
    text: t("A statement lists the seller's paid lots and is the invoice for your commission. It is numbered and cannot be changed. Sellers with an email address are notified."),
    parts: [warning(t("These sellers have no address, which an invoice needs:"), unnamed), warning(t("These sellers have unpaid lots, which will go on a later statement:"), waiting)],
    yes: t("Issue statements"),
    deed,
  });
}

/** @param {Office} office @param {ConsignorLine[]} lines */
function askPayouts(office, lines) {
  // A seller without a bank account is unlikely to have been in a payment run, so starts unticked.
  const boxes = lines.map((line) => tick([sellerName(line), money(line.due), !line.details.bank && t("No bank account")].filter(Boolean).join(" · "), lines.length === 1 || Boolean(line.details.bank)));
  const amount = lines.length === 1 ? moneyField("amount", t("Amount in {currency}", { currency: lines[0].due.currency }), lines[0].due, office.unit) : null;
  const method = choiceField("method", t("Payment method"), "bank_transfer", PAYMENT_METHODS);
  const reference = textField("reference", t("Bank reference or receipt number"), "", { max: CODE_LETTERS_MAX });
  const chosen = () => lines.filter((_, position) => boxes[position].input.checked);
  const total = make("p", { role: "status" });
  const showTotal = () => {
    const all = sum(chosen().map(({ due }) => due));
    total.replaceChildren(make("strong", {}, all ? t("Total to pay out: {money}", { money: money(all) }) : ""));
  };
  showTotal();
  const deed = async () => {
    if (chosen().length === 0) {
      throw new Mistake(boxes[0].input, t("Please choose at least one seller."));
    }
    amount && (isNothing(amount.needed()) || isBelow(lines[0].due, amount.needed())) && amount.refuse(t("Please enter an amount of up to {money}.", { money: money(lines[0].due) }));
    for (const payouts of batches(chosen().map(({ code, due }) => ({ code, amount: amount?.needed() ?? due })))) {
      await send("/v1/saleroom/mark-sellers-paid", { sale_id: office.saleId, payouts, method: method.needed(), reference: reference.read() });
      // If a later batch fails, the next try leaves these out.
      lines.forEach(({ code }, position) => payouts.some((paid) => paid.code === code) && Object.assign(boxes[position].input, { checked: false, disabled: true }));
    }
  };
  const choices = make("fieldset", { change: showTotal }, make("legend", {}, t("Sellers")), ...boxes.map(({ element }) => element), total);
  return askFirst({
    title: amount ? sellerName(lines[0]) : t("{count} sellers", { count: lines.length }),
    text: t("Record payouts that you have made. This does not move any money. The sellers are notified."),
    parts: [amount?.element ?? choices, method.element, reference.element],
    yes: t("Mark as paid"),
    deed,
  });
}

/** A seller's repayment, and the counter-entries on their account. @param {Office} office @param {ConsignorLine} line @returns {Action[]} */
function reversalsOf(office, line) {
  const [debt, paid, repaid] = [ifPositive(negated(line.due)), reversalOf(line.payouts, false), reversalOf(line.payouts, true)];
  /** @param {string} yes @param {{text: string, most: Money}} dialog @param {object} flags @returns {Action} */
  const booking = (yes, dialog, flags) => {
    const book = (/** @type {{amount: Money, reverses?: object}} */ { amount, reverses, ...entry }) =>
      send("/v1/saleroom/mark-sellers-paid", { sale_id: office.saleId, payouts: [{ code: line.code, amount, reverses }], ...entry, ...flags });
    return [yes, () => office.run(() => askBooking(office, { title: sellerName(line), yes, ...dialog }, book))];
  };
  return [
    debt && booking(t("Record a repayment"), { text: t("Record money that you have received, in full or in part."), most: debt }, { is_repayment: true }),
    paid && booking(t("Reverse a payout"), paid, { is_reversal: true }),
    repaid && booking(t("Reverse a repayment"), repaid, { is_repayment: true, is_reversal: true }),
  ];
}

/** A spreadsheet would turn `00123` into 123, and `20-00-00` into a date, so these get a leading apostrophe. @param {string | null | undefined} text */
const asText = (text) => (text && /^[\d\s.,/:-]+$|^\d+e\d+$/i.test(text) ? `'${text}` : (text ?? ""));

/** @param {Office} office @param {ConsignorLine[]} lines */
function savePayoutList(office, lines) {
  const { title } = office.sale().terms;
  const head = [t("Consignor code"), t("Name"), t("Account holder"), t("IBAN or account number"), t("BIC or bank code"), t("Amount"), t("Currency"), t("Transfer reference"), t("Email address")];
  const rows = lines.map((line) => {
    const { bank, mail } = line.details;
    const reference = `${title}, ${t("Statement {number}", { number: line.statement_reference ?? line.statements.at(-1) ?? "" })}`;
    return [line.user ? "" : asText(line.code), sellerName(line), bank?.holder ?? "", asText(bank?.number), asText(bank?.bank_code), line.due.amount, line.due.currency, reference, mail ?? ""];
  });
  saveTable([head, ...rows], `${t("Payout list")} ${title}`);
}

/** @param {ConsignorLine} line */
function dueOf(line) {
  const last = line.payouts.at(-1);
  if (isNothing(line.due)) {
    return [last && line.unstated === 0 && badgeOf(["good", t("Paid out")]), aside(last && `${money(sum(line.payouts.map(({ amount }) => amount)) ?? last.amount)} · ${day(last.at)}`)];
  }
  return [make("b", {}, money(line.due)), aside(!isDue(line) ? t("Owed by the seller") : !line.details.bank && t("No bank account"))];
}

/** @param {Office} office */
export function sellerListing(office) {
  const addressOf = (/** @type {number} */ first, last = first) => withRole(statementAddress(office.saleId, first, last));
  const printNew = make("a", { id: "print-new-statements", class: "button primary", hidden: true }, t("Print the new statements"));
  const onIssued = (/** @type {number} */ first, /** @type {number} */ last) => {
    printNew.href = addressOf(first, last);
    show(printNew, true);
  };
  const unstated = () => office.consignors().filter((line) => line.unstated > 0);
  // A bulk action must not rely on rows that were read a while ago.
  const withAll = (/** @type {() => Promise<boolean> | void} */ action) => () =>
    office.run(async () => {
      await office.readSellers();
      return (await action()) === true;
    });
  const add = toolButton("add-seller", t("Add seller"), withAll(() => askSeller(office)));
  const issue = toolButton("issue-statements", t("Issue statements"), withAll(() => (unstated().length > 0 ? askStatements(office, unstated(), onIssued) : undefined)));
  const printAll = make("a", { id: "print-statements", class: "button" }, t("Print all statements"));
  const download = toolButton("payout-list", t("Download the payout list (CSV)"), withAll(() => savePayoutList(office, office.consignors().filter(isDue))));
  const markPaid = toolButton("mark-paid", t("Mark as paid"), withAll(() => askPayouts(office, office.consignors().filter(isDue))));

  const listing = new Listing({
    id: "office-sellers",
    none: t("No sellers yet. A lot's consignor code adds its seller here."),
    tools: [make("div", { class: "row wrap office-tools" }, issue, printNew, printAll, download, markPaid, add)],
    keyOf: (/** @type {ConsignorLine} */ line) => line.number,
    nameOf: sellerName,
    wordsOf: (line) => [line.code, sellerName(line), line.details.mail],
    columns: () => [
      { name: t("Seller"), cell: (line) => [make("b", { dir: "auto" }, sellerName(line)), aside([line.user ? t("User account") : line.code, line.details.mail].filter(Boolean).join(" · "))] },
      { name: t("Commission"), cell: ({ details: { commission } }) => [commission ? commission.map(({ percent }) => percentText(percent)).join(" / ") || percentText("0") : t("As in the sale")] },
      { name: t("Lots sold"), isNumber: true, cell: ({ sold, lots }) => [`${sold} / ${lots}`] },
      { name: t("Hammer total"), isNumber: true, cell: ({ hammer }) => [money(hammer)] },
      { name: t("Awaiting payment"), isNumber: true, cell: ({ unpaid }) => [!isNothing(unpaid) && money(unpaid)] },
      {
        name: t("Statements"),
        cell: (line) => [...line.statements.flatMap((number) => [make("a", { href: addressOf(number) }, t("Statement {number}", { number })), " "]), line.unstated > 0 && badgeOf(["", t("Statement due")])],
      },
      { name: t("To pay out"), isNumber: true, cell: dueOf },
    ],
    actionsOf: (line) => [
      [t("Edit"), () => office.run(() => askSeller(office, line))],
      line.unstated > 0 && [t("Issue statements"), () => office.run(() => askStatements(office, [line], onIssued))],
      isDue(line) && [t("Mark as paid"), () => office.run(() => askPayouts(office, [line]))],
      ...reversalsOf(office, line),
    ],
    filters: [
      [t("Statement due"), (line) => line.unstated > 0],
      [t("To pay out"), isDue],
      [t("No bank account"), (line) => !line.details.bank && (!line.user || isDue(line))],
    ],
  });

  /** @param {ConsignorLine[]} lines */
  function take(lines) {
    const last = Math.max(0, ...lines.flatMap(({ statements }) => statements.at(-1) ?? []));
    printAll.href = addressOf(1, last);
    show(printAll, last > 0);
    show(issue, unstated().length > 0);
    [download, markPaid].forEach((button) => show(button, lines.some(isDue)));
    listing.take(lines);
  }
  return { listing, take };
}
