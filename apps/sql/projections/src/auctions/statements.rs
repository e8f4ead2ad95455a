//! SQL statements for items, auctions and bids.

use data_pump::projections::statement_builder::{Columns, InsertMode, OnConflict, Statement};

use crate::rows::{AuctionUpdate, RowSets};

pub(crate) fn items(sets: &RowSets, mode: InsertMode) -> Option<Statement> {
    let columns = Columns::of(&sets.items)?
        .key("item_id", |row| row.item_id)
        .column("owner", |row| row.owner)
        .column("name", |row| row.name.as_str())
        .column("description", |row| row.description.as_str())
        .column("category", |row| row.category.as_str())
        .json("images", |row| row.images.as_str())
        .time("created_at", |row| row.created_at)
        .on_conflict(OnConflict::Never)
        .column("version", |row| row.version);
    Some(columns.insert("items", mode))
}

pub(crate) fn auctions(partition: i32, sets: &RowSets, mode: InsertMode) -> Option<Statement> {
    let columns = Columns::of(&sets.auctions)?
        .partition(partition)
        .key("auction_id", |row| row.auction_id)
        .column("item_id", |row| row.item_id)
        .column("host", |row| row.host)
        .column("title", |row| row.title.as_str())
        .column("category", |row| row.category.as_str())
        .column("currency", |row| row.currency.as_str())
        .column("minor_digits", |row| row.minor_digits)
        .column("starting_price", |row| row.starting_price)
        .sql("minimum_next", "greatest(u.starting_price, 1)")
        .column("reserve_price", |row| row.reserve_price)
        .column("estimate_low", |row| Some(row.estimate?.low))
        .column("estimate_high", |row| Some(row.estimate?.high))
        .json("details", |row| row.details.as_deref())
        .time("start_time", |row| row.start_time)
        .time("end_time", |row| row.end_time)
        .sql("status", "'scheduled'")
        .time("created_at", |row| row.created_at)
        .on_conflict(OnConflict::Never)
        .column("version", |row| row.version)
        .defaults(&["extensions", "current_price", "bids"])
        .defaults(&["outcome", "winner", "winning_bid", "winning_amount"]);
    Some(columns.insert("auctions", mode))
}

pub(crate) fn auction_updates(sets: &RowSets) -> Option<Statement> {
    /// Sets the price to NULL after the last bid was withdrawn. An update without `bids` keeps the price.
    const PRICE: &str = "CASE WHEN u.bids IS NULL THEN t.current_price ELSE u.current_price END";
    let won = |row: &AuctionUpdate| row.outcome?.won;
    let columns = Columns::of(&sets.auction_updates)?
        .key("auction_id", |(auction_id, _)| *auction_id)
        .if_known("status", |(_, row)| row.status)
        .time("start_time", |(_, row)| row.start_time)
        .on_conflict(OnConflict::IfKnown)
        .time("end_time", |(_, row)| row.end_time)
        .on_conflict(OnConflict::IfKnown)
        .if_known("extensions", |(_, row)| row.extensions)
        .column("current_price", |(_, row)| row.standing?.current_price)
        .on_conflict(OnConflict::By(PRICE))
        .if_known("minimum_next", |(_, row)| Some(row.standing?.minimum_next))
        .if_known("bids", |(_, row)| Some(row.standing?.bids))
        .if_known("outcome", |(_, row)| Some(row.outcome?.outcome))
        .if_known("winner", |(_, row)| Some(won(row)?.0))
        .if_known("winning_bid", |(_, row)| Some(won(row)?.1))
        .if_known("winning_amount", |(_, row)| Some(won(row)?.2))
        .time("ended_at", |(_, row)| row.ended_at)
        .on_conflict(OnConflict::IfKnown)
        .column("version", |(_, row)| row.version);
    Some(columns.update("auctions"))
}

pub(crate) fn bids(sets: &RowSets, mode: InsertMode) -> Option<Statement> {
    let columns = Columns::of(&sets.bids)?
        .key("auction_id", |row| row.auction_id)
        .key("bid_id", |row| row.bid_id)
        .column("bidder", |row| row.bidder)
        .column("alias", |row| row.alias)
        .column("amount", |row| row.amount)
        .time("at", |row| row.at)
        .column("log_index", |row| row.log_index)
        .on_conflict(OnConflict::Never)
        .column("seq", |row| row.seq)
        .on_conflict(OnConflict::Never)
        .column("version", |row| row.log_index)
        .defaults(&["withdrawn"]);
    Some(columns.insert("bids", mode))
}

pub(crate) fn bid_withdrawals(sets: &RowSets) -> Option<Statement> {
    let columns = Columns::of(&sets.bid_withdrawals)?
        .key("auction_id", |(key, _)| key.0)
        .key("bid_id", |(key, _)| key.1)
        .sql("withdrawn", "true")
        .column("version", |(_, version)| *version);
    Some(columns.update("bids"))
}
