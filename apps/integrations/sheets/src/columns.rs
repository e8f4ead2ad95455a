//! Maps the columns of a table to fields, by their headings.
//!
//! Headings are compared without case, spaces, punctuation and text in brackets: `Start Price (EUR)` is `startprice`. An unknown column
//! is left out and reported. A heading that nearly matches a known one is rejected, because silently dropping a reserve would sell a
//! painting without one.

use std::collections::BTreeMap;

use crate::input_error::{InputError, ok_or_errors};
use crate::row::Row;

/// The most rows of a table, unless its kind says otherwise.
const ROWS_MAX: usize = 100_000;
/// The longest heading that is checked for typos, in bytes.
const HEADING_BYTES_MAX: usize = 64;

/// A field that a column can hold.
#[derive(Clone, Copy, Debug)]
pub struct Field {
    /// The name in options and errors.
    pub name: &'static str,
    /// Other headings of the field, in lower case and without punctuation.
    pub aliases: &'static [&'static str],
    /// How a workbook's cells are read for it.
    pub kind: Kind,
}

/// The kind of a field's values.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// A name or a description. A number is read as its cell shows it.
    Text,
    /// A code, an account number or a percentage: the same, but shortened and shared cells are rejected.
    Exact,
    /// Money, with the currency of the cell's format. The format may round it to cents.
    Amount,
    /// An exchange rate, with all digits that the cell stores.
    Rate,
    /// A date or a time. Other kinds reject cells of that type.
    Time,
}

impl Field {
    /// A field of the kind [`Kind::Text`].
    #[must_use]
    pub const fn new(name: &'static str, aliases: &'static [&'static str]) -> Self {
        let kind = Kind::Text;
        Self {
            name,
            aliases,
            kind,
        }
    }

    /// The same field with another kind.
    #[must_use]
    pub const fn of(self, kind: Kind) -> Self {
        Self { kind, ..self }
    }
}

/// The fields of a kind of table, and the column options for one file.
#[derive(Debug)]
pub struct Columns {
    fields: &'static [Field],
    /// Fields of which there may be many columns, numbered or not.
    repeated: &'static [&'static str],
    /// A field and the heading that it has here.
    mapped: Vec<(&'static str, String)>,
    /// Headings of columns that are left out.
    left_out: Vec<String>,
    /// The most rows, and the advice for a longer table.
    pub(crate) rows_max: (usize, &'static str),
    rejects_typos: bool,
}

/// Which columns hold a field.
#[derive(Debug)]
pub struct Layout {
    places: BTreeMap<&'static str, Vec<usize>>,
    pub headings: Vec<String>,
    /// The index after the last column of a field that is not repeated.
    pub(crate) end: usize,
    /// The headings of non-empty columns that match no field and were not explicitly left out.
    pub unused: Vec<String>,
    /// The unused headings that nearly match a field.
    pub misspelt: Vec<String>,
}

impl Columns {
    /// `mapped` has entries such as `lot=LotNum`, `left_out` headings.
    pub fn new(
        fields: &'static [Field],
        repeated: &'static [&'static str],
        mapped: &[String],
        left_out: &[String],
    ) -> Result<Self, String> {
        let mapped = mapped.iter().map(|entry| {
            let (name, heading) = entry.split_once('=').unwrap_or((entry.as_str(), ""));
            let field = fields.iter().find(|field| field.name == name.trim());
            match field {
                Some(field) if !heading.trim().is_empty() => Ok((field.name, heading.to_owned())),
                _ => Err(format!(
                    "--map {entry}: give FIELD=COLUMN; the fields are {}",
                    names(fields)
                )),
            }
        });
        Ok(Self {
            fields,
            repeated,
            mapped: mapped.collect::<Result<_, String>>()?,
            left_out: left_out.to_vec(),
            rows_max: (ROWS_MAX, "import it in parts"),
            rejects_typos: true,
        })
    }

    /// Sets the most rows, and the advice for a longer table.
    #[must_use]
    pub const fn at_most(mut self, rows: usize, advice: &'static str) -> Self {
        self.rows_max = (rows, advice);
        self
    }

    /// Lists a misspelt heading among [`Layout::misspelt`] instead of rejecting it, for a page on which the user maps columns.
    #[must_use]
    pub const fn without_typo_check(mut self) -> Self {
        self.rejects_typos = false;
        self
    }

    /// How many fields a row names, as a heading would.
    pub(crate) fn count_known_headings(&self, row: &Row) -> usize {
        let mut known: Vec<&str> = row
            .cells
            .iter()
            .filter_map(|cell| self.field(cell))
            .collect();
        known.sort_unstable();
        known.dedup();
        known.len()
    }

    /// The field of each column that has one, by place.
    pub(crate) fn fields_in(&self, layout: &Layout) -> BTreeMap<usize, &'static Field> {
        let places = |field: &'static Field| {
            let places = layout.columns_of(field.name).iter();
            places.map(move |index| (*index, field))
        };
        self.fields.iter().flat_map(places).collect()
    }

    /// Whether the user has named the field's column.
    pub(crate) fn is_mapped(&self, field: &str) -> bool {
        self.mapped.iter().any(|(name, _)| *name == field)
    }

    /// The field that a heading names.
    fn field(&self, heading: &str) -> Option<&'static str> {
        let normalised = normalise(heading);
        let is_match = |other: &str| matches_heading(other, heading);
        if normalised.is_empty() || self.left_out.iter().any(|other| is_match(other)) {
            return None;
        }
        if let Some((name, _)) = self.mapped.iter().find(|(_, other)| is_match(other)) {
            return Some(*name);
        }
        let field = self.fields.iter().find(|field| {
            let word = match self.repeated.contains(&field.name) {
                true => normalised.trim_end_matches(|c: char| c.is_ascii_digit()),
                false => normalised.as_str(),
            };
            normalise(field.name) == word || field.aliases.contains(&word)
        })?;
        let is_remapped = self.mapped.iter().any(|(name, _)| *name == field.name);
        (!is_remapped).then_some(field.name)
    }

    /// Maps every column to a field, or reports the columns that are ambiguous.
    pub(crate) fn layout(&self, heading: &Row, rows: &[Row]) -> Result<Layout, Vec<InputError>> {
        let mut layout = Layout {
            places: BTreeMap::new(),
            headings: heading.cells.clone(),
            end: 0,
            unused: Vec::new(),
            misspelt: Vec::new(),
        };
        let mut errors = Vec::new();
        let mut report = |name: &str, reason: String| {
            errors.push(InputError::at(heading.line, name, reason));
        };
        for (index, name) in heading.cells.iter().enumerate() {
            if let Some(field) = self.field(name) {
                let places = layout.places.entry(field).or_default();
                let is_single = !self.repeated.contains(&field);
                if let Some(first) = places.first()
                    && is_single
                {
                    let first = &heading.cells[*first];
                    let reason = format!(
                        "{first} and {name} are both the {field}: say which with --map {field}=COLUMN"
                    );
                    report(name, reason);
                }
                places.push(index);
                if is_single {
                    layout.end = index + 1;
                }
                continue;
            }
            let is_empty = |row: &Row| row.cells.get(index).is_none_or(String::is_empty);
            if rows.iter().all(is_empty) {
                continue;
            }
            if self
                .left_out
                .iter()
                .any(|other| matches_heading(other, name))
            {
                continue;
            }
            match self.misspelt_field(name) {
                Some(_) if !self.rejects_typos => {
                    layout.misspelt.push(name.clone());
                    layout.unused.push(name.clone());
                }
                Some(field) => report(
                    name,
                    format!(
                        "unknown column, nearly {field}: say --map {field}='{name}' if it is that, or \
                         --leave-out '{name}'"
                    ),
                ),
                _ => layout.unused.push(match name.as_str() {
                    "" => format!("column {} without a heading", index + 1),
                    name => name.to_owned(),
                }),
            }
        }
        for (name, other) in &self.mapped {
            if !layout.places.contains_key(name) {
                report(name, format!("there is no column {other}"));
            }
        }
        ok_or_errors(layout, errors)
    }

    /// The field whose name a heading probably misspells.
    fn misspelt_field(&self, heading: &str) -> Option<&'static str> {
        let is_near = |name: &str| is_near(heading, name);
        let is_one =
            |field: &&Field| is_near(field.name) || field.aliases.iter().any(|name| is_near(name));
        let field = self.fields.iter().find(is_one)?;
        Some(field.name)
    }

    /// The error message for a file without a known heading.
    pub(crate) fn missing(&self) -> String {
        format!(
            "no line has the headings of a table. Known are {}; say --map FIELD=COLUMN for others",
            names(self.fields)
        )
    }
}

impl Layout {
    pub fn columns_of(&self, field: &str) -> &[usize] {
        self.places.get(field).map_or(&[][..], Vec::as_slice)
    }

    /// The heading of a field's column in this file.
    pub fn heading(&self, field: &str) -> Option<&str> {
        let index = self.columns_of(field).first()?;
        self.headings.get(*index).map(String::as_str)
    }

    /// A note that lists the unused columns, if there are any.
    pub fn unused_note(&self) -> Option<String> {
        (!self.unused.is_empty()).then(|| format!("not used: {}", self.unused.join(", ")))
    }

    /// The heading of each field, for people to check.
    pub fn known(&self) -> impl Iterator<Item = (&'static str, &str)> {
        self.places
            .keys()
            .filter_map(|field| Some((*field, self.heading(field)?)))
    }
}

/// Whether a heading is a name with one or two typos. Any heading that contains "reserve" is near that name.
pub fn is_near(heading: &str, name: &str) -> bool {
    let (heading, name) = (normalise(heading), normalise(name));
    if heading.len() > HEADING_BYTES_MAX {
        return false;
    }
    let typos_max = match name.len() {
        0..4 => 0,
        4..8 => 1,
        _ => 2,
    };
    strsim::damerau_levenshtein(&heading, &name) <= typos_max
        || (name == "reserve" && heading.contains("reserve"))
}

fn names(fields: &[Field]) -> String {
    let names: Vec<&str> = fields.iter().map(|field| field.name).collect();
    names.join(", ")
}

/// Whether an option names this heading. Text in brackets counts if the option has it, because a file may have a column for each
/// currency.
fn matches_heading(option: &str, heading: &str) -> bool {
    let compact = |text: &str| text.split_whitespace().collect::<String>().to_lowercase();
    match option.contains(['(', '[']) {
        true => compact(option) == compact(heading),
        false => normalise(option) == normalise(heading),
    }
}

/// Letters and digits of a heading, in lower case, up to the first bracket.
fn normalise(heading: &str) -> String {
    let heading = heading.split(['(', '[']).next().unwrap_or_default();
    heading
        .chars()
        .filter(|c| c.is_alphanumeric())
        .flat_map(char::to_lowercase)
        .collect()
}

#[cfg(test)]
mod tests {
    use super::matches_heading;

    #[test]
    fn of_two_columns_that_differ_in_brackets_an_option_names_one() {
        assert!(matches_heading("reserve (usd)", "Reserve (USD)"));
        assert!(!matches_heading("Reserve (USD)", "Reserve (EUR)"));
        assert!(matches_heading("Reserve", "Reserve (EUR)"));
    }
}
