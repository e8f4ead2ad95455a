//! Reports the secrets whose files have become unusable. The process then keeps the old value, which is about to be revoked.

use std::time::Duration;

use grid::jobs::{JobSpec, Jobs};
use tokio_util::task::AbortOnDropHandle;

const PERIOD: Duration = Duration::from_secs(2);

static JOB: JobSpec = JobSpec::new(
    "secrets",
    "reloads secrets from their files",
    "correct the file before you revoke the old secret or restart the process",
)
.every(PERIOD);

/// Runs until the handle is dropped.
pub(crate) fn watch(jobs: &Jobs) -> AbortOnDropHandle<()> {
    AbortOnDropHandle::new(jobs.start(&JOB, |job| async move {
        let mut database_url = None;
        loop {
            let failures = tokio::task::spawn_blocking(grid_config::failed_reloads).await;
            let mut failures = failures.unwrap_or_else(|error| vec![error.to_string()]);
            failures.extend(
                data_pump::database::try_reloaded_url(&mut database_url)
                    .await
                    .err(),
            );
            match failures.is_empty() {
                true => job.succeeded(),
                false => job.failed(failures.join("; ")),
            }
            tokio::time::sleep(PERIOD).await;
        }
    }))
}
