/** The steps that the gateway may demand after the first factor of a login: a second factor, or consent for a new account. */
/** @import { Entered } from "../../../client/npm/calls.js" */
/** @typedef {{version: string, url: string}} Terms */
/** @typedef {{title: string, field: HTMLElement, read: () => object}} Step `read` returns the fields to add to the login */
import { Mistake, onSubmit, typedCode } from "./forms.js";
import { t } from "../common/language.js";
import { answerOf, codeOf, make, Said } from "../common/page.js";
import { SpacegridError } from "../../../client/npm/spacegrid.js";

/** An unticked checkbox with a link to the terms. `accepted` returns their version, and throws if it is not ticked. @param {Terms} terms */
export function consentField({ version, url }) {
  const box = make("input", { type: "checkbox" });
  const label = make("label", { class: "choice" }, box, t("I agree to the processing of my personal data."));
  const link = make("a", { href: url, target: "_blank", rel: "noopener" }, t("Read how we process personal data"));
  const accepted = () => {
    if (!box.checked) {
      throw new Mistake(box, t("Please agree to the processing of your personal data."));
    }
    return version;
  };
  return { field: make("div", {}, label, make("p", {}, link)), accepted };
}

/** @param {Terms} terms @returns {Step} */
function consentStep(terms) {
  const { field, accepted } = consentField(terms);
  return { title: t("Register"), field, read: () => ({ consent: accepted() }) };
}

/** @returns {Step} */
function secondFactorStep() {
  // No numeric keyboard: recovery codes have letters.
  const input = make("input", { id: "step-code", autocomplete: "one-time-code", autocapitalize: "off", spellcheck: "false", maxlength: 60, dir: "ltr" });
  const label = make("label", { for: "step-code" }, t("Code from your authenticator app, or a recovery code"));
  return { title: t("Two-factor authentication"), field: make("div", {}, label, input), read: () => ({ second_factor: typedCode(input) }) };
}

/** Repeats the login from a dialog until it succeeds or the user cancels. @param {Step} step @param {(more: object) => Promise<Entered>} send */
async function ask({ title, field, read }, send) {
  const message = make("p", { id: "step-message", class: "message", role: "alert", hidden: true });
  const submit = make("button", { id: "step-continue", class: "primary" }, t("Continue"));
  const cancel = make("button", { type: "button", click: () => dialog.close() }, t("Not now"));
  const form = make("form", { class: "stack", novalidate: true }, make("h2", { id: "step-title" }, title), field, message, submit, cancel);
  /** @type {HTMLDialogElement} */
  const dialog = make("dialog", { class: "account", "aria-labelledby": "step-title" }, form);
  /** @type {Entered[]} */
  const logins = [];
  onSubmit(form, message, async () => {
    logins.push(await send(read()));
    dialog.close();
  });
  document.body.append(dialog);
  await answerOf(dialog);
  dialog.remove();
  if (logins.length === 0) {
    throw new Said(t("The login was cancelled."));
  }
  return logins[0];
}

/** Sends a login, and asks the user for a step that it lacks. @param {(more: object) => Promise<Entered>} send */
export async function withLoginSteps(send) {
  try {
    return await send({});
  } catch (error) {
    if (codeOf(error) === "second_factor_needed") {
      return ask(secondFactorStep(), send);
    }
    if (error instanceof SpacegridError && error.code === "consent_needed") {
      return ask(consentStep(/** @type {Terms} */ (/** @type {unknown} */ (error.detail))), send);
    }
    throw error;
  }
}
