/** The names of a lot's fields, for the import's preview and the log of corrections. */
/** @import { LotField } from "../../../../client/npm/calls.js" */
import { t } from "../../common/language.js";

/** @type {Record<LotField | "label", string>} */
const NAMES = {
  label: t("Lot number"),
  title: t("Title"),
  pictures: t("Pictures"),
  start: t("Starting bid"),
  closing: t("Type of bidding"),
  description: t("Description"),
  condition: t("Condition report"),
  category: t("Category"),
  section: t("Catalogue section"),
  estimate_low: t("Low estimate"),
  estimate_high: t("High estimate"),
  reserve: t("Reserve"),
  seller: t("Seller's user account"),
  consignor: t("Consignor code"),
  shipping: t("Shipping"),
  premium: t("Buyer's premium"),
  fee: t("Buyer's fixed fee per lot"),
  tax: t("General tax rate, %"),
  tax_rule: t("Tax treatment"),
  hammer_tax: t("Tax on the hammer price, %"),
  premium_tax: t("Tax on premium, fee and shipping, %"),
  commission_tax: t("Tax on the commission, %"),
  hammer_owed_by: t("Who remits the tax on the hammer price"),
  margin_goods: t("Goods under the margin scheme"),
  ends_at: t("Closing time"),
  ring: t("Auction ring"),
};

/** With the importer's further fields. @type {Map<string, string>} */
const ALL_NAMES = new Map([
  ...Object.entries(NAMES),
  ["lot", t("Lot number")],
  ["starting_price", t("Starting bid")],
  ["estimate", `${t("Low estimate")} – ${t("High estimate")}`],
  ["currency", t("Currency")],
  ["start_time", t("Bidding opens")],
  ["end_time", t("Closing time")],
  ["image", t("Pictures")],
  ["consignor_name", `${t("Seller")}: ${t("Name")}`],
  ["consignor_address", `${t("Seller")}: ${t("Postal address")}`],
  ["consignor_mail", `${t("Seller")}: ${t("Email address")}`],
  ["consignor_iban", `${t("Seller")}: ${t("IBAN or account number")}`],
  ["commission", t("Seller's commission, %")],
]);

/** A field without a translation keeps its own name. @param {string} field */
export const lotFieldName = (field) => ALL_NAMES.get(field) ?? field;
