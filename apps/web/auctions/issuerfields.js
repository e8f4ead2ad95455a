/** The fields for the issuer of invoices and for the payment period. */
/** @import { Party } from "../../../client/npm/calls.js" */
import { BillingFields } from "../payments/billing.js";
import { wholeField } from "../common/fields.js";
import { Mistake } from "../accounts/forms.js";
import { t } from "../common/language.js";
import { make } from "../common/page.js";

export const DAY_S = 86_400;

/** @param {Party | undefined} issuer */
export function issuerFields(issuer) {
  const party = new BillingFields("issuer");
  party.fill(issuer);
  party.element.querySelector("[for=issuer-tax-id]")?.replaceChildren(t("VAT number (required if you charge tax)"));
  const requireTaxId = () => {
    if (party.taxId.value.trim() === "") {
      throw new Mistake(party.taxId, t("Invoices with tax must show your VAT number. Please enter it."));
    }
  };
  return { party, requireTaxId, element: make("fieldset", { class: "stack" }, make("legend", {}, t("Issuer of the invoices")), party.element) };
}

/** `read` returns seconds, and keeps a period that is no whole number of days unless it is edited. */
export function paymentPeriodField(payS = 7 * DAY_S) {
  const shown = Math.ceil(payS / DAY_S);
  const days = wholeField("days", t("Days to pay"), shown, [1, 90]);
  return { element: days.element, read: () => (days.needed() === shown ? payS : days.needed() * DAY_S) };
}
