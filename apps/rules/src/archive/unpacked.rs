//! Runs queries and commands on an archived entity, outside the grid.

use std::collections::BTreeMap;

use grid_core::{ApplyContext, CodecError, PartitionId, Space as _, Timestamp};
use uuid::Uuid;

use crate::archive::ended::{Kind, Pack};
use crate::archive::pump_api::{ArchiveEntry, UserRecords};
use crate::auctions::{auction, saleroom};
use crate::common::named::Named;
use crate::desk::DeskExcerpt;
use crate::domains;
use crate::ids::{AuctionId, EventId, UserId};
use crate::ticketing::{box_office, order};
use crate::unit::{Answer, Command, Query, Reply, Unit};

/// A processing unit that holds only one pack, and so answers and rejects as the grid did.
#[derive(Debug)]
pub struct ArchivedEntity {
    entity: Uuid,
    kind: Kind,
    desk_id: Option<Uuid>,
    unit: Unit,
}

/// The data that the database stores beside a pack, so that lists need not decode it.
#[derive(Debug)]
pub struct PackSummary {
    /// The row in lists.
    pub listed: ArchiveEntry,
    /// Each user's part.
    pub people: BTreeMap<UserId, UserRecords>,
    /// The earliest deadline that deletes personal data.
    pub expires_at: Option<Timestamp>,
    /// The search words of a public sale.
    pub words: Option<String>,
}

impl ArchivedEntity {
    /// Decodes a pack whose digest was checked.
    ///
    /// # Errors
    /// A newer build wrote the pack.
    pub fn new(entity: Uuid, bytes: &[u8]) -> Result<Self, CodecError> {
        Pack::decode(bytes).map(|pack| Self::of(entity, pack))
    }

    fn of(entity: Uuid, pack: Pack) -> Self {
        let (kind, mut unit) = (pack.kind(), Unit::default());
        let desk_id = match &pack {
            Pack::Requests(requests) => Some(requests.desk_id()),
            _ => None,
        };
        pack.indexed().put_back(&mut unit.spaces(), entity);
        Self {
            entity,
            kind,
            desk_id,
            unit,
        }
    }

    /// The desk of a pack of requests. Such a pack needs [`Self::configure`] before each query and command.
    #[must_use]
    pub const fn desk_id(&self) -> Option<Uuid> {
        self.desk_id
    }

    /// Sets the desk's current staff, who may read its requests.
    pub fn configure(&mut self, excerpt: DeskExcerpt) {
        self.unit.spaces().desks.configure(excerpt);
    }

    /// A pack's summary for lists, and each user's part of it.
    ///
    /// # Errors
    /// A newer build wrote the pack.
    pub fn describe(entity: Uuid, bytes: &[u8]) -> Result<PackSummary, CodecError> {
        let pack = Pack::decode(bytes)?;
        let (mut people, expires_at) = (people_in(&pack), pack.expires_at());
        let (listed, words) = match pack {
            Pack::Sale(sale) => (
                ArchiveEntry::Sale(Box::new(sale.listed())),
                sale.search_words(),
            ),
            Pack::Requests(requests) => (ArchiveEntry::Requests(requests.lines()), None),
            Pack::Auction(_) | Pack::Event { .. } => {
                let unpacked = Self::of(entity, pack);
                unpacked.add_bids_or_tickets(&mut people);
                let missing = || CodecError::Decode(format!("{entity} is not in its pack"));
                (unpacked.listed().ok_or_else(missing)?, None)
            }
        };
        Ok(PackSummary {
            listed,
            people,
            expires_at,
            words,
        })
    }

    fn add_bids_or_tickets(&self, people: &mut BTreeMap<UserId, UserRecords>) {
        let limit = usize::MAX;
        for (person, holding) in people {
            let (bidder, buyer) = (*person, *person);
            let query = match self.kind {
                Kind::Auction => Query::Auction(auction::Query::BidsOf { bidder, limit }),
                _ => Query::BoxOffice(box_office::Query::TicketsOf { buyer, limit }),
            };
            match self.query(&query) {
                Answer::Auction(auction::Answer::BidsOf(bids)) => holding.bids = bids,
                Answer::BoxOffice(box_office::Answer::TicketsOf(all)) => holding.tickets = all,
                _ => {}
            }
        }
    }

    fn listed(&self) -> Option<ArchiveEntry> {
        let (auction_id, event_id) = (AuctionId(self.entity), EventId(self.entity));
        let query = match self.kind {
            Kind::Auction => Query::Auction(auction::Query::Auction { auction_id }),
            _ => Query::BoxOffice(box_office::Query::Event { event_id }),
        };
        match self.query(&query) {
            Answer::Auction(auction::Answer::Auction(view)) => Some(ArchiveEntry::Auction(view?)),
            Answer::BoxOffice(box_office::Answer::Event(view)) => {
                let domains = self.unit.domains();
                let about = domains
                    .orders
                    .event_metadata(&domains.sales.box_office, event_id);
                Some(ArchiveEntry::Event(Box::new(view?), about))
            }
            _ => None,
        }
    }

    /// Answers a query as the grid did before the eviction.
    #[must_use]
    pub fn query(&self, query: &Query) -> Answer {
        self.unit.query(query)
    }

    /// Applies a command at a feature level. Returns the reply that the grid would give, with this value unchanged, or `None`
    /// if the command may change the entity.
    #[must_use]
    pub fn check_rejected(
        mut self,
        command: Command,
        level: u16,
        now: Timestamp,
    ) -> Option<(Reply, Self)> {
        let is_no_op = self.is_no_op(&command);
        let mut changes = Vec::new();
        let mut context = ApplyContext::new(level, now, PartitionId(0), 1, 0, &mut changes);
        let reply = self.unit.apply(&mut context, command);
        let is_rejected = matches!(
            reply,
            Reply::Auction(Err(_))
                | Reply::BoxOffice(Err(_))
                | Reply::WaitingRoom(Err(_))
                | Reply::Domain(Named(Err(_)))
        );
        ((is_rejected || is_no_op) && changes.is_empty()).then_some((reply, self))
    }

    /// Any user may stop watching a lot that they never watched, which must not reload its sale.
    fn is_no_op(&self, command: &Command) -> bool {
        let Command::Domain(Named(domains::Issued { by, command })) = command else {
            return false;
        };
        let domains::Command::Saleroom(saleroom::Command::Watch(watch)) = command else {
            return false;
        };
        watch.stop
            && !self
                .unit
                .domains()
                .saleroom
                .is_watching(watch.sale_id, by.user, watch.lot)
    }
}

/// The users of a pack, with all of their holdings except bids and tickets.
fn people_in(pack: &Pack) -> BTreeMap<UserId, UserRecords> {
    let empty_holding = |person| (person, UserRecords::default());
    let (sale, orders) = match pack {
        Pack::Auction(auction) => return auction.bidders().map(empty_holding).collect(),
        Pack::Event { sale, orders, .. } => (sale, orders),
        Pack::Sale(sale) => {
            let holding = |own| UserRecords {
                sale: Some(Box::new(own)),
                ..UserRecords::default()
            };
            return sale
                .own_views()
                .map(|(user, own)| (user, holding(own)))
                .collect();
        }
        Pack::Requests(requests) => {
            let mut people = BTreeMap::<UserId, UserRecords>::new();
            for (client, own) in requests.own_views() {
                people.entry(client).or_default().requests.push(own);
            }
            return people;
        }
    };
    let mut people: BTreeMap<UserId, UserRecords> = sale.holders().map(empty_holding).collect();
    for order in orders.iter().flat_map(order::Packed::orders) {
        let holding = people.entry(order.buyer).or_default();
        holding.orders.insert(0, order.buyer_view());
    }
    people
}
