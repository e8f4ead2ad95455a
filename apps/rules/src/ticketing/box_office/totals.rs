//! Ticket sales totals over all events of a partition, for monitoring.

use std::collections::BTreeMap;

use super::index::Counters;
use super::space::BoxOfficeDomain;
use crate::money::Currency;

/// Held seats, sold seats and revenue, summed over events.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SaleTotals {
    /// Seats on hold.
    pub held: u64,
    /// Seats that are sold.
    pub sold: u64,
    /// Revenue from sold seats, in minor units, by currency.
    pub prices: BTreeMap<Currency, i64>,
}

impl SaleTotals {
    /// Adds another partition's totals.
    pub fn add(&mut self, other: &Self) {
        self.held += other.held;
        self.sold += other.sold;
        for (currency, minor) in &other.prices {
            let sum = self.prices.entry(*currency).or_default();
            *sum = sum.saturating_add(*minor);
        }
    }
}

impl BoxOfficeDomain {
    /// Sums over all events. Reads the counters of each section, not individual seats.
    #[must_use]
    pub fn totals(&self) -> SaleTotals {
        let mut totals = SaleTotals::default();
        for (event_id, event) in self.slots.iter().flat_map(|(_, slot)| slot) {
            let Some(index) = self.indexes.get(event_id) else {
                continue;
            };
            let price = totals.prices.entry(event.terms.currency).or_default();
            let counters = Counters::sum(&index.parts);
            totals.held += u64::from(counters.held);
            totals.sold += u64::from(counters.sold);
            *price = price.saturating_add(counters.takings());
        }
        totals
    }
}
