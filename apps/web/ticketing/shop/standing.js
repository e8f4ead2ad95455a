/** Quantity steppers for standing areas, which have no seats to tap. */
/** @import { HallView } from "../hall/hallview.js" */
/** @import { Row, Seat } from "../hall/venue.js" */
import { t } from "../../common/language.js";
import { make, show } from "../../common/elements.js";
import { show as money } from "../../common/money.js";
import { grouped, KIND_WORDS, rowWords, signWords } from "../hall/seatwords.js";

/** Picks `count` seats from a random offset. If all buyers took the first ones, their requests would collide. @param {Seat[]} seats @param {number} count */
export function anyOf(seats, count) {
  const from = Math.floor(Math.random() * seats.length);
  return [...seats.slice(from), ...seats.slice(0, from)].slice(0, count);
}

/** Standing places of one area are interchangeable if they have the same key. @param {Seat} seat */
export const sortOf = (seat) => `${seat.price.amount} ${seat.use} ${seat.accessible} ${seat.companion} ${seat.poorView}`;

export class StandingAreas {
  /** @param {HallView} view */
  constructor(view) {
    this.view = view;
    this.element = make("ul", { class: "areas", "aria-label": t("Standing tickets"), hidden: true });
    /** @type {{row: Row, more: HTMLButtonElement, update: () => void}[]} */
    this.lines = [];
  }

  /** Call after the hall has changed. */
  build() {
    const { venue, options } = this.view;
    const rows = venue.sections.flatMap((section) => section.rows.filter((row) => row.kind === "standing"));
    const isOffered = (/** @type {Seat} */ seat) => (options.isForHouse ? this.view.isDrawn(seat) : seat.use === "on_sale");
    this.element.replaceChildren();
    this.lines = rows.flatMap((row) => grouped(row.seats.filter(isOffered), sortOf)).map((seats) => this.line(seats));
    show(this.element, this.lines.length > 0);
  }

  /** @param {Seat[]} seats interchangeable places */
  line(seats) {
    const { view } = this;
    const [{ row, price, use }] = seats;
    const name = [rowWords(row), ...signWords([seats[0]]), ...(use === "on_sale" ? [] : [KIND_WORDS[use === "held_back" ? "kept" : use]])].join(" · ");
    const sort = sortOf(seats[0]);
    const picked = () => view.map.marked.filter((seat) => seat.row === row && view.isPicked(seat) && sortOf(seat) === sort);
    const isOpen = (/** @type {Seat} */ seat) => view.options.canPick(seat) && !view.isPicked(seat);
    const want = (/** @type {number} */ count) => {
      const [own, others] = [picked(), seats.filter(isOpen)];
      // Prefer available places.
      const free = anyOf(others.filter((seat) => seat.state === "available"), count);
      const more = [...free, ...others.filter((seat) => seat.state !== "available")].slice(0, Math.max(0, count - own.length));
      const changed = count < own.length ? own.slice(Math.max(0, count)) : more;
      changed.length > 0 && view.options.onPick?.(changed);
      update();
    };
    const about = make("span", { class: "hint" });
    /** @type {HTMLInputElement} */
    const number = make("input", { type: "number", min: 0, inputmode: "numeric", change: () => want(Math.floor(Number(number.value))) });
    const fewer = make("button", { type: "button", "aria-label": t("Remove one ticket: {place}", { place: name }), click: () => want(picked().length - 1) }, "−");
    const more = make("button", { type: "button", "aria-label": t("Add one ticket: {place}", { place: name }), click: () => want(picked().length + 1) }, "+");
    const field = make("label", {}, make("span", { class: "unseen" }, t("Standing tickets: {place}", { place: name })), number);
    const stepper = view.options.onPick ? make("span", { class: "stepper" }, fewer, field, more) : null;
    this.element.append(make("li", {}, make("span", { dir: "auto" }, make("strong", {}, name), about), stepper));
    let shown = -1;
    const update = (isForced = true) => {
      const count = seats.reduce((all, seat) => all + Number(seat.state === "available"), 0);
      about.textContent = `${money(view.map.priceNow(price))} · ${use === "on_sale" ? t("{count} standing tickets available", { count }) : t("{count} standing tickets", { count: seats.length })}`;
      const own = picked().length;
      // An update caused by other buyers must not overwrite a number that is being typed.
      if (isForced || own !== shown) {
        number.value = String((shown = own));
      }
      fewer.ariaDisabled = String(own === 0);
      more.ariaDisabled = String(!seats.some(isOpen));
    };
    return { row, more, update: () => update(false) };
  }

  update() {
    this.lines.forEach((line) => line.update());
  }

  /** Moves the focus to a standing area's stepper. @param {Row} row */
  goTo(row) {
    const more = this.lines.find((line) => line.row === row)?.more;
    // Deferred, because a tap focuses its own target after this handler has run.
    setTimeout(() => more?.focus());
  }
}
