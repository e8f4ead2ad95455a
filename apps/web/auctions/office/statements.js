/** Sellers' statements as documents, each on its own sheet. A statement is also the invoice for the commission. */
/** @import { Catalogue, Money, SaleTerms, Settlement, StatementLine, StatementPage } from "../../../../client/npm/calls.js" */
import { sellingAddress } from "../addresses.js";
import { isNothing, percentText } from "../costs.js";
import { bankPairs, documentTable, negated, pair, partyPart, total } from "../documents.js";
import { MARGIN_SCHEMES } from "../invoicetaxes.js";
import { t } from "../../common/language.js";
import { less, show as money } from "../../common/money.js";
import { ask, withRole } from "../../common/ownpage.js";
import { at, codeOf, make, Said, setTitle } from "../../common/page.js";
import { day } from "../../common/times.js";

const READS_AT_A_TIME = 4;

/** @param {string} saleId @param {number} first @param {number} last */
export const statementAddress = (saleId, first, last = first) => `${sellingAddress(saleId)}?statement=${first}${last > first ? `-${last}` : ""}`;

/** A part of a settlement as it counts on the statement. @param {Settlement} settlement @param {Money} part */
const signed = (settlement, part) => (settlement.is_reversed ? negated(part) : part);

/** The tax that the hammer price contains and that the auction house remits. @param {Settlement} settlement */
function withheldTax({ hammer, hammer_tax: added, commission, commission_tax: commissionTax, proceeds }) {
  return less(total([hammer, added]), total([commission, commissionTax, proceeds]));
}

/** The parts that add up to a line's proceeds. @type {[name: string, part: (settlement: Settlement) => Money][]} */
const PARTS = [
  [t("Hammer price"), ({ hammer }) => hammer],
  [t("Tax on the hammer price, for you to remit"), ({ hammer_tax: tax }) => tax],
  [t("Tax in the hammer price, remitted by us"), (settlement) => negated(withheldTax(settlement))],
  [t("Commission"), ({ commission }) => negated(commission)],
  [t("Tax on the commission"), ({ commission_tax: tax }) => negated(tax)],
];

/** @param {StatementLine[]} lines @param {(settlement: Settlement) => Money} part */
const sumOf = (lines, part) => total(lines.map(({ settlement }) => signed(settlement, part(settlement))));

/** The margin scheme forbids showing a tax that the commission includes. @param {StatementLine} line @returns {StatementLine} */
function withoutHiddenTax(line) {
  const { commission, commission_tax: tax } = line.settlement;
  return line.margin_goods ? { ...line, settlement: { ...line.settlement, commission: total([commission, tax]), commission_tax: less(tax, tax) } } : line;
}

/** The commission by tax rate, as article 226 of the EU VAT directive requires. @param {StatementLine[]} lines @param {SaleTerms} terms */
function commissionTable(lines, terms) {
  const rateOf = (/** @type {StatementLine} */ { settlement, margin_goods: goods }) => goods ?? settlement.commission_rate?.percent ?? terms.tax ?? "0";
  const rows = [...new Set(lines.map(rateOf))].map((rate) => {
    const ofRate = lines.filter((line) => rateOf(line) === rate);
    const [net, tax] = [sumOf(ofRate, ({ commission }) => commission), sumOf(ofRate, ({ commission_tax: part }) => part)];
    const { margin_goods: goods } = ofRate[0];
    if (goods) {
      return { name: [`${t("Seller's commission")} · ${MARGIN_SCHEMES[goods]}`], cells: ["–", "–", "–", money(net)] };
    }
    return { name: [t("Seller's commission")], cells: [money(net), percentText(rate), money(tax), money(total([net, tax]))] };
  });
  return documentTable([t("Invoice for our services"), t("Net amount"), t("Tax rate"), t("Tax"), t("Gross amount")], rows);
}

/** @param {StatementPage} page @param {SaleTerms} terms */
function sheetOf({ statement, sale_title: title, sale_end: saleEnd, issuer, code, user, details }, terms) {
  const { proceeds, in_wallet: inWallet, brought_forward: forward, balance } = statement;
  const lines = statement.lines.map(withoutHiddenTax);
  const parts = PARTS.filter(([, part]) => lines.some(({ settlement }) => !isNothing(part(settlement))));
  const rows = lines.toSorted((one, other) => one.settlement.lot - other.settlement.lot).map(({ label, title: lotTitle, settlement }) => ({
    name: [`${t("Lot {label}", { label })} · `, make("bdi", {}, lotTitle), settlement.is_reversed ? make("p", { class: "hint" }, t("Reversal of an earlier statement's line.")) : null],
    cells: [...parts.map(([, part]) => part(settlement)), settlement.proceeds].map((amount) => money(signed(settlement, amount))),
  }));
  const isDebt = balance.amount.startsWith("-");
  const isZeroRated = lines.some(({ settlement, margin_goods: goods }) => !goods && isNothing(settlement.commission_tax) && !isNothing(settlement.commission));
  const notes = [t("The commission and its tax are deducted from the proceeds, so you do not pay them separately."), isDebt && t("The amount that you owe is set off against your next proceeds."), isZeroRated && terms.tax_note];
  const seller = { name: details.name ?? (user ? "" : code), address: details.address ?? "", tax_id: details.tax_id };
  return make(
    "article",
    { class: "card sheet statement", "aria-labelledby": `statement-${statement.number}` },
    make("h2", { id: `statement-${statement.number}` }, t("Seller's statement and commission invoice"), make("span", { class: "unseen" }, ` ${statement.reference}`)),
    make("div", { class: "sheet-parties" }, partyPart(t("Issued by"), issuer), partyPart(t("Seller"), seller.name || seller.address ? seller : undefined)),
    make("dl", { class: "sheet-facts" }, pair(t("Number"), statement.reference), pair(t("Date"), day(statement.issued_at)), pair(t("Date of supply"), day(Math.min(Date.parse(saleEnd), Date.parse(statement.issued_at)))), pair(t("Auction"), title), pair(t("Consignor code"), user ? "" : code)),
    documentTable([t("Lot"), ...parts.map(([name]) => name), t("Proceeds")], rows),
    make(
      "dl",
      { class: "cost sheet-sums" },
      ...parts.map(([name, part]) => pair(name, money(sumOf(lines, part)))),
      pair(t("Proceeds"), money(proceeds), "cost-total"),
      isNothing(inWallet) ? null : pair(t("Settled through your wallet"), money(negated(inWallet))),
      isNothing(forward) ? null : pair(t("Balance brought forward"), money(forward)),
      pair(isDebt ? t("Balance that you owe") : t("Balance payable to you"), money(isDebt ? negated(balance) : balance), "cost-total"),
    ),
    commissionTable(lines, terms),
    details.bank && !isDebt && !isNothing(balance) ? make("section", { class: "sheet-bank" }, make("p", {}, t("We pay the balance to this account:")), make("dl", { class: "sheet-facts" }, ...bankPairs(details.bank))) : null,
    make("div", { class: "sheet-notes" }, ...notes.flatMap((note) => (note ? [make("p", { class: "written", dir: "auto" }, note)] : []))),
  );
}

/** Replaces the page's content. @param {string} saleId @param {string} wanted a number, or a range such as `1-5` */
export async function showStatements(saleId, wanted) {
  const notFound = new Said(t("This statement was not found. Are you logged in as its seller?"));
  const [, first, last = first] = /^(\d{1,6})(?:-(\d{1,6}))?$/.exec(wanted) ?? [];
  const title = first === last ? t("Seller's statement") : t("Statements");
  const button = make("button", { id: "print", type: "button", class: "primary", disabled: true, click: () => print() }, t("Print or save as PDF"));
  const tools = make("div", { class: "row wrap" }, button, make("a", { class: "button", href: withRole(sellingAddress(saleId)) }, t("To the sale")));
  at("main").className = "office invoice";
  at("main").replaceChildren(make("h1", {}, title), at("problem"), tools);
  setTitle(title);
  try {
    if (!first || Number(last) < Number(first)) {
      throw notFound;
    }
    /** @type {Catalogue} */
    const { sale } = await ask("/v1/saleroom/catalogue", { sale_id: saleId, limit: 1 });
    for (let next = Number(first); next <= Number(last); next += READS_AT_A_TIME) {
      const numbers = Array.from({ length: Math.min(READS_AT_A_TIME, Number(last) - next + 1) }, (_, offset) => next + offset);
      /** @type {StatementPage[]} */
      const pages = await Promise.all(numbers.map((number) => ask("/v1/saleroom/statement", { sale_id: saleId, number })));
      at("main").append(...pages.map((page) => sheetOf(page, sale.terms)));
      first === last && setTitle(`${title} ${pages[0].statement.reference}`);
    }
  } catch (error) {
    throw ["not_found", "forbidden", "bad_request"].includes(codeOf(error)) ? notFound : error;
  }
  button.disabled = false;
}
