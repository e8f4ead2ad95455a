/** Text that a page rewrites at every change of its state. */

/** Skips an unchanged text, which a screen reader would otherwise read again. @param {HTMLElement} element @param {string} text */
export function write(element, text) {
  if (element.textContent !== text) {
    element.textContent = text;
  }
}
