//! Gateways whose replicas lag, and gateways that cannot reach a majority.

use std::time::{Duration, Instant};

use app_rules::Unit;
use gateway::{Gateway, GatewayOptions, Mode, Topology};
use grid::{ConnectOptions, GridConnection};
use grid_config::{GatewaySettings, NodeSettings};
use reqwest::{Method, StatusCode};
use serde_json::json;

use crate::harness::{Grid, NodeSetup, free_port, person, with_timeout};

/// A follower learns of a commit slightly later than the client does.
const ROUNDS: u128 = 20;
/// The time within which a gateway without a majority must report that it is not ready.
const UNREADY_MAX: Duration = Duration::from_secs(12);

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_new_entity_is_found_at_every_gateway_at_once() {
    let nodes = Grid::three_nodes().await;
    let mut watchers = Vec::new();
    for node in &nodes {
        watchers.push(node.connect(person(5)).await);
    }
    for round in 0..ROUNDS {
        let auction = nodes[0].open_auction(person(round)).await;
        for (node, watcher) in nodes.iter().zip(&mut watchers) {
            let subscribe = json!({"type": "subscribe", "auction_id": auction});
            let snapshot = watcher.request(subscribe).await;
            assert_eq!(snapshot["type"], "snapshot", "{snapshot}");
            let path = format!("/v1/auctions/{auction}?read=stale");
            let (status, response) = node.get(&path).await;
            assert_eq!(status, StatusCode::OK, "{response}");
        }
        let event = nodes[0].event(60).await;
        for (node, watcher) in nodes.iter().zip(&mut watchers) {
            let path = format!("/v1/events/{event}?read=stale");
            let (status, response) = node.get(&path).await;
            assert_eq!(status, StatusCode::OK, "{response}");
            let subscribe = json!({"type": "subscribe", "event_id": event});
            let snapshot = watcher.request(subscribe).await;
            assert_eq!(snapshot["type"], "snapshot", "{snapshot}");
        }
    }
    let path = format!("/v1/auctions/{}?read=stale", person(1));
    assert_eq!(nodes[1].get(&path).await.0, StatusCode::NOT_FOUND);
    for node in nodes {
        node.stop().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_gateway_is_ready_while_a_majority_answers_through_it() {
    let [one, two, three] = Grid::three_nodes().await;
    let members = [&one, &two, &three].map(|node| node.peers().to_owned());
    let connection = GridConnection::<Unit>::open(
        ConnectOptions {
            nodes: members.to_vec(),
            grid_id: None,
            settings: NodeSettings::default(),
        },
        UNREADY_MAX,
    )
    .await
    .expect("a connection");
    let standalone = Gateway::start(GatewayOptions {
        sections: gateway::Sections::default(),
        application: app_api::application,
        web_files: crate::harness::web_files().clone(),
        listener: free_port(),
        tls: None,
        topology: Topology::Standalone {
            client: connection.client().for_space(),
        },
        settings: GatewaySettings::default(),
        master_key: [7; 32].into(),
        mode: Mode::Trusted,
    })
    .expect("a gateway");
    let url = format!("http://{}/ready", standalone.address());
    let await_standalone = async |wanted: StatusCode| {
        with_timeout("the other gateway's readiness", async {
            while http_client::plain()
                .get(&url)
                .send()
                .await
                .expect("an answer")
                .status()
                != wanted
            {
                tokio::time::sleep(Duration::from_millis(50)).await;
            }
        })
        .await;
    };
    await_standalone(StatusCode::OK).await;

    // One node of three is lost. Its partitions elect new leaders, and the other gateways stay ready meanwhile.
    let address = three.peers().to_owned();
    let directory = three.halt().await;
    let lost = Instant::now();
    while lost.elapsed() < Duration::from_secs(3) {
        assert_eq!(one.get("/ready").await.0, StatusCode::OK);
        let response = http_client::plain()
            .get(&url)
            .send()
            .await
            .expect("an answer");
        assert_eq!(response.status(), StatusCode::OK);
        tokio::time::sleep(Duration::from_millis(50)).await;
    }

    // No entry can be committed now, even in partitions that the last node believes it leads.
    two.stop().await;
    let lost = Instant::now();
    one.await_readiness(StatusCode::SERVICE_UNAVAILABLE).await;
    await_standalone(StatusCode::SERVICE_UNAVAILABLE).await;
    assert!(lost.elapsed() < UNREADY_MAX, "{:?}", lost.elapsed());

    let setup = NodeSetup {
        id: 3,
        replicas: 3,
        members: (1..).zip(members).collect(),
        listener: std::net::TcpListener::bind(address).expect("free again"),
        directory,
        settings: NodeSettings::default(),
    };
    let three = Grid::start_node(setup, "", Mode::Trusted, None, |_| ()).await;
    one.await_ready().await;
    await_standalone(StatusCode::OK).await;
    standalone.shutdown().await;
    connection.shutdown().await;
    one.stop().await;
    three.stop().await;
}

#[tokio::test]
async fn new_guests_avoid_a_partition_that_is_down() {
    let mode = || Mode::Token {
        own_key: Some(crate::accounts::identity_provider::own_key().public()),
    };
    let [one, two, three] =
        Grid::three_nodes_with(1, mode, |settings| settings.identity.guests_may_buy = true).await;
    three.stop().await;
    let guests = (0..24).map(|_| async {
        let (_, login) = one.call(Method::POST, "/v1/guests", None, &[], None).await;
        let token = format!(
            "Bearer {}",
            login["access_token"].as_str().expect("a token")
        );
        let (status, body) = one
            .call(
                Method::GET,
                "/v1/person",
                None,
                &[("authorization", &token)],
                None,
            )
            .await;
        assert_eq!(status, StatusCode::OK, "{body}");
    });
    futures_util::future::join_all(guests).await;
    tokio::join!(one.stop(), two.stop());
}
