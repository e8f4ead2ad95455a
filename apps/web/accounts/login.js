/**
 * Where people log in: to an account, at the identity provider, which sends them back here, as a guest, or with a token that
 * they were given.
 */
/** @import { Tokens } from "./openid.js" */
/** @import { Login } from "../../../client/npm/spacegrid.js" */
import { logInLinked } from "./accounts.js";
import { attempt } from "./forms.js";
import { comeBackTo, description, goBack, isOwnToken, takeWish } from "./identity.js";
import { t } from "../common/language.js";
import { offerLogin, startChecked } from "./loginform.js";
import { LoginFailed, OpenId } from "./openid.js";
import { at, codeOf, say, startPage } from "../common/page.js";
import { PageClient } from "../common/partial.js";

const message = at("login-message");
const nobody = new PageClient();

/** Sends the visitor back with a login, once the gateway has taken its token. @param {Tokens} tokens */
const enter = (tokens) => startChecked(tokens).then(goBack);

/** Lets in who has bought without an account and comes from a mail. @param {string} page @param {string | null} link */
async function enterFromMail(page, link) {
  history.replaceState(null, "", location.pathname);
  comeBackTo(`/${page}`);
  /** @type {Tokens} */
  const tokens = await nobody.post("/v1/guests/return", { link }).catch((error) => {
    const isRefused = ["unauthenticated", "forbidden", "bad_request"].includes(codeOf(error));
    throw isRefused ? new LoginFailed(t("This link is incomplete or has expired. Please use the link in our latest email.")) : error;
  });
  // Their account may do more than the link.
  if (isOwnToken(tokens.access_token)) {
    goBack();
  } else {
    await enter(tokens);
  }
}

/** @param {Login} login @param {OpenId} provider @param {URLSearchParams} parameters */
async function enterFromProvider(login, provider, parameters) {
  // A code is good once: a reload must not show it again.
  history.replaceState(null, "", location.pathname);
  const tokens = await provider.finish(parameters);
  if (login.accounts && (await logInLinked(tokens.access_token))) {
    goBack();
  } else {
    await enter(tokens);
  }
}

/** What is to be done for whoever arrives so, before anything is offered. @param {Login} login @param {OpenId} [provider] */
function arrival(login, provider) {
  const parameters = new URLSearchParams(location.search);
  const shown = new URLSearchParams(location.hash.slice(1));
  const page = ["orders", "person"].find((name) => shown.has(name));
  if (page !== undefined) {
    return () => enterFromMail(page, shown.get(page));
  }
  if (provider && parameters.has("state") && (parameters.has("code") || parameters.has("error"))) {
    return () => enterFromProvider(login, provider, parameters);
  }
  const isOnlyWay = !login.guests_may_buy && !login.accounts;
  return provider && takeWish() && isOnlyWay ? () => provider.begin() : null;
}

async function main() {
  const login = await description();
  const provider = login.provider && new OpenId(login.provider);
  const deed = arrival(login, provider);
  if (deed) {
    await attempt(message, deed);
    if (message.hidden) {
      // The browser may keep this page for its back button.
      addEventListener("pageshow", ({ persisted }) => persisted && location.reload());
      return;
    }
  }
  const failure = message.textContent ?? "";
  offerLogin(login, provider, goBack);
  at("main").setAttribute("aria-busy", "false");
  say(message, "error", failure);
}

startPage();
main().catch(() => say(message, "error", t("The service is temporarily unavailable. Please reload this page.")));
