//! Faulty links between nodes: one TCP proxy for each ordered pair of nodes, which can stall bytes, delay them, or close
//! connections, in either direction.
//!
//! A silent link buffers its bytes, as TCP retransmits dropped packets, so a connection never loses bytes in the middle. The
//! proxies work on every machine. If the kernel allows it, [`crate::support::namespaces`] drops real packets instead.

use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{mpsc, watch};
use tokio::time::Instant;

/// The size of one read.
const CHUNK_BYTES: usize = 16 << 10;
/// The chunks in flight in one direction of a connection. At this limit the proxy stops reading.
const CHUNKS_MAX: usize = 256;
/// TCP's minimum retransmission timeout.
const RETRANSMISSION_DELAY: Duration = Duration::from_millis(200);

/// The state of one direction of a link.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LinkState {
    Open,
    /// Nothing arrives.
    Silent,
    /// Every chunk is delayed, and one in `lost_one_in` also waits for a retransmission.
    Bad {
        delay: Duration,
        lost_one_in: u64,
    },
    /// Limits the bandwidth of each connection.
    Narrow {
        bytes_per_s: u32,
    },
    /// Existing and new connections are closed.
    Refused,
}

/// The outbound and the inbound direction, seen from the dialling node.
type LinkStates = [LinkState; 2];

/// A proxy from one node to another node or to a service.
pub(crate) struct Link {
    /// The proxy's listening address.
    pub(crate) address: SocketAddr,
    states: watch::Sender<LinkStates>,
}

impl Link {
    pub(crate) async fn new(target: SocketAddr) -> Self {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await;
        let listener = listener.expect("a free port");
        let address = listener.local_addr().expect("bound");
        let (states, receiver) = watch::channel([LinkState::Open; 2]);
        tokio::spawn(async move {
            while let Ok((client, _)) = listener.accept().await {
                let mut states = receiver.clone();
                if is_refused(&states.borrow()) {
                    continue;
                }
                tokio::spawn(async move {
                    tokio::select! {
                        () = forward(client, target, states.clone()) => {}
                        _ = states.wait_for(is_refused) => {}
                    }
                });
            }
        });
        Self { address, states }
    }

    /// Sets the state of both directions.
    pub(crate) fn set(&self, state: LinkState) {
        self.states.send_replace([state; 2]);
    }
}

fn is_refused(states: &LinkStates) -> bool {
    states.contains(&LinkState::Refused)
}

async fn forward(client: TcpStream, target: SocketAddr, states: watch::Receiver<LinkStates>) {
    let Ok(server) = TcpStream::connect(target).await else {
        return;
    };
    for socket in [&client, &server] {
        // Nagle's algorithm would add unintended delays.
        let _ = socket.set_nodelay(true);
    }
    let (client_read, client_write) = client.into_split();
    let (server_read, server_write) = server.into_split();
    tokio::join!(
        copy_bytes(client_read, server_write, states.clone(), 0),
        copy_bytes(server_read, client_write, states, 1),
    );
}

/// Forwards bytes until one end closes.
async fn copy_bytes(
    mut read: OwnedReadHalf,
    mut write: OwnedWriteHalf,
    states: watch::Receiver<LinkStates>,
    side: usize,
) {
    let (sender, mut chunks) = mpsc::channel::<(Instant, Vec<u8>)>(CHUNKS_MAX);
    let mut reader_states = states.clone();
    let reading = async move {
        let mut random = u64::from(read.peer_addr().map_or(1, |peer| peer.port()));
        let mut free_at = Instant::now();
        while wait_while_silent(&mut reader_states, side).await {
            let mut chunk = vec![0; CHUNK_BYTES];
            let Ok(length @ 1..) = read.read(&mut chunk).await else {
                return;
            };
            chunk.truncate(length);
            let state = reader_states.borrow()[side];
            let due = match state {
                LinkState::Narrow { bytes_per_s } => {
                    let transfer_time = Duration::from_secs(length as u64) / bytes_per_s;
                    free_at = free_at.max(Instant::now()) + transfer_time;
                    free_at
                }
                state => Instant::now() + delay(state, &mut random),
            };
            if sender.send((due, chunk)).await.is_err() {
                return;
            }
        }
    };
    let mut writer_states = states;
    let writing = async move {
        while let Some((due, chunk)) = chunks.recv().await {
            tokio::time::sleep_until(due).await;
            if !wait_while_silent(&mut writer_states, side).await
                || write.write_all(&chunk).await.is_err()
            {
                return;
            }
        }
        // The other end may be gone already.
        let _ = write.shutdown().await;
    };
    tokio::join!(reading, writing);
}

/// Waits while the link is silent. Returns `false` when the test has ended.
async fn wait_while_silent(states: &mut watch::Receiver<LinkStates>, side: usize) -> bool {
    states
        .wait_for(|states| states[side] != LinkState::Silent)
        .await
        .is_ok()
}

fn delay(state: LinkState, random: &mut u64) -> Duration {
    let LinkState::Bad { delay, lost_one_in } = state else {
        return Duration::ZERO;
    };
    *random = random
        .wrapping_mul(6_364_136_223_846_793_005)
        .wrapping_add(1_442_695_040_888_963_407);
    let is_lost = (*random >> 33).is_multiple_of(lost_one_in);
    delay
        + if is_lost {
            RETRANSMISSION_DELAY
        } else {
            Duration::ZERO
        }
}

/// The proxies between some nodes.
pub(crate) struct Links(BTreeMap<(u64, u64), Link>);

impl Links {
    /// One for each ordered pair of nodes, all open.
    pub(crate) async fn between(peers: &BTreeMap<u64, SocketAddr>) -> Self {
        let mut links = BTreeMap::new();
        for from in peers.keys() {
            for (to, target) in peers.iter().filter(|(to, _)| *to != from) {
                links.insert((*from, *to), Link::new(*target).await);
            }
        }
        Self(links)
    }

    /// Where `from` dials `to`.
    pub(crate) fn address(&self, from: u64, to: u64) -> SocketAddr {
        self.0[&(from, to)].address
    }

    /// Sets the state of the traffic from `from` to `to`, whichever of them opened the connection.
    pub(crate) fn set(&self, from: u64, to: u64, state: LinkState) {
        self.0[&(from, to)]
            .states
            .send_modify(|states| states[0] = state);
        self.0[&(to, from)]
            .states
            .send_modify(|states| states[1] = state);
    }
}
