//! Checks all steps of an import before the first one is taken. A dry run ends after these checks.

use std::path::Path;

use app_rules::Moment;
use app_rules::auctions::saleroom::{
    ConsignorEdit, LotChange, LotEdit, LotState, NewLot, SaleTerms,
};
use cli_shared::api::Api;
use cli_shared::failure::Failure;
use serde_json::json;
use sheets::catalogue::sale::{moment, new_lot};
use uuid::Uuid;

use super::changes::{self, Changes};
use super::dry_run::{DryRunUnit, check_level, needs_upgrade};
use super::existing::ExistingSale;
use super::whole_lots;
use crate::auctions::sale_client;
use crate::client::submit;
use crate::import::invalid_file;
use crate::parsers::InputError;
use crate::parsers::lots::Lot;

/// An import, apart from its lots.
pub(super) struct Plan<'a> {
    /// The file, and its lots in the order of the edits.
    pub(super) file: (&'a Path, &'a [Lot]),
    pub(super) existing: Option<(&'a Api, &'a ExistingSale)>,
    /// See [`super::existing::has_lot_edits`].
    pub(super) has_lot_edits: bool,
    /// The sale's terms after the import.
    pub(super) terms: SaleTerms,
    pub(super) consignors: &'a [ConsignorEdit],
    pub(super) publishes: bool,
}

pub(super) struct CheckedLots {
    pub(super) changes: Changes,
    pub(super) edits: Vec<LotEdit>,
    /// The new and the changed lots, for a grid without `edit_lots`.
    full_lots: Vec<NewLot>,
}

fn rejected_terms(reason: &str) -> Failure {
    let message = format!("the sale cannot have these terms, and nothing was imported: {reason}");
    Failure::refused("bad_request", message)
}

impl Plan<'_> {
    /// The terms to set in an existing sale.
    fn changed_terms(&self) -> Option<(&ExistingSale, &SaleTerms)> {
        let (_, sale) = self.existing?;
        (sale.head.terms != self.terms).then_some((sale, &self.terms))
    }

    /// Returns the failure that a step of the import would meet.
    pub(super) async fn check(&self, edits: Vec<LotEdit>) -> anyhow::Result<CheckedLots> {
        let now = moment(grid::time::now_utc());
        if let Some((sale, terms)) = self.changed_terms() {
            let both = (&sale.head.terms, terms);
            DryRunUnit::change_terms(both, sale.is_draft(), self.has_lot_edits)
                .map_err(|reason| rejected_terms(&reason))?;
        }
        let (changes, full_lots) = match self.existing {
            None => self.rehearse_new_sale(&edits, now)?,
            Some((api, sale)) if self.has_lot_edits => (
                Changes::preview(api, sale.head.sale_id, &edits).await?,
                Vec::new(),
            ),
            Some((api, sale)) => {
                let labels = edits.iter().map(|edit| Some(edit.label.as_str())).collect();
                let entries = sale.entries(api, labels).await?;
                let pairs = edits.iter().zip(entries.iter().map(Option::as_ref));
                let (full_lots, changes): (Vec<_>, _) = pairs
                    .map(|pair| whole_lots::edited(sale, pair, now))
                    .unzip();
                (Changes(changes), full_lots.into_iter().flatten().collect())
            }
        };
        let (path, lots) = self.file;
        let errors = changes.0.iter().zip(lots);
        let errors = errors.filter_map(|(change, lot)| {
            Some(InputError::of_line(lot.line, change.error.as_ref()?))
        });
        let mut input_errors: Vec<_> = errors.collect();
        if !self.has_lot_edits && !self.consignors.is_empty() {
            input_errors.push(InputError::of_file(needs_upgrade("consignors' details")));
        }
        if !input_errors.is_empty() {
            return Err(invalid_file(path, &input_errors).into());
        }
        self.check_ends(&edits, now)?;
        Ok(CheckedLots {
            changes,
            edits,
            full_lots,
        })
    }

    fn rehearse_new_sale(
        &self,
        edits: &[LotEdit],
        now: Moment,
    ) -> anyhow::Result<(Changes, Vec<NewLot>)> {
        let mut rehearsal = DryRunUnit::create(&self.terms, self.has_lot_edits, now.0)
            .map_err(|reason| rejected_terms(&reason))?;
        let lots: Vec<NewLot> = edits.iter().filter_map(new_lot).collect();
        let mut changes = Vec::with_capacity(lots.len());
        for batch in sale_client::batches(&lots)? {
            // The lots of a rejected batch are tried one by one, to find all errors.
            let is_accepted = rehearsal.add(batch).is_ok();
            for lot in batch {
                let added = match (is_accepted, self.has_lot_edits) {
                    (true, _) => Ok(()),
                    (false, true) => rehearsal.add(std::slice::from_ref(lot)),
                    (false, false) => {
                        check_level(lot).and_then(|()| rehearsal.add(std::slice::from_ref(lot)))
                    }
                };
                changes.push(LotChange {
                    label: lot.label.clone(),
                    lot: None,
                    is_new: true,
                    fields: Vec::new(),
                    has_bids: false,
                    previous_title: None,
                    error: added
                        .err()
                        .map(|it| it.trim_start_matches("lots[0].").to_owned()),
                });
            }
        }
        Ok((Changes(changes), lots))
    }

    /// A draft can be published only while all its lots end in the future.
    fn check_ends(&self, edits: &[LotEdit], now: Moment) -> Result<(), Failure> {
        let has_passed = self.terms.first_end <= now && edits.iter().any(|it| it.ends_at.is_none());
        let has_ended_lot = |(_, sale): (&Api, &ExistingSale)| {
            let moved = edits.iter().filter(|edit| edit.ends_at.is_some());
            let moved: Vec<u32> = moved
                .filter_map(|it| Some(sale.line(&it.label)?.now.lot))
                .collect();
            let mut lots = sale.lots.iter().map(|line| &line.now);
            sale.head.terms.first_end == self.terms.first_end
                && lots.any(|it| {
                    it.state == LotState::Open && it.ends_at <= now && !moved.contains(&it.lot)
                })
        };
        match self.publishes && (has_passed || self.existing.is_some_and(has_ended_lot)) {
            true => Err(rejected_terms(
                "a lot's end has passed: give a later one with --end or --duration",
            )),
            false => Ok(()),
        }
    }

    /// Brings the terms, the consignors and the lots into the sale. Returns the changes to the lots.
    pub(super) async fn apply(
        &self,
        api: &Api,
        sale_id: Uuid,
        (checked, confirm): (CheckedLots, bool),
    ) -> anyhow::Result<Changes> {
        if let Some((_, terms)) = self.changed_terms() {
            let body = json!({"sale_id": sale_id, "terms": terms});
            submit(api, "/v1/saleroom/set", &body).await?;
        }
        changes::set_consignors(api, sale_id, self.consignors).await?;
        let changes = if self.has_lot_edits {
            Changes::apply(api, sale_id, &checked.edits, confirm).await?
        } else {
            sale_client::set_lots(api, sale_id, &checked.full_lots).await?;
            checked.changes
        };
        if self.publishes {
            sale_client::publish(api, sale_id).await?;
        }
        Ok(changes)
    }
}
