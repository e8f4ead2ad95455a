/** The terms of a sale in plain words. */
/** @import { DrawWeight, NewLot, SaleHead, SaleTerms, TaxRate } from "../../../client/npm/calls.js" */
import { isNothing, percentText } from "./costs.js";
import { t } from "../common/language.js";
import { show as money } from "../common/money.js";
import { at, failureText, grid, make } from "../common/page.js";
import { exactly, when } from "../common/times.js";

/** The taxes of a lot that has none of its own. @param {SaleTerms} terms */
function taxLines({ tax = "0", tax_rule: rule = "premium_only", taxes = {} }) {
  const general = { percent: tax, is_included: rule === "included" };
  const hammer = taxes.hammer ?? (rule === "standard" || rule === "included" ? general : undefined);
  const charges = taxes.premium ?? general;
  /** @param {TaxRate | undefined} rate */
  const rateText = (rate) => {
    const percent = percentText(rate?.percent ?? "0");
    return !rate || Number(rate.percent) === 0 ? t("no tax") : rate.is_included ? t("includes tax at {percent}", { percent }) : t("plus tax at {percent}", { percent });
  };
  return [
    t("Hammer price: {tax}.", { tax: rateText(hammer) }),
    t("Premium, fees and shipping: {tax}.", { tax: rateText(charges) }),
    rule === "margin" && !hammer ? t("Under the margin scheme, tax is not shown and cannot be reclaimed.") : "",
  ];
}

/** @param {Pick<SaleTerms, "premium">} terms */
function premiumLines({ premium = [] }) {
  if (premium.length < 2) {
    return [premium.length === 0 ? t("No buyer's premium.") : t("{percent} of the hammer price.", { percent: percentText(premium[0].percent) })];
  }
  return premium.map(({ from, percent: share }, place) => {
    const percent = percentText(share);
    return isNothing(from) ? t("{percent} of the first {money}.", { percent, money: money(premium[place + 1].from) }) : t("{percent} of the part above {money}.", { percent, money: money(from) });
  });
}

/** How a lot's charges differ from the sale's; empty if they do not. @param {NewLot} lot */
export function ownTermsText({ premium, fee, tax, tax_rule: rule, taxes }) {
  const lines = [
    premium ? `${t("Buyer's premium")}: ${premiumLines({ premium }).join(" ")}` : "",
    fee ? `${t("Buyer's fixed fee per lot")}: ${money(fee)}` : "",
    (tax ?? rule ?? taxes?.hammer ?? taxes?.premium) ? t("This lot has its own tax treatment. The total next to your bid includes it.") : "",
  ];
  return lines.filter(Boolean).join("\n");
}

/** @param {SaleTerms} terms */
function endLines({ first_end: first, pace_s: paceS = 0, extension_s: extensionS }) {
  return [
    t("The first lot closes {time}, and the others follow {pace} apart.", { time: when(first), pace: exactly(paceS) }),
    extensionS ? t("A bid in the last {window} extends bidding to {time} after that bid.", { window: exactly(extensionS), time: exactly(extensionS) }) : "",
  ];
}

/** @param {SaleTerms} terms */
function biddingLines({ steps = [], limit }) {
  const table = steps.map(({ from, step }) => t("From {money}, the increment is {step}.", { money: money(from), step: money(step) }));
  return [
    t("Bids are binding: if you win, you must pay."),
    t("You can withdraw a bid until one hour before the lot closes, but you then get a negative mark. On a silent lot you can withdraw at any time, with a mark only in the last hour."),
    ...(table.length > 0 ? table : [t("Increments are round amounts of up to about a tenth of the price.")]),
    limit && isNothing(limit) ? t("The auction house must approve you before you can bid.") : "",
    limit && !isNothing(limit) ? t("A new bidder's limit is {money} in total hammer prices. The auction house can raise it.", { money: money(limit) }) : "",
  ];
}

/** The conditions of the deposit. @param {SaleTerms} terms */
export function depositText({ deposit, least_reputation: least }) {
  const values = { paid: least?.paid ?? 0, faults: least?.faults ?? 0 };
  const needed = t("Paid invoices: at least {paid}. Unpaid invoices, disputed payments and withdrawn bids: at most {faults}.", values);
  if (!deposit) {
    return least ? `${t("Only bidders with this reputation can register.")} ${needed}` : "";
  }
  const fate = t("The deposit can be applied to your invoice, and is otherwise returned after the sale. A card is charged if the hold would last more than four days. If you do not pay, the deposit is forfeited.");
  return least ? `${fate} ${t("Bidders with this reputation need no deposit.")} ${needed}` : fate;
}

/** @param {DrawWeight} rule */
function weightLine({ reputation_from: index, bid_from: from, bid_to: to, weight }) {
  const conditions = [index && `${t("Reputation index from")} ${index}`, from && `${t("Bids from")} ${money(from)}`, to && `${t("Bids up to")} ${money(to)}`];
  return [`${t("Weight in the draw")}: ${weight}`, ...conditions].filter(Boolean).join(" · ");
}

/** @param {SaleHead} sale */
function promoterLines({ terms: { promoter, promoter_weights: weights = [] }, promotion, sale_id: id }) {
  if (!promoter || !promotion) {
    return [];
  }
  const values = { time: exactly(promoter.every_s), odds: promoter.one_in, money: money(promoter.most), budget: money(promoter.budget) };
  return [
    t("Every {time} there is a draw among the bids of up to {money} on silent lots whose bidders agreed. One draw in {odds} doubles one of them, at the promoter's cost and for {budget} in all.", values),
    weights.length > 0 ? t("The first matching rule gives a bid its weight. Other bids have the weight 1.") : "",
    ...weights.map(weightLine),
    promotion.is_funded ? "" : t("The promoter's budget is not funded, so no bid is doubled."),
    t("The draws follow from a seed that is published when the sale ends. Its SHA-256:"),
    make("code", {}, promotion.seed_hash),
    promotion.seed ? make("span", {}, t("The seed:"), " ", make("code", {}, promotion.seed)) : "",
    make("a", { href: "/web/verify_draws.py", download: true }, t("Check the draws with this script")),
    make("code", {}, `python3 verify_draws.py ${location.origin} ${id}`),
  ];
}

/** The key is read when a visitor opens the conditions, which most watchers never do. @param {SaleHead} sale */
function receiptLines({ has_receipts: hasReceipts }) {
  if (!hasReceipts) {
    return [];
  }
  const [key, part] = [make("code", { id: "receipt-key" }), at("terms-part")];
  // Receipts from before a rotation need the earlier keys.
  const read = () => part.open && grid.call("receipt_keys", undefined).then(({ keys }) => keys.map((one) => one.key).join(" "), failureText).then((text) => (key.textContent = text));
  part.ontoggle = read;
  void read();
  return [t("Each accepted bid gets a signed receipt, and each result is sealed over all bids. Keys to verify both, the current one first:"), key];
}

let shownAs = "";

/** @param {SaleHead} sale @param {boolean} hasLiveLots */
export function showTerms(sale, hasLiveLots) {
  const { terms } = sale;
  const wanted = JSON.stringify([terms, sale.promotion, hasLiveLots]);
  if (wanted === shownAs) {
    return;
  }
  shownAs = wanted;
  const fee = terms.fee && !isNothing(terms.fee) ? t("Plus a fixed fee of {money} per lot.", { money: money(terms.fee) }) : "";
  /** @type {[string, (Node | string)[]][]} */
  const parts = [
    [t("Buyer's premium"), [...premiumLines(terms), fee]],
    [t("Tax"), [...taxLines(terms), terms.tax_note ?? "", t("Some lots have their own terms. Each lot shows its total cost before you bid.")]],
    [t("Closing time"), [hasLiveLots ? t("The auctioneer opens and closes live lots. The following times apply only to the other lots.") : "", ...endLines(terms)]],
    [t("Bids"), biddingLines(terms)],
    [terms.deposit ? t("Deposit") : t("Registration"), [terms.deposit ? money(terms.deposit) : "", depositText(terms)]],
    [t("Payment"), [t("After the sale you are invoiced for your lots. Payment period: {time}.", { time: exactly(terms.pay_s ?? 0) }), terms.bank ? t("You can pay online or by bank transfer.") : ""]],
    [t("Promoter"), promoterLines(sale)],
    [t("Receipts"), receiptLines(sale)],
    [t("Auction house"), [terms.issuer.name, terms.issuer.address, terms.issuer.tax_id ? t("VAT number: {number}", { number: terms.issuer.tax_id }) : ""]],
  ];
  const said = parts.filter(([, lines]) => lines.some(Boolean));
  const line = (/** @type {Node | string} */ words) => make("dd", { class: "written" }, words);
  at("terms").replaceChildren(...said.map(([name, lines]) => make("div", {}, make("dt", {}, name), ...lines.filter(Boolean).map(line))));
}
