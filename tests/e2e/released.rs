//! The data of every release opens whole, before and after `grid upgrade finish`, and the clients and commands of that
//! release work before it.
//!
//! `released/BUILD.tar.zst` holds what that build stored:
//!
//! * `data/`: the data directory of a grid that was stopped cleanly, without program logs and spare files;
//! * `tables/`: the same data as that build wrote it to SQL, in the format of `COPY … TO STDOUT (HEADER)`;
//! * `answers.json`, optional: that build's responses for data that no table has, by `PATH` or `PATH#USER`, without the
//!   fields that change with time alone. Of a list, only the first page;
//! * `expires.json`, optional: ids and other words, each with the time from which data that contains it may have changed;
//! * `secrets.json`, optional: the inputs of [`secrets_still_work`];
//! * `operators.json`, optional: operators' tokens, each with fields of its response to `GET /admin/v1/operator`;
//! * `calls.json`, optional: commands about the stored data, each with `user`, `path`, `body` and fields of its `response`;
//! * `rooms.json`, optional: events with a paused waiting room, each with a user who waits in it;
//! * `start.json`, optional: the time at which the grid's clock starts, if the data is newer than [`DEFAULT_START`].
//!
//! To add a release: `tar -cS data tables *.json | zstd -19 --long=27 > BUILD.tar.zst`. Then add its new commands to
//! [`commands`].

mod clients;
mod commands;

use std::collections::{BTreeMap, BTreeSet};
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use app_rules::{LEVEL_SPACES, LEVEL_UNITS};
use jiff::{SignedDuration, Timestamp};
use processing_unit::feature_level::LEVEL_LEASES;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use tempfile::TempDir;
use test_support::modules::{COUNTER, COUNTER_2};

use self::clients::{
    clients_keep_working, operators_keep_their_rights, secrets_still_work,
    stored_calls_get_their_responses, waiting_buyers_get_their_turn,
};
use crate::cluster::clocks::FaultyClocks;
use crate::free_ports::free_ports;
use crate::support::{Grid, closed_port, text, wait_for};
use crate::units::try_deploy;

/// The user who made the stored responses, unless their path names another.
const MANAGER: &str = "8723c113-5ec9-5a7c-995e-f70a06f50c8e";
/// 2027-01-02T08:00Z.
const DEFAULT_START: Timestamp = Timestamp::constant(1_798_876_800, 0);
/// Data that expires within this time is not compared, since it could expire during the test.
const TEST_TIME_MAX: SignedDuration = SignedDuration::from_hours(1);

/// The release that starts with `--demo`. Its feature level lacks most of the demo, and it has no open payments for the
/// sandbox to complete.
const OLDEST: &str = "7b45f69.tar.zst";

/// Creates a space with owners' rights, which came with [`LEVEL_LEASES`]. No release has a space of this name.
const CREATE_SPACE: [&str; 5] = ["space", "create", "notes", "--owner", "read"];

const RECORD_KEY: [&str; 3] = ["kind", "entity", "part"];

/// A row of a table, without its NULL columns.
type Row = BTreeMap<String, String>;

fn releases() -> Vec<PathBuf> {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../tests/e2e/released");
    let files = std::fs::read_dir(folder).expect("releases");
    let mut files: Vec<PathBuf> = files.map(|file| file.expect("a file").path()).collect();
    files.retain(|file| file.extension().is_some_and(|it| it == "zst"));
    files.sort();
    files
}

/// An unpacked release.
struct Release {
    folder: TempDir,
    /// The time at which the grid's clock starts. With the real clock, ever more data would expire unchecked.
    start: Timestamp,
    /// Data that contains one of these words is not compared: it has expired since the release, or it was archived to the
    /// database, which this test does not have.
    skipped: Vec<String>,
}

impl Release {
    fn unpack(path: &Path) -> Self {
        let folder = tempfile::tempdir().expect("temporary directory");
        let packed = std::fs::read(path).expect("a release");
        let archive = zstd::decode_all(packed.as_slice()).expect("valid zstd");
        let mut tar = Command::new("tar")
            .args(["-x", "-C"])
            .arg(folder.path())
            .stdin(Stdio::piped())
            .spawn()
            .expect("tar");
        let mut pipe = tar.stdin.take().expect("piped");
        pipe.write_all(&archive).expect("tar reads its input");
        drop(pipe);
        assert!(tar.wait().expect("our child").success());

        let mut release = Self {
            folder,
            start: DEFAULT_START,
            skipped: Vec::new(),
        };
        if let Some(start) = release.document("start.json") {
            release.start = start;
        }
        let records = release.table("records").into_iter();
        let archived = records.filter(|row| row["kind"] == "archived");
        // A pack's ID shares these characters with the ID of its event, auction, sale or desk.
        let archived = archived.map(|row| row["entity"][9..28].to_owned());
        let expires: BTreeMap<String, Timestamp> = release.document("expires.json");
        let test_end = release.start + TEST_TIME_MAX;
        let expired = expires.into_iter().filter(|(_, at)| *at < test_end);
        release.skipped = expired.map(|(word, _)| word).chain(archived).collect();
        release
    }

    /// Reads an optional JSON file.
    fn document<T: DeserializeOwned + Default>(&self, name: &str) -> T {
        match std::fs::read(self.folder.path().join(name)) {
            Ok(bytes) => serde_json::from_slice(&bytes).expect("JSON"),
            Err(_) => T::default(),
        }
    }

    /// All rows of a table. Releases before 41ca04e have no `records`.
    fn table(&self, name: &str) -> Vec<Row> {
        let path = self.folder.path().join(format!("tables/{name}.tsv"));
        if name == "records" && !path.exists() {
            return Vec::new();
        }
        let text = std::fs::read_to_string(path).expect("a table");
        let mut lines = text.lines();
        let columns: Vec<&str> = lines.next().expect("a header").split('\t').collect();
        let row = |line: &str| -> Row {
            let fields = columns.iter().zip(line.split('\t'));
            fields
                .filter(|(_, value)| *value != "\\N")
                // COPY doubles backslashes. Its other escapes are in no column that is compared.
                .map(|(column, value)| ((*column).to_owned(), value.replace(r"\\", r"\")))
                .collect()
        };
        let rows: Vec<Row> = lines.map(row).collect();
        assert!(!rows.is_empty(), "{name}");
        rows
    }

    /// The rows of a table whose entity, named by `column`, is compared.
    fn compared_rows(&self, name: &str, column: &str) -> Vec<Row> {
        let mut rows = self.table(name);
        rows.retain(|row| !self.skips(&row[column]));
        assert!(!rows.is_empty(), "all {name} are skipped");
        rows
    }

    fn skips(&self, text: &str) -> bool {
        self.skipped.iter().any(|word| text.contains(word))
    }

    /// Removes the skipped items from every list in a response.
    fn remove_skipped(&self, value: &mut Value) {
        match value {
            Value::Array(items) => items.retain(|item| !self.skips(&item.to_string())),
            Value::Object(fields) => fields
                .values_mut()
                .for_each(|field| self.remove_skipped(field)),
            _ => {}
        }
    }
}

/// Decimal text of an amount in minor units.
fn decimal(minor: &str, digits: usize) -> String {
    match digits {
        0 => minor.to_owned(),
        _ => {
            let minor = format!("{minor:0>width$}", width = digits + 1);
            let (whole, rest) = minor.split_at(minor.len() - digits);
            format!("{whole}.{rest}")
        }
    }
}

/// The stored ports may be in use on this machine.
fn move_to_free_ports(data_dir: &Path) {
    let path = data_dir.join("grid.json");
    let mut grid: Value =
        serde_json::from_slice(&std::fs::read(&path).expect("stored")).expect("JSON");
    let nodes = grid["nodes"].as_array_mut().expect("nodes");
    let ports = free_ports(nodes.len()).expect("free ports");
    for (node, port) in nodes.iter_mut().zip(ports) {
        node["gateway_port"] = port.into();
    }
    std::fs::write(&path, grid.to_string()).expect("ours");
}

/// Sends a GET as a manager with the admin token. A user ID may follow the path after `#`.
async fn get_as_manager(grid: &Grid, path: &str) -> Value {
    let (path, user) = path.split_once('#').unwrap_or((path, MANAGER));
    let request = http_client::plain()
        .get(format!("{}{path}", grid.gateway(0)))
        .header("x-user-id", user)
        .header("x-roles", "manager")
        .bearer_auth(grid.admin_token())
        .send();
    let response = request.await.expect("a response");
    let status = response.status();
    let response = response.text().await.expect("a body");
    assert!(status.is_success(), "{path}: {status} {response}");
    serde_json::from_str(&response).expect("JSON")
}

/// A list with all its pages.
pub(crate) async fn list(grid: &Grid, path: &str) -> Vec<Value> {
    let mut items = Vec::new();
    let mut after = String::new();
    loop {
        let mut page = get_as_manager(grid, &format!("{path}{after}")).await;
        let found = page["items"].as_array_mut().expect("a list");
        items.append(found);
        match page["next"].as_str() {
            Some(next) => after = format!("?after={next}"),
            None => return items,
        }
    }
}

async fn check_auctions(grid: &Grid, release: &Release) {
    let bids = release.table("bids");
    for row in release.compared_rows("auctions", "auction_id") {
        let id = &row["auction_id"];
        let digits = row["minor_digits"].parse().expect("a number");
        let auction = get_as_manager(grid, &format!("/v1/auctions/{id}")).await;
        assert_eq!(
            (&auction["title"], &auction["host_id"]),
            (&json!(row["title"]), &json!(row["host"]))
        );
        let price = row.get("current_price").map(|price| decimal(price, digits));
        assert_eq!(
            (
                &auction["bids"].to_string(),
                &auction["current_price"]["amount"]
            ),
            (&row["bids"], &json!(price)),
            "{auction}"
        );
        // An open or scheduled auction may have ended by now.
        if matches!(row["status"].as_str(), "ended" | "cancelled") {
            assert_eq!(auction["status"], json!(row["status"]), "{auction}");
        }

        let of_auction = bids.iter().filter(|bid| bid["auction_id"] == *id);
        let stored: BTreeMap<String, Value> = of_auction
            .map(|bid| {
                let amount = decimal(&bid["amount"], digits);
                let fields = json!([amount, bid["withdrawn"] == "t", bid["bidder"]]);
                (bid["bid_id"].clone(), fields)
            })
            .collect();
        let bidders = list(grid, &format!("/admin/v1/auctions/{id}/bidders")).await;
        let bidder = |bid: &Value| {
            let mut all = bidders.iter();
            all.find(|bidder| bidder["bid_id"] == bid["bid_id"])
                .map(|bidder| bidder["bidder_id"].clone())
        };
        let actual = list(grid, &format!("/v1/auctions/{id}/bids")).await;
        let actual: BTreeMap<String, Value> = actual
            .iter()
            .map(|bid| {
                let fields = json!([bid["amount"]["amount"], bid["withdrawn"], bidder(bid)]);
                (text(&bid["bid_id"]).to_owned(), fields)
            })
            .collect();
        assert_eq!(actual, stored, "{}", row["title"]);
    }
}

async fn check_seats_and_tickets(grid: &Grid, release: &Release) {
    let seats = release.compared_rows("seats", "event_id");
    let tickets = release.table("tickets");
    let events: BTreeSet<&String> = seats.iter().map(|seat| &seat["event_id"]).collect();
    for event in events {
        let of_event: Vec<&Row> = seats
            .iter()
            .filter(|row| row["event_id"] == *event)
            .collect();
        let mut actual = BTreeMap::new();
        let sections: BTreeSet<&String> = of_event.iter().map(|seat| &seat["section"]).collect();
        for section in sections {
            let section =
                get_as_manager(grid, &format!("/v1/events/{event}/seats/{section}")).await;
            let labels = section["labels"].as_array().expect("labels").iter();
            let states = text(&section["states"]).chars();
            actual.extend(labels.map(|label| text(label).to_owned()).zip(states));
        }
        assert_eq!(actual.len(), of_event.len());
        for seat in of_event {
            let state = actual[&seat["label"]];
            let is_preserved = match seat["state"].as_str() {
                "sold" => state == 's',
                "available" => state == 'a',
                // A hold may have run out since.
                _ => state != 's',
            };
            assert!(is_preserved, "{seat:?} became {state}");
        }

        let of_event = tickets.iter().filter(|ticket| ticket["event_id"] == *event);
        let stored: BTreeMap<&str, [&str; 3]> = of_event
            .map(|ticket| {
                let fields = ["buyer", "hold_id", "seat_index"].map(|name| ticket[name].as_str());
                (ticket["ticket_id"].as_str(), fields)
            })
            .collect();
        let actual = list(grid, &format!("/v1/events/{event}/tickets")).await;
        assert_eq!(actual.len(), stored.len());
        for ticket in &actual {
            let fields = stored[text(&ticket["ticket_id"])];
            let seat = ticket["seat_index"].to_string();
            let found = [text(&ticket["buyer_id"]), text(&ticket["hold_id"]), &seat];
            assert_eq!(found, fields, "{ticket}");
        }
    }
}

/// Whether a response has every stored field unchanged. It may have more fields.
fn has_all(actual: &Value, stored: &Value) -> bool {
    match (actual, stored) {
        (Value::Object(actual), Value::Object(stored)) => stored.iter().all(|(name, value)| {
            actual
                .get(name)
                .is_some_and(|actual| has_all(actual, value))
        }),
        (Value::Array(actual), Value::Array(stored)) => {
            actual.len() == stored.len() && actual.iter().zip(stored).all(|(a, b)| has_all(a, b))
        }
        (actual, stored) => actual == stored,
    }
}

/// The grid's records, by kind, entity and part.
async fn records(grid: &Grid) -> BTreeMap<[String; 3], Value> {
    let mut found = BTreeMap::new();
    for partition in 0..grid.ready["partitions"].as_u64().expect("a count") {
        for record in list(grid, &format!("/admin/v1/partitions/{partition}/records")).await {
            let key = RECORD_KEY.map(|name| text(&record[name]).to_owned());
            found.insert(key, record["data"].clone());
        }
    }
    found
}

/// Wallets, orders, lots and all other records.
async fn check_records(grid: &Grid, release: &Release) {
    let mut found = records(grid).await;
    for row in release.table("records") {
        let key = RECORD_KEY.map(|name| row[name].clone());
        // A cleared return policy leaves an empty row in SQL, and no record in the grid.
        let record = found.remove(&key).unwrap_or_else(|| json!({}));
        if !release.skips(&format!("{key:?} {}", row["data"])) {
            let stored = serde_json::from_str(&row["data"]).expect("JSON");
            assert!(has_all(&record, &stored), "{row:?} became {record}");
        }
    }
    found.retain(|key, record| !release.skips(&format!("{key:?} {record}")));
    assert!(found.is_empty(), "the release did not store {found:#?}");
}

/// Accounts, gifts, support requests, halls and sales with lots: the responses that the release gave.
async fn responses_are_the_same(grid: &Grid, release: &Release) {
    let responses: BTreeMap<String, Value> = release.document("answers.json");
    for (path, mut stored) in responses {
        if release.skips(&path) {
            continue;
        }
        let mut response = get_as_manager(grid, &path).await;
        release.remove_skipped(&mut stored);
        release.remove_skipped(&mut response);
        assert!(
            has_all(&response, &stored),
            "{path}: {stored} became {response}"
        );
    }
}

async fn check_all_data(grid: &Grid, release: &Release) {
    check_auctions(grid, release).await;
    check_seats_and_tickets(grid, release).await;
    check_records(grid, release).await;
    responses_are_the_same(grid, release).await;
}

/// Runs the release's commands. Returns the words that mark the data which they added or changed.
async fn commands_keep_working(grid: &Grid, level: u16) -> Vec<String> {
    let before = records(grid).await;
    commands::run(grid, level);
    let mut changed = records(grid).await;
    changed.retain(|key, record| before.get(key) != Some(record));
    let words = changed.into_keys().map(|[_, entity, _]| entity);
    words.chain(["/v1/rates".to_owned()]).collect()
}

/// Each refusal names the step that ends it.
async fn newer_features_are_refused(grid: &Grid, level: u16) {
    if level >= LEVEL_LEASES {
        return;
    }
    // Spaces, operators and large units came with the same release.
    let mut refusals = if level < LEVEL_SPACES {
        let (manager, entry) = (
            MANAGER.parse().expect("a UUID"),
            "/v1/spaces/notes/entries/a",
        );
        let (_, write) = grid
            .call(0, reqwest::Method::PUT, entry, manager, json!(1))
            .await;
        vec![
            write,
            grid.run(&["space", "create", "notes"]).json,
            grid.run(&["operator", "add", "ann"]).json,
            try_deploy(grid, COUNTER_2, &[]).json,
        ]
    } else {
        vec![grid.run(&CREATE_SPACE).json]
    };
    if level < LEVEL_UNITS {
        refusals.push(try_deploy(grid, COUNTER, &[]).json);
    }
    for refusal in refusals {
        assert!(
            refusal.to_string().contains("grid upgrade finish"),
            "{refusal}"
        );
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_data_of_every_release_opens_complete_and_stays_usable() {
    // Open payments and emails of the release find no server, and stay open.
    let (_socket, nowhere) = closed_port();
    let (provider, mail) = (format!("http://{nowhere}"), format!("smtp://{nowhere}"));
    let folder = tempfile::tempdir().expect("temporary directory");
    let Some(clocks) = FaultyClocks::build(folder.path()) else {
        return;
    };
    let clock_env = clocks.environment();
    let mut settings: Vec<(&str, &str)> = vec![
        ("SPACEGRID_NODE__CLOCK_GAP_MAX_S", "9999999999"),
        ("SPACEGRID_PAYMENTS__PROVIDER_URL", provider.as_str()),
        ("SPACEGRID_MAIL__SERVER_URL", mail.as_str()),
    ];
    settings.extend(
        clock_env
            .iter()
            .map(|(name, value)| (*name, value.as_str())),
    );
    for path in releases() {
        println!("the data of {}", path.display());
        let mut release = Release::unpack(&path);
        let data_dir = release.folder.path().join("data");
        move_to_free_ports(&data_dir);
        let mut arguments = vec!["--no-database"];
        arguments.extend(path.ends_with(OLDEST).then_some("--demo"));
        clocks.set(1, release.start.as_second() - Timestamp::now().as_second());
        let mut grid = Grid::up_without_defaults(&data_dir, &arguments, &settings);
        grid.command_env = clock_env.to_vec();
        check_all_data(&grid, &release).await;
        let changed = clients_keep_working(&grid, &release).await;
        release.skipped.extend(changed);

        let level = wait_for("every node has announced its feature level", async || {
            let mut status = grid.run(&["upgrade", "status"]).done();
            (status["can_finish"] == true).then(|| status["followed"].take())
        })
        .await;
        let level = serde_json::from_value(level).expect("a feature level");
        let changed = commands_keep_working(&grid, level).await;
        release.skipped.extend(changed);
        newer_features_are_refused(&grid, level).await;
        grid.run(&["upgrade", "finish"]).done();
        check_all_data(&grid, &release).await;
        secrets_still_work(&grid, &release).await;
        operators_keep_their_rights(&grid, &release).await;
        stored_calls_get_their_responses(&grid, &release).await;
        waiting_buyers_get_their_turn(&grid, &release).await;
        // A deployment adds a record, so it follows the comparison.
        wait_for("units can be deployed", async || {
            (try_deploy(&grid, COUNTER, &[]).code == 0).then_some(())
        })
        .await;
        wait_for("spaces can be created", async || {
            (grid.run(&CREATE_SPACE).code == 0).then_some(())
        })
        .await;
        grid.run(&["space", "put", "notes", "a", "1"]).done();
        let verdict = grid.run(&["verify", "--no-database"]).done();
        assert_eq!(verdict["ok"], true, "{verdict}");
        grid.stop().await;
    }
}
