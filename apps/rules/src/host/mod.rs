//! Transfers an event, an auction, a sale or an artist to another host.
//!
//! Each entity stores its own host, so this domain has no state: it checks the caller, calls the entity's domain, and emits one
//! change event for all kinds.

pub(crate) mod messages;
mod space;

pub use messages::*;
pub use space::HostDomain;
