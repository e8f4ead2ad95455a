//! Decides which commands run while memory is full, or while their entity has suspended work.

use grid_core::{Slot, Timestamp};
use uuid::Uuid;

use super::messages::Command;
use crate::accounts::{gift, handle, person};
use crate::archive::{ended, pack_id};
use crate::auctions::{auction, saleroom};
use crate::budget::Reserve;
use crate::common::named::Named;
use crate::desk::DeskCommand;
use crate::domains::{self, Domains, Rejection};
use crate::feature_level::LEVEL_RECEIPTS;
use crate::ids::{EventId, UserId};
use crate::payments::wallet;
use crate::suspension;
use crate::ticketing::order::OrderCommand;
use crate::ticketing::origin::Wanted;
use crate::ticketing::{show, waiting_room};

/// Bids may use the reserve from this long before the end of their auction or lot.
const CLOSING_MS: u64 = 600_000;

/// The treatment of a command while memory is full.
pub(super) enum Growth {
    /// It settles earlier work, or changes bounded fields of an existing entity.
    Allowed,
    FromReserve(Reserve),
    Rejected,
}

/// A command that [adds](Command::adds) to its entity is rejected, and any other is allowed, with the exceptions listed here.
pub(super) fn growth_of(
    domains: &Domains,
    command: &Command,
    is_new_entity: bool,
    now: Timestamp,
) -> Growth {
    use domains::Command::{Desk, Handle, Mailbox, Person, Saleroom, Show, Tickets, Wallet};
    use saleroom::Command::{Bid, BidLive, ChangeBuyer, Correct, SellLot, SetExemption};

    let usual = match command.adds_data() {
        true => Growth::Rejected,
        false => Growth::Allowed,
    };
    let bid_until = |end: Option<Timestamp>| match end.is_some_and(|end| end <= now + CLOSING_MS) {
        true => Growth::FromReserve(Reserve::ClosingBids),
        false => Growth::Rejected,
    };
    let lot_bid =
        |bid: &saleroom::BidOnLot| bid_until(domains.saleroom.end_time(bid.sale_id, bid.lot));
    match command {
        Command::Auction(auction::Command::PlaceBid { auction_id, .. }) => {
            bid_until(domains.auctions.end_time(*auction_id))
        }
        Command::LotBid(compact) => lot_bid(&compact.bid),
        _ if is_rejoin(domains, command) => Growth::Allowed,
        Command::Prepare(_) if is_new_entity => Growth::Rejected,
        Command::Domain(Named(issued)) => match &issued.command {
            Saleroom(Bid(bid)) => lot_bid(bid),
            // It may create the recipient's wallet.
            Wallet(wallet::Command::Transfer(_)) => Growth::Rejected,
            Desk(DeskCommand::SetDesk(_)) if is_new_entity => Growth::Rejected,
            Person(person::Command::Forget(_)) => Growth::Allowed,
            Handle(command) if matches!(command.act, handle::HandleOp::Release(_)) => {
                Growth::Allowed
            }
            Person(_) | Handle(_) | Mailbox(_) | Wallet(_) if is_new_entity => {
                Growth::FromReserve(Reserve::NewUsers)
            }
            // Logging in and paying need these, and counts bound their growth.
            Person(_) | Handle(_) | Mailbox(_) | Wallet(_) => Growth::Allowed,
            // The clerk goes on taking bids from the floor, so online bidders must be able to answer.
            Saleroom(BidLive(_)) => Growth::Allowed,
            // Repairs of a result, an invoice or a check-in.
            Saleroom(Correct(_) | SetExemption(_) | ChangeBuyer(_) | SellLot(_))
            | Tickets(OrderCommand::UndoLetIn(_)) => Growth::Allowed,
            Tickets(OrderCommand::SellAtCounter(order)) if order.dry_run => Growth::Allowed,
            Show(show::Command::EditHall(edit)) if edit.dry_run => Growth::Allowed,
            _ => usual,
        },
        _ => usual,
    }
}

/// Whether the command is a clerk's bid, which a lot's ledger keeps. A full sale rejects it, but full memory does not.
pub(super) fn adds_to_ledger(command: &Command, feature_level: u16) -> bool {
    use saleroom::ClerkAction::{FloorBid, PhoneBid};

    let Command::Domain(Named(issued)) = command else {
        return false;
    };
    let domains::Command::Saleroom(saleroom::Command::RunRing(request)) = &issued.command else {
        return false;
    };
    feature_level >= LEVEL_RECEIPTS && matches!(request.action, FloorBid | PhoneBid)
}

/// A client joins again after each reconnection, to get notifications about its place.
fn is_rejoin(domains: &Domains, command: &Command) -> bool {
    let rooms = &domains.sales.waiting_rooms;
    joiner(command).is_some_and(|(event_id, user)| rooms.has_place(event_id, user))
}

fn joiner(command: &Command) -> Option<(EventId, UserId)> {
    match command {
        Command::WaitingRoom(waiting_room::Command::Join { event_id, user }) => {
            Some((*event_id, *user))
        }
        Command::Buyer(request) if matches!(request.wanted, Wanted::Place { .. }) => {
            Some((request.event_id, request.user))
        }
        _ => None,
    }
}

/// Rejects a command that would run a suspended deadline itself, or that relies on the deadline to reject late callers. Holds,
/// passes and lots compare their end with the clock, so they need no check here.
pub(super) fn suspension_rejection(
    domains: &Domains,
    command: &Command,
    entity: Uuid,
    now: Timestamp,
) -> Option<Rejection> {
    use domains::Command::{Ended, Gift, Saleroom};

    let is_overdue = match command {
        Command::Auction(_) => domains.auctions.is_overdue(entity, now),
        Command::WaitingRoom(waiting_room::Command::Open { .. }) => {
            domains.sales.waiting_rooms.is_overdue(entity, now)
        }
        _ if joiner(command).is_some() => {
            domains.sales.waiting_rooms.is_overdue(entity, now) && !is_rejoin(domains, command)
        }
        Command::Domain(Named(issued)) => match &issued.command {
            Gift(gift::Command::Take(_) | gift::Command::Withdraw(_)) => {
                domains.gifts.is_overdue(entity, now)
            }
            Saleroom(saleroom::Command::AnswerOffer(_)) => domains.saleroom.is_overdue(entity, now),
            Ended(ended::Command::Leave(_) | ended::Command::Prepare { .. })
                if blocks_archiving(domains, entity) =>
            {
                return Some(ended::Rejection::Suspended.into());
            }
            _ => false,
        },
        _ => false,
    };
    is_overdue.then(|| suspension::Rejection::EntitySuspended {}.into())
}

/// Whether the owner of this pack has suspended work.
fn blocks_archiving(domains: &Domains, pack: Uuid) -> bool {
    let mut entities = domains.suspensions.entities_in(Slot::of(pack));
    entities.any(|entity| entity == pack || pack_id::part_in(pack, entity).is_some())
}
