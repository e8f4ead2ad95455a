/** Durations as text, and countdowns by the server's clock. */
import { locale } from "./language.js";

const SECOND_MS = 1_000;

/** The page sets how it knows the server's time. */
export const serverClock = { now: Date.now };

const DAYS = new Intl.NumberFormat(locale, { style: "unit", unit: "day", unitDisplay: "narrow" });
const two = (/** @type {number} */ number) => String(number).padStart(2, "0");

/** "2d 03:04:05", "03:04" @param {number} ms */
export function duration(ms) {
  const seconds = Math.max(0, Math.ceil(ms / SECOND_MS));
  const [days, hours, minutes] = [Math.floor(seconds / 86_400), Math.floor(seconds / 3_600) % 24, Math.floor(seconds / 60) % 60];
  const clock = `${two(minutes)}:${two(seconds % 60)}`;
  if (days > 0) {
    return `${DAYS.format(days)} ${two(hours)}:${clock}`;
  }
  return hours > 0 ? `${hours}:${clock}` : clock;
}

/** The same to be read aloud. @param {number} ms */
export function spokenDuration(ms) {
  const seconds = Math.max(0, Math.ceil(ms / SECOND_MS));
  const [unit, count] = seconds < 120 ? ["second", seconds] : ["minute", Math.round(seconds / 60)];
  return new Intl.NumberFormat(locale, { style: "unit", unit, unitDisplay: "long" }).format(count);
}

/**
 * Counts down to a moment of the server's clock: `tick(leftMs)` every second and when `at` changes.
 * Says the time left aloud at `marksS` seconds only: every second would drown everything else.
 */
export class Countdown {
  /** @param {{tick: (leftMs: number) => void, marksS?: number[], speak?: (leftMs: number) => void}} options */
  constructor({ tick, marksS = [60, 30, 10], speak = () => {} }) {
    this.tick = tick;
    this.marksS = marksS;
    this.speak = speak;
    /** @type {number | null} */
    this.end = null;
    this.spokenS = Infinity;
    setInterval(() => this.update(), SECOND_MS / 4);
  }

  /** RFC 3339 text, or null to stop. @param {string | null} text */
  set at(text) {
    const end = text === null ? null : Date.parse(text);
    if (this.end !== end) {
      this.end = end;
      this.spokenS = Infinity;
      this.update();
    }
  }

  update() {
    if (this.end === null) {
      return;
    }
    const leftMs = this.end - serverClock.now();
    this.tick(leftMs);
    const mark = this.marksS.find((seconds) => leftMs <= seconds * SECOND_MS && leftMs > (seconds - 2) * SECOND_MS);
    if (mark !== undefined && mark < this.spokenS) {
      this.spokenS = mark;
      this.speak(leftMs);
    }
  }
}
