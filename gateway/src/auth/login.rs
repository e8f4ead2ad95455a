//! The login options that `GET /v1/login` returns to pages and other clients. They are public, and constant
//! while the gateway runs.

use std::collections::BTreeMap;

use grid_config::{IdentitySettings, LoginToken};
use serde::Serialize;

use super::tokens::own_key::IdentityPublicKey;

/// The route at which the gateway fetches tokens for pages, if the client has a secret.
const OWN_TOKEN_ENDPOINT: &str = "/v1/login/tokens";

/// How the gateway authenticates callers.
#[derive(Clone, Debug)]
pub enum Mode {
    /// Callers name themselves. Allowed only on a loopback address.
    Trusted,
    /// Callers present a token, signed by the configured provider or by the grid's own key.
    Token {
        /// The public half of the grid's own key. Without it, tokens of that key are rejected.
        own_key: Option<IdentityPublicKey>,
    },
}

/// The information that a client needs before it has a token.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Login {
    /// `trusted`: callers name themselves without a login. `token`: callers present a token.
    mode: &'static str,
    /// Whether anonymous callers may read public entities.
    guests_may_watch: bool,
    /// Whether people may buy seats without an account; see `POST /v1/guests`.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    guests_may_buy: bool,
    /// The identity provider; absent if there is none, or if pages are not to use it.
    #[serde(skip_serializing_if = "Option::is_none")]
    provider: Option<LoginProvider>,
}

/// An OpenID Connect provider, for the authorization code flow with PKCE.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(crate) struct LoginProvider {
    issuer: String,
    client_id: String,
    scope: String,
    /// The base URL of the discovery document, if it differs from the issuer.
    #[serde(skip_serializing_if = "Option::is_none")]
    url: Option<String>,
    /// Extra parameters of the authorization request.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    parameters: BTreeMap<String, String>,
    /// Which of the provider's tokens to send to the gateway, if not the access token.
    #[serde(skip_serializing_if = "Option::is_none")]
    token: Option<LoginToken>,
    /// The token endpoint, if it is not the provider's.
    #[serde(skip_serializing_if = "Option::is_none")]
    token_endpoint: Option<&'static str>,
    #[serde(skip)]
    origin: String,
}

impl Login {
    pub fn new(mode: &Mode, settings: &IdentitySettings, guests_may_buy: bool) -> Self {
        let Mode::Token { .. } = mode else {
            return Self {
                mode: "trusted",
                guests_may_watch: true,
                guests_may_buy: false,
                provider: None,
            };
        };
        let client_id = settings.login_client.clone();
        let issuer_and_origin = settings.issuer.clone().zip(settings.login_origin());
        Self {
            mode: "token",

            guests_may_watch: settings.guests_may_watch,
            guests_may_buy,
            provider: client_id
                .zip(issuer_and_origin)
                .map(|(client_id, (issuer, origin))| LoginProvider {
                    issuer,
                    client_id,
                    scope: settings.login_scope.clone(),
                    url: settings.login_url.clone(),
                    parameters: settings.login_parameters.clone(),
                    token: Some(settings.login_token)
                        .filter(|token| *token != LoginToken::AccessToken),
                    token_endpoint: settings
                        .login_secret_file
                        .as_ref()
                        .map(|_| OWN_TOKEN_ENDPOINT),
                    origin,
                }),
        }
    }

    /// The only other origin that pages may connect to, such as `https://id.example`.
    pub fn provider_origin(&self) -> Option<&str> {
        let provider = self.provider.as_ref()?;
        Some(&provider.origin)
    }
}
