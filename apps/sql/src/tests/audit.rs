//! Tests the audit trail against a real database: the pump writes it, then the tests tamper with it in SQL.

mod edits;

use data_pump::archive::{ArchiveReader, RestoreRecord};
use data_pump::audit::*;
use data_pump::internals::{Signing, WritePosition};
use data_pump::pump::ChangePosition;
use sqlx::{AssertSqlSafe, Connection, PgConnection};

use super::fixtures::{
    Entry, TestDatabase, bid_placed, entry, id, open, open_as, sale, seats_held, write,
};
use crate::{Apps, audit};

fn key(digit: u8) -> AuditKey {
    AuditKey::from_seed(&[digit; 32]).expect("a seed")
}

async fn sign(connection: &mut PgConnection, place: &WritePosition, leaves_max: i64) -> u64 {
    signing(&key(7), place, leaves_max)
        .sign(connection, &place.trail.head)
        .await
        .expect("signed")
}

fn signing<'a>(key: &'a AuditKey, place: &WritePosition, leaves_max: i64) -> Signing<'a> {
    Signing {
        grid_id: place.grid_id,
        partition: 0,
        genesis: place.trail.genesis,
        key,
        leaves_max,
    }
}

async fn execute(connection: &mut PgConnection, sql: &str) {
    sqlx::raw_sql(AssertSqlSafe(sql.to_owned()))
        .execute(connection)
        .await
        .expect("done");
}

/// Writes the `sale` fixture with one signed root over each half, followed by unsigned bids.
async fn audited() -> Option<(TestDatabase, PgConnection, WritePosition)> {
    let database = TestDatabase::start_multi_connection().await?;
    let mut connection = database.migrated().await;
    let mut place = open(&mut connection, 1).await.expect("first");
    let entries = sale();
    for half in entries.chunks(5) {
        for block in half.chunks(2) {
            write(&mut place, &mut connection, block)
                .await
                .expect("written");
        }
        sign(&mut connection, &place, 1_000).await;
    }
    let later: Vec<Entry> = (14..18)
        .map(|index| entry(index, vec![bid_placed(3, u128::from(index), 20_000, 3)]))
        .collect();
    write(&mut place, &mut connection, &later)
        .await
        .expect("written");
    Some((database, connection, place))
}

async fn report(database: &TestDatabase) -> Report {
    let options = VerifyOptions {
        keys: vec![key(7).public()],
        ..VerifyOptions::default()
    };
    verify(&Apps, &database.database.url, options, |_| {})
        .await
        .expect("can be read")
}

/// The fault and position of every finding. The position is empty if the finding is not about a single change.
async fn found(database: &TestDatabase) -> Vec<(Fault, String)> {
    let report = report(database).await;
    let findings = &report.partitions[0].findings;
    assert_eq!(report.ok, findings.is_empty());
    findings
        .iter()
        .map(|finding| (finding.fault, finding.place.clone().unwrap_or_default()))
        .collect()
}

fn at(fault: Fault, place: &str) -> (Fault, String) {
    (fault, place.to_owned())
}

#[tokio::test]
async fn an_unaltered_trail_verifies() {
    let Some((database, mut connection, place)) = audited().await else {
        return;
    };
    // Without an archive key, verification needs no access to the log archive.
    execute(&mut connection, "DROP TABLE log_entries").await;
    let report = report(&database).await;
    assert!(report.ok, "{report:#?}");
    let partition = &report.partitions[0];
    assert_eq!(
        (partition.verified_changes, partition.unsigned_changes),
        (19, 4)
    );
    assert_eq!((partition.from_index, partition.to_index), (0, 17));
    assert_eq!((partition.blocks, partition.roots), (7, 2));
    assert_eq!(place.trail.head.leaves, 19);
}

#[tokio::test]
async fn findings_identify_missing_changes_and_altered_columns() {
    let Some((database, mut connection, _)) = audited().await else {
        return;
    };
    execute(
        &mut connection,
        "DELETE FROM changes WHERE log_index = 9;
         UPDATE changes SET kind = 'seats_helb' WHERE log_index = 2 AND seq = 1",
    )
    .await;
    let report = report(&database).await;
    let findings = &report.partitions[0].findings;
    assert_eq!(findings[0].detail, "column kind, which was seats_held");
    assert_eq!(
        (findings[1].kind.as_deref(), findings[1].entity),
        (Some("bid_placed"), Some(id(3)))
    );
}

#[tokio::test]
async fn a_history_that_was_written_anew_does_not_fit_roots_kept_elsewhere() {
    let Some((database, mut connection, _)) = audited().await else {
        return;
    };
    let saved = newest_roots(&database.database.url).await.expect("read");
    assert_eq!(saved.len(), 1);
    // Rewrite the whole history with one bid changed, and sign it with another key.
    execute(
        &mut connection,
        "TRUNCATE changes, bids, auctions, items, events, seats, holds, tickets, audit_block, audit_root,
             pump_checkpoint",
    )
    .await;
    let mut place = open(&mut connection, 1).await.expect("first");
    let mut entries = sale();
    entries[7] = entry(9, vec![bid_placed(3, 13, 16_500, 3)]);
    write(&mut place, &mut connection, &entries)
        .await
        .expect("written");
    signing(&key(8), &place, 1_000)
        .sign(&mut connection, &place.trail.head)
        .await
        .expect("signed");
    assert_eq!(found(&database).await, [at(Fault::ForeignKey, "")]);
    // Keys read from the database prove nothing, and the report flags that they were used.
    let options = VerifyOptions::default();
    let self_signed = verify(&Apps, &database.database.url, options, |_| {})
        .await
        .expect("can be read");
    assert!(
        self_signed.ok && self_signed.keys_from_database,
        "{self_signed:#?}"
    );
    let options = VerifyOptions {
        since_hashes: vec![saved[0].statement.hash()],
        ..VerifyOptions::default()
    };
    let by_hash = verify(&Apps, &database.database.url, options, |_| {})
        .await
        .expect("can be read");
    assert_eq!(
        by_hash.roots_not_found,
        [hex::encode(saved[0].statement.hash())]
    );
    let options = VerifyOptions {
        since: saved,
        ..VerifyOptions::default()
    };
    let report = verify(&Apps, &database.database.url, options, |_| {})
        .await
        .expect("can be read");
    assert_eq!(
        report.partitions[0].findings[0].fault,
        Fault::Truncated,
        "{report:#?}"
    );
}

#[tokio::test]
async fn dead_lettered_changes_have_their_place_and_keep_it_when_they_are_written_later() {
    use data_pump::pump::{DeadLetterFilter, DropTarget, PumpOperator};
    let Some(database) = TestDatabase::start_multi_connection().await else {
        return;
    };
    let mut connection = database.migrated().await;
    execute(
        &mut connection,
        "ALTER TABLE bids ADD CONSTRAINT not_15000 CHECK (amount <> 15000)",
    )
    .await;
    let mut place = open(&mut connection, 1).await.expect("first");
    for batch in &sale() {
        write(&mut place, &mut connection, std::slice::from_ref(batch))
            .await
            .expect("goes on");
    }
    sign(&mut connection, &place, 1_000).await;
    let partition = report(&database).await.partitions.remove(0);
    assert_eq!(
        (
            partition.verified_changes,
            partition.dead_lettered_changes,
            partition.findings_in_all
        ),
        (15, 4, 0),
        "{partition:#?}"
    );
    execute(
        &mut connection,
        "UPDATE dead_letter SET payload = replace(payload, '15000', '14000') WHERE log_index = 8",
    )
    .await;
    assert_eq!(found(&database).await, [at(Fault::Altered, "0:8:0")]);
    execute(
        &mut connection,
        "UPDATE dead_letter SET payload = replace(payload, '14000', '15000') WHERE log_index = 8;
         ALTER TABLE bids DROP CONSTRAINT not_15000",
    )
    .await;
    let mut operator = PumpOperator::connect(&database.database.url)
        .await
        .expect("connects");
    let last = ChangePosition {
        partition: 0,
        log_index: 12,
        seq: 0,
    };
    operator
        .drop_dead_letters(DropTarget::Change(last), "somebody", "for a test")
        .await
        .expect("dropped");
    let entities = operator
        .dead_lettered_entities(DeadLetterFilter::default())
        .await
        .expect("read");
    operator.retry(&Apps, &entities[0]).await.expect("written");
    let partition = report(&database).await.partitions.remove(0);
    assert_eq!(
        (
            partition.verified_changes,
            partition.dead_lettered_changes,
            partition.findings_in_all
        ),
        (15, 1, 0),
        "{partition:#?}"
    );
}

#[tokio::test]
async fn a_database_of_an_older_backup_goes_on_from_its_own_head() {
    let Some((database, mut connection, _)) = audited().await else {
        return;
    };
    // Simulate a backup that contains only the first three transactions.
    execute(
        &mut connection,
        "DELETE FROM changes WHERE log_index > 7; DELETE FROM audit_block WHERE number > 3;
         DELETE FROM audit_root WHERE number > 1;
         DELETE FROM bids WHERE log_index > 7;
         UPDATE pump_checkpoint SET applied_index = b.last_index, audit_blocks = 3,
             audit_leaves = b.first_leaf + octet_length(b.leaves) / 32, audit_chain = b.chain
         FROM audit_block b WHERE b.number = 3",
    )
    .await;
    let mut place = open(&mut connection, 2).await.expect("another leader");
    let from = place.applied_index;
    let entries: Vec<Entry> = sale()
        .into_iter()
        .filter(|batch| batch.index > from)
        .collect();
    write(&mut place, &mut connection, &entries)
        .await
        .expect("written again");
    sign(&mut connection, &place, 1_000).await;
    assert_eq!(found(&database).await, []);
}

#[tokio::test]
async fn blocks_that_were_edited_before_they_were_signed_are_not_signed() {
    let Some((_database, mut connection, place)) = audited().await else {
        return;
    };
    execute(
        &mut connection,
        "UPDATE audit_block SET leaves = set_byte(leaves, 3, 255 - get_byte(leaves, 3)) WHERE number = 7",
    )
    .await;
    let rejected = signing(&key(7), &place, 1_000)
        .sign(&mut connection, &place.trail.head)
        .await;
    assert!(
        matches!(rejected, Err(SignError::Tampered(_))),
        "{rejected:?}"
    );
}

#[tokio::test]
async fn many_changes_are_split_among_several_roots() {
    let Some(database) = TestDatabase::start().await else {
        return;
    };
    let mut connection = database.migrated().await;
    let mut place = open(&mut connection, 1).await.expect("first");
    for batch in &sale() {
        write(&mut place, &mut connection, std::slice::from_ref(batch))
            .await
            .expect("written");
    }
    let roots = sign(&mut connection, &place, 4).await;
    assert!(roots >= 3, "{roots}");
    assert_eq!(sign(&mut connection, &place, 4).await, 0, "nothing is new");
    connection.close().await.expect("closed");
    let report = report(&database).await;
    assert!(report.ok, "{report:#?}");
    assert_eq!(report.partitions[0].unsigned_changes, 0);
}

#[tokio::test]
async fn a_proof_of_a_bid_is_checked_with_the_public_key_alone() {
    let Some((database, mut connection, place)) = audited().await else {
        return;
    };
    let url = &database.database.url;
    let keys = [key(7).public()];
    for subject in [
        audit::bid(id(12)),
        Subject::Change("0:1:1".parse().expect("a place")),
        audit::ticket(id(21_000_001)),
    ] {
        let proof = prove(url, subject).await.expect("signed");
        let text = serde_json::to_string(&proof).expect("JSON");
        let read = Proof::parse(&text).expect("as written");
        let checked = read.check(&keys).expect("right");
        assert_eq!(checked.grid_id, place.grid_id);
        if subject == audit::bid(id(12)) {
            assert!(checked.fact.payload.contains("15000"), "{checked:?}");
            let cheaper = text.replace("15000", "14000");
            let wrong = Proof::parse(&cheaper).expect("JSON").check(&keys);
            assert!(matches!(wrong, Err(ProofError::Wrong(_))), "{wrong:?}");
            let mut later = read.clone();
            later.root.signed_at_ms += 1;
            assert!(matches!(later.check(&keys), Err(ProofError::Wrong(_))));
            let foreign = read.check(&[key(8).public()]);
            assert!(matches!(foreign, Err(ProofError::ForeignKey { .. })));
        }
    }
    let unsigned = prove(url, audit::bid(id(15))).await;
    assert!(matches!(unsigned, Err(ProofError::NotSigned(_))));
    let unknown = prove(url, audit::bid(id(999))).await;
    assert!(matches!(unknown, Err(ProofError::Unknown)));
    execute(
        &mut connection,
        "UPDATE changes SET payload = replace(payload::text, '15000', '15001')::jsonb WHERE log_index = 8",
    )
    .await;
    let broken = prove(url, audit::bid(id(12))).await;
    assert!(matches!(broken, Err(ProofError::Broken(..))), "{broken:?}");
}

#[tokio::test]
async fn rows_from_before_the_trail_are_counted_and_not_vouched_for() {
    let Some(database) = TestDatabase::start().await else {
        return;
    };
    let mut connection = database.migrated().await;
    let mut place = open(&mut connection, 1).await.expect("first");
    let entries = sale();
    write(&mut place, &mut connection, &entries[..4])
        .await
        .expect("written");
    // Simulate the result of migrating a database that an older build wrote.
    execute(
        &mut connection,
        "DELETE FROM audit_block;
         UPDATE pump_checkpoint SET audit_base = applied_index, audit_blocks = 0, audit_leaves = 0,
                                    audit_chain = NULL",
    )
    .await;
    let mut place = open(&mut connection, 1).await.expect("a newer build");
    write(&mut place, &mut connection, &entries[4..])
        .await
        .expect("written");
    sign(&mut connection, &place, 1_000).await;
    connection.close().await.expect("closed");
    let report = report(&database).await;
    assert!(report.ok, "{report:#?}");
    let partition = &report.partitions[0];
    assert_eq!(
        (
            partition.from_index,
            partition.earlier_changes,
            partition.verified_changes
        ),
        (4, 7, 8)
    );
}

#[tokio::test]
async fn a_restored_grid_goes_on_with_the_chain_and_signs_the_seam() {
    let Some((database, mut connection, place)) = audited().await else {
        return;
    };
    let mut before = place.grid_id;
    for (round, to_grid) in [id(90), id(91)].into_iter().enumerate() {
        let applied: i64 = sqlx::query_scalar("SELECT applied_index FROM pump_checkpoint")
            .fetch_one(&mut connection)
            .await
            .expect("there");
        let record = RestoreRecord {
            by: "a test".to_owned(),
            from_grid: before,
            to_grid,
            until: None,
            accepted_data_loss: false,
            left_out: Vec::new(),
            missing_entries: 0,
            indexes: [(grid_core::PartitionId(0), applied.unsigned_abs())].into(),
        };
        let reader = ArchiveReader::connect(&Apps, &database.database.url, Vec::new()).await;
        let mut reader = reader.expect("connected");
        let given = reader.record_restore(&record).await;
        given.expect("taken over");
        reader.close().await;
        let restores = report(&database).await.partitions[0].restores.clone();
        assert_eq!(restores.len(), round + 1);
        assert_eq!(
            (restores[round].from_grid, restores[round].to_grid),
            (before, to_grid)
        );
        assert!(!restores[round].is_signed, "it has written nothing yet");

        let mut place = open_as(&mut connection, to_grid, 1).await.expect("its own");
        let index = 30 + round as u64;
        let bid = entry(index, vec![bid_placed(3, u128::from(index), 90_000, 3)]);
        write(&mut place, &mut connection, &[bid])
            .await
            .expect("written");
        assert_eq!(sign(&mut connection, &place, 1_000).await, 1);
        before = to_grid;
    }
    let final_report = report(&database).await;
    assert!(final_report.ok, "{final_report:#?}");
    let partition = &final_report.partitions[0];
    assert_eq!(partition.unsigned_changes, 0);
    let restores = partition.restores.iter();
    let restores: Vec<_> = restores
        .map(|seam| (seam.after_root, seam.is_signed))
        .collect();
    assert_eq!(restores, [(2, true), (3, true)]);
    // Changing the grid ID without a recorded restore is detected.
    let stolen = "UPDATE pump_checkpoint SET grid_id = '00000000-0000-0000-0000-00000000005c'";
    execute(&mut connection, stolen).await;
    assert_eq!(found(&database).await, [at(Fault::RootAltered, "")]);
    let other = "UPDATE pump_checkpoint SET audit_grid = grid_id";
    execute(&mut connection, other).await;
    let faults = found(&database).await;
    assert_eq!(faults[0].0, Fault::BlockAltered, "{faults:?}");
}

#[tokio::test]
async fn an_idle_grid_adds_nothing() {
    let Some((database, mut connection, mut place)) = audited().await else {
        return;
    };
    let before = place.trail;
    write(&mut place, &mut connection, &[entry(40, Vec::new())])
        .await
        .expect("the checkpoint alone");
    assert_eq!(place.trail, before);
    write(
        &mut place,
        &mut connection,
        &[entry(41, vec![seats_held(5, 24, &[5])])],
    )
    .await
    .expect("written");
    assert_eq!(found(&database).await, []);
}
