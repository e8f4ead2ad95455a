/**
 * The messages of a support request that this page has loaded: a contiguous range that ends at the latest known message.
 */
/** @import { ChatMessage, DeskRequest, RequestNow } from "../../../client/npm/calls.js" */
import { grid } from "../common/page.js";

/** The most messages in one response. */
const PAGE = 50;

/** A message with the agent's display name. @typedef {ChatMessage & {name?: string | null}} Said */
/** Identifies a request and its desk; without `desk_id`, the operator's own desk. @typedef {{request_id: string, desk_id?: string}} Of */

export class Thread {
  /** @param {Of} of */
  constructor({ request_id, desk_id }) {
    this.of = { request_id, desk_id };
    /** Null until loaded, and empty once the request's texts have been deleted. @type {string | null} */
    this.subject = null;
    /** @type {Said[]} */
    this.messages = [];
    /** The request's state, for agents only. @type {DeskRequest | null} */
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
   * Loads the messages after the last known one, or the newest messages if none are loaded yet.
   * @param {number} count the request's total number of messages; 0 if unknown
   * @param {number} [newest] how many messages to load initially
   */
  newer(count, newest = PAGE) {
    return this._inTurn(async () => {
      // An earlier queued read may have loaded them already.
      const isRead = count > 0 && this.last >= count && this.subject !== null;
      /** @type {number | null | undefined} */
      let after = this.last || Math.max(0, count - newest);
      while (typeof after === "number" && !isRead) {
        after = (await this._read(after)).next;
      }
    });
  }

  /** Loads new messages, then older ones if they do not fill a page. @param {number} count */
  async fill(count) {
    await this.newer(count);
    if (this.messages.length < PAGE) {
      await this.older();
    }
  }

  /** Loads the page of messages before the first loaded one. */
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
    // The server deletes the texts some time after the request ends, or when the customer's data is erased.
    this.messages = now.subject === "" ? [] : [...known.values()].sort((a, b) => a.number - b.number);
    return now;
  }

  /** Runs reads one at a time, so that the loaded range never has a gap. @param {() => Promise<void>} action @returns {Promise<void>} */
  _inTurn(action) {
    const done = this._reading.then(action);
    this._reading = done.catch(() => {});
    return done;
  }
}
