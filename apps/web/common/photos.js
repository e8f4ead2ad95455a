/** Photos of lots. A placeholder is shown if a lot has no photo or it fails to load. */
import { make } from "./elements.js";
import { t } from "./language.js";

/** @param {string} id @param {"small" | "large"} size */
export const photoAddress = (id, size) => `/v1/pictures/${encodeURIComponent(id)}${size === "small" ? "/small" : ""}`;

/** A photo in a frame that reserves its space before the image loads. @param {string | null | undefined} id @param {"small" | "large"} size */
export function photo(id, size = "small", alt = "") {
  const none = make("span", { class: "no-photo", "aria-hidden": String(alt === "") }, t("No picture"));
  const frame = make("span", { class: "photo" });
  const error = () => frame.replaceChildren(none);
  frame.append(id ? make("img", { loading: "lazy", decoding: "async", alt, error, src: photoAddress(id, size) }) : none);
  return frame;
}
