//! Tests of the SQL reports against a real database.

mod auctions;
mod books;
mod filters;
mod fixtures;
mod results;
mod views;
