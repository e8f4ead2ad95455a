//! The budgets that managers have set for single entities.

use std::sync::Arc;

use grid_core::{CodecError, Slot, SlotMap};
use uuid::Uuid;

use super::messages::{BUDGET_BYTES_DEFAULT, BUDGET_BYTES_MAX, EntityBudget, Rejection, SetBudget};
use crate::auctions::saleroom::SaleroomDomain;
use crate::common::slots::{Entities, SlotsView, ids_in, restore_slot, take_entity};
use crate::domain::Domain;
use crate::feature_level::LEVEL_ACCESS_CONTROL;
use crate::ids::Actor;
use crate::messages::Context;

/// The budgets that differ from the default, each in its entity's slot.
#[derive(Debug, Default)]
pub struct BudgetDomain {
    slots: SlotMap<Entities<Uuid, u64>>,
}

impl BudgetDomain {
    pub(crate) fn set(
        &mut self,
        context: Context,
        by: Actor,
        SetBudget { entity, bytes }: SetBudget,
        saleroom: &mut SaleroomDomain,
    ) -> Result<EntityBudget, Rejection> {
        if !by.is_manager {
            return Err(Rejection::Forbidden {});
        }
        // A small budget would reject all further bids, so for a sale this is a staff command.
        let checks_conflicts = context.feature_level() >= LEVEL_ACCESS_CONTROL;
        if checks_conflicts && saleroom.has_paddle(entity, by.user) {
            return Err(Rejection::CallerBids {});
        }
        let slot = Slot::of(entity);
        match bytes {
            None => take_entity(&mut self.slots, slot, &entity),
            Some(bytes @ 1..=BUDGET_BYTES_MAX) => {
                self.slots.get_mut(slot).insert(entity, Arc::new(bytes));
            }
            Some(_) => return Err(Rejection::OutOfRange {}),
        }
        if checks_conflicts {
            saleroom.record_manager(entity, by.user);
        }
        Ok(EntityBudget {
            entity,
            budget_bytes: self.of(slot, entity),
        })
    }

    pub(crate) fn of(&self, slot: Slot, entity: Uuid) -> u64 {
        let own = self.slots.get(slot).and_then(|slot| slot.get(&entity));
        own.map_or(BUDGET_BYTES_DEFAULT, |bytes| **bytes)
    }
}

impl Domain for BudgetDomain {
    fn view(&self) -> Box<dyn SlotsView> {
        Box::new(self.slots.clone())
    }

    fn restore_slot<'a>(&mut self, slot: Slot, bytes: &'a [u8]) -> Result<&'a [u8], CodecError> {
        restore_slot(&mut self.slots, slot, bytes)
    }

    /// A budget does not count against itself.
    fn bytes_of(&self, _: Slot, _: Uuid) -> u64 {
        0
    }

    fn large_entities(&self, slot: Slot) -> Vec<Uuid> {
        ids_in(self.slots.get(slot), |entity| *entity)
    }
}
