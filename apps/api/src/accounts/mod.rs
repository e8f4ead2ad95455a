//! Accounts: registration, login, sessions and changes of credentials.
//!
//! ```text
//!   address, number or login ──keyed hash──► its handle's slot: owner, code, failed password attempts
//!   code, link, password, passkey ──checked here──► the person's slot: the account and its sessions ──► tokens
//! ```
//!
//! Invariants: a code is sent to the account's stored address, never to the spelling that was typed; a password attempt
//! is counted before it is hashed, and a password leaves the gateway only as a hash; an ended session has no valid
//! token.
//!
//! An interrupted operation leaves at worst a handle that its owner's account does not list. Such a handle gives no
//! access: its owner can repeat the operation, and the next user who presents a code for that address takes it over.

pub(crate) mod captcha;
pub(crate) mod changes;
mod codes;
mod consent;
mod erasure;
pub(crate) mod gifts;
pub(crate) mod guest_access;
pub(crate) mod guest_key;
mod guests;
pub(crate) mod handles;
pub(crate) mod hashing;
pub(crate) mod identities;
pub(crate) mod keys;
mod login;
pub(crate) mod login_batching;
mod login_request;
pub(crate) mod logins;
pub(crate) mod mailboxes;
pub(crate) mod managers;
mod merge;
pub(crate) mod notifications;
mod passkeys;
mod passwords;
mod personal_data;
pub(crate) mod profile;
pub(crate) mod profiles;
mod pushes;
mod registration;
pub(crate) mod routes;
mod second_factor;
pub(crate) mod sessions;
mod staff;
pub(crate) mod store;

use app_api_core::calls::{basic_command_with, command_with, query_with};
use app_api_core::meters;
use gateway::calls::Permission::{LoggedIn, Public, Staff};
use gateway::calls::{Call, Cost};
use gateway::quotas::Quota;

/// This module's entries in the table of calls.
pub(crate) fn calls() -> Vec<Call> {
    vec![
        command_with("ask_code", "/v1/accounts/code", Public, codes::request_code)
            .quota(Quota::Messages)
            .alias("request_code", "/v1/accounts/code"),
        command_with("log_in", "/v1/accounts/login", Public, login::log_in).quota(Quota::Commands),
        command_with(
            "passkey_challenge",
            "/v1/accounts/challenge",
            Public,
            passkeys::challenge,
        )
        .quota(Quota::Commands),
        command_with("renew_login", "/v1/accounts/renew", Public, sessions::renew)
            .quota(Quota::Commands),
        query_with("account", "/v1/account", LoggedIn, sessions::account),
        command_with(
            "change_account",
            "/v1/account/change",
            LoggedIn,
            changes::change,
        )
        .quota(Quota::Each(meters::RECORDS)),
        basic_command_with("end_session", "/v1/account/end-session", sessions::end),
        command_with(
            "accept_terms",
            "/v1/account/accept-terms",
            LoggedIn,
            consent::accept,
        )
        .quota(Quota::Each(meters::RECORDS)),
        basic_command_with("start_totp", "/v1/account/totp/start", second_factor::start),
        command_with(
            "confirm_totp",
            "/v1/account/totp/confirm",
            LoggedIn,
            second_factor::confirm,
        )
        .quota(Quota::Each(meters::RECORDS)),
        command_with(
            "disable_totp",
            "/v1/account/totp/disable",
            LoggedIn,
            second_factor::disable,
        )
        .quota(Quota::Each(meters::RECORDS)),
        command_with(
            "renew_recovery_codes",
            "/v1/account/recovery-codes",
            LoggedIn,
            second_factor::renew_codes,
        )
        .quota(Quota::Each(meters::RECORDS)),
        command_with(
            "reset_second_factor",
            "/v1/staff/reset-second-factor",
            Staff,
            second_factor::reset,
        ),
        query_with("staff", "/v1/staff", Staff, staff::list)
            .described_as("List the accounts that have roles.")
            .rate_cost(Cost::AllPartitions),
        command_with("set_roles", "/v1/staff/roles", Staff, staff::set_roles),
    ]
}
