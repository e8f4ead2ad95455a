//! Authenticates operators, enforces the access of each admin route, and writes the audit log.

use std::net::IpAddr;

use axum::extract::Request;
use axum::response::Response;

use super::access::DenialReason;
use super::dry_run::DryRun;
use super::routes::{GUARDED_PREFIX, PREFIX};
use super::table::{Access, access_of};
use crate::auth::audit::AUDIT_LOG;
use crate::auth::{Bearer, PeerAddress};
use crate::failure::{Detail, Failure};
use crate::protocol::code::ErrorCode;
use crate::shared::Shared;

/// A longer path is truncated in the audit log.
const PATH_CHARS_MAX: usize = 200;

/// An admin request's audit record. It is logged on drop, because a change may take effect although its client has disconnected.
pub(crate) struct AuditRecord {
    action: String,
    operator: String,
    address: IpAddr,
    via: &'static str,
    outcome: &'static str,
}

impl Drop for AuditRecord {
    fn drop(&mut self) {
        tracing::info!(target: AUDIT_LOG, event = "admin", action = self.action, outcome = self.outcome, via = self.via, operator = self.operator, address = %self.address);
    }
}

fn method_and_path(request: &Request) -> String {
    let path: String = request.uri().path().chars().take(PATH_CHARS_MAX).collect();
    format!("{} {path}", request.method())
}

impl AuditRecord {
    fn new(operator: String, address: IpAddr, request: &Request) -> Self {
        Self {
            action: method_and_path(request),
            operator,
            address,
            via: match request.headers().contains_key("x-console") {
                true => "console",
                false => "api",
            },
            outcome: "unknown",
        }
    }

    pub(crate) fn set_outcome(&mut self, response: &Response) {
        let extensions = response.extensions();
        self.outcome = match extensions.get::<ErrorCode>() {
            Some(code) => code.as_str(),
            None if !response.status().is_success() => ErrorCode::BadRequest.as_str(),
            None if extensions.get::<DryRun>().is_some() => "dry_run",
            None => "ok",
        };
    }
}

/// Rejects an admin request with `401 unauthenticated` if it lacks a valid token, and with `403 forbidden` if the token lacks
/// the access. A standalone gateway rejects all admin requests with `421 wrong_gateway`.
///
/// Returns the record of a request that is audited.
pub(crate) fn guard(
    shared: &Shared,
    request: &mut Request,
) -> Result<Option<AuditRecord>, Failure> {
    if !request.uri().path().starts_with(GUARDED_PREFIX) {
        return Ok(None);
    }
    let admin = shared.admin()?;
    let peer = request.extensions().get::<PeerAddress>().copied();
    let address = shared.identity.address_of(peer, request.headers());
    let token = Bearer::of(request.headers()).token();
    let path = request.uri().path().strip_prefix(PREFIX);
    let access = path.and_then(|path| access_of(admin.routes(), request.method(), path));
    let operator = admin.authenticate(token);
    let operator = match operator.and_then(|operator| operator.authorise(access)) {
        Ok(operator) => operator,
        Err(denial) => {
            let (reason, name) = (denial.reason.as_str(), denial.operator.as_deref());
            // Tools probe for routes that only some grids have, which is no cause for a warning.
            if denial.reason != DenialReason::UnknownRoute {
                admin.record_rejection(reason, request);
            }
            let audit = &shared.identity.audit;
            audit.record_admin_rejection(address, reason, name, &method_and_path(request));
            return Err(failure_of(denial.reason));
        }
    };
    let is_audited = match access {
        Some(Access::Read | Access::Heartbeat) => false,
        Some(Access::Export | Access::Change | Access::AdminOnly) => true,
        None => !request.method().is_safe(),
    };
    request.extensions_mut().insert(operator.clone());
    Ok(is_audited.then(|| AuditRecord::new(operator.name, address, request)))
}

fn failure_of(denied: DenialReason) -> Failure {
    let (message, reason) = (denied.message(), denied.as_str());
    match denied {
        DenialReason::NoToken | DenialReason::WrongToken | DenialReason::RevokedToken => {
            Failure::new(ErrorCode::Unauthenticated, message)
        }
        DenialReason::ReadOnly | DenialReason::AdminOnly => {
            Failure::new(ErrorCode::Forbidden, message).with(Detail::Reason { reason })
        }
        DenialReason::UnknownRoute => Failure::not_found(message),
    }
}
