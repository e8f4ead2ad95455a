/** A confirmation dialog that runs an action, and stays open to show the error if the action fails. */
import { onSubmit } from "../accounts/forms.js";
import { t } from "./language.js";
import { answerOf, at, make } from "./page.js";

/**
 * Returns whether the action succeeded.
 * @param {object} question
 * @param {string} question.title
 * @param {string} [question.text] explains the consequences
 * @param {(HTMLElement | null)[]} [question.parts] fields
 * @param {string} question.yes
 * @param {() => Promise<unknown>} question.deed
 * @param {boolean} [question.isWide] for a long form
 */
export async function askFirst({ title, text, parts = [], yes, deed, isWide = false }) {
  if (document.querySelector("dialog.question")) {
    return false;
  }
  const dialog = make("dialog", { class: isWide ? "question account question-wide" : "question account", "aria-labelledby": "question-title" });
  const message = make("p", { class: "message", role: "alert", hidden: true });
  const no = make("button", { type: "button", click: () => dialog.close() }, t("Not now"));
  const form = make(
    "form",
    { class: "stack", novalidate: true },
    make("h2", { id: "question-title", tabindex: -1, autofocus: true, dir: "auto" }, title),
    text ? make("p", { class: "hint" }, text) : null,
    ...parts,
    message,
    make("div", { class: "row wrap end" }, no, make("button", { id: "question-yes", class: "primary" }, yes)),
  );
  dialog.append(form);
  /** A submitted action keeps running if the dialog is closed, so its result is awaited. @type {Promise<boolean>} */
  let outcome = Promise.resolve(false);
  onSubmit(form, message, async () => {
    const doing = deed();
    outcome = doing.then(() => true, () => false);
    await doing;
    dialog.close();
  });
  at("main").append(dialog);
  await answerOf(dialog);
  dialog.remove();
  return outcome;
}
