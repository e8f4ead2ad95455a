/** Logs a visitor in without leaving the page, which keeps its data and the visitor's choices. */
/** @import { Login } from "../../../client/npm/spacegrid.js" */
import { announceLogin } from "./identity.js";
import { offerLogin } from "./loginform.js";
import { OpenId } from "./openid.js";
import { at } from "../common/page.js";

let onLoggedIn = () => {};

/** Resolves to whether the visitor has logged in. @param {Login} login @returns {Promise<boolean>} */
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
      dialog.close();
      // Password managers offer to save a password when its form disappears.
      dialog.replaceChildren();
      onLoggedIn();
    });
  }
  return new Promise((resolve) => {
    // The `close` event can come after the new connection has opened, and the visitor's action must be pending by then.
    onLoggedIn = () => resolve(true);
    // A CAPTCHA closes the dialog and opens it again.
    dialog.addEventListener("close", () => dialog.open || resolve(false));
    dialog.showModal();
  });
}
