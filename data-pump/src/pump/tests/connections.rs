//! The connection pool with abandoned connections and outages.

use std::time::Duration;

use futures_util::FutureExt;

use super::fixtures::TestDatabase;
use crate::database::network::TestProxy;
use crate::database::within;
use crate::pump::connections::{Connections, Lease};

async fn session(lease: &mut Lease<'_>) -> i32 {
    sqlx::query_scalar("SELECT pg_backend_pid()")
        .fetch_one(&mut **lease)
        .await
        .expect("a number")
}

#[tokio::test]
async fn an_abandoned_session_is_not_reused() {
    let Some(database) = TestDatabase::start_multi_connection().await else {
        return;
    };
    let connections = Connections::new(&database.database.url, false, 1).expect("an address");
    let mut lease = connections.acquire().await.expect("answers");
    let first = session(&mut lease).await;
    lease.release().await;
    let mut lease = connections.acquire().await.expect("answers");
    assert_eq!(session(&mut lease).await, first, "it was fit for others");
    drop(lease);
    let mut lease = connections.acquire().await.expect("its place is free");
    assert_ne!(session(&mut lease).await, first, "it may hold a lock");
}

#[tokio::test]
async fn queries_that_the_network_drops_block_no_writer() {
    let Some(database) = TestDatabase::start_multi_connection().await else {
        return;
    };
    let network = TestProxy::start(&database, None).await;
    let connections = Connections::new(&network.url(""), false, 2).expect("an address");
    let probes = [
        connections.acquire().await.expect("answers"),
        connections.acquire().await.expect("answers"),
    ];
    network.drop_traffic();
    for mut lease in probes {
        let probe = sqlx::query("SELECT 1").execute(&mut *lease);
        let result = within(Duration::from_millis(50), probe).await;
        result.expect_err("no answer comes");
    }
    let mut lease = connections.acquire().await.expect("their places are free");
    session(&mut lease).await;
}

#[tokio::test]
async fn the_first_connection_after_an_outage_wakes_the_waiting_writers() {
    let Some(database) = TestDatabase::start_multi_connection().await else {
        return;
    };
    let (server, sockets) = database
        .database
        .url
        .split_once("?host=")
        .expect("a socket file");
    let directory = tempfile::tempdir().expect("a directory");
    let link = directory.path().join("run");
    let url = format!("{server}?host={}", link.display());
    let connections = Connections::new(&url, false, 2).expect("an address");
    assert_eq!(connections.outage_ended().now_or_never(), None, "no outage");

    let mut ended = std::pin::pin!(connections.outage_ended());
    for _ in 0..2 {
        connections.acquire().await.expect_err("no socket");
        assert_eq!(ended.as_mut().now_or_never(), None);
    }
    std::os::unix::fs::symlink(sockets, link).expect("linked");
    connections.acquire().await.expect("connected");
    assert_eq!(ended.now_or_never(), Some(()));
}
