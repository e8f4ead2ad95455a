//! Connects the deployed units to the partition's log entry, relay, outbox and snapshots.

use std::sync::Arc;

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
use crate::feature_level::LEVEL_FAULT_ISOLATION;
use crate::ids::Actor;
use crate::jobs::{JobClass, encode_body};
use crate::messages::{self, Task};
use crate::moment::Moment;
use crate::webhook::{Webhook, WebhookOutcome};

/// A step of the entry's work budget takes about as long as this much fuel.
const FUEL_PER_STEP: u64 = 2;

/// All deployed units of a partition.
#[derive(Debug, Default)]
pub struct UnitsSpace(Units);

struct CurrentEntry<'a, 'b, C>(&'a mut ApplyContext<'b, C>);

impl<C: From<Change>> Entry for CurrentEntry<'_, '_, C> {
    fn now(&self) -> Timestamp {
        self.0.now()
    }

    fn has_containment(&self) -> bool {
        self.0.feature_level() >= LEVEL_FAULT_ISOLATION
    }

    fn is_memory_full(&self) -> bool {
        self.has_containment() && self.0.is_memory_full()
    }

    fn draw(&mut self) -> u128 {
        self.0.draw()
    }

    fn spend(&mut self, fuel: u64) {
        self.0.spend(fuel / FUEL_PER_STEP);
    }

    fn emit(&mut self, change: Change) {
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

    fn warm_up(&mut self, program: Arc<Program>) {
        self.0.prepare(move || program.warm_up());
    }
}

impl UnitsSpace {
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
            Some(WebhookOutcome::Taken { .. }) => WebhookResult::Delivered,
            Some(WebhookOutcome::Refused { reason, .. }) => WebhookResult::Failed(reason),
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
            page.add(|| R::from(row()));
        }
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

impl Domain for UnitsSpace {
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
