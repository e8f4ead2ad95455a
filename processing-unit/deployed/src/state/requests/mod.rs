//! A unit's open requests, from the call that sends one to the reply that waits in the backlog for its handler.
//!
//! ```text
//!   call ─┬─ Request ──► the receiver's backlog ── handler, or expiry ── Answer ──┬──► reply
//!         ├─ outbox job: reachable? ──► outbox job: send ── result ───────────────┤
//!         └─ timeout ── `unknown`, and the request stays open ────────────────────┘
//! ```
//!
//! Invariants: a request gets at most one `unknown` and one final answer, in this order. The sender's timeout never decides that a
//! request was not done.

mod answers;
mod manual;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use grid_core::Timestamp;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::quotas::decrement;
use crate::json::Json;
use crate::names::Address;
use crate::requests::{OPEN_REQUESTS_MAX, UNIT_REQUESTS_MAX};
pub(super) use manual::ManualAnswers;

/// The placeholder service name under which requests to entities are counted.
const ENTITY_REQUESTS: &str = "";

/// A request without a final answer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct OpenRequest {
    from: Address,
    /// `None` for a request to a service.
    to: Option<Address>,
    /// The service's name, or [`ENTITY_REQUESTS`].
    service: String,
    /// The reply handler's name.
    reply: String,
    context: Json,
    /// See [`CHAIN_MAX`](crate::limits::CHAIN_MAX).
    allowance: u32,
    times_out_at: Option<Timestamp>,
    /// The backlog task number of the `unknown` reply, once one was queued.
    unknown_reply: Option<u64>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Requests {
    open: BTreeMap<Uuid, Arc<OpenRequest>>,
    timeouts: BTreeSet<(Timestamp, Uuid)>,
    /// By [`OpenRequest::service`].
    counts: BTreeMap<String, u32>,
    /// Snapshots store it in a later section.
    #[serde(skip)]
    pub(super) manual: ManualAnswers,
}

impl Requests {
    pub(super) fn count(&self) -> u64 {
        self.open.len() as u64
    }

    pub(super) fn overdue_count(&self) -> u64 {
        let open = self.open.values();
        open.filter(|open| open.unknown_reply.is_some()).count() as u64
    }

    fn contains(&self, id: Uuid) -> bool {
        self.open.contains_key(&id)
    }

    fn has_room_for(&self, service: &str) -> bool {
        let count = self.counts.get(service).unwrap_or(&0);
        *count < OPEN_REQUESTS_MAX && self.open.len() < UNIT_REQUESTS_MAX
    }

    /// The receivers that take no more requests from this partition.
    pub(super) fn blocked(&self) -> impl Iterator<Item = String> {
        let full = self.counts.keys().filter(|name| !self.has_room_for(name));
        full.map(|name| match name.as_str() {
            ENTITY_REQUESTS => "requests to entities".to_owned(),
            name => format!("service {name}"),
        })
    }

    pub(super) fn next_timeout(&self) -> Option<Timestamp> {
        self.timeouts.first().map(|(at, _)| *at)
    }

    fn first_to_time_out(&self) -> Option<Uuid> {
        self.timeouts.first().map(|(_, id)| *id)
    }

    fn insert(&mut self, id: Uuid, request: OpenRequest) {
        *self.counts.entry(request.service.clone()).or_default() += 1;
        self.timeouts
            .extend(request.times_out_at.map(|at| (at, id)));
        self.open.insert(id, Arc::new(request));
    }

    /// Gives up the wait for a final answer.
    pub(super) fn close(&mut self, id: Uuid) {
        self.remove(id);
    }

    fn remove(&mut self, id: Uuid) -> Option<OpenRequest> {
        let request = self.open.remove(&id)?;
        decrement(&mut self.counts, &request.service);
        if let Some(at) = request.times_out_at {
            self.timeouts.remove(&(at, id));
        }
        Some(Arc::unwrap_or_clone(request))
    }

    pub(super) fn is_consistent(&self) -> bool {
        let mut recounted = Self::default();
        for (id, request) in &self.open {
            recounted.insert(*id, OpenRequest::clone(request));
        }
        (&recounted.timeouts, &recounted.counts) == (&self.timeouts, &self.counts)
            && self.manual.pending.keys().all(|id| self.contains(*id))
    }
}
