//! The age of a live seat map: the time from a buyer's ticket until a subscriber sees the seat as sold.

use std::time::{Duration, Instant};

use anyhow::Context as _;
use grid_core::FixedHashMap;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use spacegrid_client::{Incoming, Socket};

use super::watchers::subscription;
use super::{ROW_SEATS, SECTION_ROWS};
use crate::api::random_uuid;
use crate::harness::percentiles::Percentiles;
use crate::harness::session::GatewayAddresses;
use crate::ticketing::ledger::SoldTicket;
use crate::ticketing::onsale::EventOnSale;
use crate::ticketing::venue::seat_indexes;

/// How long the snapshot, and after the sale each further update, may take.
const UPDATE_TIMEOUT: Duration = Duration::from_secs(30);

#[derive(Debug, Deserialize)]
struct Update<'a> {
    #[serde(borrow)]
    data: Changes<'a>,
}

#[derive(Debug, Deserialize)]
struct Changes<'a> {
    /// Labels and states. The labels of this workload need no JSON escapes.
    #[serde(borrow, default)]
    seats: Vec<(&'a str, &'a str)>,
    /// In the compact form, an update has pairs of an index and a packed text, and a snapshot has `packed` in each section.
    #[serde(default)]
    sections: Vec<Value>,
}

/// The positions in its section of the seats that a compact text shows as sold.
fn sold_seats(packed: &str) -> Vec<u32> {
    let (mut sold, mut group, mut skipped) = (Vec::new(), 0_u32, 0_u32);
    for byte in packed.bytes() {
        if byte.is_ascii_digit() {
            skipped = skipped * 10 + u32::from(byte - b'0');
            continue;
        }
        group += std::mem::take(&mut skipped);
        for place in 0..3 {
            if byte.saturating_sub(b'@') / 3_u8.pow(place) % 3 == 2 {
                sold.push(group * 3 + place);
            }
        }
        group += 1;
    }
    sold
}

#[derive(Debug, PartialEq, Serialize)]
pub(super) struct MapAge {
    pub(super) p50_ms: f64,
    pub(super) p99_ms: f64,
    pub(super) max_ms: f64,
    /// Sold seats that the subscriber never saw as sold.
    pub(super) missed: usize,
}

impl MapAge {
    /// A seat that appeared before its ticket has the age zero.
    fn of(tickets: &[SoldTicket], shown_at: &FixedHashMap<u32, Instant>) -> Self {
        let age = |ticket: &SoldTicket| {
            let shown_at = shown_at.get(&ticket.seat)?;
            Some(shown_at.saturating_duration_since(ticket.acknowledged_at))
        };
        let ages = Percentiles::of(tickets.iter().filter_map(age).collect());
        Self {
            p50_ms: ages.p50_s * 1e3,
            p99_ms: ages.p99_s * 1e3,
            max_ms: ages.max_s * 1e3,
            missed: tickets.len() - ages.count,
        }
    }
}

#[derive(Debug)]
pub(super) struct Subscriber {
    socket: Socket,
    seat_indexes: FixedHashMap<String, u32>,
    shown_at: FixedHashMap<u32, Instant>,
}

impl Subscriber {
    pub(super) async fn open(
        target: &GatewayAddresses,
        on_sale: &EventOnSale,
        is_compact: bool,
    ) -> anyhow::Result<Self> {
        let mut socket = target.open(0, random_uuid()?).await?;
        socket
            .send(subscription(on_sale.event_id, is_compact).into())
            .await?;
        let first = tokio::time::timeout(UPDATE_TIMEOUT, socket.receive()).await??;
        anyhow::ensure!(
            matches!(spacegrid_client::read(&first), Incoming::Told { .. }),
            "the subscription to the seat map was rejected: {first}"
        );
        Ok(Self {
            socket,
            seat_indexes: seat_indexes(&on_sale.map.labels),
            shown_at: FixedHashMap::default(),
        })
    }

    /// Records the next update. Cancel-safe.
    pub(super) async fn receive(&mut self) -> anyhow::Result<()> {
        let received = self.socket.receive().await;
        let text = received.context("the seat map's subscriber lost its connection")?;
        let now = Instant::now();
        let changes = serde_json::from_str::<Update<'_>>(&text)?.data;
        for (place, section) in (0_u64..).zip(&changes.sections) {
            let first =
                section[0].as_u64().unwrap_or(place) as u32 * SECTION_ROWS as u32 * ROW_SEATS;
            let packed = section[1].as_str().or(section["packed"].as_str());
            for seat in sold_seats(packed.unwrap_or_default()) {
                self.shown_at.entry(first + seat).or_insert(now);
            }
        }
        for (label, state) in changes.seats {
            if state == "sold"
                && let Some(seat) = self.seat_indexes.get(label)
            {
                self.shown_at.entry(*seat).or_insert(now);
            }
        }
        Ok(())
    }

    /// Waits for the tickets that the map does not show yet.
    pub(super) async fn finish(mut self, tickets: &[SoldTicket]) -> anyhow::Result<MapAge> {
        loop {
            let age = MapAge::of(tickets, &self.shown_at);
            if age.missed == 0 {
                return Ok(age);
            }
            match tokio::time::timeout(UPDATE_TIMEOUT, self.receive()).await {
                Ok(received) => received?,
                Err(_) => return Ok(age),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use uuid::Uuid;

    use super::*;

    #[test]
    fn a_packed_text_skips_groups_of_three_seats() {
        assert_eq!(sold_seats("U10CZ"), [2, 36, 37, 38]);
    }

    #[test]
    fn an_early_seat_has_no_age_and_an_absent_one_is_missed() {
        let start = Instant::now();
        let at = |seconds| start + Duration::from_secs(seconds);
        let tickets = [0, 1, 2, 3].map(|seat| SoldTicket {
            seat,
            ticket_id: Uuid::nil(),
            buyer: Uuid::nil(),
            acknowledged_at: at(5),
        });
        let shown_at = [(0, at(8)), (1, at(0)), (2, at(6))].into_iter().collect();
        let expected = MapAge {
            p50_ms: 1_000.0,
            p99_ms: 3_000.0,
            max_ms: 3_000.0,
            missed: 1,
        };
        assert_eq!(MapAge::of(&tickets, &shown_at), expected);
    }
}
