//! Answers MediaMTX's authentication requests, which it sends for each stream, playlist, segment and clip.

use std::collections::BTreeMap;

use axum::extract::State;
use axum::http::StatusCode;
use axum::routing::post;
use axum::{Json, Router};
use futures_util::{StreamExt, stream};
use jiff::Timestamp;
use serde::Deserialize;
use serde_json::json;
use tokio::net::TcpListener;
use tokio::sync::{Mutex, Semaphore, mpsc, oneshot};

use super::ring_of;
use crate::api::Api;
use crate::failure::Failure;

/// The longest clip, in seconds.
const CLIP_S_MAX: f64 = 900.0;
const KEY_BYTES_MAX: usize = 256;
/// The most viewers' keys that are cached. A ring has one a day. A full cache is emptied.
const CACHED_KEYS_MAX: usize = 10_000;
/// The most checks in flight at the gateways, separately for viewers and for publishers. Further clients are rejected.
const CHECKS_MAX: usize = 64;

/// The fields of MediaMTX's request that matter here.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct Attempt {
    action: String,
    path: String,
    query: String,
}

impl Attempt {
    fn parameters(&self, name: &str) -> impl Iterator<Item = String> {
        let pairs = form_urlencoded::parse(self.query.as_bytes());
        pairs
            .filter(move |(key, _)| key == name)
            .map(|(_, value)| value.into_owned())
    }

    /// `None` for an action that no key allows.
    fn is_publishing(&self) -> Option<bool> {
        let is_short = |seconds: String| {
            seconds
                .parse()
                .is_ok_and(|seconds: f64| seconds <= CLIP_S_MAX)
        };
        match self.action.as_str() {
            "publish" => Some(true),
            "read" => Some(false),
            "playback" => self.parameters("duration").all(is_short).then_some(false),
            _ => None,
        }
    }
}

#[derive(Deserialize)]
struct Checked {
    expires_at: Timestamp,
}

struct Access<'a> {
    api: &'a Api,
    /// The expiry of viewers' keys, by stream and key. With it, viewers cost the gateways nothing, and outlast their failure.
    cache: Mutex<BTreeMap<(String, String), Timestamp>>,
    viewer_checks: Semaphore,
    publisher_checks: Semaphore,
}

impl Access<'_> {
    async fn allow(&self, attempt: Attempt) -> Option<()> {
        let (sale_id, ring) = ring_of(&attempt.path)?;
        let publish = attempt.is_publishing()?;
        let key = attempt
            .parameters("key")
            .next()
            .filter(|key| key.len() <= KEY_BYTES_MAX)?;
        let entry = (attempt.path, key);
        if !publish && let Some(expires_at) = self.cache.lock().await.get(&entry) {
            return (Timestamp::now() < *expires_at).then_some(());
        }
        let checks = if publish {
            &self.publisher_checks
        } else {
            &self.viewer_checks
        };
        let _permit = checks.try_acquire().ok()?;
        let body = json!({"sale_id": sale_id, "ring": ring, "key": entry.1, "publish": publish});
        let checked = self
            .api
            .post::<Checked>("/v1/saleroom/check-video-key", &body, None)
            .await;
        let checked = checked.inspect_err(|error| match error.downcast_ref() {
            Some(Failure::Refused { .. }) => {
                tracing::info!(%sale_id, "a video key is rejected: {error:#}")
            }
            _ => tracing::warn!(%sale_id, "a video key cannot be checked: {error:#}"),
        });
        let expires_at = checked.ok()?.expires_at;
        if !publish {
            let mut cache = self.cache.lock().await;
            if cache.len() >= CACHED_KEYS_MAX {
                cache.clear();
            }
            cache.insert(entry, expires_at);
        }
        Some(())
    }
}

type Question = (Attempt, oneshot::Sender<bool>);

async fn answer(
    State(questions): State<mpsc::Sender<Question>>,
    Json(attempt): Json<Attempt>,
) -> StatusCode {
    let (reply, is_allowed) = oneshot::channel();
    if questions.send((attempt, reply)).await.is_ok() && is_allowed.await == Ok(true) {
        StatusCode::NO_CONTENT
    } else {
        StatusCode::UNAUTHORIZED
    }
}

/// Returns only if the listener fails.
pub(super) async fn serve(listener: TcpListener, api: &Api) -> anyhow::Error {
    let access = &Access {
        api,
        cache: Mutex::default(),
        viewer_checks: Semaphore::new(CHECKS_MAX),
        publisher_checks: Semaphore::new(CHECKS_MAX),
    };
    // The futures of `Api` are not `Send`, so the handlers pass their requests to this task.
    let (sender, mut questions) = mpsc::channel::<Question>(CHECKS_MAX);
    let answers = stream::poll_fn(|context| questions.poll_recv(context)).for_each_concurrent(
        None,
        |(attempt, reply)| async move {
            // MediaMTX may have given up meanwhile.
            reply.send(access.allow(attempt).await.is_some()).ok();
        },
    );
    let router = Router::new().route("/", post(answer)).with_state(sender);
    tokio::select! {
        ended = axum::serve(listener, router) => anyhow::anyhow!("video keys are no longer checked: {ended:?}"),
        () = answers => anyhow::anyhow!("video keys are no longer checked"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_allows_no_long_clip_and_no_other_action() {
        let is_publishing = |action: &str, query: &str| {
            let attempt = Attempt {
                action: action.to_owned(),
                query: query.to_owned(),
                ..Attempt::default()
            };
            attempt.is_publishing()
        };
        assert_eq!(is_publishing("playback", "duration=900"), Some(false));
        for long in [
            "duration=900.5",
            "duration=24h",
            "duration=NaN",
            "duration=1&duration=9000",
            "%64uration=9000",
        ] {
            assert_eq!(is_publishing("playback", long), None, "{long}");
        }
        assert_eq!(is_publishing("api", ""), None);
    }
}
