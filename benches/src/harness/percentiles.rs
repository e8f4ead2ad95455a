//! Exact percentiles of waiting times.

use std::fmt;
use std::time::Duration;

use serde::Serialize;

/// All are zero without a sample.
#[derive(Debug, Serialize)]
pub(crate) struct Percentiles {
    pub(crate) count: usize,
    pub(crate) p50_s: f64,
    pub(crate) p95_s: f64,
    pub(crate) p99_s: f64,
    pub(crate) max_s: f64,
}

impl Percentiles {
    pub(crate) fn of(mut times: Vec<Duration>) -> Self {
        times.sort_unstable();
        let at = |percent: usize| {
            let rank = (times.len() * percent).div_ceil(100).saturating_sub(1);
            times.get(rank).map_or(0.0, Duration::as_secs_f64)
        };
        Self {
            count: times.len(),
            p50_s: at(50),
            p95_s: at(95),
            p99_s: at(99),
            max_s: at(100),
        }
    }
}

impl fmt::Display for Percentiles {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            formatter,
            "p50 {:.2} s, p99 {:.2} s, max {:.2} s",
            self.p50_s, self.p99_s, self.max_s
        )
    }
}
