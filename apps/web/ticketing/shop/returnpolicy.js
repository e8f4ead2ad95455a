/** An event's return policy for new purchases, as dates and in words. */
/** @import { SaleRules } from "../../../../client/npm/calls.js" */
/** @typedef {{until: string, percent: number}} Deadline */
import { locale, t } from "../../common/language.js";
import { when } from "../../common/times.js";

const HOUR_MS = 3_600_000;

/** @param {number} percent */
export const shareText = (percent) => new Intl.NumberFormat(locale, { style: "percent" }).format(percent / 100);

/** The deadlines that have not passed, earliest first. @param {SaleRules} rules @param {string} startsAt @param {number} nowMs @returns {Deadline[]} */
export function openDeadlines({ returns = [] }, startsAt, nowMs) {
  const steps = returns.map(({ hours_before: hours, percent }) => ({ untilMs: Date.parse(startsAt) - hours * HOUR_MS, percent }));
  return steps.filter(({ untilMs, percent }) => untilMs > nowMs && percent > 0).map(({ untilMs, percent }) => ({ until: new Date(untilMs).toISOString(), percent }));
}

/** One line for each deadline. @param {Deadline[]} deadlines @param {string} [timeZone] the venue's */
export function policyText(deadlines, timeZone) {
  const steps = deadlines.map(({ until, percent }) => t("{share} refund until {time}", { share: shareText(percent), time: when(until, timeZone) }));
  return steps.length > 0 ? [t("Return policy"), ...steps].join("\n• ") : t("Tickets cannot be returned, unless the event is cancelled or rescheduled.");
}
