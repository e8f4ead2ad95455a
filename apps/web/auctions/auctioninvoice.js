/** The invoice of a sold single auction: the host can issue it, and the winner gets a link to it. */
/** @import { OwnSale } from "../../../client/npm/calls.js" */
import { invoiceAddress, sellingAddress } from "./addresses.js";
import { percentField } from "../common/fields.js";
import { issuerFields, paymentPeriodField } from "./issuerfields.js";
import { t } from "../common/language.js";
import { at, codeOf, failureText, grid, say, show, watchOwn } from "../common/page.js";
import { askFirst } from "../common/question.js";
import { rereading } from "../common/rereading.js";

/** @param {string} auctionId */
function askInvoice(auctionId) {
  const [issuer, period, tax] = [issuerFields(undefined), paymentPeriodField(), percentField("tax", t("Tax included in the price, %"), undefined, { digits: 3 })];
  const deed = async () => {
    const request = { auction_id: auctionId, issuer: issuer.party.read(), pay_s: period.read(), tax: tax.read() };
    Number(request.tax) > 0 && issuer.requireTaxId();
    await grid.call("invoice_auction", request);
  };
  return askFirst({
    title: t("Send an invoice"),
    text: t("The winner gets an invoice for the hammer price, and payment reminders. The payment goes into your wallet. You can only send one invoice."),
    parts: [issuer.element, period.element, tax.element],
    yes: t("Send an invoice"),
    deed,
  });
}

/** @param {string} auctionId @param {boolean} isHost false for the winner @param {OwnSale | null} own the sale that is created when the auction is invoiced */
function draw(auctionId, isHost, own) {
  const invoice = own?.invoices.findLast(({ state }) => state !== "credit_note");
  at("to-invoice").href = invoice ? invoiceAddress(auctionId, invoice.number) : sellingAddress(auctionId);
  at("to-invoice").textContent = !invoice ? t("Invoice sent: view its status") : invoice.state === "open" ? t("See and pay the invoice") : t("To the invoice");
  show(at("to-invoice"), isHost ? own !== null : invoice !== undefined);
  show(at("send-invoice"), isHost && own === null);
  show(at("invoice-part"), isHost || invoice !== undefined);
  say(at("invoice-message"), "info", "");
}

let isOffered = false;

/** @param {string} auctionId @param {boolean} isHost false for the winner */
export function offerInvoice(auctionId, isHost) {
  if (isOffered) {
    return;
  }
  isOffered = true;
  const look = rereading(
    async () => draw(auctionId, isHost, await grid.call("my_sale", { sale_id: auctionId })),
    (error) => (codeOf(error) === "not_found" ? draw(auctionId, isHost, null) : say(at("invoice-message"), "error", failureText(error))),
  );
  at("send-invoice").addEventListener("click", async () => {
    if (await askInvoice(auctionId)) {
      await look();
      at("to-invoice").focus();
    }
  });
  watchOwn({ onSnapshot: () => void look(), onEvent: (type) => type === "own_sale_changed" && void look(), onError: () => void look() });
}
