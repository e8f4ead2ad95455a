/** A sale's status, as its sellers and its staff see it. */
/** @import { SaleHead, SaleStage } from "../../../../client/npm/calls.js" */
import { t } from "../../common/language.js";
import { when } from "../../common/times.js";

/** @type {Record<SaleStage, [kind: string, text: string]>} */
export const SALE_STAGES = { draft: ["", t("Draft")], open: ["good", t("Published")], ended: ["muted", t("Ended")], cancelled: ["muted", t("Cancelled")] };

/** @param {SaleHead} sale */
export function lastEndText({ stage, last_end: end }) {
  const time = when(end);
  return { draft: t("Ends {time}", { time }), open: t("Ends {time}", { time }), ended: time, cancelled: "" }[stage];
}
