//! Findings about deployed units: failed tasks, blocked receivers, changes and migrations that make no progress, and size.

use cli_shared::output::with_commas;
use processing_unit::units::limits::UNIT_BYTES_MAX;

use super::finding::{Finding, Severity};
use super::observations::{ListedUnit, Observations};
use crate::status::sizes::WARNING_PERCENT;

/// The limit rejects a write that would exceed it, so a full unit stays slightly below 100 %.
const FULL_PERCENT: u64 = 99;

pub(super) fn check(observed: &Observations, findings: &mut Vec<Finding>) {
    let Some(listing) = &observed.units else {
        return;
    };
    // Sums over different sets of partitions cannot be compared.
    let earlier = observed.earlier_units.iter();
    let earlier = earlier.filter(|earlier| earlier.unreachable == listing.unreachable);
    for unit in &listing.units {
        findings.extend(failed_tasks(unit));
        findings.extend(blocked_receivers(unit));
        findings.extend(near_limit(unit));
        let mut before = earlier.clone().flat_map(|earlier| &earlier.units);
        if let Some(before) = before.find(|before| before.status.unit == unit.status.unit) {
            findings.extend(waiting_change(unit, before, &listing.unreachable));
            findings.extend(stuck_migration(unit, before));
        }
    }
}

fn failed_tasks(ListedUnit { status, .. }: &ListedUnit) -> Option<Finding> {
    let name = &status.unit;
    (status.failed > 0).then(|| Finding {
        code: "unit_tasks_failed",
        severity: Severity::Warning,
        subject: format!("unit {name}"),
        cause: format!(
            "{} of its timers, messages and webhooks have failed, and wait for a deployment or an operator",
            with_commas(status.failed)
        ),
        evidence: Vec::new(),
        action: format!(
            "`grid unit failed {name}` lists them; deploy a fix, or repair the entity and run `grid unit retry {name}` or `grid unit discard {name}`"
        ),
    })
}

fn blocked_receivers(ListedUnit { status, .. }: &ListedUnit) -> Option<Finding> {
    let name = &status.unit;
    (!status.blocked.is_empty()).then(|| Finding {
        code: "unit_receiver_blocked",
        severity: Severity::Warning,
        subject: format!("unit {name}"),
        cause: "some receivers have too much failed or waiting work, so commands that send to them get `overloaded`".to_owned(),
        evidence: status.blocked.iter().cloned().collect(),
        action: format!(
            "see `grid unit failed {name}` and `grid outbox list`; repair the entity or correct the webhook's URL, then run `grid unit retry {name}`"
        ),
    })
}

fn near_limit(unit: &ListedUnit) -> Option<Finding> {
    let bytes = unit.fullest_partition_bytes;
    let (code, severity, cause) = match bytes.saturating_mul(100) / UNIT_BYTES_MAX {
        FULL_PERCENT.. => (
            "unit_full",
            Severity::Critical,
            "it has reached its byte limit in a partition, where calls that add data fail"
                .to_owned(),
        ),
        percent @ WARNING_PERCENT.. => (
            "unit_near_limit",
            Severity::Warning,
            format!(
                "it has used {percent} % of its byte limit in a partition; at 100 %, calls that add data fail"
            ),
        ),
        _ => return None,
    };
    Some(Finding {
        code,
        severity,
        subject: format!("unit {}", unit.status.unit),
        cause,
        evidence: vec![format!(
            "{} of {} bytes in its fullest partition",
            with_commas(bytes),
            with_commas(UNIT_BYTES_MAX)
        )],
        action: "have the unit delete rows that it no longer needs, for example with a timer, or use `grid unit delete`"
            .to_owned(),
    })
}

fn waiting_change(unit: &ListedUnit, before: &ListedUnit, unreachable: &[u32]) -> Option<Finding> {
    let pending = unit.pending.as_ref()?;
    // A partition confirms a removal only after it has deleted its entities.
    let is_deleting = pending.action == "remove" && unit.status.entities < before.status.entities;
    if unit.pending != before.pending || is_deleting {
        return None;
    }
    let name = &unit.status.unit;
    let awaited = pending.waits_for.iter();
    let names: Vec<_> = awaited.clone().map(|n| format!("partition {n}")).collect();
    let action = match awaited.clone().any(|n| unreachable.contains(n)) {
        true => "bring back the partitions without a leader, which `grid status` names; the change then continues".to_owned(),
        false => format!("check again with `grid unit describe {name}`; `grid unit retry {name}` repeats the current step"),
    };
    Some(Finding {
        code: "unit_change_waits",
        severity: Severity::Warning,
        subject: format!("unit {name}"),
        cause: format!(
            "a change ({}) waits for {}, and no other change of the unit can begin",
            pending.action,
            names.join(", ")
        ),
        evidence: vec![format!(
            "of {} partitions, {} stored the change and {} applied it",
            pending.partitions, pending.staged, pending.activated
        )],
        action,
    })
}

fn stuck_migration(unit: &ListedUnit, before: &ListedUnit) -> Option<Finding> {
    let (name, unmigrated) = (&unit.status.unit, unit.status.unmigrated);
    let is_stuck = unmigrated > 0 && unmigrated == before.status.unmigrated;
    (is_stuck && unit.pending.is_none()).then(|| Finding {
        code: "unit_migration_stuck",
        severity: Severity::Warning,
        subject: format!("unit {name}"),
        cause: format!(
            "{} of its entities stay unmigrated; if their migration fails, so do their calls",
            with_commas(unmigrated)
        ),
        evidence: Vec::new(),
        action: format!(
            "`grid unit logs {name}` has the errors; deploy a fixed migration, or run `grid unit rollback {name}`"
        ),
    })
}

#[cfg(test)]
mod tests {
    use processing_unit::units::{Progress, UnitStatus};

    use super::super::examine;
    use super::super::fixtures::{by_code, healthy};
    use super::super::observations::UnitListing;
    use super::*;

    /// A grid with one unit, which looks the same in both listings.
    fn with_unit(change: impl Fn(&mut ListedUnit)) -> Observations {
        let mut unit = ListedUnit {
            status: UnitStatus {
                unit: "parking".to_owned(),
                version: Some(2),
                entities: 10,
                ..UnitStatus::default()
            },
            fullest_partition_bytes: 1_000,
            pending: None,
        };
        change(&mut unit);
        let listing = Some(UnitListing {
            units: vec![unit],
            unreachable: Vec::new(),
        });
        Observations {
            earlier_units: listing.clone(),
            units: listing,
            ..healthy()
        }
    }

    fn latest(observed: &mut Observations) -> &mut UnitListing {
        observed.units.as_mut().expect("a listing")
    }

    fn with_pending(action: &str) -> Observations {
        with_unit(|unit| {
            unit.pending = Some(Progress {
                epoch: 3,
                action: action.to_owned(),
                digest: None,
                partitions: 4,
                staged: 2,
                activated: 0,
                waits_for: vec![2],
            });
        })
    }

    #[test]
    fn failed_tasks_are_reported_with_their_commands() {
        assert_eq!(examine(&with_unit(|_| {})), []);
        let observed = with_unit(|unit| unit.status.failed = 2);
        let finding = by_code(&observed, "unit_tasks_failed");
        assert_eq!(finding.subject, "unit parking");
        for command in ["failed", "retry", "discard"] {
            let command = format!("`grid unit {command} parking`");
            assert!(finding.action.contains(&command), "{finding:?}");
        }
    }

    #[test]
    fn a_blocked_receiver_is_named() {
        let observed = with_unit(|unit| unit.status.blocked = ["garage/north".to_owned()].into());
        assert_eq!(
            by_code(&observed, "unit_receiver_blocked").evidence,
            ["garage/north"]
        );
    }

    #[test]
    fn the_fullest_partition_decides_about_the_byte_limit() {
        let filled = |bytes| with_unit(|unit| unit.fullest_partition_bytes = bytes);
        assert_eq!(examine(&filled(UNIT_BYTES_MAX * 69 / 100)), []);
        let near = by_code(&filled(UNIT_BYTES_MAX * 3 / 4), "unit_near_limit");
        assert!(near.cause.contains("75 %"), "{near:?}");
        let full = by_code(&filled(UNIT_BYTES_MAX - 100), "unit_full");
        assert_eq!(full.severity, Severity::Critical);
    }

    #[test]
    fn a_change_is_reported_only_without_progress() {
        let mut observed = with_pending("deploy");
        let finding = by_code(&observed, "unit_change_waits");
        assert!(finding.cause.contains("partition 2"), "{finding:?}");
        assert!(finding.action.contains("grid unit retry"), "{finding:?}");

        latest(&mut observed).unreachable = vec![2];
        observed.earlier_units = observed.units.clone();
        let finding = by_code(&observed, "unit_change_waits");
        assert!(finding.action.contains("grid status"), "{finding:?}");

        let pending = latest(&mut observed).units[0].pending.as_mut();
        pending.expect("a change").staged = 3;
        assert_eq!(examine(&observed), []);

        let mut observed = with_pending("remove");
        latest(&mut observed).units[0].status.entities = 9;
        assert_eq!(examine(&observed), []);
    }

    #[test]
    fn a_migration_is_reported_only_without_progress() {
        let mut observed = with_unit(|unit| unit.status.unmigrated = 5);
        by_code(&observed, "unit_migration_stuck");
        latest(&mut observed).units[0].status.unmigrated = 4;
        assert_eq!(examine(&observed), []);
    }
}
