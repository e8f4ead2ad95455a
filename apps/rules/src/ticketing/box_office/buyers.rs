//! A per-buyer index of one event: each buyer's seat count, open holds and sales.
//!
//! Derived from the event's state. Every update takes one or two look-ups: a buyer's holds are an
//! unordered list, and each hold's position in it is recorded, so one buyer with 100,000 holds
//! costs no more than 100,000 buyers.

use grid_core::ShardedMap;

use super::number_lists::{NumberList, NumberLists};
use crate::ids::UserId;

#[derive(Debug, Default)]
pub struct Buyers {
    pub buyers: ShardedMap<UserId, Buyer>,
    lists: NumberLists,
    /// By hold number: the hold's position in its buyer's list. Stale for unused numbers.
    hold_positions: Vec<u32>,
}

#[derive(Debug, Default)]
pub struct Buyer {
    /// Held and sold.
    seats: u32,
    holds: NumberList,
    /// In the order of confirmation.
    sales: NumberList,
}

impl Buyers {
    /// How many seats a buyer holds and owns.
    pub fn seats_of(&self, buyer: UserId) -> u32 {
        self.buyers.get(&buyer).map_or(0, |buyer| buyer.seats)
    }

    /// The numbers of a buyer's open holds, in no order.
    pub fn holds_of(&self, buyer: UserId) -> &[u32] {
        let buyer = self.buyers.get(&buyer);
        buyer.map_or(&[], |buyer| self.lists.get(&buyer.holds))
    }

    /// The numbers of a buyer's sales, in the order of confirmation.
    pub(super) fn sales_of(&self, buyer: UserId) -> &[u32] {
        let buyer = self.buyers.get(&buyer);
        buyer.map_or(&[], |buyer| self.lists.get(&buyer.sales))
    }

    pub fn add_hold(&mut self, buyer: UserId, hold: u32, seats: u32) {
        let entry = self.buyers.get_or_insert_with(buyer, Buyer::default);
        entry.seats += seats;
        let position = self.lists.get(&entry.holds).len() as u32;
        self.lists.push(&mut entry.holds, hold);
        let number = hold as usize;
        if number >= self.hold_positions.len() {
            self.hold_positions.resize(number + 1, 0);
        }
        self.hold_positions[number] = position;
    }

    /// Removes a hold, and subtracts `seats` from the buyer's count.
    pub fn remove_hold(&mut self, buyer: UserId, hold: u32, seats: u32) {
        let Some(entry) = self.buyers.get_mut(&buyer) else {
            return;
        };
        entry.seats = entry.seats.saturating_sub(seats);
        let position = self.hold_positions.get(hold as usize).copied();
        if let Some(position) = position.map(|position| position as usize)
            && self.lists.get(&entry.holds).get(position) == Some(&hold)
        {
            self.lists.swap_remove(&mut entry.holds, position);
            if let Some(moved) = self.lists.get(&entry.holds).get(position) {
                self.hold_positions[*moved as usize] = position as u32;
            }
        }
        if entry.seats == 0 && entry.holds == NumberList::Empty && entry.sales == NumberList::Empty
        {
            self.buyers.remove(&buyer);
        }
    }

    /// Records a sale, and adds `seats` to the buyer's count.
    pub(super) fn add_sale(&mut self, buyer: UserId, sale: u32, seats: u32) {
        let entry = self.buyers.get_or_insert_with(buyer, Buyer::default);
        entry.seats += seats;
        self.lists.push(&mut entry.sales, sale);
    }

    /// Subtracts the `seats` of ended tickets from the buyer's count.
    pub(super) fn subtract_seats(&mut self, buyer: UserId, seats: u32) {
        if let Some(entry) = self.buyers.get_mut(&buyer) {
            entry.seats = entry.seats.saturating_sub(seats);
        }
    }

    /// The most seats that one buyer has.
    pub(super) fn largest_seat_count(&self) -> u32 {
        let seats = self.buyers.iter().map(|(_, buyer)| buyer.seats);
        seats.max().unwrap_or(0)
    }

    /// Whether both indexes have the same data for every buyer, ignoring the order of holds.
    pub(super) fn agrees_with(&self, other: &Self) -> bool {
        let sorted = |holds: &[u32]| {
            let mut holds = holds.to_vec();
            holds.sort_unstable();
            holds
        };
        self.buyers.len() == other.buyers.len()
            && self.buyers.iter().all(|(user, buyer)| {
                other.buyers.get(user).is_some_and(|counterpart| {
                    buyer.seats == counterpart.seats
                        && sorted(self.lists.get(&buyer.holds))
                            == sorted(other.lists.get(&counterpart.holds))
                        && self.lists.get(&buyer.sales) == other.lists.get(&counterpart.sales)
                })
            })
    }
}
