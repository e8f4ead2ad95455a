//! Authenticates and authorises operators, and holds the state that admin routes share.
//!
//! An operator presents either the admin token, which has all rights, or the token of a named operator, which may be read-only.

use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use axum::extract::Request;
use grid::{GridClient, Operators};
use parking_lot::Mutex;
use processing_unit::Platform;
use serde::Serialize;
use tokio::sync::{Semaphore, watch};

use super::extension::ConsoleBackend;
use super::table::{Access, AdminRoute};
use super::token::AdminToken;

/// History requests that one node serves concurrently. Further requests are rejected with `overloaded`.
const HISTORIES_MAX: usize = 1;

/// The limit on open consoles per node. Further consoles are told to use another node.
const CONSOLES_MAX: usize = 32;

/// The minimum interval between logged rejections. The metric counts all of them.
const LOG_INTERVAL: Duration = Duration::from_secs(1);

/// The holder of a valid token. The guard adds it to the request's extensions.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct Operator {
    pub(crate) name: String,
    pub(super) read_only: bool,
}

impl Operator {
    /// `access` is `None` for a request that matches no declared route.
    pub(super) fn authorise(self, access: Option<Access>) -> Result<Self, Denial> {
        let reason = match access {
            _ if self.name == Operators::ADMIN => return Ok(self),
            None => DenialReason::UnknownRoute,
            Some(Access::Read) => return Ok(self),
            Some(_) if self.read_only => DenialReason::ReadOnly,
            Some(Access::AdminOnly) => DenialReason::AdminOnly,
            Some(Access::Heartbeat | Access::Export | Access::Change) => return Ok(self),
        };
        Err(Denial {
            reason,
            operator: Some(self.name),
        })
    }
}

#[derive(Debug)]
pub(crate) struct Denial {
    pub(crate) reason: DenialReason,
    /// The token's owner, if the token is known.
    pub(crate) operator: Option<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum DenialReason {
    NoToken,
    WrongToken,
    RevokedToken,
    ReadOnly,
    AdminOnly,
    UnknownRoute,
}

impl DenialReason {
    /// The name in the audit log and in metrics.
    pub(crate) fn as_str(self) -> &'static str {
        match self {
            Self::NoToken => "no_token",
            Self::WrongToken => "wrong_token",
            Self::RevokedToken => "revoked_token",
            Self::ReadOnly => "read_only",
            Self::AdminOnly => "admin_only",
            Self::UnknownRoute => "unknown_route",
        }
    }

    /// The messages for wrong and revoked tokens must fit the 123 bytes of a WebSocket's close reason.
    pub(crate) fn message(self) -> &'static str {
        match self {
            Self::NoToken => {
                "this address needs the admin token or an operator's token: header `Authorization: Bearer …`, with \
                 the content of admin.token in the data directory, or a token of `grid operator add`"
            }
            Self::WrongToken => {
                "that is not this grid's admin token, nor the token of one of its operators"
            }
            Self::RevokedToken => {
                "this token was revoked; ask the holder of the admin token for a new one"
            }
            Self::ReadOnly => {
                "this token is read-only: changes, backups and users' data need a token with full access"
            }
            Self::AdminOnly => "this needs the admin token itself: use the nodes' admin.token",
            Self::UnknownRoute => "there is no such address",
        }
    }
}

#[derive(Debug)]
pub struct AdminAccess {
    pub(crate) node: GridClient<Platform>,
    pub(super) token: AdminToken,
    pub(super) operators: watch::Receiver<Arc<Operators>>,
    /// The routes of the gateway and its application, set before the first request.
    pub(crate) table: OnceLock<Vec<AdminRoute>>,
    /// When a rejected request was last logged.
    last_logged: Mutex<Option<Instant>>,
    /// One permit per concurrent history request.
    pub(super) history_permits: Arc<Semaphore>,
    pub(crate) console: OnceLock<ConsoleBackend>,
    pub(crate) console_permits: Semaphore,
}

impl AdminAccess {
    pub(crate) fn new(node: GridClient<Platform>, token: AdminToken) -> Self {
        Self {
            operators: node.operators(),
            table: OnceLock::new(),
            node,
            token,
            last_logged: Mutex::new(None),
            history_permits: Arc::new(Semaphore::new(HISTORIES_MAX)),
            console: OnceLock::new(),
            console_permits: Semaphore::new(CONSOLES_MAX),
        }
    }

    /// All declared routes, including those of the console's backend.
    pub(super) fn routes(&self) -> impl Iterator<Item = &AdminRoute> {
        let console_routes = self.console.get().map(|backend| &backend.table);
        self.table.get().into_iter().chain(console_routes).flatten()
    }

    /// Finds a token's holder without contacting another node.
    pub(crate) fn authenticate(&self, token: Option<&str>) -> Result<Operator, Denial> {
        let anonymous = |reason| Denial {
            reason,
            operator: None,
        };
        let text = token.ok_or_else(|| anonymous(DenialReason::NoToken))?;
        let token = AdminToken::parse(text).map_err(|_| anonymous(DenialReason::WrongToken))?;
        // Named operators match first: a node that was started with an operator's token as its admin token must not promote it.
        match self.operators.borrow().find(&token.sha256()) {
            Some(record) if record.revoked_at.is_some() => Err(Denial {
                reason: DenialReason::RevokedToken,
                operator: Some(record.name.clone()),
            }),
            Some(record) => Ok(Operator {
                name: record.name.clone(),
                read_only: record.read_only,
            }),
            None if self.token.matches(text) => Ok(Operator {
                name: Operators::ADMIN.to_owned(),
                read_only: false,
            }),
            None => Err(anonymous(DenialReason::WrongToken)),
        }
    }

    /// Returns when the token is no longer valid.
    pub(crate) async fn revoked(&self, token: &str) -> Denial {
        let mut operators = self.operators.clone();
        loop {
            if let Err(denial) = self.authenticate(Some(token)) {
                return denial;
            }
            if operators.changed().await.is_err() {
                return std::future::pending().await;
            }
        }
    }

    /// Counts a rejected request, and logs it at most once per [`LOG_INTERVAL`].
    pub fn record_rejection(&self, reason: &'static str, request: &Request) {
        metrics::counter!("gateway_admin_refused_total", "reason" => reason).increment(1);
        let now = Instant::now();
        let mut last = self.last_logged.lock();
        if last.is_some_and(|last| now.duration_since(last) < LOG_INTERVAL) {
            return;
        }
        *last = Some(now);
        drop(last);
        // The path is untrusted input: `?` escapes it, so that it stays on one log line.
        tracing::warn!(
            reason,
            method = %request.method(),
            path = ?request.uri().path(),
            "rejected a request for an admin route"
        );
    }
}
