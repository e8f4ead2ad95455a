//! Parses imported files: text in any encoding, tables, JSON with comments, amounts, dates, and catalogues of lots. Pure: it takes bytes, and returns values
//! or all errors.
//!
//! ```text
//!   file ──encoding──► text ──separator, headings──► table
//!                │     workbook ─────────────────────┘
//!                └──► JSON with line numbers
//! ```

#![allow(missing_docs, reason = "only this workspace uses the crate")]

pub mod amount;
pub mod catalogue;
mod cells;
pub mod columns;
pub mod date;
mod input_error;
pub mod located;
mod number_format;
pub mod plain_text;
mod row;
pub mod table;
pub mod text;
mod workbook;

pub use input_error::{InputError, ok_or_errors};
