//! JSON values that know their position in the file, so that every error has a line, a column and a path.

use std::borrow::Cow;
use std::collections::BTreeMap;

use json_strip_comments::strip_comments_in_place;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::value::RawValue;

use crate::input_error::InputError;
use crate::plain_text::strip_zero_fraction;
use crate::table::FENCE;

/// The most errors that are reported. Locating each one scans the text.
const ERRORS_MAX: usize = 200;
/// The longest array.
const ELEMENTS_MAX: usize = 200_000;
/// The longest message of the parser, in bytes. It quotes the unexpected input.
const REASON_BYTES_MAX: usize = 300;

/// A value of a JSON text.
#[derive(Clone, Debug)]
pub struct Located<'a> {
    raw: &'a RawValue,
    /// Such as `sections[2].price`.
    path: String,
}

#[derive(Debug)]
pub struct Fields<'a> {
    owner: Located<'a>,
    fields: BTreeMap<String, &'a RawValue>,
}

/// A text with the errors found in it so far.
#[derive(Debug)]
pub struct Document<'a> {
    text: &'a str,
    errors: Vec<InputError>,
}

/// A string, borrowed where nothing in it is escaped.
#[derive(Deserialize)]
struct Text<'a>(#[serde(borrow)] Cow<'a, str>);

/// The JSON in a text, or `None` for a table. Surrounding prose and trailing commas are replaced by spaces, so positions stay the same.
pub fn extract_json(text: &str) -> Option<String> {
    let is_fence = |line: &str| line.trim_start().starts_with(FENCE);
    let lines = text.split('\n');
    let lines = lines.map(|line| if is_fence(line) { "" } else { line });
    let unfenced = lines.collect::<Vec<_>>().join("\n");
    let mut json = unfenced.clone();
    if strip_comments_in_place(&mut json).is_err() {
        // The parser reports the error.
        json = unfenced;
    }
    json.trim_start().starts_with(['{', '[']).then_some(json)
}

impl<'a> Document<'a> {
    /// Parses the root value. Invalid JSON gives a single error.
    pub fn parse(text: &'a str) -> Result<(Self, Located<'a>), Vec<InputError>> {
        match serde_json::from_str::<&RawValue>(text) {
            Ok(raw) => {
                let document = Self {
                    text,
                    errors: Vec::new(),
                };
                Ok((
                    document,
                    Located {
                        raw,
                        path: String::new(),
                    },
                ))
            }
            Err(error) => Err(vec![unreadable("no JSON", &error)]),
        }
    }

    pub fn add_error(&mut self, value: &Located<'a>, reason: impl Into<String>) {
        if self.errors.len() == ERRORS_MAX {
            return;
        }
        // A raw value is a slice of the text.
        let offset =
            (value.raw.get().as_ptr() as usize).saturating_sub(self.text.as_ptr() as usize);
        let before = self.text.get(..offset).unwrap_or_default();
        let line_start = before.rfind('\n').map_or(0, |newline| newline + 1);
        self.errors.push(InputError {
            line: before.matches('\n').count() as u64 + 1,
            column: Some(before[line_start..].chars().count() as u64 + 1),
            place: value.path.clone(),
            reason: reason.into(),
        });
    }

    /// The value, or every error in the text's order.
    pub fn finish<T>(mut self, value: Option<T>) -> Result<T, Vec<InputError>> {
        self.errors.sort_by_key(|error| (error.line, error.column));
        match value {
            Some(value) if self.errors.is_empty() => Ok(value),
            _ => Err(self.errors),
        }
    }

    pub fn object(&mut self, value: &Located<'a>) -> Option<Fields<'a>> {
        match serde_json::from_str(value.raw.get()) {
            Ok(fields) => Some(Fields {
                owner: value.clone(),
                fields,
            }),
            Err(_) => {
                self.add_error(value, "must be an object {…}");
                None
            }
        }
    }

    pub fn array(&mut self, value: &Located<'a>) -> Option<Vec<Located<'a>>> {
        match serde_json::from_str::<Vec<&RawValue>>(value.raw.get()) {
            Ok(elements) if elements.len() > ELEMENTS_MAX => {
                self.add_error(value, format!("must have at most {ELEMENTS_MAX} entries"));
                None
            }
            Ok(elements) => Some(
                elements
                    .into_iter()
                    .enumerate()
                    .map(|(place, raw)| Located {
                        raw,
                        path: format!("{}[{place}]", value.path),
                    })
                    .collect(),
            ),
            Err(_) => {
                self.add_error(value, "must be an array […]");
                None
            }
        }
    }

    pub fn string(&mut self, value: &Located<'a>) -> Option<String> {
        match serde_json::from_str::<Text<'_>>(value.raw.get()) {
            Ok(Text(text)) => Some(text.into_owned()),
            Err(_) => {
                self.add_error(value, "must be a string");
                None
            }
        }
    }

    /// An integer of at least `least`. Also accepts `"8"` and `8.0`.
    pub fn number(&mut self, value: &Located<'a>, least: u64) -> Option<u64> {
        match strip_zero_fraction(value.raw.get().trim_matches('"')).parse::<u64>() {
            Ok(number) if number >= least => Some(number),
            _ => {
                self.add_error(value, format!("must be a whole number, at least {least}"));
                None
            }
        }
    }

    /// Deserialises a value, and records the type's own error message.
    pub fn typed<T: DeserializeOwned>(&mut self, value: &Located<'a>) -> Option<T> {
        let read = serde_json::from_str(value.raw.get());
        read.map_err(|error| self.add_error(value, without_position(&error.to_string())))
            .ok()
    }

    /// Records an error for an unknown field, and lists the known ones.
    pub fn unknown(&mut self, field: &Located<'a>, known: &[&str]) {
        let reason = format!("unknown field; known are {}", known.join(", "));
        self.add_error(field, reason);
    }

    pub fn deny_unknown(&mut self, fields: &Fields<'a>, known: &[&str]) {
        for field in fields.others(known) {
            self.unknown(&field, known);
        }
    }

    /// Gets a field, or records that it is missing.
    pub fn required(&mut self, fields: &Fields<'a>, name: &str) -> Option<Located<'a>> {
        let found = fields.get(name);
        if found.is_none() {
            self.add_error(&fields.owner, format!("`{name}` is missing"));
        }
        found
    }
}

impl<'a> Fields<'a> {
    /// Gets an optional field. Null counts as absent.
    pub fn get(&self, name: &str) -> Option<Located<'a>> {
        let raw = self.fields.get(name).filter(|raw| raw.get() != "null")?;
        Some(self.locate(name, raw))
    }

    /// The fields that are not in `known`.
    pub fn others(&self, known: &[&str]) -> Vec<Located<'a>> {
        self.fields
            .iter()
            .filter(|(name, _)| !known.contains(&name.as_str()))
            .map(|(name, raw)| self.locate(name, raw))
            .collect()
    }

    fn locate(&self, name: &str, raw: &'a RawValue) -> Located<'a> {
        let path = &self.owner.path;
        let path = if path.is_empty() {
            name.to_owned()
        } else {
            format!("{path}.{name}")
        };
        Located { raw, path }
    }
}

impl Located<'_> {
    pub fn json(&self) -> &str {
        self.raw.get()
    }

    /// The value's path, such as `sections[2].price`.
    pub fn path(&self) -> &str {
        &self.path
    }
}

/// Converts a parser's error for a whole text, and prefixes it with `what`.
pub fn unreadable(what: &str, error: &serde_json::Error) -> InputError {
    InputError {
        line: error.line() as u64,
        column: Some(error.column() as u64),
        place: String::new(),
        reason: format!("{what}: {}", without_position(&error.to_string())),
    }
}

fn without_position(message: &str) -> &str {
    let placed = message.rsplit_once(" at line ");
    let reason = placed.map_or(message, |(reason, _)| reason);
    &reason[..reason.floor_char_boundary(REASON_BYTES_MAX)]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_error_has_its_line_column_and_path() {
        let text = "{\n  \"a\": [1,\n  \"é\", \"x\"]}";
        let (mut document, root) = Document::parse(text).expect("JSON");
        let fields = document.object(&root).expect("an object");
        let list = fields.get("a").expect("there");
        let elements = document.array(&list).expect("an array");
        assert_eq!(document.number(&elements[0], 1), Some(1));
        for text in ["[8.0]", "[\"8\"]"] {
            let (mut document, root) = Document::parse(text).expect("JSON");
            let elements = document.array(&root).expect("an array");
            assert_eq!(document.number(&elements[0], 1), Some(8), "{text}");
        }
        assert_eq!(document.number(&elements[2], 1), None);
        let errors = document.finish(Some(())).expect_err("one");
        assert_eq!(
            errors[0].to_string(),
            "line 3, column 8, a[2]: must be a whole number, at least 1"
        );
    }

    #[test]
    fn a_syntax_error_has_its_line_and_column() {
        let errors = Document::parse("{\n\"a\": }").expect_err("broken");
        assert_eq!(
            errors[0].to_string(),
            "line 2, column 6: no JSON: expected value"
        );
    }
}
