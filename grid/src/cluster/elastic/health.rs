//! Judges whether the autoscaler reaches its target, and whether its driver works. Pure: the caller supplies the time.

use super::autoscaler::Observation;
use super::load::DriverReport;
use super::policy::Policy;
use super::status::Assessment;

/// A driver's error is truncated to this.
pub const DRIVER_ERROR_CHARS_MAX: usize = 500;
/// A driver reports every five seconds, and one of its rounds can take twenty.
const DRIVER_SILENCE_MS_MAX: u64 = 30_000;
/// A resize stands still if the cluster map has not changed for this long.
const STANDSTILL_MS: u64 = 10_000;
/// Replaces [`STANDSTILL_MS`] during a move, because a large replica takes long to copy.
const MOVE_MS_MAX: u64 = 900_000;

/// The meta leader's timers. A new leader begins them again.
#[derive(Debug, Default)]
pub(super) struct Watchdog {
    /// The map's epoch, and since when a resize has waited at it.
    waiting: Option<(u64, u64)>,
    needs_driver_since_ms: Option<u64>,
}

impl Watchdog {
    /// Fails with the reason if the grid is not at its target, and gets no closer.
    pub(super) fn check_progress(
        &mut self,
        policy: &Policy,
        assessment: &Assessment,
        observed: Observation<'_>,
    ) -> Result<(), String> {
        let (running, wanted) = (observed.load.gateways, assessment.wanted.gateways);
        let gateways = (running < wanted).then(|| format!("{running} of {wanted} gateways run"));
        let lacks_nodes = observed.map.members().count() < assessment.wanted.nodes as usize;
        let limit_ms = match !lacks_nodes && observed.map.moving().is_some() {
            true => MOVE_MS_MAX,
            false => STANDSTILL_MS,
        };
        // A freeze ends by itself.
        let nodes = assessment
            .waiting
            .clone()
            .filter(|_| lacks_nodes || !policy.is_frozen);
        let before = self.waiting.take();
        let Some(reason) = nodes.or(gateways).filter(|_| policy.scaling.enabled) else {
            return Ok(());
        };
        let unchanged = before.filter(|(epoch, _)| *epoch == observed.map.epoch);
        let since_ms = unchanged.map_or(observed.now_ms, |(_, since_ms)| since_ms);
        self.waiting = Some((observed.map.epoch, since_ms));
        match observed.now_ms.saturating_sub(since_ms) < limit_ms {
            true => Ok(()),
            false => Err(reason),
        }
    }

    /// The driver's health; `None` if there is no driver, and none is overdue.
    pub(super) fn check_driver(
        &mut self,
        is_needed: bool,
        report: Option<DriverReport>,
        now_ms: u64,
    ) -> Option<Result<(), String>> {
        let is_recent = |at_ms: u64| now_ms.saturating_sub(at_ms) < DRIVER_SILENCE_MS_MAX;
        self.needs_driver_since_ms =
            is_needed.then_some(self.needs_driver_since_ms.unwrap_or(now_ms));
        if let Some(report) = report.filter(|report| is_recent(report.at_ms)) {
            return Some(report.error.map_or(Ok(()), Err));
        }
        let is_overdue = !is_recent(self.needs_driver_since_ms?);
        is_overdue
            .then(|| Err("the autoscaler is on, and no driver reports to the grid".to_owned()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_driver_is_missed_only_after_it_was_needed_and_silent_for_a_while() {
        let mut watchdog = Watchdog::default();
        let report = |error: Option<&str>| {
            Some(DriverReport {
                error: error.map(str::to_owned),
                at_ms: 200_000,
            })
        };
        assert_eq!(watchdog.check_driver(false, None, 0), None);
        assert_eq!(watchdog.check_driver(true, None, 100_000), None);
        assert!(watchdog.check_driver(true, None, 130_000).unwrap().is_err());
        assert_eq!(
            watchdog.check_driver(true, report(None), 200_000),
            Some(Ok(()))
        );
        assert_eq!(
            watchdog.check_driver(true, report(Some("403")), 201_000),
            Some(Err("403".to_owned()))
        );
        assert!(
            watchdog
                .check_driver(true, report(None), 230_000)
                .unwrap()
                .is_err()
        );
        assert_eq!(
            watchdog.check_driver(false, report(Some("403")), 231_000),
            None
        );
    }
}
