//! The request of `log_in`.

use app_rules::accounts::person::Registration;
use schemars::JsonSchema;
use serde::Deserialize;

use super::passkeys::ShownPasskey;

/// Log in with `who` and `code` or `password`, or with `link`, `passkey` or `provider`. A code or link for an email
/// address without an account creates one. The caller's previous identity, as a guest or a user of the identity
/// provider, is merged into the account.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct LogIn {
    /// An email address, a phone number or a login name.
    pub(super) who: Option<String>,
    /// The one-time code that `request_code` sent.
    pub(super) code: Option<String>,
    /// The text after `#link=` in the email that `request_code` sent.
    pub(super) link: Option<String>,
    /// The account's password.
    pub(super) password: Option<String>,
    /// An assertion from one of the account's passkeys.
    pub(super) passkey: Option<ShownPasskey>,
    /// Log in to the account that is linked to the identity provider's token in this request.
    #[serde(default)]
    pub(super) provider: bool,
    /// A new password; needs a code or link from an email. All other sessions end.
    pub(super) new_password: Option<String>,
    /// The user's name. Ignored if they already have one.
    pub(super) name: Option<String>,
    /// The language of emails. Ignored if the user has already chosen one.
    pub(super) language: Option<String>,
    /// This device's label in the list of sessions.
    pub(super) label: Option<String>,
    /// The `device` token from an earlier login. Strangers' wrong passwords do not throttle a known device.
    pub(super) device: Option<String>,
    /// After `second_factor_needed`: a code of the authenticator app, or a recovery code. Send the other fields again.
    pub(super) second_factor: Option<String>,
    /// The version of the terms that the user accepts: `accounts.consent.version` of `GET /v1/login`. With any other text, a
    /// registration gets `consent_needed` and an existing account logs in.
    pub(super) consent: Option<String>,
    /// With `surname`, instead of `name`. Like the next three fields, it is ignored if the account exists.
    pub(super) first_name: Option<String>,
    /// The user's surname.
    pub(super) surname: Option<String>,
    /// A login name for the new account. The rejection `taken` leaves the code valid.
    pub(super) login: Option<String>,
    /// A phone number with its country code. It is unconfirmed until `change_account` gets its code.
    pub(super) phone: Option<String>,
    /// The validated form of those four.
    #[serde(skip)]
    pub(super) form: Option<Registration>,
}
