//! Parses files for `grid import`. The parsers are pure: they take bytes, and return request bodies or a list of all errors.
//!
//! ```text
//!   file ──`sheets`──► table ──► lots, rates ──► requests
//!     └────`plans`───► hall ───► request
//! ```

pub(crate) mod existing_lots;
pub(crate) mod file;
pub(crate) mod lots;
pub(crate) mod rates;
mod rates_prices;
mod rates_xml;
pub(crate) mod venue;

use sheets::ok_or_errors;

pub(crate) use sheets::{InputError, columns, date, table};
