//! Accepts the connections that other nodes dial.
//!
//! The number of connections is bounded:
//!
//! * At most [`HANDSHAKES_MAX`] handshakes are in progress at a time.
//! * Each member has one connection per lane. A newer connection replaces the older one, whose other end must be gone.
//! * At most [`GUESTS_MAX`] guests (non-members) are connected, each for at most [`GUEST_TIME`].
//! * Gateways have at most [`GATEWAY_CONNECTIONS_MAX`] connections in total. They may use only the services
//!   that the handler allows for gateways.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use parking_lot::Mutex;
use tokio::sync::Semaphore;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use super::connection::{Connection, Replier};
use super::handler::Handler;
use super::handshake::{HANDSHAKE_TIMEOUT, HandshakeError, Hello, Role, receive};
use super::lane::Lane;
use super::peers::Peers;
use super::rejection_log::RejectionLog;
use super::security::Security;
use super::stream::{StreamReceiver, StreamSender};
use super::tasks::spawn_tasks;
use super::wire;
use crate::platform::net::{TcpListener, TcpStream};

/// The maximum number of handshakes in progress. Further connections are dropped immediately.
const HANDSHAKES_MAX: usize = 64;
/// The maximum number of connected guests. Further guests are dropped immediately.
const GUESTS_MAX: usize = 16;
/// The maximum number of gateway connections; each gateway has one per lane. Further connections are dropped immediately.
const GATEWAY_CONNECTIONS_MAX: usize = 256;
/// The maximum lifetime of a guest's connection.
const GUEST_TIME: Duration = Duration::from_secs(30);
/// The delay after `accept` fails, for example for lack of file descriptors.
const ACCEPT_RETRY: Duration = Duration::from_millis(100);

/// The state of the task that accepts connections.
pub(super) struct Acceptor {
    /// This node's handshake message.
    pub(super) own: Hello,
    pub(super) peers: Arc<Peers>,
    pub(super) handler: Arc<dyn Handler>,
    pub(super) security: Arc<Security>,
    pub(super) rejections: Arc<RejectionLog>,
    pub(super) tasks: TaskTracker,
    pub(super) stop: CancellationToken,
    pub(super) accepted: Mutex<BTreeMap<(u64, Lane), AcceptedConnection>>,
    pub(super) guests: Arc<Semaphore>,
    pub(super) gateways: Arc<Semaphore>,
}

/// A member's connection, with the incarnation (disk ID) from its handshake.
pub(super) struct AcceptedConnection {
    incarnation: u64,
    connection: Arc<Connection>,
}

pub(super) fn guest_permits() -> Arc<Semaphore> {
    Arc::new(Semaphore::new(GUESTS_MAX))
}

pub(super) fn gateway_permits() -> Arc<Semaphore> {
    Arc::new(Semaphore::new(GATEWAY_CONNECTIONS_MAX))
}

impl Acceptor {
    /// Runs until the transport stops.
    pub(super) async fn run(self: Arc<Self>, listener: TcpListener) {
        let handshakes = Arc::new(Semaphore::new(HANDSHAKES_MAX));
        let stop = self.stop.clone();
        let accept = async {
            loop {
                match listener.accept().await {
                    Ok((stream, _)) => {
                        let Ok(permit) = Arc::clone(&handshakes).try_acquire_owned() else {
                            self.rejections.dropped("too_many");
                            continue;
                        };
                        let acceptor = Arc::clone(&self);
                        self.tasks.spawn(async move {
                            let stop = acceptor.stop.clone();
                            let _ = stop
                                .run_until_cancelled(acceptor.handle_connection(stream))
                                .await;
                            drop(permit);
                        });
                    }
                    Err(error) => {
                        tracing::warn!(%error, "could not accept a connection");
                        tokio::time::sleep(ACCEPT_RETRY).await;
                    }
                }
            }
        };
        let _: Option<()> = stop.run_until_cancelled(accept).await;
    }

    async fn handle_connection(&self, stream: TcpStream) {
        let handshake = async {
            let mut wire = wire::accepted(stream, &self.security).await?;
            let identity = wire.identity();
            let authorise = |hello: &Hello| {
                self.security.check_dialler(&identity, hello)?;
                self.peers.authorise(self.own.from, hello)
            };
            let hello = receive(&mut wire, &self.own, authorise).await?;
            Ok((hello, wire))
        };
        match timeout(HANDSHAKE_TIMEOUT, handshake).await {
            Ok(Ok((hello, wire))) if hello.role == Role::Guest => self.serve_guest(&hello, wire),
            Ok(Ok((hello, wire))) if hello.role == Role::Gateway => {
                self.serve_gateway(&hello, wire)
            }
            Ok(Ok((hello, wire))) => {
                let connection = Connection::new(hello.from, hello.lane, self.stop.child_token());
                let older = self.accepted.lock().insert(
                    (hello.from, hello.lane),
                    AcceptedConnection {
                        incarnation: hello.incarnation,
                        connection: Arc::clone(&connection),
                    },
                );
                if let Some(older) = older {
                    older.connection.close();
                }
                spawn_tasks(
                    &connection,
                    wire,
                    Some(Arc::clone(&self.handler)),
                    &self.tasks,
                );
            }
            Ok(Err(HandshakeError::RefusedHere { rejection, peer })) => {
                self.rejections.rejected_locally(peer, &rejection);
            }
            Ok(Err(HandshakeError::Garbage)) => self.rejections.dropped("garbage"),
            Ok(Err(HandshakeError::RefusedThere(rejection))) => {
                self.rejections.rejected_by_peer(None, &rejection);
            }
            Ok(Err(HandshakeError::Io(_))) => self.rejections.dropped("incomplete"),
            Err(_) => self.rejections.dropped("timeout"),
        }
    }

    /// Serves a guest, which may use only the guest services.
    fn serve_guest(&self, hello: &Hello, wire: wire::PeerSocket) {
        let Ok(permit) = Arc::clone(&self.guests).try_acquire_owned() else {
            self.rejections.dropped("too_many");
            return;
        };
        let connection = Connection::new(hello.from, hello.lane, self.stop.child_token());
        connection.mark_guest();
        let handler = Arc::new(GuestHandler(Arc::clone(&self.handler)));
        spawn_tasks(&connection, wire, Some(handler), &self.tasks);
        self.tasks.spawn(async move {
            // Close the connection whether the guest left or timed out.
            let _ = timeout(GUEST_TIME, connection.closed()).await;
            connection.close();
            drop(permit);
        });
    }

    /// Serves a gateway until its connection closes.
    fn serve_gateway(&self, hello: &Hello, wire: wire::PeerSocket) {
        let Ok(permit) = Arc::clone(&self.gateways).try_acquire_owned() else {
            self.rejections.dropped("too_many");
            return;
        };
        let connection = Connection::new(hello.from, hello.lane, self.stop.child_token());
        connection.mark_guest();
        let handler = Arc::new(GatewayHandler {
            handler: Arc::clone(&self.handler),
            rejections: Arc::clone(&self.rejections),
        });
        spawn_tasks(&connection, wire, Some(handler), &self.tasks);
        self.tasks.spawn(async move {
            connection.closed().await;
            drop(permit);
        });
    }

    /// Closes the connections of nodes that are no longer members.
    pub(super) fn close_unauthorised(&self) {
        self.accepted.lock().retain(|(node, _), accepted| {
            let authorised =
                self.peers
                    .authorise_member(self.own.from, *node, accepted.incarnation);
            if authorised.is_err() {
                accepted.connection.close();
            }
            authorised.is_ok() && !accepted.connection.is_closed()
        });
    }
}

/// Restricts a guest to [`Handler::on_visit`].
struct GuestHandler(Arc<dyn Handler>);

impl Handler for GuestHandler {
    fn on_request(&self, from: u64, service: u8, payload: Bytes, reply: Replier) {
        self.0.on_visit(from, service, payload, reply);
    }

    fn on_stream(&self, _: u64, _: u8, _: Bytes, _: StreamSender, _: StreamReceiver) {}
}

/// Restricts a gateway to the allowed services. A forbidden request or stream gets no reply and is counted.
struct GatewayHandler {
    handler: Arc<dyn Handler>,
    rejections: Arc<RejectionLog>,
}

impl Handler for GatewayHandler {
    fn on_request(&self, from: u64, service: u8, payload: Bytes, reply: Replier) {
        if self.handler.may_gateway_request(service) {
            self.handler.on_request(from, service, payload, reply);
        } else {
            self.rejections.forbidden(from, service);
        }
    }

    fn on_stream(
        &self,
        from: u64,
        service: u8,
        header: Bytes,
        sender: StreamSender,
        receiver: StreamReceiver,
    ) {
        if self.handler.may_gateway_follow(service) {
            self.handler
                .on_stream(from, service, header, sender, receiver);
        } else {
            self.rejections.forbidden(from, service);
        }
    }
}
