/** The stage of an event's on-sale, as shown to organisers and staff. */
/** @typedef {"draft" | "cancelled" | "over" | "closed" | "undated" | "coming" | "open"} Stage */
import { t } from "../../common/language.js";
import { grid } from "../../common/page.js";

/** By default, sales end this long after the event starts. */
const LATECOMERS_MS = 2 * 3_600_000;

/** @type {Record<Stage, [kind: string, text: string]>} */
export const STAGES = {
  draft: ["", t("Draft")],
  cancelled: ["bad", t("Cancelled")],
  over: ["muted", t("Past event")],
  closed: ["muted", t("Sales closed")],
  undated: ["", t("Not on sale yet")],
  coming: ["", t("Not on sale yet")],
  open: ["good", t("On sale")],
};

/** The default end of an on-sale. One that waits to be opened by hand also has it as its start. @param {string} startsAt */
export const neverBy = (startsAt) => new Date(Date.parse(startsAt) + LATECOMERS_MS).toISOString();

/** @param {{starts_at: string, on_sale_at: string, opens_by_hand?: boolean}} event */
export const isUndated = (event) => Boolean(event.opens_by_hand) || (Date.parse(event.on_sale_at) >= Date.parse(event.starts_at) && Date.parse(event.on_sale_at) > grid.serverNow());

/** @param {{starts_at: string, on_sale_at: string, off_sale_at?: string | null, cancelled?: boolean, draft?: boolean, opens_by_hand?: boolean}} event @returns {Stage} */
export function stageOf(event) {
  // One second of tolerance, so that sales that were just started or stopped do not appear as still scheduled.
  const isPast = (/** @type {string} */ time) => Date.parse(time) <= grid.serverNow() + 1_000;
  if (event.cancelled) {
    return "cancelled";
  }
  if (event.draft) {
    return "draft";
  }
  if (isPast(event.off_sale_at ?? neverBy(event.starts_at))) {
    return isPast(neverBy(event.starts_at)) ? "over" : "closed";
  }
  if (isPast(event.on_sale_at)) {
    return "open";
  }
  return isUndated(event) ? "undated" : "coming";
}
