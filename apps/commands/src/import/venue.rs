//! `grid import venue`: creates an event from a seating plan.

use std::path::PathBuf;

use app_rules::Currency;
use clap::Args;
use cli_shared::context::Context;
use cli_shared::output::{plain, table, with_commas};
use jiff::Timestamp;
use plans::{ImportOptions, Plan, Source};
use serde_json::{Value, json};
use sheets::amount;

use super::{TableArgs, invalid_file};
use crate::client::CreatedEvent;
use crate::parsers::{InputError, file, venue};

/// The largest plan file, in bytes. Other products write several hundred bytes per seat.
const PLAN_BYTES_MAX: u64 = 128 << 20;

/// `grid import venue`
#[derive(Debug, Default, Args)]
pub(crate) struct VenueArgs {
    /// A pretix plan, a seats.io chart or a Seatmap.pro draft; or the body of POST /v1/events, which may omit fields given
    /// as options; or a table with the columns section, row, seat_from, seat_to (or seat, or seats), and price or price_code
    file: PathBuf,
    /// Validate the file and show how it is parsed, without importing it
    #[arg(long)]
    dry_run: bool,
    /// Event name [default: from the file]
    #[arg(long)]
    event_name: Option<String>,
    /// Start time of the event in RFC 3339 format [default: from the file, or in 30 days]
    #[arg(long, value_name = "TIME")]
    starts_at: Option<Timestamp>,
    /// On-sale time in RFC 3339 format [default: from the file, or now]
    #[arg(long, value_name = "TIME")]
    on_sale_at: Option<Timestamp>,
    /// Maximum number of seats that one buyer may hold and own
    #[arg(long, value_name = "N")]
    max_seats_per_buyer: Option<u32>,
    /// Duration of a hold
    #[arg(long, value_name = "SECONDS")]
    hold_seconds: Option<u64>,
    /// Currency to use if the file has none
    #[arg(long, value_parser = amount::named_currency)]
    currency: Option<Currency>,
    /// Seat price of a category or price code, such as P1=50.00
    #[arg(long, value_name = "CATEGORY=AMOUNT", value_parser = price)]
    price: Vec<(String, String)>,
    /// Hold this category back from sale until it is released, in addition to categories whose names mark them as held back
    #[arg(long, value_name = "CATEGORY")]
    hold_back: Vec<String>,
    /// Put this category on sale, even if its name marks it as held back
    #[arg(long, value_name = "CATEGORY")]
    sell: Vec<String>,
    /// Skip the seats that a table marks as not on sale
    #[arg(long)]
    only_open: bool,
    /// Reserve a partition for the event, which gets nodes of its own during the on-sale
    #[arg(long)]
    dedicated: bool,
    /// Idempotency key. A venue can be imported many times, but only once per key
    #[arg(long)]
    key: Option<String>,
    #[command(flatten)]
    table: TableArgs,
}

fn price(text: &str) -> Result<(String, String), String> {
    let (category, amount) = text.rsplit_once('=').ok_or("give CATEGORY=AMOUNT")?;
    Ok((category.trim().to_owned(), amount.to_owned()))
}

impl VenueArgs {
    /// The arguments for importing `file` with default options.
    pub(crate) fn plain(file: PathBuf) -> Self {
        Self {
            file,
            ..Self::default()
        }
    }

    /// Reads the seating plan, and the event's terms from the file and the options.
    fn read(&self) -> anyhow::Result<(Plan, venue::Terms)> {
        let bytes = file::read_within(&self.file, PLAN_BYTES_MAX)?;
        let invalid_file = |input_errors: Vec<InputError>| invalid_file(&self.file, &input_errors);
        let source = Source::of(&bytes, self.table.format()).map_err(invalid_file)?;
        let import_options = ImportOptions {
            currency: self.currency,
            prices: self.price.clone(),
            hold_back: self.hold_back.clone(),
            sell: self.sell.clone(),
            sell_others: false,
            decimal: self.table.decimal,
            only_open: self.only_open,
        };
        let overrides = venue::Overrides {
            name: self.event_name.clone(),
            starts_at: self.starts_at,
            on_sale_at: self.on_sale_at,
            max_seats_per_buyer: self.max_seats_per_buyer,
            hold_seconds: self.hold_seconds,
        };
        let columns = self.table.columns(plans::FIELDS, &[])?;
        let read = venue::read(
            &source,
            columns,
            (&import_options, &overrides),
            grid::time::now_utc(),
        );
        Ok(read.map_err(invalid_file)?)
    }
}

/// A table of the seat categories, for the user to review.
fn categories(plan: &Plan) -> String {
    let mut rows = table(["category", "seats", "price", ""]);
    for category in &plan.categories {
        rows.add_row([
            &*plain(&category.name),
            &*with_commas(category.seats.into()),
            category.price.as_deref().unwrap_or("?"),
            if category.held_back { "held back" } else { "" },
        ]);
    }
    let (format, seats) = (plan.format.name(), with_commas(plan.seats.into()));
    format!("{format} with {seats} seats\n{rows}")
}

pub(crate) async fn import_venue(context: &Context, args: &VenueArgs) -> anyhow::Result<()> {
    cli_platform::common::grid_time::learn(context).await;
    let (plan, terms) = args.read()?;
    if args.dry_run {
        context.output.print(&categories(&plan))?;
    }
    for note in &plan.notes {
        context.output.print(note)?;
    }
    let file_name = args.file.file_stem().unwrap_or_default().to_string_lossy();
    let body = terms.body(&plan, &file_name);
    let mut body = body.map_err(|input_errors| invalid_file(&args.file, &input_errors))?;
    if args.dedicated {
        body["dedicated"] = true.into();
    }
    if args.dry_run {
        let mut document = json!({
            "dry_run": true,
            "format": plan.format,
            "seats": plan.seats,
            "categories": plan.categories,
            "notes": plan.notes,
        });
        document["request"] = body;
        return context.output.result(&document, || {
            let sections = plan.sections.len();
            format!("{sections} sections are valid; nothing was imported")
        });
    }
    let api = context.api()?;
    let created: Value = api.post("/v1/events", &body, args.key.as_deref()).await?;
    let event: CreatedEvent = serde_json::from_value(created.clone())?;
    context.data_dir.remember_event(&event.event_id);
    context.output.result(&created, || {
        format!(
            "created event {} with {} seats",
            event.event_id,
            with_commas(event.seats)
        )
    })
}
