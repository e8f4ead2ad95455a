//! Spaces through the Rust and JavaScript clients.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use futures_util::TryStreamExt;
use futures_util::future::try_join_all;
use serde_json::{Value, json};
use spacegrid_client::spaces::{Batch, Change, Entry, Filter, Options, Query, Space, Take};
use spacegrid_client::{Error, Gateways, Identity, SharedClient};
use tokio::process::Command;
use tokio::time::timeout;

use crate::support::link::{Link, LinkState};
use crate::support::{Grid, TIMEOUT, closed_port, person};

const HOUR: Duration = Duration::from_secs(3_600);

async fn connect(urls: &[String]) -> Result<SharedClient, Error> {
    SharedClient::connect_within(Gateways::new(urls)?, Identity::trusted(person(1)), TIMEOUT).await
}

#[track_caller]
fn assert_rejected<T: std::fmt::Debug>(result: Result<T, Error>, code: &str) {
    let error = result.expect_err(code);
    assert_eq!(error.code(), Some(code), "{error:?}");
}

async fn entries_and_queries(client: &SharedClient) -> Result<(), Error> {
    let space: Space = client.space("jobs");
    let (key, absent) = ("../ü \"%", Options::new().if_absent().ttl(HOUR));
    let written = space.write_with(key, &json!({"a": 1}), absent).await?;
    assert!(written.created && written.expires_at.is_some());
    assert_rejected(
        space.write_with(key, &json!(2), absent).await,
        "version_conflict",
    );
    space
        .patch_with(key, &json!({"a": null, "b": 2}), Options::new().no_expiry())
        .await?;
    assert_eq!(
        space.increment(key, Some("b"), 3).await?.value.as_i64(),
        Some(5)
    );
    let entry = space.read(key).await?.expect("written");
    assert_eq!((entry.value, entry.expires_at), (json!({"b": 5}), None));
    assert_rejected(
        client.space::<u8>("jobs").read(key).await,
        "unexpected_type",
    );
    assert_rejected(
        space.delete_if(key, written.version).await,
        "version_conflict",
    );
    let largest = json!("x".repeat((64 << 10) - 2));
    space.write(key, &largest).await?;
    assert_eq!(space.read(key).await?.expect("written").value, largest);
    assert!(space.delete(key).await?);
    assert_eq!(space.read(key).await?, None);
    assert_rejected(
        space.write(key, &json!("x".repeat(70_000))).await,
        "message_too_large",
    );

    let values: Vec<(String, Value)> = (0..100)
        .map(|rank| {
            (
                format!("r/{rank}"),
                json!({"rank": rank, "text": "é".repeat(2_000)}),
            )
        })
        .collect();
    try_join_all(values.iter().map(|(key, value)| space.write(key, value))).await?;
    let query = Query::new(Filter::all().gte("rank", &10).lt("rank", &90));
    let found: Vec<Entry<Value>> = space.query_all(query.limit(50)).try_collect().await?;
    let found: Vec<_> = found
        .into_iter()
        .map(|entry| (entry.key, entry.value))
        .collect();
    assert_eq!(found, &values[10..90]);
    assert_rejected(
        space
            .query(&Query::new(Filter::all().equal("text", &"a")))
            .await,
        "index_needed",
    );
    Ok(())
}

/// `serde_json` reserves this name, and its own raw values reject it.
async fn reserved_field_name(client: &SharedClient) -> Result<(), Error> {
    let space = client.space::<BTreeMap<String, String>>("jobs");
    let value = BTreeMap::from([("$serde_json::private::RawValue".into(), "[1,".into())]);
    let keys = ["reserved/1", "reserved/2", "reserved/3"];
    try_join_all(keys.map(|key| space.write(key, &value))).await?;
    assert_eq!(space.read(keys[0]).await?.expect("written").value, value);
    let filter = Filter::prefix("reserved/");
    let found: Vec<_> = (space.query_all(Query::new(filter.clone())).try_collect()).await?;
    assert_eq!(
        Vec::from_iter(found.iter().map(|it| &it.value)),
        [&value; 3]
    );
    let copy = space.live_copy(&filter).await?;
    assert_eq!(copy.entries()[keys[0]].value, value);
    try_join_all(keys.map(|key| space.delete(key))).await?;
    Ok(())
}

async fn leases(space: &Space<u64>) -> Result<(), Error> {
    let take = Take::matching(Filter::all()).group("g").lease(HOUR);
    let waiting = take.clone().wait(Duration::MAX);
    let (first, _) = tokio::try_join!(space.take(&waiting), space.write("{g}job", &7))?;
    let mut first = first.expect("taken");
    assert_eq!(space.take(&take).await?, None);
    let before = first.leased_until.clone();
    space.renew(&mut first, HOUR * 2).await?;
    assert!(first.leased_until > before);
    space.release(&first).await?;
    let second = space.take(&take).await?.expect("released");
    assert_eq!((second.value, second.deliveries), (7, 2));
    assert_rejected(space.ack(&first).await, "lease_lost");
    let done = Batch::new().increment("{g}done", None, 1);
    assert_rejected(space.batch(&done.clone().ack(&first)).await, "lease_lost");
    assert!(space.batch(&done.ack(&second)).await?[0].created);
    assert_eq!(
        space
            .take(&Take::key("{g}done"))
            .await?
            .expect("counted")
            .value,
        1
    );
    Ok(())
}

async fn locks_and_workers(space: &Space) -> Result<(), Error> {
    let first = space.lock("lock", HOUR, HOUR).await?.expect("free");
    assert!(space.lock("lock", HOUR, Duration::ZERO).await?.is_none());
    drop(first);
    let second = space.lock("lock", Duration::from_secs(2), HOUR).await?;
    let second = second.expect("released");
    space.delete("lock").await?;
    assert_rejected(
        second.guard(std::future::pending::<()>()).await,
        "lease_lost",
    );

    let third = space.lock("lock", HOUR, HOUR).await?.expect("free");
    third.release().await?;
    assert!(!space.delete("lock").await?);

    let fourth = space.lock("lock", HOUR, HOUR).await?.expect("free");
    assert_rejected(fourth.release_after(HOUR * 1_000_000).await, "bad_request");
    let fifth = space.lock("lock", HOUR, TIMEOUT).await?.expect("released");
    fifth.release().await?;

    for is_dropped in [false, true] {
        let filler = space.lock("cache", HOUR, HOUR).await?.expect("free");
        let fenced = Options::new().if_version(filler.entry().version);
        space.write_with("cache", &json!(450), fenced).await?;
        if !is_dropped {
            filler.release().await?;
        }
        drop(filler);
        let reader = space.lock("cache", HOUR, TIMEOUT).await?.expect("released");
        assert_eq!(reader.entry().value, 450);
        reader.ack().await?;
    }

    space.write("video", &json!({})).await?;
    let mut copy = space.live_copy(&Filter::prefix("video")).await?;
    let take = Take::key("video");
    let mut worker = Box::pin(space.work(&take, |job| async move {
        job.increment(Some("step"), 1).await?;
        job.patch(&json!({"mass": 6.022e23})).await
    }));
    while !copy.entries().is_empty() {
        tokio::select! {
            result = &mut worker => panic!("the worker ended: {result:?}"),
            changed = copy.changed() => { changed?; }
        }
    }
    Ok(())
}

/// The connection is cut again and again while increments are in flight.
async fn failover(grid: &Grid) -> Result<(), Error> {
    let target = Gateways::new([grid.gateway(0)])?
        .authority(0)
        .parse()
        .expect("an address");
    let links = [Link::new(target).await, Link::new(target).await];
    let urls = links
        .each_ref()
        .map(|link| format!("ws://{}", link.address));
    let space = connect(&urls).await?.space::<u64>("jobs");
    let filter = Filter::prefix("count");
    let mut copy = space.live_copy(&filter).await?;
    let mut watch = space.watch(&filter).await?;
    let cursor = loop {
        if let Some(cursor) = watch.next().await?.cursor {
            break cursor;
        }
    };
    let count = async || {
        for _ in 0..10 {
            let sum = space.increment("count", None, 1).await?.value;
            if let Some(sum @ (100 | 201 | 300)) = sum.as_u64() {
                links[sum as usize % 2].set(LinkState::Refused);
                links[1 - sum as usize % 2].set(LinkState::Open);
            }
        }
        Ok::<(), Error>(())
    };
    try_join_all((0..40).map(|_| count())).await?;
    let entry = space.read("count").await?.expect("counted");
    assert_eq!(entry.value, 400);
    while copy.entries().get("count") != Some(&entry) {
        copy.changed().await?;
    }
    let resumed = space.watch_from(&filter, &cursor).await?;
    let last = Change::Put(entry);
    for mut watch in [watch, resumed] {
        loop {
            let step = watch.next().await?;
            assert!(!step.reset, "a resumed watch needs no snapshot");
            if step.changes.contains(&last) {
                break;
            }
        }
    }
    grid.run(&["space", "drop", "jobs", "--yes"]).done();
    while copy.changed().await.is_ok() {}
    assert_rejected(copy.changed().await, "not_found");
    assert!(!copy.is_live());
    Ok(())
}

/// Whether it is given the lineage or meets it first, a client stays away from the other grid.
async fn unrelated_grid(grid: &Grid, other: &Grid) -> Result<(), Error> {
    let health = http_client::plain().get(format!("{}/health?lineage", grid.gateway(0)));
    let health = health
        .send()
        .await
        .expect("served")
        .text()
        .await
        .expect("a body");
    let health: Value = serde_json::from_str(&health).expect("JSON");
    let given = Gateways::new([other.gateway(0), grid.gateway(0)])?
        .with_lineage(crate::support::text(&health["lineage"]));
    let identity = || Identity::trusted(person(1));
    let client = SharedClient::connect_within(given, identity(), TIMEOUT).await?;
    client.space::<u8>("jobs").write("lineage", &1).await?;

    let target = Gateways::new([grid.gateway(0)])?
        .authority(0)
        .parse()
        .expect("an address");
    let other_target = Gateways::new([other.gateway(0)])?
        .authority(0)
        .parse()
        .expect("an address");
    let links = [Link::new(target).await, Link::new(other_target).await];
    let met = Gateways::new(
        links
            .each_ref()
            .map(|link| format!("ws://{}", link.address)),
    )?;
    links[1].set(LinkState::Refused);
    SharedClient::connect_within(met.clone(), identity(), TIMEOUT).await?;
    links[0].set(LinkState::Refused);
    links[1].set(LinkState::Open);
    let strayed = SharedClient::connect_within(met, identity(), Duration::from_secs(1)).await;
    assert!(strayed.is_err(), "the client uses an unrelated grid");
    Ok(())
}

async fn javascript(grid: &Grid, other: &Grid, folder: &Path) {
    let project = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let tools = project.join("target/lint/node_modules");
    if !tools.join("ws").exists() {
        test_support::skip!("spaces in JavaScript, because `ws` is missing: run ./test --all");
        return;
    }
    std::os::unix::fs::symlink(tools, folder.join("node_modules")).expect("linked");
    for name in ["spacegrid.js", "spaces.js", "partial.js", "repeats.js"] {
        let address = format!("{}/web/{name}", grid.gateway(0));
        let response = http_client::plain().get(address).send().await;
        let module = response.expect("served").text().await.expect("a body");
        std::fs::write(folder.join(name), module).expect("written");
    }
    std::fs::write(folder.join("package.json"), r#"{"type":"module"}"#).expect("written");
    std::fs::write(folder.join("main.js"), include_str!("clients.js")).expect("written");
    for (source, name) in [
        ("tests/e2e/spaces", "client_faults.js"),
        ("tests/e2e/spaces", "client_lineage.js"),
        ("tests/e2e/spaces", "client_routing.js"),
        ("client/npm", "node.js"),
        ("client/npm", "routing.js"),
        ("client/tests", "slots.json"),
    ] {
        std::fs::copy(project.join(source).join(name), folder.join(name)).expect("copied");
    }
    grid.run(&["space", "create", "tasks", "--index", "rank"])
        .done();
    let (_reserved, closed) = closed_port();
    let mut node = Command::new("node");
    node.arg(folder.join("main.js"))
        .arg(format!("http://{closed}"))
        .args([grid.gateway(0), other.gateway(0)]);
    let output = timeout(TIMEOUT, node.kill_on_drop(true).output()).await;
    let output = output.expect("Node.js exits").expect("Node.js starts");
    assert!(
        output.status.success(),
        "{}",
        String::from_utf8_lossy(&output.stderr)
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn the_rust_and_javascript_clients_use_spaces_across_lost_connections() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let grid = Grid::up_with(&folder.path().join("data"), &["--no-database", "--nodes=1"]);
    grid.run(&["space", "create", "jobs", "--index", "rank"])
        .done();
    let client = connect(&[grid.gateway(0).to_owned()])
        .await
        .expect("connected");
    Box::pin(entries_and_queries(&client))
        .await
        .expect("entries");
    let reserved = Box::pin(reserved_field_name(&client)).await;
    reserved.expect("a reserved field name");
    let leased = timeout(TIMEOUT, Box::pin(leases(&client.space("jobs")))).await;
    leased.expect("in time").expect("leases");
    let held = timeout(TIMEOUT, Box::pin(locks_and_workers(&client.space("jobs")))).await;
    held.expect("in time").expect("locks and workers");
    assert!(client.whoami().await.expect("a caller").user.is_some());
    let other = Grid::up_with(
        &folder.path().join("other"),
        &["--no-database", "--nodes=1"],
    );
    Box::pin(unrelated_grid(&grid, &other))
        .await
        .expect("lineages");
    let failed_over = timeout(TIMEOUT, Box::pin(failover(&grid))).await;
    failed_over.expect("in time").expect("failover");
    javascript(&grid, &other, folder.path()).await;
    other.stop().await;
    grid.stop().await;
}
