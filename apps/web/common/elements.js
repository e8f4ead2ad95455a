/** DOM helpers: find, create and show elements, and display messages. */

/** How long a temporary message stays visible. */
const PASSING_MS = 20_000;

/**
 * A typed `getElementById`. scripts/lint generates `Ids` from the pages' HTML.
 * @type {<Id extends keyof Ids>(id: Id) => Ids[Id]}
 */
export const at = (id) => /** @type {any} */ (document.getElementById(id));

/**
 * A new element: `make("a", {href: "/", class: "card"}, "text", child)`.
 * @template {keyof HTMLElementTagNameMap} Tag
 * @param {Tag} tag
 * @param {Record<string, string | number | boolean | (() => void)>} attributes
 * @param {...(Node | string | null)} children
 */
export function make(tag, attributes = {}, ...children) {
  const element = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) {
    if (value === true) {
      element.setAttribute(name, "");
    } else if (typeof value === "function") {
      element.addEventListener(name, value);
    } else if (value !== false) {
      element.setAttribute(name, String(value));
    }
  }
  element.append(...children.filter((child) => child !== null));
  return element;
}

/** @param {Element} element @param {boolean} isShown */
export function show(element, isShown) {
  element.toggleAttribute("hidden", !isShown);
}

/** Announces a text to screen readers through the live region. @param {string} text */
export function announce(text) {
  at("announcer").textContent = text;
}

/** Shows a status message next to a form. An empty text hides it. @param {HTMLElement} element @param {"error" | "good" | "info"} kind @param {string} text */
export function say(element, kind, text) {
  element.className = `message ${kind}`;
  element.textContent = text;
  show(element, text !== "");
}

/** Shows a temporary message, which is cleared after `PASSING_MS` unless another has replaced it. @type {typeof say} */
export function sayForNow(element, kind, text) {
  say(element, kind, text);
  setTimeout(() => element.textContent === text && say(element, kind, ""), PASSING_MS);
}

/** Opens a modal dialog and resolves to its `returnValue`, which is empty if the dialog was dismissed. @param {HTMLDialogElement} dialog */
export function answerOf(dialog) {
  dialog.returnValue = "";
  dialog.showModal();
  return new Promise((done) => dialog.addEventListener("close", () => done(dialog.returnValue), { once: true }));
}

/** Replaces the rows of a list of links if they differ, and restores the focus to the same link. @param {Element} list @param {Element[]} rows */
export function refill(list, rows) {
  if (rows.length === list.children.length && rows.every((row, place) => row.isEqualNode(list.children[place]))) {
    return;
  }
  const focused = list.querySelector("a:focus")?.getAttribute("href");
  list.replaceChildren(...rows);
  [...list.querySelectorAll("a")].find((link) => link.getAttribute("href") === focused)?.focus();
}
