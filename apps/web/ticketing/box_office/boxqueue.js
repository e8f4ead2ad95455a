/** The queue for payment pages, on the dashboard's overview and waiting room tabs. */
/** @import { CheckoutQueue } from "../../../../client/npm/calls.js" */
import { ask, figure, number } from "./boxstand.js";
import { t } from "../../common/language.js";
import { lasting } from "../../common/times.js";

/** Resolves to null on failure, so that the tabs also work before an upgrade is finished. @returns {Promise<CheckoutQueue | null>} */
export const readQueue = () => ask("/v1/orders/queue").catch(() => null);

/** One figure, or none for an event that has never had a queue. @param {CheckoutQueue | null} queue */
export function queueFigures(queue) {
  if (!queue || (queue.waiting === 0 && !queue.pace)) {
    return [];
  }
  const estimate = queue.estimate_s ? t("Estimated wait: {time}", { time: lasting(queue.estimate_s) }) : "";
  return [figure(t("Waiting for the payment page"), number(queue.waiting), estimate)];
}

/** A note on the host's admission rate, if the provider's pace is lower. @param {CheckoutQueue | null} queue @param {number} rate */
export function paceNote(queue, rate) {
  const pace = queue?.pace?.admissions_per_minute ?? rate;
  return pace < rate ? t("Limited to {number} by the payment provider", { number: number(pace) }) : "";
}
