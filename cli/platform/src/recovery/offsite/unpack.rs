//! Downloads a stored backup, and decrypts it into a backup directory.

use std::io::{self, BufReader, ErrorKind, Read, Write};
use std::path::Path;

use age::x25519::Identity;
use age::{DecryptError, Decryptor};
use anyhow::Context as _;
use cli_shared::failure::Failure;
use cli_shared::output::Output;

use super::catalogue::{ENCRYPTED, StoredBackup};
use super::store::{ObjectReader, Store};
use crate::recovery::restore_keys::private_file;

const BUFFER_BYTES: usize = 64 << 10;

/// `directory` must exist, and be empty.
pub(crate) fn unpack(
    store: &dyn Store,
    backup: &StoredBackup,
    identities: &[Identity],
    directory: &Path,
    output: Output,
) -> anyhow::Result<()> {
    let name = backup.name();
    let unusable = |why: &str| {
        Failure::BadInput(format!(
            "the backup {name} cannot be used: {why}. Choose another from `grid backup list`"
        ))
    };
    // This also shows that each name in the contents is a listed object's, and so has no slash.
    if let Some(problem) = backup.problem() {
        return Err(unusable(&problem).into());
    }
    let contents = backup.contents.clone().unwrap_or_default();
    let bar = output.bar(backup.bytes(), "bytes downloaded");
    let mut buffer = vec![0_u8; BUFFER_BYTES];
    for (object, bytes) in &contents.objects {
        let damaged = || unusable(&format!("{object} is damaged"));
        let unreadable = |error: io::Error| match error.kind() {
            ErrorKind::InvalidData | ErrorKind::UnexpectedEof => damaged(),
            _ => Failure::Unreachable(error.to_string()),
        };
        let input =
            BufReader::new(bar.wrap_read(ObjectReader::new(store, backup.key(object), *bytes)));
        let keys = identities.iter().map(|key| key as &dyn age::Identity);
        let opened = Decryptor::new_buffered(input).and_then(|decryptor| decryptor.decrypt(keys));
        let mut plain = opened.map_err(|error| match error {
            DecryptError::NoMatchingKeys => Failure::BadInput(format!(
                "the secret key does not open {object} of the backup {name}; use the one for {}",
                contents.recipients.join(" or ")
            )),
            DecryptError::Io(error) => unreadable(error),
            _ => damaged(),
        })?;
        let path = directory.join(object.trim_end_matches(ENCRYPTED));
        let unwritable = || format!("cannot write {}", path.display());
        let mut file = private_file(&path)?;
        loop {
            match plain.read(&mut buffer).map_err(unreadable)? {
                0 => break,
                read => file.write_all(&buffer[..read]).with_context(unwritable)?,
            }
        }
        file.sync_all().with_context(unwritable)?;
    }
    Ok(())
}
