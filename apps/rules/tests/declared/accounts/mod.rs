//! Tests of logins, profiles, notifications and gifts.

mod addresses;
mod backlog;
mod erasure;
pub(crate) mod gifts;
pub(crate) mod logins;
mod notifications;
pub(crate) mod profiles;
mod second_factor;
