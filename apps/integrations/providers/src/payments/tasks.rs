//! Runs each kind of payment job against a provider, and maps the provider's responses to the job's outcome.

use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use app_rules::payments::payment::{
    ProviderRefund, ProviderRefundState, Reversals, Task, TaskResult,
};
use app_rules::{Money, UserId};
use grid_core::Timestamp;
use outbox::JobAttempt;
use uuid::Uuid;

use crate::net::budget::Urgency;
use crate::net::service::RequestError;
use crate::payments::providers::{
    Attempt, CheckoutPage, ConfiguredProvider, HoldEnd, NewPayment, NewRefund, PaymentDomain,
    PaymentIds, PaymentStatus, Provider, Providers, RefundStatus, dispatch,
};

/// The attempts that share one idempotency key. Some providers repeat an error for as long as they know the key; by then the effect of
/// an earlier attempt can be looked up.
const ATTEMPTS_PER_KEY: u32 = 3;
/// For this long after opening, in ms, payments are polled together; then one by one, with backoff.
const BULK_POLL_MS: u64 = 30 * 60_000;
/// How long a watch waits for the list before it checks whether its job is still needed.
const WAIT_MAX: Duration = Duration::from_secs(10);

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum WaitOutcome {
    Done(TaskResult),
    Open,
    /// The payment's status needs a request of its own.
    PollSingly,
}

/// Why a provider gets the payer's email address.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum AddressUse {
    /// The request fails without it.
    Receipt,
    /// The payment page would otherwise ask for it.
    Prefill,
}

impl PaymentStatus {
    /// The payment's final result, if it has one.
    fn result(self) -> Option<TaskResult> {
        match self {
            Self::Open | Self::Promised => None,
            Self::Held => Some(TaskResult::Held),
            Self::Paid => Some(TaskResult::Paid),
            Self::Declined => Some(TaskResult::Declined),
            Self::Lapsed => Some(TaskResult::Lapsed),
        }
    }
}

impl RefundStatus {
    fn result(self) -> Option<TaskResult> {
        match self {
            Self::NotYet => None,
            Self::Sent => Some(TaskResult::Paid),
            Self::WithBank => Some(TaskResult::WithBank),
            Self::NoFunds => Some(TaskResult::NoFunds),
            Self::TryLater => Some(TaskResult::TryLater),
            Self::Rejected => Some(TaskResult::Declined),
        }
    }
}

/// Keeps one attempt of each retried refund: a successful one, or else the last. The input is newest first.
fn latest_attempts(tries: Vec<ProviderRefund>) -> Vec<ProviderRefund> {
    let mut refunds: Vec<ProviderRefund> = Vec::new();
    for refund in tries {
        let is_same_refund = |earlier: &&mut ProviderRefund| {
            refund.refund_id.is_some() && earlier.refund_id == refund.refund_id
        };
        match refunds.iter_mut().find(is_same_refund) {
            Some(earlier) => {
                if earlier.state == ProviderRefundState::Failed
                    && refund.state != ProviderRefundState::Failed
                {
                    *earlier = refund;
                }
            }
            None => refunds.push(refund),
        }
    }
    refunds
}

impl ConfiguredProvider {
    /// Closes a payment page if possible, and returns the payment's status.
    async fn close(&self, reference: &str) -> Result<PaymentStatus, RequestError> {
        let status = match &self.provider.with_urgency(Urgency::End) {
            Provider::Plain(provider) => {
                provider.close(reference).await?;
                // The user may have paid at that moment.
                provider.status(reference).await?
            }
            Provider::Stripe(provider) => provider.close(reference).await?,
            // YooKassa cannot cancel a pending payment, which expires by itself.
            Provider::YooKassa(provider) => provider.status(reference).await?,
        };
        self.end_watch(reference, status);
        Ok(status)
    }

    async fn end(&self, reference: &str) -> Result<TaskResult, RequestError> {
        let status = self.close(reference).await?;
        Ok(status.result().unwrap_or(TaskResult::Left))
    }

    /// Passes a final status to the job that watches the payment.
    fn end_watch(&self, reference: &str, status: PaymentStatus) {
        if let Some(open_payments) = &self.open_payments
            && status.result().is_some()
        {
            open_payments.report(reference, status);
        }
    }

    /// Captures or releases a card hold. A provider rejects the request if that was done before or the hold has lapsed, so the payment's
    /// status afterwards decides.
    async fn end_hold(
        &self,
        (ids, reference): (PaymentIds<'_>, &str),
        end: HoldEnd,
    ) -> Result<Option<TaskResult>, RequestError> {
        let provider = &self.provider.with_urgency(Urgency::Refund);
        let response = match dispatch!(provider, api => api.end_hold((ids, reference), end).await) {
            response @ (Ok(()) | Err(RequestError::Rejected { .. })) => response,
            Err(error) => return Err(error),
        };
        match dispatch!(provider, api => api.status(reference).await)? {
            PaymentStatus::Paid => Ok(Some(TaskResult::Paid)),
            PaymentStatus::Declined | PaymentStatus::Lapsed => Ok(Some(TaskResult::Lapsed)),
            PaymentStatus::Open | PaymentStatus::Promised | PaymentStatus::Held => {
                response.map(|()| None)
            }
        }
    }

    async fn watch(
        &self,
        reference: &str,
        is_promised: bool,
        is_expired: bool,
    ) -> Result<Option<TaskResult>, RequestError> {
        let provider = &self.provider.with_urgency(match is_expired {
            true => Urgency::End,
            false => Urgency::Watch,
        });
        // An overdue page is rarely paid, and Stripe's response to closing it has the status.
        let closes_first = is_expired && !is_promised && matches!(provider, Provider::Stripe(_));
        let status = match closes_first {
            true => self.close(reference).await?,
            false => dispatch!(provider, api => api.status(reference).await)?,
        };
        match status {
            PaymentStatus::Open if closes_first => Ok(Some(TaskResult::Left)),
            PaymentStatus::Open if is_expired => self.end(reference).await.map(Some),
            PaymentStatus::Promised if !is_promised => Ok(Some(TaskResult::Promised)),
            // The deadline has passed, but a pending bank payment cannot be cancelled.
            PaymentStatus::Promised if is_expired => Ok(Some(TaskResult::Left)),
            status => Ok(status.result()),
        }
    }

    async fn check_on_return(&self, reference: &str) -> Result<Option<TaskResult>, RequestError> {
        let provider = &self.provider.with_urgency(Urgency::BuyerReturned);
        // When many buyers return at once, one list may serve them all before their own requests have a turn.
        let list = self
            .open_payments
            .as_ref()
            .filter(|_| !provider.has_rate_budget());
        let listed = async {
            let status = list?.wait_urgently(reference).await;
            status.filter(|status| status.result().is_some())
        };
        let queried = async { dispatch!(provider, api => api.status(reference).await) };
        let status = tokio::select! {
            Some(status) = listed => status,
            status = Box::pin(queried) => status?,
        };
        self.end_watch(reference, status);
        Ok(Some(status.result().unwrap_or(TaskResult::NotYet)))
    }

    async fn poll_refund(
        &self,
        reference: &str,
        refund_id: Uuid,
    ) -> Result<Option<TaskResult>, RequestError> {
        let provider = &self.provider.with_urgency(Urgency::Review);
        let refunds = dispatch!(provider, api => api.refunds(reference).await)?;
        let mut refunds = latest_attempts(refunds).into_iter();
        let refund = refunds.find(|refund| refund.refund_id == Some(refund_id));
        match refund.map(|refund| refund.state) {
            Some(ProviderRefundState::WithBank) => Ok(None),
            Some(state) => Ok(RefundStatus::from(state).result()),
            None => Err(RequestError::Retryable(format!(
                "refund {refund_id} is not there"
            ))),
        }
    }

    async fn review(&self, reference: &str) -> Result<Reversals, RequestError> {
        let gone = match &self.provider.with_urgency(Urgency::Review) {
            Provider::Plain(provider) => provider.refunds_and_disputes(reference).await?,
            Provider::Stripe(provider) => provider.refunds_and_disputes(reference).await?,
            Provider::YooKassa(provider) => Reversals {
                refunds: provider.refunds(reference).await?,
                disputes: Vec::new(),
            },
        };
        Ok(Reversals {
            refunds: latest_attempts(gone.refunds),
            ..gone
        })
    }

    async fn pay_out(
        &self,
        ids: PaymentIds<'_>,
        money: Money,
    ) -> Result<Option<TaskResult>, RequestError> {
        let Provider::Plain(provider) = &self.provider else {
            return Err(RequestError::rejected("nobody pays out"));
        };
        Ok(match provider.pay_out(ids, money).await? {
            PaymentStatus::Open | PaymentStatus::Promised | PaymentStatus::Held => None,
            PaymentStatus::Paid => Some(TaskResult::Paid),
            PaymentStatus::Declined | PaymentStatus::Lapsed => Some(TaskResult::Declined),
        })
    }

    /// Attempts a task once. Returns `None` if it has no result yet.
    async fn run_task(
        &self,
        (task, reference): (&Task, &str),
        (ids, now): (PaymentIds<'_>, Timestamp),
        (return_url, address): (&str, Option<&str>),
    ) -> Result<Option<TaskResult>, RequestError> {
        match task {
            Task::Open {
                money,
                what,
                until,
                items,
                may_take_days,
                is_hold,
                ..
            } => {
                let new_payment = NewPayment {
                    ids,
                    money: *money,
                    what: what.as_deref().unwrap_or("Payment"),
                    items,
                    until: *until,
                    may_take_days: *may_take_days,
                    is_hold: *is_hold,
                    address,
                    return_url,
                };
                let provider = &self.provider.with_urgency(Urgency::Open);
                let page = dispatch!(provider, api => api.open(&new_payment).await)?;
                let CheckoutPage { reference, url } = page;
                let reference = match self.name {
                    "" => reference,
                    name => format!("{name}:{reference}"),
                };
                let receipt_due = match provider {
                    Provider::YooKassa(provider) => provider.owes_receipt(),
                    _ => false,
                };
                Ok(Some(TaskResult::Opened {
                    reference,
                    url,
                    receipt_due,
                }))
            }
            Task::Watch {
                until, is_promised, ..
            } => {
                let is_expired = until.is_some_and(|until| until <= now);
                self.watch(reference, *is_promised, is_expired).await
            }
            Task::Close { .. } => self.end(reference).await.map(Some),
            Task::Capture { .. } => self.end_hold((ids, reference), HoldEnd::Capture).await,
            Task::Release { .. } => self.end_hold((ids, reference), HoldEnd::Release).await,
            Task::Look { .. } => self.check_on_return(reference).await,
            Task::Refund {
                refund_id,
                money,
                items,
                ..
            } => {
                let new_refund = NewRefund {
                    ids,
                    reference,
                    refund_id: *refund_id,
                    money: *money,
                    items,
                    address,
                };
                let provider = &self.provider.with_urgency(Urgency::Refund);
                let status = dispatch!(provider, api => api.send_refund(&new_refund).await)?;
                Ok(status.result())
            }
            Task::Follow { refund_id, .. } => self.poll_refund(reference, *refund_id).await,
            Task::Review { .. } => {
                let gone = self.review(reference).await?;
                Ok(Some(TaskResult::Reviewed(gone)))
            }
            Task::Receipt { money, items, .. } => {
                let is_issued = match &self.provider.with_urgency(Urgency::Refund) {
                    Provider::YooKassa(provider) => {
                        provider
                            .issue_final_receipt((ids, reference), (*money, items), address)
                            .await?
                    }
                    _ => true,
                };
                Ok(Some(match is_issued {
                    true => TaskResult::Paid,
                    false => TaskResult::Declined,
                }))
            }
            Task::PayOut { money, .. } => self.pay_out(ids, *money).await,
        }
    }
}

/// The provider's ID of a task's payment, if it has one.
fn reference(task: &Task) -> Option<&str> {
    match task {
        Task::Open { .. } | Task::PayOut { .. } => None,
        Task::Watch { reference, .. }
        | Task::Close { reference, .. }
        | Task::Capture { reference, .. }
        | Task::Release { reference, .. }
        | Task::Look { reference, .. }
        | Task::Refund { reference, .. }
        | Task::Follow { reference, .. }
        | Task::Review { reference, .. }
        | Task::Receipt { reference, .. } => Some(reference),
    }
}

/// A one-word name of a task's request.
const fn request_kind(task: &Task) -> &'static str {
    match task {
        Task::Open { .. } => "open",
        Task::Watch { .. } => "watch",
        Task::Close { .. } => "close",
        Task::Capture { .. } => "capture",
        Task::Release { .. } => "release",
        Task::Look { .. } => "look",
        Task::Refund { .. } => "refund",
        Task::Follow { .. } => "follow",
        Task::Review { .. } => "review",
        Task::Receipt { .. } => "receipt",
        Task::PayOut { .. } => "payout",
    }
}

impl Providers {
    /// The provider of a task, and its ID of the payment.
    fn provider_of<'a>(&self, task: &'a Task) -> Result<(&ConfiguredProvider, &'a str), Attempt> {
        if let Some(reference) = reference(task) {
            return self.by_reference(reference).ok_or_else(|| {
                let text = "the payment is of a provider that is not configured any more";
                Attempt::Rejected(text.to_owned())
            });
        }
        let entry = match task {
            Task::Open { money, .. } => self.for_currency(money.currency),
            _ => self.all.iter().find(|entry| entry.name.is_empty()),
        };
        entry.map(|entry| (entry, "")).ok_or_else(|| {
            tracing::warn!(payment = %task.payment_id(), "no configured provider accepts this payment; see [payments]");
            Attempt::Done(TaskResult::Declined)
        })
    }

    /// The user whose email address a task passes to its provider. `owner` is the wallet's owner, for a task of a wallet.
    pub(crate) fn addressee(
        &self,
        task: &Task,
        owner: Option<UserId>,
    ) -> Option<(UserId, AddressUse)> {
        let (entry, _) = self.provider_of(task).ok()?;
        let address_use = match (&entry.provider, task) {
            (Provider::YooKassa(provider), _) if provider.issues_receipts() => AddressUse::Receipt,
            (Provider::Stripe(_), Task::Open { .. }) => AddressUse::Prefill,
            _ => return None,
        };
        let buyer = match task {
            Task::Open { buyer, .. } | Task::Refund { buyer, .. } => buyer.or(owner),
            Task::Receipt { buyer, .. } => Some(*buyer),
            _ => None,
        };
        Some((buyer?, address_use))
    }

    /// Whether a task must reach its provider even if its order has ended. The plain protocol promises to repeat a request until it
    /// is answered: an attempt whose response was lost, also a former leader's, may have started a payment that needs no page.
    pub(crate) fn must_send(&self, task: &Task) -> bool {
        let Task::Open { money, .. } = task else {
            return false;
        };
        self.for_currency(money.currency)
            .is_some_and(|entry| matches!(entry.provider, Provider::Plain(_)))
    }

    /// Books the next poll of a single payment, and returns its least delay.
    pub(crate) fn book_poll(&self, task: &Task) -> Option<Duration> {
        let (entry, _) = self.provider_of(task).ok()?;
        Some(
            entry
                .polls
                .book(entry.provider.budget()?.limits(), Instant::now()),
        )
    }

    /// The URL to return to after paying. For a sale, it is the sale's page on the host of `payments.return_url`.
    fn return_url_for(&self, (domain, entity): (PaymentDomain, Uuid), task: &Task) -> String {
        let page = match (domain, task) {
            (
                PaymentDomain::Sale,
                Task::Open {
                    may_take_days: true,
                    ..
                },
            ) => "invoice",
            (PaymentDomain::Sale, _) => "catalogue",
            _ => return self.return_url.clone(),
        };
        let (scheme, rest) = self.return_url.split_once("://").unwrap_or_default();
        let host = rest.split(['/', '?', '#']).next().unwrap_or_default();
        format!("{scheme}://{host}/{page}/{entity}")
    }

    /// Attempts a task of an order once.
    #[cfg(test)]
    pub(crate) async fn attempt(&self, job: JobAttempt, task: &Task) -> Attempt {
        self.attempt_for(job, (PaymentDomain::Order, task), None)
            .await
    }

    /// Attempts a task once. `address` is the buyer's email address.
    pub(crate) async fn attempt_for(
        &self,
        job: JobAttempt,
        (domain, task): (PaymentDomain, &Task),
        address: Option<&str>,
    ) -> Attempt {
        let (entry, reference) = match self.provider_of(task) {
            Ok(found) => found,
            Err(attempt) => return attempt,
        };
        let key = format!("{}-{}", job.key, job.failures / ATTEMPTS_PER_KEY);
        let ids = PaymentIds {
            entity: job.entity,
            payment_id: task.payment_id(),
            job_key: job.key,
            key: &key,
        };
        let return_url = self.return_url_for((domain, job.entity), task);
        let to = (return_url.as_str(), address);
        let began = Instant::now();
        let done = entry.run_task((task, reference), (ids, job.now), to).await;
        entry.record(request_kind(task), began, &done);
        if matches!(task, Task::Open { .. }) && done != Err(RequestError::Busy) {
            let has_failed = matches!(done, Err(RequestError::Retryable(_)));
            entry.page_failures.record(has_failed, Instant::now());
            entry
                .pages_opened
                .fetch_add(u32::from(done.is_ok()), Ordering::Relaxed);
        }
        match done {
            Ok(Some(result)) => Attempt::Done(result),
            Ok(None) => Attempt::NotYet,
            Err(RequestError::Busy) => Attempt::Busy,
            Err(RequestError::Retryable(why)) => Attempt::Failed(why),
            Err(RequestError::Rejected { why, .. }) => {
                tracing::warn!(payment = %task.payment_id(), why, "a payment provider rejected a request");
                match task {
                    Task::Open { .. }
                    | Task::Refund { .. }
                    | Task::Receipt { .. }
                    | Task::PayOut { .. } => Attempt::Done(TaskResult::Declined),
                    // A rejection says nothing about the payment's status, which is still needed.
                    _ => Attempt::Rejected(why),
                }
            }
        }
    }

    /// Whether the open payments of a task's provider are polled in bulk.
    pub(crate) fn polls_in_bulk(&self, task: &Task) -> bool {
        let found = self.provider_of(task);
        found.is_ok_and(|(entry, _)| entry.open_payments.is_some())
    }

    /// Waits for a payment to end, at a provider whose open payments are polled together. `since` is the start of its polling.
    pub(crate) async fn wait(
        &self,
        task: &Task,
        (since, now): (Timestamp, Timestamp),
    ) -> WaitOutcome {
        let Task::Watch {
            reference,
            until,
            is_promised: false,
            ..
        } = task
        else {
            return WaitOutcome::PollSingly;
        };
        let Some((entry, reference)) = self.by_reference(reference) else {
            return WaitOutcome::PollSingly;
        };
        let left = until.map_or(WAIT_MAX, |until| {
            Duration::from_millis(until.millis_since(now))
        });
        let (Some(open_payments), false) = (&entry.open_payments, left.is_zero()) else {
            return WaitOutcome::PollSingly;
        };
        if now.millis_since(since) > BULK_POLL_MS {
            return WaitOutcome::PollSingly;
        }
        let ended = open_payments.wait(reference, since);
        match tokio::time::timeout(left.min(WAIT_MAX), ended).await.ok() {
            None | Some(PaymentStatus::Open) => WaitOutcome::Open,
            Some(PaymentStatus::Promised) => WaitOutcome::PollSingly,
            Some(status) => status.result().map_or(WaitOutcome::Open, WaitOutcome::Done),
        }
    }
}

#[cfg(test)]
mod tests {
    use app_rules::Currency;

    use super::*;

    #[test]
    fn a_refund_keeps_its_successful_attempt_or_else_the_last() {
        let currency = Currency::from_code("EUR").expect("known");
        let refund = |reference: &str, refund_id: Option<u128>, state| ProviderRefund {
            reference: reference.to_owned(),
            refund_id: refund_id.map(Uuid::from_u128),
            money: Money { minor: 1, currency },
            state,
        };
        let tries = vec![
            refund("re_6", None, ProviderRefundState::Failed),
            refund("re_5", Some(2), ProviderRefundState::Failed),
            refund("re_4", Some(1), ProviderRefundState::WithBank),
            refund("re_3", Some(1), ProviderRefundState::Failed),
            refund("re_2", Some(2), ProviderRefundState::Sent),
            refund("re_1", None, ProviderRefundState::Sent),
            refund("re_0", Some(2), ProviderRefundState::Failed),
        ];
        let refunds = latest_attempts(tries);
        let names: Vec<_> = refunds
            .iter()
            .map(|refund| refund.reference.as_str())
            .collect();
        assert_eq!(names, ["re_6", "re_2", "re_4", "re_1"]);
    }
}
