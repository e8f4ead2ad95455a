//! The upgrade of an HTTP request to a WebSocket.

use std::pin::pin;
use std::sync::Arc;

use axum::body::Body;
use axum::extract::State;
use axum::http::{HeaderMap, Method, Request, StatusCode, header};
use axum::response::{IntoResponse, Response};
use grid::CommandClass;
use hyper::upgrade::Upgraded;
use hyper_util::rt::TokioIo;
use tokio::net::TcpStream;
use tokio::sync::OwnedSemaphorePermit;
use tokio_rustls::server::TlsStream;
use tokio_tungstenite::tungstenite::handshake::derive_accept_key;

use super::admission::Class;
use super::http::Problem;
use super::http::problem::problem;
use super::session;
use super::transport::Transport;
use crate::auth::PeerAddress;
use crate::edge::exchange::TimedSocket;
use crate::edge::{Peer, Quota};
use crate::failure::Failure;
use crate::lineage;
use crate::protocol::SUBPROTOCOL;
use crate::protocol::code::ErrorCode;
use crate::shared::Shared;

/// One of the `connections_max` connection slots, released when the last clone is dropped.
#[derive(Clone, Debug)]
pub(crate) struct ConnectionPermit(pub(crate) Arc<OwnedSemaphorePermit>);

/// Handles `GET /v1/ws`.
pub(crate) async fn upgrade(
    State(shared): State<Arc<Shared>>,
    mut request: Request<Body>,
) -> Result<Response, Problem> {
    let accept = check(&shared, &request)?;
    let peer = request.extensions().get::<PeerAddress>().copied();
    let address = shared.identity.address_of(peer, request.headers());
    let query = request.uri().query();
    let identifying = shared
        .identity
        .authenticate_upgrade(request.headers(), query, address);
    let caller = identifying.await?;
    // A ticket's holder was admitted a moment ago, and would need a new ticket and a new handshake after a rejection.
    let mut parameters = query.unwrap_or_default().split('&');
    if !parameters.any(|one| one.starts_with("ticket=")) {
        let class = Class::of(CommandClass::New, !caller.is_anonymous);
        let user = Some(caller.user);
        shared.admission.admit(class, user, &shared.edge.rng)?;
    }
    let peer = request.extensions_mut().remove::<Peer>();
    let quota = match &peer {
        Some(peer) => shared.edge.socket(peer, &caller)?,
        None => Quota::default(),
    };
    let offers_subprotocol = request
        .headers()
        .contains_key(header::SEC_WEBSOCKET_PROTOCOL);
    let permit = request.extensions_mut().remove::<ConnectionPermit>();
    let upgraded = hyper::upgrade::on(&mut request);
    let (tasks, lineage) = (
        shared.tasks.clone(),
        [(lineage::HEADER, shared.lineage.clone())],
    );
    tasks.spawn(async move {
        let _permits = (permit, peer);
        let Ok(upgraded) = upgraded.await else {
            return;
        };
        let Some((transport, read)) = transport(upgraded) else {
            tracing::error!("an upgraded connection has an unexpected socket type");
            return;
        };
        let serving = pin!(session::run(
            Arc::clone(&shared),
            transport,
            read,
            (caller, quota)
        ));
        shared
            .admission
            .queue
            .run(serving, || Class::Connected)
            .await;
    });
    let protocol = offers_subprotocol.then_some([(header::SEC_WEBSOCKET_PROTOCOL, SUBPROTOCOL)]);
    Ok((protocol, lineage, switching_protocols(&accept)).into_response())
}

pub(super) fn switching_protocols(accept: &str) -> Response {
    let headers = [
        (header::CONNECTION, "Upgrade"),
        (header::UPGRADE, "websocket"),
        (header::SEC_WEBSOCKET_ACCEPT, accept),
    ];
    (StatusCode::SWITCHING_PROTOCOLS, headers).into_response()
}

/// Recovers the underlying stream, and the bytes that were read after the upgrade request.
pub(super) fn transport(upgraded: Upgraded) -> Option<(Transport, Vec<u8>)> {
    let upgraded = match upgraded.downcast::<TokioIo<TimedSocket<TcpStream>>>() {
        Ok(parts) => {
            let transport = Transport::Plain(parts.io.into_inner().into_inner());
            return Some((transport, parts.read_buf.to_vec()));
        }
        Err(upgraded) => upgraded,
    };
    let parts = upgraded.downcast::<TokioIo<TimedSocket<Box<TlsStream<TcpStream>>>>>();
    let parts = parts.ok()?;
    let transport = Transport::Tls(parts.io.into_inner().into_inner());
    Some((transport, parts.read_buf.to_vec()))
}

/// Checks the handshake and returns the value for `Sec-WebSocket-Accept`.
pub(super) fn check(shared: &Shared, request: &Request<Body>) -> Result<String, Problem> {
    let headers = request.headers();
    let is_upgrade = request.method() == Method::GET
        && has_token(headers, &header::CONNECTION, "upgrade")
        && has_token(headers, &header::UPGRADE, "websocket");
    if !is_upgrade {
        return Err(upgrade_required("this route needs a WebSocket upgrade"));
    }
    let peer = request.extensions().get::<PeerAddress>().copied();
    if !shared.identity.admits_origin(peer, request.uri(), headers) {
        return Err(Failure::new(
            ErrorCode::Forbidden,
            "WebSocket connections from this origin are not allowed; see gateway.identity.allowed_origins",
        )
        .into());
    }
    if headers
        .get(header::SEC_WEBSOCKET_VERSION)
        .map(|v| v.as_bytes())
        != Some(b"13")
    {
        return Err(upgrade_required("the WebSocket version must be 13"));
    }
    if headers.contains_key(header::SEC_WEBSOCKET_PROTOCOL)
        && !has_token(headers, &header::SEC_WEBSOCKET_PROTOCOL, SUBPROTOCOL)
    {
        return Err(Failure::bad_request("the subprotocol must be grid.v1.json").into());
    }
    let key = headers
        .get(header::SEC_WEBSOCKET_KEY)
        .ok_or_else(|| Failure::bad_request("Sec-WebSocket-Key is missing"))?;
    Ok(derive_accept_key(key.as_bytes()))
}

fn upgrade_required(reason: &'static str) -> Problem {
    let headers = [
        (header::UPGRADE, "websocket"),
        (header::SEC_WEBSOCKET_VERSION, "13"),
    ];
    let response = problem(StatusCode::UPGRADE_REQUIRED, &Failure::bad_request(reason));
    Problem::other((headers, response).into_response())
}

fn has_token(headers: &HeaderMap, name: &header::HeaderName, token: &str) -> bool {
    headers
        .get_all(name)
        .iter()
        .filter_map(|value| value.to_str().ok())
        .flat_map(|value| value.split(','))
        .any(|part| part.trim().eq_ignore_ascii_case(token))
}
