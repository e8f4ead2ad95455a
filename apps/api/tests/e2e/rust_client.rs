//! The Rust client against a gateway.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use futures_util::{SinkExt, StreamExt};
use serde_json::{Value, json};
use spacegrid_client::{
    Client, Code, Error, Event, Gateways, Identity, SUBPROTOCOL, SharedClient, Snapshot, Topic,
    Uuid,
};
use tokio::io::copy_bidirectional;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;
use tokio_tungstenite::tungstenite::handshake::server::{Request, Response};

use crate::harness::{Grid, person, with_timeout};

async fn client(grid: &Grid, number: u128) -> Client {
    let gateways = Gateways::new([grid.url("")]).expect("an address");
    let connecting = Client::connect(gateways, person(number));
    with_timeout("connecting", connecting)
        .await
        .expect("connected")
}

async fn next(client: &mut Client) -> Event {
    let update = with_timeout("an update", client.next_update()).await;
    update.expect("an update").event
}

fn id(text: &str) -> Uuid {
    text.parse().expect("an id")
}

#[tokio::test]
async fn a_rust_program_bids_and_buys() {
    let grid = Grid::start().await;
    let auction = id(&grid.open_auction(person(9)).await);
    let event = id(&grid.event(60).await);
    let mut client = client(&grid, 1).await;

    let topic = Topic::Auction(auction);
    client.subscribe(topic, None).await.expect("open");
    let first = next(&mut client).await;
    assert!(
        matches!(&first, Event::Snapshot(Snapshot::Auction(auction)) if auction.bids == 0),
        "{first:?}"
    );
    let bid = client.bid(auction, "100.00").await.expect("accepted");
    let received = next(&mut client).await;
    assert!(
        matches!(received, Event::BidPlaced { bid_id, own: true, .. } if bid_id == bid.bid_id),
        "{received:?}"
    );
    let mut other = self::client(&grid, 2).await;
    let refused = other.bid(auction, "99.00").await.expect_err("too low");
    assert!(!refused.is_retryable(), "{refused}");
    let Error::Refused { code, detail, .. } = refused else {
        panic!("{refused}");
    };
    assert_eq!(
        (code, &detail["minimum"]),
        (Code::BidTooLow, &json!("101.00"))
    );

    let hold = client.hold_seats(event, &["A-1-1", "A-1-2"], None).await;
    let hold = hold.expect("free");
    let tickets = client.confirm(event, hold.hold_id, "a \"card\"").await;
    let seats: Vec<String> = tickets
        .expect("paid")
        .into_iter()
        .map(|ticket| ticket.seat)
        .collect();
    assert_eq!(seats, ["A-1-1", "A-1-2"]);
    let hold = client.hold_best(event, Some("B"), 2, None).await;
    let hold = hold.expect("free");
    client.release(event, hold.hold_id).await.expect("held");
    client
        .subscribe(Topic::Event(event), Some(1.0))
        .await
        .expect("open");
    let first = next(&mut client).await;
    assert!(
        matches!(&first, Event::Snapshot(Snapshot::Sale(sale)) if sale.sections[0].counts.sold == 2),
        "{first:?}"
    );
    let unknown = Topic::Auction(person(77));
    let refused = client.subscribe(unknown, None).await;
    assert!(
        matches!(
            refused,
            Err(Error::Refused {
                code: Code::NotFound,
                ..
            })
        ),
        "{refused:?}"
    );
    grid.stop().await;
}

/// A proxy to the gateway that drops its connections whenever `cuts` changes.
async fn breakable(to: String) -> (SocketAddr, watch::Sender<u32>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let address = listener.local_addr().expect("bound");
    let (cuts, cut) = watch::channel(0);
    tokio::spawn(async move {
        while let Ok((mut near, _)) = listener.accept().await {
            let (to, mut cut) = (to.clone(), cut.clone());
            cut.mark_unchanged();
            tokio::spawn(async move {
                let mut far = TcpStream::connect(to).await.expect("the gateway");
                tokio::select! {
                    _ = copy_bidirectional(&mut near, &mut far) => {}
                    _ = cut.changed() => {}
                }
            });
        }
    });
    (address, cuts)
}

#[tokio::test]
async fn a_repeatedly_disconnected_client_receives_every_event_once() {
    let mut grid = Grid::start().await;
    let auction = id(&grid.open_auction(person(9)).await);
    let mut bidders = [client(&grid, 1).await, client(&grid, 2).await];
    let (address, cuts) = breakable(grid.address().to_owned()).await;
    grid.use_address(address);
    let mut watcher = client(&grid, 3).await;
    watcher
        .subscribe(Topic::Auction(auction), None)
        .await
        .expect("open");
    assert!(matches!(next(&mut watcher).await, Event::Snapshot(_)));
    for round in 0..4_u32 {
        let first = 100 + round * 10;
        for amount in first..first + 10 {
            let bidder = &mut bidders[(amount % 2) as usize];
            bidder
                .bid(auction, &amount.to_string())
                .await
                .expect("accepted");
            if amount == first + 5 {
                // Events that were sent but not yet consumed are delivered again.
                cuts.send_replace(amount);
            }
        }
        for amount in first..first + 10 {
            let received = next(&mut watcher).await;
            let expected = format!("{amount}.00");
            assert!(
                matches!(&received, Event::BidPlaced { amount, .. } if amount.amount == expected),
                "{received:?} instead of {expected}"
            );
        }
    }
    // A request that meets a broken connection is sent again.
    cuts.send_replace(0);
    watcher.bid(auction, "500").await.expect("accepted once");
    grid.stop().await;
}

#[tokio::test]
async fn a_place_in_the_waiting_room_leads_to_a_pass() {
    let grid = Grid::start().await;
    let event = grid.event(60).await;
    let room = format!("/v1/events/{event}/waiting-room");
    let host = person(99);
    grid.post(&room, host, json!({"rate_per_minute": 60_000}))
        .await;
    let event = id(&event);
    let mut client = client(&grid, 1).await;
    let refused = client.hold_best(event, None, 1, None).await;
    assert!(
        matches!(
            refused,
            Err(Error::Refused {
                code: Code::WaitingRoomRequired,
                ..
            })
        ),
        "{refused:?}"
    );
    client
        .subscribe(Topic::Queue(event), None)
        .await
        .expect("a place");
    let pass = loop {
        if let Event::Admitted { pass, .. } = next(&mut client).await {
            break pass;
        }
    };
    let hold = client.hold_best(event, None, 1, Some(&pass)).await;
    hold.expect("admitted");
    grid.stop().await;
}

#[tokio::test]
async fn without_a_gateway_there_is_an_error_in_time() {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let address = listener.local_addr().expect("bound");
    drop(listener);
    let gateways = Gateways::new([format!("http://{address}")]).expect("an address");
    let deadline = Duration::from_millis(300);
    let connecting = Client::connect_within(gateways, person(1), deadline);
    let refused = with_timeout("the deadline", connecting).await;
    let refused = refused.expect_err("no gateway is listening");
    assert!(refused.is_retryable(), "{refused}");
}

/// Two addresses of a gateway whose calls end in `faults`, one after another, and then succeed. Also counts the connections.
#[allow(clippy::result_large_err, reason = "the handshake's callback")]
async fn faulty(faults: &'static [&'static str]) -> (Gateways, Arc<AtomicUsize>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let url = format!("http://{}", listener.local_addr().expect("bound"));
    let connections = Arc::new(AtomicUsize::new(0));
    let (accepted, mut faults) = (Arc::clone(&connections), faults.iter().copied());
    let agree = |_: &Request, mut response: Response| {
        let protocol = SUBPROTOCOL.parse().expect("a header");
        response
            .headers_mut()
            .insert("sec-websocket-protocol", protocol);
        Ok(response)
    };
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            accepted.fetch_add(1, Ordering::SeqCst);
            let mut socket = tokio_tungstenite::accept_hdr_async(stream, agree)
                .await
                .expect("a handshake");
            let mut fault = "";
            while let Some(Ok(message)) = socket.next().await {
                let request: Value = serde_json::from_slice(&message.into_data()).expect("JSON");
                let (id, is_ping) = (&request["id"], request["type"] == "ping");
                if !is_ping && fault != "cut off" {
                    fault = faults.next().unwrap_or_default();
                }
                let error = |code: &str, detail: Value| json!({"type": "error", "id": id, "code": code, "detail": detail});
                let answer = match fault {
                    "closed" => break,
                    "silent" => continue,
                    _ if is_ping || fault.is_empty() => {
                        json!({"type": "reply", "id": id, "data": {"cut_off": fault == "cut off"}})
                    }
                    "unknown" => error("unavailable", json!({"outcome": "unknown"})),
                    "cut off" => error("unavailable", Value::Null),
                    code => error(code, Value::Null),
                };
                let _ = socket.send(answer.to_string().into()).await;
            }
        }
    });
    (Gateways::new([&url, &url]).expect("addresses"), connections)
}

#[tokio::test]
async fn both_clients_keep_their_doubt_and_leave_only_a_faulty_gateway() {
    let cases: [(&[&str], &str, usize); 7] = [
        (&["closed", "overloaded", "forbidden"], "unknown", 2),
        (&["unknown", "entity_suspended"], "unknown", 1),
        (&["unknown", "bid_too_low"], "bid_too_low", 1),
        (&["overloaded", "forbidden"], "forbidden", 1),
        (&["unavailable", "unavailable"], "done", 1),
        (&["cut off"], "done", 2),
        (&["silent"], "done", 2),
    ];
    let check = async |(faults, expected, connections), is_shared| {
        let (gateways, accepted) = faulty(faults).await;
        let result: Result<Value, Error> = if is_shared {
            let client = SharedClient::connect(gateways, Identity::trusted(person(1))).await;
            client.expect("connected").call("transfer", &()).await
        } else {
            let client = Client::connect(gateways, person(1)).await;
            client.expect("connected").call("transfer", &()).await
        };
        let outcome = match &result {
            Ok(_) => "done",
            Err(Error::OutcomeUnknown) => "unknown",
            Err(error) => error.code().unwrap_or_default(),
        };
        assert_eq!(
            (outcome, accepted.load(Ordering::SeqCst)),
            (expected, connections),
            "{faults:?}, shared: {is_shared}"
        );
    };
    let checks = cases
        .into_iter()
        .flat_map(|case| [check(case, false), check(case, true)]);
    futures_util::future::join_all(checks).await;
}
