//! Counts rejected connections and logs them with a rate limit. A misconfigured node dials every second; its peers should
//! report that without flooding their logs.

use std::collections::BTreeMap;
use std::io;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

use super::handshake::{HandshakeRejection, RejectionReason};

/// The same rejection of the same peer is logged at most once in this interval.
const LOG_INTERVAL: Duration = Duration::from_secs(60);
/// The maximum number of (peer, reason) pairs tracked; unknown peers can claim any ID. At the limit, the table is cleared.
const LOG_ENTRIES_MAX: usize = 256;

/// The reason under which gateways' forbidden requests and streams are counted, alongside the rejected connections.
pub(super) const FORBIDDEN: &str = "forbidden_to_gateways";

/// Whether this rejection is normal while a node joins, returns or leaves: the two sides learn of the membership change at
/// different times.
fn is_transient(rejection: &HandshakeRejection) -> bool {
    matches!(
        rejection.reason,
        RejectionReason::UnknownNode | RejectionReason::Incarnation | RejectionReason::Removed
    )
}

/// Counters and log rate limits for rejected connections.
#[derive(Debug, Default)]
pub(super) struct RejectionLog {
    logged: Mutex<BTreeMap<(Option<u64>, &'static str), Instant>>,
    counts: Mutex<BTreeMap<&'static str, u64>>,
}

impl RejectionLog {
    /// The number of connections since startup, by reason, that either side rejected or that were dropped.
    pub(super) fn counts(&self) -> BTreeMap<String, u64> {
        let counts = self.counts.lock();
        let named = |(reason, count): (&&str, &u64)| ((*reason).to_owned(), *count);
        counts.iter().map(named).collect()
    }

    fn count(&self, reason: &'static str) {
        metrics::counter!("grid_transport_refused_total", "reason" => reason).increment(1);
        // The map stays small, because all reasons are constants of this crate.
        *self.counts.lock().entry(reason).or_default() += 1;
    }

    pub(super) fn rejected_locally(&self, peer: Option<u64>, rejection: &HandshakeRejection) {
        let reason = rejection.reason.name();
        self.count(reason);
        if !self.should_log(peer, reason) {
            return;
        }
        if is_transient(rejection) {
            tracing::warn!(?peer, reason, detail = %rejection, "refused a connection of another node");
        } else {
            tracing::error!(?peer, reason, detail = %rejection, "refused a connection of another node");
        }
    }

    pub(super) fn rejected_by_peer(&self, peer: Option<u64>, rejection: &HandshakeRejection) {
        let reason = rejection.reason.name();
        self.count(reason);
        if !self.should_log(peer, reason) {
            return;
        }
        if is_transient(rejection) {
            tracing::warn!(?peer, reason, detail = %rejection, "another node refuses this one");
        } else {
            tracing::error!(?peer, reason, detail = %rejection, "another node refuses this one");
        }
    }

    /// Records a connection that was dropped as not coming from a node.
    pub(super) fn dropped(&self, reason: &'static str) {
        self.count(reason);
        if self.should_log(None, reason) {
            tracing::warn!(
                reason,
                "dropped a connection that does not speak the nodes' protocol"
            );
        }
    }

    /// Logs that a peer's host name does not resolve.
    pub(super) fn unresolved(&self, peer: u64, error: &io::Error) {
        if self.should_log(Some(peer), "unresolved") {
            tracing::warn!(peer, %error, "a node's host name does not resolve: check DNS and the node's configured address");
        }
    }

    /// Records that a gateway tried to use a service that is not allowed for gateways.
    pub(super) fn forbidden(&self, gateway: u64, service: u8) {
        self.count(FORBIDDEN);
        if self.should_log(None, FORBIDDEN) {
            tracing::error!(
                gateway,
                service,
                "rejected a gateway's request for a service that only nodes may use"
            );
        }
    }

    fn should_log(&self, peer: Option<u64>, reason: &'static str) -> bool {
        let now = Instant::now();
        let mut logged = self.logged.lock();
        if let Some(last) = logged.get(&(peer, reason))
            && now.duration_since(*last) < LOG_INTERVAL
        {
            return false;
        }
        if logged.len() >= LOG_ENTRIES_MAX {
            logged.clear();
        }
        logged.insert((peer, reason), now);
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_kind_is_logged_once_and_the_memory_is_bounded() {
        let log = RejectionLog::default();
        assert!(log.should_log(Some(1), "version"));
        assert!(!log.should_log(Some(1), "version"));
        assert!(log.should_log(Some(2), "version"));
        assert!(log.should_log(Some(1), "grid_id"));
        for _ in 0..3 {
            log.dropped("garbage");
        }
        assert_eq!(log.counts(), BTreeMap::from([("garbage".to_owned(), 3)]));
        for stranger in 0..10_000 {
            log.should_log(Some(stranger), "unknown_node");
        }
        assert!(log.logged.lock().len() <= LOG_ENTRIES_MAX);
    }
}
