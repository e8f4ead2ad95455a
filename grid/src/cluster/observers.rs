//! Opaque monitoring data between processes. It needs no leader and no quorum, so it flows in a degraded grid too.
//!
//! ```text
//!   Router::broadcast ─► every reachable node ─► queue ─► consumer of `NodeClient::broadcasts`
//!   NodeClient::fetch ─► one node ─► the function that `NodeClient::provide` registered under that name
//! ```
//!
//! Invariant: a node queues at most [`BROADCASTS_MAX`] broadcasts of at most [`BROADCAST_BYTES_MAX`], and drops the others.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use parking_lot::RwLock;
use tokio::sync::mpsc;

const BROADCASTS_MAX: usize = 512;
const BROADCAST_BYTES_MAX: usize = 16 << 10;

type Provider = Arc<dyn Fn() -> Vec<u8> + Send + Sync>;

#[derive(Default)]
pub(crate) struct Observers {
    listener: RwLock<Option<mpsc::Sender<Bytes>>>,
    providers: RwLock<BTreeMap<&'static str, Provider>>,
}

impl Observers {
    pub(crate) fn deliver(&self, payload: &[u8]) {
        if payload.len() <= BROADCAST_BYTES_MAX
            && let Some(listener) = &*self.listener.read()
        {
            // A copy, because a slice would keep the connection's whole read buffer alive.
            let _ = listener.try_send(Bytes::copy_from_slice(payload));
        }
    }

    pub(crate) fn listen(&self) -> mpsc::Receiver<Bytes> {
        let (listener, broadcasts) = mpsc::channel(BROADCASTS_MAX);
        *self.listener.write() = Some(listener);
        broadcasts
    }

    pub(crate) fn provide(&self, name: &'static str, provider: Provider) {
        self.providers.write().insert(name, provider);
    }

    pub(crate) fn read(&self, name: &[u8]) -> Option<Bytes> {
        let name = std::str::from_utf8(name).ok()?;
        let provider = self.providers.read().get(name).cloned()?;
        Some(provider().into())
    }

    /// Providers may hold references to the node, which would form a cycle.
    pub(crate) fn close(&self) {
        self.providers.write().clear();
        *self.listener.write() = None;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn broadcasts_beyond_the_limits_are_dropped() {
        let observers = Observers::default();
        let mut received = observers.listen();
        observers.deliver(&vec![0; BROADCAST_BYTES_MAX + 1]);
        assert!(received.try_recv().is_err());
        (0..2 * BROADCASTS_MAX).for_each(|_| observers.deliver(b"load"));
        assert_eq!(received.len(), BROADCASTS_MAX);
    }
}
