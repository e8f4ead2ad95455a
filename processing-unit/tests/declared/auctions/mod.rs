//! Tests of sales with lots.

mod corrections;
mod recorded_payments;
pub(crate) mod room;
mod saleroom;
mod sellers;
mod taxes;
