//! Findings about configuration: sections that differ between nodes, settings without effect, expiring certificates.

use std::collections::BTreeMap;

use super::checks::{CertificateUse, NODE_CERTIFICATE, SharedSection};
use super::finding::{Finding, Severity};
use super::observations::{Observations, node_list};
use crate::status::cluster;
use crate::status::ignored_settings::IgnoredSetting;
use crate::status::setup::{CertificateExpiry, SetupStatus};

/// A certificate that expires within this many days is a warning.
const DAYS_WARNING: i64 = 30;
/// A certificate that expires within this many days is critical.
const DAYS_CRITICAL: i64 = 3;

/// Of a node with another build.
const UNKNOWN_USE: CertificateUse = CertificateUse {
    purpose: "",
    files: |_| [None, None],
    is_for_service: true,
    subject: "node {node}",
    impact: "then its connections fail",
    action: "renew it with its issuer, and replace the file",
};

pub(super) fn check(observed: &Observations, findings: &mut Vec<Finding>) {
    let setups: BTreeMap<u64, SetupStatus> = observed
        .statuses()
        .filter_map(|(id, status)| Some((id, cluster::setup(status)?)))
        .collect();
    findings.extend(
        observed
            .app_checks
            .all_shared_sections()
            .filter_map(|section| differs(&setups, section)),
    );
    findings.extend(ignored(observed));
    let ends = setups.iter().flat_map(|(node, setup)| {
        let certificates = setup.certificates.iter().chain(&setup.service_certificates);
        certificates.map(|certificate| (*node, certificate))
    });
    let mut reported = Vec::new();
    for (node, certificate) in ends.filter(|(_, end)| end.days_left < DAYS_WARNING) {
        // Nodes share all certificates except their own, so report a shared one only once.
        let is_shared = certificate.purpose != NODE_CERTIFICATE;
        if is_shared && reported.contains(&(&certificate.purpose, &certificate.not_after)) {
            continue;
        }
        reported.push((&certificate.purpose, &certificate.not_after));
        let mut uses = observed.app_checks.all_certificates();
        let used = uses.find(|used| used.purpose == certificate.purpose);
        findings.push(expiring_certificate(
            node,
            certificate,
            used.unwrap_or(&UNKNOWN_USE),
        ));
    }
}

/// One finding per setting, however many nodes share the configuration.
fn ignored(observed: &Observations) -> Vec<Finding> {
    let mut nodes: BTreeMap<IgnoredSetting, Vec<u64>> = BTreeMap::new();
    for (id, status) in observed.statuses() {
        for ignored in cluster::ignored_settings(status) {
            nodes.entry(ignored).or_default().push(id);
        }
    }
    let finding = |(ignored, nodes): (IgnoredSetting, Vec<u64>)| Finding {
        code: "setting_ignored",
        severity: match ignored.is_unused {
            true => Severity::Notice,
            false => Severity::Warning,
        },
        subject: ignored.setting,
        cause: format!("the setting has no effect: {}", ignored.reason),
        evidence: vec![format!("set on {}", node_list(&nodes))],
        action: format!(
            "{}. A node reads its settings when it starts",
            ignored.remedy
        ),
    };
    nodes.into_iter().map(finding).collect()
}

fn differs(setups: &BTreeMap<u64, SetupStatus>, section: &SharedSection) -> Option<Finding> {
    let mut groups: BTreeMap<&str, Vec<u64>> = BTreeMap::new();
    for (node, setup) in setups {
        // An older build lacks some sections.
        if let Some(digest) = setup
            .digests
            .get(section.key)
            .and_then(|digest| digest.as_str())
        {
            groups.entry(digest).or_default().push(*node);
        }
    }
    let mut groups: Vec<Vec<u64>> = groups.into_values().collect();
    // The largest group is assumed to be right. On a tie, the group with the lowest node ID wins.
    groups.sort_by_key(|nodes| (std::cmp::Reverse(nodes.len()), nodes.first().copied()));
    let (right, others) = groups.split_first()?;
    let others: Vec<u64> = others.iter().flatten().copied().collect();
    (!others.is_empty()).then(|| Finding {
        code: "settings_differ",
        severity: Severity::Critical,
        subject: node_list(&others),
        cause: format!(
            "their [{}] settings differ from those of {}: {}",
            section.key,
            node_list(right),
            section.impact
        ),
        evidence: Vec::new(),
        action:
            "restart them with the --config and the SPACEGRID_ variables of the other nodes; the \
                 option is saved for later starts"
                .to_owned(),
    })
}

fn expiring_certificate(
    node: u64,
    certificate: &CertificateExpiry,
    used: &CertificateUse,
) -> Finding {
    let file = certificate.file.display();
    let directory = certificate
        .file
        .parent()
        .map(|path| path.display().to_string());
    let directory = directory.unwrap_or_default();
    let filled = |text: &str| {
        text.replace("{node}", &node.to_string())
            .replace("{directory}", &directory)
    };
    let (subject, impact, action) = (filled(used.subject), used.impact, filled(used.action));
    let mut evidence = vec![format!("{file}, until {}", certificate.not_after)];
    if !certificate.subject.is_empty() {
        evidence.push(format!(
            "the file's first certificate to expire is {}",
            certificate.subject
        ));
    }
    let cause = match certificate.days_left {
        days if days < 0 => format!("the certificate expired on {}", certificate.not_after),
        days => format!("the certificate expires in {days} days; {impact}"),
    };
    Finding {
        code: "certificate_ends",
        severity: Severity::critical_if(certificate.days_left < DAYS_CRITICAL),
        subject,
        cause,
        evidence,
        action,
    }
}

#[cfg(test)]
mod tests {
    use super::super::examine;
    use super::super::fixtures::{by_code, healthy, node};
    use super::*;
    use crate::status::cluster::ATTACHED_SETUP;

    fn setup(digest: &str, certificates: &[(&str, i64)]) -> serde_json::Value {
        let certificates = certificates.iter();
        let setup = SetupStatus {
            digests: [("signals".to_owned(), digest.into())].into(),
            service_certificates: Vec::new(),
            certificates: certificates
                .map(|(purpose, days_left)| CertificateExpiry {
                    purpose: (*purpose).to_owned(),
                    file: "/etc/spacegrid/certs/a.crt".into(),
                    subject: String::new(),
                    not_after: "2027-01-01T00:00:00Z".to_owned(),
                    days_left: *days_left,
                })
                .collect(),
        };
        serde_json::to_value(setup).expect("plain")
    }

    #[test]
    fn a_node_with_other_settings_than_most_is_named() {
        let mut observed = healthy();
        for (id, digest) in [(1, "none"), (2, "shop"), (3, "shop")] {
            let attached = &mut node(&mut observed, id).attached;
            attached.insert(ATTACHED_SETUP.to_owned(), setup(digest, &[]));
        }
        let found = by_code(&observed, "settings_differ");
        assert_eq!(found.subject, "node 1");
        assert!(found.cause.contains("[signals]"), "{found:?}");
        assert_eq!(examine(&observed).len(), 1);
    }

    #[test]
    fn expiring_certificates_are_reported_and_shared_ones_only_once() {
        let mut observed = healthy();
        for id in [1, 2, 3] {
            let node_left = if id == 2 { -1 } else { 400 };
            let ends = [("authority", 29), (NODE_CERTIFICATE, node_left)];
            let attached = &mut node(&mut observed, id).attached;
            attached.insert(ATTACHED_SETUP.to_owned(), setup("", &ends));
        }
        let found = examine(&observed);
        let found: Vec<_> = found
            .iter()
            .map(|finding| (finding.subject.as_str(), finding.severity))
            .collect();
        let expected = [
            ("node 2", Severity::Critical),
            ("the nodes' authority", Severity::Warning),
        ];
        assert_eq!(found, expected);
    }
}
