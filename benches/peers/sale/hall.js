/** An event's immutable data: its terms, seat labels and prices. The store knows seats by number only. */

/**
 * @typedef {object} Terms The request body that creates an event.
 * @property {string} name
 * @property {string} artist
 * @property {string} venue
 * @property {string} currency
 * @property {number} max_seats_per_buyer
 * @property {number} hold_seconds
 * @property {{name: string, price: string, rows: {name: string, seats: number | string[]}[]}[]} sections
 */

/** @typedef {{number: number, prefix: string, seats: string[], firstIndex: number, cents: number}} Row */

/** Seat number = row number * ROW_PLACES + position in the row, both counted from 1. Must match rules.lua. */
export const ROW_PLACES = 1000;

/** @type {Map<string, Hall>} */
export const halls = new Map();

export class Hall {
  /** @type {Row[]} */
  rows = [];
  /** @type {Map<string, Row[]>} */
  sections = new Map();
  /** @type {Map<string, Row>} */
  #byPrefix = new Map();

  /**
   * @param {Terms} terms
   * @param {string} id
   * @param {string} key identifies the event in the store's keys, because it is shorter than the ID
   */
  constructor(terms, id = crypto.randomUUID(), key = String(halls.size + 1)) {
    this.id = id;
    this.key = key;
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
  }

  /**
   * Returns the seat's number, or 0 for an unknown label.
   * @param {string} label
   */
  seat(label) {
    const cut = label.lastIndexOf("-") + 1;
    const row = this.#byPrefix.get(label.slice(0, cut));
    const place = row ? row.seats.indexOf(label.slice(cut)) + 1 : 0;
    return row && place ? row.number * ROW_PLACES + place : 0;
  }

  /** @param {string} numbers comma-separated, as the store returns them */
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
