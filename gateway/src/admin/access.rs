//! The node that admin routes query, and the token that they need.

use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use axum::extract::Request;
use grid::GridClient;
use parking_lot::Mutex;
use processing_unit::Platform;
use tokio::sync::Semaphore;

use super::extension::ConsoleBackend;
use super::token::AdminToken;

/// History requests that one node serves concurrently. Further requests are rejected with `overloaded`.
const HISTORIES_MAX: usize = 1;

/// The open consoles of one node. Further consoles are told to use another node.
const CONSOLES_MAX: usize = 32;

/// The minimum interval between logged rejections. The metric counts all of them.
const LOG_INTERVAL: Duration = Duration::from_secs(1);

#[derive(Debug)]
pub struct AdminAccess {
    pub(crate) node: GridClient<Platform>,
    pub(crate) token: AdminToken,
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
            node,
            token,
            last_logged: Mutex::new(None),
            history_permits: Arc::new(Semaphore::new(HISTORIES_MAX)),
            console: OnceLock::new(),
            console_permits: Semaphore::new(CONSOLES_MAX),
        }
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
