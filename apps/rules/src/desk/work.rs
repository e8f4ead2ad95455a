//! The single place where a request is stored, so that every change reaches the log, the client and the
//! webhooks.

use super::index::DeskIndex;
use super::messages::{Change, Notice, RequestChanged};
use super::request::DeskRequest;
use super::state::{Desk, StoredRequest};
use crate::messages::{Context, write};
use uuid::Uuid;

/// Retry delay for work that cannot be done immediately, in ms.
pub(super) const RETRY_DELAY_MS: u64 = 100;

/// Mutable access to a desk, with its index and the context for emitting changes.
pub(super) struct DeskWriter<'a, 'b> {
    pub(super) desk_id: Uuid,
    pub(super) desk: &'a mut Desk,
    pub(super) index: &'a mut DeskIndex,
    pub(super) context: Context<'a, 'b>,
}

impl DeskWriter<'_, '_> {
    /// Stores a request, assigns it to a present agent if necessary, and publishes the change.
    pub(super) fn store(&mut self, mut stored: StoredRequest) -> DeskRequest {
        self.ensure_assigned(&mut stored);
        let (request, view) = (stored.request.clone(), stored.client_view());
        let before = self.desk.requests.insert(request.number, stored.clone());
        if let Some(before) = &before {
            self.index.remove(before);
        }
        self.index.add(&stored);
        if before.as_ref().map(|before| &before.request) != Some(&request) {
            let request = request.clone();
            self.context.emit(Change::Changed(RequestChanged {
                request: request.into(),
            }));
        }
        // Internal changes at the desk are not sent to the client.
        if before.as_ref().map(StoredRequest::client_view) != Some(view) {
            let route = (self.desk_id, request.client.0);
            write(self.context, route, Notice::Changed(view));
        }
        if let Some(before) = before {
            self.enqueue_webhooks(before.request.status, &request);
        }
        request
    }
}
