//! The handshake that two nodes exchange before the first frame, and the reasons for rejecting a connection.
//!
//! ```text
//!   dialler  ─► magic 8 | version u16 | len u16 | body: grid id, from, to, incarnation, role, lane, fingerprint
//!   acceptor ─► magic 8 | version u16 | len u16 | body: 0, the same from the other side
//!                                              or body: reason u8 | text
//! ```
//!
//! Both sides validate every field, so neither depends on the other's checks. The prefix and the layout of a rejection are the
//! same in all versions, so that nodes of different versions can report the mismatch to each other.
//!
//! A *guest* is a node that is not a member yet, or does not know the members. It gets one short-lived connection, on which it
//! may request to join. It need not know the ID of the node that it dials.
//!
//! A *gateway* is not a node and never becomes one. It sends requests on behalf of clients, and only to the services that
//! [`super::Handler::may_gateway_request`] allows. It need not know the grid ID, the ID of the node that it dials, or the
//! cluster settings. A build that predates the role treats a gateway as a member and rejects its ID.
//!
//! The handshake does not authenticate the peer. The layer that secures the stream does that (see [`super::wire`]).

use std::io;
use std::time::Duration;

use bytes::{Buf, BufMut};
use grid_config::ClusterSettings;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};

use super::lane::Lane;

/// The handshake timeout, on both sides.
pub(super) const HANDSHAKE_TIMEOUT: Duration = Duration::from_millis(3_000);
const MAGIC: [u8; 8] = *b"gridnode";
/// Incremented whenever the frame format or the handshake body changes.
pub(super) const PROTOCOL_VERSION: u16 = 3;
/// The wildcard node ID that a guest or a gateway sends when it does not know the ID of the node it dials.
pub(super) const ANY_NODE: u64 = 0;
/// The wildcard grid ID that a gateway sends when it does not know the grid's ID.
pub(crate) const ANY_GRID: u128 = 0;
const PREFIX_BYTES: usize = 12;
/// The maximum size of a handshake body, in either direction.
const BODY_BYTES_MAX: usize = 1024;
/// The maximum size of the cluster settings' fingerprint.
pub(crate) const FINGERPRINT_BYTES_MAX: usize = 256;
/// The maximum size of a rejection's text.
const DETAIL_BYTES_MAX: usize = 512;
const WELCOME: u8 = 0;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum RejectionReason {
    /// The nodes speak different versions of the transport.
    Version,
    /// The nodes belong to different grids.
    GridId,
    /// The address leads to a different node than the dialler expected.
    WrongNode,
    /// The dialling node is not a member of the grid.
    UnknownNode,
    /// The nodes' cluster settings differ.
    Fingerprint,
    /// The node's incarnation (disk ID) differs from the one that the grid has recorded.
    Incarnation,
    /// The node was permanently removed from the grid.
    Removed,
    /// The peer's certificate is missing, not signed by the CA, expired, or issued to another node.
    Certificate,
    /// One side speaks TLS and the other does not.
    Plaintext,
    /// The message starts like a handshake but cannot be parsed.
    Malformed,
    /// A reason this build does not know.
    Other,
}

impl RejectionReason {
    /// A short stable name, for metrics.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Version => "version",
            Self::GridId => "grid_id",
            Self::WrongNode => "wrong_node",
            Self::UnknownNode => "unknown_node",
            Self::Fingerprint => "fingerprint",
            Self::Incarnation => "incarnation",
            Self::Removed => "removed",
            Self::Certificate => "certificate",
            Self::Plaintext => "plaintext",
            Self::Malformed => "malformed",
            Self::Other => "other",
        }
    }

    fn code(self) -> u8 {
        match self {
            Self::Version => 1,
            Self::GridId => 2,
            Self::WrongNode => 3,
            Self::UnknownNode => 4,
            Self::Fingerprint => 5,
            Self::Malformed => 6,
            Self::Incarnation => 20,
            Self::Removed => 21,
            Self::Certificate => 30,
            Self::Plaintext => 31,
            Self::Other => 255,
        }
    }

    fn from_code(code: u8) -> Self {
        match code {
            1 => Self::Version,
            2 => Self::GridId,
            3 => Self::WrongNode,
            4 => Self::UnknownNode,
            5 => Self::Fingerprint,
            6 => Self::Malformed,
            20 => Self::Incarnation,
            21 => Self::Removed,
            30 => Self::Certificate,
            31 => Self::Plaintext,
            _ => Self::Other,
        }
    }
}

/// A rejected handshake, with the details that an operator needs to fix the cause.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{detail}")]
pub(crate) struct HandshakeRejection {
    pub(crate) reason: RejectionReason,
    /// An explanation for the operator.
    pub(crate) detail: String,
}

impl HandshakeRejection {
    pub(super) fn new(reason: RejectionReason, detail: impl Into<String>) -> Self {
        Self {
            reason,
            detail: detail.into(),
        }
    }
}

#[derive(Debug, thiserror::Error)]
pub(super) enum HandshakeError {
    /// This side rejected the connection.
    #[error("refused: {rejection}")]
    RefusedHere {
        rejection: HandshakeRejection,
        /// The node ID that the peer claims, if it could be parsed.
        peer: Option<u64>,
    },
    /// The peer rejected the connection.
    #[error("refused by the peer: {0}")]
    RefusedThere(HandshakeRejection),
    /// The other end does not speak this protocol at all.
    #[error("the peer does not speak the nodes' protocol")]
    Garbage,
    /// The connection broke.
    #[error("the connection broke: {0}")]
    Io(#[from] io::Error),
}

/// The role in which the dialling side connects.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Role {
    /// A node of the grid.
    Member,
    /// A node that is not a member yet, or does not know the other members.
    Guest,
    /// A process that sends requests on behalf of clients.
    Gateway,
}

impl Role {
    fn code(self) -> u8 {
        match self {
            Self::Member => 0,
            Self::Guest => 1,
            Self::Gateway => 2,
        }
    }

    fn from_code(code: u8) -> Option<Self> {
        let all = [Self::Member, Self::Guest, Self::Gateway];
        all.into_iter().find(|role| role.code() == code)
    }
}

/// The handshake message: the sender's identity and the node that it expects to reach.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Hello {
    pub(super) grid_id: u128,
    pub(super) from: u64,
    pub(super) to: u64,
    /// Identifies the sender's disk.
    pub(super) incarnation: u64,
    pub(super) role: Role,
    pub(super) lane: Lane,
    pub(super) fingerprint: String,
}

impl Hello {
    fn put(&self, out: &mut Vec<u8>) {
        out.put_u128_le(self.grid_id);
        out.put_u64_le(self.from);
        out.put_u64_le(self.to);
        out.put_u64_le(self.incarnation);
        out.put_u8(self.role.code());
        out.put_u8(self.lane.code());
        let length = u16::try_from(self.fingerprint.len())
            .expect("the fingerprint was checked against FINGERPRINT_BYTES_MAX at start");
        out.put_u16_le(length);
        out.put_slice(self.fingerprint.as_bytes());
    }

    fn parse(mut body: &[u8]) -> Option<Self> {
        let grid_id = body.try_get_u128_le().ok()?;
        let from = body.try_get_u64_le().ok()?;
        let to = body.try_get_u64_le().ok()?;
        let incarnation = body.try_get_u64_le().ok()?;
        let role = Role::from_code(body.try_get_u8().ok()?)?;
        let lane = Lane::from_code(body.try_get_u8().ok()?)?;
        let length = usize::from(body.try_get_u16_le().ok()?);
        if length > FINGERPRINT_BYTES_MAX || body.len() != length {
            return None;
        }
        let fingerprint = String::from_utf8(body.to_vec()).ok()?;
        Some(Self {
            grid_id,
            from,
            to,
            incarnation,
            role,
            lane,
            fingerprint,
        })
    }

    /// Validates the peer's message against this node's own message to that peer (`self`).
    fn check(&self, peer: &Self) -> Result<(), HandshakeRejection> {
        let refuse = |reason, detail: String| Err(HandshakeRejection::new(reason, detail));
        let has_gateway = peer.role == Role::Gateway || self.role == Role::Gateway;
        let is_open = has_gateway && [self.grid_id, peer.grid_id].contains(&ANY_GRID);
        if peer.grid_id != self.grid_id && !is_open {
            return refuse(
                RejectionReason::GridId,
                format!(
                    "node {} is of grid {:032x}, node {} of grid {:032x}",
                    self.from, self.grid_id, peer.from, peer.grid_id
                ),
            );
        }
        let accepts_any_node = peer.role != Role::Member && peer.to == ANY_NODE;
        let is_meant = peer.to == self.from || accepts_any_node;
        if !is_meant || peer.from == self.from {
            return refuse(
                RejectionReason::WrongNode,
                format!(
                    "node {} meant node {} and got node {}; check the members' addresses",
                    peer.from, peer.to, self.from
                ),
            );
        }
        if !has_gateway && !ClusterSettings::are_compatible(&peer.fingerprint, &self.fingerprint) {
            return refuse(
                RejectionReason::Fingerprint,
                format!(
                    "the cluster settings of nodes {} and {} differ ({:?}, {:?})",
                    self.from, peer.from, self.fingerprint, peer.fingerprint
                ),
            );
        }
        Ok(())
    }
}

fn message(version: u16, body: &[u8]) -> Vec<u8> {
    let mut out = Vec::with_capacity(PREFIX_BYTES + body.len());
    out.put_slice(&MAGIC);
    out.put_u16_le(version);
    out.put_u16_le(u16::try_from(body.len()).expect("bodies are bounded by BODY_BYTES_MAX"));
    out.put_slice(body);
    out
}

/// The first message of the dialling side.
pub(super) fn hello_message(version: u16, hello: &Hello) -> Vec<u8> {
    let mut body = Vec::new();
    hello.put(&mut body);
    message(version, &body)
}

fn welcome_message(hello: &Hello) -> Vec<u8> {
    let mut body = vec![WELCOME];
    hello.put(&mut body);
    message(PROTOCOL_VERSION, &body)
}

fn rejection_message(rejection: &HandshakeRejection) -> Vec<u8> {
    let detail = rejection.detail.as_bytes();
    let mut body = vec![rejection.reason.code()];
    body.put_slice(&detail[..detail.len().min(DETAIL_BYTES_MAX)]);
    message(PROTOCOL_VERSION, &body)
}

/// Reads one message: its version and body.
async fn read_message<R: AsyncRead + Unpin>(
    socket: &mut R,
) -> Result<(u16, Vec<u8>), HandshakeError> {
    let mut prefix = [0; PREFIX_BYTES];
    // Read the magic first, so that a foreign client is detected even if it sends less than a full prefix.
    let (magic, rest) = prefix.split_at_mut(MAGIC.len());
    socket.read_exact(magic).await?;
    if *magic != MAGIC {
        return Err(HandshakeError::Garbage);
    }
    socket.read_exact(rest).await?;
    let mut rest = &*rest;
    let version = rest.get_u16_le();
    let length = usize::from(rest.get_u16_le());
    if length > BODY_BYTES_MAX {
        return Err(HandshakeError::RefusedHere {
            rejection: HandshakeRejection::new(
                RejectionReason::Malformed,
                format!("a handshake of {length} bytes exceeds the limit"),
            ),
            peer: None,
        });
    }
    let mut body = vec![0; length];
    socket.read_exact(&mut body).await?;
    Ok((version, body))
}

/// The dialling side of the handshake: sends `hello`, then validates and returns the response.
pub(super) async fn introduce<S: AsyncRead + AsyncWrite + Unpin>(
    socket: &mut S,
    hello: &Hello,
) -> Result<Hello, HandshakeError> {
    socket
        .write_all(&hello_message(PROTOCOL_VERSION, hello))
        .await?;
    socket.flush().await?;
    let (version, body) = read_message(socket).await?;
    let here = |rejection| HandshakeError::RefusedHere {
        rejection,
        peer: Some(hello.to),
    };
    match body.split_first() {
        Some((&WELCOME, welcome)) if version == PROTOCOL_VERSION => {
            let answer = Hello::parse(welcome).ok_or_else(|| {
                here(HandshakeRejection::new(
                    RejectionReason::Malformed,
                    format!("node {} answered with a malformed handshake", hello.to),
                ))
            })?;
            hello.check(&answer).map_err(here)?;
            if (hello.to != ANY_NODE && answer.from != hello.to) || answer.lane != hello.lane {
                return Err(here(HandshakeRejection::new(
                    RejectionReason::WrongNode,
                    format!("node {} answered for node {}", answer.from, hello.to),
                )));
            }
            Ok(answer)
        }
        Some((&code, detail)) if code != WELCOME => {
            let detail = &detail[..detail.len().min(DETAIL_BYTES_MAX)];
            Err(HandshakeError::RefusedThere(HandshakeRejection::new(
                RejectionReason::from_code(code),
                String::from_utf8_lossy(detail).escape_debug().to_string(),
            )))
        }
        _ => Err(here(version_rejection(version))),
    }
}

fn version_rejection(version: u16) -> HandshakeRejection {
    HandshakeRejection::new(
        RejectionReason::Version,
        format!("transport version {PROTOCOL_VERSION} cannot talk to version {version}"),
    )
}

/// Sends a rejection to the peer. The rejection applies whether or not the peer receives it.
pub(super) async fn refuse<S: AsyncWrite + Unpin>(socket: &mut S, rejection: &HandshakeRejection) {
    let _ = socket.write_all(&rejection_message(rejection)).await;
    let _ = socket.shutdown().await;
}

/// Rejects a node that sends its handshake in plaintext. Returns the error to report on this side.
pub(super) async fn reject_plaintext<S: AsyncRead + AsyncWrite + Unpin>(
    socket: &mut S,
) -> HandshakeError {
    let hello = match read_message(socket).await {
        Ok((_, body)) => Hello::parse(&body),
        Err(error) => return error,
    };
    let rejection = HandshakeRejection::new(
        RejectionReason::Plaintext,
        "a node that dialled has no certificate; give it one with `grid certs create-node`",
    );
    refuse(socket, &rejection).await;
    HandshakeError::RefusedHere {
        rejection,
        peer: hello.map(|hello| hello.from),
    }
}

/// The accepting side of the handshake: reads the peer's message, validates it and responds. `authorise` checks the peer's
/// membership and its authenticated identity.
pub(super) async fn receive<S: AsyncRead + AsyncWrite + Unpin>(
    socket: &mut S,
    own: &Hello,
    authorise: impl Fn(&Hello) -> Result<(), HandshakeRejection>,
) -> Result<Hello, HandshakeError> {
    let judged = match read_message(socket).await {
        Ok((version, _)) if version != PROTOCOL_VERSION => Err((version_rejection(version), None)),
        Ok((_, body)) => match Hello::parse(&body) {
            None => Err((
                HandshakeRejection::new(RejectionReason::Malformed, "the handshake is malformed"),
                None,
            )),
            Some(hello) => {
                let own = Hello {
                    to: hello.from,
                    lane: hello.lane,
                    role: hello.role,
                    ..own.clone()
                };
                match own.check(&hello).and_then(|()| authorise(&hello)) {
                    Err(rejection) => Err((rejection, Some(hello.from))),
                    Ok(()) => Ok((hello, own)),
                }
            }
        },
        Err(HandshakeError::RefusedHere { rejection, peer }) => Err((rejection, peer)),
        Err(other) => return Err(other),
    };
    match judged {
        Ok((hello, own)) => {
            socket.write_all(&welcome_message(&own)).await?;
            socket.flush().await?;
            Ok(hello)
        }
        Err((rejection, peer)) => {
            refuse(socket, &rejection).await;
            Err(HandshakeError::RefusedHere { rejection, peer })
        }
    }
}

/// Acts as the accepting node in tests of the dialling side.
#[cfg(test)]
pub(super) async fn read_hello_and_welcome<S: AsyncRead + AsyncWrite + Unpin>(
    socket: &mut S,
) -> Hello {
    let (_, body) = read_message(socket).await.expect("a hello arrives");
    let hello = Hello::parse(&body).expect("it is one");
    let own = Hello {
        from: hello.to,
        to: hello.from,
        ..hello.clone()
    };
    socket
        .write_all(&welcome_message(&own))
        .await
        .expect("the dialler listens");
    hello
}

#[cfg(test)]
pub(super) async fn read_rejection<S: AsyncRead + Unpin>(
    socket: &mut S,
) -> Option<RejectionReason> {
    let (_, body) = read_message(socket).await.ok()?;
    match body.first() {
        Some(&code) if code != WELCOME => Some(RejectionReason::from_code(code)),
        _ => None,
    }
}
