//! The state of one archived entity over all domains, as one value.
//!
//! Its parts are encoded as snapshots have them, so every build that reads old snapshots reads old packs.

use grid_core::codec;
use grid_core::{CodecError, Slot, Timestamp};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::messages::{ArchiveRef, Kind, Rejection};
use crate::auctions::auction::{self, AuctionDomain};
use crate::auctions::saleroom::{self, SaleroomDomain};
use crate::desk::{self, DeskDomain};
use crate::domain::Domain;
use crate::ids::{AuctionId, EventId, ItemId, UserId};
use crate::ticketing::on_sale::OnSales;
use crate::ticketing::order::{self, OrderDomain};
use crate::ticketing::{box_office, waiting_room};

/// The version of the encoding, its first field.
const PACK_FORMAT: u16 = 1;

/// Shares its content with the live state. Variants are stored by position.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum Pack {
    Auction(auction::Packed),
    Event {
        sale: box_office::Packed,
        room: Option<waiting_room::Packed>,
        orders: Option<order::Packed>,
    },
    Sale(saleroom::Packed),
    Requests(desk::Packed),
}

/// A pack with the derived state that can be built in the background.
#[derive(Debug)]
pub(crate) enum IndexedPack {
    Auction(auction::Indexed),
    Event(
        Box<(
            box_office::Indexed,
            Option<waiting_room::Indexed>,
            Option<order::Indexed>,
        )>,
    ),
    Sale(saleroom::Indexed),
    Requests(desk::Packed),
}

/// The domains that contribute to packs.
pub(crate) struct Spaces<'a> {
    pub(crate) auctions: &'a mut AuctionDomain,
    pub(crate) sales: &'a mut OnSales,
    pub(crate) orders: &'a mut OrderDomain,
    pub(crate) saleroom: &'a mut SaleroomDomain,
    pub(crate) desks: &'a mut DeskDomain,
}

/// Like [`Spaces`], for reading.
#[derive(Clone, Copy)]
pub(crate) struct SpacesRef<'a> {
    pub(crate) auctions: &'a AuctionDomain,
    pub(crate) sales: &'a OnSales,
    pub(crate) orders: &'a OrderDomain,
    pub(crate) saleroom: &'a SaleroomDomain,
    pub(crate) desks: &'a DeskDomain,
}

impl Spaces<'_> {
    pub(super) const fn read(&self) -> SpacesRef<'_> {
        SpacesRef {
            auctions: self.auctions,
            sales: self.sales,
            orders: self.orders,
            saleroom: self.saleroom,
            desks: self.desks,
        }
    }
}

/// The pack IDs of a slot's entities that had ended by a time. An event has ended once it has begun or was cancelled.
pub(super) fn ended(
    SpacesRef {
        auctions,
        sales,
        orders,
        saleroom,
        desks,
    }: SpacesRef<'_>,
    slot: Slot,
    (kind, by): (Kind, Timestamp),
) -> Vec<Uuid> {
    match kind {
        Kind::Auction => auctions.ended_in(slot, by).map(|id| id.0).collect(),
        Kind::Sale => saleroom.ended_in(slot, by).collect(),
        Kind::Requests => desks.ended_in(slot, by),
        Kind::Event => {
            let events = sales.box_office.start_times_in(slot);
            let over = events.filter(|(id, starts_at)| orders.is_over(*id, *starts_at, by));
            over.map(|(id, _)| id.0).collect()
        }
    }
}

impl Pack {
    /// Packs an entity that has ended and is settled.
    ///
    /// # Errors
    /// The reason why the entity must stay in memory.
    pub(super) fn of(
        SpacesRef {
            auctions,
            sales,
            orders,
            saleroom,
            desks,
        }: SpacesRef<'_>,
        entity: Uuid,
        now: Timestamp,
    ) -> Result<Self, Rejection> {
        if let Some(packed) = auctions.pack(AuctionId(entity)) {
            return match packed.has_ended() {
                true => Ok(Self::Auction(packed)),
                false => Err(Rejection::NotEnded),
            };
        }
        let event_id = EventId(entity);
        let Some(sale) = sales.box_office.pack(event_id) else {
            return match saleroom.pack(entity) {
                Some(sale) => sale.check_settled().map(|()| Self::Sale(sale)),
                None => desks
                    .pack(entity)
                    .map(Self::Requests)
                    .ok_or(Rejection::NotFound),
            };
        };
        if !orders.is_over(event_id, sale.starts_at(), now) {
            return Err(Rejection::NotEnded);
        }
        if sale.has_holds() || orders.is_being_paid(event_id) {
            return Err(Rejection::BeingSold);
        }
        if !orders.is_settled(event_id) {
            return Err(Rejection::NotSettled);
        }
        Ok(Self::Event {
            sale,
            room: sales.waiting_rooms.pack(event_id),
            orders: orders.pack(event_id),
        })
    }

    /// # Errors
    /// The encoding is longer than `bytes_max`.
    pub(super) fn encode(&self, bytes_max: usize) -> Result<Vec<u8>, Rejection> {
        let bytes = codec::encode(&(PACK_FORMAT, self)).ok();
        let bytes = bytes.filter(|bytes| bytes.len() <= bytes_max);
        bytes.ok_or(Rejection::TooLarge)
    }

    /// Decodes bytes whose digest was checked.
    ///
    /// # Errors
    /// A newer build wrote them.
    pub(crate) fn decode(bytes: &[u8]) -> Result<Self, CodecError> {
        let (found, rest) = codec::decode_prefix(bytes)?;
        if found != PACK_FORMAT {
            let supported = PACK_FORMAT;
            return Err(CodecError::Version { found, supported });
        }
        let (pack, rest) = codec::decode_prefix(rest)?;
        codec::check_end(rest).map(|()| pack)
    }

    /// Whether the entity has not changed between the two.
    pub(super) fn is_same(&self, other: &Self) -> bool {
        fn are_same_options<T>(
            one: &Option<T>,
            other: &Option<T>,
            is_same: fn(&T, &T) -> bool,
        ) -> bool {
            match (one, other) {
                (Some(one), Some(other)) => is_same(one, other),
                _ => one.is_none() && other.is_none(),
            }
        }
        match (self, other) {
            (Self::Auction(one), Self::Auction(other)) => one.is_same(other),
            (
                Self::Event { sale, room, orders },
                Self::Event {
                    sale: other_sale,
                    room: other_room,
                    orders: other_orders,
                },
            ) => {
                sale.is_same(other_sale)
                    && are_same_options(room, other_room, waiting_room::Packed::is_same)
                    && are_same_options(orders, other_orders, order::Packed::is_same)
            }
            (Self::Sale(one), Self::Sale(other)) => one.is_same(other),
            (Self::Requests(one), Self::Requests(other)) => one == other,
            _ => false,
        }
    }

    pub(crate) fn indexed(self) -> IndexedPack {
        match self {
            Self::Auction(packed) => IndexedPack::Auction(packed.indexed()),
            Self::Sale(packed) => IndexedPack::Sale(packed.indexed()),
            Self::Requests(packed) => IndexedPack::Requests(packed),
            Self::Event { sale, room, orders } => IndexedPack::Event(Box::new((
                sale.indexed(),
                room.map(waiting_room::Packed::indexed),
                orders.map(order::Packed::indexed),
            ))),
        }
    }

    pub(crate) const fn kind(&self) -> Kind {
        match self {
            Self::Auction(_) => Kind::Auction,
            Self::Event { .. } => Kind::Event,
            Self::Sale(_) => Kind::Sale,
            Self::Requests(_) => Kind::Requests,
        }
    }

    /// The earliest deadline that deletes personal data of this pack.
    pub(crate) fn expires_at(&self) -> Option<Timestamp> {
        match self {
            Self::Auction(_) => None,
            Self::Event { sale, .. } => sale.expires_at(),
            Self::Sale(sale) => sale.expires_at(),
            Self::Requests(requests) => requests.expires_at(),
        }
    }

    /// The logical size, in bytes.
    pub(super) fn bytes(&self, view: SpacesRef<'_>, entity: Uuid) -> u64 {
        let domains: [&dyn Domain; 4] = [
            view.auctions,
            &view.sales.box_office,
            &view.sales.waiting_rooms,
            view.orders,
        ];
        let part = |domain: &dyn Domain| domain.bytes_of(Slot::of(entity), entity);
        match self {
            Self::Auction(_) | Self::Event { .. } => domains.into_iter().map(part).sum(),
            Self::Sale(sale) => sale.bytes(),
            Self::Requests(requests) => requests.bytes(),
        }
    }

    /// The users who have orders in an event, ascending.
    pub(super) fn buyers(&self) -> Vec<UserId> {
        let Self::Event { orders, .. } = self else {
            return Vec::new();
        };
        let orders = orders.iter().flat_map(order::Packed::orders);
        let mut buyers: Vec<UserId> = orders.map(|order| order.buyer).collect();
        buyers.sort_unstable();
        buyers.dedup();
        buyers
    }

    /// Removes the content from the domains. Returns the item that was removed with an auction.
    pub(super) fn take_out(self, spaces: &mut Spaces<'_>, pack: ArchiveRef) -> Option<ItemId> {
        match self {
            Self::Auction(_) => return spaces.auctions.take_out(AuctionId(pack.entity)),
            Self::Event { .. } => {
                let event_id = EventId(pack.entity);
                spaces.orders.take_out(event_id);
                spaces.sales.waiting_rooms.take_out(event_id);
                spaces.sales.box_office.take_out(event_id);
            }
            Self::Sale(sale) => spaces.saleroom.take_out(&sale),
            Self::Requests(requests) => spaces.desks.take_out(&requests, pack),
        }
        None
    }
}

impl IndexedPack {
    /// Restores the content to the domains. Returns the item of an auction.
    pub(crate) fn put_back(self, spaces: &mut Spaces<'_>, entity: Uuid) -> Option<ItemId> {
        match self {
            Self::Auction(packed) => {
                return Some(spaces.auctions.put_back(AuctionId(entity), packed));
            }
            Self::Event(parts) => {
                let ((sale, room, orders), event_id) = (*parts, EventId(entity));
                spaces.sales.box_office.put_back(event_id, sale);
                if let Some(room) = room {
                    let rooms = &mut spaces.sales.waiting_rooms;
                    rooms.put_back(&spaces.sales.box_office, event_id, room);
                }
                if let Some(orders) = orders {
                    spaces.orders.put_back(event_id, orders);
                    spaces.orders.pass_pace_to_room(spaces.sales, event_id);
                }
            }
            Self::Sale(sale) => spaces.saleroom.put_back(sale),
            Self::Requests(requests) => spaces.desks.put_back(requests),
        }
        None
    }
}
