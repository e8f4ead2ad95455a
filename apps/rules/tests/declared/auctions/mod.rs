//! Tests of sales with lots.

mod archive;
mod clerk_errors;
mod clerked_twice;
mod compact;
mod corrections;
mod exemptions;
mod live;
mod live_sequences;
mod persons;
mod receipts;
mod recorded_payments;
mod repairs;
mod results;
mod reversals;
pub(crate) mod room;
mod saleroom;
mod sellers;
mod stored;
mod taxes;
mod webcast;
