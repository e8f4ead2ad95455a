/** Standing areas are edited as two numbers: the capacity, and how many of those places are held back. */
/**
 * @import { SeatChange } from "../../../../client/npm/calls.js"
 * @import { Seat } from "../hall/venue.js"
 * @typedef {{section: string, row: string, places: Seat[], capacity: number, heldBack: number}} Area
 */

/** Merges rows by name, because places added later form another row with the same name. @param {{name: string, seats: Seat[]}[]} sections @returns {Area[]} */
export function areasOf(sections) {
  return sections.flatMap(({ name: section, seats }) => {
    const standing = seats.filter((seat) => seat.row.kind === "standing");
    return [...new Set(standing.map((seat) => seat.row.name))].map((row) => {
      const places = standing.filter((seat) => seat.row.name === row);
      return { section, row, places, capacity: places.filter(({ use }) => use !== "taken_out").length, heldBack: places.filter(({ use }) => use === "held_back").length };
    });
  });
}

/** Restores removed places before creating new ones. @param {Area} area @param {number} capacity @param {number} heldBack */
export function editOfArea({ section, row, places, capacity: before, heldBack: heldBefore }, capacity, heldBack) {
  /** @type {[count: number, from: Seat["use"], to: Seat["use"]][]} */
  const steps = [
    [Math.min(capacity, places.length) - before, "taken_out", "on_sale"],
    [heldBefore - heldBack, "held_back", "on_sale"],
    [heldBack - heldBefore, "on_sale", "held_back"],
    [before - capacity, "on_sale", "taken_out"],
  ];
  /** @type {SeatChange[]} */
  const changes = steps.filter(([count]) => count > 0).map(([count, only, use]) => ({ section, row, count, only, seat_use: use }));
  const last = places.reduce((most, { name }) => Math.max(most, Number(name) || 0), places.length);
  const seats = Array.from({ length: Math.max(0, capacity - places.length) }, (_, more) => String(last + more + 1));
  return { changes, add: seats.length > 0 ? [{ name: section, price: places[0].price.amount, rows: [{ name: row, standing: true, seats }] }] : [] };
}
