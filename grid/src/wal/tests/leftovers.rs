//! Segments that are reused without zeroing.

use std::fs;

use super::super::record::Kind;
use super::*;

const OLD_TEXT: [u8; 100] = [b'#'; 100];

fn newest(wal: &Wal) -> Header {
    wal.shared
        .segments
        .lock()
        .values()
        .next_back()
        .expect("a segment")
        .header
}

/// Appends and purges entries until `is_done`.
fn churn(wal: &Wal, is_done: impl Fn(Header) -> bool) {
    for index in 1..10_000 {
        let payload = Bytes::from_static(&OLD_TEXT);
        append(
            wal,
            1,
            vec![WalEntry {
                payload,
                ..entry(index, 0)
            }],
        );
        purge(wal, 1, index);
        if is_done(newest(wal)) {
            return;
        }
    }
    panic!("no such segment");
}

/// A log with three entries of group 2 before the leftovers of its last segment. Also returns that segment.
fn reused() -> (tempfile::TempDir, Wal, Header) {
    let directory = tempfile::tempdir().expect("a directory");
    // A write is padded with zeros to the end of its page.
    let options = WalOptions {
        segment_bytes: 8192,
        ..options(directory.path())
    };
    let (wal, _) = Wal::open(options).expect("opened");
    wal.allow_leftovers();
    churn(&wal, |header| header.has_leftovers);
    for index in 1..4 {
        append(&wal, 2, entries(index..index + 1, 30));
    }
    let header = newest(&wal);
    let bytes = fs::read(segment_path(directory.path(), header.segment)).expect("read");
    assert!(
        bytes[4096..]
            .windows(OLD_TEXT.len())
            .any(|text| text == OLD_TEXT)
    );
    (directory, wal, header)
}

fn end_of_records(directory: &Path, segment: u64) -> usize {
    let (_, offset, span) = *records(directory, segment).last().expect("records");
    offset + span
}

#[test]
fn segments_keep_the_earlier_format_until_leftovers_are_allowed() {
    let directory = tempfile::tempdir().expect("a directory");
    let (wal, _) = open(directory.path());
    churn(&wal, |header| {
        assert_eq!(header.encode()[8..12], 2_u32.to_le_bytes());
        header.segment == 12
    });
}

#[test]
fn leftovers_are_no_torn_tail() {
    let (directory, wal, _) = reused();
    drop(wal);
    for next in 4..120 {
        let (wal, recovered) = open(directory.path());
        assert_eq!(recovered.torn_tail, None);
        assert_eq!(read_all(&wal, 2, 1), entries(1..next, 30));
        append(&wal, 2, entries(next..next + 1, 30));
    }
}

#[test]
fn a_write_that_is_torn_at_any_byte_is_told_from_leftovers() {
    let (directory, wal, header) = reused();
    drop(wal);
    let (number, ..) = *records(directory.path(), header.segment)
        .last()
        .expect("records");
    let start = end_of_records(directory.path(), header.segment);
    let mut write = Vec::new();
    for index in 4..6 {
        let appended = entries(index..index + 1, 30);
        record::encode(
            &mut write,
            &header,
            number + index - 3,
            number,
            (Kind::Entries, 2),
            (&record::entries_head(&appended), &appended),
        );
    }
    record::encode_end(&mut write, &header, number + 3, number);
    let length = write.len();
    for arrived in (0..=length).flat_map(|at| [0..at, at..length]) {
        let (copy, mut is_torn) = (copy(directory.path()), false);
        patch(copy.path(), header.segment, |bytes| {
            let before = bytes[start..start + length].to_vec();
            bytes[start..][arrived.clone()].copy_from_slice(&write[arrived.clone()]);
            let after = &bytes[start..start + length];
            // A fragment behind the intact marker is like leftovers.
            is_torn =
                after != write && after != before && arrived.start <= length - record::span(0);
        });
        let (wal, recovered) = open(copy.path());
        assert!(!is_torn || recovered.torn_tail.is_some(), "{arrived:?}");
        let next = read_all(&wal, 2, 1).len() as u64 + 1;
        assert!(
            next >= 4 && (next == 6 || arrived.len() < length),
            "{arrived:?}"
        );
        append(&wal, 2, entries(next..next + 1, 30));
        drop(wal);
        let (wal, recovered) = open(copy.path());
        assert_eq!(recovered.torn_tail, None);
        assert_eq!(read_all(&wal, 2, 1), entries(1..next + 1, 30));
    }
}

#[test]
fn a_flipped_bit_or_a_lost_write_before_leftovers_is_damage() {
    let (directory, wal, header) = reused();
    let (segment, path) = (
        header.segment,
        segment_path(directory.path(), header.segment),
    );
    let (before, start) = (
        fs::read(path).expect("read"),
        end_of_records(directory.path(), segment),
    );
    append(&wal, 2, entries(4..5, 30));
    let end = end_of_records(directory.path(), segment);
    append(&wal, 2, entries(5..6, 30));
    drop(wal);
    for at in start..end {
        let copy = copy(directory.path());
        patch(copy.path(), segment, |bytes| bytes[at] ^= 1 << (at % 8));
        assert_corrupt(copy.path(), segment, start);
    }
    patch(directory.path(), segment, |bytes| {
        bytes[start..end].copy_from_slice(&before[start..end])
    });
    assert_corrupt(directory.path(), segment, start);
}

#[test]
fn an_earlier_segment_needs_its_last_record_but_not_its_marker() {
    let (directory, wal, header) = reused();
    wal.request_rotation();
    vote(&wal, 2, b"vote");
    drop(wal);
    let (_, offset, span) = *records(directory.path(), header.segment)
        .last()
        .expect("records");
    patch(directory.path(), header.segment, |bytes| {
        bytes[offset + span + 4] ^= 1
    });
    assert_eq!(read_all(&open(directory.path()).0, 2, 1), entries(1..4, 30));
    patch(directory.path(), header.segment, |bytes| {
        bytes[offset + 4] ^= 1
    });
    assert_corrupt(directory.path(), header.segment, offset);
}

#[test]
fn a_reused_file_keeps_only_the_records_of_its_last_use() {
    use super::super::zeros::{Leftovers, SpareFile, make_spare};

    let directory = tempfile::tempdir().expect("a directory");
    let path = directory.path().join("1.free");
    fs::write(&path, OLD_TEXT).expect("written");
    let leftovers = Some(Leftovers::new(40, crate::platform::monotonic_now()));
    let freed = Some(SpareFile { path, leftovers });
    let spare = make_spare((directory.path(), 0), (100, 0), freed, &false.into()).expect("made");
    assert_eq!(
        fs::read(spare.path).expect("read"),
        [&OLD_TEXT[..40], &[0; 60]].concat()
    );
}
