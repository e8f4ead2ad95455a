//! Turns edits into whole lots for `set_lots`, which is all that a grid has until its upgrade is finished.

use app_rules::Moment;
use app_rules::auctions::saleroom::{
    LotChange, LotEdit, LotField, LotLine, LotState, NewLot, SaleStage, check_lot,
};
use sheets::catalogue::sale::new_lot;

use super::dry_run::{check_level, needs_upgrade};
use super::existing::ExistingSale;

/// The fields that such a grid keeps after a lot's first bid or its end.
const FIXED_FIELDS: [LotField; 7] = [
    LotField::Start,
    LotField::Reserve,
    LotField::Seller,
    LotField::Closing,
    LotField::Shipping,
    LotField::Tax,
    LotField::TaxRule,
];

/// A lot after its edit, and the change as `edit_lots` would preview it. `before` is the lot's entry, unless it is new.
pub(super) fn edited(
    sale: &ExistingSale,
    (edit, before): (&LotEdit, Option<&NewLot>),
    now: Moment,
) -> (Option<NewLot>, LotChange) {
    let line = sale.line(&edit.label);
    let canonical_label =
        |label: &String| sale.line(label).map_or(label, |line| &line.label).clone();
    let lot = match before {
        Some(before) => Some(edit.applied_to(before.clone())),
        None => new_lot(edit).map(|lot| NewLot {
            after: edit.after.as_ref().map(canonical_label),
            ..lot
        }),
    };
    let both = before.zip(lot.as_ref());
    let fields = both.map(|(before, lot)| LotField::differences(before, lot));
    let renamed = both.filter(|(before, lot)| before.title != lot.title);
    let mut change = LotChange {
        label: canonical_label(&edit.label),
        lot: line.map(|line| line.now.lot),
        is_new: line.is_none(),
        fields: fields.unwrap_or_default(),
        has_bids: line.is_some_and(|line| line.now.bids > 0),
        previous_title: renamed.map(|(before, _)| before.title.clone()),
        error: None,
    };
    let lot = lot.filter(|_| change.is_new || !change.fields.is_empty());
    let checked = lot
        .as_ref()
        .map(|lot| check(sale, (lot, line), &change.fields, now));
    change.error = checked.and_then(Result::err);
    (lot, change)
}

/// The rules of `set_lots` at that feature level. They never change, because old logs replay by them.
fn check(
    sale: &ExistingSale,
    (lot, line): (&NewLot, Option<&LotLine>),
    fields: &[LotField],
    now: Moment,
) -> Result<(), String> {
    if matches!(sale.head.stage, SaleStage::Ended | SaleStage::Cancelled) {
        return Err("the sale has ended".to_owned());
    }
    check_level(lot)?;
    check_lot(lot, sale.currency()).map_err(|rejection| rejection.to_string())?;
    let Some(line) = line else {
        let opens = sale.head.terms.opens_at.map_or(now, |at| at.max(now));
        return match lot.ends_at.is_none_or(|at| at > opens) {
            true => Ok(()),
            false => Err("ends_at: in the future, and after the sale opens".to_owned()),
        };
    };
    let is_open = matches!(line.now.state, LotState::Open | LotState::HeldBack);
    let is_locked = line.now.bids > 0 || !is_open;
    if fields.contains(&LotField::EndsAt) {
        return Err(needs_upgrade("changes to the end of an existing lot"));
    }
    match FIXED_FIELDS
        .iter()
        .find(|field| is_locked && fields.contains(field))
    {
        Some(field) => Err(format!(
            "{}: it cannot change after the lot's first bid or its end",
            field.as_str()
        )),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn euros(amount: &str) -> Value {
        json!({"amount": amount, "currency": "EUR"})
    }

    /// Applies an edit to a sale whose only lot, `01`, has a reserve and a bid.
    fn result(edit: Value) -> (Option<NewLot>, LotChange) {
        let end = "2099-01-01T00:00:00Z";
        let issuer = json!({"name": "House", "address": "Quay 1"});
        let terms = json!({"title": "Sale", "currency": "EUR", "first_end": end, "issuer": issuer});
        let now = json!({"lot": 1, "step": 1, "state": "open", "bids": 1, "ends_at": end});
        let sale = json!({
            "sale": {"sale_id": uuid::Uuid::nil(), "terms": terms, "stage": "open", "lots": 1, "unfinished": 1, "last_end": end, "step": 1},
            "lots": [{"label": "01", "title": "Jug", "start": euros("5.00"), "closing": "timed", "now": now}],
        });
        let sale = serde_json::from_value::<ExistingSale>(sale)
            .expect("a sale")
            .indexed();
        let before = json!({"label": "01", "title": "Jug", "start": euros("5.00"), "reserve": euros("9.00")});
        let before: NewLot = serde_json::from_value(before).expect("a lot");
        let edit: LotEdit = serde_json::from_value(edit).expect("an edit");
        edited(
            &sale,
            (&edit, sale.line(&edit.label).map(|_| &before)),
            Moment::default(),
        )
    }

    #[test]
    fn a_whole_lot_keeps_unedited_fields_and_uses_the_labels_of_the_sale() {
        let (lot, change) = result(json!({"label": "1", "title": "Blue jug"}));
        let expected = json!({"label": "01", "title": "Blue jug", "start": euros("5.00"), "reserve": euros("9.00")});
        assert_eq!(json!(lot), expected);
        assert_eq!(
            (change.fields, change.has_bids, change.error),
            (vec![LotField::Title], true, None)
        );
        assert_eq!(result(json!({"label": "1", "title": "Jug"})).0, None);
        let (lot, _) =
            result(json!({"label": "1a", "title": "Cup", "start": euros("5.00"), "after": "1"}));
        assert_eq!(json!(lot)["after"], "01");
    }

    #[test]
    fn edits_that_an_older_grid_would_reject_or_ignore_are_errors() {
        for (edit, cause) in [
            (
                json!({"label": "1", "consignor": "C1"}),
                "grid upgrade finish",
            ),
            (
                json!({"label": "1", "closing": "live"}),
                "grid upgrade finish",
            ),
            (
                json!({"label": "1", "ends_at": "2099-02-01T00:00:00Z"}),
                "grid upgrade finish",
            ),
            (json!({"label": "1", "clear": ["reserve"]}), "first bid"),
        ] {
            let error = result(edit).1.error.expect(cause);
            assert!(error.contains(cause), "{error}");
        }
    }
}
