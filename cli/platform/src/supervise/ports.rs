//! Waits for ports that a previous process may still hold.

use std::net::{Ipv4Addr, TcpListener};
use std::time::{Duration, Instant};

/// How long the nodes of a killed `grid up` may take to release their ports.
const PREDECESSOR_WAIT: Duration = Duration::from_secs(10);
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Whether the loopback port is free, or becomes free within [`PREDECESSOR_WAIT`].
pub(crate) async fn becomes_free(port: u16) -> bool {
    let deadline = Instant::now() + PREDECESSOR_WAIT;
    loop {
        if TcpListener::bind((Ipv4Addr::LOCALHOST, port)).is_ok() {
            return true;
        }
        if Instant::now() > deadline {
            return false;
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}
