/** Requests of the office. They use HTTP, which alone carries the manager role of mode `trusted`. */
import { t } from "../../common/language.js";
import { grid, Said } from "../../common/page.js";
import { SpacegridError } from "../../../../client/npm/spacegrid.js";

const BATCH_ITEMS_MAX = 100;
/** The gateway accepts 256 KiB. */
const BATCH_BYTES_MAX = 200_000;

/** Rejections that a form cannot foresee, by the start of the gateway's message. @type {[RegExp, string][]} */
const RULES = [
  [/bank\.number: this IBAN/, t("The IBAN has a typo: its check digits do not match.")],
  [/^staff: nobody/, t("A registered bidder cannot join the staff of this sale.")],
  [/^currency:/, t("The currency is fixed once the sale has lots or sellers.")],
  [/^terms:/, t("The sale was published meanwhile, so its conditions are fixed.")],
  [/\.reserve: after/, t("After the first bid, the reserve can only be lowered.")],
  [/\.(seller|consignor): this user/, t("This user has bid on the lot. Remove their bid first.")],
  [/\.(seller|consignor): the lot's proceeds/, t("The proceeds of this lot are already in the seller's wallet.")],
  [/\.ends_at:|^next_end:|^due_at:/, t("Please choose a later time, at most a year ahead.")],
  [/: it cannot change after|: after the sale's end|: the lot has ended/, t("This can no longer be changed, because the lot has a bid or has closed.")],
  [/: this sale was published before/, t("This is not available in sales that were published with an earlier version.")],
  [/^exemption: it needs|^billing\.tax_id: the invoice/, t("An intra-Community supply needs the VAT numbers of the buyer and the auction house.")],
  [/^paddle: the bidder has no open invoice/, t("This bidder has no unpaid invoice, and a paid invoice keeps its amounts.")],
  [/^lot: its bidder has not answered/, t("The bidder has not answered the previous offer yet.")],
  [/^lot: it has an invoice/, t("This lot is already invoiced. Cancel it with a credit note.")],
  [/^lot: the auctioneer has opened/, t("This lot is being sold now. Give the bid to the clerk.")],
  [/^paddle: the number of a bidder/, t("No bidder has this paddle.")],
  [/^paddle: it is already|^paddle: its holder already/, t("This bidder already leads or has won the lot.")],
  [/^paddle: its deposit|^paddle: its holder sells/, t("This bidder is the lot's seller, lacks a deposit, or has left an invoice unpaid.")],
  [/^number: the deposit secures/, t("The deposit still secures other bids. Please use another way to pay.")],
  [/^payouts\[|^is_refund:|^is_reversal:|^paddle: it has no won lot/, t("The balance has changed. Please close this dialog and check it.")],
];

/** @param {string} path @param {object} body @returns {Promise<any>} */
export async function send(path, body) {
  try {
    return await grid.post(path, body);
  } catch (error) {
    if (!(error instanceof SpacegridError)) {
      throw error;
    }
    const text = error.code === "bad_request" ? RULES.find(([rule]) => rule.test(error.message))?.[1] : undefined;
    throw text ? new Said(text) : error;
  }
}

/** Splits a list into parts that each fit into one request. @template Item @param {Item[]} items */
export function batches(items) {
  /** @type {Item[][]} */
  const all = [];
  let bytes = Infinity;
  for (const item of items) {
    const size = new Blob([JSON.stringify(item)]).size + 1;
    if (bytes + size > BATCH_BYTES_MAX || all.at(-1)?.length === BATCH_ITEMS_MAX) {
      all.push([]);
      bytes = 0;
    }
    all.at(-1)?.push(item);
    bytes += size;
  }
  return all;
}
