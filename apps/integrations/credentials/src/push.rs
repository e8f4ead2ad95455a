//! Web Push (RFC 8030): allowed endpoints, sender identification and message encryption.

mod key;
pub(crate) mod message;
mod service;

pub use key::PushKey;
pub use message::{PushError, is_subscription, seal};
pub use service::is_allowed;
