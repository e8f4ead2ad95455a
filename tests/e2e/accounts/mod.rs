//! Accounts: tokens, erasure of personal data, and behaviour under faults.

pub(crate) mod erasure;
pub(crate) mod faults;
pub(crate) mod identity;
