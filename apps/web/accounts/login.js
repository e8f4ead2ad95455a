/**
 * Where people log in: to an account, at the identity provider, which sends them back here, as a guest, or with a token that
 * they were given.
 */
/** @import { Tokens } from "./openid.js" */
/** @import { Login } from "../../../client/npm/spacegrid.js" */
import { logInLinked } from "./accounts.js";
import { offerAccounts } from "./entrance.js";
import { attempt, filled, onSubmit } from "./forms.js";
import { comeBackTo, description, goBack, isOwnToken, start, takeWish } from "./identity.js";
import { t } from "../common/language.js";
import { LoginFailed, OpenId } from "./openid.js";
import { at, codeOf, say, show, startPage } from "../common/page.js";
import { PageClient } from "../common/partial.js";
import { bearer, Spacegrid } from "../../../client/npm/spacegrid.js";

const message = at("login-message");
const nobody = new PageClient();

/** Sends the visitor back with a login, once the gateway has taken its token. @param {Tokens} tokens */
async function enter(tokens) {
  const tried = new Spacegrid({ identity: bearer(async () => tokens.access_token) });
  try {
    await tried.get("/v1/me/holds?limit=1", { partial: true });
  } catch (error) {
    throw codeOf(error) === "unauthenticated" ? new LoginFailed(t("This login is not valid. It may have expired, or belong to another site.")) : error;
  } finally {
    tried.close();
  }
  start(tokens);
  goBack();
}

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

/** @param {Login} login @param {OpenId} [provider] */
function offer(login, provider) {
  if (provider) {
    at("provider").textContent = t("Continue to {host}", { host: new URL(provider.address).host });
    at("provider").classList.toggle("primary", !login.accounts);
    at("provider").addEventListener("click", () => attempt(message, () => provider.begin()));
  }
  show(at("provider-part"), Boolean(provider));
  at("guest").addEventListener("click", () => attempt(message, async () => enter(await nobody.post("/v1/guests", {}))));
  show(at("guest-part"), login.guests_may_buy ?? false);
  onSubmit(at("token-form"), message, () => enter({ access_token: filled(at("token"), t("Please paste a token.")) }));
  // Beside other ways those who work here may still have one, such as people at a door.
  show(at("token-part"), login.mode !== "trusted");
  at("token-part").toggleAttribute("open", !provider && !login.accounts);
  at("login-text").textContent = welcome(login);
  if (login.accounts) {
    offerAccounts(login.accounts, welcome(login));
  }
  at("main").setAttribute("aria-busy", "false");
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
  offer(login, provider);
  say(message, "error", failure);
}

startPage();
main().catch(() => say(message, "error", t("The service is temporarily unavailable. Please reload this page.")));
