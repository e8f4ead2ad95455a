//! `grid import lots --sale`: creates or updates one sale, with its lots and their pictures, from a file.
//!
//! Every step is idempotent, so repeating the command completes an interrupted import. A new sale is not visible until all its
//! lots are imported.

mod changes;
mod download;
mod files;
mod report;
mod sources;
mod terms;

use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::Context as _;
use clap::{ArgGroup, Args};
use jiff::SignedDuration;
use processing_unit::Currency;
use processing_unit::auctions::saleroom::{ROWS_MAX, SaleHead, SaleList, SaleStage, SaleTerms};
use serde::Deserialize;
use serde_json::{Value, json};
use sheets::catalogue::sale::{SaleEdits, edits, money_columns};
use uuid::Uuid;

use super::refuse;
use crate::api::Api;
use crate::commands::auctions::sale_client;
use crate::context::Context;
use crate::failure::Failure;
use crate::import::Mistake;
use crate::import::lots::{Hours, Lot};
use crate::import::table::Table;
use changes::Changes;
use sources::PictureSources;
use terms::TermsArgs;

/// How long a dry run waits for the grid before it treats the sale as new.
const DRY_RUN_TIMEOUT: Duration = Duration::from_secs(5);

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
    #[command(flatten)]
    terms: TermsArgs,
}

/// A sale that exists, with the labels of its lots in catalogue order.
#[derive(Deserialize)]
pub(super) struct ExistingSale {
    #[serde(rename = "sale")]
    head: SaleHead,
    lots: Vec<Line>,
}

#[derive(Deserialize)]
struct Line {
    label: String,
}

/// A parsed file, and the times from the command line.
pub(super) struct ParsedFile<'a> {
    pub(super) path: &'a Path,
    pub(super) table: Table,
    pub(super) lots: Vec<Lot>,
    pub(super) hours: Hours,
    /// Whether `hours` is more than the default.
    pub(super) has_times: bool,
    pub(super) pace: Option<SignedDuration>,
}

impl ExistingSale {
    pub(super) const fn currency(&self) -> Currency {
        self.head.terms.currency
    }

    async fn load(api: &Api, sale_id: Uuid) -> anyhow::Result<Self> {
        let page = async |skip: usize| {
            let path =
                format!("/v1/saleroom/catalogue?sale_id={sale_id}&skip={skip}&limit={ROWS_MAX}");
            api.get::<Self>(&path).await
        };
        let mut sale = page(0).await?;
        for skip in (sale.lots.len()..sale.head.lots as usize).step_by(ROWS_MAX as usize) {
            sale.lots.extend(page(skip).await?.lots);
        }
        Ok(sale)
    }

    /// The sale's terms with those from the command line, unless that changes nothing.
    fn changed_terms(&self, given: &Value) -> anyhow::Result<Option<SaleTerms>> {
        let mut terms = json!(self.head.terms);
        terms::merge(&mut terms, given);
        let terms = SaleTerms::deserialize(terms)?;
        Ok(Some(terms).filter(|terms| *terms != self.head.terms))
    }
}

impl SaleArgs {
    pub(super) const fn is_wanted(&self) -> bool {
        self.sale.is_some() || self.sale_id.is_some()
    }

    /// The sale that the lots go into, if it exists. A dry run also works without a grid.
    pub(super) async fn existing(
        &self,
        context: &Context,
        is_dry_run: bool,
    ) -> anyhow::Result<Option<ExistingSale>> {
        let finding = async { self.find(&context.api()?).await };
        if !is_dry_run {
            return finding.await;
        }
        let found = tokio::time::timeout(DRY_RUN_TIMEOUT, finding).await;
        Ok(found.ok().and_then(Result::ok).flatten())
    }

    async fn find(&self, api: &Api) -> anyhow::Result<Option<ExistingSale>> {
        if let Some(sale_id) = self.sale_id {
            return ExistingSale::load(api, sale_id).await.map(Some);
        }
        let SaleList { mut sales } = api.get("/v1/saleroom/sales?own=true").await?;
        sales.retain(|sale| Some(sale.terms.title.trim()) == self.sale.as_deref().map(str::trim));
        match &sales[..] {
            [] => Ok(None),
            [one] => ExistingSale::load(api, one.sale_id).await.map(Some),
            [one, other, ..] => {
                let (one, other) = (one.sale_id, other.sale_id);
                let text =
                    format!("both {one} and {other} have that title: say which with --sale-id");
                Err(Failure::Usage(text).into())
            }
        }
    }
}

/// Rejects a file with an ignored column that may affect money, unless its lots stay in a draft.
fn check_columns(file: &mut ParsedFile<'_>, stays_unpublished: bool) -> Result<(), Failure> {
    let reason = |name: &String| {
        format!(
            "it may affect money, and is not used: say --map FIELD='{name}' or --leave-out '{name}'"
        )
    };
    let columns = money_columns(&file.table);
    let mistakes = columns
        .iter()
        .map(|name| Mistake::at(file.table.line, name, reason(name)));
    let mistakes: Vec<_> = mistakes.collect();
    if stays_unpublished {
        file.table
            .notes
            .extend(mistakes.iter().map(ToString::to_string));
    } else if !mistakes.is_empty() {
        return Err(refuse(file.path, &mistakes));
    }
    Ok(())
}

/// Imports a file, or only shows how it is read and what it would change.
pub(super) async fn import(
    context: &Context,
    args: &SaleArgs,
    mut file: ParsedFile<'_>,
    existing: Option<ExistingSale>,
    is_dry_run: bool,
) -> anyhow::Result<()> {
    let known = existing.iter().flat_map(|sale| &sale.lots);
    let known: Vec<String> = known.map(|line| line.label.clone()).collect();
    let edits =
        edits(&file.table, &file.lots, &known).map_err(|mistakes| refuse(file.path, &mistakes))?;
    let was_draft = existing
        .as_ref()
        .is_none_or(|sale| sale.head.stage == SaleStage::Draft);
    let publishes = was_draft && args.sale.is_some() && !args.draft;
    check_columns(&mut file, is_dry_run || (was_draft && !publishes))?;
    let notes = &mut file.table.notes;
    if file.table.layout.heading("start_time").is_some() {
        notes.push("not used: start_time, for the lots of a sale open together".to_owned());
    }
    if !was_draft && file.has_times {
        notes.push(
            "the sale is published, and keeps its times: `grid call postpone_sale` moves them"
                .to_owned(),
        );
    }
    if args.dedicated && existing.is_some() {
        notes.push(
            "not used: --dedicated, because the sale exists and stays in its partition".to_owned(),
        );
    }
    let mut sources = PictureSources::find((file.path, &file.lots), args, notes)?;
    let currency = file.lots.first().context("there are no lots")?.currency;
    let title = existing
        .as_ref()
        .map(|sale| &sale.head.terms.title)
        .or(args.sale.as_ref());
    let hours = Some(file.hours).filter(|_| existing.is_none() || (was_draft && file.has_times));
    let terms = args.terms.terms(
        (title.map_or("", String::as_str), currency),
        hours,
        file.pace,
    )?;
    if is_dry_run {
        let preview = match &existing {
            Some(sale) => {
                Some(Changes::preview(&context.api()?, sale.head.sale_id, &edits.lots).await?)
            }
            None => None,
        };
        return report::dry_run(context, &file.table, (&edits.lots, preview), &sources);
    }
    let api = context.api()?;
    let sale_id = match &existing {
        Some(sale) => sale.head.sale_id,
        None if args.terms.are_given() => sale_client::create(&api, &terms, args.dedicated).await?,
        None => {
            let text =
                "a new sale writes invoices: say in whose name with --issuer and --issuer-address";
            return Err(Failure::Usage(text.to_owned()).into());
        }
    };
    let SaleEdits {
        mut lots,
        consignors,
    } = edits;
    let again = || format!("sale {sale_id} is not as the file says yet; import again to go on");
    let sent = sources
        .send(&api, context.output, &mut lots)
        .await
        .with_context(again)?;
    if let Some(sale) = &existing {
        let preview = Changes::preview(&api, sale_id, &lots).await?;
        preview.check((file.path, &file.lots), args.confirm)?;
        if let Some(terms) = sale.changed_terms(&terms)? {
            let body = json!({"sale_id": sale_id, "terms": terms});
            let set = api.post::<Value>("/v1/saleroom/set", &body, None).await;
            set.context("the options differ from the sale's terms, and nothing was imported")?;
        }
    }
    let importing = async {
        changes::set_consignors(&api, sale_id, &consignors).await?;
        let changes = Changes::apply(&api, sale_id, &lots, args.confirm).await?;
        if publishes {
            sale_client::publish(&api, sale_id).await?;
        }
        anyhow::Ok(changes)
    };
    let changes = importing.await.with_context(again)?;
    let imported = report::Imported {
        sale_id,
        is_draft: was_draft && !publishes,
        changes,
        pictures: lots
            .iter()
            .flat_map(|lot| &lot.pictures)
            .map(Vec::len)
            .sum(),
        sent,
    };
    report::imported(context, notes, &imported, &sources)
}
