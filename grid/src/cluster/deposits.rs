//! What gateways that are processes of their own hand to a node, to be kept beside the grid's own data.
//!
//! ```text
//!   gateway ─ deposit ─► one node after the other, until one keeps it
//!                          └─► a queue ─► whoever took `NodeClient::deposits` ─ Deposit::kept ─► gateway
//! ```
//!
//! Invariants: a gateway hears that something is kept from whoever keeps it, and from nobody else; at most
//! [`DEPOSITS_MAX`] wait at a node. One that does not fit, is not taken, or is let go of is refused at once.
//!
//! What it deliberately does not do: look at what they say, or remember them. Whoever is refused comes again.

use bytes::Bytes;
use parking_lot::RwLock;
use tokio::sync::mpsc;

use crate::transport::Replier;

/// Deposits that wait at a node.
const DEPOSITS_MAX: usize = 64;
/// The largest deposit.
const DEPOSIT_BYTES_MAX: usize = 64 * 1024;

/// Something that a gateway wants to be kept. Dropping it tells the gateway that it is not.
#[derive(Debug)]
pub struct Deposit {
    /// The gateway's number, by its own account.
    pub gateway: u64,
    /// What it is, in the words of whoever uses this.
    pub payload: Bytes,
    reply: Replier,
}

impl Deposit {
    /// Tells the gateway that it is kept for good.
    pub fn kept(self) {
        self.reply.send(Bytes::new());
    }
}

/// The way to whoever keeps deposits at a node.
#[derive(Default)]
pub(crate) struct Deposits(RwLock<Option<mpsc::Sender<Deposit>>>);

impl Deposits {
    /// Queues a deposit for whoever takes them here.
    pub(super) fn take_up(&self, gateway: u64, payload: &Bytes, reply: Replier) {
        if payload.len() <= DEPOSIT_BYTES_MAX
            && let Some(taker) = &*self.0.read()
        {
            // Where there is no room, the drop says so.
            let _ = taker.try_send(Deposit {
                gateway,
                payload: payload.clone(),
                reply,
            });
        }
    }

    pub(crate) fn take_over(&self) -> mpsc::Receiver<Deposit> {
        let (taker, deposits) = mpsc::channel(DEPOSITS_MAX);
        *self.0.write() = Some(taker);
        deposits
    }
}
