//! Stored backups in a real directory. `tests/e2e/storage/scheduled_backups.rs` covers S3 and the schedule.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io::{self, ErrorKind, Write};
use std::path::PathBuf;

use age::x25519::Identity;
use cli_shared::failure::exit_code;
use cli_shared::output::Output;
use grid_config::BackupSettings;
use tempfile::TempDir;
use uuid::Uuid;

use super::catalogue::{self, LATEST, StoredBackup};
use super::directory::Directory;
use super::store::{LOCKED, ObjectWriter, PART_BYTES, Store, Upload};
use super::unpack::unpack;
use super::upload::Draft;
use super::{encryption, retention};

const GRID: Uuid = Uuid::from_u128(1);
const STATE: &[u8] = b"the state of a partition";

struct Fixture {
    folder: TempDir,
    store: Directory,
    key: Identity,
}

impl Fixture {
    fn new() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let store = Directory::open(folder.path().to_owned()).unwrap();
        Self {
            folder,
            store,
            key: encryption::new_identity(),
        }
    }

    /// Backs up a grid that has one disk for each letter of `disks`, and returns the path of its snapshot.
    fn add(&self, grid_id: Uuid, time: &str, disks: &str) -> PathBuf {
        let disks: BTreeSet<String> = disks.chars().map(String::from).collect();
        let backup = StoredBackup::new(grid_id, format!("{time}:00:00.1239Z").parse().unwrap());
        let path = self.folder.path().join(backup.key("p0.snap.age"));
        let recipients = [self.key.to_public()];
        let mut draft = Draft::new(&self.store, &recipients, backup);
        draft
            .add("p0.snap", |output| output.write_all(STATE))
            .unwrap();
        draft
            .finish(
                catalogue::history_of(&self.list(), &disks),
                disks,
                String::new(),
            )
            .unwrap();
        path
    }

    fn list(&self) -> Vec<StoredBackup> {
        catalogue::list(&self.store, None).unwrap()
    }

    /// Prunes as after the newest backup, and returns the days and hours that remain.
    fn prune(&self, keep_daily: usize, keep_weekly: usize) -> Vec<String> {
        let settings = BackupSettings {
            keep_last: 2,
            keep_daily,
            keep_weekly,
            ..BackupSettings::default()
        };
        let backups = self.list();
        let new = backups
            .iter()
            .rfind(|backup| !backup.is_from_the_future())
            .unwrap();
        for backup in retention::expired(&settings, &backups, new) {
            backup.delete(&self.store).unwrap();
        }
        self.list()
            .iter()
            .map(|backup| backup.name()[6..11].to_owned())
            .collect()
    }

    fn read_latest(&self, key: &Identity) -> anyhow::Result<Vec<u8>> {
        let (backups, target) = (self.list(), tempfile::tempdir()?);
        let backup = catalogue::select(&backups, LATEST)?;
        unpack(
            &self.store,
            backup,
            std::slice::from_ref(key),
            target.path(),
            Output { json: true },
        )?;
        Ok(fs::read(target.path().join("p0.snap"))?)
    }

    fn assert_refused(&self, key: &Identity, code: u8, words: &str) {
        let error = self.read_latest(key).unwrap_err();
        assert!(
            exit_code(&error) == code && error.to_string().contains(words),
            "{error}"
        );
    }
}

#[test]
fn retention_keeps_good_backups_by_count_day_and_week_and_all_foreign_files() {
    let fixture = Fixture::new();
    // January 2024 began on a Monday.
    let times = [
        "07T10", "13T10", "14T23", "15T00", "16T09", "16T10", "17T08", "17T09", "17T10", "17T11",
    ];
    let paths = times.map(|time| fixture.add(GRID, &format!("2024-01-{time}"), "a"));
    fixture.add(GRID, "2999-01-01T00", "a");
    fs::write(&paths[8], "truncated").unwrap();
    let foreign = paths[0].with_file_name("database.dump");
    fs::write(&foreign, "").unwrap();
    assert_eq!(
        fixture.prune(2, 2),
        ["14T23", "16T10", "17T09", "17T10", "17T11", "01T00"]
    );
    assert!(foreign.exists() && !paths[1].parent().unwrap().exists());
    fixture.assert_refused(&fixture.key, 2, "in the future");
}

#[test]
fn a_restored_or_empty_grid_neither_prunes_nor_hides_the_old_grids_backups() {
    for (new_id, doubt) in [(GRID, "may be empty"), (Uuid::from_u128(2), "--of-grid")] {
        let fixture = Fixture::new();
        fixture.add(GRID, "2024-01-01T00", "abc");
        // The new grid's history continues while its disks are replaced.
        for (hour, disks) in [(1, "de"), (2, "ef"), (3, "fg")] {
            fixture.add(new_id, &format!("2024-01-01T0{hour}"), disks);
        }
        assert_eq!(fixture.prune(0, 0), ["01T00", "01T02", "01T03"]);
        fixture.assert_refused(&fixture.key, 2, doubt);
    }
}

/// Fails to read and delete the backup of midnight.
struct Faulty<'a>(&'a Directory, ErrorKind);

impl Faulty<'_> {
    fn store_for(&self, key: &str) -> io::Result<&Directory> {
        match key.contains("T00") {
            true => Err(self.1.into()),
            false => Ok(self.0),
        }
    }
}

impl Store for Faulty<'_> {
    fn list(&self, folder: &str) -> io::Result<BTreeMap<String, u64>> {
        self.0.list(folder)
    }

    fn read(&self, key: &str, offset: u64, length: u64) -> io::Result<Vec<u8>> {
        self.store_for(key)?.read(key, offset, length)
    }

    fn create(&self, key: &str) -> io::Result<Box<dyn Upload + '_>> {
        self.0.create(key)
    }

    fn delete(&self, key: &str) -> io::Result<()> {
        self.store_for(key)?.delete(key)
    }
}

#[test]
fn an_unreadable_or_locked_backup_affects_no_other() {
    for kind in [ErrorKind::PermissionDenied, LOCKED] {
        let fixture = Fixture::new();
        for hour in 0..3 {
            fixture.add(GRID, &format!("2024-01-01T0{hour}"), "a");
        }
        let store = Faulty(&fixture.store, kind);
        let backups = catalogue::list(&store, None).unwrap();
        assert!(backups[0].problem().unwrap().contains("cannot be read"));
        assert_eq!(catalogue::select(&backups, LATEST).unwrap().problem(), None);
        assert_eq!(
            retention::prune(&store, &backups[..2]).is_ok(),
            kind == LOCKED
        );
        let left: Vec<_> = fixture.list().iter().map(StoredBackup::problem).collect();
        assert_eq!(left, [None, None]);
    }
}

#[test]
fn a_history_continues_once_its_earlier_backups_are_readable_again() {
    let fixture = Fixture::new();
    let first = fixture
        .add(GRID, "2024-01-01T00", "a")
        .with_file_name(catalogue::CONTENTS);
    let contents = fs::read(&first).unwrap();
    fs::write(&first, "").unwrap();
    fixture.add(GRID, "2024-01-01T01", "a");
    fs::write(&first, contents).unwrap();
    let backups = catalogue::list(&Faulty(&fixture.store, ErrorKind::Other), None).unwrap();
    assert!(catalogue::select(&backups, LATEST).is_err());
    assert_eq!(fixture.read_latest(&fixture.key).unwrap(), STATE);
    fixture.add(GRID, "2024-01-01T02", "a");
    assert_eq!(fixture.prune(0, 0), ["01T01", "01T02"]);
}

#[test]
fn a_wrong_key_and_each_kind_of_damage_are_named() {
    let fixture = Fixture::new();
    let key = &fixture.key;
    fixture.add(GRID, "2024-01-01T00", "a");
    let path = fixture.add(GRID, "2024-01-01T01", "a");
    let mut bytes = fs::read(&path).unwrap();
    assert_eq!(age::decrypt(key, &bytes).unwrap(), STATE);
    fixture.assert_refused(&encryption::new_identity(), 4, &key.to_public().to_string());
    *bytes.last_mut().unwrap() ^= 1;
    fs::write(&path, &bytes).unwrap();
    fixture.assert_refused(key, 4, "p0.snap.age is damaged");
    fs::write(&path, &bytes[..9]).unwrap();
    fixture.assert_refused(key, 4, "p0.snap.age is truncated");
    fs::remove_file(&path).unwrap();
    fixture.assert_refused(key, 4, "p0.snap.age is missing");
    let contents = path.with_file_name(catalogue::CONTENTS);
    fs::write(&contents, "").unwrap();
    fixture.assert_refused(key, 4, "contents.json is damaged");
    fs::rename(&contents, contents.with_extension("json.part")).unwrap();
    assert_eq!(
        fixture.read_latest(key).unwrap(),
        STATE,
        "an unfinished backup is not the latest"
    );
}

#[test]
fn an_object_of_several_parts_is_read_back() {
    let fixture = Fixture::new();
    for (bytes, is_damaged) in [
        (PART_BYTES, false),
        (PART_BYTES + 1, false),
        (PART_BYTES + 1, true),
    ] {
        let mut writer = ObjectWriter::new(&fixture.store, "a/b/c".to_owned()).unwrap();
        writer.write_all(&vec![7_u8; bytes]).unwrap();
        if is_damaged {
            fs::write(fixture.folder.path().join("a/b/c.part"), "other").unwrap();
        }
        assert_eq!(writer.finish().ok(), (!is_damaged).then_some(bytes as u64));
    }
}

#[test]
fn a_key_file_is_never_overwritten_or_quoted() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("backup.key");
    let public = encryption::generate(&path).unwrap();
    assert!(encryption::generate(&path).is_err());
    let text = fs::read_to_string(&path).unwrap();
    fs::write(&path, format!("\u{feff}{}", text.replace('\n', " \r\n"))).unwrap();
    assert_eq!(
        encryption::read_identities(&path).unwrap()[0]
            .to_public()
            .to_string(),
        public
    );
    let error = encryption::recipients(&[public, text])
        .unwrap_err()
        .to_string();
    assert!(
        error.contains("has a secret key") && !error.contains("AGE-"),
        "{error}"
    );
}
