//! Warns that in a container, a published port may expose the loopback address to remote clients.
//!
//! Rootless container runtimes accept a connection from the network and open a second one inside the container, over loopback. A
//! gateway cannot distinguish that from a local connection.

use std::path::Path;

use grid_config::{IdentityMode, IdentitySettings};

/// Files that Docker and Podman put into each container.
const MARKS: [&str; 2] = ["/.dockerenv", "/run/.containerenv"];
/// An environment variable that Kubernetes sets in every container.
const KUBERNETES: &str = "KUBERNETES_SERVICE_HOST";

/// Whether this process runs in a container.
fn is_in_container() -> bool {
    std::env::var_os(KUBERNETES).is_some() || MARKS.iter().any(|mark| Path::new(mark).exists())
}

/// Logs a warning at a gateway's start if its authentication mode is unsafe in a container.
pub(crate) fn warn(identity: &IdentitySettings) {
    if let Some(warning) = warning(is_in_container(), identity.mode) {
        tracing::warn!("{warning}");
    }
}

fn warning(is_container: bool, mode: IdentityMode) -> Option<&'static str> {
    (is_container && mode == IdentityMode::Trusted).then_some(
        "this is a container, and in mode `trusted` callers are not authenticated: any client that \
         reaches a published port can act as a manager. Publish it to this machine only (-p \
         127.0.0.1:7700:7700), or set gateway.identity.mode to \"token\"",
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_container_in_trusted_mode_warns() {
        assert!(warning(true, IdentityMode::Trusted).is_some());
        assert_eq!(warning(true, IdentityMode::Token), None);
        assert_eq!(warning(false, IdentityMode::Trusted), None);
    }
}
