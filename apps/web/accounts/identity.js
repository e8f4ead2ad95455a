/**
 * Who the visitor is, as the gateway's mode wants it (GET /v1/login).
 *
 * `trusted`: the gateway believes an id; it is made here at the first visit and kept in the browser.
 * `token`: the visitor is a guest until they log in. The login is kept for this tab only, renewed before it runs out
 * where the provider gives refresh tokens, and ended at the gateway and the provider by logging out.
 * In both modes people may have an account of the house. Its login is kept on the device, for all tabs.
 */
/**
 * @import { Identity, Login } from "../../../client/npm/spacegrid.js"
 * @import { Tokens } from "./openid.js"
 * @import { Entered } from "../../../client/npm/calls.js"
 * @typedef {{token: string, startsAt: number, endsAt: number, refreshToken: string | null, isOfProvider: boolean,
 *   name: string, isOfAccount?: boolean}} Session times by the own clock
 * @typedef {(what: "logged_in" | "renewed" | "ending" | "ended" | "named", token: string) => void} SessionListener
 */
import { bearer, Spacegrid, SpacegridError, trusted } from "../../../client/npm/spacegrid.js";
import { claimsOf, LoginFailed, OpenId } from "./openid.js";
import { emptyPocket } from "../ticketing/shop/pocket.js";
import { leaveNothing, successor } from "./renewal.js";
import { ACCOUNT_AS, PAYER_AS, QUEUED_AS, SESSION_AS, storedSession, VISITOR_AS } from "./storedlogin.js";
import { device, forgetTexts, store, stored, tab } from "../common/storage.js";

const RETURN_AS = "spacegrid.return";
const NAME_CHARS_MAX = 40;
/** A token is renewed this long before its end, or at half its life where that is later. */
const RENEW_BEFORE_MS = 60_000;
const RENEW_AGAIN_MS = 5_000;
/** Requests wait for a renewal, so it gives up sooner than they do. */
const RENEW_MS_MAX = 8_000;

function randomUuid() {
  const bytes = crypto.getRandomValues(new Uint8Array(16));
  bytes[6] = (bytes[6] & 0x0f) | 0x40;
  bytes[8] = (bytes[8] & 0x3f) | 0x80;
  const hex = Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join("");
  return [hex.slice(0, 8), hex.slice(8, 12), hex.slice(12, 16), hex.slice(16, 20), hex.slice(20)].join("-");
}

// ---- mode `trusted`

/** @type {{id: string, name: string}} */
let visitor = stored(device, VISITOR_AS);
if (typeof visitor?.id !== "string") {
  visitor = { id: randomUuid(), name: "" };
}

/** What the visitor is to the house besides: believed in mode `trusted` only. */
let role = "";

/** Has this page act for somebody who has a role; elsewhere the login says so. @param {"steward" | "manager"} name */
export function actAs(name) {
  role = name;
}

/** For when the id has become an account's: nobody else at this device may go on with it. */
export function becomeStranger() {
  visitor = { id: randomUuid(), name: "" };
  store(device, VISITOR_AS, null);
}

// ---- logins

/** Null for a guest. @type {Session | null} */
let session = storedSession();
/** @type {Promise<void> | null} */
let renewing = null;
/** While the gateway is asked to end the login: the connection may say that it has ended before the answer comes. */
let isLeaving = false;
let timer = 0;
/** @type {Set<SessionListener>} */
const listeners = new Set();

/**
 * Tells `renewed` with the fresh token, `ending` when the visitor must log in again soon, `ended`, and `named`.
 * @param {SessionListener} listener
 */
export function onSession(listener) {
  listeners.add(listener);
}

/** @param {Parameters<SessionListener>[0]} what */
const tell = (what) => listeners.forEach((listener) => listener(what, session?.token ?? ""));

/**
 * What a provider's answer stands for; `access_token` alone will do. `before` is the session that it renews.
 * @param {Tokens} tokens
 * @param {Session | null} before
 * @returns {Session}
 */
function sessionOf(tokens, before) {
  const claims = claimsOf(tokens.access_token) ?? {};
  const about = claimsOf(tokens.id_token ?? "") ?? claims;
  return {
    token: tokens.access_token,
    startsAt: Date.now(),
    endsAt: tokens.expires_in ? Date.now() + tokens.expires_in * 1_000 : (claims.exp ?? 0) * 1_000,
    refreshToken: tokens.refresh_token ?? before?.refreshToken ?? null,
    isOfProvider: Boolean(tokens.id_token ?? before?.isOfProvider),
    name: before?.name ?? about.name ?? about.preferred_username ?? String(about.sub ?? "").slice(0, 8),
  };
}

/** @param {Session} next */
function enter(next) {
  session = next;
  store(tab, SESSION_AS, next.isOfAccount ? null : next);
  if (next.isOfAccount) {
    store(device, ACCOUNT_AS, next);
    store(device, QUEUED_AS, null);
  }
  watchEnd(session);
}

/** Takes the tokens of a login. @param {Tokens} tokens */
export function start(tokens) {
  enter(sessionOf(tokens, null));
}

/** Takes the login of an account. @param {Entered} entered @param {{name?: string, isOfProvider?: boolean}} [more] */
export function startAccount(entered, more = {}) {
  const before = hasAccount() && userOf(session) === entered.user ? session : null;
  const isRenewal = session !== null;
  enter({ ...sessionOf(entered, before), name: before?.name ?? "", isOfProvider: session?.isOfProvider ?? false, ...more, isOfAccount: true });
  isRenewal && tell("renewed");
}

/** Notifies the session's listeners with `logged_in`: an anonymous visitor has logged in, and stays on this page. */
export function announceLogin() {
  store(tab, RETURN_AS, null);
  tell("logged_in");
}

/** @param {Session | null} one */
const userOf = (one) => claimsOf(one?.token ?? "")?.sub;

export const hasAccount = () => session?.isOfAccount ?? false;

/** Whether the visitor has logged in, in whichever way. */
export const hasLogin = () => session !== null;

/** Whether the login names a role. It is for what pages offer: the gateway decides. @param {string} name */
export const hasRole = (name) => claimsOf(session?.token ?? "")?.roles?.includes(name) ?? false;

/** Whether a token is of the same person as the visitor's account. @param {string} other */
export const isOwnToken = (other) => hasAccount() && claimsOf(other)?.sub === userOf(session);

/** Has the visitor called so on this device. @param {string} name */
export function rename(name) {
  const short = name.trim().slice(0, NAME_CHARS_MAX);
  if (session === null) {
    visitor.name = short;
    store(device, VISITOR_AS, visitor);
  } else {
    enter({ ...session, name: short });
  }
  tell("named");
}

/** The visitor is a guest again. */
export function forget() {
  clearTimeout(timer);
  if (session !== null) {
    emptyPocket();
  }
  if (hasAccount()) {
    forgetTexts();
    store(device, ACCOUNT_AS, null);
  }
  [PAYER_AS, QUEUED_AS].forEach((name) => stored(device, name)?.token === session?.token && store(device, name, null));
  session = null;
  store(tab, SESSION_AS, null);
}

/** Shares a guest's login with this browser's other tabs, because a bank's app may return to a new one. */
export function keepOnDevice() {
  store(device, PAYER_AS, session);
}

/** Shares a guest's login with this browser's other tabs while the guest is in a waiting room. @param {boolean} isQueued */
export function keepWhileQueued(isQueued) {
  guestsRole() === "buyer" && store(device, QUEUED_AS, isQueued ? session : null);
}

/** How long a session needs no renewal. @param {Session} session */
function freshMs({ startsAt, endsAt }) {
  return endsAt - Math.min(RENEW_BEFORE_MS, (endsAt - startsAt) / 2) - Date.now();
}

/** @param {Session} session */
function watchEnd(session) {
  clearTimeout(timer);
  timer = setTimeout(nearEnd, Math.min(freshMs(session), 2 ** 31 - 1));
}

async function nearEnd() {
  if (session === null) {
    return;
  }
  const leftMs = session.endsAt - Date.now();
  if (session.refreshToken) {
    // Also after the end: this device may have slept.
    await renew();
  } else if (leftMs <= 0) {
    forget();
    tell("ended");
  } else {
    tell("ending");
    timer = setTimeout(nearEnd, leftMs);
  }
}

/** There will be no fresh token; the present one lasts a little. */
function renewNoMore() {
  if (session !== null) {
    session.refreshToken = null;
    void nearEnd();
  }
}

/** For what is asked with no token. */
const nobody = new Spacegrid({ deadlineMs: RENEW_MS_MAX });

/** A fresh token of the account, or of a number that has moved into it. @param {string} [user] @returns {Promise<Entered>} */
export function accountToken(user) {
  return nobody.post("/v1/accounts/renew", { refresh_token: session?.refreshToken, user });
}

async function renewAccount() {
  /** Another tab may have logged in anew while this one slept. @type {Session | null} */
  const kept = stored(device, ACCOUNT_AS);
  if (kept !== null && userOf(kept) === userOf(session)) {
    session = kept;
  }
  const asked = session?.refreshToken;
  // They may have logged out or in meanwhile.
  const isSame = () => session?.refreshToken === asked;
  try {
    const entered = await accountToken();
    if (isSame()) {
      startAccount(entered);
    }
  } catch (error) {
    if (!(error instanceof SpacegridError && error.code === "unauthenticated")) {
      throw error;
    }
    if (isSame()) {
      forget();
      tell("ended");
    }
  }
}

/** Gets a fresh token, once for all who ask at the same time, in this tab and in others. */
function renew() {
  renewing ??= (async () => {
    try {
      if (hasAccount()) {
        await renewAccount();
        return;
      }
      const { provider } = await description();
      if (!provider || !session?.refreshToken) {
        // Since the login this site has given up its provider.
        renewNoMore();
        return;
      }
      const isFresh = (/** @type {Session} */ other) => freshMs(other) > 0;
      const next = await successor(session, isFresh, async (last) =>
        sessionOf(await new OpenId(provider).refresh(last.refreshToken ?? ""), last),
      );
      // They may have logged out meanwhile.
      if (session !== null) {
        enter(next);
        tell("renewed");
      }
    } catch (error) {
      if (error instanceof LoginFailed && error.isFinal) {
        renewNoMore();
      } else if (session !== null) {
        timer = setTimeout(nearEnd, RENEW_AGAIN_MS);
      }
    } finally {
      renewing = null;
    }
  })();
  return renewing;
}

async function token() {
  if (session?.refreshToken && session.endsAt <= Date.now()) {
    await renew();
  }
  return session?.token ?? "";
}

/** For when a token was refused: an account's also ends when its roles change, and the login goes on. */
export async function isStillLoggedIn() {
  if (hasAccount() && !isLeaving) {
    await renew();
  }
  return hasAccount();
}

/** As `fetch`; where an account's token is refused, it asks once more with a fresh one. @type {typeof fetch} */
export async function renewingFetch(address, request) {
  const response = await fetch(address, request);
  if (response.status !== 401 || !hasAccount()) {
    return response;
  }
  const refusal = await response.clone().json().catch(() => null);
  if (refusal?.code !== "unauthenticated" || !(await isStillLoggedIn())) {
    return response;
  }
  const headers = new Headers(request?.headers);
  headers.set("Authorization", `Bearer ${await token()}`);
  return fetch(address, { ...request, headers });
}

/** Goes along with what another tab did to the account's login. */
function followOtherTabs() {
  /** @type {Session | null} */
  const kept = stored(device, ACCOUNT_AS);
  if (kept === null) {
    if (hasAccount()) {
      forget();
      tell("ended");
    }
  } else if (hasAccount() && userOf(kept) === userOf(session)) {
    session = kept;
    watchEnd(kept);
    tell("renewed");
    tell("named");
  } else if (location.pathname === "/login") {
    store(tab, SESSION_AS, null);
    goBack();
  } else if (session === null || hasAccount()) {
    location.reload();
  }
}

addEventListener("storage", ({ key }) => key === ACCOUNT_AS && followOtherTabs());
// A page that the browser kept for its back button has heard nothing meanwhile.
addEventListener("pageshow", ({ persisted }) => {
  if (persisted && stored(tab, SESSION_AS) === null && userOf(storedSession()) !== userOf(session)) {
    location.reload();
  }
});

if (session !== null) {
  watchEnd(session);
}

// ---- both

/** @type {Promise<Login> | null} */
let asked = null;

/** How people log in here, and whether they pay here. */
export function description() {
  asked ??= fetch("/v1/login")
    .then((response) => (response.ok ? response.json() : Promise.reject(new Error(response.statusText))))
    .catch((error) => {
      asked = null;
      throw error;
    });
  return asked;
}

/** Whether people can have accounts here. */
export const offersAccounts = async () => Boolean((await description()).accounts);

/** Whether the gateway knows the visitor; guests may only look. */
export async function isKnown() {
  return (await description()).mode === "trusted" || session !== null;
}

/** What is the same for one person and for nobody else, so that this device mixes nobody's things up; nothing for guests. */
export async function ownName() {
  if (session === null) {
    return (await description()).mode === "trusted" ? visitor.id : "";
  }
  const { iss, sub } = claimsOf(session.token) ?? {};
  return sub ? `${iss} ${sub}` : "";
}

/** What the visitor is who has no account; nothing for whoever has. */
function guestsRole() {
  const claims = claimsOf(session?.token ?? "");
  const role = claims?.iss === "spacegrid" && !hasAccount() ? claims.roles?.join() : "";
  return ["buyer", "holder"].includes(role ?? "") ? role : "";
}

/** Whether the visitor has a login without an account, which only this tab knows. */
export const isPassing = () => guestsRole() !== "";

/** Whether the visitor came by a link in a mail, which shows tickets and does nothing with them. */
export const isByLink = () => guestsRole() === "holder";

/** Takes a login that may do more than the one before, of the same visitor. Returns its token. @param {Tokens} tokens */
export function rise(tokens) {
  enter(sessionOf(tokens, null));
  return tokens.access_token;
}

/** What the visitor is called, on this device only: others see an alias. Nothing where they have not said it. */
export async function visitorName() {
  if (session === null) {
    return (await description()).mode === "trusted" ? visitor.name : "";
  }
  // A guest's token has a number for a name.
  return isPassing() && userOf(session)?.startsWith(session.name) ? "" : session.name;
}

/** For the client: how requests and the connection say who asks. @returns {Identity} */
export function identity() {
  /** @type {Identity} */
  const guest = { headers: async () => ({}), query: async () => ({}) };
  const known = bearer(token, renewingFetch);
  const now = async () => {
    if (session === null && (await description()).mode === "trusted") {
      store(device, VISITOR_AS, visitor);
      const named = trusted(visitor.id);
      return role === "" ? named : { ...named, headers: async () => ({ ...(await named.headers()), "X-Roles": role }) };
    }
    return session === null ? guest : known;
  };
  return { headers: async () => (await now()).headers(), query: async (url) => (await now()).query(url) };
}

// ---- going to log in, and back

/** Leaves for the page where people log in; they come back to where they are now. */
export function goToLogin() {
  leaveFor("/login");
}

/** The same for those who probably have no account yet. */
export function goToRegister() {
  leaveFor("/login?register");
}

/** @param {string} address */
function leaveFor(address) {
  const path = location.pathname === "/login" ? wayBack() : location.pathname + location.search + location.hash;
  store(tab, RETURN_AS, { path, isAsked: true });
  location.assign(address);
}

/** Where `goBack` leads. @returns {string} */
export const wayBack = () => stored(tab, RETURN_AS)?.path ?? "/";

/** Has `goBack` lead there. @param {string} path */
export function comeBackTo(path) {
  store(tab, RETURN_AS, { path, isAsked: false });
}

/** Whether the visitor has just asked to log in; says so once. */
export function takeWish() {
  const wish = stored(tab, RETURN_AS);
  if (wish?.isAsked) {
    store(tab, RETURN_AS, { ...wish, isAsked: false });
  }
  return Boolean(wish?.isAsked);
}

/** Goes back to where the visitor was before they logged in. */
export function goBack() {
  const address = new URL(wayBack(), location.origin);
  store(tab, RETURN_AS, null);
  location.replace(address.origin === location.origin ? address : "/");
}

/** Ends the login of this tab alone. Links in mails go on leading to the visitor's tickets. */
export function leave() {
  forget();
  forgetTexts();
  leaveNothing();
  location.assign("/");
}

/** Ends the login on all devices, and at the provider. */
export const logOut = () => endLogin("/v1/logout");

/** Ends an account's login on this device alone. @param {string} sessionId */
export const logOutHere = (sessionId) => endLogin("/v1/account/end-session", { session_id: sessionId });

/** @param {string} path @param {object} [body] */
async function endLogin(path, body) {
  const { provider } = await description();
  const isOfProvider = session?.isOfProvider;
  // An account's token may have ended by itself, which would be taken for the end of its login.
  await isStillLoggedIn();
  const headers = { Authorization: `Bearer ${await token()}`, "Content-Type": "application/json" };
  isLeaving = true;
  const response = await fetch(path, { method: "POST", headers, body: body && JSON.stringify(body) }).catch(() => null);
  // What does not count any more is out already.
  if (!response?.ok && response?.status !== 401) {
    isLeaving = false;
    throw new Error("the gateway did not end the login");
  }
  const address = provider && isOfProvider ? await new OpenId(provider).logoutAddress().catch(() => null) : null;
  forget();
  forgetTexts();
  leaveNothing();
  location.assign(address ?? "/");
}
