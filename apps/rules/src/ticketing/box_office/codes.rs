//! Discount and presale codes: matching a typed code, and counting the seats that it has left.

use std::collections::BTreeMap;

use grid_core::Timestamp;

use super::index::EventIndex;
use super::messages::Rejection;
use super::sizes::settings_bytes;
use super::space::{BoxOfficeDomain, EventWriter};
use super::state::Event;
use crate::feature_level::LEVEL_ORDER_TERMS;
use crate::fold_code;
use crate::ids::EventId;
use crate::messages::Context;
use crate::ticketing::show::model::PriceCode;
use crate::ticketing::show::settings::ShowSettings;
use crate::ticketing::show::shared_codes::{
    CODE_TRANSFERS_MAX, CodeOwner, CodeSeats, TransferCodeSeats,
};
use crate::ticketing::show::views::{CodeUse, SharedCodeUse};

/// Longer text is not folded. A code has at most 80 bytes, and a full-width letter takes three times as many as its plain form.
const TYPED_BYTES_MAX: usize = 512;

/// The candidate that a typed code names. An exact match comes first, because an event from before feature level 19 may have codes
/// that differ only in accents.
fn matching<'a, T>(
    typed: &str,
    mut candidates: impl Iterator<Item = (&'a str, T)> + Clone,
    level: u16,
) -> Option<T> {
    let canonical = PriceCode::normalize(typed);
    let exact = candidates.clone().find(|(code, _)| *code == canonical);
    let folded = || {
        let may_fold = level >= LEVEL_ORDER_TERMS && typed.len() <= TYPED_BYTES_MAX;
        let folded = may_fold.then(|| fold_code(&canonical))?;
        candidates.find(|(code, _)| fold_code(code) == folded)
    };
    exact.or_else(folded).map(|(_, found)| found)
}

impl ShowSettings {
    /// The number of a typed code. A shared code keeps it after it was deleted, so that its unused seats can still be moved.
    fn code_number(&self, typed: &str) -> Option<u16> {
        let current = self.codes.iter().map(|code| code.code.as_str());
        let shared = self
            .shared_codes
            .keys()
            .filter_map(|number| self.name(*number));
        let names = current.chain(shared).map(|name| (name, name));
        matching(typed, names, LEVEL_ORDER_TERMS).map(|name| self.number_of(name))
    }

    /// How many more seats a code allows on this date, given its `seats_max` and the seats `used` here.
    pub(super) fn code_seats_left(&self, number: u16, seats_max: Option<u32>, used: u32) -> u32 {
        let shared = self.shared_codes.get(&number);
        let limit = match shared.and_then(|shared| shared.owner) {
            Some(_) => Some(0),
            None => seats_max,
        };
        limit.map_or(u32::MAX, |limit| {
            let balance = shared.map_or(0, |shared| shared.balance());
            let left = i128::from(limit) + balance - i128::from(used);
            left.clamp(0, u32::MAX.into()) as u32
        })
    }
}

impl Event {
    /// Looks up a typed code, and rejects an unknown or expired one.
    pub(super) fn code(
        &self,
        typed: Option<&str>,
        (now, level): (Timestamp, u16),
    ) -> Result<Option<&PriceCode>, Rejection> {
        let Some(typed) = typed.filter(|typed| !typed.trim().is_empty()) else {
            return Ok(None);
        };
        let codes = self.settings().codes.iter();
        let code = matching(typed, codes.map(|code| (code.code.as_str(), code)), level);
        let code = code.filter(|code| code.until.is_none_or(|until| now < until.0));
        code.map(Some).ok_or(Rejection::CodeUnknown)
    }

    /// The work of matching a typed code, in steps. Without an exact match, every code is folded.
    pub(super) fn code_steps(&self, typed: Option<&str>, level: u16) -> u64 {
        let codes = &self.settings().codes;
        let canonical = typed
            .filter(|_| level >= LEVEL_ORDER_TERMS)
            .map(PriceCode::normalize);
        match canonical.is_some_and(|typed| codes.iter().all(|code| code.code != typed)) {
            true => codes.iter().map(|code| code.code.len() as u64).sum(),
            false => 0,
        }
    }

    /// Checks that codes have enough seats left, given the code number of each of some unoccupied seats.
    pub(super) fn check_code_seats(
        &self,
        index: &EventIndex,
        numbers: impl Iterator<Item = u16>,
    ) -> Result<(), Rejection> {
        let mut seats_by_code: BTreeMap<u16, u32> = BTreeMap::new();
        for number in numbers.filter(|number| *number > 0) {
            *seats_by_code.entry(number).or_default() += 1;
        }
        for (number, seats) in seats_by_code {
            // A deleted code has no limit left to exceed.
            let left = self
                .settings()
                .code_of(number)
                .map(|_| self.code_seats(index, number).left);
            if let Some(left) = left.filter(|left| *left < seats) {
                return Err(Rejection::CodeUsedUp { left });
            }
        }
        Ok(())
    }

    fn code_seats(&self, index: &EventIndex, number: u16) -> CodeSeats {
        let settings = self.settings();
        let seats_max = settings
            .code_of(number)
            .map_or(Some(0), |code| code.seats_max);
        let used = index.code_uses.get(&number).copied().unwrap_or(0);
        CodeSeats {
            left: settings.code_seats_left(number, seats_max, used),
            shared: settings
                .shared_codes
                .get(&number)
                .cloned()
                .unwrap_or_default(),
        }
    }
}

impl BoxOfficeDomain {
    pub(crate) fn code_uses(&self, event_id: EventId) -> Vec<CodeUse> {
        let Some((event, index)) = self.event(event_id) else {
            return Vec::new();
        };
        let used = |(number, seats): (&u16, &u32)| {
            Some(CodeUse {
                code: event.settings().name_of(*number)?,
                seats: *seats,
            })
        };
        index.code_uses.iter().filter_map(used).collect()
    }

    pub(crate) fn shared_code_uses(&self, event_id: EventId) -> Vec<SharedCodeUse> {
        let found = self.settings(event_id).into_iter();
        let uses = found.flat_map(|(_, settings)| {
            settings.shared_codes.iter().filter_map(|(number, shared)| {
                Some(SharedCodeUse {
                    code: settings.name_of(*number)?,
                    limit_at: shared.owner.map(|owner| owner.event_id),
                    lent: u32::try_from(-shared.balance()).unwrap_or(0),
                })
            })
        });
        uses.collect()
    }

    pub(crate) fn code_seats(
        &self,
        event_id: EventId,
        typed: &str,
    ) -> Result<CodeSeats, Rejection> {
        let (event, index) = self.event(event_id).ok_or(Rejection::EventNotFound)?;
        let number = event
            .settings()
            .code_number(typed)
            .ok_or(Rejection::CodeUnknown)?;
        Ok(event.code_seats(index, number))
    }

    /// Marks codes of an event as limited by other dates.
    pub(crate) fn set_code_owners(
        &mut self,
        event_id: EventId,
        owners: &[(String, CodeOwner)],
    ) -> Option<()> {
        let EventWriter { event, index, .. } = self.writer(event_id)?;
        let settings = event.settings_mut();
        for (code, owner) in owners {
            let number = settings.number_of(code);
            settings.shared_codes.entry(number).or_default().owner = Some(*owner);
        }
        index.sizes.settings = settings_bytes(settings);
        Some(())
    }

    /// Records the seats that another date has given, then gives it unused ones. Returns the code's new state.
    ///
    /// # Errors
    /// The event or the code does not exist, or the event has too many transfers; nothing was changed.
    pub(crate) fn transfer_code_seats(
        &mut self,
        context: Context,
        transfer: &TransferCodeSeats,
    ) -> Result<CodeSeats, Rejection> {
        let writer = self.writer(transfer.event_id);
        let EventWriter { event, index, .. } = writer.ok_or(Rejection::EventNotFound)?;
        context.spend(index.sizes.settings);
        let settings = event.settings();
        let number = settings
            .code_number(&transfer.code)
            .ok_or(Rejection::CodeUnknown)?;
        let known = settings.shared_codes.get(&number);
        let is_new = known.is_none_or(|shared| !shared.transfers.contains_key(&transfer.other));
        let all = settings
            .shared_codes
            .values()
            .map(|shared| shared.transfers.len());
        if is_new && all.sum::<usize>() >= CODE_TRANSFERS_MAX {
            return Err(Rejection::CodeUsedUp { left: 0 });
        }
        let record = |event: &mut Event, received: u64, given: u32| {
            let shared = event.settings_mut().shared_codes.entry(number).or_default();
            let totals = shared.transfers.entry(transfer.other).or_default();
            totals.received = totals.received.max(received);
            totals.given = totals.given.saturating_add(given.into());
        };
        record(event, transfer.received, 0);
        let given = event.code_seats(index, number).left.min(transfer.give);
        record(event, 0, given);
        index.sizes.settings = settings_bytes(event.settings());
        Ok(event.code_seats(index, number))
    }
}
