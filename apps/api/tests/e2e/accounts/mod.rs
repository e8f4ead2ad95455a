//! Accounts, tokens, roles, gifts and notifications, with a local mail server and push service.

mod changes;
mod consent;
mod gifts;
pub(crate) mod identity_provider;
mod login;
pub(crate) mod mock_services;
mod notifications;
mod passkey_forms;
mod persons;
pub(crate) mod profiles;
pub(crate) mod provider_formats;
mod registration;
mod required_factor;
pub(crate) mod roles;
pub(crate) mod second_factor;
pub(crate) mod sessions;
mod stored_phones;
pub(crate) mod tokens;
