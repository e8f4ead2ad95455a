//! The allow-list of built-in events, and their payloads.
//!
//! Every payload is built field by field, so a field that is added to a change event is never exported by accident. No payload
//! has a user ID, an alias or paddle, a hold or ticket ID, a payment reference, a reserve price or a maximum bid.

use app_rules::auctions::auction::{self, NotSoldReason, Outcome};
use app_rules::auctions::saleroom;
use app_rules::domains::DomainChange;
use app_rules::ticketing::box_office::{self, NewEvent, ReleaseReason, SoldSeat, TicketEnd};
use app_rules::{Change, Moment};
use serde_json::{Value, json};
use uuid::Uuid;

/// Declares a constant for each event type, and the list of all types.
macro_rules! types {
    ($($NAME:ident $text:literal)*) => {
        $(const $NAME: &str = $text;)*
        /// The exportable types of the built-in domains.
        pub(crate) const TYPES: &[&str] = &[$($NAME),*];
    };
}

types! {
    EVENT_CREATED "ticketing.event_created"
    EVENT_EDITED "ticketing.event_edited"
    EVENT_MOVED "ticketing.event_moved"
    SEATS_HELD "ticketing.seats_held"
    SEATS_RELEASED "ticketing.seats_released"
    SEATS_SOLD "ticketing.seats_sold"
    TICKETS_ENDED "ticketing.tickets_ended"
    AUCTION_CREATED "auction.created"
    AUCTION_STARTED "auction.started"
    BID_PLACED "auction.bid_placed"
    BID_WITHDRAWN "auction.bid_withdrawn"
    AUCTION_EXTENDED "auction.extended"
    AUCTION_ENDED "auction.ended"
    AUCTION_CANCELLED "auction.cancelled"
    SALE_CHANGED "saleroom.sale_changed"
    LOT_STEP "saleroom.lot_step"
}

/// The event type, entity and payload of an exportable change.
pub(crate) fn exportable(change: &Change) -> Option<(&'static str, Uuid, Value)> {
    match change {
        Change::BoxOffice(change) => {
            ticketing(change).map(|(name, data)| (name, change.event_id().0, data))
        }
        Change::Auction(change) => {
            let (name, data) = auction(change)?;
            Some((name, change.auction_id()?.0, data))
        }
        Change::Domain(change) => match &*change.0 {
            DomainChange::Saleroom(change) => saleroom(change),
            _ => None,
        },
        Change::WaitingRoom(_) => None,
    }
}

fn event_terms(event: &NewEvent) -> Value {
    json!({
        "title": event.name,
        "venue": event.venue,
        "starts_at": Moment(event.starts_at),
        "on_sale_at": Moment(event.on_sale_at),
        "currency": event.currency.code(),
    })
}

fn seats_of(tickets: &[SoldSeat]) -> Vec<u32> {
    tickets.iter().map(|ticket| ticket.seat).collect()
}

fn ticketing(change: &box_office::Change) -> Option<(&'static str, Value)> {
    use box_office::Change as C;
    Some(match change {
        C::EventCreated { event, .. } => (EVENT_CREATED, event_terms(event)),
        C::EventEdited { event, .. } => (EVENT_EDITED, event_terms(event)),
        C::EventMoved {
            starts_at, venue, ..
        } => (
            EVENT_MOVED,
            json!({"venue": venue, "starts_at": Moment(*starts_at)}),
        ),
        C::SeatsHeld { seats, .. } => (SEATS_HELD, json!({"seats": seats.as_slice()})),
        C::SeatsReleased { seats, reason, .. } => {
            let reason = match reason {
                ReleaseReason::Released => "released",
                ReleaseReason::Expired => "expired",
            };
            let data = json!({"seats": seats.as_slice(), "reason": reason});
            (SEATS_RELEASED, data)
        }
        C::SeatsSold { tickets, .. } => {
            let prices: Vec<i64> = tickets.iter().map(|ticket| ticket.price).collect();
            let data = json!({"seats": seats_of(tickets), "prices": prices});
            (SEATS_SOLD, data)
        }
        C::TicketsEnded { tickets, end, .. } => {
            let reason = match end {
                TicketEnd::Returned => "returned",
                TicketEnd::PassedOn => "transferred",
                TicketEnd::Cancelled => "cancelled",
                TicketEnd::Moved => "moved",
                TicketEnd::TakenOut => "seat_removed",
            };
            let data = json!({"seats": seats_of(tickets), "reason": reason});
            (TICKETS_ENDED, data)
        }
        C::HoldLengthened { .. } | C::SeatsKept { .. } => return None,
    })
}

fn auction(change: &auction::Change) -> Option<(&'static str, Value)> {
    use auction::Change as C;
    Some(match change {
        C::ItemCreated { .. } => return None,
        C::AuctionCreated { auction, .. } => (
            AUCTION_CREATED,
            json!({
                "title": auction.title,
                "category": auction.category,
                "currency": auction.currency.code(),
                "starting_price": auction.starting_price,
                "starts_at": Moment(auction.start_time),
                "ends_at": Moment(auction.end_time),
            }),
        ),
        C::AuctionStarted { .. } => (AUCTION_STARTED, json!({})),
        C::BidPlaced {
            amount,
            minimum_next,
            bids,
            ..
        } => (
            BID_PLACED,
            json!({"price": amount, "minimum_next": minimum_next, "bids": bids}),
        ),
        C::BidWithdrawn {
            current_price,
            minimum_next,
            bids,
            ..
        } => (
            BID_WITHDRAWN,
            json!({"price": current_price, "minimum_next": minimum_next, "bids": bids}),
        ),
        C::AuctionExtended { end_time, .. } => {
            (AUCTION_EXTENDED, json!({"ends_at": Moment(*end_time)}))
        }
        C::AuctionEnded { outcome, .. } => {
            let (outcome, price) = match outcome {
                Outcome::Sold { amount, .. } => ("sold", Some(amount)),
                Outcome::NotSold { reason } => match reason {
                    NotSoldReason::NoBids => ("no_bids", None),
                    NotSoldReason::ReserveNotMet => ("reserve_not_met", None),
                    NotSoldReason::Passed => ("passed", None),
                },
            };
            (AUCTION_ENDED, json!({"outcome": outcome, "price": price}))
        }
        C::AuctionCancelled { .. } => (AUCTION_CANCELLED, json!({})),
    })
}

fn saleroom(change: &saleroom::Change) -> Option<(&'static str, Uuid, Value)> {
    match change {
        saleroom::Change::Changed(sale) => {
            Some((SALE_CHANGED, sale.sale_id, json!({"stage": sale.stage})))
        }
        saleroom::Change::Step(step) => {
            let lot = &step.now;
            let data = json!({
                "lot": lot.lot,
                "step": lot.step,
                "event": step.event,
                "state": lot.state,
                "price": lot.price.map(|price| price.minor),
                "minimum_next": lot.ask.map(|ask| ask.minor),
                "currency": lot.price.or(lot.ask).map(|money| money.currency.code().to_owned()),
                "bids": lot.bids,
                "ends_at": lot.ends_at,
            });
            Some((LOT_STEP, step.sale_id, data))
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::fixtures;

    #[test]
    fn payloads_have_no_id_payment_reference_or_reserve() {
        let changes = [
            fixtures::auction_created(10, 11),
            fixtures::bid_placed(10, 12, 11_000, 1),
            fixtures::bid_withdrawn(10, 12, None, 0),
            fixtures::auction_sold(10, 13, 16_000),
            fixtures::seats_held(20, 21, &[1, 2]),
            fixtures::seats_expired(20, 21, &[1, 2]),
            fixtures::seats_sold(20, 22, &[1, 2], "card-4242"),
        ];
        // Every ID of the fixtures starts with zeros, and their reserve price is 15000.
        for change in &changes {
            let (name, _, data) = exportable(change).expect("exportable");
            let text = data.to_string();
            for private in ["00000000-", "card-4242", "15000"] {
                assert!(!text.contains(private), "{name}: {text}");
            }
        }
    }

    #[test]
    fn the_guide_lists_every_type() {
        let guide = include_str!("../../../docs/guides/change-feed.md");
        for name in TYPES {
            assert!(guide.contains(&format!("`{name}`")), "{name}");
        }
    }
}
