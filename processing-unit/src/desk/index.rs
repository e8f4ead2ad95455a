//! Look-ups that are derived from a desk's requests, so that no step goes through all of them.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use grid_core::Timestamp;

use super::request::RequestStatus;
use super::state::{Desk, Kept};
use crate::ids::UserId;

/// Of one desk. Requests are known by their numbers.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct DeskIndex {
    /// What each person has to do; under nobody what was never given to anybody.
    pub(super) held: BTreeMap<Option<UserId>, Held>,
    /// Open ones whose clients wait for an answer.
    pub(super) unanswered: BTreeSet<u32>,
    /// Those of them that whoever has them has not begun to answer, by when they could have.
    pub(super) sat_on: BTreeSet<(Timestamp, u32)>,
    /// Solved ones, by when they are closed.
    pub(super) closing: BTreeSet<(Timestamp, u32)>,
    /// Those that are over, by when their texts go.
    pub(super) fading: BTreeSet<(Timestamp, u32)>,
    /// Those that have texts, by their clients.
    pub(super) with_texts: BTreeSet<(UserId, u32)>,
    pub(super) text_bytes: u64,
    /// The part of `text_bytes` that cannot be evicted, because its requests are not over.
    pub(super) open_text_bytes: u64,
}

/// The open requests that somebody has.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Held {
    /// Their weights, added up.
    pub(super) load: u32,
    pub(super) requests: BTreeSet<u32>,
    /// Those that may go to others while their person is there, by weight, the newest first: the older one is, the more likely
    /// somebody is reading it.
    pub(super) movable: BTreeSet<(u8, Reverse<u32>)>,
}

/// Whether something is put into a set, or taken out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Way {
    In,
    Out,
}

impl Way {
    fn put<T: Ord>(self, set: &mut BTreeSet<T>, one: T) {
        match self {
            Self::In => set.insert(one),
            Self::Out => set.remove(&one),
        };
    }
}

impl DeskIndex {
    pub(super) fn new(desk: &Desk) -> Self {
        let mut index = Self::default();
        for kept in desk.requests.iter() {
            index.add(kept);
        }
        index
    }

    /// The requests of a client that have texts, the oldest first.
    pub(super) fn with_texts_of(&self, client: UserId) -> impl Iterator<Item = u32> {
        let own = (client, 0)..=(client, u32::MAX);
        self.with_texts.range(own).map(|(_, number)| *number)
    }

    pub(super) fn add(&mut self, kept: &Kept) {
        self.put(Way::In, kept);
        self.text_bytes += kept.text_size();
        if !kept.request.status.is_over() {
            self.open_text_bytes += kept.text_size();
        }
        if kept.request.status.is_open() {
            self.held_mut(kept).load += u32::from(kept.request.weight);
        }
    }

    /// Forgets a request as it stood, before it is added as it stands.
    pub(super) fn remove(&mut self, kept: &Kept) {
        self.put(Way::Out, kept);
        self.text_bytes -= kept.text_size();
        if !kept.request.status.is_over() {
            self.open_text_bytes -= kept.text_size();
        }
        if kept.request.status.is_open() {
            let held = self.held_mut(kept);
            held.load -= u32::from(kept.request.weight);
            if held.requests.is_empty() {
                self.held.remove(&kept.request.assigned_to);
            }
        }
    }

    fn held_mut(&mut self, kept: &Kept) -> &mut Held {
        self.held.entry(kept.request.assigned_to).or_default()
    }

    fn put(&mut self, way: Way, kept: &Kept) {
        let request = &kept.request;
        let number = request.number;
        if !kept.chat.said.is_empty() {
            way.put(&mut self.with_texts, (request.client, number));
        }
        match (request.status, kept.due) {
            (RequestStatus::Solved, Some(due)) => way.put(&mut self.closing, (due, number)),
            (status, Some(due)) if status.is_over() => way.put(&mut self.fading, (due, number)),
            _ => {}
        }
        if !request.status.is_open() {
            return;
        }
        let held = self.held_mut(kept);
        way.put(&mut held.requests, number);
        let is_chosen = request.why.is_some_and(|why| why.by.is_some());
        if !kept.is_begun && !is_chosen {
            way.put(&mut held.movable, (request.weight, Reverse(number)));
        }
        if let Some(since) = request.waits_since {
            way.put(&mut self.unanswered, number);
            if let Some(at) = request.assigned_at.filter(|_| !kept.is_begun) {
                way.put(&mut self.sat_on, (at.max(since).0, number));
            }
        }
    }
}
