//! Reads the tickets, bids and money that a destructive call affects, for the question on a terminal.

use anyhow::Context as _;
use app_rules::ticketing::order::OrderTicket;
use cli_platform::application::Task;
use cli_shared::api::{Api, escape};
use serde::Deserialize as _;
use serde_json::Value;

/// Completes the sentence "This …". `call` is a standard name.
pub(crate) fn preview<'a>(api: &'a Api, call: &'a str, request: &'a Value) -> Task<'a, String> {
    Box::pin(async move {
        let id = |field: &str| {
            let id = request[field].as_str().map(escape);
            id.with_context(|| format!("`{field}` is missing"))
        };
        let get = async |path: String| api.get::<Value>(&path).await;
        Ok(match call {
            "cancel_event" => {
                event(&get(format!("/v1/shows/figures?event_id={}", id("event_id")?)).await?)
            }
            "cancel_auction" => auction(&get(format!("/v1/auctions/{}", id("auction_id")?)).await?),
            "cancel_sale" => {
                sale(&get(format!("/v1/saleroom/account?sale_id={}", id("sale_id")?)).await?)
            }
            "forget_person" if request["user"].is_null() => {
                "erases your own personal data".to_owned()
            }
            "forget_person" => user(&get(format!("/v1/person/data?user={}", id("user")?)).await?),
            "return_tickets" => {
                let (event_id, order_id) = (id("event_id")?, id("order_id")?);
                let found =
                    get(format!("/v1/shows/orders?event_id={event_id}&q={order_id}")).await?;
                returned(&found, request).unwrap_or_else(|| refund(request))
            }
            _ => refund(request),
        })
    })
}

fn items(list: &Value) -> &[Value] {
    list.as_array().map(Vec::as_slice).unwrap_or_default()
}

fn money(value: &Value) -> String {
    match (value["amount"].as_str(), value["currency"].as_str()) {
        (Some(amount), Some(currency)) => format!("{amount} {currency}"),
        _ => "none".to_owned(),
    }
}

fn event(figures: &Value) -> String {
    let sections = items(&figures["sections"]).iter();
    let tickets: u64 = sections.filter_map(|one| one["sold"].as_u64()).sum();
    let [paid, refunded, by_shops] =
        ["paid", "gone_back", "by_shops"].map(|name| money(&figures["settlement"][name]));
    format!(
        "cancels the event with {tickets} tickets, and refunds their buyers (paid: {paid}, already refunded: {refunded}, \
         paid to outside shops: {by_shops})"
    )
}

fn auction(auction: &Value) -> String {
    format!(
        "cancels the auction {} with {} bids (current price: {})",
        auction["title"],
        auction["bids"],
        money(&auction["current_price"])
    )
}

fn sale(account: &Value) -> String {
    let sale = &account["sale"];
    let (title, lots) = (&sale["terms"]["title"], &sale["lots"]);
    if sale["stage"] == "draft" {
        return format!("deletes the draft {title} with {lots} lots");
    }
    format!(
        "cancels the sale {title}, and withdraws {} of its {lots} lots with their bids; lots for {} stay sold",
        sale["unfinished"],
        money(&account["hammer"])
    )
}

fn user(data: &Value) -> String {
    let orders = items(&data["overview"]["orders"]).iter();
    let tickets: usize = orders.map(|order| items(&order["tickets"]).len()).sum();
    let wallets = items(&data["overview"]["wallets"]).iter();
    let balances: Vec<_> = wallets
        .flat_map(|wallet| ["available", "held"].map(|part| &wallet["balance"][part]))
        .filter(|part| {
            part["amount"]
                .as_str()
                .is_some_and(|amount| amount.contains(|digit| matches!(digit, '1'..='9')))
        })
        .map(money)
        .collect();
    let balance = match balances.is_empty() {
        true => "an empty wallet".to_owned(),
        false => format!(
            "{} in their wallet, which you still owe them",
            balances.join(" and ")
        ),
    };
    format!("erases a user who has {tickets} tickets in current orders, and {balance}")
}

/// `None` if the search has found none of the tickets, as for an outside shop's.
fn returned(found: &Value, request: &Value) -> Option<String> {
    let order = items(&found["orders"])
        .iter()
        .find(|order| order["order_id"] == request["order_id"])?;
    let named = items(&request["tickets"]);
    let amounts: Vec<_> = items(&order["tickets"])
        .iter()
        .filter(|ticket| named.is_empty() || named.contains(&ticket["ticket_id"]))
        .map(|ticket| Some(OrderTicket::deserialize(ticket).ok()?.refundable()))
        .collect::<Option<Vec<_>>>()?;
    let mut total = *amounts.first()?;
    total.minor = amounts.iter().map(|amount| amount.minor).sum();
    Some(format!(
        "cancels {} tickets, and refunds up to {total}",
        amounts.len()
    ))
}

fn refund(request: &Value) -> String {
    match items(&request["tickets"]).len() {
        _ if request["money"].is_object() => format!("refunds {}", money(&request["money"])),
        0 => "cancels and refunds the order's tickets".to_owned(),
        count => format!("cancels and refunds {count} tickets"),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_preview_names_the_tickets_and_the_money() {
        let euros = json!({"amount": "90.00", "currency": "EUR"});
        let figures =
            json!({"sections": [{"sold": 1}, {"sold": 2}], "settlement": {"paid": euros}});
        let overview = json!({"orders": [{}, {"tickets": [{}, {}, {}]}], "wallets": [{"balance": {"available": euros}}]});
        let ticket = json!({"ticket_id": uuid::Uuid::nil(), "seat": "A-1-1", "price": {"amount": "30.00", "currency": "EUR"}});
        let found = json!({"orders": [{"order_id": "a", "tickets": [ticket, ticket, ticket]}]});
        let of_return = returned(&found, &json!({"order_id": "a"})).expect("found");
        for text in [
            of_return,
            event(&figures),
            user(&json!({"overview": overview})),
        ] {
            assert!(
                text.contains(" 3 tickets") && text.contains("90.00 EUR"),
                "{text}"
            );
        }
    }
}
