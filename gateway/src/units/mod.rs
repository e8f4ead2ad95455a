//! The API of deployed units: their commands, queries and indexes, and their descriptions. `admin/units` deploys them.

mod callers;
mod calls;
mod catalog;
mod documents;
mod find;
mod input;
mod outcomes;
pub(crate) mod routes;
mod throttles;

pub(crate) use callers::{charge, identity, refresh_quotas, with_space_quotas};
pub use calls::calls;
pub(crate) use calls::{reject_misplaced_input, subscription};
pub(crate) use catalog::{CachedUnit, Catalog, manifest_of, query, query_latest};
pub(crate) use documents::space_openapi;
pub(crate) use find::{ITEMS_BYTES_MAX, PARTITIONS_AT_A_TIME};
pub use outcomes::CODES;
pub(crate) use outcomes::{DEPLOYMENT_REFUSED, OutcomeLabel, denied, output_of};
