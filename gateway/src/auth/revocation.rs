//! The gateway's view of the grid's token revocations.
//!
//! A revocation names a user and a second: every gateway rejects that user's tokens issued before it.
//! The grid replicates the revocation, and drops it once the longest-lived token has expired. Issue
//! times are whole seconds, so a token issued in the same second as the logout is rejected too.

use std::sync::{Arc, OnceLock};

use grid::{GridError, Revocation, Revocations, Router};
use grid_config::IdentitySettings;
use processing_unit::UserId;
use tokio::sync::watch;
use uuid::Uuid;

use super::caller::Caller;
use super::roles::Role;
use super::tokens::issuers::TOKEN_LIFE_S;
use crate::effects;
use crate::failure::Failure;
use crate::grid::Grid;
use crate::protocol::code::ErrorCode;

/// An upper bound on the time to issue a token, plus the gateway's clock skew.
const ISSUING_S_MAX: u64 = 60;

/// Credentials that a restore may have revived, and so revokes as a class. Each has a record under a subject that no user has.
#[derive(Clone, Copy, Debug)]
pub enum RestoreCutoff {
    /// Services' tokens. Without a record, the time of the restore counts.
    Services,
    /// Accounts' sessions, which could otherwise renew their tokens.
    Sessions,
}

impl RestoreCutoff {
    const fn subject(self) -> u128 {
        0x5afe_60a2_d000_8000_0000_0000_0000_0000 + self as u128
    }

    /// The record that revokes those from before this time.
    pub const fn at(self, not_before_s: u64) -> Revocation {
        Revocation {
            subject: self.subject(),
            not_before_s,
            forget_at_s: u64::MAX,
        }
    }

    /// The time before which they are revoked, if a restore has set one.
    pub fn of(self, revocations: &Revocations) -> Option<u64> {
        revocations.not_before_s(self.subject())
    }

    pub fn is_one(revocation: &Revocation) -> bool {
        [Self::Services, Self::Sessions]
            .iter()
            .any(|one| one.subject() == revocation.subject)
    }
}

#[derive(Debug)]
pub(super) struct RevocationList {
    known: watch::Receiver<Arc<Revocations>>,
    /// A second receiver, for the one task that waits in [`Self::changed`].
    updates: tokio::sync::Mutex<watch::Receiver<Arc<Revocations>>>,
    /// How long a revocation is kept: the longest token lifetime, plus leeway.
    retention_s: u64,
    router: Router,
    /// Caches [`Router::restored_at`].
    restored_at_s: OnceLock<u64>,
}

impl RevocationList {
    pub(super) fn new(grid: &Grid, settings: &IdentitySettings) -> Self {
        let known = grid.client.revocations();
        Self {
            updates: tokio::sync::Mutex::new(known.clone()),
            known,
            retention_s: settings.token_life_max_s.max(TOKEN_LIFE_S) + 2 * settings.leeway_s,
            router: Router::clone(&grid.client),
            restored_at_s: OnceLock::new(),
        }
    }

    pub(super) fn is_revoked(&self, caller: &Caller) -> bool {
        let mut subjects = [caller.user.0].into_iter().chain(caller.session);
        !caller.is_anonymous
            && subjects.any(|subject| self.is_revoked_at(subject, caller.issued_at_s))
    }

    /// Whether this is a service's token whose revocation a restore may have lost.
    ///
    /// # Errors
    /// `unavailable` until a node has said whether the grid was restored.
    pub(super) async fn predates_restore(&self, caller: &Caller) -> Result<bool, Failure> {
        if !caller.roles.has(Role::SERVICE) {
            return Ok(false);
        }
        if let Some(at_s) = RestoreCutoff::Services.of(&self.known.borrow()) {
            return Ok(caller.issued_at_s < at_s);
        }
        if let Some(at_s) = self.restored_at_s.get() {
            return Ok(caller.issued_at_s < *at_s);
        }
        // Boxed, so that this rare step does not enlarge every request's future.
        let Some(at) = Box::pin(self.router.restored_at()).await else {
            let text = "service tokens cannot be verified until a node has loaded its data: try again shortly";
            return Err(Failure::new(ErrorCode::Unavailable, text));
        };
        let at_s = self.restored_at_s.get_or_init(|| at.as_millis() / 1000);
        Ok(caller.issued_at_s < *at_s)
    }

    /// Whether a token issued to this user or session at this time is revoked.
    pub(super) fn is_revoked_at(&self, subject: Uuid, issued_at_s: u64) -> bool {
        self.known.borrow().refuses(subject.as_u128(), issued_at_s)
    }

    /// Waits until the revocations change.
    pub(super) async fn changed(&self) {
        if self.updates.lock().await.changed().await.is_err() {
            // The grid has shut down, so no more revocations can arrive.
            std::future::pending::<()>().await;
        }
    }

    /// Revokes the user's tokens issued up to now, or up to `newest_issued_at_s` if the issuer's clock is ahead.
    /// Returns the first second whose tokens are valid.
    pub(super) async fn revoke(
        &self,
        grid: &Grid,
        user: UserId,
        (now_s, newest_issued_at_s): (u64, u64),
    ) -> Result<u64, GridError> {
        let not_before_s = now_s.max(newest_issued_at_s) + 1;
        let revocation = Revocation {
            subject: user.0.as_u128(),
            not_before_s,
            forget_at_s: not_before_s + self.retention_s,
        };
        commit(grid, revocation, now_s).await?;
        Ok(not_before_s)
    }

    /// Revokes all tokens of an account's session, including one that is being issued concurrently.
    pub(super) async fn revoke_session(
        &self,
        grid: &Grid,
        id: Uuid,
        now_s: u64,
    ) -> Result<(), GridError> {
        let not_before_s = now_s + ISSUING_S_MAX;
        let revocation = Revocation {
            subject: id.as_u128(),
            not_before_s,
            forget_at_s: not_before_s + TOKEN_LIFE_S + ISSUING_S_MAX,
        };
        commit(grid, revocation, now_s).await
    }
}

async fn commit(grid: &Grid, revocation: Revocation, now_s: u64) -> Result<(), GridError> {
    let revoking = grid.client.revoke(revocation, now_s, grid.deadline());
    revoking.await.inspect_err(effects::observe)?;
    effects::record();
    Ok(())
}
