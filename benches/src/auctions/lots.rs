//! A sale for benchmarks. One long-running lot keeps the sale open, and other lots are added as needed.

use std::time::Duration;

use anyhow::ensure;
use jiff::{SignedDuration, Timestamp};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use spacegrid_client::{Client, Error};
use uuid::Uuid;

use crate::api::{Api, Money};
use crate::harness::identity;
use crate::harness::session::client_gateways;
use crate::harness::wire::decimal;

/// The lot that keeps the sale open.
pub(crate) const KEEP_OPEN_LOT: u32 = 1;
/// Every lot's starting price and bid increment, in cents.
pub(crate) const STEP_MINOR: u64 = 1;
const OPEN_HOURS: i64 = 24;
/// How long a bidder's request is retried with the same idempotency key.
const DEADLINE: Duration = Duration::from_secs(60);

/// An amount in cents, in the API's money format.
pub(crate) fn euros(minor: u64) -> Value {
    json!({"amount": decimal(minor), "currency": "EUR"})
}

pub(crate) fn billing_party() -> Value {
    json!({"name": "grid load", "address": "Here"})
}

/// A lot's current state.
#[derive(Clone, Debug, Deserialize)]
pub(crate) struct LotState {
    pub(crate) lot: u32,
    pub(crate) step: u64,
    pub(crate) state: String,
    pub(crate) price: Option<Money>,
    pub(crate) leader: Option<u32>,
    #[serde(deserialize_with = "milliseconds")]
    pub(crate) ends_at: i64,
    pub(crate) ask: Option<Money>,
    pub(crate) live: Option<LiveStatus>,
}

/// The part of the state that only a live lot has.
#[derive(Clone, Debug, Deserialize)]
pub(crate) struct LiveStatus {
    pub(crate) phase: String,
}

fn milliseconds<'de, D: serde::Deserializer<'de>>(text: D) -> Result<i64, D::Error> {
    let time = String::deserialize(text)?.parse::<Timestamp>();
    time.map(Timestamp::as_millisecond)
        .map_err(serde::de::Error::custom)
}

#[derive(Deserialize)]
struct WithLot {
    now: LotState,
}

#[derive(Debug)]
pub(crate) struct Sale<'a> {
    api: &'a Api,
    pub(crate) id: Uuid,
    lots: u32,
    /// Returns the consignor's code for a lot number.
    consignor_of: fn(u32) -> Option<&'static str>,
}

impl<'a> Sale<'a> {
    /// Creates and publishes a sale of the host's own lots, without premium or tax.
    pub(crate) async fn open(
        api: &'a Api,
        extension_s: i64,
        deposit_minor: Option<u64>,
    ) -> anyhow::Result<Self> {
        let terms = json!({"extension_s": extension_s, "deposit": deposit_minor.map(euros)});
        Self::open_with(api, terms, |_| None).await
    }

    /// Creates and publishes a sale. `terms` gets the title, currency, first end, increments and issuer added.
    pub(crate) async fn open_with(
        api: &'a Api,
        mut terms: Value,
        consignor_of: fn(u32) -> Option<&'static str>,
    ) -> anyhow::Result<Self> {
        #[derive(Deserialize)]
        struct Created {
            sale_id: Uuid,
        }
        let end = Timestamp::now().checked_add(SignedDuration::from_hours(OPEN_HOURS))?;
        terms["title"] = json!("A sale of grid load");
        terms["currency"] = json!("EUR");
        terms["first_end"] = json!(format!("{end:.3}"));
        terms["steps"] = json!([{"from": euros(0), "step": euros(STEP_MINOR)}]);
        terms["issuer"] = billing_party();
        let terms = json!({"terms": terms});
        let created: Created = api.post("/v1/saleroom/create", &terms, None).await?;
        let mut sale = Self {
            api,
            id: created.sale_id,
            lots: 0,
            consignor_of,
        };
        sale.add(&[end]).await?;
        sale.command("saleroom/publish", json!({})).await?;
        Ok(sale)
    }

    /// Sends a command as the host. `route` is the path after `/v1/`.
    pub(crate) async fn command(&self, route: &str, mut fields: Value) -> anyhow::Result<()> {
        fields["sale_id"] = json!(self.id);
        let path = format!("/v1/{route}");
        self.api.post::<Value>(&path, &fields, None).await.map(drop)
    }

    /// Sends a query as the host. `name` is the path after `/v1/saleroom/`.
    pub(crate) async fn query<T: DeserializeOwned>(&self, name: &str) -> anyhow::Result<T> {
        let path = format!("/v1/saleroom/{name}?sale_id={}", self.id);
        self.api.get(&path).await
    }

    /// Adds one lot for each end time. Returns the number of the first.
    pub(crate) async fn add(&mut self, ends: &[Timestamp]) -> anyhow::Result<u32> {
        let lot = |end: &Timestamp| json!({"ends_at": format!("{end:.3}")});
        self.add_lots(ends.iter().map(lot).collect()).await
    }

    /// Adds a lot that a clerk opens and closes.
    pub(crate) async fn add_live(&mut self) -> anyhow::Result<()> {
        let lots = vec![json!({"closing": "live"})];
        self.add_lots(lots).await.map(drop)
    }

    async fn add_lots(&mut self, mut lots: Vec<Value>) -> anyhow::Result<u32> {
        let first = self.lots + 1;
        for (number, lot) in (first..).zip(&mut lots) {
            lot["label"] = json!(number.to_string());
            lot["title"] = json!(format!("Lot {number}"));
            lot["start"] = euros(STEP_MINOR);
            lot["consignor"] = json!((self.consignor_of)(number));
        }
        self.command("saleroom/set-lots", json!({"lots": lots}))
            .await?;
        self.lots += u32::try_from(lots.len())?;
        Ok(first)
    }

    /// The sale's latest step number, and some of its unfinished lots, excluding [`KEEP_OPEN_LOT`].
    pub(crate) async fn progress(&self) -> anyhow::Result<(u64, Vec<u32>)> {
        #[derive(Deserialize)]
        struct Head {
            step: u64,
        }
        #[derive(Deserialize)]
        struct Catalogue {
            sale: Head,
            lots: Vec<WithLot>,
        }
        let path = format!(
            "/v1/saleroom/catalogue?sale_id={}&unfinished=true&limit=500",
            self.id
        );
        let now: Catalogue = self.api.get(&path).await?;
        let open = now.lots.iter().map(|line| line.now.lot);
        Ok((
            now.sale.step,
            open.filter(|lot| *lot != KEEP_OPEN_LOT).collect(),
        ))
    }

    /// Withdraws a lot. The sale ends with its last lot.
    pub(crate) async fn withdraw(&self, lot: u32) -> anyhow::Result<()> {
        self.command("saleroom/run-lot", json!({"lot": lot, "act": "withdraw"}))
            .await
    }

    pub(crate) async fn connect(&self, user: Uuid) -> anyhow::Result<Client> {
        let gateways = client_gateways(self.api.gateways())?;
        Ok(Client::connect_as_within(gateways, identity::of_client(user), DEADLINE).await?)
    }

    /// Registers a user for a paddle. The deposit is requested from their wallet, and may still be pending.
    pub(crate) async fn register(&self, user: Uuid) -> anyhow::Result<Bidder> {
        #[derive(Deserialize)]
        struct Registered {
            paddle: u32,
            deposit: String,
        }
        let mut client = self.connect(user).await?;
        let request = json!({"sale_id": self.id, "billing": billing_party()});
        let Registered { paddle, deposit } = client.call("register_to_bid", &request).await?;
        ensure!(
            deposit != "failed",
            "a bidder's wallet has too little for the deposit"
        );
        Ok(Bidder {
            client,
            sale_id: self.id,
            paddle,
        })
    }
}

/// A user with a paddle.
pub(crate) struct Bidder {
    pub(crate) client: Client,
    pub(crate) sale_id: Uuid,
    pub(crate) paddle: u32,
}

impl Bidder {
    /// Places a bid or a maximum bid. Returns the lot's new state, or `None` if the bid is rejected.
    pub(crate) async fn bid(
        &mut self,
        lot: u32,
        minor: u64,
        is_maximum: bool,
    ) -> anyhow::Result<Option<LotState>> {
        let field = if is_maximum { "maximum" } else { "amount" };
        let bid = json!({"sale_id": self.sale_id, "lot": lot, field: euros(minor)});
        match self.client.call::<WithLot>("bid_on_lot", &bid).await {
            Ok(accepted) => Ok(Some(accepted.now)),
            Err(Error::Refused { .. }) => Ok(None),
            Err(error) => Err(error.into()),
        }
    }
}
