//! The parts of a node's setup that `grid doctor` checks before they cause failures: whether all nodes have the same settings for
//! outside services, and when certificates expire.
//!
//! They are attached to the node's status. Settings appear only as keyed hashes, which show a difference without revealing values.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use cli_shared::data_dir::SECRET_BYTES;
use grid_config::{Settings, SharedSecret};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::configuration::Configuration;
use crate::doctor::CertificateUse;
use crate::security::certs;

/// How often certificates are read again.
const CERTIFICATES_PAUSE: Duration = Duration::from_secs(10);
/// The suffix of settings that name a file. The file's content is hashed instead of its path.
const FILE_SETTING: &str = "_file";
/// The most bytes of such a file that are hashed.
const FILE_BYTES_MAX: usize = 64 << 10;
/// A larger file for an outside service is a bundle of public roots, of which some unused one is always about to expire.
const CHAIN_BYTES_MAX: u64 = 64 << 10;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct SetupStatus {
    /// The digest of each [shared section](crate::doctor::SharedSection), by its key.
    #[serde(flatten)]
    pub(crate) digests: BTreeMap<String, Value>,
    /// The certificates that the node presents or trusts.
    pub(crate) certificates: Vec<CertificateExpiry>,
    /// Those for outside services. They are listed apart, because older builds cannot read their purposes.
    #[serde(default)]
    pub(crate) service_certificates: Vec<CertificateExpiry>,
}

/// A certificate's expiry.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct CertificateExpiry {
    /// See [`CertificateUse::purpose`].
    pub(crate) purpose: String,
    pub(crate) file: PathBuf,
    /// Of the file's certificate that expires first; empty from a node of an older build.
    #[serde(default)]
    pub(crate) subject: String,
    /// The expiry time, in RFC 3339 format.
    pub(crate) not_after: String,
    /// Whole days from now; negative once the certificate has expired.
    pub(crate) days_left: i64,
}

#[derive(Debug)]
pub(crate) struct Setup {
    /// The shared sections. Their files are hashed for each status, since they are reloaded.
    sections: Vec<(&'static str, Value)>,
    digest_key: SharedSecret,
    files: Vec<(&'static CertificateUse, PathBuf)>,
    read: Mutex<Option<(Instant, Vec<CertificateExpiry>)>>,
}

impl Setup {
    /// The digests are keyed with `ticket_key`, so that the settings cannot be guessed from them.
    pub(crate) fn new(
        settings: &Settings,
        configuration: &Configuration,
        ticket_key: &[u8; SECRET_BYTES],
    ) -> Self {
        let sections = configuration.checks.all_shared_sections().map(|section| {
            let released = (section.value)(settings);
            match configuration.values_of_apps.get(section.key) {
                Some(newer) => (section.key, Value::Array(vec![released, newer.clone()])),
                None => (section.key, released),
            }
        });
        let files = configuration.checks.all_certificates().flat_map(|used| {
            let files = (used.files)(settings).into_iter().flatten();
            files.map(move |file| (used, file.clone()))
        });
        Self {
            sections: sections.collect(),
            digest_key: SharedSecret::new(*ticket_key),
            files: files.collect(),
            read: Mutex::default(),
        }
    }

    /// The current status. The certificates' data is cached for [`CERTIFICATES_PAUSE`].
    pub(crate) fn status(&self) -> SetupStatus {
        let digests = self.sections.iter().cloned().map(|(key, mut section)| {
            hash_files(&mut section);
            let hash = blake3::keyed_hash(self.digest_key.reveal(), section.to_string().as_bytes());
            (key.to_owned(), hash.to_hex()[..16].into())
        });
        let is_for_service = |certificate: &CertificateExpiry| {
            let mut uses = self.files.iter().map(|(used, _)| used);
            uses.any(|used| used.is_for_service && used.purpose == certificate.purpose)
        };
        let (service_certificates, certificates) =
            self.certificates().into_iter().partition(is_for_service);
        SetupStatus {
            digests: digests.collect(),
            certificates,
            service_certificates,
        }
    }

    fn certificates(&self) -> Vec<CertificateExpiry> {
        let mut read = self.read.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some((at, known)) = &*read
            && at.elapsed() < CERTIFICATES_PAUSE
        {
            return known.clone();
        }
        let found = self.files.iter().filter_map(|(used, file)| {
            if used.is_for_service && fs::metadata(file).ok()?.len() > CHAIN_BYTES_MAX {
                return None;
            }
            // The code that uses a certificate reports it if it is unreadable.
            let certificate = certs::first_to_expire(file)?;
            Some(CertificateExpiry {
                purpose: used.purpose.to_owned(),
                file: file.clone(),
                subject: certificate.subject,
                not_after: certificate.not_after,
                days_left: certificate.days_left,
            })
        });
        let found: Vec<CertificateExpiry> = found.collect();
        *read = Some((Instant::now(), found.clone()));
        found
    }
}

/// Replaces each file path with the hash of the file's content.
fn hash_files(section: &mut Value) {
    match section {
        Value::Object(fields) => {
            for (name, value) in fields {
                match value.as_str() {
                    Some(path) if name.ends_with(FILE_SETTING) => {
                        *value = content(Path::new(path)).into();
                    }
                    _ => hash_files(value),
                }
            }
        }
        Value::Array(values) => values.iter_mut().for_each(hash_files),
        _ => {}
    }
}

fn content(path: &Path) -> String {
    let read = fs::read(path).unwrap_or_default();
    let text = read.trim_ascii();
    blake3::hash(&text[..text.len().min(FILE_BYTES_MAX)]).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::configuration::fixtures::configuration;

    #[test]
    fn settings_digests_do_not_depend_on_file_paths() {
        let folder = tempfile::tempdir().expect("temporary directory");
        let digest = |place: &str, key: &str, origin: &str| {
            let path = folder.path().join(place);
            fs::write(&path, key).expect("written");
            let text = format!(
                "[services.pay]\norigin = '{origin}'\nheaders_file = '{}'",
                path.display()
            );
            digests(&text)["services"].clone()
        };
        let known = digest("a", "secret\n", "https://a.example");
        assert_eq!(digest("b", "secret", "https://a.example"), known);
        assert_ne!(digest("a", "other", "https://a.example"), known);
        assert_ne!(digest("a", "secret", "https://b.example"), known);
    }

    fn digests(text: &str) -> BTreeMap<String, Value> {
        let configuration = configuration(text);
        Setup::new(&configuration.settings, &configuration, &[3; SECRET_BYTES])
            .status()
            .digests
    }

    #[test]
    fn an_applications_key_changes_only_the_digest_of_its_section() {
        let (without, with) = (digests(""), digests("signals.loyalty.points = 5"));
        assert_ne!(with["signals"], without["signals"]);
        assert_eq!(with["services"], without["services"]);
    }

    #[test]
    fn certificate_expiry_is_reported_and_cached() {
        let folder = tempfile::tempdir().expect("temporary directory");
        let certificates = certs::Certificates::new(folder.path().to_owned());
        certificates.create_ca(100).expect("made");
        certificates.create_node(1, &[], 5).expect("made");
        let mut settings = Settings::default();
        settings.node.tls_ca_file = Some(certificates.ca());
        settings.node.tls_certificate_file = Some(certificates.node(1).0);
        settings.export.tls_ca_file = Some(certificates.ca());
        settings.backup.ca_file = Some(certificates.ca());
        let setup = Setup::new(&settings, &configuration(""), &[3; SECRET_BYTES]);
        assert_eq!(setup.status().service_certificates.len(), 2);
        let ends = || {
            let ends = setup.status().certificates.into_iter();
            ends.map(|end| (end.purpose, end.days_left))
                .collect::<Vec<_>>()
        };
        let known = ends();
        assert_eq!(known.len(), 2, "{known:?}");
        assert!((4..=5).contains(&known[1].1), "{known:?}");
        certificates.create_node(1, &[], 50).expect("made");
        assert_eq!(ends(), known, "they are not read each time");

        certificates.create_node(1, &[], 500).expect("made");
        let (leaf, key) = certificates.node(1);
        let chain = [&key, &leaf, &certificates.ca()].map(|file| fs::read(file).expect("read"));
        fs::write(&leaf, chain.concat()).expect("written");
        let first = certs::first_to_expire(&leaf).expect("a certificate");
        assert!(first.is_ca, "a chain ends with its issuer: {first:?}");
    }
}
