/** Request lists that can be redrawn while the user interacts with them, and navigation without a page load. */
import { t } from "../common/language.js";
import { make } from "../common/page.js";

/**
 * A request in a list.
 * @typedef {object} Talk
 * @property {string} href
 * @property {boolean} [isOpen]
 * @property {string} subject
 * @property {string} time
 * @property {boolean} [isLate]
 * @property {string} about the line below the subject
 * @property {number} [unread]
 * @property {[kind: string, text: string]} badge
 */

/** Whether a pointer is down. Redraws wait until it is released, because a replaced row would miss the click. */
let isPressed = false;
/** @type {Map<HTMLElement, Talk[]>} */
const waiting = new Map();

addEventListener("pointerdown", () => (isPressed = true), { capture: true });
for (const name of ["pointerup", "pointercancel"]) {
  addEventListener(name, () =>
    setTimeout(() => {
      isPressed = false;
      waiting.forEach((talks, list) => drawTalks(list, talks));
      waiting.clear();
    }),
  );
}

/** @param {Talk} talk */
export function talkItem({ href, isOpen = false, subject, time, isLate = false, about, unread = 0, badge: [kind, text] }) {
  return make(
    "li",
    {},
    make(
      "a",
      { href, class: unread > 0 ? "unread" : "", "aria-current": isOpen && "true" },
      make("strong", { dir: "auto" }, subject),
      make("time", { class: isLate ? "late" : "" }, time),
      make("span", { class: "preview", dir: "auto" }, about),
      unread > 0 ? make("span", { class: "badge count-badge", "aria-label": t("{count} unread messages", { count: unread }) }, String(unread)) : make("span", { class: `badge ${kind}` }, text),
    ),
  );
}

/** Renders requests into a list, and restores the focus to the same link. @param {HTMLElement} list @param {Talk[]} talks */
export function drawTalks(list, talks) {
  if (isPressed) {
    waiting.set(list, talks);
    return;
  }
  const focused = list.contains(document.activeElement) && document.activeElement?.getAttribute("href");
  list.replaceChildren(...talks.map(talkItem));
  focused && /** @type {HTMLElement | null} */ (list.querySelector(`a[href="${focused}"]`))?.focus();
}

/** Handles links to the current path with `go` instead of a page load. @param {HTMLElement} main @param {(address: string) => void} go */
export function stayHere(main, go) {
  main.addEventListener("click", (event) => {
    const link = event.target instanceof Element ? event.target.closest("a") : null;
    const isElsewhere = event.ctrlKey || event.metaKey || event.shiftKey || event.defaultPrevented;
    if (link && link.origin === location.origin && link.pathname === location.pathname && link.target === "" && !isElsewhere) {
      event.preventDefault();
      go(link.href);
    }
  });
}
