//! Records what a run has written, and reads it back from the archive.

use std::collections::BTreeMap;
use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher};
use std::sync::{Mutex, PoisonError};

use anyhow::Context as _;
use futures_util::{StreamExt, TryStreamExt, stream};
use serde::Serialize;
use serde_json::Value;
use uuid::Uuid;

use crate::api::Api;
use crate::harness::identity::api_as;

const READS_IN_FLIGHT_MAX: usize = 16;

/// The kinds of row that are read back.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum RowKind {
    Tickets,
    Orders,
    Bids,
    Lots,
    Invoices,
    Messages,
}

impl RowKind {
    /// The JSON pointer to the field that identifies a row.
    const fn key(self) -> &'static str {
        match self {
            Self::Tickets => "/ticket_id",
            Self::Orders => "/order_id",
            Self::Bids => "/bid_id",
            Self::Lots => "/now",
            Self::Invoices => "/invoice/reference",
            Self::Messages => "/text",
        }
    }

    /// Reads the rows of an event, auction, sale or request. Orders are read by their buyer.
    pub(super) async fn read(self, api: &Api, id: Uuid) -> anyhow::Result<Vec<Value>> {
        let (mut page, field): (Value, _) = match self {
            Self::Tickets => return api.list(&format!("/v1/events/{id}/tickets")).await,
            Self::Bids => return api.list(&format!("/v1/auctions/{id}/bids")).await,
            Self::Orders => (
                api_as(api, id)
                    .get("/v1/me/archive/orders?limit=1000")
                    .await?,
                "orders",
            ),
            Self::Lots => (
                api.get(&format!("/v1/saleroom/catalogue?sale_id={id}&limit=500"))
                    .await?,
                "lots",
            ),
            Self::Invoices => (
                api.get(&format!("/v1/saleroom/invoices?sale_id={id}"))
                    .await?,
                "invoices",
            ),
            Self::Messages => (
                api.get(&format!("/v1/request?request_id={id}")).await?,
                "messages",
            ),
        };
        let rows = page.get_mut(field).and_then(Value::as_array_mut);
        rows.map(std::mem::take)
            .with_context(|| format!("the response has no {field}"))
    }
}

/// A number of rows, and a checksum of their keys that ignores their order.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Tally {
    count: u64,
    checksum: u64,
}

impl Tally {
    fn add(&mut self, kind: RowKind, rows: &[Value]) -> anyhow::Result<()> {
        for row in rows {
            let key = row
                .pointer(kind.key())
                .with_context(|| format!("no {} in {row}", kind.key()))?;
            let hash = BuildHasherDefault::<DefaultHasher>::default().hash_one(key);
            (self.count, self.checksum) = (self.count + 1, self.checksum.wrapping_add(hash));
        }
        Ok(())
    }
}

/// The expected rows of each entity.
#[derive(Debug, Default)]
pub(super) struct Ledger(Mutex<BTreeMap<(RowKind, Uuid), Tally>>);

/// The result of reading everything back.
#[derive(Debug, Default, Serialize)]
pub(super) struct ReadBack {
    #[serde(flatten)]
    pub(super) counts: BTreeMap<RowKind, u64>,
    /// The entities and buyers whose rows differ from the written ones.
    pub(super) missing: Vec<Uuid>,
}

impl Ledger {
    pub(super) fn expect(&self, kind: RowKind, id: Uuid, rows: &[Value]) -> anyhow::Result<()> {
        let mut tallies = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        tallies.entry((kind, id)).or_default().add(kind, rows)
    }

    pub(super) async fn read_back(self, api: &Api) -> anyhow::Result<ReadBack> {
        let mut tallies =
            Vec::from_iter(self.0.into_inner().unwrap_or_else(PoisonError::into_inner));
        // A request's ID ends with its number, so this order reads each pack of requests once.
        tallies.sort_by_key(|((kind, id), _)| (*kind, id.as_u128() as u32));
        let reading = tallies.into_iter().map(async |((kind, id), expected)| {
            let mut found = Tally::default();
            found.add(kind, &kind.read(api, id).await?)?;
            anyhow::Ok((kind, found.count, (found != expected).then_some(id)))
        });
        let mut reading = stream::iter(reading).buffer_unordered(READS_IN_FLIGHT_MAX);
        let mut result = ReadBack::default();
        // Released clients expect these two fields even if the run wrote no such rows.
        result
            .counts
            .extend([(RowKind::Tickets, 0), (RowKind::Bids, 0)]);
        while let Some((kind, count, missing)) = reading.try_next().await? {
            *result.counts.entry(kind).or_default() += count;
            result.missing.extend(missing);
        }
        Ok(result)
    }
}
