//! A property test: seeded random business runs through the real processing unit and projections into PostgreSQL, and every report
//! of money, sales and conversion must equal books that the test keeps by itself.
//!
//! The books take only IDs from replies. They never read the unit's state or its change events. `TEST_SEED=N` plays one seed.

mod auctions;
mod costs;
mod driver;
mod expected;
mod invoices;
mod lots;
mod ticket_figures;
mod tickets;
mod tills;
mod waiting_rooms;
mod wallets;

use std::collections::BTreeSet;

use app_rules::Moment;
use data_pump::SqlApplication as _;
use serde_json::Value;
use sqlx::{AssertSqlSafe, Connection, Executor, PgConnection};

use crate::Apps;
use crate::tests::fixtures::{TestDatabase, open, write};
use driver::Driver;
use expected::Expected;

/// The reports that are not about money, sales or conversion. Every other report is compared.
const OTHER_KINDS: [&str; 8] = [
    "desk_by_day",
    "desk_by_person",
    "destructive_acts",
    "pump_lag",
    "purchase_attempts",
    "shills_and_rings",
    "slo_by_day",
    "suspicious_bidding",
];
/// The reports and numeric columns that stay empty or zero. All others must have a value in some seed.
const ALWAYS_ZERO: [&str; 10] = [
    // These show damage.
    "broken_transfers",
    "sale_books.off",
    "trial_balance.off_wallets",
    // The test plays no soft close, deposit, promoter, seller's debt or slow provider.
    "auction_results.extensions",
    "sale_books.deposits",
    "sale_books.forfeited",
    "sale_books.going_back",
    "sale_books.owed",
    "sale_books.promoter",
    "wallet_balances.held",
];
/// Business takes place around midnight in Auckland on these days, so its months differ from those in UTC.
const DAYS: [&str; 4] = ["2025-11-30", "2025-12-31", "2026-01-31", "2026-02-28"];
/// Each time zone with its offset in those months, in hours.
const ZONES: [(&str, u64); 2] = [("", 0), ("Pacific/Auckland", 13)];
const STEPS_PER_HALF_DAY: usize = 130;
const EMPTY: &str = "TRUNCATE changes, events, seats, holds, tickets, ended_tickets, records, postings, items, auctions, bids, \
                     audit_block, pump_checkpoint";

#[derive(Default)]
struct Business {
    events: Vec<tickets::Event>,
    rooms: Vec<waiting_rooms::Room>,
    auctions: Vec<auctions::Auction>,
    sales: Vec<lots::Sale>,
}

/// Usually the newest of `all`.
fn recent<'a, T>(grid: &mut Driver, all: &'a mut [T]) -> &'a mut T {
    let place = grid.below(3 * all.len()).min(all.len() - 1);
    &mut all[place]
}

impl Business {
    fn start_day(&mut self, grid: &mut Driver, day: &str) {
        for sale in &mut self.sales {
            sale.lapse_unpaid_invoices(grid);
        }
        let opening: Moment =
            serde_json::from_value(format!("{day}T10:56:00Z").into()).expect("a time");
        grid.wait(opening.0.as_millis() - grid.now);
        wallets::top_up(grid);
        let mut queued = tickets::Event::create(grid, false);
        self.rooms
            .push(waiting_rooms::Room::play(grid, &mut queued));
        self.events.push(tickets::Event::create(grid, true));
        self.events.push(queued);
        self.events.push(tickets::Event::create(grid, false));
        self.auctions.push(auctions::Auction::create(grid));
        self.sales.push(lots::Sale::create(grid));
    }

    fn step(&mut self, grid: &mut Driver) {
        grid.pause();
        for sale in &mut self.sales {
            sale.end_if_due(grid);
        }
        match grid.below(20) {
            0 => wallets::step(grid),
            1 => recent(grid, &mut self.auctions).step(grid),
            2..=9 => recent(grid, &mut self.sales).step(grid),
            _ => recent(grid, &mut self.events).step(grid),
        }
    }

    fn expect(&mut self, grid: &mut Driver, offset_hours: u64) -> Expected {
        let mut expected = Expected::new(offset_hours);
        for sale in &mut self.sales {
            sale.end_if_due(grid);
            sale.expect(&mut expected);
        }
        for event in &mut self.events {
            event.expire_holds(grid.now);
            event.expect(&mut expected);
            event.check_figures(&grid.figures(event.id), &mut expected);
        }
        for room in &self.rooms {
            room.expect(&mut expected);
        }
        for auction in &self.auctions {
            auction.expect(grid.now, &mut expected);
        }
        wallets::expect(grid, &mut expected);
        tills::expect(&grid.cash_book, &mut expected);
        expected
    }
}

/// The reports and numeric columns that were compared, and those that had a value.
#[derive(Default)]
struct Coverage {
    compared: BTreeSet<String>,
    with_value: BTreeSet<String>,
}

async fn rows(connection: &mut PgConnection, view: &str) -> Vec<Value> {
    let sql = format!("SELECT coalesce(json_agg(r), '[]')::text FROM {view} r");
    let rows: String = sqlx::query_scalar(AssertSqlSafe(sql))
        .fetch_one(connection)
        .await
        .expect(view);
    serde_json::from_str(&rows).expect("JSON")
}

async fn differences(
    connection: &mut PgConnection,
    expected: &Expected,
    coverage: &mut Coverage,
) -> Vec<String> {
    let mut differences = Vec::new();
    for report in Apps
        .reports()
        .filter(|report| !OTHER_KINDS.contains(&report.name))
    {
        let rows = rows(connection, &report.view()).await;
        differences.extend(expected.differences(report.name, &rows).into_iter().take(4));
        coverage.compared.insert(report.name.to_owned());
        for (column, value) in rows.iter().filter_map(Value::as_object).flatten() {
            if let Some(number) = value.as_f64() {
                let name = format!("{}.{column}", report.name);
                if number != 0.0 {
                    coverage
                        .with_value
                        .extend([report.name.to_owned(), name.clone()]);
                }
                coverage.compared.insert(name);
            }
        }
    }
    differences
}

fn is_full_run() -> bool {
    std::env::var("TEST_FULL").is_ok_and(|value| value == "1")
}

async fn play(connection: &mut PgConnection, seed: u64, coverage: &mut Coverage) {
    connection.execute(EMPTY).await.expect("emptied");
    let mut place = open(connection, 1).await.expect("the only writer");
    let (mut grid, mut business) = (Driver::new(seed), Business::default());
    for day in DAYS {
        business.start_day(&mut grid, day);
        for (zone, offset_hours) in ZONES {
            let session =
                format!("SET TIME ZONE 'UTC'; SET jit = off; SET spacegrid.time_zone = '{zone}'");
            connection
                .execute(AssertSqlSafe(session))
                .await
                .expect("set");
            for step in 0..STEPS_PER_HALF_DAY {
                business.step(&mut grid);
                // A round through SQL is slow, so the short form makes one per step only on one morning.
                let is_sampled = (seed, day, offset_hours) == (0, DAYS[0], 0);
                if !(is_sampled || is_full_run()) || grid.log.is_empty() {
                    continue;
                }
                let entries = std::mem::take(&mut grid.log);
                let written = write(&mut place, connection, &entries)
                    .await
                    .expect("written");
                assert_eq!((written.dead_lettered, written.missing), (0, 0));
                let mut expected = Expected::new(offset_hours);
                tills::expect(&grid.cash_book, &mut expected);
                let found = expected.differences("tills", &rows(connection, "report_tills").await);
                assert!(
                    found.is_empty(),
                    "TEST_SEED={seed}, {day}, step {step}: {found:#?}"
                );
            }
            let expected = business.expect(&mut grid, offset_hours);
            if day != DAYS[DAYS.len() - 1] {
                continue;
            }
            for entries in std::mem::take(&mut grid.log).chunks(20 + grid.below(200)) {
                let written = write(&mut place, connection, entries)
                    .await
                    .expect("written");
                assert_eq!((written.dead_lettered, written.missing), (0, 0));
            }
            let found = differences(connection, &expected, coverage).await;
            assert!(
                found.is_empty(),
                "TEST_SEED={seed}, zone '{zone}':\n{}",
                found.join("\n")
            );
        }
    }
}

/// Without the change events, commission may move to another month, but the tax of each sale stays the same.
async fn check_tax_without_history(connection: &mut PgConnection) {
    const TOTALS: &str =
        "SELECT concat_ws('|', sale_id, sum(lots), sum(net), sum(house_tax), sum(sellers_tax))
                          FROM report_tax_by_rate GROUP BY sale_id ORDER BY sale_id";
    let mut transaction = connection.begin().await.expect("begun");
    let mut totals: Vec<Vec<String>> = Vec::new();
    for lost in ["false", "at < '2026-01-01'", "log_index % 2 = 0", "true"] {
        let delete = format!("DELETE FROM changes WHERE {lost}");
        transaction
            .execute(AssertSqlSafe(delete))
            .await
            .expect("deleted");
        totals.push(
            sqlx::query_scalar(TOTALS)
                .fetch_all(&mut *transaction)
                .await
                .expect("read"),
        );
        assert_eq!(
            totals.last(),
            totals.first(),
            "without changes where {lost}"
        );
    }
    transaction.rollback().await.expect("rolled back");
}

#[tokio::test]
async fn every_report_of_money_sales_and_conversion_equals_the_books_of_random_business() {
    let Some(database) = TestDatabase::start().await else {
        return;
    };
    let mut connection = database.migrated().await;
    let mut coverage = Coverage::default();
    if let Ok(seed) = std::env::var("TEST_SEED") {
        return play(
            &mut connection,
            seed.parse().expect("a number"),
            &mut coverage,
        )
        .await;
    }
    for seed in 0..if is_full_run() { 40 } else { 4 } {
        play(&mut connection, seed, &mut coverage).await;
        check_tax_without_history(&mut connection).await;
    }
    let zero: BTreeSet<_> = coverage
        .compared
        .difference(&coverage.with_value)
        .map(String::as_str)
        .collect();
    assert_eq!(
        zero,
        ALWAYS_ZERO.into(),
        "add the report or column to the books, or list the report in OTHER_KINDS"
    );
}
