/** The form for an event's discounts, invoice settings and platform fees. */
/**
 * @import { Party, PriceCode, PriceGroup, PricePhase, Reduction } from "../../../../client/npm/calls.js"
 * @import { EditedEvent } from "./organiserevent.js"
 * @import { Names, Values } from "./organisersaving.js"
 */
import { BillingFields } from "../../payments/billing.js";
import { beside, moneyField, percentField, textField, timeField, wholeField } from "../../common/fields.js";
import { t } from "../../common/language.js";
import { show as money } from "../../common/money.js";
import { FieldRows, tick, titled } from "./organiserrows.js";
import { SavedForm } from "./organisersaving.js";
import { isManager } from "../../common/ownpage.js";
import { make, show } from "../../common/page.js";

const [PHASES_MAX, GROUPS_MAX, CODES_MAX] = [10, 20, 1_000];
const NAME_LETTERS_MAX = 80;
const CODE_LETTERS_MIN = 4;
const CODE_SEATS_MAX = 200_000;
/** At most this many prices are listed. More are shown as a range. */
const PRICES_NAMED_MAX = 12;
/** Omits characters that are easily confused. */
const CODE_LETTERS = "ABCDEFGHJKLMNPQRSTUVWXYZ23456789";

/** The default for a new promo code: random, so that it cannot be guessed. */
const randomCode = () => [...crypto.getRandomValues(new Uint8Array(10))].map((byte) => CODE_LETTERS[byte % CODE_LETTERS.length]).join("");
/** @param {string} text */
const hint = (text) => make("p", { class: "hint" }, text);
/** Normalises a percentage to the server's format; undefined for 0. @param {string | undefined} percent */
const plainPercent = (percent) => (Number(percent ?? 0) === 0 ? undefined : String(Number(percent)));
/** @param {Reduction | undefined} off */
const offText = (off) => [off?.percent ? `−${off.percent}%` : "", off?.amount ? `−${money(off.amount)}` : ""].filter(Boolean).join(" ");

/** @param {EditedEvent} event @returns {Names} */
const namesFor = ({ when }) => ({
  phases: [t("Early-bird prices"), (/** @type {PricePhase[]} */ all) => all.map((one) => `${one.name} ${offText(one.off)} · ${when(one.until)}`).join("\n")],
  groups: [t("Concessions"), (/** @type {PriceGroup[]} */ all) => all.map((one) => `${one.name} ${offText(one.off)}`).join("\n")],
  codes: [t("Promo codes"), (/** @type {PriceCode[]} */ all) => all.map((one) => `${one.code} ${offText(one.off)}`).join("\n")],
  issuer: [t("Invoice issuer"), (/** @type {Party} */ party) => [party.name, party.address, party.tax_id].filter(Boolean).join("\n")],
  tax: [t("Tax included in prices (%)")],
  keep_years: [t("Years to keep buyers' addresses")],
  fee: [t("Fee per ticket"), money],
  commission: [t("Commission after the fee (%)")],
});

/** @param {EditedEvent} event @returns {Values} */
function valuesOf({ office: { terms, codes } }) {
  const { phases, groups, billing, share } = terms ?? {};
  const invoices = { issuer: billing?.issuer, tax: plainPercent(billing?.tax), keep_years: billing?.keep_years ?? 10 };
  return { phases, groups, codes, ...invoices, fee: share?.fee, commission: plainPercent(share?.commission) };
}

/** @param {EditedEvent} event @param {Values} changes */
function editOf(event, changes) {
  const { issuer, tax, fee, commission } = { ...valuesOf(event), ...changes };
  const { phases, groups, codes, keep_years } = changes;
  return { phases, groups, codes, billing: { issuer, tax, keep_years }, share: { fee, commission } };
}

/** @param {EditedEvent} event @param {string} name @param {Reduction | undefined} off */
function reductionFields({ unit }, name, off) {
  const percent = wholeField(`${name}-percent`, t("Discount (%)"), off?.percent ?? undefined, [0, 100]);
  const amount = moneyField(`${name}-amount`, t("Discount (amount)"), off?.amount, unit);
  return { fields: [percent, amount], read: () => ({ percent: percent.read(), amount: amount.read() }) };
}

/** @param {EditedEvent} event @param {Partial<PricePhase>[]} items */
function phaseRows(event, items) {
  const build = (/** @type {Partial<PricePhase>} */ phase, /** @type {string} */ id) => {
    const name = textField(`${id}-name`, t("Name"), phase.name, { max: NAME_LETTERS_MAX });
    const until = timeField(`${id}-until`, t("Valid until"), phase.until, { zone: event.zone });
    const off = reductionFields(event, id, phase.off);
    return { parts: [beside(name, until), beside(...off.fields)], read: () => ({ name: name.needed(), until: until.needed(), off: off.read() }) };
  };
  return new FieldRows({ name: "phases", items, adders: [[t("Add a price phase"), {}]], most: PHASES_MAX, build, keyOf: ({ until }) => String(Date.parse(until)) });
}

/** @param {EditedEvent} event @param {Partial<PriceGroup>[]} items */
function groupRows(event, items) {
  const build = (/** @type {Partial<PriceGroup>} */ group, /** @type {string} */ id) => {
    const name = textField(`${id}-name`, t("Name"), group.name, { max: NAME_LETTERS_MAX });
    const proof = textField(`${id}-proof`, t("Proof required at the door"), group.proof);
    const off = reductionFields(event, id, group.off);
    return { parts: [beside(name, proof), beside(...off.fields)], read: () => ({ name: name.needed(), proof: proof.read(), off: off.read() }) };
  };
  return new FieldRows({ name: "groups", items, adders: [[t("Add a concession"), {}]], most: GROUPS_MAX, build, keyOf: ({ name }) => name });
}

/** @param {EditedEvent} event @param {Partial<PriceCode>[]} items */
function codeRows(event, items) {
  const build = (/** @type {Partial<PriceCode>} */ known, /** @type {string} */ id) => {
    const code = textField(`${id}-code`, t("Code"), known.code ?? randomCode(), { max: NAME_LETTERS_MAX });
    const off = reductionFields(event, id, known.off);
    const most = wholeField(`${id}-most`, t("Maximum number of tickets"), known.seats_max ?? undefined, [0, CODE_SEATS_MAX]);
    const limitAt = event.office.shared_codes?.find((shared) => shared.code === known.code)?.limit_at;
    most.input.toggleAttribute("readonly", Boolean(limitAt));
    const shared = limitAt ? make("p", { class: "hint" }, make("a", { href: `/organiser/${limitAt}#prices` }, t("This limit is shared by all dates. Change it on the original date."))) : null;
    const until = timeField(`${id}-until`, t("Valid until"), known.until, { zone: event.zone });
    const early = tick(t("Presale access"), known.early ?? false);
    const read = () => {
      const spelt = code.needed().replace(/\s/g, "").toUpperCase();
      [...spelt].length >= CODE_LETTERS_MIN || code.refuse(t("A code needs at least {number} letters or digits.", { number: CODE_LETTERS_MIN }));
      return { code: spelt, off: off.read(), seats_max: most.read(), until: until.read(), early: early.input.checked };
    };
    const uses = known.code ? make("p", { class: "hint", "data-code": known.code }, usesText(event, known.code)) : null;
    return { parts: [beside(code, until), uses, beside(...off.fields, most), shared, early.element], read };
  };
  return new FieldRows({ name: "codes", items, adders: [[t("Add a promo code"), {}]], most: CODES_MAX, build, keyOf: ({ code }) => code });
}

/** @param {EditedEvent} event @param {string | null} code */
const usesText = ({ office }, code) => t("Tickets reserved or sold with this code: {number}", { number: office.code_uses.find((use) => use.code === code)?.seats ?? 0 });

/** @param {Names} names @param {Values} values */
function invoiceFields(names, values) {
  const offered = tick(t("Customers can request an invoice"), Boolean(values.issuer), { id: "invoices-offered" });
  const issuer = new BillingFields("issuer");
  issuer.fill(values.issuer);
  const party = make("fieldset", { class: "stack", hidden: !values.issuer }, make("legend", {}, names.issuer[0]), issuer.element);
  offered.input.addEventListener("change", () => show(party, offered.input.checked));
  const tax = percentField("tax", names.tax[0], values.tax);
  const keep = wholeField("keep-years", names.keep_years[0], values.keep_years, [0, 30]);
  const read = () => ({ issuer: offered.input.checked ? issuer.read() : undefined, tax: plainPercent(tax.read()), keep_years: keep.needed() });
  return { element: titled(t("Invoices"), tax.element, offered.element, party, keep.element), read };
}

/** @param {EditedEvent} event @param {Names} names @param {Values} values */
function fields(event, names, values) {
  const [phases, groups, codes] = [phaseRows(event, values.phases), groupRows(event, values.groups), codeRows(event, values.codes)];
  const invoices = invoiceFields(names, values);
  const isFixed = !isManager();
  const fee = moneyField("fee", names.fee[0], values.fee, event.unit, { isFixed });
  const commission = percentField("commission", names.commission[0], values.commission, { isFixed });
  const parts = [
    titled(names.phases[0], hint(t("A discount on all seats until a set date. Each phase starts when the previous one ends.")), phases.element),
    titled(names.groups[0], hint(t("For example, children or students. Customers choose a ticket type for each seat.")), groups.element),
    titled(names.codes[0], hint(t("A promo code gives a discount, presale access, or both.")), codes.element),
    invoices.element,
    isFixed && !values.fee && !values.commission ? null : titled(t("Platform fees"), hint(t("Fees are deducted from the ticket price, so customers pay nothing extra. Only managers can change them.")), beside(fee, commission)),
  ];
  return { parts, read: () => ({ phases: phases.read(), groups: groups.read(), codes: codes.read(), ...invoices.read(), fee: fee.read(), commission: plainPercent(commission.read()) }) };
}

/** @param {EditedEvent} event */
export function pricesPart(event) {
  const names = namesFor(event);
  const form = new SavedForm("prices", event.kept(() => valuesOf(event), (changes) => editOf(event, changes)), names, (values) => fields(event, names, values));
  const list = make("p", {});
  const where = make("p", { class: "hint" }, make("a", { href: "#hall" }, t("Change them in the seating plan.")), " ", t("Existing reservations keep their price."));
  const element = make("div", { class: "stack" }, titled(t("Standard prices"), list, where), form.element);
  const follow = () => {
    const prices = event.show.prices.map(money);
    list.textContent = prices.length > PRICES_NAMED_MAX ? t("{least} to {most}", { least: prices[0], most: prices[prices.length - 1] }) : prices.join(" · ");
    form.follow();
    element.querySelectorAll("[data-code]").forEach((uses) => (uses.textContent = usesText(event, uses.getAttribute("data-code"))));
  };
  follow();
  return { element, follow, isTouched: () => form.isTouched() };
}
