//! Reads the rows of events, seats, holds, items and bids for verification.

use std::borrow::Cow;

use async_recursion::async_recursion;
use serde::Serialize;
use uuid::Uuid;

use super::Verifier;

read_by_name! {
    /// A row of `seats`.
    #[derive(Clone, Debug, PartialEq, Eq, Serialize)]
    pub struct WrittenSeat {
        /// `available`, `held` or `sold`.
        pub state: String,
        /// `held_back` or `taken_out`, for a seat that is `held` without a buyer.
        pub kept: Option<String>,
        /// Name of the seat's section.
        pub section: String,
        /// `SECTION-ROW-SEAT`.
        pub label: String,
        /// List price, in minor units.
        pub price: i64,
        /// The user who holds or bought the seat.
        pub buyer: Option<Uuid>,
        /// The hold that the seat belongs to.
        pub hold_id: Option<Uuid>,
    }
}

read_by_name! {
    /// A row of `events`.
    #[derive(Clone, Debug, PartialEq, Eq, Serialize)]
    #[expect(missing_docs, reason = "as in the grid's own view")]
    pub struct WrittenEvent {
        pub name: String,
        pub artist: String,
        pub venue: String,
        pub host: Uuid,
        /// In milliseconds since the Unix epoch.
        pub starts_ms: i64,
        /// As `starts_ms`.
        pub on_sale_ms: i64,
        pub currency: String,
        pub max_seats_per_buyer: i64,
        pub hold_ms: i64,
        pub seats: i32,
    }
}

read_by_name! {
    /// A row of `holds` that is active or paid.
    #[derive(Clone, Debug, PartialEq, Eq, Serialize)]
    pub struct WrittenHold {
        /// The hold's ID.
        pub hold_id: Uuid,
        /// The user who created the hold.
        pub buyer: Uuid,
        /// Number of seats in the hold.
        pub seats: i32,
        /// Expiry of an unpaid hold, in milliseconds since the Unix epoch.
        pub expires_ms: Option<i64>,
        /// Set only for a paid hold.
        pub payment_reference: Option<String>,
    }
}

read_by_name! {
    /// A row of `items`.
    #[derive(Clone, Debug, PartialEq, Eq, Serialize)]
    #[expect(missing_docs, reason = "as in the grid's own view")]
    pub struct WrittenItem {
        pub owner: Uuid,
        pub name: String,
        pub description: String,
        pub category: String,
        /// URLs of the images.
        pub images: Vec<String>,
    }
}

read_by_name! {
    /// A row of `bids`.
    #[derive(Clone, Debug, PartialEq, Eq, Serialize)]
    pub struct WrittenBid {
        /// The bid's ID.
        pub bid_id: Uuid,
        /// The user who placed the bid.
        pub bidder: Uuid,
        /// The bidder's number in this auction.
        pub alias: i32,
        /// In minor units.
        pub amount: i64,
        /// When it was accepted, in milliseconds since the Unix epoch.
        pub at_ms: i64,
        /// Whether the bid was withdrawn.
        pub withdrawn: bool,
    }
}

/// Converts a text to its stored form: NUL characters, which PostgreSQL cannot store, become U+FFFD.
#[must_use]
pub fn as_written(text: &str) -> Cow<'_, str> {
    crate::projections::planner::without_nul(text)
}

impl Verifier {
    /// An event's seats, in index order.
    ///
    /// # Errors
    /// As [`Self::checkpoints`].
    #[async_recursion]
    pub async fn seats(&mut self, event_id: Uuid) -> Result<Vec<WrittenSeat>, sqlx::Error> {
        sqlx::query_as(
            "SELECT state, kept, section, label, price, buyer, hold_id FROM seats
             WHERE event_id = $1 ORDER BY seat_index",
        )
        .bind(event_id)
        .fetch_all(self.connected().await?)
        .await
    }

    /// An event, or `None` if it is not in the database.
    ///
    /// # Errors
    /// As [`Self::checkpoints`].
    #[async_recursion]
    pub async fn event(&mut self, event_id: Uuid) -> Result<Option<WrittenEvent>, sqlx::Error> {
        sqlx::query_as(
            "SELECT name, artist, venue, host, (extract(epoch FROM starts_at) * 1000)::bigint AS starts_ms,
                    (extract(epoch FROM on_sale_at) * 1000)::bigint AS on_sale_ms, currency,
                    max_seats_per_buyer::bigint, hold_ms, seats
             FROM events WHERE event_id = $1",
        )
        .bind(event_id)
        .fetch_optional(self.connected().await?)
        .await
    }

    /// An event's active and paid holds.
    ///
    /// # Errors
    /// As [`Self::checkpoints`].
    #[async_recursion]
    pub async fn holds(&mut self, event_id: Uuid) -> Result<Vec<WrittenHold>, sqlx::Error> {
        sqlx::query_as(
            "SELECT hold_id, buyer, seats, payment_reference,
                    CASE state WHEN 'held' THEN (extract(epoch FROM expires_at) * 1000)::bigint END AS expires_ms
             FROM holds WHERE event_id = $1 AND state IN ('held', 'confirmed')",
        )
        .bind(event_id)
        .fetch_all(self.connected().await?)
        .await
    }

    /// An item, or `None` if it is not in the database.
    ///
    /// # Errors
    /// As [`Self::checkpoints`].
    #[async_recursion]
    pub async fn item(&mut self, item_id: Uuid) -> Result<Option<WrittenItem>, sqlx::Error> {
        sqlx::query_as(
            "SELECT owner, name, description, category,
                    ARRAY(SELECT jsonb_array_elements_text(images)) AS images
             FROM items WHERE item_id = $1",
        )
        .bind(item_id)
        .fetch_optional(self.connected().await?)
        .await
    }

    /// An auction's bids in the order in which they were accepted.
    ///
    /// # Errors
    /// As [`Self::checkpoints`].
    #[async_recursion]
    pub async fn bids(&mut self, auction_id: Uuid) -> Result<Vec<WrittenBid>, sqlx::Error> {
        sqlx::query_as(
            "SELECT bid_id, bidder, alias, amount, (extract(epoch FROM at) * 1000)::bigint AS at_ms, withdrawn
             FROM bids WHERE auction_id = $1 ORDER BY log_index, seq",
        )
        .bind(auction_id)
        .fetch_all(self.connected().await?)
        .await
    }
}
