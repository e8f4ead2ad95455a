//! Tests of the SQL reports against a real database.

mod auctions;
mod books;
pub(crate) mod fixtures;
mod results;
mod views;
