/** What the forms about accounts and transfers share: one deed at a time with its failure said, and passwords that can be shown. */
import { t } from "./language.js";
import { failureText, make, Said, say } from "./page.js";

/** A field is not filled in as it must be; the message is for people. */
export class Mistake extends Said {
  /** @param {HTMLElement} field @param {string} message */
  constructor(field, message) {
    super(message);
    this.field = field;
  }
}

/** What is typed into a field that must not be empty. @param {HTMLInputElement | HTMLTextAreaElement} field @param {string} otherwise */
export function filled(field, otherwise) {
  // Addresses that are copied from text of another script bring marks along that nobody sees.
  const text = field.type === "password" || field.dataset.isPassword ? field.value : field.value.replace(/\p{Cf}/gu, "").trim();
  if (text === "") {
    throw new Mistake(field, otherwise);
  }
  return text;
}

/** Whether it can be a mail address; the gateway knows better. @param {string} text */
export const isMail = (text) => /^[^\s@]+@[^\s@]+\.[^\s@]+$/.test(text);

/** The mail address in a field. @param {HTMLInputElement} field */
export function typedMail(field) {
  const wanted = t("Please enter an email address, such as ann@example.com.");
  const mail = filled(field, wanted);
  if (!isMail(mail)) {
    throw new Mistake(field, wanted);
  }
  return mail;
}

/** The code in a field, also where it was pasted with spaces. @param {HTMLInputElement} field */
export const typedCode = (field) => filled(field, t("Please enter the code.")).replace(/\s/g, "");

/** Where a deed is under way. Buttons are not disabled for it: they would lose the focus. @type {Set<HTMLElement>} */
const busy = new Set();

/** Does something, unless the last deed is still under way. @param {HTMLElement} message where its failure is said @param {() => Promise<unknown>} deed */
export async function attempt(message, deed) {
  if (busy.has(message)) {
    return;
  }
  busy.add(message);
  const part = message.closest("form, section");
  part?.classList.add("working");
  say(message, "info", "");
  try {
    await deed();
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

/** @param {HTMLFormElement} form @param {HTMLElement} message @param {() => Promise<unknown>} deed */
export function onSubmit(form, message, deed) {
  form.addEventListener("submit", (submit) => {
    submit.preventDefault();
    void attempt(message, deed);
  });
}

/** Puts a button that shows it beside each field for a password. */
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
    // Password managers keep only what was sent as a password.
    field.form?.addEventListener("submit", () => showIt(false));
  }
}
