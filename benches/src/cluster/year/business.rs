//! The business of a month: sold-out events, auctions, sales with lots and support requests, each taken to its end.

use std::time::{Duration, Instant};

use anyhow::ensure;
use futures_util::{StreamExt, TryStreamExt, stream};
use jiff::{SignedDuration, Timestamp};
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::{Value, json};
use uuid::Uuid;

use super::ledger::{Ledger, RowKind};
use crate::api::{Api, random_uuid};
use crate::auctions::lots::{billing_party, euros};
use crate::harness::identity::api_as;
use crate::payments::submit_payment_page;

/// The seats per row; each party buys a whole row.
const PARTY_SEATS: u32 = 8;
/// Rows of a section.
const SECTION_ROWS: u32 = 25;
const BIDS_OF_AUCTION: u128 = 5;
/// The size of the pool of users who buy and bid.
const USERS: u128 = 50_000;
const IN_FLIGHT_MAX: usize = 192;
/// The time until an event starts. Its on-sale continues after that.
const BEGINS_AFTER: SignedDuration = SignedDuration::from_secs(5);
const LOTS_OF_SALE: u128 = 100;
/// Each wins some lots, and so gets an invoice.
const BIDDERS_OF_SALE: u128 = 25;
const BIDS_OF_LOT: u128 = 3;
const POLL_PAUSE: Duration = Duration::from_millis(100);
const POLL_TIMEOUT: Duration = Duration::from_secs(120);

#[derive(Deserialize)]
struct CreatedId {
    #[serde(
        alias = "event_id",
        alias = "auction_id",
        alias = "hold_id",
        alias = "sale_id",
        alias = "request_id"
    )]
    id: Uuid,
}

/// Repeats `attempt` until it has a result.
pub(super) async fn poll<T>(
    awaited: &str,
    mut attempt: impl AsyncFnMut() -> anyhow::Result<Option<T>>,
) -> anyhow::Result<T> {
    let deadline = Instant::now() + POLL_TIMEOUT;
    loop {
        if let Some(result) = attempt().await? {
            return Ok(result);
        }
        ensure!(Instant::now() < deadline, "timed out waiting for {awaited}");
        tokio::time::sleep(POLL_PAUSE).await;
    }
}

/// Runs the tasks concurrently, and stops at the first error.
pub(super) async fn run_all(
    tasks: impl Iterator<Item = impl Future<Output = anyhow::Result<()>>>,
) -> anyhow::Result<()> {
    stream::iter(tasks)
        .buffer_unordered(IN_FLIGHT_MAX)
        .try_collect()
        .await
}

pub(super) struct Business<'a> {
    api: &'a Api,
    /// Visits the payment pages.
    browser: reqwest::Client,
    /// Makes the users differ from those of earlier runs, whose orders would be read back too.
    seed: Uuid,
    pub(super) ledger: Ledger,
}

impl<'a> Business<'a> {
    pub(super) fn new(api: &'a Api) -> anyhow::Result<Self> {
        Ok(Self {
            api,
            browser: http_client::plain(),
            seed: random_uuid()?,
            ledger: Ledger::default(),
        })
    }

    /// One of an entity's customers.
    fn person(&self, entity: Uuid, number: u128) -> Uuid {
        Uuid::from_u128(self.seed.as_u128() ^ ((entity.as_u128() % USERS + number) % USERS))
    }

    /// Sells out an event. The first `orders` parties pay at the provider, and a shop confirms the other holds.
    pub(super) async fn event(&self, parties: u32, orders: u32) -> anyhow::Result<()> {
        let rows: Vec<_> = (1..=parties)
            .map(|row| json!({"name": row.to_string(), "seats": PARTY_SEATS}))
            .collect();
        let sections = (1..).zip(rows.chunks(SECTION_ROWS as usize));
        let sections = sections.map(
            |(name, rows)| json!({"name": format!("S{name}"), "price": "49.00", "rows": rows}),
        );
        let now = Timestamp::now();
        let event = json!({
            "name": "Load concert", "currency": "EUR", "max_seats_per_buyer": PARTY_SEATS,
            "on_sale_at": (now - BEGINS_AFTER).to_string(), "starts_at": (now + BEGINS_AFTER).to_string(),
            "sections": sections.collect::<Vec<_>>(),
        });
        let CreatedId { id } = self.api.post("/v1/events", &event, None).await?;
        let buying = (0..parties).map(async |party| {
            let buyer = self.person(id, party.into());
            let (api, holds) = (api_as(self.api, buyer), format!("/v1/events/{id}/holds"));
            let hold: CreatedId = api
                .post(&holds, &json!({"quantity": PARTY_SEATS}), None)
                .await?;
            if party < orders {
                return self.pay(buyer, id, hold.id).await;
            }
            let confirm = format!("{holds}/{}/confirm", hold.id);
            api.post::<IgnoredAny>(&confirm, &json!({"payment_reference": "load"}), None)
                .await
                .map(drop)
        });
        run_all(buying).await?;
        self.expect_rows(RowKind::Tickets, id, (parties * PARTY_SEATS).into())
            .await
            .map(drop)
    }

    /// Waits until an entity in memory has this many rows, and expects the same rows from the archive.
    async fn expect_rows(
        &self,
        kind: RowKind,
        id: Uuid,
        count: u128,
    ) -> anyhow::Result<Vec<Value>> {
        let complete = async || {
            Ok(Some(kind.read(self.api, id).await?).filter(|rows| rows.len() as u128 == count))
        };
        let rows = poll(&format!("{count} rows of {id}: {kind:?}"), complete).await?;
        self.ledger.expect(kind, id, &rows).map(|()| rows)
    }

    async fn pay(&self, buyer: Uuid, event_id: Uuid, hold_id: Uuid) -> anyhow::Result<()> {
        let (api, hold) = (
            api_as(self.api, buyer),
            json!({"event_id": event_id, "hold_id": hold_id}),
        );
        let order: Value = api.post("/v1/orders/check-out", &hold, None).await?;
        let current = async || {
            let own: Value = api.get("/v1/orders").await?;
            let mut all = own["orders"].as_array().into_iter().flatten();
            anyhow::Ok(
                all.find(|known| known["order_id"] == order["order_id"])
                    .cloned()
                    .unwrap_or_default(),
            )
        };
        let url = poll("a payment page", async || {
            Ok(current().await?["url"].as_str().map(str::to_owned))
        })
        .await?;
        submit_payment_page(&self.browser, &url, "pay").await?;
        poll("a payment", async || {
            Ok((current().await?["stage"] == "paid").then_some(()))
        })
        .await?;
        self.ledger.expect(RowKind::Orders, buyer, &[order])
    }

    pub(super) async fn auction(&self) -> anyhow::Result<()> {
        let now = Timestamp::now();
        let lot = json!({
            "item": {"name": "Load lot", "description": "As it was found. ".repeat(20)},
            "currency": "EUR", "starting_price": "1.00", "increment": "1.00",
            "start_time": now.to_string(), "end_time": (now + SignedDuration::from_hours(1)).to_string(),
        });
        let CreatedId { id } = self.api.post("/v1/auctions", &lot, None).await?;
        for number in 1..=BIDS_OF_AUCTION {
            let bidder = api_as(self.api, self.person(id, number));
            let (bids, amount) = (format!("/v1/auctions/{id}/bids"), number.to_string());
            let bid = bidder.post(&bids, &json!({"amount": amount}), None).await?;
            self.ledger.expect(RowKind::Bids, id, &[bid])?;
        }
        self.api
            .post::<IgnoredAny>(&format!("/v1/auctions/{id}/close"), &json!({}), None)
            .await
            .map(drop)
    }

    /// A sale with absentee bids, whose invoices are paid by bank transfer. Its lots are live, so that the run waits for no clock.
    pub(super) async fn sale(&self) -> anyhow::Result<()> {
        let end = Timestamp::now() + SignedDuration::from_hours(1);
        let terms = json!({"title": "Load sale", "currency": "EUR", "first_end": end.to_string(), "issuer": billing_party()});
        let CreatedId { id } = self
            .api
            .post("/v1/saleroom/create", &json!({"terms": terms}), None)
            .await?;
        let send = async |api: &Api, route: &str, mut fields: Value| {
            fields["sale_id"] = json!(id);
            api.post::<Value>(&format!("/v1/{route}"), &fields, None)
                .await
        };
        let description = "As it was found. ".repeat(20);
        let lot = |number: u128| json!({"label": number.to_string(), "title": "Load lot", "description": description, "start": euros(100), "closing": "live"});
        let lots: Vec<_> = (1..=LOTS_OF_SALE).map(lot).collect();
        send(self.api, "saleroom/set-lots", json!({"lots": lots})).await?;
        send(self.api, "saleroom/publish", json!({})).await?;
        let bidder = |number| api_as(self.api, self.person(id, number % BIDDERS_OF_SALE));
        let register = async |number| {
            send(
                &bidder(number),
                "saleroom/register",
                json!({"billing": billing_party()}),
            )
            .await
            .map(drop)
        };
        run_all((0..BIDDERS_OF_SALE).map(register)).await?;
        let bidding = (1..=LOTS_OF_SALE).map(async |lot| {
            for round in 1..=BIDS_OF_LOT {
                let bid = json!({"lot": lot, "maximum": euros(10_000 * round as u64)});
                send(&bidder(lot + round), "saleroom/bid", bid).await?;
            }
            Ok(())
        });
        run_all(bidding).await?;
        let mut step = json!(0);
        for action in (0..LOTS_OF_SALE)
            .flat_map(|_| ["open", "sell"])
            .chain(["end_sale"])
        {
            step = send(
                self.api,
                "saleroom/run-ring",
                json!({"step": step, "action": action}),
            )
            .await?["step"]
                .clone();
        }
        for page in self
            .expect_rows(RowKind::Invoices, id, BIDDERS_OF_SALE)
            .await?
        {
            let invoice = &page["invoice"];
            let payment = json!({"number": invoice["number"], "amount": invoice["due"], "method": "bank_transfer"});
            send(self.api, "invoices/record-payment", payment).await?;
        }
        self.expect_rows(RowKind::Lots, id, LOTS_OF_SALE)
            .await
            .map(drop)
    }

    /// A support request that a manager answers and closes.
    pub(super) async fn request(&self) -> anyhow::Result<()> {
        let reference = random_uuid()?;
        let text = format!(
            "{}My reference is {reference}.",
            "I cannot find my tickets. ".repeat(10)
        );
        let (client, question) = (
            api_as(self.api, self.person(reference, 0)),
            json!({"subject": "My tickets", "text": text}),
        );
        let CreatedId { id } = client.post("/v1/requests/file", &question, None).await?;
        let answer = json!({"request_id": id, "text": "They are in your account."});
        self.api
            .post::<IgnoredAny>("/v1/requests/write", &answer, None)
            .await?;
        self.api
            .post::<IgnoredAny>(
                "/v1/requests/status",
                &json!({"request_id": id, "status": "closed"}),
                None,
            )
            .await?;
        self.ledger
            .expect(RowKind::Messages, id, &[question, answer])
    }
}
