/** The log of corrections to a published sale, newest first. */
/**
 * @import { Correction, CorrectionKind } from "./calls.js"
 * @import { Office } from "./office.js"
 */
import { invoiceAddress, lotAddress } from "./addresses.js";
import { t } from "./language.js";
import { aside, Listing } from "./listing.js";
import { lotFieldName } from "./lotfields.js";
import { sellerName } from "./officesellers.js";
import { withRole } from "./ownpage.js";
import { make } from "./page.js";
import { userName } from "./people.js";
import { clockTime, day } from "./times.js";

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
};

/** @param {Office} office @param {Correction} correction @returns {{text: string, href?: string}} */
function subjectOf(office, { kind, number }) {
  if (!number) {
    return { text: "" };
  }
  if (kind === "lot" || kind === "offer") {
    const lot = office.lot(number)?.lot;
    return { text: lot ? `${t("Lot {label}", { label: lot.label })} · ${lot.title}` : t("Lot"), href: lotAddress(office.saleId, number) };
  }
  if (kind === "consignor") {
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
    wordsOf: (entry) => [KINDS[entry.kind], subjectOf(office, entry).text, userName(entry.by)],
    columns: () => [
      { name: t("Correction"), cell: ({ kind, fields = [] }) => [make("b", {}, KINDS[kind]), aside(fields.map(lotFieldName).join(" · "))] },
      { name: t("Applies to"), cell: subjectCell },
      { name: t("Made by"), cell: ({ by }) => [make("bdi", {}, userName(by))] },
      { name: t("Date"), isNumber: true, cell: ({ at }) => [`${day(at)} ${clockTime(at)}`] },
    ],
  });
}
