//! Tests of events, halls, orders, tickets and refunds.

mod checkout_queue;
mod dates;
mod deletion;
mod edits_property;
mod failed_refunds;
mod halls;
mod interleavings;
mod limits;
pub(crate) mod orders;
mod origins;
mod packing;
mod preparation;
mod refunds;
mod retention;
mod rooms;
mod shows;
mod terms;
pub(crate) mod theatre;
pub(crate) mod tickets;
