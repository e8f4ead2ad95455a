/** Takes the buyer from held seats to the payment page. Shared by all pages with a pay button. */
/** @import { Checkout, Order } from "../../../../client/npm/calls.js" */
/** @import { Money } from "../../../../client/npm/spacegrid.js" */
import { t } from "../../common/language.js";
import { grid } from "../../common/page.js";
import { payAt } from "../../payments/paying.js";
import { showQueue } from "./checkoutqueue.js";

/** The return address after a payment, whether or not it succeeded. */
const BACK = "/orders";

/** Requests a payment page and redirects to it. Callers pass updates of the visitor's orders to `hear`. */
export class PaymentPage {
  /** @param {(text: string) => void} onNone receives the reason if a started order gets no payment page */
  constructor(onNone) {
    this.onNone = onNone;
    /** The latest known state of each order. @type {Map<string, Order>} */
    this.heard = new Map();
    /** The order whose payment page is awaited. @type {Order | null} */
    this.begun = null;
    this.hideQueue = () => {};
  }

  /**
   * Starts or resumes a payment. Returns false, without redirecting, if the total differs from the one that the visitor saw:
   * they may have changed their seats in another tab.
   * @param {Checkout} wanted
   * @param {Money} sum
   */
  async open(wanted, sum) {
    const order = await grid.call("check_out", wanted);
    if (order.total.amount !== sum.amount) {
      return false;
    }
    this.waitFor(order);
    // The update with the payment page may arrive before this response.
    const heard = this.heard.get(order.order_id);
    this.go(order);
    heard && this.go(heard);
    return true;
  }

  /** Shows the queue until the order has its payment page. @param {Order} order */
  waitFor(order) {
    this.begun = order;
    this.hideQueue();
    this.hideQueue = showQueue(order);
  }

  /** @param {Order} order */
  hear(order) {
    this.heard.set(order.order_id, order);
    this.go(order);
  }

  /** Redirects to an order's payment page, if it is the awaited order and the page is ready. @param {Order} order */
  go(order) {
    const { begun } = this;
    // Ignore a late update about an earlier attempt, which is recognisable by its provider reference.
    const isOld = order !== begun && order.stage === "declined" && Boolean(order.payment_reference);
    if (begun?.order_id !== order.order_id || order.stage === "opening" || isOld) {
      return;
    }
    this.begun = null;
    this.hideQueue();
    if (order.stage === "open" && order.url) {
      location.assign(payAt(order.url, BACK));
    } else if (order.stage === "paid" || order.stage === "promised") {
      location.assign(BACK);
    } else if (begun.from_wallet && !order.from_wallet) {
      this.onNone(t("Your wallet balance is too low. You have not been charged. Please check the amount and try again."));
    } else if (order.stage !== "lapsed" || Date.parse(begun.pay_until ?? "") <= grid.serverNow()) {
      // An order that lapses earlier was ended by an edit of the basket.
      this.onNone(t("The payment page is unavailable right now. You have not been charged. Please try again in a moment."));
    }
  }
}
