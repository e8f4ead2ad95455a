//! How simulated users identify themselves: by their own claim in mode `trusted`, and with `--identity-key` by a token each.
//!
//! Like the TLS options, the choice applies to the whole process.

use std::ffi::OsString;
use std::path::PathBuf;
use std::sync::{Mutex, OnceLock};
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use clap::Args;
use ed25519_dalek::{Signer as _, SigningKey};
use jiff::Timestamp;
use spacegrid_client::Identity;
use uuid::Uuid;
use xxhash_rust::xxh3::xxh3_64;

use crate::api::Api;
use crate::data_dir::parse_secret;
use crate::failure::Failure;
use crate::harness::seeded_rng::SeededRng;

/// A session that lasts longer reconnects with a new token.
const TOKEN_LIFE_S: i64 = 3_600;
/// About 400 MB of tokens. Further users get theirs when they connect.
const PREPARED_USERS_MAX: usize = 1_000_000;

static ISSUER: OnceLock<Issuer> = OnceLock::new();
static PREPARED_USERS: Mutex<Vec<(Uuid, Box<str>)>> = Mutex::new(Vec::new());

#[derive(Debug, Args)]
pub(crate) struct IdentityArgs {
    /// The grid's identity.key, for gateways in mode `token`. Each user gets a token, and towards gateways on loopback also
    /// one of many source addresses
    #[arg(long, global = true, value_name = "FILE")]
    identity_key: Option<PathBuf>,
    /// With --identity-key, resume TLS sessions as returning users do [default: a full handshake for each connection]
    #[arg(long, global = true)]
    resume_tls: bool,
}

/// Signs the same tokens as `grid token issue`. That code is in the gateway, which the load generator does not link.
struct Issuer {
    path: PathBuf,
    resumes_tls: bool,
    key: SigningKey,
    /// The encoded JWT header.
    header: String,
}

impl IdentityArgs {
    /// Applies the flags to this process.
    pub(crate) fn install(self) -> Result<(), Failure> {
        let Some(path) = self.identity_key else {
            return match self.resume_tls {
                true => Err(Failure::Usage(
                    "--resume-tls needs --identity-key".to_owned(),
                )),
                false => Ok(()),
            };
        };
        let unusable = |why: &str| Failure::Usage(format!("{}: {why}", path.display()));
        let text = std::fs::read_to_string(&path).map_err(|error| unusable(&error.to_string()))?;
        let seed = parse_secret(text.trim())
            .ok_or_else(|| unusable("an identity key has 64 hexadecimal digits"))?;
        let key = SigningKey::from_bytes(&seed);
        let id = xxh3_64(key.verifying_key().as_bytes());
        let header = format!(r#"{{"alg":"EdDSA","typ":"JWT","kid":"grid-{id:016x}"}}"#);
        ISSUER.get_or_init(|| Issuer {
            path,
            resumes_tls: self.resume_tls,
            key,
            header: URL_SAFE_NO_PAD.encode(header),
        });
        Ok(())
    }
}

pub(crate) fn uses_tokens() -> bool {
    ISSUER.get().is_some()
}

pub(crate) fn resumes_tls() -> bool {
    ISSUER.get().is_some_and(|issuer| issuer.resumes_tls)
}

/// The flags that give a worker process the same tokens and TLS options.
pub(crate) fn worker_arguments() -> Vec<OsString> {
    let mut arguments = crate::tls::arguments();
    if let Some(issuer) = ISSUER.get() {
        arguments.push("--identity-key".into());
        arguments.push(issuer.path.clone().into());
    }
    if resumes_tls() {
        arguments.push("--resume-tls".into());
    }
    arguments
}

/// `roles` is a JSON array.
fn token(user: Uuid, roles: &str) -> Option<String> {
    let issuer = ISSUER.get()?;
    let now = Timestamp::now().as_second();
    let end = now + TOKEN_LIFE_S;
    let claims = format!(
        r#"{{"iss":"spacegrid","aud":"spacegrid","sub":"{user}","iat":{now},"nbf":{now},"exp":{end},"roles":{roles}}}"#
    );
    let signed = format!("{}.{}", issuer.header, URL_SAFE_NO_PAD.encode(claims));
    let signature = issuer.key.sign(signed.as_bytes()).to_bytes();
    Some(format!("{signed}.{}", URL_SAFE_NO_PAD.encode(signature)))
}

/// A token without a staff role, so that all quotas apply. `None` without `--identity-key`.
pub(crate) fn user_token(user: Uuid) -> Option<String> {
    token(user, r#"["bidder"]"#)
}

/// Signs the tokens of `count` new users before a run, because signing during it takes processor time from the grid. Does
/// nothing if they might expire during the run.
pub(crate) fn prepare_users(count: usize, seed: u64, run: Duration) {
    if run.as_secs() < TOKEN_LIFE_S.unsigned_abs() / 2
        && let Ok(mut users) = PREPARED_USERS.lock()
    {
        let mut sequence = SeededRng::new(seed);
        let signed = std::iter::from_fn(|| {
            let user = sequence.uuid();
            Some((user, Box::<str>::from(user_token(user)?.as_str())))
        });
        *users = signed.take(count.min(PREPARED_USERS_MAX)).collect();
    }
}

/// A new user and their token. The user is `fallback` if no prepared one is left.
pub(crate) fn next_user(fallback: Uuid) -> (Uuid, Option<String>) {
    let prepared = PREPARED_USERS.lock().ok().and_then(|mut users| users.pop());
    match prepared {
        Some((user, token)) => (user, Some(token.into_string())),
        None => (fallback, user_token(fallback)),
    }
}

/// `None` without `--identity-key`.
pub(crate) fn service_token(user: Uuid) -> Option<String> {
    token(user, r#"["service"]"#)
}

/// A token for set-up and checks. `None` without `--identity-key`.
pub(crate) fn manager_token(user: Uuid) -> Option<String> {
    token(user, r#"["manager","host","bidder","cashier"]"#)
}

/// The name and value of the HTTP header that identifies `user`.
pub(crate) fn header(user: Uuid) -> (&'static str, String) {
    match user_token(user) {
        Some(token) => ("authorization", format!("Bearer {token}")),
        None => ("x-user-id", user.to_string()),
    }
}

pub(crate) fn of_client(user: Uuid) -> Identity {
    user_token(user).map_or_else(|| Identity::trusted(user), Identity::token)
}

/// Like [`Api::as_user`], whose requests claim the manager role, but in both modes.
pub(crate) fn api_as(api: &Api, user: Uuid) -> Api {
    api.as_user(user).with_signer(Some(Box::new(manager_token)))
}
