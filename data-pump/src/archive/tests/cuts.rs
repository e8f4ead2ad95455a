//! Tests of restores that reach behind the newest snapshot, or meet a faulty entry.

use grid_core::relay::messages::{Mark, MessageBatch, SentMessage};
use grid_core::{Delivery, PartitionMessage, SlotLayout};

use super::*;
use crate::archive::{Cut, DiscardedTail, MessageHistory};

/// An archive up to entry 60, with `bytes` as the entries 24 and 25.
async fn archive_with(bytes: Vec<u8>) -> Option<Archive> {
    let mut archive = Archive::with_log(19).await?;
    archive.log = log(60);
    archive.log[24].payload = Some(bytes.clone().into());
    archive.log[25].payload = Some(bytes.into());
    archive.hashes = states(&archive.log).0;
    archive.write(20, 60).await;
    Some(archive)
}

#[tokio::test]
async fn a_tear_before_the_newest_snapshots_is_listed_once_and_left_out() {
    let layout = SlotLayout::new(2).expect("a layout");
    let to = (1..)
        .map(Uuid::from_u128)
        .find(|id| layout.partition_of(*id) == PARTITION);
    let letter = PartitionMessage {
        from: GRID,
        to: to.expect("an ID"),
        is_answer: false,
        body: vec![0],
    };
    let batch = MessageBatch {
        from: PartitionId(1),
        after: Mark::default(),
        letters: vec![SentMessage {
            number: 1,
            at: at(23),
            letter,
        }],
    };
    let entry = Entry::tick(at(24), 0).with_deliveries(vec![Delivery::Parcel(batch)]);
    let Some(mut archive) = archive_with(entry.encode().expect("plain")).await else {
        return;
    };
    for index in [10, 33, 50] {
        archive.write_snapshot(index).await;
    }
    let mut reader = archive.reader().await;
    let rebuilt = reader.rebuild_with_history(PARTITION, 2, upto(60)).await;
    let mut cut = Cut::new(vec![rebuilt.expect("rebuilt").1, MessageHistory::empty(2)]);
    let (sender, torn) = tokio::sync::mpsc::channel(8);
    assert!(reader.list_torn(&cut, sender).await.expect("listed"));
    assert_eq!(torn.len(), 1);
    reader.make_consistent(&mut cut).await.expect("found");
    assert_eq!((cut.index(PARTITION), cut.tears()), (23, vec![]));

    archive.log[24..]
        .iter_mut()
        .for_each(|entry| entry.payload = None);
    let (_, state) = states(&archive.log);
    let folder = tempfile::tempdir().expect("a folder");
    let planting = grid::backup::Planting {
        from_grid: 78,
        grid_id: 78,
        partition: PARTITION,
        voters: &[1],
    };
    let snapshot = grid::backup::plant_state(&state, folder.path(), planting).expect("planted");
    let record = RestoreRecord {
        by: "a test".to_owned(),
        from_grid: GRID,
        to_grid: Uuid::from_u128(78),
        until: None,
        accepted_data_loss: true,
        missing_entries: 0,
        indexes: [(PARTITION, 60)].into(),
        left_out: vec![DiscardedTail {
            partition: PARTITION,
            kept_index: 23,
            snapshot,
        }],
    };
    reader.record_restore(&record).await.expect("taken over");
    let again = archive.rebuild(upto(60)).await.expect("rebuilt");
    assert_eq!(
        (again.base_index, again.proven_index, again.state.hash()),
        (10, 60, state.hash())
    );
}

#[cfg(debug_assertions)]
#[tokio::test]
async fn a_panic_in_a_replay_names_its_entry_and_a_skip_is_followed() {
    use grid_core::directives::{Directives, Step};

    const KEY: IdempotencyKey = IdempotencyKey(0xfa17_fa17);
    let model = log(24)
        .pop()
        .and_then(|entry| entry.payload)
        .expect("a command");
    let mut entry = Entry::decode(&model).expect("an entry");
    entry.commands[0].key = KEY;
    let faulty = entry.encode().expect("plain");
    let skip = Directives {
        skips: vec![Step::Command(KEY)],
        ..Directives::default()
    };
    let skipped = archive_with(skip.add_to(&faulty).expect("plain")).await;
    let Some((skipped, applied)) = skipped.zip(archive_with(faulty).await) else {
        return;
    };
    grid_core::planted_panic::plant(|step, _| step == Step::Command(KEY));
    assert_eq!(
        skipped
            .rebuild(upto(60))
            .await
            .expect("rebuilt")
            .proven_index,
        60
    );
    let error = applied.rebuild(upto(60)).await.expect_err("a panic");
    assert!(
        matches!(error, ArchiveError::Panicked { index: 24, .. }),
        "{error}"
    );
}
