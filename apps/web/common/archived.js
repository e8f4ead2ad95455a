/** The button that adds archived rows to a page. They come from the database, so they are loaded only on request. */
import { t } from "./language.js";
import { at, failureText, say, show } from "./page.js";

/**
 * Shows the page's button `show-archived`.
 * @param {() => Promise<{count: number, hasMore?: boolean}>} load adds the next rows, and returns their number
 */
export function offerArchived(load) {
  const [button, message] = [at("show-archived"), at("archived-said")];
  let isLoading = false;
  const click = async () => {
    isLoading = true;
    try {
      const { count, hasMore = false } = await load();
      show(button, hasMore);
      say(message, "info", count > 0 ? "" : t("There are none."));
    } catch (error) {
      say(message, "error", failureText(error));
    } finally {
      isLoading = false;
    }
  };
  button.addEventListener("click", () => isLoading || void click());
  show(button, true);
}
