//! An identity provider for tests: it publishes its keys over HTTP and signs tokens with each algorithm.
//! The keys in `keys/` were made for this and are used nowhere else.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use axum::Router;
use axum::extract::State;
use axum::http::StatusCode;
use axum::routing::get;
use gateway::{IdentityKey, Mode};
use jsonwebtoken::jwk::{Jwk, PublicKeyUse};
use jsonwebtoken::{Algorithm, EncodingKey, Header, encode};
use parking_lot::Mutex;
use serde_json::{Value, json};
use uuid::Uuid;

use crate::harness::Grid;

pub(crate) const ISSUER: &str = "https://id.example/realms/tickets";
const AUDIENCE: &str = "spacegrid";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct TestKey {
    pub(crate) id: &'static str,
    pub(crate) algorithm: Algorithm,
    pem: &'static str,
}

pub(crate) const RSA: TestKey = TestKey {
    id: "rsa-one",
    algorithm: Algorithm::RS256,
    pem: include_str!("../keys/rsa-one.pem"),
};
pub(crate) const RSA_NEXT: TestKey = TestKey {
    id: "rsa-two",
    algorithm: Algorithm::RS256,
    pem: include_str!("../keys/rsa-two.pem"),
};
pub(crate) const EC: TestKey = TestKey {
    id: "ec",
    algorithm: Algorithm::ES256,
    pem: include_str!("../keys/ec.pem"),
};
pub(crate) const ED: TestKey = TestKey {
    id: "ed",
    algorithm: Algorithm::EdDSA,
    pem: include_str!("../keys/ed.pem"),
};

impl TestKey {
    fn private(self) -> EncodingKey {
        // A test may use its keys before its gateway starts.
        gateway::auth::tokens::signatures::verify_with_ring();
        let pem = self.pem.as_bytes();
        match self.algorithm {
            Algorithm::RS256 => EncodingKey::from_rsa_pem(pem),
            Algorithm::ES256 => EncodingKey::from_ec_pem(pem),
            _ => EncodingKey::from_ed_pem(pem),
        }
        .expect("a key")
    }

    pub(crate) fn public(self) -> Jwk {
        let mut key = Jwk::from_encoding_key(&self.private(), self.algorithm).expect("a key");
        key.common.key_id = Some(self.id.to_owned());
        key.common.public_key_use = Some(PublicKeyUse::Signature);
        key
    }

    pub(crate) fn sign(self, claims: &Value) -> String {
        let mut header = Header::new(self.algorithm);
        header.kid = Some(self.id.to_owned());
        encode(&header, claims, &self.private()).expect("a token")
    }

    /// Signs with this key, but puts another key ID in the header.
    pub(crate) fn sign_as(self, id: &str, claims: &Value) -> String {
        let mut header = Header::new(self.algorithm);
        header.kid = Some(id.to_owned());
        encode(&header, claims, &self.private()).expect("a token")
    }
}

pub(crate) fn now_s() -> i64 {
    jiff::Timestamp::now().as_second()
}

/// Valid claims for a user, in Keycloak's format.
pub(crate) fn claims(user: Uuid, roles: &[&str]) -> Value {
    json!({
        "iss": ISSUER, "aud": [AUDIENCE, "account"], "sub": user.to_string(), "typ": "Bearer",
        "iat": now_s(), "exp": now_s() + 300,
        "realm_access": {"roles": roles},
        "resource_access": {"account": {"roles": ["admin"]}}
    })
}

#[derive(Default)]
struct Published {
    keys: Mutex<Vec<Value>>,
    fetches: AtomicUsize,
    is_unavailable: AtomicBool,
}

pub(crate) struct Provider {
    published: Arc<Published>,
    url: String,
}

impl Provider {
    pub(crate) async fn start(keys: &[TestKey]) -> Self {
        let published = Arc::new(Published::default());
        let certs = |State(published): State<Arc<Published>>| async move {
            published.fetches.fetch_add(1, Ordering::SeqCst);
            if published.is_unavailable.load(Ordering::SeqCst) {
                return Err(StatusCode::BAD_GATEWAY);
            }
            Ok(json!({"keys": *published.keys.lock()}).to_string())
        };
        let router = Router::new()
            .route("/certs", get(certs))
            .with_state(Arc::clone(&published));
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0")
            .await
            .expect("a free port");
        let url = format!("http://{}/certs", listener.local_addr().expect("bound"));
        tokio::spawn(async move { axum::serve(listener, router).await });
        let provider = Self { published, url };
        provider.publish(keys);
        provider
    }

    pub(crate) fn publish(&self, keys: &[TestKey]) {
        *self.published.keys.lock() = keys.iter().map(|key| json!(key.public())).collect();
    }

    /// Publishes keys that each have an `issuer` field.
    pub(crate) fn publish_with_issuers(&self, keys: &[(TestKey, &str)]) {
        let with_issuer = |(key, issuer): &(TestKey, &str)| {
            let mut document = json!(key.public());
            document["issuer"] = json!(issuer);
            document
        };
        *self.published.keys.lock() = keys.iter().map(with_issuer).collect();
    }

    pub(crate) fn set_unavailable(&self, is_unavailable: bool) {
        self.published
            .is_unavailable
            .store(is_unavailable, Ordering::SeqCst);
    }

    pub(crate) fn fetches(&self) -> usize {
        self.published.fetches.load(Ordering::SeqCst)
    }

    /// Starts a grid that trusts this provider.
    pub(crate) async fn grid(
        &self,
        change: impl FnOnce(&mut grid_config::IdentitySettings),
    ) -> Grid {
        let own_key = Some(own_key().public());
        Grid::in_mode(Mode::Token { own_key }, |settings| {
            let identity = &mut settings.identity;
            identity.issuer = Some(ISSUER.to_owned());
            identity.jwks_url = Some(self.url.clone());
            identity.leeway_s = 0;
            change(identity);
        })
        .await
    }
}

/// The grid's own key.
pub(crate) fn own_key() -> IdentityKey {
    IdentityKey::from_seed(&[9; 32])
}

/// The value of an `Authorization` header.
pub(crate) fn bearer(token: &str) -> String {
    format!("Bearer {token}")
}
