//! Watches: the matching entries of a space, then each change.
//!
//! ```text
//!   feeds ──► SpaceListeners ──► Backlog ──┐
//!   snapshot pages, or a replay ───────────┴─► the watch's task ──► Output ──► connection
//! ```
//!
//! Changes flow from the start, and each page is placed among them at the log position that it reflects. So a snapshot of any size
//! needs no buffer and no frozen state, an entry never goes back to an older value, and one that moves within the index while the
//! pages are read arrives as a change.
//!
//! A gap in a feed, an altered space and a full backlog all have one remedy: a new snapshot. A stale feed only clears `synced` until
//! it continues; the other partitions' changes flow meanwhile.

mod backlog;
mod output;
mod task;

pub(crate) use output::{BACKLOG_BYTES_MAX, Outgoing, Reader};
pub(crate) use task::Watch;
