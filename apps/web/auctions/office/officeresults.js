/** The desk's dialogs that name a paddle for a lot: a written bid, a change of buyer, and a sale after the bidding. */
/**
 * @import { LotBidTaken, SalePaddles, SoldLot } from "../../../../client/npm/calls.js"
 * @import { Office } from "./office.js"
 */
import { bidFields } from "../bidding.js";
import { BillingFields } from "../../payments/billing.js";
import { moneyField, textField, wholeField } from "../../common/fields.js";
import { PADDLE_NUMBER_MAX } from "./floorbidder.js";
import { t } from "../../common/language.js";
import { isBelow, show as money } from "../../common/money.js";
import { send } from "./officecalls.js";
import { ask } from "../../common/ownpage.js";
import { at, codeOf, make, Said, say, show } from "../../common/page.js";
import { askFirst } from "../../common/question.js";
import { saveNotes } from "../receipts.js";

/** @param {SoldLot} row */
export const lotName = ({ lot }) => `${t("Lot {label}", { label: lot.label })} · ${lot.title}`;

/**
 * A paddle field that shows its holder's name, and asks for an address that the sale has erased.
 * @param {Office} office @param {SoldLot} row
 */
function paddleForm({ saleId: sale_id }, row) {
  const paddle = wholeField("paddle", t("Paddle"), undefined, [1, PADDLE_NUMBER_MAX]);
  const [holder, billing] = [make("strong", { id: "paddle-holder", role: "status", dir: "auto" }), new BillingFields("buyer")];
  const unknown = t("No bidder has this paddle.");
  billing.name.autocomplete = billing.address.autocomplete = "off";
  show(billing.element, false);
  paddle.input.addEventListener("input", async () => {
    const number = Number(paddle.input.value);
    holder.textContent = "";
    if (!Number.isInteger(number) || number < 1 || number > PADDLE_NUMBER_MAX) {
      return;
    }
    /** The command checks the paddle too, so a failed lookup only leaves the name out. @type {SalePaddles | null} */
    const page = await ask("/v1/saleroom/paddles", { sale_id, after: number - 1 }).catch(() => null);
    if (page && Number(paddle.input.value) === number) {
      const line = page.paddles.find((one) => one.paddle.paddle === number && one.paddle.kind !== "room");
      holder.textContent = line ? (line.billing?.name ?? "") : unknown;
    }
  });

  /** @param {string} path @param {object} fields */
  const submit = (path, fields) =>
    send(path, { sale_id, lot: row.lot.now.lot, paddle: paddle.needed(), billing: billing.element.hidden ? undefined : billing.read(), ...fields }).catch((error) => {
      codeOf(error) === "not_found" && paddle.refuse(unknown);
      codeOf(error) === "over_limit" && paddle.refuse(t("This exceeds the bidder's limit. Raise the limit first."));
      if (error.message.startsWith("billing: required")) {
        show(billing.element, true);
        throw new Said(t("Please enter the billing address."));
      }
      throw error;
    });
  return { parts: [paddle.element, holder, billing.element], submit };
}

const reasonField = () => textField("reason", t("Reason"), "", { hint: t("It stays in the log, so do not name any person.") });

/** @param {Office} office @param {SoldLot} row */
export function askWrittenBid(office, row) {
  const form = paddleForm(office, row);
  const maximum = moneyField("maximum", t("Amount in {currency}", { currency: office.unit().currency }), undefined, office.unit);
  const deed = async () => {
    /** @type {LotBidTaken} */
    const taken = await form.submit("/v1/saleroom/enter-written-bid", { maximum: maximum.needed(), ...bidFields(office.sale()) }).catch((error) => {
      throw codeOf(error) === "below_ask" ? maximum.refuse(t("The bid must be at least {money}.", { money: money(error.data.ask) })) : error;
    });
    const values = { money: money(maximum.needed()) };
    const outcome = taken.is_leading ? t("The written bid of {money} leads.", values) : t("The written bid of {money} is already outbid.", values);
    const parts = [`${lotName(row)}:`, outcome, taken.is_limited && t("The bidder's limit covers only part of it.")];
    say(at("office-registered"), taken.is_leading && !taken.is_limited ? "good" : "info", parts.filter(Boolean).join(" "));
    const { receipt } = taken;
    receipt && at("office-registered").append(" ", make("button", { type: "button", class: "quiet", click: () => saveNotes([receipt], row.lot.label) }, t("Download the receipt for the bidder")));
  };
  const text = row.lot.closing === "silent" ? "" : t("The amount is a secret maximum. The staff cannot read it later, so keep the bidder's form.");
  return askFirst({ title: lotName(row), text, parts: [...form.parts, maximum.element], yes: t("Enter a written bid"), deed });
}

/** @param {Office} office @param {SoldLot} row */
export function askBuyer(office, row) {
  const [form, reason] = [paddleForm(office, row), reasonField()];
  const deed = async () => {
    await form.submit("/v1/saleroom/change-buyer", { reason: reason.read() }).catch((error) => {
      throw codeOf(error) === "forbidden" ? new Said(t("Only a manager can change the buyer of a paid lot.")) : error;
    });
  };
  const text = t("The hammer price stays. An invoiced lot is credited, and invoiced to the new buyer. Bidders with an account are notified; tell floor bidders yourself.");
  return askFirst({ title: lotName(row), text, parts: [...form.parts, reason.element], yes: t("Change the buyer"), deed });
}

/** @param {Office} office @param {SoldLot} row */
export function askSale(office, row) {
  const [form, reason, price] = [paddleForm(office, row), reasonField(), moneyField("price", t("Hammer price"), undefined, office.unit)];
  const deed = async () => {
    if (row.reserve && isBelow(price.needed(), row.reserve) && !reason.read()) {
      reason.refuse(t("Please give a reason for selling below the reserve of {money}.", { money: money(row.reserve) }));
    }
    await form.submit("/v1/saleroom/sell-lot", { price: price.needed(), reason: reason.read() });
  };
  const text = t("Agree the price with the buyer and the seller first. The sale's premium, commission and tax apply.");
  return askFirst({ title: lotName(row), text, parts: [...form.parts, price.element, reason.element], yes: t("Sell to a bidder"), deed });
}
