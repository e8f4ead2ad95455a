//! Polls open payments in bulk: one page of a provider's list covers a hundred payments.
//!
//! Jobs that watch a payment wait here. The list is polled as long as any job waits, and less often as the payments age.
//! Lists are sorted by creation, newest first, and in a large on-sale have hundreds of pages. One loop therefore reads the newest
//! pages often, and another continues from there to the oldest watched payment.

use std::collections::BTreeMap;
use std::time::Duration;

use grid::time::now;
use grid_core::Timestamp;
use parking_lot::Mutex;
use tokio::sync::{Notify, mpsc, watch};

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
/// The pages that each poll reads.
const RECENT_PAGES_MAX: usize = 20;
/// The further pages that are read. A payment beyond them is found by its webhook, at its buyer's return, or at its deadline.
const OLDER_PAGES_MAX: usize = 2_000;
/// The pause after reading those further pages.
const OLDER_PAUSE: Duration = Duration::from_secs(10);

/// One page of a provider's list of payments.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct StatusPage {
    pub(crate) statuses: Vec<(String, PaymentStatus)>,
    /// The cursor of the next page, if there is one.
    pub(crate) next: Option<String>,
}

/// The earliest creation time to list, in Unix seconds, and a page's cursor.
pub(crate) type ListPosition = (i64, Option<String>);

#[derive(Debug)]
struct OpenPayment {
    since: Timestamp,
    waiting: usize,
    status: watch::Sender<PaymentStatus>,
}

/// The watched payments of one provider. The outbox's queue of watches bounds their number.
#[derive(Debug)]
pub(crate) struct OpenPayments {
    open: Mutex<BTreeMap<String, OpenPayment>>,
    first_waiter: Notify,
    /// Requests a poll before the next scheduled one.
    poll_now: Notify,
    has_webhooks: bool,
}

/// Registers a waiter until it is dropped.
struct WaiterGuard<'a>(&'a OpenPayments, &'a str);

impl Drop for WaiterGuard<'_> {
    fn drop(&mut self) {
        let mut all = self.0.open.lock();
        if let Some(open) = all.get_mut(self.1) {
            open.waiting -= 1;
            if open.waiting == 0 {
                all.remove(self.1);
            }
        }
    }
}

impl OpenPayments {
    pub(crate) fn new(has_webhooks: bool) -> Self {
        Self {
            open: Mutex::default(),
            first_waiter: Notify::new(),
            poll_now: Notify::new(),
            has_webhooks,
        }
    }

    /// Waits until a payment is no longer open. `since` is the start of its polling.
    pub(crate) async fn wait(&self, reference: &str, since: Timestamp) -> PaymentStatus {
        let mut status = {
            let mut all = self.open.lock();
            if all.is_empty() {
                self.first_waiter.notify_one();
            }
            let open = all
                .entry(reference.to_owned())
                .or_insert_with(|| OpenPayment {
                    since,
                    waiting: 0,
                    status: watch::Sender::new(PaymentStatus::Open),
                });
            open.waiting += 1;
            open.status.subscribe()
        };
        let _waiting = WaiterGuard(self, reference);
        let ended = status
            .wait_for(|status| *status != PaymentStatus::Open)
            .await;
        ended.map_or(PaymentStatus::Open, |status| *status)
    }

    /// Has the list read now, and waits until a payment is no longer open. Returns `None` at once if no job watches the payment.
    pub(crate) async fn wait_urgently(&self, reference: &str) -> Option<PaymentStatus> {
        let since = self.open.lock().get(reference)?.since;
        self.poll_now.notify_one();
        Some(self.wait(reference, since).await)
    }

    /// Passes a payment's status to its waiters, which then need no request of their own.
    pub(crate) fn report(&self, reference: &str, status: PaymentStatus) {
        if status != PaymentStatus::Open
            && let Some(open) = self.open.lock().get(reference)
        {
            open.status.send_replace(status);
        }
    }

    /// The opening times of the oldest and the newest watched payment, and the number of watched payments.
    fn span(&self) -> Option<(Timestamp, Timestamp, usize)> {
        let all = self.open.lock();
        let times = || all.values().map(|open| open.since);
        Some((times().min()?, times().max()?, all.len()))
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

    /// Reads pages of the list, and notifies the waiters after each. Returns the next position if it stopped at `pages_max`.
    async fn read<F>(
        &self,
        (since_s, mut cursor): ListPosition,
        pages_max: usize,
        list: &impl Fn(ListPosition) -> F,
    ) -> Option<ListPosition>
    where
        F: Future<Output = Result<StatusPage, RequestError>>,
    {
        for _ in 0..pages_max {
            if self.open.lock().is_empty() {
                return None;
            }
            // `list` reports its errors, and the next poll starts again.
            let page = list((since_s, cursor)).await.ok()?;
            for (reference, status) in page.statuses {
                self.report(&reference, status);
            }
            cursor = Some(page.next?);
        }
        Some((since_s, cursor))
    }

    /// Polls the list whenever there are waiters. Never returns.
    pub(crate) async fn poll<F>(&self, list: impl Fn(ListPosition) -> F)
    where
        F: Future<Output = Result<StatusPage, RequestError>>,
    {
        let (older_from, mut requested) = mpsc::channel(1);
        let recent = async {
            loop {
                let Some((oldest, newest, count)) = self.span() else {
                    self.first_waiter.notified().await;
                    continue;
                };
                let since_s = (oldest.as_millis() / 1_000) as i64 - OPENED_BEFORE_S;
                if let Some(rest) = self.read((since_s, None), RECENT_PAGES_MAX, &list).await {
                    // It is full while the older pages are being read, and a later poll requests them again.
                    let _ = older_from.try_send(rest);
                }
                let pause = self.pause(newest, count, now());
                let _ = tokio::time::timeout(pause, self.poll_now.notified()).await;
            }
        };
        let older = async {
            while let Some(position) = requested.recv().await {
                self.read(position, OLDER_PAGES_MAX, &list).await;
                tokio::time::sleep(OLDER_PAUSE).await;
                // Newer payments have moved the end of the recent pages since that request.
                let _ = requested.try_recv();
            }
        };
        tokio::select! {
            () = recent => {}
            () = older => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt as _;

    use super::*;

    #[tokio::test]
    async fn polling_finds_a_payment_behind_thousands_of_newer_ones() {
        let open_payments = OpenPayments::new(false);
        let since = Timestamp::from_millis(600_000);
        let list = |(since_s, cursor): ListPosition| async move {
            assert_eq!(since_s, 600 - OPENED_BEFORE_S);
            let page: usize = cursor.map_or(0, |cursor| cursor.parse().expect("a number"));
            Ok(StatusPage {
                statuses: vec![
                    (format!("cs_{page}"), PaymentStatus::Paid),
                    ("unpaid".to_owned(), PaymentStatus::Open),
                ],
                next: (page < 70).then(|| (page + 1).to_string()),
            })
        };
        let [new, old, unpaid] =
            ["cs_0", "cs_70", "unpaid"].map(|one| open_payments.wait(one, since));
        tokio::select! {
            biased;
            _ = unpaid => panic!("the payment is still open"),
            found = async { tokio::join!(new, old) } => {
                assert_eq!(found, (PaymentStatus::Paid, PaymentStatus::Paid));
            }
            () = open_payments.poll(list) => panic!("polling never ends"),
        }
        assert_eq!(open_payments.span(), None);
    }

    #[tokio::test]
    async fn a_returning_buyer_triggers_a_poll_and_shares_the_status_with_the_watch() {
        let open_payments = OpenPayments::new(true);
        assert_eq!(open_payments.wait_urgently("cs_1").await, None);
        let mut watch = Box::pin(open_payments.wait("cs_1", now()));
        let mut buyer = Box::pin(open_payments.wait_urgently("cs_1"));
        assert_eq!(watch.as_mut().now_or_never(), None);
        assert_eq!(buyer.as_mut().now_or_never(), None);
        assert!(open_payments.poll_now.notified().now_or_never().is_some());
        open_payments.report("cs_1", PaymentStatus::Paid);
        assert_eq!(
            (watch.await, buyer.await),
            (PaymentStatus::Paid, Some(PaymentStatus::Paid))
        );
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
