//! The records of a sale with lots: reports, replay, a user's data export and `grid verify`. Also the load tests of sales.

use std::path::Path;

use jiff::{SignedDuration, Timestamp};
use reqwest::Method;
use serde_json::{Value, json};
use sqlx::{Connection, Executor, PgConnection};

use crate::support::{Grid, grid_command, person, text, wait_for};

const HOST: u128 = 1;
const SELLER: u128 = 11;
/// Wins the first two lots and pays, then returns the second.
const ANN: u128 = 101;
/// Wins the third, and does not pay yet.
const BEN: u128 = 102;
/// Ann's maximum, which must stay secret.
const MAXIMUM: &str = "777.77";

fn euros(amount: &str) -> Value {
    json!({"amount": amount, "currency": "EUR"})
}

async fn top_up(grid: &Grid, user: u128, amount: &str) {
    let wallets = async || grid.get("/v1/wallets", person(user)).await;
    grid.post(
        "/v1/wallets/top-up",
        person(user),
        json!({"money": euros(amount)}),
    )
    .await;
    let page = wait_for("the provider has a page", async || {
        wallets().await["payments"][0]["url"]
            .as_str()
            .map(str::to_owned)
    })
    .await;
    let http = http_client::plain();
    let paying = http
        .post(page)
        .header("content-type", "application/x-www-form-urlencoded");
    paying.body("choice=pay").send().await.expect("paid");
    wait_for("the wallet is credited", async || {
        (wallets().await["wallets"][0]["balance"]["available"] == euros(amount)).then_some(())
    })
    .await;
}

async fn sold_and_paid(grid: &Grid) -> String {
    let terms = json!({"terms": {
        "title": "Winter sale", "currency": "EUR", "first_end": "2099-01-01T00:00:00Z", "commission": "10", "tax": "19",
        "premium": [{"from": euros("0"), "percent": "25"}], "issuer": {"name": "Hall", "address": "Here"},
    }});
    let sale = grid.post("/v1/saleroom/create", person(HOST), terms).await;
    let sale_id = text(&sale["sale_id"]).to_owned();
    let post = async |user, path: &str, mut body: Value| {
        body["sale_id"] = json!(sale_id);
        grid.post(&format!("/v1/{path}"), person(user), body).await
    };
    let lot = |(label, rule): (&str, &str)| json!({"label": label, "title": "Clock", "start": euros("10.00"), "tax_rule": rule, "seller": person(SELLER)});
    let lots = [("1", "margin"), ("2", "standard"), ("3", "premium_only")].map(lot);
    post(HOST, "saleroom/set-lots", json!({"lots": lots})).await;
    post(HOST, "saleroom/publish", json!({})).await;
    for (user, name) in [(ANN, "Ann Ash"), (BEN, "Ben Birch")] {
        post(
            user,
            "saleroom/register",
            json!({"billing": {"name": name, "address": "There"}}),
        )
        .await;
    }
    let bids = [
        (ANN, 1, "maximum", MAXIMUM),
        (BEN, 1, "amount", "38.00"),
        (ANN, 2, "amount", "100.00"),
        (BEN, 3, "amount", "20.00"),
    ];
    for (user, lot, field, amount) in bids {
        post(
            user,
            "saleroom/bid",
            json!({"lot": lot, field: euros(amount)}),
        )
        .await;
    }
    for lot in 1..=3 {
        post(
            HOST,
            "saleroom/run-lot",
            json!({"lot": lot, "act": "hold_back"}),
        )
        .await;
        wait_for("the lot gets an end that is still ahead", async || {
            let soon = format!("{:.3}", Timestamp::now() + SignedDuration::from_millis(500));
            let release =
                json!({"sale_id": sale_id, "lot": lot, "act": "release", "ends_at": soon});
            let (status, _) = grid
                .call(
                    0,
                    Method::POST,
                    "/v1/saleroom/run-lot",
                    person(HOST),
                    release,
                )
                .await;
            (status < 300).then_some(())
        })
        .await;
    }
    top_up(grid, ANN, "250.00").await;
    wait_for("Ann has paid", async || {
        let own = grid
            .get(&format!("/v1/saleroom/mine?sale_id={sale_id}"), person(ANN))
            .await;
        let state = &own["invoices"][0]["state"];
        if state == "open" {
            post(ANN, "invoices/pay", json!({"number": 1})).await;
        }
        (state == "paid").then_some(())
    })
    .await;
    let credit = json!({"sale_id": sale_id, "number": 1, "lots": [2]});
    grid.run(&["call", "credit_invoice", "--with", &credit.to_string()])
        .done();
    sale_id
}

/// The given columns of a sale's rows in a report.
fn report(grid: &Grid, (name, sale_id): (&str, &str), columns: &str) -> Vec<String> {
    let report = grid.run(&["report", name, "--sale", sale_id]).done();
    let row = |row: &Value| {
        let cells = columns
            .split(' ')
            .map(|column| row[column].to_string().replace('"', ""));
        cells.collect::<Vec<_>>().join(" ")
    };
    report["rows"]
        .as_array()
        .expect("rows")
        .iter()
        .map(row)
        .collect()
}

fn reports_are_as_worked_out_by_hand(grid: &Grid, sale_id: &str) {
    let of = |name, columns| report(grid, (name, sale_id), columns);
    let results = of(
        "sale_results",
        "lots sold withdrawn paddles buyers bids hammer",
    );
    assert_eq!(results, ["3 2 1 2 2 4 60.00"]);
    let mut lots = of("all_lots", "lot state price leader");
    lots.sort();
    let (ann, ben) = (person(ANN), person(BEN));
    let expected = [
        format!("1 sold 40.00 {ann}"),
        format!("2 withdrawn 100.00 {ann}"),
        format!("3 sold 20.00 {ben}"),
    ];
    assert_eq!(lots, expected);
    let accounts = of(
        "seller_accounts",
        "sold paid hammer awaited commission commission_tax proceeds",
    );
    assert_eq!(accounts, ["2 1 60.00 20.00 4.00 0.76 35.24"]);
    let books = of("sale_books", "due paid proceeds fees tax escrow off");
    assert_eq!(books, ["25.95 51.90 35.24 14.00 2.66 0.00 0.00"]);
    let tax = [
        "commission 19 1 4.00 0.76",
        "margin 19 1 10.00 1.90",
        "premium_only 19 1 5.00 0.95",
        "standard 19 0 0.00 0.00",
    ];
    assert_eq!(of("tax_by_rate", "tax_rule tax_percent lots net tax"), tax);
}

fn replay(data_dir: &Path, sale_id: &str, arguments: &[&str]) -> String {
    let mut command = grid_command();
    command
        .arg("--data-dir")
        .arg(data_dir)
        .args(["replay", sale_id]);
    let output = command.args(arguments).output().expect("grid replay runs");
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).expect("text")
}

fn the_replay_hides_the_maximum(grid: &Grid, data_dir: &Path, sale_id: &str) {
    let whole_sale = replay(data_dir, sale_id, &["--private", "--from=database"]);
    assert_eq!(
        replay(data_dir, sale_id, &["--private", "--from=grid"]),
        whole_sale
    );
    let messages = replay(data_dir, sale_id, &["--format=json"]);
    assert_eq!(
        messages.matches(r#""event":"bid""#).count(),
        4,
        "{messages}"
    );
    let lot = replay(data_dir, sale_id, &["--lot=1"]);
    let mut rest = lot.as_str();
    for phrase in [
        "paddle 1      bids: paddle 1 leads at 10.00 EUR, the start",
        "paddle 2      bids: paddle 1 leads at 40.00 EUR, at most a step above the next bid",
        "paddle 1      the hammer falls: sold for 40.00 EUR",
        "-0001 over 200.65 EUR",
        "-0001 is paid from the wallet",
    ] {
        rest = rest
            .split_once(phrase)
            .unwrap_or_else(|| panic!("{phrase}: {lot}"))
            .1;
    }
    for elsewhere in ["credit note", "sold for 20.00", &person(ANN).to_string()] {
        assert!(
            whole_sale.contains(elsewhere) && !lot.contains(elsewhere),
            "{whole_sale}\n{lot}"
        );
    }
    assert!(![whole_sale, messages].concat().contains(MAXIMUM));
    assert_eq!(grid.run(&["replay", sale_id, "--lot=4"]).code, 2);
}

fn check_data_export(grid: &Grid) {
    let all = grid
        .run(&["person", "export", &person(ANN).to_string()])
        .done();
    let rows = |table: &str| all["database"][table].as_array().map(Vec::len);
    let counts = ["paddles", "lot_steps", "invoices", "invoice_lines", "marks"].map(rows);
    assert_eq!(counts, [1, 2, 2, 3, 1].map(Some), "{all:#}");
    assert_eq!(all["billing"][0]["billing"]["name"], "Ann Ash", "{all:#}");
    assert!(!all.to_string().contains("Birch"), "{all:#}");
}

async fn a_lost_posting_is_found(grid: &Grid, data_dir: &Path) {
    let file = std::fs::read(data_dir.join("grid.json")).expect("written");
    let file: Value = serde_json::from_slice(&file).expect("JSON");
    let mut sql = PgConnection::connect(text(&file["database_url"]))
        .await
        .expect("a connection");
    let lose =
        "DELETE FROM postings WHERE movement = 'proceeds_reversed' AND from_account = 'available'";
    assert_eq!(sql.execute(lose).await.expect("deleted").rows_affected(), 1);
    sql.close().await.expect("closed");
    let verdict = wait_for("the database has caught up", async || {
        let verdict = grid.run(&["verify", "--timeout=1"]);
        (verdict.json["error"]["code"] != "database").then_some(verdict)
    })
    .await;
    assert_eq!(
        (verdict.code, &verdict.json["money"]["adds_up"]),
        (1, &json!(false)),
        "{verdict:?}"
    );
    let differences = verdict.json["differences"].to_string();
    for phrase in [
        "money in EUR adds up to -107.10, and 1 wallets",
        "are off by 214.20 EUR",
    ] {
        assert!(differences.contains(phrase), "{differences}");
    }
}

fn measure(grid: &Grid, arguments: &[&str]) -> Value {
    // The command blocks, and the grid's supervisor needs this thread.
    tokio::task::block_in_place(|| grid.run(arguments)).done()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn sales_are_watched_outlive_their_leader_and_add_up_in_the_books() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let (grid, _sandbox) = Grid::up_with_sandbox(folder.path(), &[]).await;
    let watched = measure(
        &grid,
        &[
            "load",
            "watch-sale",
            "--watchers=30",
            "--rounds=1",
            "--lots=1",
        ],
    );
    assert!(
        watched["sale"]["delivered"].as_u64() >= Some(7 * 30),
        "{watched:#}"
    );
    assert!(
        watched["auction"]["delivered"].as_u64() >= Some(6 * 30),
        "{watched:#}"
    );

    let closed = measure(
        &grid,
        &["load", "closing", "--kills=1", "--bidders=4", "--hurry"],
    );
    assert_eq!(
        closed["kills_before_end_ms"].as_array().map(Vec::len),
        Some(1)
    );
    assert!(closed["accepted_bids"].as_u64() > Some(0), "{closed:#}");
    assert!(closed["consignors_paid"].as_u64() > Some(0), "{closed:#}");
    println!("{closed:#}");

    if grid.has_database() {
        let sale_id = sold_and_paid(&grid).await;
        let verdict = grid.run(&["verify"]).done();
        assert_eq!(verdict["money"]["adds_up"], true, "{verdict:#}");
        reports_are_as_worked_out_by_hand(&grid, &sale_id);
        the_replay_hides_the_maximum(&grid, folder.path(), &sale_id);
        check_data_export(&grid);
        a_lost_posting_is_found(&grid, folder.path()).await;
    }
    grid.stop().await;
}

/// The exit code of `grid load live` covers its checks. The assertions show that the run had something to check.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_live_sale_reaches_its_watchers_and_outlives_kills_before_the_hammer() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let grid = Grid::up(folder.path());
    let report = measure(
        &grid,
        &[
            "load",
            "live",
            "--watchers=30",
            "--lots=1",
            "--pace=20ms",
            "--kills=2",
        ],
    );
    println!("{report:#}");
    assert_eq!(
        report["kill_to_hammer_ms"].as_array().map(Vec::len),
        Some(2)
    );
    assert!(report["lots_sold"].as_u64() >= Some(3));
    assert!(report["online_bids"]["accepted"].as_u64() >= Some(9));
    assert!(report["watchers"]["delivered"].as_u64() >= Some(3 * 9 * 30));
    assert!(report["watchers"]["resumed"].as_u64() > Some(0));
    for delay in ["clerk_to_watchers", "online_bid_to_clerk", "bare_loop"] {
        assert!(
            report["delays"][delay]["p50_ms"].as_f64() > Some(0.0),
            "{delay}"
        );
    }
    grid.stop().await;
}
