//! Tests of wallets, top-ups and exchange rates.

mod rates;
pub(crate) mod seat_payments;
mod top_ups;
mod wallets;
