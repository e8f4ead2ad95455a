/** The way from seats on hold to the page where they are paid, for all pages that have a button for it. */
/** @import { Checkout, Order } from "./calls.js" */
/** @import { Money } from "./spacegrid.js" */
import { t } from "./language.js";
import { grid } from "./page.js";
import { payAt } from "./paying.js";

/** Where whoever has paid, or has not, comes back to. */
const BACK = "/orders";

/** Has payment pages opened, and goes there. Pages hand on what they hear of the visitor's orders. */
export class PaymentPage {
  /** @param {(text: string) => void} onNone there is no page for an order that was begun, and why */
  constructor(onNone) {
    this.onNone = onNone;
    /** What was heard last of each order. @type {Map<string, Order>} */
    this.heard = new Map();
    /** The order whose page is awaited. @type {Order | null} */
    this.begun = null;
  }

  /**
   * Begins to pay, or goes on with it. Returns whether that is for the sum which the visitor saw: they may have changed their
   * seats in another tab, and then nobody goes anywhere.
   * @param {Checkout} wanted
   * @param {Money} sum
   */
  async open(wanted, sum) {
    const order = await grid.call("check_out", wanted);
    if (order.total.amount !== sum.amount) {
      return false;
    }
    this.begun = order;
    // The page may be ready before the answer is read.
    const heard = this.heard.get(order.order_id);
    this.go(order);
    heard && this.go(heard);
    return true;
  }

  /** @param {Order} order */
  hear(order) {
    this.heard.set(order.order_id, order);
    this.go(order);
  }

  /** Goes to an order's page, if it is the awaited one and there. @param {Order} order */
  go(order) {
    const { begun } = this;
    // What comes late of an earlier try: its page has a number at the provider.
    const isOld = order !== begun && order.stage === "declined" && Boolean(order.payment_reference);
    if (begun?.order_id !== order.order_id || order.stage === "opening" || isOld) {
      return;
    }
    this.begun = null;
    if (order.stage === "open" && order.url) {
      location.assign(payAt(order.url, BACK));
    } else if (order.stage === "paid" || order.stage === "promised") {
      location.assign(BACK);
    } else if (begun.from_wallet && !order.from_wallet) {
      this.onNone(t("Your wallet balance is too low. You have not been charged. Please check the amount and try again."));
    } else {
      this.onNone(t("The payment page is unavailable right now. You have not been charged. Please try again in a moment."));
    }
  }
}
