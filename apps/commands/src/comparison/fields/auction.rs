//! The comparable fields of an auction, its bids and its bidders.

use app_sql::verify::{self, SqlAuction};
use cli_shared::api::{Api, Money};
use data_pump::verify::{DatabaseError, Verifier};
use jiff::Timestamp;
use serde::Deserialize;
use uuid::Uuid;

use super::{Fields, NONE, named, time};
use crate::client::{Auction, Bid};
use crate::replay::alias_of;

#[derive(Debug, Deserialize)]
struct OutcomeView {
    sold: bool,
    reason: Option<String>,
    amount: Option<Money>,
    bid_id: Option<Uuid>,
}

#[derive(Debug, Deserialize)]
struct Bidder {
    bid_id: Uuid,
    bidder_id: Uuid,
}

impl Auction {
    /// Converts to the expected SQL row. Columns that this response lacks are left empty and are not compared.
    fn into_row(self) -> anyhow::Result<SqlAuction> {
        let minor = |money: Option<&Money>| money.map(Money::minor).transpose();
        let outcome = self.outcome.map(OutcomeView::deserialize).transpose()?;
        let (estimate, outcome) = (self.estimate.as_ref(), outcome.as_ref());
        Ok(SqlAuction {
            item_id: self.item_id,
            host: self.host_id,
            title: self.title,
            category: self.category,
            currency: self.currency,
            status: self.status,
            starting_price: self.starting_price.minor()?,
            current_price: minor(self.current_price.as_ref())?,
            minimum_next: self.minimum_next.minor()?,
            estimate_low: minor(estimate.map(|estimate| &estimate.low))?,
            estimate_high: minor(estimate.map(|estimate| &estimate.high))?,
            details: self.details,
            standing: self.bids,
            start_ms: self.start_time.as_millisecond(),
            end_ms: self.end_time.parse::<Timestamp>()?.as_millisecond(),
            extensions: self.extensions,
            outcome: outcome.map(|outcome| match outcome.sold {
                true => "sold".to_owned(),
                false => outcome.reason.clone().unwrap_or_default(),
            }),
            winning_bid: outcome.and_then(|outcome| outcome.bid_id),
            winning_amount: minor(outcome.and_then(|outcome| outcome.amount.as_ref()))?,
            ..SqlAuction::default()
        })
    }
}

fn or_none(value: Option<impl ToString>) -> String {
    value.map_or(NONE.to_owned(), |value| value.to_string())
}

/// The auction's own fields, without its bids.
fn terms(row: SqlAuction) -> Fields {
    let estimate = row.estimate_low.zip(row.estimate_high);
    let estimate = estimate.map(|(low, high)| format!("{low} to {high}"));
    named([
        ("the item", row.item_id.to_string()),
        ("the host", row.host.to_string()),
        ("the title", row.title),
        ("the category", row.category),
        ("the currency", row.currency),
        ("the status", row.status),
        ("the starting price", row.starting_price.to_string()),
        ("the highest bid", or_none(row.current_price)),
        ("the least next bid", row.minimum_next.to_string()),
        ("the estimate", or_none(estimate)),
        ("the details", or_none(row.details)),
        ("the number of standing bids", row.standing.to_string()),
        ("the start", time(row.start_ms)),
        ("the end", time(row.end_ms)),
        ("the number of extensions", row.extensions.to_string()),
        ("the outcome", or_none(row.outcome)),
        ("the winning bid", or_none(row.winning_bid)),
        ("the winning amount", or_none(row.winning_amount)),
    ])
}

/// The bidder is a separate field, because it comes from a separate request.
fn bidder(fields: &mut Fields, bid_id: Uuid, bidder: Uuid) {
    fields.insert(format!("the bidder of {bid_id}"), bidder.to_string());
}

fn bid(fields: &mut Fields, bid_id: Uuid, by: &str, amount: i64, at: &str, withdrawn: bool) {
    let withdrawn = if withdrawn { ", withdrawn" } else { "" };
    fields.insert(
        format!("bid {bid_id}"),
        format!("{amount} by {by} at {at}{withdrawn}"),
    );
}

pub(super) async fn in_grid(api: &Api, auction_id: Uuid) -> anyhow::Result<Fields> {
    let path = format!("/v1/auctions/{auction_id}");
    let view: Auction = api.get(&path).await?;
    let mut fields = terms(view.into_row()?);
    let bids: Vec<Bid> = api.list(&format!("{path}/bids")).await?;
    for placed in bids {
        let amount = placed.amount.minor()?;
        let (by, at) = (&placed.user_id, &placed.at);
        bid(&mut fields, placed.bid_id, by, amount, at, placed.withdrawn);
    }
    let bidders: Vec<Bidder> = api.list(&format!("/admin{path}/bidders")).await?;
    for placed in bidders {
        bidder(&mut fields, placed.bid_id, placed.bidder_id);
    }
    Ok(fields)
}

pub(super) async fn in_sql(
    verifier: &mut Verifier,
    auction_id: Uuid,
) -> Result<Fields, DatabaseError> {
    let Some(written) = verify::auction(verifier, auction_id).await? else {
        return Ok(Fields::new());
    };
    let mut fields = terms(written);
    for row in verify::bids(verifier, auction_id).await? {
        let (by, at) = (alias_of(row.alias.cast_unsigned()), time(row.at_ms));
        bid(&mut fields, row.bid_id, &by, row.amount, &at, row.withdrawn);
        bidder(&mut fields, row.bid_id, row.bidder);
    }
    Ok(fields)
}
