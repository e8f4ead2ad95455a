/** Types of what `Spacegrid.call` sends and gets. Made of the gateway's table. */

/** What a request is about. */
export type About = {
  /** Of an order or a ticket: its event. */
  event_id?: string | null;
  /** Its id. */
  id: string;
  /** What it is. */
  kind: AboutKind;
};

/** What a request can be about. "event": An event. "order": An order of tickets. "ticket": A ticket. "auction": An auction. "payment": A payment into or out of a wallet. "other": Anything else. */
export type AboutKind = "event" | "order" | "ticket" | "auction" | "payment" | "other";

/** Whose money it is. The first two are the person's, the others the house's. "available": What a person can spend. "held": What is set aside of a person's money. "clearing": What is on its way to other people, less what has come from them. "cash": What payment providers owe to the house, with the other sign. "position": What the house gained and lost in a currency by exchanging it. "sales": What people have paid the house for tickets, less what it gave back. */
export type Account = "available" | "held" | "clearing" | "cash" | "position" | "sales";

/** What of an account has changed. */
export type AccountPart = "name" | "mail" | "phone" | "login" | "password" | "passkey" | "roles";

/** Somebody was let in. */
export type Admission = {
  /** When. */
  at: string;
  /** Who let them in. */
  by?: string;
  /** Where. */
  door?: string;
  /** To which seat. */
  seat: string;
  /** By which ticket. */
  ticket_id: string;
  /** Whether that was taken back. */
  undone?: boolean;
};

/** Money in a request: the currency may be left out where the auction or event fixes it. */
export type Amount = string | number | {
  amount: string | number;
  currency?: string;
};

/** Asks for an account. */
export type AskAccount = {
  /** Whose, for managers; one's own, unless it says so. */
  user?: string | null;
};

/** Asks for auctions, by id. */
export type AskAuctions = {
  /** `next` of the page before. */
  after?: string | null;
  category?: string | null;
  /** Entries of a page: 100 unless it says so, 1,000 at most. */
  limit?: number | null;
  /** Part of a title. */
  q?: string | null;
  status?: AuctionStatus | null;
};

/** Asks for what a passkey is to sign. */
export type AskChallenge = {
};

/** Has a code sent, to register, to log in, or to prove a new address or number. The answer does not tell whether there is an account. */
export type AskCode = {
  /** What an earlier login gave this device: its codes are counted apart from those that strangers ask for. */
  device?: string | null;
  /** What the mail is written in, such as `de`. */
  language?: string | null;
  /** A mail address, a phone number with its country, or a login name. */
  who: string;
};

/** Asks a desk what there is to do, and who is there to do it. */
export type AskDesk = {
  /** Which desk; the house's, unless it says so. */
  desk_id?: string | null;
  /** Of one's own only those after this number. */
  mine_after?: number | null;
  /** Of those that wait only the ones after this number. */
  waiting_after?: number | null;
};

/** Asks for events, by id. */
export type AskEvents = {
  /** `next` of the page before. */
  after?: string | null;
  /** Entries of a page: 100 unless it says so, 1,000 at most. */
  limit?: number | null;
  /** Part of a name. */
  q?: string | null;
};

/** Asks how a desk did in the last 14 days. */
export type AskFigures = {
  /** Which desk; the house's, unless it says so. */
  desk_id?: string | null;
  /** When the last of these days began, where whoever asks is. */
  today: string;
};

/** Asks what a link offers. */
export type AskGift = {
  /** What follows `/gift#`. */
  link: string;
  /** The address of that page, such as `https://tickets.example/gift`, for a code to scan. */
  page?: string | null;
};

/** Asks for the orders of an event, the newest first. */
export type AskOrders = {
  /** The number of the oldest one that was told before. */
  before?: number | null;
  /** Which event. */
  event_id: string;
  /** Only those whose money could not be sent back, or is on its way for long. */
  needing_somebody?: boolean;
};

/** Asks what somebody has said of themselves. */
export type AskPerson = {
  /** Who, for managers; oneself, unless it says so. */
  user?: string | null;
};

/** Asks for a request with what was said in it, the oldest first. */
export type AskRequest = {
  /** Only messages after the one of this number. */
  after?: number | null;
  /** At which desk; the house's, unless it says so. */
  desk_id?: string | null;
  /** Which request. */
  request_id: string;
};

/** Asks for a desk's requests, the newest first. */
export type AskRequests = {
  /** Only those that this person has. */
  assigned_to?: string | null;
  /** Only those before this number. */
  before?: number | null;
  /** Only those of this client. */
  client?: string | null;
  /** Which desk; the house's, unless it says so. */
  desk_id?: string | null;
  /** Only those that stand so. */
  status?: RequestStatus | null;
};

/** Asks what holds for an event: whether it takes place, and how tickets are taken back. */
export type AskRules = {
  /** Which event. */
  event_id: string;
};

/** Asks what other systems were told of a desk's requests, the newest first. */
export type AskSignals = {
  /** Only those before this number. */
  before?: number | null;
  /** Which desk; the house's, unless it says so. */
  desk_id?: string | null;
  /** Only of this receiver. */
  receiver?: string | null;
};

/** Asks whom an address or a number reaches, before anything is sent there. */
export type AskWhom = {
  /** A mail address. */
  mail?: string | null;
  /** Or somebody's number. */
  user?: string | null;
};

/** Gives a request to somebody by hand. Leads give it to whoever is present; others take one for themselves that nobody has taken or begun to answer. */
export type Assign = {
  /** At which desk; the house's, unless it says so. */
  desk_id?: string | null;
  /** Which request. */
  request_id: string;
  /** Who gets it; oneself, unless it says so. */
  to?: string | null;
};

/** An auction. `reserve_price` is there for its host only. */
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
  /** An alias. */
  leader: string | null;
  minimum_next: Money;
  outcome: Outcome | null;
  /** For its host, who may not bid. */
  own?: true;
  /** Null where there is no reserve. */
  reserve_met: boolean | null;
  reserve_price?: Money;
  soft_close: SoftClose | null;
  start_time: Time;
  starting_price: Money;
  status: AuctionStatus;
  title: string;
  withdrawal: "forbidden" | "while_open";
};

/** How an auction stands after its host or a manager has done something to it. */
export type AuctionChanged = {
  /** Of one that has ended. */
  outcome?: Outcome;
  status: "open" | "ended" | "cancelled";
};

export type AuctionCreated = {
  auction_id: string;
  item_id: string;
};

export type AuctionStatus = "scheduled" | "open" | "ended" | "cancelled";

/** What a wallet holds. */
export type Balance = {
  /** What can be spent. */
  available: Money;
  /** What is set aside for something that is under way. */
  held: Money;
};

/** Says that one is at the desk and answers requests. It is said again before the time is over. */
export type BePresent = {
  /** At which desk; the house's, unless it says so. */
  desk_id?: string | null;
  /** For how many seconds, at most 600; a minute, unless it says so, and 0 for whoever goes. */
  for_s?: number | null;
  /** Under which name one answers, of at most 60 bytes. Clients read it; an empty one takes it away. */
  name?: string | null;
};

/** A bid of the public history. */
export type Bid = {
  amount: Money;
  at: Time;
  bid_id: string;
  number: number;
  own?: true;
  /** An alias. */
  user_id: string;
  withdrawn: boolean;
};

export type BidPlaced = {
  amount: Money;
  bid_id: string;
  end_time: Time;
  minimum_next: Money;
  rank: number;
};

/** Cancels an event. Everybody who has paid gets their money back. */
export type CancelEvent = {
  /** Which event. */
  event_id: string;
  /** What buyers are told. */
  reason?: string | null;
};

/** Says that one needs no answer any more. */
export type CancelRequest = {
  /** At which desk; the house's, unless it says so. */
  desk_id?: string | null;
  /** One's own request. */
  request_id: string;
};

/** An event that does not take place. */
export type Cancelled = {
  /** Since when that is known. */
  at: string;
  /** Why. */
  reason?: string;
};

/** What a passkey is to sign, within five minutes. */
export type Challenge = {
  /** In base64url. */
  challenge: string;
};

/** Changes one thing of the caller's account, within ten minutes of their login. Its owner is told by mail. */
export type ChangeAccount = {
  /** A passkey that opens it from here on. */
  add_passkey?: NewPasskey | null;
  /** What `ask_code` has sent there. */
  code?: string | null;
  /** A login name; an empty text takes it away. */
  login?: string | null;
  /** A new address, with its `code`. The old one is told. */
  mail?: string | null;
  /** The one before, if there is one. */
  old_password?: string | null;
  /** A new password, of at least ten characters. All other sessions end. */
  password?: string | null;
  /** A new number, with its `code`; an empty text takes it away. */
  phone?: string | null;
  /** The `id` of one that does not. */
  remove_passkey?: string | null;
};

/** Something that was said in a request. */
export type ChatMessage = {
  /** When. */
  at: string;
  /** By whom, for those who answer; nobody where the desk itself notes something. */
  by?: string;
  /** By which side. */
  from: ChatSide;
  /** Under which name they answer, if it is the desk's. */
  name?: string;
  /** Which one it is for whoever reads it, from 1. */
  number: number;
  /** Plain text, with line breaks. */
  text: string;
};

/** Who says something in a request, or reads there. "client": Whoever asks. "desk": Whoever answers. "note": Whoever answers, for others of the desk. */
export type ChatSide = "client" | "desk" | "note";

/** How the messages of a request stand for whoever writes or reads there. */
export type ChatStands = {
  /** The number of the last one. */
  last: number;
  /** How many of the other side are not read. */
  unread: number;
};

/** Begins to pay for seats on hold. They are held for five more minutes, once. */
export type Checkout = {
  /** Which event. */
  event_id: string;
  /** So much of it is taken from the buyer's wallet: at most what the seats cost. */
  from_wallet?: Money | null;
  /** The buyer's hold. */
  hold_id: string;
  /** Further holds of theirs that are paid with it; they become one. */
  with?: Array<string>;
};

/** A code is on its way, if there is anywhere to send it. */
export type CodeSent = {
  /** For how long it is good, in seconds. */
  good_for_s: number;
};

/** Types the code that a new mail address was sent. */
export type ConfirmMail = {
  /** Its six digits. */
  code: string;
};

/** A payment for a hold. */
export type Confirmation = {
  payment_reference: string;
  /** For cashiers: sold instead where the hold has run out. */
  seats?: Array<string> | null;
};

/** A yes or a no, and since when. */
export type Consent = {
  /** Since when. */
  at: string;
  /** Yes or no. */
  is_given: boolean;
  /** To what. */
  purpose: string;
};

/** What came of the requests of a day. */
export type DayFigures = {
  /** How many of them were answered so far. */
  answered: number;
  /** How many came. */
  filed: number;
  /** Until they were answered first. */
  first_answer_s?: Times;
  /** When it began. Each has 24 hours. */
  from: string;
  /** Until they were solved. */
  solution_s?: Times;
  /** How many of them are solved. */
  solved: number;
};

/** How a desk did in the last 14 days. */
export type DeskFigures = {
  /** The oldest first. A desk with very many requests tells of fewer days; SQL has all. */
  days: Array<DayFigures>;
  /** What came of the requests of these days, by who had them last. */
  staff: Array<StaffFigures>;
};

/** What there is to do at a desk. */
export type DeskNow = {
  /** One's own requests, the oldest first. */
  mine: Array<RequestLine>;
  /** `mine_after` for more of them, unless these were all. */
  mine_next?: number;
  /** How it works. */
  settings: DeskSettings;
  /** Everybody who answers there. */
  staff: Array<StaffNow>;
  /** Requests whose clients wait for an answer, whoever has them, the oldest first. */
  waiting: Array<RequestLine>;
  /** How many of them there are. */
  waiting_count: number;
  /** `waiting_after` for more of them, unless these were all. */
  waiting_next?: number;
};

/** The systems that a desk tells of its requests. */
export type DeskReceivers = {
  /** By what each is known, in the order in which they were named. */
  receivers: Array<string>;
};

/** A request as those who answer it know it. */
export type DeskRequest = {
  /** What about. */
  about?: About;
  /** When it was answered first. */
  answered_at?: string;
  /** Since when. */
  assigned_at?: string;
  /** Who has it. Where they are away, it goes to whoever comes first. */
  assigned_to?: string;
  /** Who asks. */
  client: string;
  /** At which desk. */
  desk_id: string;
  /** When it came. */
  filed_at: string;
  /** How many messages there are of both sides. */
  messages: number;
  /** How many notes the desk has made for itself. */
  notes: number;
  /** Which one of the desk, from 1: what people call it by. */
  number: number;
  /** Money that goes back for it. */
  refunds?: Array<RequestRefund>;
  /** The request. */
  request_id: string;
  /** When it was solved, if it is. */
  solved_at?: string;
  /** How it stands. */
  status: RequestStatus;
  /** How long all of them are together, in bytes. */
  text_bytes: number;
  /** Messages of its client that the desk has not read. */
  unread: number;
  /** Since when its client waits for an answer, if they do. */
  waits_since?: string;
  /** How much it counts in the load of whoever has it. */
  weight: number;
  /** Why it was them. */
  why?: Why;
};

/** What somebody of the desk may do. "agent": Answers requests. "lead": Also gives them to others, and says how the desk works. */
export type DeskRole = "agent" | "lead";

/** A desk works otherwise. */
export type DeskSet = {
  /** Who said so. */
  by: string;
  /** Which desk. */
  desk_id: string;
  /** The names of the systems that it tells. Their addresses may hold keys. */
  receivers?: Array<string>;
  /** How it works. */
  settings: DeskSettings;
};

/** How a desk works. */
export type DeskSettings = {
  /** Whoever has not answered a request after so many minutes gives it to somebody else. */
  answer_within_minutes: number;
  /** For so many hours a client can open a solved request again by writing. */
  close_after_hours: number;
  /** What people call it. */
  name?: string;
  /** Everybody who answers there. */
  staff: Array<Staff>;
  /** How much requests count in the load of whoever has them, by what they are about. */
  weights?: Record<string, number>;
};

/** The systems that a desk tells, and what they were told. */
export type DeskSignals = {
  /** One a system. */
  receivers: Array<ReceiverNow>;
};

/** What else bidders are told of a lot. No rule of the auction looks at it. */
export type Details = {
  /** How its buyer gets it, such as where it can be picked up and what shipping costs; at most 1,000 bytes. */
  delivery?: string | null;
};

/** A payment that the buyer's bank wants back. */
export type Dispute = {
  /** How much. */
  money: Money;
  /** What the payment provider calls it. */
  reference: string;
  /** Since when it is known. */
  since: string;
  /** How far it is. */
  state: DisputeState;
};

/** How far such a matter is. "open": The bank has not decided. "won": The house keeps the money. "lost": The bank has taken it. */
export type DisputeState = "open" | "won" | "lost";

/** A positive reply that has nothing to say. */
export type Empty = {
};

/** Ends a payment into one's own wallet that nobody is going to make. */
export type EndPayment = {
  /** Which one. */
  payment_id: string;
};

/** Logs a device out: its tokens count no more, its sockets close, and it gets no pushes. */
export type EndSession = {
  /** Or all but the one that asks. */
  others?: boolean;
  /** Which. */
  session_id?: string | null;
};

/** A login. */
export type Entered = {
  /** For `Authorization: Bearer`. */
  access_token: string;
  /** To be kept, also after logging out, and sent with later logins. A renewal has none. */
  device?: string;
  /** For how long that is good, in seconds. */
  expires_in: number;
  /** Whether the account was made just now. */
  is_new: boolean;
  /** For `renew_login`, as long as the session lasts. */
  refresh_token: string;
  /** Whose. */
  user: string;
};

/** A movement as the wallet's owner reads it. */
export type Entry = {
  /** When. */
  at: string;
  /** What the wallet gained; below zero for what it lost. */
  change: Money;
  /** Why. */
  movement: Movement;
  /** See [`Posted`]. */
  movement_id: string;
  /** What the sender wrote. */
  note?: string;
  /** Who is at the other end. */
  with?: string;
};

/** What a lot is expected to bring. */
export type Estimate = {
  high: Money;
  low: Money;
};

/** An event. */
export type Event = {
  artist: string;
  /** Whether it does not take place. */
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
  starts_at: Time;
  /** By which clocks its times are told: the hall's, else the house's. */
  time_zone?: string;
  venue: string;
  /** Whether seats are held with a waiting room's pass only; lists do not say it. */
  waiting_room?: boolean;
};

export type EventCreated = {
  event_id: string;
  seats: number;
};

/** An event that was moved. */
export type EventMoved = {
  /** Since when that is known. */
  at: string;
  /** When it would have begun before. */
  from: string;
  /** Until when tickets can be given back for their full price. */
  return_until: string;
};

/** Orders of an event. */
export type EventOrders = {
  /** How many people were let in. */
  let_in: number;
  /** `before` for more of them, unless these were all. */
  next?: number;
  /** The newest first. */
  orders: Array<Order>;
  /** How many orders there are in all. */
  total: number;
};

/** Exchanges money as a quote says. */
export type Exchange = {
  /** Good once, for five minutes. */
  quote_id: string;
};

/** Asks a desk of the house. */
export type FileRequest = {
  /** What of the house it is about, if that has a number. */
  about?: About | null;
  /** Which desk; the house's, unless it says so. */
  desk_id?: string | null;
  /** What it is about, in a line of at most 200 bytes. */
  subject: string;
  /** The first message, of at most 4,000 bytes. */
  text: string;
};

/** How many, of a list that has no further pages. */
export type FirstOnes = {
  /** Entries of a page: 100 unless it says so, 1,000 at most. */
  limit?: number | null;
};

/** Asks for news of an auction, or of a hold of one's own. */
export type Follow = {
  /** The auction. */
  auction_id?: string | null;
  /** Or the event of the hold. */
  event_id?: string | null;
  /** The hold. */
  hold_id?: string | null;
  /** Whether no more news is wanted. */
  stop?: boolean;
};

/** It is noted. */
export type Followed = {
};

/** The request at a desk that something is for. */
export type ForRequest = {
  /** Which desk. */
  desk_id: string;
  /** Which request. */
  request_id: string;
};

/** Has everything forgotten that somebody has said of themselves. Tickets, payments and bids stay, under a number that nobody's name belongs to any more. */
export type ForgetPerson = {
  /** Who, for managers; oneself, unless it says so. */
  user?: string | null;
};

/** A gift. It has ids only. */
export type Gift = {
  /** By which it is withdrawn. */
  gift_id: string;
  /** The money, if it is that. */
  money?: Money;
  /** How it stands. */
  state: GiftState;
  /** Who has accepted it. */
  taken_by?: string;
  /** The ticket, if it is one. */
  ticket?: OfferedTicket;
  /** When it comes back, unless it is accepted before. */
  until: string;
};

/** How a gift stands. "offered": It waits to be accepted. "taking": The ticket is on its way to whoever has accepted it. "accepted": The receiver has it. "declined": The receiver does not want it. "withdrawn": The sender took it back. "lapsed": Nobody accepted it in time. "failed": The ticket was used, returned or transferred meanwhile, or its event is cancelled. */
export type GiftState = "offered" | "taking" | "accepted" | "declined" | "withdrawn" | "lapsed" | "failed";

/** Gives tickets back: their seats are free at once, and the money follows. */
export type GiveBack = {
  /** Which event. */
  event_id: string;
  /** The order that they are of: what was the hold. */
  order_id: string;
  /** Which of its tickets; all of them unless it says so. */
  tickets?: Array<string> | null;
  /** Whether the money goes into the buyer's wallet, and not to where it was paid from. */
  to_wallet?: boolean;
};

/** Says yes or no to something that needs it, such as news of other events. */
export type GiveConsent = {
  /** Yes or no. */
  is_given: boolean;
  /** To what, such as `news`: small letters, digits and underscores. */
  purpose: string;
};

/** What came of giving tickets back. */
export type GivenBack = {
  /** What the buyer gets back; none where a shop has the money. */
  money?: Money;
  /** The seats that are free again. */
  seats: Array<string>;
};

export type Hold = {
  expires_at: Time;
  hold_id: string;
  seats: Array<string>;
  total: Money;
};

/** A step of an increment table. */
export type Increment = {
  from: Money;
  increment: Money;
};

/** An item. */
export type Item = {
  /** Its unfinished auction. */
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

/** Gives seats of a hold back, and keeps the others. A payment that was open for it is closed. */
export type LeaveSeats = {
  /** Which event. */
  event_id: string;
  /** The buyer's hold. */
  hold_id: string;
  /** The seats that are not wanted any more. */
  seats: Array<string>;
};

/** Lets somebody in, once a ticket. */
export type LetIn = {
  /** When, for scans that are told later, since there was no network. */
  at?: string | null;
  /** What was scanned. Without one, `ticket_id` and `seat` say whom staff know by other means. */
  code?: string | null;
  /** Where, as people there call it. */
  door?: string | null;
  /** Which event. */
  event_id: string;
  /** Its seat. */
  seat?: string | null;
  /** The ticket. */
  ticket_id?: string | null;
};

/** Logs in: by `who` with `code` or `password`, by `link`, by `passkey`, or by `provider`. An address that has no account gets one by its code or link. Who the caller was before, a guest or known to the provider, goes with them. */
export type LogIn = {
  /** What `ask_code` has sent. */
  code?: string | null;
  /** What an earlier login gave this device: strangers' wrong passwords do not slow it. */
  device?: string | null;
  /** What the list of sessions calls this device. */
  label?: string | null;
  /** What mails are written in, for whoever has not said it yet. */
  language?: string | null;
  /** What follows `#link=` in that mail. */
  link?: string | null;
  /** For whoever has none yet. */
  name?: string | null;
  /** With a code or a link of a mail: the password from here on. All other sessions end. */
  new_password?: string | null;
  /** One that was added to the account. */
  passkey?: ShownPasskey | null;
  /** The account's. */
  password?: string | null;
  /** Whether the identity provider's token in this request is to open the account that it is linked to. */
  provider?: boolean;
  /** A mail address, a phone number or a login name. */
  who?: string | null;
};

/** What the identity provider says of a person. */
export type LoginSays = {
  /** Their mail address. */
  mail?: string;
  /** What they are called. */
  name?: string;
};

/** Has the payment provider asked at once how an order stands, such as when its buyer comes back from paying. */
export type LookAgain = {
  /** Which event. */
  event_id: string;
  /** Which order. */
  order_id: string;
};

/** What a mail says. "code": The code for a new address. "tickets_ready": An order is paid. "ticket_came": Somebody else passed a ticket on. "payment_failed": A payment was declined. "paid_too_late": A payment came when the seats were gone. "money_back": Money went back. "event_moved": An event takes place at another time, or elsewhere. "event_cancelled": An event does not take place. "payment_promised": A payment is made, and the buyer's bank takes its time. "money_arrived": Money that went back by a slow bank is there. "money_came_back": The buyer's bank sent back what was sent to it. "money_in_wallet": Money went into the buyer's wallet. "payment_disputed": The buyer's bank was asked to take a payment back: no door takes its tickets. "dispute_over": The bank has left the payment as it was, and the tickets are good again. "access_code": The code for whoever came by a link and wants to do more than to look. "login_code": The code and the link by which somebody registers, logs in, or proves a new address. "phone_code": The same for a phone. "account_changed": Something of the account has changed. "gift_offered": Somebody offers a ticket or money. "gift_accepted": A gift was accepted. "gift_returned": A gift was declined, or nobody accepted it in time. "outbid": Somebody has bid more. "won": The lot is theirs. "lost": It is not. "lot_soon": A lot ends soon. "hold_ending": A hold ends soon. "request_answered": A desk has answered. */
export type MailKind = "code" | "tickets_ready" | "ticket_came" | "payment_failed" | "paid_too_late" | "money_back" | "event_moved" | "event_cancelled" | "payment_promised" | "money_arrived" | "money_came_back" | "money_in_wallet" | "payment_disputed" | "dispute_over" | "access_code" | "login_code" | "phone_code" | "account_changed" | "gift_offered" | "gift_accepted" | "gift_returned" | "outbid" | "won" | "lost" | "lot_soon" | "hold_ending" | "request_answered";

/** Says up to where one has read a request's messages. */
export type MarkRead = {
  /** At which desk; the house's, unless it says so. */
  desk_id?: string | null;
  /** Of which request. */
  request_id: string;
  /** The number of the last message that was read. */
  upto: number;
};

export type Money = {
  /** Decimal text with exactly the currency's minor digits. */
  amount: string;
  /** An ISO 4217 code. */
  currency: string;
};

/** Has an event take place at another time, or elsewhere. Whoever has bought may give tickets back for their full price. */
export type MoveEvent = {
  /** Which event. */
  event_id: string;
  /** Until when tickets can be given back for their full price: two weeks, unless it says so, and no longer than until the beginning. */
  return_until?: string | null;
  /** When it begins. */
  starts_at: string;
  /** The time zone there, such as `America/New_York`, unless it stays as it was. */
  time_zone?: string | null;
  /** Where, unless it is where it was. */
  venue?: string | null;
};

/** A movement, and what is there after it. */
export type Moved = {
  /** By which both ends, reports and SQL know it. */
  movement_id: string;
  /** The wallets that it changed. */
  wallets: Array<Balance>;
};

/** Why money moved. "sent": To somebody else. "received": From somebody else. "returned": It could not be received, and came back. "topped_up": Paid in. "withdrawal_held": Set aside to be paid out. "withdrawn": Paid out. "withdrawal_returned": It could not be paid out. "exchanged": For another currency. "tickets_held": Set aside for tickets. "tickets_released": Not needed for the tickets. "tickets_bought": For tickets. "tickets_refunded": For tickets that were given back, or an event that was cancelled. "gift_held": Set aside for a gift that waits to be accepted. "gift_released": The gift was not accepted. */
export type Movement = "sent" | "received" | "returned" | "topped_up" | "withdrawal_held" | "withdrawn" | "withdrawal_returned" | "exchanged" | "tickets_held" | "tickets_released" | "tickets_bought" | "tickets_refunded" | "gift_held" | "gift_released";

/** An auction, of either `item` or `item_id`. */
export type NewAuction = {
  category?: string;
  currency: string;
  details?: Details | null;
  end_time: string;
  /** What a lot is expected to bring. */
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
  /** The extension rule. */
  soft_close?: {
  extend_s: number;
  max_extensions?: number | null;
  window_s: number;
} | null;
  start_time: string;
  starting_price: Amount;
  title?: string | null;
  /** The withdrawal rule. */
  withdrawal?: "forbidden" | "while_open";
};

/** A bid. */
export type NewBid = {
  amount: Amount;
  /** As in an amount that is an object: it must be the auction's. */
  currency?: string | null;
};

/** An event. */
export type NewEvent = {
  artist?: string;
  currency: string;
  hold_seconds?: number | null;
  max_seats_per_buyer: number;
  name: string;
  on_sale_at: string;
  sections: Array<{
  name: string;
  price: Amount;
  rows: Array<{
  name: string;
  /** A row's seats: how many, or their labels. */
  seats: number | Array<string>;
}>;
}>;
  starts_at: string;
  /** The hall's, such as `America/New_York`. Left out it is found by the city that `venue` ends with, else it is the house's. */
  time_zone?: string | null;
  venue?: string;
};

/** Either `seats` by their labels, at most 100, or a `quantity` of the best available, in one `section` or anywhere. */
export type NewHold = {
  best_available?: boolean | null;
  /** Of the event's waiting room, if it has one. */
  pass?: string | null;
  quantity?: number | null;
  seats?: Array<string> | null;
  section?: string | null;
};

/** An item, by itself or with a new auction. */
export type NewItem = {
  category?: string;
  description?: string;
  images?: Array<string>;
  name: string;
};

/** What `navigator.credentials.create` has given; bytes in base64url. */
export type NewPasskey = {
  /** Of `getPublicKeyAlgorithm()`: ES256, RS256 or EdDSA. */
  algorithm: number;
  /** Of `getAuthenticatorData()`. */
  authenticator_data: string;
  /** Its `clientDataJSON`. */
  client_data: string;
  /** Its `id`. */
  id: string;
  /** What its owner knows it by. */
  label?: string | null;
  /** Of `getPublicKey()`. */
  public_key: string;
};

/** A waiting room. */
export type NewWaitingRoom = {
  /** Of a secret that the host keeps, in hexadecimal digits. */
  commitment?: string | null;
  entries_max?: number | null;
  opens_at?: string | null;
  oversubscription_percent?: number | null;
  pass_seconds?: number | null;
  rate_per_minute: number;
};

/** One piece of somebody's news. */
export type News = {
  /** Of which auction, request or gift. */
  about?: string;
  /** When it came. */
  at: string;
  /** What of the account has changed. */
  change?: AccountPart;
  /** Of which event. */
  event_id?: string;
  /** Whether they have seen it. */
  is_read: boolean;
  /** What it says. */
  kind: MailKind;
  /** What was paid, comes back, is given, or is bid. */
  money?: Money;
  /** The later, the higher. */
  number: number;
  /** Of which order. */
  order_id?: string;
  /** Which seats. */
  seats?: Array<string>;
  /** What the lot is called. */
  title?: string;
};

/** Somebody with an account has news. */
export type NewsCame = {
  /** What. */
  news: News;
  /** Who. */
  user: string;
};

export type NotSoldReason = "no_bids" | "reserve_not_met" | "passed";

/** Offers a ticket or money. It goes when somebody accepts it; after seven days it comes back. */
export type OfferGift = {
  /** What that mail is written in, unless the address has an account that says so. */
  language?: string | null;
  /** Who gets the link by mail. Without it the caller hands the link on. */
  mail?: string | null;
  /** Or money of their wallet, which is set aside. */
  money?: Money | null;
  /** One of the caller's. It stays good until it is accepted. */
  ticket?: WhichTicket | null;
};

/** A gift as whoever has its link sees it. */
export type OfferedGift = {
  /** The sender's first name, and a letter of the last. */
  from_name?: string;
  /** By which it is withdrawn. */
  gift_id: string;
  /** The money, if it is that. */
  money?: Money;
  /** `page` with the link, as a code to scan: SVG. */
  qr?: string;
  /** How it stands. */
  state: GiftState;
  /** Who has accepted it. */
  taken_by?: string;
  /** The ticket, if it is one. */
  ticket?: OfferedTicket;
  /** When it comes back, unless it is accepted before. */
  until: string;
};

/** A ticket that is offered. */
export type OfferedTicket = {
  /** Of which event. */
  event_id: string;
  /** Its seat. */
  seat: string;
  /** As the sender has it. */
  ticket_id: string;
};

/** Seats that somebody pays for, or has paid for. */
export type Order = {
  /** Who pays. */
  buyer: string;
  /** What the buyer's bank wants back, or has taken back. While that is open, no door takes the tickets. */
  disputes?: Array<Dispute>;
  /** Which event. */
  event_id: string;
  /** So much of it the buyer's wallet pays. */
  from_wallet?: Money;
  /** What was the hold. The payment provider knows the payment by it too. */
  order_id: string;
  /** When it was begun. */
  ordered_at: string;
  /** Until when, while they can. */
  pay_until?: string;
  /** What the payment provider calls the payment. */
  payment_reference?: string;
  /** Whether the law wants a second receipt when the event takes place. */
  receipt_due?: boolean;
  /** Money that goes back, or went. */
  refunds?: Array<Refund>;
  /** The order that has these seats now, since the buyer chose others with them before they paid. */
  replaced_by?: string;
  /** What is bought. */
  seats: Array<string>;
  /** How far it is. */
  stage: Stage;
  /** Those that are good. */
  tickets?: Array<OrderTicket>;
  /** What it costs in all. */
  total: Money;
  /** Where the buyer pays, while they can. */
  url?: string;
};

/** An order has gone on. */
export type OrderChanged = {
  /** How it stands. */
  order: Order;
};

/** A ticket of an order. */
export type OrderTicket = {
  /** When somebody came in with it. */
  let_in?: string;
  /** Who has it, if not the buyer. */
  passed_to?: PassedTo;
  /** What it cost. */
  price: Money;
  /** Its seat. */
  seat: string;
  /** The ticket. */
  ticket_id: string;
};

/** How an auction ended. */
export type Outcome = {
  amount: Money;
  bid_id: string;
  own?: true;
  sold: true;
  /** An alias. */
  winner: string;
} | {
  own?: true;
  reason: NotSoldReason;
  sold: false;
};

/** Everything that a person is told of, as it stands. */
export type Own = {
  /** The newest first. */
  orders: Array<Order>;
  /** Payments into and out of them that are under way. */
  payments: Array<Payment>;
  /** What they have asked desks of the house, the newest first. */
  requests?: Array<OwnRequest>;
  /** Whose it is: what others send money and tickets to. */
  user: string;
  /** One a currency. */
  wallets: Array<WalletView>;
};

/** An account, without its secrets. */
export type OwnAccount = {
  /** Whether a password opens it. */
  has_password: boolean;
  /** Its login name. */
  login?: string;
  /** Where mails go, and what it is found by. */
  mail: string;
  /** The numbers under which its owner has bought before. */
  moved_in: Array<string>;
  /** Those that open it. */
  passkeys: Array<OwnPasskey>;
  /** Its phone number. */
  phone?: string;
  /** What its owner is to the house. */
  roles: Array<StaffRole>;
  /** Where its owner is logged in. */
  sessions: Array<OwnSession>;
  /** Its number. */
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
  /** By which it is withdrawn. */
  gift_id: string;
  /** While it is offered: what follows `/gift#` in the address of its page. */
  link?: string;
  /** The money, if it is that. */
  money?: Money;
  /** How it stands. */
  state: GiftState;
  /** Who has accepted it. */
  taken_by?: string;
  /** The ticket, if it is one. */
  ticket?: OfferedTicket;
  /** The address at which it waits. */
  to_mail?: string;
  /** When it comes back, unless it is accepted before. */
  until: string;
};

/** The gifts that somebody has offered. */
export type OwnGifts = {
  /** The newest first. */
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

/** Somebody's news. */
export type OwnNews = {
  /** The newest first, at most 50. Only people with an account have any. */
  news: Array<News>;
};

/** What a person has ordered. */
export type OwnOrders = {
  /** The newest first. */
  orders: Array<Order>;
};

/** A passkey of an account. */
export type OwnPasskey = {
  /** By which it is removed. */
  id: string;
  /** What its owner knows it by. */
  label: string;
  /** When it was added. */
  since: string;
};

/** A request as its client knows it. */
export type OwnRequest = {
  /** What about. */
  about?: About;
  /** At which desk. */
  desk_id: string;
  /** When it was filed. */
  filed_at: string;
  /** How many messages there are. */
  messages: number;
  /** Which one of the desk: what people call it by. */
  number: number;
  /** The request. */
  request_id: string;
  /** How it stands. */
  status: RequestStatus;
  /** Answers that its client has not read. */
  unread: number;
  /** When somebody wrote last. */
  written_at: string;
};

/** A request of one's own has gone on. */
export type OwnRequestChanged = {
  /** How it stands. */
  request: OwnRequest;
  /** Whose it is. */
  user: string;
};

/** What a person has asked. */
export type OwnRequestList = {
  /** The newest first. */
  requests: Array<OwnRequest>;
};

/** A login on one device. */
export type OwnSession = {
  /** Whether it is the one that asks. */
  is_this: boolean;
  /** What the device has called itself. */
  label: string;
  /** When it was last used, to the hour. */
  seen_at: string;
  /** By which it is ended. */
  session_id: string;
  /** When it logged in. */
  since: string;
};

/** A buyer's ticket. */
export type OwnTicket = {
  /** Signed; verifies offline with `/v1/ticket-key`. */
  code: string;
  event_id: string;
  payment_reference: string;
  price: Money;
  seat: string;
  ticket_id: string;
};

/** Which page. */
export type Paging = {
  /** `next` of the page before. */
  after?: string | null;
  /** Entries of a page: 100 unless it says so, 1,000 at most. */
  limit?: number | null;
};

/** Gives a ticket to somebody else. The old one is good no more. */
export type PassOn = {
  /** Which event. */
  event_id: string;
  /** Its seat. */
  seat: string;
  /** The ticket. */
  ticket_id: string;
  /** Who gets it. */
  to: string;
};

/** What came of passing a ticket on. */
export type PassedOn = {
  /** Its seat. */
  seat: string;
  /** The new ticket, whose code only its holder gets. */
  ticket_id: string;
  /** Who has it. */
  to: string;
};

/** Who has a ticket that was passed on. */
export type PassedTo = {
  /** Under which hold the box office has it. */
  hold_id: string;
  /** Who. */
  user: string;
};

/** A payment into or out of a wallet. */
export type Payment = {
  /** Why nobody is sent there any more. It does not count among the payments that one may have open. */
  detail?: PaymentDetail;
  /** How much. */
  money: Money;
  /** By which the payment provider knows it too. */
  payment_id: string;
  /** How far it is. */
  stage: PaymentStage;
  /** Where the person pays, once that is known. */
  url?: string;
};

/** A payment went on or ended. */
export type PaymentChanged = {
  /** How it stands. */
  payment: Payment;
  /** Whose it is. */
  user: string;
};

/** What is known of a payment that is open besides. "ended": Its owner has ended it. Money that comes all the same is theirs. "left": Nobody paid in time, and the provider cannot close its page. Money that comes all the same is theirs. "promised": They have paid, and their bank takes its time. */
export type PaymentDetail = "ended" | "left" | "promised";

/** How far a payment is. "opening": The provider is being asked for a page. "open": The person can pay, at `url`. "paying_out": Money is being paid out. "paid": It is done. "declined": The provider or the person's bank said no. "lapsed": Nobody paid in time. */
export type PaymentStage = "opening" | "open" | "paying_out" | "paid" | "declined" | "lapsed";

/** What a person has said of themselves. */
export type Person = {
  /** What they have said yes or no to. */
  consents?: Array<Consent>;
  /** What mails are written in. */
  language?: string;
  /** What their login says, for those who have not said it here. The gateway knows it. */
  login?: LoginSays;
  /** Where mails go. */
  mail?: string;
  /** Whether the mail server says that there is no such address: nothing is sent there until it is typed again. */
  mail_unknown?: boolean;
  /** What they want no mails about. */
  muted?: Array<Subject>;
  /** What they want no pushes about. */
  muted_push?: Array<Subject>;
  /** As it stands on tickets. */
  name?: string;
  /** A new address whose code was not typed yet. */
  new_mail?: string;
  /** The orders that were bought for another name than today's: their tickets keep it. */
  ticket_names?: Array<TicketName>;
};

/** What came of it. */
export type PersonSaved = {
  /** Whether a code is on its way to a new address. */
  needs_code: boolean;
};

/** Money moved in a person's wallet of one currency. */
export type Posted = {
  /** How much was booked ... */
  amount: Money;
  /** What is there now. */
  balance: Balance;
  /** What the wallet gained, what is held included; below zero for what it lost. */
  change: Money;
  /** ... from this account ... */
  from: Account;
  /** Why. */
  movement: Movement;
  /** The same at both ends, and for both currencies of an exchange. */
  movement_id: string;
  /** What the sender wrote. */
  note?: string;
  /** What it was exchanged by. */
  rate?: Rate;
  /** ... to that one. */
  to: Account;
  /** Whose wallet it is. */
  user: string;
  /** Who is at the other end. */
  with?: string;
};

/** Until when somebody is present. */
export type Presence = {
  /** None for whoever has gone. */
  until?: string;
};

/** Somebody has come to a desk, or gone. */
export type PresenceChanged = {
  /** Which desk. */
  desk_id: string;
  /** Whether they are there. */
  is_present: boolean;
  /** Who. */
  user: string;
};

/** An early entry of the published list. */
export type QueueEntry = {
  number: number;
  pseudonym: string;
  rank?: number;
};

/** A person's place in a room; with a pass while they are admitted. */
export type QueuePlace = {
  ahead?: number;
  estimate_s?: number;
  event_id: string;
  expires_at?: Time;
  /** In the order of joining, from 0; what the published list is sorted by. */
  number: number;
  pass?: string;
  position?: number;
  /** The person's name in the published list. */
  pseudonym: string;
  /** The order of admission, from 0. */
  rank?: number;
  state: QueueState;
};

export type QueueState = "gathering" | "sealed" | "waiting" | "paused" | "sold_out" | "admitted" | "bought" | "expired" | "left" | "given_back";

/** Asks what one gets for money of another currency. */
export type Quote = {
  /** The code of the currency that is wanted. */
  buy: string;
  /** What is given. */
  sell: Money;
};

/** What an exchange gives. */
export type Quoted = {
  /** What comes back, rounded down. */
  buy: Money;
  /** Until when it holds. */
  expires_at: string;
  /** For `exchange`, once. */
  quote_id: string;
  /** What is given. */
  sell: Money;
};

/** Two currencies' rates against a third, and what the house keeps. */
export type Rate = {
  /** The same of the currency that is wanted. */
  buy: number;
  /** What the house keeps, in hundredths of a percent. */
  margin: number;
  /** How much of the currency that is given one of the base is worth, times [`RATE_SCALE`]. */
  sell: number;
};

/** What currencies are worth. */
export type Rates = {
  /** The currency that the others are compared with. */
  base: string;
  /** The day that they are of. */
  date: string;
  /** What the house keeps of an exchange, in hundredths of a percent. */
  margin: number;
  /** By the currency's code: how much of it one of the base is worth. */
  rates: Record<string, string>;
  /** Since when they hold. */
  set_at: string;
};

/** The rates have changed. */
export type RatesSet = {
  /** To these. */
  rates: Rates;
};

/** Says how far one has read one's news. */
export type ReadNews = {
  /** The `number` of the newest piece that was seen. */
  up_to: number;
};

/** Another system that is told when requests are solved, closed, cancelled or opened again. */
export type Receiver = {
  /** What people call it. */
  name: string;
  /** Where it is told. */
  url: string;
};

/** Another system, and what it was told. */
export type ReceiverNow = {
  /** What people call it. */
  name: string;
  /** `before` for more of them, unless these were all. */
  next?: number;
  /** By which it is known. */
  receiver: string;
  /** The newest first. */
  signals: Array<SignalNow>;
  /** Where it is told. */
  url: string;
};

/** Money that goes back. */
export type Refund = {
  /** What else is known of it. */
  detail?: RefundDetail;
  /** How much. */
  money: Money;
  /** What the payment provider calls the payment, where that is not the order's. */
  payment_reference?: string;
  /** What the payment provider calls the refund, where it was not ordered here. */
  provider_reference?: string;
  /** By which the payment provider knows a repetition. */
  refund_id: string;
  /** The request at a desk that it is for. */
  request?: ForRequest;
  /** The seats that it is for; none where the payment came too late. */
  seats?: Array<string>;
  /** Since when. */
  since: string;
  /** How far it is. */
  stage: RefundStage;
};

/** What is known of a refund besides how far it is. "with_bank": Under way: the buyer's bank has it, which may take days. "no_funds": Under way: the provider has too little of the house's money, and is asked again every hour. "came_back": Failed: the buyer's bank sent it back. "elsewhere": Sent: not by the grid, but at the payment provider's own page. "disputed": Sent: the buyer's bank took it. "by_hand": Sent: somebody of the house gave it to the buyer by other means. "to_wallet": It goes into the buyer's wallet. */
export type RefundDetail = "with_bank" | "no_funds" | "came_back" | "elsewhere" | "disputed" | "by_hand" | "to_wallet";

/** Gives a client their money back: tickets of an order end, and what they cost goes back, whatever the event's rules for buyers are. The request is solved once the money is on its way. */
export type RefundRequest = {
  /** At which desk; the house's, unless it says so. */
  desk_id?: string | null;
  /** Of which event the tickets are. */
  event_id: string;
  /** Of which order; that of the tickets, unless it says so. */
  order_id?: string | null;
  /** For which request. */
  request_id: string;
  /** Which tickets; all of the order, unless it says so. */
  tickets?: Array<string> | null;
  /** Whether the money goes into the buyer's wallet, and not to where it was paid from. */
  to_wallet?: boolean;
};

/** How far a refund is. "under_way": The payment provider is being told. "sent": The payment provider has sent it. "failed": It could not be sent: somebody has to look after it. */
export type RefundStage = "under_way" | "sent" | "failed";

export type Released = {
  released: number;
};

/** Gets a fresh token of a session. */
export type RenewLogin = {
  /** As `log_in` gave it. */
  refresh_token: string;
  /** One of the account's `moved_in`, to act as it. */
  user?: string | null;
};

/** A request has gone on. Its client is told less. */
export type RequestChanged = {
  /** How it stands. */
  request: DeskRequest;
};

/** A request in a list. */
export type RequestLine = {
  /** How it stands. */
  request: DeskRequest;
  /** What it is about. */
  subject: string;
};

/** Requests of a desk. */
export type RequestLines = {
  /** `before` for more of them, unless these were all. */
  next?: number;
  /** The newest first. */
  requests: Array<RequestLine>;
};

/** A request with what was said in it. */
export type RequestNow = {
  /** How it stands for those who answer it, and for nobody else. */
  desk?: DeskRequest;
  /** What was said, the oldest first. */
  messages: Array<ChatMessage>;
  /** `after` for more of them, unless these were all. */
  next?: number;
  /** How it stands for its client. */
  request: OwnRequest;
  /** What it is about, in a line. It goes with the messages, some time after the request is over. */
  subject: string;
};

/** Money of an order that goes back for a request. */
export type RequestRefund = {
  /** What else is known of it. */
  detail?: RefundDetail;
  /** Of which event. */
  event_id: string;
  /** How much. */
  money: Money;
  /** Of which order. */
  order_id: string;
  /** How far it is. */
  stage: RefundStage;
};

/** How a request stands. "new": Nobody has answered. "open": The desk works on it. "waiting": The desk waits for its client. "solved": It is done, unless its client writes again in time. "closed": It is over. "cancelled": Its client needs no answer any more. */
export type RequestStatus = "new" | "open" | "waiting" | "solved" | "closed" | "cancelled";

/** Has money that could not be sent back sent again. */
export type RetryRefunds = {
  /** Which event. */
  event_id: string;
  /** Of which order. */
  order_id: string;
};

/** A step of an event's rules for giving tickets back. */
export type ReturnStep = {
  /** Up to so many hours before the event begins ... */
  hours_before: number;
  /** ... so much of the price comes back, in percent. */
  percent: number;
};

export type RoomChanged = {
  paused: boolean;
  phase: RoomPhase;
};

/** What opens a room: the secret, where the host has kept it. */
export type RoomOpening = {
  secret?: string | null;
};

export type RoomPhase = "gathering" | "sealed" | "open";

/** How many a room admits. */
export type RoomRate = {
  rate_per_minute: number;
};

/** What holds for all orders of an event has changed. */
export type RulesSet = {
  /** Which event. */
  event_id: string;
  /** What holds. */
  rules: SaleRules;
};

/** What holds for all orders of an event. */
export type SaleRules = {
  /** For so many days seats wait for banks that take their time. */
  bank_days?: number;
  /** Whether the event does not take place. */
  cancelled?: Cancelled;
  /** Whether it takes place at another time than tickets were sold for, or elsewhere. */
  moved?: EventMoved;
  /** How tickets are taken back, the earliest step first. */
  returns?: Array<ReturnStep>;
  /** By which clocks its times are told, such as `America/New_York`, where those are not the house's. */
  time_zone?: string;
};

export type SeatState = "available" | "held" | "sold";

/** What is left of a hold, under a number of its own. */
export type SeatsLeft = {
  /** Until when they are held. */
  expires_at?: string;
  /** The hold that the other seats have now; none where none are left. */
  hold_id?: string;
  /** Those seats. */
  seats: Array<string>;
};

/** How a section stands. */
export type Section = {
  available: number;
  held: number;
  name: string;
  price: Money;
  sold: number;
  total: number;
};

/** Has something told again that a receiver did not take. */
export type SendAgain = {
  /** At which desk; the house's, unless it says so. */
  desk_id?: string | null;
  /** The signal's number. */
  number: number;
  /** The receiver. */
  receiver: string;
};

/** Says how a desk works. What is left out stays as it is. A manager opens a further desk by giving it an id of its own. */
export type SetDesk = {
  /** Whoever has not answered a request after so many minutes gives it to somebody else. */
  answer_within_minutes?: number | null;
  /** For so many hours a client can open a solved request again by writing; then it is closed. */
  close_after_hours?: number | null;
  /** Which desk; the house's, unless it says so. */
  desk_id?: string | null;
  /** What people call it. */
  name?: string | null;
  /** Everybody who answers there, at most 200. */
  staff?: Array<Staff> | null;
  /** How much requests count in the load of whoever has them, from 1 to 10, by what they are about; 1 where it does not say so. */
  weights?: Record<string, number> | null;
};

/** Says how people may pay for an event's seats. */
export type SetPayments = {
  /** For so many days seats wait for banks that take their time, such as with SEPA, as long as the event is further away than that; 0 where only ways of paying are offered that answer at once. */
  bank_days: number;
  /** Which event. */
  event_id: string;
};

/** Says who one is. What is left out stays as it is; an empty text takes it away. */
export type SetPerson = {
  /** What mails are written in, such as `de` or `pt-BR`. */
  language?: string | null;
  /** Where mails go. A new address counts once its code was typed. */
  mail?: string | null;
  /** What one does not want mails about. */
  muted?: Array<Subject> | null;
  /** What one does not want pushes about. */
  muted_push?: Array<Subject> | null;
  /** As it is to stand on tickets. */
  name?: string | null;
};

/** Has a browser get the caller's news pushed until its session ends, or no more. The fields are those of its `PushSubscription`. */
export type SetPush = {
  /** Its secret, in base64url. */
  auth?: string;
  /** At one of the services that the operator allows. */
  endpoint: string;
  /** The browser's key, in base64url. */
  p256dh?: string;
  /** Whether it gets no more. */
  stop?: boolean;
};

/** Says what currencies are worth from here on. */
export type SetRates = {
  /** Whether they are taken although their day is yet to come. */
  anyway?: boolean;
  /** The currency that the others are compared with. */
  base: string;
  /** The day that they are of, such as `2026-12-18`. Rates of an earlier day than the present ones are refused. */
  date: string;
  /** What the house keeps of an exchange, in hundredths of a percent. */
  margin?: number;
  /** By the currency's code: how much of it one of the base is worth. */
  rates: Record<string, string>;
};

/** Says which other systems a desk tells of its requests. */
export type SetReceivers = {
  /** Which desk; the house's, unless it says so. */
  desk_id?: string | null;
  /** All of them, at most 8. One of the same name goes on where it was. */
  receivers: Array<Receiver>;
};

/** Says until when buyers may give tickets back, and for how much of the price. */
export type SetReturns = {
  /** Which event. */
  event_id: string;
  /** None where tickets are not taken back. */
  steps: Array<ReturnStep>;
};

/** Gives and takes roles. They count at once, on all devices of the account. */
export type SetRoles = {
  /** All that it has from here on. */
  roles: Array<StaffRole>;
  /** The account's address, login name, phone number or number. */
  who: string;
};

/** Says how a request stands. */
export type SetStatus = {
  /** At which desk; the house's, unless it says so. */
  desk_id?: string | null;
  /** Which request. */
  request_id: string;
  /** `open`, `waiting` for its client, `solved` or `closed`. What is closed stays so. */
  status: RequestStatus;
};

/** Says by which clocks an event's times are told. */
export type SetTimeZone = {
  /** Which event. */
  event_id: string;
  /** The hall's, such as `America/New_York`; the house's, unless it says so. */
  time_zone?: string | null;
};

/** Says that money which could not be sent back has been given to its buyer by other means. */
export type SettleRefund = {
  /** Which event. */
  event_id: string;
  /** Of which order. */
  order_id: string;
  /** Which refund. */
  refund_id: string;
};

/** What `navigator.credentials.get` has given; bytes in base64url. */
export type ShownPasskey = {
  /** Its `authenticatorData`. */
  authenticator_data: string;
  /** Its `clientDataJSON`. */
  client_data: string;
  /** Its `id`. */
  id: string;
  /** Its `signature`. */
  signature: string;
  /** Its `userHandle`: the 16 bytes of the account's number. */
  user_handle: string;
};

/** What happened to a request. "request.solved": It is solved. "request.closed": It is over. "request.cancelled": Its client needs no answer any more. "request.reopened": It was solved or over, and is open again. */
export type SignalKind = "request.solved" | "request.closed" | "request.cancelled" | "request.reopened";

/** A signal as it stands. */
export type SignalNow = {
  /** When. */
  at: string;
  /** What happened. */
  kind: SignalKind;
  /** Counted for each receiver, from 1. */
  number: number;
  /** What was wrong, if it was not taken. */
  reason?: string;
  /** How far it is. */
  stage: SignalStage;
  /** What the other side answered last, as HTTP numbers it. */
  status?: number;
};

/** How far a signal is. "waiting": It is its turn after others, or it is tried. "taken": The other side has it. "given_up": The other side did not take it. */
export type SignalStage = "waiting" | "taken" | "given_up";

/** The rule that extends an auction. */
export type SoftClose = {
  extend_s: number;
  max_extensions: number;
  window_s: number;
};

/** Somebody who answers at a desk. */
export type Staff = {
  /** What they may do. */
  role: DeskRole;
  /** Who. */
  user: string;
};

/** The accounts that have roles. */
export type Staff2 = {
  /** By their addresses. */
  staff: Array<StaffMember>;
};

/** What came of the requests that somebody had. */
export type StaffFigures = {
  /** How many were answered. */
  answered: number;
  /** Until they were answered first. */
  first_answer_s?: Times;
  /** Under which name they answer. */
  name?: string;
  /** How many are solved. */
  solved: number;
  /** Who. */
  user: string;
};

/** Somebody with an account, and their roles. */
export type StaffMember = {
  /** Their account's address. */
  mail: string;
  /** What they call themselves. */
  name?: string;
  /** What they are to the house. */
  roles: Array<StaffRole>;
  /** Their number. */
  user: string;
};

/** Somebody who answers at a desk, as they are busy. */
export type StaffNow = {
  /** Whether they are there. */
  is_present: boolean;
  /** The weights of their open requests, added up. */
  load: number;
  /** Under which name they answer. */
  name?: string;
  /** How many those are. */
  requests: number;
  /** What they may do. */
  role: DeskRole;
  /** Who. */
  user: string;
};

/** What managers give and take. Everybody with an account bids and buys. "host": Offers auctions and events. "manager": Runs everybody's, and gives roles. "cashier": Says which holds are paid for. "steward": Lets people in. */
export type StaffRole = "host" | "manager" | "cashier" | "steward";

/** How far an order is. "opening": The payment provider is being asked for a page. "open": The buyer can pay, at `url`. "paid": It is paid, and the buyer has the tickets. "declined": The payment was declined. The seats stay on hold until `pay_until`, for another try, if there is one. "lapsed": Nobody paid in time. The seats are free again. "too_late": It was paid when the seats were gone. The money goes back. "promised": The buyer has done all they can, and their bank takes its time. The seats wait until `pay_until`. */
export type Stage = "opening" | "open" | "paid" | "declined" | "lapsed" | "too_late" | "promised";

/** What mails are about: each can be stopped by itself. "tickets": Tickets that one got. "payments": Payments that failed, and money that comes back. "events": Events that are moved or cancelled. "outbid": Somebody has bid more. "results": A lot was won, or lost. "lots": A lot that one follows ends soon. "holds": Seats are held for a short time more. "requests": A desk has answered. */
export type Subject = "tickets" | "payments" | "events" | "outbid" | "results" | "lots" | "holds" | "requests";

/** Accepts a gift, or declines it. A ticket is `taking` for a moment, then `accepted` or `failed`. */
export type TakeGift = {
  /** Whether it is not wanted. */
  decline?: boolean;
  /** What follows `/gift#`. */
  link: string;
};

/** A sold seat, with the code that is printed on it. */
export type Ticket = {
  /** Signed; verifies offline with `/v1/ticket-key`. */
  code: string;
  price: Money;
  seat: string;
  ticket_id: string;
};

/** Somebody got a ticket from somebody else. */
export type TicketCame = {
  /** For which event. */
  event_id: string;
  /** From whom. */
  from: string;
  /** Its seat. */
  seat: string;
  /** The ticket. */
  ticket_id: string;
  /** Who got it. */
  user: string;
};

/** The name that an order was bought for. */
export type TicketName = {
  /** Of which event. */
  event_id: string;
  /** What stands on its tickets. */
  name: string;
  /** Which order. */
  order_id: string;
  /** Its seats. */
  seats: Array<string>;
};

/** A ticket for verification at the door. */
export type TicketRow = {
  buyer_id: string;
  /** Signed; verifies offline with `/v1/ticket-key`. */
  code: string;
  hold_id: string;
  price: Money;
  seat: string;
  seat_index: number;
  ticket_id: string;
};

export type Tickets = {
  /** What they were sold for. Another payment is one too many. */
  payment_reference: string;
  tickets: Array<Ticket>;
};

/** RFC 3339, UTC, with milliseconds. */
export type Time = string;

/** How long something took, in seconds. */
export type Times = {
  /** Half of them took at most so long. */
  p50: number;
  /** 90 of 100 took at most so long. */
  p90: number;
};

/** Begins a payment into one's own wallet. */
export type TopUp = {
  /** How much is paid. */
  money: Money;
  /** A quote by which it is exchanged as soon as it is paid, if that is soon enough. */
  quote_id?: string | null;
};

/** Sends money to somebody else. */
export type Transfer = {
  /** Whose money it is, for managers, such as a shop's server; else the caller's. */
  from?: string | null;
  /** How much. */
  money: Money;
  /** What it is for, in at most 140 bytes; the other one reads it too. */
  note?: string | null;
  /** Who gets it. */
  to: string;
};

/** Takes back that somebody was let in, such as when a scanner was tried out. Whoever let them in may, and those who run the event. */
export type UndoLetIn = {
  /** Which event. */
  event_id: string;
  /** The ticket. */
  ticket_id: string;
};

/** How a room stands; public. */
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

/** A wallet. */
export type WalletView = {
  /** What is there. */
  balance: Balance;
  /** How many movements there ever were. */
  movements: number;
  /** The newest of them, newest first. */
  newest: Array<Entry>;
};

/** Everything that a person has with the house. */
export type Wallets = {
  /** Those that are under way. */
  payments: Array<Payment>;
  /** Whose they are: what others send money to. */
  user: string;
  /** One a currency. */
  wallets: Array<WalletView>;
};

/** A ticket. */
export type WhichTicket = {
  /** Of which event. */
  event_id: string;
  /** Which. */
  ticket_id: string;
};

/** Whom it reaches. */
export type Whom = {
  /** Whether the address has an account; whether the number has a name, an order or a wallet. */
  is_known: boolean;
  /** Of an account: the first name, and a letter of the last. */
  name?: string;
};

/** Why somebody got a request: they had the least to do of all who were present, unless somebody chose them. */
export type Why = {
  /** Who chose them; themselves where they took it. */
  by?: string;
  /** What they had to do before: the weights of their open requests, added up. */
  load: number;
  /** How many were present. */
  present: number;
};

/** Pays money out of one's own wallet. */
export type Withdraw = {
  /** How much. */
  money: Money;
};

/** Takes back a gift that nobody has accepted. */
export type WithdrawGift = {
  /** One of the caller's. */
  gift_id: string;
};

/** Writes to the other side of a request: its client to the desk, or the desk to them. */
export type WriteMessage = {
  /** At which desk; the house's, unless it says so. */
  desk_id?: string | null;
  /** In which request. */
  request_id: string;
  /** At most 4,000 bytes. */
  text: string;
};

/** Notes something in a request that only the desk reads. */
export type WriteNote = {
  /** At which desk; the house's, unless it says so. */
  desk_id?: string | null;
  /** In which request. */
  request_id: string;
  /** At most 4,000 bytes. */
  text: string;
};

/** Why nothing was done. */
export type RefusalCode = "insufficient_funds" | "quote_ended" | "too_many_payments" | "older_rates" | "ticket_ended" | "already_let_in" | "not_let_in" | "unreadable_code" | "returns_closed" | "event_cancelled" | "payment_disputed" | "wrong_code" | "too_many_codes" | "wrong_login" | "login_needed" | "taken" | "weak_password" | "request_ended" | "too_many_open" | "chat_full" | "already_taken" | "not_present" | "event_over" | "code_expired" | "slow_down" | "gift_ended" | "too_many_gifts";

/** By name: what is sent, and what comes back. */
export interface Calls {
  account: { sent: AskAccount; answer: OwnAccount };
  archived_auctions: { sent: AskAuctions; answer: {
  items: Array<Auction>;
  /** Give it as `after` for the next page; absent on the last. */
  next?: string;
} };
  archived_bids: { sent: FirstOnes; answer: {
  items: Array<OwnBid>;
  /** Give it as `after` for the next page; absent on the last. */
  next?: string;
} };
  archived_events: { sent: AskEvents; answer: {
  items: Array<Event>;
  /** Give it as `after` for the next page; absent on the last. */
  next?: string;
} };
  archived_orders: { sent: FirstOnes; answer: OwnOrders };
  archived_tickets: { sent: FirstOnes; answer: {
  items: Array<OwnTicket>;
  /** Give it as `after` for the next page; absent on the last. */
  next?: string;
} };
  ask_code: { sent: AskCode; answer: CodeSent };
  assign: { sent: Assign; answer: DeskRequest };
  auction: { sent: {
  auction_id: string;
}; answer: Auction };
  auctions: { sent: AskAuctions; answer: {
  items: Array<Auction>;
  /** Give it as `after` for the next page; absent on the last. */
  next?: string;
} };
  be_present: { sent: BePresent; answer: Presence };
  bids: { sent: {
  /** `next` of the page before. */
  after?: string | null;
  auction_id: string;
  /** Entries of a page: 100 unless it says so, 1,000 at most. */
  limit?: number | null;
}; answer: {
  items: Array<Bid>;
  /** Give it as `after` for the next page; absent on the last. */
  next?: string;
} };
  cancel_auction: { sent: {
  auction_id: string;
}; answer: AuctionChanged };
  cancel_event: { sent: CancelEvent; answer: SaleRules };
  cancel_request: { sent: CancelRequest; answer: OwnRequest };
  change_account: { sent: ChangeAccount; answer: OwnAccount };
  check_out: { sent: Checkout; answer: Order };
  close_auction: { sent: {
  auction_id: string;
}; answer: AuctionChanged };
  confirm_hold: { sent: {
  event_id: string;
  hold_id: string;
  payment_reference: string;
  /** For cashiers: sold instead where the hold has run out. */
  seats?: Array<string> | null;
}; answer: Tickets };
  confirm_mail: { sent: ConfirmMail; answer: PersonSaved };
  create_auction: { sent: NewAuction; answer: AuctionCreated };
  create_event: { sent: NewEvent; answer: EventCreated };
  create_item: { sent: NewItem; answer: ItemCreated };
  create_waiting_room: { sent: {
  /** Of a secret that the host keeps, in hexadecimal digits. */
  commitment?: string | null;
  entries_max?: number | null;
  event_id: string;
  opens_at?: string | null;
  oversubscription_percent?: number | null;
  pass_seconds?: number | null;
  rate_per_minute: number;
}; answer: WaitingRoom };
  desk: { sent: AskDesk; answer: DeskNow };
  desk_figures: { sent: AskFigures; answer: DeskFigures };
  desk_requests: { sent: AskRequests; answer: RequestLines };
  end_payment: { sent: EndPayment; answer: Payment };
  end_session: { sent: EndSession; answer: OwnAccount };
  event: { sent: {
  event_id: string;
}; answer: Event };
  event_orders: { sent: AskOrders; answer: EventOrders };
  events: { sent: AskEvents; answer: {
  items: Array<Event>;
  /** Give it as `after` for the next page; absent on the last. */
  next?: string;
} };
  exchange: { sent: Exchange; answer: Moved };
  file_request: { sent: FileRequest; answer: OwnRequest };
  follow: { sent: Follow; answer: Followed };
  forget_person: { sent: ForgetPerson; answer: PersonSaved };
  gift: { sent: AskGift; answer: OfferedGift };
  gifts: { sent: undefined; answer: OwnGifts };
  give_back: { sent: GiveBack; answer: GivenBack };
  give_consent: { sent: GiveConsent; answer: PersonSaved };
  hold_seats: { sent: {
  best_available?: boolean | null;
  event_id: string;
  /** Of the event's waiting room, if it has one. */
  pass?: string | null;
  quantity?: number | null;
  seats?: Array<string> | null;
  section?: string | null;
}; answer: Hold };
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
  log_in: { sent: LogIn; answer: Entered };
  look_again: { sent: LookAgain; answer: Order };
  mark_read: { sent: MarkRead; answer: ChatStands };
  move_event: { sent: MoveEvent; answer: SaleRules };
  news: { sent: undefined; answer: OwnNews };
  offer_gift: { sent: OfferGift; answer: OwnGift };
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
  items: Array<OwnBid>;
  /** Give it as `after` for the next page; absent on the last. */
  next?: string;
} };
  own_holds: { sent: FirstOnes; answer: {
  items: Array<OwnHold>;
  /** Give it as `after` for the next page; absent on the last. */
  next?: string;
} };
  own_tickets: { sent: FirstOnes; answer: {
  items: Array<OwnTicket>;
  /** Give it as `after` for the next page; absent on the last. */
  next?: string;
} };
  pass_on: { sent: PassOn; answer: PassedOn };
  passkey_challenge: { sent: AskChallenge; answer: Challenge };
  pause_waiting_room: { sent: {
  event_id: string;
}; answer: RoomChanged };
  person: { sent: AskPerson; answer: Person };
  place_bid: { sent: {
  /** Money in a request: the currency may be left out where the auction or event fixes it. */
  amount: string | number | {
  amount: string | number;
  currency?: string;
};
  auction_id: string;
  /** As in an amount that is an object: it must be the auction's. */
  currency?: string | null;
}; answer: BidPlaced };
  queue_place: { sent: {
  event_id: string;
}; answer: QueuePlace };
  quote: { sent: Quote; answer: Quoted };
  rate_waiting_room: { sent: {
  event_id: string;
  rate_per_minute: number;
}; answer: RoomChanged };
  rates: { sent: undefined; answer: Rates };
  read_news: { sent: ReadNews; answer: PersonSaved };
  refund_request: { sent: RefundRequest; answer: DeskRequest };
  release_hold: { sent: {
  event_id: string;
  hold_id: string;
}; answer: Released };
  renew_login: { sent: RenewLogin; answer: Entered };
  request: { sent: AskRequest; answer: RequestNow };
  requests: { sent: undefined; answer: OwnRequestList };
  resume_waiting_room: { sent: {
  event_id: string;
}; answer: RoomChanged };
  retry_refunds: { sent: RetryRefunds; answer: Order };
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
  send_again: { sent: SendAgain; answer: SignalNow };
  set_desk: { sent: SetDesk; answer: DeskSettings };
  set_payments: { sent: SetPayments; answer: SaleRules };
  set_person: { sent: SetPerson; answer: PersonSaved };
  set_push: { sent: SetPush; answer: PersonSaved };
  set_rates: { sent: SetRates; answer: Rates };
  set_receivers: { sent: SetReceivers; answer: DeskReceivers };
  set_returns: { sent: SetReturns; answer: SaleRules };
  set_roles: { sent: SetRoles; answer: StaffMember };
  set_status: { sent: SetStatus; answer: DeskRequest };
  set_time_zone: { sent: SetTimeZone; answer: SaleRules };
  settle_refund: { sent: SettleRefund; answer: Order };
  signals: { sent: AskSignals; answer: DeskSignals };
  staff: { sent: undefined; answer: Staff2 };
  start_auction: { sent: {
  auction_id: string;
}; answer: AuctionChanged };
  take_gift: { sent: TakeGift; answer: Gift };
  tickets: { sent: {
  /** `next` of the page before. */
  after?: string | null;
  event_id: string;
  /** Entries of a page: 100 unless it says so, 1,000 at most. */
  limit?: number | null;
}; answer: {
  items: Array<TicketRow>;
  /** Give it as `after` for the next page; absent on the last. */
  next?: string;
} };
  top_up: { sent: TopUp; answer: Payment };
  transfer: { sent: Transfer; answer: Moved };
  undo_let_in: { sent: UndoLetIn; answer: Admission };
  waiting_order: { sent: {
  /** `next` of the page before. */
  after?: string | null;
  event_id: string;
  /** Entries of a page: 100 unless it says so, 1,000 at most. */
  limit?: number | null;
}; answer: {
  items: Array<QueueEntry>;
  /** Give it as `after` for the next page; absent on the last. */
  next?: string;
} };
  waiting_room: { sent: {
  event_id: string;
}; answer: WaitingRoom };
  wallets: { sent: undefined; answer: Wallets };
  whom: { sent: AskWhom; answer: Whom };
  withdraw: { sent: Withdraw; answer: Payment };
  withdraw_bid: { sent: {
  auction_id: string;
  bid_id: string;
}; answer: Empty };
  withdraw_gift: { sent: WithdrawGift; answer: Gift };
  write_message: { sent: WriteMessage; answer: ChatStands };
  write_note: { sent: WriteNote; answer: ChatStands };
}
