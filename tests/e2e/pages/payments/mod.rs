//! Browser tests of the wallet pages.

pub(crate) mod wallets;
