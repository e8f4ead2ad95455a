/** The dialog that replaces an invoice, for its buyer and for the staff. */
/** @import { InvoicePage } from "../../../client/npm/calls.js" */
import { BillingFields, HandoverChoice } from "../payments/billing.js";
import { t } from "../common/language.js";
import { askFirst } from "../common/question.js";

/** @param {InvoicePage} page @param {(path: string, body: object) => Promise<unknown>} send */
export function askCorrection({ invoice, billing: party, is_single: isSingle }, send) {
  const [billing, handover, isPaid] = [new BillingFields("correct"), new HandoverChoice("correct"), invoice.state === "paid"];
  billing.fill(party);
  handover.value = invoice.handover;
  const effect = isPaid ? t("Its amounts and payments stay the same.") : t("Its due date stays the same. Shipping may change the total.");
  return askFirst({
    title: t("Correct the invoice"),
    text: `${t("A credit note cancels this invoice, and a new invoice replaces it.")} ${effect}`,
    parts: isSingle || isPaid ? [billing.element] : [billing.element, handover.element],
    yes: t("Issue a corrected invoice"),
    deed: async () => send("/v1/invoices/correct", { sale_id: invoice.sale_id, number: invoice.number, billing: billing.read(), handover: handover.value }),
  });
}
