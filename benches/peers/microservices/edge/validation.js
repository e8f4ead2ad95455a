/** Checks clients' input. A value that PostgreSQL rejects would fail the other requests of its batch too. */
import { ROW_PLACES } from "../../sale/hall.js";

const UUID = /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/;
const PRICE = /^\d{1,7}(\.\d\d?)?$/;
const KEY_BYTES_MAX = 256;
const REFERENCE_BYTES_MAX = 128;
const NAME_BYTES_MAX = 300;
const EVENT_SEATS_MAX = 200_000;
const SQL_INT_MAX = 2 ** 31 - 1;

/** @type {(value: unknown) => boolean} */
export const isUuid = (value) => typeof value === "string" && UUID.test(value);

/** @type {(value: unknown, bytesMax?: number) => boolean} */
const isText = (value, bytesMax = NAME_BYTES_MAX) =>
  typeof value === "string" && value !== "" && value.isWellFormed() && !value.includes("\0") && Buffer.byteLength(value) <= bytesMax;

/** @type {(value: any, max: number) => boolean} */
const isCount = (value, max) => Number.isInteger(value) && value >= 1 && value <= max;

/** @type {(value: unknown, isItem: (item: any) => boolean) => boolean} */
const isList = (value, isItem) => Array.isArray(value) && value.length > 0 && value.every((item) => isItem(item));

/** @param {any} message */
export function isMessage(message) {
  const { event_id: event, key, seats, hold_id: hold, payment_reference: reference } = message ?? {};
  return (
    isUuid(event) &&
    (key === undefined || isText(key, KEY_BYTES_MAX)) &&
    (seats === undefined || isList(seats, isText)) &&
    (hold === undefined || isUuid(hold)) &&
    (reference === undefined || isText(reference, REFERENCE_BYTES_MAX))
  );
}

/** @param {any} terms */
export function isEvent(terms) {
  let seats = 0;
  /** @param {any} row */
  function isRow(row) {
    const length = isList(row?.seats, isText) ? row.seats.length : row?.seats;
    seats += length;
    return isText(row?.name) && isCount(length, ROW_PLACES - 1) && seats <= EVENT_SEATS_MAX;
  }
  return (
    isText(terms.name) &&
    isText(terms.currency) &&
    isCount(terms.max_seats_per_buyer, SQL_INT_MAX) &&
    isCount(terms.hold_seconds, SQL_INT_MAX) &&
    isList(terms.sections, (section) => isText(section?.name) && PRICE.test(section.price) && isList(section.rows, isRow))
  );
}
