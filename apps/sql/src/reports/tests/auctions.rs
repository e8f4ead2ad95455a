//! The report on shill bidding flags the right bidders of two sales with lots, and not the innocent ones that resemble them.
//!
//! Each sale has 30 lots: the first six belong to seller 11, the others to seller 12. A user's paddle number equals their user
//! ID.

use app_rules::domains::DomainChange;
use app_rules::{Change, Named};
use data_pump::reports::Selection;
use serde_json::{Value, json};
use sqlx::{Connection, Executor};

use super::results::rows;
use crate::reports::catalogue::BY_SALE;
use crate::tests::fixtures::{TestDatabase, entry, id, open, write};

const SALES: [u128; 2] = [41, 42];
const LOTS: u32 = 30;
/// Bids first on every lot, and wins each lot that has no other designated winner.
const DEALER: u32 = 100;

fn euros(amount: usize) -> Value {
    json!({"amount": format!("{amount}.00"), "currency": "EUR"})
}

/// The users who bid on a lot after the dealer, in ascending order of bids, and whether each withdraws immediately.
fn bidders(sale: u128, lot: u32) -> Vec<(u32, bool)> {
    let (is_first, is_few) = (sale == SALES[0], lot <= 6);
    let wants = [
        // A shill, and a collector of the same seller's lots who wins them.
        (101, is_first && is_few),
        (102, !is_first && is_few),
        // Loses as often as the shill, but on lots of the seller who has most of the lots.
        (103, is_first && (7..=12).contains(&lot)),
        // One bidder withdraws twice, the other only once.
        (104, is_first && [13, 14].contains(&lot)),
        (105, is_first && lot == 15),
        // One bidder has received money from the seller, the other from another user.
        (106, is_first && lot == 16),
        (107, is_first && lot == 17),
        // A ring of three who divide the lots, and one bidder who competes with each of them.
        (111, lot.is_multiple_of(3)),
        (112, lot % 3 == 1),
        (113, lot % 3 == 2),
        (114, lot > 20),
    ];
    let bidding = wants.into_iter().filter(|(_, wants)| *wants);
    bidding
        .map(|(paddle, _)| (paddle, [104, 105].contains(&paddle)))
        .collect()
}

fn sale_changes(sale: u128) -> Vec<Value> {
    let (sale_id, end) = (id(sale), "2025-10-09T10:00:00Z");
    let terms = json!({"title": "Sale", "currency": "EUR", "first_end": end, "issuer": {"name": "Hall", "address": "Here"}});
    let mut sale_events = vec![
        json!({"Set": {"sale_id": sale_id, "host": id(1), "terms": terms, "stage": "ended", "is_single": false}}),
    ];
    sale_events.extend((DEALER..=114).map(|paddle| {
        json!({"Paddle": {"sale_id": sale_id, "paddle": paddle, "user": id(paddle.into()), "deposit": "not_needed",
            "handover": "pickup", "agrees_to_promoter": false}})
    }));
    for lot in 1..=LOTS {
        let about = json!({"label": lot.to_string(), "title": "Clock", "start": euros(1), "seller": id(if lot <= 6 { 11 } else { 12 })});
        sale_events.push(json!({"Listed": {"sale_id": sale_id, "lot": lot, "about": about}}));
        let mut step = |event: &str, paddle: u32| {
            let state = if event == "ended" { "sold" } else { "open" };
            let leader = if event == "bid_withdrawn" {
                DEALER
            } else {
                paddle
            };
            let now = json!({"lot": lot, "step": sale_events.len(), "state": state, "price": euros(sale_events.len()), "leader": leader,
                "bids": 1, "ends_at": end});
            let paddle = (event != "ended").then_some(paddle);
            sale_events.push(
                json!({"Step": {"sale_id": sale_id, "event": event, "paddle": paddle, "now": now}}),
            );
        };
        step("bid", DEALER);
        let bidders = bidders(sale, lot);
        for (paddle, withdraws) in &bidders {
            step("bid", *paddle);
            if *withdraws {
                step("bid_withdrawn", *paddle);
            }
        }
        let winner = if bidders.contains(&(102, false)) {
            102
        } else {
            DEALER
        };
        step("bid", winner);
        step("ended", winner);
    }
    sale_events
}

#[tokio::test]
async fn shills_and_rings_are_flagged_with_their_replays_and_keen_bidders_are_not() {
    let Some(database) = TestDatabase::start().await else {
        return;
    };
    let mut connection = database.migrated().await;
    let change = |domain_change| {
        let domain_change = DomainChange::Saleroom(
            serde_json::from_value(domain_change).expect("a saleroom change"),
        );
        Change::Domain(Named(Box::new(domain_change)))
    };
    let entries: Vec<_> = (1..)
        .zip(SALES)
        .map(|(index, sale)| entry(index, sale_changes(sale).into_iter().map(change).collect()))
        .collect();
    let mut place = open(&mut connection, 1).await.expect("first");
    write(&mut place, &mut connection, &entries)
        .await
        .expect("written");
    let transfers = format!(
        "INSERT INTO postings SELECT 0, 9, seq, now(), gen_random_uuid(), 'received', person::uuid, other::uuid, 'EUR', 2, 100,
                                     'clearing', 'available'
         FROM (VALUES (0, '{}', '{}'), (1, '{}', '{}')) AS sent (seq, person, other)",
        id(106), id(12), id(107), id(11)
    );
    connection
        .execute(sqlx::raw_sql(sqlx::AssertSqlSafe(transfers)))
        .await
        .expect("booked");
    connection.close().await.expect("closed");

    let found = rows(&database, "shills_and_rings", &Selection::default()).await;
    let summary = |row: &String| {
        let cells: Vec<&str> = row.split('|').collect();
        [&cells[..2], &cells[4..8]].concat().join("|")
    };
    let [first, second] = SALES.map(id);
    let expected = [
        format!(
            "ring|bid in the same categories of at least 2 sales as each of the others, and never for the same lot; by chance \
             that would have happened 13 times|#111||{} {}|grid replay {second} --private",
            id(112),
            id(113)
        ),
        format!(
            "money_with_seller|bid for 1 of this seller's lots and raised the price of 1; transfers between their wallets: \
             1|#106|#12||grid replay {first} --lot 16 --private"
        ),
        format!(
            "one_seller|6 of the 6 lots that this bidder bid for are this seller's, who had 6 of 30 in those sales; raised the \
             price of 6, and won 0 of the 6 that have ended|#101|#11||grid replay {first} --lot 1 --private"
        ),
        format!(
            "pushes_and_withdraws|raised the price of 2 timed lots of this seller, and then the bids were \
             withdrawn|#104|#12||grid replay {first} --lot 13 --private"
        ),
    ];
    assert_eq!(found.iter().map(summary).collect::<Vec<_>>(), expected);
    let of_second = Selection {
        ids: vec![(BY_SALE, second)],
        ..Selection::default()
    };
    assert_eq!(
        rows(&database, "shills_and_rings", &of_second).await,
        found[..1]
    );
}
