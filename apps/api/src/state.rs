//! The state that the applications' rarely used calls keep in a gateway.

use std::fmt::Debug;
use std::sync::OnceLock;
use std::sync::atomic::AtomicBool;
use std::time::Instant;

use app_rules::UserId;
use gateway::application::Setup;
use gateway::cache::Cache;
use gateway::{Failure, Shared};
use metrics::Counter;
use uuid::Uuid;

use crate::accounts::captcha::Captcha;
use crate::accounts::handles::HandleKey;
use crate::accounts::hashing::Hashing;
use crate::accounts::login_batching::LoginBatching;
use crate::accounts::logins::Logins;
use crate::accounts::mailboxes::Mailboxes;
use crate::pictures::downloads::PictureCache;
use crate::pictures::uploads::PictureUploads;
use crate::quotas::status_cache::{STATUSES_CACHED_MAX, StatusCache};
use crate::ticketing::documents::google::GoogleWallet;

/// Pairs of a bidder and an auction. A pair that is evicted is checked again.
const HOST_CHECKS_CACHED_MAX: usize = 20_000;

#[derive(Debug)]
pub(crate) struct AppState {
    pub(crate) logins: Logins,
    pub(crate) captcha: OnceLock<Captcha>,
    pub(crate) login_change_needs_code: AtomicBool,
    pub(crate) statuses: StatusCache,
    /// When a user was found not to be the host of an auction.
    pub(crate) host_checks: Cache<(UserId, Uuid), Instant>,
    pub(crate) google: GoogleWallet,
    /// Derives IDs from email addresses by a keyed hash, so that the addresses need not be stored.
    pub(crate) mailboxes: Mailboxes,
    /// Derives handles from login identifiers. Initialised once its key has been read from the grid.
    pub(crate) naming: tokio::sync::OnceCell<HandleKey>,
    pub(crate) login_batching: LoginBatching,
    /// The queue for password hashing.
    pub(crate) hashing: Hashing,
    /// Queues uploaded pictures for processing.
    pub(crate) picture_uploads: PictureUploads,
    pub(crate) picture_cache: PictureCache,
    check_ins: Counter,
    rejected_scans: Counter,
}

impl AppState {
    pub(crate) fn new(setup: &Setup<'_>) -> Self {
        let scanned = |outcome| metrics::counter!("gateway_doors_total", "outcome" => outcome);
        Self {
            logins: Logins::new(setup.mode, &setup.settings.identity, setup.master_key),
            captcha: OnceLock::new(),
            login_change_needs_code: AtomicBool::new(false),
            statuses: StatusCache::new(STATUSES_CACHED_MAX),
            host_checks: Cache::new(HOST_CHECKS_CACHED_MAX),
            google: GoogleWallet::default(),
            mailboxes: Mailboxes::new(setup.master_key.first()),
            naming: tokio::sync::OnceCell::new(),
            login_batching: LoginBatching::default(),
            hashing: Hashing::default(),
            picture_uploads: PictureUploads::default(),
            picture_cache: PictureCache::default(),
            check_ins: scanned("let_in"),
            rejected_scans: scanned("refused"),
        }
    }

    /// Counts the outcome of a ticket scan. Errors other than a domain's rejection say nothing about the ticket, and are not
    /// counted.
    pub(crate) fn count_scan(&self, failure: Option<&Failure>) {
        match failure {
            None => self.check_ins.increment(1),
            Some(failure) if failure.domain_code.is_some() => self.rejected_scans.increment(1),
            Some(_) => {}
        }
    }
}

pub(crate) trait StateExt {
    fn state(&self) -> &AppState;

    fn logins(&self) -> &Logins {
        &self.state().logins
    }
}

impl StateExt for Shared {
    fn state(&self) -> &AppState {
        self.app_state()
    }
}
