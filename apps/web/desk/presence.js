/**
 * Agent presence. An agent with the desk page open is online and is assigned requests. The page sends heartbeats; closing it sets
 * the agent to away after a short grace period, which a reload survives.
 */
/** @import { Here } from "./following.js" */
import { t } from "../common/language.js";
import { at, failureText, grid, make, say, show } from "../common/page.js";
import { device, store, stored } from "../common/storage.js";

/** How long a heartbeat is valid. It allows for background tabs, whose timers fire only once a minute. */
const FOR_S = 150;
const AGAIN_MS = 45_000;
/** The grace period after the page closes, long enough for a reload. */
const LEAVING_S = 10;
const NAME_AS = "spacegrid.desk-name";
const LEFT_AS = "spacegrid.desk-left";

export class Presence {
  /** @param {Here} here */
  constructor(here) {
    this.here = here;
    /** Whether the agent wants to be assigned requests. */
    this.isThere = false;
    /** The display name that customers see above this agent's replies. An empty string clears the previous name. @type {string | null} */
    this.name = stored(device, NAME_AS);
    at("be-there").addEventListener("click", () => void this._set(!this.isThere));
    at("called").value = this.name ?? "";
    at("called").addEventListener("change", () => {
      this.name = at("called").value.trim();
      store(device, NAME_AS, this.name);
      void this._say(FOR_S);
    });
    setInterval(() => void this._say(FOR_S), AGAIN_MS);
    addEventListener("pageshow", (event) => event.persisted && void this._say(FOR_S));
    addEventListener("pagehide", () => {
      void this._say(LEAVING_S);
      store(device, LEFT_AS, Date.now());
    });
    // Another tab was closed, so send a heartbeat from this one before the grace period ends.
    addEventListener("storage", ({ key }) => key === LEFT_AS && setTimeout(() => void this._say(FOR_S), (LEAVING_S * 1_000) / 4));
  }

  /** Opening the page sets the agent to online. */
  begin() {
    return this._set(true);
  }

  /** @param {boolean} isThere */
  async _set(isThere) {
    this.isThere = isThere;
    at("be-there").setAttribute("aria-pressed", String(isThere));
    at("be-there").replaceChildren(make("span", { class: `badge ${isThere ? "good live" : "muted"}` }, isThere ? t("You are online") : t("You are away")));
    show(at("away"), !isThere);
    await this._tell(isThere ? FOR_S : 0);
  }

  /** @param {number} seconds */
  async _say(seconds) {
    if (this.isThere) {
      await this._tell(seconds);
    }
  }

  /** @param {number} seconds */
  async _tell(seconds) {
    try {
      await grid.call("be_present", { ...this.here, for_s: seconds, ...(this.name === null ? {} : { name: this.name }) });
    } catch (error) {
      say(at("problem"), "error", failureText(error));
    }
  }
}
