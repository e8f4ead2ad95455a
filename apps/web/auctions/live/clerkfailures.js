/** The texts for rejected actions of a clerk. Each says what to do next. */
/** @import { Money } from "../../../../client/npm/calls.js" */
import { t } from "../../common/language.js";
import { show as money } from "../../common/money.js";
import { failureText } from "../../common/page.js";
import { SpacegridError } from "../../../../client/npm/spacegrid.js";

const UNKNOWN_PADDLE = t("No bidder has this paddle number.");

/** By the beginning of a `bad_request`'s message. @type {[RegExp, string][]} */
const BY_RULE = [
  [/^paddle: (a phone bid|the number of the floor)/, t("Type the paddle number first, then press the key.")],
  [/^paddle: the number of a bidder/, UNKNOWN_PADDLE],
  [/^paddle: another paddle/, t("Another paddle leads. Press S without a number to sell to it.")],
  [/^paddle: its deposit/, t("This paddle cannot bid: its deposit is missing, or it has an unpaid invoice.")],
  [/^paddle: its holder/, t("Staff and sellers cannot bid on their own lots.")],
  [/^amount: above/, t("The amount must be above the current bid.")],
  [/^action: no bid reaches/, t("The lot has no bid. Press X to pass it.")],
  [/^action: a bid wins/, t("A bid wins this lot. Sell it, or undo the bid.")],
  [/^action: an unidentified/, t("A floor bid without a paddle leads. Undo it first.")],
  [/^action: the lot is paused/, t("The lot is paused. Press C to resume.")],
  [/^action: the lot is not paused/, t("Bidding is open")],
  [/^action: sell, pass or skip/, t("Sell, pass or skip the current lot first.")],
  [/^action: the ring has no waiting/, t("This ring has no waiting lot.")],
  [/^action: there is nothing to undo/, t("There is nothing to undo.")],
  [/^action: the sale has lots/, t("The sale still has open lots.")],
  [/^(action: the sale has ended|lot: it has an invoice)/, t("The lot is invoiced. Issue a credit note to take it back.")],
  [/^lot: a waiting/, t("This lot is not waiting in this ring.")],
  [/^lot: /, t("This lot cannot be reopened.")],
];

/** @type {Record<string, string>} */
const BY_CODE = {
  not_found: UNKNOWN_PADDLE,
  lot_not_open: t("No lot is open. Press N for the next lot."),
  grace_time: t("Give fair warning, and wait until the grace time is over."),
  leading_already: t("This paddle leads already."),
  deadline_exceeded: t("No answer came. Check the lot before you press again."),
};

/** @param {unknown} error */
export function clerkFailureText(error) {
  if (!(error instanceof SpacegridError)) {
    return failureText(error);
  }
  const { room } = /** @type {{room?: Money}} */ (error.detail ?? {});
  if (error.code === "over_limit" && room) {
    return t("This paddle's limit leaves {money} for the lot. Raise the limit, or undo the bid.", { money: money(room) });
  }
  const known = error.code === "bad_request" ? BY_RULE.find(([rule]) => rule.test(error.message))?.[1] : BY_CODE[error.isOutcomeUnknown ? "deadline_exceeded" : error.code];
  return known ?? failureText(error);
}
