//! Passkeys: challenges that any gateway of the grid knows again, and what browsers answer to them.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use credentials::passkey::{self, Ceremony};
use grid_core::Timestamp;
use processing_unit::UserId;
use processing_unit::person::{Passkey, Proof, Refusal};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::sessions::label;
use super::store;
use crate::calls::Asked;
use crate::convert::now;
use crate::failure::Failure;
use crate::people::{Purpose, random};
use crate::shared::Shared;

/// How long a challenge is good, in ms.
const CHALLENGE_MS: u64 = 300_000;

/// Asks for what a passkey is to sign.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct AskChallenge {}

/// What a passkey is to sign, within five minutes.
#[derive(Debug, Serialize, JsonSchema)]
pub(super) struct Challenge {
    /// In base64url.
    challenge: String,
}

/// What `navigator.credentials.create` has given; bytes in base64url.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct NewPasskey {
    /// Its `id`.
    id: String,
    /// What its owner knows it by.
    label: Option<String>,
    /// Its `clientDataJSON`.
    client_data: String,
    /// Its `attestationObject`, with a key for ES256, EdDSA or RS256.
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

/// What `navigator.credentials.get` has given; bytes in base64url.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct ShownPasskey {
    /// Its `id`.
    id: String,
    /// Its `clientDataJSON`.
    client_data: String,
    /// Its `authenticatorData`.
    authenticator_data: String,
    /// Its `signature`.
    signature: String,
    /// Its `userHandle`: the 16 bytes of the account's number.
    user_handle: String,
}

pub(super) async fn challenge(
    asked: Asked<'_>,
    (): (),
    _: AskChallenge,
) -> Result<Challenge, Failure> {
    let keys = asked.shared.identity.accounts()?;
    let at = Uuid::from_u64_pair(0, now().as_millis());
    let signed = keys.sign(Purpose::Challenge, (at, Uuid::from_u128(random()?)));
    let challenge = URL_SAFE_NO_PAD.encode(signed);
    Ok(Challenge { challenge })
}

fn bytes(text: &str) -> Option<Vec<u8>> {
    URL_SAFE_NO_PAD.decode(text).ok()
}

/// When the challenge was made, if it is a good one of this grid and one of its pages has had it signed.
fn challenged_at(shared: &Shared, ceremony: &Ceremony) -> Option<Timestamp> {
    let text = std::str::from_utf8(&ceremony.challenge).ok()?;
    let (at, _) = shared.identity.keys().signed(Purpose::Challenge, text)?;
    let at = Timestamp::from_millis(at.as_u64_pair().1);
    (now() < at + CHALLENGE_MS && shared.identity.is_own_origin(&ceremony.origin)).then_some(at)
}

impl NewPasskey {
    pub(super) fn check(self, shared: &Shared) -> Result<Passkey, Failure> {
        let answered = || {
            let data = match &self.attestation_object {
                Some(object) => passkey::authenticator_data(&bytes(object)?)?,
                None => bytes(self.authenticator_data.as_deref()?)?,
            };
            let (client, id) = (bytes(&self.client_data)?, bytes(&self.id)?);
            let (ceremony, key) = passkey::register(&client, &data, &id).ok()?;
            Some((challenged_at(shared, &ceremony)?, key))
        };
        let rule = "add_passkey: one that verifies its user, made on a page of this house for a fresh challenge";
        let (answered_up_to, key) = answered().ok_or_else(|| Failure::bad_request(rule))?;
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
    /// Whose it is. That it is shown only once, their slot sees to.
    pub(super) async fn check(self, shared: &Shared) -> Result<(UserId, Proof), Failure> {
        let wrong = || store::refused(Refusal::WrongLogin {});
        let user = bytes(&self.user_handle).and_then(|bytes| Uuid::from_slice(&bytes).ok());
        let user = UserId(user.ok_or_else(wrong)?);
        let account = store::account(&shared.grid, user).await?;
        let answered = || {
            let known = account?
                .passkeys
                .into_iter()
                .find(|key| key.id == self.id)?;
            let (client, data) = (bytes(&self.client_data)?, bytes(&self.authenticator_data)?);
            let (signature, key) = (bytes(&self.signature)?, bytes(&known.public_key)?);
            let ceremony = passkey::verify(&client, &data, &signature, (&key, known.algorithm));
            challenged_at(shared, &ceremony.ok()?)
        };
        let challenged_at = answered().ok_or_else(wrong)?;
        let id = self.id;
        Ok((user, Proof::Passkey { id, challenged_at }))
    }
}
