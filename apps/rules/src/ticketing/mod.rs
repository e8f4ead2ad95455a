//! Ticketing: events, seats, waiting rooms, orders and wallet passes.

pub mod box_office;
mod demand;
pub(crate) mod on_sale;
pub mod order;
pub mod origin;
pub mod passes;
pub mod show;
pub mod waiting_room;
