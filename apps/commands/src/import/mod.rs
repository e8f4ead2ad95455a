//! `grid import`: imports venues, lots and exchange rates from files. The whole file is validated before any of it is applied.

mod lots;
mod rates;
mod sale;
mod venue;

use std::path::Path;

use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use clap::{Args, Subcommand};
use cli_shared::api::Api;
use cli_shared::context::Context;
use cli_shared::failure::Failure;
use encoding_rs::Encoding;
use jiff::tz::TimeZone;
use sheets::amount::DecimalSign;
use sheets::text;

use crate::parsers::InputError;
use crate::parsers::columns::{Columns, Field};
use crate::parsers::date;
use crate::parsers::table::Format;
pub(crate) use venue::{VenueArgs, import_venue};

/// The most errors that are printed; the rest are only counted.
const ERRORS_SHOWN_MAX: usize = 200;
/// The most lots that a dry run shows.
const LOTS_SHOWN_MAX: usize = 20;

/// `grid import …`
#[derive(Debug, Subcommand)]
pub(crate) enum ImportCommand {
    /// Import a venue as a new event, from a pretix, seats.io or Seatmap.pro seating plan, Spacegrid JSON, or a table of
    /// seats (CSV, .xlsx, .xls, .ods)
    Venue(Box<VenueArgs>),
    /// Import a table of lots (CSV, .xlsx, .xls, .ods), as single auctions or as one sale with pictures
    Lots(Box<lots::LotsArgs>),
    /// Import exchange rates from the European Central Bank's daily file or from your own table
    Rates(Box<rates::RatesArgs>),
}

/// Options for parsing a table.
#[derive(Clone, Debug, Default, Args)]
#[command(next_help_heading = "Table options")]
pub(crate) struct TableArgs {
    /// Map a field to a column with a different heading, such as lot=LotNum
    #[arg(long, value_name = "FIELD=COLUMN")]
    map: Vec<String>,
    /// Ignore this column, even if its heading resembles a known one
    #[arg(long, value_name = "COLUMN")]
    leave_out: Vec<String>,
    /// Worksheet to read [default: the sheet that contains a table]
    #[arg(long, value_name = "NAME")]
    sheet: Option<String>,
    /// Text encoding [default: from the byte order mark, otherwise UTF-8 or Windows-1252]
    #[arg(long, value_name = "NAME", value_parser = text::encoding)]
    encoding: Option<&'static Encoding>,
    /// Decimal separator [default: inferred from all amounts]
    #[arg(long, value_parser = decimal_sign())]
    decimal: Option<DecimalSign>,
    /// Time zone for times that have none, such as Europe/Berlin
    #[arg(long, value_name = "ZONE", value_parser = date::zone)]
    time_zone: Option<TimeZone>,
}

fn decimal_sign() -> impl TypedValueParser<Value = DecimalSign> {
    let signs = [("point", "1,250.50"), ("comma", "1.250,50")];
    let signs = signs.map(|(name, example)| PossibleValue::new(name).help(example));
    PossibleValuesParser::new(signs).map(|name| match name.as_str() {
        "comma" => DecimalSign::Comma,
        _ => DecimalSign::Point,
    })
}

impl TableArgs {
    fn columns(
        &self,
        fields: &'static [Field],
        repeated: &'static [&'static str],
    ) -> anyhow::Result<Columns> {
        let columns = Columns::new(fields, repeated, &self.map, &self.leave_out);
        Ok(columns.map_err(Failure::Usage)?)
    }

    fn format(&self) -> Format<'_> {
        Format {
            encoding: self.encoding,
            sheet: self.sheet.as_deref(),
            ..Format::default()
        }
    }
}

pub(crate) async fn run(context: &Context, command: ImportCommand) -> anyhow::Result<()> {
    match command {
        ImportCommand::Venue(args) => import_venue(context, &args).await,
        ImportCommand::Lots(args) => lots::import_lots(context, &args).await,
        ImportCommand::Rates(args) => rates::import_rates(context, &args).await,
    }
}

/// Connects to the grid and runs `query`. A dry run gets `None` if there is no grid, and any other failure as the import would.
async fn unless_unreachable<T>(
    context: &Context,
    is_dry_run: bool,
    query: impl AsyncFnOnce(&Api) -> anyhow::Result<T>,
) -> anyhow::Result<Option<(Api, T)>> {
    let reached = async {
        let api = context.api()?;
        let result = query(&api).await?;
        anyhow::Ok((api, result))
    };
    match reached.await {
        Err(error)
            if is_dry_run && matches!(error.downcast_ref(), Some(Failure::Unreachable(_))) =>
        {
            Ok(None)
        }
        other => other.map(Some),
    }
}

fn lines(notes: &[String]) -> String {
    notes.iter().map(|note| format!("{note}\n")).collect()
}

/// Builds the failure that lists a file's errors in order.
fn invalid_file(path: &Path, input_errors: &[InputError]) -> Failure {
    let count = input_errors.len();
    let mut text = format!(
        "{}: {count} error{}; nothing was imported",
        path.display(),
        if count == 1 { "" } else { "s" }
    );
    for input_error in input_errors.iter().take(ERRORS_SHOWN_MAX) {
        text.push_str(&format!("\n  {input_error}"));
    }
    if count > ERRORS_SHOWN_MAX {
        text.push_str(&format!("\n  and {} more", count - ERRORS_SHOWN_MAX));
    }
    Failure::BadInput(text)
}
