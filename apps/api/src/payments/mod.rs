//! Wallets, exchange rates, and the gateway's side of payment providers.

pub(crate) mod wallets;
pub(crate) mod webhooks;
