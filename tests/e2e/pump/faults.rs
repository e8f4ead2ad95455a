//! The pump under kills, lost replies and a restored database: SQL matches the grid, and has each change exactly once.

use std::collections::BTreeMap;
use std::path::PathBuf;

use data_pump::database::{
    Database, DatabaseChoice, DatabaseError, DatabaseOptions, find_or_start,
};
use data_pump::verify::Verifier;
use grid_core::SlotLayout;
use serde_json::{Value, json};
use sqlx::{AssertSqlSafe, Connection, PgConnection};
use uuid::Uuid;

use crate::support::buyers::Crowd;
use crate::support::nodes::{NODES, leader_in};
use crate::support::sql_proxy::{SqlProxy, StopPoint, StoppedTransaction};
use crate::support::{EIGHT_WORKERS, Grid, TIMEOUT, person, sample, sigkill, text, wait_for};

const USER: &str = "spacegrid";
const LIVE: &str = "live";
/// The number of holds that shows that sales continue.
const PROGRESS_HOLDS: usize = 25;

/// A private PostgreSQL server, a proxy in front of it, and a grid that writes through the proxy.
struct Rig {
    grid: Grid,
    proxy: SqlProxy,
    /// Bypasses the proxy.
    server_url: String,
    event_id: String,
    holds: u64,
    database: Database,
    _folder: tempfile::TempDir,
}

/// The socket folder in a private server's URL.
fn socket_folder(url: &str) -> PathBuf {
    let (_, host) = url.split_once("?host=").expect("a socket file");
    PathBuf::from(host)
}

impl Rig {
    /// Without PostgreSQL, reports the test as skipped and returns `None`.
    async fn start(import: fn(&Grid) -> Value) -> Option<Self> {
        let folder = tempfile::tempdir().expect("temporary directory");
        let mut options = DatabaseOptions::new(folder.path().join("sql"));
        options.choice = DatabaseChoice::Supervised;
        let database = match find_or_start(options).await {
            Ok(database) => database,
            Err(DatabaseError::NotInstalled) => {
                test_support::skip!("the pump's faults, because PostgreSQL is not installed");
                return None;
            }
            Err(error) => panic!("{error}"),
        };
        let proxy = SqlProxy::in_front_of(&socket_folder(&database.url));
        let server_url = database.url.clone();
        execute(&server_url, &format!("CREATE DATABASE {LIVE}")).await;
        let address = proxy.url(USER, LIVE);
        let arguments = ["--database-url", &address];
        let data_dir = folder.path().join("grid");
        let grid = tokio::task::block_in_place(|| {
            Grid::up_with_env(&data_dir, &arguments, &[EIGHT_WORKERS])
        });
        let event = import(&grid);
        let event_id = text(&event["event_id"]).to_owned();
        let rig = Self {
            grid,
            proxy,
            server_url,
            event_id,
            holds: 0,
            database,
            _folder: folder,
        };
        wait_for("every pump runs", async || {
            let running = rig.pumps().iter().all(|pump| pump["state"] == "running");
            (running && rig.holds_in_sql().await == Some(0)).then_some(())
        })
        .await;
        Some(rig)
    }

    fn live_url(&self) -> String {
        self.server_url.replace("/postgres?", &format!("/{LIVE}?"))
    }

    fn pumps(&self) -> Vec<Value> {
        let status = self.grid.run(&["pump", "status"]);
        let pumps = status.json["partitions"].as_array().cloned();
        pumps.filter(|pumps| pumps.len() == 4).unwrap_or_default()
    }

    /// A buyer holds two seats.
    async fn hold(&mut self) {
        self.holds += 1;
        let path = format!("/v1/events/{}/holds", self.event_id);
        let body = json!({"quantity": 2, "best_available": true});
        self.grid.post(&path, person(self.holds.into()), body).await;
    }

    /// The number of holds in the database; `None` until the event is there.
    async fn holds_in_sql(&self) -> Option<u64> {
        let mut sql = PgConnection::connect(&self.live_url()).await.ok()?;
        let counted: Result<Option<i64>, _> = sqlx::query_scalar(
            "SELECT (SELECT count(*) FROM changes WHERE kind = 'seats_held')
             FROM events LIMIT 1",
        )
        .fetch_optional(&mut sql)
        .await;
        u64::try_from(counted.ok()??).ok()
    }

    async fn await_written(&self) {
        wait_for("every hold is written", async || {
            (self.holds_in_sql().await == Some(self.holds)).then_some(())
        })
        .await;
    }

    /// Kills the process whose transaction is stopped, and waits until the grid has recovered.
    async fn kill(&self, caught: StoppedTransaction) {
        let killed = caught.pid;
        let node = NODES
            .into_iter()
            .find(|node| self.grid.node_pid(*node) == killed);
        let node = node.expect("a node's transaction");
        sigkill(killed);
        drop(caught);
        self.await_restart(node, killed).await;
    }

    /// The node that leads the event's partition.
    async fn leader(&self) -> u64 {
        let id = self.event_id.parse().expect("an id");
        let partition = SlotLayout::new(4).expect("in range").partition_of(id).0;
        wait_for("the sale is led", async || {
            leader_in(&self.grid.run(&["status"]).json, partition)
        })
        .await
    }

    /// Waits until the grid has recovered from a killed node.
    async fn await_restart(&self, node: u64, killed: i32) {
        wait_for("the node is back", async || {
            (self.grid.node_pid(node) != killed).then_some(())
        })
        .await;
        for gateway in 0..3 {
            wait_for("every gateway is ready", async || {
                let address = format!("{}/ready", self.grid.gateway(gateway));
                let answer = http_client::plain().get(address).send().await.ok()?;
                answer.status().is_success().then_some(())
            })
            .await;
        }
    }

    /// How often partition writers found the database ahead of their checkpoint, and how often behind it.
    fn fences(&self) -> (u64, u64) {
        let sum = |name: &str| {
            let pumps = self.pumps();
            let counts = pumps.iter().filter_map(|pump| pump["fence"][name].as_u64());
            counts.sum::<u64>()
        };
        (sum("ahead"), sum("behind"))
    }

    /// Checks that every change is in SQL, once and in order.
    async fn verify(&self) {
        self.await_written().await;
        let mut verifier = Verifier::connect(&self.live_url())
            .await
            .expect("a connection");
        let event_id: Uuid = self.event_id.parse().expect("an id");
        let totals = app_sql::verify::sale_totals(&mut verifier, event_id)
            .await
            .expect("read");
        assert!(totals.is_consistent(), "{totals:?}");
        assert_eq!(totals.holds, self.holds);
        assert_eq!(verifier.torn_entries().await.expect("read"), 0);
        let verdict = self.grid.run(&["verify"]).done();
        assert_eq!(verdict["ok"], true, "{verdict}");
    }

    async fn stop(self) {
        self.grid.stop().await;
        self.database.stop().await.expect("stops");
    }
}

async fn execute(url: &str, sql: &str) {
    let mut connection = PgConnection::connect(url).await.expect("a connection");
    sqlx::raw_sql(AssertSqlSafe(sql.to_owned()))
        .execute(&mut connection)
        .await
        .expect("done");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 3)]
async fn a_pump_killed_at_any_point_of_a_transaction_loses_and_repeats_nothing() {
    let Some(mut rig) = Rig::start(Grid::import_venue).await else {
        return;
    };
    for point in [
        StopPoint::BeforeBegin,
        StopPoint::AfterRows,
        StopPoint::AfterCommit,
    ] {
        let stopped = rig.proxy.stop_at(point);
        rig.hold().await;
        let caught = tokio::time::timeout(TIMEOUT, stopped).await;
        let caught = caught.expect("a transaction in time").expect("caught");
        // Confirm that the transaction stopped at the intended point.
        let expected = rig.holds - u64::from(point != StopPoint::AfterCommit);
        if point != StopPoint::BeforeBegin {
            assert_eq!(rig.holds_in_sql().await, Some(expected), "{point:?}");
        }
        rig.kill(caught).await;
        rig.hold().await;
        rig.await_written().await;
    }
    rig.verify().await;

    // The commit's reply is lost without a kill, so the same pump finds the database ahead.
    let before = rig.fences();
    let stopped = rig.proxy.stop_at(StopPoint::AfterCommit);
    rig.hold().await;
    let caught = tokio::time::timeout(TIMEOUT, stopped).await;
    drop(caught.expect("a transaction in time").expect("caught"));
    wait_for("the database was found ahead", async || {
        (rig.fences().0 > before.0).then_some(())
    })
    .await;
    rig.hold().await;
    rig.verify().await;
    rig.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 3)]
async fn a_leader_killed_during_a_database_outage_loses_and_repeats_no_change() {
    // The crowd would sell a small venue out.
    let arena = |grid: &Grid| grid.run(&["import", "venue", &sample("arena.json")]).done();
    let Some(mut rig) = Rig::start(arena).await else {
        return;
    };
    let gateways = (0..NODES.len()).map(|place| rig.grid.gateway(place).to_owned());
    let urls: BTreeMap<u64, String> = NODES.into_iter().zip(gateways).collect();
    let crowd = Crowd::start(&urls, &rig.event_id);
    crowd.await_holds(&NODES, PROGRESS_HOLDS).await;
    rig.proxy.set_open(false);
    crowd.await_holds(&NODES, PROGRESS_HOLDS).await;
    let holds_in_sql = rig.holds_in_sql().await;
    let leader = rig.leader().await;
    let process = rig.grid.node_pid(leader);
    sigkill(process);
    rig.await_restart(leader, process).await;
    crowd.await_holds(&NODES, PROGRESS_HOLDS).await;
    assert_eq!(
        rig.holds_in_sql().await,
        holds_in_sql,
        "the database is down"
    );
    rig.proxy.set_open(true);
    crowd.await_holds(&NODES, PROGRESS_HOLDS).await;
    rig.holds = crowd.close().await.holds();
    rig.verify().await;
    rig.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 3)]
async fn a_rolled_back_database_is_detected_and_refilled_while_the_grid_is_idle() {
    let Some(mut rig) = Rig::start(Grid::import_venue).await else {
        return;
    };
    for _ in 0..3 {
        rig.hold().await;
    }
    rig.await_written().await;
    // PostgreSQL copies a database only while it has no connections.
    rig.proxy.set_open(false);
    let copy = format!("CREATE DATABASE backup TEMPLATE {LIVE}");
    wait_for("a backup is made", async || {
        let mut sql = PgConnection::connect(&rig.server_url).await.ok()?;
        let sql_text = AssertSqlSafe(copy.clone());
        sqlx::raw_sql(sql_text).execute(&mut sql).await.ok()
    })
    .await;
    rig.proxy.set_open(true);
    for _ in 0..5 {
        rig.hold().await;
    }
    rig.await_written().await;
    let before = rig.fences();

    rig.proxy.set_open(false);
    let restore =
        format!("ALTER DATABASE {LIVE} RENAME TO lost; ALTER DATABASE backup RENAME TO {LIVE}");
    wait_for("the backup is restored", async || {
        let mut sql = PgConnection::connect(&rig.server_url).await.ok()?;
        let sql_text = AssertSqlSafe(restore.clone());
        sqlx::raw_sql(sql_text).execute(&mut sql).await.ok()
    })
    .await;
    assert_eq!(
        rig.holds_in_sql().await,
        Some(3),
        "the database has the backup's state"
    );
    rig.proxy.set_open(true);
    // The pump detects the restored database without any new write.
    rig.verify().await;
    assert!(rig.fences().1 > before.1, "counted as behind");
    rig.hold().await;
    rig.verify().await;
    rig.stop().await;
}
