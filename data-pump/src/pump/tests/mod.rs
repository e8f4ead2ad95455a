//! Tests of the pump engine against a real database, and the fixtures that all tests of this crate share.

mod connections;
mod dead_letters;
pub(crate) mod fixtures;
mod months;
mod service_stats;
pub(crate) mod units;
mod writer;
