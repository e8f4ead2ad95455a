//! Writes entries in the form that the reader takes without `--key`.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::{self, BufRead, BufReader, BufWriter, Seek, Write};

use anyhow::Context as _;
use processing_unit::units::Json;
use serde::{Deserialize, Serialize};

use super::cells;
use super::reader::Format;
use super::text::NO_ROOM;

/// An object that needs further columns goes into the column `value` as a whole.
const FIELD_COLUMNS_MAX: usize = 200;
const FIELD_NAME_BYTES_MAX: usize = 128;

#[derive(Deserialize, Serialize)]
pub(crate) struct Saved {
    pub(crate) key: String,
    pub(crate) value: Json,
    pub(crate) expires_at: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) leased_until: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) kind: Option<String>,
}

impl Saved {
    /// `None` unless the value is an object whose field names can be headings.
    fn fields(&self) -> Option<BTreeMap<String, Json>> {
        let fields: BTreeMap<String, Json> = serde_json::from_str(self.value.as_str()).ok()?;
        let is_plain = |name: &String| name.trim() == name && name.len() <= FIELD_NAME_BYTES_MAX;
        (!fields.is_empty() && fields.keys().all(is_plain)).then_some(fields)
    }
}

pub(crate) struct Writer<W> {
    out: W,
    /// For CSV, entries wait here until all columns are known.
    waiting: Option<BufWriter<File>>,
    columns: BTreeSet<String>,
    has_whole_values: bool,
    has_delays: bool,
    has_kinds: bool,
}

fn write_row(out: &mut impl Write, cells: &[String]) -> io::Result<()> {
    let quoted = |cell: &String| match cell.contains([',', ';', '\t', '"', '\r', '\n']) {
        true => format!("\"{}\"", cell.replace('"', "\"\"")),
        false => cell.clone(),
    };
    write!(
        out,
        "{}\r\n",
        cells.iter().map(quoted).collect::<Vec<_>>().join(",")
    )
}

impl<W: Write> Writer<W> {
    pub(crate) fn new(out: W, format: Format) -> anyhow::Result<Self> {
        let file = (format == Format::Csv)
            .then(tempfile::tempfile)
            .transpose()
            .context(NO_ROOM)?;
        Ok(Self {
            out,
            waiting: file.map(BufWriter::new),
            columns: BTreeSet::new(),
            has_whole_values: false,
            has_delays: false,
            has_kinds: false,
        })
    }

    pub(crate) fn add(&mut self, entry: &Saved) -> anyhow::Result<()> {
        let line = serde_json::to_string(entry)?;
        let Some(waiting) = &mut self.waiting else {
            return Ok(writeln!(self.out, "{line}")?);
        };
        self.has_delays |= entry.leased_until.is_some();
        self.has_kinds |= entry.kind.is_some();
        let new: Option<Vec<String>> = entry.fields().map(|fields| {
            fields
                .into_keys()
                .filter(|name| !self.columns.contains(name))
                .collect()
        });
        match new {
            Some(new) if self.columns.len() + new.len() <= FIELD_COLUMNS_MAX => {
                self.columns.extend(new)
            }
            _ => self.has_whole_values = true,
        }
        writeln!(waiting, "{line}").context(NO_ROOM)
    }

    pub(crate) fn finish(mut self) -> anyhow::Result<()> {
        if let Some(waiting) = self.waiting {
            let mut file = waiting.into_inner().context(NO_ROOM)?;
            file.rewind()?;
            // Without a byte order mark, Excel assumes a code page.
            let mut row = vec!["\u{feff}key".to_owned()];
            row.extend(self.columns.iter().map(|name| format!("value.{name}")));
            row.extend(self.has_whole_values.then(|| "value".to_owned()));
            row.push("expires_at".to_owned());
            row.extend(self.has_delays.then(|| "leased_until".to_owned()));
            row.extend(self.has_kinds.then(|| "kind".to_owned()));
            write_row(&mut self.out, &row)?;
            for line in BufReader::new(file).lines() {
                let entry: Saved = serde_json::from_str(&line?)?;
                let fields = entry
                    .fields()
                    .filter(|fields| fields.keys().all(|name| self.columns.contains(name)))
                    .unwrap_or_default();
                row = vec![cells::marked(&entry.key)];
                row.extend(
                    self.columns
                        .iter()
                        .map(|name| fields.get(name).map(cells::encode).unwrap_or_default()),
                );
                if fields.is_empty() {
                    row.push(cells::encode(&entry.value));
                } else if self.has_whole_values {
                    row.push(String::new());
                }
                row.push(entry.expires_at.unwrap_or_default());
                if self.has_delays {
                    row.push(entry.leased_until.unwrap_or_default());
                }
                row.extend(self.has_kinds.then(|| entry.kind.unwrap_or_default()));
                write_row(&mut self.out, &row)?;
            }
        }
        Ok(self.out.flush()?)
    }
}
