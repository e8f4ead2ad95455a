/** Computes a visitor's rank, position and wait from the room's marker, which is the same for all visitors. */
/** @import { QueueMarker } from "../../../../client/npm/calls.js" */
import { bytesOf, sha256 } from "../../common/sha256.js";

const CHUNK_RANKS = 256;
/** A phone hashes this many entries in about a second. In a larger draw, the page asks for its rank. */
export const DRAW_COMPUTED_MAX = 50_000;
const SCORE_LABEL = new TextEncoder().encode("spacegrid room score");

/** An entry's score in the draw. The lowest is admitted first. @param {Uint8Array} seed @param {number} number */
export const scoreOf = (seed, number) => sha256(SCORE_LABEL, seed, Uint8Array.of(number >>> 24, number >>> 16, number >>> 8, number));

/** Spares the gateway one request from each early visitor at the moment of the draw. @param {string} seed @param {number} number @param {number} early */
export function rankOf(seed, number, early) {
  if (number >= early) {
    return number;
  }
  const bytes = bytesOf(seed);
  const own = scoreOf(bytes, number);
  let rank = 0;
  for (let other = 0; other < early; other += 1) {
    const score = scoreOf(bytes, other);
    const first = score.findIndex((byte, index) => byte !== own[index]);
    rank += Number(first < 0 ? other < number : score[first] < own[first]);
  }
  return rank;
}

/** Those who left within the rank's own chunk still count. @param {QueueMarker} marker @param {number} rank */
export function aheadOf({ next_rank: next, gone }, rank) {
  const chunks = Math.max(0, Math.floor(rank / CHUNK_RANKS) - Math.floor(next / CHUNK_RANKS));
  return Math.max(0, rank - next - gone.slice(0, chunks).reduce((sum, count) => sum + count, 0));
}

/**
 * The shortest and the longest wait in seconds. They differ if the passes run out first: then the queue moves only as fast as those
 * ahead buy or run out of time. Null while the queue stands still, or if the seats may not last.
 * @param {QueueMarker} marker
 * @param {number} ahead
 * @returns {[number, number] | null}
 */
export function waitOf(marker, ahead) {
  if (marker.state !== "moving" || ahead >= marker.unsold) {
    return null;
  }
  const byRate = ((ahead + 1) * 60) / marker.rate_per_minute;
  const rounds = Math.ceil(Math.max(0, ahead + 1 - marker.passes_free) / Math.max(1, marker.passes_open_max));
  return [byRate, Math.max(byRate, rounds * marker.pass_seconds)];
}
