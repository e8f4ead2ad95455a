//! Runs a whole sale on a real grid, and compares the result with a Python model (`model/`) that replays the log's inputs.
//!
//! `TEST_SALE_LOTS` sets the number of sample lots; there are two bidders for every five lots. `script` adds lots and
//! buyers of its own, and the sale has at most 500 lots.

mod crowd;
mod draws;
mod inputs;
mod script;

use std::path::Path;
use std::process::Command;

use serde_json::{Value, json};
use sqlx::{AssertSqlSafe, Connection as _, PgConnection};

use crate::support::{Grid, text, wait_for};
use crowd::{Crowd, SECRET_MAXIMUM, column, list};
use draws::DrawVerifier;
use inputs::Inputs;
use script::Script;

const LOTS_DEFAULT: usize = 50;
const PARTITIONS: u32 = 4;
const MODEL: &str = concat!(
    env!("CARGO_MANIFEST_DIR"),
    "/../tests/e2e/auctions/whole_sale/model/reckon.py"
);
/// The cases that the model must have met in a sale of any size.
const CASES: &[&str] = &[
    "bids over a limit",
    "bids withdrawn",
    "bids doubled",
    "ties",
    "maximums changed",
    "deposits in_wallet",
    "deposits on_card",
    "credit notes",
    "invoices paid by wallet",
    "lots sold",
    "weighted draws",
    "bids that bind",
    "bids withdrawn freely after a revival",
    "bids withdrawn freely after a correction",
    "prices raised to a lowered reserve",
    "invoices while only held lots are left",
    "lots with their own premium and fee",
    "lots with two tax rates",
    "taxes changed by rounding once",
    "hammer taxes owed by the house",
    "hammer taxes owed by the seller",
    "invoices exempt as export",
    "invoices exempt as intra_community",
    "partial payments",
    "overpayments rejected",
    "recorded payments taken back",
    "refunds recorded after a credit note",
    "invoices paid by recorded",
    "invoices paid by deposit",
    "deposits applied on request",
    "deposits applied after a recorded payment",
    "holds on cards charged",
    "paid invoices renamed",
    "commissions by a consignor's tiers",
    "minimum commissions",
    "commissions capped at the hammer price",
    "account holders on the payout list",
    "statements",
    "statements with a balance brought forward",
    "reversals before a statement",
    "reversals after a statement",
    "payouts",
    "payouts rejected",
];

/// The rows of each kind, from the gateway or from SQL.
type RowsByKind = Vec<(&'static str, Vec<Value>)>;

fn run_model(folder: &Path, lines: &[String]) -> Value {
    let file = folder.join("entries.jsonl");
    std::fs::write(&file, lines.join("\n")).expect("written");
    let mut python = Command::new("python3");
    let run = || python.args(["-B", MODEL]).arg(file).output();
    let output = tokio::task::block_in_place(run).expect("Python is installed");
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{errors}");
    serde_json::from_slice(&output.stdout).expect("JSON")
}

/// Every field that the model computes, of every row.
fn differences(model: &Value, actual: &RowsByKind) -> Vec<String> {
    let mut found = Vec::new();
    for (kind, rows) in actual {
        let expected = list(&model[kind]);
        if rows.len() != expected.len() {
            found.push(format!("{} {kind}, not {}", rows.len(), expected.len()));
        }
        for (place, (row, expected)) in rows.iter().zip(expected).enumerate() {
            let fields = expected.as_object().expect("fields").iter();
            for (field, value) in fields.filter(|(field, value)| row[field] != **value) {
                let is = &row[field];
                found.push(format!("{kind}[{place}].{field} is {is}, not {value}"));
            }
        }
    }
    found
}

async fn rows_from_gateway(grid: &Grid, crowd: &Crowd<'_>) -> RowsByKind {
    let catalogue = crowd.query("catalogue", "&limit=500").await;
    let paddles = crowd.query("paddles", "").await;
    let invoices = crowd.query("invoices", "").await;
    let account = crowd.query("account", "").await;
    let mut draws = Vec::new();
    loop {
        let page = crowd
            .query("draws", &format!("&after={}", draws.len()))
            .await;
        if list(&page["draws"]).is_empty() {
            break;
        }
        for row in list(&page["draws"]) {
            let mut draw = row["draw"].clone();
            draw["weights"] = row["weights"].clone();
            draws.push(draw);
        }
    }
    let consignors = crowd.query("consignors", "").await["consignors"].take();
    let numbers = column(&consignors, "/statements");
    let mut statements = Vec::new();
    for number in 1..=numbers.iter().map(|it| list(it).len()).sum() {
        let mut page = crowd.query("statement", &format!("&number={number}")).await;
        statements.push(page["statement"].take());
    }
    let mut wallets = Vec::new();
    for user in crowd.people() {
        let mut balance = grid.get("/v1/wallets", user).await["wallets"][0]["balance"].clone();
        balance["user"] = json!(user);
        let is_nonzero =
            |part: &str| balance[part].is_object() && balance[part]["amount"] != "0.00";
        if is_nonzero("available") || is_nonzero("held") {
            wallets.push(balance);
        }
    }
    vec![
        ("lots", column(&catalogue["lots"], "/now")),
        ("paddles", column(&paddles["paddles"], "/paddle")),
        ("uses", list(&paddles["paddles"]).to_vec()),
        ("invoices", column(&invoices["invoices"], "/invoice")),
        ("settlements", column(&account["lots"], "/settlement")),
        ("consignors", list(&consignors).to_vec()),
        ("statements", statements),
        ("draws", draws),
        ("wallets", wallets),
    ]
}

async fn texts(sql: &mut PgConnection, query: String) -> Vec<String> {
    let rows = sqlx::query_scalar(AssertSqlSafe(query)).fetch_all(sql);
    rows.await.expect("rows")
}

async fn rows_from_sql(sql: &mut PgConnection) -> RowsByKind {
    let records = |data: &str, kind: &str| {
        format!("SELECT ({data})::text FROM records WHERE kind = '{kind}' ORDER BY part::integer")
    };
    let wallets = "SELECT (data || jsonb_build_object('user', entity))::text FROM records
        WHERE kind = 'wallet' AND entity IN (SELECT person FROM wallets WHERE available + held <> 0) ORDER BY entity";
    let house = "SELECT json_build_object('account', account, 'cents', sum(change))::text
        FROM postings, LATERAL (VALUES (to_account, amount), (from_account, -amount)) AS side (account, change)
        WHERE account NOT IN ('available', 'held') GROUP BY account HAVING sum(change) <> 0 ORDER BY account";
    let in_cents = |columns: &str| {
        let columns = columns
            .split(' ')
            .map(|it| format!("({it} * 100)::bigint AS {it}"));
        columns.collect::<Vec<_>>().join(", ")
    };
    let report = |select: String| format!("SELECT to_json(report)::text FROM ({select}) report");
    let books =
        in_cents("due paid proceeds fees tax escrow prepaid refund_due recorded payable off");
    let books = format!("SELECT {books} FROM report_sale_books");
    let accounts = in_cents("hammer commission commission_tax proceeds paid_out payable");
    let accounts = format!(
        "SELECT consignor, lots, sold, {accounts} FROM report_consignor_accounts ORDER BY 1"
    );
    // Summed, because a run can span two months.
    let taxes = "SELECT tax_rule, (tax_percent * 1000)::integer AS thousandths, sum(lots) AS lots,
        (sum(net) * 100)::bigint AS net, (sum(tax) * 100)::bigint AS tax FROM report_tax_by_rate GROUP BY 1, 2 ORDER BY 1, 2";
    let mut actual = Vec::new();
    for (kind, query) in [
        ("lots", records("data -> 'now'", "lot_now")),
        ("paddles", records("data", "paddle")),
        ("invoices", records("data", "invoice")),
        ("settlements", records("data", "settlement")),
        ("wallets", wallets.to_owned()),
        ("house", house.to_owned()),
        ("statements", records("data", "statement")),
        ("sale_books", report(books)),
        ("consignor_accounts", report(accounts)),
        ("tax_by_rate", report(taxes.to_owned())),
    ] {
        let rows = texts(sql, query).await;
        let rows = rows.iter().map(|row| row.parse().expect("JSON"));
        actual.push((kind, rows.collect()));
    }
    actual
}

/// An amount as a decimal, in cents, formatted for display, and in its stored encoding as hexadecimal digits.
fn spellings(cents: i64) -> [String; 4] {
    let (whole, rest) = (cents / 100, cents % 100);
    [
        format!("{whole}.{rest:02}"),
        cents.to_string(),
        format!("{},{:03}.{rest:02}", whole / 1_000 % 1_000, whole % 1_000),
        format!("ce{cents:08x}"),
    ]
}

async fn tables_with(sql: &mut PgConnection, words: &[String]) -> Vec<String> {
    let tables = "SELECT format('%I', table_name) FROM information_schema.tables
                  WHERE table_schema = current_schema() AND table_type = 'BASE TABLE'";
    let pattern = words.join("|").replace('.', "[.]");
    let mut found = Vec::new();
    for table in texts(sql, tables.to_owned()).await {
        let search =
            format!("SELECT '{table}' FROM {table} AS it WHERE it::text ~ '{pattern}' LIMIT 1");
        found.extend(texts(sql, search).await);
    }
    found
}

/// As a positive control, a public price must be found in every place that is searched for the secret maximum.
async fn check_secrecy(grid: &Grid, sql: &mut PgConnection, sale_id: &str, price: &str) {
    let secret = spellings(SECRET_MAXIMUM);
    assert_eq!(tables_with(sql, &secret).await, [""; 0]);
    let with_the_price = tables_with(sql, &[price.to_owned()]).await;
    assert!(with_the_price.contains(&"changes".to_owned()));

    let history = format!("{}/admin/v1/history/{sale_id}?facts=all", grid.gateway(0));
    let request = http_client::plain().get(history);
    let history = request.bearer_auth(grid.admin_token()).send().await;
    let history = history.expect("an answer").text().await.expect("text");
    let replay = tokio::task::block_in_place(|| {
        let replay = grid.spawn(&["replay", sale_id, "--private", "--format=text"]);
        replay.wait_with_output().expect("it ends").stdout
    });
    let replay = String::from_utf8_lossy(&replay).into_owned();
    for (source, content) in [("history", history), ("replay", replay)] {
        assert!(
            content.contains(price),
            "{source} lacks {price}: {content:.500}"
        );
        assert!(
            !secret.iter().any(|it| content.contains(it)),
            "{source} reveals the maximum"
        );
    }
}

async fn configure_sandbox(sandbox: &str, behaviour: &Value) {
    let request = http_client::plain().post(format!("{sandbox}/behaviour"));
    let request = request.header("content-type", "application/json");
    let response = request.body(behaviour.to_string()).send().await;
    assert!(response.expect("an answer").status().is_success());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_model_in_python_computes_a_whole_sale_from_the_logs_inputs() {
    if Command::new("python3").arg("-V").output().is_err() {
        return test_support::skip!("the model of a sale, because there is no python3");
    }
    let lots = std::env::var("TEST_SALE_LOTS");
    let lots = lots.map_or(LOTS_DEFAULT, |lots| lots.parse().expect("a number"));
    let folder = tempfile::tempdir().expect("temporary directory");
    let (folder, data) = (folder.path(), folder.path().join("data"));
    let sandbox = app_providers::sandbox::start(&folder.join("book")).await;
    let sandbox = sandbox.expect("a port").url;
    let config = folder.join("grid.toml");
    let settings = format!("[payments]\nprovider_url = \"{sandbox}\"\n");
    std::fs::write(&config, settings).expect("written");
    let config = config.to_str().expect("a plain path");
    let grid = Grid::up_with(&data, &["--config", config, "--nodes", "1"]);
    if !grid.has_database() {
        return;
    }

    let webhook = json!({"url": format!("{}/v1/payment-news/sandbox", grid.gateway(0))});
    let mut behaviour = json!({"pays_after_ms": 50, "news": webhook});
    configure_sandbox(&sandbox, &behaviour).await;
    let mut crowd = Crowd::new(&grid, lots);
    crowd.pay_in().await;
    behaviour["declines_percent"] = json!(15);
    configure_sandbox(&sandbox, &behaviour).await;
    crowd.publish().await;
    let gateway = grid.gateway(0);
    let verifier = DrawVerifier { folder, gateway };
    verifier.check_before_the_end(&crowd.sale_id).await;
    let script = Script { crowd: &crowd };
    script.register().await;
    crowd.bid_for_all().await;
    script.bid().await;
    script.close().await;
    crowd.pay_all().await;
    script.pay().await;
    script.pay_sellers().await;
    crowd.finish().await;

    let file = std::fs::read_to_string(data.join("grid.json")).expect("written");
    let file: Value = file.parse().expect("JSON");
    let database_url = text(&file["database_url"]);
    let mut inputs = Inputs::open(&data, database_url, PARTITIONS).await;
    wait_for("the archive has all inputs", async || {
        inputs.read_new_entries().await;
        inputs.is_complete_with("Watch").then_some(())
    })
    .await;
    let model = run_model(folder, &inputs.lines);
    let (entries, commands, seen) = (inputs.lines.len(), inputs.commands, &model["seen"]);
    println!("{entries} entries with {commands} commands: {seen:#}");

    let mut sql = PgConnection::connect(database_url)
        .await
        .expect("a connection");
    let by_gateway = rows_from_gateway(&grid, &crowd).await;
    let by_sql = rows_from_sql(&mut sql).await;
    for (source, actual) in [("the gateway", &by_gateway), ("SQL", &by_sql)] {
        let found = differences(&model, actual);
        assert!(found.is_empty(), "{source}:\n{}", found.join("\n"));
        let counts = actual.iter().map(|(kind, rows)| (kind, rows.len()));
        println!("equal in {source}: {:?}", counts.collect::<Vec<_>>());
    }
    println!("the house has {}", model["house"]);
    for case in CASES {
        assert!(seen[case].as_u64() > Some(0), "no {case}");
    }

    let [secret, ..] = spellings(SECRET_MAXIMUM);
    assert!(inputs.lines.iter().any(|line| line.contains(&secret)));
    let prices = column(&model["lots"], "/price/amount");
    // A price below 1,000 has no thousands separator, and so only one spelling.
    let price = prices
        .iter()
        .map(text)
        .find(|it| it.len() <= "999.99".len());
    check_secrecy(&grid, &mut sql, &crowd.sale_id, price.expect("a price")).await;
    let draws = list(&model["draws"]).len();
    verifier.check_all(&crowd, draws).await;
    crate::ticketing::best_available::assert_seats_match_model(&grid);
    let verdict = tokio::task::block_in_place(|| grid.run(&["verify"])).done();
    assert_eq!(verdict["money"]["adds_up"], true, "{verdict:#}");
    grid.stop().await;
}
