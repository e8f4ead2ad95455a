//! Verifies a token's key, algorithm, signature, issuer, audience and lifetime.
//!
//! There are two trust roots: the configured provider and the grid's own key. A token names its key, and the root
//! that owns the key determines the required issuer, so neither root can impersonate the other. Nor can one tenant
//! of a provider impersonate another.

use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use grid::jobs::Job;
use grid_config::{DefaultRole, IdentitySettings, LoginToken, TokenAlgorithm};
use jsonwebtoken::errors::ErrorKind;
use jsonwebtoken::{Algorithm, DecodingKey, Validation, decode, decode_header};
use processing_unit::units::Role as SdkRole;

use super::claims::{ACCESS_TYPES, Claims, ID_TYPES};
use super::issuers::RestrictedKey;
use super::jwks::{KeySource, KeysError};
use super::keys::NoKey;
use super::own_key::{IdentityPublicKey, OWN_AUDIENCE, OWN_ISSUER, OWN_KEY_PREFIX};
use super::verified::{TokenHash, Verified, VerifiedTokens};
use crate::auth::caller::Caller;
use crate::auth::profile_claims::{ProfileClaims, ProfileClaimsCache};
use crate::auth::roles::{Role, Roles};
use crate::auth::unit_claims::UnitClaims;
use crate::auth::unit_roles::UnitRoleSets;
use crate::failure::{Detail, Failure};
use crate::protocol::code::ErrorCode;

const TOKEN_BYTES_MAX: usize = 16 << 10;
const KEY_ID_BYTES_MAX: usize = 256;
/// The retry delay while the provider's keys are unavailable.
const KEYS_RETRY_AFTER_MS: u64 = 2_000;

/// Why a token or a WebSocket ticket is rejected.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TokenError {
    Malformed,
    Algorithm,
    UnknownKey,
    Signature,
    Expired,
    NotYetValid,
    Issuer,
    Audience,
    /// The token has no audience, and its client is not configured.
    Client,
    /// A required claim is missing or invalid.
    Claims,
    /// The lifetime exceeds `token_life_max_s`.
    TooLong,
    Revoked,
    Ticket,
    /// The provider's keys have not been fetched yet. The client should retry.
    KeysUnavailable,
}

impl TokenError {
    /// The machine-readable reason, for clients and the audit log.
    pub const fn reason(self) -> &'static str {
        match self {
            Self::Malformed => "malformed",
            Self::Algorithm => "algorithm",
            Self::UnknownKey => "unknown_key",
            Self::Signature => "signature",
            Self::Expired => "expired",
            Self::NotYetValid => "not_yet_valid",
            Self::Issuer => "issuer",
            Self::Audience => "audience",
            Self::Claims | Self::Client => "claims",
            Self::TooLong => "life_too_long",
            Self::Revoked => "revoked",
            Self::Ticket => "ticket",
            Self::KeysUnavailable => "keys_away",
        }
    }

    pub fn failure(self) -> Failure {
        let text = match self {
            Self::KeysUnavailable => {
                let text = "tokens cannot be verified now; try again";
                return Failure::retry_after(ErrorCode::Unavailable, text, KEYS_RETRY_AFTER_MS);
            }
            Self::Malformed => "the token is malformed",
            Self::Algorithm => "the token's signature algorithm is not allowed",
            Self::UnknownKey => "the token is signed with a key that is not known",
            Self::Signature => "the token's signature is wrong",
            Self::Expired => "the token has expired; get a new one",
            Self::NotYetValid => "the token is not valid yet",
            Self::Issuer => "the token is from another issuer",
            Self::Audience => "the token is for another audience",
            Self::Client => {
                "a token without `aud` needs an empty gateway.identity.audience, and its `client_id` or `azp` in gateway.identity.client"
            }
            Self::Claims => "the token has missing or invalid claims",
            Self::TooLong => "the token's lifetime is too long",
            Self::Revoked => "the token was revoked; log in again",
            Self::Ticket => "the ticket is unknown here, used or too old; get a new one",
        };
        let reason = self.reason();
        Failure::new(ErrorCode::Unauthenticated, text).with(Detail::Reason { reason })
    }

    pub fn of(kind: &ErrorKind) -> Self {
        match kind {
            ErrorKind::InvalidIssuer => Self::Issuer,
            ErrorKind::InvalidAudience => Self::Audience,
            ErrorKind::InvalidSignature => Self::Signature,
            ErrorKind::InvalidAlgorithm | ErrorKind::InvalidAlgorithmName => Self::Algorithm,
            ErrorKind::MissingRequiredClaim(_)
            | ErrorKind::InvalidClaimFormat(_)
            | ErrorKind::InvalidSubject
            | ErrorKind::Json(_) => Self::Claims,
            _ => Self::Malformed,
        }
    }
}

/// The claims that a trust root's tokens must have, and where their roles are.
#[derive(Debug)]
struct ClaimRules {
    issuers: Vec<String>,
    audience: String,
    /// The clients whose tokens need no `aud`. Empty if an audience is configured: a provider may withhold it to deny access.
    trusted_clients: Vec<String>,
    /// Accepted values of the claim `typ`.
    types: &'static [&'static str],
    roles_claim: String,
    /// The client whose Keycloak roles apply.
    client: String,
    /// The roles that every token of this root gets.
    default_roles: Roles,
}

struct OwnIssuer {
    key_id: String,
    key: DecodingKey,
    rules: ClaimRules,
    /// Set for the guests' key, which may sign only guests' tokens.
    restricted: Option<Arc<dyn RestrictedKey>>,
}

impl std::fmt::Debug for OwnIssuer {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Own({})", self.key_id)
    }
}

#[derive(Debug)]
struct Provider {
    rules: ClaimRules,
    has_tenants: bool,
    /// The values of the claim `amr` (authentication methods) that prove a second factor.
    second_factor_amr: Vec<String>,
    keys: KeySource,
    /// The minute of the last warning about the roles claim, since the Unix epoch.
    warned_minute: AtomicU64,
}

impl Provider {
    fn warn_of_unreadable_roles(&self, caller: &Caller, now_s: u64) {
        let minute = now_s / 60;
        if self.warned_minute.swap(minute, Ordering::Relaxed) != minute {
            tracing::warn!(
                claim = %self.rules.roles_claim,
                user = %caller.user.0,
                "a token's roles cannot be read: set gateway.identity.roles_claim to the name or dotted path of a list of role names"
            );
        }
    }
}

#[derive(Debug)]
pub(crate) struct Verifier {
    /// The grid's own key and the guests' key.
    own: Vec<OwnIssuer>,
    provider: Option<Provider>,
    app_roles: &'static [Role],
    algorithms: Vec<Algorithm>,
    leeway_s: u64,
    life_max_s: u64,
    verified: VerifiedTokens,
    pub(crate) profile_claims: ProfileClaimsCache,
}

impl ClaimRules {
    fn own() -> Self {
        Self {
            issuers: vec![OWN_ISSUER.to_owned()],
            audience: OWN_AUDIENCE.to_owned(),
            trusted_clients: Vec::new(),
            types: ACCESS_TYPES,
            roles_claim: "roles".to_owned(),
            client: OWN_AUDIENCE.to_owned(),
            default_roles: Roles::default(),
        }
    }

    fn for_provider(settings: &IdentitySettings) -> Self {
        let (audience, types) = match settings.login_token {
            LoginToken::AccessToken => (settings.audience.clone(), ACCESS_TYPES),
            LoginToken::IdToken => (settings.login_client.clone().unwrap_or_default(), ID_TYPES),
        };
        let client = settings.client.as_ref().unwrap_or(&settings.audience);
        let mut default_roles = Roles::default();
        for role in &settings.default_roles {
            default_roles.insert(match role {
                DefaultRole::Bidder => Role::sdk(SdkRole::Bidder),
                DefaultRole::Host => Role::HOST,
            });
        }
        Self {
            issuers: settings.issuers(),
            audience,
            trusted_clients: match (&settings.client, settings.login_token) {
                (Some(names), LoginToken::AccessToken) if settings.audience.is_empty() => {
                    names.split_whitespace().map(str::to_owned).collect()
                }
                _ => Vec::new(),
            },
            types,
            roles_claim: settings.roles_claim.clone(),
            client: client.clone(),
            default_roles,
        }
    }
}

impl Verifier {
    pub(crate) fn new(
        settings: &IdentitySettings,
        own_key: Option<&IdentityPublicKey>,
        restricted: Option<Arc<dyn RestrictedKey>>,
        app_roles: &'static [Role],
    ) -> Result<Self, KeysError> {
        let refresh_intervals = (
            Duration::from_secs(settings.jwks_refresh_s),
            Duration::from_millis(settings.jwks_refresh_min_ms),
        );
        let keys = match (&settings.jwks_url, &settings.jwks_file) {
            (Some(url), _) => Some(KeySource::url(url, refresh_intervals)?),
            (None, Some(path)) => Some(KeySource::file(path.clone(), refresh_intervals)?),
            (None, None) => None,
        };
        let grid_key = own_key.map(|key| (key.clone(), None));
        let restricted = restricted.map(|restricted| (restricted.public(), Some(restricted)));
        let own = grid_key
            .into_iter()
            .chain(restricted)
            .flat_map(|(key, restricted)| {
                key.accepted()
                    .into_iter()
                    .zip(std::iter::repeat(restricted))
            })
            .filter_map(|(own, restricted)| {
                Some(OwnIssuer {
                    key_id: own.id(),
                    key: DecodingKey::from_ed_components(&own.to_string()).ok()?,
                    rules: ClaimRules::own(),
                    restricted,
                })
            });
        Ok(Self {
            own: own.collect(),
            provider: keys.map(|keys| Provider {
                rules: ClaimRules::for_provider(settings),
                has_tenants: !settings.tenants.is_empty(),
                second_factor_amr: settings.second_factor_amr.clone(),
                keys,
                warned_minute: AtomicU64::new(0),
            }),
            app_roles,
            algorithms: settings
                .algorithms
                .iter()
                .map(|algorithm| match algorithm {
                    TokenAlgorithm::RS256 => Algorithm::RS256,
                    TokenAlgorithm::ES256 => Algorithm::ES256,
                    TokenAlgorithm::EdDsa => Algorithm::EdDSA,
                })
                .collect(),
            leeway_s: settings.leeway_s,
            life_max_s: settings.token_life_max_s,
            verified: VerifiedTokens::default(),
            profile_claims: ProfileClaimsCache::default(),
        })
    }

    /// Refreshes the provider's keys periodically. Returns at once if there is no provider.
    pub(crate) async fn keep_refreshing_keys(&self, job: &Job) {
        if let Some(provider) = &self.provider {
            provider.keys.refresh_periodically(job).await;
        }
    }

    /// Verifies a token and returns its caller, with an unspecified IP address.
    pub(crate) async fn verify(
        &self,
        token: &str,
        now_s: u64,
        unit_role_sets: &UnitRoleSets,
        unit_claims: &UnitClaims,
    ) -> Result<Caller, TokenError> {
        if token.len() > TOKEN_BYTES_MAX {
            return Err(TokenError::Malformed);
        }
        let hash = TokenHash::of(token);
        let provider = self.provider.as_ref();
        let keys_version = provider.map_or(0, |provider| provider.keys.version());
        if let Some(cached) = self.verified.get(hash, now_s, keys_version) {
            if let Some(profile) = &cached.profile {
                self.profile_claims.insert(cached.caller.user, profile);
            }
            return Ok(cached.caller);
        }
        // Boxed, so that the rarely needed key fetch does not enlarge every request's future.
        let (caller, profile) =
            Box::pin(self.verify_uncached(token, now_s, unit_role_sets, unit_claims)).await?;
        let verified = Verified {
            caller,
            profile,
            valid_s: now_s..caller.expires_at_s.unwrap_or(now_s),
            keys_version,
        };
        self.verified.insert(hash, verified);
        Ok(caller)
    }

    async fn verify_uncached(
        &self,
        token: &str,
        now_s: u64,
        unit_role_sets: &UnitRoleSets,
        unit_claims: &UnitClaims,
    ) -> Result<(Caller, Option<ProfileClaims>), TokenError> {
        let header = decode_header(token).map_err(|error| match error.kind() {
            // The parser rejects unknown algorithms such as `none`.
            ErrorKind::Json(_) => TokenError::Algorithm,
            _ => TokenError::Malformed,
        })?;
        let key_id = header.kid.as_deref();
        if header.crit.is_some() || key_id.is_some_and(|id| id.len() > KEY_ID_BYTES_MAX) {
            return Err(TokenError::Malformed);
        }
        let unit_roles = |claims: &Claims, rules: &ClaimRules| {
            let names = claims.role_names(&rules.roles_claim, &rules.client);
            unit_role_sets.store(names, (now_s, claims.exp))
        };
        let own = self
            .own
            .iter()
            .find(|own| key_id == Some(own.key_id.as_str()));
        if let Some(own) = own {
            if header.alg != Algorithm::EdDSA {
                return Err(TokenError::Algorithm);
            }
            let claims = self.check(token, (&own.key, Algorithm::EdDSA), &own.rules, now_s)?;
            let caller = caller(&claims, &own.rules, self.app_roles);
            let caller = match &own.restricted {
                Some(restricted) if !restricted.may_sign_for(&caller) => Err(TokenError::Claims),
                Some(_) => Ok(caller),
                // The operator issues tokens of the grid's own key, mostly to machines and door scanners.
                None => Ok(Caller {
                    has_second_factor: true,
                    unit_roles: unit_roles(&claims, &own.rules),
                    ..caller
                }),
            };
            return Ok((caller?, None));
        }
        if !self.algorithms.contains(&header.alg) {
            return Err(TokenError::Algorithm);
        }
        let provider = self.provider.as_ref().ok_or(TokenError::UnknownKey)?;
        let key = provider.keys.key(key_id, header.alg).await;
        let key = key.map_err(|missing| match missing {
            NoKey::Unknown => TokenError::UnknownKey,
            NoKey::OtherAlgorithm => TokenError::Algorithm,
            // No fetch will bring back a key that the grid has withdrawn.
            NoKey::NotFetched if key_id.is_some_and(|id| id.starts_with(OWN_KEY_PREFIX)) => {
                TokenError::UnknownKey
            }
            NoKey::NotFetched => TokenError::KeysUnavailable,
        })?;
        let rules = &provider.rules;
        let claims = self.check(token, (&key.decoding, key.algorithm), rules, now_s)?;
        if provider.has_tenants && !key.may_sign_for(&claims.iss) {
            return Err(TokenError::Issuer);
        }
        let mut caller = caller(&claims, rules, self.app_roles);
        caller.has_second_factor = claims.has_method(&provider.second_factor_amr);
        caller.unit_roles = unit_roles(&claims, rules);
        caller.unit_claims = unit_claims.store(|name| claims.get(name), (now_s, claims.exp));
        if claims.has_unreadable_roles(&rules.roles_claim) {
            provider.warn_of_unreadable_roles(&caller, now_s);
        }
        let profile = self.profile_claims.remember(caller.user, claims.others());
        Ok((caller, profile))
    }

    fn check(
        &self,
        token: &str,
        (key, algorithm): (&DecodingKey, Algorithm),
        rules: &ClaimRules,
        now_s: u64,
    ) -> Result<Claims, TokenError> {
        let mut validation = Validation::new(algorithm);
        // The library would use the machine's clock.
        validation.validate_exp = false;
        validation.set_issuer(&rules.issuers);
        validation.set_audience(&[&rules.audience]);
        validation.set_required_spec_claims(&["exp", "iss", "sub"]);
        let claims = decode::<Claims>(token, key, &validation)
            .map_err(|error| TokenError::of(error.kind()))?
            .claims;
        if claims.exp < now_s.saturating_sub(self.leeway_s) {
            return Err(TokenError::Expired);
        }
        if rules.audience.is_empty() || !claims.has_audience() {
            let client = claims.client_without_audience().ok_or(TokenError::Claims)?;
            if !rules.trusted_clients.iter().any(|one| one == client) {
                return Err(TokenError::Client);
            }
        }
        if claims.sub.is_empty() || !claims.has_type(rules.types) {
            return Err(TokenError::Claims);
        }
        if claims.valid_from_s().ok_or(TokenError::Claims)? > now_s.saturating_add(self.leeway_s) {
            return Err(TokenError::NotYetValid);
        }
        if claims.exp.saturating_sub(claims.iat) > self.life_max_s {
            return Err(TokenError::TooLong);
        }
        Ok(claims)
    }
}

/// The caller of a token, with an unspecified IP address.
fn caller(claims: &Claims, rules: &ClaimRules, app_roles: &[Role]) -> Caller {
    let names = claims.role_names(&rules.roles_claim, &rules.client);
    Caller::known(
        claims.user(),
        Roles::of(names, app_roles).and(rules.default_roles),
        claims.iat,
        Some(claims.exp),
        IpAddr::V4(Ipv4Addr::UNSPECIFIED),
    )
}
