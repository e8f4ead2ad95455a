//! Compares tickets, orders and the provider's payments with the prices that each buyer's page showed.

use std::collections::BTreeMap;

use serde::Deserialize;
use uuid::Uuid;

use super::shopper::Purchase;
use crate::api::{Api, Money};
use crate::payments::{Provider, orders};

#[derive(Debug, Deserialize)]
pub(super) struct Ticket {
    buyer_id: Uuid,
    seat: String,
    price: Money,
}

#[derive(Debug, Deserialize)]
pub(super) struct Order {
    order_id: Uuid,
    total: Money,
    #[serde(default)]
    tickets: Vec<OrderTicket>,
}

#[derive(Debug, Deserialize)]
struct OrderTicket {
    price: Money,
    moved_from: Option<String>,
}

/// The grid's and the provider's records of an event.
#[derive(Debug)]
pub(super) struct SalesRecords {
    pub(super) tickets: Vec<Ticket>,
    pub(super) orders: Vec<Order>,
    /// Each payment with its order ID.
    pub(super) payments: Vec<(Uuid, Money)>,
}

fn equals_cents(money: &Money, minor: u64) -> bool {
    money.currency == "EUR" && money.minor().ok() == Some(minor.cast_signed())
}

impl SalesRecords {
    pub(super) async fn read(
        api: &Api,
        provider: Option<&Provider>,
        event_id: Uuid,
    ) -> anyhow::Result<Self> {
        Ok(Self {
            tickets: api.list(&format!("/v1/events/{event_id}/tickets")).await?,
            orders: orders(api, event_id).await?,
            payments: match provider {
                Some(provider) => provider.completed_payments(event_id).await?,
                None => Vec::new(),
            },
        })
    }

    /// The number of tickets that were moved because their seats were taken out.
    pub(super) fn moved(&self) -> usize {
        let tickets = self.orders.iter().flat_map(|order| &order.tickets);
        tickets.filter(|ticket| ticket.moved_from.is_some()).count()
    }

    /// Describes each record that is missing, or whose price differs from the one shown to its buyer.
    pub(super) fn differences(&self, purchases: &[Purchase]) -> Vec<String> {
        let of_buyer: BTreeMap<_, _> = purchases.iter().map(|it| (it.buyer, it)).collect();
        let of_hold: BTreeMap<_, _> = purchases.iter().map(|it| (it.hold_id, it)).collect();
        let total = |hold_id: Uuid| {
            let purchase = of_hold.get(&Some(hold_id));
            purchase.map_or(0, |it| it.shown_minor * u64::from(it.quantity))
        };
        let mut found = Vec::new();
        let mut seats: BTreeMap<Uuid, u32> = BTreeMap::new();
        for ticket in &self.tickets {
            *seats.entry(ticket.buyer_id).or_default() += 1;
            let shown = of_buyer
                .get(&ticket.buyer_id)
                .map_or(0, |it| it.shown_minor);
            if !equals_cents(&ticket.price, shown) {
                let Ticket { seat, price, .. } = ticket;
                found.push(format!("{seat} costs {price}; {shown} cents were shown"));
            }
        }
        for order in &self.orders {
            let (id, sum, shown) = (order.order_id, &order.total, total(order.order_id));
            let each = of_hold.get(&Some(id)).map_or(0, |it| it.shown_minor);
            if !equals_cents(sum, shown)
                || !order
                    .tickets
                    .iter()
                    .all(|ticket| equals_cents(&ticket.price, each))
            {
                found.push(format!("{order:?}; {each} cents a seat were shown"));
            }
        }
        let mut paid: BTreeMap<Uuid, u32> = BTreeMap::new();
        for (id, money) in &self.payments {
            *paid.entry(*id).or_default() += 1;
            let shown = total(*id);
            if !equals_cents(money, shown) {
                found.push(format!(
                    "{money} were paid for {id}; {shown} cents were shown"
                ));
            }
        }
        for purchase in purchases {
            let end = purchase.end.as_deref().unwrap_or("never through");
            let tickets = seats.get(&purchase.buyer).copied().unwrap_or(0);
            let payments = purchase.hold_id.and_then(|id| paid.get(&id));
            if purchase.end.is_none()
                || tickets != purchase.quantity * u32::from(purchase.has_bought())
                || (end == "paid" && payments != Some(&1))
            {
                found.push(format!(
                    "{} wanted {} seats, is {end}, and has {tickets} tickets and {} payments",
                    purchase.buyer,
                    purchase.quantity,
                    payments.unwrap_or(&0)
                ));
            }
        }
        found
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn euros(minor: u64) -> Money {
        Money::deserialize(crate::auctions::lots::euros(minor)).expect("money")
    }

    #[test]
    fn a_wrong_price_or_a_missing_record_is_reported() {
        let (buyer, hold_id) = (Uuid::from_u128(1), Uuid::from_u128(2));
        let purchases = [Purchase {
            buyer,
            quantity: 1,
            shown_minor: 50_00,
            hold_id: Some(hold_id),
            end: Some("paid".to_owned()),
            ..Purchase::default()
        }];
        let records = || SalesRecords {
            tickets: vec![Ticket {
                buyer_id: buyer,
                seat: "A-1-1".to_owned(),
                price: euros(50_00),
            }],
            orders: vec![Order {
                order_id: hold_id,
                total: euros(50_00),
                tickets: vec![OrderTicket {
                    price: euros(50_00),
                    moved_from: None,
                }],
            }],
            payments: vec![(hold_id, euros(50_00))],
        };
        assert_eq!(records().differences(&purchases), [""; 0]);
        let corruptions: [fn(&mut SalesRecords); 6] = [
            |records| records.tickets[0].price = euros(50_01),
            |records| records.orders[0].total = euros(50_01),
            |records| records.orders[0].tickets[0].price = euros(50_01),
            |records| records.payments[0].1 = euros(50_01),
            |records| records.tickets.clear(),
            |records| records.payments.clear(),
        ];
        for (number, corrupt) in corruptions.into_iter().enumerate() {
            let mut records = records();
            corrupt(&mut records);
            assert_eq!(
                records.differences(&purchases).len(),
                1,
                "corruption {number}"
            );
        }
    }
}
