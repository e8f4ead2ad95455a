/** A seat picker for organisers and staff: the buyers' view of the hall, with selection by seat, row or section. */
/** @import { Hall, Seat } from "./venue.js" */
/**
 * @typedef {object} Options
 * @property {(labels: string[]) => void} [onChange] receives the selection in hall order; if omitted, selecting is disabled
 * @property {(seat: Seat) => boolean} [canSelect] by default every drawn seat, including held-back and sold ones
 * @property {boolean} [showsTakenOut] draws removed seats, so that they can be restored
 * @property {boolean} [wholeTables] a tap selects all selectable seats at a table
 * @property {boolean} [seatsOnly] hides the row and section selection modes
 * @property {number} [most] the selection limit; with 1, a tap replaces the selection
 */
import { t } from "../../common/language.js";
import { announce, make } from "../../common/elements.js";
import { HallView } from "./hallview.js";
import { seatsWords } from "./seatwords.js";

export class HallPicker {
  /** @param {HTMLElement} element @param {Options} options */
  constructor(element, options = {}) {
    this.options = options;
    /** @type {Set<string>} */
    this.labels = new Set();
    /** The seats that a tap selects. @type {(seat: Seat) => Seat[]} */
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

  /** Draws a hall or a new version of it. Keeps the seat states, the viewport and the selected seats that still exist. @param {Hall} hall */
  show(hall) {
    this.view.show(hall);
    const before = this.labels.size;
    this.select(this.seats([...this.labels]).filter((seat) => this.view.isDrawn(seat)).map((seat) => seat.label));
    if (this.labels.size < before) {
      this.options.onChange?.(this.selected);
    }
  }

  /** Sets the selection without calling `onChange`. @param {string[]} labels */
  select(labels) {
    this.labels = new Set(labels);
    this.view.setMarks(new Map(labels.map((label) => [label, "picked"])));
  }

  /** Selects the seats, or deselects them if all are already selected. @param {Seat[]} seats */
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

  /** The seats with these labels, skipping unknown labels. @param {string[]} labels */
  seats(labels) {
    return labels.flatMap((label) => this.seat(label) ?? []);
  }

  /** Zooms in on a seat. @param {string} label */
  goTo(label) {
    this.view.map.goTo(this.seats([label]));
  }

  /** "Stalls, row A, seats 1–4; Pit, 3 standing places" @param {string[]} labels */
  words(labels) {
    return seatsWords(this.seats(labels));
  }
}
