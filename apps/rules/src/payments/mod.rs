//! Payments: wallets, exchange rates, invoices, and the messages exchanged with payment providers.

pub(crate) mod billing;
pub mod payment;
pub mod provider_events;
pub mod rates;
pub mod reconciliation;
pub(crate) mod series;
pub mod wallet;
