//! Tells the audit log that an admin request has changed nothing.

use axum::response::Response;

/// Marks the response to a request that only planned a change.
#[derive(Clone, Copy)]
pub(super) struct DryRun;

pub(super) fn mark_dry_run(mut response: Response, is_dry_run: bool) -> Response {
    if is_dry_run {
        response.extensions_mut().insert(DryRun);
    }
    response
}
