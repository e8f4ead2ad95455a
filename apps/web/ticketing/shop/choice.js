/** The seats that the visitor has selected but does not hold yet. They are stored until the tab is closed. */
/** @import { HallView } from "../hall/hallview.js" */
/** @import { Seat } from "../hall/venue.js" */
import { sum } from "../../common/money.js";
import { anyOf, sortOf } from "./standing.js";
import { store, stored, tab } from "../../common/storage.js";

const PICKED_AS = "spacegrid.picked.";

export class Choice {
  /** @param {string} eventId @param {HallView} hall */
  constructor(eventId, hall) {
    this.keptAs = PICKED_AS + eventId;
    this.hall = hall;
    /** @type {Set<string>} */
    this.labels = new Set();
    /** Whether the stored selection has been restored. Until then, nothing is stored. */
    this.isRestored = false;
  }

  /** The seats with these labels, skipping unknown labels. @param {string[]} labels */
  seatsOf(labels) {
    return labels.flatMap((label) => this.hall.venue.seat(label) ?? []);
  }

  get seats() {
    return this.seatsOf([...this.labels]);
  }

  /** The total at the prices that the page currently shows. @param {Seat[]} seats */
  totalOf(seats) {
    return sum(seats.map((seat) => this.hall.map.priceNow(seat.price)));
  }

  get total() {
    return this.totalOf(this.seats);
  }

  /** Restores, once, the selection from before the visitor left the page. */
  restore() {
    const before = this.seatsOf(this.isRestored ? [] : (stored(tab, this.keptAs) ?? []));
    before.filter((seat) => seat.state === "available").forEach((seat) => this.labels.add(seat.label));
    this.isRestored = true;
  }

  keep() {
    this.isRestored && store(tab, this.keptAs, this.labels.size > 0 ? [...this.labels] : null);
  }

  /** Swaps a taken standing place for an equivalent one, and returns its label. Seats are never swapped. @param {string} label */
  swap(label) {
    const gone = this.hall.venue.seat(label);
    if (gone?.row.kind !== "standing") {
      return undefined;
    }
    const sort = sortOf({ ...gone, use: "on_sale" });
    const [other] = anyOf(gone.row.seats.filter((seat) => seat.state === "available" && !this.labels.has(seat.label) && sortOf(seat) === sort), 1);
    if (other) {
      this.labels.delete(label);
      this.labels.add(other.label);
    }
    return other?.label;
  }

  /** Deselects the seats and returns their labels. @param {string[]} labels */
  drop(labels) {
    labels.forEach((label) => this.labels.delete(label));
    return labels;
  }

  /** Deselects seats that are no longer available and cannot be swapped, and returns their labels. */
  dropTaken() {
    return this.drop(this.seats.filter((seat) => seat.state !== "available" && !this.swap(seat.label)).map((seat) => seat.label));
  }

  /** Like `dropTaken`, but only for seats that the organiser has taken off sale. */
  dropKept() {
    return this.drop(this.seats.filter((seat) => seat.state === "kept" && !this.swap(seat.label)).map((seat) => seat.label));
  }
}
