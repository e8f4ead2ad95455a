/** The footer's buttons for the available languages. */
import { at, make } from "./elements.js";
import { language, languages } from "./language.js";

/** Labels each language in that language, so that users who cannot read the current page can find theirs. @param {(tag: string) => void} onChoice */
export function offerLanguages(onChoice) {
  for (const tag of languages) {
    const name = new Intl.DisplayNames(tag, { type: "language" }).of(tag) ?? tag;
    const attributes = { type: "button", lang: tag, "aria-pressed": String(tag === language), click: () => onChoice(tag) };
    at("frame-languages").append(make("button", attributes, name.charAt(0).toLocaleUpperCase(tag) + name.slice(1)));
  }
}
