//! The state that the showcase's parts share: the clients, the arena, and the ledger of acknowledged purchases.

use std::sync::Arc;

use anyhow::Context as _;
use cli_platform::commands::up::database::DatabaseState;
use cli_shared::api::{Api, random_uuid};
use parking_lot::Mutex;
use reqwest::Method;
use serde::Deserialize;
use serde_json::{Value, json};
use tokio::sync::watch;
use uuid::Uuid;

use crate::demo::Demo;

/// The IDs of simulated users begin with `51a1a7ed`, which reads "simulated".
const SIMULATED: u128 = 0x51a1_a7ed << 96;
/// The arena gets a further date once fewer seats are left. A rush takes less.
const SEATS_LEFT_MIN: usize = 6_000;
const ARENA_SEATS: usize = 20_000;

/// The connections to the supervisor and the database.
#[derive(Clone)]
pub(super) struct ScenarioControls {
    pub(super) rush_per_s: u32,
    /// The nodes that `grid up` started with.
    pub(super) nodes: usize,
    /// Kills the node with the ID that is sent.
    pub(super) kill: watch::Sender<u64>,
    pub(super) pause_database: watch::Sender<bool>,
    pub(super) database: watch::Receiver<DatabaseState>,
}

/// A purchase that the grid has acknowledged.
#[derive(Clone, Debug)]
pub(super) struct Purchase {
    pub(super) hold_id: Uuid,
    pub(super) buyer: Uuid,
    pub(super) seats: usize,
}

/// One date of the arena's concert. The ledger cannot outgrow its seats.
pub(super) struct Arena {
    pub(super) event_id: Uuid,
    pub(super) ledger: Mutex<Vec<Purchase>>,
}

pub(super) struct ShowcaseEnv {
    /// The operator's client.
    pub(super) api: Api,
    /// One client per gateway; each tries its own gateway first.
    clients: Vec<Api>,
    pub(super) switches: ScenarioControls,
    /// Simulated users state their own IDs, which only mode `trusted` accepts.
    pub(super) can_simulate: bool,
    pub(super) mailbox_url: String,
    pub(super) live_sale: Mutex<Uuid>,
    /// The smaller shows.
    pub(super) other_events: Vec<Uuid>,
    arena: Mutex<Arc<Arena>>,
    sections: Vec<Value>,
}

#[derive(Deserialize)]
struct Hold {
    hold_id: Uuid,
    seats: Vec<Value>,
}

pub(super) fn simulated_user() -> anyhow::Result<Uuid> {
    Ok(Uuid::from_u128(
        SIMULATED | (random_uuid()?.as_u128() << 32 >> 32),
    ))
}

impl Arena {
    fn new(event_id: Uuid) -> Arc<Self> {
        Arc::new(Self {
            event_id,
            ledger: Mutex::default(),
        })
    }
}

impl ShowcaseEnv {
    pub(super) fn new(api: Api, demo: &Demo, switches: ScenarioControls) -> anyhow::Result<Self> {
        let client = |first: usize| {
            let mut gateways = api.gateways().to_vec();
            gateways.rotate_left(first);
            Api::new(gateways, Uuid::nil())
        };
        let others = demo.shows.iter().skip(1).flat_map(|show| &show.event_ids);
        let plan = crate::sample::arena_plan();
        let sections = plan["sections"].as_array().into_iter().flatten();
        Ok(Self {
            clients: (0..api.gateways().len())
                .map(client)
                .collect::<Result<_, _>>()?,
            switches,
            can_simulate: !demo.requires_token,
            mailbox_url: demo.options.mailbox_url.clone(),
            live_sale: Mutex::new(demo.live.as_ref().map(|sale| sale.id).unwrap_or_default()),
            other_events: others.filter_map(|id| id.parse().ok()).collect(),
            arena: Mutex::new(Arena::new(demo.event_id.parse()?)),
            sections: sections.map(|section| section["name"].clone()).collect(),
            api,
        })
    }

    pub(super) fn arena(&self) -> Arc<Arena> {
        Arc::clone(&self.arena.lock())
    }

    pub(super) fn client(&self, user: Uuid) -> Api {
        self.clients[user.as_bytes()[15] as usize % self.clients.len()].as_user(user)
    }

    /// Adds a date to the concert if the current one is nearly sold out.
    pub(super) async fn keep_seats_on_sale(&self) -> anyhow::Result<()> {
        let arena = self.arena();
        let sold: usize = arena
            .ledger
            .lock()
            .iter()
            .map(|purchase| purchase.seats)
            .sum();
        if ARENA_SEATS.saturating_sub(sold) >= SEATS_LEFT_MIN {
            return Ok(());
        }
        let show: Value = self
            .api
            .get(&format!("/v1/events/{}", arena.event_id))
            .await?;
        let starts_at: jiff::Timestamp = show["starts_at"]
            .as_str()
            .context("the concert has no date")?
            .parse()?;
        let date = json!({"event_id": arena.event_id, "starts_at": starts_at + jiff::SignedDuration::from_hours(24)});
        let added: Value = self.api.post("/v1/shows/add-date", &date, None).await?;
        *self.arena.lock() = Arena::new(serde_json::from_value(added["event_id"].clone())?);
        Ok(())
    }

    /// Holds seats in a random section, and buys them.
    pub(super) async fn buy(&self, arena: &Arena, buyer: Uuid) -> anyhow::Result<()> {
        let (client, bytes) = (self.client(buyer), buyer.as_bytes());
        let holds = format!("/v1/events/{}/holds", arena.event_id);
        let section = &self.sections
            [usize::from(u16::from_be_bytes([bytes[12], bytes[13]])) % self.sections.len()];
        let request = json!({"quantity": 1 + bytes[14] % 3, "section": section});
        let hold: Hold = client.post(&holds, &request, None).await?;
        let payment = json!({"payment_reference": "simulated"});
        client
            .post::<Value>(&format!("{holds}/{}/confirm", hold.hold_id), &payment, None)
            .await?;
        let purchase = Purchase {
            hold_id: hold.hold_id,
            buyer,
            seats: hold.seats.len(),
        };
        arena.ledger.lock().push(purchase);
        Ok(())
    }

    /// Holds a seat and releases it, like a buyer who changes their mind.
    pub(super) async fn browse(&self, event_id: Uuid, buyer: Uuid) -> anyhow::Result<()> {
        let (client, holds) = (self.client(buyer), format!("/v1/events/{event_id}/holds"));
        let hold: Hold = client.post(&holds, &json!({"quantity": 1}), None).await?;
        let path = format!("{holds}/{}", hold.hold_id);
        client
            .command::<Value>(Method::DELETE, &path, &json!({}), None)
            .await
            .map(drop)
    }
}
