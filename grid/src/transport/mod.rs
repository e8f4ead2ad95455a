//! Moves bytes between the nodes of a grid: requests with replies, and streams.
//!
//! ```text
//!   request / open_stream ─► outbound queue ─► writer ══ TCP ══► reader ─► Handler
//!                 reply   ◄─ reader ◄══════════════════ writer ◄─ outbound queue ◄─ Replier
//! ```
//!
//! Every node dials every other node once per [`Lane`], and starts requests and streams only on the connections that it
//! dialled. So simultaneous dials need no tie-break, and no connection is shared. A lost connection is redialled immediately,
//! then with exponential backoff. Meanwhile, requests to that peer fail immediately.
//!
//! Invariants:
//! * A caller waits for a slow peer only if it chooses to; otherwise a full queue is an error.
//! * The frames of one stream arrive in order. Requests are not ordered relative to each other.
//! * The transport delivers a request at most once and never resends it.
//! * The handshake rejects nodes with a different grid ID, cluster settings or version, and nodes that are not (or no longer)
//!   members. A node that wants to join connects as a guest (see [`Transport::visit`]).
//! * A gateway may use only the services that the [`Handler`] allows for gateways.
//!
//! With certificates, all traffic uses mutual TLS; see [`security`].
//!
//! The transport deliberately does not interpret payloads, retry, choose peers, or keep state across connections.

mod acceptor;
mod certificate_check;
mod connection;
mod dialler;
mod error;
mod frame;
mod handler;
mod handshake;
mod lane;
mod link;
mod link_status;
mod outbound;
mod peers;
mod reader;
mod rejection_log;
mod security;
mod stream;
mod tasks;
mod tls_error;
mod visit;
mod window;
mod wire;

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, Weak};
use std::time::Duration;

use bytes::Bytes;
use parking_lot::RwLock;
use tokio::sync::watch;
use tokio_util::sync::{CancellationToken, DropGuard};
use tokio_util::task::TaskTracker;

pub(crate) use connection::{PendingReply, Replier};
pub(crate) use error::TransportError;
pub(crate) use frame::PAYLOAD_BYTES_MAX;
pub(crate) use handler::Handler;
pub(crate) use handshake::{
    ANY_GRID, FINGERPRINT_BYTES_MAX, HandshakeRejection, RejectionReason, Role,
};
pub(crate) use lane::Lane;
pub use link_status::LinkStatus;
pub(crate) use peers::{PeerSpec, PeerTable};
pub(crate) use security::{Security, SecurityError};
pub use security::{certificate_names, gateway_certificate_name};
pub(crate) use stream::{StreamReceiver, StreamSender};
pub(crate) use visit::VisitError;

use acceptor::{Acceptor, gateway_permits, guest_permits};
use connection::Connection;
use dialler::{Dialler, LaneSlot};
use handshake::{ANY_NODE, Hello};
use peers::Peers;
use rejection_log::RejectionLog;

use crate::platform::net;

/// The arguments of [`Transport::start`].
pub(crate) struct TransportOptions {
    /// This node's ID. A gateway uses an ID of its own that no node has.
    pub(crate) node_id: u64,
    /// The role in which this process dials peers.
    pub(crate) role: Role,
    /// Identifies this node's disk.
    pub(crate) incarnation: u64,
    pub(crate) grid_id: u128,
    /// A fingerprint of all settings that must match between nodes; at most [`FINGERPRINT_BYTES_MAX`] bytes.
    pub(crate) fingerprint: String,
    /// The bound socket that other nodes dial; `None` for a process that accepts no connections.
    pub(crate) listener: Option<net::Listener>,
    /// The initial peers to dial and accept; see [`Transport::set_peers`].
    pub(crate) peers: PeerTable,
    /// The TLS and authentication configuration.
    pub(crate) security: Security,
    /// Serves the peers' requests and streams. Dropped when the transport has shut down.
    pub(crate) handler: Arc<dyn Handler>,
}

#[derive(Debug)]
struct Inner {
    own: Hello,
    table: Arc<Peers>,
    peers: RwLock<BTreeMap<u64, Peer>>,
    acceptor: Weak<Acceptor>,
    security: Arc<Security>,
    rejections: Arc<RejectionLog>,
    losses: Arc<watch::Sender<u64>>,
    tasks: TaskTracker,
    stop: CancellationToken,
    // Dropping the last handle stops the tasks. None of the tasks holds `Inner`.
    _stop_on_drop: DropGuard,
}

/// One peer that is dialled.
#[derive(Debug)]
struct Peer {
    spec: PeerSpec,
    slots: [Arc<LaneSlot>; 2],
    // Cancels the peer's diallers and connections.
    stop: CancellationToken,
}

/// A handle to a node's connections. Clones are cheap and share the same state.
#[derive(Clone, Debug)]
pub(crate) struct Transport {
    inner: Arc<Inner>,
}

impl Transport {
    /// Starts to listen and to dial; returns before any peer is connected. Must be called within
    /// a tokio runtime.
    ///
    /// # Errors
    /// The listener cannot be used, or the fingerprint is too long.
    pub(crate) fn start(options: TransportOptions) -> Result<Self, io::Error> {
        let TransportOptions {
            node_id,
            role,
            incarnation,
            grid_id,
            fingerprint,
            listener,
            peers: table,
            security,
            handler,
        } = options;
        if fingerprint.len() > FINGERPRINT_BYTES_MAX {
            return Err(io::Error::new(
                io::ErrorKind::InvalidInput,
                "the settings' fingerprint is too long",
            ));
        }
        let listener = listener.map(net::listen).transpose()?;
        let stop = CancellationToken::new();
        let tasks = TaskTracker::new();
        let rejections = Arc::new(RejectionLog::default());
        let security = Arc::new(security);
        let own = Hello {
            grid_id,
            from: node_id,
            to: ANY_NODE,
            incarnation,
            role,
            lane: Lane::Control,
            fingerprint,
        };
        let peers = Arc::new(Peers::new(table.clone()));
        let acceptor = Arc::new(Acceptor {
            own: own.clone(),
            peers: Arc::clone(&peers),
            handler,
            security: Arc::clone(&security),
            rejections: Arc::clone(&rejections),
            tasks: tasks.clone(),
            stop: stop.clone(),
            accepted: parking_lot::Mutex::default(),
            guests: guest_permits(),
            gateways: gateway_permits(),
        });
        let weak = Arc::downgrade(&acceptor);
        if let Some(listener) = listener {
            tasks.spawn(acceptor.run(listener));
        }
        let stop_on_drop = stop.clone().drop_guard();
        let transport = Self {
            inner: Arc::new(Inner {
                own,
                table: peers,
                peers: RwLock::default(),
                acceptor: weak,
                security,
                rejections,
                losses: Arc::new(watch::Sender::new(0)),
                tasks,
                stop,
                _stop_on_drop: stop_on_drop,
            }),
        };
        transport.set_peers(table);
        Ok(transport)
    }

    /// Replaces the set of peers that this node dials and accepts. Connections to unchanged peers stay open. All others are
    /// closed, in both directions.
    pub(crate) fn set_peers(&self, mut table: PeerTable) {
        let inner = &self.inner;
        table.peers.remove(&inner.own.from);
        inner.table.set(table.clone());
        let mut peers = inner.peers.write();
        peers.retain(|node, peer| {
            let stays = table
                .peers
                .get(node)
                .is_some_and(|spec| spec.addresses == peer.spec.addresses);
            if !stays {
                peer.stop.cancel();
            }
            for slot in &peer.slots {
                slot.close_unauthorised(|incarnation| {
                    let authorised =
                        inner
                            .table
                            .authorise_member(inner.own.from, *node, incarnation);
                    stays && authorised.is_ok()
                });
            }
            stays
        });
        for (node, spec) in table.peers {
            peers
                .entry(node)
                .or_insert_with(|| self.spawn_diallers(node, spec));
        }
        drop(peers);
        if let Some(acceptor) = inner.acceptor.upgrade() {
            acceptor.close_unauthorised();
        }
    }

    fn spawn_diallers(&self, node: u64, spec: PeerSpec) -> Peer {
        let inner = &self.inner;
        let stop = inner.stop.child_token();
        let slots = Lane::ALL.map(|lane| {
            let slot = Arc::new(LaneSlot::default());
            let dialler = Dialler {
                addresses: spec.addresses.clone(),
                hello: Hello {
                    to: node,
                    lane,
                    ..inner.own.clone()
                },
                peers: Arc::clone(&inner.table),
                security: Arc::clone(&inner.security),
                slot: Arc::clone(&slot),
                losses: Arc::clone(&inner.losses),
                rejections: Arc::clone(&inner.rejections),
                tasks: inner.tasks.clone(),
                stop: stop.clone(),
            };
            inner.tasks.spawn(dialler.run());
            slot
        });
        Peer { spec, slots, stop }
    }

    /// Sends a request to `service` on a peer and waits up to `timeout` for the reply. Dropping the future cancels the request
    /// locally; the peer may still execute it.
    ///
    /// # Errors
    /// See [`TransportError`]. [`TransportError::may_have_been_sent`] returns whether the peer may have received the request.
    pub(crate) async fn request(
        &self,
        peer: u64,
        lane: Lane,
        service: u8,
        payload: Bytes,
        timeout: Duration,
    ) -> Result<Bytes, TransportError> {
        let reply = self.send_request(peer, lane, service, payload)?;
        let replied = tokio::time::timeout(timeout, reply).await;
        replied.unwrap_or(Err(TransportError::Timeout { peer }))
    }

    /// Like [`Self::request`], for callers that apply their own timeout.
    ///
    /// # Errors
    /// See [`TransportError`]; the request was not sent.
    pub(crate) fn send_request(
        &self,
        peer: u64,
        lane: Lane,
        service: u8,
        payload: Bytes,
    ) -> Result<PendingReply, TransportError> {
        self.connection(peer, lane)?.request(service, payload)
    }

    /// Opens a stream to `service` on a peer, with `header` in the opening frame. Returns without waiting for the peer; if the
    /// peer rejects the stream, the receiver reports that. The sender must do its own flow control, with a window well below
    /// [`stream::STREAM_QUEUE_MAX`] messages.
    ///
    /// # Errors
    /// See [`TransportError`]; nothing was sent.
    pub(crate) fn open_stream(
        &self,
        peer: u64,
        lane: Lane,
        service: u8,
        header: Bytes,
    ) -> Result<(StreamSender, StreamReceiver), TransportError> {
        self.connection(peer, lane)?.open_stream(service, header)
    }

    /// Whether the control lane to the peer is currently connected.
    pub(crate) fn is_reachable(&self, peer: u64) -> bool {
        self.connection(peer, Lane::Control).is_ok()
    }

    /// Whether the lane is connected, and the peer has answered on it within about a second.
    pub(crate) fn is_responsive(&self, peer: u64, lane: Lane) -> bool {
        self.connection(peer, lane)
            .is_ok_and(|connection| connection.link().is_responsive())
    }

    /// Whether the peer is responsive, and its build reports routes and forwards requests.
    pub(crate) fn can_forward(&self, peer: u64) -> bool {
        self.connection(peer, Lane::Control)
            .is_ok_and(|connection| {
                connection.link().is_responsive() && connection.link().can_forward()
            })
    }

    /// The shortest recent round trip to a connected peer.
    pub(crate) fn distance(&self, peer: u64) -> Option<Duration> {
        self.connection(peer, Lane::Control).ok()?.link().distance()
    }

    pub(crate) fn links(&self) -> Vec<LinkStatus> {
        let peers = self.inner.peers.read();
        peers
            .iter()
            .map(|(node, peer)| LinkStatus::of(*node, &peer.slots))
            .collect()
    }

    /// A counter that changes whenever any connection that this node dialled is lost.
    pub(crate) fn losses(&self) -> watch::Receiver<u64> {
        self.inner.losses.subscribe()
    }

    /// The peers whose control lane is not connected.
    pub(crate) fn unreachable(&self) -> Vec<u64> {
        let peers: Vec<u64> = self.inner.peers.read().keys().copied().collect();
        peers
            .into_iter()
            .filter(|peer| !self.is_reachable(*peer))
            .collect()
    }

    /// Why either side rejected the last attempt to connect to the peer. `None` if the peer is connected or has not been
    /// reached yet.
    pub(crate) fn rejection(&self, peer: u64) -> Option<HandshakeRejection> {
        self.inner
            .peers
            .read()
            .get(&peer)?
            .slots
            .iter()
            .find_map(|slot| slot.rejection())
    }

    /// Sets whether gateways without certificates must prove that they know the grid's secret.
    pub(crate) fn require_gateway_secret(&self, is_demanded: bool) {
        self.inner.security.require_secret(is_demanded);
    }

    pub(crate) fn is_encrypted(&self) -> bool {
        self.inner.security.is_encrypted()
    }

    /// The number of connections, by reason, that either side rejected or that were dropped as not coming from a node.
    pub(crate) fn rejection_counts(&self) -> BTreeMap<String, u64> {
        self.inner.rejections.counts()
    }

    /// Closes every connection and waits for all tasks to end. Queued frames are dropped, and open requests and streams end
    /// with an error. May be called on any handle, and more than once.
    pub(crate) async fn shutdown(&self) {
        self.inner.stop.cancel();
        self.inner.tasks.close();
        self.inner.tasks.wait().await;
    }

    fn connection(&self, peer: u64, lane: Lane) -> Result<Arc<Connection>, TransportError> {
        if self.inner.stop.is_cancelled() {
            return Err(TransportError::ShutDown);
        }
        let peers = self.inner.peers.read();
        let known = peers
            .get(&peer)
            .ok_or(TransportError::UnknownPeer { peer })?;
        known.slots[usize::from(lane.code())]
            .connection()
            .ok_or(TransportError::Unreachable { peer })
    }
}
