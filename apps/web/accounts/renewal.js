/**
 * Shares one token refresh among all tabs of a session. A duplicated tab has a copy of the refresh token, and a provider
 * with single-use refresh tokens revokes the session for all tabs when one is reused.
 *
 * So one tab refreshes while the others wait, and saves the new session in local storage, where suspended tabs also find it
 * later. The entry is encrypted with a key derived from the replaced refresh token, so only holders of that token can read it.
 */
/**
 * @import { Session } from "./identity.js"
 * @typedef {{name: string, start: string, sealed: string}} Left a stored entry: lookup name, IV and ciphertext, all in base64
 */
import { device, store, stored } from "../common/storage.js";

/** Name of the Web Lock that a tab holds during a refresh. */
const TURN = "spacegrid.renewal";
const LEFT_AS = "spacegrid.renewed";
/** The most sessions stored for other tabs; the oldest are dropped first. */
const LEFT_MAX = 16;
/** How long a write to local storage may take to reach another tab. */
const STORAGE_DELAY_MS_MAX = 10_000;
const STORAGE_POLL_MS = 50;

/** @param {number} ms */
const delay = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

/** @param {ArrayBuffer | Uint8Array<ArrayBuffer>} bytes */
const written = (bytes) => btoa(String.fromCharCode(...new Uint8Array(bytes)));
/** @param {string} text */
const read = (text) => Uint8Array.from(atob(text), (letter) => letter.charCodeAt(0));

/** Derives an entry's lookup name and encryption key from a session's refresh token. @param {Session} session */
async function sealFor({ refreshToken }) {
  const digest = await crypto.subtle.digest("SHA-512", new TextEncoder().encode(refreshToken ?? ""));
  const key = await crypto.subtle.importKey("raw", digest.slice(0, 32), "AES-GCM", false, ["encrypt", "decrypt"]);
  return { name: written(digest.slice(32)), key };
}

/** @returns {Left[]} */
function allLeft() {
  const left = stored(device, LEFT_AS);
  return Array.isArray(left) ? left : [];
}

/** @param {Session} before @param {Session} next */
async function leave(before, next) {
  const { name, key } = await sealFor(before);
  const iv = crypto.getRandomValues(new Uint8Array(12));
  const sealed = await crypto.subtle.encrypt({ name: "AES-GCM", iv }, key, new TextEncoder().encode(JSON.stringify(next)));
  store(device, LEFT_AS, [...allLeft(), { name, start: written(iv), sealed: written(sealed) }].slice(-LEFT_MAX));
  // Another tab can get its turn before it sees this write. Locks have no such delay, so one announces the entry.
  await new Promise((granted) => {
    void navigator.locks.request(name, { mode: "shared" }, (lock) => {
      granted(lock);
      return delay(STORAGE_DELAY_MS_MAX);
    });
  });
}

/** Finds a stored entry, and waits for one that is announced. @param {string} name */
async function findEntry(name) {
  for (let waitedMs = 0; ; waitedMs += STORAGE_POLL_MS) {
    const isAnnounced = await navigator.locks.request(name, { ifAvailable: true }, (lock) => !lock);
    const entry = allLeft().findLast((one) => one.name === name);
    if (entry || !isAnnounced || waitedMs >= STORAGE_DELAY_MS_MAX) {
      return entry;
    }
    await delay(STORAGE_POLL_MS);
  }
}

/** Follows the refreshes that other tabs have stored, and returns the latest session. @param {Session} session @returns {Promise<Session>} */
async function lastOf(session) {
  const { name, key } = await sealFor(session);
  const left = await findEntry(name);
  if (!left) {
    return session;
  }
  const opened = await crypto.subtle.decrypt({ name: "AES-GCM", iv: read(left.start) }, key, read(left.sealed));
  return lastOf(JSON.parse(new TextDecoder().decode(opened)));
}

/**
 * Returns the next session: another tab's if it is still fresh, or else the result of `renew` on the latest one.
 * @param {Session} session
 * @param {(session: Session) => boolean} isFresh
 * @param {(session: Session) => Promise<Session>} renew
 * @returns {Promise<Session>}
 */
export async function successor(session, isFresh, renew) {
  return navigator.locks.request(TURN, async () => {
    const last = await lastOf(session);
    if (last !== session && isFresh(last)) {
      return last;
    }
    const next = await renew(last);
    // A refresh token that is not rotated stays valid in every tab, so it need not be shared.
    if (next.refreshToken !== last.refreshToken) {
      await leave(last, next);
    }
    return next;
  });
}

/** Deletes the sessions stored for other tabs. */
export function leaveNothing() {
  store(device, LEFT_AS, null);
}
