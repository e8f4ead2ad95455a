//! Calls for events, halls, holds, orders and tickets.

mod added_dates;
mod calendar;
pub(crate) mod commands;
pub(crate) mod documents;
pub(crate) mod dry_runs;
mod event_details;
pub(crate) mod hall;
mod invoices;
pub(crate) mod large_halls;
pub(crate) mod map;
pub(crate) mod order_search;
pub(crate) mod orders;
pub(crate) mod ownership;
pub(crate) mod plans;
pub(crate) mod queries;
mod rejections;
mod schedule;
mod shared_codes;
pub(crate) mod shows;
mod terms;
pub(crate) mod till;
mod views;
pub(crate) mod waiting_room;
pub(crate) mod zones;

pub(crate) use event_details::event_with;
pub(crate) use rejections::box_office_rejection;
#[cfg(any(test, feature = "fuzzing"))]
pub(crate) use terms::{new_event, seat_choice};
pub(crate) use views::{each_seat, own_ticket, place_name};
