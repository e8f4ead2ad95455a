/** Offers of unpaid and of passed lots, which the visitor accepts or declines. */
/** @import { OwnLot, OwnSale } from "../../../client/npm/calls.js" */
import { lotAddress } from "./addresses.js";
import { BillingFields } from "../payments/billing.js";
import { costTable } from "./costtable.js";
import { refill } from "../common/elements.js";
import { attempt } from "../accounts/forms.js";
import { t } from "../common/language.js";
import { show as money } from "../common/money.js";
import { answerOf, at, grid, make, say } from "../common/page.js";
import { moment } from "../common/times.js";

const billing = new BillingFields("second");
at("second-fields").append(billing.element);
at("second-later").addEventListener("click", () => at("second-dialog").close());

/** @param {OwnSale} own @param {OwnLot} offer */
async function consider(own, { lot: { now, label, title }, maximum, offered_price: price }) {
  const which = { sale_id: own.sale.sale_id, lot: now.lot };
  const cost = await grid.call("lot_cost", { ...which, amount: (price ?? maximum)?.amount ?? "" });
  // After the sale, only its invoices keep the bidder's address.
  const number = own.invoices.findLast(({ state }) => state !== "credit_note")?.number;
  const address = own.billing ?? (number ? (await grid.call("invoice", { sale_id: own.sale.sale_id, number })).billing : undefined);
  const answer = (/** @type {boolean} */ isAccepted) =>
    void attempt(at("second-said"), async () => {
      await grid.call("answer_second_offer", isAccepted ? { ...which, billing: billing.read() } : which);
      at("second-dialog").close();
    });
  at("second-title").textContent = `${t("Lot {label}", { label })}: ${title}`;
  at("second-why").textContent = now.state === "passed" ? t("This lot did not reach its reserve. The auction house offers it to you, without obligation.") : t("The buyer did not pay. You can buy the lot at your own bid, without obligation.");
  at("second-cost").replaceChildren(costTable(cost));
  at("second-accept").textContent = t("Buy for {money}, with obligation to pay", { money: money(cost.total) });
  address && billing.fill(address);
  say(at("second-said"), "info", "");
  at("second-decline").onclick = () => answer(false);
  at("second-form").onsubmit = (submit) => {
    submit.preventDefault();
    answer(true);
  };
  await answerOf(at("second-dialog"));
}

/** @param {OwnSale[]} all @param {() => Promise<void>} readAgain */
export function showSecondOffers(all, readAgain) {
  const rowOf = (/** @type {OwnSale} */ own, /** @type {OwnLot} */ offer) => {
    const click = () => void attempt(at("problem"), () => consider(own, offer).then(readAgain));
    const price = offer.offered_price ?? offer.maximum;
    const values = { money: price ? money(price) : "", time: moment(offer.offered_until ?? "", grid.serverNow()) };
    const parts = [
      make("span", { class: "badge good" }, offer.lot.now.state === "passed" ? t("After-sale offer") : t("Second-chance offer")),
      make("a", { href: lotAddress(own.sale.sale_id, offer.lot.now.lot), dir: "auto" }, make("strong", {}, offer.lot.title)),
      make("span", { class: "hint note" }, t("Hammer price {money}, valid until {time}", values)),
      make("button", { type: "button", class: "primary", "aria-haspopup": "dialog", "data-person": "click", click }, t("View the offer")),
    ];
    return make("li", {}, make("div", { class: "card" }, ...parts));
  };
  refill(at("second-offers"), all.flatMap((own) => own.lots.filter((one) => one.offered_until).map((offer) => rowOf(own, offer))));
}
