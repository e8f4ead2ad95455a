/** The dialog in which a buyer confirms an email address, when an event requires that. */
/** @import { Person } from "../../../client/npm/calls.js" */
import { answerOf, at, make, say, show } from "../common/elements.js";
import { language, t } from "../common/language.js";

/**
 * Resolves to whether the visitor now has a confirmed address.
 * @param {(path: string, body: object) => Promise<any>} post sends a request with the visitor's login
 * @param {(error: unknown) => string} describe
 */
export async function confirmMail(post, describe) {
  const mail = make("input", { id: "proof-mail", type: "email", autocomplete: "email", maxlength: 254, dir: "ltr" });
  const code = make("input", { id: "proof-code", inputmode: "numeric", autocomplete: "one-time-code", maxlength: 12, dir: "ltr" });
  const again = make("button", { type: "button", class: "link", click: () => run(sendCode) }, t("Send a new code"));
  const codePart = make("div", { hidden: true }, make("label", { for: code.id }, t("Code")), code, again);
  const message = make("p", { class: "message", role: "alert", hidden: true });
  const submit = make("button", { id: "proof-submit", class: "primary" }, t("Send me a code"));
  const dialog = make("dialog", { "aria-labelledby": "proof-title" });
  const form = make(
    "form",
    { class: "stack", novalidate: true },
    make("h2", { id: "proof-title" }, t("Confirm your email address")),
    make("p", { class: "hint" }, t("This keeps ticket bots out. We will send you a code, and later your tickets.")),
    make("div", {}, make("label", { for: mail.id }, t("Email address")), mail),
    codePart,
    message,
    make("div", { class: "row wrap end" }, make("button", { type: "button", click: () => dialog.close() }, t("Not now")), submit),
  );
  const awaitCode = (/** @type {boolean} */ isSent) => {
    show(codePart, isSent);
    submit.textContent = isSent ? t("Confirm") : t("Send me a code");
  };
  const checkCode = async () => {
    await post("/v1/person/confirm-mail", { code: code.value.replace(/\s/g, "") });
    dialog.close("yes");
  };
  const sendCode = async () => {
    if (mail.value.trim() === "") {
      say(message, "error", t("Please enter an email address, such as ann@example.com."));
      return;
    }
    /** @type {Person} */
    const person = await post("/v1/person/set", { mail: mail.value.trim(), language });
    if (person.mail && !person.new_mail) {
      dialog.close("yes");
      return;
    }
    awaitCode(true);
    say(message, "good", t("We have sent a code to {mail}.", { mail: mail.value.trim() }));
    code.focus();
  };
  let isBusy = false;
  /** @param {() => Promise<void>} step */
  function run(step) {
    if (!isBusy) {
      isBusy = true;
      step().catch((error) => say(message, "error", describe(error))).finally(() => (isBusy = false));
    }
  }
  mail.addEventListener("input", () => awaitCode(false));
  form.addEventListener("submit", (event) => {
    event.preventDefault();
    run(codePart.hidden ? sendCode : checkCode);
  });
  dialog.append(form);
  at("main").append(dialog);
  const answer = await answerOf(dialog);
  dialog.remove();
  return answer === "yes";
}
