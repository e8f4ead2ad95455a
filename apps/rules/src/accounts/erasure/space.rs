//! Stores a partition's erasures in progress.

use std::collections::BTreeSet;

use grid_core::{CodecError, PartitionMessage, Slot, Timestamp};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::messages::{Begun, Command, Done, ERASURE_TIMEOUT_MS, Query, Rejection, Step};
use crate::auctions::saleroom::SaleroomDomain;
use crate::common::deadlines::scheduled_by;
use crate::common::slots::SlotsView;
use crate::common::timed::{DeadlineMap, HasDeadline, Key};
use crate::domain::Domain;
use crate::ids::{Actor, UserId};
use crate::messages::{Context, write};

/// The most user IDs that a partition has in erasures at a time. Further erasures are rejected.
const USERS_MAX: usize = 100_000;
/// The most attempts whose arrivals are counted for one user. The oldest gives way, and fails if it is still running.
const ATTEMPTS_MAX: usize = 8;

/// Under the partition's home key it has `users`, and under a recipient's ID `arrivals`.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Erasure {
    attempt: Uuid,
    users: Vec<UserId>,
    arrivals: u32,
    until: Timestamp,
}

impl HasDeadline for Erasure {
    fn due(&self) -> Option<Timestamp> {
        Some(self.until)
    }
}

impl Erasure {
    fn stopped(&self) -> impl Iterator<Item = (UserId, Uuid)> {
        self.users.iter().map(|user| (*user, self.attempt))
    }
}

/// The erasures in progress.
#[derive(Debug, Default)]
pub struct ErasureDomain {
    erasures: DeadlineMap<Erasure>,
    /// Derived: each user and attempt.
    stopped: BTreeSet<(UserId, Uuid)>,
}

scheduled_by!(ErasureDomain.erasures.due);

impl ErasureDomain {
    pub(crate) fn is_stopped(&self, user: UserId) -> bool {
        let attempts = (user, Uuid::nil())..=(user, Uuid::max());
        self.stopped.range(attempts).next().is_some()
    }

    pub(crate) fn apply(
        &mut self,
        context: Context,
        _: Actor,
        command: Command,
        saleroom: &mut SaleroomDomain,
    ) -> Result<Done, Rejection> {
        let (home, attempt) = (command.home, command.attempt);
        let (users, recipients) = match command.step {
            Step::Begin { users, recipients } => (users, recipients),
            Step::End { is_rejected } => {
                let begun = self.erasures.get((home, attempt)).filter(|_| is_rejected);
                for user in begun.iter().flat_map(|it| &it.users) {
                    saleroom.mark_erased(*user, (Some(attempt), None));
                }
                self.remove((home, attempt));
                return Ok(Done {});
            }
        };
        if self.stopped.len() >= USERS_MAX || !context.may_request() {
            return Err(Rejection::Busy {});
        }
        let mut erasure = self.stored_or_new(context, (home, attempt));
        for user in &users {
            saleroom.mark_erased(*user, (None, Some(attempt)));
        }
        erasure.users.extend(users);
        self.stopped.extend(erasure.stopped());
        self.erasures.put((home, attempt), erasure);
        for user in recipients {
            write(context, (home, user.0), Begun { attempt });
        }
        Ok(Done {})
    }

    pub(crate) fn deliver(&mut self, context: Context, message: &PartitionMessage, begun: Begun) {
        let key = (message.to, begun.attempt);
        let mut erasure = self.stored_or_new(context, key);
        erasure.arrivals += 1;
        self.erasures.put(key, erasure);
        let counted = || {
            self.erasures
                .of(message.to)
                .filter(|(_, it)| it.users.is_empty())
        };
        if counted().count() > ATTEMPTS_MAX
            && let Some((oldest, _)) = counted().min_by_key(|(_, it)| it.until)
        {
            self.erasures.remove(oldest);
        }
    }

    fn stored_or_new(&self, context: Context, key: Key) -> Erasure {
        self.erasures.get(key).cloned().unwrap_or(Erasure {
            attempt: key.1,
            users: Vec::new(),
            arrivals: 0,
            until: context.now() + ERASURE_TIMEOUT_MS,
        })
    }

    fn remove(&mut self, key: Key) {
        for entry in self
            .erasures
            .get(key)
            .into_iter()
            .flat_map(Erasure::stopped)
        {
            self.stopped.remove(&entry);
        }
        self.erasures.remove(key);
    }

    pub(crate) fn fire_next(&mut self, _: Context) {
        if let Some((key, _)) = self.erasures.first_due() {
            self.remove(key);
        }
    }

    pub(crate) fn query(&self, query: &Query) -> u32 {
        let erasure = self.erasures.get((query.user.0, query.attempt));
        erasure.map_or(0, |erasure| erasure.arrivals)
    }
}

impl Domain for ErasureDomain {
    fn view(&self) -> Box<dyn SlotsView> {
        self.erasures.view()
    }

    fn restore_slot<'a>(&mut self, slot: Slot, bytes: &'a [u8]) -> Result<&'a [u8], CodecError> {
        let rest = self.erasures.restore_slot(slot, bytes)?;
        self.stopped
            .extend(self.erasures.in_slot(slot).flat_map(Erasure::stopped));
        Ok(rest)
    }

    fn bytes_of(&self, slot: Slot, entity: Uuid) -> u64 {
        self.erasures.bytes_of(slot, entity)
    }
}
