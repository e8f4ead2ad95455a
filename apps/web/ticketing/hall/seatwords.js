/** Display names and descriptions of seats, tables and standing places. */
/** @import { Money } from "../../../../client/npm/spacegrid.js" */
/** @import { Kind, Sign } from "./seatmarks.js" */
/** @import { Row, Seat } from "./venue.js" */
import { t } from "../../common/language.js";
import { show as money } from "../../common/money.js";

/** @type {Record<Kind, string>} */
export const KIND_WORDS = {
  available: t("available"),
  held: t("reserved"),
  sold: t("sold"),
  kept: t("not for sale"),
  taken_out: t("removed"),
  picked: t("selected"),
  mine: t("in your basket"),
  ticket: t("your ticket"),
};

/** @type {[Exclude<Sign, "">, string][]} */
export const SIGN_WORDS = [["accessible", t("wheelchair space")], ["companion", t("companion seat")], ["poorView", t("restricted view")]];

/** "wheelchair place", "restricted view" @param {Seat[]} seats a feature is listed if any of them has it */
export const signWords = (seats) => SIGN_WORDS.filter(([sign]) => seats.some((seat) => seat[sign])).map(([, words]) => words);

/** "Pit", "Gala, table 4", "Stalls, row A" @param {Row} row */
export function rowWords({ name, kind, section: { name: section } }) {
  if (kind === "seats") {
    return t("{section}, row {row}", { section, row: name });
  }
  if (kind === "standing" && (name === "GA" || name === section)) {
    return section;
  }
  // Seating plans often include a word such as "Table" in the name already.
  return kind === "standing" || /\p{L}{4}/u.test(name) ? `${section}, ${name}` : t("{section}, table {table}", { section, table: name });
}

/** The name of one seat. A standing place's number is omitted, because it means nothing to users. @param {Seat} seat */
export function seatWords({ row, name, section }) {
  if (row.kind === "seats") {
    return t("{section}, row {row}, seat {seat}", { section: section.name, row: row.name, seat: name });
  }
  return row.kind === "table" ? t("{place}, seat {seat}", { place: rowWords(row), seat: name }) : t("{place}, standing", { place: rowWords(row) });
}

/** Groups seats by key. @template Key @param {Seat[]} seats @param {(seat: Seat) => Key} keyOf */
export function grouped(seats, keyOf) {
  /** @type {Map<Key, Seat[]>} */
  const groups = new Map();
  for (const seat of seats) {
    const key = keyOf(seat);
    groups.get(key)?.push(seat) ?? groups.set(key, [seat]);
  }
  return [...groups.values()];
}

/** "1–4, 7" @param {Seat[]} seats of one row */
function spans(seats) {
  const all = seats[0].row.seats;
  const chosen = new Set(seats);
  const names = all.map((seat, place) => {
    const [before, after] = [chosen.has(all[place - 1]), chosen.has(all[place + 1])];
    if (!chosen.has(seat) || (before && after)) {
      return "";
    }
    return before ? `${chosen.has(all[place - 2]) ? "–" : ", "}${seat.name}` : `, ${seat.name}`;
  });
  return names.join("").slice(2);
}

/** "Stalls, row A, seats 1–4; Pit, 3 standing places" @param {Seat[]} seats */
export function seatsWords(seats) {
  const words = grouped(seats, (seat) => seat.row).map((some) => {
    const [{ row }, count] = [some[0], some.length];
    const place = rowWords(row);
    if (count === 1) {
      return seatWords(some[0]);
    }
    if (row.kind === "seats") {
      return t("{place}, seats {seats}", { place, seats: spans(some) });
    }
    return `${place}, ${row.kind === "table" ? t("{count} seats", { count }) : t("{count} standing tickets", { count })}`;
  });
  return words.join("; ");
}

/** "€20.00 to €35.00", or an empty string for no prices. @param {Money[]} prices in ascending order */
export function priceWords(prices) {
  const [least, most] = prices.length > 0 ? [prices[0], prices[prices.length - 1]].map(money) : ["", ""];
  return least === most ? least : t("{least} to {most}", { least, most });
}
