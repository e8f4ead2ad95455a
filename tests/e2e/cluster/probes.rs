//! The three probes: whether a process runs, whether it should get clients, and whether another node may be stopped.

use serde_json::{Value, json};

use crate::support::link::LinkState;
use crate::support::nodes::{NODES, Nodes};
use crate::support::{person, text, wait_for};

async fn get(url: &str, path: &str) -> Option<(u16, Value)> {
    let request = http_client::plain().get(format!("{url}{path}"));
    let response = request.send().await.ok()?;
    let status = response.status().as_u16();
    Some((
        status,
        serde_json::from_slice(&response.bytes().await.ok()?).ok()?,
    ))
}

pub(crate) async fn await_status(url: &str, path: &str, wanted: u16) -> Value {
    wait_for(&format!("{url}{path} answers {wanted}"), async || {
        let (status, body) = get(url, path).await?;
        (status == wanted).then_some(body)
    })
    .await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_small_side_of_a_split_steps_aside_although_it_has_a_partition() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let nodes = Nodes::start_with_ids(&[1, 2, 3, 4, 5], folder.path(), "--no-database", &[]).await;
    // Nodes 1 and 2 are a quorum of partition 0, which the others lose.
    for (small, large) in [1, 2]
        .into_iter()
        .flat_map(|id| [(id, 3), (id, 4), (id, 5)])
    {
        nodes.set_link(small, large, LinkState::Refused);
    }
    for id in [1, 2] {
        await_status(nodes.url(id), "/ready", 503).await;
        await_status(nodes.url(id), "/health", 200).await;
    }
    for (id, count) in [(1, 0), (3, 3)] {
        wait_for("only ready gateways are advertised", async || {
            let (_, route) = get(nodes.url(id), "/v1/route").await?;
            (route["gateways"].as_array()?.len() == count).then_some(())
        })
        .await;
    }
    for id in [3, 4, 5] {
        let (status, body) = get(nodes.url(id), "/ready").await.expect("a response");
        assert_eq!(status, 200, "{body}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_disk_is_replaced_while_a_partition_is_halted() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let (file, bidder) = (folder.path().join("panics"), person(1).to_string());
    std::fs::write(&file, &bidder).expect("written");
    let environment = [
        ("TEST_PANIC_FILE", file.to_str().expect("plain")),
        ("RUST_BACKTRACE", "0"),
    ];
    let mut nodes = Nodes::start_with(folder.path(), "--no-database", &environment).await;
    let created = nodes
        .run(
            &[1],
            &["auction", "create", "Clock", "--starting-price", "1"],
        )
        .done();
    let auction = text(&created["auction_id"]);
    let bid = http_client::plain()
        .post(format!("{}/v1/auctions/{auction}/bids", nodes.url(1)))
        .header("x-user-id", bidder)
        .body(json!({"amount": "5"}).to_string());
    assert_eq!(bid.send().await.expect("a response").status(), 503);

    for id in NODES {
        for other in NODES {
            await_status(nodes.url(other), "/ready?replicas", 200).await;
        }
        nodes.kill(id);
        std::fs::remove_dir_all(nodes.node_directory(id)).expect("our directory");
        nodes.run_node(id);
        await_status(nodes.url(id), "/ready?replicas", 200).await;
        let status = nodes.status(id).await.expect("a status");
        for partition in status["health"]["partitions"].as_array().expect("a list") {
            assert_eq!(partition["voters"], json!(NODES), "node {id}: {partition}");
        }
    }

    let report = nodes.run(&NODES, &["doctor"]).json;
    let mut findings = report["findings"].as_array().expect("a list").iter();
    let halt = findings.find(|finding| finding["code"] == "partition_halted");
    let skip = text(&halt.expect("still halted")["action"])
        .split('`')
        .nth(1);
    let skip: Vec<&str> = skip.expect("a command").split(' ').skip(1).collect();
    nodes.run(&NODES, &skip).done();
    nodes.run(&NODES, &["auction", "show", auction]).done();
}
