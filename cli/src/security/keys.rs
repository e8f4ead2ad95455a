//! The keys of a data directory, and those in files that were named.
//!
//! The directory keeps secrets; what kind of key each of them is, only the gateway and the pump know.

use std::fs;
use std::path::{Path, PathBuf};

use data_pump::archive::ArchiveKey;
use data_pump::audit::{AuditKey, AuditPublicKey};
use gateway::{AdminToken, IdentityKey, IdentityPublicKey, TokenOrder};
use jiff::Timestamp;

use crate::admin_token;
use crate::api::Signer;
use crate::data_dir::{DataDir, SECRET_BYTES, parse_secret};
use crate::failure::Failure;
use crate::private_file;
use crate::security::certs::Certificates;

const TICKET_KEY: &str = "ticket.key";
const IDENTITY_KEY: &str = "identity.key";
const AUDIT_KEY: &str = "audit.key";
/// How long a token for one request is good.
const TOKEN_LIFE_S: u64 = 120;

/// What is in a data directory for whoever signs or checks something.
pub(crate) trait Keys {
    /// The secret for ticket codes, made at the first call.
    fn ticket_key(&self) -> anyhow::Result<[u8; SECRET_BYTES]>;
    /// Where it lies.
    fn ticket_key_path(&self) -> PathBuf;
    /// What opens the archive of the log in the database, if the ticket key is here.
    fn archive_key(&self) -> Result<Option<ArchiveKey>, Failure>;
    /// The secret for the grid's own tokens, made at the first call.
    fn identity_key(&self) -> anyhow::Result<IdentityKey>;
    /// The same, if one was made here.
    fn known_identity_key(&self) -> anyhow::Result<Option<IdentityKey>>;
    /// Where it lies.
    fn identity_key_path(&self) -> PathBuf;
    /// Where its public half lies.
    fn identity_public_key_path(&self) -> PathBuf;
    /// The secret with which the audit trail is signed, made at the first call, with the public key for
    /// others beside it.
    fn audit_key(&self) -> anyhow::Result<AuditKey>;
    /// The key that checks the audit trail, if one was made here.
    fn audit_public_key(&self) -> anyhow::Result<Option<AuditPublicKey>>;
    /// Where the audit key lies.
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

    fn archive_key(&self) -> Result<Option<ArchiveKey>, Failure> {
        let path = self.ticket_key_path();
        let key = path.exists().then(|| ticket_key_of(&path)).transpose()?;
        Ok(key.map(|key| ArchiveKey::of(&key)))
    }

    fn identity_key(&self) -> anyhow::Result<IdentityKey> {
        let key = IdentityKey::from_seed(&self.secret(IDENTITY_KEY)?);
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

/// Writes a public key, unless it is there.
fn publish(directory: &DataDir, path: &Path, key: &str) -> anyhow::Result<()> {
    let public = format!("{key}\n");
    if fs::read_to_string(path).is_ok_and(|text| text == public) {
        return Ok(());
    }
    let unusable = |error| directory.unusable(&format!("cannot be written: {error}"));
    Ok(fs::write(path, public).map_err(unusable)?)
}

/// What makes tokens of the grid's own key, each for a moment; nothing where a directory has no such key.
pub(crate) fn signer(directory: &DataDir) -> anyhow::Result<Option<Signer>> {
    Ok(directory.known_identity_key()?.map(signer_of))
}

pub(crate) fn signer_of(key: IdentityKey) -> Signer {
    let roles = ["manager", "host", "bidder", "cashier"].map(str::to_owned);
    Box::new(move |user| {
        let order = TokenOrder {
            user,
            roles: &roles,
            issued_at_s: now_s(),
            life_s: TOKEN_LIFE_S,
        };
        key.issue(&order).ok()
    })
}

/// The system's clock, in seconds since the Unix epoch.
pub(crate) fn now_s() -> u64 {
    u64::try_from(Timestamp::now().as_second()).unwrap_or(0)
}

/// The secret for the grid's own tokens in a file that was named.
pub(crate) fn identity_key_of(path: &Path) -> anyhow::Result<IdentityKey> {
    private_file::warn_if_open(path);
    let unusable = |why: &str| Failure::Usage(format!("{}: {why}", path.display()));
    let text = fs::read_to_string(path).map_err(|error| unusable(&error.to_string()))?;
    let seed = parse_secret(text.trim())
        .ok_or_else(|| unusable("an identity key has 64 hexadecimal digits"))?;
    Ok(IdentityKey::from_seed(&seed))
}

/// The key in a file that was named with which the grid's own tokens are checked.
pub(crate) fn identity_public_key_of(path: &Path) -> anyhow::Result<IdentityPublicKey> {
    let unusable = |why: String| Failure::Usage(format!("{}: {why}", path.display()));
    let text = fs::read_to_string(path).map_err(|error| unusable(error.to_string()))?;
    text.parse()
        .map_err(|error: gateway::IdentityPublicKeyError| unusable(error.to_string()).into())
}

/// The secret for ticket codes in a file that was named.
pub(crate) fn ticket_key_of(path: &Path) -> Result<[u8; SECRET_BYTES], Failure> {
    private_file::warn_if_open(path);
    let text = fs::read_to_string(path).ok();
    text.and_then(|text| parse_secret(text.trim()))
        .ok_or_else(|| {
            let path = path.display();
            Failure::Usage(format!(
                "{path} holds no ticket key (64 hexadecimal digits)"
            ))
        })
}

/// A node's admin token: as a command finds it, or in the file that the node's settings name; one is made in the
/// node's directory when nothing else is said.
pub(crate) fn admin_token_of_node(
    flag: Option<&Path>,
    setting: Option<&Path>,
    directory: &Path,
) -> anyhow::Result<AdminToken> {
    let from_environment = match flag {
        Some(_) => None,
        None => admin_token::from_environment()?,
    };
    let token = match (flag.or(setting), from_environment) {
        (_, Some(token)) => token,
        (Some(path), None) => admin_token::from_file(path)?,
        (None, None) => DataDir::new(directory.to_owned()).admin_token()?,
    };
    Ok(AdminToken::parse(token.reveal())?)
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    #[test]
    fn the_audit_key_is_made_once_and_only_its_public_half_is_for_others() {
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
