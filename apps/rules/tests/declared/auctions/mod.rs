//! Tests of sales with lots.

mod archive;
mod clerked_twice;
mod compact;
mod corrections;
mod live;
mod live_sequences;
mod recorded_payments;
mod results;
mod reversals;
pub(crate) mod room;
mod saleroom;
mod sellers;
mod slips;
mod stored;
mod taxes;
mod webcast;
