/** The reauthentication dialog. Changes that could lock the owner out of an account require a recent login. */
/** @import { OwnAccount } from "../../../client/npm/calls.js" */
import { askCode, logIn } from "./accounts.js";
import { attempt, filled, typedCode } from "./forms.js";
import { t } from "../common/language.js";
import { answerOf, at, codeOf, Said, say, show } from "../common/page.js";
import { hasPasskeys, provePasskey } from "./passkeys.js";

/** Returns whether the user logged in. @param {OwnAccount} account */
async function logInAgain({ mail: who, has_password: hasPassword, passkeys }) {
  const [dialog, message] = [at("again-dialog"), at("again-message")];
  const enter = async (/** @type {object} */ proof) => {
    await logIn(proof);
    dialog.close("yes");
  };
  const ask = (/** @type {"password" | "code" | ""} */ what) => {
    show(at("again-password-part"), what === "password");
    show(at("again-code-part"), what === "code");
    show(at("again-continue"), what !== "");
  };
  at("again-form").reset();
  at("again-who").value = who;
  at("again-text").textContent = t("Please log in again to make this change.");
  say(message, "info", "");
  ask(hasPassword ? "password" : "");
  show(at("again-passkey"), passkeys.length > 0 && hasPasskeys());
  const sendCode = async () => {
    await askCode(who);
    at("again-text").textContent = t("We have sent a code to {who}.", { who });
    ask("code");
    at("again-code").focus();
  };
  const typed = () => (at("again-code-part").hidden ? { password: filled(at("again-password"), t("Please enter your password.")) } : { code: typedCode(at("again-code")) });
  at("again-send").onclick = () => attempt(message, sendCode);
  at("again-passkey").onclick = () => attempt(message, async () => enter(await provePasskey(passkeys.map(({ id }) => id))));
  at("again-cancel").onclick = () => dialog.close();
  at("again-form").onsubmit = (submit) => {
    submit.preventDefault();
    void attempt(message, () => enter({ who, ...typed() }));
  };
  const answer = await answerOf(dialog);
  at("again-form").reset();
  return answer === "yes";
}

/**
 * Runs `action`. If the gateway requires a more recent login, reauthenticates the user and runs it once more.
 * @template Answer
 * @param {OwnAccount} account
 * @param {() => Promise<Answer>} action
 */
export async function withFreshLogin(account, action) {
  try {
    return await action();
  } catch (error) {
    if (codeOf(error) !== "login_needed") {
      throw error;
    }
  }
  if (!(await logInAgain(account))) {
    throw new Said(t("Nothing was changed."));
  }
  return action();
}
