/** The elements that the console, the bidder's room and the screens share: the lot, its price and phase, and the auctioneer's message. */
/** @import { Ring } from "./ring.js" */
import { t } from "../../common/language.js";
import { write } from "../../common/livetext.js";
import { show as money } from "../../common/money.js";
import { at, Countdown, setTitle, show } from "../../common/page.js";
import { photo } from "../../common/photos.js";
import { leaderText, phaseText, priceLabel } from "./ringwords.js";

const SECOND_MS = 1_000;

/** The style sheet scales an amount by its length, so that it stays on one line. @param {HTMLElement} element @param {string} text */
export function writeAmount(element, text) {
  write(element, text);
  element.style.setProperty("--characters", String(text.length));
}

/** @param {HTMLElement} frame @param {string | undefined} picture @param {"small" | "large"} size */
export function showPhoto(frame, picture = "", size = "small") {
  if (frame.dataset.picture !== picture) {
    frame.dataset.picture = picture;
    frame.replaceChildren(...(picture ? [photo(picture, size)] : []));
  }
}

export class RingBoard {
  /** @param {Ring} ring */
  constructor(ring) {
    this.ring = ring;
    this.title = "";
    const tick = (/** @type {number} */ leftMs) => write(at("ring-grace"), leftMs > 0 ? t("{seconds} s", { seconds: Math.ceil(leftMs / SECOND_MS) }) : "");
    this.grace = new Countdown({ tick });
  }

  /** Returns the lot's catalogue entry, once it is known. */
  show() {
    const { shown: now, sale: { head }, all, number, notices } = this.ring;
    const about = now && this.ring.about(now.lot);
    const title = [head?.terms.title, all.length > 1 && t("Ring {number}", { number })].filter(Boolean).join(" · ");
    if (head && title !== this.title) {
      this.title = title;
      setTitle(title);
      write(at("ring-sale"), title);
    }
    show(at("ring-view"), all.includes(number));
    at("ring-view").classList.toggle("stale", !this.ring.isCurrent);
    write(at("ring-lot"), about ? `${t("Lot {label}", { label: about.label })}: ${about.title}` : t("Live auction"));
    const [kind, phase] = phaseText(this.ring);
    write(at("ring-phase"), phase);
    at("ring-state").className = `ring-state ${kind}`;
    write(at("ring-price-label"), priceLabel(now));
    const price = now?.state === "withdrawn" ? undefined : (now?.price ?? now?.ask ?? about?.start);
    writeAmount(at("ring-price"), price ? money(price) : "–");
    write(at("ring-leader"), now ? leaderText(now) : "");
    this.grace.at = now?.live?.hammer_from ?? null;
    now?.live?.hammer_from || write(at("ring-grace"), "");
    write(at("ring-message"), notices.message?.text ?? "");
    return about;
  }

  showAsk() {
    const ask = this.ring.isCalled ? this.ring.currentLot?.ask : undefined;
    writeAmount(at("ring-ask"), ask ? money(ask) : "–");
  }
}
