//! Rate limits for the codes sent to an email address. Each address is an entity whose ID is a keyed hash computed by gateways, so one
//! slot counts for all senders, and the log never contains the address.
//!
//! Invariant: each command removes its slot's expired counts, so the state does not grow over time.

pub(crate) mod messages;

use std::collections::VecDeque;
use std::sync::Arc;

use grid_core::{CodecError, Slot, SlotMap, Timestamp};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::accounts::person::Rejection;
use crate::common::named::Named;
use crate::common::slots::{Entities, SlotsView, bytes_in, restore_slot};
use crate::domain::Domain;
use crate::ids::Actor;
use crate::messages::Context;

pub use messages::*;

const HOUR_MS: u64 = 3_600_000;
/// The window of [`CODES_A_DAY_MAX`], in ms.
const DAY_MS: u64 = 24 * HOUR_MS;
/// The most codes that one address gets in an hour, from all senders together.
pub const CODES_AN_HOUR_MAX: usize = 8;
/// The most codes that one address gets in a day.
pub const CODES_A_DAY_MAX: usize = 24;

/// When codes were sent to an address, the oldest first.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
struct Mailbox {
    codes: VecDeque<Timestamp>,
}

impl Mailbox {
    fn sent_within(&self, ms: u64, now: Timestamp) -> usize {
        let codes = self.codes.iter();
        codes.filter(|at| now.millis_since(**at) < ms).count()
    }
}

/// All addresses of a partition.
#[derive(Debug, Default)]
pub struct MailboxDomain {
    slots: SlotMap<Entities<Uuid, Named<Mailbox>>>,
}

impl MailboxDomain {
    /// Counts a code.
    ///
    /// # Errors
    /// [`Rejection::TooManyCodes`]: the address has reached its rate limit.
    pub(crate) fn count(
        &mut self,
        context: Context,
        _: Actor,
        CountCode { mailbox }: CountCode,
    ) -> Result<Counted, Rejection> {
        let now = context.now();
        let slot = self.slots.get_mut(Slot::of(mailbox));
        slot.retain(|_, one| one.0.sent_within(DAY_MS, now) > 0);
        let Named(history) = Arc::make_mut(slot.entry(mailbox).or_default());
        let is_full = history.sent_within(HOUR_MS, now) >= CODES_AN_HOUR_MAX
            || history.sent_within(DAY_MS, now) >= CODES_A_DAY_MAX;
        if is_full {
            return Err(Rejection::TooManyCodes {});
        }
        history.codes.retain(|at| now.millis_since(*at) < DAY_MS);
        history.codes.push_back(now);
        Ok(Counted {})
    }
}

impl Domain for MailboxDomain {
    fn view(&self) -> Box<dyn SlotsView> {
        Box::new(self.slots.clone())
    }

    fn restore_slot<'a>(&mut self, slot: Slot, bytes: &'a [u8]) -> Result<&'a [u8], CodecError> {
        restore_slot(&mut self.slots, slot, bytes)
    }

    fn bytes_of(&self, slot: Slot, entity: Uuid) -> u64 {
        bytes_in(self.slots.get(slot), &entity)
    }
}
