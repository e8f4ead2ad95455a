//! Wallets, payment confirmations and provider webhooks.

pub(crate) mod confirmations;
pub(crate) mod wallets;
pub(crate) mod webhooks;
