/** Helpers for the account and transfer forms: validation, one action at a time with error display, and password visibility toggles. */
import { t } from "../common/language.js";
import { failureText, make, Said, say } from "../common/page.js";

/** A validation error in a field, with a message for the user. */
export class Mistake extends Said {
  /** @param {HTMLElement} field @param {string} message */
  constructor(field, message) {
    super(message);
    this.field = field;
  }
}

/** The value of a required field. Throws a `Mistake` with the message `otherwise` if it is empty. @param {HTMLInputElement | HTMLTextAreaElement} field @param {string} otherwise */
export function filled(field, otherwise) {
  // Addresses copied from text in another writing system can contain invisible formatting characters.
  const text = field.type === "password" || field.dataset.isPassword ? field.value : field.value.replace(/\p{Cf}/gu, "").trim();
  if (text === "") {
    throw new Mistake(field, otherwise);
  }
  return text;
}

/** A loose syntax check for an email address; the gateway validates it fully. @param {string} text */
export const isMail = (text) => /^[^\s@]+@[^\s@]+\.[^\s@]+$/.test(text);

/** The email address in a field. Throws a `Mistake` if it is missing or malformed. @param {HTMLInputElement} field */
export function typedMail(field) {
  const wanted = t("Please enter an email address, such as ann@example.com.");
  const mail = filled(field, wanted);
  if (!isMail(mail)) {
    throw new Mistake(field, wanted);
  }
  return mail;
}

/** The one-time code in a field, without any pasted whitespace. @param {HTMLInputElement} field */
export const typedCode = (field) => filled(field, t("Please enter the code.")).replace(/\s/g, "");

/** The message elements of running actions. Buttons stay enabled meanwhile, because disabling one would drop its focus. @type {Set<HTMLElement>} */
const busy = new Set();

/** Runs an action, unless another with the same message element is still running. @param {HTMLElement} message displays the error @param {() => Promise<unknown>} action */
export async function attempt(message, action) {
  if (busy.has(message)) {
    return;
  }
  busy.add(message);
  const part = message.closest("form, section");
  part?.classList.add("working");
  say(message, "info", "");
  try {
    await action();
  } catch (error) {
    say(message, "error", failureText(error));
    message.scrollIntoView({ block: "nearest" });
    if (error instanceof Mistake) {
      error.field.focus();
    }
  } finally {
    busy.delete(message);
    part?.classList.remove("working");
  }
}

/** @param {HTMLFormElement} form @param {HTMLElement} message @param {() => Promise<unknown>} action */
export function onSubmit(form, message, action) {
  form.addEventListener("submit", (submit) => {
    submit.preventDefault();
    void attempt(message, action);
  });
}

/** Adds a show/hide button next to each password field. */
export function offerToShowPasswords() {
  for (const field of /** @type {NodeListOf<HTMLInputElement>} */ (document.querySelectorAll("input[type=password]"))) {
    const showIt = (/** @type {boolean} */ isShown) => {
      field.type = isShown ? "text" : "password";
      button.textContent = isShown ? t("Hide") : t("Show");
      button.ariaLabel = isShown ? t("Hide the password") : t("Show the password");
    };
    const button = make("button", { type: "button", click: () => showIt(field.type === "password") });
    field.dataset.isPassword = "yes";
    field.spellcheck = false;
    field.autocapitalize = "off";
    field.after(button);
    showIt(false);
    // Password managers only save fields that have the type `password` on submit.
    field.form?.addEventListener("submit", () => showIt(false));
  }
}
