//! The work that spans all domains of a partition: [suspensions](crate::suspension), late deliveries and due deadlines.
//!
//! A step is one command, deadline, message or job result within a log entry. An operator can skip a step that panics.

use std::ops::Deref;

use grid_core::entry::TICK_DEADLINES_MAX;
use grid_core::relay::outbox::OutboxJob;
use grid_core::{ApplyContext, PartitionMessage, Skipped, Slot};
use serde::de::DeserializeOwned;
use serde_bytes::ByteBuf;
use uuid::Uuid;

use super::message::Notice;
use super::unread_messages::Unread;
use crate::feature_level::LEVEL_FAULT_ISOLATION;
use crate::suspension::{Change, SuspensionDomain, Work, WorkDetails};

/// All domains of a partition, whose change events have the type `C`.
pub trait DomainSet<C: From<Change>> {
    /// The body of a cross-partition message to any of the domains.
    type Notice: DeserializeOwned + Deref<Target = dyn Notice>;

    fn suspensions(&mut self) -> &mut SuspensionDomain<impl WorkDetails>;

    /// The cross-partition messages that cannot be decoded yet.
    fn unread(&mut self) -> &mut Unread;

    fn set_suspended(&mut self, entity: Uuid, is_suspended: bool);

    /// Fires the earliest deadline if it is due, and returns whether one fired.
    fn fire_next(&mut self, context: &mut ApplyContext<C>) -> bool;

    /// Delivers a cross-partition message, or stores it until it can be read.
    fn deliver(&mut self, context: &mut ApplyContext<C>, message: &PartitionMessage);

    /// Hands the result of an outbox job to its domain.
    fn finish_job(&mut self, context: &mut ApplyContext<C>, job: &OutboxJob, result: Option<&[u8]>);

    /// Delivers the stored messages that have become readable, and fires up to `limit` deadlines.
    fn fire_due(&mut self, context: &mut ApplyContext<C>, limit: usize) {
        let (level, now) = (context.feature_level(), context.now());
        // `take` scans all undecodable messages, so its batch size does not depend on `limit`.
        let readable = self
            .unread()
            .take::<Self::Notice>(level, now, TICK_DEADLINES_MAX);
        let has_readable = !readable.is_empty();
        for message in readable {
            self.deliver_late(context, Work::Message(message));
        }
        if has_readable && level >= LEVEL_FAULT_ISOLATION {
            // These messages are now the next deadlines. The caller must read their entity before they fire, to attribute a panic.
            return;
        }
        for _ in 0..limit {
            if !self.fire_next(context) {
                return;
            }
        }
    }

    /// Records a skipped step.
    fn skip(&mut self, context: &mut ApplyContext<C>, skipped: Skipped<'_>) {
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
        self.suspensions().suspend(context, work);
    }

    /// Updates the domains' indexes after a slot was restored.
    fn restore_suspensions(&mut self, slot: Slot) {
        for entity in self.suspensions().suspended_in(slot) {
            self.set_suspended(entity, true);
        }
    }

    /// Updates the domains' indexes after an operator's command.
    fn refresh_suspension(&mut self, entity: Uuid) {
        let suspended = self.suspensions().suspended_in(Slot::of(entity));
        self.set_suspended(entity, suspended.contains(&entity));
    }

    /// Delivers work that has waited for a feature level or an archived entity. It gets a step of its own: within the step that
    /// released it, a panic could not be skipped, or would recur with each reload.
    fn deliver_late(&mut self, context: &mut ApplyContext<C>, work: Work) {
        match context.feature_level() >= LEVEL_FAULT_ISOLATION {
            true => self.suspensions().schedule(context, work),
            false => self.deliver_work(context, work),
        }
    }

    fn deliver_work(&mut self, context: &mut ApplyContext<C>, work: Work) {
        match work {
            Work::Message(message) => self.deliver(context, &message),
            Work::JobResult(job, result) => {
                self.finish_job(context, &job, result.as_ref().map(|bytes| &bytes[..]));
            }
            Work::Deadlines(_) => {}
        }
    }
}
