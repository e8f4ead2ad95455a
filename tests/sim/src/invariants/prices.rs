//! Invariant `prices`: a buyer pays the prices fixed by the hold, even if the hall's price list changes meanwhile. Checked from
//! change events and replies alone.

use std::collections::BTreeMap;

use app_rules::ticketing::box_office::{self, ReleaseReason, SeatIndex, SoldSeat, TicketEnd};
use app_rules::{Change, EventId, HoldId, Reply, UserId};
use grid_core::Outcome;

use super::check::{Invariant, RunEvent};
use crate::history::{Committed, History};

type SeatPrices = BTreeMap<SeatIndex, i64>;

#[derive(Default)]
pub(super) struct Prices {
    lists: BTreeMap<EventId, Vec<i64>>,
    /// Includes ended holds, because their payments may arrive late.
    holds: BTreeMap<(EventId, UserId), BTreeMap<HoldId, SeatPrices>>,
}

/// The prices seen so far in one log entry.
#[derive(Default)]
struct EntryPrices {
    /// The totals in the replies to new holds.
    quoted: BTreeMap<HoldId, i64>,
    /// The prices of released seats, which may carry over to a hold with more or fewer seats.
    released: BTreeMap<(EventId, SeatIndex), i64>,
    /// The prices of the tickets that the next hold moves to other seats.
    moved: Vec<i64>,
}

impl EntryPrices {
    fn new(entry: &Committed) -> Self {
        let quoted = entry
            .outcomes
            .iter()
            .filter_map(|(_, outcome)| match outcome {
                Outcome::Reply {
                    reply: Reply::BoxOffice(Ok(box_office::Reply::Held { hold_id, total, .. })),
                    ..
                } => Some((*hold_id, *total)),
                _ => None,
            });
        Self {
            quoted: quoted.collect(),
            ..Self::default()
        }
    }

    /// The expected prices of a new hold; `None` if it sells seats whose payment arrived after their hold had ended.
    fn prices(
        &mut self,
        (event_id, hold_id): (EventId, HoldId),
        (seats, list): (&[SeatIndex], &[i64]),
        is_sold_at_once: bool,
    ) -> Result<Option<SeatPrices>, String> {
        let moved = std::mem::take(&mut self.moved);
        let quoted = self.quoted.get(&hold_id);
        if moved.is_empty() && quoted.is_none() && is_sold_at_once {
            return Ok(None);
        }
        let price = |(position, seat): (usize, &SeatIndex)| {
            let price = match quoted {
                Some(_) => list.get(*seat as usize),
                None if moved.is_empty() => self.released.get(&(event_id, *seat)),
                None => moved.get(position),
            };
            Some((*seat, *price?))
        };
        let prices: Option<SeatPrices> = seats.iter().enumerate().map(price).collect();
        let prices = prices.ok_or_else(|| format!("no command requested hold {hold_id}"))?;
        match quoted {
            Some(total) if *total != prices.values().sum::<i64>() => Err(format!(
                "hold {hold_id} costs {total}, and the list says {prices:?}"
            )),
            _ => Ok(Some(prices)),
        }
    }
}

/// Whether the tickets cost the prices of their hold. `holds` are the buyer's. A late payment is split among its seats, so only its
/// sum is compared.
fn matches_hold(
    holds: &BTreeMap<HoldId, SeatPrices>,
    hold_id: HoldId,
    tickets: &[SoldSeat],
) -> bool {
    let paid: SeatPrices = tickets.iter().map(|sold| (sold.seat, sold.price)).collect();
    let has_same_total = |held: &SeatPrices| {
        held.keys().eq(paid.keys()) && held.values().sum::<i64>() == paid.values().sum::<i64>()
    };
    match holds.get(&hold_id) {
        Some(held) => *held == paid,
        None => holds.values().any(has_same_total),
    }
}

impl Prices {
    fn apply(
        &mut self,
        entry_prices: &mut EntryPrices,
        change: &box_office::Change,
        next: Option<&Change>,
    ) -> Result<(), String> {
        use box_office::Change as C;
        let event_id = change.event_id();
        match change {
            C::EventCreated { event, .. } | C::EventEdited { event, .. } => {
                let list = event.hall().map(|seat| seat.price()).collect();
                self.lists.insert(event_id, list);
            }
            C::SeatsHeld {
                hold_id,
                buyer,
                seats,
                ..
            } => {
                let list = self.lists.get(&event_id).map_or(&[][..], Vec::as_slice);
                let is_sold = matches!(next, Some(Change::BoxOffice(C::SeatsSold { hold_id: sold, .. })) if sold == hold_id);
                if let Some(prices) =
                    entry_prices.prices((event_id, *hold_id), (seats, list), is_sold)?
                {
                    let holds = self.holds.entry((event_id, *buyer)).or_default();
                    holds.insert(*hold_id, prices);
                }
            }
            C::SeatsReleased {
                hold_id,
                buyer,
                reason: ReleaseReason::Released,
                ..
            } => {
                let holds = self.holds.get(&(event_id, *buyer));
                let prices = holds
                    .and_then(|holds| holds.get(hold_id))
                    .into_iter()
                    .flatten();
                entry_prices
                    .released
                    .extend(prices.map(|(seat, price)| ((event_id, *seat), *price)));
            }
            C::SeatsSold {
                hold_id,
                buyer,
                tickets,
                ..
            } => {
                let holds = self.holds.entry((event_id, *buyer)).or_default();
                if !matches_hold(holds, *hold_id, tickets) {
                    return Err(format!("{change:?}, and the buyer has held {holds:?}"));
                }
            }
            C::TicketsEnded {
                tickets,
                end: TicketEnd::Moved,
                ..
            } => {
                entry_prices.moved = tickets.iter().map(|ended| ended.price).collect();
            }
            _ => {}
        }
        Ok(())
    }
}

impl Invariant for Prices {
    fn name(&self) -> &'static str {
        "prices"
    }

    fn check(&mut self, _history: &History, run_event: &RunEvent<'_>) -> Result<(), String> {
        let RunEvent::Committed(entry) = run_event else {
            return Ok(());
        };
        let Some(batch) = &entry.batch else {
            return Ok(());
        };
        let mut entry_prices = EntryPrices::new(entry);
        for (position, change) in batch.changes.iter().enumerate() {
            if let Change::BoxOffice(change) = change {
                let result = self.apply(&mut entry_prices, change, batch.changes.get(position + 1));
                let (partition, index) = (entry.partition, entry.index);
                result
                    .map_err(|problem| format!("partition {partition} entry {index}: {problem}"))?;
            }
        }
        Ok(())
    }
}
