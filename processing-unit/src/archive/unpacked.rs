//! Runs queries and commands on an archived entity, outside the grid.

use std::collections::BTreeMap;

use grid_core::{ApplyContext, CodecError, PartitionId, Space as _, Timestamp};
use uuid::Uuid;

use crate::archive::ended::{Kind, Pack};
use crate::archive::inquiry::{Holding, Listed};
use crate::auctions::auction;
use crate::common::named::Named;
use crate::ids::{AuctionId, EventId, UserId};
use crate::ticketing::{box_office, order};
use crate::unit::{Answer, Command, Query, Reply, Unit};

/// A processing unit that holds only one pack, and so answers and rejects as the grid did.
#[derive(Debug)]
pub struct Unpacked {
    entity: Uuid,
    kind: Kind,
    unit: Unit,
}

impl Unpacked {
    /// Decodes a pack whose digest was checked.
    ///
    /// # Errors
    /// A newer build wrote the pack.
    pub fn new(entity: Uuid, bytes: &[u8]) -> Result<Self, CodecError> {
        Pack::decode(bytes).map(|pack| Self::of(entity, pack))
    }

    fn of(entity: Uuid, pack: Pack) -> Self {
        let (kind, mut unit) = (pack.kind(), Unit::default());
        pack.indexed().put_back(unit.spaces(), entity);
        Self { entity, kind, unit }
    }

    /// A pack's summary for lists, and each user's part of it.
    ///
    /// # Errors
    /// See [`Self::new`].
    pub fn describe(
        entity: Uuid,
        bytes: &[u8],
    ) -> Result<(Listed, BTreeMap<UserId, Holding>), CodecError> {
        let pack = Pack::decode(bytes)?;
        let mut people = people_in(&pack);
        let unpacked = Self::of(entity, pack);
        let limit = usize::MAX;
        for (person, holding) in &mut people {
            let (bidder, buyer) = (*person, *person);
            let query = match unpacked.kind {
                Kind::Auction => Query::Auction(auction::Query::BidsOf { bidder, limit }),
                Kind::Event => Query::BoxOffice(box_office::Query::TicketsOf { buyer, limit }),
            };
            match unpacked.query(&query) {
                Answer::Auction(auction::Answer::BidsOf(bids)) => holding.bids = bids,
                Answer::BoxOffice(box_office::Answer::TicketsOf(all)) => holding.tickets = all,
                _ => {}
            }
        }
        let missing = || CodecError::Decode(format!("{entity} is not in its pack"));
        Ok((unpacked.listed().ok_or_else(missing)?, people))
    }

    fn listed(&self) -> Option<Listed> {
        let (auction_id, event_id) = (AuctionId(self.entity), EventId(self.entity));
        let query = match self.kind {
            Kind::Auction => Query::Auction(auction::Query::Auction { auction_id }),
            Kind::Event => Query::BoxOffice(box_office::Query::Event { event_id }),
        };
        match self.query(&query) {
            Answer::Auction(auction::Answer::Auction(view)) => Some(Listed::Auction(view?)),
            Answer::BoxOffice(box_office::Answer::Event(view)) => {
                let domains = self.unit.domains();
                let about = domains.orders.about(&domains.sales.box_office, event_id);
                Some(Listed::Event(Box::new(view?), about))
            }
            _ => None,
        }
    }

    /// Answers a query as the grid did before the eviction.
    #[must_use]
    pub fn query(&self, query: &Query) -> Answer {
        self.unit.query(query)
    }

    /// Applies a command at a feature level. Returns the rejection that the grid would give, with this value unchanged, or `None`
    /// if the grid would accept the command.
    #[must_use]
    pub fn check_rejected(
        mut self,
        command: Command,
        rules: u16,
        now: Timestamp,
    ) -> Option<(Reply, Self)> {
        let mut changes = Vec::new();
        let mut context = ApplyContext::new(rules, now, PartitionId(0), 1, 0, &mut changes);
        let reply = self.unit.apply(&mut context, command);
        let is_refused = matches!(
            reply,
            Reply::Auction(Err(_))
                | Reply::BoxOffice(Err(_))
                | Reply::WaitingRoom(Err(_))
                | Reply::Domain(Named(Err(_)))
        );
        (is_refused && changes.is_empty()).then_some((reply, self))
    }
}

/// The users of a pack, with all of their holdings except bids and tickets.
fn people_in(pack: &Pack) -> BTreeMap<UserId, Holding> {
    let nothing_yet = |person| (person, Holding::default());
    let (sale, orders) = match pack {
        Pack::Auction(auction) => return auction.bidders().map(nothing_yet).collect(),
        Pack::Event { sale, orders, .. } => (sale, orders),
    };
    let mut people: BTreeMap<UserId, Holding> = sale.holders().map(nothing_yet).collect();
    for order in orders.iter().flat_map(order::Packed::orders) {
        let holding = people.entry(order.buyer).or_default();
        holding.orders.insert(0, order.seen_by_buyer());
    }
    people
}
