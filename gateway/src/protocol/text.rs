//! A JSON string that borrows from its message unless it contains escapes.

use std::borrow::Cow;

use serde::Deserialize;

/// Serde borrows a plain `Cow` field but copies one inside an `Option`; this type borrows in both.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(transparent)]
pub struct Text<'a>(#[serde(borrow)] pub Cow<'a, str>);

impl Text<'_> {
    pub fn as_str(&self) -> &str {
        &self.0
    }

    pub fn into_string(self) -> String {
        self.0.into_owned()
    }
}
