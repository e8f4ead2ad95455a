/** What never changes about an event: its terms, its seats' labels and prices. The store knows seats by number only. */

/**
 * @typedef {object} Terms An event as it is created.
 * @property {string} name
 * @property {string} artist
 * @property {string} venue
 * @property {string} currency
 * @property {number} max_seats_per_buyer
 * @property {number} hold_seconds
 * @property {{name: string, price: string, rows: {name: string, seats: number | string[]}[]}[]} sections
 */

/** @typedef {{number: number, prefix: string, seats: string[], firstIndex: number, cents: number}} Row */

/** A seat's number is its row's times this, and its place in the row, both from 1; as in rules.lua. */
const ROW_PLACES = 1000;

/** @type {Map<string, Hall>} */
export const halls = new Map();

export class Hall {
  id = crypto.randomUUID();
  /** Shorter than the id, in every key of the store. */
  key = String(halls.size + 1);
  /** @type {Row[]} */
  rows = [];
  /** @type {Map<string, Row[]>} */
  sections = new Map();
  /** @type {Map<string, Row>} */
  #byPrefix = new Map();

  /** @param {Terms} terms */
  constructor(terms) {
    this.terms = terms;
    let firstIndex = 0;
    for (const section of terms.sections) {
      const cents = Math.round(Number(section.price) * 100);
      const first = this.rows.length;
      for (const { name, seats: given } of section.rows) {
        const seats = typeof given === "number" ? Array.from({ length: given }, (_, place) => String(place + 1)) : given;
        const row = { number: this.rows.length + 1, prefix: `${section.name}-${name}-`, seats, firstIndex, cents };
        this.rows.push(row);
        this.#byPrefix.set(row.prefix, row);
        firstIndex += seats.length;
      }
      this.sections.set(section.name, this.rows.slice(first));
    }
    halls.set(this.id, this);
  }

  /**
   * The number of a seat, 0 if there is none of that label.
   * @param {string} label
   */
  seat(label) {
    const cut = label.lastIndexOf("-") + 1;
    const row = this.#byPrefix.get(label.slice(0, cut));
    const place = row ? row.seats.indexOf(label.slice(cut)) + 1 : 0;
    return row && place ? row.number * ROW_PLACES + place : 0;
  }

  /** @param {string} numbers as the store tells them: with commas between */
  described(numbers) {
    return numbers.split(",").map((word) => {
      const row = this.rows[Math.floor(Number(word) / ROW_PLACES) - 1];
      const place = (Number(word) % ROW_PLACES) - 1;
      return { label: row.prefix + row.seats[place], index: row.firstIndex + place, cents: row.cents };
    });
  }

  /** @param {number} cents */
  money(cents) {
    return { amount: (cents / 100).toFixed(2), currency: this.terms.currency };
  }
}
