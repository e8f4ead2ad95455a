/** The request and response types of `Spacegrid.call`, generated from the gateway's call table. */

/** The object that a request refers to. */
export type About = {
  /** For an order or a ticket: the ID of its event. */
  event_id?: string | null;
  /** The ID of the object. */
  id: string;
  /** The type of the object. */
  kind: AboutKind;
};

/** The content of an artist's page. */
export type AboutArtist = {
  /** Plain text, in paragraphs. */
  biography?: string | null;
  /** The artist's genre. */
  genre?: string | null;
  /** The type of artist. */
  kind?: ArtistKind;
  /** The artist's public name. */
  name: string;
  /** The ID of an uploaded picture. */
  picture?: string | null;
  /** Albums, pieces or programmes, one per entry. */
  works?: Array<string>;
};

/** The content of an event's page. */
export type AboutEvent = {
  /** The venue's address, with line breaks. */
  address?: string | null;
  /** The ID of the performer's artist page. */
  artist_id?: string | null;
  /** Plain text, in paragraphs. */
  description?: string | null;
  /** When the doors open. */
  doors_at?: string | null;
  /** When the event ends. */
  ends_at?: string | null;
  /** The features of the seat map other than seats. */
  landmarks?: Array<Landmark>;
  /** The minimum age, in years. */
  least_age?: number | null;
  /** The IDs of uploaded pictures, main picture first. */
  pictures?: Array<string>;
  /** The ID that all dates of the same show share. */
  series_id?: string | null;
};

/** The type of object that a request refers to. "event": An event. "order": An order of tickets. "ticket": A ticket. "auction": An auction. "payment": A payment into or out of a wallet. "other": Anything else. */
export type AboutKind = "event" | "order" | "ticket" | "auction" | "payment" | "other";

/** Consent to the current terms on the processing of personal data. */
export type AcceptTerms = {
  /** The version that the user has seen: `accounts.consent.version` of `GET /v1/login`. */
  consent: string;
};

/** A ledger account. `available` and `held` belong to the user, and the others to the operator. "available": Money that the user can spend. "held": The user's money that is reserved. "clearing": Money sent to other users, less money received from them. "cash": The amount that payment providers owe the operator, negated. "position": The operator's gains and losses in a currency from exchanges. "sales": Ticket revenue, less refunds. "escrow": Money paid to auction sales that is not yet paid out or refunded. "fees": The operator's earnings from auction sales: premium, commission, shipping and forfeited deposits. "tax": The tax that the operator owes on `fees`. "owed": Debts to the operator, negated: of sellers for lots that were taken back, and of payers for chargebacks. "bank": The money that auction houses have received by bank transfer or at the counter, less manual payouts to sellers and from wallets; negated. "payable": The proceeds that auction houses owe to sellers on their payout lists. */
export type Account = "available" | "held" | "clearing" | "cash" | "position" | "sales" | "escrow" | "fees" | "tax" | "owed" | "bank" | "payable";

/** The part of an account that changed. */
export type AccountPart = "name" | "mail" | "phone" | "login" | "password" | "passkey" | "roles" | "totp_enabled" | "totp_disabled" | "recovery_codes" | "recovery_code_used" | "second_factor_reset";

/** Add a date to an event's series: a new event that the caller hosts, with the same hall, texts, prices, staff and policies. The on-sale period, price phases and codes follow the new start by the venue's local time. A code's `seats_max` counts for both dates together. */
export type AddDate = {
  /** Whether the new event is a draft. By default it is one if the existing event is. */
  draft?: boolean | null;
  /** An existing date of the series. */
  event_id: string;
  /** When the new event goes on sale. By default at once if the existing event is on sale, and else as long before the start as that does. */
  on_sale_at?: string | null;
  /** Whether the on-sale waits to be opened by hand, instead of `on_sale_at`. */
  opens_by_hand?: boolean;
  /** When the new event starts. */
  starts_at: string;
};

/** A check-in at the door. */
export type Admission = {
  /** The time of the check-in. */
  at: string;
  /** The user who checked the ticket in. */
  by?: string;
  /** The name of the door. */
  door?: string;
  /** The ticket's price group. */
  group?: string;
  /** The seat's label. */
  seat: string;
  /** The ticket that was checked in. */
  ticket_id: string;
  /** Whether the check-in was undone. */
  undone?: boolean;
};

/** Money in a request: the currency may be left out where the auction or event fixes it. */
export type Amount = string | number | {
  amount: string | number;
  currency?: string;
};

/** Show a message from the auctioneer to a ring's watchers. For the sale's staff. */
export type Announce = {
  /** The ring's number, from 1. */
  ring?: number;
  /** The ID of the sale. */
  sale_id: string;
  /** One line of at most 300 bytes. It replaces the previous message. Without it, that message is removed. */
  text?: string | null;
};

/** A message from the auctioneer. */
export type Announcement = {
  /** When it was sent. */
  at: string;
  /** The message. */
  text: string;
};

/** Accept or decline the offer of an unpaid lot at the caller's own bid, or of a passed lot at the auction house's price. */
export type AnswerSecondOffer = {
  /** The name and address for the invoice. Omit it to decline the offer. */
  billing?: Party | null;
  /** The lot's number in the sale, from 1; not its catalogue label. */
  lot: number;
  /** The ID of the sale. */
  sale_id: string;
};

/** The filter and page of a list of archived sales. */
export type ArchivedSalesQuery = {
  /** The `next` value of the previous page. */
  after?: string | null;
  /** The page size: 100 by default, at most 1,000. */
  limit?: number | null;
  /** Only the sales that the caller runs, including the invoices of single auctions. A manager runs all sales. */
  own?: boolean;
};

/** An artist's page. */
export type Artist = {
  /** The content of the page. */
  about: AboutArtist;
  /** The ID by which events refer to the artist. */
  artist_id: string;
  /** The user who may edit the page, besides managers. */
  owner: string;
  /** The page's version, from 1, which each edit increments. */
  version: number;
};

/** The type of an artist. */
export type ArtistKind = "solo" | "band" | "orchestra" | "choir" | "company" | "team" | "other";

/** Artists, ordered by name. */
export type ArtistList = {
  artists: Array<Artist>;
  /** True if the list may be incomplete: partitions are missing, or a search reached its work limit. */
  is_partial?: boolean;
  /** How many partitions did not answer. Only with `partial`. */
  missing_partitions?: number;
};

/** Get an account. */
export type AskAccount = {
  /** The account's user ID; the caller's by default. Only managers may read other accounts. */
  user?: string | null;
};

/** Get an artist. */
export type AskArtist = {
  /** The ID of the artist. */
  artist_id: string;
};

/** List up to 200 artists, sorted by name. */
export type AskArtists = {
  /** Answer within 3 s, without the partitions that are down or late. See `is_partial`. */
  partial?: boolean;
  /** Return only artists whose name contains this text. */
  q?: string | null;
};

/** List auctions, ordered by ID. */
export type AskAuctions = {
  /** The `next` value of the previous page. */
  after?: string | null;
  category?: string | null;
  /** The page size: 100 by default, at most 1,000. */
  limit?: number | null;
  /** Answer within 3 s, without the partitions that are down or late. See `is_partial`. */
  partial?: boolean;
  /** Text that the title must contain. */
  q?: string | null;
  status?: AuctionStatus | null;
};

/** Get a sale and a page of its lots, in catalogue order. */
export type AskCatalogue = {
  /** The page size: 50 by default, at most 500. */
  limit?: number | null;
  /** With `stale`, the response may be half a second old, and is the one that a visitor without a login gets. */
  read?: "latest" | "stale";
  /** The ID of the sale. */
  sale_id: string;
  /** Return only the lots of this section. */
  section?: string | null;
  /** The number of lots to skip. */
  skip?: number;
  /** Return only lots that have not ended. */
  unfinished?: boolean;
};

/** Get a challenge for a passkey to sign. */
export type AskChallenge = {
};

/** Send a one-time code to register, log in, or verify a new email address or phone number. The response does not reveal whether an account exists. */
export type AskCode = {
  /** The `device` token from an earlier login. Codes for a known device are counted separately from those that strangers request. */
  device?: string | null;
  /** The language of the email, such as `de`. */
  language?: string | null;
  /** An email address, a phone number with its country code, or a login name. */
  who: string;
};

/** Get a desk's open requests and its staff. */
export type AskDesk = {
  /** The ID of the desk. Defaults to the main desk. */
  desk_id?: string | null;
  /** Return only those of the caller's assigned requests that come after this number. */
  mine_after?: number | null;
  /** Return only waiting requests after this number. */
  waiting_after?: number | null;
};

/** List the promoter's draws. */
export type AskDraws = {
  /** Return only draws after this number. */
  after?: number;
  /** The ID of the sale. */
  sale_id: string;
};

/** Get an event's revenue, sales and check-ins. */
export type AskEventFigures = {
  /** The ID of the event. */
  event_id: string;
};

/** List published events, ordered by ID. */
export type AskEvents = {
  /** The `next` value of the previous page. */
  after?: string | null;
  /** The page size: 100 by default, at most 1,000. */
  limit?: number | null;
  /** Answer within 3 s, without the partitions that are down or late. See `is_partial`. */
  partial?: boolean;
  /** Text that the name must contain. */
  q?: string | null;
};

/** Get a desk's statistics for the last 14 days. */
export type AskFigures = {
  /** The ID of the desk. Defaults to the main desk. */
  desk_id?: string | null;
  /** The start of the last of these days, in the caller's time zone. */
  today: string;
};

/** Get the gift that a link offers. */
export type AskGift = {
  /** The text after `/gift#` in the link. */
  link: string;
  /** The URL of the gift page, such as `https://tickets.example/gift`. Give it to get a QR code. */
  page?: string | null;
};

/** Get the price of each seat in the caller's hold. */
export type AskHoldPrices = {
  /** The ID of the event. */
  event_id: string;
  /** The ID of the hold. */
  hold_id: string;
};

/** Get an invoice or a credit note, as its buyer or the sale's staff. */
export type AskInvoice = {
  /** The number of the invoice or credit note. */
  number: number;
  /** The ID of the sale. */
  sale_id: string;
};

/** List a sale's invoices and credit notes, as its staff. */
export type AskInvoices = {
  /** Return up to 500 invoices and credit notes after this number. */
  after?: number;
  /** The ID of the sale. */
  sale_id: string;
};

/** Get a lot with its description and bidding history. */
export type AskLot = {
  /** The lot's number in the sale, from 1; not its catalogue label. */
  lot: number;
  /** The ID of the sale. */
  sale_id: string;
};

/** Calculate the total cost of a lot at a given hammer price. */
export type AskLotCost = {
  /** The hammer price in the sale's currency, such as `150.00`. */
  amount: string;
  /** Pickup or shipping. Defaults to the choice in the caller's registration. */
  handover?: Handover | null;
  /** The lot's number in the sale, from 1; not its catalogue label. */
  lot: number;
  /** The ID of the sale. */
  sale_id: string;
};

/** Get the view of an event for its host and staff. */
export type AskOffice = {
  /** The ID of the event. */
  event_id: string;
  /** Answer within 3 s, without the partitions that are down or late. See `is_partial`. */
  partial?: boolean;
};

/** List an event's orders, newest first. */
export type AskOrders = {
  /** Return only orders before this number: the `next` of the previous page. */
  before?: number | null;
  /** The ID of the event. */
  event_id: string;
  /** Return only orders with a refund that has failed, or has been pending for long. */
  needing_somebody?: boolean;
};

/** Get the caller's paddle, lots and invoices in a sale. */
export type AskOwnSale = {
  /** The ID of the sale. */
  sale_id: string;
};

/** List a sale's paddles, as its staff. */
export type AskPaddles = {
  /** Return up to 500 paddles after this number. */
  after?: number;
  /** The ID of the sale. */
  sale_id: string;
};

/** Get a user's profile. */
export type AskPerson = {
  /** The user to look up; defaults to the caller. Only managers may look up other users. */
  user?: string | null;
};

/** Get a request with its messages, oldest first. */
export type AskRequest = {
  /** Return only messages after this number. */
  after?: number | null;
  /** The ID of the desk. Defaults to the main desk. */
  desk_id?: string | null;
  /** The ID of the request. */
  request_id: string;
};

/** List a desk's requests, newest first. */
export type AskRequests = {
  /** Return only requests assigned to this staff member. */
  assigned_to?: string | null;
  /** Return only requests before this number. */
  before?: number | null;
  /** Return only this client's requests. */
  client?: string | null;
  /** The ID of the desk. Defaults to the main desk. */
  desk_id?: string | null;
  /** Return only requests with this status. */
  status?: RequestStatus | null;
};

/** Get an event's rules: whether it takes place, and its return policy. */
export type AskRules = {
  /** The ID of the event. */
  event_id: string;
};

/** Get the proceeds of a sale's lots. Staff see all lots, and sellers their own. */
export type AskSaleAccount = {
  /** For staff: return only the lots of the consignor with this number. */
  consignor?: number | null;
  /** The ID of the sale. */
  sale_id: string;
  /** For staff: return only this seller's lots. */
  seller?: string | null;
  /** The number of lots to skip. A page has 500. */
  skip?: number;
};

/** List auction sales, either those that have ended or those that have not. */
export type AskSales = {
  /** Return ended sales, latest first. Otherwise the sales that have not ended are returned, by the end of their last lot. */
  ended?: boolean;
  /** The maximum number of sales: at most 100, which is also the default. */
  limit?: number | null;
  /** Return only sales that the caller runs, including drafts. */
  own?: boolean;
  /** Answer within 3 s, without the partitions that are down or late. See `is_partial`. */
  partial?: boolean;
};

/** Get the public view of an event. Only its host and staff get a draft. */
export type AskShow = {
  /** The ID of the event. */
  event_id: string;
};

/** List up to 200 events that are not archived: earliest first, or latest first if `before` is given. Drafts are listed only for their host and staff, with `mine` or `series_id`. */
export type AskShows = {
  /** Return only this artist's events. */
  artist_id?: string | null;
  /** Return only events that start before this time. */
  before?: string | null;
  /** Return only events that start at or after this time. */
  from?: string | null;
  /** The maximum number of events: at most 200, which is also the default. */
  limit?: number | null;
  /** Return only events in which the caller has rights. */
  mine?: boolean;
  /** Answer within 3 s, without the partitions that are down or late. See `is_partial`. */
  partial?: boolean;
  /** Return only the dates of this series. */
  series_id?: string | null;
};

/** List a desk's outgoing webhooks, newest first. */
export type AskSignals = {
  /** Return only webhooks before this number. */
  before?: number | null;
  /** The ID of the desk. Defaults to the main desk. */
  desk_id?: string | null;
  /** Return only this receiver's webhooks. */
  receiver?: string | null;
};

/** Get the invoice of an order, as its buyer or the event's staff. */
export type AskTicketInvoice = {
  /** The ID of the event. */
  event_id: string;
  /** The ID of the order. */
  order_id: string;
};

/** Assign a request by hand. Leads can assign it to any present member. Other members can only take a request themselves, and only one that no other member has taken or begun to answer. */
export type Assign = {
  /** The ID of the desk. Defaults to the main desk. */
  desk_id?: string | null;
  /** The ID of the request. */
  request_id: string;
  /** The staff member who gets the request. Defaults to the caller. */
  to?: string | null;
};

/** Why a request went to its assignee: they had the lowest load of the present agents, unless they were chosen manually. */
export type AssignmentReason = {
  /** For a manual assignment, the user who made it: the assignee, if they took the request themselves. */
  by?: string;
  /** The assignee's load before the assignment: the sum of the weights of their open requests. */
  load: number;
  /** The number of agents present at the time. */
  present: number;
};

/** A sale at the counter. */
export type AtCounter = {
  /** The user who made the sale. */
  by: string;
  /** The payment method. */
  way: PaidBy;
};

/** An auction. Only its host gets `reserve_price`. */
export type Auction = {
  auction_id: string;
  bids: number;
  category: string;
  currency: string;
  current_price: Money | null;
  details?: Details;
  end_time: Time;
  estimate?: Estimate;
  extensions: number;
  host_id: string;
  increments: Array<Increment>;
  item_id: string;
  /** The leading bidder's alias. */
  leader: string | null;
  minimum_next: Money;
  outcome: Outcome | null;
  /** Whether the caller hosts the auction, and so may not bid. */
  own?: true;
  /** Null if the auction has no reserve. */
  reserve_met: boolean | null;
  reserve_price?: Money;
  soft_close: SoftClose | null;
  start_time: Time;
  starting_price: Money;
  status: AuctionStatus;
  title: string;
  withdrawal: "forbidden" | "while_open";
};

/** An auction's state after a command of its host or a manager. */
export type AuctionChanged = {
  /** Present once the auction has ended. */
  outcome?: Outcome;
  status: "open" | "ended" | "cancelled";
};

export type AuctionCreated = {
  auction_id: string;
  item_id: string;
};

export type AuctionStatus = "scheduled" | "open" | "ended" | "cancelled";

/** The balance of a wallet. */
export type Balance = {
  /** The amount that can be spent. */
  available: Money;
  /** The amount reserved for pending operations. */
  held: Money;
};

/** A bank account. */
export type BankAccount = {
  /** The BIC, sort code or routing number. */
  bank_code?: string | null;
  /** The account holder's name. */
  holder: string;
  /** The IBAN, whose check digits are verified, or a national account number. */
  number: string;
};

/** Report the caller as present and ready for requests. Repeat the call before the presence expires. */
export type BePresent = {
  /** The ID of the desk. Defaults to the main desk. */
  desk_id?: string | null;
  /** How long the presence lasts, in seconds: 60 by default, at most 600. 0 ends it. */
  for_s?: number | null;
  /** The display name that clients see, of at most 60 bytes. An empty string removes it. */
  name?: string | null;
};

/** A bid in the public history. */
export type Bid = {
  amount: Money;
  at: Time;
  bid_id: string;
  number: number;
  own?: true;
  /** The bidder's alias. */
  user_id: string;
  withdrawn: boolean;
};

/** The way in which a bid on a live lot was placed. "absentee": Before the lot was opened. "floor": In the room. "phone": By telephone. "online": Online, after the lot was opened. */
export type BidChannel = "absentee" | "floor" | "phone" | "online";

/** Bid online on a live lot that the clerk has opened. */
export type BidLive = {
  /** The ask that the bidder saw. The bid is placed at the current ask, and never above this amount. */
  amount: Money;
  /** The lot's number in the sale, from 1; not its catalogue label. */
  lot: number;
  /** Whether the reply should have the bid's signed receipt. `lot_receipts` returns it later in any case. */
  receipt?: boolean;
  /** The ID of the sale. */
  sale_id: string;
  /** The lot's `step` as the bidder saw it, for the record. */
  step: number;
};

/** Bid on a lot, with either `amount` or `maximum`. */
export type BidOnLot = {
  /** Bid exactly this amount. */
  amount?: Money | null;
  /** The lot's number in the sale, from 1; not its catalogue label. */
  lot: number;
  /** For a timed lot: bid as little as needed to lead, up to this amount. The leader can raise it, or lower it to the current price. */
  maximum?: Money | null;
  /** Whether the reply should have the bid's signed receipt. `lot_receipts` returns it later in any case. */
  receipt?: boolean;
  /** The ID of the sale. */
  sale_id: string;
};

export type BidPlaced = {
  amount: Money;
  bid_id: string;
  end_time: Time;
  minimum_next: Money;
  rank: number;
};

/** The minimum bid increment from a given price upwards. */
export type BidStep = {
  /** The price from which the increment applies; zero for the first step. */
  from: Money;
  /** The minimum increment. */
  step: Money;
};

/** Names a recorded payment or payout, by two of its fields. */
export type BookingId = {
  /** When it was recorded. */
  at: string;
  /** The staff member who recorded it. A reversal counts for their till. */
  by: string;
};

/** A buyer's contact details, as shown to the seller. */
export type BuyerName = {
  /** The buyer's email address, which may be unconfirmed. */
  mail?: string;
  /** The buyer's name. */
  name?: string;
  /** The buyer's user ID. */
  user: string;
};

/** The caller, as the gateway has authenticated them. */
export type CallerIdentity = {
  /** When the token expires. Null without a token. */
  expires_at: string | null;
  /** The roles in effect. Those of a unit or space have the form `UNIT:NAME`. */
  roles: Array<string>;
  /** The longest token lifetime that this gateway accepts, in seconds. */
  token_life_max_s: number;
  /** The ID that units and spaces see. Null for an anonymous caller, and for one who came by an emailed link. */
  user: string | null;
};

/** Cancel an event and refund all buyers. */
export type CancelEvent = {
  /** The ID of the event. */
  event_id: string;
  /** The reason, which is shown to buyers. */
  reason?: string | null;
};

/** Cancel a request that no longer needs an answer. */
export type CancelRequest = {
  /** The ID of the desk. Defaults to the main desk. */
  desk_id?: string | null;
  /** The ID of one of the caller's requests. */
  request_id: string;
};

/** Cancel a sale: all lots that have not ended are withdrawn, and sold lots stay sold. A draft is discarded. */
export type CancelSale = {
  /** The ID of the sale. */
  sale_id: string;
};

/** The cancellation of an event. */
export type Cancelled = {
  /** When the cancellation was announced. */
  at: string;
  /** The reason, which is shown to buyers. */
  reason?: string;
};

/** A ticket that is no longer valid. */
export type CancelledTicket = {
  /** The ID of the event. */
  event_id: string;
  /** The ID of its order, which has the refund. */
  order_id: string;
  /** The seat's label. */
  seat: string;
};

/** A page of a catalogue. */
export type Catalogue = {
  /** Whether the caller is staff of the sale. */
  is_staff?: boolean;
  /** The lots on this page. */
  lots: Array<LotLine>;
  /** The sale's terms and status. */
  sale: SaleHead;
  /** The catalogue's sections, in order. */
  sections: Array<LotGroup>;
  /** The number of lots that match the filters. */
  total: number;
};

/** The price of a category's seats. */
export type CategoryPrice = {
  /** The category's name. */
  category: string;
  /** A decimal amount, such as `28.00`. */
  price: string;
};

/** A challenge for a passkey. It is valid for five minutes. */
export type Challenge = {
  /** The challenge, in base64url. */
  challenge: string;
};

/** Change one credential of the caller's account, within ten minutes of a login. The owner is notified by email. */
export type ChangeAccount = {
  /** A passkey to add. */
  add_passkey?: NewPasskey | null;
  /** The code that `request_code` sent to the new email address or phone number. For `login`: to the account's email address. */
  code?: string | null;
  /** A new login name. An empty string removes it. It needs `code` if `gateway.identity.login_change_needs_code` is set. */
  login?: string | null;
  /** A new email address; needs `code`. The old address is notified. */
  mail?: string | null;
  /** The current password. Required with `password` if the account has one. */
  old_password?: string | null;
  /** A new password, of at least ten characters. All other sessions end. */
  password?: string | null;
  /** A new phone number; needs `code`. An empty string removes the number. */
  phone?: string | null;
  /** The `id` of a passkey to remove. */
  remove_passkey?: string | null;
};

/** Give a sold lot to another paddle, at its hammer price. If the lot is on an invoice, a credit note takes it off, and the new buyer is invoiced at once. A paid invoice needs a manager. */
export type ChangeBuyer = {
  /** The name and address for the invoice. Required if the sale no longer has the paddle's. */
  billing?: Party | null;
  /** The lot's number in the sale, from 1; not its catalogue label. */
  lot: number;
  /** The new buyer's paddle. */
  paddle: number;
  /** The reason, for the log. It cannot be erased, so it should name no person. */
  reason?: string | null;
  /** The ID of the sale. */
  sale_id: string;
};

/** Edit an event's hall, applying `replace`, `add` and `changes` in that order. Buyers keep their seats and prices, unless a seat is removed. */
export type ChangeHall = {
  /** New sections, and new rows and seats for existing sections. */
  add?: Array<{
  /** The number of standing places. They form one row named `GA`. */
  capacity?: number | null;
  name: string;
  price: Amount;
  /** Lower ranks are better. Defaults to the section's position in the hall, from 1. */
  rank?: number | null;
  rows?: Array<{
  /** Wheelchair spaces. */
  accessible?: boolean | Array<string> | null;
  /** Seats that an aisle separates from the next seat. */
  aisles_after?: boolean | Array<string> | null;
  /** Seats for the companions of wheelchair users. */
  companion?: boolean | Array<string> | null;
  /** The floor plan that shows the row, if the hall has several. */
  floor?: string | null;
  /** Seats that only the counter sells, until they are released. */
  held_back?: boolean | Array<string> | null;
  name: string;
  /** The corners of a standing area or a table. */
  outline?: Array<Array<number>>;
  /** Each seat's coordinates: x to the right, y down. Neighbours are about 30 apart. */
  points?: Array<Array<number>>;
  /** Seats with a restricted view. */
  poor_view?: boolean | Array<string> | null;
  prices?: Array<{
  price: Amount;
  /** Some seats of a row: their names, or `true` for all. */
  seats: boolean | Array<string>;
}>;
  /** Lower ranks are better. Defaults to the row's position in its section, from 1. */
  rank?: number | null;
  /** A row's seats: a count, or a list of labels. */
  seats: number | Array<string>;
  /** Whether this is a standing area, whose places have no neighbours. */
  standing?: boolean | null;
  /** Whether its seats are sold together. */
  table?: boolean | null;
  /** Seats that are removed from the hall. */
  taken_out?: boolean | Array<string> | null;
}>;
  /** Whether all rows of the section are standing areas. */
  standing?: boolean | null;
}>;
  /** How to treat tickets whose seats are removed. */
  buyers?: Displaced;
  /** Changes to the seats that exist after `replace` and `add`. */
  changes?: Array<SeatChange>;
  /** Report the effect without changing anything. */
  dry_run?: boolean;
  /** The event's ID. */
  event_id: string;
  /** The reason for the edit, shown to other staff. */
  note?: string | null;
  /** A new hall. Seats with the same labels keep their holders; all other seats are removed. */
  replace?: Array<{
  /** The number of standing places. They form one row named `GA`. */
  capacity?: number | null;
  name: string;
  price: Amount;
  /** Lower ranks are better. Defaults to the section's position in the hall, from 1. */
  rank?: number | null;
  rows?: Array<{
  /** Wheelchair spaces. */
  accessible?: boolean | Array<string> | null;
  /** Seats that an aisle separates from the next seat. */
  aisles_after?: boolean | Array<string> | null;
  /** Seats for the companions of wheelchair users. */
  companion?: boolean | Array<string> | null;
  /** The floor plan that shows the row, if the hall has several. */
  floor?: string | null;
  /** Seats that only the counter sells, until they are released. */
  held_back?: boolean | Array<string> | null;
  name: string;
  /** The corners of a standing area or a table. */
  outline?: Array<Array<number>>;
  /** Each seat's coordinates: x to the right, y down. Neighbours are about 30 apart. */
  points?: Array<Array<number>>;
  /** Seats with a restricted view. */
  poor_view?: boolean | Array<string> | null;
  prices?: Array<{
  price: Amount;
  /** Some seats of a row: their names, or `true` for all. */
  seats: boolean | Array<string>;
}>;
  /** Lower ranks are better. Defaults to the row's position in its section, from 1. */
  rank?: number | null;
  /** A row's seats: a count, or a list of labels. */
  seats: number | Array<string>;
  /** Whether this is a standing area, whose places have no neighbours. */
  standing?: boolean | null;
  /** Whether its seats are sold together. */
  table?: boolean | null;
  /** Seats that are removed from the hall. */
  taken_out?: boolean | Array<string> | null;
}>;
  /** Whether all rows of the section are standing areas. */
  standing?: boolean | null;
}> | null;
  /** Reject the edit if it would remove the seats of more tickets than this. */
  tickets_max?: number | null;
  /** The version that the editor has seen. A newer version is not overwritten. */
  version?: number | null;
};

/** A message or note in a request. */
export type ChatMessage = {
  /** When it was written. */
  at: string;
  /** The author, shown only to staff. Absent for notes that the desk adds automatically. */
  by?: string;
  /** The side that wrote it. */
  from: ChatSide;
  /** The author's display name, if the author is a staff member who has set one. */
  name?: string;
  /** Its position among the messages that the caller can see, from 1. */
  number: number;
  /** Plain text, with line breaks. */
  text: string;
};

/** The caller's position in a request's conversation. */
export type ChatPosition = {
  /** The number of the last message. */
  last: number;
  /** How many messages from the other side are unread. */
  unread: number;
};

/** The side that writes or reads a message in a request. "client": The user who filed the request. "desk": The desk's staff. "note": An internal note, visible only to the desk's staff. */
export type ChatSide = "client" | "desk" | "note";

/** Check a key that a client has shown to the media server. `grid video` sends it, as a manager. */
export type CheckVideoKey = {
  /** The part of the recording that the client wants to watch. */
  clip?: Clip | null;
  /** The key. */
  key: string;
  /** Whether the client wants to publish, and not to watch. */
  publish: boolean;
  /** The ring's number, from 1. */
  ring: number;
  /** The ID of the sale. */
  sale_id: string;
};

/** Start paying for held seats. The hold is extended by five minutes, once, and by the wait for the payment page. */
export type Checkout = {
  /** The ID of the event. */
  event_id: string;
  /** The amount to take from the buyer's wallet, at most the price of the seats. */
  from_wallet?: Money | null;
  /** The buyer's hold. */
  hold_id: string;
  /** Further holds of the buyer to pay for in the same order. They are merged into one hold. */
  with?: Array<string>;
};

/** An event's share of its payment provider's rate limit. */
export type CheckoutPace = {
  /** How fast the event's waiting room may admit buyers. The host's rate applies if it is lower. */
  admissions_per_minute: number;
  /** How fast payment pages can be opened for the event. */
  pages_per_minute: number;
  /** Whether the provider opens no pages at present. `pages_per_minute` then applies once it is back. */
  provider_down?: boolean;
};

/** The status of an event's queue for payment pages. */
export type CheckoutQueue = {
  /** At most this many orders come before the named order, or before a new one. Absent if the named order is not waiting. */
  ahead?: number;
  /** The time that those orders take, in seconds. Absent without `ahead` or `pace`, and while the provider is down. */
  estimate_s?: number;
  /** Absent until the event has had a queue or a waiting room. */
  pace?: CheckoutPace;
  /** The number of orders that wait for their payment page. */
  waiting: number;
};

/** An order's entry in its event's queue for payment pages. */
export type CheckoutQueueEntry = {
  /** Entries are served in the order of their numbers. */
  number: number;
  /** When the page was requested. */
  since: string;
};

/** Get the status of an event's queue for payment pages. */
export type CheckoutQueueQuery = {
  /** The ID of the event. */
  event_id: string;
  /** An order of the caller. Only the event's staff may omit it. */
  order_id?: string | null;
};

/** Choose price groups for the seats of a hold, and apply a code. An open payment for the hold is closed, and the hold then has a new ID. */
export type ChoosePrices = {
  /** A discount or presale code. An empty string removes the hold's code. */
  code?: string | null;
  /** The ID of the event. */
  event_id: string;
  /** The seats' price groups. Other seats cost their full price. */
  groups?: Array<SeatGroup>;
  /** The buyer's hold. */
  hold_id: string;
};

/** An action of a ring's clerk. "open": Opens the named `lot`, or else the ring's next waiting lot in the catalogue. "skip": Returns the current lot to the waiting lots. Its bids stay valid. "floor_bid": Enters a bid from the room, at `amount` or else at the ask. The `paddle` can be left for `sell`. "phone_bid": Enters a `paddle`'s bid by telephone, at `amount` or else at the ask. "set_ask": Sets the ask for the next bid to `amount`. "set_increment": Sets the increment for the rest of this lot to `amount`. Without it, the published increments apply again. "fair_warning": Announces the hammer, and starts the sale's grace time. "pause": Stops the bidding on the current lot. "resume": Continues after a pause or a fair warning. "sell": Sells the lot to its leader. If that is an unidentified floor bidder, `paddle` names them. Below the reserve, it needs a `reason`. "pass": Closes a lot that has no bid at or above its reserve. "undo": Reverts the lot's latest bid, ask, increment or hammer. "reopen": Continues the bidding on a sold or passed lot that has no invoice: the named `lot`, or else the ring's latest. "end_sale": Ends a sale whose lots are all closed, without waiting for the time in which they can be reopened. "keep_open": Keeps the sale from ending by itself for the next 12 hours. */
export type ClerkAction = "open" | "skip" | "floor_bid" | "phone_bid" | "set_ask" | "set_increment" | "fair_warning" | "pause" | "resume" | "sell" | "pass" | "undo" | "reopen" | "end_sale" | "keep_open";

/** A part of a ring's recording. */
export type Clip = {
  /** The clip's start. */
  from: string;
  /** The number of the lot that it shows. Without it, the lot is found by the time of its hammer. */
  lot?: number | null;
  /** The clip's end. */
  to: string;
};

/** The bidding and closing rule of a lot. "timed": Each bid must exceed the current price, and a late bid extends the end. "silent": Each bid must exceed the bidder's own previous bid, and the end is fixed. "live": A clerk opens and closes the lot. Until then, it accepts absentee bids as a timed lot does. */
export type Closing = "timed" | "silent" | "live";

/** The request was accepted. A code is sent if there is a recipient for it. */
export type CodeSent = {
  /** The code's lifetime, in seconds. */
  good_for_s: number;
};

/** The usage of a code. */
export type CodeUse = {
  /** The discount or presale code. */
  code: string;
  /** How many seats are held or sold with it. */
  seats: number;
};

/** A field, and the heading of its column. */
export type ColumnOfField = {
  /** The heading in the file. */
  column: string;
  /** One of the response's `fields`. */
  field: string;
};

/** Confirm a new email address with the code that was sent to it. */
export type ConfirmMail = {
  /** The six-digit code. */
  code: string;
};

/** Turn the authenticator app on, within ten minutes of a login. It replaces an earlier app, and all other sessions end. */
export type ConfirmTotp = {
  /** The code that the app shows. */
  code: string;
  /** The `enrolment` that `start_totp` returned. */
  enrolment: string;
};

/** A payment for a hold. */
export type Confirmation = {
  payment_reference: string;
  /** For cashiers: the seats to sell instead if the hold has expired. */
  seats?: Array<string> | null;
};

/** A user's decision on one consent purpose. */
export type Consent = {
  /** The time of the decision. */
  at: string;
  /** True if consent is given, false if it was declined or withdrawn. */
  is_given: boolean;
  /** The purpose, such as `news`. */
  purpose: string;
  /** For the purpose `personal_data`: the accepted version of the terms. */
  version?: string;
};

/** A consignor's contact details and terms. They are in no change event and no SQL table. */
export type ConsignorDetails = {
  /** The postal address, with line breaks. */
  address?: string | null;
  /** The account for payouts. */
  bank?: BankAccount | null;
  /** The consignor's commission, which replaces the sale's. It applies to lots that are not paid yet. */
  commission?: Array<PremiumTier> | null;
  /** The minimum commission for each sold lot, which replaces the sale's. */
  commission_minimum?: Money | null;
  /** The language of emails, such as `de`. */
  language?: string | null;
  /** The email address for results, statements and corrections. */
  mail?: string | null;
  /** The name of the person or company. */
  name?: string | null;
  /** The VAT number. */
  tax_id?: string | null;
};

/** Changes to one consignor. */
export type ConsignorEdit = {
  /** The details to remove. */
  clear?: Array<ConsignorField>;
  /** The auction house's code for the consignor, in any case. For a seller with an account, their user ID. */
  code: string;
  /** The details to set. Omitted details keep their values. */
  details?: ConsignorDetails;
};

/** One of a consignor's details. "name": The name of the person or company. "address": The postal address, with line breaks. "tax_id": The VAT number. "mail": The email address for results, statements and corrections. "language": The language of emails, such as `de`. "bank": The account for payouts. "commission": The consignor's commission, which replaces the sale's. It applies to lots that are not paid yet. "commission_minimum": The minimum commission for each sold lot, which replaces the sale's. */
export type ConsignorField = "name" | "address" | "tax_id" | "mail" | "language" | "bank" | "commission" | "commission_minimum";

/** A consignor with their results and balance. */
export type ConsignorLine = {
  /** The auction house's code for the consignor. */
  code: string;
  /** The contact details and terms. */
  details: ConsignorDetails;
  /** The amount to pay now. Negative if the consignor owes money, which is set off against later proceeds. */
  due: Money;
  /** The sum of the hammer prices of the sold lots. */
  hammer: Money;
  /** The number of lots. */
  lots: number;
  /** The consignor's number in the sale, from 1. SQL identifies consignors by it. */
  number: number;
  /** The payouts so far. */
  payouts: Array<RecordedPayment>;
  /** The number of sold lots. */
  sold: number;
  /** The printed number of the latest statement, with its series. */
  statement_reference?: string;
  /** The numbers of the consignor's statements. */
  statements: Array<number>;
  /** The part of `hammer` that buyers have not paid yet. */
  unpaid: Money;
  /** The number of lines for the next statement. */
  unstated: number;
  /** For a seller with an account: their user ID. */
  user?: string;
};

/** The consignors that a command named. */
export type ConsignorNumbers = {
  /** Their numbers, in the order of the request. */
  consignors: Array<number>;
};

/** List a sale's consignors with their balances, as its staff. Those with an amount `due` are the payout list. */
export type ConsignorsQuery = {
  /** Return up to 500 consignors after this number. */
  after?: number;
  /** The ID of the sale. */
  sale_id: string;
};

/** The contact details that a bidder gave when they registered. */
export type Contact = {
  /** The email address. */
  mail?: string;
  /** The phone number. */
  phone?: string;
};

/** Replace an invoice: a credit note cancels it, and a new invoice with the current issuer takes over its due date and its payments. Only the staff can replace a paid invoice, and its amounts stay. */
export type CorrectInvoice = {
  /** The new name and address. Omit it to keep the current ones. */
  billing?: Party | null;
  /** The new choice of pickup or shipping. Omit it to keep the current one. */
  handover?: Handover | null;
  /** The invoice's number in the sale. */
  number: number;
  /** The ID of the sale. */
  sale_id: string;
};

/** An entry in a sale's log of corrections. It has no confidential values, such as a reserve or a maximum. */
export type Correction = {
  /** The hammer price, if a result was changed. */
  amount?: Money;
  /** When the correction was made. */
  at: string;
  /** The staff member who made it. */
  by: string;
  /** For a lot: the changed fields. */
  fields?: Array<LotField>;
  /** The subject of the correction. */
  kind: CorrectionKind;
  /** The number of the lot, consignor, paddle or invoice. */
  number?: number;
  /** The paddle of the buyer or bidder. */
  paddle?: number;
  /** The paddle that lost the lot. */
  previous_paddle?: number;
  /** The reason that the staff gave. */
  reason?: string;
  /** The ID of the sale. */
  sale_id: string;
  /** For `similar_account`: the others whom the bidder resembles. */
  similar?: Array<SimilarAccount>;
};

/** The subject of a correction. "lot": Fields of a lot were changed. "offer": A passed lot was offered to its best bidder. "postponement": The sale was postponed. "issuer": The issuer or the tax note of invoices was changed. "bank": The auction house's bank account was changed. "consignor": A consignor's commission or bank account was changed. "exemption": A bidder's tax exemption was changed. "invoice": An invoice was replaced. "due_date": An invoice's due date was moved. "payment": A payment or a refund was recorded. "buyer": A sold lot was given to another buyer. "after_sale": An unsold lot was sold after its bidding. "below_reserve": The clerk sold a lot below its reserve. "written_bid": A written bid on a lot was entered. "bid_withdrawal": The staff withdrew a bid on a lot. "paddle_number": A paddle was registered under a chosen number. "early_invoice": An invoice was issued on request, before the sale's end. "credit": Lots were taken off an invoice. "payment_reversal": An invoice's recorded payment or refund was reversed. "deposit_reversal": A deposit was taken off an invoice. "note_reversal": The note of an invoice's handover or dispute was removed. "repayment": A consignor repaid a debt. "payout_reversal": A consignor's payout or repayment was reversed. "cancellation": The sale was cancelled. "similar_account": A bidder registered with the mailbox or the billing details of somebody else. `by` made the registration. */
export type CorrectionKind = "lot" | "offer" | "postponement" | "issuer" | "bank" | "consignor" | "exemption" | "invoice" | "due_date" | "payment" | "buyer" | "after_sale" | "below_reserve" | "written_bid" | "bid_withdrawal" | "paddle_number" | "early_invoice" | "credit" | "payment_reversal" | "deposit_reversal" | "note_reversal" | "repayment" | "payout_reversal" | "cancellation" | "similar_account";

/** List a sale's latest corrections, as its staff. SQL has all of them. */
export type CorrectionsQuery = {
  /** The ID of the sale. */
  sale_id: string;
};

/** The result of a sale at the counter, or of its dry run. */
export type CounterSale = {
  /** The new order. Absent for a dry run. */
  order?: Order;
  /** The price of each seat. */
  seats: Array<SeatPrice>;
  /** The sum of the seats' prices. */
  total: Money;
};

/** Create a draft of an auction sale with lots. */
export type CreateSale = {
  /** Whether the sale gets a partition of its own, and nodes of its own while it is busy. Only for managers. */
  dedicated?: boolean;
  /** The sale's terms. */
  terms: SaleTerms;
};

/** Issue a credit note for lots of an invoice. A paid invoice needs a manager, and is refunded the way it was paid. */
export type CreditInvoice = {
  /** The numbers of the lots to credit. Defaults to all. */
  lots?: Array<number>;
  /** The invoice's number in the sale. */
  number: number;
  /** The ID of the sale. */
  sale_id: string;
};

/** The reason for a credit note. "unpaid": The invoice was not paid in time. "corrected": Another invoice replaces it, with the correct address or shipping. "taken_back": The auction house took lots back. */
export type CreditReason = "unpaid" | "corrected" | "taken_back";

/** Statistics of the requests filed on one day. */
export type DayFigures = {
  /** How many of them have been answered. */
  answered: number;
  /** How many requests were filed. */
  filed: number;
  /** The time until the first answer. */
  first_answer_s?: Times;
  /** The start of the day. Every day has 24 hours. */
  from: string;
  /** The time until they were solved. */
  solution_s?: Times;
  /** How many of them are solved. */
  solved: number;
};

/** Decide another user's objection. */
export type DecideObjection = {
  /** `true` upholds the objection, so that the mark no longer counts. */
  is_struck: boolean;
  /** The ID of the mark. */
  mark_id: string;
  /** The bidder's user ID. */
  user: string;
};

/** The decimal sign of amounts. "point": As in `1,250.50`. "comma": As in `1.250,50`. */
export type Decimal = "point" | "comma";

/** A bidder's action that a sale reports for their reputation. */
export type Deed = {
  /** The kind of action. */
  kind: MarkKind;
  /** The invoice's number; for `withdrawn`, the lot's number. */
  number: number;
  /** The ID of the sale. */
  sale_id: string;
  /** The sale's title. */
  sale_title: string;
};

/** The kind of action in an event's activity log. */
export type DeedKind = "edited" | "prices_set" | "staff_set" | "sale_opened" | "sale_closed" | "hall_edited" | "seats_added" | "seats_repriced" | "seats_held_back" | "seats_released" | "seats_taken_out" | "moved" | "cancelled" | "tickets_taken_back" | "tickets_moved" | "tickets_sent" | "refund_settled" | "part_refunded" | "invoice_corrected" | "published" | "unpublished" | "refund_reopened" | "buyers_removed";

/** Delete a draft, or an event that has no order and no hold. Its history stays in the audit trail. Cancel any other event instead. */
export type DeleteEvent = {
  /** The ID of the event. */
  event_id: string;
};

/** The status of a deposit. "not_needed": The sale requires no deposit, or none from this bidder. "asked": The deposit has been requested from the wallet. "paying": The bidder has to pay on the provider's page. "in_wallet": The deposit is held in the wallet. "on_card": The deposit is held on a card. "charged": The deposit was charged, and will be refunded. "failed": The balance was too low, the card was declined, or the bidder did not pay. "returned": The deposit was released, or is being refunded. "forfeited": The auction house keeps all or part of the deposit for an unpaid invoice. "applied": The deposit was counted towards an invoice, and any rest was returned. */
export type DepositState = "not_needed" | "asked" | "paying" | "in_wallet" | "on_card" | "charged" | "failed" | "returned" | "forfeited" | "applied";

/** A desk's statistics for the last 14 days. */
export type DeskFigures = {
  /** One entry per day, oldest first. A very busy desk returns fewer days; SQL has all of them. */
  days: Array<DayFigures>;
  /** The same requests, grouped by the member who had them last. */
  staff: Array<StaffFigures>;
};

/** A desk's settings, staff and open requests. */
export type DeskNow = {
  /** The open requests assigned to the caller, oldest first. */
  mine: Array<RequestLine>;
  /** Pass it as `mine_after` to get the next page. Absent on the last page. */
  mine_next?: number;
  /** The desk's settings. */
  settings: DeskSettings;
  /** All staff members. */
  staff: Array<StaffNow>;
  /** The requests of all members whose clients are waiting for an answer, oldest first. */
  waiting: Array<RequestLine>;
  /** The total number of waiting requests. */
  waiting_count: number;
  /** Pass it as `waiting_after` to get the next page. Absent on the last page. */
  waiting_next?: number;
};

/** A desk's webhook receivers. */
export type DeskReceivers = {
  /** Their IDs, in the order of the request. */
  receivers: Array<string>;
};

/** A support request as the desk's staff see it. */
export type DeskRequest = {
  /** The object that it refers to, if any. */
  about?: About;
  /** When it was first answered. */
  answered_at?: string;
  /** When it was assigned. */
  assigned_at?: string;
  /** The assignee. If they are away, the request goes to the first agent to arrive. */
  assigned_to?: string;
  /** The user who filed it. */
  client: string;
  /** The ID of the desk. */
  desk_id: string;
  /** When it was filed. */
  filed_at: string;
  /** The number of messages from both sides, excluding notes. */
  messages: number;
  /** The number of internal notes. */
  notes: number;
  /** The request's reference number within the desk, from 1. */
  number: number;
  /** Refunds issued for this request. */
  refunds?: Array<RequestRefund>;
  /** The ID of the request. */
  request_id: string;
  /** When it was solved, if it is. */
  solved_at?: string;
  /** The current status. */
  status: RequestStatus;
  /** The total length of the subject, messages and notes, in bytes. */
  text_bytes: number;
  /** The number of client messages that the desk has not read. */
  unread: number;
  /** Since when the client has been waiting for a reply, if they are. */
  waits_since?: string;
  /** Its weight in the assignee's load. */
  weight: number;
  /** Why this assignee was chosen. */
  why?: AssignmentReason;
};

/** The role of a member of a desk's staff. "agent": Answers requests. "lead": Also assigns requests to others and changes the desk's settings. */
export type DeskRole = "agent" | "lead";

/** A desk's settings have changed. */
export type DeskSet = {
  /** The user who changed them. */
  by: string;
  /** The ID of the desk. */
  desk_id: string;
  /** The names of its webhook receivers. Their URLs are omitted because they may contain secrets. */
  receivers?: Array<string>;
  /** The new settings. */
  settings: DeskSettings;
};

/** The settings of a support desk. */
export type DeskSettings = {
  /** Minutes that an assignee has to reply before the request is reassigned. */
  answer_within_minutes: number;
  /** Hours during which a client can reopen a solved request by writing. It then closes. */
  close_after_hours: number;
  /** The desk's display name. */
  name?: string;
  /** All members of the desk's staff. */
  staff: Array<Staff>;
  /** The weight of a request in its assignee's load, by the type of object that it refers to. The default is 1. */
  weights?: Record<string, number>;
};

/** A desk's webhook receivers with their recent deliveries. */
export type DeskSignals = {
  /** One entry per receiver. */
  receivers: Array<ReceiverNow>;
};

/** Additional information about a lot for bidders. It does not affect the auction's rules. */
export type Details = {
  /** How the buyer gets the lot, such as the pickup location and the cost of shipping; at most 1,000 bytes. */
  delivery?: string | null;
};

/** Remove the authenticator app and the recovery codes, within ten minutes of a login. */
export type DisableTotp = {
};

/** How to handle a ticket whose seat is taken out. "move": Give the holder an equivalent seat, which they can return for a full refund. If none is free, refund the ticket. "refund": Refund the ticket. */
export type Displaced = "move" | "refund";

/** A payment that is disputed at the buyer's bank. */
export type Dispute = {
  /** The disputed amount. */
  money: Money;
  /** The provider's reference for the dispute. */
  reference: string;
  /** When the dispute became known. */
  since: string;
  /** The dispute's status. */
  state: DisputeState;
};

/** The status of a payment dispute. "open": The bank has not decided. "won": The operator keeps the money. "lost": The bank has charged the money back. */
export type DisputeState = "open" | "won" | "lost";

/** The weight in the promoter's draws of the bids that meet all given conditions. */
export type DrawWeight = {
  /** The bid is at least this amount. */
  bid_from?: Money | null;
  /** The bid is at most this amount. */
  bid_to?: Money | null;
  /** The bidder's reputation index was at least this when they registered. */
  reputation_from?: number | null;
  /** From 1 to 100. A bid with the weight 3 is three times as likely to be doubled as a bid with the weight 1. */
  weight: number;
};

/** A draw, and the bids that it chose from. */
export type DrawnAmong = {
  /** If a bid was doubled: the lot and paddle of each candidate, ascending. */
  among?: Array<Array<number>>;
  /** The draw's result. */
  draw: PromoterDraw;
  /** The weight of each candidate, if the sale has `promoter_weights`. */
  weights?: Array<number>;
};

/** Edit an event. Omitted fields are unchanged. Use `move_event` to change its time or venue. */
export type EditEvent = {
  /** Replaces the content of the event's page. */
  about?: AboutEvent | null;
  /** The performer's name, as printed on tickets. */
  artist?: string | null;
  /** The issuer, tax rate and retention period of invoices. */
  billing?: EventBilling | null;
  /** Replaces all discount and presale codes. */
  codes?: Array<PriceCode> | null;
  /** Whether every buyer needs a confirmed email address. All spellings of a mailbox then share one place in the waiting room, and `max_seats_per_buyer`. */
  confirmed_buyers?: boolean | null;
  /** `false` publishes a draft. `true` unpublishes an event that has no holds and has never sold a seat. */
  draft?: boolean | null;
  /** The ID of the event. */
  event_id: string;
  /** Replaces all price groups. */
  groups?: Array<PriceGroup> | null;
  /** How many guests of one network address can queue and buy without confirming an email address: at most 100,000, and 1,000 by default. */
  guests_per_address?: number | null;
  /** How long a hold lasts. */
  hold_seconds?: number | null;
  /** The most seats per buyer, counting held, bought and transferred seats together. */
  max_seats_per_buyer?: number | null;
  /** The event's name. */
  name?: string | null;
  /** When the on-sale ends. */
  off_sale_at?: string | null;
  /** When the on-sale starts. */
  on_sale_at?: string | null;
  /** The time to pay, from the opening of a basket's first payment page: 5 to 60 minutes. With 0, the default, it ends five minutes after the hold would have. */
  pay_minutes?: number | null;
  /** Replaces all prices by date. */
  phases?: Array<PricePhase> | null;
  /** Opens or closes the on-sale now, or has it wait to be opened, instead of setting a time; or restores the default end. */
  sale?: SaleStep | null;
  /** The operator's fee and commission. Only managers can change them. */
  share?: HouseShare | null;
  /** Replaces the staff list. Only the host and managers can change it. */
  staff?: Array<EventStaff> | null;
  /** The version that the editor last saw. The edit is rejected if the event has changed since. */
  version?: number | null;
};

/** Add lots, or change the named fields of lots. If one lot is invalid, none is applied. */
export type EditLots = {
  /** Confirms changes to lots that have bids. Without it, such a change is rejected with `confirmation_needed`. */
  confirm?: boolean;
  /** Only report the changes, and each lot's error. */
  dry_run?: boolean;
  /** At most 100 lots. */
  lots: Array<LotEdit>;
  /** The ID of the sale. */
  sale_id: string;
};

/** A successful response without data. */
export type Empty = {
};

/** Abandon a pending payment into the caller's wallet. */
export type EndPayment = {
  /** The ID of the payment. */
  payment_id: string;
};

/** Log a device out: its tokens are revoked, its WebSockets close, and it gets no more pushes. */
export type EndSession = {
  /** End all sessions except the caller's. Use instead of `session_id`. */
  others?: boolean;
  /** The session to end. */
  session_id?: string | null;
};

/** Enter a bid that a paddle's holder has left in writing. It competes like their own `bid_on_lot`. */
export type EnterWrittenBid = {
  /** The lot's number in the sale, from 1; not its catalogue label. */
  lot: number;
  /** The secret maximum. On a silent lot, the amount of the bid. */
  maximum: Money;
  /** The bidder's paddle. */
  paddle: number;
  /** Whether the reply should have the bid's signed receipt. Later, only the paddle's holder can get it. */
  receipt?: boolean;
  /** The ID of the sale. */
  sale_id: string;
};

/** The tokens of a session. */
export type Entered = {
  /** The token to send as `Authorization: Bearer`. */
  access_token: string;
  /** Identifies this device. Keep it, even after logout, and send it with later logins. Absent in a renewal. */
  device?: string;
  /** The access token's lifetime, in seconds. */
  expires_in: number;
  /** Whether this login created the account. */
  is_new: boolean;
  /** The token to send to `renew_login`. It is valid until the session ends. */
  refresh_token: string;
  /** The user ID that the access token is for. */
  user: string;
};

/** The byte budget of an entity. */
export type EntityBudget = {
  /** The logical size from which additions are rejected. */
  budget_bytes: number;
  /** The entity's ID. */
  entity: string;
};

/** A movement as the wallet's owner sees it. */
export type Entry = {
  /** When the movement was booked. */
  at: string;
  /** The change of the wallet's total; negative for a decrease. */
  change: Money;
  /** The reason for the movement. */
  movement: Movement;
  /** The ID of the movement, which is the same for both parties. */
  movement_id: string;
  /** The sender's reference. */
  note?: string;
  /** The other party's user ID. */
  with?: string;
};

/** The estimated price range of a lot. */
export type Estimate = {
  high: Money;
  low: Money;
};

/** An event. */
export type Event = {
  artist: string;
  /** Whether the event is cancelled. */
  cancelled?: boolean;
  currency: string;
  event_id: string;
  hold_seconds: number;
  host_id: string;
  max_seats_per_buyer: number;
  name: string;
  on_sale_at: Time;
  seats: number;
  sections: Array<Section>;
  /** Further details for lists. An event created by an older release has none until it is edited. */
  show?: ShowCard;
  starts_at: Time;
  /** The time zone in which to show the event's times: the venue's, else the operator's. */
  time_zone?: string;
  venue: string;
  /** Whether holding seats needs a pass from the waiting room. Lists omit this field. */
  waiting_room?: boolean;
};

/** An event's invoice settings. */
export type EventBilling = {
  /** The issuer of invoices. Without an issuer, no invoices are issued. */
  issuer?: Party | null;
  /** For how many years after the year of issue an invoice keeps its recipient's name and address: from 0 to 30, and 10 by default. It also applies to earlier invoices, from the end of the current year on. An edit that omits it keeps the value. */
  keep_years?: number | null;
  /** The tax rate that prices include. */
  tax?: string;
};

export type EventCreated = {
  event_id: string;
  seats: number;
};

/** An entry in an event's activity log. */
export type EventDeed = {
  /** The time of the action. */
  at: string;
  /** The user who acted. */
  by: string;
  /** The kind of action. */
  kind: DeedKind;
  /** The reason for the action. */
  note?: string;
  /** The number of seats or tickets affected. */
  seats?: number;
};

/** The event is deleted. */
export type EventDeleted = {
  /** The ID of the event. */
  event_id: string;
};

/** An event's revenue, sales and check-ins. */
export type EventFigures = {
  /** The number of orders that can still be paid. */
  being_paid: number;
  /** Check-ins over time. */
  doors: FiguresOverTime;
  /** Sales by price group. */
  groups: Array<GroupFigures>;
  /** The number of valid tickets that are checked in. */
  let_in: number;
  /** The number of orders with a payment or refund that needs the staff's attention. */
  needing_somebody: number;
  /** Paid orders over time, by the start of their checkout. */
  sales: FiguresOverTime;
  /** Seats and revenue by section. */
  sections: Array<SectionFigures>;
  /** The host's share of the revenue. */
  settlement: HostSettlement;
  /** The valid tickets of those orders, at their prices. Absent if a node of an earlier release answers. */
  tickets_sold?: FiguresOverTime;
  /** Sales by payment method. */
  ways: Array<PaymentMethodFigures>;
};

/** The rescheduling or relocation of an event. */
export type EventMoved = {
  /** When the change was announced. */
  at: string;
  /** The previous start time. */
  from: string;
  /** Until when tickets that were ordered before the change can be returned for a full refund. */
  return_until: string;
};

/** A page of an event's orders. */
export type EventOrders = {
  /** The total number of check-ins, also of tickets that have ended since. `event_figures` counts only valid tickets. */
  let_in: number;
  /** Pass it as `before` to get the next page. Absent on the last page. */
  next?: number;
  /** The orders, newest first. */
  orders: Array<Order>;
  /** The total number of orders. */
  total: number;
};

/** Where an event's places and seats concentrate. */
export type EventOrigins = {
  /** The largest first. */
  origins: Array<OriginSummary>;
};

/** A member of an event's staff. */
export type EventStaff = {
  /** The member's rights. */
  may: Array<Right>;
  /** The member's user ID. */
  user: string;
};

/** Exchange money at a quoted rate. */
export type Exchange = {
  /** The ID of the quote. A quote can be used once, within five minutes. */
  quote_id: string;
};

/** The reason why a buyer pays no tax. "export": The lots are exported. "intra_community": The lots go to a business in another EU member state. It needs the buyer's VAT number, and does not apply to lots under the margin scheme. "exempt": The buyer is exempt, such as a dealer with a resale certificate. */
export type Exemption = "export" | "intra_community" | "exempt";

/** A gift without the link that accepts it. */
export type ExportedGift = {
  /** The gift's ID, which is needed to withdraw it. */
  gift_id: string;
  /** The amount, if the gift is money. */
  money?: Money;
  /** The gift's status. */
  state: GiftState;
  /** The user who accepted the gift. */
  taken_by?: string;
  /** The ticket, if the gift is a ticket. */
  ticket?: OfferedTicket;
  /** The recipient's email address. */
  to_mail?: string;
  /** When the gift returns to its sender, unless it is accepted first. */
  until: string;
};

/** A time series. Intervals without activity are omitted. */
export type FiguresOverTime = {
  /** The length of each interval, in seconds. */
  span_seconds: number;
  /** The intervals, earliest first. */
  spans: Array<IntervalFigures>;
};

/** File a support request. */
export type FileRequest = {
  /** The order, ticket or other object that the request is about. */
  about?: About | null;
  /** The ID of the desk. Defaults to the main desk. */
  desk_id?: string | null;
  /** A one-line subject of at most 200 bytes. */
  subject: string;
  /** The first message, of at most 4,000 bytes. */
  text: string;
};

/** Search for lots in all sales and single auctions. */
export type FindLots = {
  /** Return only lots of this category; case-insensitive. */
  category?: string | null;
  /** Return only lots in the currency with this code. */
  currency?: string | null;
  /** Return lots that have ended, instead of lots that have not. */
  ended?: boolean;
  /** Return only lots that end after this time. */
  ends_after?: string | null;
  /** Return only lots that end before this time. */
  ends_before?: string | null;
  /** The page size: 50 by default, at most 500. */
  limit?: number | null;
  /** Answer within 3 s, without the partitions that are down or late. See `is_partial`. */
  partial?: boolean;
  /** Words to find in the sale's location. */
  place?: string | null;
  /** The minimum price, in whole units of the lot's currency. A lot without bids counts with its starting price. */
  price_from?: number | null;
  /** The maximum price, in the same units as `price_from`. */
  price_to?: number | null;
  /** Words, or their prefixes, to find in the label, title, category, section or description; or a lot number, such as `lot 250`. One typo is tolerated in four letters and two in eight, except after the first 500 bytes of a description. */
  q?: string | null;
  /** With `stale`, the response may be half a second old, and is the one that a visitor without a login gets. */
  read?: "latest" | "stale";
  /** Return only lots of this sale. */
  sale_id?: string | null;
  /** The number of lots to skip. `skip` plus `limit` is at most 1,000. */
  skip?: number;
  /** The sort order. */
  sort?: LotOrder;
};

/** Search an event's orders. Returns at most 50, newest first. */
export type FindOrders = {
  /** The last order of the previous page. */
  before?: string | null;
  /** The event's ID. */
  event_id: string;
  /** Answer within 3 s, without the partitions that are down or late. See `is_partial`. */
  partial?: boolean;
  /** Words of a name or an email address, a seat label, or the start of an order ID. */
  q?: string;
};

/** Get the caller's place in a waiting room, or the place of a credential if that is the better one. It needs no login. */
export type FindPlace = {
  /** From `take_place`. */
  credential?: string | null;
};

/** Find an account to name as a sale's staff or as a seller. For the sale's staff. */
export type FindSaleUser = {
  /** The ID of the sale. */
  sale_id: string;
  /** The account's user ID, email address, phone number or login name. */
  who: string;
};

/** Find an account to add to an event's staff. For the event's host and managers. */
export type FindStaff = {
  /** The event's ID. */
  event_id: string;
  /** The account's user ID, email address, phone number or login name. */
  who: string;
};

/** The size limit of a list that has no further pages. */
export type FirstOnes = {
  /** The page size: 100 by default, at most 1,000. */
  limit?: number | null;
  /** Answer within 3 s, without the partitions that are down or late. See `is_partial`. */
  partial?: boolean;
};

/** Subscribe to notifications about an auction, or about one of the caller's holds. */
export type Follow = {
  /** The auction to follow. */
  auction_id?: string | null;
  /** To follow a hold instead: the ID of its event. */
  event_id?: string | null;
  /** The hold to follow. */
  hold_id?: string | null;
  /** `true` ends the subscription. */
  stop?: boolean;
};

/** The subscription was updated. */
export type Followed = {
};

/** A reference to a support request. */
export type ForRequest = {
  /** The ID of the desk. */
  desk_id: string;
  /** The ID of the request. */
  request_id: string;
};

/** Erase a user's personal data. Tickets, payments and bids are kept under a user ID that is no longer linked to a name. */
export type ForgetPerson = {
  /** The user to erase; defaults to the caller. Only managers may erase other users. */
  user?: string | null;
};

/** A lot of a sale, or a single auction. */
export type FoundLot = {
  /** The number of accepted bids. */
  bids: number;
  /** The lot's category, if it has one. */
  category?: string;
  /** When the lot ends, or ended. */
  ends_at: string;
  /** The ID of the sale, or of the single auction if `lot` is absent. */
  id: string;
  /** The number that the catalogue prints. */
  label?: string;
  /** Present for a live lot, whose `ends_at` is only an estimate until the clerk closes it. */
  live?: LiveStatus;
  /** The lot's number in the sale. */
  lot?: number;
  /** The number of typos tolerated in this match. */
  mistakes?: number;
  /** The number of search words that are not in the title. */
  not_in_title?: number;
  /** The ID of the lot's first picture. */
  picture?: string;
  /** The lot's location. */
  place?: string;
  /** The current price, or the starting price if there is no bid. */
  price: Money;
  /** The lot's status. */
  state: LotState;
  /** The lot's title. */
  title: string;
};

/** A page of search results. */
export type FoundLots = {
  /** The 100 largest categories, largest first, among the lots that match all filters except `category`. */
  categories: Array<LotGroup>;
  /** True if the list may be incomplete: partitions are missing, or a search reached its work limit. */
  is_partial?: boolean;
  /** The lots on this page. */
  lots: Array<FoundLot>;
  /** How many partitions did not answer. Only with `partial`. */
  missing_partitions?: number;
  /** The number of matching lots. */
  total: number;
};

/** The result of an order search. */
export type FoundOrders = {
  /** True if the list may be incomplete: partitions are missing, or a search reached its work limit. */
  is_partial?: boolean;
  /** How many partitions did not answer. Only with `partial`. */
  missing_partitions?: number;
  orders: Array<Order>;
  /** The orders' buyers and ticket holders, for staff with the right `orders`. `mail` is present only for users who bought or accepted a ticket themselves. */
  people: Array<BuyerName>;
};

/** A place in a waiting room, with its credential. */
export type FoundPlace = {
  ahead?: number;
  /** Lets anybody find this place and take it over. Keep it secret. */
  credential: string;
  estimate_s?: number;
  event_id: string;
  expires_at?: Time;
  /** The position in the order of joining, from 0. The published list is sorted by it. */
  number: number;
  /** Whether the caller holds the place. If not, they get no pass until they take it over with `take_place`. */
  own: boolean;
  pass?: string;
  position?: number;
  /** The user's name in the published list. */
  pseudonym: string;
  /** The position in the order of admission, from 0. */
  rank?: number;
  state: QueueState;
};

/** A gift. It names users by ID only. */
export type Gift = {
  /** The gift's ID, which is needed to withdraw it. */
  gift_id: string;
  /** The amount, if the gift is money. */
  money?: Money;
  /** The gift's status. */
  state: GiftState;
  /** The user who accepted the gift. */
  taken_by?: string;
  /** The ticket, if the gift is a ticket. */
  ticket?: OfferedTicket;
  /** When the gift returns to its sender, unless it is accepted first. */
  until: string;
};

/** The status of a gift. "offered": The gift is waiting to be accepted. "taking": The gift was accepted, and its ticket is being transferred. "accepted": The recipient has the gift. "declined": The recipient declined the gift. "withdrawn": The sender withdrew the gift. "lapsed": The gift was not accepted in time. "failed": The ticket was used, returned or transferred meanwhile, or its event is cancelled. */
export type GiftState = "offered" | "taking" | "accepted" | "declined" | "withdrawn" | "lapsed" | "failed";

/** Return tickets, as their holder or the event's staff. Their seats are free at once, and the order's buyer gets the refund. */
export type GiveBack = {
  /** The ID of the event. */
  event_id: string;
  /** The ID of the tickets' order. The holder of a transferred ticket gets it from `return_terms`. */
  order_id: string;
  /** The tickets to return. Defaults to all tickets of the order that the caller may return. */
  tickets?: Array<string> | null;
  /** Whether to refund into the buyer's wallet instead of the original payment method. Not for orders that were paid at the counter. */
  to_wallet?: boolean;
};

/** Give or withdraw consent for a purpose, such as announcements of other events. */
export type GiveConsent = {
  /** True to give consent, false to withdraw it. */
  is_given: boolean;
  /** The purpose, such as `news`: lower-case letters, digits and underscores, at most 60 bytes. */
  purpose: string;
};

/** The result of returning tickets. */
export type GivenBack = {
  /** The refunded amount. Absent if an external shop took the payment. */
  money?: Money;
  /** The seats that are free again. */
  seats: Array<string>;
};

/** The sales in one price group. */
export type GroupFigures = {
  /** The group's name. Absent for full-price tickets. */
  group?: string;
  /** The revenue from those tickets. */
  takings: Money;
  /** The number of valid tickets. */
  tickets: number;
};

/** A guest's token, with the field names of an OAuth token response. */
export type GuestLogin = {
  access_token: string;
  expires_in: number;
};

/** The effect of a hall edit, or of its dry run. */
export type HallEffect = {
  /** The number of seats added. */
  added: number;
  /** How many free seats cost at least as much as the cheapest sold seat that is taken out. */
  equal_free: number;
  /** The number of seats newly held back. */
  held_back: number;
  /** Whether the edit changes anything. */
  is_changed: boolean;
  /** How many of the seats taken out are on hold or being paid for. */
  on_hold: number;
  /** The amount paid for those tickets, which is the most that can be refunded. */
  paid: Money;
  /** How many users have those seats, and are notified. */
  people: number;
  /** The number of seats newly put on sale. */
  released: number;
  /** The number of seats with a new list price. */
  repriced: number;
  /** The number of seats taken out of the hall. */
  taken_out: number;
  /** How many of the seats taken out are sold. */
  tickets: number;
  /** The event's version after the edit. */
  version: number;
};

/** An imported seating plan. */
export type HallPlan = {
  /** The categories that have seats. */
  categories: Array<PlanCategory>;
  /** The format of the file. */
  format: PlanFormat;
  /** The value for the event's `about.landmarks`. */
  landmarks: Array<PlanLandmark>;
  /** Guesses and omissions, in English. */
  notes: Array<string>;
  /** The number of seats, including standing places and seats that are not on sale. */
  seats: number;
  /** The hall's sections, best first. Seats without a price cost `0` here. */
  sections: Array<PlanSection>;
  /** The plan's own title. */
  title?: string;
};

/** How a buyer gets their lots. "pickup": The buyer picks the lots up. "shipping": Lots that can be shipped are sent to the invoice's address. */
export type Handover = "pickup" | "shipping";

/** A ticket with its refund deadlines. */
export type HeldTicket = {
  /** The ticket's price group. */
  group?: string;
  /** The kind of row that the seat is in. Absent for a row of seats. */
  kind?: RowKind;
  /** When the ticket was checked in. */
  let_in?: string;
  /** The seat that was bought, if the organiser has replaced it. */
  moved_from?: string;
  /** The refunds on offer, earliest deadline first. The first one whose deadline has not passed applies. Empty if the ticket cannot be returned. */
  refunds: Array<RefundOffer>;
  /** The seat's label. */
  seat: string;
  /** The seats of a table that can only be returned together, including this one. */
  table?: Array<string>;
  /** The ID of the ticket. */
  ticket_id: string;
};

export type Hold = {
  expires_at: Time;
  hold_id: string;
  seats: Array<string>;
  total: Money;
};

/** The prices of a hold. */
export type HoldPrices = {
  /** When the hold expires. */
  expires_at: string;
  /** The ID of the hold. */
  hold_id: string;
  /** The price of each seat. */
  seats: Array<SeatPrice>;
  /** The sum of the seats' prices. */
  total: Money;
};

/** The result of a transfer. */
export type HostSet = {
  /** The host from now on. */
  host: string;
  /** The host until now; equal to `host` if nothing changed. */
  previous_host: string;
};

/** The host's current share of the event's revenue. */
export type HostSettlement = {
  /** The price of tickets without an order. An external shop took that money, so the other amounts exclude it. */
  by_shops: Money;
  /** The operator's commission on the amount left after refunds and fees. */
  commission: Money;
  /** The operator's fees for the valid tickets. */
  fees: Money;
  /** The host's share: `paid` less refunds, fees and commission. */
  for_host: Money;
  /** The amount that is refunded, or due to be. */
  gone_back: Money;
  /** The total that buyers paid, by all methods. */
  paid: Money;
  /** The tax included in `paid` less `gone_back`. */
  tax: Money;
};

/** The kinds of entity that have a host. "event": An event with its orders and its waiting room. "auction": A single auction with its item. "sale": A sale with lots. "artist": An artist's page. */
export type HostedKind = "event" | "auction" | "sale" | "artist";

/** The operator's share of ticket prices. Buyers pay nothing on top. */
export type HouseShare = {
  /** The commission on the price after the fee. */
  commission?: string;
  /** The fee per ticket, at most the ticket's price. */
  fee?: Money | null;
};

/** A step of an increment table. */
export type Increment = {
  from: Money;
  increment: Money;
};

/** The sales or check-ins in one interval. */
export type IntervalFigures = {
  /** The start of the interval. */
  at: string;
  /** The number of tickets sold, or of people checked in. */
  count: number;
  /** The total of the orders. Absent for check-ins. */
  money?: Money;
};

/** An invoice or a credit note. Its lines and sums never change. */
export type Invoice = {
  /** The entries that the staff recorded under this number since feature level 32, without their references. Unlike the page's `payments`, they do not move to a replacement. */
  bookings?: Array<RecordedPayment>;
  /** The buyer's user ID. */
  buyer: string;
  /** For a credit note: the number of the invoice that it corrects. */
  corrects?: number;
  /** The numbers of the lots that credit notes have cancelled. */
  credited?: Array<number>;
  /** The amount due while the invoice is open: the sum of the lines that are not credited, less `prepaid`. */
  due: Money;
  /** When payment is due. */
  due_at?: string;
  /** The reason why the buyer pays no tax. */
  exemption?: Exemption;
  /** When the lots were picked up or sent. */
  handed_over_at?: string;
  /** Whether won lots are picked up or shipped. */
  handover: Handover;
  /** Whether the buyer or their bank disputes the payment. */
  is_disputed?: boolean;
  /** When the document was issued. */
  issued_at: string;
  /** Until when the invoice keeps the buyer's name and address. */
  kept_until: string;
  /** One line per lot. */
  lines: Array<InvoiceLine>;
  /** A sale's invoices and credit notes share one sequence, from 1 and without gaps. */
  number: number;
  /** The buyer's paddle. */
  paddle: number;
  /** When the invoice was paid. */
  paid_at?: string;
  /** How the invoice was paid. */
  paid_with?: PaidWith;
  /** The part that recorded payments and the deposit have paid. After a reversal, it includes earlier online payments. */
  prepaid?: Money;
  /** For a credit note: the reason. */
  reason?: CreditReason;
  /** The printed number, including the sale's series. */
  reference: string;
  /** The amount of recorded payments that the auction house has yet to send back. */
  refund_due?: Money;
  /** The number of reminders sent to the buyer. */
  reminders?: number;
  /** The ID of the sale. */
  sale_id: string;
  /** The invoice's status. */
  state: InvoiceState;
  /** The sum of all lines. */
  total: Money;
};

/** Invoice the winner of a single auction for the price, tax included. This creates a sale with the auction's ID. */
export type InvoiceAuction = {
  /** The ID of an auction that has ended and is sold. */
  auction_id: string;
  /** The invoice's issuer. */
  issuer: Party;
  /** How many years the invoice keeps the buyer's name and address, as in a sale's terms. */
  keep_years?: number;
  /** The time until the invoice is due, in seconds. */
  pay_s?: number;
  /** The tax rate that the price includes. */
  tax?: string;
};

/** A lot on an invoice. */
export type InvoiceLine = {
  /** The buyer's cost for the lot. */
  cost: LotCost;
  /** The number that the catalogue prints. */
  label: string;
  /** The lot's number in the sale, from 1; not its catalogue label. */
  lot: number;
  /** The additional amount that the promoter pays. */
  promoter?: Money;
  /** The lot's title when the invoice was issued. */
  title: string;
};

/** Issue the invoice of a paid order, as its buyer or the event's staff. Repeating the call returns the same invoice. With another recipient, a credit note cancels the invoice and a new one replaces it. */
export type InvoiceOrder = {
  /** The ID of the event. */
  event_id: string;
  /** The ID of the order. */
  order_id: string;
  /** The recipient's name and address. */
  to: Party;
};

/** Invoice the lots that a paddle has won so far, before the sale ends. Lots that it wins later get another invoice. */
export type InvoicePaddle = {
  /** The buyer's paddle. */
  paddle: number;
  /** The ID of the sale. */
  sale_id: string;
};

/** An invoice with all details needed to print it. */
export type InvoicePage = {
  /** While the invoice is open: the account for bank transfers. */
  bank?: BankAccount;
  /** The buyer's name and address. Absent after `kept_until`, and for a single auction until the buyer provides them. */
  billing?: Party;
  /** The recorded money that came from the buyer's other invoices; negative if it went to them. */
  carried_over?: Money;
  /** The buyer's contact details. */
  contact?: Contact;
  /** While the invoice is open: the buyer's deposit, which `use_deposit` counts towards it. */
  deposit?: Money;
  /** The part of the invoice that the deposit has paid. */
  from_deposit?: Money;
  /** The refunds at the auction house's cost, which are not due again. */
  goodwill?: Money;
  /** The invoice's lines, totals and status. */
  invoice: Invoice;
  /** Whether the invoice is for a single auction, whose host arranges the handover. */
  is_single?: boolean;
  /** The issuer's name and address. */
  issuer: Party;
  /** The status of the buyer's last payment attempt, while the invoice is open. */
  payment?: InvoicePayment;
  /** The payments and refunds that the staff recorded. */
  payments?: Array<RecordedPayment>;
  /** The location of the lots. */
  place?: string;
  /** The refunds of online payments that the payment provider has not sent yet. */
  refund_pending?: Money;
  /** The sale's title. */
  sale_title: string;
  /** The sellers who owe the tax on their lots' hammer prices. */
  sellers?: Array<InvoiceSeller>;
  /** The date of supply: when the last of the lots ended. */
  supplied_at?: string;
  /** The sale's note on tax. */
  tax_note?: string;
  /** The carrier's tracking number. */
  tracking?: string;
  /** For the buyer: the provider's payment page. */
  url?: string;
};

/** The status of a payment attempt. "under_way": The wallet or the provider is processing it. "promised": The buyer's bank has yet to confirm it. The invoice does not lapse meanwhile. "too_little": The wallet's balance was too low. "declined": The provider declined it, or the buyer did not pay. */
export type InvoicePayment = "under_way" | "promised" | "too_little" | "declined";

/** A seller whom an invoice names as the supplier of lots. */
export type InvoiceSeller = {
  /** The seller's address. */
  address?: string;
  /** The numbers of the lots. */
  lots: Array<number>;
  /** The seller's name. */
  name?: string;
  /** The seller's VAT number. */
  tax_id?: string;
  /** For a seller with an account: their user ID. */
  user?: string;
};

/** The status of an invoice. "open": The invoice is waiting for payment. "paid": The invoice is paid. "credited": Credit notes have cancelled the whole invoice. "credit_note": This document is a credit note. */
export type InvoiceState = "open" | "paid" | "credited" | "credit_note";

/** The status of the invoice that a command named, or of the one that it issued. */
export type InvoiceStatus = {
  /** The invoice's number in the sale. */
  number: number;
  /** The invoice's status. A payment completes later, which `own_sale_changed` reports. */
  state: InvoiceState;
};

/** The event as it was at an order's checkout. */
export type InvoicedEvent = {
  /** The event's name. */
  name: string;
  /** When the event was to start. */
  starts_at: string;
  /** The venue's time zone, if it is not the operator's. */
  time_zone?: string;
  /** The venue's name. */
  venue: string;
};

/** Issue a statement for each of these consignors who has paid or reversed lots that are on no statement yet. */
export type IssueStatements = {
  /** At most 100 consignors' codes. */
  codes: Array<string>;
  /** The ID of the sale. */
  sale_id: string;
};

/** An item. */
export type Item = {
  /** The item's auction, while that is unfinished. */
  auction_id: string | null;
  category: string;
  description: string;
  images: Array<string>;
  item_id: string;
  name: string;
  owner_id: string;
};

export type ItemCreated = {
  item_id: string;
};

/** A feature of the seat map, such as a stage, a bar or a door. */
export type Landmark = {
  /** The floor that the landmark is on, if the seat map has several. */
  floor?: string | null;
  /** The text shown on the landmark. */
  label: string;
  /** The corners of the outline; a single point for a label without a shape. */
  outline: Array<Array<number>>;
};

/** The first online bid that would have been accepted, had it arrived before the hammer. */
export type LateBid = {
  /** The time from the hammer to the bid's arrival at the gateway, in ms. 0 if the bid arrived first, but was logged later. */
  after_ms: number;
  /** The ask at the hammer. */
  amount: Money;
  /** The lot's number in the sale, from 1; not its catalogue label. */
  lot: number;
  /** The bidder's paddle. */
  paddle: number;
};

/** The minimum reputation required of a bidder. */
export type LeastReputation = {
  /** The maximum number of unpaid invoices, withdrawn bids and disputed payments together. */
  faults?: number;
  /** The minimum number of paid invoices. */
  paid?: number;
};

/** Release some seats of a hold and keep the others. An open payment for the hold is closed. */
export type LeaveSeats = {
  /** The ID of the event. */
  event_id: string;
  /** The buyer's hold. */
  hold_id: string;
  /** The labels of the seats to release. */
  seats: Array<string>;
};

/** Check in a ticket. Each ticket can be checked in once. */
export type LetIn = {
  /** The time of the scan, for scans made offline and reported later. */
  at?: string | null;
  /** The scanned code. Without it, `ticket_id` and `seat` name a ticket whose holder the staff have identified by other means. */
  code?: string | null;
  /** The door's name, as the staff call it. */
  door?: string | null;
  /** The ID of the event. */
  event_id: string;
  /** The seat's label. */
  seat?: string | null;
  /** The ID of the ticket. */
  ticket_id?: string | null;
};

/** The fate of an online bid on a live lot. "accepted": The bid was placed. An absentee maximum may have outbid it at once. "below_ask": Another bid or the clerk raised the ask first. "not_open": The lot was not opened yet, or the hammer had fallen. "paused": The clerk had paused the lot. "over_limit": The bid exceeded the paddle's limit. "leading_already": The bidder was already leading, and the reserve was met. */
export type LiveBidOutcome = "accepted" | "below_ask" | "not_open" | "paused" | "over_limit" | "leading_already";

/** The result of an online bid on a live lot. A bid that lost a race is no error, because the sale records it. */
export type LiveBidResult = {
  /** Whether the bidder leads. */
  is_leading: boolean;
  /** The lot's state after the bid. */
  now: LotNow;
  /** Whether the bid was placed, or why not. */
  outcome: LiveBidOutcome;
  /** An accepted bid's receipt, as a signed C2SP note, if the request asked for it and the sale `has_receipts`. */
  receipt?: string;
};

/** The phase of a live lot. "waiting": The clerk has not opened the lot. It accepts absentee bids. "open": The lot accepts floor, phone and online bids. "fair_warning": Like `open`, but the hammer is about to fall. "paused": The lot accepts no bids until the clerk resumes. "closed": The lot was sold, passed or withdrawn. */
export type LivePhase = "waiting" | "open" | "fair_warning" | "paused" | "closed";

/** The state of a live lot in its ring. */
export type LiveStatus = {
  /** The channel of the leading bid. */
  channel?: BidChannel;
  /** During a fair warning: the end of the sale's grace time, if it has one. */
  hammer_from?: string;
  /** The lot's phase. */
  phase: LivePhase;
  /** The ring's number, from 1. */
  ring: number;
};

/** Log in with `who` and `code` or `password`, or with `link`, `passkey` or `provider`. A code or link for an email address without an account creates one. The caller's previous identity, as a guest or a user of the identity provider, is merged into the account. */
export type LogIn = {
  /** The one-time code that `request_code` sent. */
  code?: string | null;
  /** The version of the terms that the user accepts: `accounts.consent.version` of `GET /v1/login`. With any other text, a registration gets `consent_needed` and an existing account logs in. */
  consent?: string | null;
  /** The `device` token from an earlier login. Strangers' wrong passwords do not throttle a known device. */
  device?: string | null;
  /** With `surname`, instead of `name`. Like the next three fields, it is ignored if the account exists. */
  first_name?: string | null;
  /** This device's label in the list of sessions. */
  label?: string | null;
  /** The language of emails. Ignored if the user has already chosen one. */
  language?: string | null;
  /** The text after `#link=` in the email that `request_code` sent. */
  link?: string | null;
  /** A login name for the new account. The rejection `taken` leaves the code valid. */
  login?: string | null;
  /** The user's name. Ignored if they already have one. */
  name?: string | null;
  /** A new password; needs a code or link from an email. All other sessions end. */
  new_password?: string | null;
  /** An assertion from one of the account's passkeys. */
  passkey?: ShownPasskey | null;
  /** The account's password. */
  password?: string | null;
  /** A phone number with its country code. It is unconfirmed until `change_account` gets its code. */
  phone?: string | null;
  /** Log in to the account that is linked to the identity provider's token in this request. */
  provider?: boolean;
  /** After `second_factor_needed`: a code of the authenticator app, or a recovery code. Send the other fields again. */
  second_factor?: string | null;
  /** The user's surname. */
  surname?: string | null;
  /** An email address, a phone number or a login name. */
  who?: string | null;
};

/** Profile data from the identity provider. */
export type LoginProfile = {
  /** The user's email address. */
  mail?: string;
  /** The user's display name. */
  name?: string;
};

/** Refresh an order's status from the payment provider now, for example when the buyer returns from the payment page. */
export type LookAgain = {
  /** The ID of the event. */
  event_id: string;
  /** The ID of the order. */
  order_id: string;
};

/** An action of the auction house on a lot. "withdraw": Void the lot's bids. A sold lot can be withdrawn until the sale ends. "hold_back": Pause bidding. The lot is withdrawn if it is still held back a week after its planned end. "release": Resume bidding on a lot that was held back. */
export type LotAct = "withdraw" | "hold_back" | "release";

/** An accepted bid. Another bidder's maximum may have outbid it at once. */
export type LotBidTaken = {
  /** Whether the bidder leads. */
  is_leading: boolean;
  /** Whether the bidder's limit currently covers only part of their maximum. */
  is_limited?: boolean;
  /** The lot's state after the bid. */
  now: LotNow;
  /** The bid's receipt, as a signed C2SP note, if the request asked for it and the sale `has_receipts`. Keep it secret: it shows the amount. */
  receipt?: string;
};

/** The change to one lot. */
export type LotChange = {
  /** In a dry run: the reason why the lot would be rejected. */
  error?: string;
  /** The fields that change in an existing lot. */
  fields?: Array<LotField>;
  /** Whether the lot has bids, so that a change needs `confirm`. */
  has_bids?: boolean;
  /** Whether the lot is added. */
  is_new?: boolean;
  /** The label as the catalogue has it. */
  label: string;
  /** The lot's number in the sale. Absent for a new lot in a dry run. */
  lot?: number;
  /** The title before the edit, if the edit changes it. */
  previous_title?: string;
};

/** The total cost of a lot at a hammer price. */
export type LotCost = {
  /** The buyer's own bid. */
  hammer: Money;
  /** The buyer's premium, including a fixed fee. It goes to the auction house. */
  premium: Money;
  /** The cost of shipping; zero for pickup. */
  shipping: Money;
  /** The tax that an invoice shows, whether it is added to the other amounts or included in them. */
  tax: Money;
  /** The tax rate on the premium. */
  tax_percent: string;
  /** The parts of the cost that are taxed. */
  tax_rule: TaxRule;
  /** Each part's rate and tax. Absent in sales that were published below feature level 20. */
  taxes?: LotTaxes;
  /** The amount that the buyer pays. */
  total: Money;
};

/** Changes to one lot. Omitted fields keep their values. A new lot needs `title` and `start`. */
export type LotEdit = {
  /** For a new lot: the label of the lot that it follows. */
  after?: string | null;
  /** The category for searches across all sales. */
  category?: string | null;
  /** The optional fields to remove. */
  clear?: Array<LotField>;
  /** Whether the lot is timed, silent or live. */
  closing?: Closing | null;
  /** The tax on the commission. */
  commission_tax?: TaxRate | null;
  /** The condition report. */
  condition?: string | null;
  /** The consignor's code. A new code adds a consignor. */
  consignor?: string | null;
  /** The lot's description. */
  description?: string | null;
  /** The lot's end. After the first bid, it can only be moved later. */
  ends_at?: string | null;
  /** The high estimate. */
  estimate_high?: Money | null;
  /** The low estimate. */
  estimate_low?: Money | null;
  /** The lot's fixed fee. */
  fee?: Money | null;
  /** The party that remits the tax on the hammer price. */
  hammer_owed_by?: TaxDebtor | null;
  /** The tax on the hammer price. */
  hammer_tax?: TaxRate | null;
  /** The number that the catalogue prints. It matches a lot regardless of case, spaces and leading zeros. */
  label: string;
  /** The margin scheme that invoices name. */
  margin_goods?: MarginGoods | null;
  /** The IDs of uploaded pictures, main picture first. */
  pictures?: Array<string> | null;
  /** The lot's buyer's premium. */
  premium?: Array<PremiumTier> | null;
  /** The tax on premium, fee and shipping. */
  premium_tax?: TaxRate | null;
  /** The lowest price at which the lot is sold. After the first bid, it can only be lowered or removed. */
  reserve?: Money | null;
  /** The ring of a live lot. */
  ring?: number | null;
  /** The lot's section in this catalogue. */
  section?: string | null;
  /** The user who gets the proceeds. */
  seller?: string | null;
  /** The cost of shipping. */
  shipping?: Money | null;
  /** The lowest acceptable first bid. */
  start?: Money | null;
  /** The lot's tax rate. */
  tax?: string | null;
  /** The lot's tax rule. */
  tax_rule?: TaxRule | null;
  /** The lot's title. */
  title?: string | null;
};

/** The kind of a step in a lot's history. "bid": A paddle placed a bid, which does not necessarily lead. "bid_withdrawn": A paddle's bids were withdrawn. "doubled": The promoter has doubled a paddle's bid. "ended_late": The grid could not end the lot on time, so bidding continues for 30 seconds. "ended": The lot was sold or passed. "held_back": The auction house held the lot back. "released": The lot is no longer held back. "withdrawn": The auction house withdrew the lot, or took it back from its buyer. "added": The lot was added to the catalogue. "changed": The lot's catalogue entry was changed. "unpaid": The buyer did not pay. "second_offer": Another bidder accepted a second-chance offer. "called": The clerk opened a live lot. "skipped": The clerk returned a live lot to the waiting lots. "ask_changed": The clerk changed the ask or the increment. "fair_warning": The clerk gave fair warning, or the grace time started again after an outage. "paused": The clerk paused the bidding. "resumed": The clerk ended a pause or a fair warning. "undone": The clerk reverted a bid, an ask, an increment or the hammer. "reopened": The clerk continued the bidding after the hammer. "buyer_changed": The auction house gave the sold lot to another paddle. "sold_afterwards": The auction house sold the lot after its bidding. */
export type LotEvent = "bid" | "bid_withdrawn" | "doubled" | "ended_late" | "ended" | "held_back" | "released" | "withdrawn" | "added" | "changed" | "unpaid" | "second_offer" | "called" | "skipped" | "ask_changed" | "fair_warning" | "paused" | "resumed" | "undone" | "reopened" | "buyer_changed" | "sold_afterwards";

/** A field of a lot. "title": The lot's title. "pictures": The IDs of uploaded pictures, main picture first. "start": The lowest acceptable first bid. "closing": Whether the lot is timed, silent or live. "description": The lot's description. "condition": The condition report. "category": The category for searches across all sales. "section": The lot's section in this catalogue. "estimate_low": The low estimate. "estimate_high": The high estimate. "reserve": The lowest price at which the lot is sold. After the first bid, it can only be lowered or removed. "seller": The user who gets the proceeds. "consignor": The consignor's code. A new code adds a consignor. "shipping": The cost of shipping. "premium": The lot's buyer's premium. "fee": The lot's fixed fee. "tax": The lot's tax rate. "tax_rule": The lot's tax rule. "hammer_tax": The tax on the hammer price. "premium_tax": The tax on premium, fee and shipping. "commission_tax": The tax on the commission. "hammer_owed_by": The party that remits the tax on the hammer price. "margin_goods": The margin scheme that invoices name. "ends_at": The lot's end. After the first bid, it can only be moved later. "ring": The ring of a live lot. */
export type LotField = "title" | "pictures" | "start" | "closing" | "description" | "condition" | "category" | "section" | "estimate_low" | "estimate_high" | "reserve" | "seller" | "consignor" | "shipping" | "premium" | "fee" | "tax" | "tax_rule" | "hammer_tax" | "premium_tax" | "commission_tax" | "hammer_owed_by" | "margin_goods" | "ends_at" | "ring";

/** A section or a category. */
export type LotGroup = {
  /** The number of lots in the group. */
  lots: number;
  /** The name of the section or category. */
  name: string;
};

/** A lot as lists show it. */
export type LotLine = {
  /** Whether the lot is timed, silent or live. */
  closing: Closing;
  /** The high estimate. */
  estimate_high?: Money;
  /** The low estimate. */
  estimate_low?: Money;
  /** The number that the catalogue prints. */
  label: string;
  /** The current state of the bidding. */
  now: LotNow;
  /** The ID of its first picture. */
  picture?: string;
  /** The catalogue section that it is in. */
  section?: string;
  /** The lowest acceptable first bid. */
  start: Money;
  /** The lot's title. */
  title: string;
};

/** The current state of the bidding for a lot. */
export type LotNow = {
  /** While the lot is open: the minimum next bid for other bidders. For a silent lot, the starting price. */
  ask?: Money;
  /** The number of accepted bids. */
  bids: number;
  /** When the lot ends, or ended. */
  ends_at: string;
  /** The leader's paddle. */
  leader?: number;
  /** Present for a live lot, whose `ends_at` is only an estimate until the clerk closes it. */
  live?: LiveStatus;
  /** The lot's number. Lots are numbered from 1 in the order in which they are added. */
  lot: number;
  /** The price at which the leader gets the lot. */
  price?: Money;
  /** Whether the reserve is met. Absent if the lot has no reserve. */
  reserve_met?: boolean;
  /** The lot's status. */
  state: LotState;
  /** The number of the sale's step that last changed the lot. Of two states, the one with the higher step is newer. */
  step: number;
  /** The rule that set this price. */
  why?: PriceReason;
};

/** The sort order of lots. In every order, exact matches come first, and among them matches in the title. "end": Soonest end first; for ended lots, latest end first. "cheapest": Lowest price first. "dearest": Highest price first. */
export type LotOrder = "end" | "cheapest" | "dearest";

/** A lot with its description and bidding history. */
export type LotPage = {
  /** The catalogue entry. */
  about: NewLot;
  /** The number of the next lot in the catalogue. */
  next?: number;
  /** The current state of the bidding. */
  now: LotNow;
  /** The number of the previous lot in the catalogue. */
  previous?: number;
  /** For a silent lot, the 20 highest bids. */
  silent_bids?: Array<SilentBid>;
  /** The latest 20 steps, newest first. A live lot keeps 200. */
  steps: Array<PastStep>;
};

/** One lot of a catalogue. */
export type LotRead = {
  /** The lot's edit, without its pictures. */
  edit: LotEdit;
  /** The line or row on which the lot begins. */
  line: number;
  /** The lot's files among `picture_files`, in order. */
  pictures: Array<string>;
};

/** A page of a paddle's receipts for one lot. */
export type LotReceipts = {
  /** Whether the sale gives receipts. One that was created before feature level 40 does not. */
  has_receipts: boolean;
  /** At most 100 signed C2SP notes, oldest first. Each shows its bid's amount, even that of a secret maximum. */
  receipts: Array<string>;
  /** The number of receipts on all pages. */
  total: number;
};

/** A lot's result, with the root of a Merkle tree over all bids that the lot has accepted. Undone and withdrawn bids stay in it. */
export type LotSealed = {
  /** The time of the result. */
  at: string;
  /** The ID of the grid that made the seal. A restore changes it. */
  grid: string;
  /** The lot's number in the sale, from 1; not its catalogue label. */
  lot: number;
  /** Counts the lot's results from 1. A reopened lot, another buyer and a later sale each get a new seal. */
  number: number;
  /** For a sold lot: the hammer price. */
  price?: Money;
  /** How many of those bids made a step. The others are a leader's changes of their maximum. */
  public_bids: number;
  /** The latest restores during the sale, at most 8, oldest first. */
  restores?: Array<SaleRestore>;
  /** The root of their tree, as in RFC 6962. */
  root: TreeHash;
  /** The ID of the sale. */
  sale_id: string;
  /** The number of commitments. */
  size: number;
  /** The result. */
  state: LotState;
  /** The step of the result. The seal covers its grid's receipts with a lower `step`. */
  step: number;
  /** For a sold lot: the buyer's paddle. */
  winner?: number;
};

/** The status of a lot. "open": The lot accepts bids once its sale opens. "held_back": The lot accepts no bids and does not end. Existing bids remain valid. "sold": The lot was sold to its leading bidder. "passed": No bid reached the starting price or the reserve. "withdrawn": The auction house withdrew the lot, or took it back from its buyer. "unpaid": The buyer did not pay. */
export type LotState = "open" | "held_back" | "sold" | "passed" | "withdrawn" | "unpaid";

/** A step in a lot's history. `now.step` numbers the steps of a sale without gaps. */
export type LotStep = {
  /** For a silent lot: the bid's effective amount after the step. */
  amount?: Money;
  /** The kind of step. */
  event: LotEvent;
  /** The lot's state after the step. */
  now: LotNow;
  /** The paddle whose bid the step concerns. */
  paddle?: number;
  /** The ID of the sale. */
  sale_id: string;
};

/** The taxes in a lot's cost. */
export type LotTaxes = {
  /** The hammer price, if it is taxed. */
  hammer?: TaxedAmount;
  /** The party that remits the tax on the hammer price. */
  hammer_owed_by: TaxDebtor;
  /** For a lot under the margin scheme: the kind of goods. */
  margin_goods?: MarginGoods;
  /** Premium and shipping together. Under the margin scheme, an invoice must not show this tax. */
  premium: TaxedAmount;
};

/** The changes that an edit made, or would make. */
export type LotsEdited = {
  /** One entry for each lot of the request, in its order. */
  lots: Array<LotChange>;
};

/** A catalogue as requests. */
export type LotsRead = {
  /** The columns that were recognised. */
  columns: Array<ColumnOfField>;
  /** The consignors of whom the file has details. */
  consignors: Array<ConsignorEdit>;
  /** All fields that `map` can name. */
  fields: Array<string>;
  /** The headings of the columns that were not recognised. */
  ignored_columns: Array<string>;
  /** The lots, in the order of the file. Empty if a required column was not recognised, which `notes` then names. */
  lots: Array<LotRead>;
  /** The pictures that the file names and `picture_files` lacks. */
  missing_pictures: Array<string>;
  /** Those of them that may affect money. Import nothing until each is in `map` or `leave_out`. */
  money_columns: Array<string>;
  /** Remarks on how the file was read. */
  notes: Array<string>;
};

/** The result of adding or changing lots. */
export type LotsSet = {
  /** How many lots were added. */
  added: number;
  /** How many existing lots were changed. */
  changed: number;
  /** The lots' numbers, in the order of the request. */
  lots: Array<number>;
};

/** The type of an email or notification. "code": The confirmation code for a new email address. "tickets_ready": An order is paid and its tickets are ready. "ticket_came": Another user transferred a ticket to the recipient. "payment_failed": A payment was declined. "paid_too_late": A payment arrived after the seats were no longer available. "money_back": A refund was issued. "event_moved": An event was rescheduled or relocated. "event_cancelled": An event was cancelled. "payment_promised": A payment was made and is pending at the buyer's bank. "money_arrived": A pending refund has arrived. "money_came_back": The buyer's bank returned a refund. "money_in_wallet": Money was credited to the buyer's wallet. "payment_disputed": A payment is disputed at the buyer's bank, so its tickets cannot be checked in. "dispute_over": The dispute ended without a chargeback, and the tickets are valid again. "access_code": The code that upgrades the read-only access of an email link to full access. "login_code": The code and link to register, log in or verify a new email address. "phone_code": The code to log in with or verify a phone number. "account_changed": The account was changed. "gift_offered": Another user offers a ticket or money as a gift. "gift_accepted": A gift was accepted. "gift_returned": A gift was declined or expired. "outbid": The recipient was outbid. "won": The recipient won the lot. "lost": The recipient did not win the lot. "lot_soon": A lot ends soon. "hold_ending": A hold expires soon. "request_answered": A support desk replied to a request. "invoice_issued": An invoice was issued for lots won. "invoice_reminder": An invoice is still unpaid. "invoice_credited": A credit note cancels lots: they were not paid in time, or the auction house took them back. "invoice_paid": An invoice is paid. "nothing_won": A sale has ended, and the recipient owes nothing. "second_offer": A second-chance offer for a lot whose buyer did not pay. "bid_doubled": The promoter doubled the recipient's bid. "lot_withdrawn": A lot on which the recipient was leading was withdrawn from the sale. "proceeds_paid": The proceeds of the recipient's lots were credited to their wallet. "leading_again": The leading bid was withdrawn, so the recipient's bid leads. "seats_moved": The recipient was moved to other seats and has new tickets. "seats_taken_out": The recipient's seats were removed and will be refunded. "hold_taken_out": Seats that the recipient held but had not paid for were removed. "tickets_again": The organiser resent the tickets on request. "tickets_returned": The recipient returned tickets. "tickets_cancelled": The recipient's tickets are invalid: the organiser took them back, or their payment was reversed. "ticket_transferred": The recipient's ticket was transferred to another user. "gift_failed": An offered ticket was accepted, but could not be transferred. "ticket_invoice_corrected": The organiser replaced the invoice of the recipient's order. "lot_changed": The description of a lot on which the recipient has a bid was changed. "lot_end_moved": The end of a lot on which the recipient has a bid was moved. "sale_postponed": A sale was postponed. "reserve_met": A reserve was lowered, so the recipient's leading bid now meets it. "passed_lot_offer": A lot that did not reach its reserve is offered to the recipient. "payment_received": The auction house has received part of an invoice. "due_date_moved": An invoice's due date was moved. "bank_account_changed": The bank account for an open invoice was changed. "invoice_corrected": The auction house replaced a paid invoice. "sale_results": A sale has ended; the email lists the results of the recipient's lots. "consignment_changed": The terms of the recipient's consignment were corrected. "statement_issued": A seller's statement was issued. "seller_paid": The auction house has paid the recipient. "lot_awarded": The auction house has recorded the recipient as a lot's buyer. "lot_revoked": A lot is no longer sold to the recipient: it was reopened, or its buyer was corrected. "bid_entered": The auction house has entered a written bid for the recipient. "bid_cancelled": The auction house has undone or withdrawn a bid of the recipient. "lot_result_changed": The result of a lot that the recipient sells has changed. "payment_reversed": A payment no longer counts towards the recipient's invoice. "payout_corrected": A repayment or a reversal was booked on the recipient's account as a seller. "payment_expired": The time to pay for an order is over, and its seats are on sale again. "refund_failed": A refund for an event of the recipient has failed, and needs the staff. */
export type MailKind = "code" | "tickets_ready" | "ticket_came" | "payment_failed" | "paid_too_late" | "money_back" | "event_moved" | "event_cancelled" | "payment_promised" | "money_arrived" | "money_came_back" | "money_in_wallet" | "payment_disputed" | "dispute_over" | "access_code" | "login_code" | "phone_code" | "account_changed" | "gift_offered" | "gift_accepted" | "gift_returned" | "outbid" | "won" | "lost" | "lot_soon" | "hold_ending" | "request_answered" | "invoice_issued" | "invoice_reminder" | "invoice_credited" | "invoice_paid" | "nothing_won" | "second_offer" | "bid_doubled" | "lot_withdrawn" | "proceeds_paid" | "leading_again" | "seats_moved" | "seats_taken_out" | "hold_taken_out" | "tickets_again" | "tickets_returned" | "tickets_cancelled" | "ticket_transferred" | "gift_failed" | "ticket_invoice_corrected" | "lot_changed" | "lot_end_moved" | "sale_postponed" | "reserve_met" | "passed_lot_offer" | "payment_received" | "due_date_moved" | "bank_account_changed" | "invoice_corrected" | "sale_results" | "consignment_changed" | "statement_issued" | "seller_paid" | "lot_awarded" | "lot_revoked" | "bid_entered" | "bid_cancelled" | "lot_result_changed" | "payment_reversed" | "payout_corrected" | "payment_expired" | "refund_failed";

/** The kinds of goods under the margin scheme (article 226 (14) of the EU VAT directive). "second_hand": Second-hand goods. "works_of_art": Works of art. "antiques": Collector's items and antiques. */
export type MarginGoods = "second_hand" | "works_of_art" | "antiques";

/** An entry in a bidder's reputation. */
export type Mark = {
  /** When the mark was made. */
  at: string;
  /** The action that caused the mark. */
  deed: Deed;
  /** The ID of the mark. */
  mark_id: string;
  /** The bidder's objection, if there is one. */
  objection?: Objection;
  /** When the mark expires. */
  until: string;
  /** The bidder's user ID. */
  user: string;
};

/** The reason for a mark in a bidder's reputation. "paid": An invoice was paid. "unpaid": An invoice lapsed. "withdrawn": The bidder withdrew a bid from a timed lot, or from a silent lot in its last hour. "disputed": A chargeback was requested, or the staff recorded a dispute. */
export type MarkKind = "paid" | "unpaid" | "withdrawn" | "disputed";

/** Mark a request's messages as read. */
export type MarkRead = {
  /** The ID of the desk. Defaults to the main desk. */
  desk_id?: string | null;
  /** The ID of the request. */
  request_id: string;
  /** The number of the last message that was read. */
  upto: number;
};

/** Record that the auction house has paid consignors, or that they have repaid it. If one payout is invalid, none is recorded. */
export type MarkSellersPaid = {
  /** Whether the consignors paid the auction house, each at most their debt. */
  is_repayment?: boolean;
  /** Books the counter-entry of payouts, or with `is_repayment` of repayments, that were recorded by mistake. */
  is_reversal?: boolean;
  /** How the money was paid. */
  method?: PaymentMethod;
  /** At most 100 payouts. */
  payouts: Array<NewPayout>;
  /** The reference of the payment or the payment run. */
  reference?: string | null;
  /** The ID of the sale. */
  sale_id: string;
};

export type Money = {
  /** Decimal text with exactly the currency's minor digits. */
  amount: string;
  /** An ISO 4217 code. */
  currency: string;
};

/** Reschedule or relocate an event. Tickets ordered before can be returned for a full refund. A new spelling of the venue at the same time is only a correction, unless `return_until` is given. */
export type MoveEvent = {
  /** The ID of the event. */
  event_id: string;
  /** Until when tickets can be returned for a full refund: for two weeks by default, and at most until the event starts. */
  return_until?: string | null;
  /** When the event starts. */
  starts_at: string;
  /** The venue's time zone, such as `America/New_York`. Omit it to keep the current one. */
  time_zone?: string | null;
  /** The new venue. Omit it to keep the current one. */
  venue?: string | null;
};

/** Move a ticket's holder to another seat at the price already paid, and notify them. The old ticket becomes invalid. */
export type MoveTicket = {
  /** The ID of the event. */
  event_id: string;
  /** The seat's label. */
  seat: string;
  /** The ID of the ticket. */
  ticket_id: string;
  /** The label of the new seat, which must be free or held back. */
  to: string;
};

/** A movement of money, with the resulting balances. */
export type Moved = {
  /** The ID of the movement, which is the same for both parties, in reports and in SQL. */
  movement_id: string;
  /** The balances of the wallets that changed. */
  wallets: Array<Balance>;
};

/** The reason for a movement of money. "sent": Sent to another user. "received": Received from another user. "returned": A transfer could not be received, and was returned. "topped_up": Paid in. "withdrawal_held": Reserved for a withdrawal. "withdrawn": Paid out. "withdrawal_returned": A withdrawal failed, and the money was released. "exchanged": Exchanged for another currency. "tickets_held": Reserved for tickets. "tickets_released": Released because the tickets did not need it. "tickets_bought": Paid for tickets. "tickets_refunded": Refunded for returned tickets or a cancelled event. "gift_held": Reserved for a gift that is waiting to be accepted. "gift_released": Released because the gift was not accepted. "deposit_held": Reserved as the deposit for a sale, or as its promoter's budget. "deposit_released": A deposit or budget that is no longer needed was released. "deposit_taken": Taken by a sale for an unpaid invoice, or for doubled bids. "invoice_paid": Paid for an invoice. "sale_refunded": Refunded by a sale. "proceeds": A seller's proceeds from lots. "proceeds_reversed": A seller's proceeds were reversed, because the lot was taken back from its buyer. "sale_charged": Between the operator's accounts: a payment for a sale arrived at the provider. "sale_earned": Between the operator's accounts: the operator's share of a sale, or its reversal. "payment_recorded": Between the operator's accounts: the staff of a sale recorded a payment or a refund. "seller_paid": Between the operator's accounts: the staff of a sale paid a seller. "debt_set_off": Proceeds were set off against the seller's debt for lots that were taken back. "withdrawal_recorded": Paid out by hand. `with` is the manager, and `note` the payment method. "withdrawal_reversed": Such a record was a mistake, and was reversed. */
export type Movement = "sent" | "received" | "returned" | "topped_up" | "withdrawal_held" | "withdrawn" | "withdrawal_returned" | "exchanged" | "tickets_held" | "tickets_released" | "tickets_bought" | "tickets_refunded" | "gift_held" | "gift_released" | "deposit_held" | "deposit_released" | "deposit_taken" | "invoice_paid" | "sale_refunded" | "proceeds" | "proceeds_reversed" | "sale_charged" | "sale_earned" | "payment_recorded" | "seller_paid" | "debt_set_off" | "withdrawal_recorded" | "withdrawal_reversed";

/** A name as it was given at registration. */
export type NameParts = {
  /** The first name. */
  first_name: string;
  /** The surname. */
  surname: string;
};

/** A user with the name from their profile. */
export type NamedUser = {
  /** The user's name. */
  name?: string;
  /** The user's ID. */
  user: string;
};

/** A new auction. Give either `item` or `item_id`. */
export type NewAuction = {
  category?: string;
  currency: string;
  details?: Details | null;
  end_time: string;
  /** The estimated price range of a lot. */
  estimate?: {
  high: Amount;
  low: Amount;
} | null;
  increment?: Amount | null;
  increments?: Array<{
  from: Amount;
  increment: Amount;
}> | null;
  item?: NewItem | null;
  item_id?: string | null;
  reserve_price?: Amount | null;
  /** The rule that extends an auction after a late bid. */
  soft_close?: {
  extend_s: number;
  max_extensions?: number | null;
  window_s: number;
} | null;
  start_time: string;
  starting_price: Amount;
  title?: string | null;
  /** The rule for withdrawing bids. */
  withdrawal?: "forbidden" | "while_open";
};

/** A bid. */
export type NewBid = {
  amount: Amount;
  /** If given, it must be the auction's currency. */
  currency?: string | null;
};

/** An event. */
export type NewEvent = {
  about?: AboutEvent | null;
  artist?: string;
  billing?: EventBilling | null;
  codes?: Array<PriceCode> | null;
  /** Whether every buyer needs a confirmed email address, with one place and one seat limit for each mailbox. */
  confirmed_buyers?: boolean | null;
  currency: string;
  /** Whether the event gets a partition of its own, and nodes of its own while it is busy. Only for managers. */
  dedicated?: boolean;
  /** Whether the event is a draft: not listed, and not on sale, until `edit_event` publishes it. */
  draft?: boolean;
  /** Prices by group. */
  groups?: Array<PriceGroup> | null;
  /** How many guests of one network address can queue and buy without confirming an email address. 1,000 by default. */
  guests_per_address?: number | null;
  hold_seconds?: number | null;
  max_seats_per_buyer: number;
  name: string;
  /** When ticket sales end. Defaults to two hours after the start. */
  off_sale_at?: string | null;
  /** When ticket sales start. Required unless `opens_by_hand` is set. */
  on_sale_at?: string | null;
  /** Whether ticket sales wait until `edit_event` opens them, instead of `on_sale_at`. */
  opens_by_hand?: boolean;
  /** The time to pay, from the opening of a basket's first payment page: 5 to 60 minutes. With 0, the default, it ends five minutes after the hold would have. */
  pay_minutes?: number | null;
  /** Prices by date. */
  phases?: Array<PricePhase> | null;
  sections: Array<{
  /** The number of standing places. They form one row named `GA`. */
  capacity?: number | null;
  name: string;
  price: Amount;
  /** Lower ranks are better. Defaults to the section's position in the hall, from 1. */
  rank?: number | null;
  rows?: Array<{
  /** Wheelchair spaces. */
  accessible?: boolean | Array<string> | null;
  /** Seats that an aisle separates from the next seat. */
  aisles_after?: boolean | Array<string> | null;
  /** Seats for the companions of wheelchair users. */
  companion?: boolean | Array<string> | null;
  /** The floor plan that shows the row, if the hall has several. */
  floor?: string | null;
  /** Seats that only the counter sells, until they are released. */
  held_back?: boolean | Array<string> | null;
  name: string;
  /** The corners of a standing area or a table. */
  outline?: Array<Array<number>>;
  /** Each seat's coordinates: x to the right, y down. Neighbours are about 30 apart. */
  points?: Array<Array<number>>;
  /** Seats with a restricted view. */
  poor_view?: boolean | Array<string> | null;
  prices?: Array<{
  price: Amount;
  /** Some seats of a row: their names, or `true` for all. */
  seats: boolean | Array<string>;
}>;
  /** Lower ranks are better. Defaults to the row's position in its section, from 1. */
  rank?: number | null;
  /** A row's seats: a count, or a list of labels. */
  seats: number | Array<string>;
  /** Whether this is a standing area, whose places have no neighbours. */
  standing?: boolean | null;
  /** Whether its seats are sold together. */
  table?: boolean | null;
  /** Seats that are removed from the hall. */
  taken_out?: boolean | Array<string> | null;
}>;
  /** Whether all rows of the section are standing areas. */
  standing?: boolean | null;
}>;
  starts_at: string;
  /** The venue's time zone, such as `America/New_York`. Defaults to that of the city at the end of `venue`, else to the operator's. */
  time_zone?: string | null;
  venue?: string;
};

/** Either `seats` by their labels, at most 100, or a `quantity` of the best available, in one `section` or anywhere. */
export type NewHold = {
  /** Accept seats apart from each other if none are available together. */
  apart?: boolean | null;
  best_available?: boolean | null;
  /** An access or price code of the event. */
  code?: string | null;
  /** The pass from the event's waiting room, if it has one. */
  pass?: string | null;
  /** Choose the best available seats among those with this list price. */
  price?: Money | null;
  quantity?: number | null;
  seats?: Array<string> | null;
  section?: string | null;
  /** The total that the buyer was shown. If the actual total differs, nothing is held. */
  total?: Money | null;
  /** How many of the seats must be wheelchair spaces. */
  wheelchairs?: number | null;
};

/** An item, created by itself or with a new auction. */
export type NewItem = {
  category?: string;
  description?: string;
  images?: Array<string>;
  name: string;
};

/** A lot's catalogue entry. After the first bid, its costs and its start are fixed, and its reserve can only be lowered. */
export type NewLot = {
  /** For a new lot: the label of the lot that it follows, in the catalogue and in closing order. By default it comes last. */
  after?: string | null;
  /** The category under which searches across all sales find the lot. */
  category?: string | null;
  /** Whether the lot is timed, silent or live. */
  closing?: Closing;
  /** The condition report: wear and damage. */
  condition?: string | null;
  /** The auction house's code for the consignor, who is paid from the payout list. A new code adds a consignor. Visible only to the staff and the seller. */
  consignor?: string | null;
  /** The lot's description. */
  description?: string | null;
  /** An end time other than the one that the lot's position gives it. After the first bid, the end can only be moved later. */
  ends_at?: string | null;
  /** The high estimate. */
  estimate_high?: Money | null;
  /** The low estimate. */
  estimate_low?: Money | null;
  /** The lot's fixed fee. Defaults to the sale's. */
  fee?: Money | null;
  /** The number that the catalogue prints, such as `12` or `12A`. An existing label changes that lot; a new label adds a lot. */
  label: string;
  /** The IDs of uploaded pictures, main picture first. */
  pictures?: Array<string>;
  /** The lot's buyer's premium. Defaults to the sale's. */
  premium?: Array<PremiumTier> | null;
  /** The lowest price at which the lot is sold. Visible only to the staff and the seller. */
  reserve?: Money | null;
  /** The ring of a live lot, from 1 to 8. Defaults to 1. */
  ring?: number | null;
  /** The lot's section in this catalogue. */
  section?: string | null;
  /** The user who gets the proceeds; defaults to the host. Visible only to the staff and the seller. */
  seller?: string | null;
  /** The cost of shipping. If absent, the lot must be picked up. */
  shipping?: Money | null;
  /** The lowest acceptable first bid. */
  start: Money;
  /** The lot's tax rate. Defaults to the sale's. */
  tax?: string | null;
  /** The lot's tax rule. Defaults to the sale's. */
  tax_rule?: TaxRule | null;
  /** The lot's separate tax rates. Each defaults to the sale's. */
  taxes?: Taxes;
  /** The lot's title. */
  title: string;
};

/** The result of `navigator.credentials.create`. Binary fields are in base64url. */
export type NewPasskey = {
  /** Ignored: the algorithm is read from the authenticator data. */
  algorithm?: number | null;
  /** The response's `attestationObject`, with a key for ES256, EdDSA or RS256. */
  attestation_object?: string | null;
  /** The result of `getAuthenticatorData()`, instead of `attestation_object`. Some password managers lack that method. */
  authenticator_data?: string | null;
  /** The response's `clientDataJSON`. */
  client_data: string;
  /** The credential's `id`. */
  id: string;
  /** A name that helps the owner recognise the passkey. */
  label?: string | null;
  /** Ignored: the key is read from the authenticator data. */
  public_key?: string | null;
};

/** An amount paid to one consignor. */
export type NewPayout = {
  /** For a payout, at most the unpaid balance of the consignor's statements. */
  amount: Money;
  /** The consignor's code. */
  code: string;
  /** With `is_reversal`: the mistaken booking. Defaults to one of that method and amount: the caller's own, or else the latest. */
  reverses?: BookingId | null;
};

/** A waiting room. */
export type NewWaitingRoom = {
  /** The commitment to a secret that the host keeps, in hexadecimal. */
  commitment?: string | null;
  entries_max?: number | null;
  opens_at?: string | null;
  oversubscription_percent?: number | null;
  pass_seconds?: number | null;
  rate_per_minute: number;
};

/** A notification in a user's in-app list. */
export type News = {
  /** The ID of the auction, sale, support request or gift that it is about. */
  about?: string;
  /** When the notification was created. */
  at: string;
  /** The part of the account that changed. */
  change?: AccountPart;
  /** The event that it is about. */
  event_id?: string;
  /** The invoice number, if `about` is a sale. */
  invoice?: number;
  /** Whether the user has marked it as read. */
  is_read: boolean;
  /** The type of notification. */
  kind: MailKind;
  /** The lot number, if `about` is a sale. */
  lot?: number;
  /** The amount paid, refunded, given or bid. */
  money?: Money;
  /** The sequence number, which increases with each of the user's notifications. */
  number: number;
  /** The order that it is about. */
  order_id?: string;
  /** The seats that it is about. */
  seats?: Array<string>;
  /** The statement's number, if `about` is a sale. */
  statement?: number;
  /** The title of the lot or sale. */
  title?: string;
};

export type NotSoldReason = "no_bids" | "reserve_not_met" | "passed";

/** Record the handover or a dispute of a paid invoice. */
export type NoteInvoice = {
  /** Whether the buyer or their bank disputes the payment. A dispute counts in the buyer's reputation. */
  is_disputed?: boolean;
  /** Whether its lots were picked up or shipped. */
  is_handed_over?: boolean;
  /** Removes the named handover or dispute, which was recorded by mistake. */
  is_reversal?: boolean;
  /** The invoice's number in the sale. */
  number: number;
  /** The ID of the sale. */
  sale_id: string;
  /** The carrier's tracking number. Visible only to the buyer and the staff. */
  tracking?: string | null;
};

/** A user with an account received a notification. */
export type NotificationAdded = {
  /** The new notification. */
  news: News;
  /** The recipient's user ID. */
  user: string;
};

/** Object to one of the caller's marks. Each mark allows one objection. */
export type ObjectToMark = {
  /** The ground for the objection. */
  ground: ObjectionGround;
  /** The ID of the mark. */
  mark_id: string;
};

/** An objection to a mark. */
export type Objection = {
  /** When the objection was made. */
  at: string;
  /** The manager who decided the objection. */
  decided_by?: string;
  /** The ground for the objection. */
  ground: ObjectionGround;
  /** The objection's status. */
  state: ObjectionState;
};

/** The ground for an objection to a mark. Explanations go into a support request. "paid": The invoice was paid. "not_me": Another person used the account. "not_as_described": The lot was not as described. "mistyped": The amount was a typo. "other": Any other ground. */
export type ObjectionGround = "paid" | "not_me" | "not_as_described" | "mistyped" | "other";

/** The status of an objection. "open": The mark counts until a manager decides, for at most thirty days. "struck": The objection was upheld, and the mark no longer counts. "stands": The objection was rejected, and the mark stays. */
export type ObjectionState = "open" | "struck" | "stands";

/** Reputation marks that their owners have disputed. */
export type Objections = {
  /** True if the list may be incomplete: partitions are missing, or a search reached its work limit. */
  is_partial?: boolean;
  /** At most 200, the oldest objection first. */
  marks: Array<Mark>;
  /** How many partitions did not answer. Only with `partial`. */
  missing_partitions?: number;
};

/** Offer a ticket or money as a gift. It is transferred when accepted, and returns to the sender after seven days otherwise. */
export type OfferGift = {
  /** The language of that email, unless the recipient's account sets one. */
  language?: string | null;
  /** The email address that gets the link. Without it, the caller shares the link. */
  mail?: string | null;
  /** Money from the caller's wallet, instead of `ticket`. It is reserved meanwhile. */
  money?: Money | null;
  /** One of the caller's tickets. It stays valid until the gift is accepted. */
  ticket?: WhichTicket | null;
};

/** Offer a lot that did not reach its reserve to its best bidder, who may accept with `answer_second_offer`. */
export type OfferLot = {
  /** The lot's number in the sale, from 1; not its catalogue label. */
  lot: number;
  /** The hammer price that the seller accepts. Defaults to the best bid. */
  price?: Money | null;
  /** The ID of the sale. */
  sale_id: string;
};

/** A gift as the holder of its link sees it. */
export type OfferedGift = {
  /** The sender's first name and the initial of their last name. */
  from_name?: string;
  /** The gift's ID, which is needed to withdraw it. */
  gift_id: string;
  /** The amount, if the gift is money. */
  money?: Money;
  /** `page` with the link, as a QR code in SVG. */
  qr?: string;
  /** The gift's status. */
  state: GiftState;
  /** The user who accepted the gift. */
  taken_by?: string;
  /** The ticket, if the gift is a ticket. */
  ticket?: OfferedTicket;
  /** When the gift returns to its sender, unless it is accepted first. */
  until: string;
};

/** A ticket that is offered as a gift. */
export type OfferedTicket = {
  /** The ID of the event. */
  event_id: string;
  /** The seat's label. */
  seat: string;
  /** The ticket's ID while the sender has it. */
  ticket_id: string;
};

/** An event as its host and staff see it. */
export type OfficeWithPeople = {
  /** How much each code is used. Empty without the right `edit`. */
  code_uses: Array<CodeUse>;
  /** The discount and presale codes. Empty without the right `edit`. */
  codes: Array<PriceCode>;
  /** The last 200 activity entries, newest first. Empty without the right `edit`. */
  deeds: Array<EventDeed>;
  /** The event's host. Nodes of older builds leave it out. */
  host?: string;
  /** Whether holders of seats that were taken out are still being reseated or refunded. */
  is_clearing: boolean;
  /** True if the list may be incomplete: partitions are missing, or a search reached its work limit. */
  is_partial?: boolean;
  /** The caller's rights in this event. */
  may: Array<Right>;
  /** How many partitions did not answer. Only with `partial`. */
  missing_partitions?: number;
  /** The event's staff and the users in its activity log, if they have a profile. */
  people: Array<BuyerName>;
  /** The codes whose limit also counts on other dates of the show. Empty without the right `edit`. */
  shared_codes?: Array<SharedCodeUse>;
  /** The public view. */
  show: Show;
  /** The editable settings. Only with the right `edit`. */
  terms?: ShowTerms;
};

/** An order of seats, paid or not yet paid. */
export type Order = {
  /** The buyer's user ID. */
  buyer: string;
  /** The details of a sale at the counter. Absent for other orders. */
  counter?: AtCounter;
  /** Disputes and chargebacks by the buyer's bank. While a dispute is open, the tickets cannot be checked in. */
  disputes?: Array<Dispute>;
  /** The ID of the event. */
  event_id: string;
  /** The latest that `pay_until` can become for these seats, through all waits and edits. Only a payment that is pending at a bank may take longer. */
  final_deadline?: string;
  /** The part of the total that is paid from the buyer's wallet. */
  from_wallet?: Money;
  /** The number of the order's invoice within the event. */
  invoice?: number;
  /** The ID of the order, which is the ID of its former hold. The payment provider uses it for the payment too. */
  order_id: string;
  /** When the checkout started. */
  ordered_at: string;
  /** The payment deadline, while the buyer can pay. When the payment page opens, it moves later by the wait for the page. */
  pay_until?: string;
  /** The provider's reference for the payment. */
  payment_reference?: string;
  /** Present while the order waits for its payment page. `checkout_queue` has its position. */
  queued?: CheckoutQueueEntry;
  /** Whether the law requires a second receipt when the event takes place. */
  receipt_due?: boolean;
  /** The order's refunds, pending and completed. */
  refunds?: Array<Refund>;
  /** The order that now has these seats, because the buyer added other seats before paying. */
  replaced_by?: string;
  /** The labels of the ordered seats. */
  seats: Array<string>;
  /** The order's status. */
  stage: Stage;
  /** The version of the event's terms at checkout, from 0. The order keeps that return policy, fee and tax rate. */
  terms_version?: number;
  /** The order's valid tickets. */
  tickets?: Array<OrderTicket>;
  /** The total price. */
  total: Money;
  /** The provider's payment page, while the buyer can pay. */
  url?: string;
};

/** An order has changed. */
export type OrderChanged = {
  /** The order's new state. */
  order: Order;
};

/** A ticket of an order. */
export type OrderTicket = {
  /** The ticket's price group. */
  group?: string;
  /** Whether the ticket was sold with a table. Its holder can return it only with the order's other tickets at that table. */
  is_at_table?: boolean;
  /** When the ticket was checked in. */
  let_in?: string;
  /** The seat that was bought, if the organiser took it out. The ticket can then be returned for a full refund until the event starts. */
  moved_from?: string;
  /** The ticket's holder, if that is not the buyer. */
  passed_to?: PassedTo;
  /** The price paid for the ticket. */
  price: Money;
  /** The part of the price that the staff have refunded while the ticket stayed valid. */
  refunded?: Money;
  /** The seat's label. */
  seat: string;
  /** The ID of the ticket. */
  ticket_id: string;
};

/** What the buyers of an origin share. "address": An IPv4 address, or the /56 of an IPv6 address. "mailbox": An email address with its aliases. */
export type OriginKind = "address" | "mailbox";

/** What a removal has ended. */
export type OriginRemoved = {
  /** Whether the call reached its limit of 500 places and holds, and must be repeated. */
  has_more: boolean;
  /** Places and passes in the waiting room. */
  places: number;
  /** The seats of the holds. Those whose payment a bank has promised stay on hold. */
  seats: number;
};

/** The buyers from one network address or mailbox. */
export type OriginSummary = {
  /** How many user IDs are counted. */
  buyers: number;
  /** Seats on hold. */
  held: number;
  /** What the buyers share. */
  kind: OriginKind;
  /** A hash that is different for each event, and does not reveal the address. */
  origin_id: string;
  /** Places and passes in the waiting room. */
  places: number;
  /** Whether the staff has removed the address, so that its guests must confirm an email address. */
  removed?: boolean;
  /** Valid tickets that these buyers own or have transferred. */
  sold: number;
  /** Further guests of the address, who have a reserved place and have not confirmed an email address. */
  unconfirmed: number;
};

/** List the 50 network addresses and mailboxes that have the most places and seats of an event. */
export type OriginsQuery = {
  /** The ID of the event. */
  event_id: string;
};

/** How an auction ended. */
export type Outcome = {
  amount: Money;
  bid_id: string;
  own?: true;
  sold: true;
  /** The winner's alias. */
  winner: string;
} | {
  own?: true;
  reason: NotSoldReason;
  sold: false;
};

/** The current state of a user's wallets, payments, orders and support requests. */
export type Own = {
  /** The user's orders, newest first. */
  orders: Array<Order>;
  /** Pending top-ups and withdrawals. */
  payments: Array<Payment>;
  /** The user's support requests, newest first. */
  requests?: Array<OwnRequest>;
  /** The user's ID, which other users send money and tickets to. */
  user: string;
  /** One wallet per currency. */
  wallets: Array<WalletView>;
};

/** An account, without its secrets. */
export type OwnAccount = {
  /** Whether the account has a password. */
  has_password: boolean;
  /** Whether logins need a code of an authenticator app. */
  has_totp: boolean;
  /** The login name, if one is set. */
  login?: string;
  /** The email address, which receives emails and identifies the account. */
  mail: string;
  /** Earlier user IDs of the owner, merged into this account with their purchases. */
  moved_in: Array<string>;
  /** Whether roles of the caller's own account do not count, because this login has no second factor. */
  needs_second_factor: boolean;
  /** The passkeys that can log in to the account. */
  passkeys: Array<OwnPasskey>;
  /** The phone number, if one is set. */
  phone?: string;
  /** The number of unused recovery codes. */
  recovery_codes_left: number;
  /** The account's staff roles. */
  roles: Array<StaffRole>;
  /** The active sessions. */
  sessions: Array<OwnSession>;
  /** The account's user ID. */
  user: string;
};

/** A bidder's own bid. */
export type OwnBid = {
  amount: Money;
  at: Time;
  auction_id: string;
  bid_id: string;
  leads: boolean;
  number: number;
  status: AuctionStatus;
  withdrawn: boolean;
};

/** A gift as its sender sees it. */
export type OwnGift = {
  /** The gift's ID, which is needed to withdraw it. */
  gift_id: string;
  /** The text after `/gift#` in the URL of the gift's page. Present while the offer is open. */
  link?: string;
  /** The amount, if the gift is money. */
  money?: Money;
  /** The gift's status. */
  state: GiftState;
  /** The user who accepted the gift. */
  taken_by?: string;
  /** The ticket, if the gift is a ticket. */
  ticket?: OfferedTicket;
  /** The recipient's email address. */
  to_mail?: string;
  /** When the gift returns to its sender, unless it is accepted first. */
  until: string;
};

/** The gifts that a user has offered. */
export type OwnGifts = {
  /** Newest first. */
  gifts: Array<OwnGift>;
};

/** A buyer's open hold. */
export type OwnHold = {
  event_id: string;
  expires_at: Time;
  hold_id: string;
  seats: Array<string>;
  total: Money;
};

/** A lot that the user watches or has bid on. */
export type OwnLot = {
  /** Whether the user watches it. */
  is_watched?: boolean;
  /** The lot's summary. */
  lot: LotLine;
  /** The user's maximum, or its reach once it is beaten. For a silent lot, the user's bid. */
  maximum?: Money;
  /** Whether the user may withdraw the bid until the lot ends, without a mark: its description changed, or the bid was revived. */
  may_withdraw_freely?: boolean;
  /** The hammer price of that offer, if it is not the user's own bid. */
  offered_price?: Money;
  /** The deadline of an offer to buy the lot, because its buyer did not pay or it did not reach its reserve. */
  offered_until?: string;
  /** The amount that the promoter has added to the bid. */
  promoter?: Money;
};

/** The caller's notifications. */
export type OwnNews = {
  /** Newest first, at most 50. Empty for users without an account. */
  news: Array<News>;
};

/** A user's orders. */
export type OwnOrders = {
  /** The tickets of those orders that were returned or cancelled. */
  cancelled_tickets?: Array<CancelledTicket>;
  /** The user's orders, newest first. */
  orders: Array<Order>;
};

/** A passkey of an account. */
export type OwnPasskey = {
  /** The credential ID, for `remove_passkey`. */
  id: string;
  /** The name that the owner gave the passkey. */
  label: string;
  /** When it was added. */
  since: string;
};

/** A support request as its client sees it. */
export type OwnRequest = {
  /** The object that it refers to, if any. */
  about?: About;
  /** The ID of the desk. */
  desk_id: string;
  /** When it was filed. */
  filed_at: string;
  /** The number of messages from both sides. */
  messages: number;
  /** The request's reference number within the desk, from 1. */
  number: number;
  /** The ID of the request. */
  request_id: string;
  /** The current status. */
  status: RequestStatus;
  /** The number of replies that the client has not read. */
  unread: number;
  /** When the latest message was written. */
  written_at: string;
};

/** One of the user's own requests has changed. */
export type OwnRequestChanged = {
  /** The request's new state. */
  request: OwnRequest;
  /** The request's client. */
  user: string;
};

/** A user's support requests. */
export type OwnRequestList = {
  /** The requests, newest first. */
  requests: Array<OwnRequest>;
};

/** A user's paddle, lots and invoices in a sale. No other user can get this view, not even a manager. */
export type OwnSale = {
  /** The name and address for the bidder's invoices. Absent once they are no longer needed. */
  billing?: Party;
  /** The contact details from the registration. */
  contact?: Contact;
  /** The provider's page for paying the deposit, while that payment is open. */
  deposit_url?: string;
  /** The numbers of older ones that did not fit. Get each with `invoice`. */
  earlier_invoices?: Array<number>;
  /** Their invoices and credit notes: the newest ones, up to about 8 MiB. */
  invoices: Array<Invoice>;
  /** Whether the caller is staff of the sale. */
  is_staff?: boolean;
  /** The lots that the user watches or has bid on, at most 500. */
  lots: Array<OwnLot>;
  /** The user's paddle, if they have registered. */
  paddle?: Paddle;
  /** The sale's terms and status. */
  sale: SaleHead;
  /** How many of the lots the user is selling; `sale_account` lists them. */
  selling?: number;
  /** The part of the limit that is used by lots that the bidder leads or has won. */
  used?: Money;
};

/** A user's paddle, payment, invoice or second-chance offer has changed. `my_sale` returns the details. */
export type OwnSaleChanged = {
  /** The ID of the sale. */
  sale_id: string;
  /** The affected user. */
  user: string;
};

/** The sales in which a user takes part. */
export type OwnSales = {
  /** True if the list may be incomplete: partitions are missing, or a search reached its work limit. */
  is_partial?: boolean;
  /** How many partitions did not answer. Only with `partial`. */
  missing_partitions?: number;
  /** At most 100 sales, latest end first. */
  sales: Array<OwnSale>;
};

/** A login on one device. */
export type OwnSession = {
  /** Whether this is the caller's session. */
  is_this: boolean;
  /** The label that the device sent at login. */
  label: string;
  /** When it was last used, to the hour. */
  seen_at: string;
  /** The session's ID, for `end_session`. */
  session_id: string;
  /** The time of the login. */
  since: string;
};

/** A buyer's ticket. */
export type OwnTicket = {
  /** Signed. It can be verified offline with the key from `/v1/ticket-key`. */
  code: string;
  event_id: string;
  payment_reference: string;
  price: Money;
  seat: string;
  ticket_id: string;
};

/** A registration for a sale. */
export type Paddle = {
  /** Whether the promoter may double the bidder's bids. */
  agrees_to_promoter: boolean;
  /** The deposit's status. The bidder can bid while it is `not_needed`, `in_wallet`, `on_card`, `charged` or `applied`. */
  deposit: DepositState;
  /** The reason why the bidder pays no tax. */
  exemption?: Exemption;
  /** Whether won lots are picked up or shipped. */
  handover: Handover;
  /** The paddle's holder, unless that is a user. */
  kind?: PaddleKind;
  /** The maximum sum of the lots that the bidder leads or has won. */
  limit?: Money;
  /** Whether the deposit was `applied` during the sale. The bidder must then register again before they can bid. */
  needs_new_deposit?: boolean;
  /** The bidder's public number, from 1. Paddle 0 is the promoter. */
  paddle: number;
  /** The ID of the sale. */
  sale_id: string;
  /** The bidder's user ID. */
  user: string;
};

/** The holder of a paddle. "user": A user who has registered themselves. "desk": A bidder whom the staff has registered. The user ID is derived, and has no account. "room": All floor bidders whose paddle the clerk has not entered yet. This paddle never wins a lot. */
export type PaddleKind = "user" | "desk" | "room";

/** A paddle as the staff sees it. */
export type PaddleLine = {
  /** The name and address for the bidder's invoices. Absent once they are no longer needed. */
  billing?: Party;
  /** The contact details from the registration. */
  contact?: Contact;
  /** Whether the bidder is a manager, or was one when they registered or bid. A manager may have read reserves before registering. */
  is_manager?: boolean;
  /** The paddle's number, limit and deposit. */
  paddle: Paddle;
  /** The bidder's reputation index when they last registered, from 0 to 100. */
  reputation?: number;
  /** Others with the bidder's mailbox or billing details. */
  similar?: Array<SimilarAccount>;
  /** The number of won lots that `invoice_paddle` would invoice. */
  uninvoiced?: number;
  /** The part of the limit that is used by lots that the bidder leads or has won. */
  used: Money;
};

/** Selects a page of a list. */
export type Paging = {
  /** The `next` value of the previous page. */
  after?: string | null;
  /** The page size: 100 by default, at most 1,000. */
  limit?: number | null;
};

/** How an order was paid. "online": At a payment provider, or from a wallet. "cash": In cash at the counter. "terminal": By card at the counter, on a terminal that is not connected to the grid. */
export type PaidBy = "online" | "cash" | "terminal";

/** The payment that completed an invoice. "wallet": The buyer's wallet. "provider": A card or another method on the payment provider's page. "deposit": The buyer's deposit. "recorded": A payment that the staff recorded. The invoice's page has its method. */
export type PaidWith = "wallet" | "provider" | "deposit" | "recorded";

/** The part that somebody has in a sale. "staff": The host, a member of the staff, or the issuer of the invoices. "seller": A seller or a consignor. "bidder": The holder of another paddle. */
export type PartInSale = "staff" | "seller" | "bidder";

/** The issuer or recipient of an invoice. */
export type Party = {
  /** The postal address, with line breaks. */
  address: string;
  /** The name of a person or company. */
  name: string;
  /** The VAT number. */
  tax_id?: string | null;
};

/** Transfer a ticket to another user. The old ticket becomes invalid. */
export type PassOn = {
  /** The ID of the event. */
  event_id: string;
  /** The seat's label. */
  seat: string;
  /** The ID of the ticket. */
  ticket_id: string;
  /** The recipient's user ID. */
  to: string;
};

/** The result of transferring a ticket, or of moving it to another seat. */
export type PassedOn = {
  /** The seat's label. */
  seat: string;
  /** The ID of the new ticket. Only its holder gets its code. */
  ticket_id: string;
  /** The holder's user ID. */
  to: string;
};

/** The holder of a transferred ticket. */
export type PassedTo = {
  /** The hold under which the box office keeps the ticket. */
  hold_id: string;
  /** Whether the holder accepted it as a gift; `pass_on` transfers a ticket without their consent. */
  is_accepted?: boolean;
  /** The holder's user ID. */
  user: string;
};

/** An entry in a lot's history. */
export type PastStep = {
  /** When the step happened. */
  at: string;
  /** For a live lot: the channel of the leading bid after the step. */
  channel?: BidChannel;
  /** The kind of step. */
  event: LotEvent;
  /** For a live lot: whether the step was undone, or its bid withdrawn. */
  is_undone?: boolean;
  /** The leading paddle after the step. */
  leader?: number;
  /** The paddle whose bid the step concerns. */
  paddle?: number;
  /** The price after the step. Absent if a step that no longer counts drew it from a maximum. */
  price?: Money;
  /** The step's number, counted across the whole sale. */
  step: number;
  /** The rule that set this price. */
  why?: PriceReason;
};

/** Start paying the amount due on one of the caller's invoices. */
export type PayInvoice = {
  /** The invoice's number in the sale. */
  number: number;
  /** How to pay. A deposit that is held in the wallet counts towards the amount. */
  pay_with?: PayWith;
  /** The ID of the sale. */
  sale_id: string;
};

/** A payment method. "wallet": The payer's wallet. "provider": A card or another method on the payment provider's page. */
export type PayWith = "wallet" | "provider";

/** A payment into or out of a wallet. */
export type Payment = {
  /** Why the payment page is no longer offered. Such a payment does not count towards the limit of open payments. */
  detail?: PaymentDetail;
  /** The amount of the payment. */
  money: Money;
  /** The ID of the payment, which the payment provider uses too. */
  payment_id: string;
  /** The payment's status. */
  stage: PaymentStage;
  /** The provider's payment page, once it is known. */
  url?: string;
};

/** A payment's status has changed. */
export type PaymentChanged = {
  /** The payment's new state. */
  payment: Payment;
  /** The wallet's owner. */
  user: string;
};

/** Additional status of an open payment. "ended": The user abandoned the payment. Money that arrives anyway is credited to them. "left": The user did not pay in time, and the provider cannot close its page. Money that arrives anyway is credited to them. "promised": The user has paid, and the payment is pending at their bank. */
export type PaymentDetail = "ended" | "left" | "promised";

/** A way to pay that the staff records by hand. "bank_transfer": A bank transfer. "cash": Cash at the counter. "cheque": A cheque. "card_terminal": A card terminal that is not connected to the grid. */
export type PaymentMethod = "bank_transfer" | "cash" | "cheque" | "card_terminal";

/** The sales by one payment method. */
export type PaymentMethodFigures = {
  /** The part of the total that is refunded, or due to be. */
  gone_back: Money;
  /** The number of paid orders. */
  orders: number;
  /** The total of those orders. */
  paid: Money;
  /** The payment method. */
  way: PaidBy;
};

/** The status of a payment. "opening": A payment page has been requested from the provider. "open": The user can pay at `url`. "paying_out": Money is being paid out. "paid": The payment is complete. "declined": The provider or the user's bank declined the payment. "lapsed": The user did not pay in time. */
export type PaymentStage = "opening" | "open" | "paying_out" | "paid" | "declined" | "lapsed";

/** A user's profile. */
export type Person = {
  /** The consents that the user has given or withdrawn. */
  consents?: Array<Consent>;
  /** The language of emails, such as `de`. */
  language?: string;
  /** The name and address from the identity provider, as a fallback for the profile. Filled in by the gateway. */
  login?: LoginProfile;
  /** The confirmed email address. */
  mail?: string;
  /** Whether the mail server rejected the address as unknown. Notifications are not emailed until it is entered again. */
  mail_unknown?: boolean;
  /** Topics for which the user gets no emails. */
  muted?: Array<Subject>;
  /** Topics for which the user gets no push notifications. */
  muted_push?: Array<Subject>;
  /** The name printed on tickets. */
  name?: string;
  /** The first name and the surname from the registration, until the name is changed. */
  name_parts?: NameParts;
  /** A new email address that is not confirmed yet. */
  new_mail?: string;
  /** Orders bought under a name other than the current one. Their tickets keep that name. */
  ticket_names?: Array<TicketName>;
  /** The phone number from the registration, until `change_account` confirms, replaces or removes it. It cannot log in. */
  unconfirmed_phone?: string;
};

/** The result of a profile or account command. */
export type PersonSaved = {
  /** Whether a code is being emailed, which the user must enter next. */
  needs_code: boolean;
};

/** The personal data that is stored under a user ID. It has no secret that gives access or reveals a maximum bid. */
export type PersonalData = {
  /** The name under which the user answers requests at the main desk. */
  desk_name?: string;
  /** The gifts that the user has offered, newest first. */
  gifts: Array<ExportedGift>;
  /** The latest notifications, newest first. */
  notifications: Array<News>;
  /** The wallets, and the orders and support requests that are not archived. */
  overview: Own;
  /** The user's marks as a bidder. */
  reputation: Reputation;
};

/** Get the personal data that is stored under a user ID, other than the profile and the account. */
export type PersonalDataQuery = {
  /** The user's ID. */
  user: string;
};

/** Seat prices during one phase. */
export type PhasePrices = {
  /** The phase's name. */
  name: string;
  /** The phase's price for each of the accompanying list prices, in the same order. */
  prices: Array<Money>;
  /** When the phase ends. */
  until: string;
};

/** Seats that have one price. */
export type PlanCategory = {
  /** Whether all its seats are held back. */
  held_back: boolean;
  /** The name in the plan. */
  name: string;
  /** Absent if neither the plan nor the request gives a price. */
  price?: string;
  /** The number of seats. */
  seats: number;
};

/** The format of a seating plan. "pretix": A seating plan of pretix. "seatsio": A chart of seats.io. "seatmap_pro": A draft for the editor of Seatmap.pro. "table": A table of ranges or seats. "spacegrid": A hall in the API's own format. */
export type PlanFormat = "pretix" | "seatsio" | "seatmap_pro" | "table" | "spacegrid";

/** A labelled shape, such as a stage or a bar. */
export type PlanLandmark = {
  /** The landmark's floor, if the hall has several. */
  floor?: string;
  /** The text on the landmark. */
  label: string;
  /** The corners of its outline; a single point for a text. */
  outline: Array<Array<number>>;
};

/** The price of some seats in a row. */
export type PlanPrice = {
  /** The price of each seat. */
  price: string;
  /** The names of the seats. */
  seats: Array<string>;
};

/** A row, a table or a standing area. Its lists refer to seats by name. */
export type PlanRow = {
  /** Places for wheelchairs. */
  accessible?: Array<string>;
  /** The seats that are followed by an aisle. */
  aisles_after?: Array<string>;
  /** The companion seats of wheelchair places. */
  companion?: Array<string>;
  /** The row's floor, if the hall has several. */
  floor?: string;
  /** The seats that are sold only at the counter. */
  held_back?: Array<string>;
  /** Unique in its section. */
  name: string;
  /** The outline of a standing area or a table. */
  outline?: Array<Array<number>>;
  /** The coordinates of each seat. */
  points?: Array<Array<number>>;
  /** The seats with a restricted view. */
  poor_view?: Array<string>;
  /** The prices that differ from the section's. */
  prices?: Array<PlanPrice>;
  /** The rank, from 1. Absent if it equals the row's position. */
  rank?: number;
  /** The seats, in their order along the row. */
  seats: PlanSeats;
  /** Whether it is a standing area. */
  standing?: boolean;
  /** Whether it is a table that is sold whole. */
  table?: boolean;
  /** The seats that are removed from the hall. */
  taken_out?: Array<string>;
};

/** A row's seats. */
export type PlanSeats = number | Array<string>;

/** A section of an imported hall. */
export type PlanSection = {
  /** Unique in the hall. */
  name: string;
  /** The price of seats without their own. */
  price: string;
  /** The rank, from 1. Absent if it equals the section's position. */
  rank?: number;
  /** The rows, best first. */
  rows: Array<PlanRow>;
};

/** A movement was booked in one of a user's wallets. */
export type Posted = {
  /** The amount booked. */
  amount: Money;
  /** The balance after the movement. */
  balance: Balance;
  /** The change of the wallet's total, including held money; negative for a decrease. */
  change: Money;
  /** The account that the amount was taken from. */
  from: Account;
  /** The reason for the movement. */
  movement: Movement;
  /** The ID of the movement, which is the same for both parties, and for both currencies of an exchange. */
  movement_id: string;
  /** The sender's reference. */
  note?: string;
  /** The rate of an exchange. */
  rate?: Rate;
  /** The account that the amount was added to. */
  to: Account;
  /** The wallet's owner. For a movement between the operator's accounts, the ID of the sale. */
  user: string;
  /** The other party's user ID. */
  with?: string;
};

/** Postpone a published sale. All lots that have not ended move by the same time, as does an opening that is still ahead. */
export type PostponeSale = {
  /** The new end of the lot that ends next: later than its current end, and at most a year from now. */
  next_end: string;
  /** The ID of the sale. */
  sale_id: string;
};

/** The buyer's premium or the commission on the part of a hammer price between `from` and the next tier. */
export type PremiumTier = {
  /** The lower bound of the tier; zero for the first tier. */
  from: Money;
  /** The percentage of the part of the price within this tier. */
  percent: string;
};

/** The caller's presence at a desk. */
export type Presence = {
  /** When the presence expires. Absent if the caller has left. */
  until?: string;
};

/** A staff member has arrived at a desk, or left. */
export type PresenceChanged = {
  /** The ID of the desk. */
  desk_id: string;
  /** Whether the member is now present. */
  is_present: boolean;
  /** The staff member. */
  user: string;
};

/** A discount or presale code. */
export type PriceCode = {
  /** The text that buyers enter. Case, spaces, accents, character width and the form of dashes are ignored. */
  code: string;
  /** Whether the code allows buying before the on-sale starts. */
  early?: boolean;
  /** The discount on each seat. */
  off?: Reduction;
  /** The maximum number of seats held and sold with the code, including those of dates added with `add_date`. */
  seats_max?: number | null;
  /** When the code expires. */
  until?: string | null;
};

/** A group of people who get a discount. */
export type PriceGroup = {
  /** The group's name, such as `Children`. */
  name: string;
  /** The discount on each seat. */
  off: Reduction;
  /** The proof that members show at the door. */
  proof?: string | null;
};

/** A period in which all seats cost less than their list price. */
export type PricePhase = {
  /** The phase's name, such as `Early bird`. */
  name: string;
  /** The discount on each seat. */
  off: Reduction;
  /** When the phase ends. It starts when the previous phase ends. */
  until: string;
};

/** The rule that set a price. "start": There is no competing bid. "bid": The leader bid exactly this amount. "above_next": The price is at most one increment above the next highest bid. "earlier": An equal bid came later, so the earlier bid leads. "reserve": The leader's maximum reaches the reserve. "doubled": The promoter has added to the leader's bid. "second_offer": The first buyer did not pay, and the leader took the lot for their own bid. "agreed": The auction house sold the lot after its bidding, at an agreed price. */
export type PriceReason = "start" | "bid" | "above_next" | "earlier" | "reserve" | "doubled" | "second_offer" | "agreed";

/** The schedule and odds of the draws that double a bid. */
export type Promoter = {
  /** The amount held in the host's wallet to pay for doubled bids. */
  budget: Money;
  /** The time from the opening to the first draw, and between draws, in seconds. A sale has at most 100 draws. */
  every_s: number;
  /** The highest bid that can be doubled. */
  most: Money;
  /** The odds: one in this many draws doubles a bid. */
  one_in: number;
};

/** One of the promoter's draws. */
export type PromoterDraw = {
  /** When the draw took place. */
  at: string;
  /** The number of bids that could have been doubled. */
  bids: number;
  /** The lot and paddle of the doubled bid, if there was one. */
  doubled?: Array<number>;
  /** The draw's number, from 1. */
  draw: number;
  /** The ID of the sale. */
  sale_id: string;
};

/** Draws with all data needed to verify them. */
export type PromoterDraws = {
  /** A page of draws. Empty after the last one. */
  draws: Array<DrawnAmong>;
  /** The sale, with the odds, the seed's hash, and the seed once the sale has ended. */
  sale: SaleHead;
};

/** Data for verifying the promoter's draws. */
export type Promotion = {
  /** Whether the host's wallet covered the budget. If not, no bid is doubled. */
  is_funded: boolean;
  /** The seed in hex, revealed when the sale has ended. */
  seed?: string;
  /** SHA-256 of the seed, in hex. */
  seed_hash: string;
};

/** Publish a draft. For a published sale, retry holding the promoter's budget if the host's wallet could not cover it before. */
export type PublishSale = {
  /** The ID of the sale. */
  sale_id: string;
};

/** An entry of the published list, for a user who joined early. */
export type QueueEntry = {
  number: number;
  pseudonym: string;
  rank?: number;
};

/** How far an event's queue has advanced. */
export type QueueMarker = {
  /** The lottery's commitment. */
  commitment: string;
  /** The number of entries in the draw, once it was made. */
  early: number;
  /** For each chunk of 256 ranks, from that of `next_rank` on: how many have left. Trailing zeros are omitted. */
  gone: Array<number>;
  /** The event's name. */
  name: string;
  /** The first rank that has not been admitted. */
  next_rank: number;
  /** When the state `gathering` or `not_started` ends, if that is known. */
  opens_at?: Time;
  pass_seconds: number;
  /** How many more passes can be open now. */
  passes_free: number;
  passes_open_max: number;
  /** Whether a presale code holds seats now, without a pass. */
  presale: boolean;
  /** The expected admissions per minute. */
  rate_per_minute: number;
  /** The lottery's seed, once the order is drawn. */
  seed?: string;
  starts_at: Time;
  state: QueueMotion;
  /** The time zone in which to show the event's times. */
  time_zone?: string;
  /** Seats that are free or on hold. */
  unsold: number;
  venue: string;
  waiting: number;
};

/** Whether a queue moves, or the first reason why it does not. "cancelled": The event is cancelled. "ended": The on-sale has ended. "sold_out": Every seat is sold. Returned tickets let the queue move again. "stopped": The organiser has stopped the on-sale, and may continue it. "not_started": The on-sale has not started. "gathering": The order is not drawn yet, so the time of joining does not matter. "sealed": The draw waits for the organiser's secret. "paused": The organiser has paused admission. "payments": The payment provider takes no more checkouts. "seats_held": All unsold seats are on hold. "moving": Users are being admitted. */
export type QueueMotion = "cancelled" | "ended" | "sold_out" | "stopped" | "not_started" | "gathering" | "sealed" | "paused" | "payments" | "seats_held" | "moving";

/** A user's place in a waiting room, with a pass while they are admitted. */
export type QueuePlace = {
  ahead?: number;
  estimate_s?: number;
  event_id: string;
  expires_at?: Time;
  /** The position in the order of joining, from 0. The published list is sorted by it. */
  number: number;
  pass?: string;
  position?: number;
  /** The user's name in the published list. */
  pseudonym: string;
  /** The position in the order of admission, from 0. */
  rank?: number;
  state: QueueState;
};

export type QueueState = "gathering" | "sealed" | "waiting" | "paused" | "sold_out" | "admitted" | "bought" | "expired" | "left" | "given_back";

/** A waiting lot's place in its ring. */
export type QueuedLot = {
  /** The number of waiting lots that `open` takes before it. */
  ahead: number;
  /** The lot's number in the sale, from 1; not its catalogue label. */
  lot: number;
  /** The ring's number, from 1. */
  ring: number;
};

/** Get a quote for a currency exchange. */
export type Quote = {
  /** The code of the target currency. */
  buy: string;
  /** The amount to exchange. */
  sell: Money;
};

/** A quote for an exchange. */
export type Quoted = {
  /** The amount bought, rounded down. */
  buy: Money;
  /** When the quote expires. */
  expires_at: string;
  /** Pass it to `exchange`. It can be used once. */
  quote_id: string;
  /** The amount sold. */
  sell: Money;
};

/** The rates of two currencies against the base currency, and the operator's margin. */
export type Rate = {
  /** The value of one unit of the base currency in the currency bought, on the same scale. */
  buy: number;
  /** The operator's margin on an exchange, in hundredths of a percent. */
  margin: number;
  /** The value of one unit of the base currency in the currency sold, times [`RATE_SCALE`]. */
  sell: number;
};

/** The exchange rates. */
export type Rates = {
  /** The base currency that all rates refer to. */
  base: string;
  /** The date of the rates. */
  date: string;
  /** The operator's margin on an exchange, in hundredths of a percent. */
  margin: number;
  /** By currency code: the value of one unit of the base currency in that currency. */
  rates: Record<string, string>;
  /** When the rates took effect. */
  set_at: string;
};

/** The rates have changed. */
export type RatesSet = {
  /** The new rates. */
  rates: Rates;
};

/** Convert a catalogue into requests for `set_consignors` and `edit_lots`, without storing it. For the sale's staff. */
export type ReadLots = {
  /** The decimal sign. By default it is inferred from all amounts. */
  decimal?: Decimal | null;
  /** The catalogue in base64, at most 8 MB: a CSV table, or an `.xlsx` or `.ods` workbook. */
  file: string;
  /** The headings of columns to ignore. */
  leave_out?: Array<string>;
  /** The fields of columns whose headings are not recognised. */
  map?: Array<ColumnOfField>;
  /** The names of the picture files that the user has chosen. */
  picture_files?: Array<string>;
  /** The ID of the sale. */
  sale_id: string;
  /** The sheet of a workbook that has several tables. */
  sheet?: string | null;
  /** The starting price of new lots that have none. */
  starting_price?: string | null;
  /** The zone of times that name none, such as `Europe/Berlin`. */
  time_zone?: string | null;
};

/** Mark the caller's notifications as read. */
export type ReadNews = {
  /** The `number` of the newest notification to mark. All earlier ones are marked too. */
  up_to: number;
};

/** Convert a seating plan into a hall, without storing it. For users who may create or edit an event. */
export type ReadPlan = {
  /** The currency of all prices. */
  currency: string;
  /** The plan in base64, at most 12 MB: a pretix, seats.io or Seatmap.pro file, a CSV table, or the JSON body of an event. */
  file: string;
  /** All categories to hold back. By default, those whose names mark them as held back. */
  held_back?: Array<string> | null;
  /** Prices that replace those in the file. */
  prices?: Array<CategoryPrice>;
};

/** A public key for receipts and seals. */
export type ReceiptKey = {
  /** Whether the operator has withdrawn the key. A valid signature by such a key is no proof, because the key may have been stolen. */
  is_withdrawn: boolean;
  /** The verifier key of C2SP's signed notes: `spacegrid-receipts+ID+KEY`. */
  key: string;
};

/** The public keys for receipts and seals. */
export type ReceiptKeys = {
  /** The key that signs, followed by earlier and coming ones. */
  keys: Array<ReceiptKey>;
};

/** Get the receipts for the caller's bids on a lot. */
export type ReceiptsQuery = {
  /** The lot's number in the sale, from 1; not its catalogue label. */
  lot: number;
  /** For staff: get the receipts for the floor and phone bids of this paddle instead. */
  paddle?: number | null;
  /** The ID of the sale. */
  sale_id: string;
  /** The number of receipts to skip. */
  skip?: number;
};

/** A webhook endpoint that is notified when requests are solved, closed, cancelled or reopened. */
export type Receiver = {
  /** The receiver's name, unique at the desk. */
  name: string;
  /** The URL that webhooks are sent to. */
  url: string;
};

/** A webhook receiver with a page of its deliveries. */
export type ReceiverNow = {
  /** The receiver's name. */
  name: string;
  /** Pass it as `before` to get the next page. Absent on the last page. */
  next?: number;
  /** The ID of the receiver. */
  receiver: string;
  /** The webhooks, newest first. */
  signals: Array<SignalNow>;
  /** The URL that webhooks are sent to. */
  url: string;
};

/** The recipient that was looked up. */
export type Recipient = {
  /** For an email address, whether it has an account. For a user ID, whether it has a name, an order or a wallet. */
  is_known: boolean;
  /** The account's first name and the initial of its last name. */
  name?: string;
};

/** Look up the recipient behind an email address or a user ID, before sending a gift. */
export type RecipientQuery = {
  /** An email address. */
  mail?: string | null;
  /** A user ID, instead of `mail`. */
  user?: string | null;
};

/** Record money that the auction house has received for an invoice, or has sent back. */
export type RecordPayment = {
  /** All or part of the amount due. */
  amount: Money;
  /** Whether the money went back to the buyer: the invoice's `refund_due`, or else its recorded payments. A paid invoice is open again if all of them go back. Any smaller refund is goodwill, and leaves it paid. */
  is_refund?: boolean;
  /** Books the counter-entry of a payment, or with `is_refund` of a refund, that was recorded by mistake. */
  is_reversal?: boolean;
  /** How the money was paid. */
  method: PaymentMethod;
  /** The invoice's number in the sale. */
  number: number;
  /** The bank's reference or the receipt's number. Visible only to the buyer and the staff. */
  reference?: string | null;
  /** With `is_reversal`: the mistaken booking. Defaults to one of that method and amount: the caller's own, or else the latest. */
  reverses?: BookingId | null;
  /** The ID of the sale. */
  sale_id: string;
};

/** Record that the operator paid money out of a user's wallet by hand, for example by bank transfer. For managers. */
export type RecordWithdrawal = {
  /** Reverses such a record, which was made by mistake. The amount returns to the wallet. */
  is_reversal?: boolean;
  /** How it was paid. */
  method: PaymentMethod;
  /** The amount paid out. */
  money: Money;
  /** With `is_reversal`: the `movement_id` of the mistaken record, one of the wallet's last twenty. Defaults to one of that method and amount: the caller's own, or else the latest. */
  reverses?: string | null;
  /** The wallet's owner, who may be erased. */
  user: string;
};

/** A payment or payout that the staff recorded. */
export type RecordedPayment = {
  /** The amount; negative for a refund or a repayment. A counter-entry has the opposite sign of its original. */
  amount: Money;
  /** When it was recorded. */
  at: string;
  /** The staff member who recorded it. */
  by: string;
  /** Whether it is a refund at the auction house's cost, or the counter-entry of one. */
  is_goodwill?: boolean;
  /** Whether it is the counter-entry of a mistaken entry. */
  is_reversal?: boolean;
  /** How the money was paid. */
  method: PaymentMethod;
  /** The bank's reference or the receipt's number. */
  reference?: string;
  /** For a counter-entry: the booking that it cancels. Absent below feature level 37. */
  reverses?: BookingId;
};

/** Write the hash of a finished recording file to the audit trail. `grid video` sends it, as a manager. */
export type Recording = {
  /** The file's size. */
  bytes: number;
  /** When the file was last written. */
  ended_at: string;
  /** The file's name, without a folder. */
  file: string;
  /** The ring's number, from 1. */
  ring: number;
  /** The ID of the sale. */
  sale_id: string;
  /** The file's SHA-256, as 64 lower-case hexadecimal digits. */
  sha256: string;
  /** The time of its first frame, by the media server's clock. */
  started_at: string;
};

/** A new set of recovery codes. No other call returns them. */
export type RecoveryCodes = {
  /** Each replaces the app's code in one login. */
  recovery_codes: Array<string>;
};

/** A discount: first a percentage, then a fixed amount. The price never falls below zero. */
export type Reduction = {
  /** The amount off each seat. */
  amount?: Money | null;
  /** The percentage off, rounded in the buyer's favour. */
  percent?: number | null;
};

/** A refund of an order. */
export type Refund = {
  /** The bookings of `settle_refund`, oldest first. */
  bookings?: Array<RefundBooking>;
  /** Further details of the status. */
  detail?: RefundDetail;
  /** Whether this refund to the wallet waits for the reconciliation after a restore. */
  is_held?: boolean;
  /** Whether the staff refunded an amount and left the tickets valid. */
  is_partial?: boolean;
  /** The amount of the refund. */
  money: Money;
  /** The provider's reference for the refunded payment, if that is not the order's payment. */
  payment_reference?: string;
  /** The provider's reference for the refund, if the grid did not order it. */
  provider_reference?: string;
  /** The ID of the refund, which the payment provider uses as an idempotency key. */
  refund_id: string;
  /** The support request that the refund was issued for. */
  request?: ForRequest;
  /** The refunded seats. Empty for a partial refund, and if the payment arrived too late. */
  seats?: Array<string>;
  /** The number series of the refund's credit note, if the grid was restored before the refund. */
  series?: string;
  /** When the refund was ordered. */
  since: string;
  /** The refund's status. */
  stage: RefundStage;
  /** Of a refund that a restore had lost: the part that no repeated return or refund has been set off against yet. */
  unclaimed?: Money;
};

/** The staff's record that they paid a refund by hand, or its reversal. */
export type RefundBooking = {
  /** When it was booked. */
  at: string;
  /** The user who booked it. */
  by: string;
  /** Whether it cancels the booking before it. */
  is_reversal?: boolean;
  /** How the money was paid. */
  method: PaymentMethod;
};

/** Further details of a refund's status. "with_bank": Under way: the buyer's bank is processing the refund, which may take days. "no_funds": Under way: the operator's balance at the provider is too low. The refund is retried every hour. "came_back": Failed: the buyer's bank returned the refund. "elsewhere": Sent: issued on the payment provider's own site, not by the grid. "disputed": Sent: the buyer's bank charged the money back. "by_hand": Sent: the staff paid the buyer by other means. "to_wallet": The refund goes into the buyer's wallet. "at_counter": Failed: the order was paid at the counter, and must be refunded there. "retrying": Under way: the provider rejected the refund for a reason that may pass. It is retried every hour, three times. */
export type RefundDetail = "with_bank" | "no_funds" | "came_back" | "elsewhere" | "disputed" | "by_hand" | "to_wallet" | "at_counter" | "retrying";

/** The refund for a ticket that is returned by a deadline. */
export type RefundOffer = {
  /** The refunded amount. */
  money: Money;
  /** The refunded share of the price, in percent. */
  percent: number;
  /** The deadline. */
  until: string;
};

/** Refund an amount of a paid order to its buyer. The tickets stay valid, and a later return refunds only the rest of their price. */
export type RefundOrder = {
  /** The ID of the event. */
  event_id: string;
  /** The amount to refund. */
  money: Money;
  /** The ID of the order. */
  order_id: string;
  /** The tickets whose price is reduced. By default, the amount comes first out of the money that earlier returns did not refund, and then off all tickets. */
  tickets?: Array<string> | null;
};

/** Cancel and refund tickets of a client's order, regardless of the event's return rules. The request is solved once the refund is under way. */
export type RefundRequest = {
  /** The ID of the desk. Defaults to the main desk. */
  desk_id?: string | null;
  /** The event that the tickets are for. */
  event_id: string;
  /** The order to refund. Defaults to the order that contains `tickets`. */
  order_id?: string | null;
  /** The ID of the request. */
  request_id: string;
  /** The tickets to refund. Defaults to all tickets of the order. */
  tickets?: Array<string> | null;
  /** Whether to refund into the buyer's wallet instead of the original payment method. */
  to_wallet?: boolean;
};

/** The status of a refund. "under_way": The refund is being requested from the payment provider. "sent": The payment provider has sent the refund. "failed": The refund could not be sent, and needs the staff's attention. */
export type RefundStage = "under_way" | "sent" | "failed";

/** Register a bidder without an account at the sale's desk. For the sale's staff. */
export type RegisterFloorBidder = {
  /** The name and address for invoices. */
  billing: Party;
  /** Whether won lots are picked up or shipped. */
  handover?: Handover;
  /** An email address for the staff. */
  mail?: string | null;
  /** The number on the bidder's card, from 1 to 999,999. Defaults to the lowest free number. */
  paddle?: number | null;
  /** A phone number for the staff. */
  phone?: string | null;
  /** The ID of the sale. */
  sale_id: string;
};

/** Register for a paddle. For an existing paddle, update its details and retry a failed deposit. */
export type RegisterToBid = {
  /** Whether the promoter may double the bidder's bids on silent lots. */
  agrees_to_promoter?: boolean;
  /** The name and address for invoices. Visible only to the bidder and the staff. */
  billing: Party;
  /** How to pay the deposit, if the sale requires one. */
  deposit_with?: PayWith;
  /** Whether won lots are picked up or shipped. */
  handover?: Handover;
  /** The email address at which the staff can reach the bidder. A caller who has no address yet also gets their notifications there, and a code to confirm it. */
  mail?: string | null;
  /** The phone number at which the staff can reach the bidder. */
  phone?: string | null;
  /** The ID of the sale. */
  sale_id: string;
};

export type Released = {
  released: number;
};

/** Remove the places and holds of all buyers from one network address or mailbox. Tickets stay valid. The guests of an address must then confirm an email address, if the grid sends email. */
export type RemoveOrigin = {
  /** The ID of the event. */
  event_id: string;
  /** From `event_origins`. */
  origin_id: string;
};

/** Get a new access token for a session. */
export type RenewLogin = {
  /** The `refresh_token` that `log_in` returned. */
  refresh_token: string;
  /** A user ID from the account's `moved_in`, to get a token for that ID. */
  user?: string | null;
};

/** Replace the recovery codes, within ten minutes of a login. */
export type RenewRecoveryCodes = {
};

/** An invoice that a correction has cancelled and replaced. */
export type ReplacedInvoice = {
  /** The refunds while the invoice was valid, and last its cancellation. Their totals add up to the invoice's. */
  credit_notes: Array<TicketCreditNote>;
  /** When the invoice was issued. */
  issued_at: string;
  /** The issuer's name and address. */
  issuer: Party;
  /** One line per ticket, and possibly an adjustment. */
  lines: Array<TicketInvoiceLine>;
  /** The invoice's number. */
  number: string;
  /** The tax included in `total`. */
  tax: Money;
  /** The recipient's name and address. Both are empty once the retention period has ended. */
  to: Party;
  /** The total, including tax. */
  total: Money;
};

/** A bidder's marks and their counts. */
export type Reputation = {
  /** The counts over all marks. */
  counts: ReputationCounts;
  /** The index that auction houses see, from 0 to 100: `100 × (paid + 1) / (paid + 2 + 3 × unpaid + 2 × disputed + withdrawn)`. */
  index?: number;
  /** At most 200 marks: negative marks before the others, newest first. */
  marks: Array<Mark>;
};

/** The counts of the last two years' marks, excluding struck marks. */
export type ReputationCounts = {
  /** The number of disputed payments. */
  disputed: number;
  /** The number of paid invoices. */
  paid: number;
  /** The number of lapsed invoices. */
  unpaid: number;
  /** The number of withdrawn bids. */
  withdrawn: number;
};

/** A request has changed. This is the staff's view; the client gets less detail. */
export type RequestChanged = {
  /** The request's new state. */
  request: DeskRequest;
};

/** A request in a list. */
export type RequestLine = {
  /** The request's state. */
  request: DeskRequest;
  /** The one-line subject. */
  subject: string;
};

/** A page of a desk's requests. */
export type RequestLines = {
  /** Pass it as `before` to get the next page. Absent on the last page. */
  next?: number;
  /** The requests, newest first. */
  requests: Array<RequestLine>;
};

/** A request with a page of its messages. */
export type RequestNow = {
  /** The name in the client's profile. Only for staff. */
  client_name?: string;
  /** The request as the staff see it. Only for staff. */
  desk?: DeskRequest;
  /** The messages, oldest first. */
  messages: Array<ChatMessage>;
  /** Pass it as `after` to get the next page. Absent on the last page. */
  next?: number;
  /** The request as its client sees it. */
  request: OwnRequest;
  /** The one-line subject. It is deleted with the messages, 90 days after the request has ended at the latest. */
  subject: string;
};

/** A refund issued for a support request. */
export type RequestRefund = {
  /** Further details of the status. */
  detail?: RefundDetail;
  /** The ID of the event. */
  event_id: string;
  /** The amount of the refund. */
  money: Money;
  /** The ID of the order. */
  order_id: string;
  /** The refund's status. */
  stage: RefundStage;
};

/** The status of a support request. "new": Not answered yet. "open": The desk is working on it. "waiting": The desk is waiting for the client. "solved": Solved. The client can reopen it for a limited time by writing again. "closed": Closed permanently. "cancelled": Withdrawn by the client. */
export type RequestStatus = "new" | "open" | "waiting" | "solved" | "closed" | "cancelled";

/** Remove another account's authenticator app, recovery codes and passkeys, and end its sessions. */
export type ResetSecondFactor = {
  /** The account's email address, login name, phone number or user ID. */
  who: string;
};

/** Retry an order's failed refunds. */
export type RetryRefunds = {
  /** The ID of the event. */
  event_id: string;
  /** The ID of the order. */
  order_id: string;
};

/** A step of an event's return policy. */
export type ReturnStep = {
  /** The step applies until this many hours before the event starts. */
  hours_before: number;
  /** The refunded share of the price, in percent. */
  percent: number;
};

/** The return terms of the caller's tickets in one order. */
export type ReturnTerms = {
  /** Whether the caller is the order's buyer, who gets all refunds. */
  is_payer: boolean;
  /** The `order_id` to pass to `return_tickets`. */
  order_id: string;
  /** The tickets that the caller holds. */
  tickets: Array<HeldTicket>;
};

/** Get until when, and for how much, the caller can return a ticket and the other tickets that they hold of its order. */
export type ReturnTermsQuery = {
  /** The ID of the event. */
  event_id: string;
  /** The ID of a ticket that the caller holds. */
  ticket_id: string;
};

/** A right of an event's staff. "edit": Edit the event, its hall, prices and rules. "orders": Find buyers and orders, reseat ticket holders, resend tickets and issue invoices. "refunds": Take tickets back and manage their refunds. "counter": Sell at the counter, including seats that are held back. "doors": Check in tickets. "figures": See the revenue. "own": Appoint staff and cancel the event. Only hosts and managers have this right. */
export type Right = "edit" | "orders" | "refunds" | "counter" | "doors" | "figures" | "own";

/** A ring's notices have changed. */
export type RingChanged = {
  /** All notices after the change. */
  notices: RingNotices;
  /** The ring's number, from 1. */
  ring: number;
  /** The ID of the sale. */
  sale_id: string;
};

/** The notices that a ring shows beside its current lot. */
export type RingNotices = {
  /** A bid that fell with the latest hammer, until the clerk opens or reopens a lot. */
  late_bid?: LateBid;
  /** The auctioneer's latest message. */
  message?: Announcement;
  /** The address of an external stream. */
  stream_url?: string;
};

/** The state of a ring. */
export type RingStatus = {
  /** For staff: the sender of the latest action. */
  clerk?: string;
  /** For staff: the increment that the clerk has set for the current lot. */
  increment?: Money;
  /** For staff, after `keep_open`: the sale does not end by itself before this time. */
  kept_open_until?: string;
  /** The numbers of the next waiting lots, at most 10, in the order in which `open` takes them. */
  next: Array<number>;
  /** The auctioneer's message, an external stream, and a bid that fell with the hammer. */
  notices: RingNotices;
  /** The lot that was opened last. It may be closed by now. */
  now?: LotNow;
  /** The recent average time from one lot to the next, in ms. Absent before the second lot. */
  pace_ms?: number;
  /** The ring's number, from 1. */
  ring: number;
  /** For staff, once all lots are closed: when the sale ends by itself. */
  sale_ends_at?: string;
  /** The value for the clerk's next action: the `step` of `now`, or 0 before the first lot. */
  step: number;
  /** The number of waiting lots. */
  waiting: number;
};

/** The rings of a sale. */
export type Rings = {
  /** Whether the caller is staff of the sale. */
  is_staff?: boolean;
  /** The waiting lots that the caller watches or has bid on: the next 20 of each ring. */
  own?: Array<QueuedLot>;
  /** The rings that have live lots, by number. */
  rings: Array<RingStatus>;
};

/** Get the rings of a sale that have live lots. */
export type RingsQuery = {
  /** The ID of the sale. */
  sale_id: string;
};

export type RoomChanged = {
  paused: boolean;
  phase: RoomPhase;
};

/** Opens a waiting room. Has the secret, if the host kept one. */
export type RoomOpening = {
  secret?: string | null;
};

export type RoomPhase = "gathering" | "sealed" | "open";

/** A waiting room's admission rate. */
export type RoomRate = {
  rate_per_minute: number;
};

/** The type of a row, which determines how its places are grouped. "seats": Seats side by side. "standing": Standing places, which have no neighbours. "table": A table, whose free seats are sold together. */
export type RowKind = "seats" | "standing" | "table";

/** The rules for all orders of an event have changed. */
export type RulesSet = {
  /** The ID of the event. */
  event_id: string;
  /** The new rules. */
  rules: SaleRules;
};

/** Withdraw a lot, hold it back, or release it. */
export type RunLot = {
  /** The action to take. */
  act: LotAct;
  /** For `release`: the lot's new end. Defaults to its planned end, or to a time after the last lot if that has passed. */
  ends_at?: string | null;
  /** The lot's number in the sale, from 1; not its catalogue label. */
  lot: number;
  /** The ID of the sale. */
  sale_id: string;
};

/** Conduct a ring of live lots. For the sale's staff. */
export type RunRing = {
  /** The action. */
  action: ClerkAction;
  /** For a bid, an ask or an increment. */
  amount?: Money | null;
  /** For `open` and `reopen`: the lot's number. */
  lot?: number | null;
  /** For a bid, and for `sell`. */
  paddle?: number | null;
  /** For `sell`: why the lot is sold below its reserve. It cannot be erased, so it should name no person. */
  reason?: string | null;
  /** The ring's number, from 1. */
  ring?: number;
  /** The ID of the sale. */
  sale_id: string;
  /** The ring's `step` as the clerk saw it. If the ring has changed since, the action is rejected. */
  step: number;
};

/** The proceeds of lots. The sums cover all pages. */
export type SaleAccount = {
  /** The commission that sellers paid to the auction house, including its tax. */
  commission: Money;
  /** For staff: the auction house's earnings from these lots. */
  fees?: Money;
  /** For staff: the deposits forfeited in the whole sale. */
  forfeited?: Money;
  /** The sum of the hammer prices of sold lots. */
  hammer: Money;
  /** The lots on this page, in catalogue order. */
  lots: Array<SoldLot>;
  /** The sellers' proceeds from the paid lots. */
  proceeds: Money;
  /** The sale's terms and status. */
  sale: SaleHead;
  /** For one seller: the numbers of their statements. */
  statements?: Array<number>;
  /** For staff: the tax that the auction house owes on `fees`. */
  tax?: Money;
  /** The number of lots on all pages. */
  total: number;
  /** The part of `hammer` that is not paid yet. */
  unpaid: Money;
};

/** A published sale has ended, or its texts have changed. */
export type SaleChanged = {
  /** Data for verifying the promoter's draws, if the sale has a promoter. */
  promotion?: Promotion;
  /** The ID of the sale. */
  sale_id: string;
  /** The sale's status. */
  stage: SaleStage;
};

/** A page of consignors. */
export type SaleConsignors = {
  /** The consignors. */
  consignors: Array<ConsignorLine>;
  /** The number of consignors in the sale. */
  total: number;
};

/** A sale's latest corrections. */
export type SaleCorrections = {
  /** At most 200, newest first. */
  corrections: Array<Correction>;
};

/** A sale without its lots. */
export type SaleHead = {
  /** Whether bids get receipts, and results seals. Sales that were created before feature level 40 have none. */
  has_receipts?: boolean;
  /** The planned end of the last lot, ignoring extensions. After the sale has ended, its actual end. */
  last_end: string;
  /** The number of lots. */
  lots: number;
  /** The ID of the first lot's first picture. */
  picture?: string;
  /** Data for verifying the promoter's draws, if the sale has a promoter. */
  promotion?: Promotion;
  /** The ID of the sale. */
  sale_id: string;
  /** The sale's status. */
  stage: SaleStage;
  /** The number of the sale's latest step. */
  step: number;
  /** The sale's terms. */
  terms: SaleTerms;
  /** The number of lots that have not ended. */
  unfinished: number;
};

/** A page of invoices. */
export type SaleInvoices = {
  /** Ascending: at most 500, and at most about 8 MiB. Continue `after` the last one's number. */
  invoices: Array<InvoicePage>;
  /** The total number of invoices and credit notes. */
  total: number;
};

/** A list of sales. */
export type SaleList = {
  /** True if the list may be incomplete: partitions are missing, or a search reached its work limit. */
  is_partial?: boolean;
  /** How many partitions did not answer. Only with `partial`. */
  missing_partitions?: number;
  /** At most 100 sales. */
  sales: Array<SaleHead>;
};

/** A page of paddles. */
export type SalePaddles = {
  /** The paddles, by ascending number. */
  paddles: Array<PaddleLine>;
  /** The total number of paddles. */
  total: number;
};

/** The users whom a sale's office names. */
export type SalePeople = {
  /** The host, the staff, the authors of the latest corrections, and at most 500 sellers. */
  people: Array<NamedUser>;
};

/** Get the names of a sale's host, staff and sellers with an account, as its staff. */
export type SalePeopleQuery = {
  /** The ID of the sale. */
  sale_id: string;
};

/** A restore, which may have lost the last bids before it. */
export type SaleRestore = {
  /** The restore kept all of that grid's bids before this time. */
  complete_until: string;
  /** The ID of the grid whose state was restored. */
  from_grid: string;
};

/** A ring of a sale. */
export type SaleRing = {
  /** The ring's number, from 1. */
  ring?: number;
  /** The ID of the sale. */
  sale_id: string;
};

/** An event's sales policy and status. */
export type SaleRules = {
  /** How many days seats stay reserved for slow payment methods. */
  bank_days?: number;
  /** Present if the event is cancelled. */
  cancelled?: Cancelled;
  /** Present if the event was moved to another date: check-ins up to this time no longer count. */
  check_ins_lapsed_at?: string;
  /** Present if the event was rescheduled or relocated after tickets were sold. */
  moved?: EventMoved;
  /** The return policy for new orders, earliest step first. `return_terms` has that of an existing order. */
  returns?: Array<ReturnStep>;
  /** The time zone in which the event's times are shown, such as `America/New_York`, if it is not the operator's. */
  time_zone?: string;
};

/** The status of a sale. "draft": Visible only to the staff. "open": Published, with lots that have not ended. "ended": All lots have ended. Invoices are issued and deposits are returned. "cancelled": Like `ended`, but the lots that had not ended were withdrawn. */
export type SaleStage = "draft" | "open" | "ended" | "cancelled";

/** An immediate change to an on-sale. "open": Start the on-sale, or resume it after it was closed. "close": End the on-sale. Existing holds can still be paid for. "usual_end": Restore the default end, two hours after the event starts. "by_hand": Sell nothing, except with presale codes, until the on-sale is opened with `open`. */
export type SaleStep = "open" | "close" | "usual_end" | "by_hand";

/** The terms of a sale. After it is published, only `title`, `description`, `place`, `staff`, `issuer`, `bank` and `tax_note` can change. */
export type SaleTerms = {
  /** The account for bank transfers, which open invoices show. */
  bank?: BankAccount | null;
  /** The share of the hammer price that sellers pay to the auction house; at most 50 %. */
  commission?: string;
  /** The minimum commission for each sold lot. */
  commission_minimum?: Money | null;
  /** A commission that depends on the hammer price. It replaces `commission`. */
  commission_tiers?: Array<PremiumTier>;
  /** The currency code of all amounts in the sale. */
  currency: string;
  /** The deposit that a bidder must provide to get a paddle. */
  deposit?: Money | null;
  /** A description of the sale for bidders. */
  description?: string | null;
  /** A timed lot ends no sooner than this after its last bid, in seconds. */
  extension_s?: number;
  /** A fixed amount for each lot, which is added to the buyer's premium. */
  fee?: Money | null;
  /** When the first lot ends. */
  first_end: string;
  /** The least time between a live lot's fair warning and its hammer, in milliseconds; at most 60,000. */
  grace_ms?: number;
  /** The issuer of the sale's invoices. */
  issuer: Party;
  /** How many years after the year of issue an invoice keeps the buyer's name and address. */
  keep_years?: number;
  /** Bidders with this reputation need no deposit. Other bidders need one, and cannot register if the sale takes no deposits. */
  least_reputation?: LeastReputation | null;
  /** A new paddle's limit: the maximum sum of the hammer prices of the lots that it leads or has won. */
  limit?: Money | null;
  /** When bidding opens. Defaults to the time of publication. */
  opens_at?: string | null;
  /** The interval between the ends of consecutive lots, in seconds. */
  pace_s?: number;
  /** The time until an invoice is due, in seconds. The invoice lapses after 1.5 times this period. */
  pay_s?: number;
  /** The location of the lots, where they can be picked up. */
  place?: string | null;
  /** The buyer's premium, which is added to the hammer price. */
  premium?: Array<PremiumTier>;
  /** Enables random draws that double bids on silent lots, at the host's cost. */
  promoter?: Promoter | null;
  /** The weights of bids in the promoter's draws. The first matching rule applies; other bids have the weight 1. */
  promoter_weights?: Array<DrawWeight>;
  /** The users who run the sale, besides its host and the managers. Visible only to users who run the sale. */
  staff?: Array<string>;
  /** The bid increments. If empty, the increment is the highest of 1, 2, 5, 10, 20 and so on that is at most a tenth of the price. */
  steps?: Array<BidStep>;
  /** The tax rate for the commission, and for lots without a rate of their own. */
  tax?: string;
  /** A note on every invoice, such as the legal basis of a zero rate. */
  tax_note?: string | null;
  /** The tax rule for lots without a rule of their own. */
  tax_rule?: TaxRule;
  /** Separate tax rates for the hammer price, the premium and the commission. */
  taxes?: Taxes;
  /** The sale's title. */
  title: string;
};

/** A lot's latest seal. */
export type SealPage = {
  /** At most 1,536 of the seal's commitments, in the order of the bids. */
  commitments?: Array<TreeHash>;
  /** The same as a signed C2SP checkpoint. */
  note?: string;
  /** The seal's content. */
  seal?: LotSealed;
  /** The other fields are present only for `sealed`. */
  status: SealStatus;
};

/** Get the seal of a lot's result, and a page of its commitments. */
export type SealQuery = {
  /** The lot's number in the sale, from 1; not its catalogue label. */
  lot: number;
  /** With `stale`, the response may be half a second old, and is the one that a visitor without a login gets. */
  read?: "latest" | "stale";
  /** The ID of the sale. */
  sale_id: string;
  /** The number of commitments to skip. */
  skip?: number;
};

/** Whether a lot has a seal. "sealed": The lot has a result. "not_yet": The lot has no result yet, or was reopened. "no_seal": The lot has no seal, and gets none: its sale was created before feature level 40, or invoices a single auction. */
export type SealStatus = "sealed" | "not_yet" | "no_seal";

/** A change to a section, a row, or some seats of a row. */
export type SeatChange = {
  /** Whether the seats are wheelchair spaces. */
  accessible?: boolean | null;
  /** Whether the seats are for companions. */
  companion?: boolean | null;
  /** Change at most this many seats, taken from the end and preferring unoccupied ones. */
  count?: number | null;
  /** Change only seats that currently have this use. Seats that were taken out are restored only if this selects them. */
  only?: SeatUse | null;
  /** Whether the seats have a restricted view. */
  poor_view?: boolean | null;
  /** The seats' new list price. */
  price?: Money | null;
  /** Change only this row. */
  row?: string | null;
  /** The seats' new use. */
  seat_use?: SeatUse | null;
  /** Change only these seats of the row, given by their names in the row. */
  seats?: Array<string>;
  /** The section's name. */
  section: string;
};

/** Assigns a seat to a price group. */
export type SeatGroup = {
  /** The name of the price group. */
  group: string;
  /** The seat's label. Defaults to the next seat without a group. */
  seat?: string | null;
};

/** The all-in price of a seat for a buyer. */
export type SeatPrice = {
  /** The code that the buyer entered. */
  code?: string;
  /** The price that applied to every buyer when the seat was held. */
  full: Money;
  /** The seat's price group. */
  group?: string;
  /** The price for this buyer. */
  price: Money;
  /** The seat's label. */
  seat: string;
};

export type SeatState = "available" | "held" | "sold";

/** Whether a seat is available for sale. "on_sale": On sale to the public. "held_back": Held back: only the organiser can assign it, for example at the counter. "taken_out": Removed from the hall; it cannot be sold. */
export type SeatUse = "on_sale" | "held_back" | "taken_out";

/** The remainder of a hold, which has a new ID. */
export type SeatsLeft = {
  /** When the hold expires. */
  expires_at?: string;
  /** The hold of the remaining seats. Absent if no seats remain. */
  hold_id?: string;
  /** The labels of the remaining seats. */
  seats: Array<string>;
};

/** A section's seat counts. */
export type Section = {
  available: number;
  held: number;
  name: string;
  price: Money;
  sold: number;
  total: number;
};

/** A section's seat counts and revenue. */
export type SectionFigures = {
  /** The number of free seats. */
  available: number;
  /** The number of seats that buyers hold. */
  held: number;
  /** The number of seats that the organiser holds back. */
  held_back: number;
  /** The section's name. */
  name: string;
  /** The number of sold seats. */
  sold: number;
  /** The number of seats taken out of the hall. */
  taken_out: number;
  /** The revenue from sold seats. */
  takings: Money;
};

/** Sell seats at the box office counter, at any time. One step holds them, records the payment and issues the tickets. */
export type SellAtCounter = {
  /** The user who gets the tickets. Omit it for an anonymous buyer. */
  buyer?: string | null;
  /** Report the seats and prices without selling anything. */
  dry_run?: boolean;
  /** The event's ID. */
  event_id: string;
  /** The price groups of the seats. */
  groups?: Array<SeatGroup>;
  /** The payment method: `cash` or `terminal`. */
  way: PaidBy;
  /** The seats to sell. Held-back seats can be named. */
  wish: Wish;
};

/** Sell a passed, withdrawn or unpaid lot to a paddle. After the sale's end, the buyer is invoiced at once. */
export type SellLot = {
  /** The name and address for the invoice. Required if the sale no longer has the paddle's. */
  billing?: Party | null;
  /** The lot's number in the sale, from 1; not its catalogue label. */
  lot: number;
  /** The buyer's paddle. */
  paddle: number;
  /** The hammer price. Defaults to the lot's last price, without a promotion. */
  price?: Money | null;
  /** The reason, for the log; required below the reserve. It cannot be erased, so it should name no person. */
  reason?: string | null;
  /** The ID of the sale. */
  sale_id: string;
};

/** Retry a webhook whose delivery has failed. */
export type SendAgain = {
  /** The ID of the desk. Defaults to the main desk. */
  desk_id?: string | null;
  /** The webhook's number at that receiver. */
  number: number;
  /** The ID of the receiver. */
  receiver: string;
};

/** Email an order's tickets to its buyer again. */
export type SendTickets = {
  /** The ID of the event. */
  event_id: string;
  /** The ID of the order. */
  order_id: string;
};

/** Create or edit an artist. */
export type SetArtist = {
  /** The artist's complete description. */
  about: AboutArtist;
  /** The artist to edit. Omit it to create one. */
  artist_id?: string | null;
  /** The version that the editor has seen. A newer version is not overwritten. */
  version?: number | null;
};

/** Set the byte budget of one event, auction, sale, desk or user. */
export type SetBudget = {
  /** From 1 to 268,435,456. Leave it out to return to the default, 134,217,728. */
  bytes?: number | null;
  /** The entity's ID. */
  entity: string;
};

/** Add or change consignors. If one is invalid, none is applied. */
export type SetConsignors = {
  /** At most 100 consignors. */
  consignors: Array<ConsignorEdit>;
  /** The ID of the sale. */
  sale_id: string;
};

/** Change a desk's settings. Omitted fields are unchanged. A manager creates another desk by passing a new ID. */
export type SetDesk = {
  /** A request that its staff member has not answered after this many minutes is reassigned. */
  answer_within_minutes?: number | null;
  /** For this many hours a client can reopen a solved request by writing to it. Then it is closed. */
  close_after_hours?: number | null;
  /** The ID of the desk. Defaults to the main desk. */
  desk_id?: string | null;
  /** The desk's display name. */
  name?: string | null;
  /** The complete list of staff members, at most 200. */
  staff?: Array<Staff> | null;
  /** How much a request adds to its staff member's load, by the kind of object that it is about: 1 to 10, and 1 by default. */
  weights?: Record<string, number> | null;
};

/** Give the buyer more time to pay an open invoice. The reminders start again. */
export type SetDueDate = {
  /** The new due date: later than the current one, and at most a year from now. */
  due_at: string;
  /** The invoice's number in the sale. */
  number: number;
  /** The ID of the sale. */
  sale_id: string;
};

/** Exempt a bidder from tax, or end the exemption. Their open invoices are replaced. If none is open after the sale's end, their paid invoices are replaced, and the tax is refunded the way it was paid. */
export type SetExemption = {
  /** The reason for the exemption. Omit it to tax the bidder again. */
  exemption?: Exemption | null;
  /** Changes only this paid invoice of the bidder. */
  number?: number | null;
  /** The paddle's number. */
  paddle: number;
  /** The ID of the sale. */
  sale_id: string;
};

/** Transfer an event, an auction, a sale or an artist to another host. */
export type SetHost = {
  /** The entity's ID. */
  id: string;
  /** The entity's kind. */
  kind: HostedKind;
  /** The new host's user ID, or their account's email address, login name or phone number. */
  who: string;
};

/** Change a paddle's limit. The paddle keeps the lots that it leads. */
export type SetLimit = {
  /** The new limit. Zero blocks further bids; omit it for no limit. */
  limit?: Money | null;
  /** The paddle's number. */
  paddle: number;
  /** The ID of the sale. */
  sale_id: string;
};

/** Add lots, or replace all fields of existing ones; `edit_lots` changes single fields. If one lot is invalid, none is applied. */
export type SetLots = {
  /** At most 100 lots. */
  lots: Array<NewLot>;
  /** The ID of the sale. */
  sale_id: string;
};

/** Set the payment methods that an event accepts. */
export type SetPayments = {
  /** How many days seats stay reserved for slow payment methods such as SEPA, as long as the event is further away than that. 0 offers only methods that confirm immediately. */
  bank_days: number;
  /** The ID of the event. */
  event_id: string;
};

/** Update the caller's profile. An omitted field keeps its value; an empty string clears it. */
export type SetPerson = {
  /** The language of emails, such as `de` or `pt-BR`. */
  language?: string | null;
  /** The email address. A new address takes effect once its code is confirmed. */
  mail?: string | null;
  /** The subjects for which the user wants no emails. */
  muted?: Array<Subject> | null;
  /** The subjects for which the user wants no push notifications. */
  muted_push?: Array<Subject> | null;
  /** The name to print on tickets. */
  name?: string | null;
};

/** Subscribe a browser to the caller's push notifications until its session ends, or unsubscribe it. The fields come from its `PushSubscription`. */
export type SetPush = {
  /** The browser's authentication secret, in base64url. */
  auth?: string;
  /** The endpoint URL. It must be at a push service that the operator allows. */
  endpoint: string;
  /** The browser's public key, in base64url. */
  p256dh?: string;
  /** Unsubscribe this endpoint. */
  stop?: boolean;
};

/** Set the exchange rates. */
export type SetRates = {
  /** Accept the rates even if their date is in the future. */
  anyway?: boolean;
  /** The base currency that all rates refer to. */
  base: string;
  /** The date of the rates, such as `2026-12-18`. A date before that of the current rates is rejected. */
  date: string;
  /** The operator's margin on an exchange, in hundredths of a percent. */
  margin?: number;
  /** By currency code: the value of one unit of the base currency in that currency. */
  rates: Record<string, string>;
};

/** Replace a desk's webhook receivers. */
export type SetReceivers = {
  /** The ID of the desk. Defaults to the main desk. */
  desk_id?: string | null;
  /** The complete list, at most 8. A receiver that keeps its name keeps its queue. */
  receivers: Array<Receiver>;
};

/** Set until when buyers can return tickets, and what share of the price is refunded. Existing orders keep any better policy. */
export type SetReturns = {
  /** The ID of the event. */
  event_id: string;
  /** The return policy. Empty if tickets cannot be returned. */
  steps: Array<ReturnStep>;
};

/** Set an account's roles. The change applies at once, on all of the account's devices. */
export type SetRoles = {
  /** The complete new set of roles. */
  roles: Array<StaffRole>;
  /** The account's email address, login name, phone number or user ID. */
  who: string;
};

/** Change the terms of a sale. */
export type SetSale = {
  /** The ID of the sale. */
  sale_id: string;
  /** The complete new terms, which replace the old ones. */
  terms: SaleTerms;
};

/** Set a request's status. */
export type SetStatus = {
  /** The ID of the desk. Defaults to the main desk. */
  desk_id?: string | null;
  /** The ID of the request. */
  request_id: string;
  /** `open`, `waiting` (for its client), `solved` or `closed`. A closed request cannot be reopened. */
  status: RequestStatus;
};

/** Show an external video stream in a ring, in place of the media server's. For the sale's staff. */
export type SetStream = {
  /** The ring's number, from 1. */
  ring?: number;
  /** The ID of the sale. */
  sale_id: string;
  /** The `https` address of an HLS playlist (`.m3u8`) or of an embeddable player. Without it, the external stream is removed. */
  url?: string | null;
};

/** Set the time zone in which an event's times are shown. */
export type SetTimeZone = {
  /** The ID of the event. */
  event_id: string;
  /** The venue's time zone, such as `America/New_York`. Defaults to the operator's. */
  time_zone?: string | null;
};

/** Record that a failed refund was paid to the buyer by other means. */
export type SettleRefund = {
  /** The ID of the event. */
  event_id: string;
  /** Reverses such a record, which was made by mistake. The refund is owed again. */
  is_reversal?: boolean;
  /** How the caller paid it. Defaults to the method of a counter sale, and otherwise to a bank transfer. Omit it for a reversal. */
  method?: PaymentMethod | null;
  /** The ID of the order. */
  order_id: string;
  /** The ID of the refund. */
  refund_id: string;
};

/** How the money for a lot was split. `proceeds`, `fees` and `tax` add up to the payments of the buyer and the promoter. */
export type Settlement = {
  /** The commission that the seller pays to the auction house, without its tax. */
  commission: Money;
  /** The rate of `commission_tax`. If absent, it is the sale's `tax`. */
  commission_rate?: TaxRate;
  /** The tax on the commission. */
  commission_tax: Money;
  /** The number of the consignor on whose statement the lot appears. */
  consignor?: number;
  /** The auction house's earnings: premium, shipping and commission, excluding tax. */
  fees: Money;
  /** The hammer price, including the promoter's part. */
  hammer: Money;
  /** The tax on the hammer price, which the buyer paid on top and the seller owes. */
  hammer_tax: Money;
  /** The tax on the hammer price, if the auction house owes it. */
  house_hammer_tax?: Money;
  /** The number of the invoice that paid for the lot. */
  invoice: number;
  /** Whether the proceeds are paid from the payout list, and not into the seller's wallet. */
  is_payable?: boolean;
  /** Whether the whole settlement was reversed, by a credit note or with its payment. */
  is_reversed?: boolean;
  /** The lot's number in the sale, from 1; not its catalogue label. */
  lot: number;
  /** The amount that the seller gets. */
  proceeds: Money;
  /** The ID of the sale. */
  sale_id: string;
  /** The seller's user ID. */
  seller: string;
  /** The tax that the auction house owes: that on `fees`, and `house_hammer_tax`. */
  tax: Money;
};

/** A code whose limit counts for several dates of a show together. */
export type SharedCodeUse = {
  /** The discount or presale code. */
  code: string;
  /** How many of this date's `seats_max` other dates have used or set aside. Unused ones come back when they are needed. */
  lent: number;
  /** The date whose `seats_max` applies, and on which it can be changed. Absent if that is this date. */
  limit_at?: string;
};

/** The detail that two accounts have in common. "mailbox": Their email addresses differ only in a `+tag` or in spelling. "billing": Their names and postal addresses are the same. */
export type SharedDetail = "mailbox" | "billing";

/** The public view of an event. */
export type Show = {
  /** The content of the event's page. */
  about: AboutEvent;
  /** The performer's name. */
  artist: string;
  /** The issuer and tax rate of invoices. */
  billing: EventBilling;
  /** Whether the organiser has closed the on-sale. It stays closed when the event is moved. */
  closed_by_hand?: boolean;
  /** Whether the event is an unpublished draft, which only its host and staff see. */
  draft?: boolean;
  /** The ID of the event. */
  event_id: string;
  /** The fee that each price includes. */
  fee?: Money;
  /** The discount groups that buyers can choose. */
  groups: Array<PriceGroup>;
  /** The hall's version, which each edit of the hall increments. Use it to request the layout. */
  hall_version: number;
  /** How long a hold lasts. */
  hold_seconds: number;
  /** The most seats per buyer, counting held, bought and transferred seats together. */
  max_seats_per_buyer: number;
  /** The event's name. */
  name: string;
  /** When the on-sale ends, if it has an end. */
  off_sale_at?: string;
  /** When the on-sale starts. */
  on_sale_at: string;
  /** Whether the on-sale waits for the organiser to open it. `on_sale_at` is then only a placeholder. */
  opens_by_hand?: boolean;
  /** Prices by date. The first phase that has not ended applies; after the last one, list prices do. */
  phases: Array<PhasePrices>;
  /** The distinct list prices in the hall, ascending. */
  prices: Array<Money>;
  /** When the event starts. */
  starts_at: string;
  /** Whether the event has discount or presale codes. */
  takes_codes: boolean;
  /** The venue's name. */
  venue: string;
  /** The event's version, which each edit increments. */
  version: number;
};

/** The additional details that lists show for an event. */
export type ShowCard = {
  /** The ID of the performer's artist page. */
  artist_id?: string;
  /** Whether the organiser has closed the on-sale. It stays closed when the event is moved. */
  closed_by_hand?: boolean;
  /** When the doors open. */
  doors_at?: string;
  /** Whether the event is an unpublished draft, which only its host and staff see. */
  draft?: boolean;
  /** The hall's version, which each edit of the hall increments. Use it to request the layout. */
  hall_version: number;
  /** Whether the event has a code with which seats can be held before the on-sale starts. */
  has_presale?: boolean;
  /** The minimum age, in years. */
  least_age?: number;
  /** How many seats are held back or taken out. Sections count them as `held`. */
  not_for_sale: number;
  /** When the on-sale ends, if it has an end. */
  off_sale_at?: string;
  /** Whether the on-sale waits for the organiser to open it. `on_sale_at` is then only a placeholder. */
  opens_by_hand?: boolean;
  /** The lowest and highest price in each phase. */
  phases?: Array<PhasePrices>;
  /** The ID of the event's main picture. */
  picture?: string;
  /** The lowest list price. */
  price_from?: Money;
  /** The highest list price. */
  price_to?: Money;
  /** The ID that all dates of the same show share. */
  series_id?: string;
  /** The event's version, which each edit increments. */
  version: number;
};

/** An event in a chronological list. */
export type ShowLine = {
  /** The performer's name. */
  artist: string;
  /** The number of free seats. */
  available: number;
  /** Whether the event is cancelled. */
  cancelled?: boolean;
  /** Further details for lists. */
  card: ShowCard;
  /** The ID of the event. */
  event_id: string;
  /** The number of seats that buyers hold. */
  held: number;
  /** The caller's rights in this event. */
  may?: Array<Right>;
  /** The event's name. */
  name: string;
  /** When the on-sale starts. */
  on_sale_at: string;
  /** The number of sold seats. */
  sold: number;
  /** When the event starts. */
  starts_at: string;
  /** The revenue from sold seats. Only for callers who may see it. */
  takings?: Money;
  /** The time zone in which the event's times are shown. */
  time_zone?: string;
  /** The venue's name. */
  venue: string;
};

/** Events, ordered by time. */
export type ShowList = {
  /** True if the list may be incomplete: partitions are missing, or a search reached its work limit. */
  is_partial?: boolean;
  /** How many partitions did not answer. Only with `partial`. */
  missing_partitions?: number;
  shows: Array<ShowLine>;
};

/** An event's editable settings, without its codes. */
export type ShowTerms = {
  /** The content of the event's page. */
  about: AboutEvent;
  /** The issuer and tax rate of invoices. */
  billing: EventBilling;
  /** Whether the organiser has closed the on-sale. It stays closed when the event is moved. */
  closed_by_hand?: boolean;
  /** Whether every buyer needs a confirmed email address. */
  confirmed_buyers?: boolean;
  /** Whether the event is deleted. Only SQL has the terms of such an event. */
  deleted?: boolean;
  /** Whether the event is an unpublished draft, which only its host and staff see. */
  draft?: boolean;
  /** The ID of the event. */
  event_id: string;
  /** Prices by group. */
  groups: Array<PriceGroup>;
  /** How many guests of one network address can queue and buy without confirming an email address, if that was set. */
  guests_per_address?: number;
  /** When the on-sale ends, if that was set explicitly or the on-sale was closed by hand. */
  off_sale_at?: string;
  /** Whether the on-sale waits for the organiser to open it. `on_sale_at` is then only a placeholder. */
  opens_by_hand?: boolean;
  /** The time to pay, from the opening of a basket's first payment page: 5 to 60 minutes. With 0, the default, it ends five minutes after the hold would have. */
  pay_minutes?: number;
  /** Prices by date. */
  phases: Array<PricePhase>;
  /** The operator's fee and commission. */
  share: HouseShare;
  /** The event's staff and their rights. */
  staff: Array<EventStaff>;
  /** The event's version, which each edit increments. */
  version: number;
};

/** The result of `navigator.credentials.get`. Binary fields are in base64url. */
export type ShownPasskey = {
  /** The response's `authenticatorData`. */
  authenticator_data: string;
  /** The response's `clientDataJSON`. */
  client_data: string;
  /** The credential's `id`. */
  id: string;
  /** The response's `signature`. */
  signature: string;
  /** The response's `userHandle`: the 16 bytes of the account's user ID. */
  user_handle: string;
};

/** The change of status that a webhook reports. "request.solved": The request was solved. "request.closed": The request was closed. "request.cancelled": The client cancelled the request. "request.reopened": The request was solved or had ended, and is open again. */
export type SignalKind = "request.solved" | "request.closed" | "request.cancelled" | "request.reopened";

/** An outgoing webhook and its delivery status. */
export type SignalNow = {
  /** When the change happened. */
  at: string;
  /** The change that it reports. */
  kind: SignalKind;
  /** Its number at this receiver, from 1. */
  number: number;
  /** The error, if delivery has failed. */
  reason?: string;
  /** Its delivery status. */
  stage: SignalStage;
  /** The HTTP status of the receiver's last response. */
  status?: number;
};

/** The delivery status of a webhook. "waiting": It is queued, or is being attempted. "taken": The receiver accepted it. "given_up": Delivery has failed, and is no longer retried. */
export type SignalStage = "waiting" | "taken" | "given_up";

/** A bid on a silent lot. */
export type SilentBid = {
  /** The bid's effective amount, including any promotion. */
  amount: Money;
  /** The bidder's paddle. */
  paddle: number;
  /** The part of `amount` that the promoter pays. */
  promoter?: Money;
};

/** Another account, a consignor or the issuer, who shares a detail with a bidder. That is a reason to look, and no proof. */
export type SimilarAccount = {
  /** The other's unpaid invoices, withdrawn bids and disputed payments, when the bidder registered. */
  faults?: number;
  /** The number of the other's paddle or consignor account. */
  number?: number;
  /** The other's part in this sale, if they have one. */
  part?: PartInSale;
  /** The detail that they share. */
  shares: SharedDetail;
  /** The other user's ID. Absent for the issuer, and for a consignor without an account. */
  user?: string;
};

/** The rule that extends an auction. */
export type SoftClose = {
  extend_s: number;
  max_extensions: number;
  window_s: number;
};

/** A lot with its proceeds. */
export type SoldLot = {
  /** The consignor's code. */
  consignor?: string;
  /** The lot's summary. */
  lot: LotLine;
  /** The lowest price at which the lot is sold. */
  reserve?: Money;
  /** The seller's user ID. A consignor without an account has an ID that is valid only in this sale's account. */
  seller: string;
  /** How the money was split. Present once the lot is paid. */
  settlement?: Settlement;
};

export type SpaceBatch = {
  /** Up to 128, whose keys begin with the same `{group}`. Each sees the earlier ones. */
  operations: Array<SpaceOperation>;
  space: string;
};

export type SpaceCount = {
  /** The start of the keys. */
  prefix?: string | null;
  /** The space's name. */
  space: string;
  /** Conditions on indexed fields, as in a query. */
  where?: unknown;
};

/** The matching entries that have not expired. */
export type SpaceCounts = {
  /** Jobs that have used up their attempts. */
  dead: number;
  /** These wait for the end of a delay. */
  delayed: number;
  /** The sum of the other fields. */
  entries: number;
  /** Jobs that are being worked on, and locks. */
  leased: number;
  /** Entries of the kind `result`. */
  results: number;
  /** Any take can get these. */
  waiting: number;
};

export type SpaceDelete = {
  /** The version that the entry must have. */
  if_version?: number | null;
  key: string;
  space: string;
};

/** The result of a delete or an acknowledgement. */
export type SpaceDeleted = {
  /** False if the entry was absent, or if an acknowledged entry stays because it contains new work. */
  deleted: boolean;
};

/** An entry of a space. */
export type SpaceEntry = {
  /** How often it was leased since it was written as a new job. */
  deliveries?: number;
  /** The error of the last one. */
  error?: string;
  /** From this time on, the entry is absent. */
  expires_at?: string;
  /** The job's failed attempts. */
  failures?: number;
  key: string;
  /** `result`, `dead`, or `lock` for a lock without a value. Absent for all other entries. */
  kind?: string;
  /** Until this time, it is leased or delayed, and cannot be taken. */
  leased_until?: string;
  /** True until its taker renews the lease, which starts the attempt. */
  tentative?: boolean;
  /** Any JSON. */
  value: unknown;
  /** Rises with each write, take and release; after a restore, only if the clock is past the last write. It is below 2^53. */
  version: number;
};

/** The result of a read or a take. */
export type SpaceFound = {
  /** Null if there is none. */
  entry: SpaceEntry | null;
};

export type SpaceIncrement = {
  /** It is added exactly. A missing entry or field starts at 0. */
  by: number;
  /** The dotted path of the number. Without it, the value is the number. */
  field?: string | null;
  /** The version that the entry must have. */
  if_version?: number | null;
  key: string;
  space: string;
  /** The lifetime, if the entry is new. */
  ttl_ms?: number | null;
};

/** The kinds that a write can give an entry. "result": Only a take that names its key gets it, so no worker mistakes it for a job. "dead": No take gets it until it is retried. */
export type SpaceKind = "result" | "dead";

/** The result of a renewal or a release. */
export type SpaceLease = {
  /** The length of a renewed lease that is shorter than requested, because the entry expires. In a batch, 0 means that it has ended. */
  lease_ms?: number;
  /** After a release: the end of the delay, if there is one. */
  leased_until?: string;
  /** 0 after the release of a lock without a value. */
  version: number;
};

export type SpaceLeaseEnd = {
  key: string;
  space: string;
  /** The version from the take, or from the holder's latest write. */
  version: number;
};

/** An operation, with the fields of the call of that name. A check only tests `if_version`, and a retry revives a dead job. */
export type SpaceOperation = {
  by?: number | null;
  delay_ms?: number | null;
  error?: string | null;
  field?: string | null;
  if_version?: number | null;
  key: string;
  kind?: SpaceKind | null;
  lease_ms?: number | null;
  op: SpaceOperationKind;
  /** For a patch. */
  patch?: unknown;
  ttl_ms?: number | null;
  /** For a write. */
  value?: unknown;
  version?: number | null;
};

export type SpaceOperationKind = "write" | "delete" | "patch" | "increment" | "check" | "ack" | "renew" | "release" | "touch" | "retry";

/** A page of a space's entries. */
export type SpacePage = {
  /** True if the list may be incomplete: partitions are missing, or a search reached its work limit. */
  is_partial?: boolean;
  /** In the order of the indexed values, then of the keys. */
  items: Array<SpaceEntry>;
  /** How many partitions did not answer. Only with `partial`. */
  missing_partitions?: number;
  /** Pass it as `after`. It is null on the last page; an earlier page may be short. */
  next: string | null;
};

export type SpacePatch = {
  /** The version that the entry must have. */
  if_version?: number | null;
  key: string;
  /** A merge patch (RFC 7396): null removes a field. */
  patch: unknown;
  space: string;
  /** A new lifetime; 0 for no expiry. Without it, the deadline stays. */
  ttl_ms?: number | null;
};

export type SpaceQuery = {
  /** The `next` of the previous page. */
  after?: string | null;
  /** The most entries in the page: 100 by default, and up to 1,000. */
  limit?: number | null;
  /** Answer within 3 s, without the partitions that are down or late. See `is_partial`. */
  partial?: boolean;
  /** The start of the keys. */
  prefix?: string | null;
  /** Whether the highest entry comes first. */
  reverse?: boolean | null;
  /** The space's name. */
  space: string;
  /** Selects only the entries in this state. */
  state?: SpaceState | null;
  /** For each indexed field a value, or a range with `gt`, `gte`, `lt` or `lte`. In a URL it is JSON text. */
  where?: unknown;
};

export type SpaceRead = {
  /** The entry's key. */
  key: string;
  /** The space's name. */
  space: string;
  /** Whether the nearest replica may answer, although it may be behind. */
  stale?: boolean | null;
};

export type SpaceRelease = {
  /** How long the entry cannot be taken. After an `error`, the default doubles from 1 to 256 seconds. */
  delay_ms?: number | null;
  /** Counts a failed attempt. The entry keeps the first 1,024 bytes of this text. */
  error?: string | null;
  key: string;
  space: string;
  /** Says that the entry was taken as a lock, and had no value. Only grids below feature level 38 need it to delete the entry. */
  unlock?: boolean | null;
  /** The version from the take, or from the holder's latest write. */
  version: number;
};

export type SpaceRenewal = {
  key: string;
  /** The lease's length from now: 30,000 by default. */
  lease_ms?: number | null;
  space: string;
  /** The version from the take, or from the holder's latest write. */
  version: number;
};

/** The result of one of several operations. That of a check is empty. */
export type SpaceResult = SpaceWritten | SpaceDeleted | SpaceLease | SpaceTouched | {
  /** False unless the entry was a dead job. */
  retried: boolean;
} | {
};

export type SpaceResults = {
  /** In the order of the operations. */
  results: Array<SpaceResult>;
};

/** The state of an entry, as in the reply of `space_count`. */
export type SpaceState = "waiting" | "delayed" | "leased" | "dead" | "result";

export type SpaceTake = {
  /** For a lock, with `key` and `lease_ms`: an absent entry exists as null until the lease ends. Needs the right to write. */
  create?: boolean | null;
  /** Takes one of the keys that begin with `{group}`. */
  group?: string | null;
  /** Takes this entry. Not with `prefix`, `where` or `group`. */
  key?: string | null;
  /** Without it, a take by `key` or `group` deletes the entry, and any other leases it for 30 seconds. */
  lease_ms?: number | null;
  /** The start of the keys. */
  prefix?: string | null;
  space: string;
  /** For a worker that renews a `tentative` entry before it starts the job. A delivery that never arrives is then no attempt. */
  tentative?: boolean | null;
  /** How long to wait for an entry: 0 (the default) to 60000. */
  wait_ms?: number | null;
  /** Conditions on indexed fields, as in a query. */
  where?: {
} | null;
};

export type SpaceTouch = {
  /** The version that the entry must have. */
  if_version?: number | null;
  key: string;
  space: string;
  /** The lifetime from now, in place of the space's default. 0 means no expiry. Without either, the deadline stays. */
  ttl_ms?: number | null;
};

/** The result of a touch. */
export type SpaceTouched = {
  expires_at?: string;
  /** False if the entry is absent. */
  touched: boolean;
};

export type SpaceWrite = {
  /** How long the entry cannot be taken. */
  delay_ms?: number | null;
  /** The version that the entry must have; 0 if it must be absent. */
  if_version?: number | null;
  /** The entry's key: 1 to 128 bytes. */
  key: string;
  /** Keeps workers from taking the entry. */
  kind?: SpaceKind | null;
  space: string;
  /** The lifetime, in place of the space's default. 0 means no expiry. */
  ttl_ms?: number | null;
  /** Any JSON of up to 64 KiB. */
  value: unknown;
};

/** The result of a write, patch or increment. */
export type SpaceWritten = {
  /** Whether the entry was absent before. */
  created: boolean;
  expires_at?: string;
  /** The sum of an increment. */
  value?: number;
  version: number;
};

/** A member of a desk's staff. */
export type Staff = {
  /** The member's role at this desk. */
  role: DeskRole;
  /** The member's user ID. */
  user: string;
};

/** Statistics of one staff member's requests. */
export type StaffFigures = {
  /** How many of the requests have been answered. */
  answered: number;
  /** The time until the first answer. */
  first_answer_s?: Times;
  /** The display name that clients see. */
  name?: string;
  /** How many of the requests are solved. */
  solved: number;
  /** The member's user ID. */
  user: string;
};

/** The accounts that have roles. */
export type StaffList = {
  /** Sorted by email address. */
  staff: Array<StaffMember>;
};

/** An account and its staff roles. */
export type StaffMember = {
  /** Whether the account has an authenticator app or a passkey; absent if not. */
  has_second_factor?: boolean;
  /** The account's email address. */
  mail: string;
  /** The user's name, if they have set one. */
  name?: string;
  /** The account's staff roles. */
  roles: Array<StaffRole>;
  /** The account's user ID. */
  user: string;
};

/** A staff member with their presence and load. */
export type StaffNow = {
  /** Whether the member is present. */
  is_present: boolean;
  /** The sum of the weights of the member's open requests. */
  load: number;
  /** The display name that clients see. */
  name?: string;
  /** The name in the member's profile, which clients do not see. Absent in the topic's snapshot. */
  profile_name?: string;
  /** The number of the member's open requests. */
  requests: number;
  /** The member's role at the desk. */
  role: DeskRole;
  /** The member's user ID. */
  user: string;
};

/** A role that managers grant and revoke. Bidding and buying need no role. "host": Creates auctions and events. "manager": Manages the auctions and events of all hosts, and grants roles. "cashier": Marks holds as paid. "steward": Checks in ticket holders. */
export type StaffRole = "host" | "manager" | "cashier" | "steward";

/** The status of an order. "opening": A payment page has been requested from the provider. "open": The buyer can pay, at `url`. "paid": The order is paid, and the buyer has the tickets. "declined": The payment was declined. If another attempt is possible, the seats stay on hold until `pay_until`. "lapsed": The buyer did not pay in time. The seats are free again. "too_late": The payment arrived after the seats were gone, and is refunded. "promised": The buyer has paid, and the payment is pending at their bank. The seats stay reserved until `pay_until`. */
export type Stage = "opening" | "open" | "paid" | "declined" | "lapsed" | "too_late" | "promised";

/** Start setting up an authenticator app, within ten minutes of a login. Nothing changes until `confirm_totp`. */
export type StartTotp = {
};

/** A seller's statement, which is also the invoice for the commission. It never changes. */
export type Statement = {
  /** `proceeds` less `in_wallet`, plus `brought_forward`. */
  balance: Money;
  /** The unpaid balance of earlier statements; negative for a debt. */
  brought_forward: Money;
  /** The consignor's number. */
  consignor: number;
  /** The part of `proceeds` that went through the seller's wallet. */
  in_wallet: Money;
  /** When the statement was issued. */
  issued_at: string;
  /** One line for each lot that was paid or reversed. */
  lines: Array<StatementLine>;
  /** A sale's statements have their own sequence, from 1 and without gaps. */
  number: number;
  /** The proceeds of the lines, less those of reversed lines. */
  proceeds: Money;
  /** The printed number, including the sale's series. */
  reference: string;
  /** The ID of the sale. */
  sale_id: string;
};

/** A lot on a statement. */
export type StatementLine = {
  /** The number that the catalogue prints. */
  label: string;
  /** Present if the commission includes its tax under the margin scheme. The statement must then not show that tax. */
  margin_goods?: MarginGoods;
  /** The amounts. Those of a reversed settlement are deducted. */
  settlement: Settlement;
  /** The lot's title. */
  title: string;
};

/** A statement with all details needed to print it. */
export type StatementPage = {
  /** The auction house's code for the consignor. */
  code: string;
  /** The consignor's name, address, VAT number and bank account. */
  details: ConsignorDetails;
  /** The issuer's name and address. */
  issuer: Party;
  /** When the sale ended, or is to end. */
  sale_end: string;
  /** The sale's title. */
  sale_title: string;
  /** The lines and totals. */
  statement: Statement;
  /** For a seller with an account: their user ID. */
  user?: string;
};

/** Get a seller's statement, as that seller or the sale's staff. */
export type StatementQuery = {
  /** The statement's number in the sale. */
  number: number;
  /** The ID of the sale. */
  sale_id: string;
};

/** The statements that a command issued. */
export type StatementsIssued = {
  /** Their numbers. */
  statements: Array<number>;
};

/** A notification topic. Users can mute each topic separately. "tickets": Tickets bought or received, and the outcome of gifts. "payments": Payment status, refunds and disputes. "events": Events that are rescheduled, relocated or cancelled. "outbid": The user was outbid, or leads again. "results": Auction results, such as a lot won or lost. "lots": A watched lot ends soon. "holds": A hold on seats expires soon. "requests": A support desk replied to a request. */
export type Subject = "tickets" | "payments" | "events" | "outbid" | "results" | "lots" | "holds" | "requests";

/** Accept or decline a gift. A ticket's status is briefly `taking`, then `accepted` or `failed`. */
export type TakeGift = {
  /** Decline the gift. */
  decline?: boolean;
  /** The text after `/gift#` in the link. */
  link: string;
};

/** Join an event's waiting room, or take over the place of a credential. A caller without a login becomes a guest. */
export type TakePlace = {
  /** The response of the site's CAPTCHA, if a new guest needs one. */
  captcha?: string | null;
  /** The credential of the place to take over. The caller gives up any other place. */
  credential?: string | null;
};

/** A place, or the need to confirm an email address first. */
export type TakenPlace = {
  /** The login of a new guest. */
  login?: GuestLogin;
  /** Absent if the caller must confirm an email address, and then call again. */
  place?: FoundPlace;
};

/** The party that remits a tax. "seller": The seller gets the tax with the proceeds, and the invoice names the seller. "house": The auction house keeps the tax in its tax account. */
export type TaxDebtor = "seller" | "house";

/** A tax rate, and how it relates to the published amount. */
export type TaxRate = {
  /** Whether the amount already contains the tax. Otherwise the tax is added. */
  is_included?: boolean;
  /** The rate. */
  percent: string;
};

/** The parts of a lot's cost that are taxed. "premium_only": Only premium and shipping are taxed. The seller owes no tax. "standard": The hammer price is taxed too. That tax goes to the seller, who owes it. "margin": The margin scheme: premium and shipping include their tax, and invoices do not show it. "included": All prices include tax, so none is added. */
export type TaxRule = "premium_only" | "standard" | "margin" | "included";

/** An amount and its tax. */
export type TaxedAmount = {
  /** Whether the published amount contains the tax. */
  is_included?: boolean;
  /** The taxable amount, without the tax. */
  net: Money;
  /** The rate. */
  percent: string;
  /** The tax. */
  tax: Money;
};

/** Separate tax rates. Each one replaces the rate that follows from `tax` and `tax_rule`. */
export type Taxes = {
  /** The tax on the seller's commission. */
  commission?: TaxRate | null;
  /** The tax on the hammer price. A lot that has one is outside the margin scheme. */
  hammer?: TaxRate | null;
  /** The party that remits the tax on the hammer price. Defaults to the seller. */
  hammer_owed_by?: TaxDebtor | null;
  /** The margin scheme that invoices name. Defaults to second-hand goods. */
  margin_goods?: MarginGoods | null;
  /** The tax on the buyer's premium, the fixed fee and shipping. */
  premium?: TaxRate | null;
};

/** A sold seat, with the code that is printed on it. */
export type Ticket = {
  /** Signed. It can be verified offline with the key from `/v1/ticket-key`. */
  code: string;
  price: Money;
  seat: string;
  ticket_id: string;
};

/** A credit note for a refund made after the invoice was issued, or for the invoice's cancellation. */
export type TicketCreditNote = {
  /** Whether the note cancels the rest of an invoice that was replaced. No money is refunded for it. */
  is_cancellation?: boolean;
  /** When the refund was ordered, or the invoice was cancelled. */
  issued_at: string;
  /** The invoice's number with the credit note's own suffix, such as `-C1`. */
  number: string;
  /** The labels of the refunded seats. */
  seats: Array<string>;
  /** The tax included in `total`. */
  tax: Money;
  /** The credited amount, including tax. */
  total: Money;
};

/** The invoice of an order. */
export type TicketInvoice = {
  /** The refunds since the invoice was issued. */
  credit_notes: Array<TicketCreditNote>;
  /** The event's details at checkout. Later edits of the event do not change them. */
  event?: InvoicedEvent;
  /** The ID of the event. */
  event_id: string;
  /** When the invoice was issued. */
  issued_at: string;
  /** The issuer's name and address. */
  issuer: Party;
  /** When `to` is erased, by the event's `keep_years`. Absent once it is. */
  kept_until?: string;
  /** One line per ticket, and possibly an adjustment. */
  lines: Array<TicketInvoiceLine>;
  /** A prefix from the event's ID, a series if the grid was restored, and a number that has no gaps within the event. */
  number: string;
  /** The ID of the order. */
  order_id: string;
  /** The order's earlier invoices, oldest first. */
  replaced?: Array<ReplacedInvoice>;
  /** The tax included in `total`. */
  tax: Money;
  /** The tax rate. */
  tax_rate: string;
  /** The recipient's name and address. Both are empty once the retention period has ended. */
  to: Party;
  /** The total, including tax. It is already paid. */
  total: Money;
};

/** A line of an invoice. */
export type TicketInvoiceLine = {
  /** The ticket's price group. */
  group?: string;
  /** The price, including tax. */
  price: Money;
  /** The seat's label. Absent for an adjustment, such as an amount kept from a returned ticket. */
  seat?: string;
};

/** The name under which an order was bought. */
export type TicketName = {
  /** The ID of the order's event. */
  event_id: string;
  /** The name printed on the order's tickets. */
  name: string;
  /** The ID of the order. */
  order_id: string;
  /** The seats in the order. */
  seats: Array<string>;
};

/** A user received a ticket from another user. */
export type TicketReceived = {
  /** The ID of the event. */
  event_id: string;
  /** The sender's user ID. */
  from: string;
  /** The seat's label. */
  seat: string;
  /** The ID of the ticket. */
  ticket_id: string;
  /** The recipient's user ID. */
  user: string;
};

/** A ticket for verification at the door. */
export type TicketRow = {
  buyer_id: string;
  /** Signed. It can be verified offline with the key from `/v1/ticket-key`. */
  code: string;
  hold_id: string;
  price: Money;
  seat: string;
  seat_index: number;
  ticket_id: string;
};

export type Tickets = {
  /** The payment that bought the seats. Any other payment for them is a duplicate. */
  payment_reference: string;
  tickets: Array<Ticket>;
};

/** RFC 3339, UTC, with milliseconds. */
export type Time = string;

/** Percentiles of a duration, in seconds. */
export type Times = {
  /** The median. */
  p50: number;
  /** The 90th percentile. */
  p90: number;
};

/** Start a payment into the caller's wallet. */
export type TopUp = {
  /** The amount to pay in. */
  money: Money;
  /** A quote at which the money is exchanged as soon as it is paid, if the quote is still valid. */
  quote_id?: string | null;
};

/** A new secret for an authenticator app. No other call returns it. */
export type TotpEnrolment = {
  /** The encrypted secret, to send to `confirm_totp`. */
  enrolment: string;
  /** The secret in base32, for typing. */
  key: string;
  /** That URI as a QR code: an SVG document. */
  qr: string;
  /** The secret as an `otpauth:` URI. */
  uri: string;
};

/** Send money to another user. */
export type Transfer = {
  /** For managers, such as a shop's server: the user whose money is sent. Defaults to the caller. */
  from?: string | null;
  /** The amount to send. */
  money: Money;
  /** A reference of at most 140 bytes, which the recipient sees too. */
  note?: string | null;
  /** The recipient's user ID. */
  to: string;
};

/** A SHA-256 hash, in hex. */
export type TreeHash = string;

/** Undo a check-in, for example after a scanner was tested. Allowed for the user who made the check-in and for the users who run the event. */
export type UndoLetIn = {
  /** The ID of the event. */
  event_id: string;
  /** The ID of the ticket. */
  ticket_id: string;
};

/** A call to an entity of a deployed unit. */
export type UnitCall = {
  /** The entity, as `unit/type/id`. */
  entity: string;
  /** Its input; `{}` by default. In a URL it is JSON text. */
  input?: unknown;
  /** The name of the command or query. */
  name: string;
};

/** A request for a page of a unit's listing or index. */
export type UnitFind = {
  /** Like `from`, without the value itself. */
  above?: unknown;
  /** The `next` of the previous page. */
  after?: string | null;
  /** Like `to`, without the value itself. */
  below?: unknown;
  /** The entity type, as `unit/type`. */
  entity_type: string;
  /** The values of the index's leading fields; in a URL, a JSON list or one value. An `own` index adds the caller's ID before them. */
  equal?: Array<unknown> | null;
  /** The lowest value of the next field, or of a listing's IDs. */
  from?: unknown;
  /** The most items in the page: 100 by default, and up to 1,000. */
  limit?: number | null;
  /** The name of the listing or index. */
  name: string;
  /** Answer within 3 s, without the partitions that are down or late. See `is_partial`. */
  partial?: boolean;
  /** The start of the next field's text, or of a listing's IDs. */
  prefix?: string | null;
  /** Whether the highest value comes first. */
  reverse?: boolean | null;
  /** The highest value of the next field, or of a listing's IDs. */
  to?: unknown;
};

/** The handler's output: any JSON value, as the unit's own document describes it. */
export type UnitOutput = unknown;

/** A page of a unit's listing or index. */
export type UnitPage = {
  /** True if the list may be incomplete: partitions are missing, or a search reached its work limit. */
  is_partial?: boolean;
  /** In the order of the indexed values, then of IDs and keys. */
  items: Array<UnitPageItem>;
  /** How many partitions did not answer. Only with `partial`. */
  missing_partitions?: number;
  /** Pass it as `after`. It is null on the last page; an earlier page may be short. */
  next: string | null;
};

/** An entity's state, or a row of its collection. */
export type UnitPageItem = {
  /** The entity's ID. */
  id: string;
  /** The row's key. */
  key?: string;
  /** The stored value. */
  value: unknown;
};

/** Count the buyer's deposit towards an open invoice. The rest of the deposit is returned. */
export type UseDeposit = {
  /** For staff: takes the deposit off the invoice again, and returns it to the buyer. A paid invoice needs a manager. */
  is_reversal?: boolean;
  /** The invoice's number in the sale. */
  number: number;
  /** The ID of the sale. */
  sale_id: string;
};

/** A ring's video. */
export type Video = {
  /** Absent if the grid has no media server. */
  server?: VideoAddresses;
};

/** The media server's addresses for one ring. Each has a key in its query, which is valid for at least a day. */
export type VideoAddresses = {
  /** Returns a part of one span. Append `&start=`, `&duration=` of at most 900 s, `&format=mp4`, and the number of the `&lot=`. The part must lie within 5 s of a time in which that lot was called. */
  clip_url: string;
  /** The HLS playlist. */
  hls_url: string;
  /** A page that plays the HLS playlist, for browsers that cannot play it themselves. */
  player_url: string;
  /** Lists the uninterrupted spans of the recording. Append `&start=` and `&end=`, in RFC 3339. */
  recordings_url: string;
  /** For WebRTC. It answers 404 while no stream is published. */
  whep_url: string;
};

/** The secret addresses for publishing a ring's video. A ring has one publisher at a time, until its sale ends. */
export type VideoKey = {
  /** No stream can be started with these addresses after this time. A running one continues. */
  expires_at: string;
  /** Its "stream key". */
  rtmp_key: string;
  /** The "server" of an RTMP encoder such as OBS. */
  rtmp_server: string;
  /** For WHIP. */
  whip_url: string;
};

/** A valid key. An invalid one gets `forbidden`. */
export type VideoKeyChecked = {
  /** When the key expires. */
  expires_at: string;
};

/** A waiting room's public state. */
export type WaitingRoom = {
  admitted: number;
  admitted_last_minute?: number;
  bought: number;
  commitment: string;
  early: number;
  entries: number;
  entries_max: number;
  entropy?: string;
  event_id: string;
  expired: number;
  given_back: number;
  left: number;
  list_digest: string;
  next_rank: number;
  opens_at: Time;
  oversubscription_percent: number;
  pass_seconds: number;
  passes_open: number;
  passes_open_max: number;
  paused: boolean;
  phase: RoomPhase;
  rate_per_minute: number;
  seats_per_pass: number;
  secret?: string;
  seed?: string;
  unsold: number;
  waiting: number;
};

/** A wallet with its recent movements. */
export type WalletView = {
  /** The current balance. */
  balance: Balance;
  /** The total number of movements since the wallet was created. */
  movements: number;
  /** The most recent movements, newest first. */
  newest: Array<Entry>;
  /** The user's debt for lots that were taken back. It is set off against their next proceeds. */
  owed?: Money;
};

/** A user's wallets and pending payments. */
export type Wallets = {
  /** Pending top-ups and withdrawals. */
  payments: Array<Payment>;
  /** The user's ID, which other users send money to. */
  user: string;
  /** One wallet per currency. */
  wallets: Array<WalletView>;
};

/** Add a lot to the caller's watch list, or remove it. */
export type WatchLot = {
  /** The lot's number in the sale, from 1; not its catalogue label. */
  lot: number;
  /** The ID of the sale. */
  sale_id: string;
  /** `true` removes the lot from the list. */
  stop?: boolean;
};

/** A ticket. */
export type WhichTicket = {
  /** The event's ID. */
  event_id: string;
  /** The ticket's ID. */
  ticket_id: string;
};

/** A seat request: either specific `seats`, or a `quantity` of the best available. */
export type Wish = {
  /** With `quantity`: whether the party may be split if no adjacent seats are free. */
  apart?: boolean;
  /** One of the event's discount or presale codes. */
  code?: string | null;
  /** With `quantity`: only seats with this list price. */
  price?: Money | null;
  /** How many of the best available seats to hold. */
  quantity?: number | null;
  /** The labels of specific seats. */
  seats?: Array<string>;
  /** With `quantity`: only seats in this section. */
  section?: string | null;
  /** The total that the buyer was shown. If the actual total differs, no seats are held. */
  total?: Money | null;
  /** With `quantity`: how many of the seats must be wheelchair spaces. */
  wheelchairs?: number;
};

/** Pay money out of the caller's wallet. */
export type Withdraw = {
  /** The amount to pay out. */
  money: Money;
};

/** Withdraw a gift that has not been accepted. */
export type WithdrawGift = {
  /** The ID of one of the caller's gifts. */
  gift_id: string;
};

/** Withdraw a paddle's bids from a lot. On a live lot, the staff withdraws only the paddle's latest bid. */
export type WithdrawLotBid = {
  /** The lot's number in the sale, from 1; not its catalogue label. */
  lot: number;
  /** For staff: the paddle whose bids are withdrawn. Defaults to the caller's. */
  paddle?: number | null;
  /** The ID of the sale. */
  sale_id: string;
};

/** Send a message in a request, from its client to the desk or from the desk to the client. */
export type WriteMessage = {
  /** The ID of the desk. Defaults to the main desk. */
  desk_id?: string | null;
  /** The ID of the request. */
  request_id: string;
  /** Plain text of at most 4,000 bytes. */
  text: string;
};

/** Add an internal note to a request. The client never sees it. */
export type WriteNote = {
  /** The ID of the desk. Defaults to the main desk. */
  desk_id?: string | null;
  /** The ID of the request. */
  request_id: string;
  /** Plain text of at most 4,000 bytes. */
  text: string;
};

/** @deprecated Use `RecipientQuery`. */
export type AskWhom = RecipientQuery;

/** @deprecated Use `ChatPosition`. */
export type ChatStands = ChatPosition;

/** @deprecated Use `InvoiceStatus`. */
export type InvoiceStands = InvoiceStatus;

/** @deprecated Use `LoginProfile`. */
export type LoginSays = LoginProfile;

/** @deprecated Use `NotificationAdded`. */
export type NewsCame = NotificationAdded;

/** @deprecated Use `IntervalFigures`. */
export type SpanFigures = IntervalFigures;

/** @deprecated Use `StaffList`. */
export type Staff2 = StaffList;

/** @deprecated Use `TicketReceived`. */
export type TicketCame = TicketReceived;

/** @deprecated Use `PaymentMethodFigures`. */
export type WayFigures = PaymentMethodFigures;

/** @deprecated Use `Recipient`. */
export type Whom = Recipient;

/** @deprecated Use `AssignmentReason`. */
export type Why = AssignmentReason;

/** The code of a rejection. */
export type RefusalCode = "quota_exceeded" | "insufficient_funds" | "quote_ended" | "too_many_payments" | "older_rates" | "ticket_ended" | "already_let_in" | "not_let_in" | "unreadable_code" | "returns_closed" | "event_cancelled" | "payment_disputed" | "no_cash" | "amount_too_small" | "checkout_queue_full" | "wrong_code" | "too_many_codes" | "wrong_login" | "login_needed" | "taken" | "weak_password" | "last_manager" | "obligations_open" | "second_factor_needed" | "wrong_second_factor" | "consent_needed" | "wallet_not_empty" | "request_ended" | "too_many_open" | "chat_full" | "already_taken" | "not_present" | "event_over" | "code_expired" | "slow_down" | "gift_ended" | "too_many_gifts" | "sale_not_open" | "sale_full" | "lot_not_open" | "paddle_needed" | "reputation_too_low" | "own_lot" | "below_ask" | "leading_already" | "over_limit" | "bid_binds" | "invoice_not_open" | "confirmation_needed" | "stale_step" | "grace_time" | "edited_meanwhile" | "more_concerned" | "still_clearing" | "no_invoices" | "on_sale_too_late" | "entity_full" | "command_skipped" | "entity_suspended" | "email_confirmation_needed" | "too_many_buyers" | "mailbox_has_place" | "too_many_joins" | "place_in_use" | "price_changed" | "whole_table" | "code_unknown" | "code_used_up" | "not_published" | "presale_code_needed" | "unit_rejected" | "unit_failed" | "deployment_refused" | "version_conflict" | "lease_lost" | "invalid_entry" | "space_full" | "index_needed" | "captcha_required";

/** The request and the response of each call, by its released name. */
export interface Calls {
  accept_terms: { sent: AcceptTerms; answer: Person };
  account: { sent: AskAccount; answer: OwnAccount };
  add_date: { sent: AddDate; answer: Show };
  announce: { sent: Announce; answer: RingNotices };
  answer_second_offer: { sent: AnswerSecondOffer; answer: LotNow };
  archived_auctions: { sent: AskAuctions; answer: {
  items: Array<Auction>;
  /** Send it as `after` to get the next page. Absent on the last page. */
  next?: string;
} };
  archived_bids: { sent: FirstOnes; answer: {
  items: Array<OwnBid>;
  /** Send it as `after` to get the next page. Absent on the last page. */
  next?: string;
} };
  archived_events: { sent: AskEvents; answer: {
  items: Array<Event>;
  /** Send it as `after` to get the next page. Absent on the last page. */
  next?: string;
} };
  archived_orders: { sent: FirstOnes; answer: OwnOrders };
  archived_own_sales: { sent: FirstOnes; answer: OwnSales };
  archived_requests: { sent: FirstOnes; answer: OwnRequestList };
  archived_sales: { sent: ArchivedSalesQuery; answer: {
  items: Array<SaleHead>;
  /** Send it as `after` to get the next page. Absent on the last page. */
  next?: string;
} };
  archived_tickets: { sent: FirstOnes; answer: {
  items: Array<OwnTicket>;
  /** Send it as `after` to get the next page. Absent on the last page. */
  next?: string;
} };
  artist: { sent: AskArtist; answer: Artist };
  artists: { sent: AskArtists; answer: ArtistList };
  ask_code: { sent: AskCode; answer: CodeSent };
  assign: { sent: Assign; answer: DeskRequest };
  auction: { sent: {
  auction_id: string;
}; answer: Auction };
  auctions: { sent: AskAuctions; answer: {
  /** True if the list may be incomplete: partitions are missing, or a search reached its work limit. */
  is_partial?: boolean;
  items: Array<Auction>;
  /** How many partitions did not answer. Only with `partial`. */
  missing_partitions?: number;
  /** Send it as `after` to get the next page. Absent on the last page. */
  next?: string;
} };
  be_present: { sent: BePresent; answer: Presence };
  bid_live: { sent: BidLive; answer: LiveBidResult };
  bid_on_lot: { sent: BidOnLot; answer: LotBidTaken };
  bids: { sent: {
  /** The `next` value of the previous page. */
  after?: string | null;
  auction_id: string;
  /** The page size: 100 by default, at most 1,000. */
  limit?: number | null;
}; answer: {
  items: Array<Bid>;
  /** Send it as `after` to get the next page. Absent on the last page. */
  next?: string;
} };
  cancel_auction: { sent: {
  auction_id: string;
}; answer: AuctionChanged };
  cancel_event: { sent: CancelEvent; answer: SaleRules };
  cancel_request: { sent: CancelRequest; answer: OwnRequest };
  cancel_sale: { sent: CancelSale; answer: SaleHead };
  catalogue: { sent: AskCatalogue; answer: Catalogue };
  change_account: { sent: ChangeAccount; answer: OwnAccount };
  change_buyer: { sent: ChangeBuyer; answer: LotNow };
  check_out: { sent: Checkout; answer: Order };
  check_video_key: { sent: CheckVideoKey; answer: VideoKeyChecked };
  checkout_queue: { sent: CheckoutQueueQuery; answer: CheckoutQueue };
  choose_prices: { sent: ChoosePrices; answer: HoldPrices };
  close_auction: { sent: {
  auction_id: string;
}; answer: AuctionChanged };
  confirm_hold: { sent: {
  event_id: string;
  hold_id: string;
  payment_reference: string;
  /** For cashiers: the seats to sell instead if the hold has expired. */
  seats?: Array<string> | null;
}; answer: Tickets };
  confirm_mail: { sent: ConfirmMail; answer: PersonSaved };
  confirm_totp: { sent: ConfirmTotp; answer: RecoveryCodes };
  correct_invoice: { sent: CorrectInvoice; answer: InvoiceStatus };
  create_auction: { sent: NewAuction; answer: AuctionCreated };
  create_event: { sent: NewEvent; answer: EventCreated };
  create_item: { sent: NewItem; answer: ItemCreated };
  create_sale: { sent: CreateSale; answer: SaleHead };
  create_waiting_room: { sent: {
  /** The commitment to a secret that the host keeps, in hexadecimal. */
  commitment?: string | null;
  entries_max?: number | null;
  event_id: string;
  opens_at?: string | null;
  oversubscription_percent?: number | null;
  pass_seconds?: number | null;
  rate_per_minute: number;
}; answer: WaitingRoom };
  credit_invoice: { sent: CreditInvoice; answer: InvoiceStatus };
  decide_objection: { sent: DecideObjection; answer: Mark };
  delete_event: { sent: DeleteEvent; answer: EventDeleted };
  desk: { sent: AskDesk; answer: DeskNow };
  desk_figures: { sent: AskFigures; answer: DeskFigures };
  desk_requests: { sent: AskRequests; answer: RequestLines };
  disable_totp: { sent: DisableTotp; answer: OwnAccount };
  edit_event: { sent: EditEvent; answer: Show };
  edit_hall: { sent: ChangeHall; answer: HallEffect };
  edit_lots: { sent: EditLots; answer: LotsEdited };
  end_payment: { sent: EndPayment; answer: Payment };
  end_session: { sent: EndSession; answer: OwnAccount };
  enter_written_bid: { sent: EnterWrittenBid; answer: LotBidTaken };
  event: { sent: {
  event_id: string;
}; answer: Event };
  event_figures: { sent: AskEventFigures; answer: EventFigures };
  event_office: { sent: AskOffice; answer: OfficeWithPeople };
  event_orders: { sent: AskOrders; answer: EventOrders };
  event_origins: { sent: OriginsQuery; answer: EventOrigins };
  events: { sent: AskEvents; answer: {
  /** True if the list may be incomplete: partitions are missing, or a search reached its work limit. */
  is_partial?: boolean;
  items: Array<Event>;
  /** How many partitions did not answer. Only with `partial`. */
  missing_partitions?: number;
  /** Send it as `after` to get the next page. Absent on the last page. */
  next?: string;
} };
  exchange: { sent: Exchange; answer: Moved };
  file_request: { sent: FileRequest; answer: OwnRequest };
  find_event_staff: { sent: FindStaff; answer: BuyerName };
  find_lots: { sent: FindLots; answer: FoundLots };
  find_orders: { sent: FindOrders; answer: FoundOrders };
  find_place: { sent: {
  /** From `take_place`. */
  credential?: string | null;
  event_id: string;
}; answer: FoundPlace };
  find_sale_user: { sent: FindSaleUser; answer: NamedUser };
  follow: { sent: Follow; answer: Followed };
  forget_person: { sent: ForgetPerson; answer: PersonSaved };
  get_caller: { sent: undefined; answer: CallerIdentity };
  gift: { sent: AskGift; answer: OfferedGift };
  gifts: { sent: undefined; answer: OwnGifts };
  give_back: { sent: GiveBack; answer: GivenBack };
  give_consent: { sent: GiveConsent; answer: PersonSaved };
  hold_prices: { sent: AskHoldPrices; answer: HoldPrices };
  hold_seats: { sent: {
  /** Accept seats apart from each other if none are available together. */
  apart?: boolean | null;
  best_available?: boolean | null;
  /** An access or price code of the event. */
  code?: string | null;
  event_id: string;
  /** The pass from the event's waiting room, if it has one. */
  pass?: string | null;
  /** Choose the best available seats among those with this list price. */
  price?: {
  /** Decimal text with exactly the currency's minor digits. */
  amount: string;
  /** An ISO 4217 code. */
  currency: string;
} | null;
  quantity?: number | null;
  seats?: Array<string> | null;
  section?: string | null;
  /** The total that the buyer was shown. If the actual total differs, nothing is held. */
  total?: {
  /** Decimal text with exactly the currency's minor digits. */
  amount: string;
  /** An ISO 4217 code. */
  currency: string;
} | null;
  /** How many of the seats must be wheelchair spaces. */
  wheelchairs?: number | null;
}; answer: Hold };
  invoice: { sent: AskInvoice; answer: InvoicePage };
  invoice_auction: { sent: InvoiceAuction; answer: SaleHead };
  invoice_order: { sent: InvoiceOrder; answer: TicketInvoice };
  invoice_paddle: { sent: InvoicePaddle; answer: InvoiceStatus };
  issue_statements: { sent: IssueStatements; answer: StatementsIssued };
  item: { sent: {
  item_id: string;
}; answer: Item };
  join_queue: { sent: {
  event_id: string;
}; answer: QueuePlace };
  leave_queue: { sent: {
  event_id: string;
}; answer: Empty };
  leave_seats: { sent: LeaveSeats; answer: SeatsLeft };
  let_in: { sent: LetIn; answer: Admission };
  list_sales: { sent: AskSales; answer: SaleList };
  log_in: { sent: LogIn; answer: Entered };
  log_recording: { sent: Recording; answer: Recording };
  look_again: { sent: LookAgain; answer: Order };
  lot: { sent: AskLot; answer: LotPage };
  lot_cost: { sent: AskLotCost; answer: LotCost };
  lot_receipts: { sent: ReceiptsQuery; answer: LotReceipts };
  lot_seal: { sent: SealQuery; answer: SealPage };
  mark_read: { sent: MarkRead; answer: ChatPosition };
  mark_sellers_paid: { sent: MarkSellersPaid; answer: ConsignorNumbers };
  move_event: { sent: MoveEvent; answer: SaleRules };
  move_ticket: { sent: MoveTicket; answer: PassedOn };
  my_sale: { sent: AskOwnSale; answer: OwnSale };
  my_sales: { sent: {
  /** Answer within 3 s, without the partitions that are down or late. See `is_partial`. */
  partial?: boolean;
} | undefined; answer: OwnSales };
  news: { sent: undefined; answer: OwnNews };
  note_invoice: { sent: NoteInvoice; answer: InvoiceStatus };
  object_to_mark: { sent: ObjectToMark; answer: Mark };
  objections: { sent: {
  /** Answer within 3 s, without the partitions that are down or late. See `is_partial`. */
  partial?: boolean;
} | undefined; answer: Objections };
  offer_gift: { sent: OfferGift; answer: OwnGift };
  offer_lot: { sent: OfferLot; answer: LotNow };
  open_waiting_room: { sent: {
  event_id: string;
  secret?: string | null;
}; answer: RoomChanged };
  orders: { sent: undefined; answer: OwnOrders };
  overview: { sent: {
  event_id: string;
}; answer: {
  event_id: string;
  sections: Array<Section>;
} };
  own_bids: { sent: FirstOnes; answer: {
  /** True if the list may be incomplete: partitions are missing, or a search reached its work limit. */
  is_partial?: boolean;
  items: Array<OwnBid>;
  /** How many partitions did not answer. Only with `partial`. */
  missing_partitions?: number;
  /** Send it as `after` to get the next page. Absent on the last page. */
  next?: string;
} };
  own_holds: { sent: FirstOnes; answer: {
  /** True if the list may be incomplete: partitions are missing, or a search reached its work limit. */
  is_partial?: boolean;
  items: Array<OwnHold>;
  /** How many partitions did not answer. Only with `partial`. */
  missing_partitions?: number;
  /** Send it as `after` to get the next page. Absent on the last page. */
  next?: string;
} };
  own_tickets: { sent: FirstOnes; answer: {
  /** True if the list may be incomplete: partitions are missing, or a search reached its work limit. */
  is_partial?: boolean;
  items: Array<OwnTicket>;
  /** How many partitions did not answer. Only with `partial`. */
  missing_partitions?: number;
  /** Send it as `after` to get the next page. Absent on the last page. */
  next?: string;
} };
  pass_on: { sent: PassOn; answer: PassedOn };
  passkey_challenge: { sent: AskChallenge; answer: Challenge };
  pause_waiting_room: { sent: {
  event_id: string;
}; answer: RoomChanged };
  pay_invoice: { sent: PayInvoice; answer: InvoiceStatus };
  person: { sent: AskPerson; answer: Person };
  personal_data: { sent: PersonalDataQuery; answer: PersonalData };
  place_bid: { sent: {
  /** Money in a request: the currency may be left out where the auction or event fixes it. */
  amount: string | number | {
  amount: string | number;
  currency?: string;
};
  auction_id: string;
  /** If given, it must be the auction's currency. */
  currency?: string | null;
}; answer: BidPlaced };
  postpone_sale: { sent: PostponeSale; answer: SaleHead };
  promoter_draws: { sent: AskDraws; answer: PromoterDraws };
  publish_sale: { sent: PublishSale; answer: SaleHead };
  queue_marker: { sent: {
  event_id: string;
}; answer: QueueMarker };
  queue_place: { sent: {
  event_id: string;
}; answer: QueuePlace };
  quote: { sent: Quote; answer: Quoted };
  rate_waiting_room: { sent: {
  event_id: string;
  rate_per_minute: number;
}; answer: RoomChanged };
  rates: { sent: undefined; answer: Rates };
  read_lots: { sent: ReadLots; answer: LotsRead };
  read_news: { sent: ReadNews; answer: PersonSaved };
  read_plan: { sent: ReadPlan; answer: HallPlan };
  receipt_keys: { sent: undefined; answer: ReceiptKeys };
  record_payment: { sent: RecordPayment; answer: InvoiceStatus };
  record_withdrawal: { sent: RecordWithdrawal; answer: Moved };
  refund_order: { sent: RefundOrder; answer: Order };
  refund_request: { sent: RefundRequest; answer: DeskRequest };
  register_floor_bidder: { sent: RegisterFloorBidder; answer: Paddle };
  register_to_bid: { sent: RegisterToBid; answer: Paddle };
  release_hold: { sent: {
  event_id: string;
  hold_id: string;
}; answer: Released };
  remove_origin: { sent: RemoveOrigin; answer: OriginRemoved };
  renew_login: { sent: RenewLogin; answer: Entered };
  renew_recovery_codes: { sent: RenewRecoveryCodes; answer: RecoveryCodes };
  reputation: { sent: undefined; answer: Reputation };
  request: { sent: AskRequest; answer: RequestNow };
  requests: { sent: undefined; answer: OwnRequestList };
  reset_second_factor: { sent: ResetSecondFactor; answer: OwnAccount };
  resume_waiting_room: { sent: {
  event_id: string;
}; answer: RoomChanged };
  retry_refunds: { sent: RetryRefunds; answer: Order };
  return_terms: { sent: ReturnTermsQuery; answer: ReturnTerms };
  rings: { sent: RingsQuery; answer: Rings };
  run_lot: { sent: RunLot; answer: LotNow };
  run_ring: { sent: RunRing; answer: RingStatus };
  sale_account: { sent: AskSaleAccount; answer: SaleAccount };
  sale_consignors: { sent: ConsignorsQuery; answer: SaleConsignors };
  sale_corrections: { sent: CorrectionsQuery; answer: SaleCorrections };
  sale_invoices: { sent: AskInvoices; answer: SaleInvoices };
  sale_paddles: { sent: AskPaddles; answer: SalePaddles };
  sale_people: { sent: SalePeopleQuery; answer: SalePeople };
  sale_rules: { sent: AskRules; answer: SaleRules };
  seats: { sent: {
  event_id: string;
  section: string;
}; answer: {
  event_id: string;
  labels: Array<string>;
  section: string;
  states: string;
} };
  sell_at_counter: { sent: SellAtCounter; answer: CounterSale };
  sell_lot: { sent: SellLot; answer: LotNow };
  send_again: { sent: SendAgain; answer: SignalNow };
  send_tickets: { sent: SendTickets; answer: Order };
  set_artist: { sent: SetArtist; answer: Artist };
  set_budget: { sent: SetBudget; answer: EntityBudget };
  set_consignors: { sent: SetConsignors; answer: ConsignorNumbers };
  set_desk: { sent: SetDesk; answer: DeskSettings };
  set_due_date: { sent: SetDueDate; answer: InvoiceStatus };
  set_exemption: { sent: SetExemption; answer: Paddle };
  set_host: { sent: SetHost; answer: HostSet };
  set_limit: { sent: SetLimit; answer: Paddle };
  set_lots: { sent: SetLots; answer: LotsSet };
  set_payments: { sent: SetPayments; answer: SaleRules };
  set_person: { sent: SetPerson; answer: PersonSaved };
  set_push: { sent: SetPush; answer: PersonSaved };
  set_rates: { sent: SetRates; answer: Rates };
  set_receivers: { sent: SetReceivers; answer: DeskReceivers };
  set_returns: { sent: SetReturns; answer: SaleRules };
  set_roles: { sent: SetRoles; answer: StaffMember };
  set_sale: { sent: SetSale; answer: SaleHead };
  set_status: { sent: SetStatus; answer: DeskRequest };
  set_stream: { sent: SetStream; answer: RingNotices };
  set_time_zone: { sent: SetTimeZone; answer: SaleRules };
  settle_refund: { sent: SettleRefund; answer: Order };
  show: { sent: AskShow; answer: Show };
  shows: { sent: AskShows; answer: ShowList };
  signals: { sent: AskSignals; answer: DeskSignals };
  space_ack: { sent: SpaceLeaseEnd; answer: SpaceDeleted };
  space_batch: { sent: SpaceBatch; answer: SpaceResults };
  space_count: { sent: SpaceCount; answer: SpaceCounts };
  space_delete: { sent: SpaceDelete; answer: SpaceDeleted };
  space_increment: { sent: SpaceIncrement; answer: SpaceWritten };
  space_patch: { sent: SpacePatch; answer: SpaceWritten };
  space_query: { sent: SpaceQuery; answer: SpacePage };
  space_read: { sent: SpaceRead; answer: SpaceFound };
  space_release: { sent: SpaceRelease; answer: SpaceLease };
  space_renew: { sent: SpaceRenewal; answer: SpaceLease };
  space_take: { sent: SpaceTake; answer: SpaceFound };
  space_touch: { sent: SpaceTouch; answer: SpaceTouched };
  space_write: { sent: SpaceWrite; answer: SpaceWritten };
  staff: { sent: undefined; answer: StaffList };
  start_auction: { sent: {
  auction_id: string;
}; answer: AuctionChanged };
  start_totp: { sent: StartTotp; answer: TotpEnrolment };
  statement: { sent: StatementQuery; answer: StatementPage };
  take_gift: { sent: TakeGift; answer: Gift };
  take_place: { sent: {
  /** The response of the site's CAPTCHA, if a new guest needs one. */
  captcha?: string | null;
  /** The credential of the place to take over. The caller gives up any other place. */
  credential?: string | null;
  event_id: string;
}; answer: TakenPlace };
  ticket_invoice: { sent: AskTicketInvoice; answer: TicketInvoice };
  tickets: { sent: {
  /** The `next` value of the previous page. */
  after?: string | null;
  event_id: string;
  /** The page size: 100 by default, at most 1,000. */
  limit?: number | null;
}; answer: {
  items: Array<TicketRow>;
  /** Send it as `after` to get the next page. Absent on the last page. */
  next?: string;
} };
  top_up: { sent: TopUp; answer: Payment };
  transfer: { sent: Transfer; answer: Moved };
  undo_let_in: { sent: UndoLetIn; answer: Admission };
  unit_command: { sent: UnitCall; answer: UnitOutput };
  unit_find: { sent: UnitFind; answer: UnitPage };
  unit_query: { sent: UnitCall; answer: UnitOutput };
  use_deposit: { sent: UseDeposit; answer: InvoiceStatus };
  video: { sent: SaleRing; answer: Video };
  video_key: { sent: SaleRing; answer: VideoKey };
  waiting_order: { sent: {
  /** The `next` value of the previous page. */
  after?: string | null;
  event_id: string;
  /** The page size: 100 by default, at most 1,000. */
  limit?: number | null;
}; answer: {
  items: Array<QueueEntry>;
  /** Send it as `after` to get the next page. Absent on the last page. */
  next?: string;
} };
  waiting_room: { sent: {
  event_id: string;
}; answer: WaitingRoom };
  wallets: { sent: undefined; answer: Wallets };
  watch_lot: { sent: WatchLot; answer: LotNow };
  whom: { sent: RecipientQuery; answer: Recipient };
  withdraw: { sent: Withdraw; answer: Payment };
  withdraw_bid: { sent: {
  auction_id: string;
  bid_id: string;
}; answer: Empty };
  withdraw_gift: { sent: WithdrawGift; answer: Gift };
  withdraw_lot_bid: { sent: WithdrawLotBid; answer: LotNow };
  write_message: { sent: WriteMessage; answer: ChatPosition };
  write_note: { sent: WriteNote; answer: ChatPosition };
}
