//! Reports the database's time to the grid, as a reference for when the grid suspects its own clock.
//!
//! The pump polls frequently while the grid's clock is suspect. A reading counts only if the database runs on another machine,
//! because a database on the nodes' machine sees the same clock jumps. If the database user may read server files, the boot ID
//! identifies the machine. Otherwise the pump compares IP addresses, and mistakes a container on the same host for another
//! machine. The setting `heed_database_clock` turns reporting off for that case.

use std::net::IpAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use grid::jobs::{Job, JobSpec};
use grid_core::Timestamp;
use sqlx::PgConnection;

use super::error::WriteError;
use super::jobs::{DATABASE_FINDINGS, DATABASE_REMEDY, MAINTENANCE_GRACE};
use super::shared::{PumpContext, acquire};
use crate::database::within;

/// The polling interval while the grid's clock is suspect.
const SUSPECT_CLOCK_INTERVAL: Duration = Duration::from_secs(1);
/// The polling interval at other times.
const USUAL_INTERVAL: Duration = Duration::from_secs(60);
/// The timeout for reading the database's time.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(5);

pub(super) static JOB: JobSpec =
    JobSpec::new("sql_clock", "reads the database's clock", DATABASE_REMEDY)
        .every(USUAL_INTERVAL)
        .grace(MAINTENANCE_GRACE)
        .explained_by(DATABASE_FINDINGS);

/// The database's time, with the local instants of the query and its response.
#[derive(Debug)]
struct ClockReading {
    time: Timestamp,
    sent_at: Instant,
    received_at: Instant,
    location: ServerLocation,
}

/// Identifies the machine that runs the database server.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct ServerLocation {
    /// The boot ID, as in [`grid::NodeClient::machine`], if the database user may read it.
    machine: Option<u128>,
    /// The server's and the client's address; `None` over a Unix socket.
    addresses: Option<(IpAddr, IpAddr)>,
}

impl ServerLocation {
    /// Whether the server runs on a machine other than `own`.
    fn is_elsewhere(self, own: Option<u128>) -> bool {
        match (self.machine, own) {
            (Some(machine), Some(own)) => machine != own,
            _ => self
                .addresses
                .is_some_and(|(server, client)| !server.is_loopback() && server != client),
        }
    }
}

/// Reports the database's time to the grid until the pump stops.
pub(super) async fn report_time(shared: Arc<PumpContext>, job: Job) {
    // A private database is in the data directory, so it shares this node's clock.
    let is_private = shared.shares_machine || shared.connections.is_single();
    if is_private || !shared.settings.heed_database_clock {
        return job.finish();
    }
    let mut stop = shared.stop.clone();
    let mut reported_at: Option<Instant> = None;
    loop {
        let is_due = reported_at.is_none_or(|at| at.elapsed() >= USUAL_INTERVAL);
        if (is_due || shared.client.doubts_clock())
            && job.report(report_once(&shared).await).is_some()
        {
            reported_at = Some(Instant::now());
        }
        tokio::select! {
            _ = stop.wait_for(|stop| *stop) => return,
            () = tokio::time::sleep(SUSPECT_CLOCK_INTERVAL) => {}
        }
    }
}

async fn report_once(shared: &PumpContext) -> Result<(), WriteError> {
    let mut lease = acquire(shared).await?;
    let reading = within(RESPONSE_TIMEOUT, read_clock(&mut lease)).await;
    let reading = lease.finish(reading).await?;
    let client = &shared.client;
    if reading.location.is_elsewhere(client.machine()) {
        client.observe_clock(reading.time, reading.sent_at, reading.received_at);
    }
    Ok(())
}

async fn read_clock(connection: &mut PgConnection) -> Result<ClockReading, sqlx::Error> {
    let sent_at = Instant::now();
    let (time_ms, server, client, reads_files): (i64, Option<String>, Option<String>, bool) =
        sqlx::query_as(
            "SELECT (extract(epoch FROM clock_timestamp()) * 1000)::bigint,
                    host(inet_server_addr()), host(inet_client_addr()),
                    has_function_privilege('pg_read_file(text, bigint, bigint, boolean)', 'execute')",
        )
        .fetch_one(&mut *connection)
        .await?;
    let received_at = Instant::now();
    let machine = match reads_files {
        true => machine(connection).await,
        false => None,
    };
    let address = |text: Option<String>| text?.parse().ok();
    Ok(ClockReading {
        time: Timestamp::from_millis(u64::try_from(time_ms).unwrap_or(0)),
        sent_at,
        received_at,
        location: ServerLocation {
            machine,
            addresses: address(server).zip(address(client)),
        },
    })
}

/// The boot ID of the server's machine; `None` on systems without one.
async fn machine(connection: &mut PgConnection) -> Option<u128> {
    // The length is explicit because files in `/proc` report a size of zero.
    let id: Result<Option<String>, _> =
        sqlx::query_scalar("SELECT pg_read_file('/proc/sys/kernel/random/boot_id', 0, 36, true)")
            .fetch_one(connection)
            .await;
    u128::from_str_radix(&id.ok()??.replace('-', ""), 16).ok()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::pump::tests::fixtures::TestDatabase;

    #[test]
    fn a_database_is_elsewhere_by_its_machine_or_else_by_its_address() {
        let at = |server: &str, client: &str| ServerLocation {
            machine: None,
            addresses: server.parse().ok().zip(client.parse().ok()),
        };
        assert!(
            !ServerLocation::default().is_elsewhere(Some(1)),
            "a Unix socket"
        );
        assert!(!at("127.0.0.1", "127.0.0.1").is_elsewhere(Some(1)));
        assert!(!at("10.0.0.5", "10.0.0.5").is_elsewhere(Some(1)));
        let other = at("10.0.0.6", "10.0.0.5");
        assert!(other.is_elsewhere(Some(1)));
        let machine = Some(1);
        let container = ServerLocation { machine, ..other };
        assert!(!container.is_elsewhere(Some(1)));
        assert!(container.is_elsewhere(Some(2)));
        assert!(container.is_elsewhere(None));
    }

    #[tokio::test]
    async fn a_database_beside_the_nodes_is_known_as_such() {
        let Some(database) = TestDatabase::start_multi_connection().await else {
            return;
        };
        let reading = read_clock(&mut database.connect().await)
            .await
            .expect("it answers");
        let here = std::fs::read_to_string("/proc/sys/kernel/random/boot_id").expect("Linux");
        let here = u128::from_str_radix(&here.trim().replace('-', ""), 16).ok();
        assert_eq!(reading.location.machine, here);
        assert!(!reading.location.is_elsewhere(here));
        let since = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH);
        let now_ms = since.expect("after 1970").as_millis() as u64;
        assert!(now_ms.abs_diff(reading.time.as_millis()) < 60_000);
    }
}
