//! Findings about deployed units and spaces: failed tasks, blocked receivers, work that makes no progress, indexes and size.

use cli_shared::output::with_commas;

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
        let first = findings.len();
        findings.extend(failed_tasks(unit));
        findings.extend(overdue_requests(unit));
        findings.extend(blocked_receivers(unit));
        findings.extend(near_limit(unit));
        findings.extend(entity_near_limit(unit));
        findings.extend(incomplete_indexes(unit));
        let mut before = earlier.clone().flat_map(|earlier| &earlier.units);
        if let Some(before) = before.find(|before| before.status.unit == unit.status.unit) {
            findings.extend(waiting_change(unit, before, &listing.unreachable));
            findings.extend(stuck_migration(unit, before));
            findings.extend(waiting_passes(unit, before));
        }
        if unit.status.is_space {
            for finding in &mut findings[first..] {
                reword_for_space(finding, &unit.status.unit);
            }
        }
    }
}

/// A space has a unit's conditions, but other terms and remedies.
fn reword_for_space(finding: &mut Finding, name: &str) {
    let raise = format!(
        "if the nodes have the memory, raise the budget with `grid space limits {name} --space-bytes SIZE`; or delete entries"
    );
    let check = format!("check again with `grid space describe {name}`");
    (finding.code, finding.action) = match finding.code {
        "unit_full" => ("space_full", raise),
        "unit_near_limit" => ("space_near_limit", raise),
        "unit_change_waits" => (
            "space_change_waits",
            format!(
                "{check}; bring back any partition without a leader, which `grid status` names"
            ),
        ),
        "unit_background_waits" => ("space_background_waits", format!("{check}; {raise}")),
        "unit_index_incomplete" => (
            "space_index_incomplete",
            format!(
                "find the entries in the SQL view spaces.{name}, and correct them with `grid space put`"
            ),
        ),
        _ => return,
    };
    finding.subject = format!("space {name}");
    for text in finding.evidence.iter_mut().chain([&mut finding.cause]) {
        for (of_unit, of_space) in [
            (" rows", " entries"),
            ("the unit", "the space"),
            ("(deploy)", "(create or alter)"),
            ("(remove)", "(drop)"),
            ("entry/", ""),
        ] {
            *text = text.replace(of_unit, of_space);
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
            "{} of its timers, messages, requests and webhooks have failed, and wait for a deployment or an operator",
            with_commas(status.failed)
        ),
        evidence: Vec::new(),
        action: format!(
            "`grid unit failed {name}` lists them; deploy a fix, or repair the entity and run `grid unit retry {name}` or `grid unit discard {name}`"
        ),
    })
}

fn overdue_requests(ListedUnit { status, .. }: &ListedUnit) -> Option<Finding> {
    let name = &status.unit;
    (status.overdue_requests > 0).then(|| Finding {
        code: "unit_requests_overdue",
        severity: Severity::Warning,
        subject: format!("unit {name}"),
        cause: format!(
            "{} of its requests have timed out or were dropped, and still lack a final answer",
            with_commas(status.overdue_requests)
        ),
        evidence: Vec::new(),
        action: format!(
            "see `grid unit requests {name}` and `grid outbox list`; repair the receiver, or check its records and use `grid unit answer`"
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
            "see `grid unit failed {name}` and `grid outbox list`; repair the entity, bring the service back or correct its URL, then run `grid unit retry {name}`"
        ),
    })
}

fn near_limit(unit: &ListedUnit) -> Option<Finding> {
    let bytes = unit.fullest_partition_bytes;
    let (code, severity, cause) = match unit.budget_percent() {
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
            with_commas(unit.status.limits.unit_bytes())
        )],
        action: format!(
            "if the nodes have the memory, raise the limit with `grid unit limits {} --unit-bytes SIZE`; or have the unit delete rows, or use `grid unit delete`",
            unit.status.unit
        ),
    })
}

fn entity_near_limit(ListedUnit { status, .. }: &ListedUnit) -> Option<Finding> {
    let (name, entity) = (&status.unit, status.largest_entity.as_ref()?);
    let (bytes, bytes_max) = (status.largest_entity_bytes, status.limits.entity_bytes());
    let percent = bytes.saturating_mul(100).checked_div(bytes_max)?;
    let (bytes, bytes_max) = (with_commas(bytes), with_commas(bytes_max));
    (percent >= WARNING_PERCENT).then(|| Finding {
        code: "unit_entity_near_limit",
        severity: Severity::Warning,
        subject: format!("unit {name}"),
        cause: format!(
            "its largest entity has used {percent} % of the byte limit; at 100 %, calls that add data to it fail"
        ),
        evidence: vec![format!("{entity} has {bytes} of {bytes_max} bytes")],
        action: format!(
            "have the unit delete rows, or spread them over more entities; `grid unit limits {name} --entity-bytes SIZE` allows up to 128MiB"
        ),
    })
}

fn waiting_change(unit: &ListedUnit, before: &ListedUnit, unreachable: &[u32]) -> Option<Finding> {
    let pending = unit.pending.as_ref()?;
    // A partition confirms a removal only after it has deleted its entities.
    let left =
        |ListedUnit { status, .. }: &ListedUnit| (status.entities, status.bytes, status.deleting);
    let is_deleting = pending.action == "remove" && left(unit) < left(before);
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
    let rows = unit.status.unmigrated_rows;
    let earlier = (before.status.unmigrated, before.status.unmigrated_rows);
    let is_stuck = (unmigrated > 0 || rows > 0) && (unmigrated, rows) == earlier;
    (is_stuck && unit.pending.is_none()).then(|| Finding {
        code: "unit_migration_stuck",
        severity: Severity::Warning,
        subject: format!("unit {name}"),
        cause: format!(
            "{} of its entities and {} rows stay unmigrated; if their migration fails, so do the calls that read them",
            with_commas(unmigrated), with_commas(rows)
        ),
        evidence: Vec::new(),
        action: format!(
            "`grid unit logs {name}` has the errors; deploy a fixed migration, or run `grid unit rollback {name}`"
        ),
    })
}

fn incomplete_indexes(ListedUnit { status, .. }: &ListedUnit) -> Option<Finding> {
    let incomplete = status.indexes.iter().filter(|(_, index)| index.skipped > 0);
    let evidence: Vec<String> = incomplete
        .map(|(name, index)| format!("{name} lacks {} rows", with_commas(index.skipped)))
        .collect();
    (!evidence.is_empty()).then(|| Finding {
        code: "unit_index_incomplete",
        severity: Severity::Warning,
        subject: format!("unit {}", status.unit),
        cause: "queries miss some rows, because an indexed field is too long, a list or an object".to_owned(),
        evidence,
        action: "find the rows in the unit's SQL views, and correct them with a command or `grid unit repair`".to_owned(),
    })
}

/// Index fills and deletions, unless they advance or wait behind a migration that does.
fn waiting_passes(unit: &ListedUnit, before: &ListedUnit) -> Option<Finding> {
    let remaining = |ListedUnit { status, .. }: &ListedUnit| {
        let unfilled = status
            .indexes
            .iter()
            .filter(|(_, index)| index.unfilled > 0);
        let mut lines: Vec<String> = unfilled
            .map(|(name, index)| {
                let (rows, partitions) = (with_commas(index.entries), index.unfilled);
                format!("the index {name} has {rows} rows, and waits for {partitions} partitions")
            })
            .collect();
        if status.deleting > 0 {
            lines.push(format!(
                "{} deleted rows are not freed",
                with_commas(status.deleting)
            ));
        }
        (lines, status.unmigrated, status.unmigrated_rows)
    };
    let (name, now) = (&unit.status.unit, remaining(unit));
    (!now.0.is_empty() && now == remaining(before) && unit.pending.is_none()).then(|| Finding {
        code: "unit_background_waits",
        severity: Severity::Warning,
        subject: format!("unit {name}"),
        cause: "an index fill or a deletion shows no progress; calls that need an unfilled index get `overloaded`".to_owned(),
        evidence: now.0,
        action: format!(
            "check again with `grid unit describe {name}`; if it stays, see `grid unit logs {name}`, free memory, or raise the budgets or --background-share with `grid unit limits {name}`"
        ),
    })
}

#[cfg(test)]
mod tests {
    use processing_unit::units::limits::UNIT_BYTES_MAX;
    use processing_unit::units::{IndexStatus, Progress, UnitStatus};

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
    fn findings_about_a_space_name_no_unit() {
        let mut observed = with_pending("remove");
        let space = &mut latest(&mut observed).units[0];
        (space.status.is_space, space.fullest_partition_bytes) = (true, u64::MAX);
        for code in ["space_full", "space_change_waits"] {
            let text = format!("{:?}", by_code(&observed, code));
            assert!(
                text.contains("`grid space ") && !text.contains("unit"),
                "{text}"
            );
        }
    }

    #[test]
    fn an_overdue_request_is_reported() {
        let observed = with_unit(|unit| unit.status.overdue_requests = 1);
        by_code(&observed, "unit_requests_overdue");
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

        let mut raised = filled(UNIT_BYTES_MAX);
        latest(&mut raised).units[0].status.limits.unit_bytes = Some(2 * UNIT_BYTES_MAX);
        assert_eq!(examine(&raised), []);
    }

    #[test]
    fn a_nearly_full_entity_is_named() {
        let mut observed = with_unit(|unit| {
            unit.status.largest_entity = Some("garage/north".to_owned());
            unit.status.largest_entity_bytes = 70_000;
        });
        assert_eq!(examine(&observed), []);
        latest(&mut observed).units[0].status.limits.entity_bytes = Some(100_000);
        assert_eq!(
            by_code(&observed, "unit_entity_near_limit").evidence,
            ["garage/north has 70,000 of 100,000 bytes"]
        );
    }

    #[test]
    fn an_index_is_reported_if_it_stalls_or_lacks_rows() {
        let set = |unit: &mut ListedUnit, entries: u64, unfilled: u64, skipped: u64| {
            let index = IndexStatus {
                entries,
                unfilled,
                skipped,
            };
            unit.status
                .indexes
                .insert("garage/by_plate".to_owned(), index);
        };
        let mut observed = with_unit(|unit| set(unit, 5, 1, 0));
        by_code(&observed, "unit_background_waits");
        set(&mut latest(&mut observed).units[0], 6, 1, 0);
        assert_eq!(examine(&observed), []);
        set(&mut latest(&mut observed).units[0], 6, 0, 2);
        let finding = by_code(&observed, "unit_index_incomplete");
        assert_eq!(finding.evidence, ["garage/by_plate lacks 2 rows"]);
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

        let mut observed =
            with_unit(|unit| (unit.status.unmigrated, unit.status.unmigrated_rows) = (1, 9));
        latest(&mut observed).units[0].status.unmigrated_rows = 8;
        assert_eq!(examine(&observed), []);
    }
}
