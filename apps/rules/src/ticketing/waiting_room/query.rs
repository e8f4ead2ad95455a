//! Serves waiting room queries from the current state.

use grid_core::Demand;

use super::index::RoomIndex;
use super::messages::{
    Answer, DEPARTURE_CHUNK_RANKS, EntryStatus, Marker, OrderRow, PlaceView, Query, ROWS_MAX,
    Revealed, RoomView,
};
use super::space::WaitingRoomDomain;
use super::state::{Room, Stage};
use crate::ids::{EventId, UserId};
use crate::ticketing::box_office::{BoxOfficeDomain, OnSaleStatus};

/// Over how long the pace of admission is measured.
const PACE_MS: u64 = 60_000;

impl WaitingRoomDomain {
    /// Adjusts the demand of an on-sale to its room, if it has one: buying starts when both are open, and goes on while the room
    /// admits users.
    pub(crate) fn add_demand(&self, event_id: EventId, demand: &mut Demand) {
        let Some((room, _)) = self.room(event_id) else {
            return;
        };
        let done = room.counts.admitted + room.counts.left;
        let waiting = (room.entries.len() as u64).saturating_sub(done.into());
        demand.kind = "waiting room";
        demand.starts_at = demand.starts_at.map(|at| at.max(room.opens_at));
        demand.busy_until = demand.busy_until.max(room.opens_at);
        if waiting > 0 && demand.users > 0 {
            demand.busy_until = demand.busy_until.max(room.credited_at);
        }
        demand.users = demand.users.max(waiting);
    }

    /// Answers a query, using the current state of the on-sale.
    #[must_use]
    pub fn query(&self, box_office: &BoxOfficeDomain, query: &Query) -> Answer {
        let found = |event_id: &EventId| {
            let (room, index) = self.room(*event_id)?;
            Some((room, index, box_office.on_sale_status(*event_id)?))
        };
        let view = match query {
            Query::Marker { .. } | Query::Places { .. } => Room::view,
            _ => Room::forecast,
        };
        match query {
            Query::Marker { event_id } | Query::ForecastMarker { event_id } => {
                Answer::Marker(found(event_id).map(|(room, index, sale)| {
                    Box::new(Marker {
                        room: view(room, index, *event_id, &sale),
                        gone: room.departures_by_chunk(index),
                    })
                }))
            }
            Query::Places { event_id, users } | Query::ForecastPlaces { event_id, users } => {
                Answer::Places(found(event_id).map(|(room, index, sale)| {
                    let place = |user: &UserId| {
                        let number = *index.numbers.get(user)?;
                        Some(room.place(index, *event_id, number))
                    };
                    let places = users.iter().take(ROWS_MAX).map(place).collect();
                    (Box::new(view(room, index, *event_id, &sale)), places)
                }))
            }
            Query::Entry { event_id, number } => {
                Answer::Places(found(event_id).map(|(room, index, sale)| {
                    let entry = room.entry(*number);
                    let place = entry.map(|_| room.place(index, *event_id, *number));
                    (Box::new(view(room, index, *event_id, &sale)), vec![place])
                }))
            }
            Query::Order {
                event_id,
                after,
                limit,
            } => Answer::Order(found(event_id).map(|(room, index, _)| {
                let first = after.map_or(0, |after| after.saturating_add(1));
                room.rows(index, *event_id, first, (*limit).min(ROWS_MAX))
            })),
        }
    }
}

impl Room {
    fn view(&self, index: &RoomIndex, event_id: EventId, sale: &OnSaleStatus) -> RoomView {
        let is_open = self.lottery.seed.is_some();
        RoomView {
            event_id,
            phase: self.phase,
            is_paused: self.control.is_paused,
            opens_at: self.opens_at,
            rate_per_minute: self.rate_per_minute,
            pass_ms: self.pass_ms,
            oversubscription_percent: self.oversubscription_percent,
            entries_max: self.entries_max,
            seats_per_pass: sale.seats_per_buyer,
            unsold: sale.unsold,
            entries: self.entries.len() as u32,
            early: self.lottery.early,
            waiting: index.waiting,
            next_rank: self.next_rank,
            passes_open: self.passes_open,
            passes_open_max: self.passes_open_max(sale.unsold, sale.seats_per_buyer),
            counts: self.counts,
            admitted_last_minute: self.admitted_last_minute(),
            commitment: self.lottery.commitment,
            list_digest: self.lottery.list_digest,
            entropy: self.lottery.entropy,
            revealed: match (self.lottery.secret, self.lottery.seed) {
                (Some(secret), Some(seed)) if is_open => Some(Revealed { secret, seed }),
                _ => None,
            },
        }
    }

    /// The view with the expected rate. The last minute may include idle time or a pause, so it counts only while the room is within
    /// a second of running out of passes.
    fn forecast(&self, index: &RoomIndex, event_id: EventId, sale: &OnSaleStatus) -> RoomView {
        let (mut view, rate) = (self.view(index, event_id, sale), self.rate(index));
        let free_passes = view.passes_open_max.saturating_sub(view.passes_open);
        let lacks_passes = free_passes < view.waiting && free_passes <= rate.div_ceil(60);
        let observed = view.admitted_last_minute.take().filter(|_| lacks_passes);
        view.rate_per_minute = observed.map_or(rate, |observed| observed.min(rate));
        view.is_paused |= self.is_halted();
        view
    }

    /// The passes issued in the minute up to and including the newest batch; `None` during the first minute of admission.
    fn admitted_last_minute(&self) -> Option<u32> {
        let newest = self.batches.last()?.expires_at.as_millis();
        let first = self.batches.get(0)?.expires_at.as_millis();
        let begin = newest
            .checked_sub(PACE_MS)
            .filter(|begin| first <= *begin)?;
        // Batches are at least `ADMISSION_INTERVAL_MS` apart, so the sum has a few hundred terms.
        let (mut low, mut high) = (0, self.batches.len());
        while low < high {
            let middle = low.midpoint(high);
            if self.batches.get(middle)?.expires_at.as_millis() <= begin {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        Some(self.batches.iter_from(low).map(|batch| batch.passes).sum())
    }

    fn departures_by_chunk(&self, index: &RoomIndex) -> Vec<u32> {
        let entries = self.entries.len() as u32;
        let first_chunk = self.next_rank / DEPARTURE_CHUNK_RANKS;
        (first_chunk..entries.div_ceil(DEPARTURE_CHUNK_RANKS))
            .map(|chunk| {
                let start = (chunk * DEPARTURE_CHUNK_RANKS).max(self.next_rank);
                let end = (chunk + 1) * DEPARTURE_CHUNK_RANKS;
                index.departed.before(end) - index.departed.before(start)
            })
            .collect()
    }

    pub(super) fn place(&self, index: &RoomIndex, event_id: EventId, number: u32) -> PlaceView {
        let rank = index.rank_of(self, number);
        let stage = self.entry(number).map_or(Stage::Left, |entry| entry.stage);
        let standing = match stage {
            Stage::Waiting => EntryStatus::Waiting,
            Stage::Left => EntryStatus::Left,
            Stage::Bought => EntryStatus::Bought,
            Stage::Expired => EntryStatus::Expired,
            Stage::GivenBack => EntryStatus::GivenBack,
            Stage::Admitted => match rank.and_then(|rank| self.batch_of(rank)) {
                Some(batch) => EntryStatus::Admitted {
                    expires_at: batch.expires_at,
                },
                None => EntryStatus::Expired,
            },
        };
        let ahead = rank.filter(|_| stage == Stage::Waiting).map(|rank| {
            let gone = index.departed.before(rank) - index.departed.before(self.next_rank);
            rank.saturating_sub(self.next_rank).saturating_sub(gone)
        });
        PlaceView {
            number,
            pseudonym: index.pseudonym(self, event_id, number),
            rank,
            standing,
            ahead,
        }
    }

    fn rows(
        &self,
        index: &RoomIndex,
        event_id: EventId,
        first: u32,
        limit: usize,
    ) -> Vec<OrderRow> {
        let early = match self.lottery.entropy {
            Some(_) => self.lottery.early,
            None => self.entries.len() as u32,
        };
        let row = |number| OrderRow {
            number,
            pseudonym: index.pseudonym(self, event_id, number),
            rank: index.rank_of(self, number),
        };
        (first..early).take(limit).map(row).collect()
    }
}
