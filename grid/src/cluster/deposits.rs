//! Deposits: opaque payloads that a standalone gateway sends to a node, to be stored outside the grid's replicated state.
//!
//! ```text
//!   gateway ─ deposit ─► each node in turn, until one stores it
//!                          └─► queue ─► consumer of `NodeClient::deposits` ─ Deposit::kept ─► gateway
//! ```
//!
//! Invariants: only the consumer that stored a deposit acknowledges it, and a node queues at most [`DEPOSITS_MAX`]. A deposit
//! is rejected immediately if it does not fit, has no consumer, or is dropped.
//!
//! This module neither interprets nor stores payloads. A gateway retries a rejected deposit.

use bytes::Bytes;
use parking_lot::RwLock;
use tokio::sync::mpsc;

use crate::transport::Replier;

const DEPOSITS_MAX: usize = 64;
const DEPOSIT_BYTES_MAX: usize = 64 * 1024;

/// A payload that a gateway wants stored. Dropping it without calling [`Self::kept`] rejects the request.
#[derive(Debug)]
pub struct Deposit {
    /// The gateway's self-reported ID.
    pub gateway: u64,
    /// Opaque to the grid: the gateway and the consumer define the format.
    pub payload: Bytes,
    reply: Replier,
}

impl Deposit {
    /// Acknowledges to the gateway that the payload is durably stored.
    pub fn kept(self) {
        self.reply.send(Bytes::new());
    }
}

/// The sending end of a node's deposit queue; `None` until a consumer registers.
#[derive(Default)]
pub(crate) struct Deposits(RwLock<Option<mpsc::Sender<Deposit>>>);

impl Deposits {
    /// Queues a deposit for the local consumer.
    pub(super) fn enqueue_remote(&self, gateway: u64, payload: &Bytes, reply: Replier) {
        if payload.len() <= DEPOSIT_BYTES_MAX
            && let Some(sender) = &*self.0.read()
        {
            // If the queue is full, dropping the deposit rejects the request.
            let _ = sender.try_send(Deposit {
                gateway,
                payload: payload.clone(),
                reply,
            });
        }
    }

    pub(crate) fn register_consumer(&self) -> mpsc::Receiver<Deposit> {
        let (sender, deposits) = mpsc::channel(DEPOSITS_MAX);
        *self.0.write() = Some(sender);
        deposits
    }
}
