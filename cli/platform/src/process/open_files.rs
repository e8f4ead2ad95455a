//! Budgets file descriptors between client connections and the log. Clients must never exhaust them, because a node that cannot
//! write its log stops serving.

use grid_config::GatewaySettings;
use nix::sys::resource::{Resource, getrlimit, setrlimit};

/// Descriptors reserved for the log, snapshots, peer connections, the database and units' requests to services.
const OWN_FILES: u64 = 768;

/// Raises the open file limit to the hard limit, and caps the gateway's connections so that the reserve stays free.
pub(crate) fn reserve_file_descriptors(mut settings: GatewaySettings) -> GatewaySettings {
    let Ok((_, most)) = getrlimit(Resource::RLIMIT_NOFILE) else {
        return settings;
    };
    // If this fails, the current limit stays.
    let _ = setrlimit(Resource::RLIMIT_NOFILE, most, most);
    let files = getrlimit(Resource::RLIMIT_NOFILE).map_or(most, |(now, _)| now);
    let clients = clients(files, settings.connections_max);
    if clients < settings.connections_max {
        tracing::info!(
            files,
            clients,
            wanted = settings.connections_max,
            "the open-file limit is too low for the configured number of clients: raise the hard limit (`ulimit -Hn`, LimitNOFILE in systemd)"
        );
        settings.connections_max = clients;
    }
    settings
}

/// The number of client connections that fit beside the reserve.
fn clients(files: u64, wanted: usize) -> usize {
    let left = files - OWN_FILES.min(files / 2);
    wanted.min(usize::try_from(left).unwrap_or(usize::MAX))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_connection_limit_reserves_file_descriptors_for_the_log() {
        assert_eq!(clients(1 << 20, 50_000), 50_000);
        assert_eq!(clients(u64::MAX, 50_000), 50_000);
        assert_eq!(clients(1_024, 50_000), 512);
        assert_eq!(clients(256, 50_000), 128);
        assert_eq!(clients(1_024, 100), 100);
    }
}
