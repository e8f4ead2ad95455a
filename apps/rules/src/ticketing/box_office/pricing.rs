//! Seat prices: the list price minus the discounts for the date, a group and a code. A hold fixes the price.

use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock};

use grid_core::Timestamp;

use super::extras::{AgreedPrice, Extras};
use super::index::{EventIndex, count_code};
use super::layout::Layout;
use super::messages::{Rejection, SeatIndex};
use super::state::Event;
use crate::money::Money;
use crate::ticketing::show::model::{PriceCode, SeatGroup, SeatPrice};
use crate::ticketing::show::schedule::Opening;
use crate::ticketing::show::settings::ShowSettings;

pub(crate) const COUNTER_REFERENCE: &str = "at the counter";

static DEFAULT_SETTINGS: LazyLock<ShowSettings> = LazyLock::new(ShowSettings::default);

/// How a new hold is priced.
#[derive(Clone, Copy, Debug)]
pub(super) enum Pricing<'a> {
    /// The current public price.
    Public,
    /// The price of the seats' previous hold or ticket.
    Previous,
    /// These prices, one per seat.
    Agreed(&'a [AgreedPrice]),
}

impl Event {
    pub(super) fn settings(&self) -> &ShowSettings {
        self.head
            .extras
            .as_ref()
            .map_or(&DEFAULT_SETTINGS, |extras| &extras.settings)
    }

    pub(super) fn extras_mut(&mut self) -> &mut Extras {
        self.head.extras.get_or_insert_default()
    }

    pub(super) fn settings_mut(&mut self) -> &mut ShowSettings {
        Arc::make_mut(&mut self.extras_mut().settings)
    }

    /// When the on-sale ends. Events created before this setting existed have no end until they are edited.
    pub(super) fn off_sale_at(&self) -> Option<Timestamp> {
        let settings = &self.head.extras.as_ref()?.settings;
        Some(settings.on_sale_end(self.terms.starts_at))
    }

    /// Whether the general on-sale has not started yet, so that only presale codes can hold seats.
    pub(super) fn is_before_on_sale(&self, now: Timestamp) -> bool {
        now < self.terms.on_sale_at || self.settings().opening == Opening::Awaited
    }

    pub(super) fn money(&self, minor: i64) -> Money {
        Money {
            minor,
            currency: self.terms.currency,
        }
    }

    fn recorded_price(&self, seat: SeatIndex) -> Option<&AgreedPrice> {
        self.head.extras.as_ref()?.agreed.get(seat as usize)
    }

    pub(super) fn agreed_price(&self, layout: &Layout, seat: SeatIndex) -> AgreedPrice {
        self.recorded_price(seat)
            .copied()
            .unwrap_or_else(|| AgreedPrice::at(layout.price(seat)))
    }

    /// The agreed price of a held or sold seat.
    pub(super) fn price(&self, layout: &Layout, seat: SeatIndex) -> i64 {
        self.agreed_price(layout, seat).price
    }

    /// Like `price`, for a seat whose row is known.
    pub(super) fn price_in(&self, layout: &Layout, row_number: usize, seat: SeatIndex) -> i64 {
        self.recorded_price(seat)
            .map_or_else(|| layout.price_in(row_number, seat), |agreed| agreed.price)
    }

    pub(super) fn code_of(&self, seat: SeatIndex) -> u16 {
        self.recorded_price(seat).map_or(0, |agreed| agreed.code)
    }

    /// Starts storing a price per seat, so that held and sold seats keep their price when the price list changes.
    pub(super) fn pin_prices(&mut self, layout: &Layout) {
        let agreed = &mut self.extras_mut().agreed;
        let known = agreed.len();
        if known < layout.seats() as usize {
            for price in &layout.all_prices()[known..] {
                agreed.push(AgreedPrice::at(*price));
            }
        }
    }

    pub(super) fn has_pinned_prices(&self) -> bool {
        self.recorded_price(0).is_some()
    }

    pub(super) fn set_agreed_price(&mut self, seat: SeatIndex, agreed: AgreedPrice) {
        let extras = self.head.extras.as_mut();
        if let Some(stored) = extras.and_then(|extras| extras.agreed.get_mut(seat as usize)) {
            *stored = agreed;
        }
    }

    /// Like `set_agreed_price`, for a held or sold seat: also updates the usage counts of codes.
    pub(super) fn reprice(&mut self, index: &mut EventIndex, seat: SeatIndex, agreed: AgreedPrice) {
        count_code(&mut index.code_uses, self.code_of(seat), false);
        self.set_agreed_price(seat, agreed);
        count_code(&mut index.code_uses, self.code_of(seat), true);
    }

    /// A seat's public price at a given time, before group and code discounts.
    pub(super) fn full_price(&self, layout: &Layout, seat: SeatIndex, now: Timestamp) -> i64 {
        let listed = self.money(layout.price(seat));
        let mut phases = self.settings().phases.iter();
        let phase = phases.find(|phase| now < phase.until.0);
        phase.map_or(listed, |phase| phase.off.from(listed)).minor
    }

    /// Applies group and code discounts to these full prices.
    pub(super) fn apply_discounts(
        &self,
        index: &EventIndex,
        seats: &[(SeatIndex, i64)],
        groups: &[SeatGroup],
        code: Option<&PriceCode>,
    ) -> Result<Vec<AgreedPrice>, Rejection> {
        let settings = self.settings();
        let mut all: Vec<AgreedPrice> = seats
            .iter()
            .map(|(_, full)| AgreedPrice::at(*full))
            .collect();
        if groups.len() > seats.len() {
            return Err(Rejection::Invalid("groups: at most one a seat".to_owned()));
        }
        // An event may have 10,000 names, so each group's is looked up once.
        let mut numbers = BTreeMap::new();
        for choice in groups {
            let group = settings
                .groups
                .iter()
                .find(|group| group.name == choice.group);
            let group = group
                .ok_or_else(|| Rejection::Invalid("groups.group: one of the event's".to_owned()))?;
            let named = choice
                .seat
                .as_ref()
                .map(|label| index.layout.seat(&self.terms, label));
            let is_target =
                |(seat, _): &(SeatIndex, i64)| named.is_none_or(|named| named == Some(*seat));
            let mut open = seats.iter().zip(&mut all);
            let (_, agreed) = open
                .find(|(seat, agreed)| agreed.group == 0 && is_target(seat))
                .ok_or_else(|| {
                    Rejection::Invalid("groups.seat: one of these seats, once".to_owned())
                })?;
            agreed.price = group.off.from(self.money(agreed.full)).minor;
            agreed.group = *numbers
                .entry(&group.name)
                .or_insert_with(|| settings.number_of(&group.name));
        }
        let Some(code) = code else {
            return Ok(all);
        };
        let number = settings.number_of(&code.code);
        let is_counted = |seat: SeatIndex| self.is_occupied(seat) && self.code_of(seat) == number;
        let already_counted = seats.iter().filter(|(seat, _)| is_counted(*seat)).count() as u32;
        let used = index
            .code_uses
            .get(&number)
            .map_or(0, |used| used - already_counted);
        let left = settings.code_seats_left(number, code.seats_max, used);
        if seats.len() as u32 > left && seats.len() as u32 > already_counted {
            return Err(Rejection::CodeUsedUp { left });
        }
        for agreed in &mut all {
            agreed.price = code.off.from(self.money(agreed.price)).minor;
            agreed.code = number;
        }
        Ok(all)
    }

    /// A seat's price as shown to the buyer.
    pub(super) fn seat_price(
        &self,
        layout: &Layout,
        seat: SeatIndex,
        agreed: AgreedPrice,
    ) -> SeatPrice {
        SeatPrice {
            seat: layout.label(&self.terms, seat),
            full: self.money(agreed.full),
            price: self.money(agreed.price),
            group: self.settings().name_of(agreed.group),
            code: self.settings().name_of(agreed.code),
        }
    }

    /// Prices seats that were paid for after their hold ended. They keep their previous prices, unless another buyer has
    /// since held them at different prices. In that case the amount paid is split in proportion to the list prices.
    pub(super) fn late_payment_prices(
        &self,
        layout: &Layout,
        seats: &[SeatIndex],
        paid: Option<i64>,
    ) -> Vec<AgreedPrice> {
        let before: Vec<AgreedPrice> = seats
            .iter()
            .map(|seat| self.agreed_price(layout, *seat))
            .collect();
        let Some(mut left) =
            paid.filter(|paid| *paid != before.iter().map(|agreed| agreed.price).sum::<i64>())
        else {
            return before;
        };
        let weight = |seat: &SeatIndex| i128::from(layout.price(*seat).max(1));
        let mut weights: i128 = seats.iter().map(weight).sum();
        let share = |seat| {
            let price = (i128::from(left) * weight(seat) / weights) as i64;
            (left, weights) = (left - price, weights - weight(seat));
            AgreedPrice::at(price)
        };
        seats.iter().map(share).collect()
    }
}
