//! The registry of open WebSocket connections.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use parking_lot::Mutex;

use crate::auth::{Caller, Identity};
use crate::edge::Rng;
use crate::observe::request_stats::RequestStats;
use crate::topics::{EndReason, Outlet};

/// The target rate at which the clients of a stopping gateway reconnect to the other gateways.
const RECONNECTS_PER_S: u64 = 4_000;
/// The minimum window over which those reconnects are spread.
const RECONNECT_MS_SPREAD_MIN: u64 = 50;
/// How often the autoscaler gets this gateway's load.
const REPORT_PERIOD: Duration = Duration::from_secs(1);
/// How often the gateway checks whether it can still serve a subscriber.
const ISOLATION_POLL: Duration = Duration::from_millis(250);

/// The open connections of this gateway, at most `connections_max`.
#[derive(Debug, Default)]
pub(crate) struct Connections {
    next_id: AtomicU64,
    open: Mutex<BTreeMap<u64, (Arc<Outlet>, Caller)>>,
    drained: AtomicU64,
}

impl Connections {
    pub(super) fn open(&self, outlet: Arc<Outlet>, caller: Caller) -> u64 {
        let id = self.next_id.fetch_add(1, Ordering::Relaxed);
        self.open.lock().insert(id, (outlet, caller));
        id
    }

    pub(super) fn close(&self, id: u64) {
        self.open.lock().remove(&id);
    }

    pub(crate) fn count(&self) -> u64 {
        self.open.lock().len() as u64
    }

    /// Keeps the connections and the request rate in this process's load reports current.
    pub(crate) async fn keep_reporting_load(&self, router: &grid::Router, served: &RequestStats) {
        loop {
            router.report_connections(self.count());
            let (before, began) = (served.finished(), Instant::now());
            tokio::time::sleep(REPORT_PERIOD).await;
            let requests = served.finished().saturating_sub(before);
            let seconds = began.elapsed().max(REPORT_PERIOD).as_secs_f64();
            router.report_requests((requests as f64 / seconds).ceil() as u64);
        }
    }

    /// Makes every connection drain and send `goodbye`.
    pub(crate) fn drain(&self) {
        let open = self.open.lock();
        self.drained.store(open.len() as u64, Ordering::Relaxed);
        for (outlet, _) in open.values() {
            outlet.end(EndReason::Draining);
        }
    }

    /// The IDs of the open connections, for [`Self::disconnect_clients`].
    pub(crate) fn ids(&self) -> Vec<u64> {
        self.open.lock().keys().copied().collect()
    }

    /// Makes the given connections drain and send `goodbye`.
    pub(crate) fn disconnect_clients(&self, ids: &[u64]) {
        let open = self.open.lock();
        for (outlet, _) in ids.iter().filter_map(|id| open.get(id)) {
            outlet.end(EndReason::Draining);
        }
    }

    /// Updates a connection's caller after a token refresh.
    pub(super) fn renew(&self, id: u64, renewed: Caller) {
        if let Some((_, caller)) = self.open.lock().get_mut(&id) {
            *caller = renewed;
        }
    }

    /// Closes connections whose session is revoked. Runs for the lifetime of the gateway.
    pub(crate) async fn close_revoked(&self, identity: &Identity) {
        loop {
            identity.revoked().await;
            let open = self.open.lock();
            let revoked = open
                .values()
                .filter(|(_, caller)| identity.is_revoked(caller));
            let closed = revoked
                .map(|(outlet, _)| outlet.end(EndReason::Revoked))
                .count();
            drop(open);
            if closed > 0 {
                tracing::info!(closed, "sessions were revoked");
            }
        }
    }

    /// Sends all clients to other gateways, once each time that this one becomes isolated. Clients that return may stay, because
    /// stale reads still work. Runs for the lifetime of the gateway.
    pub(crate) async fn close_when_isolated(&self, is_isolated: impl Fn() -> bool) {
        let mut was_isolated = false;
        loop {
            tokio::time::sleep(ISOLATION_POLL).await;
            let is_isolated = is_isolated();
            if is_isolated && !was_isolated {
                tracing::warn!("this gateway is cut off; its clients are sent to other gateways");
                for (outlet, _) in self.open.lock().values() {
                    outlet.end(EndReason::Stale);
                }
            }
            was_isolated = is_isolated;
        }
    }

    /// A random reconnect delay, for when all open connections may be closing at once.
    pub(super) fn spread_reconnect_ms(&self, rng: &Rng) -> u64 {
        1 + rng.unique() as u64 % reconnect_spread_ms(self.count())
    }

    /// A random reconnect delay for a client of a stopping gateway. The window grows with the number of drained connections.
    pub(super) fn reconnect_after_ms(&self, rng: &Rng) -> u64 {
        let drained = self.drained.load(Ordering::Relaxed);
        1 + rng.unique() as u64 % reconnect_spread_ms(drained)
    }
}

/// The window over which the clients of a stopping gateway reconnect.
fn reconnect_spread_ms(clients: u64) -> u64 {
    (clients.saturating_mul(1_000) / RECONNECTS_PER_S).max(RECONNECT_MS_SPREAD_MIN)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reconnect_delays_spread_with_the_number_of_clients() {
        assert_eq!(reconnect_spread_ms(0), 50);
        assert_eq!(reconnect_spread_ms(400), 100);
        assert_eq!(reconnect_spread_ms(20_000), 5_000);
    }
}
