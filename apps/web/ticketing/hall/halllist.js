/** An accessible alternative to the seat map: choose a section and a row, and get a list of its seats with the same details. */
/** @import { HallView } from "./hallview.js" */
/** @import { Row, Seat } from "./venue.js" */
import { t } from "../../common/language.js";
import { make, show } from "../../common/elements.js";
import { priceWords, rowWords, signWords } from "./seatwords.js";
import { pricesOf } from "./venue.js";

/** Page size for long rows. */
const SEATS_AT_A_TIME = 200;

/** Replaces a select's options, keeping the selected value. @param {HTMLSelectElement} select @param {[value: string, words: string][]} options */
function offer(select, options) {
  const { value } = select;
  select.replaceChildren(...options.map(([own, words]) => make("option", { value: own, selected: own === value }, words)));
}

export class HallList {
  /** @param {HTMLElement} element @param {HallView} view */
  constructor(element, view) {
    this.view = view;
    this.section = make("select", { change: () => this.showRows() });
    this.row = make("select", { change: () => this.showSeats() });
    this.wheelchairs = make("input", { type: "checkbox", change: () => this.build() });
    this.filter = make("label", { class: "choice" }, this.wheelchairs, t("Only wheelchair spaces and companion seats"));
    this.seats = make("ul", { class: "hall-seats" });
    /** @type {[Seat, HTMLButtonElement][]} */
    this.lines = [];
    // Availability is recounted on focus, so that the options do not change while the user is choosing.
    this.section.addEventListener("focus", () => this.showSections());
    const fields = make("div", { class: "filters" }, make("label", {}, t("Section"), this.section), make("label", {}, t("Row or table"), this.row));
    element.className = "";
    element.replaceChildren(this.filter, fields, this.seats);
    this.build();
  }

  /** @param {Seat[]} seats */
  wanted(seats) {
    return seats.filter((seat) => this.view.isDrawn(seat) && (!this.wheelchairs.checked || seat.accessible || seat.companion));
  }

  /** @param {string} name @param {Seat[]} seats */
  words(name, seats) {
    const free = t("{count} seats available", { count: seats.filter((seat) => seat.state === "available").length });
    return [name, priceWords(pricesOf(seats).map(this.view.map.priceNow)), free, ...signWords(seats)].filter(Boolean).join(" · ");
  }

  /** Call after the hall or its prices have changed. */
  build() {
    const hasAny = [...this.view.venue.seats.values()].some((seat) => seat.accessible && this.view.isDrawn(seat));
    show(this.filter, hasAny);
    this.wheelchairs.checked &&= hasAny;
    const focused = this.lines.find(([, button]) => button === document.activeElement)?.[0].label;
    this.showSections();
    this.showRows();
    this.lines.find(([seat]) => seat.label === focused)?.[1].focus();
  }

  /** @param {HTMLSelectElement} select @param {{name: string, seats: Seat[]}[]} all @param {(place: number) => string} nameOf */
  offerThose(select, all, nameOf) {
    const options = all.map(({ name, seats }, place) => ({ name, place, seats: this.wanted(seats) })).filter(({ seats }) => seats.length > 0);
    offer(select, options.map(({ name, place, seats }) => [name, this.words(nameOf(place), seats)]));
  }

  showSections() {
    const { sections } = this.view.venue;
    this.offerThose(this.section, sections, (place) => sections[place].name);
  }

  /** @returns {Row[]} */
  get rows() {
    return this.view.venue.named.get(this.section.value)?.rows ?? [];
  }

  showRows() {
    const { rows } = this;
    this.offerThose(this.row, rows, (place) => (rows[place].kind === "standing" ? rowWords(rows[place]) : rows[place].name));
    this.showSeats();
  }

  showSeats(count = SEATS_AT_A_TIME) {
    const { view } = this;
    const row = this.rows.find(({ name }) => name === this.row.value);
    const all = this.wanted(row?.seats ?? []);
    if (row?.kind === "standing") {
      this.lines = [];
      this.seats.replaceChildren(make("li", {}, make("button", { type: "button", click: () => view.areas.goTo(row) }, t("Choose the number of standing tickets"))));
      return;
    }
    const isOne = row?.kind === "table" && !view.options.isForHouse;
    this.lines = all.slice(0, isOne ? 1 : count).map((seat) => [seat, make("button", { type: "button", click: () => view.pick(seat) }, make("strong"), make("span", { class: "hint" }))]);
    const showMore = () => {
      this.showSeats(count + SEATS_AT_A_TIME);
      this.lines[count][1].focus();
    };
    const more = !isOne && all.length > count ? [make("button", { type: "button", click: showMore }, t("More seats"))] : [];
    this.seats.replaceChildren(...[...this.lines.map(([, button]) => button), ...more].map((button) => make("li", { dir: "auto" }, button)));
    this.update();
  }

  /** Call after seats have changed. Updates the lines in place, which keeps the focus. */
  update() {
    const { view } = this;
    for (const [seat, button] of this.lines) {
      const { name, facts } = view.describe(seat);
      const [first] = seat.row.kind === "table" && !view.options.isForHouse ? view.withSeat(seat) : [seat];
      [name, ` ${facts}`].forEach((words, place) => button.children[place].textContent !== words && (button.children[place].textContent = words));
      button.ariaPressed = String(view.isPicked(first));
      button.ariaDisabled = String(!view.isPicked(first) && !view.options.canPick(first));
    }
  }
}
