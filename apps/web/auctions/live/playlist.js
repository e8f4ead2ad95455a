/** Works out from an HLS playlist how far a player runs behind. Most browsers do not reveal that. This module needs no browser. */

/** A player starts this many segments before the playlist's end (RFC 8216, 6.3.3). */
const START_SEGMENTS = 3;
const SECOND_MS = 1_000;

/** The address of the first variant in a multivariant playlist. @param {string} text */
export const variantOf = (text) => text.split(/\r?\n/).find((line) => line !== "" && !line.startsWith("#")) ?? "";

/**
 * Times are Unix times in ms, by the media server's clock, and `NaN` if the playlist has no dates.
 * `startMs` is when the first picture of a player that starts now was filmed. `lowLatencyMs` is the delay of a player that can use parts of segments.
 * @param {string} text a media playlist
 */
export function readPlaylist(text) {
  /** @type {number[]} */
  const lengths = [];
  let endMs = NaN;
  for (const [, tag, value] of text.matchAll(/^#(EXTINF|EXT-X-PROGRAM-DATE-TIME):([^,\r\n]+)/gm)) {
    const lengthMs = Number(value) * SECOND_MS;
    endMs = tag === "EXTINF" ? endMs + lengthMs : Date.parse(value);
    tag === "EXTINF" && lengths.push(lengthMs);
  }
  const heldBackMs = lengths.slice(-START_SEGMENTS).reduce((sum, ms) => sum + ms, 0);
  const gaps = text.match(/^#EXT-X-GAP/gm)?.length ?? 0;
  return {
    startMs: endMs - heldBackMs,
    lowLatencyMs: Number(/PART-HOLD-BACK=([\d.]+)/.exec(text)?.[1]) * SECOND_MS,
    // Chrome rejects a playlist that is shorter, as it is in a stream's first seconds.
    isLongEnough: lengths.length - gaps > START_SEGMENTS,
  };
}
