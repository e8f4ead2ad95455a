//! `grid import lots --sale`: creates or updates one sale, with its lots and their pictures, from a file.
//!
//! All steps are checked before the first one is taken. Every step is idempotent, so repeating the command completes an
//! interrupted import. A new sale is not visible until all its lots are imported.

mod changes;
mod download;
mod dry_run;
mod existing;
mod files;
mod plan;
mod report;
mod sources;
mod terms;
mod whole_lots;

use std::path::{Path, PathBuf};

use anyhow::Context as _;
use app_rules::Currency;
use app_rules::auctions::saleroom::SaleTerms;
use clap::{ArgGroup, Args};
use cli_shared::api::Api;
use cli_shared::context::Context;
use cli_shared::failure::Failure;
use jiff::SignedDuration;
use serde::Deserialize as _;
use serde_json::{Value, json};
use sheets::catalogue::sale::{SaleEdits, edits, money_columns};
use uuid::Uuid;

use super::{invalid_file, unless_unreachable};
use crate::auctions::sale_client;
use crate::parsers::InputError;
use crate::parsers::lots::{Lot, Schedule};
use crate::parsers::table::Table;
use existing::ExistingSale;
use plan::Plan;
use sources::{Action, PictureSources};
use terms::TermsArgs;

/// Options for importing the lots as one sale.
#[derive(Debug, Args)]
#[command(next_help_heading = "Import as one sale")]
#[command(group = ArgGroup::new("one_sale").conflicts_with_all(["batch", "replace"]))]
pub(super) struct SaleArgs {
    /// Create a sale with this title, or update your sale with this title if it has not ended. Additional columns: section,
    /// consignor, consignor_name, consignor_address, consignor_mail, consignor_iban, commission, seller, premium, fee, shipping,
    /// tax, tax_rule, hammer_tax, premium_tax, commission_tax, closing, ring
    #[arg(long, value_name = "TITLE", group = "one_sale")]
    sale: Option<String>,
    /// Add the lots to this sale, and update the lots whose numbers already exist in it
    #[arg(long, value_name = "ID", group = "one_sale")]
    sale_id: Option<Uuid>,
    /// Create the sale as an unpublished draft
    #[arg(long, requires = "sale")]
    draft: bool,
    /// Reserve a partition for a new sale, which gets nodes of its own while its lots close
    #[arg(long, requires = "sale")]
    dedicated: bool,
    /// Confirm changes to lots that have bids. Their bidders are notified, and may withdraw if a description changes
    #[arg(long, requires = "one_sale")]
    confirm: bool,
    /// Directory to search for pictures, in addition to the table's directory. A lot that lists no pictures gets the files
    /// named after its number, such as 12_1.jpg
    #[arg(long, value_name = "DIR", requires = "one_sale")]
    pictures: Option<PathBuf>,
    /// Download the pictures that the table lists as http(s) URLs
    #[arg(long, requires = "one_sale")]
    fetch_pictures: bool,
    /// Remove the other pictures of each lot that the import has pictures for [default: add to them]
    #[arg(long, requires = "one_sale")]
    replace_pictures: bool,
    #[command(flatten)]
    terms: TermsArgs,
}

/// The grid that the lots go into.
pub(super) struct Target {
    /// `None` in a dry run that reaches no grid.
    api: Option<Api>,
    has_lot_edits: bool,
    sale: Option<ExistingSale>,
}

/// A parsed file, and the times from the command line.
pub(super) struct ParsedFile<'a> {
    pub(super) path: &'a Path,
    pub(super) table: Table,
    pub(super) lots: Vec<Lot>,
    pub(super) schedule: Schedule,
    /// Whether `schedule` is more than the default.
    pub(super) has_times: bool,
    pub(super) pace: Option<SignedDuration>,
}

impl Target {
    /// The currency of the sale, if that exists.
    pub(super) fn currency(&self) -> Option<Currency> {
        self.sale.as_ref().map(ExistingSale::currency)
    }

    fn is_published(&self) -> bool {
        self.sale.as_ref().is_some_and(|sale| !sale.is_draft())
    }
}

impl SaleArgs {
    pub(super) const fn is_requested(&self) -> bool {
        self.sale.is_some() || self.sale_id.is_some()
    }

    /// Looks for the sale. A dry run also works without a grid.
    pub(super) async fn target(
        &self,
        context: &Context,
        is_dry_run: bool,
    ) -> anyhow::Result<Target> {
        let reached = unless_unreachable(context, is_dry_run, async |api| {
            let sale = match (self.sale_id, &self.sale) {
                (Some(sale_id), _) => Some(ExistingSale::load(api, sale_id).await?),
                (None, title) => {
                    ExistingSale::find_by_title(api, title.as_deref().unwrap_or_default()).await?
                }
            };
            Ok((existing::has_lot_edits(api).await?, sale))
        });
        let (api, found) = reached.await?.unzip();
        let (has_lot_edits, sale) = found.unwrap_or((true, None));
        Ok(Target {
            api,
            has_lot_edits,
            sale,
        })
    }

    /// The sale's terms after the import, and those among them that the command line gives.
    fn terms(&self, file: &ParsedFile<'_>, target: &Target) -> anyhow::Result<(SaleTerms, Value)> {
        let currency = file.lots.first().context("there are no lots")?.currency;
        let sale = target.sale.as_ref();
        let title = sale
            .map(|sale| &sale.head.terms.title)
            .or(self.sale.as_ref());
        let sets_schedule = sale.is_none_or(|sale| sale.is_draft() && file.has_times);
        let schedule = sets_schedule.then_some(file.schedule);
        let mut given = self.terms.terms(
            (title.map_or("Sale", String::as_str), currency),
            schedule,
            file.pace,
        )?;
        if let Some(sale) = sale {
            return Ok((sale.terms_with(&given)?, given));
        }
        if !self.terms.are_given() {
            if target.api.is_some() {
                let text = "a new sale needs an issuer for its invoices: give --issuer and --issuer-address";
                return Err(Failure::Usage(text.to_owned()).into());
            }
            // The sale may exist, and have an issuer.
            given["issuer"] = json!({"name": "unknown", "address": "unknown"});
        }
        Ok((SaleTerms::deserialize(&given)?, given))
    }

    /// Remarks on the options and columns that have no effect.
    fn notes(&self, file: &ParsedFile<'_>, target: &Target) -> Vec<String> {
        let notes = [
            (
                target.api.is_none(),
                "no grid answers, so the file was checked for a new sale, which needs --issuer and --issuer-address",
            ),
            (
                file.table.layout.heading("start_time").is_some(),
                "not used: start_time, because the lots of a sale open together",
            ),
            (
                target.is_published() && file.has_times,
                "the sale is published, and keeps its times: `grid call postpone_sale` moves them",
            ),
            (
                self.dedicated && target.sale.is_some(),
                "not used: --dedicated, because the sale exists and stays in its partition",
            ),
        ];
        let notes = notes.into_iter().filter(|(applies, _)| *applies);
        notes.map(|(_, note)| note.to_owned()).collect()
    }
}

/// Rejects a file with an ignored column that may affect money, unless its lots stay in a draft.
fn check_columns(file: &mut ParsedFile<'_>, stays_unpublished: bool) -> Result<(), Failure> {
    let reason = |name: &String| {
        format!(
            "it may affect money, and is not used: add --map FIELD='{name}' or --leave-out '{name}'"
        )
    };
    let columns = money_columns(&file.table);
    let input_errors = columns
        .iter()
        .map(|name| InputError::at(file.table.line, name, reason(name)));
    let input_errors: Vec<_> = input_errors.collect();
    if stays_unpublished {
        file.table
            .notes
            .extend(input_errors.iter().map(ToString::to_string));
    } else if !input_errors.is_empty() {
        return Err(invalid_file(file.path, &input_errors));
    }
    Ok(())
}

/// Imports a file, or only shows how it is read and what it would change.
pub(super) async fn import(
    context: &Context,
    args: &SaleArgs,
    mut file: ParsedFile<'_>,
    target: Target,
    is_dry_run: bool,
) -> anyhow::Result<()> {
    let known = target.sale.iter().flat_map(|sale| &sale.lots);
    let known: Vec<String> = known.map(|line| line.label.clone()).collect();
    let SaleEdits { lots, consignors } = edits(&file.table, &file.lots, &known)
        .map_err(|input_errors| invalid_file(file.path, &input_errors))?;
    let publishes = !target.is_published() && args.sale.is_some() && !args.draft;
    let stays_draft = !target.is_published() && !publishes;
    check_columns(&mut file, stays_draft)?;
    let mut notes = [&file.table.notes[..], &args.notes(&file, &target)].concat();
    let mut sources = PictureSources::find((file.path, &file.lots), args, &mut notes)?;
    let (terms, given) = args.terms(&file, &target)?;
    let plan = Plan {
        file: (file.path, &file.lots),
        existing: target.api.as_ref().zip(target.sale.as_ref()),
        has_lot_edits: target.has_lot_edits,
        terms,
        consignors: &consignors,
        publishes,
    };
    // The lots' pictures are read anew for each check, because an upload may take hours.
    let check = async |sources: &mut PictureSources| {
        let entries = match plan.existing.filter(|_| !args.replace_pictures) {
            Some((api, sale)) => {
                let pictured = sources.lots();
                let labels = lots.iter().enumerate();
                let labels =
                    labels.map(|(place, lot)| pictured.contains(&place).then_some(&*lot.label));
                sale.entries(api, labels.collect()).await?
            }
            None => Vec::new(),
        };
        let (edits, retained) = sources.add_to_edits(&lots, &entries);
        anyhow::Ok((plan.check(edits).await?, retained))
    };
    // Only in a published sale can a picture stop the import, because its lot may have bids.
    if is_dry_run || target.is_published() {
        sources
            .read(Action::Inspect(target.api.as_ref()), context.output)
            .await?;
    }
    let (mut checked, mut retained) = check(&mut sources).await?;
    let Some(api) = target.api.as_ref().filter(|_| !is_dry_run) else {
        notes.extend(retained_pictures_note(retained));
        if checked.changes.check_confirmed(args.confirm).is_err() {
            notes.push("lots with bids would change, so the import needs --confirm".to_owned());
        }
        let preview = (&checked.edits[..], &checked.changes);
        return report::dry_run(context, (&file.table, &notes), preview, &sources);
    };
    checked.changes.check_confirmed(args.confirm)?;
    if sources.read(Action::Upload(api), context.output).await? {
        (checked, retained) = check(&mut sources).await?;
        checked.changes.check_confirmed(args.confirm)?;
    }
    notes.extend(retained_pictures_note(retained));
    let sale_id = match &target.sale {
        Some(sale) => sale.head.sale_id,
        None => sale_client::create(api, &given, args.dedicated).await?,
    };
    let pictures = checked.edits.iter().flat_map(|lot| &lot.pictures);
    let pictures = pictures.map(Vec::len).sum::<usize>() - retained;
    let retry_hint = || format!("sale {sale_id} is not fully imported; import again to continue");
    let applied = plan.apply(api, sale_id, (checked, args.confirm)).await;
    let imported = report::Imported {
        sale_id,
        is_draft: stays_draft,
        changes: applied.with_context(retry_hint)?,
        pictures,
    };
    report::imported(context, &notes, &imported, &sources)
}

fn retained_pictures_note(retained: usize) -> Option<String> {
    let note = format!(
        "earlier pictures that the lots keep beside these: {retained}; --replace-pictures removes them"
    );
    (retained > 0).then_some(note)
}
