//! The counted buyers of each event, and their erasure after the on-sale.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use grid_core::{CodecError, CowVec, FixedHashMap, ShardedMap, Slot, SlotMap, Timestamp};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::common::deadlines::{Deadlines, scheduled_by};
use crate::common::slots::{Entities, SlotsView, restore_slot, take_entity};
use crate::common::weight::times;
use crate::domain::Domain;
use crate::ids::{EventId, UserId};
use crate::messages::Context;
use crate::ticketing::on_sale::OnSales;
use crate::ticketing::order::OrderDomain;

/// An on-sale's end can move either way, so it is checked this often.
const END_CHECK_MS: u64 = 86_400_000;
/// The logical size of a buyer, with their share of the index.
const BUYER_BYTES: u64 = 96;

/// The buyers who share one limit. Stored by position, as are the following types.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) enum Group {
    Address(Uuid),
    /// The guests beyond an address's limit, who have only a reserved place.
    Unconfirmed(Uuid),
    Mailbox(Uuid),
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) struct Buyer {
    pub(super) user: UserId,
    pub(super) group: Group,
    /// The entries that this buyer has made in the waiting room, under any user ID.
    pub(super) joins: u8,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct EventBuyers {
    /// A new buyer may overwrite one who has nothing.
    pub(super) buyers: CowVec<Buyer>,
    /// The addresses that the staff has removed.
    pub(super) removed: BTreeSet<Uuid>,
    check_at: Timestamp,
}

/// Positions in [`EventBuyers::buyers`].
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct BuyerIndex {
    pub(super) of_user: ShardedMap<UserId, u32>,
    /// Ascending, so that a restored replica searches them in the same order.
    pub(super) of_group: BTreeMap<Group, Vec<u32>>,
}

impl BuyerIndex {
    fn new(event: &EventBuyers) -> Self {
        let mut index = Self::default();
        for (position, buyer) in (0..).zip(event.buyers.iter()) {
            index.insert(position, buyer);
        }
        index
    }

    fn insert(&mut self, position: u32, buyer: &Buyer) {
        self.of_user.insert(buyer.user, position);
        let members = self.of_group.entry(buyer.group).or_default();
        members.insert(members.partition_point(|other| *other < position), position);
    }

    fn remove(&mut self, position: u32, buyer: &Buyer) {
        self.of_user.remove(&buyer.user);
        if let Some(members) = self.of_group.get_mut(&buyer.group) {
            members.retain(|other| *other != position);
            if members.is_empty() {
                self.of_group.remove(&buyer.group);
            }
        }
    }
}

/// The counted buyers of all events of a partition.
///
/// Invariants: every event has an index, equal to a fresh one; `due` has each event's `check_at`.
#[derive(Debug, Default)]
pub struct OriginDomain {
    slots: SlotMap<Entities<EventId, EventBuyers>>,
    indexes: FixedHashMap<EventId, BuyerIndex>,
    due: Deadlines<EventId>,
}

scheduled_by!(OriginDomain.due);

impl OriginDomain {
    pub(super) fn event(&self, event_id: EventId) -> Option<(&EventBuyers, &BuyerIndex)> {
        let index = self.indexes.get(&event_id)?;
        Some((self.slots.get(Slot::of(event_id.0))?.get(&event_id)?, index))
    }

    pub(super) fn event_mut(&mut self, event_id: EventId) -> Option<&mut EventBuyers> {
        self.indexes.get(&event_id)?;
        let events = self.slots.get_mut(Slot::of(event_id.0));
        events.get_mut(&event_id).map(Arc::make_mut)
    }

    /// A user's position and record, if the event counts them.
    pub(super) fn buyer(&self, event_id: EventId, user: UserId) -> Option<(u32, Buyer)> {
        let (event, index) = self.event(event_id)?;
        let position = *index.of_user.get(&user)?;
        Some((position, *event.buyers.get(position as usize)?))
    }

    /// The buyers of a group, with their positions.
    pub(super) fn members(
        &self,
        event_id: EventId,
        group: Group,
    ) -> impl Iterator<Item = (u32, Buyer)> + Clone {
        let event = self.event(event_id);
        let positions = event.and_then(|(_, index)| index.of_group.get(&group));
        positions.into_iter().flatten().filter_map(move |position| {
            Some((*position, *event?.0.buyers.get(*position as usize)?))
        })
    }

    pub(super) fn size_of(&self, event_id: EventId, group: Group) -> u32 {
        let index = self.indexes.get(&event_id);
        let members = index.and_then(|index| index.of_group.get(&group));
        members.map_or(0, |members| members.len() as u32)
    }

    /// Stores a buyer in the place of the one at `position`, or else as a further one.
    pub(super) fn store(
        &mut self,
        now: Timestamp,
        event_id: EventId,
        (position, buyer): (Option<u32>, Buyer),
    ) {
        let events = self.slots.get_mut(Slot::of(event_id.0));
        let event = events.entry(event_id).or_insert_with(|| {
            let check_at = now + END_CHECK_MS;
            self.due.insert((check_at, event_id));
            Arc::new(EventBuyers {
                buyers: CowVec::default(),
                removed: BTreeSet::new(),
                check_at,
            })
        });
        let buyers = &mut Arc::make_mut(event).buyers;
        let index = self.indexes.entry(event_id).or_default();
        let position = position.unwrap_or(buyers.len() as u32);
        match buyers.get_mut(position as usize) {
            Some(stored) => index.remove(position, &std::mem::replace(stored, buyer)),
            None => buyers.push(buyer),
        }
        index.insert(position, &buyer);
    }

    /// Erases an event's origins if its on-sale is over.
    pub(crate) fn fire_next(&mut self, context: Context, sales: &OnSales, orders: &OrderDomain) {
        let Some((_, event_id)) = self.due.pop_first() else {
            return;
        };
        let (now, box_office) = (context.now(), &sales.box_office);
        // An event from before on-sales had an end stops counting when it starts.
        let ends_at = box_office
            .on_sale_status(event_id)
            .and_then(|sale| sale.ends_at.or(box_office.starts_at(event_id)));
        let is_over = orders.is_cancelled(event_id) || ends_at.is_none_or(|at| at <= now);
        if is_over {
            take_entity(&mut self.slots, Slot::of(event_id.0), &event_id);
            self.indexes.remove(&event_id);
        } else if let Some(event) = self.event_mut(event_id) {
            event.check_at = now + END_CHECK_MS;
            self.due.insert((now + END_CHECK_MS, event_id));
        }
    }
}

impl Domain for OriginDomain {
    fn view(&self) -> Box<dyn SlotsView> {
        Box::new(self.slots.clone())
    }

    fn restore_slot<'a>(&mut self, slot: Slot, bytes: &'a [u8]) -> Result<&'a [u8], CodecError> {
        let rest = restore_slot(&mut self.slots, slot, bytes)?;
        for (event_id, event) in self.slots.get(slot).into_iter().flatten() {
            self.indexes.insert(*event_id, BuyerIndex::new(event));
            self.due.insert((event.check_at, *event_id));
        }
        Ok(rest)
    }

    fn bytes_of(&self, _: Slot, entity: Uuid) -> u64 {
        let event = self.event(EventId(entity));
        event.map_or(0, |(event, _)| times(event.buyers.len(), BUYER_BYTES))
    }

    fn check_invariants(&self) -> Result<(), String> {
        let mut due = Deadlines::default();
        for (event_id, event) in self.slots.iter().flat_map(|(_, events)| events) {
            let index = BuyerIndex::new(event);
            if index.of_user.len() != event.buyers.len() {
                return Err(format!("event {event_id} counts a user twice"));
            }
            if self.indexes.get(event_id) != Some(&index) {
                return Err(format!(
                    "the buyers' index of {event_id} differs from a recount"
                ));
            }
            due.insert((event.check_at, *event_id));
        }
        match due == self.due {
            true => Ok(()),
            false => Err("the erasures of origins differ from a recount".to_owned()),
        }
    }
}
