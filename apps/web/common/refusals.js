/** User-facing error messages. The gateway's own messages are never shown, because they are in English and use API field names. */
/** @import { Money } from "../../../client/npm/calls.js" */
/** @typedef {{wait_s?: number, why?: string, reason?: string, ask?: Money, room?: Money, total?: Money, left?: number, days?: number, off_sale_at?: string}} Particulars */
import { t } from "./language.js";
import { show as money } from "./money.js";
import { SpacegridError } from "../../../client/npm/spacegrid.js";
import { lasting } from "./times.js";

/** An error whose message is already translated and can be shown to the user. */
export class Said extends Error {
  isSaid = true;
}

const OUR_FAULT = t("Something went wrong on our side. Please try again.");
const NOT_NOW = t("This is not possible right now. Please reload the page and try again.");
const TOO_LONG = t("This text is too long. Please shorten it.");
const CHECK_AMOUNT = t("Please check the amount: it is too small or too large.");
const CHECK_SEATS = t("These seats cannot be booked together. Please choose again.");
const CHECK_MAIL = t("Please enter an email address, such as ann@example.com.");
const CHECK_CODE = t("Please enter the code.");
const CHECK_LINK = t("This link is incomplete. Please copy the whole link.");
const FEWER_WORDS = t("Please use fewer words.");
const IN_FUTURE = t("Please choose a time in the future.");

/** The message for each error code; scripts/lint checks that none is missing. @type {Record<string, string>} */
const BY_CODE = {
  bad_request: t("Some of your details are not valid. Please check them and try again."),
  unauthenticated: t("Please log in to continue."),
  forbidden: t("You do not have permission to do this."),
  not_found: t("We could not find this. It may have been removed."),
  bid_too_low: t("This bid is too low. Please bid more."),
  auction_not_open: t("The auction is not open."),
  own_bid_leads: t("You are already the highest bidder."),
  item_already_on_auction: t("This item is in another auction already."),
  seat_taken: t("These seats have just been taken. Please choose others."),
  hold_expired: t("Your reservation has expired. Please choose your seats again."),
  hold_not_found: t("These seats are no longer reserved for you."),
  too_many_seats: t("This exceeds the ticket limit per customer."),
  not_enough_seats: t("Not enough seats are available. Please choose fewer."),
  on_sale_closed: t("Tickets are not on sale right now."),
  waiting_room_required: t("This event has a waiting room, and it is not your turn yet."),
  waiting_room_full: t("The waiting room is full."),
  waiting_room_state: NOT_NOW,
  sold_out: t("This event is sold out."),
  idempotency_conflict: NOT_NOW,
  membership_refused: NOT_NOW,
  wrong_gateway: OUR_FAULT,
  quota_exceeded: t("You have reached a limit. Please try again later."),
  rate_limited: t("Too many requests. Please wait a moment."),
  overloaded: t("We are very busy right now. Please try again in a moment."),
  unavailable: t("We cannot reach the server. Please check your connection and try again."),
  message_too_large: TOO_LONG,
  internal: OUR_FAULT,
  refused: NOT_NOW,
  insufficient_funds: t("The wallet balance is too low."),
  quote_ended: t("This rate has expired. Please get a new quote."),
  too_many_payments: t("You have several pending payments. Please complete one first."),
  older_rates: t("Newer exchange rates are already in place."),
  ticket_ended: t("This ticket is no longer valid."),
  already_let_in: t("This ticket has already been checked in."),
  not_let_in: t("This ticket has not been checked in."),
  unreadable_code: t("This is not a valid ticket code."),
  returns_closed: t("These tickets cannot be returned."),
  event_cancelled: t("This event is cancelled."),
  event_over: t("This event has ended."),
  payment_disputed: t("The payment is disputed. This ticket is blocked until the buyer's bank has decided."),
  wrong_code: t("This code is incorrect or has expired. Please request a new one."),
  too_many_codes: t("Too many codes were requested. Please try again in an hour."),
  request_ended: t("This request is closed. You can open a new one."),
  too_many_open: t("You have too many open requests. Please close one, or wait for a reply."),
  chat_full: t("This conversation has reached its maximum length. Please open a new request and mention this one."),
  already_taken: t("This request is assigned to another agent."),
  not_present: t("This agent is away. Please choose one who is online."),
  wrong_login: t("Incorrect email address or password. You can also log in with a code."),
  code_expired: t("This code has expired. Please request a new one."),
  slow_down: t("Too many attempts. Please wait a moment."),
  weak_password: t("This password is too easy to guess. Please choose another."),
  taken: t("This is already used by another account. Please choose a different one."),
  login_needed: t("Please log in again to confirm that it is you."),
  second_factor_needed: CHECK_CODE,
  wrong_second_factor: t("This code is incorrect or has already been used. Please try the next one."),
  consent_needed: t("Our terms have changed. Please reload the page."),
  gift_ended: t("This transfer is no longer available."),
  entity_full: t("The size limit has been reached, so nothing can be added. Please contact the organiser."),
  memory_full: t("The service is at capacity. You can still pay for seats that you hold and for open invoices. Please try everything else later."),
  command_skipped: t("This failed because of an error on our side, and had no effect. Please contact us before you try again."),
  entity_suspended: t("This is paused because of an error on our side. Please try again later."),
  last_manager: t("This is the last manager. Give that role to another account first."),
  too_many_gifts: t("You have too many pending transfers. Please cancel one, or wait."),
  sale_not_open: t("This sale is not open for bidding."),
  sale_full: t("This sale is full. Please contact us."),
  lot_not_open: t("This lot is closed or suspended."),
  paddle_needed: t("Please register for this sale and pay any deposit."),
  reputation_too_low: t("Your reputation does not meet the conditions of sale."),
  own_lot: t("Staff and sellers cannot bid on their own lots."),
  below_ask: t("This bid is too low. Please bid more."),
  leading_already: t("You are already the highest bidder. You can change your maximum bid."),
  over_limit: t("This bid exceeds your bidding limit. Ask us to raise it."),
  bid_binds: t("In a lot's last hour, only the auction house can withdraw a bid."),
  invoice_not_open: t("This invoice is paid or cancelled already."),
  confirmation_needed: NOT_NOW,
  stale_step: NOT_NOW,
  grace_time: NOT_NOW,
  wallet_not_empty: t("Your wallet is not empty. Spend or withdraw the balance first, or ask support to pay it out."),
  obligations_open: t("You still have open bids, or money to pay or to receive. Please settle that first."),
  price_changed: t("The price has changed. Please check the new total."),
  whole_table: t("This table can only be booked or returned as a whole. Please select all of its seats."),
  code_unknown: t("This promo code is not valid, or has expired."),
  code_used_up: t("This promo code has been used up."),
  edited_meanwhile: t("Another user has just edited this. Please review their changes and try again."),
  more_concerned: t("More tickets are now affected than you confirmed. Please review the change again."),
  still_clearing: t("Ticket holders are still being reseated or refunded. Please wait until this has finished."),
  no_invoices: t("Invoices are not available for this event. Please contact the organiser."),
  no_account: t("No account has this email address or username."),
  no_cash: t("Cash payments need a fiscal cash register. Please take a card payment."),
  amount_too_small: t("This amount is below the minimum that can be charged. Please add a ticket, remove the promo code, or change the part paid from your wallet."),
  checkout_queue_full: t("Too many customers are paying right now. Please try again in a minute, before your reservation expires."),
  not_published: t("This event is not published yet."),
  presale_code_needed: t("These seats are from a presale, so the promo code cannot be removed until general sales start."),
  on_sale_too_late: t("Sales must start longer before the event."),
  email_confirmation_needed: t("Please confirm your email address to continue."),
  too_many_buyers: t("Too many customers of this event share your network or email address. Please use a login that you already have, or another network."),
  mailbox_has_place: t("Your email address already has a position in this queue. Please continue on the device where you joined."),
  too_many_joins: t("You have joined this queue too often. Please contact the organiser."),
  place_in_use: t("You already have seats in another tab or login. Please continue there."),
  captcha_required: t("We could not verify that you are a person. Please try again, or log in to an account."),
  unit_rejected: NOT_NOW,
  unit_failed: OUR_FAULT,
  deployment_refused: NOT_NOW,
  version_conflict: NOT_NOW,
  lease_lost: NOT_NOW,
  invalid_entry: NOT_NOW,
  space_full: NOT_NOW,
  index_needed: OUR_FAULT,
  deadline_exceeded: t("The request timed out. Please try again: it will not be processed twice."),
  too_many_requests: t("Please wait until your previous actions have finished."),
  aborted: t("This was interrupted. Please try again."),
};

/** Messages by field. A `bad_request` message starts with the invalid field: "starts_at: in the future". @type {Record<string, string>} */
const BY_FIELD = {
  amount: CHECK_AMOUNT,
  money: CHECK_AMOUNT,
  sell: CHECK_AMOUNT,
  quote_id: CHECK_AMOUNT,
  from_wallet: t("Your wallet can cover up to the order total, and only in the order's currency."),
  buy: t("These two currencies cannot be exchanged. Please choose another."),
  to: t("Please choose another recipient."),
  mail: CHECK_MAIL,
  who: t("Please check the email address, phone number or username."),
  phone: t("Please enter the phone number with its country code, such as +49 151 2345678."),
  login: t("A username has 3 to 32 characters (a to z, digits, dots or hyphens) and starts with a letter."),
  name: t("Please enter a shorter name, on one line."),
  code: CHECK_CODE,
  link: CHECK_LINK,
  new_password: t("To set a password, please use a code sent by email."),
  add_passkey: t("This passkey could not be added. If you have many passkeys, remove one and try again."),
  endpoint: t("This browser cannot receive our notifications."),
  seats: CHECK_SEATS,
  with: CHECK_SEATS,
  tickets: t("Please choose at least one ticket."),
  payment_reference: t("Please check the payment reference."),
  starts_at: IN_FUTURE,
  end_time: IN_FUTURE,
  opens_at: t("The waiting room cannot open before sales start."),
  time_zone: t("Please enter a time zone, such as Europe/Berlin."),
  steps: t("There are too many refund tiers, or two have the same deadline."),
  percent: t("A refund cannot exceed 100 percent."),
  bank_days: t("That is too many days for a bank transfer."),
  close_after_hours: t("Please check the hours after which a request is closed."),
  answer_within_minutes: t("Please check the first response time."),
  weights: t("A weight is too small or too large."),
  staff: t("A person is listed twice, or the list is too long."),
  receivers: t("Each webhook needs a URL and a unique name, and their number is limited."),
  maximum: CHECK_AMOUNT,
  limit: CHECK_AMOUNT,
  price_from: CHECK_AMOUNT,
  price_to: CHECK_AMOUNT,
  billing: t("Please check the name, address and VAT number for the invoice."),
  issuer: t("Please check the name, address and VAT number for the invoice."),
  q: FEWER_WORDS,
  place: FEWER_WORDS,
  ends_at: IN_FUTURE,
  first_end: IN_FUTURE,
  act: NOT_NOW,
  auction_id: NOT_NOW,
  wheelchairs: t("The number of wheelchair spaces cannot exceed the number of tickets."),
  draft: t("An event with sold or reserved tickets cannot be reverted to a draft."),
  lots: t("Please choose lots that are still on the invoice."),
};

/** More specific messages, matched against the gateway's message before `BY_FIELD` is tried. @type {[RegExp, string][]} */
const BY_RULE = [
  [/: at most \d+ bytes/, TOO_LONG],
  [/: write something/, t("Please enter a message.")],
  [/: one line of text/, t("Please use a single line.")],
  [/^link: this gift is your own/, t("This is your own transfer. Send the link to the recipient.")],
  [/^ticket: it is offered already/, t("This ticket already has a pending transfer. Cancel that transfer first.")],
  [/^who: this house sends nothing to phones/, t("We do not send codes by text message. Please use an email address.")],
  [/^mail: that of an account/, t("Please change your email address in your account.")],
  [/^this link is not whole/, CHECK_LINK],
  [/^number: (?!this is not a paid invoice)/, t("You can no longer correct this invoice yourself. Please contact support.")],
  [/^nobody gives their own money back/, t("You cannot refund your own order. Please ask a colleague.")],
];

/** @type {Record<string, string>} */
const WEAK_PASSWORDS = {
  short: t("This password is too short. Please use at least 10 characters."),
  long: t("This password is too long. Please choose a shorter one."),
};

/** The code of an API error; empty for any other error. @param {unknown} error */
export const codeOf = (error) => (error instanceof SpacegridError ? error.code : "");

/** Whether the failed command may have been applied. @param {unknown} error */
export const isOutcomeUnknown = (error) => error instanceof SpacegridError && error.isOutcomeUnknown;

/** @param {SpacegridError} error */
function unknownOutcomeText({ cause }) {
  if (!cause || cause.isRetryable) {
    return t("We do not know yet whether this went through. Please try again without reloading: it will not be processed twice.");
  }
  // Other errors' messages would suggest that nothing was done.
  const advice = cause.code === "unauthenticated" ? ` ${BY_CODE.unauthenticated}` : "";
  return t("This may already have gone through. Please check before you try again.") + advice;
}

/** A more specific message than the error code's, if the error's details allow one. @param {SpacegridError} error */
function particularly({ code, message, detail }) {
  const { wait_s: waitS, why, reason, ask, room, total, left, days, off_sale_at: end } = /** @type {Particulars} */ (detail ?? {});
  if (code === "bad_request") {
    return BY_RULE.find(([rule]) => rule.test(message))?.[1] ?? BY_FIELD[/^(\w+)[.\w]*:/.exec(message)?.[1] ?? ""];
  }
  if (reason === "second_factor_needed") {
    return t("Staff must log in with a passkey or an authenticator app to do this. You can set one up in your account.");
  }
  if (code === "below_ask" && ask) {
    return t("Too low: at least {money}.", { money: money(ask) });
  }
  if (code === "over_limit" && room) {
    return t("Your limit leaves {money} for this lot. Ask us to raise it.", { money: money(room) });
  }
  if (code === "price_changed" && total) {
    return t("The price has changed: it is now {money}.", { money: money(total) });
  }
  if (code === "code_used_up" && left) {
    return t("This promo code is valid for only {count} more tickets.", { count: left });
  }
  if (code === "on_sale_closed" && end) {
    return t("Ticket sales have ended.");
  }
  if (code === "on_sale_too_late" && days) {
    return t("Sales must start at least {count} days before the event.", { count: days });
  }
  if (code === "slow_down" && waitS) {
    return t("Too many attempts. Please wait {time}.", { time: lasting(waitS) });
  }
  return code === "weak_password" ? WEAK_PASSWORDS[why ?? ""] : undefined;
}

/** The user-facing message for any error. @param {unknown} error */
export function failureText(error) {
  if (error instanceof SpacegridError) {
    return error.isOutcomeUnknown ? unknownOutcomeText(error) : particularly(error) ?? BY_CODE[error.code] ?? NOT_NOW;
  }
  if (error instanceof Error && "isSaid" in error) {
    return error.message;
  }
  return navigator.onLine ? OUR_FAULT : BY_CODE.unavailable;
}
