/**
 * What was said in a request, as far as this page has read it: without gaps, up to the last message that it knows of.
 */
/** @import { ChatMessage, DeskRequest, RequestNow } from "./calls.js" */
import { grid } from "./page.js";

/** Messages that one answer of the grid has at most. */
const PAGE = 50;

/** With the name under which somebody answers. @typedef {ChatMessage & {name?: string | null}} Said */
/** Which request, and at which desk; the house's, unless it says so. @typedef {{request_id: string, desk_id?: string}} Of */

export class Thread {
  /** @param {Of} of */
  constructor({ request_id, desk_id }) {
    this.of = { request_id, desk_id };
    /** Null until it was asked for, and empty once all texts are gone. @type {string | null} */
    this.subject = null;
    /** @type {Said[]} */
    this.messages = [];
    /** How it stands, for those who answer. @type {DeskRequest | null} */
    this.desk = null;
    /** The client's name, for the staff. @type {string | undefined} */
    this.clientName = undefined;
    /** @type {Promise<unknown>} */
    this._reading = Promise.resolve();
  }

  get first() {
    return this.messages[0]?.number ?? 0;
  }

  get last() {
    return this.messages.at(-1)?.number ?? 0;
  }

  /**
   * Reads what came after the last message. Of a request of which nothing is known, the newest are read.
   * @param {number} count how many messages it has; 0 where that is not known
   * @param {number} [newest] how many of them to begin with
   */
  newer(count, newest = PAGE) {
    return this._inTurn(async () => {
      // Another turn may have read them meanwhile.
      const isRead = count > 0 && this.last >= count && this.subject !== null;
      /** @type {number | null | undefined} */
      let after = this.last || Math.max(0, count - newest);
      while (typeof after === "number" && !isRead) {
        after = (await this._read(after)).next;
      }
    });
  }

  /** Reads what is new, and before that as much as fills a screen. @param {number} count */
  async fill(count) {
    await this.newer(count);
    if (this.messages.length < PAGE) {
      await this.older();
    }
  }

  /** Reads those before the first one. */
  older() {
    return this._inTurn(async () => {
      if (this.first > 1) {
        await this._read(Math.max(0, this.first - 1 - PAGE));
      }
    });
  }

  /** @param {number} after @returns {Promise<RequestNow>} */
  async _read(after) {
    const now = await grid.call("request", { ...this.of, after });
    this.subject = now.subject;
    this.desk = now.desk ?? null;
    this.clientName = now.client_name ?? undefined;
    const known = new Map([...this.messages, ...now.messages].map((message) => [message.number, message]));
    // Its texts go some time after it is over, and with the person who asked.
    this.messages = now.subject === "" ? [] : [...known.values()].sort((a, b) => a.number - b.number);
    return now;
  }

  /** One after the other, so that there is never a gap. @param {() => Promise<void>} deed @returns {Promise<void>} */
  _inTurn(deed) {
    const done = this._reading.then(deed);
    this._reading = done.catch(() => {});
    return done;
  }
}
