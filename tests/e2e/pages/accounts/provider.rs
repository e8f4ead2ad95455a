//! Mock OpenID Connect providers, each of which behaves as its vendor's documentation describes. A provider serves a discovery
//! document and a login page, and issues tokens for an authorization code or a refresh token. It validates the client, the redirect
//! URI and PKCE.

use std::collections::BTreeMap;
use std::io::Write as _;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use axum::Router;
use axum::extract::{Query, State};
use axum::http::{StatusCode, Uri, header};
use axum::response::{Html, IntoResponse, Redirect, Response};
use axum::routing::{get, post};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use jsonwebtoken::jwk::Jwk;
use jsonwebtoken::{Algorithm, EncodingKey, Header, encode};
use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use tempfile::NamedTempFile;
use tokio::net::TcpListener;

use crate::pages::ticketing::tickets::MAIL;
use crate::support::person;

const CLIENT: &str = "spacegrid-pages";
const SECRET: &str = "known to the gateway alone";
const API: &str = "https://tickets.example";
const TENANT: &str = "3c0e5b1a-6a51-4c39-9a0e-0d2b7f4e8a11";
const KEY_ID: &str = "ed";
/// Made for tests and used nowhere else.
const KEY: &[u8] = include_bytes!("../../../../apps/api/tests/e2e/keys/ed.pem");
const CODE: &str = "code-1";
/// The required parameters of an authorization request.
const PARAMETERS: [&str; 8] = [
    "client_id",
    "code_challenge",
    "code_challenge_method",
    "nonce",
    "redirect_uri",
    "response_type",
    "scope",
    "state",
];

type Parameters = BTreeMap<String, String>;

/// The vendor that a provider imitates.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    Keycloak,
    /// Access tokens are opaque unless an audience was requested. A refresh token is single-use: reusing it ends the login.
    Auth0,
    /// Users of several tenants log in at one URL. A refresh must name the API again.
    Entra,
    /// Access tokens are valid only at Google. Pages cannot get tokens: the token endpoint has another address, and needs a client
    /// secret.
    Google,
}

pub(crate) struct Provider {
    kind: Kind,
    /// `http://127.0.0.1:…`
    address: String,
    /// The base URL of the discovery document and the endpoints.
    pub(crate) base_url: String,
    token_endpoint: String,
    secret: NamedTempFile,
    /// The lifetime of access tokens.
    token_ttl_s: u64,
    /// The parameters of the last authorization request.
    auth_request: std::sync::Mutex<Parameters>,
    /// Whether access tokens have an audience.
    has_audience: AtomicBool,
    refreshes: AtomicU64,
    /// Whether a refresh token was reused.
    is_revoked: AtomicBool,
}

fn key() -> EncodingKey {
    EncodingKey::from_ed_pem(KEY).expect("a key")
}

/// An `invalid_grant` error with CORS headers.
fn invalid_grant() -> Response {
    let body = json!({"error": "invalid_grant"}).to_string();
    (StatusCode::BAD_REQUEST, cors_headers(), body).into_response()
}

/// CORS headers that allow any origin, as providers do for public clients.
fn cors_headers() -> [(header::HeaderName, &'static str); 2] {
    [
        (header::ACCESS_CONTROL_ALLOW_ORIGIN, "*"),
        (header::CONTENT_TYPE, "application/json"),
    ]
}

async fn listen() -> (TcpListener, String) {
    let listener = TcpListener::bind("127.0.0.1:0").await;
    let listener = listener.expect("a free port");
    let address = format!("http://{}", listener.local_addr().expect("bound"));
    (listener, address)
}

impl Provider {
    pub(crate) async fn start(kind: Kind, token_ttl_s: u64) -> Arc<Self> {
        let (listener, address) = listen().await;
        let (other_listener, other_address) = listen().await;
        let path = match kind {
            Kind::Keycloak => "/realms/tickets",
            Kind::Entra => "/organizations/v2.0",
            Kind::Auth0 | Kind::Google => "",
        };
        let base_url = format!("{address}{path}");
        let token_endpoint = match kind {
            Kind::Google => format!("{other_address}/token"),
            _ => format!("{base_url}/token"),
        };
        let mut secret = NamedTempFile::new().expect("a file");
        writeln!(secret, "{SECRET}").expect("written");
        let provider = Arc::new(Self {
            kind,
            address,
            base_url,
            token_endpoint,
            secret,
            token_ttl_s,
            auth_request: std::sync::Mutex::default(),
            has_audience: AtomicBool::new(false),
            refreshes: AtomicU64::new(0),
            is_revoked: AtomicBool::new(false),
        });
        let routes = Router::new()
            .route("/.well-known/openid-configuration", get(describe))
            .route("/authorize", get(authorize))
            .route("/token", post(token))
            .route("/logout", get(logout))
            .route("/certs", get(certs));
        let router = match path {
            "" => routes.clone(),
            path => Router::new().nest(path, routes.clone()),
        };
        for (listener, router) in [(listener, router), (other_listener, routes)] {
            let router = router.with_state(Arc::clone(&provider));
            tokio::spawn(async move { axum::serve(listener, router).await });
        }
        provider
    }

    /// The issuer in the discovery document.
    fn described_issuer(&self) -> String {
        match self.kind {
            Kind::Keycloak | Kind::Google => self.base_url.clone(),
            Kind::Auth0 => format!("{}/", self.base_url),
            Kind::Entra => format!("{}/{{tenantid}}/v2.0", self.address),
        }
    }

    fn scope(&self) -> &'static str {
        match self.kind {
            Kind::Keycloak => "openid",
            Kind::Auth0 => "openid profile offline_access",
            Kind::Entra => "openid profile offline_access api://spacegrid/.default",
            Kind::Google => "openid profile",
        }
    }

    /// The settings of a grid that trusts this provider.
    pub(crate) fn settings(&self) -> String {
        let own = match self.kind {
            Kind::Keycloak => String::new(),
            Kind::Auth0 => format!(
                "audience = \"{API}\"\nroles_claim = \"{API}/roles\"\nlogin_parameters = {{ audience = \"{API}\" }}\n"
            ),
            Kind::Entra => format!(
                "tenants = [\"{TENANT}\"]\naudience = \"{API}\"\nlogin_url = \"{}\"\n",
                self.base_url
            ),
            Kind::Google => format!(
                "default_roles = [\"bidder\"]\nlogin_token = \"id_token\"\nlogin_secret_file = \"{}\"\n\
                 login_parameters = {{ access_type = \"offline\" }}\n",
                self.secret.path().display()
            ),
        };
        format!(
            "[gateway.identity]\nmode = \"token\"\nbuyers_may_confirm = true\nissuer = \"{}\"\njwks_url = \"{}/certs\"\n\
             login_client = \"{CLIENT}\"\nlogin_scope = \"{}\"\n{own}",
            self.described_issuer(),
            self.base_url,
            self.scope()
        )
    }

    pub(crate) fn refreshes(&self) -> u64 {
        self.refreshes.load(Ordering::SeqCst)
    }

    /// Whether the provider has ended a login because a refresh token was reused.
    pub(crate) fn is_revoked(&self) -> bool {
        self.is_revoked.load(Ordering::SeqCst)
    }

    fn sign(&self, mut claims: Value) -> String {
        let now_s = jiff::Timestamp::now().as_second();
        claims["iss"] = json!(self.described_issuer().replace("{tenantid}", TENANT));
        claims["sub"] = match self.kind {
            Kind::Keycloak => json!(person(70)),
            _ => json!("anna|70"),
        };
        claims["iat"] = json!(now_s);
        claims["exp"] = json!(now_s + i64::try_from(self.token_ttl_s).expect("short"));
        let mut header = Header::new(Algorithm::EdDSA);
        header.kid = Some(KEY_ID.to_owned());
        encode(&header, &claims, &key()).expect("a token")
    }

    fn access_token(&self) -> String {
        let roles = json!(["bidder"]);
        match self.kind {
            Kind::Keycloak => self
                .sign(json!({"aud": "spacegrid", "typ": "Bearer", "roles": roles,
                                 "email": MAIL, "email_verified": true})),
            Kind::Auth0 if self.has_audience.load(Ordering::SeqCst) => {
                let userinfo = format!("{}/userinfo", self.address);
                self.sign(json!({"aud": [API, userinfo], "https://tickets.example/roles": roles}))
            }
            Kind::Entra => self.sign(json!({"aud": API, "ver": "2.0", "roles": roles})),
            Kind::Auth0 | Kind::Google => "it-says-nothing-to-others".to_owned(),
        }
    }

    fn tokens(&self, nonce: Option<&String>) -> Response {
        let number = match self.kind {
            Kind::Auth0 => self.refreshes(),
            _ => 0,
        };
        let mut answer = json!({
            "access_token": self.access_token(), "token_type": "Bearer", "expires_in": self.token_ttl_s,
            "refresh_token": format!("refresh-{number}")
        });
        if nonce.is_some() || self.kind == Kind::Google {
            let about = json!({"aud": CLIENT, "nonce": nonce, "name": "Anna"});
            answer["id_token"] = json!(self.sign(about));
        }
        (cors_headers(), answer.to_string()).into_response()
    }

    /// Whether a refresh token is valid.
    fn accepts_refresh(&self, form: &Parameters) -> bool {
        let is = |name: &str, value: &str| form.get(name).is_some_and(|given| given == value);
        match self.kind {
            Kind::Auth0 => {
                if !is("refresh_token", &format!("refresh-{}", self.refreshes())) {
                    self.is_revoked.store(true, Ordering::SeqCst);
                }
                !self.is_revoked()
            }
            Kind::Entra => is("refresh_token", "refresh-0") && is("scope", self.scope()),
            Kind::Keycloak | Kind::Google => is("refresh_token", "refresh-0"),
        }
    }
}

async fn describe(State(provider): State<Arc<Provider>>) -> Response {
    let base_url = &provider.base_url;
    let body = json!({
        "issuer": provider.described_issuer(),
        "authorization_endpoint": format!("{base_url}/authorize"),
        "token_endpoint": provider.token_endpoint,
        "end_session_endpoint": format!("{base_url}/logout"),
        "jwks_uri": format!("{base_url}/certs")
    });
    (cors_headers(), body.to_string()).into_response()
}

/// The provider's login page.
async fn authorize(
    State(provider): State<Arc<Provider>>,
    Query(auth_request): Query<Parameters>,
) -> Result<Html<String>, StatusCode> {
    let is = |name: &str, value: &str| auth_request.get(name).is_some_and(|given| given == value);
    let own = match provider.kind {
        Kind::Auth0 => "audience",
        Kind::Google => "access_type",
        Kind::Keycloak | Kind::Entra => "",
    };
    let is_known = |name: &String| name == own || PARAMETERS.contains(&name.as_str());
    let is_valid = is("client_id", CLIENT)
        && is("response_type", "code")
        && is("code_challenge_method", "S256")
        && is("scope", provider.scope())
        && auth_request.keys().all(is_known);
    let redirect_uri = auth_request.get("redirect_uri").filter(|_| is_valid);
    let redirect_uri = redirect_uri.ok_or(StatusCode::BAD_REQUEST)?;
    let state = auth_request.get("state").ok_or(StatusCode::BAD_REQUEST)?;
    let page = format!(
        "<!doctype html><title>Who is there?</title><link rel=icon href='data:,'>\
         <a id=anna href='{redirect_uri}?code={CODE}&state={state}'>Anna</a> \
         <a id=nobody href='{redirect_uri}?error=access_denied&state={state}'>Nobody</a>"
    );
    provider
        .has_audience
        .store(is("audience", API), Ordering::SeqCst);
    *provider.auth_request.lock().expect("not poisoned") = auth_request;
    Ok(Html(page))
}

async fn token(State(provider): State<Arc<Provider>>, body: String) -> Response {
    let form: Uri = format!("/?{body}").parse().expect("a form");
    let Query(form) = Query::<Parameters>::try_from_uri(&form).expect("a form");
    let value = |name: &str| form.get(name).map_or("", String::as_str);
    let secret = match provider.kind {
        Kind::Google => SECRET,
        _ => "",
    };
    if value("client_id") != CLIENT || value("client_secret") != secret {
        return invalid_grant();
    }
    if value("grant_type") == "refresh_token" {
        if !provider.accepts_refresh(&form) {
            return invalid_grant();
        }
        provider.refreshes.fetch_add(1, Ordering::SeqCst);
        return provider.tokens(None);
    }
    // An authorization code is single-use.
    let auth_request = std::mem::take(&mut *provider.auth_request.lock().expect("not poisoned"));
    let challenge = URL_SAFE_NO_PAD.encode(Sha256::digest(value("code_verifier")));
    let is_valid = value("grant_type") == "authorization_code"
        && value("code") == CODE
        && auth_request.get("redirect_uri").map(String::as_str) == Some(value("redirect_uri"))
        && auth_request.get("code_challenge") == Some(&challenge);
    if is_valid {
        provider.tokens(auth_request.get("nonce"))
    } else {
        invalid_grant()
    }
}

async fn logout(Query(query): Query<Parameters>) -> Result<Redirect, StatusCode> {
    let is_known = query.get("client_id").is_some_and(|name| name == CLIENT);
    let redirect_uri = query.get("post_logout_redirect_uri").filter(|_| is_known);
    redirect_uri
        .map(|redirect_uri| Redirect::to(redirect_uri))
        .ok_or(StatusCode::BAD_REQUEST)
}

async fn certs() -> String {
    let mut key = Jwk::from_encoding_key(&key(), Algorithm::EdDSA).expect("a key");
    key.common.key_id = Some(KEY_ID.to_owned());
    json!({"keys": [key]}).to_string()
}
