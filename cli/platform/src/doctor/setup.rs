//! Findings about configuration: sections that differ between nodes, settings without effect, expiring certificates.

use std::collections::BTreeMap;

use super::finding::{Finding, Severity};
use super::observations::{Observations, node_list};
use crate::status::cluster;
use crate::status::ignored_settings::IgnoredSetting;
use crate::status::setup::{CertificateExpiry, Purpose, SetupStatus};

/// A certificate that expires within this many days is a warning.
const DAYS_WARNING: i64 = 30;
/// A certificate that expires within this many days is critical.
const DAYS_CRITICAL: i64 = 3;

/// A section that must be the same on all nodes.
struct Section {
    name: &'static str,
    digest: fn(&SetupStatus) -> &String,
    /// The effect of a difference on users.
    impact: &'static str,
}

const SECTIONS: [Section; 4] = [
    Section {
        name: "[payments]",
        digest: |setup| &setup.payments,
        impact: "payments in the partitions that they lead are handled differently, or declined",
    },
    Section {
        name: "[mail]",
        digest: |setup| &setup.mail,
        impact: "emails from the partitions that they lead are sent differently, or not at all",
    },
    Section {
        name: "[signals]",
        digest: |setup| &setup.signals,
        impact: "webhooks from the partitions that they lead are sent differently, or not at all",
    },
    Section {
        name: "[services]",
        digest: |setup| &setup.services,
        impact: "units' requests from the partitions that they lead are sent differently, or not at all",
    },
];

pub(super) fn check(observed: &Observations, findings: &mut Vec<Finding>) {
    let setups: BTreeMap<u64, SetupStatus> = observed
        .statuses()
        .filter_map(|(id, status)| Some((id, cluster::setup(status)?)))
        .collect();
    findings.extend(
        SECTIONS
            .iter()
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
        let is_shared = certificate.purpose != Purpose::Node;
        if is_shared && reported.contains(&(certificate.purpose, &certificate.not_after)) {
            continue;
        }
        reported.push((certificate.purpose, &certificate.not_after));
        findings.push(expiring_certificate(node, certificate));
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

fn differs(setups: &BTreeMap<u64, SetupStatus>, section: &Section) -> Option<Finding> {
    let mut groups: BTreeMap<&String, Vec<u64>> = BTreeMap::new();
    for (node, setup) in setups {
        let digest = (section.digest)(setup);
        if !digest.is_empty() {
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
            "their {} settings differ from those of {}: {}",
            section.name,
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

fn expiring_certificate(node: u64, certificate: &CertificateExpiry) -> Finding {
    let file = certificate.file.display();
    let directory = certificate
        .file
        .parent()
        .map(|path| path.display().to_string());
    let directory = directory.unwrap_or_default();
    let (subject, impact, action) = match certificate.purpose {
        Purpose::Authority => (
            "the nodes' authority".to_owned(),
            "then the nodes reject each other",
            "create a new one with `grid certs create-ca --dir new-certs`, put both ca.crt into one file on every node, then \
             reissue the nodes' certificates, and remove the old CA from the file (docs/operating/security.md)"
                .to_owned(),
        ),
        Purpose::Node => (
            format!("node {node}"),
            "then the other nodes refuse it",
            format!(
                "`grid certs create-node --name node-{node} --dir {directory}`, with the node's --address, where ca.key is; \
                 `grid up` does it automatically. The node reloads the file without a restart"
            ),
        ),
        Purpose::Clients => (
            "the gateways".to_owned(),
            "then browsers and clients refuse them",
            "renew it with its issuer; gateways reload the file without a restart".to_owned(),
        ),
        Purpose::Passes => (
            "passes for Apple Wallet".to_owned(),
            "then phones reject new passes",
            "get a new pass type or intermediate certificate in the Apple developer account, and replace the file".to_owned(),
        ),
        Purpose::Export => (
            "the export".to_owned(),
            "then the export cannot connect to its broker",
            "renew it with its issuer, and replace the file on every node".to_owned(),
        ),
        Purpose::Video => (
            "the media server".to_owned(),
            "then browsers and encoders refuse it",
            "renew it with its issuer, and restart the media server between sales".to_owned(),
        ),
        Purpose::BackupStore => (
            "the backup store".to_owned(),
            "then scheduled backups may fail",
            "put the store's new CA into the file on every node, and remove the old one".to_owned(),
        ),
    };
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

    fn setup(payments: &str, certificates: &[(Purpose, i64)]) -> serde_json::Value {
        let certificates = certificates.iter();
        let setup = SetupStatus {
            payments: payments.to_owned(),
            mail: "m".to_owned(),
            // An older build has no such section.
            signals: payments.replace("none", ""),
            services: String::new(),
            service_certificates: Vec::new(),
            certificates: certificates
                .map(|(purpose, days_left)| CertificateExpiry {
                    purpose: *purpose,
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
        for (id, payments) in [(1, "none"), (2, "shop"), (3, "shop")] {
            let attached = &mut node(&mut observed, id).attached;
            attached.insert(ATTACHED_SETUP.to_owned(), setup(payments, &[]));
        }
        let found = by_code(&observed, "settings_differ");
        assert_eq!(found.subject, "node 1");
        assert!(found.cause.contains("[payments]"), "{found:?}");
        assert_eq!(examine(&observed).len(), 1);
    }

    #[test]
    fn expiring_certificates_are_reported_and_shared_ones_only_once() {
        let mut observed = healthy();
        for id in [1, 2, 3] {
            let node_left = if id == 2 { -1 } else { 400 };
            let ends = [(Purpose::Authority, 29), (Purpose::Node, node_left)];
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
