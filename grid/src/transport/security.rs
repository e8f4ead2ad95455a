//! Mutual TLS between the nodes. Certificates are reloaded when their files change.
//!
//! ```text
//!   CA certificate ───► the peers that this node trusts
//!   certificate, key ─► this node's identity, as client and as server
//!
//!   a node's certificate:    for `nodes.spacegrid` and `node-N.spacegrid`, where N is the node's ID
//!   a gateway's certificate: for `gateways.spacegrid` only; not valid for a node
//! ```
//!
//! The dialling side accepts any node certificate signed by the CA, because it does not always know which node it will reach
//! ([`any_node`]). After the handshake, each side checks that the certificate belongs to the claimed node
//! ([`PeerIdentity::check`]). So one node's key cannot be used to impersonate another node.
//!
//! Without certificates, a gateway must prove that it knows the grid's secret, because every account on the machine can reach
//! the port. It sends a token, a keyed hash of its own ID, in place of the settings' fingerprint, which gateways do not have.
//!
//! The files are read directly, not through [`crate::platform`], because a simulated grid has no certificates.
//!
//! This module deliberately does not revoke individual certificates. Create a new CA instead: that takes two rounds of
//! replacing the files, with both CAs in `ca.crt` in between. It also does not close a connection whose certificate expires
//! while it is open.

use std::net::IpAddr;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use grid_config::{NodeSettings, SharedSecret};
use parking_lot::Mutex;
use rustls::client::danger::ServerCertVerifier;
use rustls::client::{Resumption, WebPkiServerVerifier, verify_server_name};
use rustls::crypto::{CryptoProvider, ring};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime};
use rustls::server::{NoServerSessionStorage, ParsedCertificate, WebPkiClientVerifier};
use rustls::version::TLS13;
use rustls::{ClientConfig, RootCertStore, ServerConfig};
use tokio::time::Instant;

use super::handshake::{HandshakeRejection, Hello, RejectionReason, Role};

/// The name that every node's certificate has.
const ANY_NODE: &str = "nodes.spacegrid";
/// The name that every gateway's certificate has, and no node's.
const ANY_GATEWAY: &str = "gateways.spacegrid";
/// The minimum interval between the checks for changed files that new connections cause.
const RELOAD_CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// The DNS names that a node's certificate must contain.
#[must_use]
pub fn certificate_names(node: u64) -> [String; 2] {
    [node_name(node), ANY_NODE.to_owned()]
}

/// The DNS name that a gateway's certificate must contain. It grants access to the gateway services only, and none of a node's
/// rights.
#[must_use]
pub fn gateway_certificate_name() -> String {
    ANY_GATEWAY.to_owned()
}

fn node_name(node: u64) -> String {
    format!("node-{node}.spacegrid")
}

/// The server name that is valid for every node.
pub(super) fn any_node() -> ServerName<'static> {
    ServerName::try_from(ANY_NODE).expect("it is a DNS name")
}

fn any_gateway() -> ServerName<'static> {
    ServerName::try_from(ANY_GATEWAY).expect("it is a DNS name")
}

/// The TLS configuration is unusable. The operator must correct the named file or setting.
#[derive(Debug, thiserror::Error)]
pub(crate) enum SecurityError {
    #[error("node.tls_ca_file, node.tls_certificate_file and node.tls_key_file belong together")]
    Incomplete,
    #[error("{}: {why}", path.display())]
    Unusable { path: PathBuf, why: String },
    #[error(
        "{listen} is not a loopback address and there are no certificates: make some with `grid certs`, \
         or set node.tls_allow_plaintext on a private network"
    )]
    Plaintext { listen: std::net::SocketAddr },
}

/// How this node's connections to other nodes are secured.
#[derive(Debug)]
pub(crate) struct Security {
    tls: Option<Tls>,
    allow_plaintext: bool,
    gateways: GatewaySecret,
}

/// The secret that gateways without certificates must know.
#[derive(Debug)]
struct GatewaySecret {
    /// Derived from the secret in the settings; `None` admits every gateway.
    key: Option<[u8; 32]>,
    /// That key, and others during a rotation.
    accepted: Vec<[u8; 32]>,
    is_required: AtomicBool,
}

impl GatewaySecret {
    fn new(shared: Option<&SharedSecret>) -> Self {
        let context = "spacegrid gateways without certificates";
        Self {
            key: shared.map(|shared| blake3::derive_key(context, shared.reveal())),
            accepted: shared
                .into_iter()
                .flat_map(SharedSecret::accepted)
                .map(|secret| blake3::derive_key(context, secret))
                .collect(),
            is_required: AtomicBool::new(true),
        }
    }

    /// The token for a gateway ID: its hash, keyed with the secret.
    fn proof(&self, gateway_id: u64) -> Option<blake3::Hash> {
        let key = self.key.as_ref()?;
        Some(blake3::keyed_hash(key, &gateway_id.to_le_bytes()))
    }
}

#[derive(Debug)]
struct Tls {
    files: Files,
    state: Mutex<State>,
}

#[derive(Debug)]
struct Files {
    ca: PathBuf,
    certificate: PathBuf,
    key: PathBuf,
}

#[derive(Debug)]
struct State {
    checked_at: Instant,
    stamps: Stamps,
    configs: Configs,
}

#[derive(Clone, Debug)]
struct Configs {
    server: Arc<ServerConfig>,
    client: Arc<ClientConfig>,
}

/// The inode, size and modification time of each file; `None` for a missing file.
type Stamps = [Option<(u64, u64, i64, i64)>; 3];

impl Files {
    fn stamps(&self) -> Stamps {
        [&self.ca, &self.certificate, &self.key].map(|path| {
            let found = std::fs::metadata(path).ok()?;
            Some((found.ino(), found.len(), found.mtime(), found.mtime_nsec()))
        })
    }

    fn roots(&self) -> Result<Arc<RootCertStore>, SecurityError> {
        let mut roots = RootCertStore::empty();
        for certificate in certificates(&self.ca)? {
            roots
                .add(certificate)
                .map_err(|error| unusable(&self.ca, error))?;
        }
        Ok(Arc::new(roots))
    }

    /// Checks that the local certificate is for a gateway, signed by the CA and not expired.
    fn check_gateway(&self) -> Result<(), SecurityError> {
        let path = &self.certificate;
        let invalid =
            |error: rustls::Error| unusable(path, format!("not valid for a gateway: {error}"));
        let chain = certificates(path)?;
        let (own, rest) = chain
            .split_first()
            .ok_or_else(|| unusable(path, "there is no certificate in it"))?;
        let verifier = WebPkiClientVerifier::builder_with_provider(self.roots()?, provider())
            .build()
            .map_err(|error| unusable(&self.ca, error))?;
        verifier
            .verify_client_cert(own, rest, UnixTime::now())
            .map_err(invalid)?;
        let parsed = ParsedCertificate::try_from(own).map_err(invalid)?;
        verify_server_name(&parsed, &any_gateway()).map_err(invalid)
    }

    /// Checks that the local certificate is for `node`, signed by the CA and not expired.
    fn check_node(&self, node: u64) -> Result<(), SecurityError> {
        let path = &self.certificate;
        let chain = certificates(path)?;
        let (own, rest) = chain
            .split_first()
            .ok_or_else(|| unusable(path, "there is no certificate in it"))?;
        let verifier = WebPkiServerVerifier::builder_with_provider(self.roots()?, provider())
            .build()
            .map_err(|error| unusable(&self.ca, error))?;
        for name in certificate_names(node) {
            let name = ServerName::try_from(name).map_err(|error| unusable(path, error))?;
            verifier
                .verify_server_cert(own, rest, &name, &[], UnixTime::now())
                .map_err(|error| unusable(path, format!("not valid for node {node}: {error}")))?;
        }
        Ok(())
    }

    fn read(&self) -> Result<Configs, SecurityError> {
        let provider = provider();
        let roots = self.roots()?;
        let chain = certificates(&self.certificate)?;
        let key =
            PrivateKeyDer::from_pem_file(&self.key).map_err(|error| unusable(&self.key, error))?;
        let invalid = |error: rustls::Error| unusable(&self.certificate, error);
        let verifier =
            WebPkiClientVerifier::builder_with_provider(Arc::clone(&roots), Arc::clone(&provider))
                .build()
                .map_err(|error| unusable(&self.ca, error))?;
        let mut server = ServerConfig::builder_with_provider(Arc::clone(&provider))
            .with_protocol_versions(&[&TLS13])
            .map_err(invalid)?
            .with_client_cert_verifier(verifier)
            .with_single_cert(chain.clone(), key.clone_key())
            .map_err(invalid)?;
        // Connections last for days. Session resumption would save nothing, and sessions would outlive replaced certificates.
        server.session_storage = Arc::new(NoServerSessionStorage {});
        server.send_tls13_tickets = 0;
        let mut client = ClientConfig::builder_with_provider(provider)
            .with_protocol_versions(&[&TLS13])
            .map_err(invalid)?
            .with_root_certificates(roots)
            .with_client_auth_cert(chain, key)
            .map_err(invalid)?;
        client.resumption = Resumption::disabled();
        Ok(Configs {
            server: Arc::new(server),
            client: Arc::new(client),
        })
    }
}

#[expect(deprecated, reason = "see rustls in Cargo.toml")]
pub(super) fn provider() -> Arc<CryptoProvider> {
    Arc::new(ring::default_provider())
}

fn unusable(path: &Path, why: impl std::fmt::Display) -> SecurityError {
    SecurityError::Unusable {
        path: path.to_owned(),
        why: why.to_string(),
    }
}

fn certificates(path: &Path) -> Result<Vec<CertificateDer<'static>>, SecurityError> {
    let read = CertificateDer::pem_file_iter(path).and_then(Iterator::collect);
    let found: Vec<_> = read.map_err(|error| unusable(path, error))?;
    match found.is_empty() {
        true => Err(unusable(path, "there is no certificate in it")),
        false => Ok(found),
    }
}

impl Security {
    /// Reads the certificates that the settings name.
    pub(crate) fn open(settings: &NodeSettings) -> Result<Self, SecurityError> {
        let files = match (
            &settings.tls_ca_file,
            &settings.tls_certificate_file,
            &settings.tls_key_file,
        ) {
            (Some(ca), Some(certificate), Some(key)) => Files {
                ca: ca.clone(),
                certificate: certificate.clone(),
                key: key.clone(),
            },
            (None, None, None) => {
                return Ok(Self {
                    tls: None,
                    allow_plaintext: settings.tls_allow_plaintext,
                    gateways: GatewaySecret::new(settings.gateway_secret.as_ref()),
                });
            }
            _ => return Err(SecurityError::Incomplete),
        };
        let stamps = files.stamps();
        let configs = files.read()?;
        Ok(Self {
            tls: Some(Tls {
                files,
                state: Mutex::new(State {
                    checked_at: Instant::now(),
                    stamps,
                    configs,
                }),
            }),
            allow_plaintext: settings.tls_allow_plaintext,
            gateways: GatewaySecret::new(settings.gateway_secret.as_ref()),
        })
    }

    /// The token that this gateway presents to nodes; empty if there is no secret.
    pub(crate) fn gateway_proof(&self, gateway_id: u64) -> String {
        let proof = self.gateways.proof(gateway_id);
        proof
            .map(|proof| proof.to_hex().to_string())
            .unwrap_or_default()
    }

    /// Sets whether gateways must prove that they know the secret. Gateways of older builds cannot.
    pub(super) fn require_secret(&self, is_required: bool) {
        self.gateways
            .is_required
            .store(is_required, Ordering::Relaxed);
    }

    /// Authenticates the dialler's claimed role and ID, by its certificate or by the secret.
    pub(super) fn check_dialler(
        &self,
        identity: &PeerIdentity,
        hello: &Hello,
    ) -> Result<(), HandshakeRejection> {
        identity.check_dialler(hello)?;
        let is_plaintext_gateway =
            matches!(identity, PeerIdentity::Unproven) && hello.role == Role::Gateway;
        if !is_plaintext_gateway || self.gateways.key.is_none() {
            return Ok(());
        }
        let proof = |key: &[u8; 32]| blake3::keyed_hash(key, &hello.from.to_le_bytes());
        let presented = blake3::Hash::from_hex(&hello.fingerprint);
        // Hashes are compared in constant time.
        if presented.is_ok_and(|presented| {
            self.gateways
                .accepted
                .iter()
                .any(|key| presented == proof(key))
        }) || !self.gateways.is_required.load(Ordering::Relaxed)
        {
            return Ok(());
        }
        Err(HandshakeRejection::new(
            RejectionReason::Certificate,
            "a gateway has neither a certificate nor this grid's secret: start it with the grid's ticket key and in \
             mode `token`, as the nodes are",
        ))
    }

    /// Detects at startup the problems that peers would otherwise report later. Checks that the certificate is for this node,
    /// signed by the CA and not expired. Without certificates, checks that plaintext is allowed at `listen`.
    pub(crate) fn check_start(
        &self,
        node: u64,
        listen: std::net::SocketAddr,
    ) -> Result<(), SecurityError> {
        let Some(tls) = &self.tls else {
            return match self.allows_plaintext(listen.ip()) {
                true => Ok(()),
                false => Err(SecurityError::Plaintext { listen }),
            };
        };
        tls.files.check_node(node)
    }

    /// Like [`Self::check_start`], for a gateway, which does not listen for nodes.
    pub(crate) fn check_gateway(&self) -> Result<(), SecurityError> {
        match &self.tls {
            Some(tls) => tls.files.check_gateway(),
            None => Ok(()),
        }
    }

    pub(crate) fn is_encrypted(&self) -> bool {
        self.tls.is_some()
    }

    /// Whether frames may go to or come from that address without TLS.
    pub(super) fn allows_plaintext(&self, address: IpAddr) -> bool {
        self.allow_plaintext || address.to_canonical().is_loopback()
    }

    /// Reloads the certificates if their files have changed.
    pub(super) fn reload(&self) -> Result<(), SecurityError> {
        self.tls
            .as_ref()
            .map_or(Ok(()), |tls| tls.reload(&mut tls.state.lock()))
    }

    pub(super) fn client(&self) -> Option<Arc<ClientConfig>> {
        self.tls.as_ref().map(|tls| tls.current().client)
    }

    pub(super) fn server(&self) -> Option<Arc<ServerConfig>> {
        self.tls.as_ref().map(|tls| tls.current().server)
    }
}

impl Tls {
    /// The current TLS configurations. Changed files are reloaded. If they are unusable, for example halfway through their
    /// replacement, the previous configurations stay in use.
    fn current(&self) -> Configs {
        let mut state = self.state.lock();
        if state.checked_at.elapsed() >= RELOAD_CHECK_INTERVAL {
            state.checked_at = Instant::now();
            // The job `peer_certificates` reports the error.
            let _ = self.reload(&mut state);
        }
        state.configs.clone()
    }

    /// Unusable files are read again each time, since a repair of their permissions leaves their stamps as they are.
    fn reload(&self, state: &mut State) -> Result<(), SecurityError> {
        let stamps = self.files.stamps();
        if stamps != state.stamps {
            state.configs = self.files.read()?;
            state.stamps = stamps;
            tracing::info!("changed certificates are used from now on");
        }
        Ok(())
    }
}

/// A peer's authenticated identity.
#[derive(Clone, Debug)]
pub(super) enum PeerIdentity {
    /// The connection is plaintext, so no certificate was requested.
    Unproven,
    /// The peer holds this certificate's key. `None` means TLS without a certificate, which the configuration does not allow.
    Certificate(Option<CertificateDer<'static>>),
}

impl PeerIdentity {
    pub(super) fn of(chain: Option<&[CertificateDer<'static>]>) -> Self {
        Self::Certificate(chain.and_then(|chain| chain.first()).cloned())
    }

    /// Checks that the dialler's certificate matches its claimed role and ID.
    fn check_dialler(&self, hello: &Hello) -> Result<(), HandshakeRejection> {
        match hello.role {
            Role::Member | Role::Guest => self.check(hello.from),
            Role::Gateway => self.check_name(ANY_GATEWAY, "a gateway"),
        }
    }

    /// Checks that the peer's certificate, if TLS is used, is for `node`.
    pub(super) fn check(&self, node: u64) -> Result<(), HandshakeRejection> {
        self.check_name(&node_name(node), &format!("node {node}"))
    }

    fn check_name(&self, name: &str, peer_name: &str) -> Result<(), HandshakeRejection> {
        let certificate = match self {
            Self::Unproven => return Ok(()),
            Self::Certificate(certificate) => certificate,
        };
        let verify_name = || {
            let parsed = ParsedCertificate::try_from(certificate.as_ref()?).ok()?;
            let name = ServerName::try_from(name).ok()?;
            verify_server_name(&parsed, &name).ok()
        };
        verify_name().ok_or_else(|| {
            HandshakeRejection::new(
                RejectionReason::Certificate,
                format!("the certificate shown by {peer_name} is not for {name}"),
            )
        })
    }
}

#[cfg(test)]
mod tests {
    use super::super::Lane;
    use super::*;

    fn security(secret: Option<u8>) -> Security {
        let settings = NodeSettings {
            gateway_secret: secret.map(|byte| SharedSecret::new([byte; 32])),
            ..NodeSettings::default()
        };
        Security::open(&settings).expect("nothing to read")
    }

    fn hello(role: Role, from: u64, fingerprint: String) -> Hello {
        Hello {
            grid_id: 1,
            from,
            to: 1,
            incarnation: from,
            role,
            lane: Lane::Control,
            fingerprint,
        }
    }

    #[test]
    fn without_a_certificate_a_gateway_must_know_the_secret() {
        let node = security(Some(1));
        let is_admitted = |node: &Security, role, from, proof: String| {
            let hello = hello(role, from, proof);
            node.check_dialler(&PeerIdentity::Unproven, &hello).is_ok()
        };
        let proof = |secret, gateway_id| security(secret).gateway_proof(gateway_id);
        assert!(is_admitted(&node, Role::Gateway, 7, proof(Some(1), 7)));
        for (from, invalid) in [
            (7, proof(None, 7)),
            (7, proof(Some(2), 7)),
            (8, proof(Some(1), 7)),
            (7, "cluster settings".to_owned()),
        ] {
            assert!(
                !is_admitted(&node, Role::Gateway, from, invalid.clone()),
                "{invalid}"
            );
        }
        assert!(
            is_admitted(&node, Role::Member, 7, String::new()),
            "it is a node"
        );
        let trusting = security(None);
        assert!(is_admitted(&trusting, Role::Gateway, 7, String::new()));
        node.require_secret(false);
        assert!(
            is_admitted(&node, Role::Gateway, 7, String::new()),
            "of an older build, while an upgrade lasts"
        );
    }
}
