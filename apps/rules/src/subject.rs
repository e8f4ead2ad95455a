//! The entity of a command or query for auctions, the box office or waiting rooms, and whether that entity is archived.

use uuid::Uuid;

use crate::archive::ended::{ArchiveDomain, ArchiveRef};
use crate::auctions::auction;
use crate::ids::{EventId, ItemId};
use crate::ticketing::{box_office, waiting_room};

impl auction::Command {
    /// The auction, or the item that is created by itself.
    pub(crate) fn entity(&self) -> Uuid {
        match self {
            Self::CreateItem { item, .. } => item.item_id.0,
            Self::CreateAuction { auction, .. } => auction.auction_id.0,
            Self::Start { auction_id, .. }
            | Self::Close { auction_id, .. }
            | Self::Cancel { auction_id, .. }
            | Self::PlaceBid { auction_id, .. }
            | Self::WithdrawBid { auction_id, .. } => auction_id.0,
        }
    }
}

impl box_office::Command {
    pub(crate) fn event_id(&self) -> EventId {
        match self {
            Self::CreateEvent { event, .. } | Self::CreateDraft { event, .. } => event.event_id,
            Self::HoldSeats { event_id, .. }
            | Self::HoldBestAvailable { event_id, .. }
            | Self::Hold { event_id, .. }
            | Self::Confirm { event_id, .. }
            | Self::Release { event_id, .. }
            | Self::ConfirmPaid { event_id, .. } => *event_id,
        }
    }
}

impl ArchiveDomain {
    fn away_either(&self, auction_id: Uuid, item_id: ItemId) -> Option<ArchiveRef> {
        self.archived(auction_id)
            .or_else(|| self.archived_item(item_id))
    }

    pub(crate) fn for_auction_command(&self, command: &auction::Command) -> Option<ArchiveRef> {
        use auction::Command::{CreateAuction, CreateItem};
        match command {
            CreateItem { item, .. } => self.archived_item(item.item_id),
            CreateAuction { auction, .. } => {
                self.away_either(auction.auction_id.0, auction.item.item_id())
            }
            _ => self.archived(command.entity()),
        }
    }

    pub(crate) fn for_box_office_command(
        &self,
        command: &box_office::Command,
    ) -> Option<ArchiveRef> {
        self.archived(command.event_id().0)
    }

    pub(crate) fn for_auction_query(&self, query: &auction::Query) -> Option<ArchiveRef> {
        use auction::Query::{Auction, Auctions, Bids, BidsOf, Item, Items, Totals};
        match query {
            Item { item_id } => self.archived_item(*item_id),
            Auction { auction_id } | Bids { auction_id, .. } => self.archived(auction_id.0),
            Auctions { .. } | BidsOf { .. } | Totals | Items { .. } => None,
        }
    }

    pub(crate) fn for_box_office_query(&self, query: &box_office::Query) -> Option<ArchiveRef> {
        use box_office::Query::{
            Event, Events, Hall, Holds, HoldsOf, Layout, Overview, PublishedEvents, Sale, Seats,
            Tickets, TicketsOf,
        };
        match query {
            Event { event_id }
            | Layout { event_id }
            | Hall { event_id, .. }
            | Overview { event_id }
            | Seats { event_id, .. }
            | Tickets { event_id, .. }
            | Holds { event_id, .. }
            | Sale { event_id, .. } => self.archived(event_id.0),
            Events { .. } | PublishedEvents { .. } | HoldsOf { .. } | TicketsOf { .. } => None,
        }
    }

    pub(crate) fn for_waiting_room_query(&self, query: &waiting_room::Query) -> Option<ArchiveRef> {
        use waiting_room::Query::{Entry, ForecastMarker, ForecastPlaces, Marker, Order, Places};
        let (Marker { event_id }
        | Places { event_id, .. }
        | ForecastMarker { event_id }
        | ForecastPlaces { event_id, .. }
        | Entry { event_id, .. }
        | Order { event_id, .. }) = query;
        self.archived(event_id.0)
    }
}
