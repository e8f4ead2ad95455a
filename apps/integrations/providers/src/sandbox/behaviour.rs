//! The sandbox's configurable behaviour: automatic payments and injected faults.
//!
//! The outcome of a payment or refund derives from its reference, and the failure of a request from its number.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use app_rules::payments::payment::ProviderRefundState;
use parking_lot::Mutex;
use ring::digest;
use serde::{Deserialize, Serialize};

use super::ledger::ScheduledState;
use super::webhooks::WebhookEndpoint;
use crate::payments::plain::State;

/// A bank's default delay, in ms: short enough for a user to watch.
const SLOW_BANK_MS: u64 = 5_000;

/// The outcomes of payments that no user completes on the page.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
#[serde(default, deny_unknown_fields)]
pub struct Behaviour {
    /// The delay until a payment completes automatically. Without it, the payer chooses on the page.
    pub pays_after_ms: Option<u64>,
    /// The percentage of payments that are declined.
    pub declines_percent: u8,
    /// The percentage of payments that complete late.
    pub late_percent: u8,
    /// The delay of a late payment.
    pub late_ms: u64,
    /// The percentage of requests that take effect, but get an error response.
    pub fails_percent: u8,
    /// The duration of a simulated outage.
    pub away_ms: u64,
    pub refuses_refunds: bool,
    /// Whether refunds are rejected for a reason that may pass.
    pub defers_refunds: bool,
    /// The receiver of webhooks.
    pub news: Option<WebhookEndpoint>,
    /// The percentage of webhooks that are sent twice.
    pub repeats_percent: u8,
    /// The percentage of webhooks that are sent out of order.
    pub news_late_percent: u8,
    pub banks: Banks,
    pub refunds: Refunds,
    /// Refunds that are made in the provider's dashboard.
    pub elsewhere: DashboardRefunds,
    /// Chargebacks by the payers' banks.
    pub disputes: Disputes,
    pub answers: ResponseFaults,
    #[serde(skip)]
    started: Option<Instant>,
    #[serde(skip)]
    requests: Arc<Requests>,
}

/// Banks that confirm a payment later.
#[derive(Clone, Copy, Debug, Default, Deserialize, Serialize)]
#[serde(default, deny_unknown_fields)]
pub struct Banks {
    /// The percentage of payments of this kind, if the operator accepts them.
    pub slow_percent: u8,
    /// The delay until the bank confirms.
    pub slow_ms: Option<u64>,
    /// Whether to make such payments even if the operator does not accept them.
    pub unasked: bool,
}

/// The outcomes of refunds that the grid orders.
#[derive(Clone, Copy, Debug, Default, Deserialize, Serialize)]
#[serde(default, deny_unknown_fields)]
pub struct Refunds {
    /// The percentage of refunds that are first pending at the bank.
    pub with_bank_percent: u8,
    /// How long such a refund is pending.
    pub with_bank_ms: u64,
    /// The percentage of refunds that bounce: pending ones instead of succeeding, the others after succeeding.
    pub come_back_percent: u8,
    /// The delay until a successful refund bounces.
    pub come_back_ms: u64,
    /// The percentage that fails because the operator's balance is too low.
    pub no_funds_percent: u8,
    /// How long the balance stays too low, from when this behaviour was set.
    pub no_funds_ms: u64,
}

/// Refunds that the grid did not order.
#[derive(Clone, Copy, Debug, Default, Deserialize, Serialize)]
#[serde(default, deny_unknown_fields)]
pub struct DashboardRefunds {
    /// The percentage of payments that are refunded in full.
    pub percent: u8,
    /// The delay after the payment.
    pub after_ms: u64,
}

/// Chargebacks.
#[derive(Clone, Copy, Debug, Default, Deserialize, Serialize)]
#[serde(default, deny_unknown_fields)]
pub struct Disputes {
    /// The percentage of payments that are disputed.
    pub percent: u8,
    /// The delay after the payment.
    pub after_ms: u64,
    /// The delay until the decision. Without it, a request decides.
    pub decided_ms: Option<u64>,
    /// The percentage that the operator wins.
    pub won_percent: u8,
}

/// Faults that replace a response.
#[derive(Clone, Copy, Debug, Default, Deserialize, Serialize)]
#[serde(default, deny_unknown_fields)]
pub struct ResponseFaults {
    /// Requests a second; those beyond are answered with 429. 0 for any number.
    pub per_second: u32,
    /// The percentage of requests that have no effect, and get an HTML error page.
    pub pages_percent: u8,
    /// The percentage of responses with an undocumented status.
    pub unknown_percent: u8,
}

/// Request counters.
#[derive(Debug, Default)]
struct Requests {
    changes: AtomicU64,
    answers: AtomicU64,
    states: AtomicU64,
    /// The start of the current second, and its number of requests.
    second: Mutex<Option<(Instant, u32)>>,
}

impl Requests {
    /// Selects a percentage of consecutive numbers, spread evenly.
    fn selects_next(counter: &AtomicU64, percent: u8) -> bool {
        let number = counter.fetch_add(1, Ordering::Relaxed);
        number * 37 % 100 < u64::from(percent)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct PlannedOutcome {
    pub(super) after_ms: u64,
    pub(super) choice: Choice,
    /// Whether the payment completes even after it was closed.
    pub(super) is_late: bool,
}

/// A user's action on the payment page.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Choice {
    pub(super) state: State,
    /// The delay until the bank confirms; `None` for an instant payment.
    pub(super) bank_ms: Option<u64>,
}

/// Whether a fault with this percentage applies. The same ID always gives the same result.
fn is_selected(number: &str, what: &str, percent: u8) -> bool {
    let drawn = digest::digest(&digest::SHA256, format!("{what} {number}").as_bytes());
    let drawn = drawn.as_ref().iter().take(4);
    drawn.fold(0, |sum, byte| (sum << 8) | u32::from(*byte)) % 100 < u32::from(percent)
}

impl Behaviour {
    pub(super) fn started(mut self) -> Self {
        self.started = Some(Instant::now());
        self
    }

    fn is_within(&self, ms: u64) -> bool {
        let started = self.started;
        started.is_some_and(|started| started.elapsed() < Duration::from_millis(ms))
    }

    pub(super) fn is_down(&self) -> bool {
        self.is_within(self.away_ms)
    }

    /// Whether this request is one too many in its second.
    pub(super) fn is_rate_limited(&self) -> bool {
        let limit = self.answers.per_second;
        if limit == 0 {
            return false;
        }
        let mut second = self.requests.second.lock();
        let now = Instant::now();
        let (began, count_in_second) = second
            .filter(|(began, _)| now.duration_since(*began) < Duration::from_secs(1))
            .unwrap_or((now, 0));
        *second = Some((began, count_in_second + 1));
        count_in_second >= limit
    }

    pub(super) fn responds_with_html(&self) -> bool {
        Requests::selects_next(&self.requests.answers, self.answers.pages_percent)
    }

    /// Whether this request is answered with an error.
    pub(super) fn fails_now(&self) -> bool {
        Requests::selects_next(&self.requests.changes, self.fails_percent)
    }

    pub(super) fn responds_with_unknown_status(&self) -> bool {
        Requests::selects_next(&self.requests.states, self.answers.unknown_percent)
    }

    pub(super) fn planned_outcome(
        &self,
        reference: &str,
        may_take_days: bool,
    ) -> Option<PlannedOutcome> {
        let after_ms = self.pays_after_ms?;
        let is_late = is_selected(reference, "late", self.late_percent);
        let is_slow = (may_take_days || self.banks.unasked)
            && is_selected(reference, "slow", self.banks.slow_percent);
        Some(PlannedOutcome {
            after_ms: if is_late { self.late_ms } else { after_ms },
            is_late,
            choice: Choice {
                state: match is_selected(reference, "declined", self.declines_percent) {
                    true => State::Declined,
                    false => State::Paid,
                },
                bank_ms: is_slow.then(|| self.bank_ms()),
            },
        })
    }

    /// The delay until a bank confirms a delayed payment.
    pub(super) fn bank_ms(&self) -> u64 {
        self.banks.slow_ms.unwrap_or(SLOW_BANK_MS)
    }

    /// Whether the operator's balance is too low for the refund with this ID from the grid.
    pub(super) fn lacks_funds_for(&self, refund_id: &str) -> bool {
        let refunds = &self.refunds;
        self.is_within(refunds.no_funds_ms)
            && is_selected(refund_id, "no funds", refunds.no_funds_percent)
    }

    /// The initial and the final status of a refund.
    pub(super) fn refund_states(
        &self,
        reference: &str,
        now_ms: i64,
    ) -> (
        ProviderRefundState,
        Vec<ScheduledState<ProviderRefundState>>,
    ) {
        use ProviderRefundState::{Failed, Sent, WithBank};
        let refunds = &self.refunds;
        let is_slow = is_selected(reference, "with bank", refunds.with_bank_percent);
        let comes_back = is_selected(reference, "comes back", refunds.come_back_percent);
        let after = |ms: u64, state| ScheduledState::new(now_ms, ms, state);
        match (is_slow, comes_back) {
            (false, false) => (Sent, Vec::new()),
            (false, true) => (Sent, vec![after(refunds.come_back_ms, Failed)]),
            (true, false) => (WithBank, vec![after(refunds.with_bank_ms, Sent)]),
            (true, true) => (WithBank, vec![after(refunds.with_bank_ms, Failed)]),
        }
    }

    /// The delay until a payment is refunded outside the grid, if it is.
    pub(super) fn dashboard_refund_after_ms(&self, reference: &str) -> Option<u64> {
        let DashboardRefunds { percent, after_ms } = self.elsewhere;
        is_selected(reference, "elsewhere", percent).then_some(after_ms)
    }

    /// The delay until a payment is disputed, if it is.
    pub(super) fn disputed_after_ms(&self, reference: &str) -> Option<u64> {
        let Disputes {
            percent, after_ms, ..
        } = self.disputes;
        is_selected(reference, "disputed", percent).then_some(after_ms)
    }

    /// Whether the operator wins a dispute.
    pub(super) fn is_won(&self, reference: &str) -> bool {
        is_selected(reference, "won", self.disputes.won_percent)
    }

    /// How often a webhook is sent, and whether it is sent out of order.
    pub(super) fn webhook_faults(&self, event: &str) -> (u8, bool) {
        let times = 1 + u8::from(is_selected(event, "twice", self.repeats_percent));
        (times, is_selected(event, "late", self.news_late_percent))
    }
}
