/** Finds a lot by the catalogue number that a clerk types. This module needs no browser. */

/** The form in which `012a`, `12 A` and `12A` are equal. The zero of `1.05` is no leading one. @param {string} label */
const keyOf = (label) => label.normalize("NFKC").toLowerCase().replace(/\s/g, "").replace(/(^|[^\d.])0+(?=\d)/g, "$1");

/**
 * A catalogue may have both `1a` and `1A`, so an exact match comes first. More than one result means that the text is ambiguous.
 * @template {{label: string}} Line @param {Line[]} lines @param {string} text
 */
export function lotsLabelled(lines, text) {
  const [exact, key] = [lines.filter(({ label }) => label === text), keyOf(text)];
  return exact.length > 0 ? exact : lines.filter(({ label }) => keyOf(label) === key);
}

/** @param {{label: string}[]} lines @param {string} text */
export function beginsLabel(lines, text) {
  const key = keyOf(text);
  return lines.some(({ label }) => keyOf(label).startsWith(key));
}
