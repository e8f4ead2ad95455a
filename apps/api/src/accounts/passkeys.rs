//! Passkeys: challenges that any gateway of the grid can verify, and the browsers' responses.

use app_api_core::CoreExt;
use app_rules::UserId;
use app_rules::accounts::person::{Passkey, Proof, Rejection};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use credentials::passkey::{self, Ceremony};
use gateway::auth::random;
use gateway::calls::CallContext;
use gateway::convert::now;
use gateway::{Failure, Shared};
use grid_core::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::keys::Purpose;
use super::sessions::label;
use super::store;
use crate::state::StateExt;

/// A challenge's lifetime.
const CHALLENGE_MS: u64 = 300_000;

/// Get a challenge for a passkey to sign.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "AskChallenge")]
pub(super) struct ChallengeRequest {}

/// A challenge for a passkey. It is valid for five minutes.
#[derive(Debug, Serialize, JsonSchema)]
pub(super) struct Challenge {
    /// The challenge, in base64url.
    challenge: String,
}

/// The result of `navigator.credentials.create`. Binary fields are in base64url.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct NewPasskey {
    /// The credential's `id`.
    id: String,
    /// A name that helps the owner recognise the passkey.
    label: Option<String>,
    /// The response's `clientDataJSON`.
    client_data: String,
    /// The response's `attestationObject`, with a key for ES256, EdDSA or RS256.
    attestation_object: Option<String>,
    /// The result of `getAuthenticatorData()`, instead of `attestation_object`. Some password managers lack that method.
    authenticator_data: Option<String>,
    /// Ignored: the key is read from the authenticator data.
    #[serde(rename = "public_key")]
    _public_key: Option<String>,
    /// Ignored: the algorithm is read from the authenticator data.
    #[serde(rename = "algorithm")]
    _algorithm: Option<i32>,
}

/// The result of `navigator.credentials.get`. Binary fields are in base64url.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct ShownPasskey {
    /// The credential's `id`.
    id: String,
    /// The response's `clientDataJSON`.
    client_data: String,
    /// The response's `authenticatorData`.
    authenticator_data: String,
    /// The response's `signature`.
    signature: String,
    /// The response's `userHandle`: the 16 bytes of the account's user ID.
    user_handle: String,
}

pub(super) async fn challenge(
    context: CallContext<'_>,
    (): (),
    _: ChallengeRequest,
) -> Result<Challenge, Failure> {
    let keys = context.shared.logins().accounts()?;
    let at = Uuid::from_u64_pair(0, now().as_millis());
    let signed = keys.sign(Purpose::Challenge, (at, Uuid::from_u128(random()?)));
    let challenge = URL_SAFE_NO_PAD.encode(signed);
    Ok(Challenge { challenge })
}

fn bytes(text: &str) -> Option<Vec<u8>> {
    URL_SAFE_NO_PAD.decode(text).ok()
}

/// The challenge's creation time, if this grid issued it, it has not expired, and it was signed on an allowed origin.
fn challenged_at(shared: &Shared, ceremony: &Ceremony) -> Option<Timestamp> {
    let text = std::str::from_utf8(&ceremony.challenge).ok()?;
    let (at, _) = shared.logins().keys().signed(Purpose::Challenge, text)?;
    let at = Timestamp::from_millis(at.as_u64_pair().1);
    (now() < at + CHALLENGE_MS && shared.identity.is_own_origin(&ceremony.origin)).then_some(at)
}

impl NewPasskey {
    pub(super) fn check(self, shared: &Shared) -> Result<Passkey, Failure> {
        let verify = || {
            let data = match &self.attestation_object {
                Some(object) => passkey::authenticator_data(&bytes(object)?)?,
                None => bytes(self.authenticator_data.as_deref()?)?,
            };
            let (client, id) = (bytes(&self.client_data)?, bytes(&self.id)?);
            let (ceremony, key) = passkey::register(&client, &data, &id).ok()?;
            Some((challenged_at(shared, &ceremony)?, key))
        };
        let rule = "add_passkey: the passkey must verify its user, and be created on this site for a fresh challenge";
        let (answered_up_to, key) = verify().ok_or_else(|| Failure::bad_request(rule))?;
        Ok(Passkey {
            label: label(self.label.as_deref()),
            id: self.id,
            public_key: URL_SAFE_NO_PAD.encode(key.spki),
            algorithm: key.algorithm,
            since: answered_up_to,
            answered_up_to,
        })
    }
}

impl ShownPasskey {
    /// Verifies the assertion and returns the passkey's owner. The owner's slot rejects replays.
    pub(super) async fn check(self, shared: &Shared) -> Result<(UserId, Proof), Failure> {
        let wrong = || store::refused(Rejection::WrongLogin {});
        let user = bytes(&self.user_handle).and_then(|bytes| Uuid::from_slice(&bytes).ok());
        let user = UserId(user.ok_or_else(wrong)?);
        let account = store::account(shared.app_grid(), user).await?;
        let verify = || {
            let known = account?
                .passkeys
                .into_iter()
                .find(|key| key.id == self.id)?;
            let (client, data) = (bytes(&self.client_data)?, bytes(&self.authenticator_data)?);
            let (signature, key) = (bytes(&self.signature)?, bytes(&known.public_key)?);
            let ceremony = passkey::verify(&client, &data, &signature, (&key, known.algorithm));
            challenged_at(shared, &ceremony.ok()?)
        };
        let challenged_at = verify().ok_or_else(wrong)?;
        let id = self.id;
        Ok((user, Proof::Passkey { id, challenged_at }))
    }
}
