/**
 * The seats of a hall: what each is, costs and how it stands. Where they are drawn is the matter of `hallplan.js`.
 *
 * Pure: no page, no network.
 */
/** @import { Money, SeatState } from "../../../../client/npm/spacegrid.js" */

/**
 * @typedef {string[] | boolean | null} Some seats of a row by their names, or all
 * @typedef {{name: string, seats: number | string[], standing?: boolean, table?: boolean, aisles_after?: string[], held_back?: Some,
 *   taken_out?: Some, accessible?: Some, companion?: Some, poor_view?: Some, prices?: {price: string | Money, seats: Some}[],
 *   floor?: string | null, points?: number[][], outline?: number[][]}} HallRow
 * @typedef {{name: string, price: string | Money, rank?: number | null, standing?: boolean, capacity?: number | null,
 *   rows?: HallRow[]}} HallSection
 * @typedef {{label: string, outline: number[][], floor?: string | null}} Landmark
 * @typedef {{sections: HallSection[], landmarks?: Landmark[], currency: string}} Hall
 *
 * @typedef {{name: string, rank?: number | null, rows: Row[], seats: Seat[], available: number, total: number}} Section
 *   `total` is without those that are taken out
 * @typedef {{name: string, section: Section, kind: "seats" | "standing" | "table", seats: Seat[], floor: string, outline: number[][],
 *   available: number}} Row with all stretches of its name
 * @typedef {{label: string, name: string, row: Row, section: Section, price: Money, use: "on_sale" | "held_back" | "taken_out",
 *   state: SeatState | "kept", accessible: boolean, companion: boolean, poorView: boolean, afterAisle: boolean,
 *   point: number[] | undefined, x: number, y: number}} Seat seats of one price share one `price`
 */

/** So many prices have a colour each... */
const PRICES_MAX = 6;
/** ... and more of them are put into so many groups. */
const PRICE_GROUPS_MAX = 4;
/** No event has more, and a number that is being typed must not stop the page. */
const SEATS_MAX = 200_000;

/** @type {Record<string, SeatState>} */
export const LETTERS = { a: "available", h: "held", s: "sold" };

/** As labels have the name of a row or a seat. @param {string} name */
const spelt = (name) => name.replaceAll("-", "\u2010");

/** @param {Some | undefined} some @returns {(name: string) => boolean} */
function among(some) {
  const names = new Set(Array.isArray(some) ? some.map(spelt) : []);
  return (name) => some === true || names.has(name);
}

/** Prices that are the same, or nearly so, together; the dearest first. @param {Money[]} prices */
function inGroups(prices) {
  const dearest = [...prices].sort((a, b) => Number(b.amount) - Number(a.amount));
  const steps = dearest.slice(1).map((price, place) => ({ price, by: Number(dearest[place].amount) / Math.max(Number(price.amount), 1) }));
  const widest = steps.sort((a, b) => b.by - a.by).slice(0, prices.length <= PRICES_MAX ? PRICES_MAX : PRICE_GROUPS_MAX - 1);
  /** @type {Money[][]} */
  const groups = [];
  for (const price of dearest) {
    if (groups.length === 0 || widest.some((step) => step.price === price)) {
      groups.push([]);
    }
    groups[groups.length - 1].push(price);
  }
  return groups;
}

/** The different prices of those of some seats that are on sale, the lowest first. @param {Seat[]} seats */
export function pricesOf(seats) {
  const prices = new Set(seats.filter((seat) => seat.use === "on_sale").map((seat) => seat.price));
  return [...prices].sort((a, b) => Number(a.amount) - Number(b.amount));
}

/** All seats of an event. */
export class Venue {
  /** @param {Hall} hall */
  constructor({ sections, landmarks = [], currency }) {
    this.currency = currency;
    this.landmarks = landmarks;
    /** By label, in the hall's order. @type {Map<string, Seat>} */
    this.seats = new Map();
    /** @type {Map<string, Money>} */
    this.amounts = new Map();
    /** @type {Map<string, Section>} */
    this.named = new Map();
    sections.forEach((section) => this.addSection(section));
    this.sections = [...this.named.values()];
    /** Of the seats that are on sale, the lowest first. */
    this.prices = pricesOf([...this.seats.values()]);
    /** The prices that share a colour, the dearest first. */
    this.byPrice = inGroups(this.prices);
    this.ranks = new Map(this.byPrice.flatMap((prices, rank) => prices.map((price) => [price, rank])));
  }

  /** @param {string | Money} price */
  money(price) {
    const amount = (typeof price === "string" ? price : price.amount) || "0";
    const known = this.amounts.get(amount) ?? { amount, currency: this.currency };
    this.amounts.set(amount, known);
    return known;
  }

  /** @param {HallSection} said */
  addSection({ name, price, rank, standing, capacity, rows = [] }) {
    const section = this.named.get(name) ?? { name, rank, rows: [], seats: [], available: 0, total: 0 };
    this.named.set(name, section);
    const named = new Map(section.rows.map((row) => [row.name, row]));
    for (const said of capacity ? [{ name: "GA", seats: capacity, standing: true }] : rows) {
      const kind = standing || said.standing ? "standing" : said.table ? "table" : "seats";
      /** @type {Row} */
      const row = named.get(spelt(said.name)) ?? { name: spelt(said.name), section, kind, seats: [], floor: said.floor ?? "", outline: said.outline ?? [], available: 0 };
      if (!named.has(row.name)) {
        named.set(row.name, row);
        section.rows.push(row);
      }
      this.addSeats(row, said, this.money(price));
    }
  }

  /** @param {Row} row @param {HallRow} said @param {Money} usual */
  addSeats(row, said, usual) {
    const { section } = row;
    const counted = () => Array.from({ length: Math.min(Number(said.seats), SEATS_MAX - this.seats.size) }, (_, place) => String(place + 1));
    const names = Array.isArray(said.seats) ? said.seats.map(spelt) : counted();
    const lists = [said.aisles_after, said.held_back, said.taken_out, said.accessible, said.companion, said.poor_view];
    const [endsStretch, isHeldBack, isTakenOut, isAccessible, isCompanion, isPoor] = lists.map(among);
    const others = (said.prices ?? []).map(({ price, seats }) => ({ price: this.money(price), has: among(seats) }));
    names.forEach((name, place) => {
      const use = isTakenOut(name) ? "taken_out" : isHeldBack(name) ? "held_back" : "on_sale";
      /** @type {Seat} */
      const seat = {
        label: `${section.name}-${row.name}-${name}`,
        name,
        row,
        section,
        price: others.find(({ has }) => has(name))?.price ?? usual,
        use,
        state: "kept",
        accessible: isAccessible(name),
        companion: isCompanion(name),
        poorView: isPoor(name),
        afterAisle: place === 0 || endsStretch(names[place - 1]),
        point: said.points?.[place],
        x: 0,
        y: 0,
      };
      this.seats.set(seat.label, seat);
      row.seats.push(seat);
      section.seats.push(seat);
      section.total += use === "taken_out" ? 0 : 1;
      this.set(seat, "available");
    });
  }

  /** False where nothing changed. The grid says `held` of what the house keeps. @param {Seat} seat @param {SeatState} told */
  set(seat, told) {
    const state = seat.use === "on_sale" || told === "sold" ? told : "kept";
    const more = Number(state === "available") - Number(seat.state === "available");
    const isNew = seat.state !== state;
    seat.section.available += more;
    seat.row.available += more;
    seat.state = state;
    return isNew;
  }

  /**
   * All seats of a section anew, one letter each. Of another version of the hall there may be more or fewer: new seats come last, and free.
   * @param {string} name
   * @param {string[]} letters
   */
  setSection(name, letters) {
    this.named.get(name)?.seats.forEach((seat, place) => this.set(seat, LETTERS[letters[place] ?? "a"] ?? "sold"));
  }

  get available() {
    return this.sections.reduce((all, section) => all + section.available, 0);
  }

  get total() {
    return this.sections.reduce((all, section) => all + section.total, 0);
  }

  /** @param {string | null | undefined} label */
  seat(label) {
    return this.seats.get(label ?? "") ?? null;
  }
}
