//! Outbox jobs that call a payment provider, and how often they poll it.

use std::sync::Arc;
use std::time::Duration;

use app_rules::accounts::person;
use app_rules::payments::payment::{self, TaskResult};
use app_rules::{EventId, LEVEL_PAYMENT_TRACKING, Unit, UserId};
use grid::GridClient;
use grid_core::Timestamp;
use outbox::{JobAttempt, Step};
use processing_unit::jobs::encode_result;

use super::mail;
use crate::net::service::IsWanted;
use crate::payments::lost_period::{self, Clearance};
use crate::payments::providers::{Attempt, PaymentDomain, Providers};
use crate::payments::tasks::{AddressUse, WaitOutcome};

/// How long a refund that is pending at a bank is followed, in ms.
const FOLLOW_MS_MAX: u64 = 40 * 86_400_000;
/// How long a payment page waits for an email address that it can do without.
const PREFILL_TIMEOUT: Duration = Duration::from_millis(500);
/// The pause of a failed check of a payment grows by this step. With the outbox's doubling pauses, a buyer who has paid would wait
/// as long again as the outage lasted.
const CHECK_BACKOFF_STEP: Duration = Duration::from_millis(500);
const CHECK_BACKOFF_MAX: Duration = Duration::from_secs(60);

/// The polling interval of a slow operation, as a share of the time that it has taken so far.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct PollInterval {
    divisor: u64,
    ms_min: u64,
    ms_max: u64,
}

/// Most payers finish at once. An abandoned payment is polled about 300 times in its first day.
const PAYER_POLLING: PollInterval = PollInterval {
    divisor: 30,
    ms_min: 500,
    ms_max: 3_600_000,
};

/// For banks: minutes at first, then hours.
const BANK_POLLING: PollInterval = PollInterval {
    divisor: 10,
    ms_min: 60_000,
    ms_max: 6 * 3_600_000,
};

impl PollInterval {
    /// The pause before the next poll of an operation that has taken `elapsed_ms`.
    fn pause(self, elapsed_ms: u64) -> Duration {
        Duration::from_millis((elapsed_ms / self.divisor).clamp(self.ms_min, self.ms_max))
    }
}

/// Runs a job of an order, unless the order no longer needs it.
pub(super) async fn attempt_for_order(
    client: &GridClient<Unit>,
    providers: &Providers,
    (job_attempt, since): (JobAttempt, Timestamp),
    task: &payment::Task,
) -> Step {
    let partition = client.layout().partition_of(job_attempt.entity);
    let is_obsolete = {
        let (client, task) = (client.clone(), task.clone());
        move || {
            client.look_at_led(partition, |unit: &Unit| {
                unit.domains()
                    .orders
                    .is_obsolete(EventId(job_attempt.entity), &task)
            })
        }
    };
    if is_obsolete() == Some(true) {
        return Step::DoneBatched(encode_result(&TaskResult::NotYet));
    }
    let first_poll_at = since + PAYER_POLLING.ms_min;
    match task {
        payment::Task::Open {
            until: Some(until), ..
        } if *until <= job_attempt.now => {
            return Step::Done(encode_result(&TaskResult::Lapsed));
        }
        // A page that has just opened cannot be paid yet.
        payment::Task::Watch { .. }
            if (since..first_poll_at).contains(&job_attempt.now)
                && !providers.polls_in_bulk(task) =>
        {
            return Step::Again(Duration::from_millis(
                first_poll_at.millis_since(job_attempt.now),
            ));
        }
        _ => {}
    }
    // `None` means that another node leads now, and runs the job.
    let is_wanted: IsWanted = Arc::new({
        let is_obsolete = is_obsolete.clone();
        move || is_obsolete() == Some(false)
    });
    let providers = providers.only_while(&is_wanted);
    let step = attempt(
        client,
        &providers,
        (job_attempt, since),
        (PaymentDomain::Order, task),
    );
    // A page that has opened too late must be closed at once.
    let may_wait = || !matches!(task, payment::Task::Open { .. }) && is_obsolete() == Some(true);
    match step.await {
        // Another job has reported the payment meanwhile.
        Step::Done(result) if may_wait() => Step::DoneBatched(result),
        // The buyer has waited ten times as long for the provider.
        Step::Done(result) => Step::DonePiggybacked(result),
        step => step,
    }
}

async fn payer_address(
    client: &GridClient<Unit>,
    (user, address_use): (UserId, AddressUse),
) -> Result<Option<String>, String> {
    let query = Box::pin(mail::addressee(client, person::Query::Payer { user }));
    let addressee = match address_use {
        AddressUse::Receipt => query.await?,
        AddressUse::Prefill => {
            let response = tokio::time::timeout(PREFILL_TIMEOUT, query).await;
            response.ok().and_then(Result::ok).flatten()
        }
    };
    Ok(addressee.map(|addressee| addressee.mail))
}

/// `None` for the outbox's usual backoff.
fn retry_pause(task: &payment::Task, failures: u32) -> Option<Duration> {
    let is_check = matches!(
        task,
        payment::Task::Look { .. } | payment::Task::Watch { until: Some(_), .. }
    );
    is_check.then(|| (CHECK_BACKOFF_STEP * failures.saturating_add(1)).min(CHECK_BACKOFF_MAX))
}

/// Runs a payment job at its provider.
pub(super) async fn attempt(
    client: &GridClient<Unit>,
    providers: &Providers,
    (job_attempt, since): (JobAttempt, Timestamp),
    (domain, task): (PaymentDomain, &payment::Task),
) -> Step {
    let knows_pending_states = client.feature_level() >= LEVEL_PAYMENT_TRACKING;
    let elapsed_ms = job_attempt.now.millis_since(since);
    let mut interval = PAYER_POLLING;
    let mut until = None;
    match task {
        payment::Task::Refund {
            not_before: Some(at),
            ..
        } if *at > job_attempt.now => {
            let pause = Duration::from_millis(at.millis_since(job_attempt.now));
            let why = "the operator's balance at the provider is too low for the refund, or the provider has rejected it for now";
            return Step::Postponed(pause, why.to_owned());
        }
        payment::Task::Follow { .. } if elapsed_ms > FOLLOW_MS_MAX => {
            let text = "the bank has had the refund for forty days: ask the payment provider";
            return Step::GivenUp(text.to_owned());
        }
        payment::Task::Follow { .. }
        | payment::Task::Watch {
            is_promised: true, ..
        } => interval = BANK_POLLING,
        // The payment was abandoned, so it can only arrive late: poll slowly.
        payment::Task::Watch { until: None, .. }
            if knows_pending_states && providers.polls_in_bulk(task) =>
        {
            interval = BANK_POLLING;
        }
        payment::Task::Watch {
            until: deadline, ..
        } => {
            until = *deadline;
            match providers.wait(task, (since, job_attempt.now)).await {
                WaitOutcome::Done(result) => return Step::Done(encode_result(&result)),
                WaitOutcome::Open => return Step::Again(Duration::ZERO),
                WaitOutcome::PollSingly => {}
            }
        }
        _ => {}
    }
    let reduced = match lost_period::clear(client, (job_attempt.entity, since), task).await {
        Clearance::Unchanged => None,
        Clearance::Reduced(task) => Some(task),
        Clearance::Stop(step) => return step,
    };
    let task = reduced.as_deref().unwrap_or(task);
    let owner = (domain == PaymentDomain::Wallet).then_some(UserId(job_attempt.entity));
    let address = match providers.addressee(task, owner) {
        None => None,
        Some(payer) => match payer_address(client, payer).await {
            Ok(address) => address,
            Err(why) => return Step::Unreachable(None, why),
        },
    };
    let attempted = providers
        .attempt_for(job_attempt, (domain, task), address.as_deref())
        .await;
    let attempted = match attempted {
        Attempt::Done(TaskResult::TryLater)
            if client.feature_level() < app_rules::LEVEL_PERSONS =>
        {
            Attempt::Done(TaskResult::Declined)
        }
        Attempt::Done(result) if !knows_pending_states => for_older_builds(result),
        attempted => attempted,
    };
    match attempted {
        Attempt::Done(result) => Step::Done(encode_result(&result)),
        Attempt::NotYet => {
            let booked = providers.book_poll(task).unwrap_or_default();
            let pause = interval.pause(elapsed_ms).max(booked);
            let left_ms = until.map(|until| until.millis_since(job_attempt.now));
            let left = left_ms.filter(|left_ms| *left_ms > 0);
            Step::Again(left.map_or(pause, |left_ms| pause.min(Duration::from_millis(left_ms))))
        }
        Attempt::Busy => Step::Busy,
        Attempt::Failed(reason) => {
            Step::Unreachable(retry_pause(task, job_attempt.failures), reason)
        }
        Attempt::RetryAfter(delay, reason) => Step::Unreachable(Some(delay), reason),
        Attempt::Rejected(reason) | Attempt::QuotaExceeded(reason) => Step::Rejected(reason),
    }
}

/// Maps a provider's result to one that older builds know, for a grid that still has such nodes.
fn for_older_builds(result: TaskResult) -> Attempt {
    match result {
        TaskResult::WithBank => Attempt::Done(TaskResult::Paid),
        TaskResult::NoFunds => Attempt::Done(TaskResult::Declined),
        TaskResult::Left | TaskResult::Promised => Attempt::NotYet,
        result => Attempt::Done(result),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The number of polls within the first `until_ms`.
    fn polls(interval: PollInterval, until_ms: u64) -> usize {
        let (mut at_ms, mut polls) = (0, 0);
        while at_ms < until_ms {
            at_ms += interval.pause(at_ms).as_millis() as u64;
            polls += 1;
        }
        polls
    }

    #[test]
    fn slow_operations_are_polled_rarely() {
        assert_eq!(polls(PAYER_POLLING, 15_000), 30, "twice a second");
        assert!(
            polls(PAYER_POLLING, 86_400_000) < 350,
            "an abandoned payment"
        );
        assert!(
            polls(BANK_POLLING, 40 * 86_400_000) < 250,
            "a refund that never ends"
        );
    }
}
