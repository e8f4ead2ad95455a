/** The confirmation dialog. It says what an action will do, and stays open to show the outcome. */
import { byId, h, render, withCode } from "./dom.js";
import { errorText } from "./format.js";
import { operator, OutcomeUnknown } from "./session.js";

/**
 * @typedef {object} Confirmation
 * @property {string} title
 * @property {string} verb the label of the confirming button
 * @property {HTMLElement[]} [fields]
 * @property {() => string[] | Promise<string[]>} explain the consequences; it throws if the action is impossible, and runs again when a field changes
 * @property {() => Promise<string>} act returns the outcome; an empty text closes the dialog
 */

const dialog = /** @type {HTMLDialogElement} */ (byId("dialog"));
const confirmButton = /** @type {HTMLButtonElement} */ (byId("dialog-confirm"));
/** Identifies the dialog's content, so that a late reply for an earlier one is ignored. */
let turn = 0;

/** @param {string} tone @param {string} text */
function showResult(tone, text) {
  byId("dialog-result").className = text ? `notice ${tone}` : "";
  render("dialog-result", text && withCode(text));
}

/** @param {Confirmation} confirmation */
export function confirmAction({ title, verb, fields = [], explain, act }) {
  const describe = async () => {
    const own = ++turn;
    confirmButton.disabled = true;
    showResult("", "");
    render("dialog-text", h("p", {}, "Checking…"));
    const lines = await Promise.resolve().then(explain).catch(errorText);
    if (own === turn) {
      const isPossible = typeof lines !== "string";
      render("dialog-text", isPossible ? [...lines, `The audit log records this action under the name ${operator.name}.`].map((line) => h("p", {}, withCode(line))) : null);
      showResult("bad", isPossible ? "" : lines);
      confirmButton.disabled = !isPossible;
    }
  };
  confirmButton.onclick = async () => {
    const own = turn;
    byId("dialog-close").focus();
    confirmButton.disabled = true;
    render("dialog-close", "Close");
    showResult("warn", "Working…");
    const [tone, text] = await act().then((outcome) => ["good", outcome], (error) => [error instanceof OutcomeUnknown ? "warn" : "bad", errorText(error)]);
    if (own === turn) {
      showResult(tone, text);
      // Actions have no idempotency key, so only one that has certainly failed can be repeated.
      confirmButton.disabled = tone !== "bad";
      if (!text) {
        dialog.close();
      }
    }
  };
  render("dialog-title", title);
  render("dialog-confirm", verb);
  render("dialog-close", "Cancel");
  byId("dialog-fields").replaceChildren(...fields);
  byId("dialog-fields").onchange = describe;
  dialog.showModal();
  void describe();
}

byId("dialog-close").addEventListener("click", () => dialog.close());
