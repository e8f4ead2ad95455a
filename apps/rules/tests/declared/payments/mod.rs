//! Tests of wallets, top-ups and exchange rates.

mod erasure;
mod rates;
pub(crate) mod reconciliation;
pub(crate) mod seat_payments;
mod top_ups;
mod wallets;
