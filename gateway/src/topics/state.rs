//! Topics whose subscribers get the current state at their pace, and not every change.

use std::any::Any;
use std::fmt::Debug;
use std::task::Poll;

use bytes::Bytes;
use grid_core::Cursor;
use processing_unit::AnyChange;

use super::outlet::Outlet;
use super::registry::Dispatch;
use super::subscribers::{SubscriberKey, Subscribers};
use crate::protocol::pace::Pace;
use crate::protocol::topic::Topic;

/// A topic whose state the application maintains. In its methods, `at` is the registry's cursor and the grid's epoch.
pub trait StateTopic: Any + Debug + Send {
    fn subscribers(&mut self) -> &mut Subscribers;

    /// Returns a message that must not wait for the next update, if the change causes one.
    fn apply(&mut self, topic: Topic, change: &dyn AnyChange, cursor: Cursor) -> Option<Dispatch>;

    /// The update for the subscribers of one pace, if they need one. `Pending` postpones it by one interval.
    fn update(&mut self, topic: Topic, pace: Pace, at: (Cursor, &str)) -> Poll<Option<Bytes>>;

    /// One update with all that a slow subscriber has missed.
    fn catch_up(
        &self,
        topic: Topic,
        subscriber: (SubscriberKey, &Outlet),
        at: (Cursor, &str),
    ) -> Option<Bytes>;
}
