//! Events, their seats, holds and tickets at the gateway: what clients do and ask, and what they are told.

mod about;
pub(crate) mod hall;
pub(crate) mod map;
pub(crate) mod operations;
pub(crate) mod plans;
pub(crate) mod questions;
mod refusals;
mod terms;
pub(crate) mod till;
mod views;
pub(crate) mod zones;

pub(crate) use about::event_with;
pub(crate) use refusals::box_office_refusal;
#[cfg(any(test, feature = "fuzzing"))]
pub(crate) use terms::{new_event, seat_choice};
pub(crate) use views::{each_seat, own_ticket, place_name, seat_name};
