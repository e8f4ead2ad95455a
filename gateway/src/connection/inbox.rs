//! Messages for one connection that follow a call, outside any subscription.

use std::task::Waker;

use bytes::Bytes;

use crate::calls::RawRequest;
use crate::topics::subscribers::SubscriberKey;

/// A connection has at most one, created by the first call that needs it.
pub trait Inbox: Send {
    /// Runs before each call that uses the inbox starts.
    fn enter(&mut self, request: RawRequest<'_>, connection: SubscriberKey);

    /// Wakes `waker` when a message arrives.
    fn register(&self, waker: &Waker);

    fn take(&self) -> Option<Bytes>;

    /// Whether the message that was just taken ends the caller's wait. The caller then has priority under overload, until the
    /// inbox's next message or the end of the connection.
    fn take_admission(&self) -> bool;

    fn close(&self, connection: SubscriberKey);
}
