//! The clients' record of acknowledged holds and tickets, for the consistency check.

use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::time::Instant;

use uuid::Uuid;

/// A ticket that was acknowledged.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct SoldTicket {
    /// The seat's index in the layout.
    pub(crate) seat: u32,
    pub(crate) ticket_id: Uuid,
    pub(crate) buyer: Uuid,
    pub(crate) acknowledged_at: Instant,
}

/// A buyer who got an error, such as `overloaded`.
#[derive(Clone, Copy, Debug)]
pub(crate) struct RejectedBuyer {
    pub(crate) user: Uuid,
    /// The holds that the buyer may still have. Any further one was rejected.
    pub(crate) holds_max: usize,
}

/// The seats of one event, as their buyers know them.
#[derive(Debug)]
pub(crate) struct Ledger {
    /// Each seat's holder or owner: a connection's number plus one, or 0 for none.
    holders: Vec<AtomicU64>,
    sold: Vec<AtomicBool>,
    /// The number of seats that are not known to be sold.
    unsold: AtomicUsize,
    held_twice: AtomicU64,
    holds: AtomicU64,
    tickets: Mutex<Vec<SoldTicket>>,
    unknown: Mutex<Vec<u32>>,
    outstanding: Mutex<Vec<u32>>,
    unpaid: Mutex<Vec<u32>>,
    rejected_buyers: Mutex<Vec<RejectedBuyer>>,
}

/// The final contents of a [`Ledger`].
#[derive(Debug, Default)]
pub(crate) struct AcknowledgedWrites {
    /// Every acknowledged ticket.
    pub(crate) tickets: Vec<SoldTicket>,
    /// Seats whose last request has an unknown outcome.
    pub(crate) unknown: Vec<u32>,
    /// Seats that were held at the end.
    pub(crate) outstanding: Vec<u32>,
    /// Seats whose confirmation was rejected.
    pub(crate) unpaid: Vec<u32>,
    pub(crate) rejected_buyers: Vec<RejectedBuyer>,
    /// The total number of acknowledged holds.
    pub(crate) holds: u64,
    /// Seats that were acknowledged to two people at one time.
    pub(crate) held_twice: u64,
}

impl Ledger {
    pub(crate) fn new(seats: usize) -> Self {
        Self {
            holders: (0..seats).map(|_| AtomicU64::new(0)).collect(),
            sold: (0..seats).map(|_| AtomicBool::new(false)).collect(),
            unsold: AtomicUsize::new(seats),
            held_twice: AtomicU64::new(0),
            holds: AtomicU64::new(0),
            tickets: Mutex::default(),
            unknown: Mutex::default(),
            outstanding: Mutex::default(),
            unpaid: Mutex::default(),
            rejected_buyers: Mutex::default(),
        }
    }

    /// A hold was acknowledged.
    pub(crate) fn held(&self, seats: &[u32], holder: usize) {
        self.holds.fetch_add(1, Ordering::Relaxed);
        for seat in seats {
            let Some(place) = self.holders.get(*seat as usize) else {
                continue;
            };
            if place.swap(holder as u64 + 1, Ordering::Relaxed) != 0 {
                self.held_twice.fetch_add(1, Ordering::Relaxed);
            }
        }
    }

    /// Call before sending a release: from then on, other buyers may get the seats.
    pub(crate) fn begin_release(&self, seats: &[u32]) {
        for seat in seats {
            if let Some(place) = self.holders.get(*seat as usize) {
                place.store(0, Ordering::Relaxed);
            }
        }
    }

    /// A ticket was acknowledged.
    pub(crate) fn sold(&self, ticket: SoldTicket) {
        self.mark_sold(ticket.seat);
        push(&self.tickets, [ticket]);
    }

    /// Whether buyers see the seat as sold.
    pub(crate) fn is_sold(&self, seat: u32) -> bool {
        self.sold
            .get(seat as usize)
            .is_some_and(|sold| sold.load(Ordering::Relaxed))
    }

    /// Whether a buyer of this run holds or owns the seat.
    pub(crate) fn is_taken(&self, seat: u32) -> bool {
        self.holders
            .get(seat as usize)
            .is_some_and(|holder| holder.load(Ordering::Relaxed) != 0)
    }

    pub(crate) fn sold_count(&self) -> usize {
        self.sold.len() - self.unsold.load(Ordering::Relaxed)
    }

    /// From now on buyers see the seat as sold.
    pub(crate) fn mark_sold(&self, seat: u32) {
        if let Some(sold) = self.sold.get(seat as usize)
            && !sold.swap(true, Ordering::Relaxed)
        {
            self.unsold.fetch_sub(1, Ordering::Relaxed);
        }
    }

    /// Whether buyers see every seat as sold.
    pub(crate) fn is_sold_out(&self) -> bool {
        self.unsold.load(Ordering::Relaxed) == 0
    }

    /// Records seats whose last request has an unknown outcome.
    pub(crate) fn unknown(&self, seats: &[u32]) {
        push(&self.unknown, seats.iter().copied());
    }

    /// Records seats that are still held when the run ends.
    pub(crate) fn outstanding(&self, seats: &[u32]) {
        push(&self.outstanding, seats.iter().copied());
    }

    /// Records seats whose confirmation was rejected.
    pub(crate) fn unpaid(&self, seats: &[u32]) {
        push(&self.unpaid, seats.iter().copied());
    }

    pub(crate) fn rejected_buyer(&self, buyer: RejectedBuyer) {
        push(&self.rejected_buyers, [buyer]);
    }

    pub(crate) fn close(&self) -> AcknowledgedWrites {
        AcknowledgedWrites {
            tickets: take(&self.tickets),
            unknown: take(&self.unknown),
            outstanding: take(&self.outstanding),
            unpaid: take(&self.unpaid),
            rejected_buyers: take(&self.rejected_buyers),
            holds: self.holds.load(Ordering::Relaxed),
            held_twice: self.held_twice.load(Ordering::Relaxed),
        }
    }
}

/// Ignores lock poisoning, since a panic between two pushes leaves the list valid.
fn push<T>(list: &Mutex<Vec<T>>, entries: impl IntoIterator<Item = T>) {
    list.lock()
        .unwrap_or_else(std::sync::PoisonError::into_inner)
        .extend(entries);
}

fn take<T>(list: &Mutex<Vec<T>>) -> Vec<T> {
    std::mem::take(
        &mut *list
            .lock()
            .unwrap_or_else(std::sync::PoisonError::into_inner),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_seat_held_twice_is_noticed() {
        let ledger = Ledger::new(3);
        ledger.held(&[0, 1], 7);
        ledger.begin_release(&[0]);
        ledger.held(&[0], 8);
        assert_eq!(ledger.close().held_twice, 0);
        ledger.held(&[1, 2], 9);
        let writes = ledger.close();
        assert_eq!((writes.held_twice, writes.holds), (1, 3));
    }
}
