//! Stores suspended work in its entity's slot, in the order of arrival.
//!
//! Work is suspended when an operator skips it after a panic. A resume releases it, and it is then delivered as a deadline.

use std::marker::PhantomData;

use grid_core::relay::outbox::OutboxJob;
use grid_core::{ApplyContext, CodecError, PartitionMessage, Slot, Timestamp};
use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;
use uuid::Uuid;

use super::messages::{
    Change, Command, Done, Item, ItemKind, LISTED_MAX, Listing, QUEUED_BYTES_MAX, QUEUED_MAX,
    Query, Rejection,
};
use crate::common::deadlines::scheduled_by;
use crate::common::named::variant_path;
use crate::common::slots::SlotsView;
use crate::common::timed::{DeadlineMap, HasDeadline};
use crate::domain::Domain;
use crate::ids::{Actor, UserId};
use crate::moment::Moment;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Work {
    /// All deadlines of this entity.
    Deadlines(Uuid),
    Message(PartitionMessage),
    /// A job and its encoded result, which is `None` if an operator abandoned the job.
    JobResult(OutboxJob, Option<ByteBuf>),
}

impl Work {
    const fn entity(&self) -> Uuid {
        match self {
            Self::Deadlines(entity) => *entity,
            Self::Message(message) => message.to,
            Self::JobResult(job, _) => job.entity,
        }
    }

    const fn sender(&self) -> Option<Uuid> {
        match self {
            Self::Message(message) => Some(message.from),
            _ => None,
        }
    }
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct StoredItem {
    id: Uuid,
    since: Timestamp,
    work: Work,
    /// Whether the item was not skipped itself, and only waits for its turn.
    is_queued: bool,
    /// Whether it is delivered as soon as its entity's deadlines fire.
    is_released: bool,
}

impl HasDeadline for StoredItem {
    /// Before all other deadlines, so that a payment's result arrives before its overdue hold expires.
    fn due(&self) -> Option<Timestamp> {
        self.is_released.then_some(Timestamp::ZERO)
    }
}

impl StoredItem {
    fn new(context: &mut ApplyContext<impl From<Change>>, work: Work) -> Self {
        Self {
            id: context.mint_id(),
            since: context.now(),
            work,
            is_queued: false,
            is_released: false,
        }
    }

    /// Decodes nothing, because a skip must not panic.
    fn summary(&self) -> Item {
        let (kind, body) = match &self.work {
            Work::Deadlines(_) => (ItemKind::Deadlines, None),
            Work::Message(message) => (ItemKind::Message, Some(&message.body[..])),
            Work::JobResult(job, _) => (ItemKind::JobResult, Some(&job.body[..])),
        };
        Item {
            id: self.id,
            entity: self.work.entity(),
            kind,
            since: Moment(self.since),
            is_queued: self.is_queued,
            name: body.map(variant_path),
            from: self.work.sender(),
            money: None,
            payment_id: None,
        }
    }

    fn details<D: WorkDetails>(&self) -> Item {
        let mut item = self.summary();
        D::add_to(&mut item, &self.work);
        item
    }
}

/// Decodes an application's messages and jobs, to show operators the money that they move.
pub trait WorkDetails {
    fn add_to(_: &mut Item, _: &Work) {}
}

impl WorkDetails for () {}

/// All suspended work of a partition.
#[derive(Debug, Default)]
pub struct SuspensionDomain<D = ()> {
    /// Keyed by entity and sequence number.
    items: DeadlineMap<StoredItem>,
    details: PhantomData<D>,
}

scheduled_by!(pub SuspensionDomain<D>.items.due);

impl<D: WorkDetails> SuspensionDomain<D> {
    fn push(&mut self, item: StoredItem) {
        let entity = item.work.entity();
        let last = self.items.of(entity).next_back();
        let number = last.map_or(0, |((_, number), _)| number.as_u128() + 1);
        self.items.put((entity, Uuid::from_u128(number)), item);
    }

    /// Stores skipped work. For deadlines, the caller then updates the domains' indexes.
    pub fn suspend(&mut self, context: &mut ApplyContext<impl From<Change>>, work: Work) {
        let item = StoredItem::new(context, work);
        context.emit(Change::Suspended(Box::new(item.summary())));
        self.push(item);
    }

    /// Stores work for delivery as its entity's next deadline.
    pub fn schedule(&mut self, context: &mut ApplyContext<impl From<Change>>, work: Work) {
        self.push(StoredItem {
            is_queued: true,
            is_released: true,
            ..StoredItem::new(context, work)
        });
    }

    /// Queues a message behind a stored one of the same sender, so that their order holds: money must be reserved before it is freed.
    /// Returns `false` if the message must be delivered now.
    pub fn queue_if_blocked(
        &mut self,
        context: &mut ApplyContext<impl From<Change>>,
        message: &PartitionMessage,
    ) -> bool {
        let bytes = self.items.bytes_of(Slot::of(message.to), message.to);
        let stored = || self.items.of(message.to).map(|(_, item)| item);
        if bytes == 0 || bytes >= QUEUED_BYTES_MAX || stored().count() >= QUEUED_MAX {
            return false;
        }
        let Some(previous) = stored().rfind(|item| item.work.sender() == Some(message.from)) else {
            return false;
        };
        self.push(StoredItem {
            is_queued: true,
            is_released: previous.is_released,
            ..StoredItem::new(context, Work::Message(message.clone()))
        });
        true
    }

    pub fn take_due(&mut self) -> Option<Work> {
        let (key, item) = self.items.first_due()?;
        self.items.remove(key);
        Some(item.work)
    }

    /// The entities of a slot whose deadlines are suspended.
    pub fn suspended_in(&self, slot: Slot) -> Vec<Uuid> {
        let work = self.items.in_slot(slot).map(|item| &item.work);
        work.filter(|work| matches!(work, Work::Deadlines(_)))
            .map(Work::entity)
            .collect()
    }

    /// The entity of each stored item in a slot.
    pub fn entities_in(&self, slot: Slot) -> impl Iterator<Item = Uuid> {
        self.items.in_slot(slot).map(|item| item.work.entity())
    }

    /// Applies a command. The caller then updates the domains' indexes.
    pub fn apply(
        &mut self,
        context: &mut ApplyContext<impl From<Change>>,
        by: Actor,
        command: Command,
    ) -> Result<Done, Rejection> {
        match command {
            _ if !by.is_manager => Err(Rejection::Forbidden {}),
            Command::Resume { entity } => Ok(self.resume(context, by.user, entity)),
            Command::Discard { entity, id } => self.discard(context, by.user, entity, id),
        }
    }

    fn resume(
        &mut self,
        context: &mut ApplyContext<impl From<Change>>,
        by: UserId,
        entity: Uuid,
    ) -> Done {
        let stored = self.items.of(entity).map(|(key, item)| (key, item.clone()));
        let stored: Vec<_> = stored.collect();
        let items = stored.len() as u64;
        for (key, mut item) in stored {
            item.is_released = true;
            match item.work {
                Work::Deadlines(_) => self.items.remove(key),
                _ => self.items.put(key, item),
            }
        }
        if items > 0 {
            context.emit(Change::Resumed { entity, items, by });
        }
        Done { entity, items }
    }

    fn discard(
        &mut self,
        context: &mut ApplyContext<impl From<Change>>,
        by: UserId,
        entity: Uuid,
        id: Uuid,
    ) -> Result<Done, Rejection> {
        let Some((key, stored)) = self.items.of(entity).find(|(_, item)| item.id == id) else {
            return Ok(Done { entity, items: 0 });
        };
        if matches!(stored.work, Work::Deadlines(_)) {
            return Err(Rejection::NotDiscardable {});
        }
        let item = Box::new(stored.details::<D>());
        context.emit(Change::Discarded { item, by });
        self.items.remove(key);
        Ok(Done { entity, items: 1 })
    }

    /// Lists the items that wait for an operator.
    #[must_use]
    pub fn query(&self, _: &Query) -> Listing {
        let waits = |item: &&StoredItem| {
            !item.is_released || self.items.due.is_suspended(item.work.entity())
        };
        let mut items: Vec<_> = self.items.all().filter(waits).collect();
        items.sort_by_key(|item| (item.is_queued, item.since));
        Listing {
            omitted: items.len().saturating_sub(LISTED_MAX) as u64,
            items: items
                .into_iter()
                .take(LISTED_MAX)
                .map(StoredItem::details::<D>)
                .collect(),
        }
    }

    /// The messages that were received and not delivered. Their money is still in transit.
    pub fn messages(&self) -> impl Iterator<Item = &PartitionMessage> {
        self.items.all().filter_map(|item| match &item.work {
            Work::Message(message) => Some(message),
            _ => None,
        })
    }
}

impl<D> Domain for SuspensionDomain<D> {
    fn view(&self) -> Box<dyn SlotsView> {
        self.items.view()
    }

    fn restore_slot<'a>(&mut self, slot: Slot, bytes: &'a [u8]) -> Result<&'a [u8], CodecError> {
        self.items.restore_slot(slot, bytes)
    }

    /// Undelivered work is no part of its entity yet.
    fn bytes_of(&self, _: Slot, _: Uuid) -> u64 {
        0
    }
}
