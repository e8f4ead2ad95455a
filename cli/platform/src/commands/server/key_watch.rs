//! Keeps a process from serving with keys that contradict the grid's: at its start, and whenever a node changes the grid's record.
//!
//! A change is announced as a revocation of all earlier comparisons. Every process already follows the revocations, so an unchanged
//! record costs no request.

use std::time::{Duration, Instant};

use gateway::{Gateway, Mode};
use grid::jobs::JobSpec;
use grid::{KeyOperation, NodeClient, Revocation, Router};
use grid_config::KeyRing;

use super::shared_keys::{
    Behind, KeyError, SharedKeys, VERDICT_WAIT, identity_key_id, ticket_key_id,
};
use crate::status::keys::ATTACHED_KEYS;

/// A process without a quorum must still come up, for the doctor and for stale reads.
const FIRST_VERDICT_WAIT: Duration = Duration::from_secs(2);
const PAUSE: Duration = Duration::from_millis(500);
const JOINING_PAUSE: Duration = Duration::from_millis(20);
/// The subject of the revocation. It is not a valid UUID, so no user or session has it.
const COMPARISONS: u128 = u128::from_be_bytes(*b"key comparisons.");

static JOB: JobSpec = JobSpec::new(
    "keys",
    "compares the process's keys with the grid's",
    "copy the current key files to that machine, and restart the process (docs/operating/secrets.md)",
)
.explained_by(&["keys_differ"]);

pub(super) enum Process {
    /// With `--new-keys`, its keys replace the grid's.
    Node {
        client: NodeClient,
        has_new_keys: bool,
    },
    Gateway(Router),
}

pub(super) struct KeyWatch {
    keys: SharedKeys,
    process: Process,
    /// When the last comparison began, in seconds of the grid's time; `None` before the process is admitted.
    compared_at_s: Option<u64>,
    behind: Behind,
    owes_announcement: bool,
}

impl KeyWatch {
    /// Call this before the process serves.
    ///
    /// # Errors
    /// What the operator should do about keys that contradict the grid's.
    pub(super) async fn start(keys: SharedKeys, process: Process) -> Result<Self, String> {
        let mut watch = Self {
            keys,
            process,
            compared_at_s: None,
            behind: Vec::new(),
            owes_announcement: false,
        };
        watch.try_admission().await?;
        Ok(watch)
    }

    /// Waits briefly for the first verdict, if there is none yet.
    pub(super) async fn try_admission(&mut self) -> Result<(), String> {
        if self.compared_at_s.is_none()
            && let Ok(Err(KeyError::Contradicts(advice))) =
                tokio::time::timeout(FIRST_VERDICT_WAIT, self.compare()).await
        {
            return Err(advice);
        }
        Ok(())
    }

    /// Takes the last step of a rotation for a process whose files lack it. Only the files can say whether the key's tickets end too.
    pub(super) fn without_withdrawn(
        &self,
        mut ticket_key: KeyRing,
        mut mode: Mode,
    ) -> (KeyRing, Mode) {
        for (_, id) in &self.behind {
            ticket_key.withdraw(|key| ticket_key_id(key) == *id);
            if let Mode::Token {
                own_key: Some(keys),
            } = &mut mode
            {
                keys.withdraw(|key| identity_key_id(key) == *id);
            }
        }
        (ticket_key, mode)
    }

    fn grid(&self) -> &Router {
        match &self.process {
            Process::Node { client, .. } => client,
            Process::Gateway(router) => router,
        }
    }

    fn is_joining(&self) -> bool {
        matches!(&self.process, Process::Node { client, .. } if client.cluster_map().borrow().is_none())
    }

    async fn compare(&mut self) -> Result<(), KeyError> {
        let began_at_s = grid::time::if_agreed().unwrap_or_default().as_millis() / 1_000;
        let behind = match &self.process {
            _ if self.compared_at_s.is_some() => {
                self.keys
                    .compare(self.grid(), KeyOperation::Compare)
                    .await?
            }
            Process::Gateway(router) => self.keys.admit_gateway(router).await?,
            Process::Node {
                client,
                has_new_keys,
            } => {
                self.keys
                    .admit_node(client, *has_new_keys, &mut self.owes_announcement)
                    .await?
            }
        };
        if let Process::Node { client, .. } = &self.process {
            let status = serde_json::to_value(self.keys.status()).unwrap_or_default();
            client.attach(ATTACHED_KEYS, move || status.clone());
        }
        (self.compared_at_s, self.behind) = (Some(began_at_s), behind);
        Ok(())
    }

    async fn announce_change(&mut self) {
        let now_s = grid::time::agreed().await.as_millis() / 1_000;
        let revocation = Revocation {
            subject: COMPARISONS,
            not_before_s: now_s + 2,
            forget_at_s: u64::MAX,
        };
        let revoked = self
            .grid()
            .revoke(revocation, now_s, Instant::now() + VERDICT_WAIT)
            .await;
        self.owes_announcement = revoked.is_err();
    }

    /// Returns only if the keys contradict the grid's, with advice. `gateway` becomes ready once the grid has answered.
    pub(super) async fn contradiction(mut self, gateway: &Gateway) -> String {
        let (job, mut revocations) = (self.grid().jobs().register(&JOB), self.grid().revocations());
        revocations.mark_changed();
        let mut is_due = false;
        loop {
            is_due |= self.compared_at_s.is_none_or(|at_s| {
                let list = revocations.borrow_and_update();
                list.has_changed() && list.refuses(COMPARISONS, at_s)
            });
            let outcome = if is_due { self.compare().await } else { Ok(()) };
            is_due = outcome.is_err();
            match outcome {
                Err(KeyError::Contradicts(advice)) => return advice,
                Err(KeyError::Unavailable) => {}
                // A node that has not joined yet does not know the grid's feature level.
                Err(KeyError::Unsupported) if self.is_joining() => {}
                Ok(()) | Err(KeyError::Unsupported) => gateway.set_starting(false),
            }
            let files: Vec<&str> = self.behind.iter().map(|(file, _)| *file).collect();
            match files.join(" and ").as_str() {
                "" => job.succeeded(),
                files => job.failed(format!(
                    "a key that the grid has withdrawn is still accepted in its {files}"
                )),
            }
            if self.owes_announcement {
                self.announce_change().await;
            }
            tokio::time::sleep(if self.is_joining() {
                JOINING_PAUSE
            } else {
                PAUSE
            })
            .await;
        }
    }
}
