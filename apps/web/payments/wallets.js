/** The wallet page: balances, transactions, top-ups, transfers, currency exchange and withdrawals. */
/** @import { Entry, Movement, Payment, PaymentChanged, Posted, Quoted, Rates, Wallets } from "../../../client/npm/calls.js" */
/** @import { Login, Money, Spacegrid } from "../../../client/npm/spacegrid.js" */
import { at, announce, answerOf, failureText, grid, isOutcomeUnknown, make, say, sayForNow, show, startPage, watchOwn } from "../common/page.js";
import { askAddress } from "../desk/about.js";
import { catalogueAddress, invoiceAddress, sellingAddress } from "../auctions/addresses.js";
import { digitsOf, show as money, typed, usualDigits, withoutSign } from "../common/money.js";
import { description, isByLink, isKnown, isPassing } from "../accounts/identity.js";
import { readPerson } from "../accounts/buyer.js";
import { offerNumber, payAt } from "./paying.js";
import { moment } from "../common/times.js";
import { onNews } from "../accounts/bell.js";
import { attempt } from "../accounts/forms.js";
import { t } from "../common/language.js";
import { earlierNumbers } from "../accounts/numbers.js";
import { offersOf, showOffers } from "../accounts/offers.js";
import { transfer } from "../accounts/transfer.js";

/** The currencies offered until the operator has set exchange rates. */
const CURRENCIES = ["EUR", "USD", "GBP", "JPY"];
/** The most transactions shown. */
const SHOWN_MAX = 20;

/** An exchange whose outcome is unknown. It is repeated with its quote, because a new quote would exchange twice. @type {{request: string, quote: Quoted} | null} */
let unresolvedExchange = null;

/** @typedef {"top_up" | "send" | "exchange" | "withdraw"} Operation */
/** @type {Record<Operation, {button: "do-top-up" | "do-send" | "do-exchange" | "do-withdraw", verb: string}>} */
const OPERATIONS = {
  top_up: { button: "do-top-up", verb: t("Top up") },
  send: { button: "do-send", verb: t("Continue") },
  exchange: { button: "do-exchange", verb: t("Get a quote") },
  withdraw: { button: "do-withdraw", verb: t("Withdraw") },
};
/** @type {Record<Movement, string>} */
const REASONS = {
  sent: t("Transferred"),
  received: t("Received"),
  returned: t("Returned"),
  topped_up: t("Top-up"),
  withdrawal_held: t("Reserved"),
  withdrawn: t("Withdrawal"),
  withdrawal_recorded: t("Paid out"),
  withdrawal_reversed: t("Reversed"),
  withdrawal_returned: t("Returned"),
  exchanged: t("Currency exchange"),
  gift_held: t("Reserved for a transfer"),
  gift_released: t("Transfer not accepted"),
  tickets_held: t("Reserved for tickets"),
  tickets_released: t("Released from a ticket order"),
  tickets_bought: t("Ticket purchase"),
  tickets_refunded: t("Ticket refund"),
  deposit_held: t("Reserved for an auction"),
  deposit_released: t("Released from an auction"),
  deposit_taken: t("Deposit or promotion budget charged"),
  invoice_paid: t("Invoice paid"),
  sale_refunded: t("Auction refund"),
  proceeds: t("Proceeds of your lots"),
  proceeds_reversed: t("Proceeds reversed"),
  sale_charged: t("Auction payment"),
  sale_earned: t("Platform fees"),
  payment_recorded: t("Payment or refund recorded"),
  seller_paid: t("Paid out"),
  debt_set_off: t("Set off against your debt"),
};
/** Transaction kinds whose counterparty is a sale rather than a user, each with the page that has the details. @type {Partial<Record<Movement, (saleId: string) => string>>} */
const SALE_PAGES = {
  deposit_held: catalogueAddress,
  deposit_released: catalogueAddress,
  deposit_taken: catalogueAddress,
  invoice_paid: catalogueAddress,
  sale_refunded: catalogueAddress,
  proceeds: sellingAddress,
  proceeds_reversed: sellingAddress,
  sale_charged: sellingAddress,
  sale_earned: sellingAddress,
  debt_set_off: sellingAddress,
};
/** Features that the operator can turn off, each with its elements. @type {[NonNullable<Login["not_offered"]>[number], HTMLElement[]][]} */
const PARTS = [
  ["transfers", [at("do-send"), at("number-part")]],
  ["exchange", [at("do-exchange")]],
  ["withdrawals", [at("do-withdraw")]],
];

/** @type {Operation} */
let operation = "top_up";
/** @type {Wallets | null} */
let mine = null;
/** The ID of the payment that this page started. The browser is redirected when its payment page is ready. */
let begun = "";

/** A currency's number of decimal places, from the wallet's balance or else from the browser's locale data. @param {string} currency */
function digits(currency) {
  const known = mine?.wallets.find(({ balance }) => balance.available.currency === currency);
  return known ? digitsOf(known.balance.available.amount) : usualDigits(currency);
}

/** @param {HTMLSelectElement} select @param {string[]} currencies */
function offer(select, currencies) {
  const chosen = select.value;
  select.replaceChildren(...currencies.map((currency) => make("option", { value: currency }, currency)));
  select.value = currencies.includes(chosen) ? chosen : (currencies[0] ?? "");
}

/** Fills the currency selects with the wallets' currencies plus `known`. @param {string[]} known */
function offerAll(known) {
  const own = mine?.wallets.map(({ balance }) => balance.available.currency) ?? [];
  const all = [...new Set([...own, ...known])];
  offer(at("currency"), all);
  offer(at("buy"), all);
  if (at("buy").value === at("currency").value && all.length > 1) {
    at("buy").value = all[1];
  }
  at("go").disabled = false;
}

/** Offers the default currencies immediately, then the ones that have exchange rates. */
async function offerCurrencies() {
  offerAll(CURRENCIES);
  try {
    /** @type {Rates} */
    const rates = await grid.get("/v1/rates");
    offerAll([rates.base, ...Object.keys(rates.rates)]);
  } catch {
    // No rates are set yet, so keep the defaults.
  }
}

/** A link to the support form. A payment's transaction has the same ID as the payment. @param {string} id */
const askAbout = (id) => make("a", { class: "ask", href: askAddress({ kind: "payment", id }) }, t("Get help"));

/** A link to the transaction's sale or invoice; null if it has none. @param {Entry} entry */
function saleLink({ movement, with: saleId, note = "" }) {
  const page = SALE_PAGES[movement];
  if (!page || !saleId) {
    return null;
  }
  // The note is the invoice's reference, which ends in its number.
  const isInvoice = movement === "invoice_paid";
  return make("a", { class: "ask", href: isInvoice ? invoiceAddress(saleId, Number(note.split("-").at(-1))) : page(saleId) }, isInvoice ? t("To the invoice") : t("To the sale"));
}

/** @param {Entry} entry */
function row(entry) {
  const { movement_id, movement, change, with: other, note, at: time } = entry;
  const sale = saleLink(entry);
  const isLoss = change.amount.startsWith("-");
  const number = `${other?.slice(0, 8)}…`;
  // These name the manager and the method, for the operator's books.
  const isManual = movement === "withdrawal_recorded" || movement === "withdrawal_reversed";
  const who = other && !sale && (isLoss ? t("to {number}", { number }) : t("from {number}", { number }));
  return make(
    "li",
    {},
    make("span", { class: "who" }, REASONS[movement]),
    make("span", { class: `amount ${isLoss ? "" : "gain"}` }, `${isLoss ? "" : "+"}${money(change)}`),
    make("span", { class: "hint note" }, [...(isManual ? [] : [who, note]), moment(time, grid.serverNow())].filter(Boolean).join(" · ")),
    sale,
    askAbout(movement_id),
  );
}

/** Whether a payment was cancelled or abandoned. Its money may still arrive. @param {Payment | undefined} payment */
const isGivenUp = (payment) => payment?.detail === "ended" || payment?.detail === "left";

/** @param {Payment} payment */
async function end({ payment_id }) {
  try {
    follow(await grid.call("end_payment", { payment_id }));
  } catch (error) {
    say(at("said"), "error", failureText(error));
  }
}

/** @param {Payment} payment */
function paymentRow(payment) {
  const { money: sum, stage, url, detail } = payment;
  if (stage === "paying_out" || detail === "promised") {
    const text = detail ? t("Payment pending") : t("Withdrawal in progress");
    return make("li", {}, make("span", { class: "card" }, make("strong", {}, money(sum)), make("span", { class: "hint" }, text), askAbout(payment.payment_id)));
  }
  const page = url
    ? make("a", { class: "card grow", href: payAt(url, location.href) }, make("span", { class: "badge bad" }, t("Not paid")), make("strong", {}, money(sum)), make("span", { class: "hint" }, t("Continue to payment")))
    : make("span", { class: "card grow" }, make("strong", {}, money(sum)), make("span", { class: "hint" }, t("Preparing payment")));
  const button = make("button", { type: "button", "aria-label": t("Cancel the payment of {money}", { money: money(sum) }), click: () => void end(payment) }, t("Cancel the payment"));
  return make("li", { class: "row wrap" }, page, button);
}

function draw() {
  if (mine === null) {
    return;
  }
  const cards = mine.wallets.map(({ balance, owed }) => {
    const debt = owed ? make("span", { class: "hint" }, t("You owe {money} for cancelled sales. This is set off against your next proceeds.", { money: money(owed) })) : null;
    const isHeld = /[1-9]/.test(balance.held.amount);
    const held = isHeld ? make("span", { class: "hint" }, t("Plus {money} reserved", { money: money(balance.held) })) : null;
    const sum = make("strong", { class: "price" }, money(balance.available));
    return make("li", { class: "card" }, make("span", { class: "label" }, balance.available.currency), sum, held, debt);
  });
  at("balances").replaceChildren(...cards);
  at("balances").setAttribute("aria-busy", "false");
  show(at("nothing"), cards.length === 0);
  const payments = mine.payments.filter((payment) => !isGivenUp(payment));
  show(at("payments"), payments.length > 0);
  at("payments").replaceChildren(...payments.map(paymentRow));
  const movements = mine.wallets.flatMap(({ newest }) => newest);
  movements.sort((a, b) => b.at.localeCompare(a.at));
  at("movements").replaceChildren(...movements.slice(0, SHOWN_MAX).map(row));
  show(at("no-movements"), movements.length === 0);
  at("number").textContent = mine.user;
}

async function readDebts() {
  /** @type {Wallets} */
  const { wallets } = await grid.get("/v1/wallets");
  for (const wallet of mine?.wallets ?? []) {
    wallet.owed = wallets.find(({ balance }) => balance.available.currency === wallet.balance.available.currency)?.owed;
  }
  draw();
}

/** @param {Posted} posted @param {number} timeMs */
function take(posted, timeMs) {
  if (mine === null) {
    return;
  }
  const { currency } = posted.change;
  let wallet = mine.wallets.find(({ balance }) => balance.available.currency === currency);
  if (!wallet) {
    wallet = { balance: posted.balance, movements: 0, newest: [] };
    mine.wallets.push(wallet);
  }
  wallet.balance = posted.balance;
  if (/[1-9]/.test(posted.change.amount)) {
    const { movement_id, movement, change, with: other, note } = posted;
    wallet.newest = [{ movement_id, movement, change, with: other, note, at: new Date(timeMs).toISOString() }, ...wallet.newest];
  }
  draw();
  void readOffers();
  if (posted.movement === "debt_set_off" || posted.movement === "proceeds_reversed") {
    // The change event does not carry the debt, and the balance is right without it.
    readDebts().catch(() => {});
  }
  if (["received", "topped_up", "proceeds"].includes(posted.movement)) {
    const text = t("{money} was added to your wallet", { money: money(posted.change) });
    sayForNow(at("said"), "good", text);
    announce(text);
  }
}

/** @param {Payment} payment */
function follow(payment) {
  if (mine === null) {
    return;
  }
  const before = mine.payments.find(({ payment_id }) => payment_id === payment.payment_id);
  const others = mine.payments.filter((other) => other !== before);
  const isOver = ["paid", "declined", "lapsed"].includes(payment.stage);
  mine.payments = isOver ? others : [...others, payment];
  draw();
  if (payment.payment_id === begun && payment.stage === "open" && payment.url) {
    begun = "";
    location.assign(payAt(payment.url, location.href));
  }
  if ((payment.stage === "declined" || payment.stage === "lapsed") && !isGivenUp(before)) {
    const sum = { money: money(payment.money) };
    const text = payment.stage === "declined" ? t("The payment of {money} was declined. You have not been charged.", sum) : t("The payment of {money} was not completed in time. You have not been charged.", sum);
    say(at("said"), "error", text);
  }
}

/** @param {Operation} chosen */
function choose(chosen) {
  operation = chosen;
  for (const [name, { button }] of Object.entries(OPERATIONS)) {
    at(button).setAttribute("aria-pressed", String(name === chosen));
  }
  show(at("buy-part"), chosen === "exchange");
  at("go").textContent = OPERATIONS[chosen].verb;
  say(at("said"), "info", "");
}

/** @returns {Money | null} */
function sum() {
  const currency = at("currency").value;
  const amount = typed(withoutSign(at("sum").value, currency), digits(currency));
  return amount === null ? null : { amount, currency };
}

/** Asks the user to confirm the quoted amounts, which are the ones that the exchange uses. @param {Quoted} quote */
async function confirmed(quote) {
  at("quote-text").textContent = t("Exchange {sold} for {bought}?", { sold: money(quote.sell), bought: money(quote.buy) });
  return (await answerOf(at("quote-dialog"))) === "yes";
}

/** Whether the user can regain access to their wallet later. A guest without an email address cannot, and is asked to add one. */
async function canComeBack() {
  if (!isPassing() || (await readPerson()).mail) {
    return true;
  }
  if ((await answerOf(at("mail-dialog"))) === "yes") {
    location.assign("/person");
  }
  return false;
}

async function readOffers() {
  // If the transfers fail to load, the wallet is still shown.
  const offers = await offersOf(grid).catch(() => null);
  offers && showOffers(offers.filter(({ gift }) => gift.money), readOffers);
}

/** @param {Money} wanted */
function transferMoney(wanted) {
  transfer({
    client: grid,
    name: money(wanted),
    gift: { money: wanted },
    send: (to, note) => grid.call("transfer", { to, money: wanted, ...(note ? { note } : {}) }),
    onDone: (text) => {
      at("sum").value = "";
      say(at("said"), "good", text);
      void readOffers();
    },
  });
}

/** @param {Spacegrid} client @param {Money} sum @param {string} to */
function earlierRow(client, sum, to) {
  const move = async () => {
    await client.call("transfer", { to, money: sum });
    await showEarlierMoney(to);
  };
  const button = make("button", { type: "button", class: "primary", click: () => void attempt(at("problem"), move) }, t("Move to this wallet"));
  return make("li", { class: "card" }, make("strong", {}, money(sum)), make("span", { class: "hint note" }, t("From before you registered")), button);
}

/** Shows the balances of guest user IDs that were merged into the account. @param {string} user the account's user ID */
async function showEarlierMoney(user) {
  const found = (await earlierNumbers()).map(async (client) => {
    /** @type {Wallets} */
    const { wallets } = await client.get("/v1/wallets");
    const sums = wallets.map(({ balance }) => balance.available).filter(({ amount }) => /[1-9]/.test(amount));
    return sums.map((sum) => earlierRow(client, sum, user));
  });
  const rows = (await Promise.all(found)).flat();
  at("earlier-money").replaceChildren(...rows);
  show(at("earlier-money"), rows.length > 0);
}

/** @param {Money} wanted */
async function carryOut(wanted) {
  if (operation === "top_up") {
    if (!(await canComeBack())) {
      return;
    }
    const payment = await grid.call("top_up", { money: wanted });
    begun = payment.payment_id;
    say(at("said"), "info", t("Taking you to the payment page…"));
    // A change event with the payment page's URL may have arrived before this response.
    const known = mine?.payments.find(({ payment_id }) => payment_id === begun);
    follow(known ?? payment);
    return;
  }
  if (operation === "withdraw") {
    await grid.call("withdraw", { money: wanted });
    say(at("said"), "good", t("Your withdrawal of {money} is on its way.", { money: money(wanted) }));
  } else if (operation === "send") {
    transferMoney(wanted);
    return;
  } else {
    const terms = { sell: wanted, buy: at("buy").value };
    const request = JSON.stringify(terms);
    const earlier = unresolvedExchange?.request === request ? unresolvedExchange.quote : null;
    const quote = earlier ?? await grid.call("quote", terms);
    if (!earlier && !(await confirmed(quote))) {
      return;
    }
    unresolvedExchange = null;
    await grid.call("exchange", { quote_id: quote.quote_id }).catch((error) => {
      unresolvedExchange = isOutcomeUnknown(error) ? { request, quote } : null;
      throw error;
    });
    say(at("said"), "good", t("{money} was added to your wallet", { money: money(quote.buy) }));
  }
  at("sum").value = "";
}

async function order() {
  const wanted = sum();
  if (wanted === null) {
    say(at("said"), "error", t("Please enter an amount, such as 25."));
    at("sum").focus();
    return;
  }
  at("go").disabled = true;
  try {
    await carryOut(wanted);
  } catch (error) {
    say(at("said"), "error", failureText(error));
  } finally {
    at("go").disabled = false;
  }
}

/** Hides the features that the operator has turned off. */
async function hideParts() {
  const { not_offered: lacking = [] } = await description();
  PARTS.filter(([part]) => lacking.includes(part)).forEach(([, elements]) => elements.forEach((element) => show(element, false)));
  show(at("deeds"), lacking.length < PARTS.length);
}

async function start() {
  startPage();
  void hideParts().catch(() => {});
  for (const [name, { button }] of Object.entries(OPERATIONS)) {
    at(button).addEventListener("click", () => choose(/** @type {Operation} */ (name)));
  }
  at("order").addEventListener("submit", (submit) => {
    submit.preventDefault();
    void order();
  });
  offerNumber();
  if (!(await isKnown())) {
    at("balances").setAttribute("aria-busy", "false");
    await offerCurrencies();
    return;
  }
  if (isByLink()) {
    // An email link is not enough to see the wallet, because other people may read the email.
    at("unlock").addEventListener("click", () => location.reload());
    show(at("locked-part"), true);
    show(at("deeds"), false);
    show(at("order"), false);
    at("balances").setAttribute("aria-busy", "false");
    return;
  }
  onNews(() => void readOffers());
  watchOwn({
    onSnapshot: (data) => {
      const isFirst = mine === null;
      mine = data;
      draw();
      void readOffers();
      if (isFirst) {
        void offerCurrencies();
        void attempt(at("problem"), () => showEarlierMoney(data.user));
      }
    },
    onEvent: (type, data, { timestamp }) => {
      if (type === "wallet_posted") {
        take(/** @type {Posted} */ (data), timestamp ?? Date.now());
      } else if (type === "payment_changed") {
        follow(/** @type {PaymentChanged} */ (data).payment);
      }
    },
    onError: (error) => say(at("problem"), "error", failureText(error)),
  });
}

void start();
