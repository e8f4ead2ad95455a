//! Payments and wallet transfers while providers fail and leaders are killed.

pub(crate) mod provider_faults;
pub(crate) mod transfers;
