//! Client connections: accepting them, HTTP, and WebSockets with one task each.
//!
//! ```text
//!   accept ──► TLS ──► HTTP ──► router ──► handlers
//!                        └► upgrade ──► session
//!
//!   socket ──► dispatch ──► work (up to N at once, in the same task) ──► replies ─┐
//!   hub ──► Subscriptions (once, in order) ─┬─► Outlet's queue (bounded) ─────────┴─► one flush
//!                                           └─► the socket itself, if the queue is empty
//! ```
//!
//! Invariants: a connection answers every readable message or sends `goodbye`; settings bound its memory; no other task
//! waits for it.

pub(crate) mod accept;
mod admission;
mod connections;
mod console_socket;
mod dispatch;
mod fast_read;
mod goodbye;
pub mod http;
mod in_flight;
pub mod inbox;
mod own_wakes;
mod pong;
pub(crate) mod prober;
mod readiness;
mod session;
mod socket;
pub(crate) mod tls;
mod transport;
mod unread_fields;
mod upgrade;
mod watches;
mod work;
mod work_limit;

pub(crate) use admission::Admission;
pub(crate) use connections::Connections;
pub(crate) use readiness::Readiness;
pub(crate) use work_limit::WorkLimit;
