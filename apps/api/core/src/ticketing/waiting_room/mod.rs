//! Waiting rooms: calls for buyers and hosts, passes, and live positions.
//!
//! ```text
//!   join_queue / POST …/queue ──► the event's partition ──► number, rank, pass
//!                    │
//!                    └─► Lobby: users waiting on this gateway ◄── once a second: one marker per event
//!                             └─► Mailbox ──► queue_position, admitted
//! ```
//!
//! A crowd of browsers instead polls the [`marker`], which is the same for all, and holds its [`places`] by credentials.
//!
//! The event's partition stores the places, so losing a gateway loses none: a user who joins again, on any gateway, gets
//! the same place. The gateway computes positions from the room's marker and the user's rank. Admission writes nothing.
//!
//! Invariants: a connection has at most one pending message per event; a round notifies a bounded number of users (see
//! [`lobby`]); a pass is sent only to its owner.
//!
//! The partition decides who is admitted and who may hold seats, by the caller's identity. Passes only let a gateway
//! reject other callers without querying it.

pub mod commands;
mod credential;
mod lobby;
mod lookup;
mod mailbox;
pub mod marker;
mod notifier;
mod pass;
pub mod places;
pub mod queries;
mod queues;
mod views;

pub(crate) use lobby::Lobby;
pub(crate) use notifier::send_positions;
