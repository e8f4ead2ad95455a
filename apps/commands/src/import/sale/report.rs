//! Prints the result of an import into a sale, or of its dry run.

use app_rules::Money;
use app_rules::auctions::saleroom::LotEdit;
use cli_shared::context::Context;
use cli_shared::output;
use serde_json::{Value, json};
use uuid::Uuid;

use super::changes::{Changes, describe};
use super::sources::PictureSources;
use crate::import::{ERRORS_SHOWN_MAX, LOTS_SHOWN_MAX, lines};
use crate::parsers::table::Table;

/// A finished import.
pub(super) struct Imported {
    pub(super) sale_id: Uuid,
    pub(super) is_draft: bool,
    pub(super) changes: Changes,
    pub(super) pictures: usize,
}

/// Shows the first lines, and counts the rest.
fn first_lines(all: impl Iterator<Item = String>) -> String {
    let mut all: Vec<String> = all.collect();
    if let more @ 1.. = all.len().saturating_sub(ERRORS_SHOWN_MAX) {
        all.truncate(ERRORS_SHOWN_MAX);
        all.push(format!("and {more} more; --json names all"));
    }
    lines(&all)
}

fn left_out(sources: &PictureSources) -> String {
    let all = sources.left_out.iter();
    first_lines(
        all.map(|one| format!("lot {} is without {}: {}", one.lot, one.picture, one.reason)),
    )
}

pub(super) fn imported(
    context: &Context,
    notes: &[String],
    outcome: &Imported,
    sources: &PictureSources,
) -> anyhow::Result<()> {
    let Imported {
        sale_id,
        is_draft,
        changes,
        pictures,
    } = outcome;
    let sent = sources.sent;
    let (all, changed) = (changes.0.len(), changes.changed().count());
    let added = changes.0.iter().filter(|change| change.is_new).count();
    let known = all - added - changed;
    let document = json!({
        "sale_id": sale_id, "is_draft": is_draft, "lots": all, "created": added, "changed": changed,
        "known": known, "pictures": pictures, "pictures_sent": sent, "pictures_left_out": sources.left_out,
        "notes": notes, "changes": changes.changed().collect::<Vec<_>>(),
    });
    context.output.result(&document, || {
        let stage = if *is_draft { "draft" } else { "published" };
        format!(
            "{}{}{}{all} lots: {added} imported, {changed} changed, {known} known from an earlier import\n\
             {pictures} pictures, {sent} of them new\nsale {sale_id} ({stage})",
            lines(notes),
            left_out(sources),
            first_lines(changes.changed().map(describe)),
        )
    })
}

/// Shows how a file is read. `preview` has its changes to the sale.
pub(super) fn dry_run(
    context: &Context,
    (table, notes): (&Table, &[String]),
    (lots, preview): (&[LotEdit], &Changes),
    sources: &PictureSources,
) -> anyhow::Result<()> {
    let columns: Value = table.layout.known().collect();
    let (count, pictures) = (lots.len(), sources.count());
    let changes: Vec<_> = preview.changed().collect();
    let document = json!({
        "lots": count, "dry_run": true, "columns": columns, "notes": notes, "requests": lots,
        "pictures": pictures, "pictures_left_out": sources.left_out, "changes": changes,
    });
    context.output.result(&document, || {
        let mut rows = output::table(["lot", "title", "section", "from", "reserve", "consignor"]);
        let money = |money: Option<Money>| money.map(|it| format!("{} {}", it.currency.format_amount(it.minor), it.currency));
        for lot in lots.iter().take(LOTS_SHOWN_MAX) {
            let cells = [
                Some(lot.label.clone()), lot.title.clone(), lot.section.clone(), money(lot.start), money(lot.reserve),
                lot.consignor.clone(),
            ];
            rows.add_row(cells.map(Option::unwrap_or_default));
        }
        let described = first_lines(preview.changed().map(describe));
        let (notes, left_out) = (lines(notes), left_out(sources));
        format!("{rows}\n{notes}{left_out}{described}{count} lots are valid, with {pictures} pictures; nothing was imported")
    })
}
