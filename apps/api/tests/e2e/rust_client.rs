//! The Rust client against a gateway.

use std::net::SocketAddr;
use std::time::Duration;

use serde_json::json;
use spacegrid_client::{Client, Code, Error, Event, Gateways, Snapshot, Topic, Uuid};
use tokio::io::copy_bidirectional;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;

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
