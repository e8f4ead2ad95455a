//! The keys and settings of a staging copy. It may be started with production's, and must use neither.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use cli_shared::api::random_uuid;
use cli_shared::data_dir::SECRET_BYTES;
use cli_shared::failure::Failure;
use cli_shared::private_file;
use grid_config::{KeyRing, Settings};
use grid_core::restore::is_staging_id;
use uuid::Uuid;

use super::restore_keys::{FILES, RestoreKey, TICKET_KEY};

/// Printed after a restore.
pub(super) const NOTICE: &str = "This is a staging copy, with its own keys. It simulates payments, sends nothing, and cannot be released. \
     Give it an empty database, or --no-database";

/// Keeps checkout on. The domain is reserved, and jobs are simulated before they reach a provider.
const NO_PROVIDER: &str = "https://staging.invalid";

/// The copy's key, derived one way from `given`. It begins with the random half of the grid's ID, by which a key that is
/// already the copy's is recognised and kept. Production's file and the restored one therefore give the same key.
fn own_key(grid_id: Uuid, given: &[u8; SECRET_BYTES]) -> [u8; SECRET_BYTES] {
    let (mark, mut key) = (&grid_id.as_bytes()[8..], *given);
    if !key.starts_with(mark) {
        key = blake3::derive_key(
            "spacegrid staging key 1",
            &[given.as_slice(), mark].concat(),
        );
        key[..mark.len()].copy_from_slice(mark);
    }
    key
}

/// A line of a key file.
fn line(key: &[u8; SECRET_BYTES], state: &str) -> String {
    format!("{}{state}\n", blake3::Hash::from(*key).to_hex())
}

fn parse(text: &[u8]) -> anyhow::Result<KeyRing> {
    String::from_utf8_lossy(text)
        .parse::<KeyRing>()
        .map_err(anyhow::Error::msg)
}

/// The copy's form of a key file. Every key keeps its line and state, so that a rotation of the file also rotates the copy's keys.
fn own_file(grid_id: Uuid, given: &[u8]) -> anyhow::Result<String> {
    let (ring, text) = (parse(given)?, String::from_utf8_lossy(given));
    let states = text
        .lines()
        .filter_map(|line| line.trim().get(2 * SECRET_BYTES..));
    let mut seen = BTreeSet::new();
    let keys = ring.all().map(|key| own_key(grid_id, key)).zip(states);
    let distinct = keys.filter(|(key, _)| seen.insert(*key));
    Ok(distinct.map(|(key, state)| line(&key, state)).collect())
}

/// Keeps a copy's standalone gateway from signing with production's key.
pub(crate) fn refuse_foreign_key(grid_id: u128, ring: &KeyRing) -> Result<(), Failure> {
    let key = ring.signing();
    if is_staging_id(grid_id) && own_key(Uuid::from_u128(grid_id), key) != *key {
        let text = "the gateway does not start: its ticket key differs from the staging copy's; use staging-keys/ticket.key from a node's directory";
        return Err(Failure::Usage(text.to_owned()));
    }
    Ok(())
}

/// The keys that a restore gives the new grid: the old ones, unless it is a staging copy.
pub(super) fn keys_for(grid_id: Uuid, old: Vec<RestoreKey>) -> anyhow::Result<Vec<RestoreKey>> {
    if !is_staging_id(grid_id.as_u128()) {
        return Ok(old);
    }
    let mut keys = Vec::new();
    for name in FILES {
        let given = match old.iter().find(|(other, _)| *other == name) {
            Some((_, text)) => text.clone(),
            None => {
                let random = [random_uuid()?.into_bytes(), random_uuid()?.into_bytes()].concat();
                line(blake3::hash(&random).as_bytes(), "").into_bytes()
            }
        };
        keys.push((name, own_file(grid_id, &given).context(name)?.into_bytes()));
    }
    Ok(keys)
}

/// Writes the copy's form of a node's ticket, identity and audit keys into `directory`, and points the paths there.
pub(crate) fn replace_keys(
    grid_id: Uuid,
    directory: &Path,
    paths: [Option<&mut PathBuf>; 3],
) -> anyhow::Result<()> {
    fs::create_dir_all(directory)
        .with_context(|| format!("cannot create {}", directory.display()))?;
    for (name, path) in FILES.into_iter().zip(paths) {
        // The key's reader reports a missing file, if the node needs it.
        let Some(path) = path.filter(|path| path.exists()) else {
            continue;
        };
        let unusable = || format!("{} holds no usable key", path.display());
        let text = fs::read(path.as_path()).with_context(unusable)?;
        let given = parse(&text).with_context(unusable)?;
        let mut lines = own_file(grid_id, &text)?;
        // Production's ticket keys still decrypt second factors and archived entities.
        let others = given
            .all()
            .filter(|key| name == TICKET_KEY && **key != own_key(grid_id, key));
        lines.extend(others.map(|key| line(key, " withdrawn")));
        *path = directory.join(name);
        private_file::replace(path, lines.as_bytes())?;
    }
    Ok(())
}

/// Keeps an operator's repair of a copy out of the original's database.
pub(crate) async fn refuse_foreign_database(grid_id: Uuid, url: &str) -> Result<(), Failure> {
    let owner = data_pump::database::owner(url).await;
    match owner.filter(|owner| *owner != grid_id) {
        Some(owner) => {
            let text = format!(
                "the database belongs to grid {owner}, and this is grid {grid_id}; give this grid its own database"
            );
            Err(Failure::refused("different_grids", text))
        }
        None => Ok(()),
    }
}

/// Removes outside services from a copy's settings. The hold covers only jobs, but requests also sign wallet passes and send traces.
pub(crate) fn isolate(settings: &mut Settings) {
    // The pattern is exhaustive, so that a new section needs a decision here. Only outbox jobs use mail, webhooks and services.
    let Settings {
        cluster: _,
        node: _,
        pump: _,
        wallets: _,
        mail: _,
        signals: _,
        services: _,
        gateway,
        export,
        backup,
        payments,
        video,
        tracing,
    } = settings;
    let off = Settings::default();
    let provider_url = payments.has_provider().then(|| NO_PROVIDER.to_owned());
    *payments = off.payments;
    payments.provider_url = provider_url;
    (*export, *backup, *video, *tracing) = (off.export, off.backup, off.video, off.tracing);
    (gateway.passes, gateway.video) = (off.gateway.passes, None);
    // Otherwise the copy would send its clients to production.
    gateway.public_url = None;
}

#[cfg(test)]
mod tests {
    use grid_core::restore::staging_id;

    use super::*;

    #[test]
    fn a_copy_follows_a_rotation_and_signs_with_none_of_its_keys() {
        let copy = staging_id(Uuid::from_u128(1));
        let ring = |text: &str| {
            parse(own_file(copy, text.as_bytes()).expect("keys").as_bytes()).expect("a ring")
        };
        let before = ring(&line(&[1; 32], ""));
        let after = ring(&[line(&[1; 32], " withdrawn"), line(&[2; 32], "")].join("\n"));
        assert_eq!(after.first(), before.signing());
        assert!(after.accepted().eq([&own_key(copy, &[2; 32])]));
        assert!(refuse_foreign_key(copy.as_u128(), &after).is_ok());
        assert!(refuse_foreign_key(copy.as_u128(), &KeyRing::from([2; 32])).is_err());
    }

    #[test]
    fn a_copy_has_the_same_own_key_with_productions_file_and_with_the_restored_one() {
        let folder = tempfile::tempdir().expect("temporary directory");
        let production = "ab".repeat(SECRET_BYTES).into_bytes();
        let restored = |grid_id| {
            keys_for(grid_id, vec![("ticket.key", production.clone())])
                .expect("keys")
                .remove(0)
                .1
        };
        let copy = staging_id(Uuid::from_u128(1));
        assert_eq!(restored(Uuid::from_u128(1)), production);
        assert!(!restored(copy).starts_with(&production));
        assert_ne!(restored(copy), restored(staging_id(Uuid::from_u128(2))));
        for given in [production.clone(), restored(copy)] {
            let mut path = folder.path().join("given");
            fs::write(&path, given).expect("written");
            replace_keys(copy, folder.path(), [Some(&mut path), None, None]).expect("replaced");
            let text = fs::read(path).expect("written");
            assert!(text.starts_with(&restored(copy)));
            assert_eq!(parse(&text).expect("a ring").for_tickets().count(), 1);
        }
    }
}
