/** The counter's seat request form: best available or specific seats, concessions and a promo code. */
/** @import { SeatGroup, Wish } from "../../../../client/npm/calls.js" */
/** @import { HallPicker } from "../hall/hallpicker.js" */
import { followHall, newHall, typedLabel } from "./boxhall.js";
import { isNew, number, redraw, stand, trying } from "./boxstand.js";
import { t } from "../../common/language.js";
import { at, make, Said, show } from "../../common/page.js";

/** The server's limit for one sale. */
const SEATS_MAX = 100;

/** Created on first use. @type {HallPicker | null} */
let hall = null;

const groupFields = () => [...at("counter-groups").querySelectorAll("input")];
const typedSeats = () => at("counter-seats").value.split(";").filter((text) => text.trim() !== "");

/** @param {HTMLInputElement} field */
function countIn(field) {
  const count = Number(field.value);
  if (field.validity.badInput || !Number.isInteger(count) || count < 0 || count > SEATS_MAX) {
    throw new Said(t("Please enter a number from {least} to {most}.", { least: 0, most: SEATS_MAX }));
  }
  return count;
}

/** @param {string} text */
function labelOf(text) {
  const label = typedLabel(text);
  if (label === undefined) {
    throw new Said(`${text.trim()}: ${t("This seat is not on the seating plan.")}`);
  }
  return label;
}

/** Returns null if no seats are requested yet. Throws a user-facing error for invalid input. @returns {{wish: Wish, groups: SeatGroup[]} | null} */
export function readWish() {
  const groups = groupFields().flatMap((field) => Array.from({ length: countIn(field) }, () => ({ group: field.name })));
  const code = at("counter-code").value.trim() || undefined;
  if (at("counter-by-map").checked) {
    const seats = [...new Set(typedSeats().map(labelOf))];
    if (seats.length > 0 && groups.length > seats.length) {
      throw new Said(t("There are more concessions than tickets."));
    }
    return seats.length > 0 ? { wish: { seats, code }, groups } : null;
  }
  const [quantity, wheelchairs] = [countIn(at("counter-quantity")), countIn(at("counter-wheelchairs"))];
  if (groups.length > quantity) {
    throw new Said(t("There are more concessions than tickets."));
  }
  return quantity > 0 ? { wish: { quantity, wheelchairs, section: at("counter-section").value || undefined, apart: at("counter-apart").checked, code }, groups } : null;
}

/** Keeps the section, because the next customer usually wants the same one. */
export function clearWish() {
  for (const field of [at("counter-quantity"), at("counter-wheelchairs"), at("counter-seats"), at("counter-code"), ...groupFields()]) {
    field.value = "";
  }
  at("counter-apart").checked = false;
  hall?.select([]);
}

/** Updates the form with the event's current sections, concessions and promo code field. */
export function showChoices() {
  const { groups, takes_codes: takesCodes } = stand.office.show;
  const { sections } = stand.event;
  const list = at("counter-section");
  if (isNew(list, sections.map(({ name }) => name))) {
    const chosen = list.value;
    list.replaceChildren(make("option", { value: "" }, t("Any section")), ...sections.map(({ name }) => make("option", { value: name, selected: name === chosen })));
  }
  sections.forEach(({ name, available }, place) => {
    const text = t("{section}: {number} available", { section: name, number: number(available) });
    // Changing an option would close an open dropdown.
    if (list.options[place + 1].textContent === "" || document.activeElement !== list) {
      list.options[place + 1].textContent = text;
    }
  });
  redraw(at("counter-groups"), groups, () =>
    groups.map(({ name, proof }, place) => {
      const field = make("input", { id: `counter-group-${place}`, name, type: "number", inputmode: "numeric", min: 0, max: SEATS_MAX, placeholder: "0" });
      return make("div", {}, make("label", { for: field.id, dir: "auto" }, proof ? `${name} (${proof})` : name), field);
    }),
  );
  show(at("counter-groups-part"), groups.length > 0);
  show(at("counter-code-part"), takesCodes);
}

/** @param {() => void} onChange */
export function startWish(onChange) {
  const onMap = (/** @type {string[]} */ labels) => {
    at("counter-seats").value = labels.join("; ");
    onChange();
  };
  const step = (/** @type {number} */ more) => {
    at("counter-quantity").value = String(Math.min(SEATS_MAX, Math.max(0, Number(at("counter-quantity").value) + more)));
    onChange();
  };
  const switchWay = () => {
    const isMap = at("counter-by-map").checked;
    show(at("counter-best"), !isMap);
    show(at("counter-map"), isMap);
    if (isMap) {
      hall ??= newHall(at("counter-hall"), { most: SEATS_MAX, wholeTables: true, onChange: onMap });
      trying(followHall);
    }
    onChange();
  };
  const onSeats = () => {
    hall?.select(typedSeats().flatMap((text) => typedLabel(text) ?? []));
    onChange();
  };
  at("counter-fewer").addEventListener("click", () => step(-1));
  at("counter-more").addEventListener("click", () => step(1));
  at("counter-by-best").addEventListener("change", switchWay);
  at("counter-by-map").addEventListener("change", switchWay);
  at("counter-seats").addEventListener("input", onSeats);
  at("counter-section").addEventListener("change", onChange);
  for (const field of [at("counter-quantity"), at("counter-wheelchairs"), at("counter-apart"), at("counter-code")]) {
    field.addEventListener("input", onChange);
  }
  at("counter-groups").addEventListener("input", () => {
    const reduced = groupFields().reduce((sum, field) => sum + Number(field.value), 0);
    step(at("counter-by-best").checked ? Math.max(0, reduced - Number(at("counter-quantity").value)) : 0);
  });
  // Typists and scanners end a code or a seat with Enter, so Enter submits only from the quantity and cash fields.
  at("counter-wish").addEventListener("keydown", (key) => key.key === "Enter" && key.target instanceof HTMLInputElement && key.target !== at("counter-quantity") && key.preventDefault());
}
