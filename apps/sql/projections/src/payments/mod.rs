//! The table of payments: `postings`, the ledger of all wallets.

pub(crate) mod planner;
pub(crate) mod statements;
