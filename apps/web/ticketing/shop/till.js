/**
 * The payment section for held seats: the status of an earlier payment, the wallet's share, and the pay button. The amount on the
 * button is the amount that the payment page charges.
 */
/** @import { OrderChanged, Own, Person, Posted } from "../../../../client/npm/calls.js" */
/** @import { Hold, Money } from "../../../../client/npm/spacegrid.js" */
import { t } from "../../common/language.js";
import { at, failureText, grid, Said, say, show, watchOwn } from "../../common/page.js";
import { description, isByLink, isPassing, keepOnDevice, keepWhileQueued } from "../../accounts/identity.js";
import { minorOf, digitsOf, show as money, sum } from "../../common/money.js";
import { keepBuyer, readPerson, showBuyer } from "../../accounts/buyer.js";
import { PaymentPage } from "./checkout.js";
import { moment } from "../../common/times.js";

/** @param {Money} whole @param {Money} part @returns {Money} */
const without = (whole, part) => /** @type {Money} */ (sum([whole, { ...part, amount: `-${part.amount}` }]));
/** @param {Money} money */
const minor = ({ amount }) => minorOf(amount, digitsOf(amount));

export class Till {
  /**
   * @param {object} options
   * @param {string} options.eventId
   * @param {(labels: string[]) => string} options.seatsText
   * @param {() => void} options.onChange called when a payment's status changes
   * @param {(text: string) => void} options.onNone receives the reason if there is no payment page
   * @param {(text: string) => void} options.onError
   */
  constructor({ eventId, seatsText, onChange, onNone, onError }) {
    this.eventId = eventId;
    this.seatsText = seatsText;
    this.onChange = onChange;
    this.onError = onError;
    this.page = new PaymentPage(onNone);
    /** The available wallet balance, by currency. @type {Map<string, Money>} */
    this.wallets = new Map();
    /** The holds to pay for. @type {Hold[]} */
    this.holds = [];
    this.isWatching = false;
    /** The buyer's profile. @type {Promise<Person> | null} */
    this.buyer = null;
    at("from-wallet").addEventListener("change", () => this.draw());
  }

  /** Subscribes to the visitor's orders and wallet balances. */
  watch() {
    if (this.isWatching || isByLink()) {
      return;
    }
    this.isWatching = true;
    watchOwn({
      onSnapshot: (own) => this.begin(own),
      onEvent: (type, data) => {
        if (type === "own_order_changed") {
          this.page.hear(/** @type {OrderChanged} */ (data).order);
          this.onChange();
        } else if (type === "wallet_posted") {
          const { available } = /** @type {Posted} */ (data).balance;
          this.wallets.set(available.currency, available);
          this.draw();
        }
      },
      onError: (error) => this.onError(failureText(error)),
    });
  }

  /** @param {Own} own */
  begin({ orders, wallets }) {
    this.wallets = new Map(wallets.map(({ balance }) => [balance.available.currency, balance.available]));
    orders.forEach((order) => this.page.hear(order));
    // A reload keeps the buyer's place in the queue.
    const queued = orders.find((order) => order.queued && order.event_id === this.eventId);
    queued && !this.page.begun && this.page.waitFor(queued);
    this.onChange();
    // Restore the visitor's choice from before they left the page.
    at("from-wallet").checked ||= this.holds.some((hold) => this.orderOf(hold)?.from_wallet);
    this.draw();
  }

  /** The latest payment started for a hold. @param {Hold} hold */
  orderOf({ hold_id }) {
    return this.page.heard.get(hold_id);
  }

  /** Whether the payment is pending at the buyer's bank, so that the buyer has nothing left to do. @param {Hold} hold */
  isPromised(hold) {
    return this.orderOf(hold)?.stage === "promised";
  }

  /** A hold's payment deadline. The seats themselves may be held longer, until the provider has responded. @param {Hold} hold */
  endOf(hold) {
    return this.orderOf(hold)?.pay_until ?? hold.expires_at;
  }

  /** Whether the buyer waits for a payment page. The time to pay does not run meanwhile. */
  get isQueued() {
    return this.holds.some((hold) => this.orderOf(hold)?.queued);
  }

  get total() {
    return sum(this.holds.map((hold) => hold.total));
  }

  /** The part of the total that the wallet can pay, including funds already reserved for these seats. */
  get share() {
    const { total } = this;
    const own = total && this.wallets.get(total.currency);
    if (!total || !own) {
      return null;
    }
    const set = this.holds.map((hold) => this.orderOf(hold)).filter((order) => order?.stage === "open" || order?.stage === "opening");
    const there = sum([own, ...set.flatMap((order) => order?.from_wallet ?? [])]) ?? own;
    const share = minor(there) < minor(total) ? there : total;
    return minor(share) > 0n ? share : null;
  }

  /** Shows the amount due for these holds, and which of them are pending at the buyer's bank. @param {Hold[]} holds */
  show(holds) {
    if (holds.length > 0) {
      this.watch();
    }
    this.holds = holds.filter((hold) => !this.isPromised(hold));
    if (this.holds.length > 0 && !this.buyer) {
      this.buyer = readPerson();
      this.buyer.then(showBuyer, () => (this.buyer = null));
    }
    const promised = holds.filter((hold) => this.isPromised(hold));
    const seats = this.seatsText(promised.flatMap((hold) => hold.seats));
    const until = promised.map((hold) => this.endOf(hold)).sort()[0];
    const text = until ? t("{seats}: your bank is processing the payment. The seats are reserved until {time}.", { seats, time: moment(until, grid.serverNow()) }) : "";
    say(at("promised"), "info", text);
    this.draw();
  }

  draw() {
    const { total, share } = this;
    if (!total) {
      return;
    }
    const isShared = share !== null && at("from-wallet").checked;
    const rest = isShared ? without(total, share) : total;
    const isWhole = minor(rest) === 0n && minor(total) > 0n;
    show(at("wallet-part"), share !== null);
    at("wallet-text").textContent = share ? t("Use {money} from your wallet", { money: money(share) }) : "";
    show(at("rest-part"), isShared);
    at("rest").textContent = money(rest);
    const [kind, text] = this.hint();
    const due = money(rest);
    const button = kind === "error" ? t("Try again: order and pay {money}", { money: due }) : t("Order and pay {money}", { money: due });
    at("confirm").textContent = isWhole ? t("Order and pay from your wallet") : button;
    say(at("paying"), kind, text);
  }

  /** A message about an earlier payment for the seats shown. @returns {["error" | "info", string]} */
  hint() {
    const orders = this.holds.map((hold) => this.orderOf(hold)).filter((order) => order !== undefined);
    if (orders.some((order) => order.stage === "declined")) {
      return ["error", t("Your payment was declined and you have not been charged. Your seats are still reserved: try again, or use another payment method.")];
    }
    if (this.isQueued) {
      return ["info", `${t("Waiting for the payment page")}. ${t("Your seats stay reserved, and this wait is added to your time to pay.")}`];
    }
    const open = orders.find((order) => order.stage === "open");
    if (!open) {
      return ["info", ""];
    }
    if (Date.parse(open.pay_until ?? "") <= grid.serverNow()) {
      return ["info", t("The payment deadline has passed. If you have already paid, your tickets will appear in a moment.")];
    }
    if (this.holds.length > 1) {
      return ["info", t("You have already started a payment for some of these seats. Continuing replaces it with one payment for all of them.")];
    }
    const time = moment(this.endOf(this.holds[0]), grid.serverNow());
    return ["info", t("You have already started a payment for these seats. You can complete it until {time}.", { time })];
  }

  /** Redirects to the payment page. Returns false instead if the total differs from the one shown. */
  async pay() {
    // A guest's login ends with the tab, and a bank's app may return to a new one.
    if (isPassing() && !(await description()).sends_mail) {
      keepOnDevice();
    } else if (isPassing() && at("buyer-mail").value.trim() === "") {
      at("buyer-mail").focus();
      throw new Said(t("Please enter your email address, so that we can send you your tickets."));
    }
    await keepBuyer(await (this.buyer ?? readPerson()));
    this.buyer = null;
    // The next user of a shared device must not find the tickets.
    keepWhileQueued(false);
    const [first, ...others] = this.holds.map((hold) => hold.hold_id);
    const share = at("from-wallet").checked ? this.share : null;
    const wanted = {
      event_id: this.eventId,
      hold_id: first,
      ...(others.length > 0 ? { with: others } : {}),
      ...(share ? { from_wallet: share } : {}),
    };
    return this.page.open(wanted, /** @type {Money} */ (this.total));
  }
}
