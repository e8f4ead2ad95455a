//! The partition writer against a real database: fencing, replay, a killed server and rejected rows.

mod catching_up;
mod ended;
mod hosts;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use data_pump::SqlApplication as _;
use data_pump::internals::{Connections, WritePosition};
use data_pump::pump::WriteError;
use data_pump::schema::migrate;
use data_pump::verify::Verifier;
use sqlx::{Connection, PgConnection};
use uuid::Uuid;

use super::fixtures::{
    Entry, GRID, START_MS, TestDatabase, auction_created, auction_started, bid_placed, contents,
    entry, event_created, hold_lengthened, id, number, open, sale, seats_held, seats_sold, write,
};
use crate::{Apps, verify};

#[tokio::test]
async fn first_starts_at_the_same_time_make_one_schema() {
    let Some(database) = TestDatabase::start_empty().await else {
        return;
    };
    let mut starts = tokio::task::JoinSet::new();
    for _ in 0..6 {
        let mut connection = database.connect().await;
        starts.spawn(async move { migrate(&Apps, &mut connection).await });
    }
    while let Some(outcome) = starts.join_next().await {
        outcome
            .expect("no panic")
            .expect("one works, the others wait");
    }
    let mut connection = database.migrated().await;
    let views = number(
        &mut connection,
        "SELECT count(*) FROM pg_views WHERE viewname LIKE 'report\\_%'",
    )
    .await;
    assert_eq!(views, Apps.reports().count() as i64);
}

#[tokio::test]
async fn the_tables_match_the_changes_of_an_event_and_an_auction() {
    let Some(database) = TestDatabase::start().await else {
        return;
    };
    let mut connection = database.migrated().await;
    let mut position = open(&mut connection, 1).await.expect("first");
    let written = write(&mut position, &mut connection, &sale())
        .await
        .expect("written");
    assert_eq!((written.dead_lettered, written.missing), (0, 0));
    let changes = number(&mut connection, "SELECT count(*) FROM changes").await;
    assert_eq!(changes, 15);

    connection.close().await.expect("closed");
    let mut verifier = Verifier::connect(&database.database.url)
        .await
        .expect("answers");
    assert_eq!(
        verify::seat_states(&mut verifier, id(5))
            .await
            .expect("read"),
        b"ssaahah"
    );
    let counts = verify::seat_counts(&mut verifier, id(5))
        .await
        .expect("read");
    assert_eq!((counts.available, counts.held, counts.sold), (3, 2, 2));
    let tickets = verify::tickets(&mut verifier, id(5)).await.expect("read");
    let seats: Vec<i32> = tickets.iter().map(|ticket| ticket.seat_index).collect();
    assert_eq!(seats, [0, 1]);
    assert_eq!((tickets[0].buyer, tickets[0].price), (id(1_021), 8_950));
    assert_eq!(
        verify::seats_sold_twice(&mut verifier, id(5))
            .await
            .expect("read"),
        0
    );
    let auction = verify::auction(&mut verifier, id(3)).await.expect("read");
    assert_eq!(
        auction,
        Some(verify::SqlAuction {
            auction_id: id(3),
            item_id: id(2),
            host: id(1),
            title: "Lot 1".to_owned(),
            category: "furniture".to_owned(),
            currency: "EUR".to_owned(),
            starting_price: 10_000,
            status: "ended".to_owned(),
            bids: 3,
            standing: 2,
            current_price: Some(15_000),
            minimum_next: 15_100,
            estimate_low: None,
            estimate_high: None,
            details: Some(serde_json::json!({"delivery": "Pick it up"})),
            start_ms: START_MS as i64 + 500,
            end_ms: START_MS as i64 + 60_000,
            extensions: 0,
            outcome: Some("sold".to_owned()),
            winner: Some(id(105)),
            winning_bid: Some(id(12)),
            winning_amount: Some(15_000),
        })
    );
    check_bids(&mut verifier).await;
    let seats = verify::seats(&mut verifier, id(5)).await.expect("read");
    let last = seats
        .last()
        .map(|seat| (&*seat.label, &*seat.state, seat.price));
    assert_eq!(last, Some(("B-X-R", "held", 4_500)));
    let holds = verify::holds(&mut verifier, id(5)).await.expect("read");
    let of_holds = holds.iter().map(|hold| (hold.hold_id, hold.buyer));
    let of_seats = seats.iter().filter_map(|seat| seat.hold_id.zip(seat.buyer));
    assert_eq!(
        of_holds.collect::<BTreeSet<_>>(),
        of_seats.collect::<BTreeSet<_>>()
    );
    let seats = |hold: &verify::SqlHold| (hold.expires_ms.is_some(), hold.seats);
    let held_and_sold: BTreeSet<_> = holds.iter().map(seats).collect();
    assert_eq!(held_and_sold, BTreeSet::from([(true, 1), (false, 2)]));
    let event = verify::event(&mut verifier, id(5))
        .await
        .expect("read")
        .expect("there");
    assert_eq!((event.seats, event.host), (7, id(1)));
    let item = verify::item(&mut verifier, id(2))
        .await
        .expect("read")
        .expect("there");
    assert_eq!((&*item.category, item.owner), ("furniture", id(1)));
    let checkpoints = verifier.checkpoints().await.expect("read");
    assert_eq!(checkpoints.len(), 1);
    assert_eq!(
        (checkpoints[0].applied_index, checkpoints[0].epoch),
        (12, 1)
    );
}

async fn check_bids(verifier: &mut Verifier) {
    let bids = verify::bids(verifier, id(3)).await.expect("read");
    let standing = bids.iter().filter(|bid| !bid.withdrawn);
    assert_eq!(standing.map(|bid| bid.amount).max(), Some(15_000));
    let bids: Vec<_> = bids
        .iter()
        .map(|bid| (bid.bid_id, bid.alias, bid.amount, bid.withdrawn))
        .collect();
    let expected = [
        (id(11), 5, 10_000, false),
        (id(12), 6, 15_000, false),
        (id(13), 7, 16_000, true),
    ];
    assert_eq!(bids, expected);
}

#[tokio::test]
async fn of_two_writers_one_wins() {
    let Some(database) = TestDatabase::start_multi_connection().await else {
        return;
    };
    let mut connection = database.migrated().await;
    let mut other = database.connect().await;
    let entries = sale();
    let mut first = open(&mut connection, 3).await.expect("first");
    let mut second = open(&mut other, 3).await.expect("the same term");
    write(&mut first, &mut connection, &entries[..2])
        .await
        .expect("first comes first");
    let late = write(&mut second, &mut other, &entries[..2]).await;
    assert!(matches!(late, Err(WriteError::CheckpointMoved { .. })));
    assert_eq!(second.applied_index, 0, "the place moves with the commit");
    let again = open(&mut other, 3).await.expect("opened anew");
    assert_eq!(again.applied_index, 2);

    let newer = open(&mut other, 4).await.expect("a newer leader");
    assert_eq!(newer.applied_index, 2);
    let deposed = write(&mut first, &mut connection, &entries[2..]).await;
    assert!(matches!(deposed, Err(WriteError::CheckpointMoved { .. })));
    let rejected = open(&mut connection, 3).await;
    assert!(matches!(
        rejected,
        Err(WriteError::Deposed { epoch: 4, .. })
    ));
    let foreign = WritePosition::open(&mut connection, id(78), 0, 9).await;
    assert!(matches!(foreign, Err(WriteError::ForeignGrid { .. })));
    assert_eq!(
        number(&mut connection, "SELECT count(*) FROM changes").await,
        4
    );
}

/// This happens when a node outlives its grid, and a new grid's database reuses the address.
#[tokio::test]
async fn two_grids_never_share_a_database() {
    let Some(database) = TestDatabase::start_multi_connection().await else {
        return;
    };
    drop(database.migrated().await);
    let mut claims = tokio::task::JoinSet::new();
    for partition in 0..8 {
        let mut connection = database.connect().await;
        let grid_id = id(70 + u128::from(partition % 2));
        claims.spawn(
            async move { WritePosition::open(&mut connection, grid_id, partition, 1).await },
        );
    }
    let claims = claims.join_all().await;
    let rejected = |claim: &&Result<WritePosition, WriteError>| {
        matches!(claim, Err(WriteError::ForeignGrid { .. }))
    };
    assert_eq!(claims.iter().filter(rejected).count(), 4, "{claims:?}");
    let owners: BTreeSet<Uuid> = claims
        .iter()
        .flatten()
        .map(|position| position.grid_id)
        .collect();
    assert_eq!(owners.len(), 1);
}

#[tokio::test]
async fn a_batch_that_is_written_twice_is_stored_once() {
    let Some(database) = TestDatabase::start().await else {
        return;
    };
    let mut connection = database.migrated().await;
    let entries = sale();
    let mut position = open(&mut connection, 1).await.expect("first");
    write(&mut position, &mut connection, &entries)
        .await
        .expect("written");
    let before = contents(&mut connection).await;
    // Simulate a restore that rolled back the checkpoint but not the rows.
    sqlx::query("UPDATE pump_checkpoint SET applied_index = 0")
        .execute(&mut connection)
        .await
        .expect("moved");
    let mut position = open(&mut connection, 1).await.expect("opened anew");
    assert_eq!(position.applied_index, 0);
    for batch in &entries {
        write(&mut position, &mut connection, std::slice::from_ref(batch))
            .await
            .expect("written again");
    }
    assert_eq!(contents(&mut connection).await, before);
}

#[tokio::test]
async fn a_hold_that_is_lengthened_and_paid_for_in_one_batch_has_both() {
    let Some(database) = TestDatabase::start().await else {
        return;
    };
    let mut connection = database.migrated().await;
    let mut position = open(&mut connection, 1).await.expect("first");
    let made = entry(1, vec![event_created(5, 2), seats_held(5, 21, &[0, 1])]);
    let paid = [
        entry(2, vec![hold_lengthened(5, 21)]),
        entry(3, vec![seats_sold(5, 21, &[0, 1], "pay-1")]),
    ];
    for entries in [&[made][..], &paid] {
        let written = write(&mut position, &mut connection, entries).await;
        let written = written.expect("written");
        assert_eq!((written.dead_lettered, written.missing), (0, 0));
    }
    let held_s = "SELECT extract(epoch FROM expires_at - created_at)::bigint FROM holds WHERE state = 'confirmed'";
    assert!(number(&mut connection, held_s).await > 500);
}

#[tokio::test]
async fn a_large_batch_that_is_there_already_is_neither_doubled_nor_dead_lettered() {
    let Some(database) = TestDatabase::start().await else {
        return;
    };
    let mut connection = database.migrated().await;
    let entries = catching_up::bids(256, 0);
    let mut position = open(&mut connection, 1).await.expect("first");
    write(&mut position, &mut connection, &entries)
        .await
        .expect("copied");
    let before = contents(&mut connection).await;
    sqlx::query("UPDATE pump_checkpoint SET applied_index = 1")
        .execute(&mut connection)
        .await
        .expect("moved");
    let mut position = open(&mut connection, 1).await.expect("opened anew");
    let written = write(&mut position, &mut connection, &entries[1..])
        .await
        .expect("found there");
    assert_eq!((written.dead_lettered, position.applied_index), (0, 5));
    assert_eq!(contents(&mut connection).await, before);
}

#[tokio::test]
async fn a_killed_server_loses_and_doubles_nothing() {
    const ENTRIES: u64 = 3_000;
    const KILLS: u64 = 3;
    let Some(database) = TestDatabase::start_multi_connection().await else {
        return;
    };
    drop(database.migrated().await);
    let mut entries = vec![entry(1, vec![auction_created(3, 2), auction_started(3)])];
    entries.extend((2..=ENTRIES).map(|index| {
        let bid = u128::from(index);
        entry(
            index,
            vec![bid_placed(3, 1_000 + bid, index as i64, index as u32)],
        )
    }));
    let record = database.folder.path().join("postgres/data/postmaster.pid");
    let deadline = Instant::now() + Duration::from_secs(120);
    let mut kills = 0;
    let mut position = None;
    while position.is_none_or(|position: WritePosition| position.applied_index < ENTRIES) {
        assert!(Instant::now() < deadline, "written in the end");
        let Ok(mut connection) = PgConnection::connect(&database.database.url).await else {
            tokio::time::sleep(Duration::from_millis(20)).await;
            continue;
        };
        let Ok(mut opened) = open(&mut connection, 1).await else {
            continue;
        };
        while opened.applied_index < ENTRIES {
            let from = opened.applied_index as usize;
            let batch = &entries[from..(from + 50).min(entries.len())];
            if kills < KILLS && opened.applied_index > (kills + 1) * ENTRIES / (KILLS + 1) {
                kills += 1;
                let text = std::fs::read_to_string(&record).expect("a running server's record");
                let pid = text
                    .lines()
                    .next()
                    .expect("a number")
                    .parse()
                    .expect("a number");
                let pid = nix::unistd::Pid::from_raw(pid);
                nix::sys::signal::kill(pid, nix::sys::signal::Signal::SIGKILL).expect("running");
            }
            if write(&mut opened, &mut connection, batch).await.is_err() {
                break;
            }
        }
        position = Some(opened);
    }
    assert_eq!(kills, KILLS);
    let mut connection = database.connect().await;
    let bids = number(&mut connection, "SELECT count(*) FROM bids").await;
    assert_eq!(bids, ENTRIES as i64 - 1);
    let gaps = number(
        &mut connection,
        "SELECT count(*) FROM generate_series(1, 3000) i
         WHERE NOT EXISTS (SELECT FROM changes WHERE log_index = i)",
    )
    .await;
    assert_eq!(gaps, 0);
    let price = number(&mut connection, "SELECT current_price FROM auctions").await;
    assert_eq!(price, ENTRIES as i64);
}

#[tokio::test]
async fn a_seat_sold_twice_is_seen() {
    let Some(database) = TestDatabase::start().await else {
        return;
    };
    let mut connection = database.migrated().await;
    let mut position = open(&mut connection, 1).await.expect("first");
    let mut entries = sale();
    entries.push(entry(13, vec![seats_sold(5, 23, &[1, 4, 0], "pay-2")]));
    let written = write(&mut position, &mut connection, &entries)
        .await
        .expect("goes on");
    assert_eq!(written.dead_lettered, 1);
    connection.close().await.expect("closed");
    let mut verifier = Verifier::connect(&database.database.url)
        .await
        .expect("answers");
    assert_eq!(
        verify::seats_sold_twice(&mut verifier, id(5))
            .await
            .expect("read"),
        2
    );
    let dead_lettered = verifier.dead_letters(10).await.expect("read");
    assert_eq!(dead_lettered[0].reason, "seat_sold_twice");
    assert!(
        dead_lettered[0].error.contains("seat 0 has ticket")
            && dead_lettered[0].error.contains("seat 1 has"),
        "{}",
        dead_lettered[0].error
    );
    let tickets = verify::tickets(&mut verifier, id(5)).await.expect("read");
    assert_eq!(tickets.len(), 3, "the first two and seat 4");
}

#[tokio::test]
async fn a_single_connection_is_shared_and_closed_at_the_end_of_the_round() {
    let Some(database) = TestDatabase::start().await else {
        return;
    };
    let url = &database.database.url;
    drop(database.migrated().await);
    let connections = Connections::new(url, true, 1).expect("a URL");
    let mut writers = tokio::task::JoinSet::new();
    for partition in 0..8_u32 {
        let connections = Arc::clone(&connections);
        writers.spawn(async move {
            let mut lease = connections.acquire().await.expect("answers");
            let opened = WritePosition::open(&mut lease, GRID, partition, 1).await;
            let backend: i32 = sqlx::query_scalar("SELECT pg_backend_pid()")
                .fetch_one(&mut *lease)
                .await
                .expect("answers");
            lease.release().await;
            opened.expect("opened");
            backend
        });
    }
    while let Some(backend) = writers.join_next().await {
        backend.expect("no panic");
    }
    // No writer is waiting, so the last one closed the connection and another client can connect.
    let mut connection = database.connect().await;
    let rows = number(&mut connection, "SELECT count(*) FROM pump_checkpoint").await;
    assert_eq!(rows, 8);
    if !database.database.single_connection {
        let deadline = Instant::now() + Duration::from_secs(10);
        while number(
            &mut connection,
            "SELECT count(*) FROM pg_stat_activity WHERE application_name = 'spacegrid-pump'",
        )
        .await
            > 0
        {
            assert!(Instant::now() < deadline, "the pump's connection is closed");
        }
    }
    connections.close().await;
}

#[cfg(feature = "embedded-postgres")]
#[tokio::test]
async fn the_embedded_database_serves_writers_and_reports_in_turns() {
    use catching_up::bids;

    use data_pump::database::{DatabaseChoice, DatabaseOptions, DatabaseSource, find_or_start};
    use data_pump::reports;

    const WRITERS: u32 = 4;
    let database = TestDatabase::start_with(DatabaseChoice::Embedded)
        .await
        .expect("built in");
    assert_eq!(database.database.source, DatabaseSource::Embedded);
    assert!(database.database.single_connection && !database.database.durable);
    let url = database.database.url.clone();
    let migrated = database.migrated().await;
    migrated.close().await.expect("closed");

    let connections = Connections::new(&url, true, 1).expect("a URL");
    let mut writers = tokio::task::JoinSet::new();
    for partition in 0..WRITERS {
        let connections = Arc::clone(&connections);
        writers.spawn(async move {
            for batch in bids(2_000, partition) {
                let mut lease = connections.acquire().await.expect("answers");
                let mut position = WritePosition::open(&mut lease, GRID, partition, 1)
                    .await
                    .expect("opened");
                write(&mut position, &mut lease, &[batch])
                    .await
                    .expect("written");
                lease.release().await;
            }
        });
    }
    // A reader can connect between two rounds.
    let report = reports::run(&Apps, &url, "pump_lag", &reports::Selection::default())
        .await
        .expect("its turn");
    assert!(report.rows.len() <= WRITERS as usize);
    while let Some(writer) = writers.join_next().await {
        writer.expect("no panic");
    }
    connections.close().await;
    let TestDatabase { database, folder } = database;
    database.stop().await.expect("stops");

    let mut options = DatabaseOptions::new(folder.path());
    options.choice = DatabaseChoice::Embedded;
    let database = find_or_start(options).await.expect("starts again");
    let mut connection = PgConnection::connect(&database.url).await.expect("answers");
    let bids = number(&mut connection, "SELECT count(*) FROM bids").await;
    assert_eq!(bids, i64::from(WRITERS) * 2_048);
    connection.close().await.expect("closed");
    database.stop().await.expect("stops");
}
