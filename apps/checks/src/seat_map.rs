//! Fetches an event's seat map from the grid.

use cli_shared::api::{Api, Money, escape};
use futures_util::{StreamExt, TryStreamExt, stream};
use serde::Deserialize;
use uuid::Uuid;

/// The maximum number of sections fetched concurrently.
const READS_IN_FLIGHT_MAX: usize = 8;

/// Every seat of an event, in the layout's order.
#[derive(Clone, Debug, Default)]
pub struct SeatMap {
    /// Each seat's label.
    pub labels: Vec<String>,
    /// Each seat's state: `a` (available), `h` (held) or `s` (sold).
    pub states: Vec<u8>,
    /// Each seat's price, in minor units.
    pub prices: Vec<i64>,
}

#[derive(Debug, Deserialize)]
struct Event {
    sections: Vec<Section>,
}

#[derive(Debug, Deserialize)]
struct Section {
    name: String,
    price: Money,
}

#[derive(Debug, Deserialize)]
struct Seats {
    states: String,
    labels: Vec<String>,
}

impl SeatMap {
    /// Fetches the seats of all sections.
    ///
    /// # Errors
    /// As [`Api::get`].
    pub async fn read(api: &Api, event_id: Uuid) -> anyhow::Result<Self> {
        let event: Event = api.get(&format!("/v1/events/{event_id}")).await?;
        let reads = event.sections.iter().map(|section| {
            let path = format!("/v1/events/{event_id}/seats/{}", escape(&section.name));
            async move { api.get::<Seats>(&path).await }
        });
        let sections: Vec<Seats> = stream::iter(reads)
            .buffered(READS_IN_FLIGHT_MAX)
            .try_collect()
            .await?;
        let mut map = Self::default();
        for (section, shown) in sections.into_iter().zip(&event.sections) {
            anyhow::ensure!(
                section.labels.len() == section.states.len(),
                "the gateway sent {} labels and {} states",
                section.labels.len(),
                section.states.len()
            );
            let prices = std::iter::repeat_n(shown.price.minor()?, section.labels.len());
            map.prices.extend(prices);
            map.states.extend_from_slice(section.states.as_bytes());
            map.labels.extend(section.labels);
        }
        Ok(map)
    }

    /// How many seats are in a state.
    #[must_use]
    pub fn count(&self, state: u8) -> u64 {
        self.states.iter().filter(|seat| **seat == state).count() as u64
    }
}
