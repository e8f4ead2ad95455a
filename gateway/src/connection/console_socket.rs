//! `/admin/live`: sends the grid's overview to an open console.
//!
//! Browsers cannot set headers on a WebSocket, and a URL would reach logs, so the token is the client's first message. The
//! server sends nothing before it. A slow console skips overviews; none is queued. The path is below `/admin/`, so that a proxy which
//! blocks the admin routes blocks it too.

use std::net::IpAddr;
use std::time::Duration;

use axum::body::Body;
use axum::http::Request;
use futures_util::{SinkExt, StreamExt};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::time::timeout;
use tokio_tungstenite::WebSocketStream;
use tokio_tungstenite::tungstenite::Message;
use tokio_tungstenite::tungstenite::protocol::{CloseFrame, Role, WebSocketConfig};

use super::http::HttpResult;
use super::transport::Transport;
use super::upgrade::{self, ConnectionPermit};
use crate::admin::AdminAccess;
use crate::auth::PeerAddress;
use crate::edge::Peer;
use crate::shared::{Shared, SharedState};

/// How long a client may take to send the token, or to read an overview.
const CLIENT_WAIT: Duration = Duration::from_secs(10);
const MESSAGE_BYTES_MAX: usize = 256;
/// The console asks for the token again after this code, and reconnects after any other.
const WRONG_TOKEN: u16 = 4_401;
const TRY_AGAIN: u16 = 1_013;

pub(crate) async fn upgrade(shared: SharedState, mut request: Request<Body>) -> HttpResult {
    shared.admin()?;
    let accept = upgrade::check(&shared, &request)?;
    let peer = request.extensions().get::<PeerAddress>().copied();
    let address = shared.identity.address_of(peer, request.headers());
    let extensions = request.extensions_mut();
    let permits = (
        extensions.remove::<ConnectionPermit>(),
        extensions.remove::<Peer>(),
    );
    let upgraded = hyper::upgrade::on(&mut request);
    shared.tasks.clone().spawn_until_stop(async move {
        let _permits = permits;
        match upgraded.await.ok().and_then(upgrade::transport) {
            Some((Transport::Plain(stream), read)) => {
                Box::pin(run(&shared, stream, read, address)).await
            }
            Some((Transport::Tls(stream), read)) => {
                Box::pin(run(&shared, stream, read, address)).await
            }
            None => {}
        }
    });
    Ok(upgrade::switching_protocols(&accept))
}

async fn run<S: AsyncRead + AsyncWrite + Unpin>(
    shared: &Shared,
    stream: S,
    read: Vec<u8>,
    address: IpAddr,
) {
    let config = WebSocketConfig::default()
        .read_buffer_size(MESSAGE_BYTES_MAX)
        .max_message_size(Some(MESSAGE_BYTES_MAX))
        .max_frame_size(Some(MESSAGE_BYTES_MAX));
    let mut socket =
        WebSocketStream::from_partially_read(stream, read, Role::Server, Some(config)).await;
    if let Some((code, reason)) = serve(shared, &mut socket, address).await {
        let frame = CloseFrame {
            code: code.into(),
            reason: reason.into(),
        };
        // The client may be gone.
        let _ = timeout(CLIENT_WAIT, socket.close(Some(frame))).await;
    }
}

/// Returns the close code and its reason, or `None` if the client has left.
async fn serve<S: AsyncRead + AsyncWrite + Unpin>(
    shared: &Shared,
    socket: &mut WebSocketStream<S>,
    address: IpAddr,
) -> Option<(u16, &'static str)> {
    let admin = shared.admin.as_ref()?;
    let first = timeout(CLIENT_WAIT, socket.next()).await.ok()??.ok()?;
    let (token, audit) = (first.to_text().unwrap_or_default(), &shared.identity.audit);
    let denial = match admin.authenticate(Some(token)) {
        Ok(operator) => {
            audit.console_opened(address, &operator.name);
            tokio::select! {
                biased;
                denial = admin.revoked(token) => denial,
                end = send_overviews(admin, socket) => return end,
            }
        }
        Err(denial) => denial,
    };
    let (reason, name) = (denial.reason, denial.operator.as_deref());
    audit.record_admin_rejection(address, reason.as_str(), name, "GET /admin/live");
    Some((WRONG_TOKEN, reason.message()))
}

async fn send_overviews<S: AsyncRead + AsyncWrite + Unpin>(
    admin: &AdminAccess,
    socket: &mut WebSocketStream<S>,
) -> Option<(u16, &'static str)> {
    let Some(backend) = admin.console.get() else {
        return Some((TRY_AGAIN, "the node is starting"));
    };
    let Ok(_permit) = admin.console_permits.try_acquire() else {
        return Some((
            TRY_AGAIN,
            "this node has reached its limit of consoles; use another node",
        ));
    };
    let mut overviews = (backend.subscribe)();
    loop {
        tokio::select! {
            changed = overviews.changed() => changed.ok()?,
            // The client sends no message after its token. The library answers its pings.
            message = socket.next() => match message?.ok()? {
                Message::Ping(_) | Message::Pong(_) => continue,
                _ => return Some((1_000, "")),
            },
        }
        let overview = Message::text(&**overviews.borrow_and_update());
        timeout(CLIENT_WAIT, socket.send(overview))
            .await
            .ok()?
            .ok()?;
    }
}
