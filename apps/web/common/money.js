/**
 * Money as decimal text, exactly: sums are made of whole minor units, never of floating-point numbers.
 */
/** @import { Auction, Money } from "../../../client/npm/spacegrid.js" */
import { locale as visitorsLocale, t } from "./language.js";

const MINOR = /^-?\d+(\.\d+)?$/;

/** Minor digits of a decimal text: 2 for "150.00". @param {string} text */
export function digitsOf(text) {
  const point = text.indexOf(".");
  return point < 0 ? 0 : text.length - point - 1;
}

/**
 * "150.00" with 2 digits is 15000n; null where the text is no amount of so many digits.
 * @param {string} text
 * @param {number} digits
 */
export function toMinor(text, digits) {
  if (!MINOR.test(text) || digitsOf(text) > digits) {
    return null;
  }
  const [whole, fraction = ""] = text.split(".");
  return BigInt(whole + fraction.padEnd(digits, "0"));
}

/** The same of what is an amount, as what the server sends is. @param {string} text @param {number} digits */
export const minorOf = (text, digits) => /** @type {bigint} */ (toMinor(text, digits));

/** The reverse of {@link toMinor}. @param {bigint} minor @param {number} digits */
export function toText(minor, digits) {
  const sign = minor < 0n ? "-" : "";
  const plain = String(minor < 0n ? -minor : minor).padStart(digits + 1, "0");
  return digits === 0 ? sign + plain : `${sign}${plain.slice(0, -digits)}.${plain.slice(-digits)}`;
}

/** The first of ten digits, in each script that pages show amounts in, and in full width. */
const ZEROS = ["\u0660", "\u06f0", "\u0966", "\u09e6", "\u1040", "\uff10"];
/** Digits whose thousands are separated: three each, or pairs before the last three, as in India. */
const GROUPED = /^(\d+|\d{1,3}( \d{3})+|\d{1,2}( \d{2})+ \d{3})$/;
/** What may be decimals and may be thousands. */
const THREE_BEHIND = /^[1-9]\d{0,2}[.,]\d{3}$/;

/** Plain digits and signs; spaces for what separates thousands and nothing else. @param {string} text */
const plainly = (text) =>
  [...text.trim()]
    .map((char) => {
      const zero = ZEROS.find((zero) => char >= zero && char.charCodeAt(0) < zero.charCodeAt(0) + 10);
      return zero ? String(char.charCodeAt(0) - zero.charCodeAt(0)) : char;
    })
    .join("")
    .replace(/[\s'’_\u066c]/g, " ")
    .replace(/\uff0c/g, ",")
    .replace(/\uff0e/g, ".");

/** What separates decimals and thousands in a language. @param {string} [locale] the visitor's by default */
function signsOf(locale = visitorsLocale) {
  const parts = new Intl.NumberFormat(locale, { style: "currency", currency: "EUR" }).formatToParts(1234567.8);
  const sign = (/** @type {string} */ type) => parts.find((part) => part.type === type)?.value ?? "";
  return { decimal: sign("decimal"), group: sign("group") };
}

/**
 * What a person typed, as an amount: "1 250,5" and "1,250.50" are read, "abc" is null. So is what could be another
 * amount, as "35,200" where the currency has three digits and the comma separates thousands. "35.200" is that amount in
 * every language, for so the page itself fills its field.
 * @param {string} text
 * @param {number} digits
 * @param {string} [locale] the visitor's by default
 */
export function typed(text, digits, locale) {
  const plain = plainly(text);
  const signs = plain.replace(/[\d ]/g, "");
  const sign = signs.at(-1) ?? "";
  let isDecimal = sign !== "" && signs.indexOf(sign) === signs.length - 1;
  if (THREE_BEHIND.test(plain)) {
    const usual = signsOf(locale);
    const mayBeDecimal = digits === 3 && (sign === "." || sign === usual.decimal);
    if (!mayBeDecimal && (digits === 3 || sign !== usual.group)) {
      return null;
    }
    isDecimal = mayBeDecimal;
  }
  const at = isDecimal ? plain.lastIndexOf(sign) : plain.length;
  const [whole, fraction] = [plain.slice(0, at), plain.slice(at + 1)];
  const separators = new Set(whole.replace(/\d/g, ""));
  const isNumber = /^[.,\u066b]*$/.test(signs) && separators.size <= 1 && GROUPED.test(whole.replace(/[.,]/g, " "));
  // Zeros beyond the currency's digits change nothing.
  if (!isNumber || (isDecimal && !/^\d+$/.test(fraction)) || /[^0]/.test(fraction.slice(digits))) {
    return null;
  }
  return toText(BigInt(whole.replace(/\D/g, "") + fraction.slice(0, digits).padEnd(digits, "0")), digits);
}

/** An amount as the visitor would type it. @param {string} amount */
export const inField = (amount) => amount.replace(".", (1.5).toLocaleString(visitorsLocale).includes(",") ? "," : ".");

/** Making one takes longer than using it. @type {Map<string, Intl.NumberFormat>} */
const formats = new Map();

/**
 * Languages leave out the decimals of some currencies, as of the forint; an amount keeps all that it has.
 * @param {Money} money
 * @param {string} [locale] the visitor's by default
 */
export function currencyFormat({ amount, currency }, locale = visitorsLocale) {
  const digits = digitsOf(amount);
  const name = `${locale} ${currency} ${digits}`;
  const known = formats.get(name) ?? new Intl.NumberFormat(locale, { style: "currency", currency, minimumFractionDigits: digits });
  formats.set(name, known);
  return known;
}

/**
 * What was typed, without the sign or code of the amount's currency: "€4100" is "4100". Another currency's sign stays, so that it
 * is no amount.
 * @param {string} text
 * @param {string} currency
 * @param {string} [locale] the visitor's by default
 */
export function withoutSign(text, currency, locale = visitorsLocale) {
  const signs = /** @type {const} */ (["symbol", "narrowSymbol", "code"]).map((currencyDisplay) => {
    const parts = new Intl.NumberFormat(locale, { style: "currency", currency, currencyDisplay }).formatToParts(0);
    return parts.find((part) => part.type === "currency")?.value ?? currency;
  });
  const plain = text.trim().toUpperCase();
  const sign = signs.map((one) => one.toUpperCase()).find((one) => plain.startsWith(one) || plain.endsWith(one));
  return sign ? plain.replace(sign, "") : plain;
}

/** As the visitor's language writes it. @param {Money} money */
export function show(money) {
  try {
    // Text, not a number: the formatter keeps every digit.
    const amount = /** @type {Intl.StringNumericLiteral} */ (money.amount);
    return currencyFormat(money).format(amount);
  } catch {
    return `${money.amount} ${money.currency}`;
  }
}

/** What a lot is expected to bring, for people. @param {{low: Money, high: Money}} estimate */
export function estimateText({ low, high }) {
  return low.amount === high.amount ? t("Estimate {money}", { money: show(low) }) : t("Estimate {low} to {high}", { low: show(low), high: show(high) });
}

/** The sum of amounts of one currency, or null of none. @param {Money[]} all */
export function sum(all) {
  if (all.length === 0) {
    return null;
  }
  const digits = digitsOf(all[0].amount);
  const minor = all.reduce((total, money) => total + minorOf(money.amount, digits), 0n);
  return { amount: toText(minor, digits), currency: all[0].currency };
}

/** What is left of one amount without another of its currency. @param {Money} all @param {Money} part @returns {Money} */
export function less({ amount, currency }, part) {
  const digits = Math.max(digitsOf(amount), digitsOf(part.amount));
  return { amount: toText(minorOf(amount, digits) - minorOf(part.amount, digits), digits), currency };
}

/** @param {Money} one @param {Money} other of the same currency */
export const isBelow = (one, other) => less(one, other).amount.startsWith("-");

/** How many digits a currency has, as far as the browser knows. @param {string} currency */
export const usualDigits = (currency) => new Intl.NumberFormat("en", { style: "currency", currency }).resolvedOptions().maximumFractionDigits ?? 2;

/**
 * Bids to offer as buttons: the minimum and some steps above it, by the auction's table.
 * @param {Money} minimum
 * @param {Auction["increments"]} increments
 */
export function quickBids(minimum, increments, stepsAbove = [0, 1, 4]) {
  const digits = digitsOf(minimum.amount);
  const table = increments
    .map((step) => ({ from: minorOf(step.from.amount, digits), increment: minorOf(step.increment.amount, digits) }))
    .sort((a, b) => (a.from < b.from ? -1 : 1));
  const after = (/** @type {bigint} */ price) => price + (table.filter((step) => step.from <= price).at(-1)?.increment ?? 1n);
  return stepsAbove.map((steps) => {
    let price = minorOf(minimum.amount, digits);
    for (let step = 0; step < steps; step += 1) {
      price = after(price);
    }
    return { amount: toText(price, digits), currency: minimum.currency };
  });
}
