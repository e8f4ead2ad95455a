//! After archiving and restoring, a grid takes payments, lists its archive, answers retries and passes `grid verify`.

use std::path::Path;

use grid_core::SlotLayout;
use jiff::{SignedDuration, Timestamp};
use serde_json::{Value, json};
use sqlx::{Connection, PgConnection};

use crate::storage::archived_sales_and_requests::Archived;
use crate::storage::restores::{buy, pay_in, server};
use crate::support::{Grid, grid as run_grid, grid_command, person, text, wait_for};

const HOST: u128 = 9;
const PAYER: u128 = 1;

/// An event that is about to begin, with the largest seat limit that the API accepts.
async fn event(grid: &Grid, name: &str) -> String {
    let now = Timestamp::now();
    let body = json!({
        "name": name, "currency": "EUR", "max_seats_per_buyer": u32::MAX,
        "on_sale_at": now - SignedDuration::from_hours(1), "starts_at": now + SignedDuration::from_secs(4),
        "sections": [{"name": "A", "price": "20.00", "rows": [{"name": "1", "seats": 5}]}],
    });
    let created = grid.post("/v1/events", person(HOST), body).await;
    let event_id = text(&created["event_id"]).to_owned();
    buy(grid, &event_id, PAYER, 2).await;
    event_id
}

async fn archived_auction_with_invoice(grid: &Grid, title: &str) {
    let created = grid
        .run(&["auction", "create", title, "--starting-price=10"])
        .done();
    let auction_id = text(&created["auction_id"]);
    let bids = format!("/v1/auctions/{auction_id}/bids");
    grid.post(&bids, person(PAYER), json!({"amount": "12"}))
        .await;
    grid.run(&["auction", "close", auction_id]).done();
    let invoice =
        json!({"auction_id": auction_id, "issuer": {"name": "Ann Lee", "address": "Quay 1"}});
    grid.run(&["call", "invoice_auction", "--with", &invoice.to_string()])
        .done();
    grid.run(&["auction", "archive", auction_id]).done();
}

async fn archive(grid: &Grid, event_id: &str) {
    let is_archived = async || (grid.run(&["event", "archive", event_id]).code == 0).then_some(());
    wait_for("the event is archived", is_archived).await;
}

/// Changes the event, which brings it back from the archive.
fn set_time_zone(grid: &Grid, event_id: &str, zone: &str) -> Value {
    let body = json!({"event_id": event_id, "time_zone": zone}).to_string();
    grid.run(&["call", "set_time_zone", "--with", &body, "--key", zone])
        .done()
}

async fn archive_lists(grid: &Grid) -> Vec<Value> {
    let mut pages = Vec::new();
    for (list, count) in [
        ("archive/events", 1),
        ("archive/events?q=NIGHT", 1),
        ("archive/events?q=day", 0),
        ("archive/auctions", 2),
        ("archive/auctions?limit=1&q=clock&status=ended", 1),
        ("archive/auctions?limit=1&q=jug", 1),
        ("archive/auctions?status=cancelled", 0),
        ("archive/auctions?category=none", 0),
        ("me/archive/tickets?limit=1", 1),
        ("me/archive/bids", 2),
    ] {
        let has_count = async || {
            let page = grid.get(&format!("/v1/{list}"), person(PAYER)).await;
            (page["items"].as_array()?.len() == count).then_some(page)
        };
        pages.push(wait_for(list, has_count).await);
    }
    pages
}

async fn copy_packs(from: &str, to: &str) {
    let mut from = PgConnection::connect(from).await.expect("the old database");
    let mut to = PgConnection::connect(to).await.expect("the new database");
    for (read, write) in [
        (
            "SELECT json_agg(packs)::text FROM packs",
            "INSERT INTO packs SELECT * FROM json_populate_recordset(NULL::packs, $1::json)",
        ),
        (
            "SELECT json_agg(pack_holdings)::text FROM pack_holdings",
            "INSERT INTO pack_holdings SELECT * FROM json_populate_recordset(NULL::pack_holdings, $1::json)",
        ),
    ] {
        let rows: String = sqlx::query_scalar(read)
            .fetch_one(&mut from)
            .await
            .expect("rows");
        sqlx::query(write)
            .bind(rows)
            .execute(&mut to)
            .await
            .expect("copied");
    }
}

fn hold_finding(grid: &Grid) -> Option<Value> {
    let report = grid.run(&["doctor"]).json;
    let mut findings = report["findings"].as_array().expect("a list").iter();
    findings
        .find(|finding| finding["code"] == "errands_held")
        .cloned()
}

async fn wait_for_hold(grid: &Grid, hold: Option<&str>) {
    wait_for("the status has the expected hold", async || {
        let status = grid.run(&["status"]);
        (status.code == 0 && status.json["hold"].as_str() == hold).then_some(())
    })
    .await;
}

/// `PAYER`'s partition ran a job before the restore and has none open. Another partition never had one.
async fn payments_wait_for_the_release(grid: &Grid) {
    // A node's status times out after two seconds, so a slow start may omit the hold.
    let was_slow = grid.ready["started_in_ms"].as_u64() >= Some(2_000);
    assert!(
        grid.ready["hold"] == "restored" || was_slow,
        "{}",
        grid.ready
    );
    wait_for_hold(grid, Some("restored")).await;
    assert_eq!(
        hold_finding(grid).expect("a finding")["severity"],
        "warning"
    );
    let layout = SlotLayout::new(4).expect("a layout");
    let is_elsewhere =
        |user: &u128| layout.partition_of(person(*user)) != layout.partition_of(person(PAYER));
    let other = person((100..200).find(is_elsewhere).expect("a user"));
    let money = json!({"money": {"amount": "5.00", "currency": "EUR"}});
    grid.post("/v1/wallets/top-up", other, money).await;
    let jobs = grid.run(&["outbox", "list"]).done();
    let held = jobs
        .as_array()
        .expect("a list")
        .iter()
        .map(|job| &job["is_held"]);
    assert_eq!(held.collect::<Vec<_>>(), [true], "{jobs}");

    assert!(grid.run(&["outbox", "release"]).done()["partitions"].as_u64() > Some(0));
    assert_eq!(hold_finding(grid), None);
    wait_for_hold(grid, None).await;
    assert_eq!(grid.run(&["outbox", "release"]).done()["partitions"], 0);
    pay_in(grid, PAYER).await;
    wait_for("the held payment has its page", async || {
        let wallets = grid.get("/v1/wallets", other).await;
        wallets["payments"][0]["url"].is_string().then_some(())
    })
    .await;
}

async fn the_lost_payout_is_booked(grid: &Grid) {
    wait_for("the lost period is listed", async || {
        (grid.run(&["reconcile", "status"]).done()["is_paying"] == true).then_some(())
    })
    .await;
    let items = grid.run(&["reconcile", "list", "--all"]).done();
    let mut listed = items.as_array().expect("a list").iter();
    assert!(
        listed.any(|item| item["record"]["kind"] == "payout" && item["state"] == "booked"),
        "{items}"
    );
}

/// The copy has production's provider, and its commands get production's database URL.
async fn a_staging_copy_pays_by_itself(copy: &Grid, production: &Grid, url: &str) {
    assert_eq!(copy.ready["hold"], "staging");
    wait_for_hold(copy, Some("staging")).await;
    let database = format!("--database-url={url}");
    assert_eq!(copy.get("/health", person(1)).await["staging"], true);
    let ticket_key = async |grid: &Grid| grid.get("/v1/ticket-key", person(PAYER)).await;
    assert_ne!(ticket_key(copy).await, ticket_key(production).await);
    let money = json!({"money": {"amount": "7.31", "currency": "EUR"}});
    copy.post("/v1/wallets/top-up", person(77), money).await;
    wait_for(
        "the payment succeeds without a visit to a provider",
        async || {
            let wallets = copy.get("/v1/wallets", person(77)).await;
            (wallets["payments"] == json!([]) && wallets.to_string().contains("\"7.31\""))
                .then_some(())
        },
    )
    .await;
    for (command, code) in [
        (&["outbox", "release"][..], "staging_copy"),
        (&["pump", "pause", &database][..], "different_grids"),
        (
            &["pump", "resync", "--repair", &database][..],
            "different_grids",
        ),
    ] {
        let refused = copy.run(command);
        assert_eq!(refused.json["error"]["code"], code, "{refused:?}");
    }
    production.run(&["verify"]).done();
}

/// Runs a command, and returns its human-readable output.
fn printed(data_dir: &Path, arguments: &[&str]) -> String {
    let output = grid_command()
        .arg("--data-dir")
        .arg(data_dir)
        .args(arguments)
        .output();
    let output = output.expect("the binary is built");
    assert!(output.status.success(), "{output:?}");
    String::from_utf8_lossy(&output.stdout).into_owned()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_restored_grid_pays_lists_its_archive_and_verifies() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let path = |name: &str| folder.path().join(name);
    let (old_path, new_path) = (path("old-sql"), path("new-sql"));
    let (Some(old_sql), Some(new_sql)) = tokio::join!(server(&old_path), server(&new_path)) else {
        return;
    };
    let sandbox = app_providers::sandbox::start(&path("book"))
        .await
        .expect("the sandbox listens");
    let provider = [("SPACEGRID_PAYMENTS__PROVIDER_URL", sandbox.url.as_str())];
    let up = |name: &str, url: &str| {
        Grid::up_with_env(
            &path(name),
            &["--nodes=1", "--database-url", url],
            &provider,
        )
    };

    let grid = up("old", &old_sql.url);
    let event_id = event(&grid, "Last night").await;
    pay_in(&grid, PAYER).await;
    // Compares the seat limit too, while the event is in memory.
    grid.run(&["verify"]).done();
    archived_auction_with_invoice(&grid, "Clock").await;
    archived_auction_with_invoice(&grid, "Jug").await;
    let archived = Archived::create(&grid).await;
    archive(&grid, &event_id).await;
    let first_reply = set_time_zone(&grid, &event_id, "Asia/Tokyo");
    set_time_zone(&grid, &event_id, "Europe/Paris");
    archive(&grid, &event_id).await;
    assert_eq!(set_time_zone(&grid, &event_id, "Asia/Tokyo"), first_reply);
    grid.run(&["verify"]).done();
    // The retry has left the event in the archive.
    let lists = archive_lists(&grid).await;
    let backup = path("backup").display().to_string();
    grid.run(&["backup", "create", &backup]).done();
    let lost = json!({"money": {"amount": "1.00", "currency": "EUR"}});
    grid.post("/v1/wallets/withdraw", person(PAYER), lost).await;
    wait_for("the payout is sent", async || {
        let wallets = grid.get("/v1/wallets", person(PAYER)).await;
        wallets["payments"][0].is_null().then_some(())
    })
    .await;
    grid.stop().await;

    let advice = printed(&path("new"), &["backup", "restore", &backup, "--nodes=1"]);
    assert!(advice.contains("`grid pump resync --repair`"), "{advice}");
    let grid = up("new", &new_sql.url);
    grid.run(&["pump", "resync", "--repair"]).done();
    copy_packs(&old_sql.url, &new_sql.url).await;
    assert_eq!(archive_lists(&grid).await, lists);
    assert_eq!(set_time_zone(&grid, &event_id, "Asia/Tokyo"), first_reply);
    payments_wait_for_the_release(&grid).await;
    the_lost_payout_is_booked(&grid).await;
    // The new database has no rows of the event until it comes back.
    set_time_zone(&grid, &event_id, "America/Lima");
    archived.read_and_change(&grid).await;
    grid.run(&["verify"]).done();
    grid.stop().await;

    let keys = path("old").display().to_string();
    let restore = [
        "restore",
        "--nodes=1",
        "--database-url",
        &old_sql.url,
        "--keys",
        &keys,
    ];
    assert!(printed(&path("from-sql"), &restore).contains("`grid outbox release`"));
    let grid = up("from-sql", &old_sql.url);
    payments_wait_for_the_release(&grid).await;
    archived.read_and_change(&grid).await;

    // This replay crosses the first restore.
    printed(&path("staging"), &[&restore[..], &["--staging"]].concat());
    let data_dir = format!("--data-dir={}", path("staging").display());
    let refused = run_grid(&[&data_dir, "up", "--port=0", "--database-url", &old_sql.url]);
    assert_eq!(refused.json["error"]["code"], "different_grids");
    let copy = Grid::up_with_env(&path("staging"), &["--nodes=1", "--no-database"], &provider);
    assert!(printed(&path("staging"), &["status"]).contains("This is a staging copy"));
    a_staging_copy_pays_by_itself(&copy, &grid, &old_sql.url).await;
    copy.stop().await;
    grid.stop().await;
}
