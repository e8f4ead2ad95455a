//! The API of deployed units: their commands, queries and indexes, and their descriptions. `admin/units` deploys them.

mod callers;
mod calls;
mod catalog;
mod documents;
mod find;
mod input;
mod outcomes;
pub(crate) mod routes;

pub use calls::calls;
pub(crate) use calls::{check_stray, subscription};
pub(crate) use catalog::{Catalog, manifest_of, query, query_latest};
pub use outcomes::CODES;
pub(crate) use outcomes::{DEPLOYMENT_REFUSED, output_of};
