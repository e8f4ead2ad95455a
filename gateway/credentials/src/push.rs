//! Browser push (RFC 8030): whom it may be sent to, who sends it, and what only the browser can read.

mod key;
pub(crate) mod message;
mod service;

pub use key::PushKey;
pub use message::{PushError, is_subscription, seal};
pub use service::is_allowed;
