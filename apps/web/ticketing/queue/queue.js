/**
 * The waiting room of an event, on the waiting page and in the shop: joining, the position, and the pass.
 *
 * The page polls the room's marker, which caches can serve, and computes its position from that. It asks about its own place only on
 * loading, at its turn, and every few minutes. The browser keeps the place's credential, so that a later login can take the place over.
 * Numbers change often, so they are no live region: a new position is announced once a minute.
 */
/**
 * @import { FoundPlace, GuestLogin, QueueMarker, TakenPlace } from "../../../../client/npm/calls.js"
 * @import { Widget } from "../../accounts/captcha.js"
 * @typedef {object} QueueLogin
 * @property {boolean} isPublic whether the marker is read without a login
 * @property {() => Promise<Record<string, string>>} headers empty for an anonymous visitor
 * @property {(login: GuestLogin) => void} start takes a new guest's login
 * @property {() => Promise<boolean>} ask gets a valid login; resolves to whether to try again at once
 */
import { Countdown, duration, serverClock, spokenDuration } from "../../common/countdown.js";
import { announce, answerOf, at, say, show } from "../../common/elements.js";
import { locale, t } from "../../common/language.js";
import { device, store, stored, tab } from "../../common/storage.js";
import { Proof } from "./proof.js";
import { aheadOf, DRAW_COMPUTED_MAX, rankOf, waitOf } from "./queueposition.js";
import { describe, Rejected, rejectionCode, request } from "./queuerequests.js";
import { CLOSED, HALTED, isAlive, waitText, wordsOf } from "./queuewords.js";

/** The seconds between two polls: at the front of the queue, while it stands still, for a visitor without a position, and at most. */
const POLL_S = { front: 2, still: 5, idle: 10, most: 30 };
/** How often a waiting page checks its own place, which the staff or another tab may have ended. */
const FIND_INTERVAL_MS = 300_000;
const SPEAK_INTERVAL_MS = 60_000;
const CREDENTIAL_AS = "spacegrid.place.";
const FIRST_AHEAD_AS = "spacegrid.ahead.";
/** Carries the credential to the shop if the browser stores nothing. */
const CREDENTIAL_MARK = "#place=";

export class WaitingRoom {
  /**
   * @param {object} options
   * @param {string} options.eventId
   * @param {QueueLogin} options.login
   * @param {boolean} options.takesTurn whether this page gets the pass when it is the visitor's turn
   * @param {() => void} options.onChange
   * @param {(code: string) => void} [options.onPoll] gets the error code of each poll, which is empty after a success
   */
  constructor({ eventId, login, takesTurn, onChange, onPoll = () => {} }) {
    this.eventId = eventId.toLowerCase();
    this.path = `/v1/events/${this.eventId}`;
    this.login = login;
    this.takesTurn = takesTurn;
    this.onChange = onChange;
    this.onPoll = onPoll;
    /** @type {QueueMarker | null} */
    this.marker = null;
    /** @type {FoundPlace | null} */
    this.place = null;
    const linked = location.hash.startsWith(CREDENTIAL_MARK) ? location.hash.slice(CREDENTIAL_MARK.length) : undefined;
    /** A stranger's link must not replace the stored one. @type {string | undefined} */
    this.credential = stored(device, CREDENTIAL_AS + this.eventId) ?? linked;
    this.isSaved = true;
    /** The number of the place that the visitor left on this page. The grid reports a removed place in the same way. */
    this.leftNumber = -1;
    /** @type {number | undefined} */
    this.ahead = undefined;
    this.findAt = 0;
    /** Counts the changes of `place`, so that a slow response cannot undo a later change. */
    this.revision = 0;
    this.timer = 0;
    this.isPolling = false;
    this.spokenAt = -Infinity;
    this.proof = new Proof(this.eventId, (path) => this.get(path));
    this.opening = new Countdown({
      tick: (leftMs) => (at("opening").textContent = leftMs > 0 ? duration(leftMs) : t("now")),
      speak: (leftMs) => announce(t("{time} until the draw", { time: spokenDuration(leftMs) })),
      marksS: [300, 60],
    });
    at("queue-join").addEventListener("click", () => this.join());
    at("queue-leave").addEventListener("click", async () => (await answerOf(at("leave-dialog"))) === "leave" && this.leave());
    addEventListener("storage", ({ key }) => {
      // Another tab has joined or left.
      if (key === CREDENTIAL_AS + this.eventId) {
        this.credential = stored(device, key) ?? this.credential;
        void this.load();
      }
    });
    // Browsers slow the timers of hidden tabs.
    document.addEventListener("visibilitychange", () => document.hidden || void this.poll());
  }

  get isAlive() {
    return isAlive(this.place);
  }

  get isHalted() {
    return HALTED.has(this.marker?.state ?? "");
  }

  /** Whether no further turn will come. */
  get isOver() {
    return CLOSED.has(this.marker?.state ?? "");
  }

  /** The pass, while it can hold seats. */
  get pass() {
    return (!this.isHalted && this.place?.pass) || undefined;
  }

  /** Whether seats cannot be chosen yet. */
  get isClosed() {
    return this.marker !== null && !this.marker.presale && !this.pass;
  }

  /** What a tab in the background should tell. */
  get titleMark() {
    const isTurn = this.place?.state === "admitted" && !this.isHalted;
    return isTurn ? t("Your turn!") : this.ahead === undefined ? "" : t("({number} ahead)", { number: this.ahead.toLocaleString(locale) });
  }

  get credentialMark() {
    return this.isSaved || !this.credential ? "" : CREDENTIAL_MARK + this.credential;
  }

  get wait() {
    return this.marker && this.ahead !== undefined ? waitOf(this.marker, this.ahead) : null;
  }

  /** Whether the marker has passed the rank of a place that was waiting. */
  get isDue() {
    const { rank, state } = this.place ?? {};
    return this.isAlive && state !== "admitted" && typeof rank === "number" && rank < (this.marker?.next_rank ?? 0);
  }

  /** @param {number} seconds */
  isTurnWithin(seconds) {
    return !this.isHalted && (this.place?.state === "admitted" || this.isDue || (this.wait?.[1] ?? Infinity) <= seconds);
  }

  /** @param {string} path @param {number} [patienceMs] */
  async get(path, patienceMs) {
    return request("GET", path, { headers: this.login.isPublic ? {} : await this.login.headers(), patienceMs });
  }

  /** @param {string} path @param {object} body @param {number} [patienceMs] */
  async post(path, body, patienceMs) {
    return request("POST", path, { headers: await this.login.headers(), body, patienceMs });
  }

  /** Reads the marker and the visitor's place now. */
  load() {
    this.findAt = 0;
    return this.poll();
  }

  async poll() {
    if (this.isPolling) {
      return;
    }
    this.isPolling = true;
    clearTimeout(this.timer);
    let code = "";
    try {
      const wasHalted = this.isHalted;
      this.marker = await this.get(`${this.path}/marker?read=stale`, 0);
      this.computeRank();
      // A pass begins anew when the on-sale continues.
      if (this.needsFinding || (wasHalted && !this.isHalted && this.place?.state === "admitted")) {
        await this.find();
      }
    } catch (error) {
      code = rejectionCode(error) || "unavailable";
    }
    this.isPolling = false;
    this.onPoll(code);
    this.showAll();
    this.pollIn(code ? POLL_S.front : this.pollS);
  }

  /** Spreads a crowd's polls. @param {number} seconds */
  pollIn(seconds) {
    clearTimeout(this.timer);
    this.timer = setTimeout(() => this.poll(), seconds * (750 + 500 * Math.random()));
  }

  get pollS() {
    const { marker, place, wait } = this;
    const secondsTo = (/** @type {string | null | undefined} */ time) => (time ? Math.max(POLL_S.front, (Date.parse(time) - serverClock.now()) / 1_000) : Infinity);
    if (this.needsFinding) {
      return POLL_S.front;
    }
    if (wait) {
      return Math.min(POLL_S.most, Math.max(POLL_S.front, wait[0] / 4));
    }
    const isNear = place?.state === "admitted" || (this.ahead ?? Infinity) < (marker?.rate_per_minute || 60);
    return Math.min(isNear ? POLL_S.still : POLL_S.idle, secondsTo(marker?.opens_at), secondsTo(this.pass && place?.expires_at));
  }

  computeRank() {
    const { marker, place } = this;
    if (place && this.isAlive && place.rank === undefined && marker?.seed && marker.early <= DRAW_COMPUTED_MAX) {
      place.rank = rankOf(marker.seed, place.number, marker.early);
    }
  }

  get needsFinding() {
    const { marker, place } = this;
    if (!place || !this.isAlive) {
      return this.findAt === 0;
    }
    const lacksRank = place.rank === undefined && Boolean(marker?.seed);
    const hasExpired = !this.isHalted && Date.parse(place.expires_at ?? "") <= serverClock.now();
    const lacksPass = this.isDue || (place.state === "admitted" && !place.own && !document.hidden && at("queue-message").hidden);
    return Date.now() >= this.findAt || lacksRank || hasExpired || (this.takesTurn && lacksPass && !this.isHalted);
  }

  async find() {
    const [headers, { credential, revision }] = [await this.login.headers(), this];
    const find = (/** @type {Record<string, string>} */ headers) => request("POST", `${this.path}/place/find`, { headers, body: { credential }, patienceMs: 0 });
    /** @type {FoundPlace | null} */
    let found = null;
    try {
      // The credential still works after the login has ended.
      const withoutLogin = (/** @type {unknown} */ error) => (rejectionCode(error) === "unauthenticated" ? find({}) : Promise.reject(error));
      found = credential || Object.keys(headers).length > 0 ? await find(headers).catch(withoutLogin) : null;
    } catch (error) {
      if (rejectionCode(error) !== "not_found") {
        throw error;
      }
    }
    if (revision === this.revision) {
      this.setPlace(found);
      // Only the visible tab takes the turn, or two tabs would take it from each other.
      if (this.takesTurn && found?.state === "admitted" && !found.own && !this.isHalted && !document.hidden) {
        void this.act(() => this.take(found.credential));
      }
    }
  }

  /** @param {FoundPlace | null} place */
  setPlace(place) {
    this.revision += 1;
    this.findAt = Date.now() + FIND_INTERVAL_MS * (0.5 + Math.random());
    if (place?.number !== this.place?.number) {
      this.ahead = undefined;
    }
    this.place = place;
    if (place) {
      this.credential = place.credential;
      store(device, CREDENTIAL_AS + this.eventId, place.credential);
      this.isSaved = stored(device, CREDENTIAL_AS + this.eventId) === place.credential;
    }
    this.computeRank();
  }

  /**
   * Joins, or takes over the place of a credential. Resolves to whether the visitor then holds a place.
   * @param {string} [credential]
   * @param {{captcha?: string, hasWidgetFailed?: boolean}} [solved]
   * @returns {Promise<boolean>}
   */
  async take(credential, { captcha, hasWidgetFailed } = {}) {
    /** @type {TakenPlace} */
    let taken;
    try {
      taken = await this.post(`${this.path}/place`, { credential, captcha }, hasWidgetFailed ? 0 : undefined);
    } catch (error) {
      const code = rejectionCode(error);
      if (error instanceof Rejected && code === "captcha_required" && !captcha) {
        say(at("queue-message"), "info", t("Please confirm that you are a person."));
        const { solveCaptcha, UNAVAILABLE } = await import("../../accounts/captcha.js");
        const response = await solveCaptcha(/** @type {Widget} */ (error.detail), at("queue-message"));
        say(at("queue-message"), "info", "");
        return this.take(credential, { captcha: response, hasWidgetFailed: response === UNAVAILABLE });
      }
      if (code === "unavailable" && hasWidgetFailed) {
        throw new Rejected("captcha_required");
      }
      if (code === "unauthenticated" && (await this.login.ask())) {
        return this.take(credential);
      }
      throw error;
    }
    taken.login && this.login.start(taken.login);
    if (taken.place) {
      this.setPlace(taken.place);
      return true;
    }
    const { confirmMail } = await import("../../accounts/mailproof.js");
    if (await confirmMail((path, body) => this.post(path, body), describe)) {
      return this.take(credential);
    }
    say(at("queue-message"), "error", t("Please confirm your email address to continue."));
    return false;
  }

  /** Runs one of the visitor's actions at a time, and shows its result. @param {() => Promise<unknown>} action */
  async act(action) {
    if (at("queue-join").disabled) {
      return;
    }
    at("queue-join").disabled = true;
    say(at("queue-message"), "info", "");
    try {
      await action();
    } catch (error) {
      say(at("queue-message"), "error", describe(error));
    }
    at("queue-join").disabled = false;
    this.showAll();
    this.pollIn(this.pollS);
  }

  join() {
    return this.act(() => this.take(this.isAlive ? this.credential : undefined));
  }

  leave() {
    return this.act(async () => {
      if (this.place?.own || (await this.take(this.credential))) {
        await request("DELETE", `${this.path}/queue`, { headers: await this.login.headers() });
        this.leftNumber = this.place?.number ?? -1;
        this.place && this.setPlace({ ...this.place, pass: undefined, state: this.place.state === "admitted" ? "given_back" : "left" });
        store(device, CREDENTIAL_AS + this.eventId, null);
      }
    });
  }

  showAll() {
    const { marker, place } = this;
    if (marker === null) {
      return;
    }
    const [kind, text, note] = wordsOf(marker, place, { isSaved: this.isSaved, hasLeft: place?.number === this.leftNumber });
    show(at("queue"), true);
    // The same words again would be read aloud again.
    if (at("queue-state").textContent !== text) {
      at("queue-state").textContent = text;
      at("queue-state").className = `standing ${kind}`;
    }
    at("queue-note").textContent = note;
    const isGathering = marker.state === "gathering";
    this.opening.at = (isGathering && marker.opens_at) || null;
    show(at("opening-part"), isGathering);
    this.showPosition(marker);
    const [isAdmitted, isClosed] = [place?.state === "admitted", this.isOver];
    const needsTaking = this.takesTurn && isAdmitted && !place?.own && !this.isHalted;
    show(at("queue-join"), needsTaking || (!this.isAlive && !isClosed));
    at("queue-join").textContent = needsTaking ? t("Continue") : place ? t("Join again") : t("Join the waiting room");
    show(at("queue-leave"), this.isAlive && !isClosed);
    at("queue-leave").textContent = isAdmitted ? t("Give up my turn") : t("Leave the queue");
    this.proof.show(marker, place);
    this.onChange();
  }

  /** @param {QueueMarker} marker */
  showPosition(marker) {
    const { rank, state, number, ahead: exact } = this.place ?? {};
    const isKnown = this.isAlive && state !== "admitted" && typeof rank === "number" && !this.isOver;
    show(at("position-part"), isKnown);
    if (!isKnown) {
      this.ahead = undefined;
      return;
    }
    // A position never grows, although a cached marker may be older than the last one.
    const ahead = Math.min(aheadOf(marker, rank), exact ?? Infinity, this.ahead ?? Infinity);
    this.ahead = ahead;
    const { wait } = this;
    at("position").textContent = (ahead + 1).toLocaleString(locale);
    at("ahead").textContent = ahead.toLocaleString(locale);
    show(at("estimate-part"), wait !== null);
    at("estimate").textContent = wait ? waitText(wait) : "";
    at("estimate-note").textContent = ahead >= marker.unsold ? t("We cannot estimate your wait: there may be fewer seats left than people ahead of you.") : "";
    const name = `${FIRST_AHEAD_AS}${this.eventId}.${number}`;
    const first = Math.max(stored(tab, name) ?? 0, ahead, 1);
    store(tab, name, first);
    at("queue-progress").value = 1 - ahead / first;
    if (performance.now() - this.spokenAt > SPEAK_INTERVAL_MS) {
      this.spokenAt = performance.now();
      announce(`${t("{count} people are ahead of you.", { count: ahead })} ${wait ? t("Expected wait: {time}", { time: waitText(wait) }) : ""}`);
    }
  }
}
