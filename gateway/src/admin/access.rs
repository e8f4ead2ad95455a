//! The node that admin routes query, and the token that they need.

use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use axum::extract::Request;
use axum::http::HeaderMap;
use grid::GridClient;
use parking_lot::Mutex;
use processing_unit::Platform;
use tokio::sync::Semaphore;

use super::extension::ConsoleBackend;
use super::token::AdminToken;
use crate::people::Bearer;

/// History requests that one node serves concurrently. Further requests are rejected with `overloaded`.
const HISTORIES_MAX: usize = 1;

/// The open consoles of one node. Further consoles are told to use another node.
const CONSOLES_MAX: usize = 32;

/// The minimum interval between logged rejections. The metric counts all of them.
const LOG_INTERVAL: Duration = Duration::from_secs(1);

#[derive(Debug)]
pub struct AdminAccess {
    pub(crate) node: GridClient<Platform>,
    token: AdminToken,
    /// When a rejected request was last logged.
    last_logged: Mutex<Option<Instant>>,
    /// One permit per concurrent history request.
    pub(super) history_turn: Arc<Semaphore>,
    pub(crate) console: OnceLock<ConsoleBackend>,
    pub(crate) console_places: Semaphore,
}

impl AdminAccess {
    pub(crate) fn new(node: GridClient<Platform>, token: AdminToken) -> Self {
        Self {
            node,
            token,
            last_logged: Mutex::new(None),
            history_turn: Arc::new(Semaphore::new(HISTORIES_MAX)),
            console: OnceLock::new(),
            console_places: Semaphore::new(CONSOLES_MAX),
        }
    }

    /// Whether the request's bearer token is the admin token.
    pub(crate) fn admits(&self, headers: &HeaderMap) -> bool {
        let shown = Bearer::of(headers).token();
        shown.is_some_and(|token| self.token.matches(token))
    }

    pub(crate) fn is_token(&self, text: &str) -> bool {
        self.token.matches(text)
    }

    /// Counts a rejected request, and logs it at most once per [`LOG_INTERVAL`].
    pub fn refused(&self, reason: &'static str, request: &Request) {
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
