//! Converts request bodies to the terms of items and auctions. Inexact amounts are rejected.

use app_api_core::convert::{currency_from, raw_minor, seconds_to_ms, time_from};
use app_api_core::protocol::body::{AuctionBody, ItemBody, WithdrawalBody};
use app_rules::auctions::auction::{self, ItemChoice};
use app_rules::{AuctionId, ItemId};
use gateway::Failure;
use uuid::Uuid;

/// The default limit on soft close extensions.
const MAX_EXTENSIONS_DEFAULT: u32 = 100;

pub(crate) fn new_item(item_id: Uuid, body: ItemBody) -> auction::NewItem {
    auction::NewItem {
        item_id: ItemId(item_id),
        name: body.name,
        description: body.description,
        category: body.category,
        images: body.images,
    }
}

/// The terms of a new auction; `item` was chosen or minted by the caller, as was the id.
pub(crate) fn new_auction(
    auction_id: Uuid,
    item: ItemChoice,
    body: AuctionBody,
) -> Result<auction::NewAuction, Failure> {
    let currency = currency_from(&body.currency)?;
    let title = match (body.title, item.new_item()) {
        (Some(title), _) => title,
        (None, Some(item)) => item.name.clone(),
        (None, None) => return Err(Failure::bad_request("`title` is missing")),
    };
    let estimate = body
        .estimate
        .map(|estimate| {
            Ok::<_, Failure>(auction::Estimate {
                low: raw_minor(&estimate.low, "low", currency)?,
                high: raw_minor(&estimate.high, "high", currency)?,
            })
        })
        .transpose()?;
    let increments = match (body.increment, body.increments) {
        (Some(_), Some(_)) => {
            return Err(Failure::bad_request(
                "either `increment` or `increments`, not both",
            ));
        }
        (None, Some(steps)) => steps
            .iter()
            .map(|step| {
                Ok(auction::IncrementStep {
                    from_price: raw_minor(&step.from, "from", currency)?,
                    increment: raw_minor(&step.increment, "increment", currency)?,
                })
            })
            .collect::<Result<_, Failure>>()?,
        (single, None) => vec![auction::IncrementStep {
            from_price: 0,
            increment: match single {
                Some(raw) => raw_minor(&raw, "increment", currency)?,
                None => 10_i64.pow(currency.minor_digits()),
            },
        }],
    };
    let soft_close = body
        .soft_close
        .map(|rule| {
            Ok::<_, Failure>(auction::SoftClose {
                window_ms: seconds_to_ms(rule.window_s, "window_s")?,
                extend_ms: seconds_to_ms(rule.extend_s, "extend_s")?,
                max_extensions: rule.max_extensions.unwrap_or(MAX_EXTENSIONS_DEFAULT),
            })
        })
        .transpose()?;
    Ok(auction::NewAuction {
        auction_id: AuctionId(auction_id),
        item: item.estimated(estimate).detailed(body.details),
        title,
        category: body.category,
        currency,
        starting_price: raw_minor(&body.starting_price, "starting_price", currency)?,
        reserve_price: body
            .reserve_price
            .map(|raw| raw_minor(&raw, "reserve_price", currency))
            .transpose()?,
        increments,
        start_time: time_from(&body.start_time, "start_time")?,
        end_time: time_from(&body.end_time, "end_time")?,
        soft_close,
        withdrawal: match body.withdrawal {
            WithdrawalBody::Forbidden => auction::WithdrawalPolicy::Forbidden,
            WithdrawalBody::WhileOpen => auction::WithdrawalPolicy::WhileOpen,
        },
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn terms_are_read_with_their_defaults() {
        let body: AuctionBody = serde_json::from_str(
            r#"{"item":{"name":"Guitar"},"currency":"EUR","starting_price":100,
                "estimate":{"low":"90.00","high":120},
                "start_time":"2026-01-01T00:00:00Z","end_time":"2026-01-02T00:00:00Z"}"#,
        )
        .expect("well-formed");
        let item = ItemChoice::New(new_item(
            Uuid::nil(),
            ItemBody {
                name: "Guitar".to_owned(),
                description: String::new(),
                category: String::new(),
                images: Vec::new(),
            },
        ));
        let terms = new_auction(Uuid::nil(), item, body).expect("sensible");
        assert_eq!(terms.title, "Guitar");
        assert_eq!(terms.starting_price, 10_000);
        assert_eq!(terms.increments[0].increment, 100);
        let (low, high) = (9_000, 12_000);
        assert_eq!(terms.item.estimate(), Some(auction::Estimate { low, high }));
    }
}
