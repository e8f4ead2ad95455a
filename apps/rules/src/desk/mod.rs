//! Support desks: customers file requests and staff answer them, next to the order, ticket or auction concerned.
//!
//! ```text
//!   a client ──FileRequest──► the desk ──► the present agent with the lowest load
//!       ▲                        │  │
//!       └──message: new status───┘  ├──message──► an event: refund ──► solved, or reopened
//!                                   └──outbox job──► webhook: solved, closed, cancelled or reopened
//! ```
//!
//! A desk is one entity, because assigning a request compares the loads of all agents ([`assignment`]). The operator's default
//! desk has a fixed ID; managers can create more.
//!
//! Message texts exist only in commands, in the desk's state and in its archived packs. Change events, records, cross-partition
//! messages and replies carry only lengths and times. Texts are deleted some time after a request ends, and immediately when its
//! client is erased.
//!
//! Invariants: an open request is assigned to a present agent, if any other than its client is present; internal notes leave
//! no trace in the data that a client receives, not even a gap in the numbering; a user is always the client in their own
//! request, even if they are staff.
//!
//! Out of scope: sending emails, and looking up users' names.

mod answers;
mod archival;
mod assignment;
mod blocks;
pub(crate) mod chat;
mod chat_commands;
mod client_view;
mod excerpt;
mod figures;
mod index;
mod lifecycle;
pub(crate) mod messages;
mod queries;
mod receivers;
mod refunds;
mod request;
mod request_list;
mod retention;
mod settings;
mod space;
mod staff;
mod state;
mod webhook_delivery;
mod work;

pub use answers::{MESSAGES_LISTED_MAX, WEBHOOKS_LISTED_MAX};
pub(crate) use archival::Packed;
pub use assignment::REASSIGN_BATCH_SIZE;
pub use blocks::BLOCK_REQUESTS;
pub use excerpt::DeskExcerpt;
pub use figures::REQUESTS_COUNTED_MAX;
pub use lifecycle::REQUESTS_MAX;
pub use messages::*;
pub use processing_unit::webhook;
pub use request_list::REQUESTS_LISTED_MAX;
pub use retention::{
    TEXT_BYTES_MAX, TEXT_BYTES_OF_PERSON_MAX, TEXT_RETENTION_MS, TEXTS_OF_PERSON_MAX,
};
pub use space::DeskDomain;
pub use webhook_delivery::RECEIVERS_MAX;
