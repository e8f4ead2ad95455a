//! Every report on data small enough to be worked out by hand.

use std::collections::BTreeMap;

use data_pump::SqlApplication as _;
use data_pump::internals::WritePosition;
use data_pump::reports::{ReportError, Selection, run, write_csv};
use sqlx::{Connection, Executor};
use uuid::Uuid;

use super::fixtures::{self, history};
use crate::Apps;
use crate::reports::catalogue::{BY_AUCTION, BY_EVENT, BY_SALE};
use crate::tests::fixtures::{NINE_MS, TestDatabase, id, placed};

/// A database with the tables, the views and the whole history. The connection is closed afterwards, because the embedded
/// database allows only one.
pub(crate) async fn filled() -> Option<TestDatabase> {
    let database = TestDatabase::start().await?;
    let mut connection = database.migrated().await;
    let mut place = WritePosition::open(&mut connection, id(77), 0, 3)
        .await
        .expect("first");
    // In two transactions, so that some rows are updated after they were written.
    let history = history();
    for entries in history.chunks(history.len() / 2 + 1) {
        let changes: Vec<_> = entries.iter().flat_map(|batch| placed(batch)).collect();
        let upto = entries.last().expect("chunks are not empty").index;
        let written = place
            .write(
                &Apps,
                &mut connection,
                &changes,
                upto,
                &data_pump::internals::LogArchiver::NONE,
            )
            .await
            .expect("written");
        assert_eq!((written.dead_lettered, written.missing), (0, 0));
    }
    connection
        .execute(
            "INSERT INTO dead_letter (partition, log_index, seq, at, kind, entity, reason, error, payload)
             VALUES (0, 1, 9, now(), 'seats_sold', gen_random_uuid(), 'rejected', 'why', '{}')",
        )
        .await
        .expect("parked");
    connection
        .execute(
            "INSERT INTO purchases (file, line, at, operation, person, address, event_id, subject, outcome)
             SELECT lpad('1', 32, '0')::uuid, line, '2025-10-09 09:00:00+00'::timestamptz + line * interval '1 second',
                    operation, lpad(person, 32, '0')::uuid, address::inet, lpad('5', 32, '0')::uuid,
                    lpad('14', 32, '0')::uuid, outcome
             FROM (VALUES (1, 'check_out', '385', '192.0.2.7', 'ok'),
                          (2, 'confirm', '386', '2001:db8::1', 'hold_expired')) AS said (line, operation, person, address, outcome)",
        )
        .await
        .expect("noted");
    connection
        .execute(
            r#"INSERT INTO records (kind, entity, part, partition, version, data)
             VALUES ('order', lpad('5', 32, '0')::uuid, '', 0, 1, '{"ordered_at": "2025-10-09T09:07:10Z", "stage": "paid",
                     "seats": ["B-X-2"], "total": {"amount": "45.00"}, "tickets": [{"price": {"amount": "45.00"}}],
                     "counter": {"by": "00000000-0000-0000-0000-000000000002", "way": "cash"}}')"#,
        )
        .await
        .expect("sold at the counter");
    fixtures::serve(&mut connection).await;
    connection.close().await.expect("closed");
    Some(database)
}

/// Abbreviates a value as in the expected rows below: `#5` for the ID 5, `09:00:40` for a time on the history's day, and an empty
/// string for `NULL`.
fn short(value: Option<&str>) -> String {
    let text = value.unwrap_or_default();
    if let Ok(id) = Uuid::parse_str(text) {
        return format!("#{}", id.as_u128());
    }
    match text.strip_prefix("2025-10-09 ") {
        Some(time) => time.trim_end_matches("+00").to_owned(),
        None => text.to_owned(),
    }
}

pub(crate) async fn rows(
    database: &TestDatabase,
    name: &str,
    selection: &Selection,
) -> Vec<String> {
    let table = run(&Apps, &database.database.url, name, selection)
        .await
        .unwrap_or_else(|error| panic!("{name}: {error}"));
    assert!(!table.is_truncated, "{name}");
    table
        .rows
        .iter()
        .map(|row| {
            let values: Vec<String> = row.iter().map(|value| short(value.as_deref())).collect();
            values.join("|")
        })
        .collect()
}

/// Every row of every report but `pump_lag`, in order, columns in the view's order.
pub(crate) fn expected() -> BTreeMap<&'static str, Vec<&'static str>> {
    let mut rows = expected_sales();
    rows.append(&mut expected_auctions());
    rows.append(&mut expected_wallets());
    rows.insert(
        "all_lots",
        vec![
            "||Lot 6|things|open|1|||10.00|50.00|EUR|11:30:00|#104|#2|||#36",
            "||Lot 5|things|passed|0|||10.00||EUR|10:28:20||#2|||#35",
            "||Lot 4|things|passed|2|||10.00|120.00|EUR|10:11:40|#102|#2|||#34",
            "||Lot 3|things|sold|8|||10.00|160.00|EUR|09:51:10|#104|#1|||#33",
            "||Lot 2|things|sold|6|190.00|200.00|10.00|180.00|EUR|09:35:20|#103|#1|||#32",
            "||Lot 1|things|sold|5|||10.00|140.00|EUR|09:21:40|#101|#1|||#31",
        ],
    );
    // The history has no sale with lots: see the module `auctions`, and the tests of `grid`.
    let of_sales = Apps.reports().filter(|report| {
        report.filters.contains(&BY_SALE) && !report.filters.contains(&BY_AUCTION)
    });
    rows.extend(of_sales.map(|report| (report.name, Vec::new())));
    // Refunds, fees and tax are in `crate::tests::refill`.
    rows.insert(
        "counter_sales",
        vec!["2025-10-09|#2|Autumn concert|cash|1|1|45.00|0.00|0.00|EUR|#5"],
    );
    rows.insert(
        "host_settlements",
        vec![
            "Autumn concert|#1|19:05:00|45.00|0.00|0.00|0.00|0.00|45.00|224.00|45.00|EUR|#5",
            "Zen evening|#1|19:06:00|0|0|0|0|0|0|0|0|JPY|#6",
        ],
    );
    rows.insert(
        "ticket_tax",
        vec!["2025-10-01|Autumn concert|#1|0|1|45.00|0.00|45.00|0.00|EUR|#5"],
    );
    // Gateways record these: see the system tests.
    rows.insert("destructive_acts", Vec::new());
    rows.insert(
        "manual_bookings",
        vec!["09:07:10|#2|cash|ticket_sale|f|45.00|EUR|#2||#5|"],
    );
    rows.insert("tills", vec!["2025-10-09|#2|cash|1|45.00|EUR"]);
    rows.insert("unclaimed_balances", Vec::new());
    rows.insert("slo_by_day", expected_service());
    rows
}

fn expected_wallets() -> BTreeMap<&'static str, Vec<&'static str>> {
    BTreeMap::from([
        (
            "wallet_balances",
            vec!["#901|25.00|0.00|EUR", "#902|20.00|0.00|EUR"],
        ),
        (
            "wallet_turnover",
            vec![
                "2025-10-09|received|1|1|20.00|EUR|20.00|0.00|20.00",
                "2025-10-09|sent|2|1|25.00|EUR|25.00|0.00|25.00",
                "2025-10-09|topped_up|1|1|50.00|EUR|50.00|0.00|50.00",
            ],
        ),
        (
            "trial_balance",
            vec![
                "available|45.00|0.00|EUR",
                "cash|-50.00||EUR",
                "clearing|5.00||EUR",
            ],
        ),
        (
            "desk_by_day",
            vec![
                "2025-10-10|1|1|0|0|0|0|0|||||#949",
                "2025-10-09|10|0|0|8|2|0|0|5|9|60|60|#949",
            ],
        ),
        ("desk_by_person", vec!["2025-10-09|#902|10|8|10|2|5|9|#949"]),
        (
            "broken_transfers",
            vec!["09:05:00|#803|#901|#903|5.00|EUR|"],
        ),
    ])
}

fn expected_service() -> Vec<&'static str> {
    vec![
        "2025-10-09|hold_seats|1000|2|99.800|100|100|100|0|100.000|no\
         |99.9 % available, 99 % within 250 ms|-1|9",
        // Of 1999 answers 1000 took up to 10 ms, 980 up to 30, 10 up to 250 and 9 longer.
        "2025-10-09|place_bid|2000|1|99.950|10|30|30|9|99.549|yes\
         |99.9 % available, 99 % within 250 ms|1|10",
        "2025-10-09|subscribe|1|1|0.000||||0||no|99.9 % available, 99 % within 250 ms|-1|0",
        // The strictest objectives apply: 100 ms from one gateway, 99 percent from the other.
        "2025-10-08|place_bid|100|0|100.000|100|250|500|10|90.000|no\
         |99.9 % available, 99 % within 100 ms|0|-9",
    ]
}

fn expected_sales() -> BTreeMap<&'static str, Vec<&'static str>> {
    BTreeMap::from([
        (
            "sales_by_event",
            vec![
                // 4 of 7 seats; 2 x 89.50 + 2 x 45.00 by two people.
                "Autumn concert|=Sextet|Old Hall|19:05:00|7|4|1|2|57.1|2|269.00|EUR|#5|0|0|published|0|2|0.00|269.00|0.00",
                "Zen evening|=Sextet|Old Hall|19:06:00|2|0|0|2|0.0|0|0|JPY|#6|0|0|published|0|0|0|0|0",
            ],
        ),
        (
            "sales_by_section",
            vec![
                "Autumn concert|A|89.50|4|2|0|2|50.0|179.00|EUR|#5|0|0|published|0|0.00|179.00",
                "Autumn concert|B|45.00|3|2|1|0|66.7|90.00|EUR|#5|0|0|published|0|0.00|90.00",
                "Zen evening|Floor|3000|2|0|0|2|0.0|0|JPY|#6|0|0|published|0|0|0",
            ],
        ),
        (
            "sales_by_minute",
            vec![
                "Autumn concert|09:00:00|2|1|179.00|2|179.00|EUR|#5|0.00|179.00",
                "Autumn concert|09:01:00|1|1|45.00|3|224.00|EUR|#5|0.00|45.00",
                "Autumn concert|09:07:00|1|1|45.00|4|269.00|EUR|#5|0.00|45.00",
            ],
        ),
        (
            "revenue_by_price",
            vec![
                // 179 and 90 of 269.
                "Autumn concert|A|89.50|2|1|179.00|66.5|EUR|#5|0.00|179.00",
                "Autumn concert|B|45.00|2|2|90.00|33.5|EUR|#5|0.00|90.00",
            ],
        ),
        (
            "hold_to_sale",
            vec![
                // 3 of the 5 that ended; 2 + 1 + 2 + 1 + 1 + 1 seats; 30, 60 and 10 seconds.
                "Autumn concert|6|3|1|1|1|60.0|8|4|30.0|60.0|#5|0|0|0",
                "Zen evening|0|0|0|0|0||0|0|||#6|0|0|0",
            ],
        ),
        (
            "unsold_seats",
            vec![
                "Autumn concert|A|2|A-2-1|89.50|EUR|available||19:05:00|#5",
                "Autumn concert|A|2|A-2-2|89.50|EUR|available||19:05:00|#5",
                "Autumn concert|B|X|B-X-3|45.00|EUR|held|09:12:20|19:05:00|#5",
                "Zen evening|Floor|1|Floor-1-1|3000|JPY|available||19:06:00|#6",
                "Zen evening|Floor|1|Floor-1-2|3000|JPY|available||19:06:00|#6",
            ],
        ),
        (
            "seat_occupancy",
            vec![
                "Autumn concert|A|1|2|##|0|#5",
                "Autumn concert|A|2|2|..|2|#5",
                "Autumn concert|B|X|3|##+|0|#5",
                "Zen evening|Floor|1|2|..|2|#6",
            ],
        ),
        ("waiting_rooms", vec!["Autumn concert|||3|1|2|1|0|1|#5"]),
        (
            "waiting_room_minutes",
            vec![
                "Autumn concert|10:23:00|3|1|0|0|0|0|#5",
                "Autumn concert|10:25:00|0|0|2|1|0|0|#5",
                "Autumn concert|10:26:00|0|0|0|0|0|1|#5",
            ],
        ),
        (
            "purchase_log",
            vec![
                "09:07:10|Autumn concert|B|X|B-X-2|45.00|EUR|#901|pay-3|#2401|#24|#5|#901|0.00",
                "09:01:12|Autumn concert|B|X|B-X-1|45.00|EUR|#902|pay-2|#2101|#21|#5|#902|0.00",
                "09:00:40|Autumn concert|A|1|A-1-1|89.50|EUR|#901|pay-1|#2001|#20|#5|#901|0.00",
                "09:00:40|Autumn concert|A|1|A-1-2|89.50|EUR|#901|pay-1|#2002|#20|#5|#901|0.00",
            ],
        ),
        (
            "purchase_attempts",
            vec![
                "09:00:02|Autumn concert|confirm|hold_expired|#902|2001:db8::1|#20|#5|1|#901",
                "09:00:01|Autumn concert|check_out|ok|#901|192.0.2.7|#20|#5|1|#901",
            ],
        ),
    ])
}

fn expected_auctions() -> BTreeMap<&'static str, Vec<&'static str>> {
    BTreeMap::from([
        (
            "auction_results",
            vec![
                "Lot 6|things|open||1|EUR|10.00|50.00||11:30:00|0||#36",
                "Lot 5|things|ended|no_bids|0|EUR|10.00|||10:28:20|0||#35",
                "Lot 4|things|ended|reserve_not_met|2|EUR|10.00|120.00||10:11:40|0||#34",
                "Lot 3|things|ended|sold|8|EUR|10.00|160.00|160.00|09:51:10|0|#104|#33",
                "Lot 2|things|ended|sold|6|EUR|10.00|180.00|180.00|09:35:20|0|#103|#32",
                "Lot 1|things|ended|sold|5|EUR|10.00|140.00|140.00|09:21:40|1|#101|#31",
            ],
        ),
        (
            "hammer_against_estimate",
            vec![
                // 180 of 195; 160 of 160; 140 of 105.
                "Lot 5|things|10.00|20.00||EUR|not sold||no_bids|10:28:20|#35||",
                "Lot 3|things|150.00|170.00|160.00|EUR|within|100.0|sold|09:51:10|#33||",
                "Lot 2|things|190.00|200.00|180.00|EUR|below|92.3|sold|09:35:20|#32||",
                "Lot 1|things|90.00|120.00|140.00|EUR|above|133.3|sold|09:21:40|#31||",
            ],
        ),
        (
            "bid_history",
            vec![
                "Lot 1|1|09:16:40|bidder 1|100.00|EUR|outbid|#31|#101",
                "Lot 1|2|09:16:50|bidder 2|110.00|EUR|outbid|#31|#102",
                "Lot 1|3|09:17:00|bidder 1|120.00|EUR|outbid|#31|#101",
                "Lot 1|4|09:17:50|bidder 2|130.00|EUR|outbid|#31|#102",
                "Lot 1|5|09:18:00|bidder 1|140.00|EUR|won|#31|#101",
                "Lot 2|1|09:33:20|bidder 2|100.00|EUR|outbid|#32|#102",
                "Lot 2|2|09:33:50|bidder 1|150.00|EUR|outbid|#32|#101",
                "Lot 2|3|09:34:50|bidder 2|160.00|EUR|outbid|#32|#102",
                "Lot 2|4|09:35:00|bidder 1|170.00|EUR|outbid|#32|#101",
                "Lot 2|5|09:35:10|bidder 2|175.00|EUR|outbid|#32|#102",
                "Lot 2|6|09:35:15|bidder 3|180.00|EUR|won|#32|#103",
                "Lot 3|1|09:50:40|bidder 2|100.00|EUR|outbid|#33|#102",
                "Lot 3|2|09:50:41|bidder 4|110.00|EUR|outbid|#33|#104",
                "Lot 3|3|09:50:43|bidder 2|120.00|EUR|outbid|#33|#102",
                "Lot 3|4|09:50:45|bidder 4|130.00|EUR|outbid|#33|#104",
                "Lot 3|5|09:50:47|bidder 2|140.00|EUR|outbid|#33|#102",
                "Lot 3|6|09:50:50|bidder 4|150.00|EUR|outbid|#33|#104",
                "Lot 3|7|09:50:55|bidder 2|155.00|EUR|outbid|#33|#102",
                "Lot 3|8|09:51:00|bidder 4|160.00|EUR|won|#33|#104",
                "Lot 4|1|10:06:40|bidder 3|100.00|EUR|outbid|#34|#103",
                "Lot 4|2|10:06:50|bidder 2|120.00|EUR|not sold|#34|#102",
                "Lot 4|3|10:07:00|bidder 1|150.00|EUR|withdrawn|#34|#101",
                "Lot 5|1|10:23:20|bidder 4|10.00|EUR|withdrawn|#35|#104",
                "Lot 5|2|10:23:40|bidder 3|10.00|EUR|withdrawn|#35|#103",
                "Lot 6|1|10:40:00|bidder 4|50.00|EUR|leads|#36|#104",
            ],
        ),
        (
            "bids_by_minute",
            vec![
                "Lot 1|09:16:00|2|2|0|110.00|EUR|2|#31|",
                "Lot 1|09:17:00|2|2|0|130.00|EUR|4|#31|",
                "Lot 1|09:18:00|1|1|0|140.00|EUR|5|#31|",
                "Lot 2|09:33:00|2|2|0|150.00|EUR|2|#32|",
                "Lot 2|09:34:00|1|1|0|160.00|EUR|3|#32|",
                "Lot 2|09:35:00|3|3|0|180.00|EUR|6|#32|",
                "Lot 3|09:50:00|7|2|0|155.00|EUR|7|#33|",
                "Lot 3|09:51:00|1|1|0|160.00|EUR|8|#33|",
                "Lot 4|10:06:00|2|2|0|120.00|EUR|2|#34|",
                "Lot 4|10:07:00|1|1|1|150.00|EUR|3|#34|",
                "Lot 5|10:23:00|2|2|2|10.00|EUR|2|#35|",
                "Lot 6|10:40:00|1|1|0|50.00|EUR|1|#36|",
            ],
        ),
        (
            "bidder_activity",
            vec![
                // Last minutes begin at 09:20:40, 09:34:20, 09:50:10, 10:10:40, 10:27:20 and 11:29:00.
                "#102|EUR|4|2|10|0|6|0|3|175.00|0.00|09:16:50|10:06:50|0",
                "#101|EUR|3|2|6|1|1|1|1|170.00|140.00|09:16:40|10:07:00|0",
                "#104|EUR|3|2|6|1|4|1|0|160.00|160.00|09:50:41|10:40:00|0",
                "#103|EUR|3|2|3|1|1|1|0|180.00|180.00|09:35:15|10:23:40|0",
            ],
        ),
        (
            "suspicious_bidding",
            vec![
                "withdrew_after_outbidding|outbid another bidder's 120.00 with 150.00 EUR and withdrew \
                 35.0 seconds later|10:07:35|Lot 4|#101|#102|#2|#34",
                "late_burst|4 bids of one bidder in the last 30 seconds|09:51:00|Lot 3|#104||#1|#33",
                "never_wins|bid 9 times in 3 auctions of this host, of which 3 sold, and won none; this \
                 bidder bid in 4 auctions in all|09:50:55|Lot 3|#102||#1|#33",
                "pushing_pair|these two bidders answered each other 4 times here, and 8 times in 2 \
                 auctions of this host|09:35:10|Lot 2|#101|#102|#1|#32",
                "pushing_pair|these two bidders answered each other 4 times here, and 8 times in 2 \
                 auctions of this host|09:18:00|Lot 1|#101|#102|#1|#31",
            ],
        ),
    ])
}

#[tokio::test]
async fn every_report_has_the_expected_rows() {
    let Some(database) = filled().await else {
        return;
    };
    let expected = expected();
    for report in Apps.reports() {
        let found = rows(&database, report.name, &Selection::default()).await;
        match expected.get(report.name) {
            Some(expected) => assert_eq!(&found, expected, "{}", report.name),
            None => {
                assert_eq!(report.name, "pump_lag", "no rows are expected of it");
                check_lag(&found);
            }
        }
    }
    check_filters(&database, &expected).await;
    check_csv(&database).await;
}

/// Ignores the columns that vary: the time of the last write, and its age.
fn check_lag(found: &[String]) {
    let [row] = found else {
        panic!("a row a partition: {found:?}");
    };
    let values: Vec<&str> = row.split('|').collect();
    let upto = history().len().to_string();
    assert_eq!(values[..3], ["0", &upto, "3"]);
    let seconds: f64 = values[4].parse().expect("a number");
    assert!((0.0..3_600.0).contains(&seconds), "{row}");
    assert_eq!(values[5..], ["1", "#77"]);
}

/// Checks each filter of each report against the unfiltered rows.
async fn check_filters(database: &TestDatabase, expected: &BTreeMap<&str, Vec<&str>>) {
    let by_event = Selection {
        ids: vec![(BY_EVENT, id(5))],
        ..Selection::default()
    };
    let by_auction = Selection {
        ids: vec![(BY_AUCTION, id(33))],
        ..Selection::default()
    };
    let never = Selection {
        since_ms: Some(i64::try_from(NINE_MS).expect("this millennium") + 31 * 86_400_000),
        ..Selection::default()
    };
    for report in Apps.reports() {
        let all = expected.get(report.name).into_iter().flatten();
        if report.filters.contains(&BY_EVENT) {
            let of_event: Vec<&str> = all
                .clone()
                .copied()
                .filter(|row| row.split('|').any(|cell| cell == "#5"))
                .collect();
            assert!(!of_event.is_empty(), "{}", report.name);
            assert_eq!(rows(database, report.name, &by_event).await, of_event);
        }
        if report.filters.contains(&BY_AUCTION) {
            let of_auction: Vec<&str> = all.copied().filter(|row| row.contains("|#33")).collect();
            assert!(!of_auction.is_empty(), "{}", report.name);
            assert_eq!(rows(database, report.name, &by_auction).await, of_auction);
        }
        if report.time_column.is_some() {
            let none = rows(database, report.name, &never).await;
            assert!(none.is_empty(), "{}: {none:?}", report.name);
        }
    }
    // The time filter includes the period that contains it. Running totals still include earlier minutes.
    let since = |seconds: i64| Selection {
        since_ms: Some(i64::try_from(NINE_MS).expect("this millennium") + seconds * 1_000),
        ..Selection::default()
    };
    let late = rows(database, "purchase_log", &since(72)).await;
    assert_eq!(late, expected["purchase_log"][..2]);
    let late = rows(database, "sales_by_minute", &since(61)).await;
    assert_eq!(late, expected["sales_by_minute"][1..]);
    for name in ["ticket_tax", "counter_sales", "wallet_turnover"] {
        assert_eq!(rows(database, name, &since(61)).await, expected[name]);
    }
    // In Honolulu, the next day starts an hour after nine o'clock UTC.
    let in_honolulu = |seconds| Selection {
        time_zone: Some("Pacific/Honolulu".to_owned()),
        ..since(seconds)
    };
    let evening = rows(database, "counter_sales", &in_honolulu(3_599)).await;
    assert!(evening[0].starts_with("2025-10-08|"), "{evening:?}");
    assert!(
        rows(database, "counter_sales", &in_honolulu(3_600))
            .await
            .is_empty()
    );

    let cut = Selection {
        limit: Some(3),
        ..Selection::default()
    };
    let table = run(&Apps, &database.database.url, "purchase_log", &cut)
        .await
        .expect("read");
    assert_eq!((table.rows.len(), table.is_truncated), (3, true));
    let rejected = run(&Apps, &database.database.url, "pump_lag", &by_event).await;
    assert!(matches!(
        rejected,
        Err(ReportError::UnsupportedFilter { .. })
    ));
    let unknown = run(&Apps, &database.database.url, "nothing", &cut).await;
    assert!(matches!(unknown, Err(ReportError::Unknown { .. })));
}

async fn check_csv(database: &TestDatabase) {
    let mut csv = Vec::new();
    let by_event = Selection {
        ids: vec![(BY_EVENT, id(6))],
        ..Selection::default()
    };
    write_csv(
        &Apps,
        &database.database.url,
        "hold_to_sale",
        &by_event,
        &mut csv,
    )
    .await
    .expect("written");
    assert_eq!(
        String::from_utf8(csv).expect("UTF-8"),
        "event,holds,confirmed,released,expired,running,confirmed_percent,seats_held,seats_sold,\
         median_seconds_to_sale,longest_seconds_to_sale,event_id,merged,at_counter,seats_returned\n\
         Zen evening,0,0,0,0,0,,0,0,,,00000000-0000-0000-0000-000000000006,0,0,0\n"
    );
    let mut csv = Vec::new();
    let written = write_csv(
        &Apps,
        &database.database.url,
        "sales_by_event",
        &by_event,
        &mut csv,
    );
    written.await.expect("written");
    let csv = String::from_utf8(csv).expect("UTF-8");
    assert!(csv.contains("\nZen evening,'=Sextet,Old Hall,"), "{csv}");
}
