//! Limits per IP address and per user.

use std::net::{IpAddr, Ipv4Addr};

use futures_util::future::join_all;
use reqwest::Method;
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use super::wire::{
    CLIENT_IP, OTHER_IP, RawSocket, assert_limited, connect, frame, get,
    only_the_harness_is_exempt, request_and_keep_open, send_raw, socket_path, upgrade,
};
use crate::harness::{Grid, person, with_timeout};

/// How many of `count` requests for a page are let through.
async fn count_admitted(
    grid: &Grid,
    from: Ipv4Addr,
    count: usize,
    headers: impl Fn(usize) -> String,
) -> usize {
    let mut passed = 0;
    for number in 0..count {
        let answer = send_raw(grid, from, &get("/health", &headers(number))).await;
        if answer.starts_with("HTTP/1.1 200 ") {
            passed += 1;
        } else {
            assert_limited(&answer);
        }
    }
    passed
}

#[tokio::test]
async fn a08_forged_addresses_do_not_evade_a_clients_limit() {
    let grid = Grid::with(|settings| {
        only_the_harness_is_exempt(settings);
        settings.identity.trusted_proxies = vec![OTHER_IP.to_string()];
        settings.edge.address_requests_per_s = 1;
    })
    .await;
    let forged = |number: usize| format!("x-forwarded-for: 203.0.113.{number}\r\n");
    let count = count_admitted(&grid, CLIENT_IP, 40, forged).await;
    assert!((5..40).contains(&count), "{count} passed");
    let exempt = |_| "x-forwarded-for: 127.0.0.1\r\n".to_owned();
    let count = count_admitted(&grid, CLIENT_IP, 40, exempt).await;
    assert!(count < 40, "it passed for an exempt address");
    // The address that a trusted proxy appends counts. The addresses that the client put before it do not.
    let forwarded =
        |number: usize| format!("x-forwarded-for: 203.0.113.{number}, 198.51.100.1\r\n");
    let count = count_admitted(&grid, OTHER_IP, 40, forwarded).await;
    assert!((5..40).contains(&count), "{count} passed");
    assert_eq!(count_admitted(&grid, OTHER_IP, 40, forged).await, 40);
    grid.stop().await;
}

#[tokio::test]
async fn a09_connections_of_one_address_are_bounded() {
    let grid = Grid::with(|settings| {
        only_the_harness_is_exempt(settings);
        settings.edge.address_connections_max = 3;
    })
    .await;
    let mut sockets = Vec::new();
    for number in 0..3 {
        sockets.push(RawSocket::connect_as(&grid, CLIENT_IP, person(number)).await);
    }
    assert_limited(&send_raw(&grid, CLIENT_IP, &get("/health", "")).await);
    let other = send_raw(&grid, OTHER_IP, &get("/health", "")).await;
    assert!(other.starts_with("HTTP/1.1 200 "), "{other}");
    // Closing a connection frees its slot.
    sockets.pop();
    with_timeout("a free slot", async {
        while !send_raw(&grid, CLIENT_IP, &get("/health", ""))
            .await
            .starts_with("HTTP/1.1 200 ")
        {}
    })
    .await;
    grid.stop().await;
}

#[tokio::test]
async fn a09_busy_connections_are_never_evicted() {
    let grid = Grid::with(|settings| {
        only_the_harness_is_exempt(settings);
        settings.edge.address_connections_max = 3;
    })
    .await;
    let mut busy = Vec::new();
    for _ in 0..3 {
        let mut connection = connect(&grid, CLIENT_IP).await;
        let head = request_and_keep_open(&mut connection, "/health").await;
        assert!(head.starts_with("http/1.1 200 "), "{head}");
        // The gateway sends `100 Continue` once it has started to handle the request.
        let request = format!(
            "POST /v1/items HTTP/1.1\r\nhost: localhost\r\nx-user-id: {}\r\nexpect: 100-continue\r\n\
             content-length: 15\r\n\r\n",
            person(1)
        );
        let sent = connection.write_all(request.as_bytes()).await;
        sent.expect("still open");
        let mut interim = [0; 25];
        let reading = with_timeout("100 Continue", connection.read_exact(&mut interim));
        reading.await.expect("still open");
        assert_eq!(&interim, b"HTTP/1.1 100 Continue\r\n\r\n");
        busy.push(connection);
    }
    assert_limited(&send_raw(&grid, CLIENT_IP, &get("/health", "")).await);
    // After its response the connection is idle, so it can be evicted.
    let sent = busy[0].write_all(br#"{"name":"Vase"}"#).await;
    sent.expect("still open");
    with_timeout("a free slot", async {
        while !send_raw(&grid, CLIENT_IP, &get("/health", ""))
            .await
            .starts_with("HTTP/1.1 200 ")
        {}
    })
    .await;
    grid.stop().await;
}

#[tokio::test]
async fn a10_connection_attempts_of_one_address_are_rate_limited() {
    let grid = Grid::with(|settings| {
        only_the_harness_is_exempt(settings);
        settings.edge.address_connects_per_s = 1;
    })
    .await;
    let count = count_admitted(&grid, CLIENT_IP, 40, |_| String::new()).await;
    assert!((5..40).contains(&count), "{count} passed");
    let other = send_raw(&grid, OTHER_IP, &get("/health", "")).await;
    assert!(other.starts_with("HTTP/1.1 200 "), "{other}");
    grid.stop().await;
}

/// Makes the initial requests of a ticket buyer's browser over six connections, and leaves them open.
async fn arrive(grid: &Grid, number: u128) -> (Vec<TcpStream>, RawSocket) {
    let mut connections = Vec::new();
    for _ in 0..6 {
        let mut connection = connect(grid, CLIENT_IP).await;
        for path in ["/", "/v1/login"] {
            let mut head = request_and_keep_open(&mut connection, path).await;
            while head.is_empty() {
                // The connection was evicted for another client's. Browsers then open a new one.
                connection = connect(grid, CLIENT_IP).await;
                head = request_and_keep_open(&mut connection, path).await;
            }
            assert!(head.starts_with("http/1.1 200 "), "{number}: {head}");
        }
        connections.push(connection);
    }
    (
        connections,
        RawSocket::connect_as(grid, CLIENT_IP, person(number)).await,
    )
}

/// Models 300 buyers who arrive at once over a hall's Wi-Fi, with a tenth of the buyers and a tenth of the limits.
#[tokio::test]
async fn a_crowd_behind_one_address_gets_in_and_a_flood_does_not() {
    let grid = Grid::with(|settings| {
        only_the_harness_is_exempt(settings);
        settings.edge.address_connections_max /= 10;
        settings.edge.address_connects_per_s /= 10;
        settings.edge.address_requests_per_s /= 10;
    })
    .await;
    let people = (0..30).map(|number| arrive(&grid, number));
    let mut people = join_all(people).await;
    for (_, socket) in &mut people {
        assert_eq!(socket.request(r#"{"type":"ping"}"#).await["type"], "reply");
    }
    assert!(count_admitted(&grid, CLIENT_IP, 1_000, |_| String::new()).await < 1_000);
    grid.stop().await;
}

#[tokio::test]
async fn a12_idle_connections_are_evicted() {
    let grid = Grid::with(|settings| settings.edge.handshakes_max = 4).await;
    let mut idle = Vec::new();
    for _ in 0..40 {
        idle.push(connect(&grid, CLIENT_IP).await);
    }
    // The oldest idle connections are evicted before any timeout.
    for stream in &mut idle[..30] {
        let end = with_timeout("the end", stream.read(&mut [0; 1])).await;
        assert!(matches!(end, Ok(0) | Err(_)), "{end:?}");
    }
    let answer = send_raw(&grid, CLIENT_IP, &get("/health", "")).await;
    assert!(answer.starts_with("HTTP/1.1 200 "), "{answer}");
    // An established WebSocket is never evicted.
    let mut socket = RawSocket::connect_as(&grid, CLIENT_IP, person(1)).await;
    for _ in 0..40 {
        idle.push(connect(&grid, CLIENT_IP).await);
    }
    let _ = with_timeout("the end", idle[60].read(&mut [0; 1])).await;
    assert_eq!(socket.request(r#"{"type":"ping"}"#).await["type"], "reply");
    grid.stop().await;
}

#[tokio::test]
async fn a21_control_frames_without_end_close_the_connection() {
    let grid = Grid::start().await;
    let mut socket = RawSocket::connect_as(&grid, CLIENT_IP, person(1)).await;
    let pings = frame(0x89, b"x").repeat(1_000);
    socket.assert_flood_ends(&pings, "flood", 1008).await;
    let answer = send_raw(&grid, CLIENT_IP, &get("/health", "")).await;
    assert!(answer.starts_with("HTTP/1.1 200 "), "{answer}");
    grid.stop().await;
}

#[tokio::test]
async fn a22_a_users_limits_span_all_their_sockets() {
    let grid = Grid::with(|settings| {
        only_the_harness_is_exempt(settings);
        settings.edge.user_requests_per_s = 1;
        settings.edge.user_sockets_max = 3;
    })
    .await;
    let mut sockets = Vec::new();
    for from in [CLIENT_IP, OTHER_IP, CLIENT_IP] {
        sockets.push(RawSocket::connect_as(&grid, from, person(1)).await);
    }
    let fourth = RawSocket::open(&grid, OTHER_IP, &upgrade(&socket_path(person(1)), "")).await;
    assert!(fourth.head.starts_with("HTTP/1.1 429 "), "{}", fourth.head);
    let mut other = RawSocket::connect_as(&grid, OTHER_IP, person(2)).await;

    let ping = json!({"type": "ping", "id": 1}).to_string();
    let (mut passed, mut limited) = (0, 0);
    for number in 0..30 {
        let answer = sockets[number % 3].request(&ping).await;
        match answer["code"].as_str() {
            None => passed += 1,
            Some(code) => {
                assert_eq!(code, "rate_limited");
                assert!(
                    answer["detail"]["retry_after_ms"].as_u64() > Some(0),
                    "{answer}"
                );
                limited += 1;
            }
        }
    }
    assert!(passed >= 5 && limited > 0, "{passed} passed, {limited} not");
    assert_eq!(other.request(&ping).await["type"], "reply", "another user");
    // HTTP requests count against the same user.
    let mine = format!("x-user-id: {}\r\n", person(1));
    let mut answers = Vec::new();
    for _ in 0..10 {
        answers.push(send_raw(&grid, CLIENT_IP, &get("/v1/me/bids", &mine)).await);
    }
    let limited = answers
        .iter()
        .find(|answer| !answer.starts_with("HTTP/1.1 200 "));
    assert_limited(limited.expect("one that was too many"));
    // A socket that is closed makes room.
    sockets.pop();
    with_timeout("a free slot", async {
        while !RawSocket::open(&grid, OTHER_IP, &upgrade(&socket_path(person(1)), ""))
            .await
            .is_open()
        {}
    })
    .await;
    grid.stop().await;
}

#[tokio::test]
async fn a23_requests_of_one_address_are_bounded() {
    let grid = Grid::with(|settings| {
        only_the_harness_is_exempt(settings);
        settings.edge.address_requests_per_s = 2;
    })
    .await;
    for path in [
        "/",
        "/health",
        "/v1/auctions",
        "/v1/nowhere",
        "/v1/ws",
        "/admin/v1/node",
    ] {
        let mut limited = 0;
        for _ in 0..30 {
            let answer = send_raw(&grid, CLIENT_IP, &get(path, "")).await;
            limited += usize::from(answer.starts_with("HTTP/1.1 429 "));
        }
        assert!(limited > 0, "{path} has no limit");
    }
    // A page can read the 429 only if its preflight passes.
    let of_page = get(
        "/v1/auctions",
        "origin: http://localhost:5173\r\naccess-control-request-method: GET\r\n",
    );
    for _ in 0..5 {
        let preflight = send_raw(&grid, CLIENT_IP, &of_page.replacen("GET", "OPTIONS", 1)).await;
        assert!(preflight.starts_with("HTTP/1.1 204 "), "{preflight}");
        let answer = send_raw(&grid, CLIENT_IP, &of_page).await;
        assert!(answer.contains("access-control-allow-origin"), "{answer}");
    }
    let other = send_raw(&grid, OTHER_IP, &get("/v1/auctions", "")).await;
    assert!(other.starts_with("HTTP/1.1 200 "), "{other}");
    grid.stop().await;
}

#[tokio::test]
async fn a33_an_address_logs_out_a_thousand_times_and_no_more() {
    let mut grid = Grid::with(only_the_harness_is_exempt).await;
    let from_there = http_client::plain_builder().local_address(IpAddr::V4(CLIENT_IP));
    grid.http = from_there.build().expect("a client");
    // This mode has no sessions to end, but logout requests still count against the limit.
    for number in 0..=1_000 {
        let path = "/v1/logout";
        let request = grid.call(Method::POST, path, Some(person(number)), &[], None);
        let expected = match number {
            0..1_000 => "bad_request",
            _ => "rate_limited",
        };
        assert_eq!(request.await.1["code"], expected, "{number}");
    }
    grid.stop().await;
}

#[tokio::test]
async fn a34_a_list_is_charged_by_its_cost() {
    let grid = Grid::with(|settings| {
        only_the_harness_is_exempt(settings);
        settings.edge.address_requests_per_s = 10;
    })
    .await;
    let mut passed = 0;
    for _ in 0..40 {
        let answer = send_raw(&grid, CLIENT_IP, &get("/v1/auctions?q=nothing&limit=1", "")).await;
        match answer.starts_with("HTTP/1.1 200 ") {
            true => passed += 1,
            false => assert_limited(&answer),
        }
    }
    assert!((5..20).contains(&passed), "{passed} lists of 50 requests");
    grid.stop().await;
}

/// The current partition and log index of the topic at `path`.
async fn position(grid: &Grid, path: &str) -> (String, u64) {
    let answer = send_raw(grid, CLIENT_IP, &get(path, "")).await;
    let position = answer
        .lines()
        .find_map(|line| line.strip_prefix("grid-position: "));
    let mut parts = position.expect("a position").split(':');
    let (partition, index) = (parts.next(), parts.next());
    let index = index.and_then(|index| index.parse().ok());
    (
        partition.expect("a partition").to_owned(),
        index.expect("an index"),
    )
}

fn resume(field: &str, id: &str, (partition, index): &(String, u64)) -> String {
    let from = format!("{partition}:{index}:{}", u32::MAX);
    json!({"type": "subscribe", field: id, "from": from}).to_string()
}

/// More users of one IP address than its quota of log reads allows resume from the same cursor at once. They must share a read.
async fn assert_shared(grid: &Grid, request: &str) {
    let requests = (0..24).map(async |number| {
        let mut socket = RawSocket::connect_as(grid, CLIENT_IP, person(100 + number)).await;
        socket.request(request).await
    });
    for resumed in join_all(requests).await {
        assert_eq!(resumed["data"]["mode"], "replayed", "{resumed}");
    }
}

#[tokio::test]
async fn a35_log_replays_run_one_at_a_time_and_are_limited_per_address() {
    let grid = Grid::with_short_feed(only_the_harness_is_exempt).await;
    let auction = grid.open_auction(person(9)).await;
    let mut bidders = [grid.connect(person(1)).await, grid.connect(person(2)).await];
    let mut bid = async |amount: usize| {
        let amount_text = amount.to_string();
        let bid = json!({"type": "place_bid", "auction_id": auction, "amount": amount_text});
        bidders[amount % 2].data(bid).await;
    };
    for amount in 100..160 {
        bid(amount).await;
    }
    let (partition, index) = position(&grid, &format!("/v1/auctions/{auction}")).await;
    for amount in 160..170 {
        bid(amount).await;
    }
    let since = |index| resume("auction_id", &auction, &(partition.clone(), index));
    assert_shared(&grid, &since(index)).await;

    let event = grid.event(60).await;
    let before = position(&grid, &format!("/v1/events/{event}")).await;
    let mut buyer = grid.connect(person(1)).await;
    for seat in ["A-1-1", "A-1-2", "A-1-3"] {
        let hold = json!({"type": "hold_seats", "event_id": event, "seats": [seat]});
        buyer.data(hold).await;
    }
    assert_shared(&grid, &resume("event_id", &event, &before)).await;

    // Each cursor is older than the previous ones, so no earlier replay covers it.
    let (mut refused, mut replayed) = (Value::Null, 0);
    for older in 1..50 {
        let mut socket = RawSocket::connect_as(&grid, CLIENT_IP, person(3)).await;
        let answer = socket.request(&since(index - older)).await;
        if answer["type"] == "error" {
            refused = answer;
            break;
        }
        assert_eq!(answer["data"]["mode"], "replayed", "{answer}");
        replayed += 1;
    }
    // An address may read the log 16 times, and each topic's shared replay has used one of those.
    assert!(replayed >= 14, "{replayed}");
    assert_eq!(refused["code"], "rate_limited", "{refused}");
    let wait_ms = refused["detail"]["retry_after_ms"].as_u64();
    assert!(wait_ms > Some(0), "{refused}");
    // A subscription without a replay is still accepted.
    let mut socket = RawSocket::connect_as(&grid, CLIENT_IP, person(4)).await;
    let afresh = json!({"type": "subscribe", "auction_id": auction}).to_string();
    assert_eq!(socket.request(&afresh).await["type"], "snapshot");
    grid.stop().await;
}
