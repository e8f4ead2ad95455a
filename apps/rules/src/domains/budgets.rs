//! Enforces the [byte budgets](crate::budget) over all domains.

use grid_core::{EntitySize, PartitionMessage, Slot};
use uuid::Uuid;

use super::Domains;
use crate::accounts::gift::{GiftState, HandedOver};
use crate::budget::WatchList;
use crate::domain::Domain as _;
use crate::feature_level::LEVEL_BUDGETS;
use crate::messages::{Context, Notice, answer};

/// How many entities of a partition a status lists.
const LARGEST_LISTED: usize = 10;

impl Domains {
    /// An entity's logical size and its budget, in bytes.
    #[must_use]
    pub fn size_of(&self, entity: Uuid) -> (u64, u64) {
        let slot = Slot::of(entity);
        (self.bytes_of(slot, entity), self.budgets.of(slot, entity))
    }

    /// Handles a cross-partition message that a user can cause without end, if its entity is full. Returns whether it did.
    pub(super) fn reject_if_full(
        &self,
        context: Context,
        message: &PartitionMessage,
        notice: &Notice,
    ) -> bool {
        let is_full = || {
            let (bytes, budget_bytes) = self.size_of(message.to);
            context.feature_level() >= LEVEL_BUDGETS && bytes >= budget_bytes
        };
        match notice {
            Notice::HandOver(request) if is_full() => {
                let (gift_id, state) = (request.gift_id, GiftState::Failed);
                answer(context, message, HandedOver { gift_id, state });
                true
            }
            // A reputation of this size changes no decision by one more mark.
            Notice::Deed(_) => is_full(),
            _ => false,
        }
    }

    /// Puts an entity on the list if it is large, and returns its size and its budget.
    pub(crate) fn watch(&self, list: &mut WatchList, entity: Uuid) -> (u64, u64) {
        let (bytes, budget_bytes) = self.size_of(entity);
        list.note(entity, bytes, budget_bytes);
        (bytes, budget_bytes)
    }

    pub(crate) fn watch_slot(&self, list: &mut WatchList, slot: Slot) {
        let named = self.named().into_iter().map(|(_, domain)| domain);
        for domain in self.oldest().into_iter().chain(named) {
            for entity in domain.large_entities(slot) {
                self.watch(list, entity);
            }
        }
    }

    pub(crate) fn largest(&self, list: &WatchList) -> Vec<EntitySize> {
        let fullest = list.fullest(LARGEST_LISTED, |entity| self.size_of(entity));
        let described = |(entity, (bytes, budget_bytes))| EntitySize {
            entity,
            kind: self.kind_of(entity).to_owned(),
            bytes,
            budget_bytes,
        };
        fullest.into_iter().map(described).collect()
    }

    fn kind_of(&self, entity: Uuid) -> &'static str {
        let slot = Slot::of(entity);
        let parts = [
            ("event", self.sales.box_office.bytes_of(slot, entity)),
            ("auction", self.auctions.bytes_of(slot, entity)),
            ("sale", self.saleroom.bytes_of(slot, entity)),
            ("desk", self.desks.desk_bytes(entity)),
            (
                "user",
                self.people.bytes_of(slot, entity) + self.wallets.bytes_of(slot, entity),
            ),
        ];
        let kind = parts.into_iter().find(|(_, bytes)| *bytes > 0);
        kind.map_or("other", |(kind, _)| kind)
    }
}
