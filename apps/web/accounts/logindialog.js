/** Logs a visitor in without leaving the page, which keeps its data and the visitor's choices. */
/** @import { Login } from "../../../client/npm/spacegrid.js" */
import { announceLogin } from "./identity.js";
import { offerLogin } from "./loginform.js";
import { OpenId } from "./openid.js";
import { answerOf, at } from "../common/page.js";

/** Resolves to whether the visitor has logged in. @param {Login} login */
export async function askForLogin(login) {
  const [dialog, template] = [at("login-dialog"), at("login-template")];
  // A second click came while this module was loading.
  if (dialog.open) {
    return false;
  }
  // Until now the form was a template, so that password managers left the page alone.
  if (template.content.hasChildNodes()) {
    template.after(template.content);
    at("login-cancel").addEventListener("click", () => dialog.close());
    offerLogin(login, login.provider && new OpenId(login.provider), () => {
      announceLogin();
      dialog.close("yes");
      // Password managers offer to save a password when its form disappears.
      dialog.replaceChildren();
    });
  }
  return (await answerOf(dialog)) === "yes";
}
