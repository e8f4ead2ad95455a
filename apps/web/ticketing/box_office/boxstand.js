/** Shared by all dashboard tabs: the event's state, the visitor's permissions, and helpers for queries, commands and redrawing. */
/**
 * @import { Calls, Right, SaleRules } from "../../../../client/npm/calls.js"
 * @import { EventDescription } from "../../../../client/npm/spacegrid.js"
 * @typedef {{office: Calls["event_office"]["answer"], event: EventDescription, rules: SaleRules}} Stand
 */
import { locale } from "../../common/language.js";
import { at, failureText, grid, idInAddress, make, sayForNow } from "../../common/page.js";
import { forField } from "../../common/times.js";

export const eventId = idInAddress();

/** Filled before any tab is shown. */
export const stand = /** @type {Stand} */ ({});

/** Whether the visitor has any of these permissions. @param {Right[]} rights */
export const may = (...rights) => rights.some((right) => stand.office.may.includes(right));

/** @param {string} path @param {Record<string, string>} more */
export const ask = (path, more = {}) => grid.get(`${path}?${new URLSearchParams({ event_id: eventId, ...more }).toString()}`);

/** @param {"sold" | "held" | "available"} what */
export const seats = (what) => stand.event.sections.reduce((sum, section) => sum + section[what], 0);

/** Sends a command for the event. @param {string} path @param {object} fields */
export const order = (path, fields) => grid.post(path, { event_id: eventId, ...fields });

/** Makes the page refresh all its data. */
export const lookAgain = () => at("main").dispatchEvent(new Event("outdated"));

/** Shows the outcome of an action. The message covers part of the page, so it disappears by itself. @param {"error" | "good" | "info"} kind @param {string} text */
export const tell = (kind, text) => sayForNow(at("said"), kind, text);

/** @param {string} text */
export function done(text) {
  tell("good", text);
  lookAgain();
}

/** Runs an action that has no form to show errors in, and reports a failure as a page message. @param {() => Promise<unknown>} action */
export const trying = (action) => void action().catch((error) => tell("error", failureText(error)));

/** The data that each element was last rendered from, as JSON. @type {WeakMap<Element, string>} */
const drawn = new WeakMap();

/** Records an element's data, and returns whether it differs from the last call. @param {Element} element @param {unknown} data */
export function isNew(element, data) {
  const text = JSON.stringify(data);
  const before = drawn.get(element);
  drawn.set(element, text);
  return before !== text;
}

/**
 * Rerenders an element if its data has changed. Children with a `data-key` keep their focus and scroll position.
 * @param {Element} element @param {unknown} data @param {() => (Node | null)[]} children
 */
export function redraw(element, data, children) {
  if (!isNew(element, data)) {
    return;
  }
  const keyed = () => [.../** @type {NodeListOf<HTMLElement>} */ (element.querySelectorAll("[data-key]"))];
  const before = new Map(keyed().map((one) => [one.dataset.key, { top: one.scrollTop, hasFocus: one === document.activeElement }]));
  element.replaceChildren(...children().filter((child) => child !== null));
  for (const one of keyed()) {
    const was = before.get(one.dataset.key);
    one.scrollTop = was?.top ?? 0;
    if (was?.hasFocus) {
      one.focus({ preventScroll: true });
    }
  }
}

/** These formatters receive the venue's local time as if it were UTC. */
const TIME = new Intl.DateTimeFormat(locale, { hour: "2-digit", minute: "2-digit", timeZone: "UTC" });
const DAY_AND_TIME = new Intl.DateTimeFormat(locale, { day: "numeric", month: "short", hour: "2-digit", minute: "2-digit", timeZone: "UTC" });

const inHall = (/** @type {string | number} */ time) => forField(new Date(time).toISOString(), stand.event.time_zone);

/** Uses the venue's time zone, as do the functions below. @param {string | number} time */
export const isToday = (time) => inHall(time).split("T")[0] === inHall(grid.serverNow()).split("T")[0];

/** @param {string | number} time */
export const dayAndTime = (time) => DAY_AND_TIME.format(new Date(`${inHall(time)}Z`));

/** Omits the date if it is today. @param {string} time */
export const shortTime = (time) => (isToday(time) ? TIME.format(new Date(`${inHall(time)}Z`)) : dayAndTime(time));

export const number = (/** @type {number} */ count) => count.toLocaleString(locale);

/** One labelled figure in a `dl`. @param {string} label @param {string} value @param {string} [note] */
export function figure(label, value, note) {
  return make("div", {}, make("dt", { class: "label" }, label), make("dd", { class: "time" }, value), note ? make("dd", { class: "hint" }, note) : null);
}
