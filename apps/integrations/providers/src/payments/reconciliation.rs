//! Daily reconciliation: lists each provider's changes to payments, to find those that the grid did not order and no webhook
//! reported.
//!
//! It runs on one node, the leader of the partition with the exchange rates.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use app_rules::Unit;
use app_rules::payments::provider_events::{self, EventOutcome, Reported};
use app_rules::payments::rates::RATES_ID;
use grid::jobs::Job;
use grid::{CommandRequest, GridClient};
use grid_core::IdempotencyKey;
use uuid::Uuid;

use crate::net::budget::Urgency;
use crate::net::service::RequestError;
use crate::payments::providers::{Change, ConfiguredProvider, PaymentOwner, Provider, Providers};

/// The interval between checks whether a reconciliation is due, and so its longest delay after a start.
const CHECK_INTERVAL: Duration = Duration::from_secs(300);
/// The interval between reconciliations.
const DAY: Duration = Duration::from_secs(86_400);
/// The period that is reconciled, in seconds. Banks can return money weeks later.
const LOOKBACK_S: i64 = 40 * 86_400;
/// The most changes that are remembered as reported, so that an order is not refreshed daily for the same change.
const REPORTED_MAX: usize = 100_000;
/// The pause between refreshes, which spreads their load.
const PAUSE: Duration = Duration::from_millis(50);
const REFRESH_TIMEOUT: Duration = Duration::from_secs(5);

/// The changes at a provider that this node has reported to the grid.
#[derive(Debug, Default)]
struct ReportedChanges {
    changes: BTreeSet<String>,
    /// The Unix time in seconds up to which changes were listed, if the provider lists by time of change.
    until_s: Option<i64>,
}

/// Reconciles with the providers once a day. Never returns.
pub(crate) async fn run(client: &GridClient<Unit>, providers: &Providers, job: &Job) {
    let mut all: Vec<_> = providers
        .all
        .iter()
        .map(|entry| (entry, ReportedChanges::default(), None::<Instant>))
        .collect();
    loop {
        tokio::time::sleep(CHECK_INTERVAL).await;
        let mut outcomes = Vec::new();
        for (entry, reported, done_at) in &mut all {
            let is_due = done_at.is_none_or(|at| at.elapsed() >= DAY);
            if is_due && is_leader(client) {
                let began = Instant::now();
                let done = reconcile(client, entry, reported).await;
                entry.record("changes", began, &done);
                *done_at = done.is_ok().then(Instant::now);
                outcomes.push(done);
            }
        }
        // A provider that has failed is due in every round, so one error stands for the round.
        match outcomes.into_iter().min_by_key(Result::is_ok) {
            None => job.idle(),
            Some(Ok(())) => job.succeeded(),
            Some(Err(RequestError::Rejected { why, .. } | RequestError::Retryable(why))) => {
                job.failed(why)
            }
            Some(Err(RequestError::Busy)) => job.failed("the provider or the grid is too busy"),
        }
    }
}

fn is_leader(client: &GridClient<Unit>) -> bool {
    let partition = client.layout().partition_of(RATES_ID);
    let leadership = client.leadership(partition);
    leadership.is_ok_and(|leadership| leadership.borrow().is_local)
}

async fn reconcile(
    client: &GridClient<Unit>,
    entry: &ConfiguredProvider,
    reported: &mut ReportedChanges,
) -> Result<(), RequestError> {
    let now_s = grid::time::now_utc().as_second();
    let since_s = now_s - LOOKBACK_S;
    let changes = match &entry.provider.with_urgency(Urgency::Review) {
        Provider::Plain(provider) => {
            let since_s = reported.until_s.unwrap_or(since_s);
            for owner in provider.changes(since_s).await? {
                refresh_payment(client, owner).await?;
            }
            reported.until_s = Some(now_s);
            return Ok(());
        }
        Provider::Stripe(provider) => provider.changes(since_s).await?,
        Provider::YooKassa(provider) => provider.changes(since_s).await?,
    };
    for Change { id, payment } in changes {
        if reported.changes.contains(&id) {
            continue;
        }
        if let Some(owner) = entry.owner_of(&payment).await? {
            refresh_payment(client, owner).await?;
        }
        if reported.changes.len() >= REPORTED_MAX {
            reported.changes.clear();
        }
        reported.changes.insert(id);
    }
    Ok(())
}

/// Has the grid refresh a payment from its provider.
async fn refresh_payment(
    client: &GridClient<Unit>,
    owner: PaymentOwner,
) -> Result<(), RequestError> {
    let partition = client.layout().partition_of(owner.entity);
    for command in provider_events::commands(
        (owner.entity, owner.payment_id),
        Reported::Other,
        client.feature_level(),
    ) {
        let request = CommandRequest {
            key: IdempotencyKey(Uuid::new_v4().as_u128()),
            fingerprint: 0,
            command,
        };
        let deadline = Instant::now() + REFRESH_TIMEOUT;
        let response = client.execute(partition, request, deadline).await;
        tokio::time::sleep(PAUSE).await;
        match response.map_or(EventOutcome::Busy, |executed| {
            EventOutcome::from(&executed.reply)
        }) {
            EventOutcome::Taken => break,
            EventOutcome::Busy => return Err(RequestError::Busy),
            EventOutcome::Unknown => {}
        }
    }
    Ok(())
}
