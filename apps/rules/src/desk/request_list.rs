//! The leads' list of all requests, as far as they are in memory.

use super::queries::{RequestLines, RequestsQuery};
use super::request::DeskRequest;
use super::state::{Desk, StoredRequest};
use crate::ids::UserId;

/// The page size of request lists.
pub const REQUESTS_LISTED_MAX: usize = 50;
/// The maximum number of requests that one query scans.
const REQUESTS_SCANNED_MAX: usize = 20_000;

impl RequestsQuery {
    /// The caller's own requests never match, because the caller sees them only as the client.
    pub(super) fn matches(&self, request: &DeskRequest, caller: UserId) -> bool {
        request.client != caller
            && self.before.is_none_or(|before| request.number < before)
            && self.status.is_none_or(|status| request.status == status)
            && self.client.is_none_or(|client| request.client == client)
            && (self.assigned_to.is_none() || request.assigned_to == self.assigned_to)
    }

    /// The number at which the page starts.
    pub(super) fn newest(&self, desk: &Desk) -> u32 {
        let before = self.before.map(|before| before.saturating_sub(1));
        desk.filed_count().min(before.unwrap_or(u32::MAX))
    }
}

/// The matching requests, newest first.
pub(super) fn requests(desk: &Desk, caller: UserId, query: RequestsQuery) -> RequestLines {
    let is_wanted = |stored: &&StoredRequest| query.matches(&stored.request, caller);
    let mut found = Vec::new();
    let mut last = None;
    for number in (1..=query.newest(desk)).rev().take(REQUESTS_SCANNED_MAX) {
        if found.len() == REQUESTS_LISTED_MAX {
            break;
        }
        last = Some(number);
        found.extend(
            desk.by_number(number)
                .filter(is_wanted)
                .map(StoredRequest::line),
        );
    }
    RequestLines {
        requests: found,
        next: last.filter(|last| *last > 1),
    }
}
