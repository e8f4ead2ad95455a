/** Labelled form fields for a sale's back office. `read` throws a `Mistake` for invalid input. */
/**
 * @import { Money } from "../../../client/npm/calls.js"
 * @typedef {{currency: string, digits: number}} Unit
 * @typedef {{hint?: string, isFixed?: boolean}} Options
 */
import { make } from "./elements.js";
import { Mistake } from "../accounts/forms.js";
import { t } from "./language.js";
import { inField, typed, withoutSign } from "./money.js";
import { forField, fromField } from "./times.js";

/** @template Value */
export class Field {
  /**
   * @param {string} name
   * @param {string} label
   * @param {HTMLInputElement | HTMLTextAreaElement | HTMLSelectElement} input
   * @param {Options} options
   * @param {(text: string) => Value} parse called only for non-empty input
   */
  constructor(name, label, input, { hint, isFixed = false }, parse) {
    this.label = label;
    this.input = input;
    this.parse = parse;
    input.id = `field-${name}`;
    input.disabled = isFixed;
    this.element = make("div", {}, make("label", { for: input.id }, label), input);
    if (hint) {
      input.setAttribute("aria-describedby", `${input.id}-hint`);
      this.element.append(make("p", { id: `${input.id}-hint`, class: "hint" }, hint));
    }
  }

  /** @param {string} text @returns {never} */
  refuse(text) {
    for (let part = this.input.closest("details"); part; part = part.parentElement?.closest("details") ?? null) {
      part.open = true;
    }
    throw new Mistake(this.input, `${this.label}: ${text}`);
  }

  /** Returns undefined if the field is empty. */
  read() {
    // A date without a time has an empty `value`, but must not count as an empty field.
    this.input.validity.badInput && this.refuse(t("Please fill in this field."));
    const text = this.input.value.trim();
    return text === "" ? undefined : this.parse(text);
  }

  needed() {
    return this.read() ?? this.refuse(t("Please fill in this field."));
  }
}

/** @param {string} name @param {string} label @param {string | null | undefined} value @param {Options & {max?: number, rows?: number}} options `max` in characters */
export function textField(name, label, value, { max = 300, rows, ...options } = {}) {
  const input = rows ? make("textarea", { rows, maxlength: max, dir: "auto" }) : make("input", { maxlength: max, dir: "auto", autocomplete: "off" });
  input.value = value ?? "";
  return new Field(name, label, input, options, (text) => text);
}

/** @param {string | null | undefined} value */
const decimalInput = (value) => make("input", { inputmode: "decimal", autocomplete: "off", value: inField(value ?? "") });

/** @param {string} name @param {string} label @param {Money | null | undefined} value @param {() => Unit} unit @param {Options} options @returns {Field<Money>} */
export function moneyField(name, label, value, unit, options = {}) {
  /** @type {Field<Money>} */
  const field = new Field(name, label, decimalInput(value?.amount), options, (text) => {
    const { currency, digits } = unit();
    return { amount: typed(withoutSign(text, currency), digits) ?? field.refuse(t("Please enter an amount, such as 25.")), currency };
  });
  return field;
}

/** @param {string} name @param {string} label @param {string | null | undefined} value @param {Options & {max?: number, digits?: number}} options @returns {Field<string>} */
export function percentField(name, label, value, { max = 100, digits = 2, ...options } = {}) {
  /** @type {Field<string>} */
  const field = new Field(name, label, decimalInput(value), options, (text) => {
    const share = typed(text.replace("%", ""), digits);
    return share !== null && Number(share) <= max ? share : field.refuse(t("Please enter a number from {least} to {most}.", { least: 0, most: max }));
  });
  return field;
}

/** @param {string} name @param {string} label @param {number | undefined} value @param {[number, number]} range @param {Options} options @returns {Field<number>} */
export function wholeField(name, label, value, [least, most], options = {}) {
  /** @type {Field<number>} */
  const field = new Field(name, label, make("input", { inputmode: "numeric", autocomplete: "off", value: value ?? "" }), options, (text) => {
    const isRight = /^\d+$/.test(text) && Number(text) >= least && Number(text) <= most;
    return isRight ? Number(text) : field.refuse(t("Please enter a number from {least} to {most}.", { least, most }));
  });
  return field;
}

/**
 * A date and time field in the time zone `zone`, by default the operator's.
 * @param {string} name @param {string} label @param {string | null | undefined} value @param {Options & {zone?: () => string | undefined}} options
 * @returns {Field<string>}
 */
export function timeField(name, label, value, { zone, ...options } = {}) {
  const shown = value ? forField(value, zone?.()) : "";
  /** @type {Field<string>} */
  const field = new Field(name, label, make("input", { type: "datetime-local", value: shown }), options, (text) =>
    // The input has no seconds, so an unedited field returns the original value to preserve them.
    (text === shown ? value : fromField(text, zone?.())) ?? field.refuse(t("Please fill in this field.")),
  );
  return field;
}

/**
 * @template {string} Choice
 * @param {string} name @param {string} label @param {Choice | null | undefined} value @param {Record<Choice, string>} choices
 * @param {Options & {none?: string}} options
 */
export function choiceField(name, label, value, choices, { none, ...options } = {}) {
  const all = Object.entries({ ...(none ? { "": none } : {}), ...choices });
  const input = make("select", {}, ...all.map(([one, text]) => make("option", { value: one, selected: one === value }, String(text))));
  return new Field(name, label, input, options, (text) => /** @type {Choice} */ (text));
}

/** Lays out fields side by side if there is room. @param {{element: HTMLElement}[]} fields */
export const beside = (...fields) => make("div", { class: "filters" }, ...fields.map(({ element }) => element));

/** A collapsed section for rarely used fields. @param {string} title @param {(HTMLElement | null)[]} parts */
export const folded = (title, ...parts) => make("details", {}, make("summary", {}, title), make("div", { class: "stack" }, ...parts));
