/** What went wrong, for people. The gateway's own words are English and name fields as programs do, so they are never shown. */
/** @import { Money } from "./calls.js" */
/** @typedef {{wait_s?: number, why?: string, reason?: string, ask?: Money, room?: Money, total?: Money, left?: number, off_sale_at?: string}} Particulars */
import { t } from "./language.js";
import { show as money } from "./money.js";
import { SpacegridError } from "./spacegrid.js";
import { lasting } from "./times.js";

/** A failure whose message is for people, in their language. */
export class Said extends Error {
  isSaid = true;
}

const OUR_FAULT = t("Something went wrong on our side. Please try again.");
const NOT_NOW = t("This cannot be done just now. Please reload the page to see how things stand.");
const TOO_LONG = t("This text is too long. Please shorten it.");
const CHECK_AMOUNT = t("Please check the amount: it is too small or too large.");
const CHECK_SEATS = t("These seats cannot be chosen together. Please choose again.");
const CHECK_MAIL = t("Please type a mail address, such as ann@example.com.");
const CHECK_CODE = t("Please type the code.");
const CHECK_LINK = t("This link is not complete. Please copy all of it.");
const FEWER_WORDS = t("Please use fewer words.");
const IN_FUTURE = t("Please choose a time in the future.");

/** The sentence of each code; scripts/lint sees that none is missing. @type {Record<string, string>} */
const BY_CODE = {
  bad_request: t("Something that you entered cannot be accepted. Please check it and try again."),
  unauthenticated: t("You need to log in for this."),
  forbidden: t("You may not do this."),
  not_found: t("This does not exist, or not any more."),
  bid_too_low: t("This bid is too low. Please bid more."),
  auction_not_open: t("The auction is not open."),
  own_bid_leads: t("Your bid leads already."),
  item_already_on_auction: t("This item is in another auction already."),
  seat_taken: t("Somebody else was quicker. Please choose other seats."),
  hold_expired: t("Your time ran out and the seats went back on sale. Please choose again."),
  hold_not_found: t("These seats are no longer held for you."),
  too_many_seats: t("That is more seats than one person may buy."),
  not_enough_seats: t("There are not that many free seats. Please choose fewer."),
  on_sale_closed: t("Tickets are not on sale just now."),
  waiting_room_required: t("It is not your turn yet: this sale has a waiting room."),
  waiting_room_full: t("The waiting room is full and takes nobody else."),
  waiting_room_state: NOT_NOW,
  sold_out: t("Everything is sold."),
  idempotency_conflict: NOT_NOW,
  membership_refused: NOT_NOW,
  wrong_gateway: OUR_FAULT,
  quota_exceeded: t("You have reached a limit. Please try again later."),
  rate_limited: t("That was a lot at once. Please wait a moment."),
  overloaded: t("Many people are asking just now. Please try again in a moment."),
  unavailable: t("We cannot be reached just now. Please check your connection and try again."),
  message_too_large: TOO_LONG,
  internal: OUR_FAULT,
  refused: NOT_NOW,
  insufficient_funds: t("There is not enough money in the wallet."),
  quote_ended: t("The offer has run out. Ask for a new one."),
  too_many_payments: t("Several of your payments are under way. Please finish one first."),
  older_rates: t("There are newer exchange rates already."),
  ticket_ended: t("This ticket is no longer valid."),
  already_let_in: t("Somebody has come in with this ticket."),
  not_let_in: t("Nobody has come in with this ticket."),
  unreadable_code: t("This cannot be read as a ticket's code."),
  returns_closed: t("Tickets of this event cannot be returned now."),
  event_cancelled: t("The event is cancelled."),
  event_over: t("The event is over."),
  payment_disputed: t("The buyer's bank was asked to take the money back. Until it has decided, nothing can be done with this ticket."),
  wrong_code: t("This code is wrong or too old. Have another one sent."),
  too_many_codes: t("Many codes were sent already. Please try again in an hour."),
  request_ended: t("This request is over. You can ask something new."),
  too_many_open: t("Many of your requests are open. Say of one that it is settled, or wait for an answer."),
  chat_full: t("This request is as long as it can be. Ask something new, and name this one there."),
  already_taken: t("Somebody else has it and answers."),
  not_present: t("They are not there just now. Choose somebody who is."),
  wrong_login: t("The address or the password is wrong. You can also log in with a code."),
  code_expired: t("This code has expired. Have another one sent."),
  slow_down: t("There were many tries. Please wait a moment."),
  weak_password: t("This password is too easy to guess. Please choose another."),
  taken: t("Another account has this already. Please choose something else."),
  login_needed: t("Please log in again to confirm that it is you."),
  second_factor_needed: CHECK_CODE,
  wrong_second_factor: t("This code is wrong or was used already. Please try the next one."),
  consent_needed: t("Our terms have changed. Please reload the page."),
  gift_ended: t("This transfer is no longer on offer."),
  entity_full: t("This has reached its size limit and takes nothing new. Please tell the organiser."),
  last_manager: t("This is the last manager. Give that role to another account first."),
  too_many_gifts: t("Many of your transfers are waiting to be accepted. Withdraw one, or wait."),
  sale_not_open: t("This sale has not begun yet, or is over."),
  sale_full: t("This sale has no room for more. Please ask us."),
  lot_not_open: t("This lot has ended, or is held back."),
  paddle_needed: t("Please register for this sale first, with its deposit."),
  reputation_too_low: t("This sale asks for a better reputation than yours. Its terms say which."),
  own_lot: t("You cannot bid in a sale that you run, or for a lot that you sell."),
  below_ask: t("This bid is too low. Please bid more."),
  leading_already: t("You lead already. You can change your maximum instead."),
  over_limit: t("Your limit has no room for this bid. Ask us to raise it."),
  bid_binds: t("In a lot's last hour only the house can take a bid off. Please ask us."),
  invoice_not_open: t("This invoice is paid or cancelled already."),
  price_changed: t("The price has changed. Please look at it again."),
  whole_table: t("This table is sold whole. Please choose all of its free seats."),
  code_unknown: t("There is no such code, or its time is over."),
  code_used_up: t("This code is used up."),
  edited_meanwhile: t("Somebody else has edited this meanwhile. Please look at it again, and edit that."),
  more_concerned: t("More tickets were sold meanwhile than you agreed to. Please look again."),
  still_clearing: t("Buyers are still being moved or refunded. Please wait until that is done."),
  no_invoices: t("This event has no invoices. Please ask whoever runs it."),
  no_account: t("Nobody has an account with this address or name."),
  no_cash: t("Cash must go through a fiscal till here. Please take a card."),
  unit_rejected: NOT_NOW,
  unit_failed: OUR_FAULT,
  deployment_refused: NOT_NOW,
  deadline_exceeded: t("No answer came in time. Try again: it will not count twice."),
  too_many_requests: t("Please wait for the answers to your last clicks."),
  aborted: t("This was interrupted. Please try again."),
};

/** A `bad_request` names the field that is wrong first: "starts_at: in the future". @type {Record<string, string>} */
const BY_FIELD = {
  amount: CHECK_AMOUNT,
  money: CHECK_AMOUNT,
  sell: CHECK_AMOUNT,
  quote_id: CHECK_AMOUNT,
  from_wallet: t("From the wallet you can pay at most what the seats cost, and only in their currency."),
  buy: t("These two currencies cannot be exchanged. Please choose another."),
  to: t("Please choose somebody else."),
  mail: CHECK_MAIL,
  who: t("Please check the mail address, phone number or login name."),
  phone: t("Please type the phone number with its country code, such as +49 151 2345678."),
  login: t("A login name has 3 to 32 letters from a to z, digits, dots or hyphens, and begins with a letter."),
  name: t("Please type a shorter name, in one line."),
  code: CHECK_CODE,
  link: CHECK_LINK,
  new_password: t("To set a password, please use a code that came by mail."),
  add_passkey: t("This passkey cannot be added. If you have many, remove one; else try again."),
  endpoint: t("This browser cannot get notifications from us."),
  seats: CHECK_SEATS,
  with: CHECK_SEATS,
  tickets: t("Please choose at least one ticket."),
  payment_reference: t("Please check the payment reference."),
  starts_at: IN_FUTURE,
  end_time: IN_FUTURE,
  opens_at: t("The waiting room cannot open before the sale begins."),
  time_zone: t("Please name a time zone, such as Europe/Berlin."),
  steps: t("There are too many steps, or two for the same time."),
  percent: t("A share is at most 100 percent."),
  bank_days: t("That is too many days for a bank transfer."),
  close_after_hours: t("Please check the hours after which a request is closed."),
  answer_within_minutes: t("Please check the minutes within which a request is answered."),
  weights: t("A weight is too small or too large."),
  staff: t("Somebody is named twice, or there are too many people."),
  receivers: t("Each receiver needs an address and a name of its own, and there may be only a few."),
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
  wheelchairs: t("There cannot be more wheelchair places than seats."),
  lots: t("Please choose lots that are still on the invoice."),
};

/** What the field alone does not say, by how the rule begins. @type {[RegExp, string][]} */
const BY_RULE = [
  [/: at most \d+ bytes/, TOO_LONG],
  [/: write something/, t("Please write something first.")],
  [/: one line of text/, t("Please write this in one line.")],
  [/^link: this gift is your own/, t("This transfer is your own. Send its link to somebody else.")],
  [/^ticket: it is offered already/, t("This ticket is on offer already. Withdraw that transfer first.")],
  [/^who: this house sends nothing to phones/, t("We send no codes to phones. Please use a mail address.")],
  [/^mail: that of an account/, t("Please change your mail address in your account.")],
  [/^this link is not whole/, CHECK_LINK],
  [/^number: (?!an invoice that is paid)/, t("You cannot correct this invoice yourself any more. Please ask us.")],
  [/^nobody gives their own money back/, t("Somebody else must refund your own order.")],
];

/** @type {Record<string, string>} */
const WEAK_PASSWORDS = {
  short: t("This password is too short. Please use at least 10 characters."),
  long: t("This password is too long. Please choose a shorter one."),
};

/** The code of a request's failure; of any other error none. @param {unknown} error */
export const codeOf = (error) => (error instanceof SpacegridError ? error.code : "");

/** What says more than the code does. @param {SpacegridError} error */
function particularly({ code, message, detail }) {
  const { wait_s: waitS, why, reason, ask, room, total, left, off_sale_at: end } = /** @type {Particulars} */ (detail ?? {});
  if (code === "bad_request") {
    return BY_RULE.find(([rule]) => rule.test(message))?.[1] ?? BY_FIELD[/^(\w+)[.\w]*:/.exec(message)?.[1] ?? ""];
  }
  if (reason === "second_factor_needed") {
    return t("You may not do this. Staff need a passkey login or an authenticator app: see your account.");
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
    return t("This code is good for only {count} more seats.", { count: left });
  }
  if (code === "on_sale_closed" && end) {
    return t("The sale has ended.");
  }
  if (code === "slow_down" && waitS) {
    return t("There were many tries. Time to wait: {time}", { time: lasting(waitS) });
  }
  return code === "weak_password" ? WEAK_PASSWORDS[why ?? ""] : undefined;
}

/** An error as text for people. @param {unknown} error */
export function failureText(error) {
  if (error instanceof SpacegridError) {
    return particularly(error) ?? BY_CODE[error.code] ?? NOT_NOW;
  }
  if (error instanceof Error && "isSaid" in error) {
    return error.message;
  }
  return navigator.onLine ? OUR_FAULT : BY_CODE.unavailable;
}
