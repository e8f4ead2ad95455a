/** The login form, with every way that the site offers. The login page and the login dialog share it. */
/** @import { OpenId, Tokens } from "./openid.js" */
/** @import { Widget } from "./captcha.js" */
/** @import { Login } from "../../../client/npm/spacegrid.js" */
import { offerAccounts } from "./entrance.js";
import { attempt, filled, onSubmit } from "./forms.js";
import { start } from "./identity.js";
import { t } from "../common/language.js";
import { LoginFailed } from "./openid.js";
import { at, codeOf, failureText, Said, show } from "../common/page.js";
import { PageClient } from "../common/partial.js";
import { bearer, Spacegrid } from "../../../client/npm/spacegrid.js";

/** A little more than the gateway waits for the CAPTCHA's provider. */
const UNVERIFIED_MS_MAX = 5_000;

/** Starts a session if the gateway accepts its token. @param {Tokens} tokens */
export async function startChecked(tokens) {
  const tried = new Spacegrid({ identity: bearer(async () => tokens.access_token) });
  try {
    await tried.get("/v1/me/holds?limit=1", { partial: true });
  } catch (error) {
    throw codeOf(error) === "unauthenticated" ? new LoginFailed(t("This login is not valid. It may have expired, or belong to another site.")) : error;
  } finally {
    tried.close();
  }
  start(tokens);
}

/** @param {PageClient} anonymous @param {() => void} onDone */
async function logInAsGuest(anonymous, onDone) {
  try {
    start(await anonymous.post("/v1/guests", {}));
  } catch (error) {
    if (codeOf(error) !== "captcha_required") {
      throw error;
    }
    const { solveCaptcha, UNAVAILABLE } = await import("./captcha.js");
    const captcha = await solveCaptcha(/** @type {{detail: Widget}} */ (error).detail, at("guest-part"));
    // Otherwise the client would wait in silence for a provider that is down.
    const options = captcha === UNAVAILABLE ? { deadlineMs: UNVERIFIED_MS_MAX } : {};
    const explain = (/** @type {unknown} */ failure) => Promise.reject(captcha === UNAVAILABLE ? new Said(failureText(error)) : failure);
    start(await anonymous.post("/v1/guests", { captcha }, options).catch(explain));
  }
  onDone();
}

/** @param {Login} login */
function welcome({ mode, accounts, guests_may_watch: isPublic }) {
  if (mode !== "trusted" && !isPublic) {
    return t("You need to log in to use this site.");
  }
  if (accounts) {
    return t("Create an account to see your tickets on every device.");
  }
  return mode === "trusted" ? t("This site does not require a login.") : t("Log in to buy tickets or place bids. You can browse without logging in.");
}

/** @param {Login} login @param {OpenId | undefined} provider @param {() => void} onDone runs after a login */
export function offerLogin(login, provider, onDone) {
  const [message, anonymous] = [at("login-message"), new PageClient()];
  if (provider) {
    at("provider").textContent = t("Continue to {host}", { host: new URL(provider.address).host });
    at("provider").classList.toggle("primary", !login.accounts);
    at("provider").addEventListener("click", () => attempt(message, () => provider.begin()));
  }
  show(at("provider-part"), Boolean(provider));
  at("guest").addEventListener("click", () => attempt(message, () => logInAsGuest(anonymous, onDone)));
  show(at("guest-part"), login.guests_may_buy ?? false);
  onSubmit(at("token-form"), message, () => startChecked({ access_token: filled(at("token"), t("Please paste a token.")) }).then(onDone));
  // Staff, such as those at the door, may have a token even if the site offers other ways. They use the login page.
  const isOnlyWay = !provider && !login.accounts && !login.guests_may_buy;
  const isForBuyers = at("token-part").closest("dialog") !== null;
  show(at("token-part"), login.mode !== "trusted" && (isOnlyWay || !isForBuyers));
  at("token-part").toggleAttribute("open", !provider && !login.accounts);
  if (isForBuyers) {
    at("login-text").after(at("guest-part"));
  }
  at("login-text").textContent = welcome(login);
  if (login.accounts) {
    offerAccounts(login.accounts, welcome(login), onDone);
  }
}
