//! The load generator's own wire types: amounts in minor units, and only the needed fields of replies.

use serde::Deserialize;
use uuid::Uuid;

/// A masked pong without a payload.
pub(crate) const PONG: [u8; 6] = [0x8a, 0x80, 0, 0, 0, 0];

/// Formats minor units as decimal text, for a currency with two decimal places.
pub(crate) fn decimal(minor: u64) -> String {
    format!("{}.{:02}", minor / 100, minor % 100)
}

/// The reply to a hold of specific seats.
#[derive(Debug, Deserialize)]
pub(crate) struct HoldReply {
    pub(crate) hold_id: Uuid,
}

#[derive(Debug, Deserialize)]
pub(crate) struct BestSeatsReply {
    pub(crate) hold_id: Uuid,
    pub(crate) seats: Vec<String>,
}

/// A confirmed hold.
#[derive(Debug, Deserialize)]
pub(crate) struct TicketsReply {
    pub(crate) tickets: Vec<TicketReply>,
}

#[derive(Debug, Deserialize)]
pub(crate) struct TicketReply {
    pub(crate) ticket_id: Uuid,
    pub(crate) seat: String,
}

/// An accepted bid.
#[derive(Debug, Deserialize)]
pub(crate) struct BidReply {
    pub(crate) bid_id: Uuid,
}

#[derive(Debug, Deserialize)]
pub(crate) struct IgnoredReply {}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn amounts_have_two_digits() {
        assert_eq!(decimal(1_005), "10.05");
        assert_eq!(decimal(7), "0.07");
    }
}
