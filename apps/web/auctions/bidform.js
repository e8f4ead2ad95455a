/** The form that places or withdraws a bid on a lot, with its total cost and its confirmation step. */
/** @import { LotCost, LotNow, Money, NewLot, SaleHead } from "../../../client/npm/calls.js" */
/** @import { LiveSale } from "./livesale.js" */
/** @import { PaddleCard } from "./paddle.js" */
import { bidResultText, leastBid, minor, placeBid, typoWarning } from "./bidding.js";
import { costTable } from "./costtable.js";
import { attempt, Mistake, onSubmit } from "../accounts/forms.js";
import { t } from "../common/language.js";
import { digitsOf, inField, show as money, typed, withoutSign } from "../common/money.js";
import { paddleWords } from "./paddlewords.js";
import { answerOf, at, failureText, grid, make, say, show } from "../common/page.js";
import { store, stored, tab } from "../common/storage.js";

const TYPING_PAUSE_MS = 200;
/** In a lot's last hour, bidders cannot withdraw a timed bid, and get a mark for withdrawing a silent one. */
const BINDS_MS = 3_600_000;
/** The dialog may stay open for a while, so it warns of the mark this much earlier. */
const MARK_WARNING_MS = 60_000;
/** The typed amount survives a visit to the login, the wallet or the payment page. */
const TYPED_AS = "spacegrid.typed-bid";

export class BidForm {
  /** @param {LiveSale} sale @param {PaddleCard} paddle */
  constructor(sale, paddle) {
    this.sale = sale;
    this.paddle = paddle;
    /** Set by `show`; the form renders nothing before that. @type {{about: NewLot, now: LotNow}} */
    this.lot;
    /** Whether the visitor typed the amount. If not, it tracks the minimum bid. */
    this.isTyped = false;
    /** The latest cost query, and its inputs. @type {{of: string, answer: Promise<LotCost>} | null} */
    this.cost = null;
    this.costShownOf = "";
    this.costTimer = 0;
    this.withdrawalTimer = 0;
    at("offer-amount").addEventListener("input", () => {
      this.isTyped = true;
      store(tab, TYPED_AS, { at: location.pathname + location.search, text: at("offer-amount").value, isExact: at("offer-exact").checked });
      this.showIntention();
    });
    at("offer-kinds").addEventListener("change", () => this.showIntention());
    onSubmit(at("offer-form"), at("offer-said"), () => this.submit());
    at("offer-withdraw").addEventListener("click", () => void attempt(at("offer-said"), () => this.withdraw()));
  }

  get isSilent() {
    return this.lot.about.closing === "silent";
  }

  /** Whether all that the visitor can do is to change their maximum. */
  get isChanging() {
    return !this.isSilent && this.sale.paddle !== undefined && this.lot.now.leader === this.sale.paddle;
  }

  get isMaximum() {
    return this.isChanging || (!this.isSilent && at("offer-maximum").checked);
  }

  get ownBid() {
    return this.sale.ownLots.get(this.lot.now.lot)?.maximum;
  }

  get mayWithdrawFreely() {
    return Boolean(this.sale.ownLots.get(this.lot.now.lot)?.may_withdraw_freely);
  }

  /** The time until the lot's last hour begins; negative within that hour. */
  get untilBindingMs() {
    return Date.parse(this.lot.now.ends_at) - BINDS_MS - grid.serverNow();
  }

  /** Offers the withdrawal only while the gateway would accept it. */
  showWithdrawal() {
    const { untilBindingMs, mayWithdrawFreely } = this;
    show(at("offer-withdraw"), Boolean(this.ownBid) && (mayWithdrawFreely || this.isSilent || untilBindingMs > 0));
    show(at("offer-release"), Boolean(this.ownBid) && mayWithdrawFreely);
    clearTimeout(this.withdrawalTimer);
    if (untilBindingMs > 0) {
      this.withdrawalTimer = setTimeout(() => this.showWithdrawal(), Math.min(untilBindingMs, BINDS_MS));
    }
  }

  /** @returns {Money} */
  get least() {
    return leastBid(this.lot, this.isChanging, this.ownBid);
  }

  /** The typed amount; null if the text is no amount. @returns {Money | null} */
  get intended() {
    const { amount: start, currency } = this.lot.about.start;
    const amount = typed(withoutSign(at("offer-amount").value, currency), digitsOf(start));
    return amount === null || !/[1-9]/.test(amount) ? null : { amount, currency };
  }

  /** @param {NewLot} about @param {LotNow} now @param {boolean} isOpen */
  show(about, now, isOpen) {
    const [before, wasChanging] = [this.lot?.now, this.lot && this.isChanging];
    this.lot = { about, now };
    if (before?.lot !== now.lot) {
      const kept = stored(tab, TYPED_AS);
      this.isTyped = kept?.at === location.pathname + location.search;
      at("offer-amount").value = this.isTyped ? kept.text : "";
      at(this.isTyped && kept.isExact ? "offer-exact" : "offer-maximum").checked = true;
    }
    if (before?.lot !== now.lot || (wasChanging && !this.isChanging)) {
      say(at("offer-said"), "info", "");
    }
    if (!isOpen || before?.lot !== now.lot) {
      at("bind-dialog").close();
      at("unbid-dialog").close();
    }
    const { top, bottom } = at("offer-part").getBoundingClientRect();
    show(at("offer-part"), isOpen);
    if (!isOpen) {
      // If the form was on the screen, show why it has gone.
      before?.lot === now.lot && bottom > 0 && top < innerHeight && at("lot-standing").scrollIntoView({ block: "center" });
      return;
    }
    const isOwnShown = this.isChanging || this.isSilent;
    if (!this.isTyped && (document.activeElement !== at("offer-amount") || at("offer-amount").value === "")) {
      at("offer-amount").value = inField(((isOwnShown && this.ownBid) || this.least).amount);
    }
    // Disabled, not hidden: the button must not move when another bid arrives.
    at("offer-exact").disabled = this.isChanging;
    at("offer-maximum").checked ||= this.isChanging;
    show(at("offer-kinds"), !this.isSilent);
    this.showWithdrawal();
    at("offer-paddle").textContent = this.sale.own ? paddleWords(this.sale.own).join(" ") : "";
    this.showIntention();
    // Back from the login or the payment page.
    !before && this.isTyped && at("offer-part").scrollIntoView({ block: "center" });
  }

  showIntention() {
    const { intended, least, isMaximum } = this;
    const { currency } = least;
    at("offer-label").textContent = isMaximum ? t("Your maximum bid in {currency}", { currency }) : t("Amount in {currency}", { currency });
    at("offer-least").textContent = this.isSilent && this.ownBid ? t("More than {money}", { money: money(this.ownBid) }) : t("At least {money}", { money: money(least) });
    at("offer-least").classList.toggle("late", this.isTyped && intended !== null && minor(intended) < minor(least));
    at("offer-go").textContent = !this.sale.mayBid ? t("Register to bid") : this.isChanging ? t("Review new maximum bid") : t("Review bid");
    const how = isMaximum ? t("We bid on your behalf, only as much as needed to keep you ahead. Your maximum bid is confidential.") : t("If you are not outbid, your bid is the hammer price.");
    at("offer-how").textContent = this.isSilent ? t("Your bid is public, and may be below the highest bid. You can raise or withdraw it until the lot closes.") : how;
    this.showCost(intended);
  }

  /** The inputs of a cost query, as a cache key. @param {Money} bid */
  costOf(bid) {
    const [{ now, about }, paddle] = [this.lot, this.sale.own?.paddle];
    return JSON.stringify([now.lot, bid.amount, paddle?.handover, paddle?.exemption, about.shipping, about.tax, about.tax_rule, about.premium, about.fee, about.taxes]);
  }

  /** @param {Money} bid */
  askCost(bid) {
    const of = this.costOf(bid);
    if (this.cost?.of !== of) {
      const cost = { of, answer: grid.call("lot_cost", { sale_id: this.sale.id, lot: this.lot.now.lot, amount: bid.amount }) };
      cost.answer.catch(() => this.cost === cost && (this.cost = null));
      this.cost = cost;
    }
    return this.cost.answer;
  }

  /** When the amount changes, the old sums are cleared at once, but their rows stay so that the button does not move. @param {Money | null} bid */
  showCost(bid) {
    const [place, of] = [at("offer-cost"), bid ? this.costOf(bid) : ""];
    if (of === this.costShownOf) {
      return;
    }
    this.costShownOf = of;
    clearTimeout(this.costTimer);
    place.querySelectorAll("dd").forEach((sum) => (sum.textContent = bid ? "…" : "–"));
    place.ariaBusy = String(bid !== null);
    if (bid === null) {
      return;
    }
    const ask = async () => {
      const isUnchosen = !this.sale.own?.paddle && this.lot.about.shipping;
      const parts = await this.askCost(bid).then(
        (cost) => [costTable(cost), ...(isUnchosen ? [make("p", { class: "hint" }, t("This assumes collection. You can choose shipping when you register."))] : [])],
        (error) => [make("p", { class: "message error" }, failureText(error))],
      );
      if (of === this.costShownOf) {
        place.replaceChildren(...parts);
        place.ariaBusy = "false";
      }
    };
    this.costTimer = setTimeout(ask, this.isTyped ? TYPING_PAUSE_MS : 0);
  }

  /** Asks the visitor to confirm a bid, and returns whether they did. @param {Money} bid @param {boolean} isMaximum */
  async isConfirmed(bid, isMaximum) {
    const { about } = this.lot;
    const values = { money: money(bid) };
    at("bind-cost").replaceChildren(costTable(await this.askCost(bid)));
    at("bind-title").textContent = `${t("Lot {label}", { label: about.label })}: ${about.title}`;
    at("bind-text").textContent = isMaximum ? t("Bids are binding. If you win, you pay at most this total:") : t("Bids are binding: if you win, you must pay.");
    say(at("bind-warning"), "error", typoWarning(bid, this.least, about));
    at("bind").textContent = isMaximum ? t("Place a binding maximum bid of {money}", values) : t("Place a binding bid of {money}", values);
    return (await answerOf(at("bind-dialog"))) === "bid";
  }

  async submit() {
    const { intended: bid, isMaximum, sale } = this;
    const { lot } = this.lot.now;
    // The browser's back button can switch to another lot even while the dialog is open.
    if ((!sale.mayBid && !(await this.paddle.register())) || lot !== this.lot.now.lot) {
      return;
    }
    if (bid === null) {
      throw new Mistake(at("offer-amount"), t("Please enter an amount such as {amount}.", { amount: inField(this.least.amount) }));
    }
    if (minor(bid) < minor(this.least)) {
      throw new Mistake(at("offer-amount"), t("Too low: at least {money}.", { money: money(this.least) }));
    }
    if (this.isChanging && bid.amount === this.ownBid?.amount) {
      throw new Mistake(at("offer-amount"), t("This is already your maximum bid. Please enter another amount."));
    }
    if (await this.isConfirmed(bid, isMaximum)) {
      await this.bid(lot, bid, isMaximum);
    }
  }

  /** @param {number} lot @param {Money} bid @param {boolean} isMaximum */
  async bid(lot, bid, isMaximum) {
    const { sale } = this;
    const taken = await placeBid(/** @type {SaleHead} */ (sale.head), lot, bid, isMaximum);
    this.isTyped = false;
    store(tab, TYPED_AS, null);
    at("offer-amount").blur();
    sale.take(taken.now);
    say(at("offer-said"), taken.is_leading ? "good" : "info", bidResultText(taken, bid, isMaximum));
    // Watching brings a reminder before the lot closes. The bid is valid without it.
    sale.watchLot(lot, true).catch(() => sale.readOwn());
  }

  async withdraw() {
    const { sale, ownBid, isSilent } = this;
    const { lot } = this.lot.now;
    const getsMark = !this.mayWithdrawFreely && (!isSilent || this.untilBindingMs < MARK_WARNING_MS);
    const mark = isSilent ? t("Withdrawing in a lot's last hour puts a negative mark on your reputation for two years.") : t("Withdrawing puts a negative mark on your reputation for two years. Some sales require a good reputation.");
    at("unbid-title").textContent = ownBid ? t("Withdraw your bid of {money}?", { money: money(ownBid) }) : "";
    at("unbid-text").textContent = getsMark ? mark : t("You get no negative mark, and you can bid again until the lot closes.");
    if (ownBid && (await answerOf(at("unbid-dialog"))) === "withdraw") {
      sale.take(await grid.call("withdraw_lot_bid", { sale_id: sale.id, lot }));
      await sale.readOwn();
      say(at("offer-said"), "info", t("Your bid of {money} is withdrawn.", { money: money(ownBid) }));
      at("offer-go").focus();
    }
  }
}
