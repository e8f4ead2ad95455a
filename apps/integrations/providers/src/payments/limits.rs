//! The settings for providers' rate limits, and the queues and polling rates that follow from the limits.

use std::num::{NonZeroU16, NonZeroU32};
use std::time::{Duration, Instant};

use outbox::QueueSpec;
use parking_lot::Mutex;
use serde::Deserialize;

use crate::net::budget::Limits;

/// The most concurrent requests that a raised rate implies.
const CONCURRENT_IMPLIED_MAX: usize = 1_024;
/// A provider is down after this many consecutive failures to open a page.
const DOWN_AFTER_FAILURES: u32 = 3;
/// How long it stays down without another failure. This exceeds a request's timeout.
const DOWN_FOR: Duration = Duration::from_secs(15);
/// The share of an endpoint's rate for polling single payments.
const POLLING_SHARE: f64 = 0.1;
/// The longest that this share delays a poll. With more open payments, polling exceeds its share.
const POLL_DELAY_MAX: Duration = Duration::from_secs(15);

#[derive(Clone, Copy, Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct LimitSettings {
    pub(crate) stripe: ProviderLimits,
    pub(crate) yookassa: ProviderLimits,
    /// The one at `payments.provider_url`.
    pub(crate) provider: ProviderLimits,
}

impl grid_config::Section for LimitSettings {
    const KEY: &'static str = "payments.limits";

    fn risks(&self) -> Vec<(&'static str, &'static str)> {
        Vec::new()
    }
}

impl LimitSettings {
    /// The names of the providers for which a limit is set.
    pub(crate) fn providers(self) -> impl Iterator<Item = &'static str> {
        [
            ("stripe", self.stripe),
            ("yookassa", self.yookassa),
            ("provider", self.provider),
        ]
        .into_iter()
        .filter(|(_, limits)| *limits != ProviderLimits::default())
        .map(|(name, _)| name)
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct ProviderLimits {
    requests_per_second: Option<NonZeroU32>,
    endpoint_requests_per_second: Option<NonZeroU32>,
    concurrent_requests: Option<NonZeroU16>,
}

impl ProviderLimits {
    pub(crate) fn or(self, default: Limits) -> Limits {
        let rate =
            |set: Option<NonZeroU32>, default: f64| set.map_or(default, |rate| rate.get().into());
        // A raised rate can only be used with more requests in flight.
        let implied = self
            .requests_per_second
            .map_or(0, |rate| rate.get() as usize);
        let implied = implied.min(CONCURRENT_IMPLIED_MAX).max(default.concurrent);
        Limits {
            account: rate(self.requests_per_second, default.account),
            endpoint: rate(self.endpoint_requests_per_second, default.endpoint),
            concurrent: self
                .concurrent_requests
                .map_or(implied, |count| count.get().into()),
        }
    }
}

impl Limits {
    /// Runs only a few seconds' worth of jobs, because the checkout of another event waits behind the running ones.
    pub(crate) fn page_queue(self, name: &'static str) -> QueueSpec {
        let concurrency = (self.endpoint.min(self.account) * 4.0) as usize;
        QueueSpec::new(name, concurrency.clamp(8, 2_048)).fair()
    }
}

/// The consecutive failures to open a page, and the time of the last.
#[derive(Debug, Default)]
pub(crate) struct PageFailures(Mutex<Option<(u32, Instant)>>);

impl PageFailures {
    pub(crate) fn record(&self, has_failed: bool, now: Instant) {
        let mut failures = self.0.lock();
        let count = failures.map_or(0, |(count, _)| count);
        *failures = has_failed.then_some((count.saturating_add(1), now));
    }

    /// Whether the last attempts have failed, however long ago.
    pub(crate) fn is_failing(&self) -> bool {
        let failures = *self.0.lock();
        failures.is_some_and(|(count, _)| count >= DOWN_AFTER_FAILURES)
    }

    pub(crate) fn is_down(&self, now: Instant) -> bool {
        let failures = *self.0.lock();
        failures.is_some_and(|(count, at)| count >= DOWN_AFTER_FAILURES && now < at + DOWN_FOR)
    }
}

/// The time up to which polls of single payments are scheduled. The more payments are open, the less often each is polled.
#[derive(Debug, Default)]
pub(crate) struct PollSchedule(Mutex<Option<Instant>>);

impl PollSchedule {
    /// Books a poll, and returns its least delay.
    pub(crate) fn book(&self, limits: Limits, now: Instant) -> Duration {
        let mut booked_until = self.0.lock();
        let at = booked_until.unwrap_or(now).clamp(now, now + POLL_DELAY_MAX);
        let per_second = limits.endpoint.min(limits.account) * POLLING_SHARE;
        *booked_until = Some(at + Duration::from_secs_f64(1.0 / per_second));
        at - now
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const DEFAULT: Limits = Limits {
        account: 100.0,
        endpoint: 25.0,
        concurrent: 64,
    };

    #[test]
    fn settings_replace_single_limits_and_reject_zero_and_unknown_keys() {
        let parse = |text: &str| toml::from_str::<LimitSettings>(text);
        let raised =
            parse("[stripe]\nrequests_per_second = 300\nendpoint_requests_per_second = 200");
        let raised = raised.expect("valid");
        assert_eq!(Vec::from_iter(raised.providers()), ["stripe"]);
        let limits = raised.stripe.or(DEFAULT);
        assert_eq!(
            (limits.pages_per_minute(), limits.concurrent),
            (9_000.0, 300)
        );
        assert_eq!(raised.yookassa.or(DEFAULT), DEFAULT);
        assert!(parse("stripe.requests_per_second = 0").is_err());
        assert!(parse("stripe.pages = 1").is_err());
    }

    #[test]
    fn a_provider_is_down_from_the_third_failure_until_a_success_or_a_quiet_time() {
        let (failures, now) = (PageFailures::default(), Instant::now());
        let down = [true, true, true, false, true, true, true].map(|has_failed| {
            failures.record(has_failed, now);
            failures.is_down(now)
        });
        assert_eq!(down, [false, false, true, false, false, false, true]);
        assert!(!failures.is_down(now + DOWN_FOR));
    }

    #[test]
    fn many_open_payments_are_polled_less_often() {
        let (schedule, now) = (PollSchedule::default(), Instant::now());
        let delays: Vec<_> = (0..100)
            .map(|_| schedule.book(DEFAULT, now).as_secs())
            .collect();
        assert_eq!([delays[0], delays[11], delays[99]], [0, 4, 15]);
    }
}
