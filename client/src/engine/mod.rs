//! The reconnecting engine behind both clients.
//!
//! A caller runs the retry loop, [`send`], which passes single attempts to a [`Driver`]. The driver runs the
//! [`Connection`]: in the caller's task for a [`Client`](crate::Client), and in a background task for a
//! [`SharedClient`](crate::SharedClient). The connection repeats nothing: when its socket is lost, it fails the attempts,
//! and subscribers resume from their own cursors.

mod call;
mod connection;
mod retry;
mod session;

pub(crate) use self::call::{
    Attempt, Call, Failure, Kind, MESSAGE_BYTES_MAX, QUEUED_CALLS_MAX, WatchMessage,
};
pub(crate) use self::connection::{Connection, Mode};
pub(crate) use self::retry::{DEADLINE_DEFAULT, Driver, send};
