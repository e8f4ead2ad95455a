/**
 * The waiting room of an event: joining, the place in line, and the pass that opens the seat map.
 *
 * The grid keeps the place, not the page: after a reload or a cut the page asks how it stands and joins again, which
 * finds the place that is there. Numbers change often, so they are no live region: a change of state is told to those who
 * listen at once, a new position once a minute.
 */
/** @import { EventEvents, QueuePlace, QueueState, WaitingRoom as Room } from "../../../../client/npm/spacegrid.js" */
import { locale, t } from "../../common/language.js";
import { checkDraw } from "./draw.js";
import { isKnown, isPassing } from "../../accounts/identity.js";
import { announce, answerOf, at, codeOf, Countdown, duration, failureText, grid, say, show, spokenDuration } from "../../common/page.js";
import { device, store, stored, tab } from "../../common/storage.js";
import { moment } from "../../common/times.js";

/** How often those who have not joined see anew how the room stands. */
const LOOK_INTERVAL_MS = 15_000;
const SPEAK_INTERVAL_MS = 60_000;
const FIRST_AHEAD_AS = "spacegrid.ahead.";
/** The seal of the draw's secret as it was seen before the draw: what comes later must fit it. */
const SEAL_AS = "spacegrid.seal.";
/** States in which a place or a pass is there to be kept. @type {Set<QueueState | undefined>} */
const ALIVE = new Set(["gathering", "sealed", "waiting", "paused", "sold_out", "admitted"]);
/** @type {Set<QueueState | undefined>} */
const IN_LINE = new Set(["waiting", "paused"]);

/** @param {number} count @param {"minute" | "hour"} unit */
const inUnits = (count, unit) => count.toLocaleString(locale, { style: "unit", unit });

/** @param {Room} room */
const passText = (room) => t("When it is your turn, you have {time} to choose seats.", { time: spokenDuration(room.pass_seconds * 1_000) });

/** A guest's login, and so their position, ends with the tab. */
const KEEP_TAB_OPEN = t("Keep this tab open: as a guest, you lose your position if you close it. Reloading is safe.");

/** An estimate, no more exact than it is. @param {number} seconds */
function about(seconds) {
  if (seconds < 60) {
    return t("under 1 min");
  }
  return seconds < 5_400 ? inUnits(Math.ceil(seconds / 60), "minute") : inUnits(Math.round(seconds / 3_600), "hour");
}

/** @typedef {[kind: "info" | "good" | "bad", text: string, note: string]} Words */

/**
 * What each state means to whoever is in it: the kind of the message, what is so, and what to do.
 * @type {Record<QueueState, (room: Room) => Words>}
 */
const STATES = {
  gathering: (room) => [
    "info",
    t("You are early. Queue positions are drawn at random among all who are here at {time}.", { time: moment(room.opens_at, grid.serverNow()) }),
    `${isPassing() ? KEEP_TAB_OPEN : t("Arriving earlier does not improve your position. You keep it if you close this page, but be back in time.")} ${passText(room)}`,
  ],
  sealed: () => ["info", t("The list is closed. The draw starts as soon as the organiser reveals the secret."), isPassing() ? KEEP_TAB_OPEN : t("Your position is saved.")],
  waiting: (room) => ["info", t("You are in the queue."), `${isPassing() ? KEEP_TAB_OPEN : t("You keep your position if you reload or close this page.")} ${passText(room)}`],
  paused: () => ["info", t("The queue is paused. You keep your position."), `${t("It will resume automatically. There is no need to reload.")} ${isPassing() ? KEEP_TAB_OPEN : ""}`],
  sold_out: () => ["bad", t("Sorry, this event is sold out."), ""],
  admitted: () => ["good", t("✓ It is your turn. Choose your seats now."), t("Reserve your seats before the time runs out. You can still pay for them afterwards.")],
  bought: () => ["good", t("✓ You have your tickets."), t("To buy more tickets, join the queue again.")],
  expired: () => ["bad", t("✕ Your time ran out, and your turn went to the next person."), t("You can join again at the back of the queue.")],
  left: () => ["info", t("You left the waiting room."), t("You can join again at the back of the queue.")],
  given_back: () => ["info", t("You gave up your turn."), t("You can join again at the back of the queue.")],
};

/** What the room is to somebody who has not joined. @param {Room} room @returns {Words} */
function fromOutside(room) {
  if (room.unsold === 0) {
    return STATES.sold_out(room);
  }
  if (room.phase === "gathering") {
    const joined = room.entries > 0 ? t("{count} people have joined so far.", { count: room.entries }) : "";
    const time = moment(room.opens_at, grid.serverNow());
    return ["info", t("Queue positions are drawn at random among all who have joined by {time}.", { time }), `${t("Joining earlier does not improve your position.")} ${joined}`];
  }
  const waiting = room.waiting > 0 ? t("{count} people are in the queue.", { count: room.waiting }) : t("The queue is empty.");
  return ["info", t("Tickets are sold through a queue. Join it to get your position."), room.paused ? `${waiting} ${t("The queue is paused.")}` : waiting];
}

export class WaitingRoom {
  /** @param {{eventId: string, onChange: () => void}} options */
  constructor(options) {
    this.eventId = options.eventId;
    this.onChange = options.onChange;
    /** @type {Room | null} */
    this.room = null;
    /** The visitor's. @type {QueuePlace | null} */
    this.place = null;
    this.spokenAt = -Infinity;
    this.opening = new Countdown({
      tick: (leftMs) => this.showOpening(leftMs),
      speak: (leftMs) => announce(t("{time} until the draw", { time: spokenDuration(leftMs) })),
      marksS: [300, 60],
    });
    this.pass = new Countdown({
      tick: (leftMs) => this.showPass(leftMs),
      speak: (leftMs) => at("held-part").hidden && announce(t("{time} left to reserve your seats", { time: spokenDuration(leftMs) })),
      marksS: [120, 60, 30],
    });
    at("queue-join").addEventListener("click", () => this.join());
    at("queue-leave").addEventListener("click", async () => (await answerOf(at("leave-dialog"))) === "leave" && this.leave());
    at("draw-check").addEventListener("click", () => this.check());
    // What was drawn is asked for by those who want to see it, not by everybody at the moment of the draw.
    at("proof").addEventListener("toggle", () => this.lookForDraw());
    let wasCut = false;
    grid.on("status", ({ status }) => {
      // A pending `join` finds the place itself, and a read could overwrite its result.
      if (status === "open" && wasCut && this.room && !at("queue-join").disabled) {
        void this.load();
      }
      wasCut = status !== "open";
    });
    setInterval(() => this.room && !this.isAlive && !document.hidden && this.look(), LOOK_INTERVAL_MS);
  }

  get isAlive() {
    return ALIVE.has(this.place?.state);
  }

  /** Whether seats cannot be chosen yet. */
  get isClosed() {
    return this.room !== null && this.place?.state !== "admitted";
  }

  /** What a tab in the background should tell. */
  get titleMark() {
    const { state, ahead } = this.place ?? {};
    return state === "admitted" ? t("Your turn!") : IN_LINE.has(state) && ahead !== undefined ? t("({number} ahead)", { number: ahead.toLocaleString(locale) }) : "";
  }

  /** How the room and the visitor's place stand, also after a reload or a cut. */
  async load() {
    const path = `/v1/events/${this.eventId}`;
    try {
      [this.room, this.place] = await Promise.all([grid.get(`${path}/waiting-room?read=stale`), this.findPlace(`${path}/queue`)]);
      this.showAll();
      if (this.isAlive) {
        // This connection is told from now on how it goes on.
        const found = await grid.joinQueue(this.eventId);
        if (found.number !== this.place?.number) {
          // The pass ran out in this very moment: it is a new place.
          this.place = found;
          this.showAll();
        }
      }
    } catch (error) {
      say(at("queue-message"), "error", failureText(error));
    }
  }

  /** @param {string} path @returns {Promise<QueuePlace | null>} */
  async findPlace(path) {
    try {
      return (await isKnown()) ? await grid.get(path) : null;
    } catch (error) {
      if (codeOf(error) === "not_found") {
        return null;
      }
      throw error;
    }
  }

  async look(query = "?read=stale") {
    try {
      this.room = await grid.get(`/v1/events/${this.eventId}/waiting-room${query}`);
      this.showAll();
    } catch {
      // The next look may do better; joining says what is wrong.
    }
  }

  /** Reads what was drawn from, where the visitor looks at that. */
  lookForDraw() {
    if (at("proof").open && this.room && this.room.phase !== "open") {
      void this.look("");
    }
  }

  async join() {
    at("queue-join").disabled = true;
    say(at("queue-message"), "info", "");
    try {
      this.place = await grid.joinQueue(this.eventId);
      this.showAll();
      if (this.place.state !== "gathering" && this.room?.phase === "gathering") {
        await this.look("");
      }
    } catch (error) {
      say(at("queue-message"), "error", failureText(error));
    } finally {
      at("queue-join").disabled = false;
    }
  }

  async leave() {
    try {
      await grid.leaveQueue(this.eventId);
      this.changed({ state: this.place?.state === "admitted" ? "given_back" : "left" });
    } catch (error) {
      say(at("queue-message"), "error", failureText(error));
    }
  }

  /** How the visitor's place stands now. @param {EventEvents["queue_position"] & Partial<EventEvents["admitted"]>} news */
  changed(news) {
    if (this.place === null) {
      return;
    }
    const { event_id, number, pseudonym, state } = this.place;
    this.place = { event_id, number, pseudonym, ...news };
    this.showAll();
    if (state !== news.state) {
      this.lookForDraw();
    }
  }

  showAll() {
    const { room, place } = this;
    if (room === null) {
      return;
    }
    const [kind, text, note] = place ? STATES[place.state](room) : fromOutside(room);
    show(at("queue"), true);
    // The same words again would be read aloud again.
    if (at("queue-state").textContent !== text) {
      at("queue-state").textContent = text;
      at("queue-state").className = `standing ${kind}`;
    }
    at("queue-note").textContent = note;
    const isGathering = room.phase === "gathering" && (place === null || place.state === "gathering");
    this.opening.at = isGathering ? room.opens_at : null;
    this.pass.at = (place?.state === "admitted" && place.expires_at) || null;
    show(at("opening-part"), isGathering);
    show(at("pass"), place?.state === "admitted");
    this.showPosition();
    show(at("queue-join"), !this.isAlive && room.unsold > 0);
    at("queue-join").textContent = place ? t("Join again") : t("Join the waiting room");
    show(at("queue-leave"), this.isAlive && place?.state !== "sold_out");
    at("queue-leave").textContent = place?.state === "admitted" ? t("Give up my turn") : t("Leave the queue");
    this.showProof(room);
    this.onChange();
  }

  showPosition() {
    const { state, position, ahead, estimate_s: estimate } = this.place ?? {};
    const isKnown = IN_LINE.has(state) && ahead !== undefined && position !== undefined;
    show(at("position-part"), isKnown);
    if (!isKnown) {
      return;
    }
    at("position").textContent = position.toLocaleString(locale);
    at("ahead").textContent = ahead.toLocaleString(locale);
    show(at("estimate-part"), estimate !== undefined);
    at("estimate").textContent = estimate === undefined ? "" : about(estimate);
    const why = state === "paused" ? "" : t("We cannot estimate your wait: there may be fewer seats left than people ahead of you.");
    at("estimate-note").textContent = estimate === undefined ? why : "";
    const first = Math.max(this.firstAhead(ahead), 1);
    at("queue-progress").value = 1 - ahead / first;
    if (performance.now() - this.spokenAt > SPEAK_INTERVAL_MS) {
      this.spokenAt = performance.now();
      const wait = estimate === undefined ? "" : t("Expected wait: {time}", { time: about(estimate) });
      announce(`${t("{count} people are ahead of you.", { count: ahead })} ${wait}`);
    }
  }

  /** How many were ahead when this place was seen first: where the progress began. @param {number} ahead */
  firstAhead(ahead) {
    const name = `${FIRST_AHEAD_AS}${this.eventId}.${this.place?.number}`;
    const first = Math.max(stored(tab, name) ?? 0, ahead);
    store(tab, name, first);
    return first;
  }

  /** @param {number} leftMs */
  showOpening(leftMs) {
    at("opening").textContent = leftMs > 0 ? duration(leftMs) : t("now");
  }

  /** @param {number} leftMs */
  showPass(leftMs) {
    at("pass-clock").textContent = duration(leftMs);
    at("pass-clock").classList.toggle("urgent", leftMs < 60_000);
  }

  /** The seal as it was before the draw, or null where this browser did not see it then. */
  get sealBefore() {
    return stored(device, SEAL_AS + this.eventId);
  }

  get seal() {
    return this.sealBefore ?? this.room?.commitment ?? "";
  }

  /** The visitor's place if it is in the published list: who came after the draw is not, and has null. */
  get listed() {
    const { room, place } = this;
    return room && place && (room.phase === "gathering" || place.number < room.early) ? place : null;
  }

  /** @param {Room} room */
  showProof(room) {
    const { listed } = this;
    if (room.phase === "gathering") {
      store(device, SEAL_AS + this.eventId, this.seal);
    }
    show(at("own-entry"), listed !== null);
    at("own-number").textContent = String(this.place?.number ?? "");
    at("own-pseudonym").textContent = this.place?.pseudonym ?? "";
    at("commitment").textContent = this.seal;
    const isDrawn = room.seed !== undefined;
    show(at("revealed"), isDrawn);
    at("secret").textContent = room.secret ?? "";
    at("seed").textContent = room.seed ?? "";
    show(at("draw-check"), isDrawn);
    const afterwards = this.sealBefore ? t("The fingerprint matches the one that this browser saw before the draw.") : t("This browser did not see the fingerprint before the draw.");
    at("proof-note").textContent = isDrawn ? afterwards : t("This browser has saved the fingerprint. After the draw, you can check here that it has not changed.");
    const path = `/v1/events/${this.eventId}/waiting-room`;
    at("draw-link").href = path;
    at("order-link").href = `${path}/order?limit=1000`;
    const own = listed ? ` ${listed.number} ${listed.pseudonym}` : "";
    at("check-command").textContent = `python3 verify_order.py ${location.origin} ${this.eventId} ${this.seal}${own}`;
  }

  async check() {
    const [button, result] = [at("draw-check"), at("draw-result")];
    button.disabled = true;
    say(result, "info", t("Checking…"));
    try {
      const { people: count, wrong } = await checkDraw(this.eventId, {
        commitment: this.seal,
        own: this.listed,
        onProgress: (count) => say(result, "info", t("Checking {count} people…", { count })),
      });
      if (wrong.length > 0) {
        say(result, "error", [t("✕ This draw failed verification."), ...wrong].join(" "));
      } else {
        const fair = t("✓ The draw was fair: the order of {count} people matches the secret.", { count });
        say(result, "good", this.listed ? `${fair} ${t("You are on the list.")}` : fair);
      }
    } catch (error) {
      say(result, "error", failureText(error));
    } finally {
      button.disabled = false;
    }
  }
}
