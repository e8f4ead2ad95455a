//! Tests the archive's encryption: which keys decrypt it, and the errors for missing keys and damaged parts.

use super::super::{BlockError, SealError};
use super::*;

#[tokio::test]
async fn the_integrity_check_reports_every_altered_or_missing_part() {
    let Some(mut archive) = Archive::with_log(60).await else {
        return;
    };
    archive.write_snapshot(33).await;
    let check = async |archive: &Archive, ticket_keys: &[u8]| {
        let mut reader = archive.reader_with(ticket_keys).await;
        reader.check_integrity(PARTITION).await.expect("read")
    };
    let whole = check(&archive, &[7]).await;
    assert_eq!((whole.undecrypted, &*whole.damage), (0, [].as_slice()));
    assert!(whole.parts > 8, "blocks and a state: {whole:?}");
    let closed = check(&archive, &[8]).await;
    assert_eq!(
        (closed.undecrypted, &*closed.damage),
        (whole.parts, [].as_slice())
    );
    for change in [
        "UPDATE log_entries a SET entries = b.entries FROM log_entries b
         WHERE a.first_index = 10 AND b.first_index = 30",
        "DELETE FROM log_entries WHERE first_index = 20",
        "UPDATE log_entries SET entries = substring(entries FOR octet_length(entries) - 1)
         WHERE first_index = 40",
        "DELETE FROM log_entries WHERE last_index = 60",
        "UPDATE log_snapshot_chunks a SET bytes = b.bytes FROM log_snapshot_chunks b
         WHERE a.number = 1 AND b.number = 0",
        "DELETE FROM log_snapshot_chunks WHERE number = 0",
    ] {
        archive.change(change).await;
    }
    let damage = check(&archive, &[7]).await.damage;
    let moved = "it was altered, cut off, or moved here from another place";
    let expected = [
        (10, format!("the block of entries 10 to 19: {moved}")),
        (20, "the entries 20 to 29 are gone".to_owned()),
        (40, format!("the block of entries 40 to 49: {moved}")),
        (60, "the entries 60 to 60 are gone".to_owned()),
        (33, "part 0 of the state at entry 33: it is gone".to_owned()),
        (33, format!("part 1 of the state at entry 33: {moved}")),
    ];
    assert_eq!(damage, expected);
}

#[tokio::test]
async fn an_archive_that_an_earlier_build_began_goes_on_sealed() {
    let Some(mut archive) = Archive::with_log_and_seal(40, None).await else {
        return;
    };
    archive.write_snapshot(15).await;
    // An unencrypted archive can be read without any key.
    let mut reader = archive.reader_with(&[]).await;
    reader.check_keys(PARTITION, upto(40)).await.expect("open");
    let rebuilt = rebuild(&mut reader, PARTITION, upto(40), |_| {}).await;
    assert_eq!(rebuilt.expect("open").state.hash(), archive.hashes[40]);

    archive.seal = Some(Seal::new(key(7), GRID));
    archive.log = log(95);
    archive.hashes = states(&archive.log).0;
    archive.write(41, 80).await;
    for index in [14, 40, 41, 80] {
        let rebuilt = archive.rebuild(upto(index)).await.expect("rebuilt");
        assert_eq!(rebuilt.state.hash(), archive.hashes[index as usize]);
    }
    reader.check_keys(PARTITION, upto(40)).await.expect("open");
    for (keys, target) in [
        (&[][..], upto(41)),
        (&[8], upto(80)),
        (
            &[8],
            Target {
                until: Some(at(41)),
                ..upto(80)
            },
        ),
    ] {
        let mut reader = archive.reader_with(keys).await;
        let refused = reader.check_keys(PARTITION, target).await;
        let refused = refused.expect_err("it takes the key");
        let expected = key(7).id();
        assert!(
            matches!(refused, ArchiveError::NoKey { key, .. } if key == expected),
            "{refused}"
        );
    }
    let until = Target {
        until: Some(at(40)),
        ..upto(80)
    };
    reader.check_keys(PARTITION, until).await.expect("open");
    let rebuilt = rebuild(&mut reader, PARTITION, until, |_| {}).await;
    assert_eq!(rebuilt.expect("open").state.hash(), archive.hashes[40]);
    let refused = rebuild(&mut reader, PARTITION, upto(80), |_| {}).await;
    assert!(
        matches!(
            refused,
            Err(ArchiveError::Block {
                first_index: 41,
                source: BlockError::Seal(SealError::OtherKey(_)),
                ..
            })
        ),
        "{refused:?}"
    );

    // After a key rotation, a restore needs only the new key once a snapshot is encrypted with it.
    archive.write(81, 83).await;
    archive.seal = Some(Seal::new(key(8), GRID));
    // A new leader's first entry is blank.
    archive.write(84, 84).await;
    archive.write(85, 95).await;
    let until = Target {
        until: Some(at(83)),
        ..upto(95)
    };
    let mut reader = archive.reader_with(&[7]).await;
    reader.check_keys(PARTITION, until).await.expect("the old");
    let rebuilt = rebuild(&mut reader, PARTITION, until, |_| {}).await;
    assert_eq!(rebuilt.expect("the old").state.hash(), archive.hashes[83]);
    let mut reader = archive.reader_with(&[8]).await;
    reader
        .check_keys(PARTITION, Target::END)
        .await
        .expect_err("not yet");
    archive.write_snapshot(84).await;
    reader
        .check_keys(PARTITION, Target::END)
        .await
        .expect("all of it");
    let rebuilt = rebuild(&mut reader, PARTITION, upto(95), |_| {}).await;
    assert_eq!(rebuilt.expect("whole").state.hash(), archive.hashes[95]);
}

#[tokio::test]
async fn a_part_from_another_grids_database_is_refused() {
    let Some(mut archive) = Archive::with_log(20).await else {
        return;
    };
    let copy = Uuid::from_u128(78);
    // The other grid has the same keys, and its own parts at the same positions.
    archive
        .change("DELETE FROM log_entries WHERE first_index = 10")
        .await;
    archive.seal = Some(Seal::new(key(7), copy));
    archive.write(10, 19).await;
    let refused = archive.rebuild(upto(19)).await.expect_err("another's");
    assert!(refused.to_string().contains(&copy.to_string()), "{refused}");
    archive.write(20, 20).await;
    let record = RestoreRecord {
        by: "a test".to_owned(),
        from_grid: GRID,
        to_grid: copy,
        until: None,
        accepted_data_loss: false,
        left_out: Vec::new(),
        missing_entries: 0,
        indexes: [(PARTITION, 20)].into(),
    };
    let mut reader = archive.reader().await;
    let given = reader.record_restore(&record).await;
    given.expect("taken over");
    archive
        .rebuild(upto(20))
        .await
        .expect("its own, and those before");
}
