/** A form for selecting seats by name, as an alternative to the seat map. */
/** @import { HallPicker } from "../hall/hallpicker.js" */
import { beside, choiceField, textField } from "../../common/fields.js";
import { onSubmit } from "../../accounts/forms.js";
import { t } from "../../common/language.js";
import { namedIn } from "./organiserseats.js";
import { make } from "../../common/page.js";

/** @param {HallPicker} picker @param {() => void} onSelected */
export function selectingForm(picker, onSelected) {
  const section = choiceField("select-section", t("Section"), null, {});
  const rows = textField("select-rows", t("Rows or tables"), "", { hint: t("For example: A, C-E. Leave empty for all.") });
  const seats = textField("select-seats", t("Seat numbers"), "", { hint: t("For example: 1-4, 9. Leave empty for all.") });
  const message = make("p", { class: "message", role: "alert", hidden: true });
  const element = make("form", { class: "stack", novalidate: true }, beside(section, rows, seats), message, make("div", { class: "row" }, make("button", { id: "select-named" }, t("Add to selection"))));
  onSubmit(element, message, async () => {
    let chosen = picker.venue.sections.find(({ name }) => name === section.input.value)?.seats ?? [];
    for (const field of [rows, seats]) {
      const nameOf = (/** @type {typeof chosen[0]} */ seat) => (field === rows ? seat.row.name : seat.name);
      const [all, typed] = [[...new Set(chosen.map(nameOf))], field.read()];
      const named = typed === undefined ? all : namedIn(typed, all);
      const meant = new Set(named ?? field.refuse(t("Some of these do not exist. The range is {first} to {last}.", { first: all[0], last: all[all.length - 1] })));
      chosen = chosen.filter((seat) => meant.has(nameOf(seat)));
    }
    picker.select([...new Set([...picker.selected, ...chosen.map(({ label }) => label)])]);
    onSelected();
  });
  const follow = () => {
    const chosen = section.input.value;
    section.input.replaceChildren(...picker.venue.sections.map(({ name }) => make("option", { value: name, selected: name === chosen }, name)));
  };
  return { element, follow };
}
