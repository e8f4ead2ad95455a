//! Shared code for the JSON formats of other programs: labels that may be numbers, unused fields, and errors without a line.

use std::collections::BTreeSet;
use std::fmt;

use serde::de::{self, DeserializeOwned, Visitor};
use serde::{Deserialize, Deserializer};
use sheets::located::unreadable;
use sheets::{InputError, ok_or_errors};

use crate::draft::{Draft, ERRORS_MAX, clean_label};
use crate::plan::Format;

const LABEL_BYTES_MAX: usize = 2_000;

/// A text in one line; empty for null.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct Label(pub(crate) String);

impl Label {
    pub(crate) fn non_empty(&self) -> Option<&str> {
        (!self.0.is_empty()).then_some(&self.0)
    }
}

impl Visitor<'_> for Label {
    type Value = Self;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "a label of at most {LABEL_BYTES_MAX} bytes")
    }

    fn visit_str<E: de::Error>(self, text: &str) -> Result<Self, E> {
        match text.len() {
            ..=LABEL_BYTES_MAX => Ok(Self(clean_label(text))),
            length => Err(E::invalid_length(length, &self)),
        }
    }

    fn visit_u64<E: de::Error>(self, number: u64) -> Result<Self, E> {
        Ok(Self(number.to_string()))
    }

    fn visit_i64<E: de::Error>(self, number: i64) -> Result<Self, E> {
        Ok(Self(number.to_string()))
    }

    fn visit_unit<E: de::Error>(self) -> Result<Self, E> {
        Ok(self)
    }
}

impl<'de> Deserialize<'de> for Label {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(Self::default())
    }
}

/// Parts of the names of fields that hold only styling, IDs or the state of an editor, in lower case. They are not reported.
const COSMETIC: [&str; 22] = [
    "uuid",
    "guid",
    "counter",
    "color",
    "fill",
    "stroke",
    "size",
    "width",
    "height",
    "radius",
    "spacing",
    "position",
    "labeling",
    "labelshown",
    "direction",
    "smoothness",
    "snap",
    "cutoff",
    "type",
    "version",
    "maxcategorykey",
    "published",
];
/// The most names of unused fields that are collected.
const UNUSED_FIELDS_MAX: usize = 200;

/// The names of a file's fields that the reader does not know.
#[derive(Debug, Default)]
pub(crate) struct UnusedFields(BTreeSet<String>);

impl UnusedFields {
    pub(crate) fn report(&self, draft: &mut Draft) {
        for name in &self.0 {
            let lower = name.to_lowercase();
            if !COSMETIC.iter().any(|part| lower.contains(part)) {
                draft.note_example("not used, fields of the file", &clean_label(name));
            }
        }
    }
}

/// Parses a file's JSON, or reports where it departs from its format.
pub(crate) fn parse<T: DeserializeOwned>(
    json: &str,
    format: Format,
) -> Result<(T, UnusedFields), Vec<InputError>> {
    let mut unused = BTreeSet::new();
    let mut deserializer = serde_json::Deserializer::from_str(json);
    let parsed = serde_ignored::deserialize(&mut deserializer, |path| {
        if let serde_ignored::Path::Map { key, .. } = path
            && unused.len() < UNUSED_FIELDS_MAX
        {
            unused.insert(key);
        }
    });
    let parsed = parsed.map_err(|error| {
        let reason = format!("not as {} has it, so export it again", format.name());
        vec![unreadable(&reason, &error)]
    })?;
    Ok((parsed, UnusedFields(unused)))
}

/// A draft, and its errors so far.
#[derive(Debug, Default)]
pub(crate) struct DraftBuilder {
    pub(crate) draft: Draft,
    errors: Vec<InputError>,
}

impl DraftBuilder {
    /// Reads one object of the plan, unless the limit of seats or errors is reached.
    pub(crate) fn try_add(&mut self, read: impl FnOnce(&mut Draft) -> Result<(), String>) {
        if self.draft.exceeds_seat_limit() || self.errors.len() == ERRORS_MAX {
            return;
        }
        if let Err(reason) = read(&mut self.draft) {
            let error = InputError::of_file(reason);
            if self.errors.last() != Some(&error) {
                self.errors.push(error);
            }
        }
    }

    pub(crate) fn finish(self) -> Result<Draft, Vec<InputError>> {
        ok_or_errors(self.draft, self.errors)
    }
}
