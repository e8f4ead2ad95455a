//! The retention rule. It counts backups and not their age, so that a long outage expires nothing.

use std::collections::BTreeSet;
use std::io;

use grid_config::BackupSettings;

use super::catalogue::StoredBackup;
use super::store::{LOCKED, Store};

const DAY_S: i64 = 86_400;
/// The Unix epoch was a Thursday.
const EPOCH_WEEKDAY: i64 = 3;

/// The backups that `new` makes unnecessary. `backups` are oldest first, and include it.
pub(super) fn expired<'a>(
    settings: &BackupSettings,
    backups: &'a [StoredBackup],
    new: &StoredBackup,
) -> Vec<&'a StoredBackup> {
    let own = backups.iter().rev().filter(|backup| {
        backup.grid_id == new.grid_id
            && backup.history() == new.history()
            && backup.created_at <= new.created_at
    });
    let (mut newer, mut days, mut weeks) = (0, BTreeSet::new(), BTreeSet::new());
    let mut expired = Vec::new();
    for backup in own {
        let mut is_kept = newer < settings.keep_last;
        // A damaged backup must not take the place of a good one.
        if backup.problem().is_none() {
            let day = backup.created_at.as_second() / DAY_S;
            is_kept |= days.len() < settings.keep_daily && days.insert(day);
            is_kept |=
                weeks.len() < settings.keep_weekly && weeks.insert((day + EPOCH_WEEKDAY) / 7);
            newer += 1;
        }
        if !is_kept {
            expired.push(backup);
        }
    }
    expired
}

/// Deletes as many of the backups as the store permits. A locked one is no error: the next backup tries again.
pub(super) fn prune<'a>(
    store: &dyn Store,
    backups: impl IntoIterator<Item = &'a StoredBackup>,
) -> io::Result<()> {
    let (mut result, mut locked) = (Ok(()), 0_u64);
    for backup in backups {
        match backup.delete(store) {
            Ok(()) => {}
            Err(error) if error.kind() == LOCKED => locked += 1,
            Err(error) => {
                store.probe(&format!("{}/", backup.grid_id))?;
                result = Err(error);
            }
        }
    }
    if locked > 0 {
        tracing::info!(locked, "old backups stay until the store's lock ends");
    }
    result
}
