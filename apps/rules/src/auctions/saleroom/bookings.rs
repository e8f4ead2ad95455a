//! Finds the manual booking that a counter-entry cancels, so that it corrects that booking's till.

use std::collections::BTreeMap;

use super::checks::{invalid, require};
use super::messages::{BookingId, RecordedPayment, Rejection};
use crate::feature_level::{LEVEL_PERSONS, LEVEL_RECOVERY};
use crate::ids::UserId;
use crate::messages::Context;
use crate::payments::billing::PaymentMethod;

/// A booking that staff have requested.
#[derive(Clone, Copy)]
pub(super) struct Requested {
    pub(super) by: UserId,
    pub(super) is_reversal: bool,
    /// Whether it is a refund or a repayment, or the counter-entry of one.
    pub(super) is_paid_back: bool,
    pub(super) minor: i64,
    pub(super) method: PaymentMethod,
    pub(super) reverses: Option<BookingId>,
}

/// A booking, and its amount that is not reversed yet.
type Unreversed<'a> = (&'a RecordedPayment, i64);

impl RecordedPayment {
    pub(super) const fn id(&self) -> BookingId {
        let (at, by) = (self.at, self.by);
        BookingId { at, by }
    }
}

impl Requested {
    /// The method to book it under, and the booking that it cancels. `log` has the earlier bookings.
    pub(super) fn resolve(
        self,
        context: Context,
        log: &[RecordedPayment],
    ) -> Result<(PaymentMethod, Option<BookingId>), Rejection> {
        let is_consistent = self.is_reversal || self.reverses.is_none();
        require(is_consistent, "reverses", "only with is_reversal")?;
        if !self.is_reversal || context.feature_level() < LEVEL_RECOVERY {
            return Ok((self.method, None));
        }
        if context.feature_level() < LEVEL_PERSONS {
            let method = reversed_method(log, self.is_paid_back, self.minor, self.method)?;
            return Ok((method, None));
        }
        let mut all = unreversed(log, self.is_paid_back);
        let Some(place) = self.best_match(&all) else {
            return invalid(
                "reverses",
                "there is no such booking, or it is already reversed",
            );
        };
        let original = all[place].0;
        // Released clients name any method, which is harmless while only one cashier has bookings.
        let has_one_cashier = all
            .iter()
            .all(|(it, left)| *left == 0 || it.by == original.by);
        let is_clear =
            original.method == self.method || (has_one_cashier && self.reverses.is_none());
        require(
            is_clear,
            "method",
            "that of the mistaken booking, which must have at least this amount",
        )?;
        if self.reverses.is_some() {
            all.retain(|(it, _)| Some(it.id()) == self.reverses);
        }
        // Released clients may reverse several bookings at once, which is unambiguous within one till.
        all.retain(|(it, _)| (it.by, it.method) == (original.by, original.method));
        let rule =
            "more than one person has booked with one method; reverse each booking separately";
        require(
            all.iter().map(|it| it.1).sum::<i64>() >= self.minor,
            "amount",
            rule,
        )?;
        Ok((original.method, Some(original.id())))
    }

    /// Released clients name no booking.
    fn best_match(&self, all: &[Unreversed<'_>]) -> Option<usize> {
        let is_named = |it: &RecordedPayment| self.reverses.is_none_or(|id| id == it.id());
        let in_till = |of: &RecordedPayment| -> i64 {
            let same = all
                .iter()
                .filter(|(it, _)| (it.by, it.method) == (of.by, of.method));
            same.map(|it| it.1).sum()
        };
        let candidates =
            (0..all.len()).filter(|place| all[*place].1 > 0 && is_named(all[*place].0));
        candidates.max_by_key(|place| {
            let (it, left) = all[*place];
            let is_enough = in_till(it) >= self.minor;
            (
                is_enough,
                it.method == self.method,
                left == self.minor,
                it.by == self.by,
            )
        })
    }
}

/// The payments, or the refunds, of a log.
fn unreversed(log: &[RecordedPayment], is_paid_back: bool) -> Vec<Unreversed<'_>> {
    let is_of_kind =
        |it: &&RecordedPayment| ((it.amount.minor < 0) != it.is_reversal) == is_paid_back;
    let mut entries: Vec<_> = log.iter().filter(is_of_kind).collect();
    entries.sort_by_key(|it| (it.at, it.is_reversal));
    let mut all: Vec<Unreversed<'_>> = Vec::new();
    for entry in entries {
        let mut rest = entry.amount.minor.abs();
        if !entry.is_reversal {
            all.push((entry, rest));
            continue;
        }
        let rank = |(it, left): &Unreversed<'_>| {
            let cashier = entry.reverses.map_or(entry.by, |id| id.by);
            let is_named = entry.reverses == Some(it.id());
            let is_in_till = entry.reverses.is_some() && it.by == cashier;
            (
                it.method == entry.method,
                is_named,
                is_in_till,
                *left == entry.amount.minor.abs(),
            )
        };
        while let Some((_, left)) = all
            .iter_mut()
            .filter(|it| it.1 > 0 && rest > 0)
            .max_by_key(|it| rank(it))
        {
            let taken = rest.min(*left);
            (*left, rest) = (*left - taken, rest - taken);
        }
    }
    all
}

/// The method of the bookings that a counter-entry cancels. No money moves, so any other method would leave two tills wrong.
///
/// Released clients name any method, so `named` only chooses among those with enough bookings. Below feature level 37.
fn reversed_method(
    log: &[RecordedPayment],
    is_paid_back: bool,
    minor: i64,
    named: PaymentMethod,
) -> Result<PaymentMethod, Rejection> {
    let sign = if is_paid_back { -1 } else { 1 };
    let is_of_kind = |it: &&RecordedPayment| (sign * it.amount.minor > 0) != it.is_reversal;
    let mut booked = BTreeMap::<PaymentMethod, i64>::new();
    for entry in log.iter().filter(is_of_kind) {
        *booked.entry(entry.method).or_default() += sign * entry.amount.minor;
    }
    let originals = log
        .iter()
        .filter(is_of_kind)
        .filter(|it| booked[&it.method] >= minor);
    let original = originals.max_by_key(|it| (it.method == named, sign * it.amount.minor == minor));
    original.map(|it| it.method).ok_or_else(|| {
        let text = "amount: more than was booked with one method; reverse each booking separately";
        Rejection::Invalid(text.to_owned())
    })
}
