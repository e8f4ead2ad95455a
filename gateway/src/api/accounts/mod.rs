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

mod changes;
pub(crate) mod codes;
mod consent;
pub(crate) mod gifts;
pub(crate) mod guests;
mod login;
pub(crate) mod managers;
pub(crate) mod merge;
pub(crate) mod notifications;
mod passkeys;
mod passwords;
mod personal_data;
pub(crate) mod profiles;
mod second_factor;
pub(crate) mod sessions;
mod staff;
pub(crate) mod store;

use crate::calls::{Call, Price, command_with, query_with};
use crate::people::authorisation::Who;
use crate::quotas::{Meter, Quota};

/// This module's entries in the table of calls.
pub(crate) fn calls() -> Vec<Call> {
    vec![
        command_with(
            "ask_code",
            "/v1/accounts/code",
            Who::Anybody,
            codes::request_code,
        )
        .quota(Quota::Messages)
        .alias("request_code", "/v1/accounts/code"),
        command_with("log_in", "/v1/accounts/login", Who::Anybody, login::log_in)
            .quota(Quota::Commands),
        command_with(
            "passkey_challenge",
            "/v1/accounts/challenge",
            Who::Anybody,
            passkeys::challenge,
        )
        .quota(Quota::Commands),
        command_with(
            "renew_login",
            "/v1/accounts/renew",
            Who::Anybody,
            sessions::renew,
        )
        .quota(Quota::Commands),
        query_with("account", "/v1/account", Who::Known, sessions::account),
        command_with(
            "change_account",
            "/v1/account/change",
            Who::Known,
            changes::change,
        )
        .quota(Quota::Each(Meter::Records)),
        command_with(
            "end_session",
            "/v1/account/end-session",
            Who::Known,
            sessions::end,
        )
        .quota(Quota::Commands),
        command_with(
            "accept_terms",
            "/v1/account/accept-terms",
            Who::Known,
            consent::accept,
        )
        .quota(Quota::Each(Meter::Records)),
        command_with(
            "start_totp",
            "/v1/account/totp/start",
            Who::Known,
            second_factor::start,
        )
        .quota(Quota::Commands),
        command_with(
            "confirm_totp",
            "/v1/account/totp/confirm",
            Who::Known,
            second_factor::confirm,
        )
        .quota(Quota::Each(Meter::Records)),
        command_with(
            "disable_totp",
            "/v1/account/totp/disable",
            Who::Known,
            second_factor::disable,
        )
        .quota(Quota::Each(Meter::Records)),
        command_with(
            "renew_recovery_codes",
            "/v1/account/recovery-codes",
            Who::Known,
            second_factor::renew_codes,
        )
        .quota(Quota::Each(Meter::Records)),
        command_with(
            "reset_second_factor",
            "/v1/staff/reset-second-factor",
            Who::Staff,
            second_factor::reset,
        ),
        query_with("staff", "/v1/staff", Who::Staff, staff::list)
            .described_as("List the accounts that have roles.")
            .priced(Price::AllPartitions),
        command_with("set_roles", "/v1/staff/roles", Who::Staff, staff::set_roles),
    ]
}
