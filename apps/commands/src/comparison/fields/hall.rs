//! Reads per-seat prices, which override the section's price, from the grid's layout.

use std::collections::BTreeMap;

use cli_shared::api::{Api, Money};
use serde::Deserialize;
use uuid::Uuid;

#[derive(Debug, Deserialize)]
struct Layout {
    sections: Vec<Section>,
}

#[derive(Debug, Deserialize)]
struct Section {
    name: String,
    rows: Vec<Row>,
}

#[derive(Debug, Deserialize)]
struct Row {
    name: String,
    #[serde(default)]
    prices: Vec<SeatPrice>,
}

#[derive(Debug, Deserialize)]
struct SeatPrice {
    price: String,
    seats: Vec<String>,
}

/// The per-seat prices in minor units, by seat label, from a layout of at least `version`.
pub(super) async fn read_seat_prices(
    api: &Api,
    (event_id, version): (Uuid, u32),
    currency: &str,
) -> anyhow::Result<BTreeMap<String, i64>> {
    let path = format!("/v1/events/{event_id}/layout?version={version}");
    let layout: Layout = api.get(&path).await?;
    let mut prices = BTreeMap::new();
    for section in &layout.sections {
        for row in &section.rows {
            for priced in &row.prices {
                let (amount, currency) = (priced.price.clone(), currency.to_owned());
                let price = Money { amount, currency }.minor()?;
                let label = |seat| format!("{}-{}-{seat}", section.name, row.name);
                prices.extend(priced.seats.iter().map(|seat| (label(seat), price)));
            }
        }
    }
    Ok(prices)
}
