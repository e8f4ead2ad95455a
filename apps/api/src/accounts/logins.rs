//! The keys with which a gateway logs in accounts and guests.

use std::fmt::Debug;
use std::sync::Arc;

use app_api_core::roles::BUYER;
use app_rules::UserId;
use gateway::auth::Role;
use gateway::auth::identity::now_s;
use gateway::auth::tokens::issuers::TokenIssuers;
use gateway::{ErrorCode, Failure, Mode};
use grid_config::{IdentitySettings, KeyRing};
use uuid::Uuid;

use super::guest_key::{GuestKey, GuestLogin, ReturnLink};
use super::keys::{AccountKeys, push_key};

#[derive(Debug)]
pub(crate) struct Logins {
    keys: Arc<AccountKeys>,
    has_accounts: bool,
    /// Set in mode `token`, if guests may buy.
    guests: Option<Arc<GuestKey>>,
    /// The public key for push subscriptions, if they are offered.
    pub(super) push_key: Option<String>,
}

impl Logins {
    pub(crate) fn new(mode: &Mode, settings: &IdentitySettings, master_key: &KeyRing) -> Self {
        let is_trusted = matches!(mode, Mode::Trusted);
        let has_accounts = settings.accounts.unwrap_or(is_trusted);
        let has_guests = settings.guests_may_buy && !is_trusted;
        let has_pushes = has_accounts && !settings.push_services.is_empty();
        Self {
            keys: Arc::new(AccountKeys::new(master_key)),
            has_accounts,
            guests: has_guests.then(|| Arc::new(GuestKey::of(master_key))),
            // A browser's subscription is bound to one key.
            push_key: has_pushes.then(|| push_key(master_key.first()).public()),
        }
    }

    pub(crate) fn issuers(&self) -> TokenIssuers {
        TokenIssuers {
            sessions: self.has_accounts.then(|| Arc::clone(&self.keys) as _),
            restricted: self.guests.clone().map(|key| key as _),
        }
    }

    /// The grid's keys for signing and hashing.
    pub(crate) fn keys(&self) -> &AccountKeys {
        &self.keys
    }

    /// The same keys, if accounts are enabled.
    ///
    /// # Errors
    /// `forbidden` if accounts are disabled.
    pub(crate) fn accounts(&self) -> Result<&AccountKeys, Failure> {
        let text = "this site has no accounts of its own: see GET /v1/login";
        let keys = self.has_accounts.then_some(&*self.keys);
        keys.ok_or_else(|| Failure::new(ErrorCode::Forbidden, text))
    }

    /// The key for guest logins, or `forbidden` if guests may not buy.
    fn guests(&self) -> Result<&GuestKey, Failure> {
        let guests = self.guests.as_deref();
        let text = "guests cannot buy on this site: log in first";
        guests.ok_or_else(|| Failure::new(ErrorCode::Forbidden, text))
    }

    pub(crate) const fn has_accounts(&self) -> bool {
        self.has_accounts
    }

    pub(crate) fn has_guests(&self) -> bool {
        self.guests.is_some()
    }

    /// Makes a user ID for a new guest from unguessable bits.
    ///
    /// # Errors
    /// `forbidden` if guests may not buy.
    pub(crate) fn guest_id(&self, bits: u128) -> Result<Uuid, Failure> {
        Ok(self.guests()?.user_id(bits))
    }

    /// Issues a buyer's login for a new guest, or for a returning guest who has entered their code.
    ///
    /// # Errors
    /// `forbidden` if guests may not buy, or if the user is not a guest.
    pub(crate) fn guest_login(&self, user: UserId) -> Result<GuestLogin, Failure> {
        let guests = self.guests()?;
        if !guests.is_guest(user.0) {
            let text = "this is for people without an account: log in";
            return Err(Failure::new(ErrorCode::Forbidden, text));
        }
        guests.issue(user.0, BUYER, now_s())
    }

    /// Verifies an emailed link. The caller must check that it was not revoked.
    ///
    /// # Errors
    /// `forbidden` if guests may not buy, or if the link is invalid or expired.
    pub(crate) fn verify_return_link(&self, link: &str) -> Result<ReturnLink, Failure> {
        let found = self.guests()?.verify_return_link(link, now_s());
        found.ok_or_else(|| {
            let text =
                "this link is not whole, or has expired: copy all of it from the latest email";
            Failure::new(ErrorCode::Forbidden, text)
        })
    }

    /// Issues a read-only login for a guest who came by a link.
    ///
    /// # Errors
    /// `forbidden` if guests may not buy.
    pub(crate) fn read_only_login(&self, user: Uuid) -> Result<GuestLogin, Failure> {
        self.guests()?.issue(user, Role::HOLDER, now_s())
    }

    /// Whether the user ID is a guest's. Emails to guests link back to their tickets.
    pub(crate) fn is_guest(&self, user: UserId) -> bool {
        let guests = self.guests.as_ref();
        guests.is_some_and(|guests| guests.is_guest(user.0))
    }

    /// The token for a link in an email to a guest. [`Self::verify_return_link`] verifies it.
    pub(crate) fn return_link(&self, link: ReturnLink) -> Option<String> {
        let guests = self.guests.as_ref()?;
        guests.return_link(link, now_s())
    }
}
