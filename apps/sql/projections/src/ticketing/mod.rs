//! The tables of ticketing: events, seats, holds and tickets.

pub(crate) mod event_planner;
pub(crate) mod planner;
pub(crate) mod statements;
