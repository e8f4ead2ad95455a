//! Loads keys from a data directory or from explicitly given files.
//!
//! The directory stores untyped secrets; only the gateway and the pump define the key types.

use std::fs;
use std::path::{Path, PathBuf};

use cli_shared::api::Signer;
use cli_shared::data_dir::{DataDir, SECRET_BYTES};
use cli_shared::failure::Failure;
use cli_shared::private_file;
use data_pump::archive::ArchiveKey;
use data_pump::audit::{AuditKey, AuditPublicKey};
use gateway::{IdentityKey, IdentityPublicKey, TokenSpec};
use grid_config::{KeyRing, PumpSettings};

use crate::security::certs::Certificates;

const TICKET_KEY: &str = "ticket.key";
const IDENTITY_KEY: &str = "identity.key";
const AUDIT_KEY: &str = "audit.key";
/// The lifetime of a per-request token.
const TOKEN_LIFE_S: u64 = 120;

/// Access to the signing and verification keys of a data directory.
pub(crate) trait Keys {
    /// The secret for ticket codes, generated on first use.
    fn ticket_key(&self) -> anyhow::Result<[u8; SECRET_BYTES]>;
    fn ticket_key_path(&self) -> PathBuf;
    /// The keys that decrypt the log archive in the database, if the ticket key exists.
    fn archive_keys(&self) -> Result<Vec<ArchiveKey>, Failure>;
    /// The key that signs the grid's own tokens, generated on first use.
    fn identity_key(&self) -> anyhow::Result<IdentityKey>;
    /// The identity key, if it exists.
    fn known_identity_key(&self) -> anyhow::Result<Option<IdentityKey>>;
    fn identity_key_path(&self) -> PathBuf;
    fn identity_public_key_path(&self) -> PathBuf;
    /// The key that signs the audit trail, generated on first use. Its public key is written next to it.
    fn audit_key(&self) -> anyhow::Result<AuditKey>;
    /// The key that verifies the audit trail, if it exists.
    fn audit_public_key(&self) -> anyhow::Result<Option<AuditPublicKey>>;
    fn audit_key_path(&self) -> PathBuf;
    /// The certificates of the nodes.
    fn certificates(&self) -> Certificates;
}

impl Keys for DataDir {
    fn ticket_key(&self) -> anyhow::Result<[u8; SECRET_BYTES]> {
        self.secret(TICKET_KEY)
    }

    fn ticket_key_path(&self) -> PathBuf {
        self.path().join(TICKET_KEY)
    }

    fn archive_keys(&self) -> Result<Vec<ArchiveKey>, Failure> {
        let path = self.ticket_key_path();
        match path.exists() {
            true => read_archive_keys(&path),
            false => Ok(Vec::new()),
        }
    }

    fn identity_key(&self) -> anyhow::Result<IdentityKey> {
        self.secret(IDENTITY_KEY)?;
        let key = IdentityKey::from_ring(&parse_key_ring(&self.identity_key_path(), "identity")?);
        let path = self.identity_public_key_path();
        publish(self, &path, &key.public().to_string())?;
        Ok(key)
    }

    fn known_identity_key(&self) -> anyhow::Result<Option<IdentityKey>> {
        match self.identity_key_path().exists() {
            true => self.identity_key().map(Some),
            false => Ok(None),
        }
    }

    fn identity_key_path(&self) -> PathBuf {
        self.path().join(IDENTITY_KEY)
    }

    fn identity_public_key_path(&self) -> PathBuf {
        self.path().join("identity.pub")
    }

    fn audit_key(&self) -> anyhow::Result<AuditKey> {
        let key = AuditKey::from_seed(&self.secret(AUDIT_KEY)?)
            .map_err(|error| self.unusable(&format!("has a damaged {AUDIT_KEY}: {error}")))?;
        let path = self.path().join("audit.pub");
        publish(self, &path, &key.public().to_string())?;
        Ok(key)
    }

    fn audit_public_key(&self) -> anyhow::Result<Option<AuditPublicKey>> {
        if !self.audit_key_path().exists() {
            return Ok(None);
        }
        Ok(Some(self.audit_key()?.public()))
    }

    fn audit_key_path(&self) -> PathBuf {
        self.path().join(AUDIT_KEY)
    }

    fn certificates(&self) -> Certificates {
        Certificates::new(self.path().join("certs"))
    }
}

/// Writes a public key, unless the file already holds it.
fn publish(directory: &DataDir, path: &Path, key: &str) -> anyhow::Result<()> {
    let public = format!("{key}\n");
    if fs::read_to_string(path).is_ok_and(|text| text == public) {
        return Ok(());
    }
    let unusable = |error| directory.unusable(&format!("cannot be written: {error}"));
    Ok(fs::write(path, public).map_err(unusable)?)
}

/// A signer that issues short-lived tokens with the directory's identity key; `None` if there is no such key.
pub(crate) fn signer(directory: &DataDir) -> anyhow::Result<Option<Signer>> {
    Ok(directory.known_identity_key()?.map(signer_of))
}

pub fn signer_of(key: IdentityKey) -> Signer {
    let roles = ["manager", "host", "bidder", "cashier"].map(str::to_owned);
    Box::new(move |user| {
        let order = TokenSpec {
            user,
            roles: &roles,
            issued_at_s: grid::time::now_s(),
            life_s: TOKEN_LIFE_S,
        };
        key.issue(&order).ok()
    })
}

/// Reads the key that signs the grid's own tokens from a file.
pub fn read_identity_key(path: &Path) -> anyhow::Result<IdentityKey> {
    Ok(IdentityKey::from_ring(&read_identity_ring(path)?))
}

pub(crate) fn read_identity_ring(path: &Path) -> Result<KeyRing, Failure> {
    private_file::warn_if_world_accessible(path);
    parse_key_ring(path, "identity")
}

/// Reads the public key that verifies the grid's own tokens from a file.
pub(crate) fn read_identity_public_key(path: &Path) -> anyhow::Result<IdentityPublicKey> {
    let unusable = |why: String| Failure::Usage(format!("{}: {why}", path.display()));
    let text = fs::read_to_string(path).map_err(|error| unusable(error.to_string()))?;
    text.parse()
        .map_err(|error: gateway::IdentityPublicKeyError| unusable(error.to_string()).into())
}

/// `name` is `ticket` or `identity`.
fn parse_key_ring(path: &Path, name: &str) -> Result<KeyRing, Failure> {
    let text = fs::read_to_string(path).map_err(|error| error.to_string());
    text.and_then(|text| text.parse::<KeyRing>())
        .map_err(|why| Failure::Usage(format!("{} holds no {name} key: {why}", path.display())))
}

/// Reads all ticket keys in a file.
pub(crate) fn read_key_ring(path: &Path) -> Result<KeyRing, Failure> {
    private_file::warn_if_world_accessible(path);
    parse_key_ring(path, "ticket")
}

/// Reads the ticket key that signs.
pub(crate) fn read_ticket_key(path: &Path) -> Result<[u8; SECRET_BYTES], Failure> {
    Ok(*read_key_ring(path)?.signing())
}

/// Reads a server's ticket keys. Those from before `--new-keys` count as withdrawn.
pub(crate) fn read_server_keys(path: &Path, settings: &PumpSettings) -> Result<KeyRing, Failure> {
    let mut ring = read_key_ring(path)?;
    for file in &settings.earlier_ticket_key_files {
        match read_key_ring(file) {
            Ok(earlier) => ring.add_withdrawn(&earlier),
            Err(error) => {
                tracing::warn!(%error, "authenticator apps that were set up under this key will not work")
            }
        }
    }
    Ok(ring)
}

/// Derives an archive key from each ticket key in a file. The signing key comes last, because a restore encrypts with the last.
pub(crate) fn read_archive_keys(path: &Path) -> Result<Vec<ArchiveKey>, Failure> {
    let ring = read_key_ring(path)?;
    let others = ring.all().filter(|key| *key != ring.signing());
    Ok(others.chain([ring.signing()]).map(ArchiveKey::of).collect())
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    #[test]
    fn the_audit_key_is_created_once_and_only_its_public_key_is_shared() {
        let folder = tempfile::tempdir().expect("temporary directory");
        let directory = DataDir::new(folder.path().to_owned());
        assert_eq!(directory.audit_public_key().expect("readable"), None);
        let key = directory.audit_key().expect("made").public();
        assert_eq!(directory.audit_public_key().expect("read"), Some(key));
        let mode = fs::metadata(directory.audit_key_path())
            .expect("there")
            .permissions()
            .mode();
        assert_eq!(mode & 0o777, 0o600);
        let public = fs::read_to_string(directory.path().join("audit.pub")).expect("there");
        assert_eq!(public.parse(), Ok(key));
    }
}
