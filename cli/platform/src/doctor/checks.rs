//! What the platform and the applications each declare for the doctor.

use std::path::PathBuf;

use grid::NodeStatus;
use grid_config::Settings;
use serde_json::Value;

use super::finding::Finding;

/// A section of the settings that must be the same on all nodes.
#[derive(Debug)]
pub struct SharedSection {
    /// Also the field of its digest in a node's status.
    pub key: &'static str,
    pub value: fn(&Settings) -> Value,
    /// The effect of a difference on users.
    pub impact: &'static str,
}

/// A use of certificates, whose expiry the doctor watches.
#[derive(Debug)]
pub struct CertificateUse {
    /// Its name in a node's status.
    pub purpose: &'static str,
    pub files: fn(&Settings) -> [Option<&PathBuf>; 2],
    /// Builds before 1.0.0 fail on a purpose that they lack, so a node lists the newer ones apart.
    pub is_for_service: bool,
    /// `{node}` stands for the node's ID here, and `{directory}` for the file's directory in `action`.
    pub subject: &'static str,
    pub impact: &'static str,
    pub action: &'static str,
}

/// Settings that this setup never reads.
#[derive(Clone, Copy, Debug)]
pub struct UnusedSettings {
    pub prefixes: &'static [&'static str],
    /// Keys with those prefixes that are read nevertheless.
    pub except: &'static [&'static str],
    pub reason: &'static str,
    /// The alternative to removing the setting.
    pub remedy: &'static str,
}

/// The input of the applications' checks.
#[derive(Clone, Copy, Debug)]
pub struct AppObservations<'a> {
    pub statuses: &'a [&'a NodeStatus],
    /// The response of [`AppChecks::route`]; null if no gateway answered.
    pub response: &'a Value,
    /// Whether to apply the production checklist.
    pub is_for_production: bool,
}

#[derive(Debug)]
pub struct AppChecks {
    /// An admin route.
    pub route: Option<&'static str>,
    pub diagnose: fn(AppObservations<'_>) -> Vec<Finding>,
    /// Facts for `diagnose`, which a node adds to the parts `gateway` and `production` of its status.
    pub status_fields: fn(&Settings) -> Value,
    pub shared_sections: &'static [SharedSection],
    pub certificates: &'static [CertificateUse],
    pub unused_settings: fn(&Settings) -> Option<UnusedSettings>,
}

impl AppChecks {
    pub(crate) const NONE: &Self = &Self {
        route: None,
        diagnose: |_| Vec::new(),
        status_fields: |_| Value::Null,
        shared_sections: &[],
        certificates: &[],
        unused_settings: |_| None,
    };

    /// The platform's and the applications'.
    pub(crate) fn all_shared_sections(
        &self,
    ) -> impl Iterator<Item = &'static SharedSection> + use<> {
        self.shared_sections.iter().chain(SHARED_SECTIONS)
    }

    pub(crate) fn all_certificates(&self) -> impl Iterator<Item = &'static CertificateUse> + use<> {
        CERTIFICATES.iter().chain(self.certificates)
    }
}

const SHARED_SECTIONS: &[SharedSection] = &[
    SharedSection {
        key: "signals",
        value: |settings| serde_json::to_value(&settings.signals).unwrap_or_default(),
        impact: "webhooks from the partitions that they lead are sent differently, or not at all",
    },
    SharedSection {
        key: "services",
        value: |settings| serde_json::to_value(&settings.services).unwrap_or_default(),
        impact: "units' requests from the partitions that they lead are sent differently, or not at all",
    },
];

/// The only certificate that nodes do not share.
pub(super) const NODE_CERTIFICATE: &str = "node";

const CERTIFICATES: &[CertificateUse] = &[
    CertificateUse {
        purpose: "authority",
        files: |settings| [settings.node.tls_ca_file.as_ref(), None],
        is_for_service: false,
        subject: "the nodes' authority",
        impact: "then the nodes reject each other",
        action: "create a new one with `grid certs create-ca --dir new-certs`, put both ca.crt into one file on every node, then \
                 reissue the nodes' certificates, and remove the old CA from the file (docs/operating/security.md)",
    },
    CertificateUse {
        purpose: NODE_CERTIFICATE,
        files: |settings| [settings.node.tls_certificate_file.as_ref(), None],
        is_for_service: false,
        subject: "node {node}",
        impact: "then the other nodes refuse it",
        action: "`grid certs create-node --name node-{node} --dir {directory}`, with the node's --address, where ca.key is; \
                 `grid up` does it automatically. The node reloads the file without a restart",
    },
    CertificateUse {
        purpose: "clients",
        files: |settings| [settings.gateway.tls.certificate_file.as_ref(), None],
        is_for_service: false,
        subject: "the gateways",
        impact: "then browsers and clients refuse them",
        action: "renew it with its issuer; gateways reload the file without a restart",
    },
    CertificateUse {
        purpose: "export",
        files: |Settings { export, .. }| {
            [
                export.tls_ca_file.as_ref(),
                export.tls_certificate_file.as_ref(),
            ]
        },
        is_for_service: true,
        subject: "the export",
        impact: "then the export cannot connect to its broker",
        action: "renew it with its issuer, and replace the file on every node",
    },
    CertificateUse {
        purpose: "backup_store",
        files: |settings| [settings.backup.ca_file.as_ref(), None],
        is_for_service: true,
        subject: "the backup store",
        impact: "then scheduled backups may fail",
        action: "put the store's new CA into the file on every node, and remove the old one",
    },
];
