//! The job that reloads the certificates for peers. A new connection reloads them too, but there may be none before the next
//! restart, which unusable files would prevent.

use std::sync::Arc;
use std::time::Duration;

use tokio_util::sync::CancellationToken;

use super::Transport;
use crate::jobs::{JobSpec, Jobs, Task};

const PERIOD: Duration = Duration::from_secs(2);

static JOB: JobSpec = JobSpec::new(
    "peer_certificates",
    "reloads the certificates for connections to nodes",
    "correct the file that the error names (`grid certs show`). The former certificates stay in use, but the process \
     could not start again",
);

impl Transport {
    /// `None` without certificates.
    pub(crate) fn certificate_check(&self, jobs: &Jobs, stop: &CancellationToken) -> Option<Task> {
        if !self.is_encrypted() {
            return None;
        }
        let (security, stop) = (Arc::clone(&self.inner.security), stop.clone());
        Some(jobs.run(&JOB, |job| async move {
            while job.next_round(PERIOD, &stop).await {
                job.report(security.reload());
            }
        }))
    }
}
