/** Form controls: lists whose rows can be added and removed, checkboxes and radio buttons. */
import { Mistake } from "../../accounts/forms.js";
import { t } from "../../common/language.js";
import { make, say } from "../../common/page.js";

/** A counter that keeps element IDs unique across redraws. */
let drawn = 0;

/** @param {string} label @param {boolean} isTicked @param {Record<string, string>} attributes */
export function tick(label, isTicked, attributes = {}) {
  const input = make("input", { type: "checkbox", checked: isTicked, ...attributes });
  return { input, element: make("label", { class: "choice" }, input, label) };
}

/**
 * A group of radio buttons.
 * @template {string} Choice
 * @param {string} name @param {string} legend @param {Record<Choice, string>} choices @param {NoInfer<Choice>} first
 */
export function oneOf(name, legend, choices, first) {
  const all = Object.entries(choices).map(([value, text]) => tick(String(text), value === first, { type: "radio", name, value, id: `${name}-${value}` }));
  const element = make("fieldset", { class: "org-choices" }, make("legend", {}, legend), ...all.map((one) => one.element));
  return { element, read: () => /** @type {Choice} */ (all.find(({ input }) => input.checked)?.input.value ?? first) };
}

/** @template Begun, Item */
export class FieldRows {
  /**
   * @param {object} list
   * @param {string} list.name
   * @param {Begun[]} list.items
   * @param {[label: string, begun: Begun][]} list.adders
   * @param {number} list.most
   * @param {(begun: Begun, name: string) => {parts: (HTMLElement | null)[], read: () => Item}} list.build
   * @param {(item: Item) => string} list.keyOf returns a key that must be unique in the list
   */
  constructor({ name, items, adders, most, build, keyOf }) {
    this.build = build;
    this.keyOf = keyOf;
    /** @type {Map<HTMLElement, () => Item>} */
    this.rows = new Map();
    this.list = make("ul", { id: `${name}-rows`, class: "org-rows" });
    const message = make("p", { class: "message", role: "alert", hidden: true });
    const add = (/** @type {Begun} */ begun) => {
      say(message, "error", this.rows.size < most ? "" : t("This list is limited to {most} entries.", { most }));
      this.rows.size < most && this.add(begun).querySelector("input")?.focus();
    };
    this.buttons = adders.map(([label, begun], place) => make("button", { id: `${name}-add-${place}`, type: "button", click: () => add(begun) }, label));
    this.element = make("div", { class: "stack" }, this.list, message, make("div", { class: "row" }, ...this.buttons));
    items.forEach((item) => this.add(item));
  }

  /** @param {Begun} begun */
  add(begun) {
    drawn += 1;
    const { parts, read } = this.build(begun, `row-${drawn}`);
    const remove = () => {
      this.rows.delete(row);
      row.remove();
      this.buttons[0].focus();
      this.list.dispatchEvent(new Event("change", { bubbles: true }));
    };
    const row = make("li", { class: "stack" }, ...parts, make("div", { class: "row end" }, make("button", { type: "button", class: "quiet", click: remove }, t("Remove"))));
    this.rows.set(row, read);
    this.list.append(row);
    return row;
  }

  read() {
    const keys = new Set();
    return [...this.rows].map(([row, read]) => {
      const item = read();
      if (keys.has(this.keyOf(item))) {
        throw new Mistake(row.querySelector("input") ?? row, t("This entry appears twice. Please change or remove one."));
      }
      keys.add(this.keyOf(item));
      return item;
    });
  }
}

/** A titled card in a form. @param {string} title @param {(HTMLElement | null)[]} parts */
export const titled = (title, ...parts) => make("section", { class: "card stack" }, make("h2", {}, title), ...parts);
