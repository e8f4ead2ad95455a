/** The notification bell on every page: the unread count, and toasts for notifications that arrive while the page is open. */
/** @import { News, NewsCame } from "../../../client/npm/calls.js" */
/** @import { OwnHandlers, Spacegrid } from "../../../client/npm/spacegrid.js" */
import { make } from "../common/elements.js";
import { t } from "../common/language.js";

/** The most toasts shown at once; the oldest is removed first. */
const SHOWN_MAX = 2;
/** How long a toast is shown. The notification stays in the list afterwards. */
const SHOWN_MS = 20_000;
/** Notification kinds that their target page already displays, so that page shows no toast for them. */
const TOLD_BY_PAGES = ["outbid", "won", "lost", "lot_soon", "hold_ending", "request_answered", "tickets_ready", "ticket_came", "payment_failed", "account_changed", "invoice_paid", "lot_withdrawn"];

/** @type {Set<(entry: News) => void>} */
const listeners = new Set();
/** The sequence numbers of unread notifications. @type {Set<number>} */
const unread = new Set();
/** @type {(count: number) => void} */
let showCount = () => {};
let readUpTo = -1;

/** Registers a listener for incoming notifications. @param {(entry: News) => void} listener */
export function onNews(listener) {
  listeners.add(listener);
}

/** @param {News[]} entries */
function count(entries) {
  entries.forEach(({ number, is_read }) => (is_read || number <= readUpTo ? unread.delete(number) : unread.add(number)));
  showCount(unread.size);
}

/** Removes notifications up to and including `number` from the unread count. @param {number} number */
export function haveRead(number) {
  readUpTo = number;
  [...unread].filter((one) => one <= number).forEach((one) => unread.delete(one));
  showCount(unread.size);
}

/** @param {Spacegrid} grid @param {HTMLElement} place @param {News} entry */
async function ring(grid, place, entry) {
  const { headline } = await import("./headlines.js");
  const { text, detail, address } = await headline(grid, entry);
  const isHere = [location.pathname, location.pathname + location.search].includes(address);
  if (location.pathname === "/news" || (isHere && TOLD_BY_PAGES.includes(entry.kind))) {
    return;
  }
  const link = make("a", { href: address }, make("strong", {}, text), make("span", { class: "hint" }, detail));
  const close = make("button", { type: "button", class: "quiet", "aria-label": t("Close"), click: () => note.remove() }, "×");
  /** @type {HTMLElement} */
  const note = make("div", { class: "card" }, link, close);
  place.replaceChildren(...[...place.children, note].slice(-SHOWN_MAX));
  setTimeout(() => note.matches(":hover, :focus-within") || note.remove(), SHOWN_MS);
}

/**
 * Returns the handlers for a subscription to the topic `own`.
 * @param {Spacegrid} grid
 * @param {(count: number) => void} onCount receives the unread count
 * @returns {OwnHandlers}
 */
export function startBell(grid, onCount) {
  showCount = onCount;
  const place = make("div", { id: "bell-notes", class: "bell-notes", role: "status" });
  document.body.append(place);
  return {
    // Also runs after a reconnect, because the topic does not replay missed notifications. If the request fails, the count is unchanged.
    onSnapshot: () => void grid.get("/v1/news").then(({ news }) => count(news), () => {}),
    onEvent: (type, data) => {
      if (type === "news_came") {
        const { news } = /** @type {NewsCame} */ (data);
        count([news]);
        listeners.forEach((listener) => listener(news));
        ring(grid, place, news).catch(() => {
          // Only the toast is lost: the notification is still counted and listed.
        });
      }
    },
  };
}
