/**
 * Drafts, and messages that the server has not acknowledged yet. Both are kept in browser storage. Each message has its own
 * idempotency key, so that a dropped connection neither loses nor duplicates it.
 */
/** @import { Of, Thread } from "./thread.js" */
import { t } from "../common/language.js";
import { failureText, grid, isOutcomeUnknown } from "../common/page.js";
import { KEY_MS } from "../common/repeats.js";
import { newKey, SpacegridError } from "../../../client/npm/spacegrid.js";
import { store, stored } from "../common/storage.js";

/** Longer drafts are not stored and last only as long as the page: they would not fit in a message anyway. */
const DRAFT_CHARS_MAX = 10_000;
/** When a limit is reached, the oldest entries are dropped. */
const DRAFTS_MAX = 20;
const UNSENT_MAX = 50;

/** The pause between retries, for when the client has too many requests in flight. */
const PAUSE_MS = 1_000;

/**
 * @typedef {{id: string, of: Of, text: string, isNote: boolean, at: number}} Typed `at` by the server's clock
 * @typedef {Typed & {number?: number, problem?: string}} Unsent `number` is its position in the thread once acknowledged;
 *   `problem` is the error message if it was rejected
 */

export class Outbox {
  /**
   * @param {string} name the storage key
   * @param {() => Storage} storage
   * @param {(of: Of) => Thread} threadOf
   * @param {(of: Of) => void} onChange
   */
  constructor(name, storage, threadOf, onChange) {
    this.name = name;
    this.storage = storage;
    this.threadOf = threadOf;
    this.onChange = onChange;
    /** @type {Unsent[]} */
    this.all = this._stored();
    /** @type {Map<string, Promise<void>>} */
    this._turns = new Map();
  }

  /** Resends the messages left over from an earlier visit. */
  resume() {
    this.all.forEach((typed) => this._sendInTurn(typed));
  }

  /** @param {string} requestId */
  for(requestId) {
    return this.all.filter(({ of }) => of.request_id === requestId);
  }

  /** @param {Of} of @param {string} text @param {boolean} isNote */
  send(of, text, isNote) {
    const typed = { id: newKey(), of, text, isNote, at: grid.serverNow() };
    this.all.push(typed);
    this._store([...this._stored(), typed].slice(-UNSENT_MAX));
    this._sendInTurn(typed);
  }

  /** Removes a message from the outbox. @param {Unsent} typed */
  drop(typed) {
    this.all = this.all.filter((other) => other !== typed);
    // Other tabs use the same storage key, so remove only this message.
    this._store(this._stored().filter(({ id }) => id !== typed.id));
    this.onChange(typed.of);
  }

  /** The saved draft for a request, or empty. @param {string} requestId @returns {string} */
  draft(requestId) {
    return this._drafts()[requestId] ?? "";
  }

  /** @param {string} requestId @param {string} text */
  keepDraft(requestId, text) {
    const drafts = Object.entries(this._drafts()).filter(([id]) => id !== requestId);
    if (text !== "" && text.length <= DRAFT_CHARS_MAX) {
      drafts.push([requestId, text]);
    }
    store(this.storage, `${this.name}.drafts`, Object.fromEntries(drafts.slice(-DRAFTS_MAX)));
  }

  /** @returns {Record<string, string>} */
  _drafts() {
    return stored(this.storage, `${this.name}.drafts`) ?? {};
  }

  /** @returns {Typed[]} */
  _stored() {
    const all = stored(this.storage, this.name);
    return Array.isArray(all) ? all : [];
  }

  /** @param {Typed[]} all */
  _store(all) {
    store(this.storage, this.name, all.length > 0 ? all : null);
  }

  /** Queues a message, so that each request's messages are sent in the order they were typed. @param {Unsent} typed */
  _sendInTurn(typed) {
    const id = typed.of.request_id;
    const turn = (this._turns.get(id) ?? Promise.resolve()).then(() => this._send(typed));
    this._turns.set(id, turn);
    this.onChange(typed.of);
  }

  /** @param {Unsent} typed */
  async _send(typed) {
    const { of, text, isNote } = typed;
    let [key, since] = [typed.id, typed.at];
    for (;;) {
      try {
        if (since + KEY_MS <= grid.serverNow()) {
          if (await this._hasCome(typed)) {
            break;
          }
          [key, since] = [newKey(), grid.serverNow()];
        }
        const deadlineMs = since + KEY_MS - grid.serverNow();
        const stands = await grid.call(isNote ? "write_note" : "write_message", { ...of, text }, { key, deadlineMs });
        typed.number = stands.last;
        break;
      } catch (error) {
        if (!(error instanceof SpacegridError && (error.cause ?? error).isRetryable)) {
          typed.problem = isOutcomeUnknown(error) ? failureText(error) : `${t("Not sent.")} ${failureText(error)}`;
          this.onChange(of);
          return;
        }
        await new Promise((done) => setTimeout(done, PAUSE_MS));
      }
    }
    const thread = this.threadOf(of);
    if (thread.last < (typed.number ?? 0)) {
      // If this fails, the message is loaded with the next update.
      await thread.newer(typed.number ?? 0).catch(() => {});
    }
    this.drop(typed);
  }

  /** Whether the thread already contains a message whose idempotency key has expired. @param {Unsent} typed */
  async _hasCome({ of, text, at }) {
    const thread = this.threadOf(of);
    await thread.newer(0);
    return thread.messages.some((message) => message.text === text && Date.parse(message.at) >= at - PAUSE_MS);
  }
}
