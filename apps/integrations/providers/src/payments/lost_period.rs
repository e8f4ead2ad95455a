//! After a restore: has the grid book the providers' records of the lost period, and holds outgoing money until then.
//!
//! The leader of the partition with the [`Progress`] lists. A new leader starts over, which is harmless.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use app_rules::domains::{self, DomainQuery, Issued};
use app_rules::ids::Actor;
use app_rules::payments::payment::{Task, TaskResult};
use app_rules::payments::reconciliation::{
    Answer, Command, Done, LATE_PAYMENTS_MS, Outgoing, PROGRESS_ID, Progress, Query, Resolution,
};
use app_rules::{LEVEL_RECOVERY, Moment, Named, Unit};
use futures_util::{StreamExt as _, stream};
use grid::jobs::Job;
use grid::{CommandRequest, GridClient, Read};
use grid_core::{IdempotencyKey, Timestamp};
use outbox::Step;
use processing_unit::jobs::encode_result;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::net::budget::Urgency;
use crate::net::service::RequestError;
use crate::payments::providers::{ConfiguredProvider, Provider, Providers, dispatch};

/// The name of the [`ReconciliationHealth`] in a restored node's status.
pub const ATTACHED_RECONCILIATION: &str = "reconciliation";

const CHECK_INTERVAL: Duration = Duration::from_secs(2);
/// Longer, because each check of a job that waits for an operator is a log entry.
const OPERATOR_PAUSE: Duration = Duration::from_secs(10);
const GRID_TIMEOUT: Duration = Duration::from_secs(5);
/// A page of the lost period can be paid later, so the listing is repeated, with growing pauses.
const RELIST_MS_MIN: u64 = 60_000;
const RELIST_MS_MAX: u64 = 6 * 3_600_000;
const BOOKINGS_AT_A_TIME: usize = 16;
/// Of one provider in one attempt. The next attempt continues at the cursor.
const PAGES_MAX: usize = 100;
const NEEDS_UPGRADE: &str =
    "at this feature level, a repeated refund or payout is paid again: run `grid upgrade finish`";

/// The reconciliation in the partitions that a node leads.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReconciliationHealth {
    /// Why the lost period is not listed.
    pub problem: Option<String>,
    pub open: usize,
}

async fn execute(client: &GridClient<Unit>, command: Command) -> Result<Done, String> {
    let (by, command) = (Actor::NOBODY, domains::Command::Reconciliation(command));
    let partition = client.layout().partition_of(command.entity(by.user));
    let request = CommandRequest {
        key: IdempotencyKey(Uuid::new_v4().as_u128()),
        fingerprint: 0,
        command: app_rules::Command::Domain(Named(Issued { by, command })),
    };
    let executed =
        Box::pin(client.execute(partition, request, Instant::now() + GRID_TIMEOUT)).await;
    match executed
        .map_err(|error| error.to_string())?
        .reply
        .into_domain()
    {
        Some(Ok(domains::Done::Reconciliation(done))) => Ok(done),
        Some(Err(rejection)) => Err(rejection.to_string()),
        _ => Err("the grid sent an unexpected reply".to_owned()),
    }
}

/// A stale read is enough, because a grid never stops paying.
async fn is_paying(client: &GridClient<Unit>, grid: Uuid) -> bool {
    let query = app_rules::Query::Domain(Named(DomainQuery::Reconciliation(Query::Progress {})));
    let partition = client.layout().partition_of(PROGRESS_ID);
    let response = client
        .query(partition, query, Read::Stale, Instant::now() + GRID_TIMEOUT)
        .await;
    let Ok(app_rules::Answer::Domain(Named(answer))) = response.map(|response| response.answer)
    else {
        return false;
    };
    matches!(answer, domains::Answer::Reconciliation(Answer::Progress(Some(progress))) if progress.grid == grid && progress.is_paying)
}

/// A grid that can still be rolled back cannot reconcile, and pays as older builds do. Either level may lag behind the other.
fn pays_unreconciled(replica_level: Option<u16>, grid_level: u16) -> bool {
    replica_level.is_some_and(|level| level.max(grid_level) < LEVEL_RECOVERY)
}

pub(crate) enum Clearance {
    Unchanged,
    /// The lost grid has sent a part of the refund, and this task sends the rest.
    Reduced(Box<Task>),
    /// No request is sent now.
    Stop(Step),
}

/// Decides whether a job may run. Reviews wait too: they would book a lost refund without setting it off against a waiting one.
pub(crate) async fn clear(
    client: &GridClient<Unit>,
    (entity, ordered_at): (Uuid, Timestamp),
    task: &Task,
) -> Clearance {
    let outgoing = Outgoing::of(entity, ordered_at.into(), task);
    if outgoing.is_none() && !matches!(task, Task::Review { .. }) {
        return Clearance::Unchanged;
    }
    let wait = |why: &str| Clearance::Stop(Step::Postponed(CHECK_INTERVAL, why.to_owned()));
    let partition = client.layout().partition_of(entity);
    let Some(restore) = client.restore(partition) else {
        // A replica that has just been unloaded names no restore either.
        return client
            .look_at_led(partition, |_| Clearance::Unchanged)
            .unwrap_or(Clearance::Stop(Step::Busy));
    };
    if pays_unreconciled(
        client.replica_feature_level(partition),
        client.feature_level(),
    ) {
        return Clearance::Unchanged;
    }
    if !Box::pin(is_paying(client, restore.grid)).await {
        return wait("the restored grid has not reconciled yet: see `grid reconcile status`");
    }
    let Some(outgoing) = outgoing else {
        return Clearance::Unchanged;
    };
    let ordered = outgoing.money;
    match Box::pin(execute(client, Command::Clear(Box::new(outgoing)))).await {
        Ok(Done::Owed(owed)) if owed.minor == 0 => {
            Clearance::Stop(Step::Done(encode_result(&TaskResult::Paid)))
        }
        Ok(Done::Owed(owed)) if owed != ordered => {
            let mut task = task.clone();
            if let Task::Refund { money, items, .. } = &mut task {
                *money = owed;
                if let [item] = items.as_mut_slice() {
                    item.money = owed;
                }
            }
            Clearance::Reduced(Box::new(task))
        }
        Ok(Done::Repeated {}) => Clearance::Stop(Step::Done(encode_result(&TaskResult::Declined))),
        Ok(Done::HeldBy(id)) => {
            let why = format!("it may repeat the record {id}: see `grid reconcile list`");
            Clearance::Stop(Step::Postponed(OPERATOR_PAUSE, why))
        }
        Ok(_) => Clearance::Unchanged,
        Err(why) => wait(&why),
    }
}

/// The position in one provider's listing, which outlasts a failed attempt.
#[derive(Default)]
struct Listing {
    cursor: Option<String>,
    is_complete: bool,
}

impl Listing {
    async fn resume(
        &mut self,
        client: &GridClient<Unit>,
        entry: &ConfiguredProvider,
        period: (i64, i64),
    ) -> Result<(), String> {
        let provider = &entry.provider.with_urgency(Urgency::Refund);
        let mut pages = 0;
        while !self.is_complete {
            if pages == PAGES_MAX {
                return Err("the listing is long, and continues".to_owned());
            }
            pages += 1;
            let cursor = self.cursor.as_deref();
            let page = dispatch!(provider, api => Box::pin(api.records(period, cursor)).await);
            let page = page.map_err(|error| match error {
                RequestError::Rejected { why, .. } | RequestError::Retryable(why) => why,
                RequestError::Busy => "it is rate limiting".to_owned(),
            })?;
            let records = page.records.ok_or("it cannot list the lost period: supply its records with `grid reconcile import`, then run `grid reconcile confirm`")?;
            let mut bookings = Vec::new();
            for record in records {
                bookings.push(execute(
                    client,
                    Command::Book(Box::new(record), Resolution::Retry),
                ));
            }
            let mut bookings = stream::iter(bookings).buffer_unordered(BOOKINGS_AT_A_TIME);
            while let Some(booked) = bookings.next().await {
                booked.map_err(|why| format!("a record cannot be booked: {why}"))?;
            }
            (self.is_complete, self.cursor) = (page.next.is_none(), page.next);
        }
        Ok(())
    }
}

#[derive(Default)]
struct Lister {
    listings: BTreeMap<&'static str, Listing>,
    due_at_ms: u64,
}

impl Lister {
    /// Lists if that is due and this node's task. Returns why the listing is incomplete.
    async fn run_once(
        &mut self,
        client: &GridClient<Unit>,
        providers: &Providers,
    ) -> Result<(), String> {
        let partition = client.layout().partition_of(PROGRESS_ID);
        let Some(restore) = client
            .restore(partition)
            .filter(|_| !client.jobs().is_held())
        else {
            return Ok(());
        };
        let Some(stored) = client.look_at_led(partition, |unit: &Unit| {
            unit.domains().reconciliation.progress().cloned()
        }) else {
            return Ok(());
        };
        if client.feature_level() < LEVEL_RECOVERY {
            return match providers.all.is_empty() {
                true => Ok(()),
                false => Err(NEEDS_UPGRADE.to_owned()),
            };
        }
        let report = |is_complete, problem| {
            execute(
                client,
                Command::Report {
                    is_complete,
                    problem,
                },
            )
        };
        let Some(
            progress @ Progress {
                until: Some(until), ..
            },
        ) = stored.filter(|stored| stored.grid == restore.grid)
        else {
            return report(providers.all.is_empty(), None).await.map(drop);
        };
        let now_ms = grid::time::now_ms();
        let age_ms = now_ms.saturating_sub(until.0.as_millis());
        if progress.is_paying && (now_ms < self.due_at_ms || age_ms > LATE_PAYMENTS_MS) {
            return Ok(());
        }
        self.due_at_ms = now_ms + age_ms.clamp(RELIST_MS_MIN, RELIST_MS_MAX);
        let seconds = |at: Moment| (at.0.as_millis() / 1_000) as i64;
        let period = (seconds(progress.since), seconds(until));
        let mut problem = None;
        for entry in &providers.all {
            let is_confirmed =
                progress.is_confirmed && matches!(entry.provider, Provider::Plain(_));
            let listing = self.listings.entry(entry.name).or_default();
            if let Err(why) = listing.resume(client, entry, period).await
                && !is_confirmed
            {
                problem.get_or_insert(format!("{}: {why}", entry.display_name()));
            }
        }
        if problem.is_none() || problem != progress.problem {
            report(problem.is_none(), problem.clone()).await?;
        }
        if problem.is_none() {
            self.listings.clear();
        }
        problem.filter(|_| !progress.is_paying).map_or(Ok(()), Err)
    }
}

/// Never returns. The doctor reports its problems, with their remedies.
pub(crate) async fn run(client: &GridClient<Unit>, providers: &Providers, job: &Job) {
    let (mut lister, mut published) = (Lister::default(), ReconciliationHealth::default());
    loop {
        job.idle();
        tokio::time::sleep(CHECK_INTERVAL).await;
        let problem = Box::pin(lister.run_once(client, providers)).await.err();
        let mut open = 0;
        for partition in client.layout().iter() {
            open += client
                .look_at_led(partition, |unit: &Unit| {
                    unit.domains().reconciliation.open_count()
                })
                .unwrap_or(0);
        }
        let health = ReconciliationHealth { problem, open };
        if health != published {
            let value = serde_json::to_value(&health).unwrap_or_default();
            client.attach(ATTACHED_RECONCILIATION, move || value.clone());
            published = health;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_grid_that_is_known_to_be_below_the_level_pays_unreconciled() {
        let older = LEVEL_RECOVERY - 1;
        assert!(pays_unreconciled(Some(older), older));
        assert!(!pays_unreconciled(Some(LEVEL_RECOVERY), older));
        assert!(!pays_unreconciled(Some(older), LEVEL_RECOVERY));
        assert!(!pays_unreconciled(None, older));
    }
}
