//! Refilling the tables from the grid's memory after the log was truncated, with concurrent purchases and with kills.

use std::time::Instant;

use app_rules::auctions::auction::{
    self, Actor, IncrementStep, NewAuction, NewItem, WithdrawalPolicy,
};
use app_rules::{AuctionId, ItemId};
use app_sql::resync::{EntityKind, rebuild_entity};
use data_pump::audit::{Gap, VerifyOptions, verify};
use data_pump::pump::{OperatorError, PartitionControl, PumpOperator, WriterStatus};
use grid_core::Slot;

use super::*;

/// Selects every row, without the columns that memory lacks: historical timestamps and log positions.
const ROWS: &str = "
    SELECT 'item ' || (to_jsonb(t) - '{created_at,version}'::text[])::text FROM items t
    UNION ALL
    SELECT 'auction ' || (to_jsonb(t) - '{created_at,ended_at,version}'::text[])::text FROM auctions t
    UNION ALL SELECT 'bid ' || (to_jsonb(t) - '{log_index,seq,version}'::text[])::text FROM bids t
    UNION ALL SELECT 'event ' || (to_jsonb(t) - '{created_at,version}'::text[])::text FROM events t
    UNION ALL SELECT 'seat ' || (to_jsonb(t) - 'version')::text FROM seats t
    UNION ALL
    SELECT 'hold ' || (to_jsonb(t) - '{created_at,expires_at,closed_at,version}'::text[])::text
    FROM holds t WHERE state IN ('held', 'confirmed')
    UNION ALL SELECT 'ticket ' || (to_jsonb(t) - '{sold_at,log_index,seq}'::text[])::text FROM tickets t
    ORDER BY 1";

async fn rows(database: &Database) -> Vec<String> {
    let mut connection = PgConnection::connect(&database.url).await.expect("answers");
    sqlx::query_scalar(ROWS)
        .fetch_all(&mut connection)
        .await
        .expect("read")
}

async fn operator(database: &Database) -> PumpOperator {
    PumpOperator::connect(&database.url)
        .await
        .expect("connects")
}

async fn controls(database: &Database) -> Vec<PartitionControl> {
    let mut operator = operator(database).await;
    let controls = operator.partitions().await.expect("read");
    operator.close().await;
    controls
}

async fn wait_until(what: &str, mut condition: impl AsyncFnMut() -> bool) {
    let deadline = Instant::now() + TIMEOUT;
    while !condition().await {
        assert!(Instant::now() < deadline, "{what}");
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
}

async fn execute_auction(
    client: &GridClient<Unit>,
    key: u128,
    command: auction::Command,
) -> auction::Reply {
    let entity = match &command {
        auction::Command::CreateItem { item, .. } => item.item_id.0,
        auction::Command::CreateAuction { auction, .. } => auction.auction_id.0,
        auction::Command::Start { auction_id, .. }
        | auction::Command::Close { auction_id, .. }
        | auction::Command::Cancel { auction_id, .. }
        | auction::Command::PlaceBid { auction_id, .. }
        | auction::Command::WithdrawBid { auction_id, .. } => auction_id.0,
    };
    let request = CommandRequest {
        key: IdempotencyKey(1 << 100 | key),
        fingerprint: 0,
        command: Command::Auction(command),
    };
    let partition = client.layout().partition_of(entity);
    let executed = client.execute(partition, request, Instant::now() + TIMEOUT);
    match executed.await.expect("executed").reply {
        Reply::Auction(Ok(reply)) => reply,
        other => panic!("{other:?}"),
    }
}

/// Creates two auctions, one of them ended. Each has three bids, and the last bid is withdrawn.
async fn auctions(client: &GridClient<Unit>) {
    let by = Actor::new(UserId(Uuid::from_u128(1)), true);
    for number in 0..2_u128 {
        let item_id = ItemId(Uuid::from_u128(0xa0 + number));
        let auction_id = AuctionId(Slot::of(item_id.0).mint(number));
        let item = NewItem {
            item_id,
            name: "Chair".to_owned(),
            description: "of oak".to_owned(),
            category: "furniture".to_owned(),
            images: vec!["https://example.org/1.jpg".to_owned()],
        };
        let auction = NewAuction {
            auction_id,
            item: auction::ItemChoice::New(item),
            title: "Lot".to_owned(),
            category: "furniture".to_owned(),
            currency: Currency::from_code("EUR").expect("known"),
            starting_price: 1_000,
            reserve_price: Some(1_500),
            increments: vec![IncrementStep {
                from_price: 0,
                increment: 100,
            }],
            start_time: Timestamp::from_millis(1),
            end_time: Timestamp::from_millis(wall_clock_ms() + 86_400_000),
            soft_close: None,
            withdrawal: WithdrawalPolicy::WhileOpen,
        };
        let key = |step: u128| number << 8 | step;
        let create = auction::Command::CreateAuction {
            host: by.user,
            auction: Box::new(auction),
        };
        execute_auction(client, key(0), create).await;
        let mut last = None;
        let bidder = |step: u128| UserId(Uuid::from_u128(10 + step));
        for step in 1..=3 {
            let place = auction::Command::PlaceBid {
                auction_id,
                bidder: bidder(step),
                amount: i64::try_from(1_000 * step).expect("small"),
            };
            let auction::Reply::BidPlaced { bid_id, .. } =
                execute_auction(client, key(step), place).await
            else {
                panic!("placed");
            };
            last = Some(bid_id);
        }
        let withdraw = auction::Command::WithdrawBid {
            auction_id,
            bid_id: last.expect("placed"),
            by: Actor::new(bidder(3), false),
        };
        execute_auction(client, key(4), withdraw).await;
        if number == 1 {
            execute_auction(client, key(5), auction::Command::Close { auction_id, by }).await;
        }
    }
}

fn wall_clock_ms() -> u64 {
    let now = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH);
    u64::try_from(now.expect("after 1970").as_millis()).expect("in range")
}

/// The partitions whose writers need a resync, once every writer has noticed that the database was reset.
async fn cut_off(running: &Pump) -> Vec<u32> {
    let is_cut_off =
        |writer: &WriterStatus| writer.error_kind == Some(WriterErrorKind::ResyncNeeded);
    wait_until("each is cut off, or up to date", async || {
        let writers = running.status();
        writers.iter().all(|writer| {
            writer.comparisons.behind > 0
                && (is_cut_off(writer) || writer.behind_entries == Some(0))
        })
    })
    .await;
    let writers = running.status();
    let cut_off = writers.iter().filter(|writer| is_cut_off(writer));
    let cut_off: Vec<u32> = cut_off.map(|writer| writer.partition.0).collect();
    assert!(!cut_off.is_empty(), "{writers:?}");
    cut_off
}

async fn request_refill(database: &Database, partitions: &[u32]) {
    let mut operator = operator(database).await;
    let requested = operator.refill(partitions).await.expect("ordered");
    assert_eq!(requested.len(), partitions.len());
    operator.close().await;
}

async fn await_filled(database: &Database) {
    wait_until("every table is filled", async || {
        let controls = controls(database).await;
        controls.iter().all(|row| row.refill_asked_at_ms.is_none())
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_database_from_before_the_log_is_filled_while_people_buy() {
    let folder = tempfile::tempdir().expect("folder");
    let Some(database) = database(&folder).await else {
        return;
    };
    let node = node(&folder, short_log_settings()).await;
    let client = node.client();
    let running = pump(&client, &database);
    auctions(&client).await;
    sell_until_log_is_truncated(&client).await;
    compare(&client, &database).await;
    wait_for_idle_log(&client).await;
    let before = rows(&database).await;
    reset_database(&database).await;
    let cut_off = cut_off(&running).await;

    // Refill all partitions, including those that caught up from the log.
    let partitions = client.layout().iter();
    let partitions: Vec<u32> = partitions.map(|partition| partition.0).collect();
    request_refill(&database, &partitions).await;
    await_filled(&database).await;
    assert_eq!(rows(&database).await, before);

    reset_database(&database).await;
    request_refill(&database, &partitions).await;
    sell(&client, 5).await;
    await_filled(&database).await;
    compare(&client, &database).await;
    let writers = running.status();
    assert!(writers.iter().all(|writer| !writer.stuck), "{writers:?}");

    // The audit trail reports the gap, and verifies the rest.
    let report = verify(&Apps, &database.url, VerifyOptions::default(), |_| {}).await;
    let report = report.expect("a trail");
    assert!(report.ok, "{report:#?}");
    for partition in &report.partitions {
        let number = u32::try_from(partition.partition).expect("few");
        match partition.gaps.as_slice() {
            [] => assert!(!cut_off.contains(&number), "{partition:#?}"),
            gaps => assert!(matches!(gaps, [Gap { first_index: 1, .. }]), "{gaps:?}"),
        }
    }
    let events = (0..EVENTS).map(event_id);
    let mut of_cut_off =
        events.filter(|event| cut_off.contains(&client.layout().partition_of(event.0).0));
    let event = of_cut_off.next().expect("only events fill a log");
    let mut operator = operator(&database).await;
    let remade = rebuild_entity(&mut operator, EntityKind::Event, event.0).await;
    assert!(
        matches!(remade, Err(OperatorError::Incomplete)),
        "{remade:?}"
    );
    operator.close().await;
    running.shutdown().await;
    node.shutdown().await;
    database.stop().await.expect("stops");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_refill_goes_on_after_its_connections_and_its_pump_are_killed() {
    let folder = tempfile::tempdir().expect("folder");
    let Some(database) = database(&folder).await else {
        return;
    };
    let node = node(&folder, short_log_settings()).await;
    let client = node.client();
    let running = pump(&client, &database);
    sell_until_log_is_truncated(&client).await;
    compare(&client, &database).await;
    wait_for_idle_log(&client).await;
    let before = rows(&database).await;
    reset_database(&database).await;
    let cut_off = cut_off(&running).await;
    running.shutdown().await;

    // With small batches, seats are written in their own transaction, and the next transaction waits for the lock.
    let settings = PumpSettings {
        batch_changes_max: 5,
        ..PumpSettings::default()
    };
    let running = pump_with(&client, &database, settings);
    let mut holder = PgConnection::connect(&database.url).await.expect("answers");
    let mut lock = holder.begin().await.expect("begun");
    sqlx::query("LOCK TABLE tickets IN ACCESS EXCLUSIVE MODE")
        .execute(&mut *lock)
        .await
        .expect("locked");
    request_refill(&database, &cut_off).await;
    wait_until("a part is filled", async || {
        controls(&database)
            .await
            .iter()
            .any(|row| row.refill_done > 0)
    })
    .await;
    let mut operator = operator(&database).await;
    operator.end_pump_sessions().await.expect("ended");
    operator.close().await;
    running.shutdown().await;
    let controls = controls(&database).await;
    let requested = controls
        .iter()
        .filter(|row| row.refill_asked_at_ms.is_some());
    assert_eq!(requested.count(), cut_off.len(), "{controls:?}");
    lock.rollback().await.expect("let go");

    let running = pump(&client, &database);
    await_filled(&database).await;
    assert_eq!(rows(&database).await, before);
    compare(&client, &database).await;
    running.shutdown().await;
    node.shutdown().await;
    database.stop().await.expect("stops");
}
