//! Tests of lost files, full disks and scrubbing.

use std::fs;
use std::time::{Duration, Instant};

use super::super::{FreeSpaceLevel, SegmentCheck};
use super::*;

/// The timeout for every wait in these tests.
const TIMEOUT: Duration = Duration::from_secs(60);

fn copy_with_manifest(directory: &Path) -> tempfile::TempDir {
    let copied = copy(directory);
    fs::copy(directory.join("manifest"), copied.path().join("manifest")).expect("a manifest");
    copied
}

fn wait_until(expectation: &str, mut holds: impl FnMut() -> bool) {
    let deadline = Instant::now() + TIMEOUT;
    while !holds() {
        assert!(
            Instant::now() < deadline,
            "timed out waiting for: {expectation}"
        );
        std::thread::sleep(Duration::from_millis(2));
    }
}

fn last_index(wal: &Wal) -> u64 {
    let last = wal.last_entry(1).expect("readable").expect("an entry");
    last.0
}

/// Three segments; all of group 9 is in the first one, group 1 begins in the second.
fn with_a_group_in_the_first_segment() -> tempfile::TempDir {
    let directory = tempfile::tempdir().expect("a directory");
    let (wal, _) = open(directory.path());
    append(&wal, 9, entries(1..4, 50));
    vote(&wal, 9, b"vote");
    let mut index = 1;
    while wal.stats().segments < 2 {
        append(&wal, 1, entries(index..index + 1, 100));
        index += 1;
    }
    let purged = index;
    while wal.stats().segments < 3 {
        append(&wal, 1, entries(index..index + 1, 100));
        index += 1;
    }
    purge(&wal, 1, purged);
    wal.close();
    directory
}

#[test]
fn a_lost_first_segment_is_noticed_though_the_others_fit_together() {
    let directory = with_a_group_in_the_first_segment();
    let copied = copy_with_manifest(directory.path());
    let (wal, _) = open(copied.path());
    assert_eq!(read_all(&wal, 9, 1), entries(1..4, 50));
    drop(wal);
    fs::remove_file(segment_path(copied.path(), 1)).expect("removed");
    assert_corrupt(copied.path(), 1, 0);
    // Without the manifest, the loss goes undetected.
    fs::remove_file(copied.path().join("manifest")).expect("removed");
    let (wal, _) = open(copied.path());
    assert!(read_all(&wal, 9, 1).is_empty());
}

#[test]
fn a_lost_last_segment_is_noticed() {
    let directory = with_a_group_in_the_first_segment();
    let copied = copy_with_manifest(directory.path());
    fs::remove_file(segment_path(copied.path(), 3)).expect("removed");
    assert_corrupt(copied.path(), 3, 0);
    // If the manifest is gone too, `has_manifest` reveals the loss.
    fs::remove_file(copied.path().join("manifest")).expect("removed");
    let refused = Wal::open(WalOptions {
        has_manifest: true,
        ..options(copied.path())
    });
    let Err(WalError::Corrupt { file, .. }) = refused else {
        panic!("it opens without its end");
    };
    assert_eq!(file, copied.path().join("manifest"));
}

#[test]
fn a_shortened_segment_is_damage() {
    let directory = with_a_group_in_the_first_segment();
    let shorten = |segment, bytes| {
        let copied = copy_with_manifest(directory.path());
        let file = fs::File::options()
            .write(true)
            .open(segment_path(copied.path(), segment))
            .expect("a segment");
        file.set_len(bytes).expect("shortened");
        copied
    };
    for segment in [1, 2] {
        assert_corrupt(shorten(segment, 10).path(), segment, 0);
        // A cut between two records is detected at the next segment.
        let (_, third, _) = records(directory.path(), segment)[2];
        assert_corrupt(shorten(segment, third as u64).path(), segment + 1, 0);
    }
    // The last segment has no successor, and a cut could look like a crash during a write. The manifest detects it.
    let (_, second, _) = records(directory.path(), 3)[1];
    for bytes in [10, 100, second as u64, 4_095] {
        assert_corrupt(shorten(3, bytes).path(), 3, bytes as usize);
    }
}

#[test]
fn segments_that_a_crash_has_brought_back_are_no_damage() {
    let directory = with_a_group_in_the_first_segment();
    let before = copy(directory.path());
    let (wal, _) = open(directory.path());
    purge(&wal, 9, 3);
    // The writer frees segments after the purge's callback, so wait for one more operation.
    vote(&wal, 9, b"another");
    assert!(!wal.has_segment(1));
    drop(wal);
    fs::copy(
        segment_path(before.path(), 1),
        segment_path(directory.path(), 1),
    )
    .expect("back");
    let (wal, recovered) = open(directory.path());
    assert!(read_all(&wal, 9, 4).is_empty());
    assert_eq!(recovered.groups[&9].vote.as_deref(), Some(&b"another"[..]));
}

/// Opens a log whose second spare segment cannot be created until the returned directory is removed.
fn short_of_room(directory: &Path) -> (Wal, PathBuf) {
    let (wal, _) = open(directory);
    wait_until("a spare", || wal.stats().spare_ready);
    let obstacle = directory.join("2.spare");
    fs::create_dir(&obstacle).expect("made");
    (wal, obstacle)
}

/// Appends until the last available segment has at most an eighth of its space left.
fn fill(wal: &Wal) -> u64 {
    let mut index = 1;
    while wal.free_space_level() < FreeSpaceLevel::Scarce {
        append(wal, 1, entries(index..index + 1, 60));
        index += 1;
        if wal.stats().segments < 2 {
            wait_until("the first spare", || {
                wal.stats().segments == 2 || wal.stats().spare_ready
            });
        }
    }
    index
}

#[test]
fn a_log_without_room_refuses_then_waits_and_goes_on_by_itself() {
    let directory = tempfile::tempdir().expect("a directory");
    let (wal, obstacle) = short_of_room(directory.path());
    let next = fill(&wal);
    assert!(!wal.writable() && !wal.accepts_entries());
    // A caller that writes anyway has to wait. No data is lost, and the log does not fail.
    let (done, result) = completion();
    wal.append(1, entries(next..next + 1, 1_500), done);
    let (done, voted) = completion();
    wal.save_vote(1, Bytes::from_static(b"vote"), done);
    assert!(result.recv_timeout(Duration::from_millis(300)).is_err());
    assert!(wal.failure().borrow().is_none());
    fs::remove_dir(&obstacle).expect("removed");
    result
        .recv_timeout(TIMEOUT)
        .expect("answered")
        .expect("appended");
    voted.recv().expect("answered").expect("voted");
    wait_until("room", || wal.writable() && wal.accepts_entries());
    drop(wal);
    let (wal, recovered) = open(directory.path());
    assert_eq!(read_all(&wal, 1, 1).len() as u64, next);
    assert_eq!(recovered.groups[&1].vote.as_deref(), Some(&b"vote"[..]));
}

#[test]
fn a_log_that_waits_for_room_can_be_closed() {
    let directory = tempfile::tempdir().expect("a directory");
    let (wal, obstacle) = short_of_room(directory.path());
    let next = fill(&wal);
    let (done, result) = completion();
    wal.append(1, entries(next..next + 1, 1_500), done);
    wal.close();
    let refused = result.recv().expect("answered").expect_err("no room");
    assert_eq!(refused.kind(), io::ErrorKind::StorageFull);
    drop(wal);
    fs::remove_dir(&obstacle).expect("removed");
    let (wal, _) = open(directory.path());
    assert_eq!(read_all(&wal, 1, 1).len() as u64, next - 1);
}

#[test]
fn a_partial_spare_segment_releases_its_disk_space() {
    let directory = tempfile::tempdir().expect("a directory");
    // No disk has this much free space.
    let (wal, _) = Wal::open(WalOptions {
        keep_free_bytes: u64::MAX / 2,
        ..options(directory.path())
    })
    .expect("its first segment is made all the same");
    vote(&wal, 1, b"vote");
    wait_until("the spare is taken", || !wal.stats().spare_ready);
    let spares = fs::read_dir(directory.path()).expect("a directory");
    let spares = spares
        .flatten()
        .filter(|file| file.path().extension().is_some_and(|end| end == "spare"));
    assert_eq!(spares.count(), 0);
}

/// Scrubs every segment, and returns each segment's number and error, if any.
fn scrub(wal: &Wal) -> Vec<(u64, Option<WalError>)> {
    let check = |target: super::super::ScrubTarget| {
        let mut check = SegmentCheck::open(target)?;
        while check.step()?.is_some() {}
        Ok(())
    };
    let targets = wal.scrub_targets().into_iter();
    targets
        .map(|target| (target.segment(), check(target).err()))
        .collect()
}

fn damaged(wal: &Wal) -> Vec<u64> {
    let found = scrub(wal).into_iter();
    found
        .filter_map(|(segment, error)| error.map(|_| segment))
        .collect()
}

#[test]
fn scrubbing_finds_a_flipped_bit_in_any_record_and_a_lost_or_truncated_file() {
    let directory = with_a_group_in_the_first_segment();
    let (wal, _) = open(directory.path());
    let last = last_index(&wal);
    append(&wal, 1, entries(last + 1..last + 3, 30));
    assert_eq!(scrub(&wal).len(), 3);
    assert_eq!(damaged(&wal), [0; 0]);
    for segment in [1, 2, 3] {
        let path = segment_path(directory.path(), segment);
        let intact = fs::read(&path).expect("a segment");
        for (_, offset, span) in records(directory.path(), segment) {
            let mut bytes = intact.clone();
            bytes[offset + span / 2] ^= 1;
            fs::write(&path, &bytes).expect("written");
            assert_eq!(damaged(&wal), [segment]);
        }
        let mut header = intact.clone();
        header[20] ^= 1;
        fs::write(&path, &header).expect("written");
        assert_eq!(damaged(&wal), [segment]);
        fs::write(&path, &intact[..100]).expect("written");
        assert_eq!(damaged(&wal), [segment]);
        fs::remove_file(&path).expect("removed");
        assert_eq!(damaged(&wal), [segment]);
        fs::write(&path, &intact).expect("written");
        assert_eq!(damaged(&wal), [0; 0]);
    }
}

#[test]
fn records_longer_than_the_read_buffer_are_read_whole() {
    let directory = tempfile::tempdir().expect("a directory");
    let (wal, _) = Wal::open(WalOptions {
        segment_bytes: 8 << 20,
        ..options(directory.path())
    })
    .expect("a log");
    append(&wal, 1, entries(1..2, 10));
    append(&wal, 1, entries(2..3, 3 << 20));
    append(&wal, 1, entries(3..4, 10));
    assert_eq!(damaged(&wal), [0; 0]);
    let path = segment_path(directory.path(), 1);
    let mut bytes = fs::read(&path).expect("a segment");
    bytes[2 << 20] ^= 1;
    fs::write(&path, &bytes).expect("written");
    assert_eq!(damaged(&wal), [1]);
}

#[test]
fn a_damaged_segment_is_freed_once_no_group_pins_it() {
    let directory = with_a_group_in_the_first_segment();
    let (wal, _) = open(directory.path());
    assert!(wal.groups_to_unpin(usize::MAX).is_empty());
    wal.mark_corrupt(2);
    assert_eq!(wal.groups_to_unpin(usize::MAX), [1, 9]);
    let last = last_index(&wal);
    purge(&wal, 9, 3);
    purge(&wal, 1, last);
    vote(&wal, 1, b"vote");
    assert!(wal.groups_to_unpin(usize::MAX).is_empty());
    assert!(!wal.has_segment(1) && !wal.has_segment(2) && wal.has_segment(3));

    // Marking the active segment corrupt forces a rotation, so that it can be freed too.
    append(&wal, 1, entries(last + 1..last + 2, 10));
    wal.mark_corrupt(3);
    append(&wal, 1, entries(last + 2..last + 3, 10));
    purge(&wal, 1, last + 1);
    vote(&wal, 1, b"vote");
    assert!(!wal.has_segment(3) && wal.has_segment(4));
    drop(wal);
    let (wal, _) = open(directory.path());
    assert_eq!(read_all(&wal, 1, last + 2), entries(last + 2..last + 3, 10));
}

#[test]
fn a_hung_writer_blocks_no_caller_and_stops_taking_entries() {
    let directory = tempfile::tempdir().expect("a directory");
    let large = WalOptions {
        segment_bytes: 8 << 20,
        sync: false,
        ..options(directory.path())
    };
    let (wal, _) = Wal::open(large).expect("a new log opens");
    let (release, released) = channel::<()>();
    let (hang, hangs) = channel();
    let hanging = move |_: io::Result<()>| {
        hang.send(()).expect("the test waits");
        released.recv().expect_err("the sender is dropped");
    };
    wal.append(1, entries(1..2, 1), Box::new(hanging));
    hangs.recv().expect("the writer runs the callback");
    let refused_at = (2..200_000).find(|index| {
        wal.append(1, vec![entry(*index, 1)], Box::new(drop));
        !wal.accepts_entries()
    });
    assert!(refused_at.is_some() && wal.writable());
    drop(release);
    wait_until("entries are accepted", || wal.accepts_entries());
}
