//! Tests of sales with lots.

mod archive;
mod compact;
mod corrections;
mod live;
mod live_sequences;
mod recorded_payments;
pub(crate) mod room;
mod saleroom;
mod sellers;
mod taxes;
mod webcast;
