/**
 * What pages keep in the browser: JSON by name. Where storage is off nothing is kept, and what is asked for is null.
 */

/** For as long as the visitor likes. Asking for it fails where storage is off, so it is asked for late. */
export const device = () => localStorage;
/** Until the tab is closed. */
export const tab = () => sessionStorage;

/** What people write and read is kept under names that begin so. */
export const TEXTS = "spacegrid.texts.";

/**
 * What was kept by that name: whoever kept it knows what it is.
 * @param {() => Storage} storage
 * @param {string} name
 */
export function stored(storage, name) {
  try {
    return JSON.parse(storage().getItem(name) ?? "null");
  } catch {
    // Storage is off or holds something else.
    return null;
  }
}

/**
 * Keeps a value; null takes away what is there.
 * @param {() => Storage} storage
 * @param {string} name
 * @param {unknown} value
 */
export function store(storage, name, value) {
  try {
    value === null ? storage().removeItem(name) : storage().setItem(name, JSON.stringify(value));
  } catch {
    // It lives as long as the page.
  }
}

/** Takes away all that somebody has written and read here. */
export function forgetTexts() {
  for (const storage of [device, tab]) {
    try {
      const names = Object.keys(storage()).filter((name) => name.startsWith(TEXTS));
      names.forEach((name) => storage().removeItem(name));
    } catch {
      // Nothing was kept.
    }
  }
}
