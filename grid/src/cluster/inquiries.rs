//! Inquiries: opaque requests from any process to a component that stores data outside the grid, such as a node's data pump.
//!
//! ```text
//!   Router::inquire ─► the local node, then each other node in turn, until one answers
//!                        └─► queue ─► consumer of `NodeClient::inquiries` ─ Inquiry::answer ─► requester
//! ```
//!
//! Invariant: a node queues at most [`INQUIRIES_MAX`]. An inquiry is rejected immediately if it does not fit, has no consumer,
//! or is dropped.
//!
//! This module does not interpret payloads.

use bytes::Bytes;
use parking_lot::RwLock;
use tokio::sync::{mpsc, oneshot};

use crate::transport::Replier;

const INQUIRIES_MAX: usize = 256;
const INQUIRY_BYTES_MAX: usize = 512 << 10;

/// A request for data stored outside the grid. Dropping it unanswered makes the requester try the next node.
#[derive(Debug)]
pub struct Inquiry {
    /// Opaque to the grid: the requester and the consumer define the format.
    pub payload: Bytes,
    requester: Requester,
}

#[derive(Debug)]
enum Requester {
    Local(oneshot::Sender<Bytes>),
    Remote(Replier),
}

impl Inquiry {
    /// Whether the requester has stopped waiting. Always false for a requester in another process.
    #[must_use]
    pub fn is_given_up(&self) -> bool {
        matches!(&self.requester, Requester::Local(requester) if requester.is_closed())
    }

    /// Sends the answer. It is discarded if the requester has stopped waiting.
    pub fn answer(self, answer: Bytes) {
        match self.requester {
            Requester::Local(requester) => drop(requester.send(answer)),
            Requester::Remote(requester) => requester.send(answer),
        }
    }
}

/// The sending end of a node's inquiry queue; `None` until a consumer registers.
#[derive(Default)]
pub(crate) struct Inquiries(RwLock<Option<mpsc::Sender<Inquiry>>>);

impl Inquiries {
    /// Queues an inquiry from another process.
    pub(super) fn enqueue_remote(&self, payload: &Bytes, reply: Replier) {
        self.queue(payload, Requester::Remote(reply));
    }

    /// Queues an inquiry of this process, and returns the receiver of its answer.
    pub(crate) fn submit(&self, payload: &Bytes) -> oneshot::Receiver<Bytes> {
        let (requester, answer) = oneshot::channel();
        self.queue(payload, Requester::Local(requester));
        answer
    }

    fn queue(&self, payload: &Bytes, requester: Requester) {
        if payload.len() <= INQUIRY_BYTES_MAX
            && let Some(sender) = &*self.0.read()
        {
            let payload = payload.clone();
            // If the queue is full, dropping the inquiry rejects the request.
            let _ = sender.try_send(Inquiry { payload, requester });
        }
    }

    pub(crate) fn register_consumer(&self) -> mpsc::Receiver<Inquiry> {
        let (sender, inquiries) = mpsc::channel(INQUIRIES_MAX);
        *self.0.write() = Some(sender);
        inquiries
    }
}
