//! Applies edits that name only some fields of lots, and previews them.

use std::collections::{BTreeMap, BTreeSet};

use super::checks::{batch_size, invalid, require};
use super::messages::{
    EditLots, LOTS_MAX, LotChange, LotEdit, LotField, LotsEdited, NewLot, Rejection, label_key,
};
use super::state::Sale;
use crate::ids::UserId;
use crate::messages::Context;

/// The work of indexing one label, in steps.
const LABEL_STEPS: u64 = 8;

/// Lots' numbers by [`label_key`]; `None` if several labels have that key.
type Labels = BTreeMap<String, Option<u32>>;

impl Sale {
    fn label_keys(&self) -> Labels {
        let mut keys = Labels::new();
        for (label, number) in &self.labels {
            let entry = keys.entry(label_key(label));
            entry
                .and_modify(|existing| *existing = None)
                .or_insert(Some(*number));
        }
        keys
    }

    fn find_label(&self, keys: &Labels, label: &str) -> Result<Option<u32>, Rejection> {
        match (self.labels.get(label), keys.get(&label_key(label))) {
            (Some(number), _) | (None, Some(Some(number))) => Ok(Some(*number)),
            (None, Some(None)) => invalid(
                "label",
                "several lots match it: write it exactly as in the catalogue",
            ),
            (None, None) => Ok(None),
        }
    }

    /// The catalogue entry after an edit. `existing` is the number of the lot, unless the edit adds one.
    fn edited(
        &self,
        keys: &Labels,
        edit: &LotEdit,
        existing: Option<u32>,
    ) -> Result<NewLot, Rejection> {
        let is_clearable = |field: &LotField| field.is_optional() && *field != LotField::EndsAt;
        require(
            edit.clear.iter().all(is_clearable),
            "clear",
            "only optional fields, and not ends_at",
        )?;
        let mut lot = match (existing, &edit.title, edit.start) {
            (Some(number), ..) => NewLot::clone(&self.lot(number).entry),
            (None, Some(title), Some(start)) => {
                NewLot::new(edit.label.clone(), title.clone(), start)
            }
            (None, None, _) => return invalid("title", "a new lot needs one"),
            (None, _, None) => return invalid("start", "a new lot needs a starting price"),
        };
        if let Some(after) = edit.after.as_ref().filter(|_| existing.is_none()) {
            let found = self.find_label(keys, after)?;
            lot.after = Some(
                found
                    .map_or(after, |number| &self.lot(number).entry.label)
                    .clone(),
            );
        }
        let mut lot = edit.applied_to(lot);
        lot.consignor = lot.consignor.map(|code| self.canonical_code(code));
        Ok(lot)
    }

    fn preview(&self, edit: &LotEdit, existing: Option<u32>, lot: Option<&NewLot>) -> LotChange {
        let before = existing.map(|number| self.lot(number));
        let both = before.zip(lot);
        let fields = both.map(|(before, lot)| LotField::differences(&before.entry, lot));
        let renamed = both.filter(|(before, lot)| before.entry.title != lot.title);
        LotChange {
            label: before
                .map_or(&edit.label, |before| &before.entry.label)
                .clone(),
            lot: existing,
            is_new: existing.is_none(),
            fields: fields.unwrap_or_default(),
            has_bids: before.is_some_and(|before| before.leader().is_some()),
            previous_title: renamed.map(|(before, _)| before.entry.title.clone()),
            error: None,
        }
    }

    pub(super) fn edit_lots(
        &mut self,
        context: Context,
        by: UserId,
        request: &EditLots,
    ) -> Result<LotsEdited, Rejection> {
        if self.is_cancelled && !self.is_over() {
            return Err(Rejection::SaleNotOpen {});
        }
        batch_size("lots", request.lots.len())?;
        context.spend(self.labels.len() as u64 * LABEL_STEPS);
        let (keys, mut seen, mut earlier) = (self.label_keys(), BTreeSet::new(), BTreeSet::new());
        let (mut changes, mut lots) = (Vec::new(), Vec::new());
        for (index, edit) in request.lots.iter().enumerate() {
            let existing = self.find_label(&keys, &edit.label);
            let number = existing.clone().unwrap_or(None);
            let lot = existing.and_then(|existing| self.edited(&keys, edit, existing));
            let mut change = self.preview(edit, number, lot.as_ref().ok());
            let is_first = seen.insert((number, label_key(&edit.label)));
            let checked = lot.and_then(|lot| {
                require(is_first, "label", "each only once")?;
                self.check_lot(context, &lot, &earlier).map(|()| lot)
            });
            match checked {
                Ok(lot) => lots.push(lot),
                Err(rejection) if request.dry_run => change.error = Some(rejection.to_string()),
                Err(rejection) => {
                    return Err(Rejection::Invalid(format!("lots[{index}].{rejection}")));
                }
            }
            earlier.extend(number.is_none().then_some(&edit.label));
            changes.push(change);
        }
        if self.lots.len() + earlier.len() > LOTS_MAX {
            return Err(Rejection::SaleFull {});
        }
        self.check_room_for_lots(context, &lots)?;
        if request.dry_run {
            return Ok(LotsEdited { lots: changes });
        }
        let with_bids = changes
            .iter()
            .filter(|change| change.has_bids && !change.fields.is_empty());
        let labels: Vec<String> = with_bids.map(|change| change.label.clone()).collect();
        if !request.confirm && !labels.is_empty() {
            return Err(Rejection::ConfirmationNeeded { labels });
        }
        for (change, lot) in changes.iter_mut().zip(lots) {
            match change.lot {
                Some(number) => drop(self.update_entry(context, by, number, lot)),
                None => change.lot = Some(self.add_lot(context, lot)),
            }
        }
        self.assign_draft_ends();
        Ok(LotsEdited { lots: changes })
    }
}
