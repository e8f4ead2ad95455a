/** Builds a hall, or an addition to one, by hand: blocks of rows, standing areas and tables. */
/**
 * @import { Unit } from "../../common/fields.js"
 * @import { PlanSection } from "./organiserseats.js"
 * @typedef {"rows" | "standing" | "tables"} Kind
 * @typedef {{parts: HTMLElement[], read: () => Partial<PlanSection>}} Shape
 */
import { beside, moneyField, textField, wholeField } from "../../common/fields.js";
import { t } from "../../common/language.js";
import { FieldRows } from "./organiserrows.js";
import { nameAfter, namedIn, namesOf } from "./organiserseats.js";
import { make, Said } from "../../common/page.js";

export const SEATS_MAX = 200_000;
const SECTIONS_MAX = 1_000;
const NAME_BYTES_MAX = 32;
const [ROWS_MAX, ROW_SEATS_MAX, TABLE_SEATS_MAX] = [500, 500, 100];

/** Generates `count` consecutive row or table names, starting with the field's value. @param {ReturnType<typeof textField>} first @param {number} count */
function namesFrom(first, count) {
  const names = [first.needed()];
  /(^[A-Za-z]+|\d)$/.test(names[0]) || first.refuse(t("Please enter a letter or a number, such as A or 1."));
  while (names.length < count) {
    names.push(nameAfter(names[names.length - 1]));
  }
  return names;
}

/** @param {string} id @returns {Shape} */
function rowsShape(id) {
  const count = wholeField(`${id}-rows`, t("Number of rows"), 10, [1, ROWS_MAX]);
  const seats = wholeField(`${id}-seats`, t("Seats per row or table"), 12, [1, ROW_SEATS_MAX]);
  const first = textField(`${id}-first`, t("Numbering starts at"), "A", { max: 8 });
  const aisles = textField(`${id}-aisles`, t("Aisles after seats"), "", { hint: t("For example: 4, 8") });
  const read = () => {
    const row = { name: "", seats: seats.needed() };
    const after = namedIn(aisles.read() ?? "", namesOf(row).slice(0, -1)) ?? aisles.refuse(t("Please enter a number from {least} to {most}.", { least: 1, most: row.seats - 1 }));
    return { rows: namesFrom(first, count.needed()).map((name) => ({ ...row, name, aisles_after: after })) };
  };
  return { parts: [beside(count, seats, first, aisles)], read };
}

/** @param {string} id @returns {Shape} */
function standingShape(id) {
  const capacity = wholeField(`${id}-capacity`, t("Capacity"), 100, [1, SEATS_MAX]);
  return { parts: [capacity.element], read: () => ({ standing: true, capacity: capacity.needed() }) };
}

/** @param {string} id @returns {Shape} */
function tablesShape(id) {
  const count = wholeField(`${id}-tables`, t("Number of tables"), 4, [1, ROWS_MAX]);
  const seats = wholeField(`${id}-seats`, t("Seats per row or table"), 4, [1, TABLE_SEATS_MAX]);
  const first = textField(`${id}-first`, t("Numbering starts at"), "1", { max: 8 });
  const read = () => ({ rows: namesFrom(first, count.needed()).map((name) => ({ name, seats: seats.needed(), table: true })) });
  return { parts: [beside(count, seats, first), make("p", { class: "hint" }, t("Tables are sold as a whole. The price is per seat."))], read };
}

/** @type {Record<Kind, [title: string, shape: (id: string) => Shape]>} */
const KINDS = { rows: [t("Seated rows"), rowsShape], standing: [t("Standing area"), standingShape], tables: [t("Tables"), tablesShape] };

export class HallBuilder {
  /** @param {string} name @param {() => Unit} unit @param {Kind[]} first */
  constructor(name, unit, first) {
    /** In sketch (preview) mode, names and prices may still be empty. */
    this.isSketching = false;
    const build = (/** @type {Kind} */ kind, /** @type {string} */ id) => {
      const [[title, shapeOf], called, price] = [KINDS[kind], textField(`${id}-name`, t("Section"), "", { max: NAME_BYTES_MAX }), moneyField(`${id}-price`, t("Price per seat"), null, unit)];
      const shape = shapeOf(id);
      const read = () => {
        const section = this.isSketching ? (called.read() ?? `${title} ${id.replace(/\D/g, "")}`) : called.needed();
        this.isSketching || new TextEncoder().encode(section).length <= NAME_BYTES_MAX || called.refuse(t("This text is too long. Please shorten it."));
        return { name: section, price: (this.isSketching ? price.read() : price.needed())?.amount ?? "0", ...shape.read() };
      };
      return { parts: [make("h3", {}, title), beside(called, price), ...shape.parts], read };
    };
    const adders = Object.entries(KINDS).map(([kind, [title]]) => /** @type {[string, Kind]} */ ([`+ ${title}`, kind]));
    this.rows = new FieldRows({ name, items: first, adders, most: SECTIONS_MAX, build, keyOf: (section) => section.name });
    this.element = this.rows.element;
  }

  /** @returns {PlanSection[]} */
  read(isSketch = false) {
    this.isSketching = isSketch;
    const sections = this.rows.read();
    const seats = sections.reduce((sum, { capacity = 0, rows = [] }) => rows.reduce((more, row) => more + Number(row.seats), sum + capacity), 0);
    if (seats === 0 || seats > SEATS_MAX) {
      throw new Said(seats === 0 ? t("Please add a section first.") : t("A seating plan can have up to {count} places.", { count: SEATS_MAX }));
    }
    return sections;
  }
}
