/** The layout shared by all pages: title, menu, unread badges and language picker. visitor.js has the user controls. */
/** @import { OwnRequest, OwnRequestChanged } from "../../../client/npm/calls.js" */
import { startBell } from "../accounts/bell.js";
import { grid, overhearOwn, watchOwn } from "./client.js";
import { at, show } from "./elements.js";
import { description, hasAccount, hasLogin, hasRole, isKnown, isPassing, onSession, ownName } from "../accounts/identity.js";
import { chooseLanguage, t } from "./language.js";
import { offerLanguages } from "./languagepicker.js";
import { store, stored, tab } from "./storage.js";

/** Timeout for saving the language to the profile before the page reloads. */
const NOTE_LANGUAGE_MS = 2_000;

const STAFF_AS = "spacegrid.staff";

export const houseName = document.documentElement.dataset.house ?? "";

let title = document.title;
/** The number of unread support replies, by request ID. @type {Map<string, number>} */
const unread = new Map();
const unreadCount = () => [...unread.values()].reduce((sum, one) => sum + one, 0);

function showTitle() {
  document.title = unreadCount() > 0 ? `(${unreadCount()}) ${title}` : title;
}

/** Sets the document title, followed by the operator's name. @param {string} text */
export function setTitle(text) {
  title = `${text} · ${houseName}`;
  showTitle();
}

/** Updates the header's count of unread support replies. @param {OwnRequest[]} requests the requests that may have changed */
export function countAnswers(requests) {
  const before = unreadCount();
  requests.forEach((request) => unread.set(request.request_id, request.unread));
  const count = unreadCount();
  at("help-count").textContent = String(count);
  at("help").ariaLabel = t("{count} new replies", { count });
  show(at("help"), count > 0);
  if (count !== before) {
    showTitle();
  }
}

/** @param {number} count */
function countNews(count) {
  at("bell-count").textContent = String(count);
  at("bell").ariaLabel = count > 0 ? t("Notifications: {count} unread", { count }) : t("Notifications");
  show(at("bell-count"), count > 0);
}

/** Switches the page language, and tries to save it to the profile so that emails use it too. @param {string} tag */
async function speak(tag) {
  chooseLanguage(tag);
  if (await isKnown().catch(() => false)) {
    await grid.post("/v1/person/set", { language: tag }, { deadlineMs: NOTE_LANGUAGE_MS }).catch(() => {});
  }
  location.reload();
}

function markWay() {
  const path = location.pathname;
  const list = path.replace(/^\/(event|auction)\/.*/, "/$1s").replace(/^\/artist\/.*/, "/events").replace(/^\/(organiser|sale)\/.*/, "/organiser")
    .replace(/^\/catalogue\/.*/, "/auctions").replace(/^\/(invoice\/.*|reputation)/, "/bids");
  const link = [...at("frame-ways").querySelectorAll("a")].find((one) => one.pathname === list);
  link?.setAttribute("aria-current", list === path ? "page" : "true");
}

/** Whether the visitor may run events or is on an event's staff. Tokens do not carry staff membership, so it is queried once per tab. */
async function isOrganiser() {
  if (["host", "manager", "admin"].some(hasRole) || (await description()).mode === "trusted") {
    return true;
  }
  if (!hasLogin() || isPassing()) {
    return false;
  }
  const [who, known] = [await ownName(), stored(tab, STAFF_AS)];
  if (known?.who === who) {
    return known.isStaff;
  }
  const list = await grid.get("/v1/shows?mine=true&limit=1", { partial: true });
  const isStaff = list.shows.length > 0;
  if (isStaff || !list.is_partial) {
    store(tab, STAFF_AS, { who, isStaff });
  }
  return isStaff;
}

function showUserControls() {
  isOrganiser().then((isSo) => show(at("frame-organiser"), isSo), () => {
    // The next page load retries.
  });
  if (hasAccount()) {
    show(at("bell"), true);
    watchOwn(startBell(grid, countNews));
  }
}

export function startFrame() {
  markWay();
  offerLanguages((tag) => void speak(tag));
  overhearOwn({
    onSnapshot: (own) => countAnswers(own.requests ?? []),
    onEvent: (type, data) => type === "own_request_changed" && countAnswers([/** @type {OwnRequestChanged} */ (data).request]),
  });
  showUserControls();
  // Deferred until the anonymous connection is closed, which would reject the subscription.
  onSession((what) => what === "logged_in" && queueMicrotask(showUserControls));
}
