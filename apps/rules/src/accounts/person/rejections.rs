//! The rejections of commands on users and their accounts.

use serde::{Deserialize, Serialize};

use crate::domain::message::rejections;

rejections! {
    /// A field has an invalid value.
    #[error("{0}")]
    Invalid(String) => shared_code "bad_request",
    /// The caller may not act for this user.
    #[error("only managers may do this for others")]
    Forbidden {} => shared_code "forbidden",
    /// There is no email address to send a code to.
    #[error("there is no mail address of yours to send a code to")]
    NoAddress {} => shared_code "not_found",
    /// The code is wrong or has expired.
    #[error("this code is wrong, or too old: have a new one sent")]
    WrongCode {} => "wrong_code",
    /// The hourly limit on codes was reached.
    #[error("many codes were sent already: try again in an hour")]
    TooManyCodes {} => "too_many_codes",
    /// The user has no account.
    #[error("there is no such account")]
    NoAccount {} => shared_code "not_found",
    /// The credentials do not match an account.
    #[error("this address, login or password is wrong: try again, or log in by a code")]
    WrongLogin {} => "wrong_login",
    /// The session has ended, or its login is not recent enough for this action.
    #[error("this needs a fresh login: log in again, and repeat it")]
    LoginNeeded {} => "login_needed",
    /// The email address, phone number or login name belongs to another account.
    #[error("another account has this: choose something else, or log in there")]
    Taken {} => "taken",
    /// The password is easy to guess.
    #[error("this password will not do, since it is too {why}: choose another")]
    WeakPassword {
        /// `short`, `long` or `common`.
        why: String,
    } => "weak_password",
    /// No account would have the role manager afterwards.
    #[error("this is the last manager: give the role manager to another account first")]
    LastManager {} => "last_manager",
    /// The user cannot be erased yet.
    #[error("this user has a binding bid, a lot on offer, an unfinished payment or refund, or owes or is owed money in a sale: settle that first")]
    ObligationsOpen {
        /// The titles of the sales and auctions concerned.
        sales: Vec<String>,
    } => "obligations_open",
    /// The server is overloaded; nothing was changed.
    #[error("too much is under way just now: try again in a moment")]
    Busy {} => shared_code "overloaded",
    /// The first factor was right, and the account has an authenticator app.
    #[error("repeat the login with second_factor: a code of your authenticator app, or a recovery code")]
    SecondFactorNeeded {} => "second_factor_needed",
    /// The code is wrong or used.
    #[error("this code is wrong or was used already: type the app's next code, or an unused recovery code")]
    WrongSecondFactor {} => "wrong_second_factor",
    /// Too many wrong codes of the authenticator app.
    #[error("many wrong codes were tried: wait {wait_s} s, or use a recovery code or a passkey")]
    SlowDown {
        /// Seconds until the next code is checked.
        wait_s: u64,
    } => shared_code "slow_down",
    /// The request does not accept the current terms.
    #[error("show the terms at {url} to the user, and repeat with consent set to {version:?} if they agree")]
    ConsentNeeded {
        /// The current version.
        version: String,
        /// The address of its text.
        url: String,
    } => "consent_needed",
    /// The user would lose access to their money.
    #[error("your wallet is not empty: spend or withdraw the balance first, or ask the operator to pay it out")]
    WalletNotEmpty {} => "wallet_not_empty",
}
