//! Peers that are added and removed while the transport runs, and guests.

use super::super::handshake::ANY_NODE;
use super::*;

fn spec(address: &str, incarnation: Option<u64>) -> PeerSpec {
    PeerSpec {
        addresses: vec![address.to_owned()],
        incarnation,
    }
}

fn only(peer: u64, spec: PeerSpec) -> PeerTable {
    PeerTable {
        peers: BTreeMap::from([(peer, spec)]),
        removed: BTreeMap::new(),
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_removed_peer_is_disconnected_with_a_reason() {
    let (one, two) = pair().await;
    // Node 2 connected with incarnation 2, so a table with that incarnation changes nothing.
    let known = only(2, spec(&two.address, Some(2)));
    let before = one.lane(2, Lane::Control).expect("connected");
    one.transport.set_peers(known);
    assert!(!before.is_closed());
    assert!(one.transport.is_reachable(2));

    one.transport.set_peers(PeerTable {
        peers: BTreeMap::new(),
        removed: BTreeMap::from([(2, 2)]),
    });
    until("the connection is closed", || before.is_closed()).await;
    let response = one.call(2, ECHO, &Bytes::new()).await;
    assert_eq!(response, Err(TransportError::UnknownPeer { peer: 2 }));
    until("the removed peer receives the reason", || {
        let rejection = two.transport.rejection(1);
        rejection.is_some_and(|rejection| rejection.reason == RejectionReason::Removed)
    })
    .await;
    assert!(!two.transport.is_reachable(1));

    // Once the peer is added again, both sides reconnect automatically.
    one.transport
        .set_peers(only(2, spec(&two.address, Some(2))));
    one.connected(2).await;
    two.connected(1).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn another_disk_under_a_known_node_id_is_rejected_by_both_sides() {
    let (one, two) = pair().await;
    one.transport
        .set_peers(only(2, spec(&two.address, Some(77))));
    for (node, peer) in [(&one, 2), (&two, 1)] {
        until("both know the reason", || {
            let rejection = node.transport.rejection(peer);
            rejection.is_some_and(|rejection| rejection.reason == RejectionReason::Incarnation)
        })
        .await;
        assert!(!node.transport.is_reachable(peer));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_peer_is_found_at_any_of_its_addresses() {
    let (one, two) = pair().await;
    let (closed, nowhere) = listen();
    drop(closed);
    one.transport.set_peers(only(
        2,
        PeerSpec {
            addresses: vec![nowhere, two.address.clone()],
            incarnation: Some(2),
        },
    ));
    one.connected(2).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_guest_may_use_only_the_guest_services() {
    let (one, address, _two) = single_node();
    let (listener, own_address) = listen();
    // Node 9 is not a member, and does not know the ID of the node that it dials.
    let guest = start(9, GRID, "f", listener, &BTreeMap::from([(9, own_address)]));
    let response = guest
        .transport
        .visit(&address, GUEST_ECHO, Bytes::from_static(b"?"), LONG_TIMEOUT)
        .await;
    assert_eq!(response.expect("answered"), Bytes::from_static(b"9?"));
    // A guest gets no reply from a service for members.
    let refused = guest
        .transport
        .visit(&address, ECHO, Bytes::new(), LONG_TIMEOUT)
        .await;
    assert!(
        matches!(refused, Err(VisitError::Unreachable { .. })),
        "{refused:?}"
    );
    let (listener, own_address) = listen();
    let stranger = start(
        9,
        GRID + 1,
        "f",
        listener,
        &BTreeMap::from([(9, own_address)]),
    );
    let refused = stranger
        .transport
        .visit(&address, GUEST_ECHO, Bytes::new(), LONG_TIMEOUT)
        .await;
    match refused {
        Err(VisitError::Refused(rejection)) => {
            assert_eq!(rejection.reason, RejectionReason::GridId)
        }
        other => panic!("another grid's guest is refused: {other:?}"),
    }
    // A member may not use the wildcard node ID that guests use.
    let mut socket = dial(&address).await;
    let wildcard = Hello {
        to: ANY_NODE,
        ..hello()
    };
    socket
        .write_all(&hello_message(PROTOCOL_VERSION, &wildcard))
        .await
        .expect("the node listens");
    assert_eq!(
        read_rejection(&mut socket).await,
        Some(RejectionReason::WrongNode)
    );
    drop(one);
}
