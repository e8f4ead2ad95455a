//! Findings about disks that are full, nearly full, filling, slow or losing data, and about logs that cannot be compacted.

use grid::{DiskProblem, WalStatus};

use super::finding::{Finding, Severity};
use super::observations::Observations;

/// The disk reserve, in log segments, that is assumed for a node that reports none.
const SEGMENTS_RESERVED: u64 = 4;
/// A disk is nearly full when its free space is below this multiple of the reserve.
const RESERVES_LEFT_MIN: u64 = 2;
/// A disk is reported if it will be full within this many seconds.
const FULL_WITHIN_S: u64 = 4 * 3_600;
/// With a larger share of the disk free, a trend is not reported: the log's growth usually ends with the next snapshot.
const FILLING_FREE_PERCENT_MAX: u64 = 40;
/// A slower sync, in microseconds, noticeably delays every write that the node leads.
const SLOW_SYNC_US: u64 = 200_000;
/// A slower sync comes close to the duration of a leader's lease.
const VERY_SLOW_SYNC_US: u64 = 600_000;
/// A larger log indicates that compaction is not keeping up.
const LOG_BYTES_MAX: u64 = 8 << 30;

pub(super) fn check(observed: &Observations, findings: &mut Vec<Finding>) {
    for (id, status) in observed.statuses() {
        let wal = &status.wal;
        let urgent = low_space(id, wal).or_else(|| failed(id, wal));
        findings.extend(urgent.or_else(|| filling(id, wal)));
        findings.extend(slow(id, wal));
        findings.extend(growing(id, wal));
        findings.extend(damaged(id, wal));
    }
}

fn mebibytes(bytes: u64) -> String {
    format!("{} MiB", bytes >> 20)
}

fn low_space(id: u64, wal: &WalStatus) -> Option<Finding> {
    let free = wal.disk_free_bytes?;
    let reserve = match wal.disk_reserve_bytes {
        0 => SEGMENTS_RESERVED * wal.segment_bytes,
        reserve => reserve,
    };
    // Without a spare segment, writes fail once the current segment is full.
    let is_full = (!wal.spare_ready && free < wal.segment_bytes)
        || (!wal.writable && free < reserve)
        || wal.trouble == Some(DiskProblem::Full);
    let is_low = free < RESERVES_LEFT_MIN * reserve;
    if !is_full && !is_low {
        return None;
    }
    let mut evidence = vec![format!(
        "{} free of {}; writes are refused below {}, and the log needs {} for its next segment",
        mebibytes(free),
        mebibytes(wal.disk_total_bytes.unwrap_or(0)),
        mebibytes(reserve),
        mebibytes(wal.segment_bytes)
    )];
    if !wal.spare_ready {
        evidence.push("the log's next segment could not be created".to_owned());
    }
    if !wal.writable {
        evidence.push("the node rejects writes with `overloaded`".to_owned());
    }
    Some(Finding {
        code: if is_full { "disk_full" } else { "disk_low" },
        severity: Severity::critical_if(is_full),
        subject: format!("node {id}"),
        cause: match is_full {
            true => "the disk of its log is full".to_owned(),
            false => "the disk of its log is nearly full".to_owned(),
        },
        evidence,
        action: format!(
            "free space on the disk of node-{id} (`df`, `du`); writes resume automatically, \
             without a restart. If the database is behind, fix that first: the log is retained for it"
        ),
    })
}

fn filling(id: u64, wal: &WalStatus) -> Option<Finding> {
    let seconds = wal
        .disk_full_in_s
        .filter(|seconds| *seconds < FULL_WITHIN_S)?;
    let (free, total) = (wal.disk_free_bytes?, wal.disk_total_bytes?);
    (free < total / 100 * FILLING_FREE_PERCENT_MAX).then(|| Finding {
        code: "disk_filling",
        severity: Severity::Warning,
        subject: format!("node {id}"),
        cause: format!(
            "at the current rate, the disk of its log is full in about {} min",
            seconds.div_ceil(60)
        ),
        evidence: vec![format!(
            "{} free of {}; the log has {}",
            mebibytes(free),
            mebibytes(total),
            mebibytes(wal.bytes)
        )],
        action: "find the files that grow (`du`), or enlarge the disk. If the log grows, see \
                 `grid pump status`"
            .to_owned(),
    })
}

fn failed(id: u64, wal: &WalStatus) -> Option<Finding> {
    // During a segment rollover there is briefly no spare, but the log is still writable.
    (!wal.writable).then(|| Finding {
        code: "log_failed",
        severity: Severity::Critical,
        subject: format!("node {id}"),
        cause: "its log rejects writes although the disk has free space".to_owned(),
        evidence: vec![format!("the spare segment is ready: {}", wal.spare_ready)],
        action: "read the node's messages for the disk's error (`node.log`, or `journalctl -u spacegrid-node`); a node whose log \
                 failed stops by itself".to_owned(),
    })
}

fn slow(id: u64, wal: &WalStatus) -> Option<Finding> {
    let is_demoted = wal.trouble == Some(DiskProblem::Slow);
    (is_demoted || wal.slowest_sync_us > SLOW_SYNC_US).then(|| Finding {
        code: "slow_disk",
        severity: Severity::critical_if(wal.slowest_sync_us > VERY_SLOW_SYNC_US),
        subject: format!("node {id}"),
        cause: match is_demoted {
            true => {
                "its disk syncs the log much more slowly than the other nodes' disks, so it leads \
                     nothing while they can lead"
                    .to_owned()
            }
            false => "its disk syncs the log slowly, which delays every write to the partitions that it leads"
                .to_owned(),
        },
        evidence: vec![format!(
            "the slowest sync of the last seconds took {} ms, the last one {} ms, the median {} ms",
            wal.slowest_sync_us / 1_000,
            wal.last_sync_us / 1_000,
            wal.usual_sync_us.unwrap_or(wal.last_sync_us) / 1_000
        )],
        action:
            "check which other processes write to that disk (`iostat -x 1`); move the node's directory to a \
                 faster one"
                .to_owned(),
    })
}

fn damaged(id: u64, wal: &WalStatus) -> Option<Finding> {
    let scrub = &wal.scrub;
    let is_open = scrub
        .damaged
        .iter()
        .any(|found| found.repaired_at_ms.is_none());
    (!scrub.damaged.is_empty()).then(|| Finding {
        code: "damaged_files",
        severity: Severity::critical_if(is_open),
        subject: format!("node {id}"),
        cause: match is_open {
            true => {
                "stored files on its disk are missing or corrupt, and are still needed".to_owned()
            }
            false => {
                "stored files on its disk were missing or corrupt; newer files have replaced them".to_owned()
            }
        },
        evidence: scrub
            .damaged
            .iter()
            .map(|found| match found.repaired_at_ms {
                Some(_) => format!("{}: {}; not needed any more", found.file, found.what),
                None => format!("{}: {}", found.file, found.what),
            })
            .collect(),
        action: match is_open {
            true => format!(
                "find out why it takes no snapshots: usually the database is behind (`pump` in `grid \
                 status`). Do not stop node {id} until then, because it cannot start with that file; if \
                 you must, empty its directory, and it recovers from its peers"
            ),
            false => format!(
                "nothing is lost; replace the disk of node {id} if it happens again (`smartctl`); \
                 this finding remains until the node restarts"
            ),
        },
    })
}

fn growing(id: u64, wal: &WalStatus) -> Option<Finding> {
    (wal.bytes > LOG_BYTES_MAX).then(|| Finding {
        code: "log_growing",
        severity: Severity::Warning,
        subject: format!("node {id}"),
        cause: "its log does not shrink: a partition's old entries are still needed".to_owned(),
        evidence: vec![format!(
            "{} in {} segments, kept by {}",
            mebibytes(wal.bytes),
            wal.segments,
            wal.pinned_by
                .map_or("nobody".to_owned(), |partition| format!(
                    "partition {partition}"
                ))
        )],
        action: "most often the database is behind: see `pump` in `grid status`".to_owned(),
    })
}

#[cfg(test)]
mod tests {
    use grid::DamagedFile;

    use super::super::examine;
    use super::super::fixtures::{by_code, healthy, node, reassess};
    use super::*;

    #[test]
    fn a_full_disk_is_named_before_and_after_writes_are_refused() {
        let mut observed = healthy();
        node(&mut observed, 2).wal.disk_free_bytes = Some(1 << 20);
        node(&mut observed, 2).wal.spare_ready = false;
        let finding = by_code(&observed, "disk_full");
        assert_eq!(
            (finding.subject.as_str(), finding.severity),
            ("node 2", Severity::Critical)
        );

        node(&mut observed, 2).wal.writable = false;
        reassess(&mut observed);
        let findings = examine(&observed);
        assert_eq!(findings.len(), 1, "{findings:#?}");
        assert_eq!(findings[0].code, "disk_full");
    }

    #[test]
    fn a_disk_that_is_nearly_full_is_a_warning() {
        let mut observed = healthy();
        node(&mut observed, 1).wal.disk_free_bytes = Some(300 << 20);
        assert_eq!(by_code(&observed, "disk_low").severity, Severity::Warning);
        node(&mut observed, 1).wal.trouble = Some(DiskProblem::Full);
        assert_eq!(by_code(&observed, "disk_full").severity, Severity::Critical);
        node(&mut observed, 1).wal.trouble = None;
        node(&mut observed, 1).wal.disk_reserve_bytes = 64 << 20;
        assert_eq!(examine(&observed), []);
    }

    #[test]
    fn a_disk_that_will_be_full_within_hours_is_reported_before_it_is_low() {
        let mut observed = healthy();
        node(&mut observed, 1).wal.disk_full_in_s = Some(3_600);
        assert_eq!(examine(&observed), [], "half of the disk is free");
        node(&mut observed, 1).wal.disk_free_bytes = Some(50 << 30);
        assert!(by_code(&observed, "disk_filling").cause.ends_with("60 min"));
        node(&mut observed, 1).wal.disk_full_in_s = Some(FULL_WITHIN_S);
        assert_eq!(examine(&observed), []);
    }

    #[test]
    fn damaged_files_are_reported_while_needed_and_after_replacement() {
        let mut observed = healthy();
        node(&mut observed, 2).wal.scrub.damaged = vec![DamagedFile {
            file: "wal/wal-1.seg".to_owned(),
            what: "a record fails its checksum".to_owned(),
            found_at_ms: 1,
            repaired_at_ms: None,
        }];
        reassess(&mut observed);
        let findings = examine(&observed);
        assert_eq!(findings.len(), 1, "{findings:#?}");
        assert_eq!(findings[0].code, "damaged_files");
        assert_eq!(findings[0].severity, Severity::Critical);
        assert!(findings[0].evidence[0].contains("wal-1.seg"));
        node(&mut observed, 2).wal.scrub.damaged[0].repaired_at_ms = Some(2);
        reassess(&mut observed);
        assert_eq!(
            by_code(&observed, "damaged_files").severity,
            Severity::Warning
        );
    }

    #[test]
    fn a_log_that_fails_with_room_left_is_not_called_a_full_disk() {
        let mut observed = healthy();
        node(&mut observed, 1).wal.writable = false;
        reassess(&mut observed);
        assert_eq!(by_code(&observed, "log_failed").subject, "node 1");
    }

    #[test]
    fn slow_syncs_and_a_growing_log_are_reported() {
        let mut observed = healthy();
        node(&mut observed, 3).wal.slowest_sync_us = 250_000;
        assert_eq!(by_code(&observed, "slow_disk").severity, Severity::Warning);
        node(&mut observed, 3).wal.trouble = Some(DiskProblem::Slow);
        reassess(&mut observed);
        let findings = examine(&observed);
        assert_eq!(findings.len(), 1, "{findings:#?}");
        assert!(findings[0].cause.contains("leads nothing"));
        node(&mut observed, 3).wal.slowest_sync_us = 900_000;
        assert_eq!(by_code(&observed, "slow_disk").severity, Severity::Critical);

        let mut observed = healthy();
        node(&mut observed, 3).wal.bytes = 9 << 30;
        node(&mut observed, 3).wal.pinned_by = Some(2);
        assert!(by_code(&observed, "log_growing").evidence[0].contains("partition 2"));
    }
}
