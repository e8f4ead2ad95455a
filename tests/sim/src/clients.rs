//! Simulated buyers and bidders. Each sends one request at a time, retries with the same idempotency key when the outcome is
//! unknown, and sometimes gives up.

use std::collections::{BTreeMap, BTreeSet};

use app_rules::domains::{self, Done};
use app_rules::ids::Actor;
use app_rules::ticketing::box_office;
use app_rules::ticketing::order::{self, OrderCommand, RefundDetail, RefundStage};
use app_rules::{Command, EventId, Named, Query, Reply, UserId, suspension};
use grid::{CommandRequest, Executed, GridError, Read};
use grid_core::{Cursor, IdempotencyKey, PartitionId, Slot, SlotLayout};
use uuid::Uuid;

use crate::cluster::Cluster;
use crate::history::History;
use crate::invariants::{RunEvent, Violation};
use crate::plan::{Plan, TestUnit};
use crate::random::Random;
use crate::requests::{Operation, Request, RequestId, Response};

mod bank;
mod halls;
mod live;
mod market;
pub(crate) mod operator;
pub(crate) mod parking;
mod shows;

use bank::Bank;
use market::Market;
pub use market::OutcomeCounts;
use operator::{Operator, Workload};
use parking::Parking;
use shows::{HeldSeats, OwedRefund, Shows};

/// The longest pause between two requests of one client, in simulated milliseconds.
const PAUSE_MS_MAX: u64 = 60;
/// In a run with a market, this share of the commands goes to it.
const MARKET_PERCENT: u64 = 60;
/// The longest pause before a retry.
const RETRY_MS_MAX: u64 = 300;
/// The chance that a client gives up on a command with an unknown outcome.
const GIVE_UP_PERCENT: u64 = 15;
/// The chance that a command is sent again although it has received a reply.
const REPEAT_PERCENT: u64 = 10;
/// In a run with duplicates, the chance that a command is also sent to a second node.
const DUPLICATE_PERCENT: u64 = 25;

/// The result of checking a run event against the invariants.
pub(crate) type CheckResult = Result<(), Violation>;

/// A client's operation, with the state that it keeps across retries.
#[derive(Clone, Debug)]
struct Job {
    partition: PartitionId,
    operation: Operation,
    /// The highest log index acknowledged to any client before the first attempt.
    floor: u64,
    /// Whether every attempt so far was definitely not executed.
    is_not_executed: bool,
    /// Retry until it succeeds; never give up.
    must_succeed: bool,
    is_repeat: bool,
}

impl Job {
    fn key(&self) -> Option<IdempotencyKey> {
        match &self.operation {
            Operation::Execute(request) => Some(request.key),
            _ => None,
        }
    }

    /// The run event for a command's reply; `None` if the job is not a command.
    fn executed<'a>(&self, executed: &'a Executed<Reply>) -> Option<RunEvent<'a>> {
        Some(RunEvent::Executed {
            partition: self.partition,
            key: self.key()?,
            executed,
            floor: self.floor,
        })
    }
}

enum State {
    Idle { until_ms: u64 },
    Waiting(Job),
    Retry { job: Job, at_ms: u64 },
}

/// An event's first refund in the reference state that has failed, or was then paid by other means.
fn owed_refund(history: &History, layout: SlotLayout, event_id: EventId) -> Option<OwedRefund> {
    let log = history.get(layout.partition_of(event_id.0))?;
    let orders = &log.state().space().domains().orders;
    let mut orders = orders.in_slot(Slot::of(event_id.0));
    orders.find_map(|order| {
        let mut refunds = order.refunds.iter();
        let failed = refunds.find(|refund| {
            refund.stage == RefundStage::Failed || refund.detail == Some(RefundDetail::ByHand)
        })?;
        Some(OwedRefund {
            order_id: order.order_id,
            refund_id: failed.refund_id,
            is_settled: failed.stage == RefundStage::Sent,
        })
    })
}

struct Client {
    user: UserId,
    state: State,
    holds: Vec<HeldSeats>,
    last_seen: BTreeMap<PartitionId, u64>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Counts {
    pub(crate) commands: u64,
    pub(crate) queries: u64,
    pub(crate) unknown: u64,
    pub(crate) reached: OutcomeCounts,
}

pub(crate) struct Clients {
    random: Random,
    shows: Shows,
    market: Option<Market>,
    unit: Option<(Operator, Box<dyn Workload>)>,
    clients: Vec<Client>,
    waiting: BTreeMap<RequestId, usize>,
    /// Duplicate requests sent to a second node. No client waits for their replies, but the replies are still checked.
    duplicates: BTreeMap<RequestId, Job>,
    /// The chance that a command is sent to two nodes.
    duplicate_percent: u64,
    /// Abandoned commands, whose outcome is unknown.
    abandoned: Vec<Job>,
    queued_jobs: Vec<Job>,
    next_request_id: RequestId,
    next_key: u128,
    layout: SlotLayout,
    is_closing: bool,
    /// Whether clients give up every rejected command, since a retry would hide that it was executed.
    drops_rejected: bool,
    pub(crate) counts: Counts,
}

impl Clients {
    pub(crate) fn new(plan: &Plan, layout: SlotLayout) -> Self {
        let mut random = Random::new(plan.seed, 2);
        let shows = Shows::of(&mut random);
        let market = plan.has_market.then(|| Market::new(&mut random, layout));
        let mut creations = shows.creations();
        creations.extend(market.iter().flat_map(Market::creations));
        let client = |number| Client {
            user: UserId(Uuid::from_u128(0x100 + number)),
            state: State::Idle { until_ms: 0 },
            holds: Vec::new(),
            last_seen: BTreeMap::new(),
        };
        let mut clients = Self {
            random,
            clients: (0..plan.clients as u128).map(client).collect(),
            waiting: BTreeMap::new(),
            duplicates: BTreeMap::new(),
            duplicate_percent: if plan.faults.duplicates {
                DUPLICATE_PERCENT
            } else {
                0
            },
            abandoned: Vec::new(),
            queued_jobs: Vec::new(),
            next_request_id: 1,
            next_key: 1,
            layout,
            is_closing: false,
            drops_rejected: plan.is_overloaded(),
            counts: Counts::default(),
            shows,
            market,
            unit: plan.unit.map(|unit| match unit {
                TestUnit::Parking => Parking::start(plan, layout),
                TestUnit::Bank => Bank::start(plan, layout),
            }),
        };
        for (key, command) in creations {
            let partition = layout.partition_of(key);
            let mut job = clients.command(partition, command, 0);
            job.must_succeed = true;
            clients.queued_jobs.push(job);
        }
        clients
    }

    /// Stops the random workload. From now on, commands with an unknown outcome are retried until they get a reply.
    pub(crate) fn close(&mut self) {
        self.is_closing = true;
        self.drops_rejected = false;
        for (partition, command) in self.shows.final_commands(self.layout) {
            let job = self.command(partition, command, 0);
            self.queued_jobs.push(job);
        }
    }

    /// Resumes every entity that has suspended work. Returns whether there is one.
    pub(crate) fn resume_all(&mut self, history: &History) -> bool {
        let queued = self.queued_jobs.len();
        for (partition, log) in history.logs() {
            let suspensions = &log.state().space().domains().suspensions;
            let items = suspensions.query(&suspension::Query {}).items;
            for entity in BTreeSet::from_iter(items.iter().map(|item| item.entity)) {
                let resume = suspension::Command::Resume { entity };
                let command = shows::domain_command(Actor::new(shows::HOST, true), resume.into());
                let job = self.command(*partition, command, log.acknowledged);
                self.queued_jobs.push(job);
            }
        }
        self.queued_jobs.len() > queued
    }

    /// Whether the outcome of every command is known.
    pub(crate) fn is_settled(&self) -> bool {
        let idle = |client: &Client| matches!(client.state, State::Idle { .. });
        self.clients.iter().all(idle) && self.abandoned.is_empty() && self.queued_jobs.is_empty()
    }

    /// Describes the deployed unit's unfinished work, if the run has a unit.
    pub(crate) fn unsettled_unit(&self, history: &History) -> Option<String> {
        let (operator, _) = self.unit.as_ref()?;
        operator.unsettled(history)
    }

    fn command(&mut self, partition: PartitionId, command: Command, floor: u64) -> Job {
        // Consecutive keys cover all residues, as the keys of real clients do.
        let key = IdempotencyKey(self.next_key);
        self.next_key += 1;
        Job {
            partition,
            operation: Operation::Execute(CommandRequest {
                key,
                fingerprint: 1,
                command,
            }),
            floor,
            is_not_executed: true,
            must_succeed: false,
            is_repeat: false,
        }
    }

    /// Sends the next request of every client that is due.
    pub(crate) fn act(&mut self, cluster: &mut Cluster<'_>, history: &History, now_ms: u64) {
        for number in 0..self.clients.len() {
            let client = &mut self.clients[number];
            let idle = State::Idle { until_ms: now_ms };
            let job = match std::mem::replace(&mut client.state, idle) {
                State::Idle { until_ms } if until_ms <= now_ms => {
                    self.next_job(number, history, now_ms)
                }
                State::Retry { job, at_ms } if at_ms <= now_ms => Some(job),
                other => {
                    self.clients[number].state = other;
                    continue;
                }
            };
            let Some(mut job) = job else {
                continue;
            };
            self.send_duplicate(cluster, &mut job);
            let request_id = self.next_request_id;
            let request = Request {
                request_id,
                partition: job.partition,
                operation: job.operation.clone(),
            };
            let node = self.random.pick(&cluster.node_ids()).copied();
            if node.is_some_and(|node| cluster.submit(node, request)) {
                self.next_request_id += 1;
                self.waiting.insert(request_id, number);
                self.clients[number].state = State::Waiting(job);
            } else {
                // The node is down, as if it had refused the connection.
                let at_ms = now_ms + self.random.between(5, RETRY_MS_MAX);
                self.clients[number].state = State::Retry { job, at_ms };
            }
        }
    }

    /// Sometimes sends a duplicate of a command to a random node, without waiting for its reply.
    fn send_duplicate(&mut self, cluster: &mut Cluster<'_>, job: &mut Job) {
        if job.key().is_none() || !self.random.chance(self.duplicate_percent) {
            return;
        }
        let Some(node) = self.random.pick(&cluster.node_ids()).copied() else {
            return;
        };
        let request = Request {
            request_id: self.next_request_id,
            partition: job.partition,
            operation: job.operation.clone(),
        };
        if cluster.submit(node, request) {
            // The duplicate may be executed even if the original is definitely rejected.
            job.is_not_executed = false;
            self.duplicates.insert(self.next_request_id, job.clone());
            self.next_request_id += 1;
        }
    }

    /// The operator's changes go on after the faults are healed, so that every run completes all of them.
    fn next_unit_job(&mut self, number: usize, history: &History, now_ms: u64) -> Option<Job> {
        let (operator, workload) = self.unit.as_mut()?;
        let (key, command) = match operator.change(history, now_ms) {
            Some(change) => change,
            None if self.is_closing => return None,
            None => workload.call(self.clients[number].user)?,
        };
        let partition = self.layout.partition_of(key);
        let floor = history.get(partition).map_or(0, |log| log.acknowledged);
        Some(self.command(partition, command, floor))
    }

    fn next_job(&mut self, number: usize, history: &History, now_ms: u64) -> Option<Job> {
        if let Some(job) = self.queued_jobs.pop() {
            return Some(job);
        }
        if let Some(job) = self.next_unit_job(number, history, now_ms) {
            return Some(job);
        }
        if self.is_closing {
            let mut job = self.abandoned.pop()?;
            job.must_succeed = true;
            return Some(job);
        }
        let client = &self.clients[number];
        if self.random.chance(25) {
            let (key, query) = self.shows.query(&mut self.random);
            let partition = self.layout.partition_of(key);
            let read = match self.random.between(0, 9) {
                0..=6 => Read::Linearizable,
                7..=8 => Read::Stale,
                _ => {
                    let seen = client.last_seen.get(&partition).copied().unwrap_or(0);
                    Read::AtLeast(Cursor::after_entry(partition, seen))
                }
            };
            return Some(query_job(partition, query, read, history));
        }
        let owed_refund = |event_id| owed_refund(history, self.layout, event_id);
        let buyer = (client.user, &client.holds[..]);
        let (key, command) = match &mut self.market {
            Some(market) if self.random.chance(MARKET_PERCENT) => {
                market.command(&mut self.random, client.user, (&self.shows, history))
            }
            _ => self.shows.command(&mut self.random, buyer, &owed_refund),
        };
        let partition = self.layout.partition_of(key);
        let floor = history.get(partition).map_or(0, |log| log.acknowledged);
        Some(self.command(partition, command, floor))
    }

    /// Handles the result of a request.
    pub(crate) fn on_response(
        &mut self,
        request_id: RequestId,
        response: Response,
        now_ms: u64,
        history: &mut History,
        check: &mut dyn FnMut(&History, &RunEvent<'_>) -> CheckResult,
    ) -> CheckResult {
        let Some(number) = self.waiting.remove(&request_id) else {
            return self.on_duplicate_response(request_id, &response, history, check);
        };
        let pause = State::Idle {
            until_ms: now_ms + self.random.between(0, PAUSE_MS_MAX),
        };
        let before = std::mem::replace(&mut self.clients[number].state, pause);
        let State::Waiting(mut job) = before else {
            return Ok(());
        };
        let error = match response {
            Response::Executed(Ok(executed)) => {
                return self.on_executed(number, job, &executed, now_ms, history, check);
            }
            Response::Answered(Ok(answered)) => {
                self.counts.queries += 1;
                let Operation::Query(query, read) = &job.operation else {
                    return Ok(());
                };
                let run_event = RunEvent::Answered {
                    partition: job.partition,
                    query,
                    read: *read,
                    answered: &answered,
                    floor: job.floor,
                };
                check(history, &run_event)?;
                self.record_position(number, history, answered.position);
                return Ok(());
            }
            Response::Answered(Err(error)) => {
                return check(history, &RunEvent::Failed(&error));
            }
            Response::Pumped | Response::Ordered(_) => return Ok(()),
            Response::Executed(Err(error)) => Some(error),
            Response::NodeStopped => None,
        };
        if let Some(error) = &error {
            check(history, &RunEvent::Failed(error))?;
        }
        job.is_not_executed &= matches!(
            error,
            Some(GridError::Unavailable | GridError::Overloaded { .. })
        );
        let Some(key) = job.key() else {
            return Ok(());
        };
        let is_dropped = self.drops_rejected && job.is_not_executed;
        if !job.must_succeed && (is_dropped || self.random.chance(GIVE_UP_PERCENT)) {
            if job.is_not_executed {
                let partition = job.partition;
                return check(history, &RunEvent::NotExecuted { partition, key });
            }
            self.counts.unknown += 1;
            self.abandoned.push(job);
            return Ok(());
        }
        let at_ms = now_ms + self.random.between(5, RETRY_MS_MAX);
        self.clients[number].state = State::Retry { job, at_ms };
        Ok(())
    }

    /// Handles the result of a duplicate request.
    fn on_duplicate_response(
        &mut self,
        request_id: RequestId,
        response: &Response,
        history: &mut History,
        check: &mut dyn FnMut(&History, &RunEvent<'_>) -> CheckResult,
    ) -> CheckResult {
        let Some(job) = self.duplicates.remove(&request_id) else {
            return Ok(());
        };
        let Response::Executed(Ok(executed)) = response else {
            return Ok(());
        };
        let Some(run_event) = job.executed(executed) else {
            return Ok(());
        };
        check(history, &run_event)?;
        let log = history.log(job.partition);
        log.acknowledged = log.acknowledged.max(executed.position.index);
        Ok(())
    }

    fn on_executed(
        &mut self,
        number: usize,
        mut job: Job,
        executed: &Executed<Reply>,
        now_ms: u64,
        history: &mut History,
        check: &mut dyn FnMut(&History, &RunEvent<'_>) -> CheckResult,
    ) -> CheckResult {
        let Some(run_event) = job.executed(executed) else {
            return Ok(());
        };
        self.counts.commands += 1;
        self.counts.reached.count(&executed.reply);
        check(history, &run_event)?;
        self.record_position(number, history, executed.position);
        self.remember_hold(number, &job, &executed.reply);
        if let (Some((_, workload)), Operation::Execute(request)) = (&mut self.unit, &job.operation)
            && !job.is_repeat
        {
            workload.note_reply(&request.command, &executed.reply);
        }
        if !job.is_repeat && !self.is_closing && self.random.chance(REPEAT_PERCENT) {
            job.is_repeat = true;
            job.is_not_executed = false;
            let at_ms = now_ms + self.random.between(0, 2 * RETRY_MS_MAX);
            self.clients[number].state = State::Retry { job, at_ms };
        }
        Ok(())
    }

    fn record_position(&mut self, number: usize, history: &mut History, position: Cursor) {
        let log = history.log(position.partition);
        log.acknowledged = log.acknowledged.max(position.index);
        let seen = &mut self.clients[number].last_seen;
        let seen = seen.entry(position.partition).or_insert(0);
        *seen = position.index.max(*seen);
    }

    fn remember_hold(&mut self, number: usize, job: &Job, reply: &Reply) {
        let holds = &mut self.clients[number].holds;
        let Operation::Execute(request) = &job.operation else {
            return;
        };
        use box_office::Command as C;
        match (&request.command, reply) {
            (
                Command::BoxOffice(
                    C::HoldSeats { event_id, .. } | C::HoldBestAvailable { event_id, .. },
                ),
                Reply::BoxOffice(Ok(box_office::Reply::Held { hold_id, seats, .. })),
            ) => {
                holds.push(HeldSeats {
                    event_id: *event_id,
                    hold_id: *hold_id,
                    seats: seats.clone(),
                });
            }
            (
                Command::BoxOffice(C::Confirm { hold_id, .. } | C::Release { hold_id, .. }),
                Reply::BoxOffice(_),
            ) => holds.retain(|held| held.hold_id != *hold_id),
            (
                Command::Domain(Named(domains::Issued { command: order, .. })),
                Reply::Domain(Named(Ok(Done::Tickets(done)))),
            ) => remember_order(holds, order, done),
            _ => {}
        }
    }
}

/// Tracks a client's holds, which get a new ID when seats are added or removed.
fn remember_order(holds: &mut Vec<HeldSeats>, operation: &domains::Command, done: &order::Done) {
    match (operation, done) {
        (domains::Command::Tickets(OrderCommand::Checkout(_)), order::Done::Order(order)) => {
            let is_known =
                |held: &HeldSeats| order.seats.iter().any(|seat| held.seats.contains(seat));
            holds.retain(|held| held.event_id != order.event_id || !is_known(held));
            holds.push(HeldSeats {
                event_id: order.event_id,
                hold_id: order.order_id,
                seats: order.seats.clone(),
            });
        }
        (domains::Command::Tickets(OrderCommand::Leave(leave)), order::Done::Left(left)) => {
            holds.retain(|held| held.hold_id != leave.hold_id);
            holds.extend(left.hold_id.map(|hold_id| HeldSeats {
                event_id: leave.event_id,
                hold_id,
                seats: left.seats.clone(),
            }));
        }
        _ => {}
    }
}

fn query_job(partition: PartitionId, query: Query, read: Read, history: &History) -> Job {
    Job {
        partition,
        operation: Operation::Query(query, read),
        floor: history.get(partition).map_or(0, |log| log.acknowledged),
        is_not_executed: false,
        must_succeed: false,
        is_repeat: false,
    }
}
