/** Data that a view fetches from the admin API while the view is open. */
import { hint } from "./dom.js";
import { clock, errorText } from "./format.js";

const REFRESH_MS = 4_000;

/** Dispatches `change` when a source has new data or a new error. */
export const sourceEvents = new EventTarget();

/** @template T */
export class Source {
  /** @param {() => Promise<T>} load */
  constructor(load) {
    this.load = load;
    /** @type {T | undefined} */
    this.value = undefined;
    this.error = "";
    this.loadedAt = 0;
    this.dueAt = 0;
  }

  /** The latest value. Starts a request if that is old, and never has two in flight. */
  read() {
    if (performance.now() >= this.dueAt) {
      this.dueAt = Infinity;
      void this.refresh();
    }
    return this.value;
  }

  async refresh() {
    try {
      this.value = await this.load();
      [this.error, this.loadedAt] = ["", Date.now()];
    } catch (error) {
      this.error = errorText(error);
    }
    this.dueAt = performance.now() + REFRESH_MS;
    sourceEvents.dispatchEvent(new Event("change"));
  }

  /** A line about missing or old data; `null` if the data is current. */
  status() {
    if (this.error) {
      return hint(`${this.error}.${this.loadedAt ? ` This list is from ${clock(this.loadedAt)}.` : ""}`);
    }
    return this.loadedAt ? null : hint("Loading…");
  }
}
