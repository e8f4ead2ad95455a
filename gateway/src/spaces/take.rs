//! The call `space_take`, which removes or leases the first matching entry of a space, like a consumer of a job queue.
//!
//! A take over all partitions first reads each one's next entry, and sends its command to the best. If there is none, it waits in a
//! [queue](crate::topics::take_queues) of this gateway. All attempts share the idempotency key, and the end of the wait never cancels a
//! command.
//!
//! Waiting takes register with a partition, which serves the oldest: see [`Order`].

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use grid::GridError;
use grid_core::{Cursor, PartitionId};
use processing_unit::LEVEL_LEASES;
use processing_unit::units::RawJson;
use processing_unit::units::limits::LEASE_MS_MAX;
use processing_unit::units::spaces::{
    Action, Done, Entry, Filter, Found, Key, Permission, Plan, Read, Source, Take, Waiter, feed_key,
};
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Map, Value};
use tokio::time::{Instant, sleep, sleep_until, timeout, timeout_at};
use xxhash_rust::xxh3::xxh3_64;

use super::access::Access;
use super::calls::{LEASE_MS, command};
use super::errors::has_queues;
use super::scope::{is_transient, partitions_of, plan_of};
use super::views::{SpaceEntry, SpaceFound};
use crate::calls::{Call, CallContext, Requester};
use crate::failure::{Failure, Pending};
use crate::protocol::code::ErrorCode;
use crate::protocol::request::CallMessage;
use crate::shared::Shared;
use crate::topics::rankings::{Offer, Ranking};
use crate::topics::spaces::Listener;
use crate::topics::take_queues::{TakerQueue, Turn, WakeSignals};

const NAME: &str = "space_take";
const REQUEST_BYTES_MAX: usize = 4 << 10;
const WAIT_MS_MAX: u64 = 60_000;
/// Once one partition has an entry, the others get this long to offer a better one.
const COMPARE_TIMEOUT: Duration = Duration::from_millis(250);
/// A waiting take turns to the other partitions if one does not answer in this time.
const PEEK_TIMEOUT: Duration = Duration::from_secs(2);
const PEEK_RETRY_PAUSE: Duration = Duration::from_millis(100);
/// The pause of an ordered take that has yielded a free entry to an older one.
const YIELD_PAUSE: Duration = Duration::from_millis(10);
/// A younger take spends no command on registering, since its queue is moving.
const REGISTER_AFTER: Duration = Duration::from_millis(100);
/// A shorter wait does not rely on the feed, which may lag behind the caller's own write.
const FEED_LAG: Duration = Duration::from_secs(1);

pub(super) fn call() -> Call {
    let summary = "Take one matching entry of a space, and wait for it if necessary.";
    command(NAME, "/v1/space-takes", summary, serve).body_limit(REQUEST_BYTES_MAX)
}

/// Whether a message is a take with `wait_ms`.
pub(crate) fn may_wait(sent: CallMessage<'_>) -> bool {
    sent.call.name == NAME && has_wait(sent.json)
}

pub(crate) fn has_wait(json: &str) -> bool {
    #[derive(Deserialize)]
    struct Wait {
        wait_ms: u64,
    }

    serde_json::from_str::<Wait>(json).is_ok_and(|wait| wait.wait_ms > 0)
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct SpaceTake {
    space: String,
    /// Takes this entry. Not with `prefix`, `where` or `group`.
    key: Option<String>,
    /// The start of the keys.
    prefix: Option<String>,
    /// Conditions on indexed fields, as in a query.
    #[serde(default, rename = "where")]
    #[schemars(with = "Option<Map<String, Value>>")]
    conditions: Option<RawJson>,
    /// Takes one of the keys that begin with `{group}`.
    group: Option<String>,
    /// Without it, a take by `key` or `group` deletes the entry, and any other leases it for 30 seconds.
    lease_ms: Option<u64>,
    /// How long to wait for an entry: 0 (the default) to 60000.
    wait_ms: Option<u64>,
    /// For a lock, with `key` and `lease_ms`: an absent entry exists as null until the lease ends. Needs the right to write.
    create: Option<bool>,
    /// For a worker that renews a `tentative` entry before it starts the job. A delivery that never arrives is then no attempt.
    tentative: Option<bool>,
}

fn serve(context: CallContext<'_>, (): (), sent: SpaceTake) -> Pending<'_, SpaceFound> {
    Box::pin(async move {
        let taker = Taker::new(context, sent).await?;
        let entry = match taker.wait.is_zero() {
            true => Box::pin(taker.take_now()).await?,
            false => Box::pin(taker.take_or_wait()).await?,
        };
        Ok(SpaceFound {
            entry: entry.map(SpaceEntry::from),
        })
    })
}

/// One of the gateway's waiting takes. Over HTTP each is a request in flight, so they may use only half of that limit.
struct WaitPermit<'a>(&'a AtomicUsize);

impl<'a> WaitPermit<'a> {
    fn new(shared: &'a Shared) -> Result<Self, Failure> {
        let permit = Self(&shared.hub.waiting_takes);
        if permit.0.fetch_add(1, Ordering::Relaxed) < shared.settings.work_max.div_ceil(2) {
            return Ok(permit);
        }
        let text =
            "too many takes are waiting at this gateway: use another, or raise gateway.work_max";
        Err(Failure::retry_after(
            ErrorCode::Overloaded,
            text,
            shared.edge.rng.retry_after_ms(),
        ))
    }
}

impl Drop for WaitPermit<'_> {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}

enum Attempt {
    /// The request's result, as a partition has recorded it.
    Final(Option<Entry>),
    Empty,
    /// No entry was found, but a partition did not answer.
    Incomplete(Failure),
}

/// How a waiting take competes with those at other gateways.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Order {
    Race,
    /// For the lease of one key: the gateway's first take registers at once.
    ByArrival,
    /// Several takes look at once. One that has lost a race registers its gateway for that partition's next entry.
    ByGateway,
}

/// One authorised take request.
struct Taker<'a> {
    shared: &'a Shared,
    by: Requester<'a>,
    access: Access,
    key: Option<Key>,
    filter: Filter,
    partitions: Vec<PartitionId>,
    /// The partition of the key or group.
    sole_partition: Option<PartitionId>,
    lease_ms: Option<u64>,
    wait: Duration,
    arrived: Instant,
    order: Order,
    creates: bool,
    is_tentative: bool,
    /// Only the first attempt counts towards the quota.
    is_charged: AtomicBool,
}

impl<'a> Taker<'a> {
    async fn new(context: CallContext<'a>, sent: SpaceTake) -> Result<Self, Failure> {
        let (shared, by) = (context.shared, context.by);
        let conditions = sent.conditions.as_ref().map(RawJson::get);
        let filter = Filter::parse(sent.group.as_deref(), sent.prefix.as_deref(), conditions)
            .map_err(Failure::bad_request)?;
        let selected = sent.key.as_deref().unwrap_or(&filter.prefix);
        let access =
            Access::of(shared, &by.caller, &sent.space, Permission::Take, selected).await?;
        let key = sent.key.as_deref().map(|key| Key::new(&sent.space, key));
        let key = key.transpose().map_err(Failure::bad_request)?;
        if key.is_some() && filter != Filter::default() {
            return Err(Failure::bad_request(
                "`key` names one entry: leave out `prefix`, `where` and `group`",
            ));
        }
        if sent.wait_ms > Some(WAIT_MS_MAX) {
            return Err(Failure::bad_request(format!(
                "`wait_ms` is at most {WAIT_MS_MAX}: take again to wait longer"
            )));
        }
        if !matches!(sent.lease_ms, None | Some(1..=LEASE_MS_MAX)) {
            return Err(Failure::bad_request(format!(
                "`lease_ms` is from 1 to {LEASE_MS_MAX}: renew the lease for longer work"
            )));
        }
        let route = key
            .as_ref()
            .map_or_else(|| filter.route(&sent.space), |key| Some(key.id));
        let (sole_partition, partitions) = partitions_of(shared.grid.layout, route);
        let wait = Duration::from_millis(sent.wait_ms.unwrap_or(0));
        let (creates, leases_key) = (
            sent.create == Some(true),
            key.is_some() && sent.lease_ms.is_some(),
        );
        let order = match shared.grid.client.feature_level() >= LEVEL_LEASES {
            true if leases_key => Order::ByArrival,
            true if wait >= FEED_LAG => Order::ByGateway,
            _ => Order::Race,
        };
        if creates && order != Order::ByArrival {
            return Err(Failure::bad_request(match leases_key {
                true => {
                    "locks need a newer feature level: upgrade every node, then run `grid upgrade finish`"
                }
                false => "`create` needs `key` and `lease_ms`",
            }));
        }
        let needs_lease = key.is_none() && sent.group.is_none();
        Ok(Self {
            shared,
            by,
            access,
            key,
            filter,
            partitions,
            sole_partition,
            lease_ms: sent.lease_ms.or(needs_lease.then_some(LEASE_MS)),
            wait,
            arrived: Instant::now(),
            order,
            creates,
            // Below that level no space limits attempts.
            is_tentative: sent.tentative == Some(true) && has_queues(shared),
            is_charged: AtomicBool::new(false),
        })
    }

    fn queue_name(&self) -> Result<String, Failure> {
        let access = &self.access;
        serde_json::to_string(&(
            &access.space.name,
            self.order == Order::ByArrival,
            self.creates,
            &self.key,
            &self.filter,
            &access.caller,
        ))
        .map_err(|_| Failure::unexpected("a filter has no JSON"))
    }

    async fn take_now(&self) -> Result<Option<Entry>, Failure> {
        let attempt = match self.sole_partition {
            Some(partition) => self.send(partition, false).await?,
            None => self.search(self.shared.grid.deadline().into()).await?,
        };
        match attempt {
            Attempt::Final(entry) => Ok(entry),
            Attempt::Empty => Ok(None),
            Attempt::Incomplete(failure) => Err(failure),
        }
    }

    async fn take_or_wait(&self) -> Result<Option<Entry>, Failure> {
        let _permit = WaitPermit::new(self.shared)?;
        let deadline = self.arrived + self.wait;
        let name = self.queue_name()?;
        let existing_queue = self.shared.hub.take_queues.lock().find(&name);
        // Only a command finds the reply to an earlier try of this request.
        let recorded_in = self.sole_partition.filter(|_| self.by.key.is_some());
        let is_idle =
            self.wait >= FEED_LAG && existing_queue.as_deref().is_some_and(TakerQueue::is_idle);
        let first = match recorded_in {
            Some(partition) => self.send(partition, true).await?,
            None if is_idle => Attempt::Empty,
            None => self.search(Instant::now() + PEEK_TIMEOUT).await?,
        };
        let mut is_incomplete = match first {
            Attempt::Final(entry) => return Ok(entry),
            Attempt::Empty => false,
            Attempt::Incomplete(_) => true,
        };
        let queue = match existing_queue {
            Some(queue) => queue,
            None => Box::pin(self.open_queue(&name)).await?,
        };
        if !is_idle && !is_incomplete {
            queue.record_empty_search();
        }
        let is_by_arrival = self.order == Order::ByArrival;
        let (ticket, mut waiter_id) = (
            queue.signals.new_ticket(),
            self.shared.edge.rng.unique() as u64,
        );
        if !is_by_arrival {
            let mut queues = self.shared.hub.take_queues.lock();
            waiter_id = *queues.gateway_id.get_or_insert(waiter_id);
        }
        // A take that has not seen its key leased may have yielded it to a waiter that has gone.
        let (mut place, mut may_be_free) = (None, is_by_arrival);
        loop {
            let next_turn = async {
                if is_by_arrival && place.is_none() {
                    place = Some(queue.first_in_line.lock().await);
                    queue.signals.raise(self.partitions[0]);
                }
                self.until_available(&queue, ticket, &mut is_incomplete)
                    .await
            };
            let turn = tokio::select! {
                biased;
                () = self.shared.tasks.closing.cancelled() => {
                    let text = "this gateway is stopping: take again at another";
                    return Err(Failure::retry_after(ErrorCode::Unavailable, text, self.shared.edge.rng.retry_after_ms()));
                }
                () = sleep_until(deadline) => break,
                turn = next_turn => turn?,
            };
            may_be_free = is_by_arrival && !turn.is_empty();
            if let Attempt::Final(entry) =
                self.send_as(Some(waiter_id), turn.partition, true).await?
            {
                return Ok(entry);
            }
            // The turn is kept meanwhile, or the next taker would ask for the withheld entry at once.
            if self.order != Order::Race && !turn.is_empty() {
                sleep(YIELD_PAUSE).await;
            }
        }
        // An abandoned try of this request may be waiting at another gateway. A last command returns the entry that it has
        // deleted, or records the miss, so that it deletes none later.
        match is_incomplete || may_be_free || (recorded_in.is_some() && self.lease_ms.is_none()) {
            true => Box::pin(self.take_now()).await,
            false => Ok(None),
        }
    }

    async fn open_queue(&self, name: &str) -> Result<Arc<TakerQueue>, Failure> {
        let (hub, space) = (&self.shared.hub, &self.access.space.name);
        let plan = match &self.key {
            Some(key) => Plan {
                index: None,
                bounds: key.text.as_bytes().to_vec()..format!("{}\0", key.text).into_bytes(),
                key_prefix: String::new(),
            },
            None if self.filter.conditions.is_empty() => plan_of(&self.access, &self.filter)?,
            None => {
                let current = Access::current(
                    self.shared,
                    &self.by.caller,
                    space,
                    Permission::Take,
                    &self.filter.prefix,
                )
                .await?;
                plan_of(&current, &self.filter)?
            }
        };
        Ok(hub.take_queues.lock().find_or_add(name, || {
            let (feed, partitions) = (feed_key(space), self.partitions.iter().copied());
            let mut signals = WakeSignals::new(partitions.clone());
            signals.wakes_on_removal = self.creates;
            let signals = Arc::new(signals);
            let listener: Arc<dyn Listener> = signals.clone();
            let leases =
                partitions.map(|partition| (partition, hub.partition(partition).keys.lease(feed)));
            TakerQueue::new(
                signals,
                leases.collect(),
                hub.spaces.add(space, &plan, listener),
            )
        }))
    }

    /// Waits for a turn in a partition that has an entry, or where the take should register. Cancel safe.
    async fn until_available<'q>(
        &self,
        queue: &'q TakerQueue,
        ticket: u64,
        is_incomplete: &mut bool,
    ) -> Result<Turn<'q>, Failure> {
        loop {
            let mut turn = queue.signals.turn(ticket).await;
            let partition = turn.partition;
            let peek = async {
                queue.until_followed(partition).await;
                let dispatched = self.shared.hub.registry(partition).cursor();
                self.peek(partition, Some(dispatched)).await
            };
            match timeout(PEEK_TIMEOUT, peek).await {
                Ok(Ok(Some(_))) => return Ok(turn),
                Ok(Ok(None)) => {
                    turn.found_empty();
                    let registers = match self.order {
                        Order::Race => false,
                        Order::ByArrival => true,
                        Order::ByGateway => {
                            turn.has_news && self.arrived.elapsed() >= REGISTER_AFTER
                        }
                    };
                    if registers {
                        return Ok(turn);
                    }
                }
                Ok(Err(failure)) if !is_transient(&failure) => return Err(failure),
                _ => {
                    *is_incomplete = true;
                    sleep(PEEK_RETRY_PAUSE).await;
                }
            }
        }
    }

    /// Tries the partitions that have an entry, the best first.
    fn search(&self, deadline: Instant) -> Pending<'_, Attempt> {
        Box::pin(async move {
            let (hash, started) = (xxh3_64(self.queue_name()?.as_bytes()), Instant::now());
            let (ranking, is_contended) = self.shared.hub.rankings.join(hash);
            let suggested = ranking.lock().suggest(started);
            if is_contended && let Some(partition) = suggested {
                // The full comparison reports any error.
                let offer = timeout(COMPARE_TIMEOUT, self.peek(partition, None)).await;
                let offer = offer.ok().and_then(Result::ok).flatten();
                let is_best = ranking.lock().confirm(partition, offer.as_ref());
                if is_best && let done @ Attempt::Final(_) = self.send(partition, true).await? {
                    return Ok(done);
                }
            }
            let deadline = deadline + started.elapsed();
            loop {
                let (ranked, missing) = self.rank(deadline).await?;
                *ranking.lock() = Ranking::new(&ranked, Instant::now());
                for (_, partition) in &ranked {
                    if let done @ Attempt::Final(_) = self.send(*partition, true).await? {
                        return Ok(done);
                    }
                }
                if missing.is_none() || ranked.is_empty() || Instant::now() >= deadline {
                    return Ok(missing.map_or(Attempt::Empty, Attempt::Incomplete));
                }
            }
        })
    }

    /// Sorts the partitions by their first matching entry, lowest first. Also returns the failure of one that has not answered.
    async fn rank(&self, mut deadline: Instant) -> Result<(Vec<Offer>, Option<Failure>), Failure> {
        let mut peeks = FuturesUnordered::new();
        for &partition in &self.partitions {
            peeks.push(self.peek(partition, None));
        }
        let (mut ranked, mut missing) = (Vec::new(), None);
        while let Ok(Some(result)) = timeout_at(deadline, peeks.next()).await {
            match result {
                Ok(Some(offer)) => {
                    ranked.push(offer);
                    deadline = deadline.min(Instant::now() + COMPARE_TIMEOUT);
                }
                Ok(None) => {}
                Err(failure) if is_transient(&failure) => missing = Some(failure),
                Err(failure) => return Err(failure),
            }
        }
        if !peeks.is_empty() {
            missing = Some(Failure::from(GridError::Unavailable));
        }
        ranked.sort_unstable();
        Ok((ranked, missing))
    }

    // This future and the next are boxed, so that a waiting take does not hold their memory.
    fn peek(
        &self,
        partition: PartitionId,
        dispatched: Option<Cursor>,
    ) -> Pending<'_, Option<Offer>> {
        Box::pin(async move {
            let read = |consistency: grid::Read| {
                self.access
                    .read(self.shared, Read::Peek(self.source(partition)), consistency)
            };
            let mut answer = read(grid::Read::Linearizable).await?;
            // The leader may apply an entry later than the replica whose feed has announced it.
            if let Some(dispatched) = dispatched
                && answer.1 < dispatched
            {
                answer = read(grid::Read::AtLeast(dispatched)).await?;
            }
            match answer {
                (Found::Peek(rank), _) => Ok(rank.map(|rank| (rank, partition))),
                _ => Err(Failure::unexpected("a rank was expected")),
            }
        })
    }

    /// Sends the take command. With `will_retry`, a miss is not stored under the idempotency key, so a later attempt can succeed.
    fn send(&self, partition: PartitionId, will_retry: bool) -> Pending<'_, Attempt> {
        self.send_as(None, partition, will_retry)
    }

    /// With `waiter_id`, the partition keeps the take's place after a miss.
    fn send_as(
        &self,
        waiter_id: Option<u64>,
        partition: PartitionId,
        will_retry: bool,
    ) -> Pending<'_, Attempt> {
        Box::pin(async move {
            // A revocation closes WebSockets, but not a waiting HTTP request.
            if !self.wait.is_zero() && self.shared.identity.is_revoked(&self.by.caller) {
                return Err(Failure::new(
                    ErrorCode::Unauthenticated,
                    "the session was revoked: sign in again",
                ));
            }
            let waited = self.arrived.elapsed();
            let waiter = Waiter {
                id: waiter_id,
                waited_ms: waited.as_millis() as u32,
                remaining_ms: match self.order {
                    // A worker takes again when its wait ends.
                    Order::ByGateway => WAIT_MS_MAX as u32,
                    _ => self.wait.saturating_sub(waited).as_millis() as u32,
                },
            };
            let take = Take {
                source: self.source(partition),
                lease_ms: self.lease_ms,
                will_retry,
                waiter: (self.order != Order::Race && will_retry && waited < self.wait)
                    .then_some(waiter),
                is_tentative: self.is_tentative,
            };
            let (access, action) = (&self.access, Action::Take(take));
            let done = match self.is_charged.swap(true, Ordering::Relaxed) {
                false => access.execute(self.shared, self.by.key, action).await?,
                true => {
                    access
                        .send(self.shared, self.by.key, access.command(action))
                        .await?
                }
            };
            match done {
                Done::Taken(entry) => Ok(Attempt::Final(Some(*entry))),
                Done::Empty { will_retry: false } => Ok(Attempt::Final(None)),
                Done::Empty { will_retry: true } => Ok(Attempt::Empty),
                _ => Err(Failure::unexpected("a take's reply was expected")),
            }
        })
    }

    fn source(&self, partition: PartitionId) -> Source {
        if let Some(key) = &self.key {
            return match self.creates {
                true => Source::Lock(key.clone()),
                false => Source::Key(key.clone()),
            };
        }
        let route = self.filter.route(&self.access.space.name);
        Source::Filter {
            home: route.unwrap_or(self.shared.units.home_keys[partition.0 as usize]),
            filter: self.filter.clone(),
        }
    }
}
