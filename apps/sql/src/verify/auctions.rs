//! Reads the rows of auctions, items and bids.

use async_recursion::async_recursion;
use data_pump::read_by_name;
use data_pump::verify::Verifier;
use serde::Serialize;
use uuid::Uuid;

read_by_name! {
    /// A row of `auctions`, with the number of its bids. Amounts are in minor units.
    #[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
    pub struct SqlAuction {
        pub auction_id: Uuid,
        pub item_id: Uuid,
        pub host: Uuid,
        pub title: String,
        pub category: String,
        pub currency: String,
        pub starting_price: i64,
        pub status: String,
        /// Rows of accepted bids, withdrawn ones included.
        pub bids: i64,
        /// Bids that were not withdrawn, according to the auction's own row.
        pub standing: i32,
        /// The highest bid that was not withdrawn.
        pub current_price: Option<i64>,
        pub minimum_next: i64,
        /// Set if and only if `estimate_high` is set.
        pub estimate_low: Option<i64>,
        pub estimate_high: Option<i64>,
        pub details: Option<serde_json::Value>,
        /// Actual or scheduled start, in milliseconds since the Unix epoch.
        pub start_ms: i64,
        /// Actual or scheduled end, in milliseconds since the Unix epoch.
        pub end_ms: i64,
        pub extensions: i32,
        pub outcome: Option<String>,
        pub winner: Option<Uuid>,
        pub winning_bid: Option<Uuid>,
        pub winning_amount: Option<i64>,
    }
}

read_by_name! {
    #[derive(Clone, Debug, PartialEq, Eq, Serialize)]
    pub struct SqlItem {
        pub owner: Uuid,
        pub name: String,
        pub description: String,
        pub category: String,
        /// URLs of the images.
        pub images: Vec<String>,
    }
}

read_by_name! {
    #[derive(Clone, Debug, PartialEq, Eq, Serialize)]
    pub struct SqlBid {
        pub bid_id: Uuid,
        pub bidder: Uuid,
        /// The bidder's number in this auction.
        pub alias: i32,
        /// In minor units.
        pub amount: i64,
        /// When it was accepted, in milliseconds since the Unix epoch.
        pub at_ms: i64,
        pub withdrawn: bool,
    }
}

/// An auction with its bid count, or `None` if it is not in the database.
#[async_recursion]
pub async fn auction(
    verifier: &mut Verifier,
    auction_id: Uuid,
) -> Result<Option<SqlAuction>, sqlx::Error> {
    let sql =
        "SELECT a.auction_id, a.item_id, a.host, a.title, a.category, a.currency, a.starting_price,
                a.status, a.bids AS standing, a.current_price, a.minimum_next,
                a.estimate_low, a.estimate_high, a.details,
                (extract(epoch FROM a.start_time) * 1000)::bigint AS start_ms,
                (extract(epoch FROM a.end_time) * 1000)::bigint AS end_ms, a.extensions,
                a.outcome, a.winner, a.winning_bid, a.winning_amount,
                count(b.bid_id) AS bids
         FROM auctions a LEFT JOIN bids b USING (auction_id)
         WHERE a.auction_id = $1
         GROUP BY a.auction_id";
    Ok(verifier.rows_of(sql, auction_id).await?.pop())
}

/// An item, or `None` if it is not in the database.
#[async_recursion]
pub async fn item(verifier: &mut Verifier, item_id: Uuid) -> Result<Option<SqlItem>, sqlx::Error> {
    let sql = "SELECT owner, name, description, category,
                ARRAY(SELECT jsonb_array_elements_text(images)) AS images
         FROM items WHERE item_id = $1";
    Ok(verifier.rows_of(sql, item_id).await?.pop())
}

/// An auction's bids in the order in which they were accepted.
#[async_recursion]
pub async fn bids(verifier: &mut Verifier, auction_id: Uuid) -> Result<Vec<SqlBid>, sqlx::Error> {
    let sql = "SELECT bid_id, bidder, alias, amount, (extract(epoch FROM at) * 1000)::bigint AS at_ms, withdrawn
         FROM bids WHERE auction_id = $1 ORDER BY log_index, seq";
    verifier.rows_of(sql, auction_id).await
}
