/** The queue's HTTP requests, without the client: retries, errors in the visitor's language, and the server's time. */
import { t } from "../../common/language.js";

const TIMEOUT_MS = 15_000;
const RETRY_FIRST_MS = 500;
const RETRY_MS_MAX = 8_000;
/** The `Date` header has whole seconds, so the browser's clock counts unless it is further off. */
const CLOCK_TOLERANCE_MS = 2_000;
const TRANSIENT = new Set(["overloaded", "rate_limited", "unavailable"]);

/** The sentences of refusals.js that the queue needs. That module would triple the page. @type {Record<string, string>} */
const SENTENCES = {
  bad_request: t("Some of your details are not valid. Please check them and try again."),
  unauthenticated: t("Please log in to continue."),
  forbidden: t("You do not have permission to do this."),
  not_found: t("We could not find this. It may have been removed."),
  waiting_room_full: t("The waiting room is full."),
  sold_out: t("This event is sold out."),
  event_cancelled: t("This event is cancelled."),
  event_over: t("This event has ended."),
  on_sale_closed: t("Ticket sales have ended."),
  too_many_buyers: t("Too many customers of this event share your network or email address. Please use a login that you already have, or another network."),
  mailbox_has_place: t("Your email address already has a position in this queue. Please continue on the device where you joined."),
  too_many_joins: t("You have joined this queue too often. Please contact the organiser."),
  place_in_use: t("You already have seats in another tab or login. Please continue there."),
  captcha_required: t("We could not verify that you are a person. Please try again, or log in to an account."),
  wrong_code: t("This code is incorrect or has expired. Please request a new one."),
  too_many_codes: t("Too many codes were requested. Please try again in an hour."),
  quota_exceeded: t("You have reached a limit. Please try again later."),
  rate_limited: t("Too many requests. Please wait a moment."),
  overloaded: t("We are very busy right now. Please try again in a moment."),
  unavailable: t("We cannot reach the server. Please check your connection and try again."),
};
const OTHERWISE = t("This is not possible right now. Please reload the page and try again.");

export class Rejected extends Error {
  isSaid = true;

  /** @param {string} code @param {unknown} [detail] */
  constructor(code, detail) {
    super(SENTENCES[code] ?? OTHERWISE);
    this.code = code;
    this.detail = detail;
  }
}

/** @param {unknown} error */
export const rejectionCode = (error) => (error instanceof Rejected ? error.code : "");

/** @param {unknown} error */
export const describe = (error) => (error instanceof Rejected ? error.message : SENTENCES.unavailable);

let clockOffsetMs = 0;

export const serverNow = () => Date.now() + clockOffsetMs;

/** @param {Headers} headers */
function noteTime(headers) {
  // A cache's copy may have an old date.
  const offsetMs = headers.has("age") ? NaN : Date.parse(headers.get("date") ?? "") + 500 - Date.now();
  if (Math.abs(offsetMs - clockOffsetMs) > CLOCK_TOLERANCE_MS) {
    clockOffsetMs = offsetMs;
  }
}

const newKey = () => Array.from(crypto.getRandomValues(new Uint8Array(16)), (byte) => byte.toString(16).padStart(2, "0")).join("");

/**
 * Sends a request, and repeats it with the same idempotency key while the gateway is busy or unreachable.
 * @param {string} method
 * @param {string} path
 * @param {{headers?: Record<string, string>, body?: object, patienceMs?: number}} options
 * @returns {Promise<any>}
 */
export async function request(method, path, { headers = {}, body, patienceMs = 60_000 }) {
  /** @type {Record<string, string>} */
  const own = method === "GET" ? {} : { "Idempotency-Key": newKey(), "Content-Type": "application/json" };
  const init = { method, headers: { ...headers, ...own }, body: body && JSON.stringify(body) };
  const endsAt = Date.now() + patienceMs;
  for (let pauseMs = RETRY_FIRST_MS; ; pauseMs = Math.min(pauseMs * 2, RETRY_MS_MAX)) {
    const response = await fetch(path, { ...init, signal: AbortSignal.timeout(TIMEOUT_MS) }).catch(() => null);
    const json = await response?.json().catch(() => null);
    if (response?.ok && json) {
      noteTime(response.headers);
      return json;
    }
    // A proxy's error page has no code.
    const code = json?.code ?? "unavailable";
    const waitMs = Math.max(pauseMs, Number(response?.headers.get("retry-after")) * 1_000 || 0) * (1 + Math.random());
    if (!TRANSIENT.has(code) || Date.now() + waitMs > endsAt) {
      throw new Rejected(code, json?.data);
    }
    await new Promise((done) => setTimeout(done, waitMs));
  }
}
