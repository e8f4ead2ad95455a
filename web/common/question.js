/** A dialog that asks before something is done, and stays open to say why if that fails. */
import { onSubmit } from "./forms.js";
import { t } from "./language.js";
import { answerOf, at, make } from "./page.js";

/**
 * Returns whether the deed was done.
 * @param {object} question
 * @param {string} question.title
 * @param {string} [question.text] what comes of it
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
  /** What was pressed goes on when the dialog is closed, so its outcome is waited for. @type {Promise<boolean>} */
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
