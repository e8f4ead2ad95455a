/** The dialog for money that the staff records by hand, and the amounts that its counter-entries can have. */
/**
 * @import { Money, RecordedPayment } from "../../../../client/npm/calls.js"
 * @import { Office } from "./office.js"
 */
import { isNothing } from "../costs.js";
import { negated, PAYMENT_METHODS } from "../documents.js";
import { choiceField, moneyField, textField } from "../../common/fields.js";
import { t } from "../../common/language.js";
import { hasLevel, LEVEL_PERSONS } from "../../common/level.js";
import { isBelow, show as money, sum } from "../../common/money.js";
import { askFirst } from "../../common/question.js";
import { CODE_LETTERS_MAX } from "./salefields.js";
import { when } from "../../common/times.js";

const namesBookings = await hasLevel(LEVEL_PERSONS);

/** @param {Money} amount */
const isNegative = ({ amount }) => amount.startsWith("-");
/** @param {Money | null | undefined} amount */
export const ifPositive = (amount) => (amount && !isNothing(amount) && !isNegative(amount) ? amount : undefined);

/**
 * The dialog's values for reversing the payments in a list, or the money that went back. Undefined if there is nothing to reverse.
 * @param {RecordedPayment[]} entries @param {boolean} isPaidBack whether to reverse refunds or repayments
 * @param {Money | null} [carried] the money that came from other invoices; negative if it went to them
 */
export function reversalOf(entries, isPaidBack, carried) {
  const size = (/** @type {RecordedPayment} */ { amount }) => (isPaidBack ? negated(amount) : amount);
  const counted = entries.filter((entry) => !isPaidBack || isNegative(entry.amount) !== Boolean(entry.is_reversal));
  const [most, latest] = [ifPositive(sum([...counted.map(size), ...(carried ? [carried] : [])])), counted.findLast((entry) => !entry.is_reversal && ifPositive(size(entry)))];
  const text = t("This books a counter-entry for an amount that was recorded by mistake. Both entries stay in the books, and no money moves.");
  const reversed = (/** @type {RecordedPayment} */ { at, by }) => entries.filter(({ reverses }) => reverses?.at === at && reverses.by === by).map(size);
  const rests = counted.filter((entry) => !entry.is_reversal).map((entry) => ({ entry, rest: ifPositive(sum([size(entry), ...reversed(entry)])) }));
  const originals = rests.flatMap(({ entry, rest }) => (rest ? [{ ...entry, amount: rest }] : []));
  const last = originals.at(-1)?.amount ?? (latest && size(latest));
  // Money from another invoice has no booking in this list.
  return most && { text, most, originals: carried || !namesBookings ? [] : originals, suggested: !last || isBelow(most, last) ? most : last, method: latest?.method };
}

/**
 * @param {Office} office
 * @param {{title: string, text: string, yes: string, most: Money, suggested?: Money, method?: RecordedPayment["method"] | "", originals?: RecordedPayment[]}} dialog
 *   with the method "", the staff must choose one; a reversal chooses one of the `originals` instead
 * @param {(entry: {amount: Money, method: string, reference?: string, reverses?: {at: string, by: string}}) => Promise<unknown>} book
 */
export function askBooking(office, { most, suggested = most, method: usual = "bank_transfer", originals = [], ...texts }, book) {
  const amount = moneyField("amount", t("Amount in {currency}", { currency: most.currency }), suggested, office.unit);
  const method = choiceField("method", t("Payment method"), usual || undefined, PAYMENT_METHODS, usual ? {} : { none: "–" });
  const reference = textField("reference", t("Bank reference or receipt number"), "", { max: CODE_LETTERS_MAX });
  const names = originals.map((one) => [money(one.amount), PAYMENT_METHODS[one.method], when(one.at), one.reference, one.by.slice(0, 8)].filter(Boolean).join(" · "));
  const which = choiceField("original", t("Mistaken booking"), String(names.length - 1), Object.fromEntries(names.entries()));
  which.input.addEventListener("change", () => (amount.input.value = originals[Number(which.read())].amount.amount));
  const deed = async () => {
    (isNothing(amount.needed()) || isBelow(most, amount.needed())) && amount.refuse(t("Please enter an amount of up to {money}.", { money: money(most) }));
    const original = originals.length > 0 ? originals[Number(which.needed())] : undefined;
    const how = original ? { method: original.method, reverses: { at: original.at, by: original.by } } : { method: method.needed() };
    await book({ amount: amount.needed(), ...how, reference: reference.read() });
  };
  const parts = originals.length > 0 ? [which, amount, reference] : [amount, method, reference];
  return askFirst({ ...texts, parts: parts.map(({ element }) => element), deed });
}
