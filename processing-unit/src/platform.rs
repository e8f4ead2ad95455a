//! The space (a partition's state machine) of a grid without applications. It dispatches to three domains: deployed units, work
//! that is suspended after a panic, and `unread` cross-partition messages, which cannot be decoded yet.

use grid_core::relay::outbox::OutboxJob;
use grid_core::wire_codec::{self, WireCodec};
use grid_core::{
    ApplyContext, CodecError, FeedKey, PartitionMessage, Skipped, Slot, SlowAnswer, Space,
    SpaceKind, SpaceView, Timestamp, codec, erased,
};
use uuid::Uuid;

use crate::acts::ActDomain;
use crate::budget;
use crate::common::named::{Named, to_bytes, variant_path};
use crate::domain::Domain;
use crate::domain::parts::{NamedViews, restore_parts};
use crate::domain::records::{RECORD_PAGE_BYTES_MAX, RecordPage};
use crate::domain::set::DomainSet;
use crate::domain::unread_messages::{self, Unread};
use crate::envelope::{Answer, Change, Command, Query, Reply};
use crate::feature_level::{LEVEL_BUDGETS, LEVEL_FAULT_ISOLATION, LEVEL_NEWEST};
use crate::jobs::decode_result;
use crate::messages::{self, DomainChange, DomainQuery, Done, Issued, Notice, Rejection, Task};
use crate::suspension::{self, SuspensionDomain, WorkDetails};
use crate::units::UnitsDomain;

/// The first field of a slot's encoding. The applications count their versions from 1, so neither space reads the other's slots.
const SLOT_FORMAT: u16 = 101;

type Context<'a, 'b> = &'a mut ApplyContext<'b, Change>;

/// The state of one partition. A client of this space can also send its commands and queries to a grid with applications.
#[derive(Debug, Default)]
pub struct Platform {
    pub suspensions: SuspensionDomain,
    pub units: UnitsDomain,
    unread: Unread,
}

impl Platform {
    fn dispatch(&mut self, context: Context, issued: Issued) -> Result<Done, Rejection> {
        match issued.command {
            messages::Command::Suspension(command) => {
                let done = self.suspensions.apply(context, issued.by, command)?;
                self.refresh_suspension(done.entity);
                Ok(Done::Suspension(done))
            }
            messages::Command::Acts(record) => {
                let Ok(done) = ActDomain.apply(context, issued.by, record);
                Ok(Done::Acts(done))
            }
            messages::Command::Units(command) => {
                Ok(Done::Units(self.units.apply(context, issued.by, command)?))
            }
        }
    }
}

impl DomainSet<Change> for Platform {
    type Notice = Notice;

    fn suspensions(&mut self) -> &mut SuspensionDomain<impl WorkDetails> {
        &mut self.suspensions
    }

    fn unread(&mut self) -> &mut Unread {
        &mut self.unread
    }

    fn set_suspended(&mut self, entity: Uuid, is_suspended: bool) {
        self.suspensions.set_suspended(entity, is_suspended);
        self.units.set_suspended(entity, is_suspended);
    }

    fn fire_next(&mut self, context: Context) -> bool {
        let due = self.next_deadline().filter(|at| *at <= context.now());
        if let Some(work) = self.suspensions.take_due() {
            self.deliver_work(context, work);
        } else if due.is_some() && self.units.next_deadline() == due {
            self.units.fire_next(context);
        }
        due.is_some()
    }

    fn deliver(&mut self, context: Context, message: &PartitionMessage) {
        match unread_messages::read(context.feature_level(), message) {
            Some(Notice::Units(notice)) => self.units.deliver(context, message, notice),
            None => self.unread.store(context.now(), message),
        }
    }

    fn finish_job(&mut self, context: Context, job: &OutboxJob, result: Option<&[u8]>) {
        let units = &mut self.units;
        match messages::decode_task(&job.body) {
            Some(Task::UnitWebhook(task)) => {
                units.finish_webhook(context, job, &task, decode_result(result).as_ref());
            }
            Some(Task::UnitRequest(task)) => {
                units.finish_request(context, job, &task, decode_result(result).as_ref());
            }
            None => {}
        }
    }
}

impl SpaceView for NamedViews {
    fn slots(&self) -> Vec<Slot> {
        self.slots_with(&[])
    }

    fn encode_slot(&self, slot: Slot, out: &mut Vec<u8>) -> Result<(), CodecError> {
        codec::encode_into(&(SLOT_FORMAT, self.parts(slot)?), out)
    }
}

impl Space for Platform {
    const RULES: u16 = LEVEL_NEWEST;
    const BUDGETS_SINCE: u16 = LEVEL_BUDGETS;
    const MEMORY_GUARD_SINCE: u16 = LEVEL_FAULT_ISOLATION;
    type Command = Command;
    type Reply = Reply;
    type Change = Change;
    type Query = Query;
    type Answer = Answer;
    type View = NamedViews;

    #[inline(never)]
    fn kind() -> &'static dyn SpaceKind {
        erased::kind_of::<Self>()
    }

    #[inline(never)]
    fn wire_codec() -> &'static dyn WireCodec<Self> {
        wire_codec::codec_of::<Self>()
    }

    fn is_known(feature_level: u16, Command::Domain(Named(issued)): &Command) -> bool {
        feature_level >= issued.command.since()
    }

    fn entity_of(Command::Domain(Named(issued)): &Command) -> Uuid {
        issued.command.entity(issued.by.user)
    }

    fn name_of(Command::Domain(Named(issued)): &Command) -> String {
        variant_path(&to_bytes(&issued.command).unwrap_or_default())
    }

    fn encode_for_hash(
        feature_level: u16,
        change: &Change,
        out: &mut Vec<u8>,
    ) -> Result<(), CodecError> {
        let Change::Domain(Named(event)) = change;
        event
            .encode_for_hash(feature_level, out)
            .unwrap_or_else(|| codec::encode_into(change, out))
    }

    fn heap_bytes_of(Change::Domain(Named(change)): &Change, encoded_bytes: usize) -> usize {
        size_of::<DomainChange>() + change.heap_bytes(encoded_bytes)
    }

    fn feed_key(Change::Domain(Named(change)): &Change) -> FeedKey {
        change.feed_key()
    }

    fn apply(&mut self, context: Context, command: Command) -> Reply {
        Reply::new(self.dispatch(context, command.into_content()))
    }

    fn is_transient(Reply::Domain(Named(result)): &Reply) -> bool {
        match result {
            Ok(Done::Units(reply)) => reply.is_transient(),
            Err(Rejection::Budget(budget::Rejection::MemoryFull {})) => true,
            _ => false,
        }
    }

    fn skip(&mut self, context: Context, skipped: Skipped<'_>) -> Option<Reply> {
        DomainSet::skip(self, context, skipped);
        let rejection = suspension::Rejection::CommandSkipped {};
        matches!(skipped, Skipped::Command(_)).then(|| Reply::new(Err(rejection.into())))
    }

    fn deliver(&mut self, context: Context, message: &PartitionMessage) {
        if !self.suspensions.queue_if_blocked(context, message) {
            DomainSet::deliver(self, context, message);
        }
    }

    fn finish_errand(&mut self, context: Context, job: &OutboxJob, result: Option<&[u8]>) {
        self.finish_job(context, job, result);
    }

    fn next_deadline(&self) -> Option<Timestamp> {
        let due = [
            self.suspensions.next_deadline(),
            self.units.next_deadline(),
            self.unread.next_deadline(),
        ];
        due.into_iter().flatten().min()
    }

    /// Stored work that is released for delivery, as after an operator's resume, is due before every other deadline.
    fn next_deadline_entity(&self) -> Option<Uuid> {
        let released = self.suspensions.next_deadline_entity();
        released.or_else(|| self.units.next_deadline_entity())
    }

    fn fire_due(&mut self, context: Context, limit: usize) {
        DomainSet::fire_due(self, context, limit);
    }

    fn query(&self, Query::Domain(Named(query)): &Query) -> Answer {
        Answer::new(match query {
            DomainQuery::Suspension(query) => {
                messages::Answer::Suspension(self.suspensions.query(query))
            }
            DomainQuery::Units(query) => messages::Answer::Units(self.units.query(query)),
            DomainQuery::RecordPage { first, skip } => {
                let page = RecordPage::new(*skip, RECORD_PAGE_BYTES_MAX);
                let (records, next) =
                    page.fill(*first, |slot, page| self.units.records(slot, page));
                messages::Answer::RecordPage { records, next }
            }
            DomainQuery::Unread => messages::Answer::Unread(self.unread.by_sender()),
        })
    }

    fn slow_answer(&self, query: &Query) -> Option<SlowAnswer<Answer>> {
        let Query::Domain(Named(DomainQuery::Units(query))) = query else {
            return None;
        };
        let answer = self.units.slow_answer(query)?;
        Some(Box::new(|| Answer::new(messages::Answer::Units(answer()))))
    }

    fn view(&self) -> NamedViews {
        NamedViews::of(&[
            ("suspensions", &self.suspensions),
            ("units", &self.units),
            ("unread", &self.unread),
        ])
    }

    fn restore_slot(&mut self, slot: Slot, bytes: &[u8]) -> Result<(), CodecError> {
        let (found, parts) = codec::decode_prefix(bytes)?;
        if found != SLOT_FORMAT {
            let supported = SLOT_FORMAT;
            return Err(CodecError::Version { found, supported });
        }
        let mut domains: [(_, &mut dyn Domain); _] = [
            ("suspensions", &mut self.suspensions),
            ("units", &mut self.units),
            ("unread", &mut self.unread),
        ];
        restore_parts(&mut domains, slot, parts)?;
        self.restore_suspensions(slot);
        Ok(())
    }

    fn check_invariants(&self) -> Result<(), String> {
        self.units.check_invariants()
    }
}
