/**
 * A client of a Spacegrid gateway: one file, an ES module, nothing to build and nothing to install.
 *
 *     import { Spacegrid } from "./spacegrid.js";
 *     const grid = new Spacegrid({ identity: trusted("6f0e2d52-3a5c-4c8e-9b58-1f2d3c4b5a69") });
 *     const bid = await grid.placeBid(auctionId, "150.00");
 *
 * What it takes care of:
 *  - one WebSocket, opened when it is first needed, kept alive, and opened again after a cut, with a growing,
 *    jittered pause or with the pause that the server's `goodbye` named;
 *  - subscriptions that go on after a cut where they stopped (cursors), so that each event comes once;
 *  - one promise a request, with a deadline. A request that was cut off or refused for a while is sent again
 *    under the same idempotency key until its deadline, so that it happens once;
 *  - one class of error a code of the protocol;
 *  - whether what was told is known to be current, also after the device slept;
 *  - the server's clock, whatever becomes of the device's own.
 *
 * What it deliberately does not do: keep state beyond cursors and open requests, draw anything, or decide who
 * the user is: that is the `identity` it is given.
 *
 * Types: spacegrid.d.ts beside this file, which `./spacegrid.js` means below. The protocol: docs/reference/protocol.md.
 * @module
 */
/**
 * @import { ClientEvents, Detail, Identity, Spacegrid as Declared, SpacegridOptions, Status } from "./spacegrid.js"
 * @import { errorOf as ErrorOf, CommandOptions, EntityHandlers, Handlers, Message, More, RequestOptions } from "./spacegrid.js"
 */
/**
 * What the server sends. What `data` is follows from the `type`, or from what was asked; errors have what comes after it.
 * @typedef {{type: string, id?: string | number | null, auction_id?: string, event_id?: string, topic?: string, topic_id?: string, cursor?: string,
 *   epoch?: string, timestamp?: number, data: any, code: string, message: string, detail?: Detail}} Told
 * @typedef {{type: string, key?: string, [field: string]: unknown}} Request
 * @typedef {{auction_id?: string, event_id?: string, topic?: string, topic_id?: string, entity?: string, compact?: boolean}} Topic by which fields messages name it
 * @typedef {{seats?: string[], quantity?: number, section?: string, pass?: string, [more: string]: unknown}} Choice
 * @typedef {{message: Request, attempt: number, until: number, spareMs: number, retry?: number, timer?: number,
 *   doubt: Doubt, lastError: SpacegridError | null, answer: (data: any) => void, fail: (error: SpacegridError) => void}} Waiting
 */

/** The WebSocket subprotocol. */
export const SUBPROTOCOL = "grid.v1.json";

const DEADLINE_MS_DEFAULT = 15_000;
const CONNECT_TIMEOUT_MS = 10_000;
const BACKOFF_MS_FIRST = 300;
const BACKOFF_MS_MAX = 15_000;
/** A connection that lived this long was good: the next pause is a short one again. */
const STABLE_AFTER_MS = 10_000;
/** How often it is looked whether the server is silent. */
const BEAT_MS = 500;
/** Silence after which the server is asked for a sign of life; it also refreshes the clock. */
const PING_INTERVAL_MS = 20_000;
/** What was told is in doubt where no sign of life came for so long, and the connection is given up after... */
const DOUBT_AFTER_MS = 5_000;
/** ... this. */
const PONG_TIMEOUT_MS = 10_000;
/** The same where every second counts: silence is noticed within 4 s. */
const URGENT = { pingIntervalMs: 1_200, doubtAfterMs: 1_500, pongTimeoutMs: 6_000, connectTimeoutMs: 4_000 };
const CALM = { pingIntervalMs: PING_INTERVAL_MS, doubtAfterMs: DOUBT_AFTER_MS, pongTimeoutMs: PONG_TIMEOUT_MS, connectTimeoutMs: CONNECT_TIMEOUT_MS };
/** With another gateway to go to, a silent one is left within about 5 s. */
const FAILOVER = { ...URGENT, pongTimeoutMs: 3_000 };
/** A beat that comes so much too late, or a device's clock that jumps so far, may mean that the device slept. */
const JUMP_MS_MIN = 1_000;
const LATE_MS_MIN = 5_000;
/** The server gives up who is silent for a minute: after a longer sleep there is nobody at the other end. */
const ASLEEP_MS_MAX = 55_000;
/** Requests waiting for an answer; the next is refused at once with `too_many_requests`. */
const REQUESTS_WAITING_MAX = 64;
/** The desk that every house has. */
const HOUSE_DESK = "6465736b-0000-8000-8000-000000000001";
/** Clock readings that are compared; the one with the shortest way is believed. */
const CLOCK_READINGS_MAX = 8;

/** Any failure of a request. `code` is stable, `message` is for people, `detail` for programs. */
export class SpacegridError extends Error {
  /** @override @type {More["cause"]} */
  cause;

  /** @param {string} code @param {string} message @param {More} [more] */
  constructor(code, message, more = {}) {
    super(message);
    this.cause = more.cause;
    this.name = this.constructor.name;
    this.code = code;
    this.detail = more.detail ?? null;
    this.status = more.status ?? null;
    /** Ask again with this key when the outcome is in doubt. */
    this.key = more.key ?? null;
    this.requestId = more.requestId ?? null;
  }

  /** Whether the same request with the same key may succeed later. */
  get isRetryable() {
    return RETRYABLE.has(this.code);
  }

  /** Whether the command may have been applied. */
  get isOutcomeUnknown() {
    return this.detail?.outcome === "unknown";
  }

  /** How long the server asks to wait, in ms, or null. */
  get retryAfterMs() {
    const wait = this.detail?.retry_after_ms;
    return typeof wait === "number" ? wait : null;
  }
}

export class BadRequest extends SpacegridError {}
export class Unauthenticated extends SpacegridError {}
export class Forbidden extends SpacegridError {}
export class NotFound extends SpacegridError {}
/** `minimum` is the least bid that would be taken. */
export class BidTooLow extends SpacegridError {
  get minimum() {
    return this.detail?.minimum ?? null;
  }
}
export class AuctionNotOpen extends SpacegridError {}
export class OwnBidLeads extends SpacegridError {}
export class ItemAlreadyOnAuction extends SpacegridError {}
/** `seats` are those that somebody else has. */
export class SeatTaken extends SpacegridError {
  get seats() {
    return this.detail?.seats ?? [];
  }
}
export class HoldExpired extends SpacegridError {}
export class HoldNotFound extends SpacegridError {}
export class TooManySeats extends SpacegridError {}
export class NotEnoughSeats extends SpacegridError {}
export class OnSaleClosed extends SpacegridError {}
export class WaitingRoomRequired extends SpacegridError {}
export class WaitingRoomFull extends SpacegridError {}
export class WaitingRoomState extends SpacegridError {}
export class SoldOut extends SpacegridError {}
export class IdempotencyConflict extends SpacegridError {}
export class MembershipRefused extends SpacegridError {}
export class WrongGateway extends SpacegridError {}
export class RateLimited extends SpacegridError {}
export class Overloaded extends SpacegridError {}
export class Unavailable extends SpacegridError {}
export class MessageTooLarge extends SpacegridError {}
export class Internal extends SpacegridError {}
export class MemoryFull extends SpacegridError {}
export class Refused extends SpacegridError {}
/** No answer before the deadline: what was asked may have happened. Ask again with the same `key`. */
export class DeadlineExceeded extends SpacegridError {}
/** The client was closed, or the caller gave up (`signal`). */
export class Aborted extends SpacegridError {}

/** @type {Record<string, typeof SpacegridError>} */
const CLASSES = {
  bad_request: BadRequest,
  unauthenticated: Unauthenticated,
  forbidden: Forbidden,
  not_found: NotFound,
  bid_too_low: BidTooLow,
  auction_not_open: AuctionNotOpen,
  own_bid_leads: OwnBidLeads,
  item_already_on_auction: ItemAlreadyOnAuction,
  seat_taken: SeatTaken,
  hold_expired: HoldExpired,
  hold_not_found: HoldNotFound,
  too_many_seats: TooManySeats,
  not_enough_seats: NotEnoughSeats,
  on_sale_closed: OnSaleClosed,
  waiting_room_required: WaitingRoomRequired,
  waiting_room_full: WaitingRoomFull,
  waiting_room_state: WaitingRoomState,
  sold_out: SoldOut,
  idempotency_conflict: IdempotencyConflict,
  membership_refused: MembershipRefused,
  wrong_gateway: WrongGateway,
  rate_limited: RateLimited,
  overloaded: Overloaded,
  unavailable: Unavailable,
  message_too_large: MessageTooLarge,
  internal: Internal,
  memory_full: MemoryFull,
  refused: Refused,
  deadline_exceeded: DeadlineExceeded,
  aborted: Aborted,
};

/** Codes that say "nothing was done" or "safe to ask again with the same key". */
const RETRYABLE = new Set(["rate_limited", "overloaded", "unavailable", "deadline_exceeded", "too_many_requests"]);

/**
 * The error of a code; a code of a later server is a plain {@link SpacegridError}.
 * @type {typeof ErrorOf}
 */
export function errorOf(code, message, more) {
  const Class = CLASSES[code] ?? SpacegridError;
  return new Class(code, message, more);
}

/** These errors may come without a record under the idempotency key, so they say nothing about other attempts. */
const INCONCLUSIVE = new Set([
  ...RETRYABLE, "aborted", "bad_request", "entity_suspended", "forbidden", "index_needed", "internal", "membership_refused", "memory_full",
  "message_too_large", "not_found", "quota_exceeded", "slow_down", "unauthenticated", "waiting_room_required", "wrong_gateway",
]);

/** Whether an attempt of a command may have been applied. Every retry loop reports its last error through it. */
export class Doubt {
  constructor() {
    this._isEarlierUnknown = false;
    this._isUnanswered = false;
  }

  get isRaised() {
    return this._isEarlierUnknown || this._isUnanswered;
  }

  sent() {
    [this._isEarlierUnknown, this._isUnanswered] = [this.isRaised, true];
  }

  /** Only a rejection that is recorded under the key ends the doubt, because an earlier attempt may still arrive. @param {SpacegridError} error */
  rejected(error) {
    const isRecorded = !INCONCLUSIVE.has(error.code) || (error.code === "not_found" && error.detail?.reason === "entry");
    [this._isEarlierUnknown, this._isUnanswered] = [error.isOutcomeUnknown || (this._isEarlierUnknown && !isRecorded), false];
  }

  /** @param {SpacegridError} error @param {string} [key] */
  resolve(error, key) {
    if (!this.isRaised || error.isOutcomeUnknown) {
      return error;
    }
    const code = error.code === "deadline_exceeded" || error.code === "aborted" ? error.code : "unavailable";
    const message = `the command may have run: repeat it with this error's key (the last attempt ended with ${error.code})`;
    return errorOf(code, message, { detail: { outcome: "unknown" }, key, cause: error, requestId: error.requestId });
  }
}

/** @param {string} [key] */
function tooLate(key) {
  return errorOf("deadline_exceeded", "no answer in time; ask again with the same key", { key });
}

/**
 * An identity for mode `trusted`: the gateway believes the id.
 * @param {string} userId @param {string[]} [unitRoles] roles of deployed units, as `UNIT:NAME` @returns {Identity}
 */
export function trusted(userId, unitRoles = []) {
  const roles = unitRoles.join();
  return {
    headers: async () => ({ "X-User-Id": userId, ...(roles && { "X-Roles": roles }) }),
    query: async () => ({ user_id: userId, ...(roles && { unit_roles: roles }) }),
  };
}

/**
 * An identity for mode `token`.
 * @param {string | (() => Promise<string>)} token gives a token that is valid now
 * @param {typeof fetch} [fetchFunction]
 * @returns {Identity}
 */
export function bearer(token, fetchFunction = (...all) => fetch(...all)) {
  const headers = async () => ({ Authorization: `Bearer ${typeof token === "string" ? token : await token()}` });
  return {
    headers,
    canRenew: typeof token !== "string",
    // A browser cannot set headers on a WebSocket: it shows a ticket that is good for one connection.
    query: async (baseUrl, timeoutMs = CONNECT_TIMEOUT_MS) => {
      const response = await fetchFunction(`${baseUrl}/v1/ws-tickets`, { method: "POST", headers: await headers(), signal: AbortSignal.timeout?.(timeoutMs) });
      const body = await readJson(response);
      if (!response.ok) {
        throw errorOf(body?.code ?? "internal", body?.detail ?? "no ticket for the connection", { status: response.status, detail: body?.data });
      }
      return { ticket: body.ticket };
    },
  };
}

/** A new idempotency key: 128 random bits. Also where `crypto.randomUUID` is missing (plain HTTP). */
export function newKey() {
  const bytes = crypto.getRandomValues(new Uint8Array(16));
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join("");
}

/** Matches each string and each number of a JSON text. */
const JSON_TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;

/** Like `JSON.parse`, but an integer from 2^53 becomes a bigint. Only spaces mark their floats, so elsewhere 40 digits are a float. @param {string} text @returns {any} */
function parseExact(text, isFromSpace = false) {
  if (!/(?:[^\w".]|^)(?:9|\d\d)\d{15}/.test(text)) {
    return JSON.parse(text);
  }
  // The mark is random, so that no string of the text can pass for a number.
  const mark = newKey();
  const integer = isFromSpace ? /^-?\d{16,}$/ : /^-?\d{16,39}$/;
  const marked = text.replace(JSON_TOKEN, (token) => (integer.test(token) && !Number.isSafeInteger(Number(token)) ? `"${mark}${token}"` : token));
  return JSON.parse(marked, (_, value) => (typeof value === "string" && value.startsWith(mark) ? BigInt(value.slice(mark.length)) : value));
}

/** Like `JSON.stringify`, but writes a bigint as a number. @param {unknown} document */
function stringifyExact(document) {
  let mark = "";
  // A space returns plain digits as a bigint, so a large float needs its exponent.
  const isForSpace = Object.hasOwn(document ?? {}, "space");
  const text = JSON.stringify(document, (_, value) => {
    const isFloat = isForSpace && Number.isInteger(value) && !Number.isSafeInteger(value);
    return isFloat || typeof value === "bigint" ? `${(mark ||= newKey())}${isFloat ? value.toExponential() : value}` : value;
  });
  return mark ? text.replace(new RegExp(`"${mark}([^"]+)"`, "g"), "$1") : text;
}

/** Throws if a unit's input has a value that JSON cannot hold, or an integer that JavaScript may have rounded. @param {unknown} input */
function checkNumbers(input, integerBits = 128) {
  JSON.stringify(input, (name, value) => {
    if (value instanceof Set || value instanceof Map) {
      throw errorOf("bad_request", `\`${name || "input"}\` is a Set or Map: pass an array or a plain object`);
    }
    const size = typeof value === "number" ? Math.abs(value) : 0;
    const mayBeRounded = size > Number.MAX_SAFE_INTEGER && size < 2 ** integerBits && Number(size.toPrecision(15)) !== size;
    if (mayBeRounded || !Number.isFinite(size)) {
      throw errorOf("bad_request", `\`${name || "input"}\` is ${value}, which ${mayBeRounded ? "may be rounded: pass a bigint" : "JSON cannot hold"}`);
    }
    return typeof value === "bigint" ? 0 : value;
  });
}

/** @param {Response} response */
async function readJson(response) {
  const text = await response.text();
  try {
    return parseExact(text, /\/v1\/space(?:-|s\/)/.test(response.url));
  } catch {
    return null;
  }
}

/** A picture as its text, a page to print as it is, anything else as JSON. @param {Response} response */
function readBody(response) {
  const [type] = (response.headers.get("Content-Type") ?? "").split(";");
  if (["application/pdf", "application/vnd.apple.pkpass", "text/calendar"].includes(type)) {
    return response.blob();
  }
  return ["image/svg+xml", "text/uri-list"].includes(type) ? response.text() : readJson(response);
}

const pause = (/** @type {number} */ ms) => new Promise((done) => setTimeout(done, ms));

/** A pause that grows with each attempt, drawn by chance so that not all clients come at once. @param {number} attempt */
function backoffMs(attempt) {
  const ceiling = Math.min(BACKOFF_MS_MAX, BACKOFF_MS_FIRST * 2 ** Math.min(attempt, 16));
  return ceiling / 2 + Math.random() * (ceiling / 2);
}

/**
 * How far the device's clock is ahead of the one that nobody sets, in ms. It changes when the clock is corrected, and
 * on some devices while they sleep, since the other clock then stands still.
 */
const clockLeadMs = () => Date.now() - performance.now();

/** What is the same for all messages of a topic. @param {Topic} topic */
const nameOf = ({ auction_id, event_id, topic, topic_id, entity }) => [auction_id, event_id, topic, topic_id, entity].join();

/** What one subscription needs to go on after a cut. */
class Subscription {
  /**
   * @param {Spacegrid} client
   * @param {Topic} topic
   * @param {Handlers<any, any>} handlers
   */
  constructor(client, topic, handlers) {
    this.client = client;
    this.topic = topic;
    this.handlers = handlers;
    this.updatesPerS = handlers.updatesPerS;
    /** @type {string | null} */
    this.cursor = null;
    /** Of the history that the cursor is of. @type {string | undefined} */
    this.epoch = undefined;
    this.isOpen = true;
    /** Whether everything was told since the connection began. */
    this.isCurrent = false;
    /** Set from an error of the gateway until it has accepted the subscription again. */
    this.isInterrupted = false;
    this.requestId = "";
    /** For a unit's entity: the topic ID, which only the first response connects to its name. @type {string | undefined} */
    this.topicId = undefined;
    this.attempt = 0;
  }

  get isLive() {
    return this.isOpen && this.isCurrent && this.client.status === "open" && !this.client._isInDoubt;
  }

  /** @param {number} [updatesPerS] */
  setUpdatesPerS(updatesPerS) {
    if (this.isOpen && updatesPerS !== this.updatesPerS) {
      this.updatesPerS = updatesPerS;
      this.client._open(this);
    }
  }

  /** Ends it; nothing more is told. */
  close() {
    if (this.isOpen) {
      this.isOpen = false;
      this.client._unsubscribe(this);
    }
  }

  /** Who is to be told, until it has ended. */
  get listener() {
    return this.isOpen ? this.handlers : null;
  }
}

/** Orders two cursors of one partition. @param {string} first @param {string} second */
function compareCursors(first, second) {
  const [a, b] = [first, second].map((cursor) => cursor.split(":").map(Number));
  return a[1] - b[1] || a[2] - b[2];
}

/**
 * The watchers of one entity. A connection has only one subscription to it, so a new watcher reopens that for a snapshot. The
 * subscription then resumes from the oldest cursor, and each watcher skips the events that it already has.
 * @typedef {{handlers: EntityHandlers<any>, cursor: string | null, isOpen: boolean, isLive: boolean, close: () => void}} Watcher
 */
class Watchers {
  /** @param {Spacegrid} client @param {Topic} topic */
  constructor(client, topic) {
    /** @type {Watcher[]} */
    this.all = [];
    /** Set while the awaited snapshot is only for new watchers: the epoch of the others' cursors. @type {string | null | undefined} */
    this.joinEpoch = null;
    /** @type {Subscription} */
    this.subscription = client._subscribe(topic, this);
  }

  /** @param {EntityHandlers<any>} handlers */
  add(handlers) {
    const close = () => {
      watcher.isOpen = false;
      this.all = this.all.filter((one) => one.isOpen);
      if (this.all.length === 0) {
        this.subscription.close();
      }
    };
    const { subscription } = this;
    /** @type {Watcher} */
    const watcher = {
      handlers,
      cursor: null,
      isOpen: true,
      get isLive() {
        return this.isOpen && subscription.isLive;
      },
      close,
    };
    this.all.push(watcher);
    if (this.subscription.cursor !== null) {
      this.joinEpoch = this.subscription.epoch;
      this.reopen(null);
    }
    return watcher;
  }

  /** @param {string | null} cursor */
  reopen(cursor) {
    // Without a topic ID, events are dropped until the response arrives.
    this.subscription.topicId = undefined;
    this.subscription.cursor = cursor;
    this.subscription.client._open(this.subscription);
  }

  /**
   * A watcher that changes its data or throws does not affect the others.
   * @param {Watcher[]} watchers @param {(handlers: EntityHandlers<any>, data: any) => void} call @param {unknown} [data]
   */
  notify(watchers, call, data) {
    for (const watcher of [...watchers]) {
      try {
        if (watcher.isOpen) {
          call(watcher.handlers, watchers.length > 1 ? structuredClone(data) : data);
        }
      } catch (error) {
        setTimeout(() => {
          throw error;
        });
      }
    }
  }

  /** @param {unknown} state @param {Message} message */
  onSnapshot(state, message) {
    const { cursor, epoch } = this.subscription;
    const due = this.all.filter((one) => one.cursor === null || this.joinEpoch !== epoch);
    this.joinEpoch = null;
    due.forEach((one) => (one.cursor = cursor));
    if (this.all.some((one) => one.cursor !== cursor)) {
      this.reopen(this.all.map((one) => String(one.cursor)).sort(compareCursors)[0]);
    }
    this.notify(due, (handlers, data) => handlers.onSnapshot?.(data, message), state);
  }

  /** @param {string} type @param {unknown} event @param {Message} message */
  onEvent(type, event, message) {
    const cursor = String(this.subscription.cursor);
    const due = this.all.filter((one) => type === "unit_event" && one.cursor && compareCursors(one.cursor, cursor) < 0);
    due.forEach((one) => (one.cursor = cursor));
    this.notify(due, (handlers, data) => handlers.onEvent?.(data, message), event);
  }

  /** @param {"replayed" | "snapshot"} mode */
  onResumed(mode) {
    if (mode === "snapshot" || !this.subscription.isCurrent) {
      this.notify(this.all, (handlers) => handlers.onResumed?.(mode));
    }
  }

  /** @param {any} error */
  onError(error) {
    this.subscription.isOpen = false;
    this.notify(this.all, (handlers) => handlers.onError?.(error));
    this.all.forEach((one) => one.close());
  }
}

export class Spacegrid {
  /** @param {SpacegridOptions} [options] */
  constructor(options = {}) {
    this._urls = [options.url ?? globalThis.location?.origin ?? ""].flat().map((url) => url.replace(/\/+$/, ""));
    this.url = this._urls[0];
    if (!this.url) {
      throw new TypeError("`url` is needed: the gateway's address, such as http://127.0.0.1:7700");
    }
    /** The grid and its successors. A gateway of another lineage answers `unavailable`. @type {string | undefined} */
    this._lineage = options.lineage;
    /** Set by node.js. @type {{send(waiting: Waiting): void} | null} */
    this._router = null;
    /** For spaces.js. */
    this._helpers = { parseExact, stringifyExact, checkNumbers, backoffMs };
    /** @type {Identity} */
    this.identity = options.identity ?? { headers: async () => ({}), query: async () => ({}) };
    this.deadlineMs = options.deadlineMs ?? DEADLINE_MS_DEFAULT;
    this._overloadWaitMs = options.overloadWaitMs ?? 0;
    /** @type {typeof WebSocket} */
    this._WebSocket = options.WebSocket ?? globalThis.WebSocket;
    /** @type {typeof fetch} */
    this._fetch = options.fetch ?? ((...all) => fetch(...all));
    /** @type {Map<string, Set<(value: any) => void>>} */
    this._listeners = new Map();
    /** @type {Map<string, Subscription>} */
    this._subscriptions = new Map();
    /** @type {Map<unknown, Waiting>} */
    this._waiting = new Map();
    /** The requests whose replies arrive here. A router's extra connection gets those of its main client. */
    this._requests = this._waiting;
    /** The running checks of `_isSilent`, by gateway. @type {Map<string, Promise<boolean>>} */
    this._probes = new Map();
    this._nextId = 1;
    /** @type {WebSocket | null} */
    this._socket = null;
    /** The socket's gateway. HTTP requests may have moved on to another. */
    this._socketUrl = this.url;
    /** The ID of the unanswered ping that follows `unavailable`. */
    this._checkId = "";
    this._subscriptionCounts = { live: 0, interrupted: 0 };
    /** @type {Status} */
    this._status = "idle";
    this._attempt = 0;
    /** @type {number | null} */
    this._retryAfterMs = null;
    this._retryTimer = 0;
    /** Counts the calls of `_connect`, so that `reconnect` can supersede one that still waits for its ticket. */
    this._connects = 0;
    this._isClosed = false;
    /** Whether every second counts: then silence is noticed within 5 s instead of half a minute. */
    this.isUrgent = false;
    this._wasLive = false;
    /** Whether it is being asked if what was told is still so. */
    this._isInDoubt = false;
    /** By `performance.now()`, as those that follow. @type {number | null} */
    this._openedAt = null;
    this._heardAt = 0;
    /** The same by `Date.now()`, which goes on through a sleep. */
    this._heardOn = 0;
    this._pingedAt = 0;
    this._beatAt = 0;
    this._clockLeadMs = 0;
    /** Of the ping that is not answered yet. */
    this._pingId = "";
    this._pinger = 0;
    /** `aheadMs` is the server's clock minus `performance.now()`. @type {{roundTripMs: number, aheadMs: number, clockLeadMs: number}[]} */
    this._readings = [];
    this._onOnline = () => this._reconnectNow();
    this._onShown = (/** @type {Event} */ event) => {
      // A page that has just been loaded knows nothing old.
      const isNew = event.type === "pageshow" && !(/** @type {PageTransitionEvent} */ (event).persisted);
      if (!isNew && globalThis.document?.visibilityState !== "hidden") {
        this._look();
      }
    };
    globalThis.addEventListener?.("online", this._onOnline);
    globalThis.addEventListener?.("pageshow", this._onShown);
    globalThis.document?.addEventListener("visibilitychange", this._onShown);
  }

  /** `idle`, `connecting`, `open`, `waiting` (for the next attempt) or `closed`. */
  get status() {
    return this._status;
  }

  /**
   * Whether all that the subscriptions told is known to be current. Not so from a cut until they have gone on, and while
   * the server is silent or the device has just woken up.
   */
  get isLive() {
    return this._status === "open" && !this._isInDoubt && [...this._subscriptions.values()].every((one) => one.isCurrent);
  }

  /** The latest round trip to the server, in ms; null before the first. */
  get roundTripMs() {
    return this._readings.at(-1)?.roundTripMs ?? null;
  }

  /** For how long nothing has come from the server, in ms. */
  get silentMs() {
    return Math.max(performance.now() - this._heardAt, Date.now() - this._heardOn);
  }

  /**
   * Listens: `status` ({status, retryInMs}), `live` ({isLive}), `goodbye` ({reason, retry_after_ms}), `error` (a SpacegridError that
   * belongs to no request). Returns a function that stops listening.
   * @type {Declared["on"]}
   */
  on(name, listener) {
    const all = this._listeners.get(name) ?? new Set();
    all.add(listener);
    this._listeners.set(name, all);
    return () => all.delete(listener);
  }

  /** The server's time now, in ms since the epoch, from the reading with the shortest way; the own clock until there is one. */
  serverNow() {
    if (this._readings.length === 0) {
      return Date.now();
    }
    const best = this._readings.reduce((a, b) => (b.roundTripMs < a.roundTripMs ? b : a));
    // People correct their clocks by less than this; what is more is sleep, through which the other clock stood still.
    const jumpMs = clockLeadMs() - best.clockLeadMs;
    return performance.now() + best.aheadMs + (jumpMs > ASLEEP_MS_MAX ? jumpMs : 0);
  }

  /** Server's clock minus own clock, in ms. */
  get clockOffsetMs() {
    return this.serverNow() - Date.now();
  }

  /** Connects now rather than with the first request; resolves when the connection is open. */
  async connect() {
    this._wake();
    if (this._status === "open") {
      return;
    }
    await new Promise((resolve, reject) => {
      const stop = this.on("status", ({ status }) => {
        if (status === "open" || status === "closed") {
          stop();
          status === "open" ? resolve(status) : reject(errorOf("aborted", "the client was closed"));
        }
      });
    });
  }

  /** @type {Declared["reconnect"]} */
  reconnect() {
    if (this._status !== "idle" && !this._isClosed) {
      clearTimeout(this._retryTimer);
      this._drop()?.close(1000);
      void this._connect();
    }
  }

  /** Closes for good: open requests fail with {@link Aborted}. */
  close() {
    this._isClosed = true;
    clearTimeout(this._retryTimer);
    globalThis.removeEventListener?.("online", this._onOnline);
    globalThis.removeEventListener?.("pageshow", this._onShown);
    globalThis.document?.removeEventListener("visibilitychange", this._onShown);
    for (const waiting of [...this._waiting.values()]) {
      waiting.fail(errorOf("aborted", "the client was closed", { key: waiting.message.key }));
    }
    this._subscriptions.clear();
    this._socket?.close(1000);
    this._drop();
    this._setStatus("closed");
  }

  /** Watches an auction; see `AuctionHandlers`. @type {Declared["watchAuction"]} */
  watchAuction(auctionId, handlers) {
    return this._subscribe({ auction_id: auctionId }, handlers);
  }

  /** Watches an event's seats; see `EventHandlers`. @type {Declared["watchEvent"]} */
  watchEvent(eventId, handlers) {
    return this._subscribe({ event_id: eventId }, handlers);
  }

  /** @type {Declared["watchSeatMap"]} */
  watchSeatMap(eventId, handlers) {
    return this._subscribe({ event_id: eventId, compact: true }, handlers);
  }

  /** Watches what concerns the caller alone, such as wallets; see `OwnHandlers`. @type {Declared["watchOwn"]} */
  watchOwn(handlers) {
    return this._subscribe({ topic: "own" }, handlers);
  }

  /** Watches what there is to do at a desk, for those who answer there; see `DeskHandlers`. @type {Declared["watchDesk"]} */
  watchDesk(handlers, deskId = HOUSE_DESK) {
    return this._subscribe({ topic: "desk", topic_id: deskId }, handlers);
  }

  /** Hears when an event is moved or cancelled; see `RulesHandlers`. @type {Declared["watchRules"]} */
  watchRules(eventId, handlers) {
    return this._subscribe({ topic: "sale_rules", topic_id: eventId }, handlers);
  }

  /** Hears when an event or its hall is edited; see `ShowHandlers`. @type {Declared["watchShow"]} */
  watchShow(eventId, handlers) {
    return this._subscribe({ topic: "show", topic_id: eventId }, handlers);
  }

  /** Watches all lots of a sale, step by step; see `SaleHandlers`. @type {Declared["watchSale"]} */
  watchSale(saleId, handlers) {
    return this._subscribe({ topic: "saleroom", topic_id: saleId }, handlers);
  }

  /** Gets a handle for an entity of a deployed unit. @type {Declared["entity"]} */
  entity(entity) {
    return {
      command: (name, input, options) => this._command({ type: "unit_command", data: { entity, name, input } }, options),
      query: (name, input, options) => this._command({ type: "unit_query", data: { entity, name, input } }, { ...options, isQuery: true }),
      watch: (handlers) => {
        const topic = { topic: "unit", entity };
        const watchers = this._subscriptions.get(nameOf(topic))?.handlers;
        return (watchers instanceof Watchers ? watchers : new Watchers(this, topic)).add(handlers);
      },
    };
  }

  /** Gets a handle for the listings and indexes of an entity type. @type {Declared["entities"]} */
  entities(type) {
    /** @param {string} name @param {object} [range] @param {RequestOptions} [options] */
    const find = (name, range, options) => this._command({ type: "unit_find", data: { ...range, entity_type: type, name, partial: options?.partial } }, { ...options, isQuery: true });
    return {
      find,
      async *findAll(name, range, options) {
        let after = range?.after;
        do {
          const page = await find(name, { ...range, after }, { ...options, partial: undefined });
          yield* page.items;
          after = page.next;
        } while (after);
      },
    };
  }

  /** @type {Declared["whoami"]} */
  whoami() {
    return this._request({ type: "get_caller", data: {} });
  }

  /** Does one of the things that `calls.d.ts` lists. @type {Declared["call"]} */
  call(name, data, options) {
    return this._command({ type: name, data: options?.partial ? { ...data, partial: true } : data }, options);
  }

  /** @type {Declared["placeBid"]} */
  placeBid(auctionId, amount, options) {
    return this._command({ type: "place_bid", auction_id: auctionId, amount }, options);
  }

  /** @type {Declared["withdrawBid"]} */
  withdrawBid(auctionId, bidId, options) {
    return this._command({ type: "withdraw_bid", auction_id: auctionId, bid_id: bidId }, options);
  }

  /**
   * `choice`: `{seats: [...]}` or `{quantity, section?}` for the best available; with the waiting room's `pass` where
   * the event has one.
   * @type {Declared["holdSeats"]}
   */
  holdSeats(eventId, choice, options) {
    const { seats, quantity, section, pass, price, wheelchairs, apart, code, total } = /** @type {Choice} */ (choice);
    const wanted = seats ? { seats } : { quantity, best_available: true, ...(section ? { section } : {}), price, wheelchairs, apart };
    return this._command({ type: "hold_seats", event_id: eventId, ...wanted, ...(pass ? { pass } : {}), ...(code ? { code } : {}), total }, options);
  }

  /** @type {Declared["confirmHold"]} */
  confirmHold(eventId, holdId, paymentReference, options) {
    const message = { type: "confirm_hold", event_id: eventId, hold_id: holdId, payment_reference: paymentReference };
    return this._command(message, options);
  }

  /** @type {Declared["releaseHold"]} */
  releaseHold(eventId, holdId, options) {
    return this._command({ type: "release_hold", event_id: eventId, hold_id: holdId }, options);
  }

  /**
   * Takes a place in the event's waiting room, or finds the one that the caller has. From then on `queue_position` and
   * `admitted` come to whoever watches the event, on this connection: after a cut, join again.
   * @type {Declared["joinQueue"]}
   */
  joinQueue(eventId, options) {
    return this._command({ type: "join_queue", event_id: eventId }, options);
  }

  /** Gives the place or the pass back. @type {Declared["leaveQueue"]} */
  leaveQueue(eventId, options) {
    return this._command({ type: "leave_queue", event_id: eventId }, options);
  }

  /**
   * Shows a fresh token of the same person on the open connection, which would end with the old one. Without a connection
   * there is nothing to do: the next one asks the identity.
   * @type {Declared["authenticate"]}
   */
  async authenticate(token) {
    if (this._status === "open") {
      await this._request({ type: "authenticate", token });
    }
  }

  /** One HTTP read, repeated while the server asks for patience and the deadline allows. @type {Declared["get"]} */
  get(path, options = {}) {
    const partial = options.partial ? `${path.includes("?") ? "&" : "?"}partial=true` : "";
    return this._http("GET", path + partial, undefined, options);
  }

  /**
   * The QR code of one of the caller's tickets, which is scanned at the door: an SVG document.
   * @type {Declared["ticketPicture"]}
   */
  ticketPicture(ticketId, options = {}) {
    return this.get(`/v1/me/tickets/${encodeURIComponent(ticketId)}/qr`, options);
  }

  /** One of the caller's tickets as a page to print: a PDF. @type {Declared["ticketPage"]} */
  ticketPage(ticketId, options = {}) {
    return this.get(`/v1/me/tickets/${encodeURIComponent(ticketId)}/pdf`, options);
  }

  /** One HTTP command under an idempotency key, repeated under the same key. @type {Declared["post"]} */
  post(path, body, options = {}) {
    return this._http("POST", path, body, { ...options, key: options.key ?? newKey() });
  }

  /** @type {Declared["delete"]} */
  delete(path, options = {}) {
    return this._http("DELETE", path, undefined, { ...options, key: options.key ?? newKey() });
  }

  // ---- requests over the WebSocket

  /** @param {Request} message @param {CommandOptions} [options] */
  _command(message, options = {}) {
    return this._request({ ...message, key: options.key ?? newKey() }, options);
  }

  /** @param {Request} message @param {CommandOptions} [options] @returns {Promise<any>} */
  _request(message, options = {}) {
    const { deadlineMs = this.deadlineMs, signal, isQuery = !message.key } = options;
    return new Promise((resolve, reject) => {
      const { key } = message;
      if (message.type.startsWith("unit_")) {
        checkNumbers(message);
      }
      if (this._isClosed || signal?.aborted) {
        reject(errorOf("aborted", "the client was closed or the request given up", { key }));
        return;
      }
      if (deadlineMs <= 0) {
        reject(tooLate(key));
        return;
      }
      if (this._waiting.size >= REQUESTS_WAITING_MAX) {
        reject(errorOf("too_many_requests", "too many requests wait for their answers", { key }));
        return;
      }
      const id = this._nextId++;
      const end = () => {
        clearTimeout(waiting.timer);
        clearTimeout(waiting.retry);
        signal?.removeEventListener("abort", giveUp);
        this._waiting.delete(id);
      };
      /** @type {Waiting} */
      const waiting = {
        message: { ...message, id },
        attempt: 0,
        until: performance.now() + deadlineMs,
        spareMs: options.deadlineMs === undefined ? this._overloadWaitMs : 0,
        doubt: new Doubt(),
        lastError: null,
        answer: (data) => {
          end();
          resolve(data);
        },
        fail: (error) => {
          end();
          reject(isQuery ? error : waiting.doubt.resolve(error, key));
        },
      };
      const giveUp = () => waiting.fail(errorOf("aborted", "the request was given up", { key }));
      signal?.addEventListener("abort", giveUp);
      this._startDeadline(waiting);
      this._waiting.set(id, waiting);
      this._wake();
      this._sendAttempt(waiting);
    });
  }

  /** @param {Waiting} waiting */
  _startDeadline(waiting) {
    clearTimeout(waiting.timer);
    waiting.timer = setTimeout(() => waiting.fail(waiting.lastError ?? tooLate(waiting.message.key)), waiting.until - performance.now());
  }

  /**
   * Moves a request's deadline by the pause that an overloaded grid asks for, and returns whether it did. A command that may have
   * run gets no more time, because a busy partition forgets its key sooner.
   * @param {{until: number, spareMs: number, doubt: Doubt}} request @param {SpacegridError} error @param {number} retryInMs
   */
  _extendDeadline(request, error, retryInMs) {
    if (error.code !== "overloaded" || request.doubt.isRaised || retryInMs >= request.spareMs) {
      return false;
    }
    request.spareMs -= retryInMs;
    request.until += retryInMs;
    this._emit("overloaded", { retryInMs });
    return true;
  }

  /** @param {Waiting} waiting */
  _sendAttempt(waiting) {
    if (this._status === "open") {
      waiting.doubt.sent();
      this._router ? this._router.send(waiting) : this._send(waiting.message);
    }
  }

  /** After `unavailable`, asks whether the gateway is cut off. A lost partition is no reason to leave, since it is lost at every gateway. */
  _checkGateway() {
    if (this._checkId === "" && this._status === "open") {
      this._checkId = `c${this._nextId++}`;
      this._send({ type: "ping", id: this._checkId });
    }
  }

  /** @param {Told} pong */
  _leaveIfCutOff(pong) {
    this._checkId = "";
    const hasOthers = this._urls.length > 1;
    // An older gateway does not say whether it is cut off.
    const isCutOff = pong.type === "reply" && (pong.data.cut_off ?? hasOthers);
    // A single address may be a load balancer, so it is worth a new connection too, but less often.
    if (isCutOff && (hasOthers || performance.now() - (this._openedAt ?? 0) > STABLE_AFTER_MS)) {
      this._cut();
    }
  }

  /** Sends where there is a connection; otherwise the next one sends it. @param {Request} message */
  _send(message) {
    if (this._status === "open") {
      this._socket?.send(stringifyExact(message));
    }
  }

  /** @param {Waiting} waiting @param {Told} message */
  _refused(waiting, message) {
    const { key } = waiting.message;
    const error = errorOf(message.code, message.message, { detail: message.detail, key });
    waiting.doubt.rejected(error);
    const wait = error.retryAfterMs ?? backoffMs(waiting.attempt);
    if (key && this._extendDeadline(waiting, error, wait)) {
      this._startDeadline(waiting);
    }
    if (!error.isRetryable || !key || performance.now() + wait >= waiting.until) {
      waiting.fail(error);
      return;
    }
    waiting.attempt += 1;
    waiting.lastError = error;
    waiting.retry = setTimeout(() => this._sendAttempt(waiting), wait);
  }

  // ---- subscriptions

  /** @param {Topic} topic @param {Handlers<any, any>} handlers */
  _subscribe(topic, handlers) {
    const subscription = new Subscription(this, topic, handlers);
    if (this._isClosed) {
      throw errorOf("aborted", "the client was closed");
    }
    if (this._subscriptions.has(nameOf(topic))) {
      throw errorOf("bad_request", "this client watches that already");
    }
    this._subscriptions.set(nameOf(topic), subscription);
    this._wake();
    if (this._status === "open") {
      this._open(subscription);
    }
    return subscription;
  }

  /** @param {Subscription} subscription */
  _open(subscription) {
    subscription.requestId = `s${this._nextId++}`;
    this._send({
      type: "subscribe",
      id: subscription.requestId,
      ...subscription.topic,
      ...(subscription.cursor === null ? {} : { from: subscription.cursor, epoch: subscription.epoch }),
      updates_per_s: subscription.updatesPerS,
    });
  }

  /** @param {Subscription} subscription */
  _unsubscribe(subscription) {
    this._subscriptions.delete(nameOf(subscription.topic));
    this._send({ type: "unsubscribe", id: `u${this._nextId++}`, ...subscription.topic });
    this._tellLive();
  }

  /** @param {Subscription} subscription @param {Told} message */
  _subscriptionRefused(subscription, message) {
    const error = errorOf(message.code, message.message, { detail: message.detail });
    if (error.isRetryable) {
      const wait = error.retryAfterMs ?? backoffMs(subscription.attempt);
      subscription.attempt += 1;
      [subscription.isCurrent, subscription.isInterrupted] = [false, true];
      const { requestId } = subscription;
      setTimeout(() => {
        // A new connection has opened it by itself.
        if (subscription.isOpen && subscription.requestId === requestId) {
          this._open(subscription);
        }
      }, wait);
      this._tellLive();
    } else if (subscription.cursor !== null && error.code === "bad_request") {
      // The cursor is of no use here: start anew from a snapshot.
      subscription.cursor = null;
      this._open(subscription);
    } else {
      this._subscriptions.delete(nameOf(subscription.topic));
      subscription.listener?.onError?.(error);
      subscription.isOpen = false;
      this._tellLive();
    }
  }

  /** Finds the subscription for a message of a unit's entity, and learns its topic ID. @param {Told} message */
  _unitSubscription({ id, topic_id }) {
    for (const subscription of this._subscriptions.values()) {
      if (id ? subscription.requestId === id : subscription.topicId === topic_id) {
        subscription.topicId = topic_id;
        return subscription;
      }
    }
    return undefined;
  }

  /** @param {Told} message */
  _topicMessage(message) {
    const subscription = message.topic === "unit" ? this._unitSubscription(message) : this._subscriptions.get(nameOf(message));
    if (!subscription) {
      return;
    }
    subscription.isInterrupted &&= message.id !== subscription.requestId && message.topic !== "space";
    if (message.cursor) {
      // The replay will repeat this event.
      if (subscription.isInterrupted) {
        return;
      }
      subscription.cursor = message.cursor;
    }
    // A `snapshot` follows where a `resumed` says so.
    const isWhole = message.type === "snapshot" || (message.type === "resumed" && message.data.mode === "replayed");
    subscription.epoch = message.epoch ?? subscription.epoch;
    subscription.attempt = 0;
    if (message.type === "snapshot") {
      subscription.listener?.onSnapshot?.(message.data, message);
    } else if (message.type === "resumed") {
      subscription.listener?.onResumed?.(message.data.mode);
    } else {
      subscription.listener?.onEvent?.(message.type, message.data, message);
    }
    if (isWhole) {
      subscription.isCurrent = true;
      this._tellLive();
    }
  }

  // ---- the connection

  /** @param {Status} status @param {{retryInMs?: number}} [more] */
  _setStatus(status, more = {}) {
    this._status = status;
    this._emit("status", { status, ...more });
    this._tellLive();
  }

  _tellLive() {
    const { isLive } = this;
    if (this._wasLive !== isLive) {
      this._wasLive = isLive;
      this._emit("live", { isLive });
    }
    const [all, before] = [[...this._subscriptions.values()], this._subscriptionCounts];
    const counts = { live: all.filter((one) => one.isLive).length, interrupted: all.filter((one) => one.isInterrupted).length };
    if (counts.live !== before.live || counts.interrupted !== before.interrupted) {
      this._subscriptionCounts = counts;
      this._emit("subscriptions", counts);
    }
  }

  get _patience() {
    if (this._urls.length > 1) {
      return FAILOVER;
    }
    return this.isUrgent || this._isInDoubt ? URGENT : CALM;
  }

  /** `_answer` is for spaces.js. @template {keyof ClientEvents | "_answer"} Name @param {Name} name @param {(ClientEvents & {_answer: Told})[Name]} value */
  _emit(name, value) {
    for (const listener of this._listeners.get(name) ?? []) {
      listener(value);
    }
  }

  _wake() {
    if (this._status === "idle" && !this._isClosed) {
      void this._connect();
    }
  }

  _reconnectNow() {
    if (this._status === "waiting") {
      clearTimeout(this._retryTimer);
      void this._connect();
    }
  }

  async _connect() {
    const number = ++this._connects;
    this._setStatus("connecting");
    let socket;
    try {
      const { url } = this;
      this._socketUrl = url;
      const query = new URLSearchParams(await this.identity.query(url, this._patience.connectTimeoutMs));
      if (this._lineage) {
        query.set("lineage", this._lineage);
      }
      const text = query.toString();
      const address = `${url.replace(/^http/, "ws")}/v1/ws${text ? `?${text}` : ""}`;
      socket = new this._WebSocket(address, [SUBPROTOCOL]);
    } catch (error) {
      if (!this._isClosed && number === this._connects) {
        if (error instanceof Unauthenticated) {
          // A request that was already sent may have run, so it waits for its deadline or for a valid token.
          [...this._waiting.values()].filter((waiting) => !waiting.doubt.isRaised).forEach((waiting) => waiting.fail(error));
        }
        this._delayConnect(error);
        this._emit("error", /** @type {Error} */ (error));
        this._connectLater();
      }
      return;
    }
    if (this._isClosed || number !== this._connects) {
      socket.close();
      return;
    }
    this._socket = socket;
    const isCurrent = () => this._socket === socket;
    const timeout = setTimeout(() => isCurrent() && this._cut(), this._patience.connectTimeoutMs);
    socket.addEventListener("open", () => {
      clearTimeout(timeout);
      if (isCurrent()) {
        this._opened();
      }
    });
    socket.addEventListener("message", (event) => isCurrent() && this._received(event.data));
    socket.addEventListener("close", () => {
      clearTimeout(timeout);
      if (isCurrent()) {
        this._cut();
      }
    });
    // What went wrong is not told to pages; `close` follows.
    socket.addEventListener("error", (event) => {
      // Node.js reports the cause, such as an invalid certificate.
      if (isCurrent() && "error" in event && event.error instanceof Error) {
        this._emit("error", event.error);
      }
    });
  }

  /** Obeys an overloaded gateway that gave no ticket, unless there is another one to try. @param {unknown} error */
  _delayConnect(error) {
    if (error instanceof Overloaded && error.retryAfterMs && this._urls.length === 1) {
      const wait = error.retryAfterMs;
      this._retryAfterMs = wait;
      for (const waiting of this._waiting.values()) {
        if (this._extendDeadline(waiting, error, wait)) {
          this._startDeadline(waiting);
        }
      }
    }
  }

  _opened() {
    const now = performance.now();
    [this._openedAt, this._heardAt, this._beatAt, this._clockLeadMs] = [now, now, now, clockLeadMs()];
    this._heardOn = Date.now();
    this._isInDoubt = false;
    this._setStatus("open");
    for (const subscription of this._subscriptions.values()) {
      this._open(subscription);
    }
    for (const waiting of this._waiting.values()) {
      clearTimeout(waiting.retry);
      this._sendAttempt(waiting);
    }
    this._ping();
    this._pinger = setInterval(() => this._keepAlive(), BEAT_MS);
  }

  /** A sleeping device or a dead path is noticed by silence: the system tells of neither. */
  _keepAlive() {
    const now = performance.now();
    const lead = clockLeadMs();
    const [lateMs, jumpMs] = [now - this._beatAt, lead - this._clockLeadMs];
    [this._beatAt, this._clockLeadMs] = [now, lead];
    const { pingIntervalMs, doubtAfterMs, pongTimeoutMs } = this._patience;
    const unansweredMs = this._pingId === "" ? 0 : now - this._pingedAt;
    // A pong can wait behind other messages, or behind this program's own work.
    const isSilent = Math.min(unansweredMs, now - this._heardAt) >= pongTimeoutMs && lateMs < pongTimeoutMs / 2;
    if (jumpMs > ASLEEP_MS_MAX || isSilent || (unansweredMs >= PONG_TIMEOUT_MS && lateMs < LATE_MS_MIN)) {
      this._cut();
    } else if (Math.abs(jumpMs) >= JUMP_MS_MIN || lateMs >= LATE_MS_MIN) {
      this._look();
    } else if (unansweredMs >= doubtAfterMs) {
      this._isInDoubt = true;
      this._tellLive();
    } else if (this._pingId === "" && (now - this._heardAt >= pingIntervalMs || now - this._pingedAt >= PING_INTERVAL_MS)) {
      this._ping();
    }
  }

  /** Asks at once whether what was told is still so: somebody looks at it again, or the device slept. */
  _look() {
    this._reconnectNow();
    if (this._status === "open") {
      this._isInDoubt = true;
      this._ping();
      this._tellLive();
    }
  }

  _ping() {
    this._pingedAt = performance.now();
    this._pingId = `p${this._nextId++}`;
    this._send({ type: "ping", id: this._pingId });
  }

  /** A client with several addresses keeps to the first lineage that it meets. @param {string | null | undefined} lineage */
  _keepLineage(lineage) {
    if (lineage && this._urls.length > 1) {
      this._lineage ??= lineage;
    }
  }

  /** Reads the server's clock. @param {number} timestamp @param {number} roundTripMs */
  _readClock(timestamp, roundTripMs) {
    const lead = clockLeadMs();
    // Those from before a sleep are wrong.
    const same = this._readings.filter((reading) => Math.abs(reading.clockLeadMs - lead) < JUMP_MS_MIN);
    const aheadMs = timestamp + roundTripMs / 2 - performance.now();
    this._readings = [...same, { roundTripMs, aheadMs, clockLeadMs: lead }].slice(-CLOCK_READINGS_MAX);
  }

  /** @param {string} text */
  _received(text) {
    [this._heardAt, this._heardOn] = [performance.now(), Date.now()];
    /** @type {Told} */
    let message;
    try {
      message = parseExact(text);
      if (/[:,[]-?\d{40}/.test(text)) {
        // A reply that no request here waits for belongs to the batcher of spaces.
        const type = message.type === "reply" ? this._requests.get(message.id)?.message.type : message.type;
        message = parseExact(text, type === undefined || type.startsWith("space_"));
      }
    } catch {
      this._emit("error", errorOf("internal", "the server sent something that is no JSON"));
      return;
    }
    if (message.type === "goodbye") {
      this._retryAfterMs = message.data.retry_after_ms;
      this._emit("goodbye", message.data);
      return;
    }
    if (message.id === this._checkId) {
      this._leaveIfCutOff(message);
      return;
    }
    if (message.code === "unavailable") {
      this._checkGateway();
    }
    if (message.id === this._pingId) {
      this._pingId = "";
      // A rate-limited ping is a sign of life too.
      if (message.type === "reply") {
        this._readClock(message.data.timestamp, this._heardAt - this._pingedAt);
        this._keepLineage(message.data.lineage);
      }
      this._isInDoubt = false;
      this._tellLive();
      return;
    }
    if (message.type === "reply" || message.type === "error") {
      this._answered(message);
      this._emit("_answer", message);
      return;
    }
    this._topicMessage(message);
  }

  /** @param {Told} message */
  _answered(message) {
    const waiting = this._waiting.get(message.id);
    if (waiting) {
      message.type === "reply" ? waiting.answer(message.data) : this._refused(waiting, message);
      return;
    }
    if (message.type !== "error") {
      return;
    }
    for (const subscription of this._subscriptions.values()) {
      if (subscription.requestId === message.id) {
        this._subscriptionRefused(subscription, message);
        return;
      }
    }
    if (message.id === undefined || message.id === null) {
      this._emit("error", errorOf(message.code, message.message, { detail: message.detail }));
    }
  }

  _drop() {
    clearInterval(this._pinger);
    this._checkId = "";
    this._pingId = "";
    for (const subscription of this._subscriptions.values()) {
      subscription.isCurrent = false;
    }
    const socket = this._socket;
    this._socket = null;
    return socket;
  }

  _cut() {
    this._drop()?.close();
    if (!this._isClosed) {
      this._connectLater();
    }
  }

  /** Moves on to the next gateway, unless another failure at `url` has done so. @param {string} url */
  _failOver(url) {
    if (url === this.url) {
      this._urls = [...this._urls.slice(1), url];
      this.url = this._urls[0];
    }
  }

  _connectLater() {
    this._failOver(this._socketUrl);
    if (this._openedAt !== null && performance.now() - this._openedAt > STABLE_AFTER_MS) {
      this._attempt = 0;
    }
    this._openedAt = null;
    const retryInMs = this._retryAfterMs ?? backoffMs(this._attempt);
    this._retryAfterMs = null;
    this._attempt += 1;
    this._retryTimer = setTimeout(() => this._connect(), retryInMs);
    this._setStatus("waiting", { retryInMs });
  }

  // ---- HTTP

  /**
   * @param {string} method
   * @param {string} path
   * @param {unknown} body
   * @param {CommandOptions} options
   */
  async _http(method, path, body, options = {}) {
    const { key, deadlineMs = this.deadlineMs, signal, isQuery = method === "GET" } = options;
    if (path.startsWith("/v1/unit")) {
      checkNumbers(body);
    }
    const doubt = new Doubt();
    const request = { until: performance.now() + deadlineMs, spareMs: options.deadlineMs === undefined ? this._overloadWaitMs : 0, doubt };
    for (let attempt = 0; ; attempt += 1) {
      /** @type {SpacegridError} */
      let failure;
      const { url } = this;
      try {
        return await this._httpOnce(method, path, body, key, request.until - performance.now(), doubt, signal);
      } catch (error) {
        failure = /** @type {SpacegridError} */ (error);
      }
      if (failure instanceof Unavailable || failure instanceof DeadlineExceeded) {
        this._failOver(url);
      }
      const wait = failure.retryAfterMs ?? backoffMs(attempt);
      const mayRepeat = failure.isRetryable && (method === "GET" || key);
      this._extendDeadline(request, failure, wait);
      if (!mayRepeat || signal?.aborted || performance.now() + wait >= request.until) {
        throw isQuery ? failure : doubt.resolve(failure, key);
      }
      await pause(wait);
    }
  }

  /** Tells a slow request from a paused gateway, which does not answer `/health` either. @param {string} url */
  async _isSilent(url) {
    const signal = AbortSignal.timeout(FAILOVER.pongTimeoutMs);
    const probe = this._probes.get(url) ?? this._fetch(`${url}/health`, { signal }).then(readJson).then(() => false, () => signal.aborted);
    this._probes.set(url, probe);
    return probe.finally(() => this._probes.delete(url));
  }

  /**
   * @param {string} method
   * @param {string} path
   * @param {unknown} body
   * @param {string | undefined} key
   * @param {number} timeoutMs
   * @param {Doubt} doubt
   * @param {AbortSignal} [signal]
   */
  async _httpOnce(method, path, body, key, timeoutMs, doubt, signal) {
    if (signal?.aborted) {
      throw errorOf("aborted", "the request was given up", { key });
    }
    if (timeoutMs <= 0) {
      throw tooLate(key);
    }
    const control = new AbortController();
    const timer = setTimeout(() => control.abort(), timeoutMs);
    const giveUp = () => control.abort();
    signal?.addEventListener("abort", giveUp);
    const { url } = this;
    const checkSilence = () => void this._isSilent(url).then((isSilent) => isSilent && control.abort());
    const watchdog = this._urls.length > 1 ? setInterval(checkSilence, FAILOVER.doubtAfterMs) : undefined;
    try {
      /** @type {Record<string, string>} */
      const headers = { ...(await this.identity.headers()), ...(key ? { "Idempotency-Key": String.fromCharCode(...new TextEncoder().encode(key)) } : {}) };
      if (body !== undefined) {
        headers["Content-Type"] = "application/json";
      }
      if (this._lineage || this._urls.length > 1) {
        headers["Grid-Lineage"] = this._lineage ?? "any";
      }
      const askedAt = performance.now();
      doubt.sent();
      const response = await this._fetch(url + path, {
        method,
        headers,
        body: body === undefined ? undefined : stringifyExact(body),
        signal: control.signal,
      });
      this._keepLineage(response.headers.get("Grid-Lineage"));
      const date = Date.parse(response.headers.get("Date") ?? "");
      const mayBeCached = /max-age=[1-9]/.test(response.headers.get("Cache-Control") ?? "");
      if (this._readings.length === 0 && date > 0 && !mayBeCached) {
        // It names whole seconds, so any ping knows better.
        this._readClock(date + 500, performance.now() - askedAt + 1_000);
      }
      const document = await readBody(response);
      if (response.ok) {
        return document;
      }
      // A proxy's own error does not say whether the gateway got the request.
      const isOfProxy = !document?.code && response.status >= 500;
      const rejection = errorOf(document?.code ?? (isOfProxy ? "unavailable" : "internal"), document?.detail ?? response.statusText, {
        detail: document?.data,
        status: response.status,
        key,
        requestId: response.headers.get("x-request-id"),
      });
      if (!isOfProxy) {
        doubt.rejected(rejection);
      }
      throw rejection;
    } catch (error) {
      if (error instanceof SpacegridError) {
        throw error;
      }
      if (signal?.aborted) {
        throw errorOf("aborted", "the request was given up", { key });
      }
      const isLate = control.signal.aborted;
      throw isLate
        ? tooLate(key)
        : errorOf("unavailable", "the gateway cannot be reached", { key });
    } finally {
      clearTimeout(timer);
      clearInterval(watchdog);
      signal?.removeEventListener("abort", giveUp);
    }
  }
}
