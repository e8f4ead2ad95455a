//! Chooses IDs for new entities so that they land in a partition that is up, and for sales in one that is not reserved.
//!
//! The gateway probes instead of trusting its last known leaders, which stay set when a partition loses its quorum.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use app_rules::auctions::auction::{self, Actor};
use app_rules::auctions::saleroom;
use app_rules::domains::{self, DomainQuery};
use app_rules::ticketing::box_office;
use app_rules::{Answer, EventId, ItemId, Named, Query, UserId};
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use gateway::{Detail, ErrorCode, Failure};
use grid::{Read, Rejection};
use grid_core::PartitionId;
use uuid::Uuid;

use super::AppGrid;

/// How long the first choice has before all partitions are probed.
const FIRST_CHOICE_WAIT: Duration = Duration::from_millis(250);
/// How long any partition has. If none answers, the first choice stays and the command reports the outage.
const PROBE_WAIT: Duration = Duration::from_secs(2);
/// How long further answers are collected after the first, so that the nearest partition does not get every new entity.
const COLLECT_WAIT: Duration = Duration::from_millis(50);
const CROWD_PROBE_AGE_MAX: Duration = Duration::from_secs(1);
/// Draws per partition of the grid. With a single partition up, all of them miss it with a chance of e^-32.
const DRAWS_PER_PARTITION_MAX: u32 = 32;
/// The most IDs that are tried for a sale. At most half of the partitions are reserved, so all fail with a chance of 2^-32.
const CANDIDATES_MAX: u8 = 32;

/// When all partitions were last probed, and those that answered.
pub(super) type LastProbes = tokio::sync::Mutex<Option<(Instant, BTreeSet<PartitionId>)>>;

/// The entities that bring a sale's traffic to their partition.
#[derive(Clone, Copy, Debug)]
pub enum SaleKind {
    Event,
    Sale,
    /// A single auction lives with its item.
    Item,
}

impl SaleKind {
    /// Part of the derivation of IDs, so it must never change.
    pub(crate) const fn purpose(self) -> &'static [u8] {
        match self {
            Self::Event => b"event",
            Self::Sale => b"sale",
            Self::Item => b"item",
        }
    }

    fn lookup(self, id: Uuid) -> Query {
        match self {
            Self::Event => Query::BoxOffice(box_office::Query::Event {
                event_id: EventId(id),
            }),
            Self::Item => Query::Auction(auction::Query::Item {
                item_id: ItemId(id),
            }),
            Self::Sale => {
                let head = DomainQuery::from(saleroom::OwnSaleQuery { sale_id: id });
                // A manager sees drafts too.
                Query::Domain(Named(head.with_caller(Actor::new(UserId(id), true))))
            }
        }
    }
}

impl AppGrid {
    /// Reserves a partition for a dedicated sale, and returns the sale's ID. The same `token` gives the same ID.
    pub(crate) async fn reserve(&self, token: Uuid) -> Result<Uuid, Failure> {
        let reserved = self
            .client
            .reserve_partition(token, self.deadline())
            .await?;
        reserved.map_err(|rejection| match rejection {
            Rejection::UpgradeUnfinished { .. } => Failure::needs_upgrade("dedicated sales"),
            _ => {
                let reason = rejection.code();
                Failure::new(ErrorCode::MembershipRefused, rejection.to_string())
                    .with(Detail::Reason { reason })
            }
        })
    }

    /// Like [`Self::place`], outside the reserved partitions.
    pub(crate) async fn place_sale(
        &self,
        draw: impl Fn() -> Result<Uuid, Failure>,
    ) -> Result<Uuid, Failure> {
        let policy = self.client.policy();
        let draw_unreserved = || {
            for _ in 1..CANDIDATES_MAX {
                let id = draw()?;
                if !policy.is_reserved(self.layout.partition_of(id)) {
                    return Ok(id);
                }
            }
            draw()
        };
        self.place(draw_unreserved).await
    }

    /// The ID for a sale whose request has an idempotency key: the first of a fixed sequence that is outside the reserved
    /// partitions. Reservations may have changed since the first attempt, so an ID that it may have chosen is looked up first.
    pub(crate) async fn place_keyed_sale(
        &self,
        kind: SaleKind,
        mint: impl Fn(&[u8]) -> Result<Uuid, Failure>,
    ) -> Result<Uuid, Failure> {
        let policy = self.client.policy();
        let first = mint(kind.purpose())?;
        if !policy.was_reserved(self.layout.partition_of(first)) {
            return Ok(first);
        }
        let mut chosen = None;
        for number in 0..CANDIDATES_MAX {
            let id = match number {
                0 => first,
                _ => mint(&[kind.purpose(), &[number]].concat())?,
            };
            let partition = self.layout.partition_of(id);
            if self.exists(kind, id).await? {
                return Ok(id);
            }
            if !policy.is_reserved(partition) {
                chosen.get_or_insert(id);
            }
            if !policy.was_reserved(partition) {
                break;
            }
        }
        Ok(chosen.unwrap_or(first))
    }

    async fn exists(&self, kind: SaleKind, id: Uuid) -> Result<bool, Failure> {
        let (partition, query) = (self.layout.partition_of(id), kind.lookup(id));
        let (answer, _) = self.query(partition, query, Read::Linearizable).await?;
        Ok(!matches!(
            answer,
            Answer::BoxOffice(box_office::Answer::Event(None))
                | Answer::Auction(auction::Answer::Item(None))
                | Answer::Domain(Named(domains::Answer::Saleroom(saleroom::Answer::Refused(
                    _
                ))))
        ))
    }

    /// Draws random IDs until one belongs to a partition that answers.
    ///
    /// Not for requests with an idempotency key: a retry must reach the partition that stores the first reply.
    pub async fn place(
        &self,
        mut draw: impl FnMut() -> Result<Uuid, Failure>,
    ) -> Result<Uuid, Failure> {
        let first = draw()?;
        let partition = self.layout.partition_of(first);
        if self.layout.partitions() == 1 || self.if_up(partition, FIRST_CHOICE_WAIT).await.is_some()
        {
            return Ok(first);
        }
        let available = self.available_partitions(Duration::ZERO).await;
        self.first_available(first, draw, &available)
    }

    /// Like [`Self::place`] for a crowd, which shares one round of probes a second.
    pub async fn place_in_crowd(
        &self,
        mut draw: impl FnMut() -> Result<Uuid, Failure>,
    ) -> Result<Uuid, Failure> {
        let available = self.available_partitions(CROWD_PROBE_AGE_MAX).await;
        self.first_available(draw()?, draw, &available)
    }

    fn first_available(
        &self,
        first: Uuid,
        mut draw: impl FnMut() -> Result<Uuid, Failure>,
        available: &BTreeSet<PartitionId>,
    ) -> Result<Uuid, Failure> {
        let partition = self.layout.partition_of(first);
        if available.is_empty() || available.contains(&partition) {
            return Ok(first);
        }
        for _ in 0..DRAWS_PER_PARTITION_MAX * self.layout.partitions() {
            let id = draw()?;
            if available.contains(&self.layout.partition_of(id)) {
                return Ok(id);
            }
        }
        Ok(first)
    }

    /// Concurrent callers share one round of probes, because under load every first choice is slow.
    async fn available_partitions(&self, age_max: Duration) -> BTreeSet<PartitionId> {
        let asked_at = Instant::now();
        let mut last = self.last_probes.lock().await;
        if let Some((ended_at, available)) = &*last
            && *ended_at + age_max > asked_at
        {
            return available.clone();
        }
        let available = self.probe_all().await;
        *last = Some((Instant::now(), available.clone()));
        available
    }

    async fn probe_all(&self) -> BTreeSet<PartitionId> {
        let mut probes = FuturesUnordered::new();
        for partition in self.layout.iter() {
            probes.push(self.if_up(partition, PROBE_WAIT));
        }
        let mut available = BTreeSet::new();
        let mut deadline = Instant::now() + PROBE_WAIT;
        while let Ok(Some(probed)) = tokio::time::timeout_at(deadline.into(), probes.next()).await {
            if let Some(partition) = probed {
                available.insert(partition);
                deadline = deadline.min(Instant::now() + COLLECT_WAIT);
            }
        }
        available
    }

    /// Returns the partition if it serves a linearizable read in time, which takes a leader with a quorum.
    async fn if_up(&self, partition: PartitionId, wait: Duration) -> Option<PartitionId> {
        let read = self.probe(partition, Read::Linearizable, Instant::now() + wait);
        let answer = tokio::time::timeout(wait, read).await;
        matches!(answer, Ok(Ok(_))).then_some(partition)
    }
}
