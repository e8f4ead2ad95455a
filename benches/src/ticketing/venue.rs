//! Copies of an event, and its seats by row and by label.

use std::ops::Range;

use grid_core::FixedHashMap;
use jiff::{SignedDuration, Timestamp};
use serde::Deserialize;
use serde_json::{Value, json};
use uuid::Uuid;

use crate::api::{Api, Money};
use crate::seat_map::SeatMap;

/// The seat limit per buyer in an "unlimited" copy.
pub(crate) const UNLIMITED_SEATS: u32 = 1_000_000;
/// How long a hold lasts in a copy: long enough to be checked afterwards.
const COPY_HOLD_SECONDS: u64 = 86_400;

/// An event as the API returns it.
#[derive(Clone, Debug, Deserialize)]
pub(crate) struct EventView {
    name: String,
    artist: String,
    venue: String,
    pub(crate) currency: String,
    /// Seats that one buyer may hold and own.
    pub(crate) max_seats_per_buyer: u32,
    sections: Vec<SectionView>,
}

#[derive(Clone, Debug, Deserialize)]
struct SectionView {
    name: String,
    price: Money,
}

#[derive(Debug, Deserialize)]
struct Created {
    event_id: Uuid,
}

impl EventView {
    pub(crate) async fn read(api: &Api, event_id: Uuid) -> anyhow::Result<Self> {
        api.get(&format!("/v1/events/{event_id}")).await
    }

    /// The request body that creates a copy of this event. Without `has_limit`, one buyer may take every seat, and holds outlast
    /// the run.
    pub(crate) fn copy(&self, map: &SeatMap, number: u32, has_limit: bool) -> Value {
        let now = Timestamp::now();
        let sections: Vec<Value> = self
            .sections
            .iter()
            .map(|section| {
                let prefix = format!("{}-", section.name);
                let mut rows: Vec<(String, Vec<&str>)> = Vec::new();
                for label in &map.labels {
                    let Some((row, seat)) = label
                        .strip_prefix(&prefix)
                        .and_then(|rest| rest.split_once('-'))
                    else {
                        continue;
                    };
                    match rows.last_mut() {
                        Some((name, seats)) if name == row => seats.push(seat),
                        _ => rows.push((row.to_owned(), vec![seat])),
                    }
                }
                let rows: Vec<Value> = rows
                    .into_iter()
                    .map(|(name, seats)| json!({"name": name, "seats": seats}))
                    .collect();
                json!({"name": section.name, "price": section.price.amount, "rows": rows})
            })
            .collect();
        json!({
            "name": format!("{} (load {number})", self.name),
            "artist": self.artist,
            "venue": self.venue,
            "currency": self.currency,
            "starts_at": (now + SignedDuration::from_hours(24 * 30)).to_string(),
            "on_sale_at": now.to_string(),
            "max_seats_per_buyer": if has_limit { self.max_seats_per_buyer } else { UNLIMITED_SEATS },
            "hold_seconds": COPY_HOLD_SECONDS,
            "sections": sections,
        })
    }
}

/// Creates an event and returns its id.
pub(crate) async fn create(api: &Api, body: &Value) -> anyhow::Result<Uuid> {
    let created: Created = api.post("/v1/events", body, None).await?;
    Ok(created.event_id)
}

/// The seat index of each label.
pub(crate) fn seat_indexes(labels: &[String]) -> FixedHashMap<String, u32> {
    labels.iter().cloned().zip(0..).collect()
}

/// Groups consecutive labels that differ only in the seat into rows.
pub(crate) fn rows(labels: &[String]) -> Vec<Range<u32>> {
    let row_of = |label: &str| label.rsplit_once('-').map(|(row, _)| row.to_owned());
    let mut rows: Vec<Range<u32>> = Vec::new();
    let mut last = None;
    for (place, label) in (0u32..).zip(labels) {
        let row = row_of(label);
        match rows.last_mut() {
            Some(range) if row == last => range.end = place + 1,
            _ => rows.push(place..place + 1),
        }
        last = row;
    }
    rows
}

#[cfg(test)]
mod tests {
    use super::*;

    fn labels(labels: &[&str]) -> Vec<String> {
        labels.iter().map(|label| (*label).to_owned()).collect()
    }

    #[test]
    fn rows_are_found() {
        let labels = labels(&["A-1-1", "A-1-2", "A-2-1", "B-x-1-1", "B-x-1-2"]);
        assert_eq!(rows(&labels), [0..2, 2..3, 3..5]);
        assert_eq!(seat_indexes(&labels)["A-2-1"], 2);
    }

    #[test]
    fn a_copy_has_the_same_seats() {
        let map = SeatMap {
            labels: labels(&["B-x-1-1", "B-x-1-2a", "B-x-2-1"]),
            ..SeatMap::default()
        };
        let price = Money {
            amount: "5.00".to_owned(),
            currency: "EUR".to_owned(),
        };
        let event = EventView {
            name: "Tour".to_owned(),
            artist: String::new(),
            venue: String::new(),
            currency: "EUR".to_owned(),
            max_seats_per_buyer: 4,
            sections: vec![SectionView {
                name: "B-x".to_owned(),
                price,
            }],
        };
        let copy = event.copy(&map, 7, true);
        assert_eq!(
            copy["sections"][0]["rows"],
            json!([{"name": "1", "seats": ["1", "2a"]}, {"name": "2", "seats": ["1"]}])
        );
        assert_eq!(
            (&copy["max_seats_per_buyer"], &copy["name"]),
            (&json!(4), &json!("Tour (load 7)"))
        );
    }
}
