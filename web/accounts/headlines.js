/** What a piece of news says, and where it leads. */
/** @import { News } from "./calls.js" */
/** @import { Spacegrid } from "./spacegrid.js" */
import { catalogueAddress, invoiceAddress, lotAddress } from "./addresses.js";
import { t } from "./language.js";
import { show as money } from "./money.js";

/** @returns {Record<string, [text: string, page: string]>} */
const kinds = () => ({
  outbid: [t("You have been outbid"), "/auction/"],
  won: [t("You have won"), "/auction/"],
  lost: [t("You did not win"), "/auction/"],
  lot_soon: [t("A lot that you follow ends soon"), "/auction/"],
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
  invoice_issued: [t("You have won, and your invoice is here"), "/bids"],
  invoice_reminder: [t("An invoice is still to be paid"), "/bids"],
  invoice_credited: [t("You have a credit note"), "/bids"],
  invoice_paid: [t("Your invoice is paid"), "/bids"],
  nothing_won: [t("A sale is over, and you owe nothing"), "/catalogue/"],
  second_offer: [t("You can still have a lot that you bid for"), "/bids"],
  bid_doubled: [t("The promoter has doubled your bid"), "/catalogue/"],
  lot_withdrawn: [t("A lot that you led is withdrawn"), "/catalogue/"],
  leading_again: [t("You lead again: a higher bid is withdrawn"), "/catalogue/"],
  proceeds_paid: [t("What your lots brought is in your wallet"), "/selling/"],
});

/** @param {string} page that of its kind @param {News} entry */
function addressOf(page, { about = "", event_id: eventId = "", lot, invoice }) {
  if (invoice) {
    return invoiceAddress(about, invoice);
  }
  if (lot && page !== "/bids") {
    return lotAddress(about, lot);
  }
  return { "/auction/": page + about, "/selling/": page + about, "/catalogue/": catalogueAddress(about), "/event/": page + eventId }[page] ?? page;
}

/** Each asked for once. @type {Map<string, Promise<string>>} */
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
