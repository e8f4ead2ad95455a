//! Loads an identity provider's keys (JWKS) from a URL or a file: at startup, periodically, and on demand when a token names
//! an unknown key.
//!
//! Only one fetch runs at a time. On-demand fetches have a configured minimum interval, so that tokens with
//! invented key IDs cannot flood the provider. While the provider is unreachable, the last fetched keys stay
//! valid.

use std::path::PathBuf;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use axum::body::Bytes;
use axum::http::Uri;
use grid::jobs::{Job, JobSpec};
use jsonwebtoken::Algorithm;
use parking_lot::RwLock;
use tokio::time::Instant;

use super::keys::{Key, KeySet, NoKey};
use super::provider_client::{ProviderClient, ProviderUrlError};

/// The longest pause after a failed fetch.
const RETRY_PAUSE_MAX: Duration = Duration::from_secs(60);
/// How often the refresh loop recomputes its delay, which a failed on-demand fetch shortens.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

pub(crate) static JOB: JobSpec = JobSpec::new(
    "identity_keys",
    "fetches the identity provider's keys",
    "check gateway.identity.jwks_url or jwks_file, the provider and the firewall. The cached keys stay in use, and tokens \
     with a newer key are rejected",
);

/// The configured keys cannot be used. The gateway does not start until the operator fixes the settings.
#[derive(Debug, thiserror::Error)]
pub enum KeysError {
    /// The URL is not secure, so the keys could be altered in transit.
    #[error("gateway.identity.jwks_url must begin with https://, or http:// on this machine: {0}")]
    Insecure(String),
    /// The system has no certificate authorities to verify the provider's certificate.
    #[error(transparent)]
    NoAuthorities(std::io::Error),
    /// The file is unreadable or has no usable key.
    #[error("gateway.identity.jwks_file: {0}")]
    File(String),
    /// The client secret or the provider's URL is unusable, so pages cannot complete logins.
    #[error("gateway.identity.login_secret_file: {0}")]
    LoginSecret(String),
}

#[derive(Debug)]
enum KeyLocation {
    Web(Box<ProviderClient>, Uri),
    File(PathBuf),
}

/// The keys, and where to fetch them again.
#[derive(Debug)]
pub(crate) struct KeySource {
    location: KeyLocation,
    cached: RwLock<Option<KeySet>>,
    version: AtomicU64,
    /// When the last fetch began; held during one.
    fetching: tokio::sync::Mutex<Option<Instant>>,
    refresh_interval: Duration,
    refresh_interval_min: Duration,
    /// Set by the periodic refresh. Fetches on demand report to it too.
    job: OnceLock<Job>,
}

impl KeySource {
    /// A source that fetches from the provider's URL. `refresh_intervals` has the periodic and the minimum interval.
    pub(crate) fn url(
        url: &str,
        refresh_intervals: (Duration, Duration),
    ) -> Result<Self, KeysError> {
        let (client, uri) = ProviderClient::new(url).map_err(|error| match error {
            ProviderUrlError::Insecure => KeysError::Insecure(url.to_owned()),
            ProviderUrlError::NoAuthorities(error) => KeysError::NoAuthorities(error),
        })?;
        let location = KeyLocation::Web(Box::new(client), uri);
        Ok(Self::new(location, None, refresh_intervals))
    }

    /// A source that reads a file, which must be readable now.
    pub(crate) fn file(
        path: PathBuf,
        refresh_intervals: (Duration, Duration),
    ) -> Result<Self, KeysError> {
        let unusable = |why: String| KeysError::File(format!("{}: {why}", path.display()));
        let text = std::fs::read(&path).map_err(|error| unusable(error.to_string()))?;
        let keys = KeySet::read(&text).map_err(|error| unusable(error.to_string()))?;
        if keys.len() == 0 {
            return Err(unusable("it has no key that can be used".to_owned()));
        }
        Ok(Self::new(
            KeyLocation::File(path),
            Some(keys),
            refresh_intervals,
        ))
    }

    fn new(
        location: KeyLocation,
        keys: Option<KeySet>,
        (refresh_interval, refresh_interval_min): (Duration, Duration),
    ) -> Self {
        Self {
            location,
            cached: RwLock::new(keys),
            version: AtomicU64::new(0),
            fetching: tokio::sync::Mutex::new(None),
            refresh_interval,
            refresh_interval_min,
            job: OnceLock::new(),
        }
    }

    /// Rises after each successful fetch, which may have withdrawn a key.
    pub(crate) fn version(&self) -> u64 {
        self.version.load(Ordering::Acquire)
    }

    /// Finds a token's key, and refetches the keys if it is unknown.
    pub(crate) async fn key(&self, id: Option<&str>, algorithm: Algorithm) -> Result<Key, NoKey> {
        match self.cached_key(id, algorithm) {
            Err(NoKey::Unknown | NoKey::NotFetched) => {}
            found => return found,
        }
        self.fetch_unless_recent(self.refresh_interval_min).await;
        self.cached_key(id, algorithm)
    }

    fn cached_key(&self, id: Option<&str>, algorithm: Algorithm) -> Result<Key, NoKey> {
        let cached = self.cached.read();
        let keys = cached.as_ref().ok_or(NoKey::NotFetched)?;
        keys.find(id, algorithm).cloned()
    }

    /// Refetches the keys periodically. Never returns, so spawn it.
    pub(crate) async fn refresh_periodically(&self, job: &Job) {
        let job = self.job.get_or_init(|| job.clone());
        let retry_max = self.refresh_interval.min(RETRY_PAUSE_MAX);
        loop {
            self.fetch_unless_recent(self.refresh_interval_min).await;
            let fetched_at = Instant::now();
            while fetched_at.elapsed() < job.retry_pause(retry_max).unwrap_or(self.refresh_interval)
            {
                tokio::time::sleep(CHECK_INTERVAL).await;
            }
        }
    }

    /// Skips the fetch if the last one is recent, as it is for a task that waited for another's fetch.
    async fn fetch_unless_recent(&self, age_min: Duration) {
        let mut last = self.fetching.lock().await;
        if last.is_some_and(|last| last.elapsed() < age_min) {
            return;
        }
        *last = Some(Instant::now());
        let fetched = self.fetch().await;
        let result = if fetched.is_ok() { "ok" } else { "failed" };
        metrics::counter!("gateway_identity_key_fetches_total", "result" => result).increment(1);
        let stored = fetched.map(|keys| {
            *self.cached.write() = Some(keys);
            self.version.fetch_add(1, Ordering::Release);
        });
        if let Some(job) = self.job.get() {
            job.report(stored);
        }
    }

    async fn fetch(&self) -> Result<KeySet, String> {
        let text = match &self.location {
            KeyLocation::Web(client, uri) => client.get(uri).await?,
            KeyLocation::File(path) => {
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
        let refresh_intervals = (Duration::from_secs(1), Duration::from_secs(1));
        for good in [
            "http://127.0.0.1:8080/certs",
            "http://localhost/certs",
            "http://[::1]:80/certs",
        ] {
            assert!(KeySource::url(good, refresh_intervals).is_ok(), "{good}");
        }
        for wrong in [
            "http://id.example/certs",
            "http://127.0.0.1.evil.example/",
            "ftp://127.0.0.1/",
            "file:///etc/passwd",
            "certs",
        ] {
            let refused = KeySource::url(wrong, refresh_intervals);
            assert!(matches!(refused, Err(KeysError::Insecure(_))), "{wrong}");
        }
    }
}
