//! Service level objectives: the section `[gateway.objectives]`.

use serde::{Deserialize, Serialize};

/// A percentage with three decimal places.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "f64", into = "f64")]
pub struct Percent {
    thousandths: u32,
}

impl Percent {
    /// In thousandths of a percent, 100,000 at most.
    #[must_use]
    pub const fn thousandths(self) -> u32 {
        self.thousandths
    }
}

impl TryFrom<f64> for Percent {
    type Error = String;

    fn try_from(percent: f64) -> Result<Self, String> {
        if !(0.0..=100.0).contains(&percent) {
            return Err(format!(
                "a percentage must be between 0 and 100, not {percent}"
            ));
        }
        // The value is in range, so the cast loses only digits beyond the third decimal place.
        let thousandths = (percent * 1_000.0).round() as u32;
        Ok(Self { thousandths })
    }
}

impl From<Percent> for f64 {
    fn from(percent: Percent) -> Self {
        Self::from(percent.thousandths) / 1_000.0
    }
}

/// The objectives against which `grid report slo_by_day` measures each kind of request. They do not affect how requests are
/// served.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct ObjectiveSettings {
    /// The minimum share of requests without a server-side failure. Default 99.9 percent.
    pub available_percent: Percent,
    /// The latency up to which a response is in time. 1 to 60,000. Default 250 ms.
    pub latency_ms: u32,
    /// The minimum share of responses that are in time. Default 99 percent.
    pub in_time_percent: Percent,
}

impl Default for ObjectiveSettings {
    fn default() -> Self {
        Self {
            available_percent: Percent {
                thousandths: 99_900,
            },
            latency_ms: 250,
            in_time_percent: Percent {
                thousandths: 99_000,
            },
        }
    }
}

impl ObjectiveSettings {
    /// The longest latency that is measured, in milliseconds.
    pub const LATENCY_MS_MAX: u32 = 60_000;

    /// The first invalid setting, and the rule that it breaks.
    pub(crate) fn violation(&self) -> Option<(&'static str, String)> {
        let is_measured = (1..=Self::LATENCY_MS_MAX).contains(&self.latency_ms);
        let rule = || format!("between 1 and {}", Self::LATENCY_MS_MAX);
        (!is_measured).then(|| ("gateway.objectives.latency_ms", rule()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn percentages_keep_three_digits() {
        assert_eq!(
            Percent::try_from(99.95).map(Percent::thousandths),
            Ok(99_950)
        );
        assert_eq!(
            Percent::try_from(100.0).map(Percent::thousandths),
            Ok(100_000)
        );
        for wrong in [-0.1, 100.1, f64::NAN] {
            assert!(Percent::try_from(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn a_latency_objective_beyond_the_measured_range_is_rejected() {
        let is_rejected = |latency_ms| {
            let settings = ObjectiveSettings {
                latency_ms,
                ..ObjectiveSettings::default()
            };
            settings.violation().is_some()
        };
        assert_eq!(
            [0, 1, 60_000, 60_001].map(is_rejected),
            [true, false, false, true]
        );
    }
}
