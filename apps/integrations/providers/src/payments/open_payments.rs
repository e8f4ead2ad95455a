//! Polls open payments in bulk: one page of a provider's list covers a hundred payments.
//!
//! Jobs that watch a payment wait here. The list is polled as long as any job waits, and less often as the payments age.

use std::collections::BTreeMap;
use std::time::Duration;

use grid_core::Timestamp;
use parking_lot::Mutex;
use tokio::sync::{Notify, watch};

use crate::net::service::RequestError;
use crate::payments::providers::PaymentStatus;

/// A page may have been opened this long before its polling began.
const OPENED_BEFORE_S: i64 = 120;
/// The shortest pause between polls. The pause is a thirtieth of the newest payment's age.
const PAUSE_MS: u64 = 1_000;
/// The longest pause, which applies to a single open payment.
const PAUSE_MS_MAX: u64 = 15_000;
/// The pause if the provider sends webhooks. Polling then only covers lost ones.
const PAUSE_MS_WITH_WEBHOOKS: u64 = 5_000;
const PAUSE_MS_MAX_WITH_WEBHOOKS: u64 = 60_000;
/// How long a returning buyer waits for the list.
const NEXT_POLL_TIMEOUT: Duration = Duration::from_secs(5);

#[derive(Clone, Copy, Debug)]
struct OpenPayment {
    since: Timestamp,
    waiting: usize,
    /// The status, once the payment is no longer open.
    status: Option<PaymentStatus>,
}

#[derive(Debug, Default)]
struct State {
    open: BTreeMap<String, OpenPayment>,
    /// The number of polls that have started.
    polls_started: u64,
}

/// The watched payments of one provider.
#[derive(Debug)]
pub(crate) struct OpenPayments {
    state: Mutex<State>,
    /// The number of the last finished poll.
    polls_finished: watch::Sender<u64>,
    first_waiter: Notify,
    /// Requests a poll before the next scheduled one.
    poll_now: Notify,
    has_webhooks: bool,
}

/// Registers a waiter until it is dropped.
struct WaiterGuard<'a>(&'a OpenPayments, &'a str);

impl Drop for WaiterGuard<'_> {
    fn drop(&mut self) {
        let mut state = self.0.state.lock();
        if let Some(open) = state.open.get_mut(self.1) {
            open.waiting -= 1;
            if open.waiting == 0 {
                state.open.remove(self.1);
            }
        }
    }
}

impl OpenPayments {
    pub(crate) fn new(has_webhooks: bool) -> Self {
        Self {
            state: Mutex::default(),
            polls_finished: watch::Sender::new(0),
            first_waiter: Notify::new(),
            poll_now: Notify::new(),
            has_webhooks,
        }
    }

    fn register<'a>(&'a self, reference: &'a str, since: Timestamp) -> WaiterGuard<'a> {
        let mut state = self.state.lock();
        if state.open.is_empty() {
            self.first_waiter.notify_one();
        }
        let new = OpenPayment {
            since,
            waiting: 0,
            status: None,
        };
        let open = state.open.entry(reference.to_owned()).or_insert(new);
        open.waiting += 1;
        WaiterGuard(self, reference)
    }

    fn status(&self, reference: &str) -> Option<PaymentStatus> {
        self.state.lock().open.get(reference)?.status
    }

    /// Waits until a payment is no longer open. Returns `None` on timeout.
    pub(crate) async fn wait(
        &self,
        reference: &str,
        since: Timestamp,
        timeout: Duration,
    ) -> Option<PaymentStatus> {
        let _waiting = self.register(reference, since);
        let mut polls_finished = self.polls_finished.subscribe();
        let waiting_for_status = async {
            loop {
                if let Some(status) = self.status(reference) {
                    return Some(status);
                }
                polls_finished.changed().await.ok()?;
            }
        };
        tokio::time::timeout(timeout, waiting_for_status)
            .await
            .ok()?
    }

    /// The status of a watched payment in the next reading of the list. Returns `None` if it is still open or unknown.
    pub(crate) async fn next_status(&self, reference: &str) -> Option<PaymentStatus> {
        let (open, polls_started) = {
            let state = self.state.lock();
            (*state.open.get(reference)?, state.polls_started)
        };
        if open.status.is_some() {
            return open.status;
        }
        let _waiting = self.register(reference, open.since);
        let mut polls_finished = self.polls_finished.subscribe();
        self.poll_now.notify_one();
        let polling = polls_finished.wait_for(|polls_finished| *polls_finished > polls_started);
        let _ = tokio::time::timeout(NEXT_POLL_TIMEOUT, polling).await;
        self.status(reference)
    }

    /// The opening times of the oldest and the newest watched payment, and the number of watched payments.
    fn span(&self) -> Option<(Timestamp, Timestamp, usize)> {
        let state = self.state.lock();
        let open = state.open.values().filter(|open| open.status.is_none());
        let (mut first, mut last, mut count) = (None, Timestamp::ZERO, 0);
        for OpenPayment { since, .. } in open {
            first = Some(first.map_or(*since, |first: Timestamp| first.min(*since)));
            last = last.max(*since);
            count += 1;
        }
        Some((first?, last, count))
    }

    fn pause(&self, newest: Timestamp, count: usize, now: Timestamp) -> Duration {
        let (least, most) = match self.has_webhooks {
            true => (PAUSE_MS_WITH_WEBHOOKS, PAUSE_MS_MAX_WITH_WEBHOOKS),
            // More payments share the cost of one request.
            false => (PAUSE_MS, (PAUSE_MS_MAX / count.max(1) as u64).max(PAUSE_MS)),
        };
        let open_ms = now.as_millis().saturating_sub(newest.as_millis());
        Duration::from_millis((open_ms / 30).clamp(least, most))
    }

    /// Reads the list once from `oldest` on, and notifies the waiters.
    async fn poll_once<F>(&self, oldest: Timestamp, list: &impl Fn(i64) -> F)
    where
        F: Future<Output = Result<Vec<(String, PaymentStatus)>, RequestError>>,
    {
        let polls_started = {
            let mut state = self.state.lock();
            state.polls_started += 1;
            state.polls_started
        };
        let since_s = (oldest.as_millis() / 1_000) as i64 - OPENED_BEFORE_S;
        let Ok(found) = list(since_s).await else {
            return;
        };
        let mut state = self.state.lock();
        for (reference, status) in found {
            if let Some(open) = state.open.get_mut(&reference)
                && status != PaymentStatus::Open
            {
                open.status = Some(status);
            }
        }
        drop(state);
        self.polls_finished.send_replace(polls_started);
    }

    /// Polls the list whenever there are waiters. Never returns.
    pub(crate) async fn poll<F>(&self, list: impl Fn(i64) -> F)
    where
        F: Future<Output = Result<Vec<(String, PaymentStatus)>, RequestError>>,
    {
        loop {
            let first_waiter = self.first_waiter.notified();
            let Some((oldest, newest, count)) = self.span() else {
                // The remaining waiters may already have their result.
                let _ = tokio::time::timeout(Duration::from_millis(PAUSE_MS), first_waiter).await;
                continue;
            };
            self.poll_once(oldest, &list).await;
            let pause = self.pause(newest, count, now());
            let _ = tokio::time::timeout(pause, self.poll_now.notified()).await;
        }
    }
}

fn now() -> Timestamp {
    let now_ms = jiff::Timestamp::now().as_millisecond();
    Timestamp::from_millis(u64::try_from(now_ms).unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use super::*;

    const LONG: Duration = Duration::from_secs(60);

    #[tokio::test]
    async fn one_poll_of_the_list_notifies_all_waiters() {
        let open_payments = OpenPayments::new(false);
        let since = Timestamp::from_millis(600_000);
        let [first, second, third] =
            ["cs_1", "cs_2", "cs_3"].map(|one| open_payments.wait(one, since, LONG));
        tokio::pin!(third);
        let list = |since_s| async move {
            assert_eq!(since_s, 600 - OPENED_BEFORE_S);
            let paid = |reference: &str| (reference.to_owned(), PaymentStatus::Paid);
            let open = ("cs_3".to_owned(), PaymentStatus::Open);
            Ok(vec![
                paid("cs_1"),
                paid("another grid's"),
                paid("cs_2"),
                open,
            ])
        };
        let polling = async {
            tokio::task::yield_now().await;
            assert_eq!(open_payments.span(), Some((since, since, 3)));
            open_payments.poll_once(since, &list).await;
        };
        let notified = async { tokio::join!(first, second, polling) };
        tokio::select! {
            biased;
            _ = &mut third => panic!("the third payment is still open"),
            (first, second, ()) = notified => {
                assert_eq!((first, second), (Some(PaymentStatus::Paid), Some(PaymentStatus::Paid)));
            }
        }
        assert_eq!(
            open_payments.span(),
            Some((since, since, 1)),
            "the others have gone"
        );
    }

    #[tokio::test]
    async fn a_returning_buyer_triggers_a_poll() {
        let open_payments = OpenPayments::new(true);
        assert_eq!(
            open_payments.next_status("cs_1").await,
            None,
            "the payment has no waiter"
        );
        let has_paid = Cell::new(false);
        let list = |_| {
            let status = match has_paid.get() {
                true => PaymentStatus::Paid,
                false => PaymentStatus::Open,
            };
            async move { Ok(vec![("cs_1".to_owned(), status)]) }
        };
        let _watched = open_payments.register("cs_1", now());
        let mut polls_finished = open_payments.polls_finished.subscribe();
        let returning_buyer = async {
            polls_finished.changed().await.expect("read once");
            has_paid.set(true);
            open_payments.next_status("cs_1").await
        };
        tokio::select! {
            () = open_payments.poll(list) => {}
            status = returning_buyer => assert_eq!(status, Some(PaymentStatus::Paid)),
        }
    }

    #[test]
    fn the_list_is_polled_less_often_with_few_payments_or_with_webhooks() {
        let pause = |has_webhooks, count, open_s: u64| {
            let now = Timestamp::from_millis(open_s * 1_000);
            let pause = OpenPayments::new(has_webhooks).pause(Timestamp::ZERO, count, now);
            pause.as_secs()
        };
        let alone = [0, 90, 3_600].map(|open_s| pause(false, 1, open_s));
        assert_eq!(alone, [1, 3, 15]);
        assert_eq!(pause(false, 1_000, 3_600), 1);
        assert_eq!([0, 3_600].map(|open_s| pause(true, 1_000, open_s)), [5, 60]);
    }
}
