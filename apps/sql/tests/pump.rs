//! The pump between a real grid of one node and a real database.

#[path = "pump/refill.rs"]
mod refill;

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use app_rules::ticketing::box_office::{self, NewEvent, Row, RowSeats, Section};
use app_rules::{Command, Currency, EventId, Query, Reply, Unit, UserId};
use app_sql::{Apps, verify};
use data_pump::archive::{ArchiveKey, ArchiveReader, PartitionReadiness, Target, rebuild};
use data_pump::database::{
    Database, DatabaseChoice, DatabaseError, DatabaseOptions, find_or_start,
};
use data_pump::pump::{Pump, PumpOptions, RequestStats, WriterErrorKind};
use data_pump::reports::{self, Selection};
use data_pump::verify::Verifier;
use grid::{CommandRequest, GridClient, GridNode, NodeOptions, Read};
use grid_config::{ClusterSettings, NodeSettings, ObjectiveSettings, PumpSettings};
use grid_core::{IdempotencyKey, Timestamp};
use sqlx::{Connection, PgConnection};
use uuid::Uuid;

const GRID_ID: u128 = 77;
const EVENTS: u128 = 6;
const SEATS: u32 = 40;
const TIMEOUT: Duration = Duration::from_secs(60);
/// Timeout for log truncation. Truncation waits for snapshots, which are slow on a busy disk.
const LOG_TRUNCATION_TIMEOUT: Duration = Duration::from_secs(240);

/// Reports a skipped test and returns `None` if PostgreSQL is not installed.
async fn database(folder: &tempfile::TempDir) -> Option<Database> {
    let mut options = DatabaseOptions::new(folder.path().join("sql"));
    options.choice = DatabaseChoice::Supervised;
    match find_or_start(options).await {
        Ok(database) => Some(database),
        Err(DatabaseError::NotInstalled) => {
            test_support::skip!("no PostgreSQL is installed on this machine");
            None
        }
        Err(error) => panic!("{error}"),
    }
}

async fn node(folder: &tempfile::TempDir, settings: NodeSettings) -> GridNode<Unit> {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").expect("a port");
    let address = listener.local_addr().expect("bound").to_string();
    GridNode::start(NodeOptions {
        grid_id: GRID_ID,
        node_id: 1,
        members: BTreeMap::from([(1, address)]),
        seeds: Vec::new(),
        peer_address: None,
        gateway_address: String::new(),
        listener,
        cluster: ClusterSettings {
            partitions: 4,
            replicas: 1,
            ..ClusterSettings::default()
        },
        settings: NodeSettings {
            data_dir: folder.path().join("grid"),
            ..settings
        },
        keep_for_pump: true,
    })
    .await
    .expect("starts")
}

fn archive_key() -> ArchiveKey {
    ArchiveKey::of(&[7; 32])
}

fn pump(client: &GridClient<Unit>, database: &Database) -> Pump {
    pump_with(client, database, PumpSettings::default())
}

fn pump_with(client: &GridClient<Unit>, database: &Database, settings: PumpSettings) -> Pump {
    Pump::start(PumpOptions {
        application: &Apps,
        start_tasks: Some(Box::new(app_sql::start_tasks)),
        client: client.for_space(),
        grid_id: Uuid::from_u128(GRID_ID),
        database_url: database.url.clone(),
        single_connection: database.single_connection,
        shares_machine: true,
        settings,
        // These tests archive no entities, so it is never created.
        copies_directory: "unused".into(),
        archive_key: archive_key(),
        audit_key: None,
    })
    .expect("a URL")
}

async fn execute(client: &GridClient<Unit>, key: u128, command: box_office::Command) -> Reply {
    let event_id = match &command {
        box_office::Command::CreateEvent { event, .. }
        | box_office::Command::CreateDraft { event, .. } => event.event_id,
        box_office::Command::HoldSeats { event_id, .. }
        | box_office::Command::HoldBestAvailable { event_id, .. }
        | box_office::Command::Hold { event_id, .. }
        | box_office::Command::Confirm { event_id, .. }
        | box_office::Command::Release { event_id, .. }
        | box_office::Command::ConfirmPaid { event_id, .. } => *event_id,
    };
    let request = CommandRequest {
        key: IdempotencyKey(key),
        fingerprint: 0,
        command: Command::BoxOffice(command),
    };
    let partition = client.layout().partition_of(event_id.0);
    client
        .execute(partition, request, Instant::now() + TIMEOUT)
        .await
        .expect("executed")
        .reply
}

/// Creates the events. For each, sells some seats, holds some, and releases some.
async fn sell(client: &GridClient<Unit>, round: u128) {
    for number in 0..EVENTS {
        let event_id = event_id(number);
        let key = |step: u128| (round << 64) + (number << 16) + step;
        if round == 0 {
            execute(client, key(0), create(event_id)).await;
        }
        for step in 0..4 {
            let buyer = UserId(Uuid::from_u128(key(step)));
            let hold = box_office::Command::HoldBestAvailable {
                event_id,
                buyer,
                section: None,
                quantity: 2,
            };
            let Reply::BoxOffice(Ok(box_office::Reply::Held { hold_id, .. })) =
                execute(client, key(10 + step), hold).await
            else {
                panic!("there are seats");
            };
            let end = match step {
                0 | 1 => box_office::Command::Confirm {
                    event_id,
                    hold_id,
                    buyer,
                    payment_reference: format!("payment {step}"),
                },
                2 => box_office::Command::Release {
                    event_id,
                    hold_id,
                    buyer,
                },
                _ => continue,
            };
            execute(client, key(20 + step), end).await;
        }
    }
}

fn event_id(number: u128) -> EventId {
    EventId(Uuid::from_u128(0x5eed << 32 | number))
}

fn create(event_id: EventId) -> box_office::Command {
    box_office::Command::CreateEvent {
        host: UserId(Uuid::from_u128(1)),
        event: Box::new(NewEvent {
            event_id,
            name: "Concert".to_owned(),
            artist: "Quartet".to_owned(),
            venue: "Hall".to_owned(),
            starts_at: Timestamp::from_millis(4_000_000_000_000),
            on_sale_at: Timestamp::from_millis(1),
            currency: Currency::from_code("EUR").expect("known"),
            max_seats_per_buyer: 8,
            hold_ms: 86_400_000,
            sections: vec![Section {
                name: "A".to_owned(),
                price: 5_000,
                rows: vec![Row {
                    name: "1".to_owned(),
                    seats: RowSeats::Count(SEATS),
                }],
            }],
        }),
    }
}

/// Waits until the database has every entry that has changes, then compares seat by seat.
async fn compare(client: &GridClient<Unit>, database: &Database) {
    let deadline = Instant::now() + TIMEOUT;
    for number in 0..EVENTS {
        let event_id = event_id(number);
        let query = Query::BoxOffice(box_office::Query::Seats {
            event_id,
            section: None,
        });
        let partition = client.layout().partition_of(event_id.0);
        let answered = client
            .query(partition, query, Read::Linearizable, deadline)
            .await
            .expect("answered");
        let app_rules::Answer::BoxOffice(box_office::Answer::Seats(Some(in_grid))) =
            answered.answer
        else {
            panic!("the event is there");
        };
        loop {
            if let Ok(mut verifier) = Verifier::connect(&database.url).await
                && let Ok(in_database) = verify::seat_states(&mut verifier, event_id.0).await
                && in_database == in_grid.states
            {
                assert_eq!(
                    verify::seats_sold_twice(&mut verifier, event_id.0)
                        .await
                        .expect("read"),
                    0
                );
                let tickets = verify::tickets(&mut verifier, event_id.0)
                    .await
                    .expect("read");
                let sold = in_grid
                    .states
                    .iter()
                    .filter(|&&state| state == b's')
                    .count();
                assert_eq!(tickets.len(), sold);
                assert!(verifier.dead_letters(1).await.expect("read").is_empty());
                break;
            }
            assert!(
                Instant::now() < deadline,
                "event {number} is written in the end"
            );
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    }
}

/// Reporting the pump's position to the grid appends log entries. Checks that this does not loop forever.
async fn wait_for_idle_log(client: &GridClient<Unit>) {
    const QUIET: Duration = Duration::from_secs(3);
    let deadline = Instant::now() + TIMEOUT;
    let applied = || -> Vec<u64> {
        let replicas = client.status().replicas;
        replicas
            .iter()
            .map(|replica| replica.applied_index)
            .collect()
    };
    let mut last = (applied(), Instant::now());
    while last.1.elapsed() < QUIET {
        assert!(
            Instant::now() < deadline,
            "nothing happens, and yet the log grows"
        );
        tokio::time::sleep(Duration::from_millis(50)).await;
        let now = applied();
        if now != last.0 {
            last = (now, Instant::now());
        }
    }
    let replicas = client.status().replicas;
    assert!(replicas.iter().any(|replica| replica.pumped_index > 0));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_that_stopped_comes_back_from_the_database_to_the_last_byte() {
    let folder = tempfile::tempdir().expect("folder");
    let Some(database) = database(&folder).await else {
        return;
    };
    let node = node(&folder, NodeSettings::default()).await;
    let client = node.client();
    let running = pump(&client, &database);
    sell(&client, 0).await;
    compare(&client, &database).await;
    sell(&client, 1).await;
    // No wait is needed: draining writes the remaining changes.
    let drained = running.drain().await;
    let mut digests = Vec::new();
    for partition in client.layout().iter() {
        let deadline = Instant::now() + TIMEOUT;
        let found = client.digests(partition, deadline).await.expect("a digest");
        digests.push(found[0].1.clone().expect("this node's"));
    }
    node.shutdown().await;
    drained.mark().await;

    let mut reader = ArchiveReader::connect(&Apps, &database.url, vec![archive_key()])
        .await
        .expect("answers");
    let extent = reader.extent().await.expect("an archive");
    assert_eq!(extent.partitions, 4);
    for (found, expected) in extent.by_partition.iter().zip(digests) {
        assert_eq!(found.readiness(), PartitionReadiness::Complete, "{found:?}");
        assert_eq!(found.applied_index, expected.applied_index);
        let target = Target {
            upto_index: found.applied_index,
            until: None,
        };
        let rebuilt = rebuild(&mut reader, found.partition, target, |_| {}).await;
        let rebuilt = rebuilt.expect("whole");
        assert_eq!(rebuilt.proven_index, found.applied_index);
        assert_eq!(rebuilt.state.hash(), expected.running_hash);
        let digest = rebuilt.state.view().digest().expect("encodes");
        assert_eq!(digest, expected.digest);
    }
    reader.close().await;
    database.stop().await.expect("stops");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_database_matches_the_grids_state() {
    let folder = tempfile::tempdir().expect("folder");
    let Some(mut database) = database(&folder).await else {
        return;
    };
    let node = node(&folder, NodeSettings::default()).await;
    let client = node.client();
    let mut running = pump(&client, &database);
    running.record_request_stats(ObjectiveSettings::default(), || {
        vec![RequestStats {
            kind: "hold_seats".to_owned(),
            failed: 1,
            latency_buckets: vec![(10, 4), (20, 0)],
        }]
    });
    sell(&client, 0).await;
    compare(&client, &database).await;
    assert_eq!(
        changes_without_a_month(&database).await,
        0,
        "the first change finds its month's table"
    );
    assert_eq!(running.status().len(), 4);
    assert!(
        running
            .status()
            .iter()
            .all(|writer| writer.last_error.is_none())
    );

    wait_for_idle_log(&client).await;

    // The database stops, selling continues, and the same pump catches up afterwards.
    database.stop().await.expect("stops");
    sell(&client, 1).await;
    let mut options = DatabaseOptions::new(folder.path().join("sql"));
    options.choice = DatabaseChoice::Supervised;
    database = find_or_start(options).await.expect("starts again");
    compare(&client, &database).await;

    // A new pump resumes where the previous one stopped.
    running.shutdown().await;
    let served = reports::run(&Apps, &database.url, "slo_by_day", &Selection::default()).await;
    let served = served.expect("read");
    let requests = served.column("requests").expect("a column");
    assert_eq!(served.rows[0][requests].as_deref(), Some("5"), "{served:?}");
    sell(&client, 2).await;
    let running = pump(&client, &database);
    compare(&client, &database).await;
    running.shutdown().await;
    node.shutdown().await;
    database.stop().await.expect("stops");
}

async fn changes_without_a_month(database: &Database) -> i64 {
    let mut connection = PgConnection::connect(&database.url)
        .await
        .expect("connects");
    sqlx::query_scalar("SELECT count(*) FROM changes_default")
        .fetch_one(&mut connection)
        .await
        .expect("counted")
}

/// Resets the database to its state before the first write.
async fn reset_database(database: &Database) {
    let mut connection = PgConnection::connect(&database.url).await.expect("answers");
    sqlx::raw_sql(
        "BEGIN;
         UPDATE pump_checkpoint
         SET applied_index = 0, audit_base = 0, audit_blocks = 0, audit_leaves = 0, audit_chain = NULL;
         TRUNCATE changes, items, auctions, bids, events, seats, holds, tickets, audit_block, audit_root;
         COMMIT",
    )
    .execute(&mut connection)
    .await
    .expect("set back");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_idle_pump_notices_that_its_database_went_back_in_time() {
    let folder = tempfile::tempdir().expect("folder");
    let Some(database) = database(&folder).await else {
        return;
    };
    let node = node(&folder, NodeSettings::default()).await;
    let client = node.client();
    let running = pump(&client, &database);
    sell(&client, 0).await;
    compare(&client, &database).await;
    wait_for_idle_log(&client).await;
    let behind = || {
        let writers = running.status();
        writers
            .iter()
            .map(|writer| writer.comparisons.behind)
            .sum::<u64>()
    };
    assert_eq!(behind(), 0);
    reset_database(&database).await;
    // No new sales happen here.
    compare(&client, &database).await;
    assert!(behind() > 0, "{:?}", running.status());
    running.shutdown().await;
    node.shutdown().await;
    database.stop().await.expect("stops");
}

/// Settings for a node that retains as little log as possible.
fn short_log_settings() -> NodeSettings {
    NodeSettings {
        snapshot_every_entries: 10,
        log_keep_bytes: 0,
        // The in-memory change feed retains no entries either.
        feed_bytes_max: 1,
        ..NodeSettings::default()
    }
}

/// Sells up to five rounds, until the start of a partition's log is truncated.
async fn sell_until_log_is_truncated(client: &GridClient<Unit>) {
    let deadline = Instant::now() + LOG_TRUNCATION_TIMEOUT;
    let mut round = 0;
    // Truncated entries stay readable for a moment.
    let is_gone = || {
        let replicas = client.status().replicas;
        replicas.iter().any(|replica| {
            let bytes_after = |index| client.log_bytes_after(replica.partition, index);
            replica.purged_index > 0 && bytes_after(0) == bytes_after(replica.purged_index)
        })
    };
    while !is_gone() {
        assert!(Instant::now() < deadline, "the log goes");
        if round < 5 {
            sell(client, round).await;
            round += 1;
        } else if has_snapshot_and_all_log(client) {
            hold_and_release(client, round).await;
            round += 1;
            tokio::time::sleep(Duration::from_millis(500)).await;
        }
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
}

fn has_snapshot_and_all_log(client: &GridClient<Unit>) -> bool {
    let partition = client.layout().partition_of(event_id(0).0);
    let replicas = client.status().replicas;
    client.newest_snapshot(partition).is_some()
        && replicas
            .iter()
            .all(|replica| replica.partition != partition || replica.purged_index == 0)
}

/// The pump reports the position of its last change to the grid. It passes a later snapshot only after another change.
async fn hold_and_release(client: &GridClient<Unit>, number: u128) {
    let (event_id, key) = (event_id(0), (1 << 90) + (number << 1));
    let buyer = UserId(Uuid::from_u128(key));
    let hold = box_office::Command::HoldBestAvailable {
        event_id,
        buyer,
        section: None,
        quantity: 1,
    };
    let Reply::BoxOffice(Ok(box_office::Reply::Held { hold_id, .. })) =
        execute(client, key, hold).await
    else {
        panic!("there is a seat");
    };
    execute(
        client,
        key + 1,
        box_office::Command::Release {
            event_id,
            hold_id,
            buyer,
        },
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_database_from_before_the_log_is_reported_and_not_written_to() {
    let folder = tempfile::tempdir().expect("folder");
    let Some(database) = database(&folder).await else {
        return;
    };
    let node = node(&folder, short_log_settings()).await;
    let client = node.client();
    let running = pump(&client, &database);
    let deadline = Instant::now() + TIMEOUT;
    sell_until_log_is_truncated(&client).await;
    compare(&client, &database).await;
    reset_database(&database).await;
    let is_reported = || {
        let writers = running.status();
        writers
            .iter()
            .any(|writer| writer.stuck && writer.error_kind == Some(WriterErrorKind::ResyncNeeded))
    };
    while !is_reported() {
        assert!(Instant::now() < deadline, "{:?}", running.status());
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    let stuck: Vec<i32> = {
        let writers = running.status();
        let stuck = writers.iter().filter(|writer| writer.stuck);
        stuck
            .map(|writer| i32::try_from(writer.partition.0).expect("few"))
            .collect()
    };
    let mut connection = PgConnection::connect(&database.url).await.expect("answers");
    let written: i64 = sqlx::query_scalar("SELECT count(*) FROM changes WHERE partition = ANY($1)")
        .bind(stuck)
        .fetch_one(&mut connection)
        .await
        .expect("read");
    assert_eq!(written, 0, "no gap is made");
    running.shutdown().await;
    node.shutdown().await;
    database.stop().await.expect("stops");
}
