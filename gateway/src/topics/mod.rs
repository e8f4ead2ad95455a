//! The fan-out hub. One follower per partition reads the grid's change feed, serialises each event once as a complete
//! WebSocket frame, and hands it to every subscriber on this gateway.
//!
//! ```text
//!   feed of a partition ──► follower ──► Registry ──┬─ every event ──────────┬─► Dispatches ─► Outlets
//!                              │                    │                        └─► Ring (for resuming clients)
//!                              └── once per period ─┴─ merged updates ─────────► Dispatches ─► Outlets
//!                                                      (the latest, for all subscribers of one pace)
//! ```
//!
//! Invariants: events are queued to each subscriber in the feed's order; a new subscriber gets the cursor after which it
//! misses nothing; a state update covers all changes before its cursor, and is a snapshot if one of them is a visible edit;
//! a node sends a gateway only the events of the gateway's topics, and a partition without topics is not followed at all.
//!
//! The hub never waits for a client, and keeps only recent events. Older replays come from the grid, one at a time per
//! partition, and are cached for the next client. Replays that need the log have their own queue, so they delay no others.

pub mod codec;
mod delivery;
mod follower;
pub(crate) mod freshness;
mod hub;
mod outlet;
pub(crate) mod rankings;
mod readmission;
pub mod registry;
pub mod resume;
pub mod ring;
pub mod source;
pub(crate) mod spaces;
pub mod state;
mod stream;
pub mod subscribe;
pub mod subscribers;
pub mod subscription;
pub(crate) mod take_queues;
mod units;

pub use hub::Hub;
pub use outlet::{EndReason, Outlet};
pub(crate) use resume::ResumeRequest;
pub use subscribe::{InitialMessages, Subscriber};
