//! Reads the catalogue that a sale's staff uploads. Nothing is stored: the page gets the edits, previews them and sends them.

use std::collections::BTreeMap;

use app_rules::Currency;
use app_rules::auctions::saleroom::{ConsignorEdit, LotEdit, PICTURES_MAX, ROWS_MAX};
use axum::http::Method;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use gateway::calls::{Call, CallContext, Cost, Permission};
use gateway::quotas::Quota;
use gateway::{ErrorCode, Failure};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use sheets::amount::DecimalSign;
use sheets::catalogue::pictures::{EXTENSIONS, by_number, files_in, folded, is_url};
use sheets::catalogue::{self, Defaults, Lot, sale};
use sheets::columns::Columns;
use sheets::{date, table};
use uuid::Uuid;

use super::office::catalogue_page;
use crate::calls::guards::Guard;
use crate::uploads::{self, error_lines};

/// The largest catalogue, in bytes.
const FILE_BYTES_MAX: usize = 8_000_000;
/// With room for the names of pictures.
const BODY_BYTES_MAX: usize = FILE_BYTES_MAX / 3 * 4 + (2 << 20);
/// The most rows of a catalogue. A lot may take a row for each picture.
const CATALOGUE_ROWS_MAX: usize = 50_000;
/// The most entries of `map` and of `leave_out`.
const COLUMN_OPTIONS_MAX: usize = 200;

pub(crate) fn calls() -> Vec<Call> {
    let route = (Method::POST, "/v1/saleroom/read-lots");
    let read = Call::command("read_lots", route, Permission::LoggedIn, read_lots)
        .quota(Quota::Commands)
        .guarded(&Guard::Sale);
    vec![
        read.body_limit(BODY_BYTES_MAX)
            .rate_cost(Cost::AllPartitions),
    ]
}

/// Convert a catalogue into requests for `set_consignors` and `edit_lots`, without storing it. For the sale's staff.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct ReadLots {
    /// The ID of the sale.
    sale_id: Uuid,
    /// The catalogue in base64, at most 8 MB: a CSV table, or an `.xlsx` or `.ods` workbook.
    file: String,
    /// The names of the picture files that the user has chosen.
    #[serde(default)]
    picture_files: Vec<String>,
    /// The zone of times that name none, such as `Europe/Berlin`.
    time_zone: Option<String>,
    /// The decimal sign. By default it is inferred from all amounts.
    decimal: Option<Decimal>,
    /// The sheet of a workbook that has several tables.
    sheet: Option<String>,
    /// The starting price of new lots that have none.
    starting_price: Option<String>,
    /// The fields of columns whose headings are not recognised.
    #[serde(default)]
    map: Vec<ColumnOfField>,
    /// The headings of columns to ignore.
    #[serde(default)]
    leave_out: Vec<String>,
}

/// The decimal sign of amounts.
#[derive(Clone, Copy, Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
enum Decimal {
    /// As in `1,250.50`.
    Point,
    /// As in `1.250,50`.
    Comma,
}

/// A field, and the heading of its column.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct ColumnOfField {
    /// One of the response's `fields`.
    field: String,
    /// The heading in the file.
    column: String,
}

/// A catalogue as requests.
#[derive(Debug, Serialize, JsonSchema)]
struct LotsRead {
    /// The lots, in the order of the file. Empty if a required column was not recognised, which `notes` then names.
    lots: Vec<LotRead>,
    /// The consignors of whom the file has details.
    consignors: Vec<ConsignorEdit>,
    /// The columns that were recognised.
    columns: Vec<ColumnOfField>,
    /// All fields that `map` can name.
    fields: Vec<&'static str>,
    /// The headings of the columns that were not recognised.
    ignored_columns: Vec<String>,
    /// Those of them that may affect money. Import nothing until each is in `map` or `leave_out`.
    money_columns: Vec<String>,
    /// The pictures that the file names and `picture_files` lacks.
    missing_pictures: Vec<String>,
    /// Remarks on how the file was read.
    notes: Vec<String>,
}

/// One lot of a catalogue.
#[derive(Debug, Serialize, JsonSchema)]
struct LotRead {
    /// The line or row on which the lot begins.
    line: u64,
    /// The lot's edit, without its pictures.
    edit: LotEdit,
    /// The lot's files among `picture_files`, in order.
    pictures: Vec<String>,
}

async fn read_lots(context: CallContext<'_>, (): (), sent: ReadLots) -> Result<LotsRead, Failure> {
    let mut labels = Vec::new();
    let currency = loop {
        let page = catalogue_page(context, sent.sale_id, labels.len() as u32, ROWS_MAX).await?;
        if !page.is_staff {
            return Err(Failure::new(
                ErrorCode::Forbidden,
                "only the sale's staff and managers may import lots",
            ));
        }
        let is_last = page.lots.len() < ROWS_MAX as usize;
        labels.extend(page.lots.into_iter().map(|lot| lot.label));
        if is_last {
            break page.sale.terms.currency;
        }
    };
    uploads::parse(move || sent.read(currency, &labels)).await
}

impl ReadLots {
    fn read(self, currency: Currency, labels: &[String]) -> Result<LotsRead, Failure> {
        let file = STANDARD
            .decode(&self.file)
            .map_err(|_| Failure::bad_request("`file` is not valid base64"))?;
        if file.len() > FILE_BYTES_MAX {
            let text =
                "a catalogue has 8 MB at most: remove pictures from it, or import it in parts";
            return Err(Failure::new(ErrorCode::MessageTooLarge, text));
        }
        if self.map.len().max(self.leave_out.len()) > COLUMN_OPTIONS_MAX {
            return Err(Failure::bad_request(format!(
                "map and leave_out: at most {COLUMN_OPTIONS_MAX} columns"
            )));
        }
        let map: Vec<String> = self
            .map
            .iter()
            .map(|it| format!("{}={}", it.field, it.column))
            .collect();
        let columns = Columns::new(&sale::FIELDS, catalogue::REPEATED, &map, &self.leave_out)
            .map_err(Failure::bad_request)?;
        let columns = columns
            .at_most(CATALOGUE_ROWS_MAX, "import it in parts")
            .without_typo_check();
        let zone = self.time_zone.as_deref().map(date::zone).transpose();
        let defaults = Defaults {
            currency: Some(currency),
            starting_price: self.starting_price,
            decimal: self.decimal.map(|sign| match sign {
                Decimal::Point => DecimalSign::Point,
                Decimal::Comma => DecimalSign::Comma,
            }),
            zone: zone.map_err(|why| Failure::bad_request(format!("time_zone: {why}")))?,
            is_for_sale: true,
        };
        let format = table::Format {
            encoding: None,
            sheet: self.sheet.as_deref(),
            is_upload: true,
        };
        let to_failure = |errors: Vec<_>| Failure::bad_request(error_lines(&errors).join("\n"));
        let mut table = table::read(&file, format, &columns).map_err(to_failure)?;
        let mut notes = std::mem::take(&mut table.notes);
        // The response lists these columns in `ignored_columns`.
        let unused = table.layout.unused_note();
        notes.retain(|note| Some(note) != unused.as_ref());
        let lots = catalogue::read(&table, &defaults, &mut notes);
        let (lots, edits) = match lots
            .and_then(|lots| sale::edits(&table, &lots, labels).map(|edits| (lots, edits)))
        {
            Ok(read) => read,
            // The page needs the headings, so that the user can map the missing column.
            Err(errors)
                if errors
                    .iter()
                    .any(|it| it.line == table.line && !it.place.is_empty()) =>
            {
                let missing = errors.iter().filter(|it| it.line == table.line);
                notes.extend(missing.map(|it| format!("no column was recognised as {}", it.place)));
                (Vec::new(), sale::SaleEdits::default())
            }
            Err(errors) => return Err(to_failure(errors)),
        };
        let (pictures, missing_pictures) = match_pictures(&lots, &self.picture_files);
        let lines = lots.iter().zip(edits.lots).zip(pictures);
        let known = table.layout.known();
        Ok(LotsRead {
            lots: lines
                .map(|((lot, edit), pictures)| LotRead {
                    line: lot.line,
                    edit,
                    pictures,
                })
                .collect(),
            consignors: edits.consignors,
            columns: known
                .map(|(field, column)| ColumnOfField {
                    field: field.to_owned(),
                    column: column.to_owned(),
                })
                .collect(),
            fields: sale::FIELDS.iter().map(|field| field.name).collect(),
            money_columns: sale::money_columns(&table),
            ignored_columns: table.layout.unused,
            missing_pictures,
            notes,
        })
    }
}

/// Each lot's files: those that its cells name, or else those named after its number. Also returns the names without a file.
fn match_pictures(lots: &[Lot], files: &[String]) -> (Vec<Vec<String>>, Vec<String>) {
    let files: BTreeMap<String, &String> = files.iter().map(|name| (folded(name), name)).collect();
    let find = |path: &str| {
        let name = folded(path.rsplit(['/', '\\']).next().unwrap_or(path));
        let with_ending = |ending| files.get(&format!("{name}.{ending}"));
        files
            .get(&name)
            .or_else(|| EXTENSIONS.iter().find_map(with_ending))
            .copied()
    };
    let labels: Vec<&str> = lots.iter().map(|lot| lot.number.as_str()).collect();
    let (mut all, mut missing) = (Vec::new(), Vec::new());
    for (lot, numbered) in lots.iter().zip(by_number(files.clone(), &labels).0) {
        let mut own = Vec::new();
        for cell in &lot.images {
            let named = match is_url(cell) {
                true => vec![(cell.as_str(), find(cell))],
                false => files_in(cell, find),
            };
            for (name, file) in named {
                own.extend(file);
                missing.extend(file.is_none().then(|| name.to_owned()));
            }
        }
        let own = if own.is_empty() { numbered } else { own };
        all.push(own.into_iter().take(PICTURES_MAX).cloned().collect());
    }
    (all, missing)
}
