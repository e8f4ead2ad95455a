//! Sends a file's edits to a sale, or previews them.

use app_rules::auctions::saleroom::{ConsignorEdit, LotChange, LotEdit, LotsEdited};
use cli_shared::api::Api;
use cli_shared::failure::Failure;
use serde_json::{Value, json};
use uuid::Uuid;

use crate::auctions::sale_client::post_in_batches;
use crate::import::ERRORS_SHOWN_MAX;

/// The change to each lot of a file, in its order.
pub(super) struct Changes(pub(super) Vec<LotChange>);

pub(super) async fn set_consignors(
    api: &Api,
    sale_id: Uuid,
    consignors: &[ConsignorEdit],
) -> anyhow::Result<()> {
    let request = ("/v1/saleroom/set-consignors", json!({"sale_id": sale_id}));
    let set = post_in_batches::<_, Value>(api, request, ("consignor", consignors), |it| &it.code);
    set.await.map(drop)
}

impl Changes {
    async fn send(api: &Api, body: Value, lots: &[LotEdit]) -> anyhow::Result<Self> {
        let request = ("/v1/saleroom/edit-lots", body);
        let edited: Vec<LotsEdited> =
            post_in_batches(api, request, ("lot", lots), |lot| &lot.label).await?;
        Ok(Self(edited.into_iter().flat_map(|it| it.lots).collect()))
    }

    pub(super) async fn preview(
        api: &Api,
        sale_id: Uuid,
        lots: &[LotEdit],
    ) -> anyhow::Result<Self> {
        // A new lot may follow one from an earlier batch, which a dry run does not add.
        let unplaced = lots.iter().map(|lot| LotEdit {
            after: None,
            ..lot.clone()
        });
        let body = json!({"sale_id": sale_id, "dry_run": true});
        Self::send(api, body, &unplaced.collect::<Vec<_>>()).await
    }

    pub(super) async fn apply(
        api: &Api,
        sale_id: Uuid,
        lots: &[LotEdit],
        confirm: bool,
    ) -> anyhow::Result<Self> {
        Self::send(api, json!({"sale_id": sale_id, "confirm": confirm}), lots).await
    }

    pub(super) fn changed(&self) -> impl Iterator<Item = &LotChange> {
        self.0.iter().filter(|change| !change.fields.is_empty())
    }

    /// Rejects the whole file if lots with bids would change without confirmation.
    pub(super) fn check_confirmed(&self, is_confirmed: bool) -> Result<(), Failure> {
        let with_bids: Vec<_> = self.changed().filter(|change| change.has_bids).collect();
        if is_confirmed || with_bids.is_empty() {
            return Ok(());
        }
        let listed = with_bids
            .iter()
            .take(ERRORS_SHOWN_MAX)
            .map(|change| format!("\n  {}", describe(change)));
        Err(Failure::BadInput(format!(
            "{} of the lots that would change have bids; nothing was imported. Check that no lot number has moved, then repeat \
             the command with --confirm{}",
            with_bids.len(),
            listed.collect::<String>()
        )))
    }
}

/// A change to an existing lot, in one line.
pub(super) fn describe(change: &LotChange) -> String {
    let fields: Vec<&str> = change.fields.iter().map(|field| field.as_str()).collect();
    let title = change
        .previous_title
        .as_ref()
        .map(|title| format!(" (until now: {title})"));
    let bids = if change.has_bids { "; it has bids" } else { "" };
    format!(
        "lot {}{}: {}{bids}",
        change.label,
        title.unwrap_or_default(),
        fields.join(", ")
    )
}
