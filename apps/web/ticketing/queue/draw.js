/**
 * Checks the draw of a waiting room in the browser, from what the gateway publishes:
 *
 *     seal = hash(secret)     list ──► digest     seed = hash(secret, chance, digest, event)     order = sorted by hash(seed, number)
 *
 * The formulas are those of docs/guides/waiting-room.md. What it deliberately does not do: convince whoever does not trust the
 * site that this file comes from. For them there is verify_order.py, which they can read and run themselves.
 */
/** @import { Page, QueueEntry, WaitingRoom } from "../../../../client/npm/spacegrid.js" */
import { t } from "../../common/language.js";
import { scoreOf } from "./queueposition.js";
import { bytesOf, sha256 } from "../../common/sha256.js";

const ROWS_A_PAGE = 1_000;

const text = new TextEncoder();
const digitsOf = (/** @type {Uint8Array} */ bytes) => Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join("");
/** @param {string} label @param {...Uint8Array} parts */
const hash = (label, ...parts) => sha256(text.encode(label), ...parts);

/** What is published of a secret before the draw; both in hexadecimal digits. @param {string} secret */
export const sealOf = (secret) => digitsOf(hash("spacegrid room commitment", bytesOf(secret)));

/** @param {(path: string) => Promise<any>} get @param {string} path @param {(count: number) => void} onProgress */
async function publishedList(get, path, onProgress) {
  /** @type {QueueEntry[]} */
  const rows = [];
  /** @type {string | undefined} */
  let next;
  do {
    const after = next === undefined ? "" : `&after=${next}`;
    /** @type {Page<QueueEntry>} */
    const page = await get(`${path}/order?limit=${ROWS_A_PAGE}${after}`);
    rows.push(...page.items);
    onProgress(rows.length);
    next = page.next;
  } while (next !== undefined);
  return rows;
}

/** The numbers of the list in the order that the seed gives. @param {Uint8Array} seed @param {QueueEntry[]} rows */
function drawn(seed, rows) {
  const scores = rows.map(({ number }) => ({ number, score: digitsOf(scoreOf(seed, number)) }));
  scores.sort((a, b) => (a.score === b.score ? a.number - b.number : a.score < b.score ? -1 : 1));
  return scores.map(({ number }) => number);
}

/**
 * How many took part, and what does not agree, in words for people. `commitment` is the seal as it was seen before the
 * draw; `own` is the visitor's entry if they were early, else null.
 * @param {string} eventId
 * @param {{get: (path: string) => Promise<any>, commitment: string, own: QueueEntry | null, onProgress: (count: number) => void}} options
 */
export async function checkDraw(eventId, { get, commitment, own, onProgress }) {
  const path = `/v1/events/${eventId}/waiting-room`;
  /** @type {WaitingRoom} */
  const room = await get(path);
  const rows = await publishedList(get, path, onProgress);
  /** @type {string[]} */
  const wrong = [];
  const must = (/** @type {boolean} */ isSo, /** @type {string} */ otherwise) => isSo || wrong.push(otherwise);

  const secret = bytesOf(room.secret ?? "");
  must(sealOf(room.secret ?? "") === commitment, t("The secret does not match the fingerprint published before the draw."));
  const isWhole = rows.length === room.early && rows.every((row, index) => row.number === index);
  must(isWhole, t("The list is incomplete."));
  must(own === null || rows[own.number]?.pseudonym === own.pseudonym, t("You are not on the list."));
  const digest = rows.reduce((before, row) => sha256(before, bytesOf(row.pseudonym)), new Uint8Array(32));
  must(digitsOf(digest) === room.list_digest, t("The list was changed after it was closed."));
  const event = bytesOf(eventId.replaceAll("-", ""));
  const seed = hash("spacegrid room seed", secret, bytesOf(room.entropy ?? ""), digest, event);
  must(digitsOf(seed) === room.seed, t("The order does not follow from the secret, the random value and the list."));
  const isDrawn = drawn(seed, rows).every((number, rank) => rows[number]?.rank === rank);
  must(isDrawn, t("A participant has a position that does not match the draw."));
  return { people: rows.length, wrong };
}
