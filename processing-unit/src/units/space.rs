//! Connects the deployed units to the partition's log entry, relay, outbox and snapshots.

use std::sync::Arc;

use deployed::requests::{ServiceRequest, ServiceResult};
use deployed::{
    Answer, Change, Command, Deployment, Entry, Notice, Program, Query, Release, Reply, Row, Units,
    View, WebhookResult,
};
use grid_core::relay::outbox::OutboxJob;
use grid_core::{ApplyContext, CodecError, PartitionMessage, Slot, SlowAnswer, Timestamp};
use serde::Serialize;
use uuid::Uuid;

use super::messages::UnitWebhook;
use crate::budget;
use crate::common::slots::SlotsView;
use crate::domain::Domain;
use crate::domain::records::RecordPage;
use crate::feature_level::{
    LEVEL_FAULT_ISOLATION, LEVEL_LARGE_UNITS, LEVEL_LEASES, LEVEL_QUEUES, LEVEL_UNIT_CHANGES,
    LEVEL_VALUE_DIGESTS,
};
use crate::ids::Actor;
use crate::jobs::{JobClass, encode_body};
use crate::messages::{self, Task};
use crate::moment::Moment;
use crate::webhook::{Webhook, WebhookOutcome};

/// A step of the entry's work budget takes about as long as this much fuel, the measure of executed WebAssembly instructions.
const FUEL_PER_STEP: u64 = 2;

/// All deployed units of a partition.
#[derive(Debug, Default)]
pub struct UnitsDomain(Units);

/// The log entry being applied, through which units get the time and random numbers, and emit their effects.
struct CurrentEntry<'a, 'b, C>(&'a mut ApplyContext<'b, C>);

impl<C: From<Change>> Entry for CurrentEntry<'_, '_, C> {
    fn now(&self) -> Timestamp {
        self.0.now()
    }

    fn has_fault_isolation(&self) -> bool {
        self.0.feature_level() >= LEVEL_FAULT_ISOLATION
    }

    fn has_unit_changes(&self) -> bool {
        self.0.feature_level() >= LEVEL_UNIT_CHANGES
    }

    fn has_leases(&self) -> bool {
        self.0.feature_level() >= LEVEL_LEASES
    }

    fn has_queues(&self) -> bool {
        self.0.feature_level() >= LEVEL_QUEUES
    }

    fn has_large_units(&self) -> bool {
        self.0.feature_level() >= LEVEL_LARGE_UNITS
    }

    fn is_memory_full(&self) -> bool {
        self.has_fault_isolation() && self.0.is_memory_full()
    }

    fn next_random(&mut self) -> u128 {
        self.0.draw()
    }

    fn spend(&mut self, fuel: u64) {
        self.0.spend(fuel / FUEL_PER_STEP);
    }

    fn emit(&mut self, mut change: Change) {
        if let Change::Space(change) = &mut change
            && self.has_leases()
        {
            change.repeats_value = change.reason.changes_only_lease();
            // Feeds and the pump still carry the value, so it stays in the entry's budget.
            if self.0.feature_level() >= LEVEL_VALUE_DIGESTS {
                self.0.spend(change.entry.value.as_str().len() as u64);
            }
        }
        self.0.emit(change);
    }

    fn may_send(&self) -> bool {
        self.0.may_request()
    }

    fn send(&mut self, from: Uuid, to: Uuid, notice: Notice) {
        self.0
            .request(from, to, encode_body(&messages::Notice::Units(notice)));
    }

    fn may_enqueue(&self) -> bool {
        JobClass::Optional.has_room(self.0)
    }

    fn enqueue(&mut self, sent: deployed::Webhook) {
        let at = Moment(sent.at);
        let webhook = Webhook {
            receiver: deployed::webhook_receiver(&sent.from.unit, &sent.name),
            body: sent.body(&at.to_string()),
            kind: sent.kind(),
            url: sent.url,
            number: sent.number,
            at,
        };
        let key = sent.from.key;
        let job = UnitWebhook {
            from: sent.from,
            epoch: sent.epoch,
            name: sent.name,
            webhook,
        };
        self.0.open_job(key, encode_body(&Task::UnitWebhook(job)));
    }

    fn call_service(&mut self, request: ServiceRequest) {
        let key = request.from.key;
        self.0
            .open_job(key, encode_body(&Task::UnitRequest(request)));
    }

    fn warm_up(&mut self, program: Arc<Program>) {
        self.0.prepare(move || program.warm_up());
    }
}

impl UnitsDomain {
    /// A unit's rejections are part of its reply, which also carries the cost of the call.
    pub fn apply(
        &mut self,
        context: &mut ApplyContext<impl From<Change>>,
        _: Actor,
        command: Command,
    ) -> Result<Reply, budget::Rejection> {
        match self.0.apply(&mut CurrentEntry(context), command) {
            reply if reply.is_memory_full() => Err(budget::Rejection::MemoryFull {}),
            reply => Ok(reply),
        }
    }

    pub fn deliver(
        &mut self,
        context: &mut ApplyContext<impl From<Change>>,
        message: &PartitionMessage,
        notice: Notice,
    ) {
        self.0.deliver(
            &mut CurrentEntry(context),
            (message.from, message.to),
            notice,
        );
    }

    pub fn finish_webhook(
        &mut self,
        context: &mut ApplyContext<impl From<Change>>,
        _: &OutboxJob,
        job: &UnitWebhook,
        outcome: Option<&WebhookOutcome>,
    ) {
        let result = match outcome {
            Some(WebhookOutcome::Delivered { .. }) => WebhookResult::Delivered,
            Some(WebhookOutcome::Failed { reason, .. }) => WebhookResult::Failed(reason),
            None => WebhookResult::Dropped,
        };
        let sent = deployed::Webhook {
            at: job.webhook.at.0,
            from: job.from.clone(),
            epoch: job.epoch,
            name: job.name.clone(),
            url: job.webhook.url.clone(),
            number: job.webhook.number,
            data: deployed::Webhook::data_of(&job.webhook.body),
        };
        self.0
            .finish_webhook(&mut CurrentEntry(context), &sent, result);
    }

    pub fn finish_request(
        &mut self,
        context: &mut ApplyContext<impl From<Change>>,
        _: &OutboxJob,
        request: &ServiceRequest,
        result: Option<&ServiceResult>,
    ) {
        let result = result.cloned().unwrap_or(ServiceResult::Dropped);
        self.0
            .finish_request(&mut CurrentEntry(context), request, result);
    }

    /// See [`Units::service_url`].
    #[must_use]
    pub fn service_url(&self, request: &ServiceRequest) -> Option<&str> {
        self.0.service_url(request)
    }

    /// See [`Units::awaits_answer`].
    #[must_use]
    pub fn awaits_answer(&self, request: &ServiceRequest) -> bool {
        self.0.awaits_answer(request)
    }

    /// See [`Units::releases`].
    pub fn releases(&self) -> impl Iterator<Item = (u64, &Release)> {
        self.0.releases()
    }

    /// See [`Units::next_deadline_entity`].
    #[must_use]
    pub fn next_deadline_entity(&self) -> Option<Uuid> {
        self.0.next_deadline_entity()
    }

    /// See [`Units::set_suspended`].
    pub fn set_suspended(&mut self, entity: Uuid, is_suspended: bool) {
        self.0.set_suspended(entity, is_suspended);
    }

    pub const fn next_deadline(&self) -> Option<Timestamp> {
        self.0.next_deadline()
    }

    pub fn fire_next(&mut self, context: &mut ApplyContext<impl From<Change>>) {
        self.0.fire_next(&mut CurrentEntry(context));
    }

    /// Answers a query in the caller's thread.
    #[must_use]
    pub fn query(&self, query: &Query) -> Answer {
        self.0.query(query)
    }

    pub fn slow_answer(&self, query: &Query) -> Option<SlowAnswer<Answer>> {
        self.0.slow_answer(query)
    }

    pub fn records<R: Serialize + From<Deployment> + From<Row>>(
        &self,
        slot: Slot,
        page: &mut RecordPage<R>,
    ) {
        for deployment in self.0.deployments(slot) {
            page.add(|| R::from(deployment.clone()));
        }
        for row in self.0.rows(slot) {
            if !page.takes_unit_rows() {
                break;
            }
            page.add(|| R::from(row()));
        }
    }

    /// Counts the rows of all slots, one by one.
    #[must_use]
    pub fn row_count(&self) -> u64 {
        let slots = (0..).map_while(Slot::new);
        slots.map(|slot| self.0.rows(slot).count() as u64).sum()
    }

    /// The next page of rows. `last` is the cursor, an entity ID and row key, and this call advances it.
    /// Start with `None`; the result is `None` after all slots.
    pub fn next_rows(&self, last: &mut Option<(Uuid, String)>) -> Option<Vec<Row>> {
        let rest_of_slot = last.clone().map(|after| self.query(&Query::Rows { after }));
        let rows = match rest_of_slot {
            Some(Answer::Rows(rows)) if !rows.is_empty() => rows,
            _ => {
                let first = last.as_ref().map_or(0, |at| Slot::of(at.0).number() + 1);
                let slots = (first..).map_while(Slot::new);
                let rows = slots.flat_map(|slot| self.0.rows(slot)).map(|row| row());
                rows.take(deployed::limits::PAGE_ITEMS_MAX).collect()
            }
        };
        let end = rows.last()?;
        *last = Some((end.of.key, end.key.clone()));
        Some(rows)
    }
}

impl SlotsView for View {
    fn slots(&self) -> Vec<Slot> {
        Self::slots(self)
    }

    fn has(&self, slot: Slot) -> bool {
        Self::has(self, slot)
    }

    fn encode_slot(&self, slot: Slot, out: &mut Vec<u8>) -> Result<(), CodecError> {
        Self::encode_slot(self, slot, out)
    }
}

impl Domain for UnitsDomain {
    fn view(&self) -> Box<dyn SlotsView> {
        Box::new(self.0.view())
    }

    fn restore_slot<'a>(&mut self, _: Slot, bytes: &'a [u8]) -> Result<&'a [u8], CodecError> {
        self.0.restore_slot(bytes)
    }

    /// Units have byte limits of their own.
    fn bytes_of(&self, _: Slot, _: Uuid) -> u64 {
        0
    }

    fn check_invariants(&self) -> Result<(), String> {
        self.0.check_invariants()
    }
}
