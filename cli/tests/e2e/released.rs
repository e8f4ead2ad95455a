//! The data of every release opens whole, before and after `grid upgrade finish`, and clients of that release keep working.
//!
//! `released/BUILD.tar.zst` holds what that build stored:
//!
//! * `data/`: the data directory of a grid that was stopped cleanly, without program logs and spare files;
//! * `tables/`: the same data as that build wrote it to SQL, in the format of `COPY … TO STDOUT (HEADER)`;
//! * `answers.json`, optional: that build's responses for data that no table has, by `PATH` or `PATH#USER`, without the
//!   fields that change with time alone;
//! * `expires.json`, optional: ids and other words, each with the time from which data that contains it may have changed;
//! * `secrets.json`, optional: the inputs of [`secrets_still_work`].
//!
//! To add a release: `tar -cS data tables *.json | zstd -19 --long=27 > BUILD.tar.zst`.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use jiff::{SignedDuration, Timestamp};
use reqwest::Method;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use tempfile::TempDir;
use test_support::modules::COUNTER;
use uuid::Uuid;

use crate::free_ports::free_ports;
use crate::support::{Client, Grid, closed_port, person, text, wait_for};
use crate::units::try_deploy;

/// The user who made the stored responses, unless their path names another.
const MANAGER: &str = "8723c113-5ec9-5a7c-995e-f70a06f50c8e";
/// Data that expires within this time is not compared, since it could expire during the test.
const TEST_TIME_MAX: SignedDuration = SignedDuration::from_hours(1);

/// A row of a table, without its NULL columns.
type Row = BTreeMap<String, String>;

fn releases() -> Vec<PathBuf> {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/e2e/released");
    let files = std::fs::read_dir(folder).expect("releases");
    let mut files: Vec<PathBuf> = files.map(|file| file.expect("a file").path()).collect();
    files.sort();
    files
}

/// An unpacked release.
struct Release {
    folder: TempDir,
    /// Data that contains one of these words is not compared: it has expired since the release, or it was archived to the
    /// database, which this test does not have.
    skipped: Vec<String>,
}

impl Release {
    fn unpack(path: &Path) -> Self {
        let folder = tempfile::tempdir().expect("temporary directory");
        let packed = std::fs::read(path).expect("a release");
        let archive = zstd::decode_all(packed.as_slice()).expect("whole");
        let mut tar = Command::new("tar")
            .args(["-x", "-C"])
            .arg(folder.path())
            .stdin(Stdio::piped())
            .spawn()
            .expect("tar");
        let mut pipe = tar.stdin.take().expect("piped");
        pipe.write_all(&archive).expect("taken");
        drop(pipe);
        assert!(tar.wait().expect("our child").success());

        let skipped = Vec::new();
        let mut release = Self { folder, skipped };
        let records = release.table("records").into_iter();
        let archived = records.filter(|row| row["kind"] == "archived");
        let archived = archived.map(|row| row["entity"].clone());
        let expires: BTreeMap<String, Timestamp> = release.document("expires.json");
        let test_end = Timestamp::now() + TEST_TIME_MAX;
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
    let asked = reqwest::Client::new()
        .get(format!("{}{path}", grid.gateway(0)))
        .header("x-user-id", user)
        .header("x-roles", "manager")
        .bearer_auth(grid.admin_token())
        .send();
    let answer = asked.await.expect("an answer");
    let status = answer.status();
    let answer = answer.text().await.expect("a body");
    assert!(status.is_success(), "{path}: {status} {answer}");
    serde_json::from_str(&answer).expect("JSON")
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

async fn auctions_are_there(grid: &Grid, release: &Release) {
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
                let facts = json!([amount, bid["withdrawn"] == "t", bid["bidder"]]);
                (bid["bid_id"].clone(), facts)
            })
            .collect();
        let bidders = list(grid, &format!("/admin/v1/auctions/{id}/bidders")).await;
        let bidder = |bid: &Value| {
            let mut all = bidders.iter();
            all.find(|bidder| bidder["bid_id"] == bid["bid_id"])
                .map(|bidder| bidder["bidder_id"].clone())
        };
        let told = list(grid, &format!("/v1/auctions/{id}/bids")).await;
        let told: BTreeMap<String, Value> = told
            .iter()
            .map(|bid| {
                let facts = json!([bid["amount"]["amount"], bid["withdrawn"], bidder(bid)]);
                (text(&bid["bid_id"]).to_owned(), facts)
            })
            .collect();
        assert_eq!(told, stored, "{}", row["title"]);
    }
}

async fn seats_and_tickets_are_there(grid: &Grid, release: &Release) {
    let seats = release.compared_rows("seats", "event_id");
    let tickets = release.table("tickets");
    let events: BTreeSet<&String> = seats.iter().map(|seat| &seat["event_id"]).collect();
    for event in events {
        let of_event: Vec<&Row> = seats
            .iter()
            .filter(|row| row["event_id"] == *event)
            .collect();
        let mut told = BTreeMap::new();
        let sections: BTreeSet<&String> = of_event.iter().map(|seat| &seat["section"]).collect();
        for section in sections {
            let section =
                get_as_manager(grid, &format!("/v1/events/{event}/seats/{section}")).await;
            let labels = section["labels"].as_array().expect("labels").iter();
            let states = text(&section["states"]).chars();
            told.extend(labels.map(|label| text(label).to_owned()).zip(states));
        }
        assert_eq!(told.len(), of_event.len());
        for seat in of_event {
            let state = told[&seat["label"]];
            let is_kept = match seat["state"].as_str() {
                "sold" => state == 's',
                "available" => state == 'a',
                // A hold may have run out since.
                _ => state != 's',
            };
            assert!(is_kept, "{seat:?} became {state}");
        }

        let of_event = tickets.iter().filter(|ticket| ticket["event_id"] == *event);
        let stored: BTreeMap<&str, [&str; 3]> = of_event
            .map(|ticket| {
                let facts = ["buyer", "hold_id", "seat_index"].map(|name| ticket[name].as_str());
                (ticket["ticket_id"].as_str(), facts)
            })
            .collect();
        let told = list(grid, &format!("/v1/events/{event}/tickets")).await;
        assert_eq!(told.len(), stored.len());
        for ticket in &told {
            let facts = stored[text(&ticket["ticket_id"])];
            let seat = ticket["seat_index"].to_string();
            let found = [text(&ticket["buyer_id"]), text(&ticket["hold_id"]), &seat];
            assert_eq!(found, facts, "{ticket}");
        }
    }
}

/// Whether a response has every stored field unchanged. It may have more fields.
fn has_all(told: &Value, stored: &Value) -> bool {
    match (told, stored) {
        (Value::Object(told), Value::Object(stored)) => stored
            .iter()
            .all(|(name, value)| told.get(name).is_some_and(|told| has_all(told, value))),
        (Value::Array(told), Value::Array(stored)) => {
            told.len() == stored.len() && told.iter().zip(stored).all(|(a, b)| has_all(a, b))
        }
        (told, stored) => told == stored,
    }
}

/// Wallets, orders, lots and all other records.
async fn records_are_there(grid: &Grid, release: &Release) {
    let key = |kind: &str, entity: &str, part: &str| format!("{kind} {entity} {part}");
    let rows = release.table("records");
    let mut found = BTreeMap::new();
    let partitions: BTreeSet<&String> = rows.iter().map(|row| &row["partition"]).collect();
    for partition in partitions {
        for record in list(grid, &format!("/admin/v1/partitions/{partition}/records")).await {
            let [kind, entity, part] = ["kind", "entity", "part"].map(|name| text(&record[name]));
            found.insert(key(kind, entity, part), record["data"].clone());
        }
    }
    for row in &rows {
        let key = key(&row["kind"], &row["entity"], &row["part"]);
        let record = found.remove(&key).unwrap_or_default();
        if !release.skips(&format!("{key} {}", row["data"])) {
            let stored = serde_json::from_str(&row["data"]).expect("JSON");
            assert!(has_all(&record, &stored), "{row:?} became {record}");
        }
    }
    found.retain(|key, record| !release.skips(&format!("{key} {record}")));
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

async fn everything_is_there(grid: &Grid, release: &Release) {
    auctions_are_there(grid, release).await;
    seats_and_tickets_are_there(grid, release).await;
    records_are_there(grid, release).await;
    responses_are_the_same(grid, release).await;
}

/// Uses stored data that no response shows: a password, a bidder's secret maximum and a price code. One set of inputs is
/// stored in snapshots, the other in the log.
async fn secrets_still_work(grid: &Grid, release: &Release) {
    let euros = |amount: &str| json!({"amount": amount, "currency": "EUR"});
    for inputs in release.document::<Vec<Value>>("secrets.json") {
        let login = json!({"who": inputs["login"], "password": inputs["password"]});
        let account = grid.post("/v1/accounts/login", person(5), login).await;
        assert_eq!(account["user"], inputs["user"], "{account}");

        if !release.skips(text(&inputs["sale_id"])) {
            let rival = text(&inputs["rival"]).parse().expect("an id");
            let bid = json!({"sale_id": inputs["sale_id"], "lot": 1, "amount": euros("500.00")});
            let lot = grid.post("/v1/saleroom/bid", rival, bid).await["now"].take();
            let defended = (&json!(1), &euros("510.00"));
            assert_eq!((&lot["leader"], &lot["price"]), defended, "{lot}");
        }

        let holds = format!("/v1/events/{}/holds", text(&inputs["event_id"]));
        let request = json!({"seats": ["Stalls-C-19"], "code": "FRIEND"});
        let hold = grid.post(&holds, person(6), request).await;
        assert_eq!(hold["total"], euros("18.00"), "{hold}");
    }
}

fn has_fields(value: &Value, fields: &[&str]) {
    for field in fields {
        assert!(value.get(field).is_some(), "no {field}: {value}");
    }
}

/// A bidder's session in a scheduled auction, as the first release documented it.
async fn an_auction_goes_on(grid: &Grid, row: &Row) {
    let id = &row["auction_id"];
    let host: Uuid = row["host"].parse().expect("an id");
    let started = grid
        .post(&format!("/v1/auctions/{id}/start"), host, json!({}))
        .await;
    assert_eq!(started["status"], "open", "{started}");
    let mut client: Client = grid.connect(1, person(1)).await;
    client
        .send(&json!({"type": "subscribe", "id": 1, "auction_id": id}))
        .await;
    let snapshot = client.next_of("snapshot").await;
    has_fields(
        &snapshot,
        &["id", "auction_id", "cursor", "timestamp", "epoch"],
    );
    has_fields(
        &snapshot["data"],
        &[
            "auction_id",
            "item_id",
            "host_id",
            "title",
            "category",
            "currency",
            "status",
            "starting_price",
            "current_price",
            "minimum_next",
            "increments",
            "bids",
            "leader",
            "reserve_met",
            "start_time",
            "end_time",
            "extensions",
            "soft_close",
            "withdrawal",
            "outcome",
        ],
    );
    let bid = |id: u32, amount: &str| json!({"type": "place_bid", "id": id, "auction_id": row["auction_id"], "amount": amount, "key": format!("k{id}")});
    client.send(&bid(3, "150.00")).await;
    let reply = client.next_of("reply").await;
    assert_eq!(
        (&reply["id"], &reply["data"]["rank"]),
        (&json!(3), &json!(1))
    );
    has_fields(
        &reply["data"],
        &["bid_id", "amount", "minimum_next", "end_time"],
    );
    drop(client);

    let mut client = grid.connect(2, person(2)).await;
    client.send(&bid(4, "150.00")).await;
    let refused = client.next_of("error").await;
    assert_eq!(refused["code"], "bid_too_low", "{refused}");
    has_fields(&refused["detail"], &["minimum"]);
    let resume = json!({
        "type": "subscribe", "id": 5, "auction_id": id, "from": snapshot["cursor"], "epoch": snapshot["epoch"],
    });
    client.send(&resume).await;
    let resumed = client.next_of("resumed").await;
    assert_eq!(resumed["data"]["mode"], "replayed", "{resumed}");
    let placed = client.next_of("bid_placed").await;
    has_fields(&placed, &["auction_id", "cursor", "timestamp"]);
    has_fields(
        &placed["data"],
        &[
            "bid_id",
            "user_id",
            "amount",
            "current_price",
            "minimum_next",
            "bids",
            "reserve_met",
        ],
    );
    assert_eq!(
        placed["data"]["amount"],
        json!({"amount": "150.00", "currency": "EUR"})
    );
}

/// A buyer's session at an event that is on sale. `sold` is a sold seat of that event.
async fn a_sale_goes_on(grid: &Grid, sold: &Row) {
    let event = &sold["event_id"];
    let holds = format!("/v1/events/{event}/holds");
    let (status, taken) = grid
        .call(
            0,
            Method::POST,
            &holds,
            person(3),
            json!({"seats": [sold["label"]]}),
        )
        .await;
    assert_eq!(
        (status, &taken["code"]),
        (409, &json!("seat_taken")),
        "{taken}"
    );
    assert_eq!(taken["data"]["seats"], json!([sold["label"]]), "{taken}");
    let wish = json!({"section": sold["section"], "quantity": 2, "best_available": true});
    let held = grid.post(&holds, person(3), wish).await;
    has_fields(&held, &["hold_id", "seats", "total", "expires_at"]);
    let confirm = format!("{holds}/{}/confirm", text(&held["hold_id"]));
    let bought = grid
        .post(&confirm, person(3), json!({"payment_reference": "later"}))
        .await;
    let tickets = bought["tickets"].as_array().expect("tickets");
    assert_eq!(tickets.len(), 2);
    has_fields(&tickets[0], &["ticket_id", "seat", "price", "code"]);
    let mine = grid.get("/v1/me/tickets", person(3)).await;
    assert_eq!(mine["items"].as_array().map(Vec::len), Some(2), "{mine}");
    let held = grid.post(&holds, person(4), json!({"quantity": 3})).await;
    let path = format!("{holds}/{}", text(&held["hold_id"]));
    let released = grid
        .call(0, Method::DELETE, &path, person(4), json!({}))
        .await;
    assert_eq!(released, (200, json!({"released": 3})));
}

/// Bids and buys as the clients of the release do. Returns the ids of the auction and the event that this changes.
async fn clients_keep_working(grid: &Grid, release: &Release) -> [String; 2] {
    let auctions = release.compared_rows("auctions", "auction_id");
    let scheduled = auctions.iter().find(|row| row["status"] == "scheduled");
    let scheduled = scheduled.expect("a scheduled auction");
    an_auction_goes_on(grid, scheduled).await;

    let mut sold = release.compared_rows("seats", "event_id");
    sold.retain(|row| row["state"] == "sold");
    let sold_of = |event: &str| sold.iter().filter(|row| row["event_id"] == event).count();
    let seat = sold.iter().max_by_key(|row| sold_of(&row["event_id"]));
    let seat = seat.expect("a sold seat");
    a_sale_goes_on(grid, seat).await;
    [scheduled["auction_id"].clone(), seat["event_id"].clone()]
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_released_builds_stored_opens_whole_and_goes_on() {
    // Open payments and emails of the release find no server, and stay open.
    let (_socket, nowhere) = closed_port();
    let (provider, mail) = (format!("http://{nowhere}"), format!("smtp://{nowhere}"));
    let settings = [
        ("SPACEGRID_NODE__CLOCK_GAP_MAX_S", "9999999999"),
        ("SPACEGRID_PAYMENTS__PROVIDER_URL", &provider),
        ("SPACEGRID_MAIL__SERVER_URL", &mail),
    ];
    for path in releases() {
        println!("the data of {}", path.display());
        let mut release = Release::unpack(&path);
        let data_dir = release.folder.path().join("data");
        move_to_free_ports(&data_dir);
        let grid = Grid::up_as_it_is(&data_dir, &["--no-database"], &settings);
        everything_is_there(&grid, &release).await;
        let changed = clients_keep_working(&grid, &release).await;
        release.skipped.extend(changed);

        wait_for("every node has announced its feature level", async || {
            let status = grid.run(&["upgrade", "status"]).done();
            (status["can_finish"] == true).then_some(())
        })
        .await;
        let early = try_deploy(&grid, COUNTER, &[]);
        assert!(
            early.json.to_string().contains("grid upgrade finish"),
            "{early:?}"
        );
        grid.run(&["upgrade", "finish"]).done();
        everything_is_there(&grid, &release).await;
        secrets_still_work(&grid, &release).await;
        // A deployment adds a record, so it follows the comparison.
        wait_for("units can be deployed", async || {
            (try_deploy(&grid, COUNTER, &[]).code == 0).then_some(())
        })
        .await;
        let verdict = grid.run(&["verify", "--no-database"]).done();
        assert_eq!(verdict["ok"], true, "{verdict}");
        grid.stop().await;
    }
}
