/** The text and the link target of each notification. */
/** @import { News } from "../../../client/npm/calls.js" */
/** @import { Spacegrid } from "../../../client/npm/spacegrid.js" */
import { catalogueAddress, invoiceAddress, lotAddress } from "../auctions/addresses.js";
import { t } from "../common/language.js";
import { show as money } from "../common/money.js";

/** @returns {Record<string, [text: string, page: string]>} */
const kinds = () => ({
  outbid: [t("You have been outbid"), "/auction/"],
  won: [t("You have won"), "/auction/"],
  lost: [t("You did not win"), "/auction/"],
  lot_soon: [t("A watched lot closes soon"), "/auction/"],
  hold_ending: [t("Your reservation expires soon"), "/event/"],
  request_answered: [t("You have a reply from support"), "/requests"],
  gift_accepted: [t("Your transfer was accepted"), "/orders"],
  gift_returned: [t("Your transfer was not accepted"), "/orders"],
  account_changed: [t("Your account details were changed"), "/account"],
  tickets_ready: [t("Your tickets are ready"), "/orders"],
  ticket_came: [t("You received a ticket"), "/orders"],
  tickets_again: [t("Your tickets were resent"), "/orders"],
  tickets_returned: [t("You returned tickets"), "/orders"],
  tickets_cancelled: [t("Your tickets were cancelled"), "/orders"],
  ticket_transferred: [t("Your ticket was transferred"), "/orders"],
  gift_failed: [t("Your ticket could not be transferred"), "/orders"],
  ticket_invoice_corrected: [t("Your invoice was corrected"), "/orders"],
  seats_moved: [t("Your seats have changed, and you have new tickets"), "/orders"],
  seats_taken_out: [t("Your seats were removed and will be refunded"), "/orders"],
  hold_taken_out: [t("Your reserved seats are no longer available"), "/event/"],
  refund_failed: [t("A refund for your event has failed"), "/sale/"],
  payment_expired: [t("Your time to pay has run out"), "/orders"],
  payment_failed: [t("Your payment failed"), "/orders"],
  paid_too_late: [t("Your payment arrived too late and will be refunded"), "/orders"],
  money_back: [t("Your refund is on its way"), "/orders"],
  event_moved: [t("Your event has a new date or venue"), "/orders"],
  event_cancelled: [t("Your event has been cancelled"), "/orders"],
  payment_promised: [t("Your payment is being processed"), "/orders"],
  money_arrived: [t("Your refund has arrived"), "/orders"],
  money_came_back: [t("Your bank rejected a refund"), "/orders"],
  money_in_wallet: [t("Money was added to your wallet"), "/wallets"],
  payment_disputed: [t("Your payment is disputed"), "/orders"],
  dispute_over: [t("Your tickets are valid again"), "/orders"],
  invoice_issued: [t("You have won: your invoice is ready"), "/bids"],
  invoice_reminder: [t("Payment reminder"), "/bids"],
  invoice_credited: [t("You have a credit note"), "/bids"],
  invoice_paid: [t("Your invoice is paid"), "/bids"],
  nothing_won: [t("The sale has ended: nothing to pay"), "/catalogue/"],
  second_offer: [t("A lot is offered to you"), "/bids"],
  bid_doubled: [t("The promoter has doubled your bid"), "/catalogue/"],
  lot_withdrawn: [t("A lot was withdrawn"), "/catalogue/"],
  leading_again: [t("You are the highest bidder again"), "/catalogue/"],
  proceeds_paid: [t("Your proceeds are in your wallet"), "/selling/"],
  lot_changed: [t("A lot's description has changed"), "/catalogue/"],
  lot_end_moved: [t("A lot's closing time has changed"), "/catalogue/"],
  sale_postponed: [t("Sale postponed"), "/catalogue/"],
  reserve_met: [t("Your bid now meets the reserve"), "/catalogue/"],
  passed_lot_offer: [t("A lot is offered to you"), "/bids"],
  payment_received: [t("Part payment received"), "/bids"],
  due_date_moved: [t("Due date extended"), "/bids"],
  bank_account_changed: [t("Bank account changed"), "/bids"],
  invoice_corrected: [t("Your invoice was corrected"), "/bids"],
  sale_results: [t("Your lots' results"), "/selling/"],
  consignment_changed: [t("Your consignment was changed"), "/selling/"],
  statement_issued: [t("Your statement is ready"), "/selling/"],
  seller_paid: [t("Your proceeds were paid out"), "/selling/"],
  lot_awarded: [t("Sold to you"), "/catalogue/"],
  lot_revoked: [t("No longer sold to you"), "/catalogue/"],
  bid_entered: [t("Your written bid was entered"), "/catalogue/"],
  bid_cancelled: [t("Your bid was cancelled"), "/catalogue/"],
  lot_result_changed: [t("The result of your lot has changed"), "/selling/"],
  payment_reversed: [t("A payment was reversed"), "/bids"],
  payout_corrected: [t("Your seller's account was updated"), "/selling/"],
});

/** @param {string} page the default path for the notification's kind @param {News} entry */
function addressOf(page, { about = "", event_id: eventId = "", lot, invoice, statement }) {
  if (statement) {
    return `/selling/${about}?statement=${statement}`;
  }
  if (invoice) {
    return invoiceAddress(about, invoice);
  }
  if (lot && page !== "/bids") {
    return lotAddress(about, lot);
  }
  return { "/auction/": page + about, "/selling/": page + about, "/catalogue/": catalogueAddress(about), "/event/": `${page}${eventId}?shop`, "/sale/": `${page}${eventId}#orders` }[page] ?? page;
}

/** Cache by event ID, so that each name is fetched once. @type {Map<string, Promise<string>>} */
const eventNames = new Map();

/** @param {Spacegrid} grid @param {string} id */
function eventName(grid, id) {
  const name = eventNames.get(id) ?? grid.get(`/v1/events/${id}?read=stale`).then((event) => event.name, () => "");
  eventNames.set(id, name);
  return name;
}

/** @param {Spacegrid} grid @param {News} entry */
export async function headline(grid, entry) {
  const [text, page] = kinds()[entry.kind] ?? [t("You have a new notification"), "/news"];
  const isOfMoney = entry.kind.startsWith("gift_") && !entry.event_id;
  const name = entry.title ?? (entry.event_id ? await eventName(grid, entry.event_id) : "");
  return {
    text,
    detail: [name, entry.money && money(entry.money)].filter(Boolean).join(" · "),
    address: isOfMoney ? "/wallets" : addressOf(page, entry),
  };
}
