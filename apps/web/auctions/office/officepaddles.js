/** A sale's bidders, for its staff: contacts, reputation, approval, limits and tax exemptions. */
/**
 * @import { DepositState, Exemption, PaddleLine, SimilarAccount } from "../../../../client/npm/calls.js"
 * @import { Office } from "./office.js"
 */
import { isNothing } from "../costs.js";
import { choiceField, moneyField } from "../../common/fields.js";
import { t } from "../../common/language.js";
import { aside, Listing } from "./listing.js";
import { badgeOf } from "../lots.js";
import { show as money } from "../../common/money.js";
import { send } from "./officecalls.js";
import { askPayment } from "./officeinvoices.js";
import { ask } from "../../common/ownpage.js";
import { make } from "../../common/page.js";
import { askFirst } from "../../common/question.js";

/** @type {Record<DepositState, string>} */
const DEPOSITS = {
  not_needed: "",
  asked: t("Not received"),
  paying: t("Not received"),
  failed: t("Not received"),
  in_wallet: t("Held in the wallet"),
  on_card: t("Held on a card"),
  charged: t("Paid"),
  returned: t("Refunded"),
  forfeited: t("Forfeited"),
  applied: t("Applied to the invoice"),
};
/** @type {Record<Exemption, string>} */
const EXEMPTIONS = { export: t("Export"), intra_community: t("Intra-Community supply"), exempt: t("Tax-exempt buyer") };

/** @param {PaddleLine} line */
const nameOf = ({ paddle, billing }) => [t("Paddle {number}", { number: paddle.paddle }), billing?.name].filter(Boolean).join(" · ");
/** @param {PaddleLine} line */
const needsApproval = ({ paddle: { limit } }) => Boolean(limit && isNothing(limit));

/** @param {Office} office @param {PaddleLine} line */
function askLimit(office, line) {
  const [{ currency }, isApproval] = [office.unit(), needsApproval(line)];
  const limit = moneyField("limit", t("Bidding limit in {currency}", { currency }), isApproval ? undefined : line.paddle.limit, office.unit, { hint: t("Leave empty for no limit. 0 blocks further bids.") });
  const index = typeof line.reputation === "number" ? t("Reputation index: {index} of 100. A new bidder has 50.", { index: line.reputation }) : "";
  return askFirst({
    title: nameOf(line),
    text: `${index} ${t("The limit covers the hammer prices of all lots that the bidder leads or has won. Existing bids stay valid.")}`,
    parts: [limit.element],
    yes: isApproval ? t("Approve") : t("Save"),
    deed: async () => send("/v1/saleroom/set-limit", { sale_id: office.saleId, paddle: line.paddle.paddle, limit: limit.read() }),
  });
}

/** @param {Office} office @param {PaddleLine} line */
function askExemption({ saleId }, line) {
  const reason = choiceField("exemption", t("Tax exemption"), line.paddle.exemption, EXEMPTIONS, { none: t("No exemption") });
  return askFirst({
    title: nameOf(line),
    text: t("The buyer's invoices state the reason instead of charging tax. Unpaid invoices are replaced. If all are paid, they are replaced and the tax is refunded. Keep the proof of the exemption on file."),
    parts: [reason.element],
    yes: t("Save"),
    deed: () => send("/v1/saleroom/set-exemption", { sale_id: saleId, paddle: line.paddle.paddle, exemption: reason.read() }),
  });
}

/** Invoices a bidder who is leaving, then offers to record their payment. @param {Office} office @param {PaddleLine} line */
async function askInvoice(office, line) {
  const { saleId: sale_id } = office;
  let number = 0;
  const deed = async () => ({ number } = await send("/v1/invoices/invoice-paddle", { sale_id, paddle: line.paddle.paddle }));
  const text = t("The lots won so far are invoiced, and can no longer be reopened. Later lots get another invoice.");
  const isIssued = await askFirst({ title: nameOf(line), text, yes: t("Invoice now"), deed });
  isIssued && (await askPayment(office, await ask("/v1/invoice", { sale_id, number }), "cash"));
  return isIssued;
}

/** @param {PaddleLine} line */
function limitOf(line) {
  return needsApproval(line) ? badgeOf(["bad", t("Not approved")]) : line.paddle.limit ? money(line.paddle.limit) : t("No limit");
}

/** @param {PaddleLine} line */
function contactOf({ contact: { mail, phone } = {} }) {
  return [mail && make("a", { href: `mailto:${encodeURIComponent(mail).replace("%40", "@")}` }, mail), aside(phone)];
}

/** @param {SimilarAccount} similar */
function flagOf({ shares, part, number, faults }) {
  const others = { staff: t("this sale's staff"), seller: t("a seller in this sale"), bidder: t("Paddle {number}", { number: number ?? "" }) };
  const who = part ? others[part] : t("another account");
  const text = shares === "mailbox" ? t("Same mailbox: {who}", { who }) : t("Same billing details: {who}", { who });
  return make("small", { class: "similar" }, badgeOf(["bad", t("Please check")]), " ", text, faults ? ` · ${t("Negative marks there: {number}", { number: faults })}` : "");
}

/** @param {Office} office */
export function paddleListing(office) {
  return new Listing({
    id: "office-paddles",
    none: t("No bidder has registered yet."),
    keyOf: (/** @type {PaddleLine} */ line) => line.paddle.paddle,
    nameOf,
    wordsOf: ({ paddle, billing, contact }) => [paddle.paddle, billing?.name, billing?.address, contact?.mail, contact?.phone],
    columns: () => [
      {
        name: t("Bidder"),
        cell: ({ paddle, billing, is_manager: isManager, similar = [] }) => [
          ...[make("b", {}, String(paddle.paddle)), " ", make("bdi", {}, billing?.name ?? ""), " "],
          paddle.kind === "desk" && badgeOf(["", t("Floor bidder")]),
          paddle.kind === "room" && aside(t("Floor bids without a paddle")),
          isManager && badgeOf(["", t("Manager")]),
          paddle.exemption && badgeOf(["", EXEMPTIONS[paddle.exemption]]),
          aside([billing?.address.replace(/\s*\n\s*/g, ", "), billing?.tax_id].filter(Boolean).join(" · ")),
          ...similar.map(flagOf),
        ],
      },
      { name: t("Contact"), cell: contactOf },
      { name: t("Reputation index"), isNumber: true, cell: ({ reputation }) => [reputation?.toString()] },
      ...(office.sale().terms.deposit ? [{ name: t("Deposit"), cell: (/** @type {PaddleLine} */ { paddle }) => [DEPOSITS[paddle.deposit]] }] : []),
      { name: t("Leading or won"), isNumber: true, cell: ({ used }) => [money(used)] },
      { name: t("Bidding limit"), isNumber: true, cell: (line) => [limitOf(line)] },
    ],
    actionsOf: (line) => [
      Boolean(line.uninvoiced) && [t("Invoice now"), () => office.run(() => askInvoice(office, line))],
      office.sale().stage === "open" && [needsApproval(line) ? t("Approve") : t("Change the limit"), () => office.run(() => askLimit(office, line))],
      [t("Tax exemption"), () => office.run(() => askExemption(office, line))],
    ],
    filters: [
      [t("Not approved"), needsApproval],
      [t("Leading or won"), ({ used }) => !isNothing(used)],
      [t("Please check"), ({ similar }) => Boolean(similar)],
      [t("Tax exemption"), ({ paddle }) => Boolean(paddle.exemption)],
    ],
  });
}
