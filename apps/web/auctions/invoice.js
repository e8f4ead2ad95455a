/** The page of an invoice or a credit note, where its buyer pays it or has it corrected. */
/** @import { Balance, Invoice, InvoicePage, InvoicePayment, OwnSale, Posted } from "../../../client/npm/calls.js" */
import { askAddress } from "../desk/about.js";
import { catalogueAddress, invoiceAddress, sellingAddress } from "./addresses.js";
import { INVOICE_STATES } from "./documents.js";
import { refill } from "../common/elements.js";
import { attempt } from "../accounts/forms.js";
import { askCorrection } from "./invoicecorrection.js";
import { handoverText, sheetParts } from "./invoicedocument.js";
import { t } from "../common/language.js";
import { isBelow, less, show as money, sum } from "../common/money.js";
import { ask, sayProblem, startOwnPage, withRole } from "../common/ownpage.js";
import { at, codeOf, grid, idInAddress, Said, say, setTitle, show, watchOwn } from "../common/page.js";
import { payAt } from "../payments/paying.js";
import { rereading } from "../common/rereading.js";
import { row } from "./standings.js";
import { day, when } from "../common/times.js";

const READ_PAUSE_MS = 200;
/** @type {Record<InvoicePayment, ["info" | "error", string]>} */
const PAYMENTS = {
  under_way: ["info", t("Your payment is in progress. This page updates when it arrives.")],
  promised: ["info", t("Your bank is processing the payment, which may take a few days. No further action is needed.")],
  too_little: ["error", t("Your wallet balance is too low.")],
  declined: ["error", t("The payment was declined or has expired. You have not been charged.")],
};
const NOT_THEIRS = new Said(t("This invoice was not found. Are you logged in as its buyer?"));

const saleId = idInAddress();
/** The invoice number. It is missing from the URL after a return from a payment provider. */
let number = Number(new URLSearchParams(location.search).get("number"));
/** @type {{page: InvoicePage, own: OwnSale, corrected: Invoice | null} | null} */
let known = null;
let sheetShownAs = "";
/** By currency; null until the wallet's snapshot arrives. @type {Map<string, Balance> | null} */
let balances = null;
/** Whether the visitor waits to be taken to the payment page. */
let isLeaving = false;

/** The deposit that a payment from the wallet would use. @param {OwnSale} own */
function usableDeposit({ sale, paddle, invoices }) {
  const isOnly = invoices.filter(({ state }) => state === "open").length === 1 && !invoices.some(({ reason }) => reason === "unpaid");
  return paddle?.deposit === "in_wallet" && isOnly ? sale.terms.deposit : undefined;
}

/** @param {Invoice} invoice @param {OwnSale} own */
function showWallet({ due }, own) {
  const available = balances?.get(due.currency)?.available ?? less(due, due);
  const deposit = usableDeposit(own);
  const usable = sum([available, ...(deposit ? [deposit] : [])]) ?? available;
  const isShort = balances !== null && isBelow(usable, due);
  const words = [
    t("Wallet balance: {money}.", { money: money(available) }),
    deposit ? t("Your deposit of {money} counts towards the payment.", { money: money(deposit) }) : "",
    isShort ? t("You are {money} short.", { money: money(less(due, usable)) }) : "",
  ];
  at("pay-balance-text").textContent = balances === null ? "" : words.filter(Boolean).join(" ");
  at("pay-wallet").textContent = t("Pay {money} now from your wallet", { money: money(due) });
  at("pay-wallet").disabled = isShort;
  show(at("pay-top-up"), isShort);
}

/** Skips an unchanged message, which a screen reader would otherwise read again. @type {typeof say} */
function sayOnce(element, kind, text) {
  element.textContent === text || say(element, kind, text);
}

/** @param {InvoicePage} page @param {OwnSale} own */
function showPaying({ invoice, payment, deposit, bank }, own) {
  const due = { money: money(invoice.due) };
  at("pay-due").textContent = t("To pay: {money}", due);
  const time = { time: when(invoice.due_at ?? invoice.issued_at) };
  const until = isOverdue(invoice) ? t("Payment was due {time}. Please pay now.", time) : t("Please pay by {time}.", time);
  at("pay-until").textContent = `${until} ${t("If you do not pay, you lose the lots and any deposit, and get a negative mark.")}`;
  at("pay-provider").textContent = t("Pay {money} online", due);
  const [kind, text] = isLeaving ? /** @type {const} */ (["info", t("Taking you to the payment page…")]) : payment ? PAYMENTS[payment] : /** @type {const} */ (["info", ""]);
  sayOnce(at("pay-stand"), kind, text);
  show(at("pay-until"), payment !== "promised");
  show(at("pay-ways"), payment !== "promised");
  at("pay-deposit").textContent = deposit ? t("Apply my deposit of {money}", { money: money(deposit) }) : t("Apply the deposit");
  show(at("pay-deposit-part"), Boolean(deposit) && payment !== "promised");
  show(at("pay-transfer"), Boolean(bank) && payment !== "promised");
  showWallet(invoice, own);
}

/** @param {Invoice} invoice */
const isOverdue = ({ due_at: dueAt }) => dueAt !== undefined && Date.parse(dueAt) <= grid.serverNow();

/** The status text of an invoice that is not open. @param {InvoicePage} page */
function standText(page) {
  const { state, handed_over_at: handed, is_disputed: isDisputed } = page.invoice;
  if (state !== "paid") {
    return state === "credited" ? t("This invoice was cancelled by credit note. Nothing is due.") : "";
  }
  const words = [
    handed ? t("The lots were collected or shipped on {day}.", { day: day(handed) }) : `${t("Payment received.")} ${handoverText(page)}`,
    page.tracking ? `${t("Tracking number")}: ${page.tracking}` : "",
  ];
  return [isDisputed ? t("The payment is disputed.") : "", ...words].filter(Boolean).join(" ");
}

function draw() {
  if (known === null) {
    return;
  }
  const { page, own, corrected } = known;
  const { invoice } = page;
  const [isBuyer, isOpen, [kind, state]] = [own.paddle?.user === invoice.buyer, invoice.state === "open", INVOICE_STATES[invoice.state]];
  at("invoice-title").textContent = invoice.state === "credit_note" ? t("Credit note") : t("Invoice");
  setTitle(`${at("invoice-title").textContent} ${invoice.reference}`);
  at("invoice-state").className = `badge ${kind}`;
  at("invoice-state").textContent = state;
  show(at("invoice-state"), invoice.state !== "credit_note");
  show(at("pay-part"), isOpen && isBuyer);
  isOpen && isBuyer && showPaying(page, own);
  const isNameless = isOpen && isBuyer && !page.billing;
  sayOnce(at("invoice-stand"), invoice.state === "paid" && !invoice.is_disputed ? "good" : "info", isNameless ? t("This invoice has no billing address. If you need one, correct the invoice before you pay.") : standText(page));
  if (sheetShownAs !== JSON.stringify(page)) {
    sheetShownAs = JSON.stringify(page);
    at("sheet").replaceChildren(...sheetParts(page, corrected));
  }
  show(at("correct"), isBuyer ? isOpen && !isOverdue(invoice) : isOpen || invoice.state === "paid");
  at("invoice-sale").href = isBuyer ? catalogueAddress(saleId) : withRole(sellingAddress(saleId));
  const others = (isBuyer ? own.invoices : corrected ? [corrected] : []).filter((other) => other.number !== number);
  refill(at("papers"), others.map((other) => row(withRole(invoiceAddress(saleId, other.number)), INVOICE_STATES[other.state], other.reference, `${day(other.issued_at)} · ${money(other.total)}`)));
  const stillOpen = isOpen ? undefined : others.find((other) => isBuyer && other.state === "open");
  at("still-open").href = stillOpen ? invoiceAddress(saleId, stillOpen.number) : "";
  show(at("still-open-part"), stillOpen !== undefined);
  show(at("papers-part"), others.length > 0);
  [at("sheet"), at("invoice-deeds")].forEach((part) => show(part, true));
}

/** @param {number} wanted */
function turnTo(wanted) {
  number = wanted;
  history.replaceState(null, "", withRole(invoiceAddress(saleId, number)));
}

/** @param {number} wanted @returns {Promise<InvoicePage>} */
const askInvoice = (wanted) => ask("/v1/invoice", { sale_id: saleId, number: wanted });

async function read() {
  const own = await grid.call("my_sale", { sale_id: saleId });
  if (!number) {
    const newest = own.invoices.findLast(({ state }) => state !== "credit_note");
    if (!newest) {
      throw NOT_THEIRS;
    }
    turnTo(newest.number);
  }
  const wasLeaving = isLeaving;
  const page = await askInvoice(number);
  const { corrects } = page.invoice;
  known = { page, own, corrected: corrects ? (await askInvoice(corrects)).invoice : null };
  sayProblem();
  if (wasLeaving && (page.url || page.payment !== "under_way")) {
    isLeaving = false;
    if (page.url && page.invoice.state === "open") {
      location.assign(payAt(page.url, invoiceAddress(saleId, number)));
      return;
    }
  }
  draw();
}

/** @param {unknown} error */
const failed = (error) => sayProblem(["not_found", "bad_request"].includes(codeOf(error)) ? NOT_THEIRS : error);
const look = rereading(read, failed, READ_PAUSE_MS);

/** @param {"wallet" | "provider"} way */
function pay(way) {
  void attempt(at("pay-said"), async () => {
    try {
      await grid.call("pay_invoice", { sale_id: saleId, number, pay_with: way });
      isLeaving = way === "provider";
    } finally {
      await look();
    }
  });
}

function useDeposit() {
  const explain = (/** @type {Error} */ error) => {
    throw error.message.includes("the deposit secures") ? new Said(t("The deposit still secures other bids. Please use another way to pay.")) : error;
  };
  // The read is outside the attempt, which would otherwise swallow a click on the new balance's button.
  void attempt(at("pay-said"), () => grid.call("use_deposit", { sale_id: saleId, number }).catch(explain)).then(look);
}

async function correct() {
  const send = async (/** @type {string} */ path, /** @type {object} */ body) => {
    turnTo((await grid.post(path, body)).number);
    await look();
  };
  known && (await askCorrection(known.page, send));
}

startOwnPage(async () => {
  at("pay-wallet").addEventListener("click", () => pay("wallet"));
  at("pay-provider").addEventListener("click", () => pay("provider"));
  at("pay-deposit").addEventListener("click", useDeposit);
  at("print").addEventListener("click", () => print());
  at("correct").addEventListener("click", correct);
  at("invoice-ask").href = askAddress({ kind: "other", id: saleId });
  // The buyer may have paid in their bank's app, and the staff get no change events.
  document.addEventListener("visibilitychange", () => document.hidden || void look());
  watchOwn({
    onSnapshot: ({ wallets }) => {
      balances = new Map(wallets.map(({ balance }) => [balance.available.currency, balance]));
      void look();
    },
    onEvent: (type, data) => {
      if (type === "wallet_posted") {
        const { balance } = /** @type {Posted} */ (data);
        balances?.set(balance.available.currency, balance);
        draw();
      } else if (type === "own_sale_changed") {
        void look();
      }
    },
    onError: sayProblem,
  });
  await look();
});
