/** Helpers for rates and amounts. */
/** @import { Money } from "./calls.js" */
import { locale } from "./language.js";

/** "7.7%" as the visitor's language writes it. @param {string} percent */
export const percentText = (percent) => (Number(percent) / 100).toLocaleString(locale, { style: "percent", maximumFractionDigits: 3 });

/** @param {Money} some */
export const isNothing = (some) => !/[1-9]/.test(some.amount);
