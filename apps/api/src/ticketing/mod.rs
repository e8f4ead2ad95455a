//! Calls for events, halls, holds, orders and tickets.

mod added_dates;
mod calendar;
pub(crate) mod commands;
pub(crate) mod documents;
mod dry_runs;
mod invoices;
mod large_halls;
pub(crate) mod order_search;
pub(crate) mod orders;
pub(crate) mod ownership;
pub(crate) mod places;
pub(crate) mod plans;
mod resending;
mod schedule;
pub(crate) mod shows;
pub(crate) mod terms;
mod till;
mod zones;
