/** The dialog that shows a buyer's place in the queue for payment pages. */
/** @import { Order } from "../../../../client/npm/calls.js" */
import { t } from "../../common/language.js";
import { at, grid, make } from "../../common/page.js";
import { lasting } from "../../common/times.js";

/** Most pages open sooner, and need no dialog. */
const SHOW_AFTER_MS = 2_000;
/** The place is read again after a quarter of the remaining wait, so that a long queue causes few requests. */
const POLL_MS = { least: 4_000, most: 60_000, perBuyerAhead: 100 };

/**
 * Shows the queue until the returned function is called. Closing the dialog does not give up the place.
 * @param {Order} order
 * @returns {() => void}
 */
export function showQueue({ event_id, order_id, queued }) {
  const place = make("p", { id: "checkout-place", role: "status" });
  const dialog = make(
    "dialog",
    { id: "checkout-queue", "aria-labelledby": "checkout-queue-title" },
    make("h2", { id: "checkout-queue-title" }, t("Waiting for the payment page")),
    place,
    make("p", { class: "hint" }, queued ? t("Your seats stay reserved, and this wait is added to your time to pay.") : "", " ", t("Keep this page open: you will be redirected automatically.")),
    make("form", { method: "dialog", class: "row end" }, make("button", {}, t("Close"))),
  );
  /** @type {number | undefined} */
  let aheadBefore;
  let timer = setTimeout(() => {
    at("main").append(dialog);
    dialog.showModal();
    // Before an upgrade is finished, orders have no place.
    queued && void readPlace();
  }, SHOW_AFTER_MS);

  async function readPlace() {
    // After a failure the last place stays, and the page's banner reports a lost connection.
    const queue = await grid.call("checkout_queue", { event_id, order_id }).catch(() => null);
    const ahead = queue?.ahead;
    const seconds = queue?.estimate_s ?? 0;
    if (ahead !== undefined) {
      const estimate = seconds > 0 ? t("Estimated wait: {time}", { time: lasting(seconds) }) : "";
      const progress = ahead === aheadBefore ? t("The payment provider is taking longer than usual.") : estimate;
      place.textContent = [ahead > 0 ? t("{count} people are ahead of you.", { count: ahead }) : "", progress].join(" ");
      aheadBefore = ahead;
    }
    if (dialog.open) {
      // During an outage there is no estimate, and the queue is at its longest.
      const delayMs = seconds > 0 ? seconds * 250 : (aheadBefore ?? 0) * POLL_MS.perBuyerAhead;
      timer = setTimeout(readPlace, Math.min(POLL_MS.most, Math.max(POLL_MS.least, delayMs)));
    }
  }

  return () => {
    clearTimeout(timer);
    dialog.close();
    dialog.remove();
  };
}
