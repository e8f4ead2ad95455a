//! The pages' OAuth client, if it has a secret. Some providers, such as Google, issue tokens only to confidential
//! clients. A page cannot keep a secret, so the gateway fetches the tokens for it.
//!
//! The page sends a one-time authorization code with its PKCE verifier, or a refresh token. The gateway adds the
//! secret, relays the response, and stores nothing.
//!
//! Concurrent requests are limited; further ones get `overloaded`.

use axum::body::Bytes;
use axum::http::{Request, StatusCode, Uri, header};
use grid_config::{IdentitySettings, Reloading};
use serde::{Deserialize, Serialize};
use tokio::sync::{OnceCell, Semaphore};

use super::jwks::KeysError;
use super::provider_client::ProviderClient;
use crate::failure::{Detail, Failure};
use crate::protocol::code::ErrorCode;

/// The limit for concurrent requests to the provider.
const REQUESTS_MAX: usize = 256;
/// The retry delay after `overloaded` or `unavailable`.
const RETRY_AFTER_MS: u64 = 2_000;
/// The path of the discovery document, below the provider's URL.
const DISCOVERY_PATH: &str = "/.well-known/openid-configuration";
/// The provider's error codes that mean the user must log in again.
const LOGIN_REQUIRED_ERRORS: [&str; 4] = [
    "invalid_grant",
    "login_required",
    "interaction_required",
    "consent_required",
];

/// The OAuth grant that a page exchanges for tokens.
#[derive(Deserialize, schemars::JsonSchema)]
#[serde(tag = "grant_type", rename_all = "snake_case")]
pub enum Grant {
    AuthorizationCode {
        code: String,
        code_verifier: String,
        redirect_uri: String,
    },
    RefreshToken {
        refresh_token: String,
    },
}

/// The fields of the provider's token response that pages use.
#[derive(Deserialize, Serialize)]
pub(crate) struct ProviderTokens {
    access_token: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    id_token: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    refresh_token: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    expires_in: Option<u64>,
}

/// The provider's error response.
#[derive(Deserialize)]
struct TokenRejection {
    error: String,
    #[serde(default)]
    error_description: String,
}

pub(crate) struct ConfidentialClient {
    id: String,
    secret: Reloading<String>,
    scope: String,
    provider: ProviderClient,
    discovery: Uri,
    /// Cached from the discovery document.
    token_endpoint: OnceCell<Uri>,
    permits: Semaphore,
}

impl std::fmt::Debug for ConfidentialClient {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "ConfidentialClient({})", self.id)
    }
}

impl ConfidentialClient {
    /// `None` where the pages need no secret.
    pub(crate) fn new(settings: &IdentitySettings) -> Result<Option<Self>, KeysError> {
        let (Some(id), Some(path)) = (&settings.login_client, &settings.login_secret_file) else {
            return Ok(None);
        };
        let unusable = |why: String| KeysError::LoginSecret(format!("{}: {why}", path.display()));
        let secret = Reloading::secret(path).map_err(|error| unusable(error.to_string()))?;
        let address = settings.login_url.as_ref().or(settings.issuer.as_ref());
        let address = address.map_or("", |address| address.trim_end_matches('/'));
        let (provider, discovery) = ProviderClient::new(&format!("{address}{DISCOVERY_PATH}"))
            .map_err(|error| unusable(format!("the request to {address} failed: {error}")))?;
        Ok(Some(Self {
            id: id.clone(),
            secret,
            scope: settings.login_scope.clone(),
            provider,
            discovery,
            token_endpoint: OnceCell::new(),
            permits: Semaphore::new(REQUESTS_MAX),
        }))
    }

    /// Exchanges a page's grant for tokens.
    ///
    /// # Errors
    /// `unauthenticated` if the user must log in again; `overloaded` or `unavailable` if a retry may succeed.
    pub(crate) async fn redeem(&self, grant: &Grant) -> Result<ProviderTokens, Failure> {
        let retry_later = |code, text| Failure::retry_after(code, text, RETRY_AFTER_MS);
        let Ok(_permit) = self.permits.try_acquire() else {
            let text = "too many logins are in progress; try again";
            return Err(retry_later(ErrorCode::Overloaded, text));
        };
        let why = match self.request_tokens(grant).await {
            Ok(Ok(tokens)) => return Ok(tokens),
            Ok(Err(rejection)) if LOGIN_REQUIRED_ERRORS.contains(&rejection.error.as_str()) => {
                let text = "the identity provider requires a new login";
                let reason = "login_over";
                return Err(
                    Failure::new(ErrorCode::Unauthenticated, text).with(Detail::Reason { reason })
                );
            }
            Ok(Err(rejection)) => format!("{}: {}", rejection.error, rejection.error_description),
            Err(why) => why,
        };
        tracing::warn!(why, "the token request to the identity provider failed");
        let text = "the identity provider is not issuing tokens now; try again";
        Err(retry_later(ErrorCode::Unavailable, text))
    }

    /// Sends the token request. The outer error means that there was no readable response.
    async fn request_tokens(
        &self,
        grant: &Grant,
    ) -> Result<Result<ProviderTokens, TokenRejection>, String> {
        let endpoint = self
            .token_endpoint
            .get_or_try_init(|| self.find_token_endpoint())
            .await?;
        let request = Request::post(endpoint)
            .header(header::CONTENT_TYPE, "application/x-www-form-urlencoded")
            .header(header::ACCEPT, "application/json")
            .body(self.form(grant))
            .map_err(|error| error.to_string())?;
        let (status, text) = self.provider.send(request).await?;
        let unreadable = |error: serde_json::Error| format!("the answer is {status}: {error}");
        match status {
            StatusCode::OK => serde_json::from_slice(&text).map(Ok).map_err(unreadable),
            _ => serde_json::from_slice(&text).map(Err).map_err(unreadable),
        }
    }

    fn form(&self, grant: &Grant) -> Bytes {
        let mut form = form_urlencoded::Serializer::new(String::new());
        form.append_pair("client_id", &self.id)
            .append_pair("client_secret", &self.secret.get());
        match grant {
            Grant::AuthorizationCode {
                code,
                code_verifier,
                redirect_uri,
            } => form
                .append_pair("grant_type", "authorization_code")
                .append_pair("code", code)
                .append_pair("code_verifier", code_verifier)
                .append_pair("redirect_uri", redirect_uri),
            Grant::RefreshToken { refresh_token } => form
                .append_pair("grant_type", "refresh_token")
                .append_pair("refresh_token", refresh_token)
                .append_pair("scope", &self.scope),
        };
        form.finish().into()
    }

    async fn find_token_endpoint(&self) -> Result<Uri, String> {
        #[derive(Deserialize)]
        struct Discovery {
            token_endpoint: String,
        }
        let text = self.provider.get(&self.discovery).await?;
        let discovery: Discovery = serde_json::from_slice(&text)
            .map_err(|error| format!("the provider's description: {error}"))?;
        let address = discovery.token_endpoint;
        address
            .parse()
            .map_err(|_| format!("the provider's token endpoint is not a valid URL: {address}"))
    }
}
