/** A lot's picture gallery: a swipeable row with thumbnails. Each picture links to its full-size file. */
import { t } from "./language.js";
import { at, make, show } from "./page.js";
import { photo, photoAddress } from "./photos.js";

/** @type {string | null} */
let shownAs = null;

function markShown() {
  const place = Math.round(Math.abs(at("gallery").scrollLeft) / (at("gallery").clientWidth || 1));
  [...at("gallery-small").children].forEach((button, its) => (button.ariaPressed = String(its === place)));
}

/** @param {string[]} pictures @param {string} title the lot's title, used as alt text */
export function showGallery(pictures, title) {
  const wanted = [title, ...pictures].join();
  if (wanted === shownAs) {
    return;
  }
  shownAs = wanted;
  const name = (/** @type {number} */ place) => t("Picture {number} of {all}", { number: place + 1, all: pictures.length });
  const large = pictures.map((id, place) => make("a", { href: photoAddress(id, "large"), "aria-label": name(place) }, photo(id, "large", title)));
  const small = pictures.map((id, place) => {
    const click = () => large[place].scrollIntoView({ block: "nearest", inline: "start" });
    return make("button", { type: "button", "aria-label": name(place), click }, photo(id));
  });
  at("gallery").replaceChildren(...(large.length > 0 ? large : [photo(null, "large", title)]));
  at("gallery").scrollLeft = 0;
  at("gallery-small").replaceChildren(...small);
  show(at("gallery-small"), small.length > 1);
  markShown();
}

at("gallery").addEventListener("scroll", markShown);
