//! Payments and wallet transfers while providers fail and leaders are killed, and the log entries of a purchase.

mod log_entries;
pub(crate) mod provider_faults;
pub(crate) mod transfers;
