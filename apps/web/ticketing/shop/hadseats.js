/** Tracks the visitor's current and recent seats, so that they get a message when the organiser removes one. */
/** @import { HallView } from "../hall/hallview.js" */
/** @import { Mark } from "../hall/seatmarks.js" */
import { t } from "../../common/language.js";
import { seatsWords } from "../hall/seatwords.js";

/** How long a lost seat is remembered. The server may end a hold before the page has loaded the layout without its seats. */
const REMEMBERED_MS = 120_000;

export class HadSeats {
  /** @param {HallView} hall */
  constructor(hall) {
    this.hall = hall;
    /** By label. @type {Map<string, {mark: Mark, until: number}>} */
    this.all = new Map();
  }

  /** @param {Map<string, Mark>} marks the visitor's current seats */
  note(marks) {
    const now = performance.now();
    this.all.forEach((one, label) => (one.until < now ? this.all.delete(label) : (one.until = Math.min(one.until, now + REMEMBERED_MS))));
    for (const [label, mark] of marks) {
      if (mark !== "picked" && this.hall.venue.seat(label)?.use !== "taken_out") {
        this.all.set(label, { mark, until: Infinity });
      }
    }
  }

  /** Messages about the visitor's seats that were removed from the hall. Each seat is reported once. */
  takenOut() {
    const lost = [...this.all].flatMap(([label, { mark, until }]) => {
      const seat = this.hall.venue.seat(label);
      return seat?.use === "taken_out" && this.all.delete(label) && until > performance.now() ? [{ seat, mark }] : [];
    });
    const [held, bought] = ["mine", "ticket"].map((kind) => seatsWords(lost.filter(({ mark }) => mark === kind).map(({ seat }) => seat)));
    return [
      held && t("The organiser has removed seats that you had reserved: {seats}. Your reservation is cancelled, and any payment will be refunded. Please choose other seats.", { seats: held }),
      bought && t("The organiser has removed seats that you have tickets for: {seats}. You will get other seats or a refund. See your tickets for details.", { seats: bought }),
    ].filter(Boolean);
  }
}
