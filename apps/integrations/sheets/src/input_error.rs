//! Errors in a file, with their positions.

use std::fmt;

/// An error in an imported file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InputError {
    /// From 1; 0 for an error of the whole file.
    pub line: u64,
    /// From 1, where it is known.
    pub column: Option<u64>,
    /// The path or column, such as `sections[2].price`.
    pub place: String,
    /// The error, and how to correct it.
    pub reason: String,
}

impl InputError {
    /// An error without a line, such as one about a seat in a drawing.
    pub fn of_file(reason: impl Into<String>) -> Self {
        Self::of_line(0, reason)
    }

    pub fn of_line(line: u64, reason: impl Into<String>) -> Self {
        Self::at(line, "", reason)
    }

    /// An error in one field of a line.
    pub fn at(line: u64, place: &str, reason: impl Into<String>) -> Self {
        Self {
            line,
            column: None,
            place: place.to_owned(),
            reason: reason.into(),
        }
    }
}

impl fmt::Display for InputError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.line == 0 {
            return f.write_str(&self.reason);
        }
        write!(f, "line {}", self.line)?;
        if let Some(column) = self.column {
            write!(f, ", column {column}")?;
        }
        if !self.place.is_empty() {
            write!(f, ", {}", self.place)?;
        }
        write!(f, ": {}", self.reason)
    }
}

pub fn ok_or_errors<T>(value: T, errors: Vec<InputError>) -> Result<T, Vec<InputError>> {
    match errors.is_empty() {
        true => Ok(value),
        false => Err(errors),
    }
}
