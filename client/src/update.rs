//! Typed responses and events. Unknown fields are ignored, as the protocol requires.
//! Times are RFC 3339 strings in UTC.

use serde::Deserialize;
use uuid::Uuid;

use crate::message::Topic;

/// An amount of money. `amount` is a decimal string, such as `150.00`.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[expect(missing_docs, reason = "plain names")]
pub struct Money {
    pub amount: String,
    pub currency: String,
}

/// Seats that are reserved for one buyer until `expires_at`.
#[derive(Clone, Debug, Deserialize)]
#[expect(missing_docs, reason = "plain names")]
pub struct Hold {
    pub hold_id: Uuid,
    pub seats: Vec<String>,
    pub total: Money,
    pub expires_at: String,
}

/// A ticket for one purchased seat.
#[derive(Clone, Debug, Deserialize)]
#[expect(missing_docs, reason = "plain names")]
pub struct Ticket {
    pub ticket_id: Uuid,
    pub seat: String,
    pub price: Money,
    /// A signed code that can be verified offline.
    pub code: String,
}

/// An accepted bid.
#[derive(Clone, Debug, Deserialize)]
#[expect(missing_docs, reason = "plain names")]
pub struct Bid {
    pub bid_id: Uuid,
    pub amount: Money,
    pub minimum_next: Money,
    pub end_time: String,
}

/// The current state of an auction.
#[derive(Clone, Debug, Deserialize)]
#[expect(missing_docs, reason = "plain names")]
pub struct Auction {
    pub title: String,
    /// `scheduled`, `open`, `ended` or `cancelled`.
    pub status: String,
    pub current_price: Option<Money>,
    pub minimum_next: Money,
    pub bids: u32,
    /// The bidder's public alias, not their user ID.
    pub leader: Option<String>,
    pub end_time: String,
}

/// The current state of an event's seats.
#[derive(Clone, Debug, Deserialize)]
#[expect(missing_docs, reason = "plain names")]
pub struct Sale {
    pub name: String,
    pub sections: Vec<SectionSnapshot>,
}

/// The current state of one section of an event.
#[derive(Clone, Debug, Deserialize)]
#[expect(missing_docs, reason = "plain names")]
pub struct SectionSnapshot {
    pub price: Money,
    pub total: u32,
    #[serde(flatten)]
    pub counts: SectionCounts,
    /// One character per seat, in layout order: `a` (available), `h` (held) or `s` (sold).
    pub states: String,
}

/// The number of seats in each state, for one section.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[expect(missing_docs, reason = "plain names")]
pub struct SectionCounts {
    pub name: String,
    pub available: u32,
    pub held: u32,
    pub sold: u32,
}

/// The user's place in a waiting room.
#[derive(Clone, Debug, Deserialize)]
#[expect(missing_docs, reason = "plain names")]
pub struct Place {
    /// `gathering`, `sealed`, `waiting`, `paused` or `admitted`; or one of the final states `sold_out`, `bought`,
    /// `expired`, `left` and `given_back`.
    pub state: String,
    pub position: Option<u64>,
    pub estimate_s: Option<u64>,
    /// The pass to send with hold requests. Present once the user is admitted.
    pub pass: Option<String>,
    /// The time at which the pass expires.
    pub expires_at: Option<String>,
}

/// The result of an auction that has ended.
#[derive(Clone, Debug, Deserialize)]
#[expect(missing_docs, reason = "plain names")]
pub struct Outcome {
    pub sold: bool,
    /// The bidder's public alias, not their user ID.
    pub winner: Option<String>,
    pub amount: Option<Money>,
    /// Whether the winner is this client's user.
    #[serde(default)]
    pub own: bool,
}

/// The full current state of a topic.
#[derive(Clone, Debug, Deserialize)]
#[serde(untagged)]
#[expect(missing_docs, reason = "plain names")]
pub enum Snapshot {
    Auction(Box<Auction>),
    Sale(Sale),
}

/// A snapshot or change that a gateway sends to subscribers. `docs/reference/protocol.md` describes each type.
#[derive(Clone, Debug, Deserialize)]
#[serde(tag = "type", content = "data", rename_all = "snake_case")]
#[expect(missing_docs, reason = "docs/reference/protocol.md has the table")]
pub enum Event {
    /// Sent when a subscription starts, and whenever missed events cannot be replayed individually.
    Snapshot(Snapshot),
    AuctionStarted {
        start_time: String,
    },
    BidPlaced {
        bid_id: Uuid,
        /// The bidder's public alias, not their user ID.
        user_id: String,
        amount: Money,
        minimum_next: Money,
        bids: u32,
        #[serde(default)]
        own: bool,
    },
    BidWithdrawn {
        bid_id: Uuid,
        user_id: String,
        current_price: Option<Money>,
        minimum_next: Money,
        bids: u32,
        #[serde(default)]
        own: bool,
    },
    AuctionExtended {
        end_time: String,
    },
    /// Replaces `BidPlaced`, `BidWithdrawn` and `AuctionExtended` in subscriptions with merged updates. Only the fields
    /// that changed are present.
    PriceChanged {
        current_price: Option<Money>,
        minimum_next: Option<Money>,
        bids: Option<u32>,
        end_time: Option<String>,
    },
    AuctionEnded(Outcome),
    AuctionCancelled {},
    SeatsChanged {
        sections: Vec<SectionCounts>,
        /// Pairs of seat label and new state: `available`, `held` or `sold`.
        seats: Vec<(String, String)>,
    },
    HoldExpired {
        hold_id: Uuid,
        seats: Vec<String>,
    },
    QueuePosition(Place),
    /// The user was admitted from the waiting room. The pass allows holds until it expires.
    Admitted {
        pass: String,
        expires_at: String,
    },
}

impl Event {
    /// Converts the response to a join request into the equivalent event.
    pub(crate) fn from_place(place: Place) -> Self {
        match (&place.pass, &place.expires_at) {
            (Some(pass), Some(expires_at)) => Self::Admitted {
                pass: pass.clone(),
                expires_at: expires_at.clone(),
            },
            _ => Self::QueuePosition(place),
        }
    }

    /// Whether this is the last event of a waiting room subscription.
    pub(crate) fn ends_waiting(&self) -> bool {
        match self {
            Self::Admitted { .. } => true,
            Self::QueuePosition(place) => matches!(
                place.state.as_str(),
                "sold_out" | "bought" | "expired" | "left" | "given_back"
            ),
            _ => false,
        }
    }
}

/// An event of a subscribed topic.
#[derive(Clone, Debug)]
pub struct Update {
    /// The subscription that the event belongs to.
    pub topic: Topic,
    /// The snapshot or change.
    pub event: Event,
    /// The position from which the subscription can resume.
    pub(crate) cursor: Option<String>,
}
