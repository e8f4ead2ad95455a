//! Reads entries: whole rows with `--key`, and otherwise the form that the writer makes.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use clap::{Args, ValueEnum};
use cli_shared::failure::Failure;
use cli_shared::output::comma_separated;
use encoding_rs::Encoding;
use processing_unit::units::Json;
use processing_unit::units::limits::VALUE_BYTES_MAX;
use processing_unit::units::manifest::FieldType;

use super::cells;
use super::columns::{self, Column};
use super::headings;
use super::notation::{Notation, is_numeric};
use super::records::Records;
use super::rules::Rules;
use super::text::{bad_line, decode};

const ERRORS_SHOWN_MAX: usize = 20;
/// About this many keys' hashes are in memory at once. A longer file is checked in several passes, as are those of unit tests.
const PASS_KEYS_MAX: u64 = if cfg!(test) { 2 } else { 4_000_000 };
/// Titles and remarks may precede the headings.
const HEADING_LINE_MAX: u64 = 30;
/// The fields of an entry in the API. The grid assigns `version` anew, and a job starts without a past.
const ENTRY_FIELDS: [&str; 10] = [
    "key",
    "value",
    "expires_at",
    "version",
    "leased_until",
    "deliveries",
    "failures",
    "error",
    "kind",
    "tentative",
];
const KEY_ADVICE: &str = "name the column or field that has the keys with --key";

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Format {
    Csv,
    Jsonl,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Totals {
    Skip,
    Keep,
}

#[derive(Debug, Default, Args)]
pub(crate) struct ReadOptions {
    /// Column or field with the keys; not for a file from `export`
    #[arg(long, value_name = "FIELD")]
    pub(super) key: Option<String>,
    /// CSV columns that are text even if they look like numbers
    #[arg(long, value_name = "COLUMNS", value_delimiter = ',')]
    pub(super) text: Vec<String>,
    /// Decimal mark in CSV: point or comma [default: detected]
    #[arg(long, value_name = "MARK", hide_possible_values = true)]
    pub(super) decimal: Option<Notation>,
    /// Rows that look like totals: skip or keep [default: refuse]
    #[arg(long, value_name = "ACTION", hide_possible_values = true)]
    pub(super) totals: Option<Totals>,
    /// csv or jsonl [default: detected]
    #[arg(long, hide_possible_values = true)]
    pub(super) format: Option<Format>,
    /// Code page, such as windows-1250 [default: detected]
    #[arg(long, value_name = "NAME", value_parser = encoding)]
    pub(super) encoding: Option<&'static Encoding>,
}

fn encoding(name: &str) -> Result<&'static Encoding, &'static str> {
    Encoding::for_label(name.as_bytes()).ok_or("use a name such as windows-1252")
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Expiry {
    Unstated,
    Never,
    AtMs(i64),
}

impl Expiry {
    fn parse(text: &str) -> Result<Self, String> {
        Ok(time_ms("expires_at", text)?.map_or(Self::Never, Self::AtMs))
    }
}

fn time_ms(field: &str, text: &str) -> Result<Option<i64>, String> {
    match text.trim().parse::<jiff::Timestamp>() {
        Ok(at) => Ok(Some(at.as_millisecond())),
        Err(_) if matches!(text.trim(), "" | "null") => Ok(None),
        Err(_) => Err(format!("write `{field}` like 2030-01-31T20:00:00Z")),
    }
}

pub(crate) struct Row {
    pub(crate) key: String,
    pub(crate) value: Json,
    pub(crate) expiry: Expiry,
    leased_until_ms: Option<i64>,
    pub(crate) kind: Option<String>,
}

impl Row {
    fn new(
        key: &str,
        json: &str,
        expiry: Expiry,
        [leased_until, kind]: [&str; 2],
    ) -> Result<Self, String> {
        let value = Json::parse_value(json.as_bytes(), VALUE_BYTES_MAX)
            .map_err(|reason| format!("the value {reason}"))?;
        Ok(Self {
            key: key.to_owned(),
            value,
            expiry,
            leased_until_ms: time_ms("leased_until", leased_until)?,
            kind: match kind.trim().to_lowercase().as_str() {
                "" | "null" => None,
                kind @ ("result" | "dead") => Some(kind.to_owned()),
                _ => return Err("`kind` is result, dead or empty".to_owned()),
            },
        })
    }

    /// What is left of the entry's delay or lease.
    pub(crate) fn delay_ms(&self, now_ms: i64) -> Option<u64> {
        let end = match (self.leased_until_ms?, self.expiry) {
            // A lease may last until the entry expires, but a delay must end earlier.
            (end, Expiry::AtMs(expiry)) => end.min(expiry - 1),
            (end, _) => end,
        };
        (end > now_ms).then(|| end.abs_diff(now_ms))
    }
}

fn column_for(
    name: String,
    options: &ReadOptions,
    rules: &Rules,
    notes: &mut Vec<String>,
) -> Result<Column, String> {
    let is_export = options.key.is_none();
    let is_nested = !is_export && headings::is_path(rules.schema(), &name, notes)?;
    let kind = match name.strip_prefix("value.") {
        // An export's cells show their types, but a spreadsheet translates booleans.
        Some(field) if is_export && rules.field_type(field) == FieldType::Boolean => {
            FieldType::Boolean
        }
        _ => rules.field_type(&name),
    };
    let is_text = options.text.contains(&name);
    let column = Column::new(name, kind, is_text, options.decimal);
    Ok(if is_nested { column.nested() } else { column })
}

pub(crate) struct Reader {
    records: Records,
    key: Option<String>,
    /// Empty for JSON Lines.
    columns: Vec<Column>,
    totals: Option<Totals>,
    first_line: u64,
    pub(crate) lines: u64,
}

impl Reader {
    /// Adds its guesses to `notes`.
    pub(crate) fn open(
        path: &Path,
        options: &ReadOptions,
        rules: &Rules,
        notes: &mut Vec<String>,
    ) -> anyhow::Result<Self> {
        let (file, lines) = decode(path, options.encoding, notes)?;
        let mut reader = Self {
            records: Records::new(file),
            key: options.key.clone(),
            columns: Vec::new(),
            totals: options.totals,
            first_line: 1,
            lines,
        };
        let Some((line, first)) = reader.records.read()? else {
            return Ok(reader);
        };
        let is_json = first.concat().trim_start().starts_with(['{', '[']);
        if options
            .format
            .map_or(!is_json, |format| format == Format::Csv)
        {
            for name in reader.find_headings()? {
                let column = column_for(name, options, rules, notes)
                    .map_err(|reason| bad_line(reader.first_line, &reason))?;
                reader.columns.push(column);
            }
            if reader.first_line > line {
                notes.push(format!(
                    "left out: the lines above the headings in line {}",
                    reader.first_line
                ));
            }
            if options.key.is_some() {
                reader.infer_types(options.decimal, notes)?;
            }
        }
        if let Some(name) = options
            .text
            .iter()
            .find(|name| reader.columns.iter().all(|column| column.name != **name))
        {
            return Err(
                Failure::Usage(format!("--text: the file has no CSV column `{name}`")).into(),
            );
        }
        reader.rewind()?;
        Ok(reader)
    }

    /// Finds the first line, and the separator, that give the key's column.
    fn find_headings(&mut self) -> anyhow::Result<Vec<String>> {
        let key = self.key.as_deref().unwrap_or("key");
        for start in 1..=HEADING_LINE_MAX {
            for separator in *b",;\t|" {
                self.records.separator = Some(separator);
                self.records.go_to(start)?;
                // With a wrong separator, quotes seem misplaced.
                let Ok(Some((line, cells))) = self.records.read() else {
                    continue;
                };
                let names: Vec<String> = cells.iter().map(|cell| cell.trim().to_owned()).collect();
                if !names.iter().any(|name| name == key) {
                    continue;
                }
                let mut seen = BTreeSet::new();
                for name in names.iter().filter(|name| !name.is_empty()) {
                    if !seen.insert(name.clone()) {
                        return Err(bad_line(line, &format!("two columns are named `{name}`")));
                    }
                    if self.key.as_deref() == Some("key")
                        && name.starts_with("value.")
                        && names.iter().any(|other| other == "expires_at")
                    {
                        return Err(bad_line(line, "this is an export: import it without --key"));
                    }
                    if self.key.is_none()
                        && !name.starts_with("value.")
                        && !ENTRY_FIELDS.contains(&name.as_str())
                    {
                        return Err(bad_line(
                            line,
                            &format!("an export has no column `{name}`: {KEY_ADVICE}"),
                        ));
                    }
                }
                self.first_line = line;
                return Ok(names);
            }
        }
        Err(bad_line(
            1,
            &format!("no heading is spelt exactly `{key}`: {KEY_ADVICE}"),
        ))
    }

    /// Passes each cell to its column, from the first row on. Returns the number of totals rows, which have no say.
    fn scan(&mut self, visit: fn(&mut Column, &str)) -> anyhow::Result<u64> {
        self.rewind()?;
        let mut totals = 0;
        while let Some((_, row)) = self.records.read()? {
            if self.is_totals_row(&row) {
                totals += 1;
                continue;
            }
            for (column, cell) in self.columns.iter_mut().zip(&row) {
                if !column.is_text() && !cell.trim().is_empty() {
                    visit(column, cell);
                }
            }
        }
        Ok(totals)
    }

    fn infer_types(
        &mut self,
        stated: Option<Notation>,
        notes: &mut Vec<String>,
    ) -> anyhow::Result<()> {
        let totals = self.scan(Column::observe)?;
        if totals > 0 {
            notes.push(format!("rows left out as totals: {totals}"));
        }
        columns::set_notation(
            &mut self.columns,
            stated,
            self.records.separator == Some(b','),
        );
        self.scan(Column::confirm)?;
        let named = self.columns.iter().filter(|column| !column.name.is_empty());
        notes.push(format!(
            "columns: {}",
            comma_separated(named.map(Column::describe))
        ));
        Ok(())
    }

    fn is_totals_row(&self, row: &[String]) -> bool {
        self.key.is_some() && self.totals != Some(Totals::Keep) && cells::is_totals_row(row)
    }

    fn rewind(&mut self) -> anyhow::Result<()> {
        self.records.go_to(self.first_line)?;
        if !self.columns.is_empty() {
            self.records.read()?;
        }
        Ok(())
    }

    /// The next line's number, with its entry or its error.
    pub(crate) fn read(&mut self) -> anyhow::Result<Option<(u64, Result<Row, String>)>> {
        while let Some((line, cells)) = self.records.read()? {
            let row = if self.columns.is_empty() {
                self.json_row(&cells.concat())
            } else if !self.is_totals_row(&cells) {
                self.csv_row(&cells)
            } else if self.totals == Some(Totals::Skip) {
                continue;
            } else {
                Err("looks like a row of totals: give --totals skip or --totals keep".to_owned())
            };
            return Ok(Some((line, row)));
        }
        Ok(None)
    }

    fn json_row(&self, line: &str) -> Result<Row, String> {
        // Joined files have a byte order mark in the middle.
        let line = line.trim_start_matches('\u{feff}');
        let fields: BTreeMap<String, Json> = serde_json::from_str(line).map_err(|error| {
            format!(
                "not one whole JSON object (column {}); `jq -c '.[]'` turns an array into lines",
                error.column()
            )
        })?;
        let name = self.key.as_deref().unwrap_or("key");
        let key = fields
            .get(name)
            .ok_or_else(|| format!("no field `{name}`: {KEY_ADVICE}"))?
            .as_str();
        let key: String = match key.starts_with(|c: char| c == '-' || c.is_ascii_digit()) {
            true => key.to_owned(),
            false => serde_json::from_str(key)
                .map_err(|_| format!("`{name}` must be a text or a number"))?,
        };
        if self.key.is_some() {
            return Row::new(&key, line, Expiry::Unstated, [""; 2]);
        }
        if let Some(other) = fields
            .keys()
            .find(|name| !ENTRY_FIELDS.contains(&name.as_str()))
        {
            return Err(format!("an export has no field `{other}`: {KEY_ADVICE}"));
        }
        let expiry = fields
            .get("expires_at")
            .map_or(Ok(Expiry::Unstated), |at| {
                Expiry::parse(at.as_str().trim_matches('"'))
            })?;
        Row::new(
            &key,
            fields.get("value").ok_or("no field `value`")?.as_str(),
            expiry,
            ["leased_until", "kind"].map(|name| {
                fields
                    .get(name)
                    .map_or("", |text| text.as_str().trim_matches('"'))
            }),
        )
    }

    fn csv_row(&self, row: &[String]) -> Result<Row, String> {
        let is_named = |at: usize| {
            self.columns
                .get(at)
                .is_some_and(|column| !column.name.is_empty())
        };
        if let Some(at) = (0..row.len()).find(|&at| !is_named(at) && !row[at].trim().is_empty()) {
            return Err(format!(
                "cell {} has no heading: add one, or quote the cell that contains the separator",
                at + 1
            ));
        }
        if (row.len()..self.columns.len()).any(is_named) {
            return Err(format!(
                "only {} of {} cells",
                row.len(),
                self.columns.len()
            ));
        }
        if self
            .columns
            .iter()
            .zip(row)
            .all(|(column, cell)| column.name == cell.trim_start_matches('\u{feff}'))
        {
            return Err("the headings again: delete this line".to_owned());
        }
        let (mut key, mut whole, mut expiry, mut fields) = ("", None, Expiry::Unstated, Vec::new());
        let (mut leased_until, mut kind) = ("", "");
        for (column, cell) in self.columns.iter().zip(row) {
            let is_key = column.name == self.key.as_deref().unwrap_or("key");
            let is_number = !is_key && !column.is_text() && is_numeric(cell);
            if !column.is_named_as_text && !is_number {
                cells::check_not_rounded(cell)?;
            }
            let exported = || column.exported_json(cell);
            match (self.key.as_deref(), column.name.as_str()) {
                (None, "expires_at") => expiry = Expiry::parse(cell)?,
                (None, "leased_until") => leased_until = cell.as_str(),
                (None, "kind") => kind = cell.as_str(),
                _ if cell.trim().is_empty() => {}
                (None, "key") => key = cells::unmarked(cell),
                (None, "value") => whole = Some(exported()?),
                (None, name) => {
                    if let Some(name) = name.strip_prefix("value.") {
                        fields.push((vec![name], exported()?));
                    }
                }
                (Some(key_name), name) => {
                    if name == key_name {
                        key = cell.trim();
                    }
                    fields.push((column.path(), column.json(cell)?));
                }
            }
        }
        match (whole, fields.is_empty()) {
            (Some(json), true) => Row::new(key, &json, expiry, [leased_until, kind]),
            (None, false) => Row::new(
                key,
                &headings::object(&fields)?,
                expiry,
                [leased_until, kind],
            ),
            _ => Err("fill either `value` or the columns of its fields".to_owned()),
        }
    }

    /// Checks and counts all entries, and returns to the first. Each pass looks for duplicates in its share of the keys.
    pub(crate) fn check(&mut self, rules: &Rules, progress: impl Fn(u64)) -> anyhow::Result<u64> {
        let passes = self.lines.div_ceil(PASS_KEYS_MAX).max(1);
        let (mut errors, mut bad, mut entries) = (BTreeMap::new(), 0_u64, 0);
        for pass in 0..passes {
            let mut seen = BTreeMap::new();
            while let Some((line, row)) = self.read()? {
                progress((pass * self.lines + line) / passes);
                let checked = row.and_then(|row| Ok((rules.check(&row.key, &row.value)?, row.key)));
                let error = match checked {
                    Ok((hash, key)) if hash.as_u64_pair().0 % passes == pass => seen
                        .insert(hash, line)
                        .map(|earlier| format!("the key `{key}` is also in line {earlier}")),
                    Ok(_) => None,
                    Err(reason) => (pass == 0).then_some(reason),
                };
                if let Some(reason) = error {
                    bad += 1;
                    errors.insert(line, format!("line {line}: {reason}"));
                    if errors.len() > ERRORS_SHOWN_MAX {
                        errors.pop_last();
                    }
                }
            }
            entries += seen.len() as u64;
            self.rewind()?;
        }
        if bad > 0 {
            return Err(Failure::BadInput(format!(
                "nothing was written; lines with errors: {bad}\n{}",
                Vec::from_iter(errors.into_values()).join("\n")
            ))
            .into());
        }
        Ok(entries)
    }
}
