//! Applies [suspensions](crate::suspension) across all domains.

use grid_core::{Skipped, Slot};
use serde_bytes::ByteBuf;
use uuid::Uuid;

use super::Domains;
use crate::feature_level::LEVEL_CONTAINMENT;
use crate::messages::Context;
use crate::suspension::{Change, Work};

impl Domains {
    /// Records a skipped step.
    pub(crate) fn skip(&mut self, context: Context, skipped: Skipped<'_>) {
        let work = match skipped {
            Skipped::Command(key) => {
                let key = format!("{:032x}", key.0);
                return context.emit(Change::CommandSkipped { key });
            }
            Skipped::Deadline(entity) => {
                self.set_suspended(entity, true);
                Work::Deadlines(entity)
            }
            Skipped::Message(message) => Work::Message(message.clone()),
            Skipped::JobResult(job, result) => {
                Work::JobResult(job.clone(), result.map(ByteBuf::from))
            }
        };
        self.suspensions.suspend(context, work);
    }

    /// Updates the domains' indexes after a slot was restored.
    pub(crate) fn restore_suspensions(&mut self, slot: Slot) {
        for entity in self.suspensions.suspended_in(slot) {
            self.set_suspended(entity, true);
        }
    }

    /// Updates the domains' indexes after an operator's command.
    pub(crate) fn refresh_suspension(&mut self, entity: Uuid) {
        let suspended = self.suspensions.suspended_in(Slot::of(entity));
        self.set_suspended(entity, suspended.contains(&entity));
    }

    /// Delivers work that has waited for a feature level or an archived entity. It gets a step of its own: within the step that
    /// released it, a panic could not be skipped, or would recur with each reload.
    pub(super) fn deliver_late(&mut self, context: Context, work: Work) {
        match context.feature_level() >= LEVEL_CONTAINMENT {
            true => self.suspensions.schedule(context, work),
            false => self.deliver_work(context, work),
        }
    }

    pub(super) fn deliver_work(&mut self, context: Context, work: Work) {
        match work {
            Work::Message(message) => self.deliver(context, &message),
            Work::JobResult(job, result) => {
                self.finish_job(context, &job, result.as_ref().map(|bytes| &bytes[..]));
            }
            Work::Deadlines(_) => {}
        }
    }
}
