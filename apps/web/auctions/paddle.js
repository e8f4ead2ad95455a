/** The visitor's paddle in a sale: registration, deposit and limit. */
/** @import { Money, Wallets } from "../../../client/npm/calls.js" */
/** @import { LiveSale } from "./livesale.js" */
import { invoiceAddress } from "./addresses.js";
import { BillingFields, HandoverChoice } from "../payments/billing.js";
import { offerCode, readPerson } from "../accounts/buyer.js";
import { refill } from "../common/elements.js";
import { onSubmit, typedMail } from "../accounts/forms.js";
import { isByLink, visitorName } from "../accounts/identity.js";
import { t } from "../common/language.js";
import { digitsOf, show as money, toText } from "../common/money.js";
import { paddleWords } from "./paddlewords.js";
import { answerOf, at, grid, make, Said, say, show } from "../common/page.js";
import { payAt } from "../payments/paying.js";
import { depositText } from "./saleterms.js";

/** Timeout for the wallet's response or the payment provider's page. */
const PATIENCE_MS = 20_000;

export class PaddleCard {
  /** @param {LiveSale} sale */
  constructor(sale) {
    this.sale = sale;
    this.billing = new BillingFields("enrol");
    this.handover = new HandoverChoice("enrol");
    at("enrol-fields").append(this.billing.element, this.handover.element);
    at("paddle-open").addEventListener("click", () => void this.register());
    at("enrol-cancel").addEventListener("click", () => at("enrol-dialog").close());
    onSubmit(at("enrol-form"), at("enrol-said"), () => this.send());
    this.showCode = offerCode(() => {});
    this.hasCheckedMail = false;
  }

  /** Offers the field for the confirmation code, if an email address is unconfirmed. Bidding works without it. */
  checkMail() {
    this.hasCheckedMail = true;
    readPerson().then((person) => this.showCode(isByLink() ? {} : person), () => {});
  }

  show() {
    const { head, own, paddle, mayBid, id } = this.sale;
    const isOpen = head?.stage === "open";
    const deposit = head?.terms.deposit;
    isOpen && paddle !== undefined && !this.hasCheckedMail && this.checkMail();
    show(at("paddle-part"), isOpen || paddle !== undefined);
    at("paddle-title").textContent = paddle === undefined ? t("Registration") : t("Your paddle: {number}", { number: paddle });
    const unregistered = deposit ? t("Register once for all lots. The deposit is {money}.", { money: money(deposit) }) : t("Register once for all lots. Registration is free.");
    const words = (own?.paddle ? paddleWords(own) : [unregistered]).map((text) => make("p", {}, text));
    const invoices = (own?.invoices ?? []).filter((one) => one.state === "open");
    const links = invoices.map((one) => make("a", { class: "button primary", href: invoiceAddress(id, one.number) }, t("To pay: {money}", { money: money(one.due) })));
    refill(at("paddle-words"), [...words, ...links]);
    const url = own?.paddle?.deposit === "paying" ? own.deposit_url : undefined;
    show(at("paddle-pay"), Boolean(url));
    at("paddle-pay").href = url ? payAt(url, location.href) : "";
    show(at("paddle-open"), isOpen);
    at("paddle-open").textContent = paddle === undefined ? t("Register to bid") : mayBid ? t("Change my details") : t("Pay the deposit");
    at("paddle-open").classList.toggle("primary", !mayBid && !url);
  }

  /** Opens the registration form. Returns whether the visitor may bid afterwards. */
  async register() {
    const { head, own, mayBid } = this.sale;
    const deposit = mayBid ? null : head?.terms.deposit;
    if (own?.paddle) {
      this.billing.fill(own.billing);
      at("enrol-mail").value = own.contact?.mail ?? "";
      at("enrol-phone").value = own.contact?.phone ?? "";
      this.handover.value = own.paddle.handover;
      at("enrol-promoter").checked = own.paddle.agrees_to_promoter;
    }
    say(at("enrol-said"), "info", "");
    show(at("enrol-top-up"), false);
    show(at("enrol-promoter-part"), Boolean(head?.terms.promoter));
    show(at("enrol-deposit"), Boolean(deposit));
    at("enrol-deposit-title").textContent = deposit ? `${t("Deposit")}: ${money(deposit)}` : "";
    at("enrol-deposit-hint").textContent = head ? depositText(head.terms) : "";
    at("enrol-go").textContent = deposit ? t("Register with a deposit of {money}", { money: money(deposit) }) : mayBid ? t("Save") : t("Register to bid");
    const answer = answerOf(at("enrol-dialog"));
    // If prefilling fails, the user can still fill in the form.
    this.suggest(deposit).catch(() => {});
    return (await answer) === "registered";
  }

  /** Fills in the name, the email address and the wallet's balance, as far as they are known. @param {Money | null | undefined} deposit */
  async suggest(deposit) {
    const [name, person] = await Promise.all([visitorName(), readPerson()]);
    this.billing.name.value ||= name;
    at("enrol-mail").value ||= person.mail ?? person.new_mail ?? person.login?.mail ?? "";
    if (!deposit) {
      return;
    }
    /** @type {Wallets} */
    const { wallets } = await grid.get("/v1/wallets");
    const available = wallets.map(({ balance }) => balance.available).find((some) => some.currency === deposit.currency);
    at("enrol-wallet-text").textContent = t("From my wallet (balance: {money})", { money: money(available ?? { ...deposit, amount: toText(0n, digitsOf(deposit.amount)) }) });
    at("enrol-wallet").checked ||= Number(available?.amount) >= Number(deposit.amount);
  }

  /** Waits until the wallet has responded or the payment provider's page is ready. */
  async settled() {
    const { sale } = this;
    const isSettled = () => {
      const deposit = sale.own?.paddle?.deposit ?? "asked";
      return deposit !== "asked" && (deposit !== "paying" || Boolean(sale.own?.deposit_url));
    };
    await sale.readOwn();
    const hearer = { onChange: () => {} };
    await new Promise((/** @type {(value?: undefined) => void} */ done) => {
      hearer.onChange = () => void (isSettled() && done());
      sale.hearers.add(hearer);
      hearer.onChange();
      setTimeout(done, PATIENCE_MS);
    });
    sale.hearers.delete(hearer);
  }

  async send() {
    const { sale } = this;
    const isByWallet = at("enrol-wallet").checked;
    const contact = { mail: typedMail(at("enrol-mail")), phone: at("enrol-phone").value.trim() || undefined };
    const wanted = { sale_id: sale.id, ...contact, billing: this.billing.read(), handover: this.handover.value, agrees_to_promoter: at("enrol-promoter").checked };
    await grid.call("register_to_bid", { ...wanted, deposit_with: isByWallet ? "wallet" : "provider" });
    this.checkMail();
    await this.settled();
    const { paddle, deposit_url: url } = sale.own ?? {};
    const isTooLittle = isByWallet && paddle?.deposit === "failed";
    show(at("enrol-top-up"), isTooLittle);
    if (sale.mayBid) {
      at("enrol-dialog").close("registered");
    } else if (paddle?.deposit === "paying" && url) {
      at("enrol-dialog").close();
      location.assign(payAt(url, location.href));
    } else if (isTooLittle) {
      throw new Said(t("Your wallet balance is too low."));
    } else {
      throw new Said(isByWallet ? t("The request timed out. Please try again: it will not be processed twice.") : t("The payment page is unavailable, and you have not been charged. Please try again in a moment."));
    }
  }
}
