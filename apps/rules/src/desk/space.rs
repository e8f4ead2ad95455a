//! The space of desks: the dispatch of commands and messages, deadlines, views and restore.

use std::sync::Arc;

use grid_core::relay::outbox::OutboxJob;
use grid_core::{CodecError, FixedHashMap, PartitionMessage, Slot, SlotMap, Timestamp};
use processing_unit::webhook::{Webhook, WebhookOutcome};
use uuid::Uuid;

use super::assignment::{Due, IndexedDesk};
use super::index::DeskIndex;
use super::messages::{DESK_ID, DeskCommand, Done, Notice, Rejection};
use super::state::{Desk, DeskSlot};
use super::work::DeskWriter;
use crate::common::deadlines::{Deadlines, scheduled_by};
use crate::common::slots::{SlotState as _, SlotsView, bytes_in, ids_in};
use crate::common::weight::{logical_size, times};
use crate::domain::Domain;
use crate::domain::message::Command as _;
use crate::domain::records::RecordPage;
use crate::feature_level::LEVEL_REPAIRS;
use crate::ids::{Actor, UserId};
use crate::messages::{Context, Record};
use crate::ticketing::order::desk_refunds::DeskRefundUpdate;

/// All desks of a partition, and the requests of the users in its slots.
///
/// Invariants: every desk has an index, equal to a fresh one; `due` has each desk's next deadline; every open request is assigned
/// to a present member, unless no member other than its client is present or a rebalancing round is under way.
#[derive(Debug, Default)]
pub struct DeskDomain {
    pub(super) slots: SlotMap<DeskSlot>,
    indexes: FixedHashMap<Uuid, DeskIndex>,
    due: Deadlines<Uuid>,
}

scheduled_by!(DeskDomain.due);

impl DeskDomain {
    /// The logical size of a desk; 0 if there is none with this ID.
    pub(crate) fn desk_bytes(&self, desk_id: Uuid) -> u64 {
        /// A request without its texts.
        const REQUEST_BYTES: u64 = 160;
        /// A webhook call that is kept to be sent again.
        const WEBHOOK_BYTES: u64 = 384;
        let Some((desk, index)) = self.desk(desk_id).zip(self.index(desk_id)) else {
            return 0;
        };
        let webhooks = desk.receivers.iter().map(|receiver| receiver.signals.len());
        logical_size(&desk.config)
            + index.text_bytes
            + times(desk.requests.len(), REQUEST_BYTES)
            + times(webhooks.sum(), WEBHOOK_BYTES)
    }

    /// Applies a command.
    ///
    /// # Errors
    /// A rejection, which changes nothing.
    pub(crate) fn apply(
        &mut self,
        context: Context,
        by: Actor,
        command: DeskCommand,
    ) -> Result<Done, Rejection> {
        let desk_id = command.entity(by.user);
        let is_new = self.desk(desk_id).is_none();
        let creates = by.is_manager && matches!(command, DeskCommand::SetDesk(_));
        if is_new && desk_id != DESK_ID && !creates {
            return Err(Rejection::NoDesk {});
        }
        // Presence is accepted even under overload: a member whose presence expired would lose all their conversations.
        let sends_messages = !matches!(command, DeskCommand::BePresent(_));
        if sends_messages && !context.may_request() {
            return Err(Rejection::Busy {});
        }
        let done = self.write(context, desk_id, |writer| writer.execute(by, command));
        if is_new && done.is_err() {
            self.slots.get_mut(Slot::of(desk_id)).desks.remove(&desk_id);
            self.indexes.remove(&desk_id);
        }
        done
    }

    pub(crate) fn deliver(&mut self, context: Context, message: &PartitionMessage, notice: Notice) {
        match notice {
            Notice::Changed(own) => self.update_client_copy(context, UserId(message.to), own),
            Notice::Archived { request_id } => self.drop_copy(UserId(message.to), request_id),
            Notice::Returned(own) => self.restore_copy(UserId(message.to), own),
            Notice::StaffNamed { at } => {
                self.remember_desk(context, UserId(message.to), message.from, at)
            }
            Notice::Forget {} => {
                self.erase_staff_name(context, message.to, UserId(message.from));
                self.erase_texts(
                    context,
                    message.to,
                    UserId(message.from),
                    Timestamp::from_millis(u64::MAX),
                );
            }
        }
    }

    fn erase_staff_name(&mut self, context: Context, desk_id: Uuid, user: UserId) {
        let name = self
            .desk(desk_id)
            .and_then(|desk| desk.config.name_of(user));
        if name.is_some() && context.feature_level() >= LEVEL_REPAIRS {
            self.write(context, desk_id, |writer| {
                if let Some(member) = writer.desk.config.staff.get_mut(&user) {
                    member.name = None;
                }
            });
        }
    }

    /// Deletes the texts of the requests in memory that an erased client had filed by a time.
    pub(crate) fn erase_texts(
        &mut self,
        context: Context,
        desk_id: Uuid,
        client: UserId,
        at: Timestamp,
    ) {
        if self.desk(desk_id).is_some() {
            self.write(context, desk_id, |writer| writer.forget(client, at));
        }
    }

    /// Handles an event's report on a refund that was ordered for a request.
    pub(crate) fn on_refund_update(
        &mut self,
        context: Context,
        message: &PartitionMessage,
        update: DeskRefundUpdate,
    ) {
        self.write(context, message.to, |writer| {
            writer.on_refund_update(update)
        });
    }

    /// Records the outcome of a webhook delivery, which is `None` if an operator dropped the job.
    pub(crate) fn finish_webhook(
        &mut self,
        context: Context,
        job: &OutboxJob,
        webhook: &Webhook,
        outcome: Option<&WebhookOutcome>,
    ) {
        self.write(context, job.entity, |writer| {
            writer.finish_webhook(webhook, outcome.cloned())
        });
    }

    pub(crate) fn fire_next(&mut self, context: Context) {
        let Some((_, desk_id)) = self.due.first().copied() else {
            return;
        };
        self.write(context, desk_id, |writer| {
            if let Some((_, due)) = writer.indexed().next_due() {
                writer.fire(due);
            }
        });
    }

    pub(super) fn desk(&self, desk_id: Uuid) -> Option<&Desk> {
        let slot = self.slots.get(Slot::of(desk_id))?;
        slot.desks.get(&desk_id).map(|desk| &**desk)
    }

    pub(super) fn index(&self, desk_id: Uuid) -> Option<&DeskIndex> {
        self.indexes.get(&desk_id)
    }

    fn write<T>(
        &mut self,
        context: Context,
        desk_id: Uuid,
        action: impl FnOnce(&mut DeskWriter<'_, '_>) -> T,
    ) -> T {
        self.change(desk_id, |desk, index| {
            action(&mut DeskWriter {
                desk_id,
                desk,
                index,
                context,
            })
        })
    }

    /// Runs `action` on a desk, and updates the desk's next deadline.
    pub(super) fn change<T>(
        &mut self,
        desk_id: Uuid,
        action: impl FnOnce(&mut Desk, &mut DeskIndex) -> T,
    ) -> T {
        let slot = self.slots.get_mut(Slot::of(desk_id));
        let desk = Arc::make_mut(slot.desks.entry(desk_id).or_default());
        let index = self.indexes.entry(desk_id).or_default();
        let before = IndexedDesk::new(desk, index).next_due();
        let done = action(desk, index);
        let after = IndexedDesk::new(desk, index).next_due();
        if let Some((at, _)) = before {
            self.due.remove(&(at, desk_id));
        }
        self.due.extend(after.map(|(at, _)| (at, desk_id)));
        done
    }

    pub(crate) fn records(&self, slot: Slot, page: &mut RecordPage<Record>) {
        for desk in self
            .slots
            .get(slot)
            .into_iter()
            .flat_map(|slot| slot.desks.values())
        {
            for stored in desk.requests.iter() {
                page.add(|| Record::Request(stored.request.clone()));
            }
        }
    }
}

impl Domain for DeskDomain {
    fn view(&self) -> Box<dyn SlotsView> {
        Box::new(self.slots.clone())
    }

    fn restore_slot<'a>(&mut self, slot: Slot, bytes: &'a [u8]) -> Result<&'a [u8], CodecError> {
        let (state, rest) = DeskSlot::decode(bytes)?;
        for (desk_id, desk) in &state.desks {
            let index = DeskIndex::new(desk);
            let next = IndexedDesk::new(desk, &index).next_due();
            self.due.extend(next.map(|(at, _)| (at, *desk_id)));
            self.indexes.insert(*desk_id, index);
        }
        *self.slots.get_mut(slot) = state;
        Ok(rest)
    }

    fn bytes_of(&self, slot: Slot, entity: Uuid) -> u64 {
        let Some(slot) = self.slots.get(slot) else {
            return 0;
        };
        self.desk_bytes(entity) + bytes_in(Some(&slot.people), &UserId(entity))
    }

    fn large_entities(&self, slot: Slot) -> Vec<Uuid> {
        ids_in(self.slots.get(slot).map(|slot| &slot.desks), |id| *id)
    }

    fn check_invariants(&self) -> Result<(), String> {
        let mut due = Deadlines::default();
        let slots = self.slots.iter();
        for (desk_id, desk) in slots.flat_map(|(_, slot)| &slot.desks) {
            let violation = |problem: &str| Err(format!("desk {desk_id}: {problem}"));
            let index = DeskIndex::new(desk);
            if self.indexes.get(desk_id) != Some(&index) {
                return violation("the index differs from a recount");
            }
            let indexed = IndexedDesk::new(desk, &index);
            if desk.config.round_at.is_none() && indexed.next_unattended().is_some() {
                return violation(
                    "a request has no present assignee although an agent is available",
                );
            }
            due.extend(indexed.next_due().map(|(at, _)| (at, *desk_id)));
        }
        match due == self.due {
            true => Ok(()),
            false => Err("the deadlines of desks differ from a recount".to_owned()),
        }
    }
}

impl DeskWriter<'_, '_> {
    fn execute(&mut self, by: Actor, command: DeskCommand) -> Result<Done, Rejection> {
        match command {
            DeskCommand::File(args) => self.file_request(by.user, &args),
            DeskCommand::Cancel(args) => self.cancel(by, args.request_id),
            DeskCommand::Write(args) => self.write(by, args.request_id, (&args.text, false)),
            DeskCommand::Note(args) => self.write(by, args.request_id, (&args.text, true)),
            DeskCommand::MarkRead(args) => self.mark_read(by, args),
            DeskCommand::BePresent(_) if by.lacks_second_factor => Err(Rejection::NotStaff {}),
            DeskCommand::BePresent(args) => self.set_presence(by.user, &args),
            DeskCommand::SetStatus(args) => self.set_status(by, args),
            DeskCommand::Assign(args) => self.assign(by, args),
            DeskCommand::Refund(args) => self.refund(by, args),
            DeskCommand::SetDesk(args) => self.set_desk(by, args),
            DeskCommand::SetReceivers(args) => self.set_receivers(by, args),
            DeskCommand::SendAgain(args) => self.retry_webhook(by, args),
        }
    }

    fn fire(&mut self, due: Due) {
        match due {
            Due::Away(user) => self.mark_away(user),
            Due::Reassign(number) => self.reassign(number),
            // Postponed, because there is no room for the message to the client.
            Due::Close(number) | Due::DeleteTexts(number) if !self.context.may_request() => {
                self.postpone_timer(number);
            }
            Due::Close(number) => self.close(number),
            Due::DeleteTexts(number) => self.delete_texts(number),
            Due::Rebalance => self.reassign_batch(),
        }
    }
}
