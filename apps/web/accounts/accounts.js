/** Account login: requests a one-time code, and logs in with that code or another credential. */
/** @import { Entered } from "../../../client/npm/calls.js" */
/** @import { Identity } from "../../../client/npm/spacegrid.js" */
import { becomeStranger, description, hasAccount, hasLogin, identity, renewingFetch, startAccount } from "./identity.js";
import { language } from "../common/language.js";
import { withLoginSteps } from "./loginsteps.js";
import { PageClient } from "../common/partial.js";
import { bearer, Spacegrid, SpacegridError } from "../../../client/npm/spacegrid.js";
import { device, forgetTexts, store, stored } from "../common/storage.js";

/** Storage key of the device token. It survives a logout, and exempts this device from throttling caused by other people's login attempts. */
const DEVICE_AS = "spacegrid.device";
/** Timeout for fetching the user's name. After it, the header shows no name. */
const NAME_MS_MAX = 3_000;

/** User-agent strings also name other browsers and systems, so the first match wins. */
const BROWSERS = Object.entries({ Edge: /Edg\w*\//, Opera: /OPR\//, Yandex: /YaBrowser/, "Samsung Internet": /SamsungBrowser/, Firefox: /Firefox|FxiOS/, Chrome: /Chrome|CriOS/, Safari: /Safari/ });
const SYSTEMS = Object.entries({ iPhone: /iPhone/, iPad: /iPad/, Android: /Android/, Windows: /Windows/, Mac: /Macintosh/, ChromeOS: /CrOS/, Linux: /Linux/ });

/** A label that lets users recognise this device in their session list: "Firefox, Android". */
export const deviceLabel = () => [BROWSERS, SYSTEMS].flatMap((all) => all.find(([, sign]) => sign.test(navigator.userAgent))?.[0] ?? []).join(", ");

/**
 * Posts as `asker`. If that session has expired, retries anonymously, since an expired session is the usual reason to log in.
 * @param {Identity | undefined} asker
 * @param {string} path
 * @param {object} body
 * @returns {Promise<any>}
 */
async function ask(asker, path, body) {
  const client = new PageClient({ identity: asker, fetch: renewingFetch });
  try {
    return await client.post(path, { ...body, language, device: stored(device, DEVICE_AS) ?? undefined });
  } catch (error) {
    if (asker && hasLogin() && error instanceof SpacegridError && (error.cause ?? error).code === "unauthenticated") {
      return await ask(undefined, path, body);
    }
    throw error;
  } finally {
    client.close();
  }
}

/** Requests a one-time code for an email address, a phone number or a username. @param {string} who @returns {Promise<{good_for_s: number}>} */
export const askCode = (who) => ask(identity(), "/v1/accounts/code", { who });

/** @param {Identity | undefined} asker @param {object} proof @returns {Promise<Entered>} */
async function prove(asker, proof) {
  // An empty version makes the gateway ask for consent if this login would create an account.
  const consent = (await description()).accounts?.consent ? "" : undefined;
  return withLoginSteps((more) => ask(asker, "/v1/accounts/login", { consent, ...proof, ...more, label: deviceLabel() }));
}

/** @param {Entered} entered @param {{isOfProvider?: boolean}} [more] */
async function take(entered, more) {
  const client = new Spacegrid({ identity: bearer(async () => entered.access_token), deadlineMs: NAME_MS_MAX });
  const { name = "" } = await client.get("/v1/person").catch(() => ({}));
  client.close();
  store(device, DEVICE_AS, entered.device);
  startAccount(entered, { name, ...more });
}

/** Logs in from the visitor's current identity, so that their earlier purchases carry over to the account. @param {object} proof */
export async function logIn(proof) {
  const wasGuest = !hasLogin();
  const entered = await prove(identity(), proof);
  if (wasGuest) {
    becomeStranger();
  }
  await take(entered);
}

/** Logs in without carrying purchases over: a login link that was not requested on this device may belong to a stranger's account. @param {object} proof */
export async function logInAfresh(proof) {
  const entered = await prove(undefined, proof);
  if (hasAccount()) {
    forgetTexts();
  }
  await take(entered);
}

/** Logs in to the account linked to an identity provider's token. Returns false if there is no such account. @param {string} token */
export async function logInLinked(token) {
  try {
    await take(await prove(bearer(async () => token), { provider: true }), { isOfProvider: true });
    return true;
  } catch (error) {
    if (error instanceof SpacegridError && error.code === "not_found") {
      return false;
    }
    throw error;
  }
}
