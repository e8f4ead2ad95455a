/**
 * What all pages begin with, and where they find what they share: the banner about the connection is here.
 */
import { grid } from "./client.js";
import { serverClock } from "./countdown.js";
import { announce, at, show } from "./elements.js";
import { startFrame } from "./frame.js";
import { onSession } from "../accounts/identity.js";
import { t } from "./language.js";
import { hasIncompleteList, listEvents, overloadEvents } from "./partial.js";
import { startVisitor } from "../accounts/visitor.js";

export { grid, watchOwn } from "./client.js";
export { Countdown, duration, spokenDuration } from "./countdown.js";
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

serverClock.now = () => grid.serverNow();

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
