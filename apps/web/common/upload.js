/** Files that are sent inside a JSON request. */
import { t } from "./language.js";
import { Said } from "./page.js";

/** @param {File} file @returns {Promise<string>} */
export function base64Of(file) {
  return new Promise((done, fail) => {
    const reader = new FileReader();
    reader.onload = () => done(/** @type {string} */ (reader.result).replace(/^.*,/, ""));
    reader.onerror = () => fail(new Said(t("Unreadable file")));
    reader.readAsDataURL(file);
  });
}
