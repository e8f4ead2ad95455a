//! Ended entities are evicted from the nodes' memory, stay readable, and are loaded again when they change.

use std::path::Path;

use jiff::{SignedDuration, Timestamp};
use reqwest::Method;
use serde_json::{Value, json};
use sqlx::{Connection, PgConnection};

use crate::cluster::clocks::{DAY_S, FaultyClocks};
use crate::storage::archived_sales_and_requests as sales_and_requests;
use crate::storage::restores::server;
use crate::support::{Grid, is_running, person, sold, text, wait_for};

const HOST: u128 = 9;

/// An event that begins in a moment, for which the first user has two tickets. Returns the event and the hold.
async fn sold_event(grid: &Grid) -> (String, Value) {
    let now = Timestamp::now();
    let body = json!({
        "name": "Last nïght", "currency": "EUR", "max_seats_per_buyer": 4, "time_zone": "Asia/Tokyo",
        "on_sale_at": now - SignedDuration::from_hours(1), "starts_at": now + SignedDuration::from_secs(4),
        "sections": [{"name": "A", "price": "20.00", "rows": [{"name": "1", "seats": 5}]}],
    });
    let created = grid.post("/v1/events", person(HOST), body).await;
    let event = text(&created["event_id"]).to_owned();
    let holds = format!("/v1/events/{event}/holds");
    let hold = grid.post(&holds, person(1), json!({"quantity": 2})).await;
    let confirm = format!("{holds}/{}/confirm", text(&hold["hold_id"]));
    let payment = json!({"payment_reference": "p"});
    grid.post(&confirm, person(1), payment).await;
    (event, hold["hold_id"].clone())
}

/// A one-minute auction that the first user has won. Returns the auction and its item.
async fn won_auction(grid: &Grid) -> (String, String) {
    let create = ["auction", "create", "Clock", "--starting-price=10"];
    let created = grid.run(&create).done();
    let auction = text(&created["auction_id"]).to_owned();
    let bids = format!("/v1/auctions/{auction}/bids");
    grid.post(&bids, person(1), json!({"amount": "12"})).await;
    let early = grid.run(&["auction", "archive", &auction]);
    let reason = &early.json["staying"][0]["reason"];
    assert_eq!((early.code, text(reason)), (1, "it has not ended yet"));
    grid.run(&["auction", "close", &auction]).done();
    (auction, text(&created["item_id"]).to_owned())
}

/// Sends a request as the first user to the standalone gateway.
pub(super) async fn request_as_buyer(
    grid: &Grid,
    method: Method,
    path: &str,
    body: Value,
) -> (u16, Value) {
    let gateway = grid.gateway_process(0);
    grid.call_at(gateway, method, path, person(1), body).await
}

pub(super) async fn read(grid: &Grid, paths: &[String]) -> Vec<Value> {
    let mut all = Vec::new();
    for path in paths {
        let (status, answer) = request_as_buyer(grid, Method::GET, path, Value::Null).await;
        assert_eq!(status, 200, "{path}: {answer}");
        all.push(answer);
    }
    all
}

pub(super) async fn await_list_len(grid: &Grid, path: &str, count: usize) {
    wait_for(path, async || {
        let page = grid.get(path, person(1)).await;
        (page["items"].as_array()?.len() == count).then_some(())
    })
    .await;
}

async fn invalid_commands_are_rejected(grid: &Grid, event: &str, bids: &str) {
    let holds = format!("/v1/events/{event}/holds");
    for (path, body, code) in [
        (bids, json!({"amount": "99"}), "auction_not_open"),
        (&holds, json!({"quantity": 1}), "event_over"),
        ("/v1/sales/cancel", json!({"event_id": event}), "forbidden"),
    ] {
        let (_, rejected) = request_as_buyer(grid, Method::POST, path, body).await;
        assert_eq!(rejected["code"], code, "{rejected}");
    }
}

/// A refund by the support desk is a cross-partition message, so no gateway loads the archived event for it.
async fn refund_at_a_desk(grid: &Grid, (event, hold): (&str, &Value)) {
    let staff = json!({"staff": [{"user": person(2), "role": "lead"}]});
    let set = ["call", "set_desk", "--with", &staff.to_string()];
    grid.run(&set).done();
    let question = json!({"subject": "Ill", "text": "I could not come"});
    let filed = grid.post("/v1/requests/file", person(1), question).await;
    let refund = json!({"request_id": filed["request_id"], "event_id": event, "order_id": hold});
    grid.post("/v1/requests/refund", person(2), refund).await;
}

pub(super) async fn execute_sql(sql: &mut PgConnection, statement: &'static str) {
    let changed = sqlx::query(statement).execute(sql).await;
    assert!(changed.expect("changed").rows_affected() > 0, "{statement}");
}

/// Empties the pack tables. Without any read, the nodes write the packs in use again, and none that an erasure or a change replaced.
async fn lose_all_packs(url: &str) {
    let mut sql = PgConnection::connect(url).await.expect("a connection");
    let lose = "CREATE TEMP TABLE old_packs AS TABLE packs; CREATE TEMP TABLE old_holdings AS TABLE pack_holdings;
                TRUNCATE packs, pack_holdings";
    sqlx::raw_sql(lose).execute(&mut sql).await.expect("lost");
    wait_for("exactly the packs in use are back", async || {
        let are_back = sqlx::query_scalar(
            "SELECT bool_and(kind IS NOT NULL AND pack IS NOT NULL) AND count(DISTINCT kind) = 3
                    AND (SELECT count(*) FROM pack_holdings) = (SELECT count(*) FROM old_holdings JOIN archived USING (entity, digest))
             FROM packs FULL JOIN archived USING (entity, digest)",
        );
        let are_back: bool = are_back.fetch_one(&mut sql).await.expect("read");
        are_back.then_some(())
    })
    .await;
    // The later steps count the replaced packs.
    execute_sql(
        &mut sql,
        "INSERT INTO packs TABLE old_packs ON CONFLICT DO NOTHING",
    )
    .await;
    execute_sql(
        &mut sql,
        "INSERT INTO pack_holdings TABLE old_holdings ON CONFLICT DO NOTHING",
    )
    .await;
}

async fn await_expiry_of_copies(data: &Path) {
    for node in 1..=3 {
        wait_for("the expired copies are deleted", async || {
            let copies = std::fs::read_dir(data.join(format!("node-{node}/packs")));
            (copies.expect("the folder of copies").count() == 0).then_some(())
        })
        .await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn lost_packs_are_read_and_erased_after_their_only_replica_has_moved() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let Some(database) = server(&folder.path().join("sql")).await else {
        return;
    };
    let arguments = [
        "--nodes=2",
        "--partitions=1",
        "--database-url",
        &database.url,
    ];
    let data = folder.path().join("grid");
    let grid =
        Grid::up_without_defaults(&data, &arguments, &[("SPACEGRID_CLUSTER__REPLICAS", "1")]);
    let (event, _) = sold_event(&grid).await;
    let question = json!({"subject": "Parking", "text": "Is there a car park?"});
    let filed = grid.post("/v1/requests/file", person(3), question).await;
    let request = json!({"request_id": filed["request_id"]});
    grid.post("/v1/requests/cancel", person(3), request.clone())
        .await;
    let token = format!("--admin-token-file={}", data.join("admin.token").display());
    for kind in ["desk", "event"] {
        let archive = ["--url", grid.gateway(0), &token, kind, "archive", "--all"];
        wait_for(kind, async || {
            (grid.run(&archive).done()["archived"] == 1).then_some(())
        })
        .await;
    }
    assert!(
        !data.join("node-2/packs").exists(),
        "only node 1 has the partition"
    );
    let (pid, gateway) = (grid.node_pid(1), grid.gateway(1));
    grid.run(&["node", "remove", "1", "--drain"]).done();
    wait_for("node 1 exits", async || (!is_running(pid)).then_some(())).await;
    let copies = std::fs::read_dir(data.join("node-1/packs")).expect("a folder");
    assert_eq!(copies.count(), 0, "the handed-over copies are wiped");

    let mut sql = PgConnection::connect(&database.url)
        .await
        .expect("a connection");
    execute_sql(&mut sql, "DELETE FROM packs").await;
    let path = format!("/v1/events/{event}");
    let (status, shown) = grid
        .call_at(gateway, Method::GET, &path, person(1), Value::Null)
        .await;
    assert_eq!((status, sold(&shown)), (200, 2));
    grid.call_at(
        gateway,
        Method::POST,
        "/v1/person/forget",
        person(3),
        json!({}),
    )
    .await;
    let read = ["call", "request", "--with", &request.to_string()];
    wait_for("the texts are erased", async || {
        (grid.run(&read).json["subject"] == "").then_some(())
    })
    .await;
    grid.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn archived_entities_are_read_from_the_database_and_reloaded_for_changes() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let (Some(database), Some(clocks)) = (
        server(&folder.path().join("sql")).await,
        FaultyClocks::build(folder.path()),
    ) else {
        return;
    };
    let (data, arguments) = (
        folder.path().join("grid"),
        ["--gateways", "1", "--database-url", &database.url],
    );
    let grid = Grid::up_with(&data, &arguments);
    let sale = sales_and_requests::ended_sale(&grid).await;
    let (event, hold) = sold_event(&grid).await;
    let (auction, item) = won_auction(&grid).await;
    let by_id = [
        format!("/v1/events/{event}"),
        format!("/v1/events/{event}/seats/A"),
        format!("/v1/sales/rules?event_id={event}"),
        format!("/v1/auctions/{auction}"),
        format!("/v1/auctions/{auction}/bids"),
        format!("/v1/items/{item}"),
    ];
    let lists = |part: &str| {
        let lists = ["/v1/#events?q=NIGHT", "/v1/#auctions?status=ended&q=loc"];
        let lists = lists.into_iter().chain(["/v1/me/#tickets", "/v1/me/#bids"]);
        lists
            .map(|list| list.replace('#', part))
            .collect::<Vec<_>>()
    };
    // `grid verify` waits until all replicas have caught up. Any of them may serve the reads.
    assert_eq!(grid.run(&["verify"]).done()["ok"], true);
    let (responses, pages) = (read(&grid, &by_id).await, read(&grid, &lists("")).await);

    let archived = |kind: &str| grid.run(&[kind, "archive", "--all"]).done()["archived"] == 1;
    let only_old = ["auction", "archive", "--older-than", "1h"];
    assert_eq!(grid.run(&only_old).done()["archived"], 0);
    assert!(archived("auction"));
    wait_for("the event begins", async || archived("event").then_some(())).await;
    await_list_len(&grid, "/v1/archive/events", 1).await;
    await_list_len(&grid, "/v1/archive/auctions", 1).await;
    let none = vec![json!({"items": []}); 4];
    assert_eq!(read(&grid, &lists("")).await, none);
    assert_eq!(read(&grid, &lists("archive/")).await, pages);
    assert_eq!(read(&grid, &by_id).await, responses);
    invalid_commands_are_rejected(&grid, &event, &by_id[4]).await;
    assert_eq!(read(&grid, &lists("")).await, none, "still archived");
    assert_eq!(grid.run(&["verify"]).done()["ok"], true);

    refund_at_a_desk(&grid, (&event, &hold)).await;
    await_list_len(&grid, "/v1/events", 1).await;
    grid.run(&["event", "archive", &event]).done();
    let request = json!({"event_id": event, "order_id": hold});
    let returned = grid
        .post("/v1/orders/give-back", person(HOST), request)
        .await;
    assert_eq!(
        returned["seats"].as_array().map(Vec::len),
        Some(2),
        "{returned}"
    );
    sales_and_requests::archive_sales(&grid, &sale, &auction).await;
    sales_and_requests::archive_requests(&grid).await;
    assert_eq!(grid.run(&["verify"]).done()["ok"], true);
    lose_all_packs(&database.url).await;
    sales_and_requests::check_pages(&grid).await;
    grid.stop().await;

    // Two days later the event's second pack and the sale's third are written. Both are evicted once those are a day old.
    let mut sql = PgConnection::connect(&database.url)
        .await
        .expect("a connection");
    clocks.set(1, 2 * DAY_S);
    let [preload, clock] = clocks.environment();
    let by_age = ("SPACEGRID_PUMP__ARCHIVE_ENDED_AFTER_DAYS", "1");
    let later = [(preload.0, &*preload.1), (clock.0, &*clock.1), by_age];
    let grid = Grid::up_with_env(&data, &arguments, &later);
    wait_for("the pack is written", async || {
        // Until then the grid goes on by its own time.
        grid.run(&["clock", "confirm"]);
        let count = "SELECT count(*) FROM packs LEFT JOIN events ON event_id = entity
                     WHERE event_id IS NOT NULL OR sale_words IS NOT NULL";
        let packs = sqlx::query_scalar(count).fetch_one(&mut sql);
        (packs.await.ok() == Some(5_i64)).then_some(())
    })
    .await;
    await_list_len(&grid, "/v1/events", 1).await;
    grid.stop().await;
    execute_sql(
        &mut sql,
        "UPDATE packs SET written_at = '2000-01-01', unused_since = '2000-01-01'",
    )
    .await;
    let grid = Grid::up_with_env(&data, &arguments, &later);
    await_list_len(&grid, "/v1/events", 0).await;
    sales_and_requests::check_archiving_by_age(&grid, &mut sql).await;

    await_expiry_of_copies(&data).await;
    execute_sql(&mut sql, "DELETE FROM packs").await;
    let (status, lost) = request_as_buyer(&grid, Method::GET, &by_id[3], Value::Null).await;
    assert_eq!(status, 500, "{lost}");
    let verdict = grid.run(&["verify"]).json;
    let difference = text(&verdict["differences"][0]);
    assert!(difference.contains("its pack is lost"), "{verdict}");
    grid.stop().await;
}
