//! How connections end: slow, silent, or because the gateway stops.

use std::time::Duration;

use bytes::Bytes;
use futures_util::{SinkExt, StreamExt};
use gateway::{AdminToken, Gateway, GatewayError, GatewayOptions, Mode, Topology};
use grid_config::GatewaySettings;
use serde_json::json;
use tokio::io::AsyncReadExt;
use tokio::net::TcpStream;
use tokio_tungstenite::tungstenite::Message;
use tokio_tungstenite::tungstenite::protocol::frame::coding::CloseCode;

use crate::harness::{Grid, event_body, person, with_timeout};

#[tokio::test]
async fn a_stopping_gateway_says_goodbye() {
    let mut grid = Grid::start().await;
    let mut client = grid.connect(person(1)).await;
    client.assert_alive().await;
    let gateway = grid.gateway.take().expect("running");
    let stop = tokio::spawn(gateway.shutdown());
    let goodbye = client.expect().await;
    assert_eq!(goodbye["type"], "goodbye");
    assert_eq!(goodbye["data"]["reason"], "draining");
    assert!(goodbye["data"]["retry_after_ms"].as_u64() > Some(0));
    match with_timeout("the close", client.socket.next()).await {
        Some(Ok(Message::Close(Some(frame)))) => assert_eq!(frame.code, CloseCode::Away),
        other => panic!("a close frame, not {other:?}"),
    }
    with_timeout("the stop", stop).await.expect("stopped");
    assert!(TcpStream::connect(grid.address()).await.is_err());
    grid.stop().await;
}

#[tokio::test]
async fn draining_disconnects_clients_gradually_and_accepts_no_new_ones() {
    let mut grid = Grid::start().await;
    let mut clients = Vec::new();
    for number in 0..25 {
        clients.push(grid.connect(person(number)).await);
    }
    let gateway = grid.gateway.take().expect("running");
    with_timeout("disconnecting the clients", gateway.disconnect_clients()).await;
    assert!(TcpStream::connect(grid.address()).await.is_err());
    for client in &mut clients {
        let goodbye = client.expect_type("goodbye").await;
        assert_eq!(goodbye["data"]["reason"], "draining");
        // The goodbyes are already staggered, so the clients need little further delay.
        let wait_ms = goodbye["data"]["retry_after_ms"].as_u64();
        assert!(wait_ms.is_some_and(|wait_ms| wait_ms <= 50), "{goodbye}");
    }
    with_timeout("the stop", gateway.shutdown()).await;
    grid.stop().await;
}

#[tokio::test]
async fn a_silent_client_is_pinged_and_a_dead_one_closed() {
    let grid = Grid::with(|settings| {
        settings.ping_interval_ms = 50;
        settings.idle_timeout_ms = 600;
    })
    .await;
    let mut client = grid.connect(person(1)).await;
    // A client that reads answers pings, and so stays connected without sending messages.
    let mut pings = 0;
    while pings < 20 {
        match with_timeout("a ping", client.socket.next()).await {
            Some(Ok(Message::Ping(_))) => pings += 1,
            other => panic!("a ping, not {other:?}"),
        }
    }
    client.assert_alive().await;

    // Bare TCP after the handshake: nothing answers the pings.
    let dead = grid.connect(person(2)).await;
    let mut stream = dead.socket.into_inner();
    let mut received = Vec::new();
    with_timeout("the end", stream.read_to_end(&mut received))
        .await
        .expect("closed in order");
    let received = String::from_utf8_lossy(&received);
    assert!(received.contains("idle_timeout"), "{received}");
    drop(client);
    grid.stop().await;
}

#[tokio::test]
async fn half_a_request_is_cut_off() {
    let grid = Grid::start().await;
    let mut stream = TcpStream::connect(grid.address()).await.expect("connected");
    tokio::io::AsyncWriteExt::write_all(&mut stream, b"GET /v1/ws HTTP/1.1\r\nhost: localhost\r\n")
        .await
        .expect("sent");
    let mut received = Vec::new();
    let end = with_timeout("the end", stream.read_to_end(&mut received)).await;
    assert!(end.is_ok() || received.is_empty());
    grid.stop().await;
}

/// Some libraries send unsolicited pongs. Proxies close a connection on which the gateway is silent, even if the client is not.
#[tokio::test]
async fn a_client_that_speaks_all_the_time_is_pinged_too() {
    let grid = Grid::with(|settings| settings.ping_interval_ms = 500).await;
    let client = grid.connect(person(1)).await;
    let (mut sink, mut stream) = client.socket.split();
    let send_pongs = async {
        while sink.send(Message::Pong(Bytes::new())).await.is_ok() {
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    };
    let received = async {
        for _ in 0..3 {
            let message = stream.next().await;
            assert!(matches!(message, Some(Ok(Message::Ping(_)))), "{message:?}");
        }
    };
    with_timeout("three pings", async {
        tokio::select! { () = send_pongs => panic!("it was cut"), () = received => {} }
    })
    .await;
    grid.stop().await;
}

#[tokio::test]
async fn a_slow_consumer_is_disconnected_and_others_are_not() {
    let grid = Grid::with(|settings| settings.send_queue_max = 16).await;
    let auction = grid.open_auction(person(9)).await;
    let subscribe = json!({"type": "subscribe", "auction_id": auction});
    let mut slow = grid.connect(person(3)).await;
    slow.shrink_receive_buffer();
    slow.request(subscribe.clone()).await;
    // A snapshot grows with the number of sections, not of seats.
    let rows = json!([{"name": "1", "seats": 1}]);
    let section = |number: u32| json!({"name": number.to_string(), "price": "50.00", "rows": rows});
    let mut hall = event_body(60);
    hall["sections"] = (0..500).map(section).collect();
    let (_, hall) = grid.post("/v1/events", person(9), hall).await;
    let subscribe_to_hall = json!({"type": "subscribe", "event_id": hall["event_id"]}).to_string();
    let mut good = grid.connect(person(4)).await;
    good.request(subscribe).await;
    let mut bidders = [grid.connect(person(1)).await, grid.connect(person(2)).await];
    for bidder in &mut bidders {
        bidder.assert_alive().await;
    }
    let activity = grid.gateway.as_ref().expect("running").activity();
    let connections = activity().connections;
    // The hall's snapshots fill the slow client's socket, and then the bids fill its queue.
    for amount in 100..2_100_u64 {
        if activity().connections < connections {
            break;
        }
        slow.send_text(&subscribe_to_hall).await;
        let bid = json!({"type": "place_bid", "auction_id": auction, "amount": amount.to_string()});
        bidders[(amount % 2) as usize].data(bid).await;
        good.expect_type("bid_placed").await;
    }
    assert_eq!(activity().connections, connections - 1);
    // The goodbye follows the messages that were already in the socket.
    let mut last = None;
    while let Some(message) = slow.next().await {
        last = Some(message);
    }
    let last = last.expect("a message");
    assert_eq!(last["type"], "goodbye", "{last}");
    assert_eq!(last["data"]["reason"], "slow_consumer");
    good.assert_alive().await;
    grid.stop().await;
}

#[tokio::test]
async fn trusted_mode_refuses_other_addresses() {
    let grid = Grid::start().await;
    let listener = std::net::TcpListener::bind("0.0.0.0:0").expect("a free port");
    let started = Gateway::start(GatewayOptions {
        sections: gateway::Sections::default(),
        application: app_api::application,
        web_files: crate::harness::web_files().clone(),
        listener,
        tls: None,
        topology: Topology::Node {
            client: grid.node.as_ref().expect("running").client().for_space(),
            admin_token: AdminToken::random().expect("random bytes"),
        },
        settings: GatewaySettings::default(),
        master_key: [7; 32].into(),
        mode: Mode::Trusted,
    });
    assert!(matches!(started, Err(GatewayError::NotLoopback(_))));
    grid.stop().await;
}
