//! Validation, hashing and verification of passwords.

use app_api_core::CoreExt;
use app_rules::UserId;
use app_rules::accounts::handle::HandleOp;
use app_rules::accounts::person::Rejection;
use credentials::password;
use gateway::auth::random;
use gateway::{Failure, Shared, effects};
use uuid::Uuid;

use super::keys::Purpose;
use super::store;
use crate::state::StateExt;

/// Validates and hashes a new password. `context` holds public details of its owner, which an attacker would try first.
pub(super) async fn hash(
    shared: &Shared,
    new: String,
    context: &[&str],
) -> Result<String, Failure> {
    let context = [context, &["spacegrid"]].concat();
    password::check(&new, &context).map_err(|weak| {
        let why = weak.as_str().to_owned();
        store::refused(Rejection::WeakPassword { why })
    })?;
    let salt = random()?.to_le_bytes();
    let hash = shared
        .state()
        .hashing
        .run(move || password::hash(&new, salt))
        .await?;
    hash.ok_or_else(|| Failure::unexpected("a password cannot be hashed"))
}

/// Verifies a password, subject to throttling, and returns its hash if it is correct. Takes the same time if there is
/// no hash.
///
/// Failed attempts are counted per account (or per name without an account), and separately for each device that has
/// logged in to it before. Attackers therefore throttle only each other.
pub(super) async fn check(
    shared: &Shared,
    (UserId(user), device): (UserId, Option<Uuid>),
    typed: String,
    hash: Option<String>,
) -> Result<String, Failure> {
    let counted = [*user.as_bytes(), device.unwrap_or_default().into_bytes()].concat();
    let tries = shared.logins().keys().name(Purpose::Tries, &counted);
    let count = |step| effects::scope(store::act(shared.app_grid(), tries, step));
    count(HandleOp::TryPassword {}).await?;
    let verify = move || password::verify(&typed, hash.as_deref()).then_some(hash);
    let matched = shared.state().hashing.run(verify).await?.flatten();
    let matched = matched.ok_or_else(|| store::refused(Rejection::WrongLogin {}))?;
    count(HandleOp::PasswordWasRight {}).await?;
    Ok(matched)
}
