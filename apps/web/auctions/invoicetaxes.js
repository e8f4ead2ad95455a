/** How an invoice shows its tax. Letters link the amounts of its lines to their rates. */
/**
 * @import { Exemption, Invoice, LotCost, MarginGoods, Money, TaxedAmount } from "../../../client/npm/calls.js"
 * @typedef {"hammer" | "premium" | "shipping" | "total"} CostPart
 * @typedef {object} TaxDisplay
 * @property {(cost: LotCost, part: CostPart) => string} amountText
 * @property {(cost: LotCost) => string} taxText
 * @property {(cost: LotCost) => string} lineNote
 * @property {(HTMLElement | null)[]} added the sums of tax before the total
 * @property {(HTMLElement | null)[]} included the sums of tax after the total
 * @property {HTMLElement[]} summary
 * @property {string[]} notes the statements that the law requires
 */
import { isNothing, percentText } from "./costs.js";
import { documentTable, pair, total } from "./documents.js";
import { t } from "../common/language.js";
import { less, show as money } from "../common/money.js";

/** The wording of article 226 (14) of the EU VAT directive. @type {Record<MarginGoods, string>} */
export const MARGIN_SCHEMES = {
  second_hand: t("Margin scheme – Second-hand goods"),
  works_of_art: t("Margin scheme – Works of art"),
  antiques: t("Margin scheme – Collector's items and antiques"),
};
/** Article 226 (11). @type {Record<Exemption, string>} */
const EXEMPTIONS = {
  export: t("Exempt from tax: export of goods."),
  intra_community: t("Exempt from tax: intra-Community supply of goods (article 138 of Directive 2006/112/EC)."),
  exempt: t("Exempt from tax: the buyer has proved their exemption."),
};
const UNTAXED = "untaxed";

/** A to Z, then A2 to Z2, and so on. @param {number} position */
const letterAt = (position) => `${String.fromCharCode(65 + (position % 26))}${position < 26 ? "" : Math.floor(position / 26) + 1}`;

/** @param {LotCost[]} costs @param {(CostPart | "tax")[]} parts */
export const sumOf = (costs, ...parts) => total(costs.flatMap((cost) => parts.map((part) => cost[part])));

/** The hammer price and the fees of a lot, each with the key of its group. The margin scheme hides its tax. @param {LotCost} cost */
function partsOf({ hammer, total: all, taxes }) {
  const none = less(hammer, hammer);
  const untaxed = (/** @type {string} */ key, /** @type {Money} */ net) => ({ key, net, tax: none, is_included: false });
  const taxed = (/** @type {TaxedAmount} */ part) => ({ ...part, key: part.percent });
  if (!taxes || taxes.margin_goods) {
    const key = taxes?.margin_goods ?? UNTAXED;
    return [untaxed(key, hammer), untaxed(key, less(all, hammer))];
  }
  return [taxes.hammer ? taxed(taxes.hammer) : untaxed(UNTAXED, hammer), taxed(taxes.premium)];
}

/** The taxable amount and the tax for each rate. @param {Invoice} invoice @returns {TaxDisplay} */
function byRate({ lines, exemption }) {
  const parts = lines.flatMap(({ cost }) => partsOf(cost)).filter(({ net, tax }) => !isNothing(net) || !isNothing(tax));
  const keys = [...new Set(parts.map(({ key }) => key))];
  const letterOf = (/** @type {string} */ key) => (keys.includes(key) ? letterAt(keys.indexOf(key)) : "");
  const isMargin = (/** @type {string} */ key) => Object.hasOwn(MARGIN_SCHEMES, key);
  const rows = keys.map((key) => {
    const [net, tax] = /** @type {const} */ (["net", "tax"]).map((field) => total(parts.filter((part) => part.key === key).map((part) => part[field])));
    const name = isMargin(key) ? MARGIN_SCHEMES[/** @type {MarginGoods} */ (key)] : key === UNTAXED ? t("Hammer price without tax") : t("Tax, {percent}", { percent: percentText(key) });
    const hasRate = !isMargin(key) && key !== UNTAXED;
    return { name: [`${letterOf(key)} · ${name}`], cells: [hasRate ? money(net) : "–", hasRate ? money(tax) : "–", money(total([net, tax]))] };
  });
  /** @param {boolean} isIncluded */
  const taxPairs = (isIncluded) =>
    keys.map((key) => {
      const taxes = parts.filter((part) => part.key === key && Boolean(part.is_included) === isIncluded && !isNothing(part.tax)).map(({ tax }) => tax);
      if (taxes.length === 0) {
        return null;
      }
      const percent = percentText(key);
      return pair(isIncluded ? t("Includes tax at {percent}", { percent }) : t("Tax, {percent}", { percent }), money(total(taxes)));
    });
  return {
    amountText: (cost, part) => (part === "total" || isNothing(cost[part]) ? money(cost[part]) : `${money(cost[part])} ${letterOf(partsOf(cost)[part === "hammer" ? 0 : 1].key)}`),
    taxText: (cost) => {
      const texts = [false, true].flatMap((isIncluded) => {
        const taxes = partsOf(cost).filter((part) => Boolean(part.is_included) === isIncluded && !isNothing(part.tax)).map(({ tax }) => tax);
        return taxes.length === 0 ? [] : [isIncluded ? t("incl. {money}", { money: money(total(taxes)) }) : money(total(taxes))];
      });
      return texts.join("\n") || "–";
    },
    // Article 226 (8) asks for the unit price without tax.
    lineNote: (cost) => {
      const [hammer, fees] = partsOf(cost).map((part) => (part.is_included && !isNothing(part.tax) ? money(part.net) : ""));
      return [hammer && t("Net hammer price: {money}.", { money: hammer }), fees && t("Net premium and shipping: {money}.", { money: fees })].join(" ").trim();
    },
    added: taxPairs(false),
    included: taxPairs(true),
    summary: [documentTable([t("Tax summary"), t("Taxable amount"), t("Tax"), t("Gross amount")], rows)],
    notes: [exemption ? EXEMPTIONS[exemption] : "", keys.some(isMargin) ? t("Under the margin scheme, tax is not shown and cannot be reclaimed.") : ""],
  };
}

/** For sales that were published before lots had separate rates: one group for each rule and rate. @param {Invoice} invoice @returns {TaxDisplay} */
function byRule({ lines }) {
  const keyOf = (/** @type {LotCost} */ { tax_rule: rule, tax_percent: rate }) => (rule === "margin" ? rule : `${rule} ${rate}`);
  const keys = [...new Set(lines.map(({ cost }) => keyOf(cost)))];
  const letterOf = (/** @type {string} */ key) => letterAt(keys.indexOf(key));
  /** @param {string[]} rules */
  const taxPairs = (...rules) =>
    keys.map((key) => {
      const costs = lines.map(({ cost }) => cost).filter((cost) => keyOf(cost) === key);
      const [{ tax_rule: rule, tax_percent: rate }, tax] = [costs[0], sumOf(costs, "tax")];
      const values = { percent: percentText(rate), money: money(rule === "premium_only" ? sumOf(costs, "premium", "shipping") : less(sumOf(costs, "total"), tax)) };
      const name = rule === "premium_only" ? t("Tax, {percent} on premium and shipping of {money}", values) : rule === "standard" ? t("Tax, {percent} on {money}", values) : t("Contains tax, {percent} on {money}", values);
      return rules.includes(rule) ? pair(`${letterOf(key)} · ${name}`, money(tax)) : null;
    });
  const margin = t("Margin scheme – Second-hand goods / Works of art / Collector's items and antiques. No tax is shown for these lots, and none can be deducted.");
  return {
    amountText: (cost, part) => money(cost[part]),
    taxText: (cost) => `${letterOf(keyOf(cost))} · ${cost.tax_rule === "margin" ? t("not shown") : cost.tax_rule === "included" ? `(${money(cost.tax)})` : money(cost.tax)}`,
    lineNote: () => "",
    added: taxPairs("premium_only", "standard"),
    included: taxPairs("included"),
    summary: [],
    notes: keys.includes("margin") ? [`${letterOf("margin")} · ${margin}`] : [],
  };
}

/** @param {Invoice} invoice */
export const taxDisplayOf = (invoice) => (invoice.lines.every(({ cost }) => cost.taxes) ? byRate(invoice) : byRule(invoice));
