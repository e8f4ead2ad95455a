//! The type of each CSV column, and the JSON of its cells.

use processing_unit::units::manifest::FieldType;

use super::cells;
use super::notation::{Notation, is_numeric};

/// Bounds the nesting that a heading can cause.
const PATH_PARTS_MAX: usize = 128;

pub(super) struct Column {
    pub(super) name: String,
    /// The most parts that the name has as a dotted path.
    path_parts: usize,
    /// By the schema, or else by all its cells, so that 01067 and 10115 get the same type.
    kind: FieldType,
    pub(super) is_named_as_text: bool,
    /// The notations that its cells have shown, each once.
    shown: Vec<Notation>,
    /// The file's notation, if it is known.
    notation: Option<Notation>,
    allows_groups: bool,
    is_ambiguous: bool,
}

/// Gives all columns one notation, after they have observed their cells.
pub(super) fn set_notation(
    columns: &mut [Column],
    stated: Option<Notation>,
    is_comma_separated: bool,
) {
    let numeric = columns.iter().filter(|column| !column.is_text());
    let shown: Vec<_> = numeric
        .flat_map(|column| column.shown.iter().copied())
        .collect();
    for column in columns {
        column.notation = stated.or_else(|| Notation::of_file(&shown, is_comma_separated));
        // Phone numbers and article numbers have groups too, so the column must be known to hold quantities.
        column.allows_groups = stated.is_some()
            || !column.shown.is_empty()
            || (column.kind == FieldType::Number && !shown.is_empty());
    }
}

impl Column {
    pub(super) const fn new(
        name: String,
        kind: FieldType,
        is_named_as_text: bool,
        stated: Option<Notation>,
    ) -> Self {
        Self {
            name,
            path_parts: 1,
            kind,
            is_named_as_text,
            shown: Vec::new(),
            notation: stated,
            allows_groups: stated.is_some(),
            is_ambiguous: false,
        }
    }

    /// Makes the name a dotted path.
    pub(super) fn nested(self) -> Self {
        Self {
            path_parts: PATH_PARTS_MAX,
            ..self
        }
    }

    pub(super) fn path(&self) -> Vec<&str> {
        self.name.splitn(self.path_parts, '.').collect()
    }

    /// Only the schema can tell such a word from text.
    fn translated_boolean(&self, cell: &str) -> Option<&'static str> {
        match self.kind {
            FieldType::Boolean => cells::translated_boolean(cell),
            _ => None,
        }
    }

    pub(super) fn is_text(&self) -> bool {
        self.is_named_as_text || matches!(self.kind, FieldType::Text | FieldType::Time)
    }

    /// The first pass finds text, and evidence of the notation.
    pub(super) fn observe(&mut self, cell: &str) {
        let is_value = cells::literal(cell).is_some() || is_numeric(cell);
        if self.kind == FieldType::Any && (!is_value || cells::is_long_id(cell)) {
            self.kind = FieldType::Text;
        } else if let Some(notation) = Notation::shown_by(cell)
            && !self.shown.contains(&notation)
        {
            self.shown.push(notation);
        }
    }

    /// The second pass finds the numbers that the file's notation does not explain.
    pub(super) fn confirm(&mut self, cell: &str) {
        if self.kind == FieldType::Any && self.json(cell).is_err() {
            (self.kind, self.is_ambiguous) = (FieldType::Text, true);
        }
    }

    pub(super) fn describe(&self) -> String {
        let kind = match self.notation {
            _ if self.is_ambiguous => "text, as its numbers are ambiguous: see --decimal",
            _ if self.is_text() || self.kind == FieldType::Decimal => "text",
            Some(Notation::Comma) => "number with a decimal comma, or JSON",
            _ => "number or JSON",
        };
        format!("{} ({kind})", self.name)
    }

    fn number(&self, cell: &str, notation: Option<Notation>) -> Result<String, String> {
        let number = match notation {
            Some(notation) => notation.number(cell, self.allows_groups),
            None => Notation::Point
                .number(cell, false)
                .filter(|json| !json.contains('.')),
        };
        let advice = "correct it, or give --decimal point or --decimal comma";
        number.ok_or_else(|| {
            let place = format!("`{cell}` in the column `{}`", self.name);
            format!("{place} is ambiguous, or not in the file's notation: {advice}")
        })
    }

    /// Reads a cell of a user's own table.
    pub(super) fn json(&self, cell: &str) -> Result<String, String> {
        if self.is_text() {
            return Ok(cells::string(cell));
        }
        Ok(match (is_numeric(cell), self.kind == FieldType::Decimal) {
            (true, true) => cells::string(&self.number(cell, self.notation)?),
            (true, false) => self.number(cell, self.notation)?,
            (false, true) => cells::string(cell),
            (false, false) => cells::literal(cell)
                .or_else(|| self.translated_boolean(cell))
                .map_or_else(|| cells::string(cell), str::to_owned),
        })
    }

    /// Reads a cell of an export, which a spreadsheet may have saved again in its own notation.
    pub(super) fn exported_json(&self, cell: &str) -> Result<String, String> {
        if self.is_named_as_text {
            Ok(cells::string(cells::unmarked(cell)))
        } else if let Some(json) = self.translated_boolean(cell) {
            Ok(json.to_owned())
        } else if is_numeric(cell) {
            self.number(cell, self.notation.or(Some(Notation::Point)))
        } else {
            cells::decode(cell)
        }
    }
}
