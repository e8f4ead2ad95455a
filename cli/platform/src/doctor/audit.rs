//! Findings about the audit trail: missing signatures, and tampering.

use data_pump::pump::WriterStatus;

use super::finding::{Finding, Severity};
use super::observations::{Observations, node_list};
use crate::status::cluster::active_writers;

pub(super) fn check(observed: &Observations, findings: &mut Vec<Finding>) {
    let active = active_writers(observed.statuses().map(|(_, status)| status));
    findings.extend(edited(&active));
    findings.extend(unsigned(&active));
}

fn edited(active: &[(u64, WriterStatus)]) -> Option<Finding> {
    let evidence: Vec<String> = active
        .iter()
        .filter_map(|(node, writer)| {
            let error = writer.audit_error.as_ref()?;
            Some(format!("node {node}: {error}"))
        })
        .collect();
    (!evidence.is_empty()).then(|| Finding {
        code: "audit_trail_edited",
        severity: Severity::Critical,
        subject: format!("the audit trail of {} partitions", evidence.len()),
        cause: "rows that the pump had written were edited in the database before they were signed"
            .to_owned(),
        evidence,
        action: "`grid audit verify` names the first row; find out who can write to the database"
            .to_owned(),
    })
}

fn unsigned(active: &[(u64, WriterStatus)]) -> Option<Finding> {
    let mut nodes: Vec<u64> = active
        .iter()
        .filter(|(_, writer)| writer.roots_unsigned)
        .map(|(node, _)| *node)
        .collect();
    nodes.dedup();
    (!nodes.is_empty()).then(|| Finding {
        code: "audit_roots_unsigned",
        severity: Severity::Notice,
        subject: node_list(&nodes),
        cause: "it has no audit key: its changes are hash-chained in the database, but not signed, so \
                third parties cannot verify them"
            .to_owned(),
        evidence: Vec::new(),
        action: "give every node the grid's key with --audit-key or pump.audit_key_file (docs/guides/audit.md)"
            .to_owned(),
    })
}

#[cfg(test)]
mod tests {
    use super::super::fixtures::{by_code, healthy, set_writers, writers};
    use super::*;

    #[test]
    fn a_missing_audit_key_and_an_edited_trail_are_reported() {
        let mut observed = healthy();
        let mut writers = writers();
        writers[0].roots_unsigned = true;
        writers[0].audit_error = Some("the newest blocks".to_owned());
        set_writers(&mut observed, 2, writers);
        let unsigned = by_code(&observed, "audit_roots_unsigned");
        assert_eq!(
            (unsigned.severity, unsigned.subject.as_str()),
            (Severity::Notice, "node 2")
        );
        let edited = by_code(&observed, "audit_trail_edited");
        assert_eq!(edited.severity, Severity::Critical);
        assert!(edited.evidence[0].contains("newest blocks"));
    }
}
