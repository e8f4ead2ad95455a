/** Type declarations for spacegrid.js. See docs/reference/protocol.md for the protocol, and /openapi.json and /asyncapi.json for the schemas. */

import type { Admission, Calls, DeskNow, DeskRequest, DeskSettings, LotEvent, LotNow, Mark, NotificationAdded, OrderChanged, Own, OwnRequestChanged, PaymentChanged, Posted, PromoterDraw, RefusalCode, RingNotices, SaleHead, SaleRules, Show, ShowCard, TicketReceived } from "./calls.js";

export const SUBPROTOCOL: "grid.v1.json";

export interface Money {
  /** A decimal string with exactly as many fraction digits as the currency has. */
  amount: string;
  currency: string;
}

export type Code =
  | "bad_request" | "unauthenticated" | "forbidden" | "not_found" | "bid_too_low" | "auction_not_open" | "own_bid_leads"
  | "item_already_on_auction" | "seat_taken" | "hold_expired" | "hold_not_found" | "too_many_seats" | "not_enough_seats"
  | "on_sale_closed" | "waiting_room_required" | "waiting_room_full" | "waiting_room_state" | "sold_out"
  | "idempotency_conflict" | "membership_refused" | "wrong_gateway" | "rate_limited" | "overloaded" | "unavailable"
  | "message_too_large" | "internal" | "memory_full" | "refused"
  /** Raised by the client itself: the deadline passed, too many requests are pending, or the request was aborted. */
  | "deadline_exceeded" | "too_many_requests" | "aborted";

/** Additional data of an error. The error code determines which fields are present. */
export interface Detail {
  minimum?: string;
  seats?: string[];
  retry_after_ms?: number;
  outcome?: "unknown";
  status?: string;
  limit?: number;
  has?: number;
  available?: number;
  on_sale_at?: string;
  /** The time at which the on-sale ended. */
  off_sale_at?: string;
  /** The current total price of the seats. */
  total?: Money;
  /** The number of seats for which a code is still valid. */
  left?: number;
  /** After a concurrent edit: the current version, a number. With `consent_needed`: the terms' version, a string. */
  version?: any;
  /** The index of the operation that failed a space's batch. */
  operation?: number;
  /** The number of tickets that an edit of the hall affects. */
  tickets?: number;
  auction_id?: string;
  reason?: string;
  /** The wallet's balance. */
  balance?: { amount: string; currency: string };
  /** The earlier check-in with this ticket. */
  first?: Admission;
  /** The date of the current exchange rates. */
  present?: string;
}

interface More {
  cause?: SpacegridError;
  detail?: Detail;
  status?: number;
  key?: string;
  requestId?: string | null;
}

export class SpacegridError extends Error {
  constructor(code: string, message: string, more?: More);
  readonly code: Code | RefusalCode | (string & {});
  readonly detail: Detail | null;
  /** The HTTP status, or null if the request did not use HTTP. */
  readonly status: number | null;
  /** The request's idempotency key. If the outcome is unknown, retry with this key. */
  readonly key: string | null;
  readonly requestId: string | null;
  readonly isRetryable: boolean;
  /** Whether the command may have been applied. Repeat it with `key` to find out. */
  readonly isOutcomeUnknown: boolean;
  /** If the outcome is unknown because of an earlier attempt: the error of the last one. */
  readonly cause: SpacegridError | undefined;
  readonly retryAfterMs: number | null;
}
/** Tracks whether any attempt of one command may have been applied. Use it if you repeat a command yourself. */
export class Doubt {
  readonly isRaised: boolean;
  /** Call it before each attempt. */
  sent(): void;
  /** Call it with the error that the latest attempt got. */
  rejected(error: SpacegridError): void;
  /** Returns `error`, or one with `isOutcomeUnknown` if an attempt may have been applied. */
  resolve(error: SpacegridError, key?: string): SpacegridError;
}
export class BadRequest extends SpacegridError {}
export class Unauthenticated extends SpacegridError {}
export class Forbidden extends SpacegridError {}
export class NotFound extends SpacegridError {}
export class BidTooLow extends SpacegridError {
  readonly minimum: string | null;
}
export class AuctionNotOpen extends SpacegridError {}
export class OwnBidLeads extends SpacegridError {}
export class ItemAlreadyOnAuction extends SpacegridError {}
export class SeatTaken extends SpacegridError {
  readonly seats: string[];
}
export class HoldExpired extends SpacegridError {}
export class HoldNotFound extends SpacegridError {}
export class TooManySeats extends SpacegridError {}
export class NotEnoughSeats extends SpacegridError {}
export class OnSaleClosed extends SpacegridError {}
export class WaitingRoomRequired extends SpacegridError {}
export class WaitingRoomFull extends SpacegridError {}
export class WaitingRoomState extends SpacegridError {}
export class SoldOut extends SpacegridError {}
export class IdempotencyConflict extends SpacegridError {}
export class MembershipRefused extends SpacegridError {}
export class WrongGateway extends SpacegridError {}
export class RateLimited extends SpacegridError {}
export class Overloaded extends SpacegridError {}
export class Unavailable extends SpacegridError {}
export class MessageTooLarge extends SpacegridError {}
export class Internal extends SpacegridError {}
export class MemoryFull extends SpacegridError {}
/** A call from calls.d.ts was rejected with a code specific to that call. */
export class Refused extends SpacegridError {}
export class DeadlineExceeded extends SpacegridError {}
export class Aborted extends SpacegridError {}

export function errorOf(code: string, message: string, more?: More): SpacegridError;

/** Supplies the credentials for HTTP requests and for the WebSocket. */
export interface Identity {
  /** Whether a rejected token may be followed by a valid one. A worker then keeps trying. */
  canRenew?: boolean;
  headers(): Promise<Record<string, string>>;
  /** Query parameters for the WebSocket URL. Called again for each connection. */
  query(baseUrl: string, timeoutMs?: number): Promise<Record<string, string>>;
}
export function trusted(userId: string, unitRoles?: string[]): Identity;
/** For mode `token`: a fixed token, or a function that is called for each connection and each HTTP request. */
export function bearer(token: string | (() => Promise<string>), fetchFunction?: typeof fetch): Identity;
export function newKey(): string;

export interface SpacegridOptions {
  /** The gateway's URL, such as `http://127.0.0.1:7700`, or several that are tried in turn. In a browser it defaults to the page's origin. */
  url?: string | string[];
  /** Names the grid and those restored from it, as `/health?lineage` does. With several URLs, it defaults to the first that the client meets. */
  lineage?: string;
  identity?: Identity;
  /** The deadline for requests that do not set their own. Defaults to 15 s. */
  deadlineMs?: number;
  /** How much longer those requests may take, in pauses that an overloaded grid asks for. Defaults to 0. */
  overloadWaitMs?: number;
  /** The WebSocket class. Defaults to the global one; in Node.js, the npm package uses that of `ws`. */
  WebSocket?: any;
  fetch?: typeof fetch;
}

export interface RequestOptions {
  deadlineMs?: number;
  signal?: AbortSignal;
  /** For `get` and `call` of a list that spans all partitions: answer within 3 s, without the partitions that are down. */
  partial?: boolean;
}
export interface CommandOptions extends RequestOptions {
  /** The idempotency key; a new one by default. To retry a request whose outcome is unknown, pass its key. */
  key?: string;
  /** Says that a `call` or `post` changes nothing, so that its errors never report an unknown outcome. */
  isQuery?: boolean;
}

export type Status = "idle" | "connecting" | "open" | "waiting" | "closed";

export interface ClientEvents {
  status: { status: Status; retryInMs?: number };
  /** Emitted when a count changes. The gateway cannot serve an interrupted subscription now, and the client keeps trying. */
  subscriptions: { live: number; interrupted: number };
  /** Emitted when `isLive` changes. */
  live: { isLive: boolean };
  goodbye: { reason: string; retry_after_ms: number };
  /** Emitted when a request uses some of `overloadWaitMs`. */
  overloaded: { retryInMs: number };
  /** An error outside any request: a SpacegridError, an error thrown by the identity, or in Node.js the cause of a failed connection. */
  error: Error;
}

export type Outcome =
  | { sold: true; winner: string; amount: Money; bid_id: string; own?: true }
  | { sold: false; reason: "no_bids" | "reserve_not_met" | "passed"; own?: true };

export interface Auction {
  auction_id: string;
  item_id: string;
  host_id: string;
  title: string;
  category: string;
  currency: string;
  status: "scheduled" | "open" | "ended" | "cancelled";
  starting_price: Money;
  current_price: Money | null;
  minimum_next: Money;
  increments: { from: Money; increment: Money }[];
  bids: number;
  leader: string | null;
  reserve_met: boolean | null;
  /** Present if the caller is the auction's host, who may not bid. */
  own?: true;
  estimate?: { low: Money; high: Money };
  start_time: string;
  end_time: string;
  extensions: number;
  soft_close: { window_s: number; extend_s: number; max_extensions: number } | null;
  withdrawal: "forbidden" | "while_open";
  outcome: Outcome | null;
}

export interface AuctionEvents {
  auction_started: { start_time: string };
  bid_placed: {
    bid_id: string; user_id: string; amount: Money; current_price: Money; minimum_next: Money; bids: number;
    reserve_met: boolean; own?: true;
  };
  bid_withdrawn: {
    bid_id: string; user_id: string; current_price: Money | null; minimum_next: Money; bids: number; own?: true;
  };
  auction_extended: { end_time: string; extensions: number };
  /** Replaces the events above when `updatesPerS` is set. Contains the latest values of the fields that changed. */
  price_changed: {
    current_price?: Money | null; minimum_next?: Money; bids?: number; reserve_met?: boolean;
    end_time?: string; extensions?: number;
  };
  auction_ended: Outcome;
  auction_cancelled: Record<string, never>;
}

export type SeatState = "available" | "held" | "sold";

export interface EventSnapshot {
  name: string;
  currency: string;
  sections: {
    name: string; price: Money; total: number; available: number; held: number; sold: number;
    /** One character per seat: a (available), h (held) or s (sold). */
    states: string;
  }[];
}

export interface EventEvents {
  seats_changed: {
    sections: { name: string; available: number; held: number; sold: number }[];
    seats: [label: string, state: SeatState][];
  };
  hold_expired: { hold_id: string; seats: string[] };
  /** Sent after `joinQueue`. Values that are not known are omitted. */
  queue_position: { state: QueueState; position?: number; ahead?: number; estimate_s?: number };
  admitted: Pass;
}

export interface CompactSnapshot {
  currency: string;
  sections: { name: string; packed: string }[];
}
export interface SeatMapEvents extends EventEvents {
  /** See "Compact seat maps" in the protocol reference. */
  seats_packed: { sections: [index: number, packed: string][] };
}

export type QueueState =
  | "gathering" | "sealed" | "waiting" | "paused" | "sold_out" | "admitted" | "bought" | "expired" | "left" | "given_back";
/** The admission pass of a waiting room. Send it with each hold request. */
export interface Pass {
  pass: string;
  expires_at: string;
}
export interface QueuePlace extends Partial<Pass> {
  event_id: string;
  /** The entry's number in joining order, starting at 0. */
  number: number;
  pseudonym: string;
  state: QueueState;
  rank?: number;
  position?: number;
  ahead?: number;
  estimate_s?: number;
}

export interface Message {
  type: string;
  cursor?: string;
  timestamp?: number;
}

interface Handlers<Snapshot, Events> {
  /** Merges price and seat updates into at most this many per second, from 0.2 to 5. The caller's own bids and results are still sent individually. */
  updatesPerS?: number;
  /** Receives the full state: at the start, when missed events cannot be replayed, and when an event's seats or prices are edited. */
  onSnapshot?(data: Snapshot, message: Message): void;
  /** Receives each event once, in order. */
  onEvent?<Type extends keyof Events & string>(type: Type, data: Events[Type], message: Message): void;
  /** Called after a reconnection. `mode` says whether the missed changes follow as events or as a snapshot. */
  onResumed?(mode: "replayed" | "snapshot"): void;
  /** Called when the subscription fails permanently. It is then closed. */
  onError?(error: SpacegridError): void;
}
export type AuctionHandlers = Handlers<Auction, AuctionEvents>;
export type EventHandlers = Handlers<EventSnapshot, EventEvents>;
export type SeatMapHandlers = Handlers<CompactSnapshot | EventSnapshot, SeatMapEvents>;

export interface Subscription {
  /** The last cursor received, from which the subscription resumes. */
  readonly cursor: string | null;
  readonly isOpen: boolean;
  /** Like the client's `isLive`, for this subscription alone. */
  readonly isLive: boolean;
  close(): void;
}

export interface SeatMapSubscription extends Subscription {
  /** Changes `updatesPerS`, and fetches the pending changes at once. */
  setUpdatesPerS(updatesPerS?: number): void;
}

export interface BidReply {
  bid_id: string;
  rank: number;
  amount: Money;
  minimum_next: Money;
  end_time: string;
}
export interface Hold {
  hold_id: string;
  seats: string[];
  total: Money;
  expires_at: string;
}
export interface Ticket {
  ticket_id: string;
  seat: string;
  price: Money;
  code: string;
}

// ---- responses of `get`

/** One page of a list. Pass `next` as the `after` parameter to get the following page. */
export interface Page<Row> {
  items: Row[];
  next?: string;
  /** With `partial`: entries may be missing. */
  is_partial?: boolean;
  /** With `partial`: how many partitions did not answer. */
  missing_partitions?: number;
}
/** GET /v1/auctions/{id}/bids */
export interface Bid {
  number: number;
  bid_id: string;
  /** The bidder's public alias. */
  user_id: string;
  amount: Money;
  at: string;
  withdrawn: boolean;
  own?: true;
}
/** GET /v1/me/bids */
export interface OwnBid {
  auction_id: string;
  status: Auction["status"];
  leads: boolean;
  number: number;
  bid_id: string;
  amount: Money;
  at: string;
  withdrawn: boolean;
}
/** GET /v1/items/{id} */
export interface Item {
  item_id: string;
  owner_id: string;
  name: string;
  description: string;
  category: string;
  images: string[];
  auction_id: string | null;
}
/** GET /v1/events, GET /v1/events/{id} */
export interface EventDescription {
  event_id: string;
  host_id: string;
  name: string;
  artist: string;
  venue: string;
  starts_at: string;
  on_sale_at: string;
  currency: string;
  max_seats_per_buyer: number;
  hold_seconds: number;
  seats: number;
  sections: { name: string; price: Money; total: number; available: number; held: number; sold: number }[];
  /** Omitted in lists. */
  waiting_room?: boolean;
  /** Whether the event is cancelled. */
  cancelled?: boolean;
  /** The time zone in which the event's times are displayed. */
  time_zone?: string;
  /** Absent for an event that an older release created, until the event is edited. */
  show?: ShowCard;
}
/** A row, a standing area or a table. Its lists contain seat names. Seats added to a row later appear as a second row with the same name. */
export interface LayoutRow {
  name: string;
  /** The seats' names, or a count for seats named 1, 2, 3 and so on. */
  seats: number | string[];
  standing?: boolean;
  table?: boolean;
  aisles_after?: string[];
  held_back?: string[];
  taken_out?: string[];
  accessible?: string[];
  companion?: string[];
  poor_view?: string[];
  /** Prices that differ from the section's price. */
  prices?: { price: string; seats: string[] }[];
  rank?: number;
  floor?: string;
  /** One position per seat: x to the right, y downwards. */
  points?: [number, number][];
  outline?: [number, number][];
}
export interface LayoutSection {
  name: string;
  price: string;
  rank?: number;
  rows: LayoutRow[];
}
/** GET /v1/events/{id}/layout?version= */
export interface EventLayout {
  event_id: string;
  /** The event's `hall_version`. */
  version: number;
  sections: LayoutSection[];
}
/** GET /v1/events/{id}/seats/{section} */
export interface SectionSeats {
  event_id: string;
  section: string;
  /** One character per seat: a (available), h (held) or s (sold). */
  states: string;
  labels: string[];
}
/** GET /v1/me/holds */
export interface OwnHold extends Hold {
  event_id: string;
}
/** GET /v1/me/tickets */
export interface OwnTicket extends Ticket {
  event_id: string;
  payment_reference: string;
}
/** GET /v1/events/{id}/waiting-room. Only the fields that pages need; /openapi.json has the rest. */
export interface WaitingRoom {
  event_id: string;
  phase: "gathering" | "sealed" | "open";
  paused: boolean;
  opens_at: string;
  pass_seconds: number;
  unsold: number;
  entries: number;
  /** The number of users who joined before the draw. */
  early: number;
  waiting: number;
  commitment: string;
  list_digest: string;
  /** This field and the following ones are present after the draw. */
  entropy?: string;
  secret?: string;
  seed?: string;
}
/** GET /v1/events/{id}/waiting-room/order */
export interface QueueEntry {
  number: number;
  pseudonym: string;
  rank?: number;
}
/** GET /v1/login */
export interface Login {
  mode: "trusted" | "token";
  guests_may_watch: boolean;
  /** Whether users may buy seats without an account. */
  guests_may_buy?: boolean;
  /** Whether the grid collects payments. Otherwise an external shop does. */
  pays_here?: boolean;
  /** Whether buyers must provide an email address for the receipt before they pay. */
  needs_mail?: boolean;
  /** Whether the grid sends email. */
  sends_mail?: boolean;
  /** Whether events can ask buyers to confirm an email address. */
  limits_buyers?: boolean;
  /** The grid's feature level. Absent up to 1.0.0. */
  feature_level?: number;
  /** The supported phone wallet formats, as paths below `/v1/me/tickets/{ticket_id}/`. */
  passes?: ("pkpass" | "google-wallet")[];
  /** Wallet features that are disabled on this grid. */
  not_offered?: ("transfers" | "exchange" | "withdrawals")[];
  provider?: Provider;
  /** Absent if the grid has no user accounts. `phone`: whether codes are sent to phones. `consent`: the terms that a new user accepts. */
  accounts?: { phone: boolean; consent?: { version: string; url: string } };
  /** The public key for Web Push subscriptions, in base64url. Absent if push notifications are disabled. */
  push_key?: string;
}
/** An OpenID Connect provider. */
export interface Provider {
  issuer: string;
  client_id: string;
  scope: string;
  /** The base URL for OpenID discovery, if it differs from the issuer. */
  url?: string;
  /** Additional parameters for the authorization request. */
  parameters?: Record<string, string>;
  /** The token that the gateway accepts. Defaults to the access token. */
  token?: "access_token" | "id_token";
  /** A token endpoint on the gateway, to use instead of the provider's. */
  token_endpoint?: string;
}

export interface OwnEvents {
  wallet_posted: Posted;
  payment_changed: PaymentChanged;
  own_order_changed: OrderChanged;
  ticket_came: TicketReceived;
  own_request_changed: OwnRequestChanged;
  news_came: NotificationAdded;
  own_sale_changed: { user: string; sale_id: string };
  mark_changed: Mark;
}
/** See `watchOwn`. */
export type OwnHandlers = Handlers<Own, OwnEvents>;

export interface DeskEvents {
  /** To get the request's subject, use the `request` call. */
  request_changed: { request: DeskRequest };
  presence_changed: { desk_id: string; user: string; is_present: boolean };
  desk_set: { desk_id: string; by: string; settings: DeskSettings; receivers?: string[] };
}
/** See `watchDesk`. */
export type DeskHandlers = Handlers<DeskNow, DeskEvents>;

export interface RulesEvents {
  sale_rules_set: { event_id: string; rules: SaleRules };
}
/** See `watchRules`. */
export type RulesHandlers = Handlers<SaleRules | null, RulesEvents>;

export interface ShowEvents {
  /** The show's full state, sent once per edit. */
  show_changed: Show;
}
/** See `watchShow`. */
export type ShowHandlers = Handlers<Show, ShowEvents>;

export interface SaleEvents {
  lot_step: { sale_id: string; event: LotEvent; paddle?: number; amount?: Money; now: LotNow };
  sale_changed: Pick<SaleHead, "sale_id" | "stage" | "promotion">;
  promoter_drew: PromoterDraw;
  ring_changed: { sale_id: string; ring: number; notices: RingNotices };
}
/** See `watchSale`. */
export type SaleHandlers = Handlers<SaleHead, SaleEvents>;

/** The types of a deployed unit's entity. `grid unit types` generates them; pass them to `Spacegrid.entity` to have calls and events checked. */
export interface EntityTypes {
  commands: Record<string, { input: any; output: any }>;
  queries: Record<string, { input: any; output: any }>;
  /** The output of the entity's `watch` query. */
  state: any;
  events: Record<string, any>;
}

/** An event that an entity has emitted. Testing `name` narrows the type of `data`. */
export type EntityEvent<Types extends EntityTypes = EntityTypes> = {
  [Name in keyof Types["events"] & string]: { entity: string; name: Name; data: Types["events"][Name] };
}[keyof Types["events"] & string];

export interface EntityHandlers<Types extends EntityTypes = EntityTypes> extends Pick<Handlers<Types["state"], unknown>, "onSnapshot" | "onResumed" | "onError"> {
  /** Receives each event once, in order. */
  onEvent?(event: EntityEvent<Types>, message: Message): void;
}

/** An entity of a deployed unit. If the unit rejects a call, the error's `code` is `unit_rejected`, and `detail.reason` has the unit's own code. */
export interface Entity<Types extends EntityTypes = EntityTypes> {
  /** Runs a command and returns its output. For a command without input, pass `{}`. */
  command<Name extends keyof Types["commands"] & string>(
    name: Name, input: Types["commands"][Name]["input"], options?: CommandOptions,
  ): Promise<Types["commands"][Name]["output"]>;
  /** Runs a query and returns its output. For a query without input, pass `{}`. */
  query<Name extends keyof Types["queries"] & string>(
    name: Name, input: Types["queries"][Name]["input"], options?: RequestOptions,
  ): Promise<Types["queries"][Name]["output"]>;
  /** An entity may have several watchers. Each starts with a current snapshot. */
  watch(handlers: EntityHandlers<Types>): Subscription;
}

/** The listings and indexes of an entity type, as `grid unit types` generates them. */
export interface FindTypes {
  finds: Record<string, { range: Range; item: { id: string; key?: string; value: any } }>;
}
/** The part of a listing or an index to read. */
export interface Range {
  /** The start of a listing's IDs, or of the text in the field after those in `equal`. */
  prefix?: string;
  /** The values of an index's leading fields. For an index of the caller's own rows, they begin at the second field. */
  equal?: readonly unknown[];
  /** The bounds apply to the field after those in `equal`. `from` and `to` include their value; `above` and `below` exclude it. */
  from?: unknown;
  above?: unknown;
  to?: unknown;
  below?: unknown;
  reverse?: boolean;
}
export interface Paging {
  /** The most items in a page, from 1 to 1,000. The default is 100. */
  limit?: number;
  /** The `next` of the previous page. */
  after?: string | null;
}
/** A page may be short although more items follow. The last one has no `next`. */
export interface FoundPage<Item> extends Omit<Page<Item>, "next"> {
  next: string | null;
}

/** All entities of one type. */
export interface Entities<Types extends FindTypes = FindTypes> {
  /** Reads one page of a listing or an index. */
  find<Name extends keyof Types["finds"] & string>(
    name: Name, range?: Types["finds"][Name]["range"] & Paging, options?: RequestOptions,
  ): Promise<FoundPage<Types["finds"][Name]["item"]>>;
  /** Yields every item, and fetches pages as they are needed. The deadline applies to each page. */
  findAll<Name extends keyof Types["finds"] & string>(
    name: Name, range?: Types["finds"][Name]["range"] & Paging, options?: Omit<RequestOptions, "partial">,
  ): AsyncIterable<Types["finds"][Name]["item"]>;
}

export class Spacegrid {
  constructor(options?: SpacegridOptions);
  /** The current gateway's URL. */
  readonly url: string;
  readonly status: Status;
  /** Whether the data from all subscriptions is known to be current. If not, display it as stale. */
  readonly isLive: boolean;
  /** Milliseconds since the last message from the server. */
  readonly silentMs: number;
  /** The latest measured round trip to the server, in ms; null before the first. */
  readonly roundTripMs: number | null;
  /** Set this during time-critical phases: a silent connection is then detected within 5 s instead of 30 s. */
  isUrgent: boolean;
  readonly clockOffsetMs: number;
  serverNow(): number;
  connect(): Promise<void>;
  close(): void;
  /** Adds a listener and returns a function that removes it. */
  on<Name extends keyof ClientEvents>(name: Name, listener: (value: ClientEvents[Name]) => void): () => void;
  watchAuction(auctionId: string, handlers: AuctionHandlers): Subscription;
  watchEvent(eventId: string, handlers: EventHandlers): Subscription;
  /** Like `watchEvent`, in the compact form. A gateway of an older release sends the full form instead. */
  watchSeatMap(eventId: string, handlers: SeatMapHandlers): SeatMapSubscription;
  /** Subscribes to the caller's private events. It starts with a snapshot, also after each reconnection. */
  watchOwn(handlers: OwnHandlers): Subscription;
  /** Subscribes to a desk's requests; for its staff only. Defaults to the operator's desk. */
  watchDesk(handlers: DeskHandlers, deskId?: string): Subscription;
  /** Subscribes to the terms for an event's orders: whether the event is rescheduled or cancelled, and the refund for returned tickets. */
  watchRules(eventId: string, handlers: RulesHandlers): Subscription;
  /** Subscribes to an event's description and `hall_version`. When the version increases, fetch `/layout?version=`. */
  watchShow(eventId: string, handlers: ShowHandlers): Subscription;
  /** Subscribes to all lots of a sale. Snapshots contain no lots: after each snapshot, fetch the lots on display, and keep the state with the higher `step`. */
  watchSale(saleId: string, handlers: SaleHandlers): Subscription;
  /** Gets a handle for an entity of a deployed unit, such as `counter/counter/visits`. It sends no request. */
  entity<Types extends EntityTypes = EntityTypes>(entity: string): Entity<Types>;
  /** Gets a handle for the listings and indexes of an entity type, such as `bank/account`. It sends no request. */
  entities<Types extends FindTypes = FindTypes>(type: string): Entities<Types>;
  /** The caller as the grid sees it. `user` is the ID for spaces and units, or null without a token. */
  whoami(): Promise<{ user: string | null; roles: string[]; expires_at: string | null }>;
  /** Makes one of the calls that calls.d.ts lists. */
  call<Name extends keyof Calls>(name: Name, data: Calls[Name]["sent"], options?: CommandOptions): Promise<Calls[Name]["answer"]>;
  placeBid(auctionId: string, amount: string | Money, options?: CommandOptions): Promise<BidReply>;
  withdrawBid(auctionId: string, bidId: string, options?: CommandOptions): Promise<Record<string, never>>;
  holdSeats(
    eventId: string,
    choice: ({ seats: string[] } | { quantity: number; section?: string; price?: Money; wheelchairs?: number; apart?: boolean })
      & { pass?: string; code?: string; total?: Money },
    options?: CommandOptions,
  ): Promise<Hold>;
  confirmHold(eventId: string, holdId: string, paymentReference: string, options?: CommandOptions): Promise<{ tickets: Ticket[]; payment_reference: string }>;
  releaseHold(eventId: string, holdId: string, options?: CommandOptions): Promise<{ released: number }>;
  joinQueue(eventId: string, options?: CommandOptions): Promise<QueuePlace>;
  leaveQueue(eventId: string, options?: CommandOptions): Promise<Record<string, never>>;
  authenticate(token: string): Promise<void>;
  /** Replaces the connection after an anonymous visitor has logged in. Subscriptions resume from their cursors. */
  reconnect(): void;
  ticketPicture(ticketId: string, options?: RequestOptions): Promise<string>;
  /** Gets one of the caller's tickets as a printable PDF. */
  ticketPage(ticketId: string, options?: RequestOptions): Promise<Blob>;
  get<T = any>(path: string, options?: RequestOptions): Promise<T>;
  post<T = any>(path: string, body?: unknown, options?: CommandOptions): Promise<T>;
  delete<T = any>(path: string, options?: CommandOptions): Promise<T>;
}
