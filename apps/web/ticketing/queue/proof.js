/** The queue's section "Is the draw fair?". It keeps the fingerprint of the draw's secret from before the draw. */
/** @import { FoundPlace, QueueMarker } from "../../../../client/npm/calls.js" */
import { at, say, show } from "../../common/elements.js";
import { t } from "../../common/language.js";
import { device, store, stored } from "../../common/storage.js";
import { describe } from "./queuerequests.js";

const SEAL_AS = "spacegrid.seal.";

export class Proof {
  /** @param {string} eventId @param {(path: string) => Promise<any>} get */
  constructor(eventId, get) {
    this.eventId = eventId;
    this.get = get;
    this.path = `/v1/events/${eventId}/waiting-room`;
    this.commitment = "";
    /** The visitor's place if it is in the published list. @type {FoundPlace | null} */
    this.listed = null;
    at("draw-link").href = this.path;
    at("order-link").href = `${this.path}/order?limit=1000`;
    at("draw-check").addEventListener("click", () => this.check());
    at("proof").addEventListener("toggle", () => this.showSecret());
  }

  /** The fingerprint as it was before the draw, or null if this browser did not see it then. @returns {string | null} */
  get sealBefore() {
    return stored(device, SEAL_AS + this.eventId);
  }

  get seal() {
    return this.sealBefore ?? this.commitment;
  }

  /** @param {QueueMarker} marker @param {FoundPlace | null} place */
  show({ commitment, seed, early }, place) {
    this.commitment = commitment;
    this.listed = place && (!seed || place.number < early) ? place : null;
    seed || store(device, SEAL_AS + this.eventId, this.seal);
    show(at("own-entry"), this.listed !== null);
    at("own-number").textContent = String(place?.number ?? "");
    at("own-pseudonym").textContent = place?.pseudonym ?? "";
    at("commitment").textContent = this.seal;
    show(at("revealed"), Boolean(seed));
    at("seed").textContent = seed ?? "";
    show(at("draw-check"), Boolean(seed));
    const afterwards = this.sealBefore === commitment ? t("The fingerprint matches the one that this browser saw before the draw.") : t("This browser did not see the fingerprint before the draw.");
    at("proof-note").textContent = seed ? afterwards : t("This browser has saved the fingerprint. After the draw, you can check here that it has not changed.");
    const own = this.listed ? ` ${this.listed.number} ${this.listed.pseudonym}` : "";
    at("check-command").textContent = `python3 verify_order.py ${location.origin} ${this.eventId} ${this.seal}${own}`;
    this.showSecret();
  }

  /** Only visitors who open the section read the secret. After a failure, the next marker tries again. */
  showSecret() {
    if (at("proof").open && !at("revealed").hidden && at("secret").textContent === "") {
      this.get(`${this.path}?read=stale`).then((room) => (at("secret").textContent = room.secret ?? ""), () => {});
    }
  }

  async check() {
    const [button, result] = [at("draw-check"), at("draw-result")];
    button.disabled = true;
    say(result, "info", t("Checking…"));
    try {
      const { checkDraw } = await import("./draw.js");
      const { people: count, wrong } = await checkDraw(this.eventId, {
        get: this.get,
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
      say(result, "error", describe(error));
    } finally {
      button.disabled = false;
    }
  }
}
