/** Builds and updates elements. All text goes into text nodes, so names and log lines are never parsed as HTML. */
/** @typedef {Node | string | null | false | undefined} Child */
import { operator } from "./session.js";

/** Every other action changes the grid, or shows users' data. @param {string} action */
const isForbidden = (action) => operator.isReadOnly && !["choose-unit", "choose-space"].includes(action);

/** @param {string} id */
export const byId = (id) => /** @type {HTMLElement} */ (document.getElementById(id));

/** @param {string} id */
export const fieldById = (id) => /** @type {HTMLInputElement | HTMLSelectElement} */ (byId(id));

/**
 * @template {keyof HTMLElementTagNameMap} Tag
 * @param {Tag} tag
 * @param {Record<string, string | number | boolean | null | undefined>} attributes
 * @param {...(Child | Child[])} children
 */
export function h(tag, attributes = {}, ...children) {
  const element = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) {
    if (value !== false && value !== null && value !== undefined) {
      element.setAttribute(name, value === true ? "" : String(value));
    }
  }
  element.append(.../** @type {(Node | string)[]} */ (children.flat().filter(Boolean)));
  return element;
}

/** @param {Node} parent @param {Node[]} wanted */
function patchChildren(parent, wanted) {
  wanted.forEach((fresh, place) => {
    const old = parent.childNodes[place];
    if (!old) {
      parent.appendChild(fresh);
    } else if (old.nodeName !== fresh.nodeName || keyOf(old) !== keyOf(fresh)) {
      old.replaceWith(fresh);
    } else if (old instanceof Element && fresh instanceof Element) {
      old.getAttributeNames().forEach((name) => fresh.hasAttribute(name) || old.removeAttribute(name));
      for (const { name, value } of fresh.attributes) {
        if (old.getAttribute(name) !== value) {
          old.setAttribute(name, value);
        }
      }
      patchChildren(old, [...fresh.childNodes]);
    } else if (old.nodeValue !== fresh.nodeValue) {
      old.nodeValue = fresh.nodeValue;
    }
  });
  while (parent.childNodes.length > wanted.length) {
    parent.lastChild?.remove();
  }
}

/** A button is replaced when its target changes, so that a focused button never acts on another node or job. @param {Node} node */
const keyOf = (node) => (node instanceof HTMLElement ? node.dataset.target : undefined);

/** Changes only the differences, which keeps the focus, text selections and scroll positions. @param {string} id @param {...(Child | Child[])} children */
export function render(id, ...children) {
  patchChildren(byId(id), [...h("div", {}, ...children).childNodes]);
}

/** Shows the commands between backticks as code. @param {string} text */
export const withCode = (text) => text.split("`").map((part, place) => (place % 2 ? h("code", {}, part) : part));

/** @param {string} tone `good`, `warn`, `bad` or empty @param {string} text */
export const badge = (tone, text) => h("span", { class: `badge ${tone}` }, text);

/** @param {string} text */
export const hint = (text) => h("p", { class: "dim" }, withCode(text));

/** @param {string} title @param {...(Child | Child[])} children */
export const card = (title, ...children) => h("section", { class: "card" }, h("h2", {}, title), ...children);

/** A button that `main.js` dispatches by its action. @param {string} text @param {string} action @param {string | number} [target] @param {string} [label] */
export const button = (text, action, target, label) =>
  h("button", { type: "button", class: label && "small", "data-action": action, "data-target": target, "aria-label": label, disabled: isForbidden(action) }, text);

/**
 * @param {string} label
 * @param {([heading: string, style?: "number" | "prose"])[]} columns
 * @param {(Child | Child[])[][]} rows
 * @param {string} whenEmpty
 */
export function table(label, columns, rows, whenEmpty) {
  if (rows.length === 0) {
    return hint(whenEmpty);
  }
  const head = h("tr", {}, columns.map(([heading, style]) => h("th", { scope: "col", class: style }, heading)));
  const body = rows.map((row) => h("tr", {}, row.map((cell, place) => h("td", { class: columns[place][1] }, cell))));
  return h("div", { class: "scroll", tabindex: 0, role: "region", "aria-label": label }, h("table", {}, h("thead", {}, head), h("tbody", {}, body)));
}
