//! The audit log: logins, rejections and purchases, each with time, IP address, user and outcome.
//!
//! Records are `tracing` events with the target [`AUDIT_LOG`]. The program that runs the gateway chooses
//! their destination (a node writes them to a separate file). They contain no token, ticket or payment
//! reference.
//!
//! Rejections cost an attacker nothing, so at most [`REJECTIONS_PER_S_MAX`] a second are recorded, and the
//! next record counts the skipped ones. All logins and purchases are recorded.

use std::fmt::Debug;
use std::io::Write as _;
use std::net::IpAddr;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use processing_unit::UserId;
use serde::Serialize;
use tracing::Event;
use tracing::field::{Field, Visit};
use uuid::Uuid;

use super::caller::Caller;
use super::tokens::verifier::TokenError;
use crate::failure::Failure;

/// The target of the audit log's records.
pub const AUDIT_LOG: &str = "audit";
const REJECTIONS_PER_S_MAX: u32 = 200;
/// A longer `Origin` is truncated in the log.
const ORIGIN_CHARS_MAX: usize = 200;
/// The initial capacity of a line's buffer, enough for a purchase record.
const LINE_BYTES: usize = 320;

#[derive(Debug)]
struct RejectionWindow {
    began: Instant,
    recorded: u32,
    left_out: u64,
}

#[derive(Debug)]
pub struct Audit {
    rejections: Mutex<RejectionWindow>,
}

impl Default for Audit {
    fn default() -> Self {
        Self {
            rejections: Mutex::new(RejectionWindow {
                began: Instant::now(),
                recorded: 0,
                left_out: 0,
            }),
        }
    }
}

impl Audit {
    /// Returns `None` if this rejection is to be skipped, or else the number skipped before it.
    fn admit_rejection(&self, now: Instant) -> Option<u64> {
        let mut window = self.rejections.lock();
        if now.saturating_duration_since(window.began) >= Duration::from_secs(1) {
            window.began = now;
            window.recorded = 0;
        }
        if window.recorded >= REJECTIONS_PER_S_MAX {
            window.left_out += 1;
            return None;
        }
        window.recorded += 1;
        Some(std::mem::take(&mut window.left_out))
    }

    /// Records an invalid token or WebSocket ticket, and returns the error for the client.
    pub(super) fn reject_token(&self, address: IpAddr, error: TokenError) -> Failure {
        metrics::counter!("gateway_identity_refused_total", "reason" => error.reason())
            .increment(1);
        if let Some(left_out) = self.admit_rejection(Instant::now()) {
            let reason = error.reason();
            tracing::info!(target: AUDIT_LOG, event = "login", outcome = "refused", reason, %address, left_out);
        }
        error.failure()
    }

    /// Records a rejected request.
    pub(super) fn record_rejection(
        &self,
        caller: Option<&Caller>,
        address: IpAddr,
        action: &'static str,
        failure: &Failure,
    ) {
        let Some(left_out) = self.admit_rejection(Instant::now()) else {
            return;
        };
        let user = caller.filter(|caller| !caller.is_anonymous);
        let user = user.map(|caller| tracing::field::display(caller.user));
        let code = failure.name();
        tracing::info!(target: AUDIT_LOG, event = "refusal", action, outcome = code, user, %address, left_out);
    }

    /// Records a request from a disallowed origin. `origin` is untrusted input.
    pub(super) fn record_origin_rejection(&self, address: IpAddr, origin: &str) {
        if let Some(left_out) = self.admit_rejection(Instant::now()) {
            let origin: String = origin.chars().take(ORIGIN_CHARS_MAX).collect();
            tracing::info!(target: AUDIT_LOG, event = "refusal", action = "origin", outcome = "forbidden", origin, %address, left_out);
        }
    }

    /// Records a rejected admin request, given as method and path. `operator` is the token's owner, if the token is known.
    pub(crate) fn record_admin_rejection(
        &self,
        address: IpAddr,
        reason: &'static str,
        operator: Option<&str>,
        request: &str,
    ) {
        if let Some(left_out) = self.admit_rejection(Instant::now()) {
            tracing::info!(target: AUDIT_LOG, event = "refusal", action = "admin", outcome = reason, operator, request, %address, left_out);
        }
    }

    pub(crate) fn console_opened(&self, address: IpAddr, operator: &str) {
        tracing::info!(target: AUDIT_LOG, event = "login", outcome = "console_opened", operator, %address);
    }

    /// Records a login to an account or a change of it, successful or not.
    pub fn account(
        &self,
        caller: &Caller,
        action: &'static str,
        outcome: Result<UserId, &Failure>,
    ) {
        match outcome {
            Ok(user) => record_login(action, &Caller { user, ..*caller }),
            Err(failure) => self.record_rejection(Some(caller), caller.address, action, failure),
        }
    }

    /// Records a revocation by an operator.
    pub(crate) fn revoked(&self, user: Uuid, address: IpAddr) {
        tracing::info!(target: AUDIT_LOG, event = "login", outcome = "revoked_by_operator", %user, %address);
    }
}

pub(super) fn record_login(outcome: &'static str, caller: &Caller) {
    tracing::info!(
        target: AUDIT_LOG,
        event = "login",
        outcome,
        user = %caller.user,
        address = %caller.address
    );
}

/// A record as a line of JSON: `timestamp`, then its fields. A generic formatter would be compiled in the crate that installs the
/// logger, which is not optimised.
pub fn audit_line(record: &Event<'_>) -> Vec<u8> {
    let mut line = Line(Vec::with_capacity(LINE_BYTES));
    let _ = write!(line.0, r#"{{"timestamp":"{:.6}""#, jiff::Timestamp::now());
    record.record(&mut line);
    line.0.extend_from_slice(b"}\n");
    line.0
}

/// Whether the record is of an admin request or a console login, and so must not wait for a batch.
pub fn is_operator_record(record: &Event<'_>) -> bool {
    record.fields().any(|field| field.name() == "operator")
}

/// An open JSON object. Writing to it cannot fail.
struct Line(Vec<u8>);

impl Line {
    fn add(&mut self, field: &Field, value: &impl Serialize) {
        let _ = write!(self.0, r#","{}":"#, field.name());
        let _ = serde_json::to_writer(&mut self.0, value);
    }
}

impl Visit for Line {
    fn record_u64(&mut self, field: &Field, value: u64) {
        self.add(field, &value);
    }

    fn record_str(&mut self, field: &Field, value: &str) {
        self.add(field, &value);
    }

    fn record_debug(&mut self, field: &Field, value: &dyn Debug) {
        self.add(field, &format_args!("{value:?}"));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flood_of_rejections_is_counted_and_not_logged() {
        let audit = Audit::default();
        let start = Instant::now();
        for _ in 0..REJECTIONS_PER_S_MAX {
            assert_eq!(audit.admit_rejection(start), Some(0));
        }
        assert_eq!(audit.admit_rejection(start), None);
        assert_eq!(audit.admit_rejection(start), None);
        let later = start + Duration::from_secs(2);
        assert_eq!(audit.admit_rejection(later), Some(2));
        assert_eq!(audit.admit_rejection(later), Some(0));
    }
}
