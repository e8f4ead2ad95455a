//! The age keys of backups. Key files and objects have the formats of the standard `age` tool.

use std::path::Path;

use age::secrecy::ExposeSecret;
use age::x25519::Identity;
use cli_shared::failure::Failure;
use cli_shared::private_file;

use crate::recovery::restore_keys::write_synced;

const SECRET_PREFIX: &str = "AGE-SECRET-KEY-";

/// A public key.
#[expect(deprecated, reason = "released settings list X25519 keys")]
pub(super) type Recipient = age::x25519::Recipient;

#[expect(deprecated, reason = "Debian's `age` opens no post-quantum key")]
pub(super) fn new_identity() -> Identity {
    Identity::generate()
}

/// Writes a secret key to a new file, and returns its public key.
pub(crate) fn generate(path: &Path) -> Result<String, Failure> {
    let identity = new_identity();
    let (public, secret) = (identity.to_public(), identity.to_string());
    let text = format!("# public key: {public}\n{}\n", secret.expose_secret());
    write_synced(path, text.as_bytes())
        .map_err(|error| Failure::Usage(format!("{error:#}; name a new file")))?;
    Ok(public.to_string())
}

/// Parses `backup.recipients`. An error quotes no entry, which may be a secret key.
pub(super) fn recipients(texts: &[String]) -> Result<Vec<Recipient>, Failure> {
    let invalid = |why: &str| {
        Failure::Usage(format!(
            "backup.recipients must list public keys (age1…) from `grid backup keygen`, but {why}"
        ))
    };
    if texts.is_empty() {
        return Err(invalid("it is empty"));
    }
    let parse = |(index, text): (usize, &String)| {
        text.trim()
            .parse::<Recipient>()
            .map_err(|_| match text.contains(SECRET_PREFIX) {
                true => invalid("it has a secret key, which must stay off the nodes"),
                false => invalid(&format!(
                    "entry {} is mistyped or of another kind",
                    index + 1
                )),
            })
    };
    texts.iter().enumerate().map(parse).collect()
}

/// Reads all secret keys of a file, so that one file opens the backups from before and after a key change.
pub(crate) fn read_identities(path: &Path) -> Result<Vec<Identity>, Failure> {
    let unusable = |why: &str| Failure::Usage(format!("{} cannot be used: {why}", path.display()));
    let text = std::fs::read_to_string(path).map_err(|error| unusable(&error.to_string()))?;
    private_file::warn_if_world_accessible(path);
    let lines = text.trim_start_matches('\u{feff}').lines().map(str::trim);
    let lines = lines.filter(|line| !line.is_empty() && !line.starts_with('#'));
    match lines
        .map(str::parse::<Identity>)
        .collect::<Result<Vec<_>, _>>()
    {
        Ok(identities) if !identities.is_empty() => Ok(identities),
        _ => Err(unusable(&format!(
            "it must hold only secret keys ({SECRET_PREFIX}1…), as `grid backup keygen` writes them"
        ))),
    }
}
