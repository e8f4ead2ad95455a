/** The event being edited, as last read from the server. */
/**
 * @import { Calls, Right } from "../../../../client/npm/calls.js"
 * @import { Values } from "./organisersaving.js"
 * @import { EventDescription } from "../../../../client/npm/spacegrid.js"
 * @typedef {Calls["event_office"]["answer"]} EventOffice
 */
import { digitsOf, usualDigits } from "../../common/money.js";
import { stageOf } from "./organiserstage.js";
import { ask } from "../../common/ownpage.js";
import { grid } from "../../common/page.js";
import { newKey } from "../../../../client/npm/spacegrid.js";
import { when } from "../../common/times.js";

/** @type {[number, number]} */
export const SEATS_A_BUYER = [1, 100_000];
/** @type {[number, number]} */
export const HOLD_MINUTES = [1, 1_440];

/** Returns a poster for create requests. The same body reuses its idempotency key, so a double click or a retry counts once. @param {string} path */
export function postOnce(path) {
  let [sent, key] = ["", ""];
  return (/** @type {unknown} */ body) => {
    const text = JSON.stringify(body);
    [sent, key] = [text, text === sent ? key : newKey()];
    return grid.post(path, body, { key });
  };
}

/** @param {string} id @returns {Promise<[EventOffice, EventDescription]>} */
const askBoth = (id) => Promise.all([ask("/v1/shows/office", { event_id: id }), grid.get(`/v1/events/${encodeURIComponent(id)}`)]);

export class EditedEvent {
  /** @param {string} id */
  static async open(id) {
    return new EditedEvent(id, await askBoth(id));
  }

  /** @param {string} id @param {[EventOffice, EventDescription]} first */
  constructor(id, [office, description]) {
    this.id = id;
    this.office = office;
    this.description = description;
    /** The version that started reseating or refunding buyers. Kept so that completion is reported even if it happens before the next read. */
    this.clearedFrom = Infinity;
    /** Listeners called after each read. @type {Set<() => void>} */
    this.followers = new Set();
    this.zone = () => this.description.time_zone;
    this.when = (/** @type {string} */ time) => when(time, this.zone());
    this.unit = () => {
      const [{ currency }, [price]] = [this.description, this.show.prices];
      return { currency, digits: price ? digitsOf(price.amount) : usualDigits(currency) };
    };
  }

  get show() {
    return this.office.show;
  }

  get stage() {
    return stageOf({ ...this.show, cancelled: this.description.cancelled });
  }

  /** @param {Right} right */
  may(right) {
    return this.office.may.includes(right);
  }

  async reread() {
    const [office, description] = await askBoth(this.id);
    if (office.show.version >= this.show.version) {
      [this.office, this.description] = [office, description];
      this.followers.forEach((follower) => follower());
    }
  }

  /** Adapts some of the event's fields for `saveOver`. @param {() => Values} now @param {(changes: Values) => Values} editOf */
  kept(now, editOf = (changes) => changes) {
    const send = (/** @type {Values} */ changes) => grid.post("/v1/shows/edit", { event_id: this.id, version: this.show.version, ...editOf(changes) });
    return { now, reread: () => this.reread(), send };
  }
}
