//! Reads from the grid what an import must know before it changes anything: the sale, and the commands that the grid has.

use std::collections::BTreeMap;

use app_rules::Currency;
use app_rules::auctions::saleroom::{
    LotLine, NewLot, ROWS_MAX, SaleHead, SaleList, SaleStage, SaleTerms, label_key,
};
use cli_shared::api::Api;
use cli_shared::failure::Failure;
use futures_util::{StreamExt, TryStreamExt, stream};
use serde::Deserialize;
use serde_json::{Value, json};
use uuid::Uuid;

use super::terms;

/// The number of concurrent requests.
const REQUESTS_IN_FLIGHT_MAX: usize = 16;

#[derive(Deserialize)]
pub(super) struct ExistingSale {
    #[serde(rename = "sale")]
    pub(super) head: SaleHead,
    /// In catalogue order.
    pub(super) lots: Vec<LotLine>,
    #[serde(default)]
    is_staff: bool,
    /// The lots' positions, by exact label and by normalised label.
    #[serde(skip)]
    positions: [BTreeMap<String, usize>; 2],
}

/// Whether the grid has `edit_lots`, consignors and live lots. It lacks them until an upgrade from a release without them is
/// finished.
///
/// Only operators may read the feature level, so this sends commands for a sale that does not exist.
///
/// # Errors
/// Also if the grid has no sales with lots at all.
pub(super) async fn has_lot_edits(api: &Api) -> anyhow::Result<bool> {
    let sale_id = cli_shared::api::random_uuid()?;
    let has = async |command: &str, lots: Value| {
        let path = format!("/v1/saleroom/{command}");
        let body = json!({"sale_id": sale_id, "lots": lots});
        match api.post_if_supported(&path, &body).await {
            // A gateway of such a release answers that there is no such address.
            Err(error) if Failure::is_not_found(&error) => {
                Ok(error.to_string().contains("no such sale"))
            }
            other => other,
        }
    };
    if has("edit-lots", json!([{"label": "1", "closing": "live"}])).await? {
        return Ok(true);
    }
    let message = "sales with lots need a newer feature level: run `grid upgrade finish` first";
    match has("set-lots", json!([])).await? {
        true => Ok(false),
        false => Err(Failure::refused("unavailable", message).into()),
    }
}

impl ExistingSale {
    pub(super) const fn currency(&self) -> Currency {
        self.head.terms.currency
    }

    pub(super) fn is_draft(&self) -> bool {
        self.head.stage == SaleStage::Draft
    }

    /// The user's sale with this title, unless it has ended.
    pub(super) async fn find_by_title(api: &Api, title: &str) -> anyhow::Result<Option<Self>> {
        let SaleList { mut sales } = api.get("/v1/saleroom/sales?own=true").await?;
        sales.retain(|sale| sale.terms.title.trim() == title.trim());
        match &sales[..] {
            [] => Ok(None),
            [one] => Self::load(api, one.sale_id).await.map(Some),
            [one, other, ..] => {
                let (one, other) = (one.sale_id, other.sale_id);
                let text =
                    format!("both {one} and {other} have that title: choose one with --sale-id");
                Err(Failure::Usage(text).into())
            }
        }
    }

    pub(super) async fn load(api: &Api, sale_id: Uuid) -> anyhow::Result<Self> {
        let page = async |skip: usize| {
            let path =
                format!("/v1/saleroom/catalogue?sale_id={sale_id}&skip={skip}&limit={ROWS_MAX}");
            api.get::<Self>(&path).await
        };
        let mut sale = page(0).await?;
        if !sale.is_staff {
            let message = "only the sale's staff and managers may import its lots";
            return Err(Failure::refused("forbidden", message).into());
        }
        for skip in (sale.lots.len()..sale.head.lots as usize).step_by(ROWS_MAX as usize) {
            sale.lots.extend(page(skip).await?.lots);
        }
        Ok(sale.indexed())
    }

    pub(super) fn indexed(mut self) -> Self {
        let labels = || self.lots.iter().map(|line| &line.label);
        self.positions = [
            labels().cloned().zip(0..).collect(),
            labels().map(|label| label_key(label)).zip(0..).collect(),
        ];
        self
    }

    /// The lot that a file's label refers to.
    pub(super) fn line(&self, label: &str) -> Option<&LotLine> {
        let [exact, similar] = &self.positions;
        let position = exact.get(label).or_else(|| similar.get(&label_key(label)));
        self.lots.get(*position?)
    }

    /// The catalogue entry for each of the labels. It is `None` for `None`, and for a new lot.
    pub(super) async fn entries(
        &self,
        api: &Api,
        labels: Vec<Option<&str>>,
    ) -> anyhow::Result<Vec<Option<NewLot>>> {
        #[derive(Deserialize)]
        struct Page {
            about: NewLot,
        }
        let sale_id = self.head.sale_id;
        let numbers = labels
            .into_iter()
            .map(|label| Some(self.line(label?)?.now.lot));
        let numbers: Vec<Option<u32>> = numbers.collect();
        let loading = numbers.into_iter().map(|number| async move {
            let Some(number) = number else {
                return Ok(None);
            };
            let path = format!("/v1/saleroom/lot?sale_id={sale_id}&lot={number}");
            api.get::<Page>(&path).await.map(|page| Some(page.about))
        });
        stream::iter(loading)
            .buffered(REQUESTS_IN_FLIGHT_MAX)
            .try_collect()
            .await
    }

    /// The sale's terms with those from the command line.
    pub(super) fn terms_with(&self, given: &Value) -> anyhow::Result<SaleTerms> {
        let mut terms = json!(self.head.terms);
        terms::merge(&mut terms, given);
        Ok(SaleTerms::deserialize(terms)?)
    }
}
