//! Browser tests of login and the account pages.

pub(crate) mod login;
pub(crate) mod people;
pub(crate) mod provider;
