/** Form fields for an invoice's billing details, and for the choice between collection and shipping. */
/** @import { Handover, Party } from "../../../client/npm/calls.js" */
import { make } from "../common/elements.js";
import { filled } from "../accounts/forms.js";
import { t } from "../common/language.js";

/** In characters. The server's limits are in bytes, and it rejects values that exceed them. */
const LENGTHS_MAX = { name: 300, address: 500, taxId: 40 };

/** @param {string} text @param {HTMLElement} field */
const labelled = (text, field) => make("div", {}, make("label", { for: field.id }, text), field);

export class BillingFields {
  /** @param {string} prefix of the fields' ids */
  constructor(prefix) {
    this.name = make("input", { id: `${prefix}-name`, dir: "auto", autocomplete: "name", maxlength: LENGTHS_MAX.name, required: true });
    this.address = make("textarea", { id: `${prefix}-address`, dir: "auto", autocomplete: "street-address", rows: 3, maxlength: LENGTHS_MAX.address, required: true });
    this.taxId = make("input", { id: `${prefix}-tax-id`, autocomplete: "off", maxlength: LENGTHS_MAX.taxId });
    this.element = make(
      "div",
      { class: "stack billing" },
      labelled(t("Name on the invoice"), this.name),
      labelled(t("Billing address, with town and country"), this.address),
      labelled(t("VAT number (optional)"), this.taxId),
    );
  }

  /** @param {Partial<Party> | null | undefined} party */
  fill(party) {
    this.name.value = party?.name ?? "";
    this.address.value = party?.address ?? "";
    this.taxId.value = party?.tax_id ?? "";
  }

  /** Throws a `Mistake` if the name or address is empty. @returns {Party} */
  read() {
    const name = filled(this.name, t("Please enter the name for the invoice."));
    const address = filled(this.address, t("Please enter the billing address."));
    const taxId = this.taxId.value.trim();
    return { name, address, ...(taxId ? { tax_id: taxId } : {}) };
  }
}

export class HandoverChoice {
  /** @param {string} prefix of the fields' ids */
  constructor(prefix) {
    const radio = (/** @type {Handover} */ value) => make("input", { id: `${prefix}-${value}`, type: "radio", name: `${prefix}-handover`, value, checked: value === "pickup" });
    this.radios = { pickup: radio("pickup"), shipping: radio("shipping") };
    this.element = make(
      "fieldset",
      {},
      make("legend", {}, t("Collection or shipping")),
      make("label", { class: "choice" }, this.radios.pickup, t("Collection")),
      make("label", { class: "choice" }, this.radios.shipping, t("Shipping, where available")),
    );
  }

  /** @returns {Handover} */
  get value() {
    return this.radios.shipping.checked ? "shipping" : "pickup";
  }

  set value(handover) {
    this.radios[handover].checked = true;
  }
}
