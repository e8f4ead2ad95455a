/** The on-sale status by the server's clock, and the current price phase, shown at the top of an event's page. */
/** @import { PhasePrices, Show } from "../../../../client/npm/calls.js" */
/** @import { Money } from "../../../../client/npm/spacegrid.js" */
/** @typedef {{starts_at: string, on_sale_at: string, off_sale_at?: string | null, time_zone?: string}} Times */
import { t } from "../../common/language.js";
import { at, duration, grid, show } from "../../common/page.js";
import { when } from "../../common/times.js";

/** The countdown starts this long before the on-sale. Until then, only the date is shown. */
const COUNTED_DOWN_MS = 48 * 3_600_000;

const hasCome = (/** @type {string} */ time) => Date.parse(time) <= grid.serverNow();

/** @param {Times} times */
export const stageOf = ({ on_sale_at: from, off_sale_at: until }) => (until && hasCome(until) ? "closed" : hasCome(from) ? "open" : "early");

/** The current price phase, if any. @param {Show | null} details */
export const phaseOf = (details) => details?.phases.find(({ until }) => !hasCome(until));

/** Returns a function that maps a list price to its price in the phase. @param {Show | null} details @param {PhasePrices | undefined} phase @returns {(price: Money) => Money} */
export function pricesIn(details, phase) {
  const prices = new Map(details?.prices.map(({ amount }, place) => [amount, phase?.prices[place]]));
  return (price) => prices.get(price.amount) ?? price;
}

/** Sets the text only if it differs: this runs four times a second, and would clear the user's text selection. @param {HTMLElement} element @param {string} text */
export function write(element, text) {
  if (element.textContent !== text) {
    element.textContent = text;
  }
}

/** @param {string} text @param {string} kind */
export function showBadge(text, kind) {
  write(at("sale-state"), text);
  at("sale-state").className = `badge ${kind}`;
}

/** @param {Times} times @param {PhasePrices | undefined} phase @param {boolean} isSoldOut */
export function showSale(times, phase, isSoldOut) {
  const stage = stageOf(times);
  const time = (/** @type {string} */ text) => ({ time: when(text, times.time_zone) });
  const leftMs = Date.parse(times.on_sale_at) - grid.serverNow();
  let note;
  if (stage === "closed") {
    showBadge(t("Sales closed"), "muted");
    note = t("Ticket sales have ended.");
  } else if (stage === "open") {
    isSoldOut ? showBadge(t("Sold out"), "bad") : showBadge(t("On sale"), "good live");
    const end = times.off_sale_at;
    note = end && Date.parse(end) < Date.parse(times.starts_at) ? t("Sales end: {time}", time(end)) : "";
  } else {
    // Organisers who have no on-sale date yet set it after the event's start.
    const hasDate = Date.parse(times.on_sale_at) < Date.parse(times.starts_at);
    showBadge(hasDate && leftMs < COUNTED_DOWN_MS ? t("On sale in {time}", { time: duration(leftMs) }) : t("Not on sale yet"), "");
    note = hasDate ? t("Sales start: {time}", time(times.on_sale_at)) : "";
  }
  write(at("on-sale"), note);
  write(at("phase"), phase ? t("{phase}: prices valid until {time}", { phase: phase.name, ...time(phase.until) }) : "");
  show(at("phase"), phase !== undefined && stage !== "closed");
}
