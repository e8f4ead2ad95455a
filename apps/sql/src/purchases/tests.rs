//! The purchase log with damaged files and a failing database.

use std::cell::{Cell, RefCell};
use std::fs::{self, OpenOptions};
use std::io::Write;
use std::net::IpAddr;

use app_projections::purchases::RECORDS_MAX;
use data_pump::pump::spool_files::{self, CURRENT_FILE};
use grid::jobs::Jobs;
use tempfile::TempDir;
use tokio::sync::watch;
use uuid::Uuid;

use super::spool::Spool;
use super::upload::PERIOD;
use super::*;
use crate::tests::fixtures::TestDatabase;

fn purchase(person: u32) -> Purchase {
    Purchase {
        at_ms: 1_760_000_400_123,
        operation: "check_out".to_owned(),
        person: Uuid::from_u128(person.into()),
        address: IpAddr::from([127, 0, 0, 1]),
        event_id: Uuid::from_u128(7),
        subject: Uuid::from_u128(8),
        outcome: "ok".to_owned(),
        times: 1,
    }
}

#[derive(Clone, Copy, Debug)]
enum Health {
    Up,
    Down,
    Hanging,
    FailingEveryOtherBatch,
}

struct FakeDatabase {
    health: Health,
    calls: Cell<u32>,
    rows: RefCell<Vec<(u32, Purchase)>>,
}

impl FakeDatabase {
    fn new(health: Health) -> Self {
        Self {
            health,
            calls: Cell::new(0),
            rows: RefCell::default(),
        }
    }
}

impl Destination for &FakeDatabase {
    async fn store(&self, records: &Records) -> bool {
        assert!(records.are_plausible());
        self.calls.set(self.calls.get() + 1);
        match self.health {
            Health::Down => return false,
            Health::Hanging => std::future::pending().await,
            Health::FailingEveryOtherBatch if self.calls.get().is_multiple_of(2) => return false,
            Health::Up | Health::FailingEveryOtherBatch => {}
        }
        let rows = (records.first_line..).zip(records.purchases.iter().cloned());
        self.rows.borrow_mut().extend(rows);
        true
    }
}

fn empty_spool() -> (TempDir, Spool) {
    let directory = tempfile::tempdir().expect("a directory");
    let folder = directory.path().join("purchases");
    (directory, Spool { folder })
}

fn file_count(spool: &Spool) -> usize {
    fs::read_dir(&spool.folder).expect("a folder").count()
}

/// Runs the task for 100 periods of the paused clock, and kills it. Returns the stored records with their line numbers.
async fn run(
    spool: &Spool,
    health: Health,
    take: impl Fn() -> Vec<Purchase>,
) -> Vec<(u32, Purchase)> {
    let database = FakeDatabase::new(health);
    let (_stop, stopped) = watch::channel(false);
    let task = spool_and_upload(
        &database,
        stopped,
        spool.folder.clone(),
        take,
        Jobs::default(),
    );
    let ended = tokio::time::timeout(PERIOD * 100 + PERIOD / 2, task).await;
    ended.expect_err("the task runs until it is stopped");
    database.rows.into_inner()
}

#[tokio::test(start_paused = true)]
async fn a_damaged_line_loses_no_other_record() {
    let damages: [&[u8]; 4] = [b"{\"at_ms\":17", &[0; 4_096], b"\xff\xfe", b"\n"];
    for damage in damages {
        let (_directory, spool) = empty_spool();
        fs::create_dir(&spool.folder).expect("a folder");
        let path = spool.folder.join(CURRENT_FILE);
        let mut file = OpenOptions::new()
            .create(true)
            .append(true)
            .open(path)
            .expect("a file");
        for line in 0..6 {
            match line {
                0 | 3 | 5 => file.write_all(damage).expect("written"),
                _ => assert_eq!(spool.append(&[purchase(line)]).expect("written"), 0),
            }
        }
        let stored = run(&spool, Health::Up, Vec::new).await;
        assert_eq!(stored, [1, 2, 4].map(|line| (line, purchase(line))));
        assert_eq!(file_count(&spool), 0);
    }
}

#[tokio::test(start_paused = true)]
async fn an_outage_and_a_kill_lose_no_record_and_leave_two_files() {
    for health in [Health::Down, Health::Hanging] {
        let (_directory, spool) = empty_spool();
        assert_eq!(run(&spool, health, || vec![purchase(1)]).await, []);
        assert_eq!(file_count(&spool), 2, "{health:?}");
        let stored = run(&spool, Health::Up, Vec::new).await;
        assert_eq!(stored.len(), 100, "{health:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn an_upload_resumes_at_the_failed_batch() {
    let (_directory, spool) = empty_spool();
    let purchases: Vec<_> = (0..).map(purchase).take(2 * RECORDS_MAX + 2).collect();
    spool.append(&purchases).expect("written");
    let stored = run(&spool, Health::FailingEveryOtherBatch, Vec::new).await;
    assert!(stored.into_iter().eq((0..).zip(purchases)));
}

#[tokio::test(start_paused = true)]
async fn an_unreadable_file_does_not_block_the_others() {
    let (_directory, spool) = empty_spool();
    let unreadable = spool.folder.join(format!("{}.jsonl", Uuid::nil()));
    fs::create_dir_all(unreadable).expect("a folder");
    let stored = run(&spool, Health::Up, || vec![purchase(1)]).await;
    assert_eq!(stored.len(), 100);
}

#[tokio::test(start_paused = true)]
async fn a_shutdown_uploads_the_last_records_or_keeps_them() {
    for (health, rows, files) in [
        (Health::Up, 1, 0),
        (Health::Down, 0, 1),
        (Health::Hanging, 0, 1),
    ] {
        let (_directory, spool) = empty_spool();
        let database = FakeDatabase::new(health);
        let (_stop, stopped) = watch::channel(true);
        spool_and_upload(
            &database,
            stopped,
            spool.folder.clone(),
            || vec![purchase(1)],
            Jobs::default(),
        )
        .await;
        assert_eq!(
            (database.rows.borrow().len(), file_count(&spool)),
            (rows, files),
            "{health:?}"
        );
    }
}

#[tokio::test(start_paused = true)]
async fn a_shutdown_stops_uploading_at_the_first_failure() {
    let (_directory, spool) = empty_spool();
    for person in 0..3 {
        spool.append(&[purchase(person)]).expect("written");
        spool_files::rotate(&spool.folder).expect("rotated");
    }
    let database = FakeDatabase::new(Health::Down);
    let (_stop, stopped) = watch::channel(true);
    spool_and_upload(
        &database,
        stopped,
        spool.folder.clone(),
        Vec::new,
        Jobs::default(),
    )
    .await;
    assert_eq!((database.calls.get(), file_count(&spool)), (1, 3));
}

#[tokio::test]
async fn a_repeated_batch_is_stored_once_with_all_fields() {
    let Some(database) = TestDatabase::start().await else {
        return;
    };
    let mut connection = database.migrated().await;
    let rejection = Purchase {
        address: "2001:db8::1".parse().expect("an address"),
        outcome: "sold_out".to_owned(),
        times: 3,
        ..purchase(2)
    };
    let records = Records {
        file: Uuid::from_u128(9),
        first_line: 5,
        purchases: vec![purchase(1), rejection],
    };
    for _ in 0..2 {
        write(&mut connection, &records).await.expect("written");
    }
    let rows: Vec<String> = sqlx::query_scalar(
        "SELECT concat_ws(' ', right(file::text, 1), line, at AT TIME ZONE 'UTC', operation, right(person::text, 1),
                          address, right(event_id::text, 1), right(subject::text, 1), outcome, times)
         FROM purchases ORDER BY line",
    )
    .fetch_all(&mut connection)
    .await
    .expect("rows");
    assert_eq!(
        rows,
        [
            "9 5 2025-10-09 09:00:00.123 check_out 1 127.0.0.1 7 8 ok 1",
            "9 6 2025-10-09 09:00:00.123 check_out 2 2001:db8::1 7 8 sold_out 3",
        ]
    );
}

#[tokio::test]
async fn a_large_batch_that_overlaps_a_copied_one_adds_only_its_new_records() {
    let Some(database) = TestDatabase::start().await else {
        return;
    };
    let mut connection = database.migrated().await;
    let records = |count: u32| Records {
        file: Uuid::from_u128(9),
        first_line: 0,
        purchases: (0..count).map(purchase).collect(),
    };
    let copy = insert(&records(100), InsertMode::Fast);
    assert_eq!(execute(&mut connection, copy).await.expect("copied"), 100);
    write(&mut connection, &records(150)).await.expect("stored");
    let counts: (i64, i64) = sqlx::query_as(
        "SELECT count(*), count(DISTINCT (at, operation, address, times)) FROM purchases",
    )
    .fetch_one(&mut connection)
    .await
    .expect("counted");
    assert_eq!(counts, (150, 1));
}

#[test]
fn a_full_batch_of_the_largest_records_is_split_into_deposits_that_a_node_accepts() {
    let largest = Purchase {
        operation: "o".repeat(64),
        outcome: "o".repeat(64),
        address: IpAddr::from([0xffff_u16; 8]),
        times: u32::MAX,
        ..purchase(1)
    };
    let records = Records {
        file: Uuid::nil(),
        first_line: 7,
        purchases: vec![largest; RECORDS_MAX],
    };
    let mut next_line = 7;
    for payload in records.to_deposits().expect("encoded") {
        assert!(payload.len() <= 64 << 10, "{}", payload.len());
        let part: Records = serde_json::from_slice(&payload).expect("decoded");
        assert_eq!(part.first_line as usize, next_line);
        next_line += part.purchases.len();
    }
    assert_eq!(next_line, 7 + RECORDS_MAX);
}

#[tokio::test(start_paused = true)]
async fn a_record_that_the_database_would_reject_does_not_block_the_others() {
    let (_directory, spool) = empty_spool();
    let invalid = Purchase {
        at_ms: i64::MAX,
        ..purchase(0)
    };
    spool.append(&[invalid, purchase(1)]).expect("written");
    assert_eq!(run(&spool, Health::Up, Vec::new).await, [(1, purchase(1))]);
}

#[test]
fn names_that_no_gateway_sends_are_rejected() {
    for (operation, outcome) in [("", "ok"), ("check_out", "O'K"), ("a\0", "ok")] {
        let records = Records {
            file: Uuid::nil(),
            first_line: 0,
            purchases: vec![Purchase {
                operation: operation.to_owned(),
                outcome: outcome.to_owned(),
                ..purchase(1)
            }],
        };
        assert!(!records.are_plausible(), "{operation:?} {outcome:?}");
    }
}
