//! Stores the users of each detail.

use std::convert::Infallible;

use grid_core::Timestamp;
use serde::{Deserialize, Serialize};

use super::messages::{OtherUsers, RecordDetail};
use crate::auctions::reputation::messages::MARK_LIFETIME_MS;
use crate::common::timed::{DeadlineMap, HasDeadline, timed_domain};
use crate::ids::{Actor, UserId};
use crate::messages::Context;

/// Further users of a detail are not stored, so that new accounts cannot push out an old one. They still match the stored users.
const USERS_MAX: usize = 10;

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Use {
    until: Timestamp,
}

impl HasDeadline for Use {
    fn due(&self) -> Option<Timestamp> {
        Some(self.until)
    }
}

/// The users of details, by hash and user ID. An entry lasts as long as a mark does.
#[derive(Debug, Default)]
pub struct SimilarDomain {
    uses: DeadlineMap<Use>,
}

timed_domain!(SimilarDomain.uses);

impl SimilarDomain {
    pub(crate) fn record(
        &mut self,
        context: Context,
        by: Actor,
        RecordDetail { hash }: RecordDetail,
    ) -> Result<OtherUsers, Infallible> {
        let users = self.uses.of(hash).map(|((_, user), _)| UserId(user));
        let others: Vec<_> = users.filter(|user| *user != by.user).collect();
        if others.len() < USERS_MAX {
            let until = context.now() + MARK_LIFETIME_MS;
            self.uses.put((hash, by.user.0), Use { until });
        }
        Ok(OtherUsers(others))
    }

    pub(crate) fn fire_next(&mut self, _: Context) {
        if let Some((key, _)) = self.uses.first_due() {
            self.uses.remove(key);
        }
    }
}
