//! Tests that a snapshot is relied on only after it has been decoded.

use std::ops::ControlFlow;

use grid_core::erased::View;
use grid_core::{CodecError, Space, StateHash};

use super::format::{FORMAT, Header, write_header, write_sections};
use super::{SnapshotStore, set_aside};
use crate::cluster::{META, MapSpace};
use crate::raft::SnapshotPosition;

/// A state whose sections all have valid checksums, but one section does not decode.
struct Undecodable;

impl View for Undecodable {
    fn applied_index(&self) -> u64 {
        0
    }

    fn hash(&self) -> StateHash {
        StateHash::default()
    }

    fn digest(&self) -> Result<StateHash, CodecError> {
        Ok(StateHash::default())
    }

    fn each_section(
        &self,
        sink: &mut dyn FnMut(&[u8]) -> ControlFlow<()>,
    ) -> Result<(), CodecError> {
        MapSpace::kind()
            .begin(META)
            .view()
            .each_section(&mut |section| {
                if grid_core::snapshot::is_end(section) {
                    sink(&[0xff])?;
                }
                sink(section)
            })
    }
}

fn open(directory: &tempfile::TempDir) -> SnapshotStore {
    SnapshotStore::open(directory.path().to_owned(), 7, META, MapSpace::kind()).expect("a store")
}

#[test]
fn a_snapshot_that_does_not_decode_is_a_failure_and_is_not_kept() {
    let directory = tempfile::tempdir().expect("a directory");
    let (store, position) = (open(&directory), SnapshotPosition::default());
    store
        .write(&Undecodable, &position)
        .expect_err("not decoded");
    assert!(store.newest_index().is_none() && store.is_backing_off());
    assert!(
        store
            .failure()
            .expect("reported")
            .reason
            .contains("cannot decode")
    );
    assert_eq!(directory.path().read_dir().expect("listed").count(), 0);

    store
        .write(&*MapSpace::kind().begin(META).view(), &position)
        .expect("written");
    assert!(store.failure().is_none() && !store.is_backing_off());
}

#[test]
fn an_undecodable_snapshot_of_an_earlier_process_is_set_aside_before_it_is_relied_on() {
    let directory = tempfile::tempdir().expect("a directory");
    let mut bytes = Vec::new();
    let header = Header {
        format: FORMAT,
        grid_id: 7,
        partition: META,
        position: SnapshotPosition::default(),
    };
    write_header(&mut bytes, &header)
        .and_then(|()| write_sections(&Undecodable, &mut bytes))
        .expect("in memory");
    std::fs::write(directory.path().join("0.snap"), bytes).expect("written");
    let store = open(&directory);
    let (_, file) = store.newest().expect("its header is sound");
    store.verify_decodes(0, &file);
    assert!(store.newest_index().is_none() && store.unreplaced_file().is_some());
}

#[test]
fn a_file_that_was_set_aside_is_used_again_only_if_its_checksums_are_right() {
    let directory = tempfile::tempdir().expect("a directory");
    let view = MapSpace::kind().begin(META).view();
    let path = open(&directory)
        .write(&*view, &SnapshotPosition::default())
        .expect("written")
        .path;
    let too_large = std::io::Error::other("too large for an older build");
    set_aside(&path, &too_large);
    assert!(
        open(&directory)
            .restore_newest(&crate::memory::Memory::default())
            .unwrap()
            .is_some()
    );

    let mut bytes = std::fs::read(&path).expect("it has its name again");
    *bytes.last_mut().expect("not empty") ^= 1;
    std::fs::write(&path, bytes).expect("written");
    set_aside(&path, &too_large);
    assert!(open(&directory).newest_index().is_none());
}
