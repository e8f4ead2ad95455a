//! Three separately started nodes back up to a real S3 server, while the store and a node fail.

use std::sync::atomic::Ordering;

use serde_json::{Value, json};
use tempfile::TempDir;

use super::s3_server::{ACCESS_KEY, S3Server, SECRET_KEY};
use crate::support::nodes::{ADMIN_TOKEN, NODES, Nodes};
use crate::support::{Grid, Outcome, grid, is_on_path, person, text, wait_for};

const STORE: &str = "s3://backups/shop";

struct Shop {
    nodes: Nodes,
    server: S3Server,
    event_id: String,
    folder: TempDir,
}

fn path(folder: &TempDir, name: &str) -> String {
    folder.path().join(name).display().to_string()
}

fn set_secret(folder: &TempDir, secret: &str) {
    let lines = format!("aws_access_key_id = {ACCESS_KEY}\naws_secret_access_key = {secret}\n");
    std::fs::write(path(folder, "credentials"), lines).expect("written");
}

impl Shop {
    /// The first backup hangs in the middle of an upload.
    async fn start() -> Self {
        let folder = tempfile::tempdir().expect("temporary directory");
        let server = S3Server::start(&folder.path().join("store")).await;
        server.faults.hangs.store(true, Ordering::SeqCst);
        set_secret(&folder, SECRET_KEY);
        let made = grid(&["backup", "keygen", &path(&folder, "backup.key")]).done();
        // A padded key file makes an object of two parts, far more cheaply than a partition of that size.
        let padded = path(&folder, "padded.key");
        std::fs::write(&padded, "08".repeat(32) + &" ".repeat(8 << 20)).expect("written");
        let environment = [
            ("SPACEGRID_BACKUP__DESTINATION", STORE.to_owned()),
            (
                "SPACEGRID_BACKUP__ENDPOINT",
                format!("http://{}", server.address),
            ),
            (
                "SPACEGRID_BACKUP__CREDENTIALS_FILE",
                path(&folder, "credentials"),
            ),
            (
                "SPACEGRID_BACKUP__RECIPIENTS",
                format!("[{}]", made["recipient"]),
            ),
            ("SPACEGRID_BACKUP__KEEP_LAST", "2".to_owned()),
            ("SPACEGRID_BACKUP__KEEP_DAILY", "0".to_owned()),
            ("SPACEGRID_BACKUP__KEEP_WEEKLY", "0".to_owned()),
            (
                "SPACEGRID_PUMP__EARLIER_TICKET_KEY_FILES",
                format!("[{padded:?}]"),
            ),
            (
                "SPACEGRID_GATEWAY__PUBLIC_URL",
                "https://tickets.example".to_owned(),
            ),
        ];
        let environment = environment
            .each_ref()
            .map(|(name, value)| (*name, value.as_str()));
        let nodes = Nodes::start_with(folder.path(), "--no-database", &environment).await;
        let venue = concat!(
            env!("CARGO_MANIFEST_DIR"),
            "/../tests/e2e/support/small_venue.json"
        );
        let event = nodes.run(&NODES, &["import", "venue", venue]).done();
        Self {
            nodes,
            server,
            event_id: text(&event["event_id"]).to_owned(),
            folder,
        }
    }

    fn sell(&self, buyer: u128) {
        let user = format!("--user={}", person(buyer));
        let call = |name: &str, body: &Value| {
            self.nodes
                .run(&NODES, &[&user, "call", name, "--with", &body.to_string()])
                .done()
        };
        let hold = call(
            "hold_seats",
            &json!({"event_id": self.event_id, "quantity": 1, "best_available": true}),
        );
        call(
            "confirm_hold",
            &json!({"event_id": self.event_id, "hold_id": hold["hold_id"], "payment_reference": format!("p{buyer}")}),
        );
    }

    /// Runs `grid backup …` on the store.
    fn backup(&self, arguments: &[&str]) -> Outcome {
        let (endpoint, credentials) = (
            format!("http://{}", self.server.address),
            path(&self.folder, "credentials"),
        );
        let mut all = vec!["backup"];
        all.extend(arguments);
        all.extend([
            "--store",
            STORE,
            "--endpoint",
            endpoint.as_str(),
            "--credentials-file",
            credentials.as_str(),
        ]);
        grid(&all)
    }

    fn listed(&self) -> Vec<Value> {
        self.backup(&["list"]).done()["backups"]
            .as_array()
            .expect("a list")
            .clone()
    }

    /// A node's own status; null if it does not answer.
    async fn status(&self, node: u64) -> Value {
        let cluster = self.nodes.status(node).await.unwrap_or_default();
        let mut reports = cluster["nodes"].as_array().into_iter().flatten();
        let own = reports.find(|report| report["node_id"] == node);
        own.map_or(Value::Null, |report| report["status"].clone())
    }

    async fn schedule(&self, node: u64) -> Value {
        self.status(node).await["attached"]["backup"].clone()
    }

    /// Presses the console's button on node 1 whenever it is idle, until its schedule meets a condition.
    async fn back_up_until(&self, condition: &str, is_met: impl Fn(&Value) -> bool) {
        wait_for(condition, async || {
            let schedule = self.schedule(1).await;
            if schedule["is_busy"] == false {
                if is_met(&schedule) {
                    return Some(());
                }
                let request =
                    http_client::plain().post(format!("{}/admin/v1/backups", self.nodes.url(1)));
                request
                    .bearer_auth(ADMIN_TOKEN)
                    .send()
                    .await
                    .expect("a response");
            }
            None
        })
        .await;
    }

    async fn back_up_after(&self, backup: &Value) {
        let is_newer =
            |schedule: &Value| !text(&schedule["newest"]["folder"]).contains(text(&backup["name"]));
        self.back_up_until("a further backup", is_newer).await;
    }

    fn finding(&self) -> Option<Value> {
        let report = self.nodes.run(&NODES, &["doctor", "--no-grace"]).json;
        let mut findings = report["findings"].as_array().expect("a list").iter();
        findings
            .find(|finding| finding["subject"] == "job backup")
            .cloned()
    }

    async fn fails_and_sells(&self, words: &str, buyer: u128) {
        self.back_up_until(words, |schedule| {
            schedule["error"].to_string().contains(words)
        })
        .await;
        let finding = wait_for("the doctor names the job", async || self.finding())
            .await
            .to_string();
        assert!(
            finding.contains(words) && finding.contains("backup.destination"),
            "{finding}"
        );
        self.sell(buyer);
    }
}

/// Returns the one backup that results.
async fn a_node_dies_during_an_upload(shop: &mut Shop) -> Value {
    let uploader = wait_for("one node hangs in its upload", async || {
        let is_held = !shop.server.faults.hangs.load(Ordering::SeqCst);
        let mut busy = Vec::new();
        for node in NODES {
            if shop.schedule(node).await["is_busy"] == true {
                busy.push(node);
            }
        }
        busy.pop().filter(|_| is_held && busy.is_empty())
    })
    .await;
    shop.sell(1);
    assert_eq!(shop.server.open_uploads().await, 1);
    assert_eq!(shop.listed()[0]["is_complete"], false);
    shop.nodes.kill(uploader);
    let first = wait_for("another node takes over", async || {
        shop.listed()
            .pop()
            .filter(|backup| backup["is_complete"] == true)
    })
    .await;
    assert_eq!(shop.server.open_uploads().await, 0);

    shop.nodes.run_node(uploader);
    wait_for("node 1 has looked into the store", async || {
        let status = shop.status(1).await;
        let job = status["jobs"]
            .as_array()?
            .iter()
            .find(|job| job["name"] == "backup")?;
        job["last_success_at_ms"].as_u64()
    })
    .await;
    assert_eq!(
        json!(shop.listed()),
        json!([first]),
        "no remains, and no repetition"
    );
    wait_for("node 3 knows the backup's age", async || {
        shop.schedule(3).await["newest"]["at_ms"].as_u64()
    })
    .await;
    let metrics = http_client::plain()
        .get(format!("{}/metrics", shop.nodes.url(3)))
        .send()
        .await;
    let metrics = metrics.expect("a response").text().await.expect("text");
    assert!(
        metrics.contains("\ngrid_backup_interval_seconds 3600")
            && !metrics.contains("\ngrid_backup_age_seconds 0\n"),
        "{metrics}"
    );
    first
}

/// Each fault hides those before it, so no retry succeeds in between.
async fn the_store_fails_and_is_repaired(shop: &mut Shop) {
    shop.server.faults.truncates.store(true, Ordering::SeqCst);
    shop.fails_and_sells("truncated", 2).await;
    shop.server.set_full(true);
    shop.fails_and_sells("may be full", 3).await;
    set_secret(&shop.folder, "revoked");
    shop.fails_and_sells("check the credentials", 4).await;
    assert_eq!(shop.backup(&["list"]).code, 3);
    shop.server.disconnect();
    shop.fails_and_sells("cannot be reached", 5).await;
    let log = shop.nodes.log(1);
    assert!(!log.contains(SECRET_KEY) && !log.contains("X-Amz-Signature"));

    shop.server.faults.truncates.store(false, Ordering::SeqCst);
    shop.server.set_full(false);
    set_secret(&shop.folder, SECRET_KEY);
    shop.server.connect().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn scheduled_backups_outlast_a_failing_store_and_a_dying_node() {
    if !is_on_path("weed") {
        test_support::skip!(
            "S3, because SeaweedFS's weed is not on the PATH: ./test --all installs it"
        );
        return;
    }
    let mut shop = Shop::start().await;
    let first = a_node_dies_during_an_upload(&mut shop).await;
    the_store_fails_and_is_repaired(&mut shop).await;
    shop.back_up_after(&first).await;
    assert_eq!(shop.finding(), None);
    let [kept, second] = <[Value; 2]>::try_from(shop.listed()).expect("two backups");
    assert_eq!(kept, first, "no fault has cost the last good backup");
    shop.back_up_after(&second).await;
    let [kept, third] = <[Value; 2]>::try_from(shop.listed()).expect("the first is pruned");
    assert_eq!(kept, second);
    for node in NODES {
        shop.nodes.kill(node);
    }

    let [key, other_key, unpacked, restored] =
        ["backup.key", "other.key", "unpacked", "restored"].map(|name| path(&shop.folder, name));
    let restore = |name: &str, key: &str| {
        shop.backup(&[
            "restore",
            name,
            "--secret-key-file",
            key,
            "--nodes=1",
            "--data-dir",
            &restored,
        ])
    };
    let assert_refused = |key: &str, words: &str| {
        let outcome = restore("latest", key);
        assert!(
            outcome.code == 4 && outcome.json.to_string().contains(words),
            "{outcome:?}"
        );
    };
    shop.backup(&[
        "verify",
        "latest",
        "--secret-key-file",
        &key,
        "--unpack",
        &unpacked,
    ])
    .done();
    let read = |name: &str| std::fs::read(path(&shop.folder, name)).expect(name);
    assert_eq!(
        blake3::hash(&read("unpacked/earlier-ticket-1.key")),
        blake3::hash(&read("padded.key"))
    );
    let manifest: Value = serde_json::from_slice(&read("unpacked/manifest.json")).expect("JSON");
    // The listing's time is the backup's start, cut to milliseconds.
    let time_ms = |backup: &Value| {
        let time: jiff::Timestamp = text(&backup["created_at"]).parse().expect("a time");
        time.as_millisecond()
    };
    let starts: Vec<i64> = shop.listed().iter().map(time_ms).collect();
    assert!(starts.contains(&time_ms(&manifest)), "{starts:?}");
    grid(&["backup", "keygen", &other_key]).done();
    assert_refused(&other_key, "does not open");
    let object = format!(
        "shop/{}/{}/p1.snap.age",
        text(&third["grid_id"]),
        text(&third["name"])
    );
    shop.server.truncate(&object).await;
    assert_refused(&key, "p1.snap.age is truncated");

    restore(text(&second["name"]), &key).done();
    assert_eq!(read("restored/ticket.key"), read("ticket.key"));
    assert_eq!(
        blake3::hash(&read("restored/earlier-ticket-1.key")),
        blake3::hash(&read("padded.key"))
    );
    let new = Grid::up_with(restored.as_ref(), &["--no-database"]);
    let tickets = new.get("/v1/me/tickets", person(5)).await;
    assert_eq!(
        tickets["items"].as_array().map(Vec::len),
        Some(1),
        "{tickets}"
    );
    new.stop().await;
}
