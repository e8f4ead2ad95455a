//! The applications' typed IDs.

use processing_unit::id;
pub(crate) use processing_unit::ids::with_roles;
pub use processing_unit::ids::{Actor, UserId};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::common::deadlines::DeadlineKey;

id!(
    /// The ID of an item that can be auctioned. It is the partition key of the item's auctions.
    ItemId
);
id!(
    /// An auction; minted in the slot of its item, so that both live in one partition.
    AuctionId
);
id!(
    /// A bid; lives in its auction's partition.
    BidId
);
id!(
    /// A concert or another event that sells seats; the partition key of everything about it.
    EventId
);
id!(
    /// A buyer's hold on seats of an event.
    HoldId
);
id!(
    /// One sold seat.
    TicketId
);

impl DeadlineKey for AuctionId {
    fn entity(self) -> Uuid {
        self.0
    }
}

impl DeadlineKey for EventId {
    fn entity(self) -> Uuid {
        self.0
    }
}
