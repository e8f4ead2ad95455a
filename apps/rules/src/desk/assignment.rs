//! Assigns each request to the present agent with the lowest load.
//!
//! ```text
//!   filed or reopened ──► the present agent with the lowest load
//!   the assignee leaves, or does not reply in time ──► another agent
//!   an agent arrives or leaves ──► a round: unanswered requests move from the highest load to the lowest,
//!                                  until the loads differ by at most one request
//! ```
//!
//! An agent's load is the sum of the weights of their open requests. Ties go to the agent whose last assignment is oldest. A
//! request that its assignee has answered, or that was assigned manually, stays while the assignee is present. If no agent
//! is present, a request waits for its assignee or for the first agent to arrive.
//!
//! An agent is never assigned a request that they filed.
//!
//! One step scans the staff, at most [`STAFF_MAX`](super::STAFF_MAX), and finds their requests in sets. A round runs a
//! limited number of steps, and continues after a pause.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use grid_core::Timestamp;

use super::index::{DeskIndex, MemberLoad};
use super::request::AssignmentReason;
use super::state::{Desk, StoredRequest};
use super::work::{DeskWriter, RETRY_DELAY_MS};
use crate::ids::UserId;

/// Requests that a round reassigns in one batch. With the pause, that is 1,000 per second.
pub const REASSIGN_BATCH_SIZE: usize = 100;

const MINUTE_MS: u64 = 60_000;

/// A read-only view of a desk and its index.
#[derive(Clone, Copy, Debug)]
pub(super) struct IndexedDesk<'a> {
    desk: &'a Desk,
    index: &'a DeskIndex,
}

/// A timed action. Among actions due at the same time, presence expires first and rounds run last.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Due {
    /// An agent's presence expires.
    Away(UserId),
    /// An assignee has not replied in time.
    Reassign(u32),
    /// A solved request is closed.
    Close(u32),
    DeleteTexts(u32),
    Rebalance,
}

impl<'a> IndexedDesk<'a> {
    pub(super) const fn new(desk: &'a Desk, index: &'a DeskIndex) -> Self {
        Self { desk, index }
    }

    pub(super) fn assigned(self, user: UserId) -> Option<&'a MemberLoad> {
        self.index.assigned.get(&Some(user))
    }

    pub(super) fn load(self, user: UserId) -> u32 {
        self.assigned(user).map_or(0, |assigned| assigned.load)
    }

    fn client(self, number: u32) -> Option<UserId> {
        let stored = self.desk.by_number(number)?;
        Some(stored.request.client)
    }

    /// The next agent to assign to, other than those in `excluded`.
    fn least_loaded(self, excluded: &[Option<UserId>]) -> Option<UserId> {
        let staff = self.desk.config.staff.iter();
        let present = staff.filter(|(_, member)| member.until.is_some());
        let eligible = present.filter(|(user, _)| !excluded.contains(&Some(**user)));
        let next = eligible.min_by_key(|(user, member)| (self.load(**user), member.given, **user));
        next.map(|(user, _)| *user)
    }

    /// The oldest request that has no present assignee and that a present agent may take.
    pub(super) fn next_unattended(self) -> Option<u32> {
        let mut present = self.desk.config.present();
        let (first, _) = present.next()?;
        let only_agent = match present.next() {
            None => Some(first),
            Some(_) => None,
        };
        // A user has few requests of their own, so the search is short.
        let is_assignable =
            |number: &u32| only_agent.is_none() || self.client(*number) != only_agent;
        let is_unattended =
            |user: &Option<UserId>| user.is_none_or(|user| !self.desk.config.is_present(user));
        let assigned = self
            .index
            .assigned
            .iter()
            .filter(|(user, _)| is_unattended(user));
        let oldest = assigned
            .filter_map(|(_, assigned)| assigned.requests.iter().copied().find(is_assignable));
        oldest.min()
    }

    /// A request whose reassignment evens out the loads, and its new assignee.
    fn next_move(self) -> Option<(u32, UserId)> {
        let to = self.least_loaded(&[])?;
        let lowest_load = self.load(to);
        let moves = self.desk.config.present().filter_map(|(from, _)| {
            let assigned = self.assigned(from)?;
            let mut movable = assigned.movable.iter();
            let (weight, Reverse(number)) =
                movable.find(|(_, Reverse(number))| self.client(*number) != Some(to))?;
            // Otherwise the two agents would only swap loads.
            let evens_out = assigned.load > lowest_load + u32::from(*weight);
            evens_out.then_some((assigned.load, Reverse(from), *number))
        });
        moves.max().map(|(.., number)| (number, to))
    }

    pub(super) fn next_due(self) -> Option<(Timestamp, Due)> {
        let config = &self.desk.config;
        let away = config
            .present()
            .map(|(user, until)| (until, Due::Away(user)));
        let timeout_ms = u64::from(config.answer_within_minutes) * MINUTE_MS;
        // With only one agent present, a request cannot be reassigned.
        let has_others = config.present().nth(1).is_some();
        let awaiting_reply = self.index.awaiting_reply.first().filter(|_| has_others);
        let rest = [
            awaiting_reply.map(|(since, number)| (*since + timeout_ms, Due::Reassign(*number))),
            first(&self.index.closing, Due::Close),
            first(&self.index.text_expiries, Due::DeleteTexts),
            config.round_at.map(|at| (at, Due::Rebalance)),
        ];
        away.chain(rest.into_iter().flatten()).min()
    }
}

fn first(set: &BTreeSet<(Timestamp, u32)>, due: fn(u32) -> Due) -> Option<(Timestamp, Due)> {
    set.first().map(|(at, number)| (*at, due(*number)))
}

impl DeskWriter<'_, '_> {
    pub(super) fn indexed(&self) -> IndexedDesk<'_> {
        IndexedDesk::new(self.desk, self.index)
    }

    /// Assigns a request. `by` is the user who chose the assignee, or `None` for an automatic assignment.
    pub(super) fn assign_to(&mut self, stored: &mut StoredRequest, to: UserId, by: Option<UserId>) {
        let load = self.indexed().load(to);
        let config = &mut self.desk.config;
        let present = config.present().count() as u32;
        config.given += 1;
        if let Some(member) = config.staff.get_mut(&to) {
            member.given = config.given;
        }
        stored.is_begun = false;
        stored.request.assigned_to = Some(to);
        stored.request.assigned_at = Some(self.context.now().into());
        stored.request.why = Some(AssignmentReason { load, present, by });
    }

    /// Ensures that an open request is assigned to a present agent, if there is one.
    pub(super) fn ensure_assigned(&mut self, stored: &mut StoredRequest) {
        let config = &self.desk.config;
        let assignee = stored.request.assigned_to;
        if !stored.request.status.is_open() || assignee.is_some_and(|user| config.is_present(user))
        {
            return;
        }
        if let Some(to) = self.indexed().least_loaded(&[Some(stored.request.client)]) {
            self.assign_to(stored, to, None);
        }
    }

    /// Reassigns a request whose assignee has not replied in time.
    pub(super) fn reassign(&mut self, number: u32) {
        let Some(mut stored) = self.desk.by_number(number).cloned() else {
            return;
        };
        let excluded = [Some(stored.request.client), stored.request.assigned_to];
        match self.indexed().least_loaded(&excluded) {
            Some(to) => self.assign_to(&mut stored, to, None),
            // No other agent may take it, so the assignee's time limit restarts.
            None => stored.request.assigned_at = Some(self.context.now().into()),
        }
        self.store(stored);
    }

    /// Schedules a rebalancing round, to run after the other due actions.
    pub(super) fn schedule_rebalance(&mut self) {
        let now = self.context.now();
        self.desk.config.round_at.get_or_insert(now);
    }

    /// Reassigns a batch of requests: first those without a present assignee, then those that even out the loads.
    pub(super) fn reassign_batch(&mut self) {
        self.desk.config.round_at = None;
        for _ in 0..REASSIGN_BATCH_SIZE {
            if let Some(number) = self.indexed().next_unattended() {
                if let Some(stored) = self.desk.by_number(number).cloned() {
                    self.store(stored);
                }
            } else if let Some((number, to)) = self.indexed().next_move() {
                if let Some(mut stored) = self.desk.by_number(number).cloned() {
                    self.assign_to(&mut stored, to, None);
                    self.store(stored);
                }
            } else {
                return self.send_waiting();
            }
        }
        self.desk.config.round_at = Some(self.context.now() + RETRY_DELAY_MS);
    }
}
