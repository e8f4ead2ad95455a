/** Fields that the forms of a sale, a lot and a seller share. */
/**
 * @import { BankAccount, BidStep, LotEdit, MarginGoods, Money, PremiumTier, SaleHead, TaxDebtor, Taxes, TaxRate, TaxRule } from "../../../../client/npm/calls.js"
 * @import { Field, Unit } from "../../common/fields.js"
 */
import { beside, choiceField, moneyField, percentField, textField } from "../../common/fields.js";
import { t } from "../../common/language.js";
import { isBelow, toText } from "../../common/money.js";
import { FieldRows } from "../../ticketing/organiser/organiserrows.js";
import { make, Said } from "../../common/page.js";

export const DESCRIPTION_LETTERS_MAX = 10_000;
export const CODE_LETTERS_MAX = 140;
export const TABLE_ROWS_MAX = 40;
export const COMMISSION_PERCENT_MAX = 50;

/** @type {Record<TaxRule, string>} */
export const TAX_RULES = {
  premium_only: t("Tax on premium and shipping only"),
  standard: t("Tax on the hammer price too"),
  margin: t("Margin scheme"),
  included: t("All prices include tax"),
};
/** @type {Record<TaxDebtor, string>} */
const TAX_DEBTORS = { seller: t("The seller, whom the invoice names"), house: t("The auction house") };
/** @type {Record<MarginGoods, string>} */
const MARGIN_GOODS = { second_hand: t("Second-hand goods"), works_of_art: t("Works of art"), antiques: t("Collector's items and antiques") };

/**
 * Tracks which values of a form were edited, so that the others are not sent and keep their saved values.
 * @template {Record<string, () => unknown>} Readers
 * @param {Readers} readers
 * @returns {() => {[Name in keyof Readers]?: ReturnType<Readers[Name]>}} the edited values; a cleared one is present, and undefined
 */
export function trackChanges(readers) {
  const initial = new Map(Object.entries(readers).map(([name, read]) => [name, JSON.stringify(read())]));
  return () => {
    const values = Object.entries(readers).map(([name, read]) => /** @type {const} */ ([name, read()]));
    return /** @type {any} */ (Object.fromEntries(values.filter(([name, value]) => JSON.stringify(value) !== initial.get(name))));
  };
}

/** Splits changes into the values to set and the names to clear. @param {Record<string, unknown>} changes */
export const asEdit = (changes) => ({ set: changes, clear: Object.keys(changes).filter((name) => changes[name] === undefined) });

/** Rejects a lot's own tax while the issuer has no VAT number. @param {SaleHead} sale @param {Partial<LotEdit>} edit */
export function checkVatNumber({ terms }, edit) {
  const rates = [edit.tax, edit.hammer_tax?.percent, edit.premium_tax?.percent, edit.commission_tax?.percent];
  if (!terms.issuer.tax_id && rates.some((rate) => Number(rate) > 0)) {
    throw new Said(t("Invoices with tax must show your VAT number. Please add it to the sale first."));
  }
}

/** A percentage with three decimals. @param {string} name @param {string} label @param {string | null | undefined} value @param {Parameters<typeof percentField>[3]} options */
export const rateField = (name, label, value, options = {}) => percentField(name, label, value, { ...options, digits: 3 });

/**
 * A value that depends on the price: one field for the lowest prices, and a row for each further tier.
 * @template Value
 * @param {string} name
 * @param {{from: Money, value: Value}[]} tiers
 * @param {() => Unit} unit
 * @param {(name: string, value: Value | undefined, isFirst: boolean) => Field<Value>} valueField
 * @param {boolean} isFixed
 */
function tieredField(name, [lowest, ...higher], unit, valueField, isFixed) {
  const first = valueField(name, lowest?.value, true);
  const build = (/** @type {{from?: Money, value?: Value}} */ tier, /** @type {string} */ id) => {
    const [from, value] = [moneyField(`${id}-from`, t("From a price of"), tier.from, unit), valueField(`${id}-value`, tier.value, false)];
    const read = () => (/[1-9]/.test(from.needed().amount) ? { from: from.needed(), value: value.needed() } : from.refuse(t("Please enter an amount, such as 25.")));
    return { parts: [beside(from, value)], read };
  };
  const rows = new FieldRows({ name, items: higher, adders: [[t("Add a tier"), {}]], most: TABLE_ROWS_MAX - 1, build, keyOf: (tier) => tier.from.amount });
  const read = () => {
    const further = rows.read().sort((one, other) => (isBelow(one.from, other.from) ? -1 : 1));
    const value = further.length > 0 ? first.needed() : first.read();
    return value === undefined ? undefined : [{ from: { amount: toText(0n, unit().digits), currency: unit().currency }, value }, ...further];
  };
  return { element: make("fieldset", { class: "stack office-tiers", disabled: isFixed }, first.element, rows.element), read };
}

/**
 * A premium or a commission. `read` returns undefined if the field is empty.
 * @param {string} name @param {string} label @param {PremiumTier[] | null | undefined} tiers @param {() => Unit} unit
 * @param {{hint?: string, max?: number, isFixed?: boolean}} options
 */
export function tiersField(name, label, tiers, unit, { hint, max, isFixed = false } = {}) {
  const known = (tiers ?? []).map(({ from, percent }) => ({ from, value: percent }));
  const valueField = (/** @type {string} */ id, /** @type {string | undefined} */ value, /** @type {boolean} */ isFirst) =>
    isFirst ? rateField(id, label, value ?? (tiers ? "0" : undefined), { hint, max }) : rateField(id, t("Rate on the part above, %"), value, { max });
  const { element, read } = tieredField(name, known, unit, valueField, isFixed);
  return { element, read: () => read()?.map(({ from, value }) => ({ from, percent: value })) };
}

/** @param {BidStep[] | undefined} steps @param {() => Unit} unit */
export function incrementsField(steps = [], unit) {
  const hint = t("Leave empty for round increments of up to a tenth of the price.");
  const valueField = (/** @type {string} */ id, /** @type {Money | undefined} */ value, /** @type {boolean} */ isFirst) => moneyField(id, t("Bid increment"), value, unit, isFirst ? { hint } : {});
  const { element, read } = tieredField("increment", steps.map(({ from, step }) => ({ from, value: step })), unit, valueField, false);
  return { element, read: () => read()?.map(({ from, value }) => ({ from, step: value })) };
}

/** @param {string} name @param {string} label @param {TaxRate | null | undefined} rate @param {boolean} isFixed */
function taxRateField(name, label, rate, isFixed) {
  const percent = rateField(name, label, rate?.percent, { isFixed });
  const way = choiceField(`${name}-way`, t("Added or included"), rate?.is_included ? "included" : "added", { added: t("Added on top"), included: t("Included") }, { isFixed });
  /** @returns {TaxRate | undefined} */
  const read = () => (way.read() === "included" ? { percent: percent.needed(), is_included: true } : percent.read() === undefined ? undefined : { percent: percent.needed() });
  return { element: beside(percent, way), read };
}

/** The separate tax rates of a sale or a lot. @param {Taxes | undefined} taxes @param {{isLot?: boolean, isFixed?: boolean}} options */
export function taxesFields(taxes = {}, { isLot = false, isFixed = false } = {}) {
  const options = { isFixed, none: isLot ? t("As in the sale") : undefined };
  const fields = {
    hammer: taxRateField("hammer-tax", t("Tax on the hammer price, %"), taxes.hammer, isFixed),
    premium: taxRateField("premium-tax", t("Tax on premium, fee and shipping, %"), taxes.premium, isFixed),
    commission: taxRateField("commission-tax", t("Tax on the commission, %"), taxes.commission, isFixed),
    owedBy: choiceField("hammer-owed-by", t("Who remits the tax on the hammer price"), taxes.hammer_owed_by, TAX_DEBTORS, options),
    goods: choiceField("margin-goods", t("Goods under the margin scheme"), taxes.margin_goods, MARGIN_GOODS, options),
  };
  const hint = make("p", { class: "hint" }, t("Each separate rate replaces the general tax rate. Leave it empty to keep that one."));
  return { ...fields, parts: [hint, ...Object.values(fields).map(({ element }) => element)] };
}

/** @param {BankAccount | null | undefined} account */
export function bankFields(account) {
  const holder = textField("bank-holder", t("Account holder"), account?.holder);
  const number = textField("bank-number", t("IBAN or account number"), account?.number, { max: CODE_LETTERS_MAX });
  const code = textField("bank-code", t("BIC or bank code"), account?.bank_code, { max: CODE_LETTERS_MAX });
  /** @returns {BankAccount | undefined} */
  const read = () => ([holder, number, code].some((field) => field.read()) ? { holder: holder.needed(), number: number.needed(), bank_code: code.read() } : undefined);
  return { parts: [holder.element, beside(number, code)], read };
}
