/**
 * What all pages begin with, and where they find what they share: the banner about the connection and countdowns are here.
 */
import { grid } from "./client.js";
import { announce, at, show } from "./elements.js";
import { startFrame } from "./frame.js";
import { onSession } from "../accounts/identity.js";
import { locale, t } from "./language.js";
import { hasIncompleteList, listEvents, overloadEvents } from "./partial.js";
import { startVisitor } from "../accounts/visitor.js";

export { grid, watchOwn } from "./client.js";
export { announce, answerOf, at, make, say, sayForNow, show } from "./elements.js";
export { countAnswers, houseName, setTitle } from "./frame.js";
export { codeOf, failureText, isOutcomeUnknown, Said } from "./refusals.js";

/** A banner about the connection is worth reading only when the cut is not over at once. */
const BANNER_AFTER_MS = 400;
const SECOND_MS = 1_000;

/** The id in /auction/ID or /event/ID. */
export function idInAddress() {
  return decodeURIComponent(location.pathname.split("/")[2] ?? "");
}

const DAYS = new Intl.NumberFormat(locale, { style: "unit", unit: "day", unitDisplay: "narrow" });
const two = (/** @type {number} */ number) => String(number).padStart(2, "0");

/** "2d 03:04:05", "03:04" @param {number} ms */
export function duration(ms) {
  const seconds = Math.max(0, Math.ceil(ms / SECOND_MS));
  const [days, hours, minutes] = [Math.floor(seconds / 86_400), Math.floor(seconds / 3_600) % 24, Math.floor(seconds / 60) % 60];
  const clock = `${two(minutes)}:${two(seconds % 60)}`;
  if (days > 0) {
    return `${DAYS.format(days)} ${two(hours)}:${clock}`;
  }
  return hours > 0 ? `${hours}:${clock}` : clock;
}

/** The same to be read aloud. @param {number} ms */
export function spokenDuration(ms) {
  const seconds = Math.max(0, Math.ceil(ms / SECOND_MS));
  const [unit, count] = seconds < 120 ? ["second", seconds] : ["minute", Math.round(seconds / 60)];
  return new Intl.NumberFormat(locale, { style: "unit", unit, unitDisplay: "long" }).format(count);
}

/**
 * Counts down to a moment of the server's clock: `tick(leftMs)` every second and when `at` changes.
 * Says the time left aloud at `marksS` seconds only: every second would drown everything else.
 */
export class Countdown {
  /** @param {{tick: (leftMs: number) => void, marksS?: number[], speak?: (leftMs: number) => void}} options */
  constructor({ tick, marksS = [60, 30, 10], speak = () => {} }) {
    this.tick = tick;
    this.marksS = marksS;
    this.speak = speak;
    /** @type {number | null} */
    this.end = null;
    this.spokenS = Infinity;
    setInterval(() => this.update(), SECOND_MS / 4);
  }

  /** RFC 3339 text, or null to stop. @param {string | null} text */
  set at(text) {
    const end = text === null ? null : Date.parse(text);
    if (this.end !== end) {
      this.end = end;
      this.spokenS = Infinity;
      this.update();
    }
  }

  update() {
    if (this.end === null) {
      return;
    }
    const leftMs = this.end - grid.serverNow();
    this.tick(leftMs);
    const mark = this.marksS.find((seconds) => leftMs <= seconds * SECOND_MS && leftMs > (seconds - 2) * SECOND_MS);
    if (mark !== undefined && mark < this.spokenS) {
      this.spokenS = mark;
      this.speak(leftMs);
    }
  }
}

/** Whether what the page shows may be old. */
let isOld = false;
/** @type {Set<(isOld: boolean) => void>} */
const oldListeners = new Set();

/** Has the listener told when what the page shows may be old, and when it is right again. @param {(isOld: boolean) => void} listener */
export function onOld(listener) {
  oldListeners.add(listener);
}

/** @param {boolean} isNowOld */
function tellOld(isNowOld) {
  const cause = grid.status === "open" ? t("Live updates are interrupted. This page may be out of date.") : t("Connection lost. Reconnecting… This page may be out of date.");
  const text = isNowOld ? cause : "";
  // Screen readers would repeat the text each time that it is set.
  if (at("connection").textContent !== text) {
    at("connection").textContent = text;
  }
  if (isOld === isNowOld) {
    return;
  }
  isOld = isNowOld;
  show(at("connection"), isOld);
  at("main").classList.toggle("old", isOld);
  oldListeners.forEach((listener) => listener(isOld));
  if (!isOld) {
    announce(t("Reconnected. This page is up to date."));
  }
}

function startBanner() {
  let timer = 0;
  let wasLive = false;
  let isInterrupted = false;
  const look = () => {
    if (grid.isLive) {
      wasLive = true;
      clearTimeout(timer);
      timer = 0;
      tellOld(false);
    } else if (isOld) {
      tellOld(true);
    } else if (wasLive || isInterrupted || grid.status === "waiting") {
      timer ||= setTimeout(() => tellOld(true), BANNER_AFTER_MS);
    }
  };
  // The new connection after a login is no outage.
  onSession((what) => (wasLive &&= what !== "logged_in"));
  grid.on("live", look);
  grid.on("status", look);
  grid.on("subscriptions", ({ interrupted }) => {
    isInterrupted = interrupted > 0;
    look();
  });
  listEvents.addEventListener("change", () => show(at("incomplete"), hasIncompleteList()));
  at("incomplete-retry").addEventListener("click", () => location.reload());
}

/** Shows a notice until a second after the last retry is due, so that it does not flicker between two rejections. */
function startOverloadNotice() {
  const notice = at("overload");
  let pauses = 0;
  overloadEvents.addEventListener("wait", (event) => {
    pauses += 1;
    notice.textContent ||= t("We are very busy right now. Please wait: this page retries by itself.");
    show(notice, true);
    const endPause = () => {
      pauses -= 1;
      show(notice, pauses > 0);
    };
    setTimeout(endPause, /** @type {CustomEvent<number>} */ (event).detail + SECOND_MS);
  });
}

/** To be called once by each page. */
export function startPage() {
  startBanner();
  startOverloadNotice();
  startFrame();
  startVisitor().catch(() => {
    // Without the gateway there is no name; the banner says that there is no connection.
  });
}
