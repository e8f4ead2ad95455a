//! One seat in four bytes.

use serde::{Deserialize, Serialize};

use super::messages::SEATS_MAX;

/// A seat's state with the number of its hold or sale: two bits of state, thirty of number.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Seat(u32);

/// A [`Seat`] unpacked.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Occupancy {
    Free,
    /// Held by the hold with this number in the event's slab.
    Held(u32),
    /// Sold in the sale with this number in the event's list.
    Sold(u32),
    /// Unoccupied, and held back or removed by the hall plan.
    OffSale,
}

const NUMBER_BITS: u32 = 30;
pub const NUMBER_MASK: u32 = (1 << NUMBER_BITS) - 1;
const HELD: u32 = 1 << NUMBER_BITS;
const SOLD: u32 = 2 << NUMBER_BITS;

// Thirty bits suffice: hold numbers are reused, and the largest hall can sell each seat 5,000 times.
const _: () = assert!(SEATS_MAX <= NUMBER_MASK as usize);

impl Seat {
    pub const FREE: Self = Self(0);
    pub(super) const OFF_SALE: Self = Self(3 << NUMBER_BITS);

    pub const fn held(hold: u32) -> Self {
        Self(HELD | (hold & NUMBER_MASK))
    }

    pub const fn sold(sale: u32) -> Self {
        Self(SOLD | (sale & NUMBER_MASK))
    }

    pub(super) const fn is_free(self) -> bool {
        self.0 == 0
    }

    pub const fn occupancy(self) -> Occupancy {
        let number = self.0 & NUMBER_MASK;
        match self.0 >> NUMBER_BITS {
            0 => Occupancy::Free,
            1 => Occupancy::Held(number),
            2 => Occupancy::Sold(number),
            _ => Occupancy::OffSale,
        }
    }
}
