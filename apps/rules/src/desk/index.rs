//! Indexes derived from a desk's requests, so that no operation scans all of them.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use grid_core::Timestamp;

use super::request::RequestStatus;
use super::state::{Desk, StoredRequest};
use crate::ids::UserId;

/// The indexes of one desk. Requests are identified by number.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct DeskIndex {
    /// Each member's open requests. `None` has those that were never assigned.
    pub(super) assigned: BTreeMap<Option<UserId>, MemberLoad>,
    /// Open requests whose clients are waiting for an answer.
    pub(super) unanswered: BTreeSet<u32>,
    /// The assigned, unanswered requests whose assignee has not replied yet, by the start of the reply timeout.
    pub(super) awaiting_reply: BTreeSet<(Timestamp, u32)>,
    /// Solved requests, by the time at which they are closed.
    pub(super) closing: BTreeSet<(Timestamp, u32)>,
    /// Ended requests, by the time at which their texts are deleted.
    pub(super) text_expiries: BTreeSet<(Timestamp, u32)>,
    /// Requests that have texts, by client.
    pub(super) with_texts: BTreeSet<(UserId, u32)>,
    pub(super) text_bytes: u64,
    /// The part of `text_bytes` that cannot be evicted, because its requests are not over.
    pub(super) open_text_bytes: u64,
}

/// One member's open requests.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct MemberLoad {
    /// The sum of their weights.
    pub(super) load: u32,
    pub(super) requests: BTreeSet<u32>,
    /// The requests that may be reassigned while their member is present, by weight and then newest first: the member is more
    /// likely to be reading an older one.
    pub(super) movable: BTreeSet<(u8, Reverse<u32>)>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum SetOperation {
    Insert,
    Remove,
}

impl SetOperation {
    fn apply<T: Ord>(self, set: &mut BTreeSet<T>, value: T) {
        match self {
            Self::Insert => set.insert(value),
            Self::Remove => set.remove(&value),
        };
    }
}

impl DeskIndex {
    pub(super) fn new(desk: &Desk) -> Self {
        let mut index = Self::default();
        for stored in desk.requests.iter() {
            index.add(stored);
        }
        index
    }

    /// The requests of a client that have texts, the oldest first.
    pub(super) fn with_texts_of(&self, client: UserId) -> impl Iterator<Item = u32> {
        let own = (client, 0)..=(client, u32::MAX);
        self.with_texts.range(own).map(|(_, number)| *number)
    }

    pub(super) fn add(&mut self, stored: &StoredRequest) {
        self.apply(SetOperation::Insert, stored);
        self.text_bytes += stored.text_size();
        if !stored.request.status.is_over() {
            self.open_text_bytes += stored.text_size();
        }
        if stored.request.status.is_open() {
            self.member_load_mut(stored).load += u32::from(stored.request.weight);
        }
    }

    /// Removes a request's old state, before its new state is added.
    pub(super) fn remove(&mut self, stored: &StoredRequest) {
        self.apply(SetOperation::Remove, stored);
        self.text_bytes -= stored.text_size();
        if !stored.request.status.is_over() {
            self.open_text_bytes -= stored.text_size();
        }
        if stored.request.status.is_open() {
            let assigned = self.member_load_mut(stored);
            assigned.load -= u32::from(stored.request.weight);
            if assigned.requests.is_empty() {
                self.assigned.remove(&stored.request.assigned_to);
            }
        }
    }

    fn member_load_mut(&mut self, stored: &StoredRequest) -> &mut MemberLoad {
        self.assigned.entry(stored.request.assigned_to).or_default()
    }

    fn apply(&mut self, operation: SetOperation, stored: &StoredRequest) {
        let request = &stored.request;
        let number = request.number;
        if !stored.chat.said.is_empty() {
            operation.apply(&mut self.with_texts, (request.client, number));
        }
        match (request.status, stored.due) {
            (RequestStatus::Solved, Some(due)) => operation.apply(&mut self.closing, (due, number)),
            (status, Some(due)) if status.is_over() => {
                operation.apply(&mut self.text_expiries, (due, number))
            }
            _ => {}
        }
        if !request.status.is_open() {
            return;
        }
        let assigned = self.member_load_mut(stored);
        operation.apply(&mut assigned.requests, number);
        let is_manual = request.why.is_some_and(|why| why.by.is_some());
        if !stored.is_begun && !is_manual {
            operation.apply(&mut assigned.movable, (request.weight, Reverse(number)));
        }
        if let Some(since) = request.waits_since {
            operation.apply(&mut self.unanswered, number);
            if let Some(at) = request.assigned_at.filter(|_| !stored.is_begun) {
                operation.apply(&mut self.awaiting_reply, (at.max(since).0, number));
            }
        }
    }
}
