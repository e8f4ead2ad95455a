/** The rows of the basket's seat lists. */
/** @import { Money } from "../../../../client/npm/spacegrid.js" */
/** @import { Seat } from "../hall/venue.js" */
import { t } from "../../common/language.js";
import { make } from "../../common/elements.js";
import { show as money } from "../../common/money.js";
import { signWords } from "../hall/seatwords.js";

/**
 * A row with the seats' name, features and price, and a button to remove them.
 * @param {{name: string, seats: Seat[], price?: Money | null, leave: () => void, more?: HTMLElement[]}} line
 */
export function seatLine({ name, seats, price, leave, more = [] }) {
  const signs = signWords(seats).join(" · ");
  const button = make("button", { type: "button", class: "quiet", "aria-label": t("Remove {seat}", { seat: name }), "data-key": seats[0]?.label ?? name, click: leave }, "✕");
  return make("li", {}, make("span", { dir: "auto" }, name, signs ? make("small", {}, signs) : null), make("span", { class: "hint" }, price ? money(price) : ""), button, ...more);
}

/** Replaces a list's rows, and moves the focus to the element with the same `data-key`. @param {HTMLElement} list @param {HTMLElement[]} lines */
export function fillSeats(list, lines) {
  const key = list.querySelector(":focus")?.getAttribute("data-key");
  list.replaceChildren(...lines);
  const same = [...list.querySelectorAll("button, select")].find((one) => one.getAttribute("data-key") === key);
  /** @type {HTMLElement | undefined} */ (key ? same : undefined)?.focus({ preventScroll: true });
}
