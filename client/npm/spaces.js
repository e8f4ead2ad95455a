/**
 * Spaces for the client in spacegrid.js. This is a module of its own, so that pages without spaces do not load it.
 *
 *     const sessions = new Space(grid, "sessions");
 *     await sessions.write("ada", { cart: [] }, { ttlMs: 60_000 });
 *
 * Types: spaces.d.ts beside this file, which `./spaces.js` means below.
 * @module
 */
/**
 * @import { Detail, Message, Spacegrid, SpacegridError } from "./spacegrid.js"
 * @import { CallOptions, Entry, Filter, HeldLease, Query, Space as Declared, Take, WorkOptions, WatchHandlers } from "./spaces.js"
 */
import { Doubt, errorOf, newKey } from "./spacegrid.js";

/**
 * @typedef {{type: string, id?: unknown, data: any, code: string, message: string, detail?: Detail}} Answer
 * @typedef {{cursor: string | null, isOpen: boolean, isCurrent: boolean, isLive: boolean, close: () => void}} Subscription
 * @typedef {{parseExact: (text: string, isFromSpace: boolean) => any, stringifyExact: (document: unknown) => string, checkNumbers: (input: unknown, integerBits: number) => void,
 *   backoffMs: (attempt: number) => number}} Helpers
 * @typedef {Spacegrid & {deadlineMs: number, identity: {canRenew?: boolean}, _helpers: Helpers, _nextId: number, _socket: WebSocket | null, _pingId: string,
 *   _router?: {route(type: string, data: object): {client: Client} | undefined} | null,
 *   _wake(): void, _ping(): void, _checkGateway(): void, _tellLive(): void, _emit(name: "error", error: Error): void,
 *   _subscribe(topic: object, handlers: object): Subscription, on(name: "_answer", listener: (answer: Answer) => void): void}} Client
 *   the client with the private parts that this module uses
 * @typedef {{id: number, space: string, type: string, key?: string, text: string, bytes: number, isWaiting: boolean, attempt: number,
 *   kind: "reads" | "writes" | "singles" | "renewals", queue?: Set<Call>, isSent?: boolean, doubt: Doubt, lastError?: SpacegridError, retry?: ReturnType<typeof setTimeout>,
 *   finish: (error: SpacegridError | null, data?: unknown) => void}} Call
 */

/** A gateway closes the connection if a message is longer. */
const MESSAGE_BYTES_MAX = 65_536;
const BATCH_ENVELOPE_BYTES = 64;
/** A gateway runs this many calls of a batch at once. A longer batch would wait for several commits in a row. */
const BATCH_CALLS_MAX = 32;
/** At 64 a gateway stops reading, and would not answer pings. Waiting takes do not count. */
const MESSAGES_IN_FLIGHT_MAX = 32;
const RENEWALS_IN_FLIGHT_MAX = 48;
/** Unfinished calls of one client; the next fails with `too_many_requests`. */
const CALLS_MAX = 100_000;
/** A gateway admits 2,000 messages a second. Near that rate, calls wait and form larger batches. */
const MESSAGE_INTERVAL_MS = 0.55;
const BURST_MS = 20;
/** Retries must end before the grid forgets their idempotency key, after ten minutes. */
const DEADLINE_MS_MAX = 480_000;
/** A longer wait is split into several requests. This also bounds how long an aborted take waits at the gateway. */
const WAIT_MS_MAX = 20_000;
/** Silence before a ping while calls are unanswered, so that a frozen gateway is left before their deadline. */
const SILENCE_MS_MAX = 1_000;
/** A larger number is a float, and no ID that JavaScript has rounded. */
const ID_BITS = 64;
const LEASE_MS = 30_000;
/** Allows for clocks that run at different rates. */
const TRUSTED_SHARE = 0.99;
const RENEWALS_PER_LEASE = 3;
/** The grid keeps no more. */
const ERROR_BYTES_MAX = 1_024;
const OUTAGE_PAUSE_MS = 1_000;
/** Beside the retryable errors, these do not end a worker. */
const PASSING_CODES = ["deadline_exceeded", "quota_exceeded", "too_many_requests", "internal"];
/** The routes for calls that are too long for a message. @type {Record<string, string | undefined>} */
const PATHS = { space_write: "/v1/space-writes", space_patch: "/v1/space-patches", space_batch: "/v1/space-batches" };

/** Sends the calls of all spaces of one client: in batches, and again under the same keys until their deadlines. */
class Batcher {
  /** @param {Client} client @param {Batcher} [main] for a direct connection to a leader's gateway: the batcher that retries its calls */
  constructor(client, main) {
    this.client = client;
    /** @type {Batcher} */
    this.main = main ?? this;
    /** All that are unfinished. @type {Set<Call>} */
    this.calls = main?.calls ?? new Set();
    /** Reads are batched apart, so that they do not wait for a commit. @type {Set<Call>} */
    this.reads = new Set();
    /** @type {Set<Call>} */
    this.writes = new Set();
    /** @type {Set<Call>} */
    this.singles = new Set();
    /** They go ahead of all others. @type {Set<Call>} */
    this.renewals = new Set();
    this.turn = 0;
    /** By message ID. @type {Map<unknown, Call[]>} */
    this.inFlight = new Map();
    /** @type {Map<unknown, Call[]>} */
    this.waitingTakes = new Map();
    this.isScheduled = false;
    /** When the messages sent so far would have left at the steady rate. */
    this.pacedUntil = 0;
    /** @type {ReturnType<typeof setInterval> | undefined} */
    this.watchdog = undefined;
    client.on("_answer", (answer) => this.onAnswer(answer));
    client.on("status", () => (main ? this.handBack() : this.onStatus()));
    client.on("error", (error) => {
      // A call that may have run waits for its deadline or for a valid token.
      if ("code" in error && error.code === "unauthenticated") {
        [...this.calls].filter((call) => !call.doubt.isRaised).forEach((call) => call.finish(/** @type {SpacegridError} */ (error)));
      }
    });
  }

  /** @param {string} type @param {{space: string, wait_ms?: number}} data @param {CallOptions} options @returns {Promise<any>} */
  async call(type, data, { deadlineMs = this.client.deadlineMs, signal, idempotencyKey }) {
    const { client } = this;
    const [isQuery, isRenewal] = [type === "space_query" || type === "space_count", type === "space_renew"];
    const key = type === "space_read" || isQuery ? undefined : idempotencyKey ?? newKey();
    if (client.status === "closed" || signal?.aborted) {
      throw aborted(key);
    }
    if (this.calls.size >= CALLS_MAX && !isRenewal) {
      throw errorOf("too_many_requests", `${CALLS_MAX} calls are unfinished: await some before making more`, { key });
    }
    client._helpers.checkNumbers(data, ID_BITS);
    const id = client._nextId++;
    // The text is fixed now, so that a caller who changes the value afterwards changes no retry.
    const json = client._helpers.stringifyExact(data);
    const text = `${JSON.stringify({ type, id, key }).slice(0, -1)},"data":${json}}`;
    const bytes = new TextEncoder().encode(text).length;
    const waitMs = data.wait_ms ?? 0;
    // A take that is resent just before its wait ends waits once more.
    const timeoutMs = Math.min(deadlineMs, DEADLINE_MS_MAX) + 2 * waitMs;
    if (bytes > MESSAGE_BYTES_MAX) {
      const path = PATHS[type];
      if (!path) {
        throw errorOf("message_too_large", `the call has ${bytes} bytes: shorten its key or filter`);
      }
      return client.post(path, client._helpers.parseExact(json, true), { key, deadlineMs: timeoutMs, signal });
    }
    const command = isRenewal ? "renewals" : "writes";
    const batched = key === undefined ? "reads" : command;
    const kind = waitMs > 0 || isQuery ? "singles" : batched;
    const batcher = this.batcherFor(type, data);
    return new Promise((resolve, reject) => {
      /** @type {Call["finish"]} */
      const finish = (error, reply) => {
        clearTimeout(timer);
        clearTimeout(call.retry);
        stopListening();
        call.queue?.delete(call);
        this.calls.delete(call);
        error ? reject(key ? call.doubt.resolve(error, key) : error) : resolve(reply);
      };
      /** @type {Call} */
      const call = { id, space: data.space, type, key, text, bytes, isWaiting: waitMs > 0, kind, attempt: 0, doubt: new Doubt(), finish };
      const timer = setTimeout(() => finish(timedOut(call)), timeoutMs);
      const stopListening = onAbort(signal, () => finish(aborted(key)));
      this.calls.add(call);
      batcher.enqueue(call);
      client._wake();
    });
  }

  /** @param {string} type @param {object} data @returns {Batcher} */
  batcherFor(type, data) {
    const direct = this.client._router?.route(type, data)?.client;
    if (!direct) {
      return this;
    }
    const batcher = batchers.get(direct) ?? new Batcher(direct, this);
    batchers.set(direct, batcher);
    return batcher;
  }

  /** @param {Call} call */
  enqueue(call) {
    call.isSent = false;
    call.queue = this[call.kind].add(call);
    this.schedule();
  }

  schedule(delayMs = 0) {
    if (!this.isScheduled) {
      this.isScheduled = true;
      delayMs > 0 ? setTimeout(() => this.flush(), delayMs) : queueMicrotask(() => this.flush());
    }
  }

  flush() {
    this.isScheduled = false;
    while (this.client.status === "open" && this.inFlight.size < RENEWALS_IN_FLIGHT_MAX && this.renewals.size > 0) {
      this.sendFrom(this.renewals);
    }
    const queues = [this.reads, this.writes, this.singles];
    while (this.client.status === "open" && this.inFlight.size < MESSAGES_IN_FLIGHT_MAX && queues.some((queue) => queue.size > 0)) {
      const delayMs = this.pacedUntil - BURST_MS - performance.now();
      if (delayMs > 0) {
        this.schedule(delayMs);
        return;
      }
      this.turn = (this.turn + 1) % queues.length;
      if (queues[this.turn].size > 0) {
        this.sendFrom(queues[this.turn]);
      }
    }
  }

  /** Sends one message. @param {Set<Call>} queue */
  sendFrom(queue) {
    const { client } = this;
    const calls = [];
    let bytes = BATCH_ENVELOPE_BYTES;
    for (const call of queue) {
      bytes += call.bytes + 1;
      if (calls.length > 0 && (bytes > MESSAGE_BYTES_MAX || calls.length === BATCH_CALLS_MAX || queue === this.singles)) {
        break;
      }
      queue.delete(call);
      call.isSent = true;
      call.doubt.sent();
      calls.push(call);
    }
    const id = calls.length === 1 ? calls[0].id : client._nextId++;
    const texts = calls.map((call) => call.text).join();
    (calls[0].isWaiting ? this.waitingTakes : this.inFlight).set(id, calls);
    this.pacedUntil = Math.max(this.pacedUntil, performance.now()) + MESSAGE_INTERVAL_MS;
    client._socket?.send(calls.length === 1 ? texts : `{"type":"batch","id":${id},"calls":[${texts}]}`);
    this.watchdog ??= setInterval(() => {
      if (this.inFlight.size + this.waitingTakes.size > 0 && client.silentMs > SILENCE_MS_MAX && client._pingId === "") {
        client._ping();
      }
    }, SILENCE_MS_MAX);
  }

  /** @param {Answer} answer */
  onAnswer(answer) {
    const calls = this.inFlight.get(answer.id) ?? this.waitingTakes.get(answer.id);
    if (!calls) {
      return;
    }
    this.inFlight.delete(answer.id);
    this.waitingTakes.delete(answer.id);
    calls.forEach((call, index) => this.settle(call, calls.length > 1 && answer.type === "reply" ? answer.data.answers[index] : answer));
    this.schedule();
  }

  /** @param {Call} call @param {Answer} answer */
  settle(call, answer) {
    if (answer.code === "unavailable") {
      this.client._checkGateway();
    }
    call.isSent = false;
    if (!this.calls.has(call)) {
      if (call.type === "space_take" && answer.data?.entry) {
        this.releaseAbandoned(call.space, answer.data.entry);
      }
    } else if (answer.type === "reply") {
      call.finish(null, answer.data);
    } else {
      const error = errorOf(answer.code, answer.message, { detail: answer.detail, key: call.key });
      call.doubt.rejected(error);
      if (error.isRetryable) {
        call.lastError = error;
        call.retry = setTimeout(() => this.main.enqueue(call), error.retryAfterMs ?? this.client._helpers.backoffMs(call.attempt++));
      } else {
        call.finish(error);
      }
    }
  }

  /** Returns an entry whose taker has given up. @param {string} space @param {Entry} entry */
  releaseAbandoned(space, { key, version, leased_until }) {
    const lease = { space, key, version };
    if (leased_until) {
      // If this fails, the lease lapses.
      this.call("space_release", lease, {}).catch(() => {});
    } else {
      this.client._emit("error", errorOf("aborted", `an aborted take has removed an entry of ${space}: take with \`leaseMs\``));
    }
  }

  /** Passes the unfinished calls of a lost direct connection to the main one. */
  handBack() {
    clearInterval(this.watchdog);
    const calls = [...this.inFlight.values(), ...this.reads, ...this.writes, ...this.renewals].flat();
    [this.inFlight, this.reads, this.writes, this.renewals].forEach((one) => one.clear());
    calls.filter((call) => this.calls.has(call)).forEach((call) => this.main.enqueue(call));
  }

  onStatus() {
    if (this.client.status === "open") {
      this.schedule();
      return;
    }
    clearInterval(this.watchdog);
    this.watchdog = undefined;
    this.inFlight.clear();
    this.waitingTakes.clear();
    for (const call of this.calls) {
      if (this.client.status === "closed") {
        call.finish(aborted(call.key));
      } else if (call.isSent) {
        this.enqueue(call);
      }
    }
  }
}

/** @type {WeakMap<Spacegrid, Batcher>} */
const batchers = new WeakMap();

/** @type {WeakMap<AbortSignal, Set<() => void>>} */
const abortHandlers = new WeakMap();

/** @this {AbortSignal} */
function runAbortHandlers() {
  abortHandlers.get(this)?.forEach((handler) => handler());
}

/**
 * All calls share one listener on a signal, because Node.js warns of more than ten.
 * @param {AbortSignal | undefined} signal @param {() => void} handler @returns {() => void} Removes the handler.
 */
function onAbort(signal, handler) {
  if (!signal) {
    return () => {};
  }
  const handlers = abortHandlers.get(signal) ?? new Set();
  abortHandlers.set(signal, handlers.add(handler));
  signal.addEventListener("abort", runAbortHandlers);
  return () => {
    if (handlers.delete(handler) && handlers.size === 0) {
      signal.removeEventListener("abort", runAbortHandlers);
    }
  };
}

/** @param {string} [key] */
function aborted(key) {
  return errorOf("aborted", "the client was closed, or the call was aborted", { key });
}

/** @param {Partial<Call>} call */
function timedOut({ key, doubt, lastError }) {
  return (key && doubt?.isRaised ? null : lastError) ?? errorOf("deadline_exceeded", "no answer in time: check that a gateway is reachable", { key });
}

/** Gives options their names in the protocol. Unknown ones are sent too, so that the gateway rejects a typo. @param {object} options */
function toWire(options) {
  return Object.fromEntries(Object.entries(options).map(([name, value]) => [name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`), value]));
}

/** JSON drops `undefined`, which would widen the filter to other entries. @param {Filter} filter */
function checkFilter(filter) {
  if (typeof filter !== "object") {
    throw errorOf("bad_request", "a filter is an object, such as { prefix: \"a/\" }");
  }
  const selectors = Object.entries(filter).filter(([name]) => name === "key" || name === "group");
  const missing = selectors.find(([, value]) => value === undefined || value === null)
    ?? Object.entries(filter.where ?? {}).find(([, value]) => value === undefined);
  if (missing) {
    throw errorOf("bad_request", `\`${missing[0]}\` has no value: give it one, or leave it out`);
  }
}

/** Counts from when its take or renewal was first sent. The grid starts it later, so the holder gives up first. */
class RenewingLease {
  /** @param {Space} space @param {Entry} entry @param {number} leaseMs @param {number} sentAt @param {number} grantedMs */
  constructor(space, entry, leaseMs, sentAt, grantedMs) {
    this.key = entry.key;
    this.value = entry.value;
    this.token = entry.version;
    this.deliveries = entry.deliveries ?? 1;
    this.failures = entry.failures ?? 0;
    this._space = space;
    this._entry = entry;
    this._leaseMs = leaseMs;
    this._until = 0;
    this._isFinished = false;
    this._isLock = false;
    /** The error of an `ack` or a `release` that has changed nothing. @type {unknown} */
    this._rejection = undefined;
    /** The entry's version after the patches so far, which run in order. */
    this._version = Promise.resolve(entry.version);
    /** @type {ReturnType<typeof setTimeout>[]} */
    this._timers = [];
    this._loss = new AbortController();
    this.signal = this._loss.signal;
    this._stopListening = space._client.on("status", ({ status }) => status === "closed" && this._lose());
    this._extend(sentAt, grantedMs);
  }

  get isHeld() {
    return !this._isFinished && this._isGranted;
  }

  get _isGranted() {
    return performance.now() < this._until;
  }

  check() {
    if (!this._isGranted) {
      this._lose();
    }
    if (!this.isHeld) {
      throw leaseLost();
    }
  }

  /** @type {HeldLease["patch"]} */
  async patch(patch) {
    const before = this._version;
    const written = before.then((ifVersion) => {
      this.check();
      return this._space.patch(this.key, patch, { ifVersion });
    });
    this._version = written.then(({ version }) => version, () => before);
    await written;
  }

  /** @type {HeldLease["ack"]} */
  ack(results) {
    return this._end(() => (results ? this._space.batch([{ op: "ack", key: this.key, version: this.token }, ...results]) : this._space.ack(this._entry)));
  }

  /** @type {HeldLease["release"]} */
  async release(options) {
    await this._release({ unlock: (this._isLock && this.value === null) || undefined }, options).catch(async (error) => {
      if (error.code === "bad_request") {
        await this._release({ error: summaryOf(error) }).catch(() => {});
      }
      throw error;
    });
  }

  /** @param {object} fields @param {object} [options] */
  _release(fields, options) {
    return this._end(() => this._space._call("space_release", { key: this.key, version: this.token, ...fields }, options));
  }

  /** The renewals go on until the request has its answer. @param {() => Promise<unknown>} request */
  async _end(request) {
    this.check();
    this._isFinished = true;
    try {
      await request();
    } catch (error) {
      const { code, isOutcomeUnknown } = /** @type {SpacegridError} */ (error);
      [this._isFinished, this._rejection] = [code === "lease_lost" || Boolean(isOutcomeUnknown), error];
      throw error;
    } finally {
      if (this._isFinished || !this._isGranted) {
        this._lose();
      }
    }
  }

  /** @param {number} sentAt @param {number} grantedMs */
  _extend(sentAt, grantedMs) {
    this._until = sentAt + grantedMs * TRUSTED_SHARE;
    this._timers.forEach(clearTimeout);
    this._timers = [
      setTimeout(() => this._lose(), Math.max(0, this._until - performance.now())),
      setTimeout(() => this._renew(), Math.max(0, sentAt + grantedMs / RENEWALS_PER_LEASE - performance.now())),
    ];
  }

  async _renew() {
    const sentAt = performance.now();
    try {
      const grantedMs = this._isGranted ? await sendRenewal(this._space, this._entry, this._leaseMs, this.signal) : 0;
      this._isGranted ? this._extend(sentAt, grantedMs) : this._lose();
    } catch (error) {
      if (this._isGranted && /** @type {SpacegridError} */ (error).code !== "lease_lost") {
        this._timers.push(setTimeout(() => this._renew(), this._leaseMs / 10));
      } else {
        this._lose();
      }
    }
  }

  /** Ends the renewals. The signal aborts only if the holder has not finished. */
  _lose() {
    this._until = 0;
    this._timers.forEach(clearTimeout);
    this._stopListening();
    if (!this._isFinished) {
      this._loss.abort(leaseLost());
    }
  }
}

function leaseLost() {
  return errorOf("lease_lost", "the lease has ended, and another client may hold it: stop this work");
}

/**
 * @param {Space} space @param {Entry} entry @param {number} leaseMs @param {AbortSignal} [signal]
 * @returns {Promise<number>} The milliseconds that the grid has granted.
 */
async function sendRenewal(space, { key, version }, leaseMs, signal) {
  return (await space._call("space_renew", { key, version, ...toWire({ leaseMs }) }, { signal })).lease_ms ?? leaseMs;
}

/** Returns null if no entry comes in time, or its lease has already ended. @param {Space} space @param {Take & {tentative?: true}} take */
async function hold(space, take) {
  const leaseMs = take.leaseMs ?? LEASE_MS;
  let sentAt = performance.now();
  let grantedMs = leaseMs;
  const entry = await space.take({ ...take, leaseMs });
  // After a long wait, or if the entry expires first, only a renewal shows how much of the lease is left.
  if (entry && (performance.now() - sentAt >= leaseMs / RENEWALS_PER_LEASE || entry.leased_until === entry.expires_at || "tentative" in entry)) {
    sentAt = performance.now();
    grantedMs = await sendRenewal(space, entry, leaseMs).catch((error) => {
      space._batcher.releaseAbandoned(space.name, entry);
      return error.code === "lease_lost" ? 0 : Promise.reject(error);
    });
    if (performance.now() - sentAt >= grantedMs * TRUSTED_SHARE) {
      space._client._emit("error", errorOf("lease_lost", "a lease ended before it arrived: if that repeats, lengthen it"));
      return null;
    }
  }
  return entry && new RenewingLease(space, entry, leaseMs, sentAt, grantedMs);
}

/** @param {RenewingLease} job @param {(job: HeldLease) => unknown} handler @param {Required<WorkOptions>["onError"]} onError */
async function runJob(job, handler, onError) {
  try {
    checkHasRun(await handler(job));
    if (!job._isFinished) {
      await (job._rejection ? Promise.reject(job._rejection) : job.ack());
    }
  } catch (error) {
    if (job.isHeld) {
      await job._release({ error: summaryOf(error) }).catch((failure) => onError(failure, job.key));
    }
    onError(error, job.key);
  } finally {
    job._lose();
  }
}

/** Anything can be thrown, also a value without a text. Encoding replaces lone surrogates. @param {unknown} error */
function summaryOf(error) {
  try {
    return new TextDecoder().decode(new TextEncoder().encode(String(error)).slice(0, ERROR_BYTES_MAX));
  } catch {
    return "the handler threw a value without a text";
  }
}

/** A generator function returns before its body runs, so the lease would end with the work undone. @param {unknown} result */
function checkHasRun(result) {
  if (Object.prototype.toString.call(result).endsWith("Generator]")) {
    throw errorOf("bad_request", "the function returned a generator, which has not run: remove its `yield`");
  }
}

export class Space {
  /** @param {Spacegrid} grid @param {string} name */
  constructor(grid, name) {
    this.name = name;
    this._client = /** @type {Client} */ (grid);
    this._batcher = batchers.get(grid) ?? new Batcher(this._client);
    batchers.set(grid, this._batcher);
  }

  /** @param {string} type @param {object} fields @param {CallOptions} [options] */
  async _call(type, fields, options = {}) {
    const { deadlineMs, signal, idempotencyKey, ...rest } = options;
    // Elsewhere in the client, the option `key` is the idempotency key.
    if (typeof options !== "object" || ("key" in rest && "key" in fields)) {
      throw errorOf("bad_request", "options are an object such as { ttlMs, ifVersion, idempotencyKey }, without `key`");
    }
    return this._batcher.call(type, { ...toWire(rest), ...fields, space: this.name }, { deadlineMs, signal, idempotencyKey });
  }

  /** @type {Declared["write"]} */
  write(key, value, options) {
    return this._call("space_write", { key, value }, options);
  }

  /** @type {Declared["read"]} */
  async read(key, options) {
    return (await this._call("space_read", { key }, options)).entry;
  }

  /** @type {Declared["delete"]} */
  async delete(key, options) {
    return (await this._call("space_delete", { key }, options)).deleted;
  }

  /** @type {Declared["patch"]} */
  patch(key, patch, options) {
    return this._call("space_patch", { key, patch }, options);
  }

  /** @type {Declared["increment"]} */
  increment(key, by, options) {
    return this._call("space_increment", { key, by: by ?? 1 }, options);
  }

  /** @type {Declared["touch"]} */
  async touch(key, options) {
    return (await this._call("space_touch", { key }, options)).touched;
  }

  /** @type {Declared["count"]} */
  async count(filter = {}) {
    checkFilter(filter);
    return this._call("space_count", {}, filter);
  }

  /** @type {Declared["batch"]} */
  async batch(operations, options) {
    return (await this._call("space_batch", { operations: operations.map(toWire) }, options)).results;
  }

  /** @type {Declared["query"]} */
  async query(query = {}) {
    checkFilter(query);
    return this._call("space_query", {}, query);
  }

  /** @param {Query} [query] @returns {AsyncIterable<Entry>} */
  async *queryAll(query = {}) {
    checkFilter(query);
    let { after } = query;
    do {
      const page = await this.query({ ...query, after, partial: undefined });
      yield* page.items;
      after = page.next;
    } while (after);
  }

  /** @type {Declared["take"]} */
  async take(take = {}) {
    checkFilter(take);
    const { waitMs = 0, ...options } = take;
    if ("wait_ms" in options) {
      throw errorOf("bad_request", "write `wait_ms` as `waitMs`");
    }
    const until = performance.now() + waitMs;
    for (let leftMs = waitMs, round = 0; ; leftMs = until - performance.now()) {
      const { entry } = await this._call("space_take", { wait_ms: Math.ceil(Math.max(0, Math.min(leftMs, WAIT_MS_MAX))) }, options);
      // A repeated take whose lease has ended returns early.
      if (entry || !(performance.now() < until)) {
        return entry;
      }
      // The grid may have recorded the miss under this key.
      options.idempotencyKey &&= `${take.idempotencyKey}/${++round}`;
    }
  }

  /** @type {Declared["ack"]} */
  async ack({ key, version }, options) {
    await this._call("space_ack", { key, version }, options);
  }

  /** @type {Declared["renew"]} */
  async renew(entry, options) {
    Object.assign(entry, await this._call("space_renew", { key: entry.key, version: entry.version }, options));
  }

  /** @type {Declared["release"]} */
  async release({ key, version }, options) {
    await this._call("space_release", { key, version }, options);
  }

  /**
   * @template Result
   * @param {string} key @param {(lock: HeldLease) => Result} action @param {Pick<Take, "leaseMs" | "waitMs" | "signal">} [options]
   * @returns {Promise<Awaited<Result>>}
   */
  async lock(key, action, options = {}) {
    const until = performance.now() + (options.waitMs ?? Infinity);
    let lock;
    do {
      lock = await hold(this, { ...options, key, create: true, waitMs: until - performance.now() });
    } while (!lock && performance.now() < until);
    if (!lock) {
      const advice = "try again, or pass a longer `waitMs` or `leaseMs`";
      throw errorOf("deadline_exceeded", `the lock is held by another caller, or its lease ended on the way here: ${advice}`);
    }
    lock._isLock = true;
    const report = (/** @type {Error} */ error) => this._client._emit("error", error);
    try {
      const result = await action(lock);
      checkHasRun(result);
      if (!lock._isFinished) {
        await lock.release().catch((error) => (error.code === "lease_lost" ? Promise.reject(error) : report(error)));
      }
      return result;
    } finally {
      if (lock.isHeld) {
        await lock.release().catch(report);
      }
      lock._lose();
    }
  }

  /** @type {Declared["work"]} */
  async work(handler, { onError = console.error, ...take } = {}) {
    if (typeof handler !== "function") {
      throw errorOf("bad_request", "pass the handler first, then the options");
    }
    const isStopped = () => take.signal?.aborted || this._client.status === "closed";
    while (!isStopped()) {
      const job = await hold(this, { ...take, waitMs: Infinity, tentative: true }).catch(async (error) => {
        if (!isStopped()) {
          const awaitsToken = error.code === "unauthenticated" && this._client.identity.canRenew;
          if (!error.isRetryable && !error.isOutcomeUnknown && !awaitsToken && !PASSING_CODES.includes(error.code)) {
            throw error;
          }
          onError(error);
          await new Promise((resolve) => setTimeout(resolve, OUTAGE_PAUSE_MS));
        }
      });
      if (job && isStopped()) {
        await job.release().catch((error) => onError(error, job.key));
        job._lose();
      } else if (job) {
        await runJob(job, handler, onError);
      }
    }
  }

  /** @param {Filter & {from?: string | null}} filter @param {WatchHandlers} handlers */
  watch(filter, handlers) {
    const client = this._client;
    checkFilter(filter);
    client._helpers.checkNumbers(filter, ID_BITS);
    const { prefix, where, from, ...rest } = filter;
    if (Object.keys(rest).length > 0) {
      throw errorOf("bad_request", `a watch takes \`prefix\`, \`where\` and \`from\`, not \`${Object.keys(rest)[0]}\``);
    }
    const id = newKey().replace(/(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");
    const topic = { topic: "space", topic_id: id, space: this.name, prefix, where: where && { ...where }, from: from ?? undefined };
    const onError = (/** @type {SpacegridError} */ error) => {
      stopListening();
      handlers.onError ? handlers.onError(error) : client._emit("error", error);
    };
    let isRejectionReported = false;
    /** @param {string} type @param {any} data @param {Message} message */
    const onEvent = (type, data, message) => {
      const wasCurrent = subscription.isCurrent;
      isRejectionReported = false;
      if (type === "space_ended") {
        subscription.close();
        onError(errorOf(data.code, data.message));
      } else if (type === "space_changes") {
        if (data.reset) {
          subscription.cursor = message.cursor ?? null;
        }
        subscription.isCurrent = data.synced;
        handlers.onChanges(data);
      }
      if (subscription.isCurrent !== wasCurrent) {
        client._tellLive();
      }
    };
    const subscription = client._subscribe(topic, { onEvent, onError });
    // The watch stays open, because a token function may yet return a valid token.
    const stopListening = client.on("error", (error) => {
      if ("code" in error && error.code === "unauthenticated" && !isRejectionReported) {
        isRejectionReported = true;
        handlers.onError?.(/** @type {SpacegridError} */ (error));
      }
    });
    const close = subscription.close.bind(subscription);
    subscription.close = () => {
      stopListening();
      close();
    };
    // Only the first request, which may have left already, takes the cursor from the topic.
    topic.from = undefined;
    subscription.cursor = from ?? null;
    return subscription;
  }

  /** @type {Declared["liveCopy"]} */
  liveCopy(filter = {}, options = {}) {
    const client = this._client;
    const { signal, deadlineMs = client.deadlineMs } = options;
    /** @type {Map<string, Entry>} */
    const entries = new Map();
    /** A snapshot goes into another map until it is complete. */
    let target = entries;
    let isLoaded = false;
    return new Promise((resolve, reject) => {
      if (signal?.aborted || Object.hasOwn(filter, "from")) {
        throw signal?.aborted ? aborted() : errorOf("bad_request", "a live copy begins with a snapshot: leave out `from`");
      }
      const watch = this.watch(filter, {
        onChanges({ reset, changes, synced }) {
          target = reset ? new Map() : target;
          changes.forEach((change) => ("removed" in change ? target.delete(change.key) : target.set(change.key, change)));
          const isComplete = synced && target !== entries;
          if (isComplete) {
            entries.clear();
            target.forEach((entry, key) => entries.set(key, entry));
            target = entries;
            endLoading();
            resolve(copy);
          } else if (!isLoaded) {
            clearTimeout(timer);
            timer = startTimer();
          }
          if (isComplete || (target === entries && changes.length > 0)) {
            options.onChange?.(entries);
          }
        },
        onError(error) {
          if (!isLoaded) {
            fail(error);
          } else if (options.onError) {
            options.onError(error);
          } else if (error.code !== "unauthenticated" || client.status === "open") {
            // The client itself reports a rejected connection.
            client._emit("error", error);
          }
        },
      });
      const copy = {
        entries,
        get isLive() {
          return watch.isLive;
        },
        close: () => watch.close(),
      };
      const endLoading = () => {
        isLoaded = true;
        clearTimeout(timer);
        listeners.forEach((stop) => stop());
      };
      const fail = (/** @type {Error} */ error) => {
        endLoading();
        watch.close();
        reject(error);
      };
      const abort = () => fail(aborted());
      const startTimer = () => setTimeout(() => fail(timedOut({})), Math.min(deadlineMs, DEADLINE_MS_MAX));
      let timer = startTimer();
      const listeners = [
        client.on("status", ({ status }) => status === "closed" && abort()),
        onAbort(signal, abort),
      ];
    });
  }
}
