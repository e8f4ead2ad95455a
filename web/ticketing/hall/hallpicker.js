/** A hall for those who run an event: drawn as buyers see it, with a selection of seats, rows or sections. */
/** @import { SeatState } from "./spacegrid.js" */
/** @import { Hall, Seat } from "./venue.js" */
/**
 * @typedef {object} Options
 * @property {(labels: string[]) => void} [onChange] the selection, in the hall's order; without it nothing can be selected
 * @property {(seat: Seat) => boolean} [canSelect] by default all that are drawn, held-back and sold ones too
 * @property {boolean} [showsTakenOut] so that they can be put back
 * @property {boolean} [wholeTables] a tap takes all that can be selected of a table
 * @property {boolean} [seatsOnly] no switch for rows and sections
 * @property {number} [most] with 1 a tap replaces the selection
 */
import { t } from "./language.js";
import { announce, make } from "./elements.js";
import { HallView } from "./hallview.js";
import { seatsWords } from "./seatwords.js";

export class HallPicker {
  /** @param {HTMLElement} element @param {Options} options */
  constructor(element, options = {}) {
    this.options = options;
    /** @type {Set<string>} */
    this.labels = new Set();
    /** What a tap takes. @type {(seat: Seat) => Seat[]} */
    const one = (seat) => (options.wholeTables && seat.row.kind === "table" ? this.view.tableOf(seat) : [seat]);
    let reach = one;
    /** @type {HallView} */
    this.view = new HallView(element, {
      onPick: options.onChange && ((seats) => this.toggle(seats)),
      canPick: (seat) => this.canSelect(seat),
      withSeat: (seat) => reach(seat),
      isForHouse: true,
      showsTakenOut: options.showsTakenOut,
      marks: options.onChange ? ["picked"] : [],
    });
    /** @type {[string, typeof one][]} */
    const reaches = [[t("Single seats"), one], [t("Whole rows"), (seat) => seat.row.seats], [t("Whole sections"), (seat) => seat.section.seats]];
    const buttons = reaches.map(([words, own], place) => {
      const click = () => {
        reach = own;
        this.view.map.picksFromAfar = place === 2;
        buttons.forEach((button, other) => (button.ariaPressed = String(other === place)));
      };
      return make("button", { type: "button", "aria-pressed": String(place === 0), click }, words);
    });
    if (options.onChange && !options.seatsOnly) {
      this.view.tools.prepend(make("div", { class: "floors", role: "group", "aria-label": t("Selection mode") }, ...buttons));
    }
  }

  get venue() {
    return this.view.venue;
  }

  /** Labels, in the hall's order. */
  get selected() {
    return [...this.venue.seats.keys()].filter((label) => this.labels.has(label));
  }

  /** @param {Seat} seat */
  canSelect(seat) {
    return this.view.isDrawn(seat) && (this.options.canSelect?.(seat) ?? true);
  }

  /** Draws a hall, or its next version: states, the view and what is still there of the selection stay. @param {Hall} hall */
  show(hall) {
    this.view.show(hall);
    const before = this.labels.size;
    this.select(this.seats([...this.labels]).filter((seat) => this.view.isDrawn(seat)).map((seat) => seat.label));
    if (this.labels.size < before) {
      this.options.onChange?.(this.selected);
    }
  }

  /** @param {{name: string, states: string}[]} sections of a snapshot */
  setStates(sections) {
    this.view.setStates(sections);
  }

  /** @param {[label: string, state: SeatState][]} seats */
  changeSeats(seats) {
    this.view.changeSeats(seats);
  }

  /** Sets the selection, and tells nobody. @param {string[]} labels */
  select(labels) {
    this.labels = new Set(labels);
    this.view.setMarks(new Map(labels.map((label) => [label, "picked"])));
  }

  /** Selects some seats, or where all of them are selected, none of them. @param {Seat[]} seats */
  toggle(seats) {
    const { most = Infinity, onChange } = this.options;
    const added = seats.filter((seat) => !this.labels.has(seat.label) && this.canSelect(seat));
    const labels = new Set(most === 1 && added.length > 0 ? [] : this.labels);
    if (labels.size + added.length > most) {
      announce(t("You can select up to {count} seats.", { count: most }));
      return;
    }
    added.length > 0 ? added.forEach((seat) => labels.add(seat.label)) : seats.forEach((seat) => labels.delete(seat.label));
    this.select([...labels]);
    announce(t("{count} seats selected", { count: labels.size }));
    onChange?.(this.selected);
  }

  /** @param {string} label */
  seat(label) {
    return this.venue.seat(label);
  }

  /** Those that the hall has. @param {string[]} labels */
  seats(labels) {
    return labels.flatMap((label) => this.seat(label) ?? []);
  }

  /** Shows a seat from near. @param {string} label */
  goTo(label) {
    this.view.map.goTo(this.seats([label]));
  }

  /** "Stalls, row A, seats 1–4; Pit, 3 standing places" @param {string[]} labels */
  words(labels) {
    return seatsWords(this.seats(labels));
  }
}
