/**
 * Formats times in the operator's time zone, or the venue's if the event has one, with the zone's name. The visitor's local
 * time is added if it differs. The gateway writes the operator's zone into the page.
 */
/** @typedef {Intl.DateTimeFormatOptions} Fields */
import { locale, t } from "./language.js";

/** @type {Fields} */
const DAY = { weekday: "short", day: "numeric", month: "short", year: "numeric" };
/** @type {Fields} */
const TIME = { hour: "2-digit", minute: "2-digit" };
/** @type {Fields} */
const SECONDS = { ...TIME, second: "2-digit", hourCycle: "h23" };

/** Cached, because creating a formatter costs more than using it. @type {Map<string, Intl.DateTimeFormat>} */
const formats = new Map();

/** @param {Fields} fields @param {string} [timeZone] by default the visitor's */
function format(fields, timeZone) {
  const name = JSON.stringify([fields, timeZone]);
  const known = formats.get(name) ?? new Intl.DateTimeFormat(locale, { ...fields, timeZone });
  formats.set(name, known);
  return known;
}

/** Returns the time zone if the browser supports it, or else the fallback. @param {string | undefined} named @param {string} [otherwise] */
function known(named, otherwise) {
  try {
    format(TIME, named);
    return named ?? otherwise;
  } catch {
    return otherwise;
  }
}

const house = known(document.documentElement.dataset.timeZone);

/** @param {Date} date @param {Fields} fields @param {string | undefined} zone */
function inBoth(date, fields, zone) {
  const here = format({ ...fields, timeZoneName: "short" }, zone).format(date);
  const [day, time] = [DAY, TIME].map((part) => format(part).format(date));
  if (time === format(TIME, zone).format(date) && day === format(DAY, zone).format(date)) {
    return here;
  }
  const isSameDay = day === format(DAY, zone).format(date);
  return t("{there} ({here} your time)", { there: here, here: isSameDay ? time : format({ weekday: "short", ...TIME }).format(date) });
}

/** "Sat, Jun 1, 2030, 09:00 PM GMT+2 (03:00 PM your time)" @param {string} text @param {string} [timeZone] the venue's */
export function when(text, timeZone) {
  return inBoth(new Date(text), { ...DAY, ...TIME }, known(timeZone, house));
}

/** Like `when`, but omits the date if it is today. @param {string} text @param {number} nowMs */
export function moment(text, nowMs) {
  const date = new Date(text);
  const isToday = format(DAY, house).format(date) === format(DAY, house).format(nowMs);
  return inBoth(date, isToday ? TIME : { ...DAY, ...TIME }, house);
}

/** Like `when`, but omits the date if `other` is on the same day. @param {string} text @param {string} other @param {string} [timeZone] the venue's */
export function timeThere(text, other, timeZone) {
  const [date, zone] = [new Date(text), known(timeZone, house)];
  return inBoth(date, format(DAY, zone).format(date) === format(DAY, zone).format(new Date(other)) ? TIME : { ...DAY, ...TIME }, zone);
}

/** Day and month for a calendar tile: ["1", "Jun"]. @param {string} text @param {string} [timeZone] the venue's */
export function dayAndMonth(text, timeZone) {
  const parts = format(DAY, known(timeZone, house)).formatToParts(new Date(text));
  return ["day", "month"].map((type) => parts.find((part) => part.type === type)?.value ?? "");
}

/** The date in the operator's time zone, as printed on documents. @param {string | number} time */
export const day = (time) => format({ dateStyle: "medium" }, house).format(new Date(time));

/** The time of day with seconds, in 24-hour format and the operator's time zone. @param {string | number} time */
export function clockTime(time) {
  return format(SECONDS, house).format(new Date(time));
}

/** The time of day in the visitor's time zone, as in chat apps. @param {string} text */
export const timeHere = (text) => format(TIME).format(new Date(text));

/** @param {string} text @param {number} nowMs */
const isTodayHere = (text, nowMs) => format(DAY).format(new Date(text)) === format(DAY).format(nowMs);

/** The date in the visitor's time zone, or "Today". @param {string} text @param {number} nowMs */
export const dayHere = (text, nowMs) => (isTodayHere(text, nowMs) ? t("Today") : format(DAY).format(new Date(text)));

/** "Today, 04:11 PM" @param {string} text @param {number} nowMs */
export const momentHere = (text, nowMs) => `${dayHere(text, nowMs)}, ${timeHere(text)}`;

/** For message lists: the time if it is today, or else the date. @param {string} text @param {number} nowMs */
export function briefly(text, nowMs) {
  return isTodayHere(text, nowMs) ? timeHere(text) : dayHere(text, nowMs);
}

/** An event without a later end counts as over this long after its start. */
const EVENT_MS_MAX = 12 * 3_600_000;

/** Whether an event is over, so that its tickets show as expired. @param {string} startsAt @param {string | null | undefined} endsAt @param {number} nowMs */
export const hasEnded = (startsAt, endsAt, nowMs) => Math.max(Date.parse(startsAt) + EVENT_MS_MAX, Date.parse(endsAt ?? startsAt)) < nowMs;

/** @param {number} count @param {string} unit */
const inUnit = (count, unit) => new Intl.NumberFormat(locale, { style: "unit", unit, maximumFractionDigits: 0 }).format(count);

/** A rounded duration: "40 sec", "12 min", "3 hr", "2 days". @param {number} seconds */
export function lasting(seconds) {
  const [minutes, hours] = [seconds / 60, seconds / 3_600];
  if (minutes < 1.5) {
    return inUnit(seconds, "second");
  }
  if (hours < 1.5) {
    return inUnit(minutes, "minute");
  }
  return hours < 48 ? inUnit(hours, "hour") : inUnit(hours / 24, "day");
}

/** @type {[unit: string, seconds: number][]} */
const UNITS = [["day", 86_400], ["hour", 3_600], ["minute", 60]];

/** An exact duration, for rules and terms that must not be rounded: "7 days", "2 min", "90 sec". @param {number} seconds */
export function exactly(seconds) {
  const [unit, each] = UNITS.find(([, each]) => seconds >= each && seconds % each === 0) ?? ["second", 1];
  return inUnit(seconds / each, unit);
}

/** Formats a time in the venue's zone as a `datetime-local` value, with ASCII digits in every locale. @param {number} time @param {string} [timeZone] */
function fieldText(time, timeZone) {
  const fields = /** @type {Fields} */ ({ year: "numeric", month: "2-digit", day: "2-digit", hour: "2-digit", minute: "2-digit", hourCycle: "h23" });
  const parts = new Intl.DateTimeFormat("en-GB", { ...fields, timeZone: known(timeZone, house) }).formatToParts(time);
  const part = (/** @type {string} */ type) => parts.find((one) => one.type === type)?.value ?? "";
  return `${part("year")}-${part("month")}-${part("day")}T${part("hour")}:${part("minute")}`;
}

/** Converts a timestamp to the value of a `datetime-local` input. @param {string} text @param {string} [timeZone] */
export const forField = (text, timeZone) => fieldText(Date.parse(text), timeZone);

/** Converts a `datetime-local` value to an ISO timestamp; undefined if it is empty or invalid. @param {string} text @param {string} [timeZone] */
export function fromField(text, timeZone) {
  const wanted = Date.parse(`${text}Z`);
  if (Number.isNaN(wanted)) {
    return undefined;
  }
  let at = wanted;
  // Two rounds, because a daylight saving change may lie between the first guess and the actual time.
  for (let round = 0; round < 2; round += 1) {
    at += wanted - Date.parse(`${fieldText(at, timeZone)}Z`);
  }
  return new Date(at).toISOString();
}
