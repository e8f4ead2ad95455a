//! `grid import lots`: creates one auction for each lot of a file, idempotently.

use std::path::PathBuf;

use anyhow::Context as _;
use app_rules::Currency;
use clap::Args;
use cli_shared::api::Api;
use cli_shared::context::Context;
use cli_shared::failure::Failure;
use cli_shared::output;
use futures_util::{StreamExt, TryStreamExt, stream};
use jiff::{SignedDuration, Timestamp};
use serde_json::{Value, json};
use sheets::amount;
use uuid::Uuid;

use super::sale::{self, SaleArgs};
use super::{LOTS_SHOWN_MAX, TableArgs, invalid_file, lines};
use crate::client::{Auction, Item, rejection_code, submit};
use crate::parsers::date;
use crate::parsers::existing_lots;
use crate::parsers::lots::{self, Defaults, Lot, Schedule};
use crate::parsers::table::{self, Table};
use crate::parsers::{InputError, file};

/// The number of concurrent requests.
const REQUESTS_IN_FLIGHT_MAX: usize = 16;

/// `grid import lots`
#[derive(Debug, Args)]
pub(crate) struct LotsArgs {
    /// Table of lots with the columns lot, title, category, description, condition, estimate_low, estimate_high,
    /// starting_price, reserve, currency, start_time, end_time, and any number of image columns; or with the columns of
    /// LiveAuctioneers, HiBid or Auction Flex
    file: PathBuf,
    /// Validate the file and show how it is parsed, without importing it
    #[arg(long)]
    dry_run: bool,
    /// Currency to use if neither the lot nor a column heading has one [default: EUR]
    #[arg(long, value_parser = amount::named_currency)]
    currency: Option<Currency>,
    /// Starting price for lots that have none
    #[arg(long, value_name = "AMOUNT")]
    starting_price: Option<String>,
    /// Start time of the auctions, such as 2026-10-24T20:00+02:00 [default: now]
    #[arg(long, value_name = "TIME")]
    start: Option<String>,
    /// End time of the first auction. Unlike a duration, it is exact across daylight saving changes
    #[arg(
        long,
        visible_alias = "first-end",
        value_name = "TIME",
        conflicts_with = "duration"
    )]
    end: Option<String>,
    /// Duration of the auctions, such as 10m or 2h [default: 24h]
    #[arg(long)]
    duration: Option<SignedDuration>,
    /// Interval between the end times of consecutive auctions
    #[arg(long, default_value = "0s", value_name = "DURATION")]
    stagger: SignedDuration,
    /// Interval between the end times of consecutive lots in one sale [default: the value of --stagger, or 30s]
    #[arg(long, value_name = "DURATION", conflicts_with = "stagger")]
    pace: Option<SignedDuration>,
    /// Name of the import batch. A lot number is imported once per batch; use another name to import the same lots again
    #[arg(long, default_value = "")]
    batch: String,
    /// Replace lots that are on sale with their corrected versions, if they have no bids
    #[arg(long, conflicts_with = "batch")]
    replace: bool,
    #[command(flatten)]
    sale: SaleArgs,
    #[command(flatten)]
    table: TableArgs,
}

impl LotsArgs {
    fn schedule(&self, now: Timestamp) -> anyhow::Result<Schedule> {
        let time = |option: &str, text: &Option<String>| {
            let zone = self.table.time_zone.as_ref();
            let read = text.as_deref().map(|text| date::read(text, zone));
            read.transpose()
                .map_err(|reason| Failure::Usage(format!("{option}: {reason}")))
        };
        let start = time("--start", &self.start)?.unwrap_or(now);
        let end = match time("--end", &self.end)? {
            Some(end) => end,
            None => start
                .checked_add(self.duration.unwrap_or(SignedDuration::from_hours(24)))
                .map_err(|_| Failure::Usage("--duration is too long".to_owned()))?,
        };
        Ok(Schedule {
            start,
            end,
            stagger: self.pace.unwrap_or(self.stagger),
        })
    }

    fn defaults(&self) -> Defaults {
        Defaults {
            currency: self.currency,
            starting_price: self.starting_price.clone(),
            decimal: self.table.decimal,
            zone: self.table.time_zone.clone(),
            is_for_sale: self.sale.is_requested(),
        }
    }

    /// A lot's idempotency key, which never creates a second auction.
    fn key(&self, file: &str, lot: &Lot) -> String {
        match self.batch.as_str() {
            "" => format!("import-{file}-{}-", lot.line),
            batch => format!("import-{batch}-lot-{}", lot.number),
        }
    }
}

/// The result of importing a lot.
enum LotOutcome {
    Created(String),
    Replaced(String),
    Unchanged,
    /// Its auction differs from the file.
    Changed(Value),
}

/// A lot, its request, and the auction that an earlier import made of it.
struct LotImport<'a> {
    lot: &'a Lot,
    request: &'a Value,
    earlier: Option<&'a Auction>,
    key: String,
}

pub(super) async fn import_lots(context: &Context, args: &LotsArgs) -> anyhow::Result<()> {
    cli_platform::common::grid_time::learn(context).await;
    let now = grid::time::now_utc();
    let bytes = file::read(&args.file)?;
    let is_sale = args.sale.is_requested();
    let fields = if is_sale {
        &sheets::catalogue::sale::FIELDS[..]
    } else {
        lots::FIELDS
    };
    let columns = args.table.columns(fields, lots::REPEATED)?;
    let invalid_file = |input_errors: Vec<InputError>| invalid_file(&args.file, &input_errors);
    let mut table = table::read(&bytes, args.table.format(), &columns).map_err(invalid_file)?;
    let mut notes = std::mem::take(&mut table.notes);
    let mut defaults = args.defaults();
    let target = match is_sale {
        true => Some(args.sale.target(context, args.dry_run).await?),
        false => None,
    };
    defaults.currency = defaults
        .currency
        .or(target.as_ref().and_then(sale::Target::currency));
    let lots = lots::read(&table, &defaults, &mut notes).map_err(invalid_file)?;
    table.notes = notes;
    if let Some(target) = target {
        let read = sale::ParsedFile {
            path: &args.file,
            table,
            lots,
            schedule: args.schedule(now)?,
            has_times: args.start.is_some() || args.end.is_some() || args.duration.is_some(),
            pace: args.pace.or(Some(args.stagger).filter(|it| !it.is_zero())),
        };
        return sale::import(context, &args.sale, read, target, args.dry_run).await;
    }
    let requests = lots::requests(&lots, args.schedule(now)?, now).map_err(invalid_file)?;
    if args.dry_run {
        return print_dry_run(context, &table, &requests);
    }
    let api = context.api()?;
    // A named batch is recognised by its idempotency keys alone.
    let auctions = match args.batch.is_empty() {
        true => own_auctions(&api, context.user).await?,
        false => Vec::new(),
    };
    let earlier = existing_lots::find(&lots, &auctions);
    let file = file_id(&bytes);
    let bar = context.output.bar(lots.len() as u64, "lots");
    let tasks = lots.iter().zip(&requests).zip(earlier);
    let importing = tasks.map(|((lot, request), earlier)| {
        let task = LotImport {
            lot,
            request,
            earlier,
            key: args.key(&file, lot),
        };
        let (api, bar) = (&api, &bar);
        async move {
            let imported = task.import(api, args.replace).await;
            bar.inc(1);
            imported.with_context(|| format!("the import stopped at line {}", task.lot.line))
        }
    });
    let outcome: Result<Vec<LotOutcome>, _> = stream::iter(importing)
        .buffered(REQUESTS_IN_FLIGHT_MAX)
        .try_collect()
        .await;
    bar.finish_and_clear();
    let imported = outcome.context("import again: lots that were already imported are skipped")?;
    report(context, &table, &imported)
}

/// A hash of the file's content without its byte order mark, as 16 hexadecimal digits.
fn file_id(bytes: &[u8]) -> String {
    let body = bytes.strip_prefix(b"\xef\xbb\xbf").unwrap_or(bytes);
    blake3::hash(body).to_hex().chars().take(16).collect()
}

/// The auctions of imported lots that `user` hosts.
async fn own_auctions(api: &Api, user: Uuid) -> anyhow::Result<Vec<Auction>> {
    let mut auctions: Vec<Auction> = api.list("/v1/auctions?q=Lot%20").await?;
    auctions.retain(|auction| auction.host_id == user);
    Ok(auctions)
}

impl LotImport<'_> {
    async fn import(&self, api: &Api, may_replace: bool) -> anyhow::Result<LotOutcome> {
        let Some(earlier) = self.earlier else {
            let created = self.create(api, &self.key).await?;
            return Ok(created.map_or(LotOutcome::Unchanged, LotOutcome::Created));
        };
        let item: Item = api.get(&format!("/v1/items/{}", earlier.item_id)).await?;
        let fields = existing_lots::differences(self.request, earlier, &item);
        if fields.is_empty() {
            return Ok(LotOutcome::Unchanged);
        }
        let path = format!("/v1/auctions/{}", earlier.auction_id);
        if may_replace && earlier.can_still_sell() {
            let current: Auction = api.get(&path).await?;
            if current.can_still_sell() && current.bids == 0 {
                submit(api, &format!("{path}/cancel"), &json!({})).await?;
                // A separate key, so that importing the earlier file again reverts the correction.
                let key = format!("{}{}", self.key, earlier.auction_id.simple());
                let created = self.create(api, &key).await?;
                return Ok(created.map_or(LotOutcome::Unchanged, LotOutcome::Replaced));
            }
        }
        let changed = json!({
            "lot": self.lot.number, "line": self.lot.line, "auction_id": earlier.auction_id,
            "fields": fields, "bids": earlier.bids,
        });
        Ok(LotOutcome::Changed(changed))
    }

    /// The new auction's ID. `None` if the key was already used for a request with other times.
    async fn create(&self, api: &Api, key: &str) -> anyhow::Result<Option<String>> {
        match api
            .post::<Value>("/v1/auctions", self.request, Some(key))
            .await
        {
            Ok(created) => {
                let id = created["auction_id"].as_str().unwrap_or_default();
                Ok(Some(id.to_owned()))
            }
            Err(error) if rejection_code(&error) == Some("idempotency_conflict") => Ok(None),
            Err(error) => Err(error),
        }
    }
}

/// Prints how a file is parsed.
fn print_dry_run(context: &Context, table: &Table, requests: &[Value]) -> anyhow::Result<()> {
    let columns: Value = table.layout.known().collect();
    let document = json!({
        "lots": requests.len(), "dry_run": true, "columns": columns, "notes": table.notes,
        "requests": requests,
    });
    context.output.result(&document, || {
        let heading = ["title", "from", "reserve", "estimate", "ends"];
        let mut rows = output::table(heading);
        let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
        for request in requests.iter().take(LOTS_SHOWN_MAX) {
            let estimate = &request["estimate"];
            let range = match estimate.is_null() {
                true => String::new(),
                false => format!("{} to {}", text(&estimate["low"]), text(&estimate["high"])),
            };
            rows.add_row([
                text(&request["title"]),
                format!(
                    "{} {}",
                    text(&request["starting_price"]),
                    text(&request["currency"])
                ),
                text(&request["reserve_price"]),
                range,
                text(&request["end_time"]),
            ]);
        }
        let count = requests.len();
        let more = match count > LOTS_SHOWN_MAX {
            true => format!("and {} more\n", count - LOTS_SHOWN_MAX),
            false => String::new(),
        };
        let notes = lines(&table.notes);
        format!("{rows}\n{more}{notes}{count} lots are valid; nothing was imported")
    })
}

/// Prints the result of the import.
fn report(context: &Context, table: &Table, imported: &[LotOutcome]) -> anyhow::Result<()> {
    let (mut created, mut replaced, mut changed) = (Vec::new(), Vec::new(), Vec::new());
    for lot in imported {
        match lot {
            LotOutcome::Created(id) => created.push(id),
            LotOutcome::Replaced(id) => replaced.push(id),
            LotOutcome::Changed(what) => changed.push(what),
            LotOutcome::Unchanged => {}
        }
    }
    let all = imported.len();
    let known = all - created.len() - replaced.len() - changed.len();
    let document = json!({
        "lots": all, "created": created.len(), "known": known, "auctions": created,
        "replaced": replaced, "changed": changed, "notes": table.notes,
    });
    context.output.result(&document, || {
        let (created, replaced) = (created.len(), replaced.len());
        let mut text = lines(&table.notes);
        for lot in &changed {
            let fields = lot["fields"].as_array().map_or(&[][..], Vec::as_slice);
            let fields: Vec<&str> = fields.iter().filter_map(Value::as_str).collect();
            let (number, id) = (&lot["lot"], &lot["auction_id"]);
            text.push_str(&format!(
                "lot {} already exists with another {}: {}\n",
                number.as_str().unwrap_or_default(),
                fields.join(", "),
                id.as_str().unwrap_or_default()
            ));
        }
        if !changed.is_empty() {
            text.push_str(
                "  --replace replaces them with the file's lots, unless they have bids\n",
            );
        }
        text.push_str(&format!(
            "{all} lots: {created} imported, {known} known from an earlier import"
        ));
        if replaced > 0 {
            text.push_str(&format!(", {replaced} replaced"));
        }
        text
    })
}
