//! Gateway connections: the handshake fields that they may omit, their allowed services, and their certificates.

use super::tls::{Authority, Files};
use super::*;

/// An ID in the range that gateways use.
const GATEWAY_ID: u64 = (1 << 63) | 5;

/// A gateway that knows only the address of node 1.
fn gateway(address: &str, grid_id: u128, security: Security) -> Transport {
    as_role(Role::Gateway, GATEWAY_ID, address, grid_id, security)
}

fn as_role(
    role: Role,
    node_id: u64,
    address: &str,
    grid_id: u128,
    security: Security,
) -> Transport {
    let (requests, _) = mpsc::channel(1);
    let (streams, _) = mpsc::channel(1);
    Transport::start(TransportOptions {
        node_id,
        role,
        incarnation: node_id,
        grid_id,
        // Members use the fingerprint "f".
        fingerprint: match role {
            Role::Gateway => String::new(),
            Role::Member | Role::Guest => "f".to_owned(),
        },
        listener: None,
        peers: table(&BTreeMap::from([(1, address.to_owned())])),
        security,
        handler: Arc::new(TestHandler { requests, streams }),
    })
    .expect("the transport starts")
}

async fn call(transport: &Transport, service: u8) -> Result<Bytes, TransportError> {
    let request = Bytes::from_static(b"?");
    transport
        .request(1, Lane::Control, service, request, LONG_TIMEOUT)
        .await
}

async fn connected(transport: &Transport) {
    until("the node is connected", || {
        let lanes = Lane::ALL.iter();
        lanes
            .map(|lane| transport.connection(1, *lane))
            .all(|connection| connection.is_ok())
    })
    .await;
}

fn forbidden(node: &Node) -> u64 {
    let counts = node.transport.rejection_counts();
    counts
        .get("forbidden_to_gateways")
        .copied()
        .unwrap_or_default()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_gateway_may_use_only_the_gateway_services() {
    let (mut one, address, _two) = single_node();
    let visitor = gateway(&address, ANY_GRID, plain());
    let seen = visitor
        .visit(&address, ECHO, Bytes::from_static(b"?"), LONG_TIMEOUT)
        .await;
    assert_eq!(seen.expect("answered"), Bytes::from_static(b"?"));

    let known = gateway(&address, GRID, plain());
    connected(&known).await;
    assert_eq!(call(&known, ECHO).await, Ok(Bytes::from_static(b"?")));
    assert_eq!(forbidden(&one), 0);
    let refused = call(&known, HOLD).await;
    assert_eq!(refused, Err(TransportError::Rejected { peer: 1 }));
    assert!(
        one.requests.try_recv().is_err(),
        "the handler never sees it"
    );
    assert_eq!(forbidden(&one), 1);

    let open = |service| known.open_stream(1, Lane::Bulk, service, Bytes::new());
    let (sender, mut receiver) = open(ECHO).expect("connected");
    sender.send(Bytes::from_static(b"!")).await.expect("open");
    let echoed = receiver.recv().await;
    assert_eq!(echoed, Some(Ok(Bytes::from_static(b"!"))));
    let (_sender, mut receiver) = open(HOLD).expect("connected");
    assert_eq!(receiver.recv().await, None, "closed at once");
    assert!(one.streams.try_recv().is_err(), "the handler never sees it");
    assert_eq!(forbidden(&one), 2);
    // The gateway stays connected: a newer build may request a service that an older one does not know.
    assert_eq!(call(&known, ECHO).await, Ok(Bytes::from_static(b"?")));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_foreign_gateway_is_rejected_and_a_gateway_with_a_nodes_id_replaces_no_node() {
    let (one, two) = pair().await;
    let stranger = gateway(&one.address, GRID + 1, plain());
    until("the gateway receives the reason", || {
        let rejection = stranger.rejection(1);
        rejection.is_some_and(|rejection| rejection.reason == RejectionReason::GridId)
    })
    .await;
    let impostor = as_role(Role::Gateway, 2, &one.address, GRID, plain());
    connected(&impostor).await;
    let refused = call(&impostor, PANIC).await;
    assert_eq!(refused, Err(TransportError::Rejected { peer: 1 }));
    let response = two.call(1, ECHO, &Bytes::from_static(b"still here")).await;
    assert_eq!(response, Ok(Bytes::from_static(b"still here")));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_certificate_makes_a_gateway_or_a_node_and_never_both() {
    let authority = Authority::new();
    let (listener, address) = listen();
    let members = BTreeMap::from([(1, address.clone()), (2, address.clone())]);
    let security = Files::of(&authority, 1).security();
    let one = start_with(1, GRID, "f", listener, &members, security);

    let of_gateway = Files::of_gateway(&authority);
    let security = of_gateway.security();
    security.check_gateway().expect("it is a gateway's");
    let known = gateway(&address, GRID, security);
    connected(&known).await;
    assert_eq!(call(&known, ECHO).await, Ok(Bytes::from_static(b"?")));

    // A gateway's certificate is not valid for a node.
    let loopback = "127.0.0.1:1".parse().expect("an address");
    assert!(of_gateway.security().check_start(2, loopback).is_err());
    let impostor = as_role(Role::Member, 2, &address, GRID, of_gateway.security());
    // A node's certificate is not valid for a gateway either: that gateway was never authorised.
    let of_node = Files::of(&authority, 2);
    assert!(of_node.security().check_gateway().is_err());
    let misused = gateway(&address, GRID, of_node.security());
    for refused in [&impostor, &misused] {
        until("the gateway receives the reason", || {
            let rejection = refused.rejection(1);
            rejection.is_some_and(|rejection| rejection.reason == RejectionReason::Certificate)
        })
        .await;
        assert!(!refused.is_reachable(1));
    }
    assert!(one.transport.rejection_counts().contains_key("certificate"));
}
