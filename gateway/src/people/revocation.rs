//! Sessions that were taken back, as the grid knows them.
//!
//! A revocation names a user and a second: the user's tokens issued before count no more, on no gateway.
//! The grid replicates it and forgets it when the longest token has run out. Tokens say their time in
//! whole seconds, so one issued in the very second of the logout is refused too.

use std::sync::Arc;

use grid::{GridError, Revocation, Revocations};
use grid_config::IdentitySettings;
use processing_unit::UserId;
use tokio::sync::watch;
use uuid::Uuid;

use super::account_keys::TOKEN_LIFE_S;
use super::caller::Caller;
use crate::grid::Grid;

/// How long a gateway may take to issue a token, with what its clock may be ahead, in seconds.
const ISSUING_S_MAX: u64 = 60;

#[derive(Debug)]
pub(super) struct RevocationList {
    known: watch::Receiver<Arc<Revocations>>,
    /// Waited on by one task.
    news: tokio::sync::Mutex<watch::Receiver<Arc<Revocations>>>,
    /// When the longest token has run out, its leeway included.
    remembered_s: u64,
}

impl RevocationList {
    pub(super) fn new(grid: &Grid, settings: &IdentitySettings) -> Self {
        let known = grid.client.revocations();
        Self {
            news: tokio::sync::Mutex::new(known.clone()),
            known,
            remembered_s: settings.token_life_max_s.max(TOKEN_LIFE_S) + 2 * settings.leeway_s,
        }
    }

    pub(super) fn refuses(&self, caller: &Caller) -> bool {
        let mut subjects = [caller.user.0].into_iter().chain(caller.session);
        !caller.is_guest && subjects.any(|subject| self.refuses_from(subject, caller.issued_at_s))
    }

    /// Whether what was issued to a user or a session in a second is refused.
    pub(super) fn refuses_from(&self, subject: Uuid, issued_at_s: u64) -> bool {
        self.known.borrow().refuses(subject.as_u128(), issued_at_s)
    }

    /// Waits for the next.
    pub(super) async fn changed(&self) {
        if self.news.lock().await.changed().await.is_err() {
            // The grid is gone, and with it whoever could take anything back.
            std::future::pending::<()>().await;
        }
    }

    /// Takes back every token of the user up to now, and up to `newest_s` where the issuer's clock is
    /// ahead. Returns the first second whose tokens count.
    pub(super) async fn revoke(
        &self,
        grid: &Grid,
        user: UserId,
        (now_s, newest_s): (u64, u64),
    ) -> Result<u64, GridError> {
        let not_before_s = now_s.max(newest_s) + 1;
        let order = Revocation {
            subject: user.0.as_u128(),
            not_before_s,
            forget_at_s: not_before_s + self.remembered_s,
        };
        grid.client.revoke(order, now_s, grid.deadline()).await?;
        Ok(not_before_s)
    }

    /// Takes back every token of an account's session, also one that is being issued just now.
    pub(super) async fn revoke_session(
        &self,
        grid: &Grid,
        id: Uuid,
        now_s: u64,
    ) -> Result<(), GridError> {
        let not_before_s = now_s + ISSUING_S_MAX;
        let order = Revocation {
            subject: id.as_u128(),
            not_before_s,
            forget_at_s: not_before_s + TOKEN_LIFE_S + ISSUING_S_MAX,
        };
        grid.client.revoke(order, now_s, grid.deadline()).await
    }
}
