/** The texts for the visitor's paddle in a sale. */
/** @import { DepositState, OwnSale } from "../../../client/npm/calls.js" */
import { isNothing } from "./costs.js";
import { t } from "../common/language.js";
import { show as money } from "../common/money.js";

/** @type {Record<DepositState, (money: string) => string>} */
const DEPOSITS = {
  not_needed: () => "",
  asked: (money) => t("Your deposit of {money} has not been received yet.", { money }),
  paying: (money) => t("Your deposit of {money} has not been received yet.", { money }),
  in_wallet: (money) => t("Your deposit of {money} is held in your wallet.", { money }),
  on_card: (money) => t("Your deposit of {money} is held on your card.", { money }),
  charged: (money) => t("You have paid the deposit of {money}. It is applied to your invoice, or refunded.", { money }),
  failed: (money) => t("Your deposit of {money} was not paid, so you cannot bid.", { money }),
  returned: (money) => t("Your deposit of {money} is released, or is being refunded.", { money }),
  applied: () => t("Your deposit was applied to your invoice. Any excess is returned."),
  forfeited: () => t("Your deposit is forfeited, up to the unpaid amount."),
};

/** The status of the deposit and the use of the limit. @param {OwnSale} own */
export function paddleWords({ sale, paddle, used }) {
  const deposit = paddle && sale.terms.deposit ? DEPOSITS[paddle.deposit](money(sale.terms.deposit)) : "";
  const limit = paddle?.limit && used && sale.stage === "open" ? t("You have used {used} of your bidding limit of {limit}.", { used: money(used), limit: money(paddle.limit) }) : "";
  const isUnapproved = limit && paddle?.limit && isNothing(paddle.limit);
  return [deposit, isUnapproved ? t("The auction house must approve you before you can bid.") : limit].filter(Boolean);
}
