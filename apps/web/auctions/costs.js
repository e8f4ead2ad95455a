/** Helpers for rates and amounts. */
/** @import { Money } from "../../../client/npm/calls.js" */
import { locale } from "../common/language.js";

/** "7.7%" as the visitor's language writes it. @param {string} percent */
export const percentText = (percent) => (Number(percent) / 100).toLocaleString(locale, { style: "percent", maximumFractionDigits: 3 });

/** @param {Money} some */
export const isNothing = (some) => !/[1-9]/.test(some.amount);
