/** Works out which parts of a ring's recording make up a lot's clip. All times are Unix times in ms. */
/**
 * @import { PastStep } from "../../../../client/npm/calls.js"
 * @typedef {{from: number, to: number}} Span
 */
import { fetchMedia, MediaRejection } from "./webrtc.js";

/** The clip starts this long before the lot is opened, and ends this long after the hammer. The gateway allows no more than 5 s. */
const MARGIN_MS = 3_000;
/** A part is loaded whole before it plays, and stays in memory. */
const PART_MS_MAX = 120_000;
/** A shorter part has too few frames to play, and a shorter gap is no interruption that a viewer would notice. */
const NOTICEABLE_MS = 500;
const SECOND_MS = 1_000;
/** MediaMTX answers with either status if it has no recording. */
const NO_RECORDING = [400, 404];
/** A lot is called during each of these steps. The `called` step itself may have dropped out of a long history. */
const OPENING = ["called", "reopened", "undone", "ask_changed", "fair_warning", "paused", "resumed", "ended"];
const CLOSING = ["ended", "skipped", "withdrawn", "held_back"];

/** The times in which a lot was called, with their margins. @param {PastStep[]} steps oldest first @param {number} nowMs */
export function periodsOf(steps, nowMs) {
  /** @type {Span[]} */
  const periods = [];
  let isCalled = false;
  for (const { event, at, channel } of steps) {
    const [time, last] = [Date.parse(at), periods.at(-1)];
    if (!isCalled && (OPENING.includes(event) || (event === "bid" && periods.length === 0 && channel && channel !== "absentee"))) {
      isCalled = true;
      const from = last && last.to >= time - MARGIN_MS ? periods.pop()?.from : undefined;
      periods.push({ from: from ?? time - MARGIN_MS, to: nowMs });
    }
    if (isCalled && CLOSING.includes(event)) {
      isCalled = false;
      periods[periods.length - 1].to = time + MARGIN_MS;
    }
  }
  return periods;
}

/** The uninterrupted spans of the recording within a period. @param {string} url @param {Span} period @param {AbortSignal} signal @returns {Promise<Span[]>} */
export async function readSpans(url, { from, to }, signal) {
  const range = new URLSearchParams({ start: new Date(from).toISOString(), end: new Date(to).toISOString() });
  try {
    /** @type {{start: string, duration: number}[]} */
    const listed = await (await fetchMedia(`${url}&${range}`, {}, signal)).json();
    // A start has microseconds. Rounded down, it would lie before the recording, where the server finds nothing.
    const spans = listed.map(({ start, duration }) => ({ from: Math.max(from, Date.parse(start) + 1), to: Math.min(to, Date.parse(start) + duration * SECOND_MS) }));
    return spans.filter((span) => span.to - span.from >= NOTICEABLE_MS);
  } catch (error) {
    if (error instanceof MediaRejection && NO_RECORDING.includes(error.status)) {
      return [];
    }
    throw error;
  }
}

/** The times without video while the lot was called. A gap in the margins does not count. @param {Span} period @param {Span[]} spans */
export function gapsOf(period, spans) {
  const [starts, ends] = [[period.from, ...spans.map(({ to }) => to)], [...spans.map(({ from }) => from), period.to]];
  const gaps = starts.map((from, place) => ({ from: Math.max(from, period.from + MARGIN_MS), to: Math.min(ends[place], period.to - MARGIN_MS) }));
  return gaps.filter(({ from, to }) => to - from >= NOTICEABLE_MS);
}

/** Cuts a span into parts of equal length. @param {Span} span @returns {Span[]} */
export function partsOf({ from, to }) {
  const count = Math.ceil((to - from) / PART_MS_MAX);
  const border = (/** @type {number} */ place) => Math.round(from + ((to - from) * place) / count);
  return Array.from({ length: count }, (_, place) => ({ from: border(place), to: border(place + 1) }));
}

/** The media server serves no ranges, so a part can be wound only as a blob. @param {string} url @param {Span} part @param {AbortSignal} signal */
export async function readPart(url, { from, to }, signal) {
  const range = new URLSearchParams({ start: new Date(from).toISOString(), duration: String((to - from) / SECOND_MS), format: "mp4" });
  return (await fetchMedia(`${url}&${range}`, {}, signal)).blob();
}
