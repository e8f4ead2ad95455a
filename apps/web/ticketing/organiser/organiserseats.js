/** Helpers for the API's hall format and for seat names that users type. Pure functions: no DOM, no network. */
/**
 * @import { Landmark, SeatChange } from "../../../../client/npm/calls.js"
 * @import { Seat } from "../hall/venue.js"
 * @typedef {"aisles_after" | "held_back" | "taken_out" | "accessible" | "companion" | "poor_view"} Mark
 * @typedef {{name: string, seats: number | string[], standing?: boolean, table?: boolean, prices?: {price: string, seats: string[]}[],
 *   points?: number[][]} & Partial<Record<Mark, string[]>>} PlanRow
 * @typedef {{name: string, price: string, rows?: PlanRow[], standing?: boolean, capacity?: number}} PlanSection
 * @typedef {{sections: PlanSection[], landmarks?: Landmark[]}} Plan
 */

/** @type {Mark[]} */
const MARKS = ["aisles_after", "held_back", "taken_out", "accessible", "companion", "poor_view"];

/** @param {PlanRow} row */
export const namesOf = ({ seats }) => (typeof seats === "number" ? Array.from({ length: seats }, (_, place) => String(place + 1)) : seats);

/** "B" after "A", "AA" after "Z", "10" after "9", "R2" after "R1". @param {string} name ends in a digit or is Latin letters @returns {string} */
export function nameAfter(name) {
  if (/\d$/.test(name)) {
    return name.replace(/\d+$/, (digits) => String(BigInt(digits) + 1n).padStart(digits.length, "0"));
  }
  const [before, last] = [name.slice(0, -1), name.slice(-1)];
  if (!/z/i.test(last)) {
    return before + String.fromCharCode(last.charCodeAt(0) + 1);
  }
  const first = last === "z" ? "a" : "A";
  return (before === "" ? first : nameAfter(before)) + first;
}

/** @param {string} text */
const spelt = (text) => text.replace(/[\u2010-\u2015]/g, "-").replace(/\s*-\s*/g, "-").trim().toUpperCase();

/**
 * Expands a list such as "1-4, 7" against `names`; null if it contains an unknown name. A numeric range matches by value rather
 * than by position, since odd and even seats are often on opposite sides.
 * @param {string} text @param {string[]} names
 */
export function namedIn(text, names) {
  const all = names.map(spelt);
  const meantBy = (/** @type {string} */ part) => {
    const [from, to, more] = all.includes(part) ? [part, part] : part.split("-");
    const [one, other] = [all.indexOf(from), all.indexOf(to)];
    if (one < 0 || other < 0 || more !== undefined) {
      return null;
    }
    const [least, most] = [Math.min(Number(from), Number(to)), Math.max(Number(from), Number(to))];
    return Number.isNaN(least) ? names.slice(Math.min(one, other), Math.max(one, other) + 1) : names.filter((name) => least <= Number(name) && Number(name) <= most);
  };
  const parts = spelt(text).split(/[,;]/).map((part) => part.trim()).filter(Boolean);
  const meant = parts.flatMap((part) => (all.includes(part) ? [part] : part.split(/\s+/))).map(meantBy);
  return meant.includes(null) ? null : [...new Set(meant.flatMap((some) => some ?? []))];
}

/** @param {PlanRow} row @param {PlanRow} more @returns {PlanRow} */
function joined(row, more) {
  const marks = Object.fromEntries(MARKS.map((mark) => [mark, [...(row[mark] ?? []), ...(more[mark] ?? [])]]));
  row.standing || marks.aisles_after.push(...namesOf(row).slice(-1));
  const points = row.points && more.points ? [...row.points, ...more.points] : undefined;
  return { ...row, ...marks, seats: [...namesOf(row), ...namesOf(more)], prices: [...(row.prices ?? []), ...(more.prices ?? [])], points };
}

/** Merges rows with the same name. A layout lists seats added to a row as a second row, but a new hall may not repeat a row name. @param {PlanSection} section */
export function withRowsJoined(section) {
  /** @type {Map<string, PlanRow>} */
  const rows = new Map();
  for (const row of section.rows ?? []) {
    const known = rows.get(row.name);
    rows.set(row.name, known ? joined(known, row) : row);
  }
  return { ...section, rows: [...rows.values()] };
}

/** One change per row that contains any of these seats, or a single change for a whole section. @param {Seat[]} seats @param {Partial<SeatChange>} change @returns {SeatChange[]} */
export function changesFor(seats, change) {
  /** @type {Map<Seat["row"], string[]>} */
  const rows = new Map(seats.map(({ row }) => [row, []]));
  seats.forEach(({ row, name }) => rows.get(row)?.push(name));
  const isWhole = (/** @type {Seat["row"]} */ row) => rows.get(row)?.length === row.seats.length;
  return [...new Set(seats.map(({ section }) => section))].flatMap((section) => {
    const all = { ...change, section: section.name };
    return section.rows.every(isWhole) ? [all] : section.rows.filter((row) => rows.has(row)).map((row) => ({ ...all, row: row.name, seats: isWhole(row) ? [] : rows.get(row) }));
  });
}
