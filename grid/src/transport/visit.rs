//! A visit: a single request to a node by its address, from a process that is not a member or does not know the members' IDs. A
//! gateway connects in the gateway role, and any other process as a guest.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use tokio::time::timeout;

use super::Transport;
use super::connection::Connection;
use super::error::TransportError;
use super::handshake::{
    ANY_NODE, HANDSHAKE_TIMEOUT, HandshakeError, HandshakeRejection, Hello, Role, introduce,
};
use super::lane::Lane;
use super::tasks::spawn_tasks;
use super::tls_error::explain;
use super::wire;

/// Why a visit got no reply.
#[derive(Debug, thiserror::Error)]
pub(crate) enum VisitError {
    /// One side rejected the handshake. Do not retry until the cause is fixed.
    #[error("{0}")]
    Refused(HandshakeRejection),
    /// No node currently responds at the address. Retry.
    #[error("no node answers at {address}: {why}")]
    Unreachable {
        address: String,
        /// The underlying error, as text.
        why: String,
    },
}

impl Transport {
    /// Sends one request to `service` on the node at `address`. A gateway connects as a gateway, and a node as a guest.
    pub(crate) async fn visit(
        &self,
        address: &str,
        service: u8,
        payload: Bytes,
        wait: Duration,
    ) -> Result<Bytes, VisitError> {
        Ok(self
            .visit_with_settings(address, service, payload, wait)
            .await?
            .0)
    }

    /// Like [`Self::visit`], and also returns the fingerprint of the node's cluster settings.
    pub(crate) async fn visit_with_settings(
        &self,
        address: &str,
        service: u8,
        payload: Bytes,
        wait: Duration,
    ) -> Result<(Bytes, String), VisitError> {
        let unreachable = |why: String| VisitError::Unreachable {
            address: address.to_owned(),
            why,
        };
        let hello = Hello {
            to: ANY_NODE,
            role: match self.inner.own.role {
                Role::Gateway => Role::Gateway,
                Role::Member | Role::Guest => Role::Guest,
            },
            lane: Lane::Control,
            ..self.inner.own.clone()
        };
        let connecting = async {
            let mut wire = wire::dial(address, &self.inner.security).await?;
            let introduced = introduce(&mut wire, &hello).await;
            let answer = introduced.map_err(|error| match error {
                HandshakeError::Io(error) => explain(error, &format!("the node at {address}")),
                other => other,
            })?;
            let proven = wire.identity().check(answer.from);
            proven.map_err(|rejection| HandshakeError::RefusedHere {
                rejection,
                peer: Some(answer.from),
            })?;
            Ok((wire, answer))
        };
        let connected = timeout(HANDSHAKE_TIMEOUT, connecting).await;
        let (wire, answer) = match connected {
            Ok(Ok(connected)) => connected,
            Ok(Err(
                HandshakeError::RefusedHere { rejection, .. }
                | HandshakeError::RefusedThere(rejection),
            )) => return Err(VisitError::Refused(rejection)),
            Ok(Err(error)) => return Err(unreachable(error.to_string())),
            Err(_) => return Err(unreachable("the request timed out".to_owned())),
        };
        let connection = Connection::new(answer.from, hello.lane, self.inner.stop.child_token());
        connection.mark_guest();
        spawn_tasks(&connection, wire, None, &self.inner.tasks);
        let pending = async { Arc::clone(&connection).request(service, payload)?.await };
        let reply = timeout(wait, pending).await;
        let reply = reply.unwrap_or(Err(TransportError::Timeout { peer: answer.from }));
        connection.close();
        let reply = reply.map_err(|error| unreachable(error.to_string()))?;
        Ok((reply, answer.fingerprint))
    }
}
