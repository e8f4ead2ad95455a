//! The hot part of the applications' API: holds, bids, waiting rooms, seat maps and topics, and the path from any call to its
//! domain. `app-api` adds the rarely used calls, and needs little optimisation.

#![allow(missing_docs, reason = "only this workspace uses the crate")]

pub mod auctions;
pub mod calls;
pub mod convert;
pub mod grid;
pub mod keys;
pub mod meters;
pub mod payments;
pub mod protocol;
pub mod purchases;
pub mod roles;
pub mod state;
pub mod ticketing;
pub mod topics;

pub use calls::context::ContextExt;
pub use grid::AppGrid;
pub use state::CoreExt;
