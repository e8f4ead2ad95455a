//! Where a provider's keys come from: its address or a file, fetched at the start, then now and then, and
//! at once when a token names a key that is not known.
//!
//! Bounds: one fetch at a time; for unknown keys not more often than the settings say, so that tokens with
//! made-up keys cost the provider nothing. While the provider is away, the keys that were fetched last go on
//! counting.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use axum::body::Bytes;
use axum::http::Uri;
use jsonwebtoken::Algorithm;
use parking_lot::RwLock;
use tokio::time::Instant;

use super::keys::{Key, KeySet, NoKey};
use super::provider_client::{NoWay, ProviderClient};

/// The keys cannot be used as they are set. Nothing was started; the operator must correct it.
#[derive(Debug, thiserror::Error)]
pub enum KeysError {
    /// Others could change what is fetched on its way.
    #[error("gateway.identity.jwks_url must begin with https://, or http:// on this machine: {0}")]
    Insecure(String),
    /// The system has no list of authorities to check the provider's certificate with.
    #[error("the system's certificate authorities cannot be read: {0}")]
    NoAuthorities(std::io::Error),
    /// The file is not there or is none.
    #[error("gateway.identity.jwks_file: {0}")]
    File(String),
    /// The pages' logins cannot be completed.
    #[error("gateway.identity.login_secret_file: {0}")]
    LoginSecret(String),
}

#[derive(Debug)]
enum KeysAt {
    Web(Box<ProviderClient>, Uri),
    File(PathBuf),
}

/// The keys, and where to fetch them again.
#[derive(Debug)]
pub(crate) struct KeySource {
    place: KeysAt,
    present: RwLock<Option<Arc<KeySet>>>,
    /// When the last fetch began; held during one.
    fetching: tokio::sync::Mutex<Option<Instant>>,
    refresh: Duration,
    refresh_min: Duration,
}

/// Why there is no key for a token.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Missing {
    /// The provider has no such key.
    Unknown,
    /// Its key is for another algorithm.
    OtherAlgorithm,
    /// The provider could not be asked so far.
    NotFetched,
}

impl KeySource {
    /// From the provider's address.
    pub(crate) fn url(
        url: &str,
        (refresh, refresh_min): (Duration, Duration),
    ) -> Result<Self, KeysError> {
        let (client, uri) = ProviderClient::new(url).map_err(|error| match error {
            NoWay::Insecure => KeysError::Insecure(url.to_owned()),
            NoWay::NoAuthorities(error) => KeysError::NoAuthorities(error),
        })?;
        let place = KeysAt::Web(Box::new(client), uri);
        Ok(Self::new(place, None, (refresh, refresh_min)))
    }

    /// From a file, which must be readable now.
    pub(crate) fn file(path: PathBuf, times: (Duration, Duration)) -> Result<Self, KeysError> {
        let unusable = |why: String| KeysError::File(format!("{}: {why}", path.display()));
        let text = std::fs::read(&path).map_err(|error| unusable(error.to_string()))?;
        let keys = KeySet::read(&text).map_err(|error| unusable(error.to_string()))?;
        if keys.len() == 0 {
            return Err(unusable("it has no key that can be used".to_owned()));
        }
        Ok(Self::new(KeysAt::File(path), Some(keys), times))
    }

    fn new(
        place: KeysAt,
        keys: Option<KeySet>,
        (refresh, refresh_min): (Duration, Duration),
    ) -> Self {
        Self {
            place,
            present: RwLock::new(keys.map(Arc::new)),
            fetching: tokio::sync::Mutex::new(None),
            refresh,
            refresh_min,
        }
    }

    /// The key of a token.
    pub(crate) async fn key(&self, id: Option<&str>, algorithm: Algorithm) -> Result<Key, Missing> {
        match self.present_key(id, algorithm) {
            Err(Missing::Unknown | Missing::NotFetched) => {}
            found => return found,
        }
        self.fetch_unless_younger(self.refresh_min).await;
        self.present_key(id, algorithm)
    }

    fn present_key(&self, id: Option<&str>, algorithm: Algorithm) -> Result<Key, Missing> {
        let present = self.present.read();
        let keys = present.as_ref().ok_or(Missing::NotFetched)?;
        match keys.find(id, algorithm) {
            Ok(key) => Ok(key.clone()),
            Err(NoKey::Unknown) => Err(Missing::Unknown),
            Err(NoKey::OtherAlgorithm) => Err(Missing::OtherAlgorithm),
        }
    }

    /// Fetches now and then, for ever; to be spawned.
    pub(crate) async fn keep_fresh(&self) {
        loop {
            self.fetch_unless_younger(self.refresh_min).await;
            tokio::time::sleep(self.refresh).await;
        }
    }

    /// Whoever waits while another fetches finds that it has just been done.
    async fn fetch_unless_younger(&self, age_min: Duration) {
        let mut last = self.fetching.lock().await;
        if last.is_some_and(|last| last.elapsed() < age_min) {
            return;
        }
        *last = Some(Instant::now());
        match self.fetch().await {
            Ok(keys) => {
                metrics::counter!("gateway_identity_key_fetches_total", "result" => "ok")
                    .increment(1);
                *self.present.write() = Some(Arc::new(keys));
            }
            Err(error) => {
                metrics::counter!("gateway_identity_key_fetches_total", "result" => "failed")
                    .increment(1);
                tracing::warn!(
                    error,
                    "the identity provider's keys cannot be fetched; those known go on counting"
                );
            }
        }
    }

    async fn fetch(&self) -> Result<KeySet, String> {
        let text = match &self.place {
            KeysAt::Web(client, uri) => client.get(uri).await?,
            KeysAt::File(path) => {
                let read = tokio::fs::read(path).await;
                read.map(Bytes::from).map_err(|error| error.to_string())?
            }
        };
        let keys = KeySet::read(&text).map_err(|error| error.to_string())?;
        match keys.len() {
            0 => Err("there is no key that can be used".to_owned()),
            _ => Ok(keys),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_come_over_tls_or_from_this_machine() {
        let times = (Duration::from_secs(1), Duration::from_secs(1));
        for good in [
            "http://127.0.0.1:8080/certs",
            "http://localhost/certs",
            "http://[::1]:80/certs",
        ] {
            assert!(KeySource::url(good, times).is_ok(), "{good}");
        }
        for wrong in [
            "http://id.example/certs",
            "http://127.0.0.1.evil.example/",
            "ftp://127.0.0.1/",
            "file:///etc/passwd",
            "certs",
        ] {
            let refused = KeySource::url(wrong, times);
            assert!(matches!(refused, Err(KeysError::Insecure(_))), "{wrong}");
        }
    }
}
