/** The log of corrections to a published sale, newest first. */
/**
 * @import { Correction, CorrectionKind } from "../../../../client/npm/calls.js"
 * @import { Office } from "./office.js"
 */
import { invoiceAddress, lotAddress } from "../addresses.js";
import { t } from "../../common/language.js";
import { aside, Listing } from "./listing.js";
import { lotFieldName } from "./lotfields.js";
import { show as money } from "../../common/money.js";
import { sellerName } from "./officesellers.js";
import { withRole } from "../../common/ownpage.js";
import { make } from "../../common/page.js";
import { userName } from "./people.js";
import { clockTime, day } from "../../common/times.js";

/** @type {Record<CorrectionKind, string>} */
const KINDS = {
  lot: t("Lot edited"),
  offer: t("Unsold lot offered"),
  postponement: t("Sale postponed"),
  issuer: t("Issuer or tax note changed"),
  bank: t("Bank account changed"),
  consignor: t("Seller's commission or bank account changed"),
  exemption: t("Tax exemption changed"),
  invoice: t("Invoice replaced"),
  due_date: t("Due date extended"),
  payment: t("Payment or refund recorded"),
  buyer: t("Buyer changed"),
  after_sale: t("Sold after the bidding"),
  below_reserve: t("Sold below the reserve"),
  written_bid: t("Written bid entered"),
  bid_withdrawal: t("Bid removed"),
  similar_account: t("Please check"),
  paddle_number: t("Paddle number chosen"),
  early_invoice: t("Invoiced during the sale"),
  credit: t("Credit note"),
  payment_reversal: t("Counter-entry"),
  deposit_reversal: t("Deposit returned"),
  note_reversal: t("Handover or dispute removed"),
  repayment: t("Repayment recorded"),
  payout_reversal: t("Counter-entry"),
  cancellation: t("Cancelled"),
};

/** @param {Correction} correction */
function detailsOf({ fields = [], paddle, previous_paddle: previous, amount, reason }) {
  const paddles = [previous, paddle].flatMap((number) => (number ? [t("Paddle {number}", { number })] : []));
  return [...fields.map(lotFieldName), paddles.join(" → "), amount && money(amount), reason].filter(Boolean).join(" · ");
}

/** @param {Office} office @param {Correction} correction @returns {{text: string, href?: string}} */
function subjectOf(office, { kind, number }) {
  if (!number || kind === "paddle_number") {
    return { text: "" };
  }
  if (["lot", "offer", "buyer", "after_sale", "below_reserve", "written_bid", "bid_withdrawal"].includes(kind)) {
    const lot = office.lot(number)?.lot;
    return { text: lot ? `${t("Lot {label}", { label: lot.label })} · ${lot.title}` : t("Lot"), href: lotAddress(office.saleId, number) };
  }
  if (["consignor", "repayment", "payout_reversal"].includes(kind)) {
    const seller = office.consignors()[number - 1];
    return { text: seller ? sellerName(seller) : "" };
  }
  return kind === "exemption" ? { text: t("Paddle {number}", { number }) } : { text: t("Invoice no. {number}", { number }), href: withRole(invoiceAddress(office.saleId, number)) };
}

/** @param {Office} office */
export function correctionListing(office) {
  /** @param {Correction} correction */
  const subjectCell = (correction) => {
    const { text, href } = subjectOf(office, correction);
    return [href ? make("a", { href, dir: "auto" }, text) : text];
  };
  return new Listing({
    id: "office-corrections",
    none: t("No corrections yet. Changes after publication are logged here."),
    tools: [make("p", { class: "hint" }, t("The latest 200 entries are shown."))],
    keyOf: (/** @type {Correction & {position: number}} */ entry) => entry.position,
    nameOf: ({ kind }) => KINDS[kind],
    wordsOf: (entry) => [KINDS[entry.kind], detailsOf(entry), subjectOf(office, entry).text, userName(entry.by)],
    columns: () => [
      { name: t("Correction"), cell: (entry) => [make("b", {}, KINDS[entry.kind]), aside(detailsOf(entry))] },
      { name: t("Applies to"), cell: subjectCell },
      { name: t("Made by"), cell: ({ by }) => [make("bdi", {}, userName(by))] },
      { name: t("Date"), isNumber: true, cell: ({ at }) => [`${day(at)} ${clockTime(at)}`] },
    ],
  });
}
