//! Connections: setup, failure, backpressure and shutdown.

use super::*;

#[tokio::test(flavor = "multi_thread")]
async fn three_nodes_reach_each_other() {
    let (listeners, addresses): (Vec<_>, Vec<_>) = (0..3).map(|_| listen()).unzip();
    let members: BTreeMap<u64, String> = (1..).zip(addresses).collect();
    let nodes: Vec<Node> = (1..)
        .zip(listeners)
        .map(|(id, listener)| start(id, GRID, "f", listener, &members))
        .collect();
    for (id, node) in (1..).zip(&nodes) {
        for peer in (1..=3).filter(|peer| *peer != id) {
            node.connected(peer).await;
            let payload = Bytes::from(format!("{id} to {peer}"));
            assert_eq!(node.call(peer, ECHO, &payload).await, Ok(payload));
        }
        assert_eq!(node.transport.unreachable(), Vec::<u64>::new());
        assert_eq!(
            node.call(id, ECHO, &Bytes::new()).await,
            Err(TransportError::UnknownPeer { peer: id })
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn frames_that_break_the_protocol_end_their_connection_only() {
    let (one, two) = pair().await;
    let reply_to_nothing = {
        let mut frame = Vec::new();
        frame.put_u32_le(9);
        frame.put_u8(2);
        frame.put_u64_le(1);
        frame
    };
    for bad in [u32::MAX.to_le_bytes().to_vec(), reply_to_nothing] {
        let mut socket = dial_with_handshake(&one.address).await;
        socket.write_all(&bad).await.expect("the node listens");
        closed_by_peer(socket).await;
    }
    // The raw sockets claimed to be node 2 and so replaced its connection. Node 2 takes some time to notice.
    let reaches = async {
        while two.call(1, ECHO, &Bytes::new()).await.is_err() {
            two.connected(1).await;
        }
    };
    let reached = tokio::time::timeout(LONG_TIMEOUT, reaches).await;
    assert!(reached.is_ok(), "node 2 reaches node 1 again");
}

// On a single thread, a connection is registered before its client sees the response, so the second one is always the newer.
#[tokio::test]
async fn a_newer_connection_replaces_an_older_one() {
    let (_one, address, _two) = single_node();
    let older = dial_with_handshake(&address).await;
    let _newer = dial_with_handshake(&address).await;
    closed_by_peer(older).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restarted_peer_is_found_again() {
    let (one, one_address) = listen();
    let (two, two_address) = listen();
    let members = BTreeMap::from([(1, one_address), (2, two_address.clone())]);
    let one = start(1, GRID, "f", one, &members);
    let mut two = start(2, GRID, "f", two, &members);
    one.connected(2).await;

    let open = {
        let transport = one.transport.clone();
        let request = async move {
            transport
                .request(2, Lane::Control, HOLD, Bytes::new(), LONG_TIMEOUT)
                .await
        };
        tokio::spawn(request)
    };
    let queued = two.requests.recv().await.expect("it arrives");
    two.transport.shutdown().await;
    assert!(queued.1.is_closed());
    drop(queued);
    assert!(two.handler.upgrade().is_none(), "the handler is dropped");
    assert_eq!(
        two.call(1, ECHO, &Bytes::new()).await,
        Err(TransportError::ShutDown)
    );
    assert_eq!(
        open.await.expect("no panic"),
        Err(TransportError::Disconnected { peer: 2 })
    );
    until("the loss is seen", || !one.transport.is_reachable(2)).await;
    assert_eq!(one.transport.unreachable(), vec![2]);
    assert_eq!(
        one.call(2, ECHO, &Bytes::new()).await,
        Err(TransportError::Unreachable { peer: 2 })
    );

    let address: SocketAddr = two_address.parse().expect("an address");
    let again = TcpListener::bind(address).expect("the port is free again");
    let _two = start(2, GRID, "f", again, &members);
    one.connected(2).await;
    let payload = Bytes::from_static(b"back");
    assert_eq!(one.call(2, ECHO, &payload).await, Ok(payload));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_full_queue_rejects_frames_and_waiting_senders_resume_when_it_drains() {
    let (one, _address, two) = single_node();
    two.set_nonblocking(true).expect("it is a socket");
    let two = tokio::net::TcpListener::from_std(two).expect("the node listens");
    let mut peers = Vec::new();
    for _ in Lane::ALL {
        let (mut socket, _) = two.accept().await.expect("node 1 dials");
        read_hello_and_welcome(&mut socket).await;
        peers.push(socket);
    }
    one.connected(2).await;
    let (sender, _receiver) = one
        .transport
        .open_stream(2, Lane::Control, ECHO, Bytes::new())
        .expect("connected");
    let large = Bytes::from(vec![0; 8 * 1024 * 1024]);
    let overloaded = TransportError::Overloaded { peer: 2 };
    let refused = loop {
        if let Err(error) = sender.try_send(large.clone()) {
            break error;
        }
    };
    assert_eq!(refused, overloaded);
    assert_eq!(one.call(2, ECHO, &large).await, Err(overloaded));
    let waiting = tokio::spawn(async move {
        let sent = sender.send(large).await;
        (sender, sent)
    });
    let mut reading = JoinSet::new();
    for mut socket in peers {
        reading.spawn(async move { tokio::io::copy(&mut socket, &mut tokio::io::sink()).await });
    }
    assert_eq!(waiting.await.expect("no panic").1, Ok(()));
}

#[tokio::test]
async fn a_peer_that_stops_reading_is_disconnected() {
    let connection = Connection::new(2, Lane::Control, CancellationToken::new());
    let (near, _far) = tokio::io::duplex(16);
    let (_sender, _receiver) = connection
        .open_stream(ECHO, Bytes::from(vec![0; 1024]))
        .expect("there is room");
    let end = write_frames(&connection, near, Duration::from_millis(20)).await;
    assert!(matches!(end, WriteEnd::Stalled), "{end}");
}

/// Whether a connection lasts a minute with a peer that sends `first`, and then `repeated` ten times a second. Also returns
/// whether the peer counts as responsive in the end.
async fn survives(first: &[u8], repeated: &[u8]) -> (bool, bool) {
    let connection = Connection::new(2, Lane::Control, CancellationToken::new());
    let (near, mut far) = tokio::io::duplex(1024);
    let peer = async {
        far.write_all(first).await.expect("memory");
        for _ in 0..600 {
            far.write_all(repeated).await.expect("memory");
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
    };
    let has_lasted = tokio::select! {
        () = peer => true,
        () = tasks::ping_until_silent(&connection, Duration::from_millis(500)) => false,
        end = reader::read_frames(&connection, near, None) => panic!("{end}"),
    };
    (has_lasted, connection.link().is_responsive())
}

#[tokio::test(start_paused = true)]
async fn only_answers_and_progress_keep_a_connection_open() {
    let head = |kind, bytes| {
        let mut head = bytes::BytesMut::new();
        frame::Frame::new(kind, 0, vec![0; bytes].into()).put_head(&mut head);
        head
    };
    assert_eq!(survives(&[], &[]).await, (false, false));
    let (ping, pong) = (head(frame::Kind::Ping, 0), head(frame::Kind::Pong, 0));
    assert_eq!(survives(&[], &ping).await, (false, false), "a one-way cut");
    assert_eq!(survives(&[], &pong).await, (true, true));
    let large = head(frame::Kind::Data, 1_000);
    assert_eq!(survives(&large, &[0]).await, (true, true), "a narrow link");
}

#[tokio::test(start_paused = true)]
async fn a_reply_times_out_only_after_the_request_has_arrived() {
    let connection = Connection::new(2, Lane::Bulk, CancellationToken::new());
    let (_sender, mut receiver) = connection
        .open_stream(ECHO, Bytes::new())
        .expect("there is room");
    let mut reply = std::pin::pin!(receiver.reply_within(Duration::from_secs(1)));
    assert!(
        tokio::time::timeout(LONG_TIMEOUT, &mut reply)
            .await
            .is_err()
    );
    connection.link().record_pong(link::PONG_ANSWER);
    assert_eq!(reply.await, Err(TransportError::Timeout { peer: 2 }));
}

#[tokio::test(flavor = "multi_thread")]
async fn the_last_handle_stops_the_transport() {
    let (one, two) = pair().await;
    drop(two);
    until("the peer is gone", || !one.transport.is_reachable(2)).await;
    one.transport.shutdown().await;
    one.transport.shutdown().await;
}
