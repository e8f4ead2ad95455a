//! A private CA and the certificates of nodes and gateways, stored in one directory.
//!
//! ```text
//!   ca.crt  ca.key          the CA; its key can admit new nodes, so keep it off the nodes
//!   node-N.crt  node-N.key  authenticate node N to its peers
//!   gateway-N.crt  …-N.key  authenticate a standalone gateway to the nodes
//! ```
//!
//! All files are readable only by their owner. A reissued certificate replaces the old one; running nodes use it for new
//! connections.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use anyhow::Context as _;
use cli_shared::failure::Failure;
use cli_shared::private_file;
use grid_config::Settings;
use rcgen::{
    BasicConstraints, CertificateParams, DistinguishedName, DnType, ExtendedKeyUsagePurpose, IsCa,
    Issuer, KeyPair, KeyUsagePurpose, date_time_ymd,
};
use serde::Serialize;
use x509_parser::extensions::GeneralName;
use x509_parser::pem::{Pem, parse_x509_pem};

const DAY: Duration = Duration::from_secs(24 * 60 * 60);
/// The validity period of a CA that `grid up` creates.
pub(crate) const CA_DAYS: u32 = 3_650;
/// The validity period of a node certificate that `grid up` issues.
pub(crate) const NODE_DAYS: u32 = 825;
/// `grid up` renews a node's certificate when it expires in fewer days than this.
const RENEW_DAYS: i64 = 30;

/// A directory of certificates and keys.
#[derive(Clone, Debug)]
pub(crate) struct Certificates {
    directory: PathBuf,
}

/// A certificate's details, for display.
#[derive(Debug, Serialize)]
pub(crate) struct Certificate {
    pub(crate) file: PathBuf,
    pub(crate) subject: String,
    pub(crate) issuer: String,
    /// The subject alternative names: DNS names and IP addresses.
    pub(crate) names: Vec<String>,
    pub(crate) is_ca: bool,
    /// The expiry time, in RFC 3339.
    pub(crate) not_after: String,
    #[serde(skip)]
    pub(crate) not_after_s: i64,
    /// Negative if the certificate has expired.
    pub(crate) days_left: i64,
    pub(crate) serial: String,
}

impl Certificates {
    pub(crate) fn new(directory: PathBuf) -> Self {
        Self { directory }
    }

    pub(crate) fn path(&self) -> &Path {
        &self.directory
    }

    /// The CA's certificate.
    pub(crate) fn ca(&self) -> PathBuf {
        self.directory.join("ca.crt")
    }

    fn ca_key(&self) -> PathBuf {
        self.directory.join("ca.key")
    }

    /// A node's certificate and key.
    pub(crate) fn node(&self, node: u64) -> (PathBuf, PathBuf) {
        let file = |ending| self.directory.join(format!("node-{node}.{ending}"));
        (file("crt"), file("key"))
    }

    /// A gateway's certificate and key.
    pub(crate) fn gateway(&self, gateway: u64) -> (PathBuf, PathBuf) {
        let file = |ending| self.directory.join(format!("gateway-{gateway}.{ending}"));
        (file("crt"), file("key"))
    }

    /// Turns on mutual TLS with this CA, and with the files of [`Self::node`] or [`Self::gateway`].
    pub(crate) fn configure(&self, settings: &mut Settings, (cert, key): (PathBuf, PathBuf)) {
        settings.node.tls_ca_file = Some(self.ca());
        settings.node.tls_certificate_file = Some(cert);
        settings.node.tls_key_file = Some(key);
    }

    pub(crate) fn has_ca(&self) -> bool {
        self.ca().exists()
    }

    /// Creates a CA. An existing CA is never replaced, because the nodes would then reject each other.
    pub(crate) fn create_ca(&self, days: u32) -> anyhow::Result<Certificate> {
        if self.has_ca() || self.ca_key().exists() {
            let text = format!(
                "there is a CA in {} already; choose another directory with --dir",
                self.directory.display()
            );
            return Err(Failure::Usage(text).into());
        }
        fs::create_dir_all(&self.directory)
            .with_context(|| format!("cannot create {}", self.directory.display()))?;
        let key = KeyPair::generate()?;
        let id = cli_shared::api::random_uuid()?.simple().to_string();
        let mut params = Self::params(&format!("Spacegrid CA {}", &id[..8]), Vec::new(), days)?;
        params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
        let certificate = params.self_signed(&key)?;
        private_file::replace(&self.ca_key(), key.serialize_pem().as_bytes())?;
        private_file::replace(&self.ca(), certificate.pem().as_bytes())?;
        read(&self.ca())
    }

    /// Issues or reissues a node's certificate.
    pub(crate) fn create_node(
        &self,
        node: u64,
        addresses: &[String],
        days: u32,
    ) -> anyhow::Result<Certificate> {
        let mut names = grid::certificate_names(node).to_vec();
        names.extend_from_slice(addresses);
        let mut params = Self::params(&format!("node-{node}"), names, days)?;
        params.extended_key_usages = vec![
            ExtendedKeyUsagePurpose::ServerAuth,
            ExtendedKeyUsagePurpose::ClientAuth,
        ];
        self.sign(params, self.node(node))
    }

    /// Issues or reissues a standalone gateway's certificate. It is valid only for connecting to nodes as a gateway.
    pub(crate) fn create_gateway(&self, gateway: u64, days: u32) -> anyhow::Result<Certificate> {
        let names = vec![grid::gateway_certificate_name()];
        let mut params = Self::params(&format!("gateway-{gateway}"), names, days)?;
        params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ClientAuth];
        self.sign(params, self.gateway(gateway))
    }

    /// Generates a key pair and signs its certificate with the CA's key.
    fn sign(
        &self,
        mut params: CertificateParams,
        (certificate_file, key_file): (PathBuf, PathBuf),
    ) -> anyhow::Result<Certificate> {
        let missing = |path: &Path, error: std::io::Error| {
            Failure::Usage(format!(
                "{}: {error}; create a CA with `grid certs create-ca`",
                path.display()
            ))
        };
        let text = |path: PathBuf| fs::read_to_string(&path).map_err(|error| missing(&path, error));
        let unusable = |error: rcgen::Error| {
            let path = self.directory.display();
            Failure::Usage(format!("the CA in {path} cannot be used: {error}"))
        };
        let ca_key = KeyPair::from_pem(&text(self.ca_key())?).map_err(unusable)?;
        let issuer = Issuer::from_ca_cert_pem(&text(self.ca())?, ca_key).map_err(unusable)?;
        params.use_authority_key_identifier_extension = true;
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        let key = KeyPair::generate()?;
        let certificate = params.signed_by(&key, &issuer)?;
        private_file::replace(&key_file, key.serialize_pem().as_bytes())?;
        private_file::replace(&certificate_file, certificate.pem().as_bytes())?;
        read(&certificate_file)
    }

    /// Creates the CA if it is missing, and issues the node's certificate if it is missing or expires soon.
    pub(crate) fn ensure_node(&self, node: u64, addresses: &[String]) -> anyhow::Result<()> {
        if !self.has_ca() {
            self.create_ca(CA_DAYS)?;
        }
        if !is_current(&self.node(node)) {
            self.create_node(node, addresses, NODE_DAYS)?;
        }
        Ok(())
    }

    /// Issues a gateway's certificate if it is missing or expires soon. The CA must exist.
    pub(crate) fn ensure_gateway(&self, gateway: u64) -> anyhow::Result<()> {
        if !is_current(&self.gateway(gateway)) {
            self.create_gateway(gateway, NODE_DAYS)?;
        }
        Ok(())
    }

    /// Every certificate of the directory, the CA's first.
    pub(crate) fn list(&self) -> anyhow::Result<Vec<Certificate>> {
        let unusable = |error: std::io::Error| {
            Failure::Usage(format!("{}: {error}", self.directory.display()))
        };
        let mut files = Vec::new();
        for entry in fs::read_dir(&self.directory).map_err(unusable)? {
            let path = entry.map_err(unusable)?.path();
            if path.extension().is_some_and(|ending| ending == "crt") {
                files.push(path);
            }
        }
        let mut all: Vec<_> = files
            .iter()
            .map(|path| read(path))
            .collect::<anyhow::Result<_>>()?;
        all.sort_by(|one, other| (!one.is_ca, &one.file).cmp(&(!other.is_ca, &other.file)));
        Ok(all)
    }

    fn params(subject: &str, names: Vec<String>, days: u32) -> anyhow::Result<CertificateParams> {
        let mut params = CertificateParams::new(names).map_err(|error| {
            Failure::Usage(format!("an address is not a valid host name: {error}"))
        })?;
        let mut name = DistinguishedName::new();
        name.push(DnType::CommonName, subject);
        params.distinguished_name = name;
        let now = SystemTime::now().duration_since(UNIX_EPOCH)?;
        let epoch = date_time_ymd(1970, 1, 1);
        // Backdate by a day to allow for clock skew.
        params.not_before = epoch + now.saturating_sub(DAY);
        params.not_after = epoch + now + DAY * days;
        Ok(params)
    }
}

/// Whether a certificate and its key exist, and the certificate is not due for renewal.
fn is_current((certificate_file, key_file): &(PathBuf, PathBuf)) -> bool {
    certificate_file.exists()
        && key_file.exists()
        && read(certificate_file).is_ok_and(|found| found.days_left >= RENEW_DAYS)
}

/// Reads a certificate.
///
/// # Errors
/// [`Failure::Usage`] with the file's name.
pub(crate) fn read(path: &Path) -> anyhow::Result<Certificate> {
    let unusable = |why: String| Failure::Usage(format!("{}: {why}", path.display()));
    let text = fs::read(path).map_err(|error| unusable(error.to_string()))?;
    let (_, pem) = parse_x509_pem(&text).map_err(|error| unusable(error.to_string()))?;
    describe(path, &pem)
}

/// The certificate of a file that expires first, since a chain ends with any of its links. Keys and unreadable parts are skipped.
pub(crate) fn first_to_expire(path: &Path) -> Option<Certificate> {
    let text = fs::read(path).ok()?;
    Pem::iter_from_buffer(&text)
        .filter_map(|pem| describe(path, &pem.ok()?).ok())
        .min_by_key(|certificate| certificate.not_after_s)
}

fn describe(path: &Path, pem: &Pem) -> anyhow::Result<Certificate> {
    let unusable = |why: String| Failure::Usage(format!("{}: {why}", path.display()));
    let found = pem
        .parse_x509()
        .map_err(|error| unusable(error.to_string()))?;
    let names = found
        .subject_alternative_name()
        .map_err(|error| unusable(error.to_string()))?
        .map(|names| names.value.general_names.iter().map(name).collect())
        .unwrap_or_default();
    let end = found.validity().not_after.timestamp();
    let not_after =
        jiff::Timestamp::from_second(end).map_err(|error| unusable(error.to_string()))?;
    let left_s = end - jiff::Timestamp::now().as_second();
    Ok(Certificate {
        file: path.to_owned(),
        subject: found.subject().to_string(),
        issuer: found.issuer().to_string(),
        names,
        is_ca: found.is_ca(),
        not_after: not_after.to_string(),
        not_after_s: end,
        days_left: left_s.div_euclid(24 * 60 * 60),
        serial: found.raw_serial_as_string(),
    })
}

/// Formats a subject alternative name.
fn name(name: &GeneralName<'_>) -> String {
    match name {
        GeneralName::DNSName(name) => (*name).to_owned(),
        GeneralName::IPAddress(bytes) => {
            match (<[u8; 4]>::try_from(*bytes), <[u8; 16]>::try_from(*bytes)) {
                (Ok(four), _) => std::net::Ipv4Addr::from(four).to_string(),
                (_, Ok(sixteen)) => std::net::Ipv6Addr::from(sixteen).to_string(),
                _ => "an address of unknown length".to_owned(),
            }
        }
        other => format!("{other:?}"),
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    fn directory() -> (tempfile::TempDir, Certificates) {
        let folder = tempfile::tempdir().expect("temporary directory");
        let certificates = Certificates::new(folder.path().join("certs"));
        (folder, certificates)
    }

    #[test]
    fn a_ca_signs_nodes_and_all_files_are_owner_only() {
        let (_folder, certificates) = directory();
        let early = certificates.create_node(1, &[], 1).expect_err("no CA");
        assert_eq!(cli_shared::failure::exit_code(&early), 2, "{early:#}");
        let ca = certificates.create_ca(10).expect("made");
        assert!(ca.is_ca && (9..=10).contains(&ca.days_left), "{ca:?}");
        let again = certificates.create_ca(10).expect_err("there is one");
        assert_eq!(cli_shared::failure::exit_code(&again), 2, "{again:#}");

        let addresses = [
            "10.0.0.1".to_owned(),
            "::1".to_owned(),
            "a.example".to_owned(),
        ];
        let node = certificates.create_node(7, &addresses, 20).expect("made");
        assert!(!node.is_ca);
        assert_eq!(node.issuer, ca.subject);
        assert_eq!(
            node.names,
            [
                "node-7.spacegrid",
                "nodes.spacegrid",
                "10.0.0.1",
                "::1",
                "a.example"
            ]
        );
        let gateway = certificates.create_gateway(1, 20).expect("made");
        assert_eq!(gateway.names, ["gateways.spacegrid"], "it makes no node");
        let listed = certificates.list().expect("readable");
        let files: Vec<_> = listed.iter().map(|found| &found.file).collect();
        assert_eq!(files, [&ca.file, &gateway.file, &node.file]);
        for entry in fs::read_dir(certificates.path()).expect("there") {
            let mode = entry.expect("there").metadata().expect("there");
            assert_eq!(mode.permissions().mode() & 0o777, 0o600);
        }
    }

    #[test]
    fn missing_and_expiring_certificates_are_issued() {
        let (_folder, certificates) = directory();
        certificates.ensure_node(1, &[]).expect("made");
        let serial =
            |certificates: &Certificates| read(&certificates.node(1).0).expect("there").serial;
        let first = serial(&certificates);
        certificates.ensure_node(1, &[]).expect("there already");
        assert_eq!(serial(&certificates), first);
        certificates.create_node(1, &[], 5).expect("made");
        let short = serial(&certificates);
        certificates.ensure_node(1, &[]).expect("made again");
        assert_ne!(serial(&certificates), short);
    }

    #[test]
    fn a_damaged_certificate_is_named() {
        let (_folder, certificates) = directory();
        certificates.create_ca(1).expect("made");
        fs::write(certificates.ca(), "nothing").expect("written");
        let error = certificates.list().expect_err("damaged");
        assert!(format!("{error:#}").contains("ca.crt"), "{error:#}");
    }
}
