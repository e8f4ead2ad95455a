/** The form of a sale's terms. Only edited fields are applied, and to the terms as they are saved at that moment. */
/**
 * @import { DrawWeight, SaleHead, SaleTerms } from "../../../../client/npm/calls.js"
 * @import { Unit } from "../../common/fields.js"
 */
import { beside, choiceField, folded, moneyField, textField, timeField, wholeField } from "../../common/fields.js";
import { attempt } from "../../accounts/forms.js";
import { DAY_S, issuerFields, paymentPeriodField } from "../issuerfields.js";
import { t } from "../../common/language.js";
import { usualDigits } from "../../common/money.js";
import { send } from "./officecalls.js";
import { FieldRows, tick } from "../../ticketing/organiser/organiserrows.js";
import { ask } from "../../common/ownpage.js";
import { grid, make, show } from "../../common/page.js";
import { findUser, userName } from "./people.js";
import { askFirst } from "../../common/question.js";
import { bankFields, COMMISSION_PERCENT_MAX, DESCRIPTION_LETTERS_MAX, incrementsField, rateField, TABLE_ROWS_MAX, TAX_RULES, taxesFields, tiersField, trackChanges } from "./salefields.js";

const STAFF_MAX = 50;
const TAX_NOTE_LETTERS_MAX = 500;
const COUNT_MAX = 1_000_000;
const GRACE_S_MAX = 60;
const SECOND_MS = 1_000;

/** @param {Partial<SaleTerms>} terms */
function descriptionPart(terms) {
  const title = textField("title", t("Title"), terms.title);
  const description = textField("description", t("Description"), terms.description, { max: DESCRIPTION_LETTERS_MAX, rows: 3 });
  const place = textField("place", t("Place of collection"), terms.place);
  const readers = { title: () => title.read(), description: () => description.read(), place: () => place.read() };
  return { parts: [title.element, description.element, place.element], readers, check: () => title.needed() };
}

/** @param {Partial<SaleTerms>} terms */
function invoicingPart(terms) {
  const [issuer, bank] = [issuerFields(terms.issuer), bankFields(terms.bank)];
  const note = textField("tax-note", t("Tax note on invoices"), terms.tax_note, { max: TAX_NOTE_LETTERS_MAX, rows: 2, hint: t("For example, the legal basis of a zero rate.") });
  const { name, address, taxId } = issuer.party;
  const readers = {
    issuer: () => (name.value || address.value || taxId.value ? issuer.party.read() : undefined),
    tax_note: () => note.read(),
    bank: bank.read,
  };
  const hint = make("p", { class: "hint" }, t("Unpaid invoices show this account. If you change it, their buyers are notified."));
  return { parts: [issuer.element, folded(t("Bank account and tax note"), hint, ...bank.parts, note.element)], readers, issuer };
}

/** @param {Partial<SaleTerms>} terms */
function schedulePart(terms) {
  const firstEnd = timeField("first-end", t("First lot closes"), terms.first_end, { hint: t("In the auction house's time zone.") });
  const opens = timeField("opens", t("Bidding opens"), terms.opens_at, { hint: t("Leave empty to open on publication.") });
  const pace = wholeField("pace", t("Seconds between lots"), terms.pace_s ?? 30, [0, DAY_S]);
  const extension = wholeField("extension", t("Extension after a late bid, in seconds"), terms.extension_s ?? 120, [0, 3_600]);
  const graceHint = t("For live lots: the least time from fair warning to the hammer.");
  const grace = wholeField("grace", t("Grace time, in seconds"), Math.ceil((terms.grace_ms ?? 0) / SECOND_MS), [0, GRACE_S_MAX], { hint: graceHint });
  const check = () => {
    const end = Date.parse(firstEnd.needed());
    end > grid.serverNow() || firstEnd.refuse(t("Please choose a time in the future."));
    Date.parse(opens.read() ?? "") >= end && opens.refuse(t("This must be before the first lot closes."));
  };
  const readers = { first_end: () => firstEnd.read(), opens_at: () => opens.read(), pace_s: () => pace.needed(), extension_s: () => extension.needed(), grace_ms: () => (grace.read() ?? 0) * SECOND_MS };
  return { firstEnd, parts: [opens.element, beside(pace, extension), grace.element], readers, check };
}

/** @param {Partial<SaleTerms>} terms @param {() => Unit} unit */
function chargesPart(terms, unit) {
  const premium = tiersField("premium", t("Buyer's premium, %"), terms.premium, unit);
  const fee = moneyField("fee", t("Buyer's fixed fee per lot"), terms.fee, unit);
  const flat = Number(terms.commission) > 0 ? [{ from: { amount: "0", currency: terms.currency ?? "" }, percent: terms.commission ?? "0" }] : undefined;
  const commission = tiersField("commission", t("Seller's commission, %"), terms.commission_tiers ?? flat, unit, { max: COMMISSION_PERCENT_MAX });
  const minimum = moneyField("commission-minimum", t("Minimum commission per lot"), terms.commission_minimum, unit);
  const isTiered = () => (commission.read() ?? []).length > 1;
  const readers = {
    premium: premium.read,
    fee: () => fee.read(),
    commission: () => (isTiered() ? undefined : commission.read()?.[0].percent),
    commission_tiers: () => (isTiered() ? commission.read() : undefined),
    commission_minimum: () => minimum.read(),
  };
  return { parts: [premium.element, commission.element, beside(fee, minimum)], readers };
}

/** @param {Partial<SaleTerms>} terms */
function taxPart(terms) {
  const [tax, rule] = [rateField("tax", t("General tax rate, %"), terms.tax), choiceField("tax-rule", t("Tax treatment"), terms.tax_rule, TAX_RULES)];
  const { parts, hammer, premium, commission, owedBy, goods } = taxesFields(terms.taxes);
  // A default is left out, as the gateway does.
  const taxes = () => ({
    ...{ hammer: hammer.read(), premium: premium.read(), commission: commission.read() },
    hammer_owed_by: owedBy.read() === "seller" ? undefined : owedBy.read(),
    margin_goods: goods.read() === "second_hand" ? undefined : goods.read(),
  });
  return { parts: [beside(tax, rule), folded(t("Separate tax rates"), ...parts)], readers: { tax: () => tax.read(), tax_rule: () => rule.read(), taxes } };
}

/** @param {Partial<SaleTerms>} terms @param {() => Unit} unit */
function biddersPart(terms, unit) {
  const deposit = moneyField("deposit", t("Deposit"), terms.deposit, unit);
  const limit = moneyField("limit", t("Bidding limit of a new bidder"), terms.limit, unit, { hint: t("Leave empty for no limit. With 0, you approve each bidder.") });
  const paid = wholeField("least-paid", t("Paid invoices, at least"), terms.least_reputation?.paid, [0, COUNT_MAX]);
  const faults = wholeField("most-faults", t("Negative marks, at most"), terms.least_reputation?.faults, [0, COUNT_MAX]);
  const hint = make("p", { class: "hint" }, t("Bidders with this reputation need no deposit. If the sale takes no deposit, only they can register."));
  const [period, keep] = [paymentPeriodField(terms.pay_s), wholeField("keep-years", t("Years to keep buyers' addresses"), terms.keep_years ?? 10, [0, 30])];
  const readers = {
    deposit: () => deposit.read(),
    limit: () => limit.read(),
    least_reputation: () => ((paid.read() ?? faults.read()) === undefined ? undefined : { paid: paid.read() ?? 0, faults: faults.needed() }),
    pay_s: period.read,
    keep_years: () => keep.needed(),
  };
  return { element: folded(t("Registration and payment"), deposit.element, limit.element, beside(paid, faults), hint, beside(period, keep)), readers };
}

/** @param {Partial<SaleTerms>} terms @param {() => Unit} unit */
function promoterPart({ promoter, promoter_weights: weights = [] }, unit) {
  const isOn = tick(t("Double some bids on silent lots, by random draw"), Boolean(promoter), { id: "field-promoter" });
  const every = wholeField("draw-every", t("Seconds between draws"), promoter?.every_s, [1, 30 * DAY_S]);
  const odds = wholeField("draw-odds", t("Odds: one draw in"), promoter?.one_in, [1, COUNT_MAX]);
  const [most, budget] = [moneyField("draw-most", t("Highest bid to double"), promoter?.most, unit), moneyField("draw-budget", t("Budget, held in the host's wallet"), promoter?.budget, unit)];
  const build = (/** @type {Partial<DrawWeight>} */ rule, /** @type {string} */ id) => {
    const reputation = wholeField(`${id}-reputation`, t("Reputation index from"), rule.reputation_from ?? undefined, [0, 100]);
    const [from, to] = [moneyField(`${id}-from`, t("Bids from"), rule.bid_from, unit), moneyField(`${id}-to`, t("Bids up to"), rule.bid_to, unit)];
    const weight = wholeField(`${id}-weight`, t("Weight in the draw"), rule.weight, [1, 100]);
    return { parts: [beside(reputation, from, to, weight)], read: () => ({ reputation_from: reputation.read(), bid_from: from.read(), bid_to: to.read(), weight: weight.needed() }) };
  };
  const rules = new FieldRows({ name: "weights", items: weights, adders: [[t("Add a weighting rule"), {}]], most: TABLE_ROWS_MAX, build, keyOf: (rule) => JSON.stringify({ ...rule, weight: 0 }) });
  const hint = make("p", { class: "hint" }, t("The first matching rule gives a bid its weight. Other bids have the weight 1."));
  const fields = make("div", { class: "stack", hidden: !promoter }, beside(every, odds), beside(most, budget), hint, rules.element);
  isOn.input.addEventListener("change", () => show(fields, isOn.input.checked));
  const readers = {
    promoter: () => (isOn.input.checked ? { every_s: every.needed(), one_in: odds.needed(), most: most.needed(), budget: budget.needed() } : undefined),
    promoter_weights: () => (isOn.input.checked ? rules.read() : undefined),
  };
  return { element: folded(t("Promoter"), isOn.element, fields), readers };
}

/** The terms that are fixed once the sale is published. @param {Partial<SaleTerms>} terms @param {boolean} hasLots @param {Unit} [saved] */
function conditionsPart(terms, hasLots, saved) {
  const currency = textField("currency", t("Currency"), terms.currency ?? "EUR", { max: 3, isFixed: hasLots });
  const unit = () => {
    const code = currency.needed().toUpperCase();
    if (code === saved?.currency) {
      return saved;
    }
    return Intl.supportedValuesOf("currency").includes(code) ? { currency: code, digits: usualDigits(code) } : currency.refuse(t("Please enter a currency code, such as EUR."));
  };
  const [schedule, charges, tax] = [schedulePart(terms), chargesPart(terms, unit), taxPart(terms)];
  const [increments, bidders, promoter] = [incrementsField(terms.steps, unit), biddersPart(terms, unit), promoterPart(terms, unit)];
  return {
    parts: [beside(schedule.firstEnd, currency), ...charges.parts, ...tax.parts, folded(t("Timing and bid increments"), ...schedule.parts, increments.element), bidders.element, promoter.element],
    readers: { currency: () => unit().currency, steps: increments.read, ...schedule.readers, ...charges.readers, ...tax.readers, ...bidders.readers, ...promoter.readers },
    check: schedule.check,
  };
}

/** @param {string} saleId @param {string[]} staff */
function staffPart(saleId, staff) {
  const build = (/** @type {string} */ user) => ({ parts: [make("p", { dir: "auto" }, userName(user))], read: () => user });
  const rows = new FieldRows({ name: "staff", items: staff, adders: [], most: STAFF_MAX, build, keyOf: (user) => user });
  const who = textField("staff-who", t("Email address or user ID"), "");
  const message = make("p", { class: "message", role: "alert", hidden: true });
  const add = async () => {
    rows.rows.size < STAFF_MAX || who.refuse(t("This list is limited to {most} entries.", { most: STAFF_MAX }));
    const user = await findUser(saleId, who.needed());
    rows.read().includes(user) && who.refuse(t("This person is already on the list."));
    rows.add(user);
    who.input.value = "";
  };
  const button = make("button", { id: "staff-add", type: "button", click: () => void attempt(message, add) }, t("Add"));
  rows.buttons.push(button);
  const hint = make("p", { class: "hint" }, t("Staff see reserves, bidders and sellers, and run the sale with you. They cannot bid in it."));
  const element = folded(t("Staff"), hint, rows.list, who.element, message, make("div", { class: "row" }, button));
  return { element, readers: { staff: () => rows.read() }, addTyped: async () => who.read() && add() };
}

/** Whether the terms charge any tax, so that invoices need a VAT number. @param {Partial<SaleTerms>} terms */
const chargesTax = ({ tax, taxes = {} }) => [tax, taxes.hammer?.percent, taxes.premium?.percent, taxes.commission?.percent].some((rate) => Number(rate) > 0);

/** @param {Partial<SaleTerms>} defaults @param {(sale: SaleHead) => void} onCreated */
export function askNewSale(defaults, onCreated) {
  const [description, conditions, invoicing] = [descriptionPart(defaults), conditionsPart(defaults, false), invoicingPart(defaults)];
  const deed = async () => {
    description.check();
    conditions.check();
    const readers = Object.entries({ ...description.readers, ...conditions.readers, ...invoicing.readers });
    const terms = { ...Object.fromEntries(readers.map(([name, read]) => [name, read()])), issuer: invoicing.issuer.party.read() };
    chargesTax(terms) && invoicing.issuer.requireTaxId();
    onCreated(await send("/v1/saleroom/create", { terms }));
  };
  const text = t("The sale starts as a draft, which bidders cannot see. You add lots and staff next.");
  return askFirst({ title: t("New sale"), text, parts: [...description.parts, ...conditions.parts, ...invoicing.parts], yes: t("Create draft"), deed, isWide: true });
}

/** @param {SaleHead} sale @param {Unit} unit */
export function askTerms({ sale_id, terms, stage, lots }, unit) {
  const [description, invoicing, staff] = [descriptionPart(terms), invoicingPart(terms), staffPart(sale_id, terms.staff ?? [])];
  const conditions = stage === "draft" ? conditionsPart(terms, lots > 0, unit) : null;
  const changes = trackChanges({ ...description.readers, ...conditions?.readers, ...invoicing.readers, ...staff.readers });
  const deed = async () => {
    description.check();
    conditions?.check();
    invoicing.issuer.party.read();
    await staff.addTyped();
    /** @type {{sale: SaleHead}} */
    const { sale } = await ask("/v1/saleroom/catalogue", { sale_id, limit: 1 });
    const edited = { ...sale.terms, ...changes() };
    chargesTax(edited) && invoicing.issuer.requireTaxId();
    await send("/v1/saleroom/set", { sale_id, terms: edited });
  };
  const text = conditions ? "" : t("The sale is published, so its charges and bidding rules are fixed. Invoices that were already issued keep their issuer.");
  return askFirst({ title: t("Edit sale"), text, parts: [...description.parts, ...(conditions?.parts ?? []), ...invoicing.parts, staff.element], yes: t("Save"), deed, isWide: true });
}

/** @param {string} saleId @param {string | undefined} nextEnd the end of the lot that closes next */
export function askPostpone(saleId, nextEnd) {
  const end = timeField("next-end", t("Next lot closes"), nextEnd, { hint: t("In the auction house's time zone.") });
  return askFirst({
    title: t("Postpone sale"),
    text: t("All open lots move by the same time, and so does an opening that is still ahead. Bids stay valid. Bidders and sellers are notified."),
    parts: [end.element],
    yes: t("Postpone sale"),
    deed: async () => send("/v1/saleroom/postpone", { sale_id: saleId, next_end: end.needed() }),
  });
}
