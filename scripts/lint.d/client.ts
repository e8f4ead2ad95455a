/** Checks spacegrid.d.ts against spacegrid.js and the gateway's OpenAPI and AsyncAPI schemas. */
import type { components, paths } from "described";
import type { DeskNow, Wallets } from "../../client/npm/calls.js";
import type * as declared from "../../client/npm/spacegrid.js";
import type * as declaredSpaces from "../../client/npm/spaces.js";
import * as written from "written";
import * as writtenSpaces from "written-spaces";

export const client: typeof declared = written;
export const spaces: typeof declaredSpaces = writtenSpaces;

type Schemas = components["schemas"];

interface Replies {
  BidPlaced: declared.BidReply;
  Detail: declared.Detail;
  Hold: declared.Hold;
  QueuePlace: declared.QueuePlace;
  Released: { released: number };
  Tickets: { tickets: declared.Ticket[] };
}
export const replies = (sent: Pick<Schemas, keyof Replies>): Replies => sent;

interface Answers {
  "/v1/auctions": declared.Page<declared.Auction>;
  "/v1/auctions/{id}": declared.Auction;
  "/v1/auctions/{id}/bids": declared.Page<declared.Bid>;
  "/v1/events": declared.Page<declared.EventDescription>;
  "/v1/events/{id}": declared.EventDescription;
  "/v1/events/{id}/layout": declared.EventLayout;
  "/v1/events/{id}/queue": declared.QueuePlace;
  "/v1/events/{id}/seats/{section}": declared.SectionSeats;
  "/v1/events/{id}/waiting-room": declared.WaitingRoom;
  "/v1/events/{id}/waiting-room/order": declared.Page<declared.QueueEntry>;
  "/v1/items/{id}": declared.Item;
  "/v1/login": declared.Login;
  "/v1/me/bids": declared.Page<declared.OwnBid>;
  "/v1/me/holds": declared.Page<declared.OwnHold>;
  "/v1/me/tickets": declared.Page<declared.OwnTicket>;
}
type Answer<Operation> = Operation extends {
  get: { responses: { 200: { content: { "application/json": infer Body } } } };
}
  ? Body
  : unknown;
export const answers = (sent: { [Path in keyof Answers]: Answer<paths[Path]> }): Answers => sent;

type Events = declared.AuctionEvents & declared.SeatMapEvents & Pick<declared.ClientEvents, "goodbye">;
export const events = (sent: { [Name in keyof Events]: Schemas[`${Name}_message`]["data"] }): Events => sent;

type Watched = { auction_id: string } | { event_id: string } | { topic: "own" | "desk" };
type Snapshots = Extract<Schemas["snapshot_message"], Watched>["data"];
export const snapshots = (sent: Snapshots): declared.Auction | declared.EventSnapshot | declared.CompactSnapshot | Wallets | DeskNow => sent;
