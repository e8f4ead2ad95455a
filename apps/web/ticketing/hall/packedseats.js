/** Decodes the compact form of seat states: see "Compact seat maps" in docs/reference/protocol.md. */

/** The code of `@`, which stands for three available seats. */
const FIRST_CODE = 64;

/**
 * Writes a section's packed states into `letters`, and returns the positions that it wrote.
 * @param {string} packed
 * @param {string[]} letters `a`, `h` or `s` by position; a missing letter means available
 */
export function unpack(packed, letters) {
  const positions = [];
  let position = 0;
  for (const [, skipped, group] of packed.matchAll(/(\d*)(\D)/g)) {
    position += 3 * Number(skipped);
    for (const weight of [1, 3, 9]) {
      letters[position] = "ahs"[Math.floor((group.charCodeAt(0) - FIRST_CODE) / weight) % 3];
      positions.push(position++);
    }
  }
  return positions;
}

/** The letters of a snapshot's section, in either form. @param {{states?: string, packed?: string}} section */
export function lettersOf({ states = "", packed = "" }) {
  const letters = [...states];
  unpack(packed, letters);
  return letters;
}
