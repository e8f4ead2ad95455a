//! Answers MediaMTX's authentication requests, which it sends for each stream, playlist, segment and clip.

use std::collections::BTreeMap;
use std::str::FromStr;
use std::time::Duration;

use axum::extract::State;
use axum::http::StatusCode;
use axum::routing::post;
use axum::{Json, Router};
use cli_shared::api::Api;
use cli_shared::failure::Failure;
use futures_util::{StreamExt, stream};
use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use serde_json::json;
use tokio::net::TcpListener;
use tokio::sync::{Mutex, Semaphore, mpsc, oneshot};

use super::streams::Streams;
use super::{PLACEHOLDER_PARAMETER, ring_of};

/// The longest clip, in seconds.
const CLIP_S_MAX: f64 = 900.0;
const KEY_BYTES_MAX: usize = 256;
/// The most viewers' keys that are cached. A ring has one a day. A full cache is emptied.
const CACHED_KEYS_MAX: usize = 10_000;
/// The most checks in flight at the gateways, separately for viewers, publishers and clips. Further clients are rejected.
const CHECKS_MAX: usize = 64;

/// The fields of MediaMTX's request that matter here.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct Attempt {
    action: String,
    path: String,
    query: String,
    protocol: String,
    password: String,
    /// The session or connection.
    id: Option<String>,
}

impl Attempt {
    fn parameters(&self, name: &str) -> impl Iterator<Item = String> {
        let pairs = form_urlencoded::parse(self.query.as_bytes());
        pairs
            .filter(move |(key, _)| key == name)
            .map(|(_, value)| value.into_owned())
    }

    /// `None` if the parameter is missing, or repeated: MediaMTX might then use another value than the checked one.
    fn single_parameter<T: FromStr>(&self, name: &str) -> Option<T> {
        let mut values = self.parameters(name);
        let value = values.next()?.parse().ok();
        value.filter(|_| values.next().is_none())
    }

    fn clip(&self) -> Option<Clip> {
        let seconds = self.single_parameter("duration");
        let seconds: f64 = seconds.filter(|seconds| (0.0..=CLIP_S_MAX).contains(seconds))?;
        let start: Timestamp = self.single_parameter("start")?;
        let end = start.checked_add(Duration::from_secs_f64(seconds)).ok()?;
        let whole_ms = |at: Timestamp| Timestamp::from_millisecond(at.as_millisecond()).ok();
        Some(Clip {
            from: whole_ms(start)?,
            to: whole_ms(end)?,
            lot: self.single_parameter("lot"),
        })
    }

    /// `None` for an action that no key allows.
    fn purpose(&self) -> Option<Purpose> {
        match self.action.as_str() {
            "publish" => Some(Purpose::Publish),
            "read" => Some(Purpose::Watch),
            // Without a duration, MediaMTX only lists the times that it has recorded.
            "playback" if self.parameters("duration").next().is_none() => Some(Purpose::Watch),
            "playback" => self.clip().map(Purpose::Replay),
            _ => None,
        }
    }

    /// Requests for a player's page or for ICE servers have no ID.
    fn counts_as_viewer(&self) -> bool {
        self.action == "read" && self.protocol != "hls" && self.id.is_some()
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
struct Clip {
    from: Timestamp,
    to: Timestamp,
    lot: Option<u32>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Purpose {
    Publish,
    Watch,
    Replay(Clip),
}

#[derive(Deserialize)]
struct Checked {
    expires_at: Timestamp,
}

struct Access<'a> {
    api: &'a Api,
    streams: &'a Streams,
    /// The expiry of viewers' keys, by stream and key. With it, viewers cost the gateways nothing, and outlast their failure.
    cache: Mutex<BTreeMap<(String, String), Timestamp>>,
    viewer_checks: Semaphore,
    publisher_checks: Semaphore,
    clip_checks: Semaphore,
}

impl Access<'_> {
    async fn allows(&self, attempt: &Attempt) -> bool {
        if attempt.action == "api" {
            return self.streams.is_own_password(&attempt.password);
        }
        if self.check_key(attempt).await.is_none() {
            return false;
        }
        let path = &attempt.path;
        if attempt.action == "publish" && self.streams.is_delivering(path) {
            tracing::info!(path, "a publisher is rejected, because another is on air");
            return false;
        }
        if attempt.action == "publish" && attempt.parameters(PLACEHOLDER_PARAMETER).count() > 0 {
            self.streams.set_placeholder(attempt.id.clone());
        }
        !attempt.counts_as_viewer() || self.streams.admit_viewer(path)
    }

    async fn check_key(&self, attempt: &Attempt) -> Option<()> {
        let (sale_id, ring) = ring_of(&attempt.path)?;
        let purpose = attempt.purpose()?;
        let is_cached = purpose == Purpose::Watch;
        let key = attempt
            .parameters("key")
            .next()
            .filter(|key| key.len() <= KEY_BYTES_MAX)?;
        let entry = (attempt.path.clone(), key);
        if is_cached && let Some(expires_at) = self.cache.lock().await.get(&entry) {
            return (grid::time::now_utc() < *expires_at).then_some(());
        }
        let checks = match purpose {
            Purpose::Publish => &self.publisher_checks,
            Purpose::Watch => &self.viewer_checks,
            Purpose::Replay(_) => &self.clip_checks,
        };
        let _permit = checks.try_acquire().ok()?;
        let publish = purpose == Purpose::Publish;
        let mut body =
            json!({"sale_id": sale_id, "ring": ring, "key": entry.1, "publish": publish});
        if let Purpose::Replay(clip) = purpose {
            body["clip"] = json!(clip);
        }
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
        if is_cached {
            let mut cache = self.cache.lock().await;
            if cache.len() >= CACHED_KEYS_MAX {
                cache.clear();
            }
            cache.insert(entry, expires_at);
        }
        Some(())
    }
}

type AccessRequest = (Attempt, oneshot::Sender<bool>);

async fn answer(
    State(requests): State<mpsc::Sender<AccessRequest>>,
    Json(attempt): Json<Attempt>,
) -> StatusCode {
    let (reply, is_allowed) = oneshot::channel();
    if requests.send((attempt, reply)).await.is_ok() && is_allowed.await == Ok(true) {
        StatusCode::NO_CONTENT
    } else {
        StatusCode::UNAUTHORIZED
    }
}

/// Returns only if the listener fails.
pub(super) async fn serve(listener: TcpListener, api: &Api, streams: &Streams) -> anyhow::Error {
    let access = &Access {
        api,
        streams,
        cache: Mutex::default(),
        viewer_checks: Semaphore::new(CHECKS_MAX),
        publisher_checks: Semaphore::new(CHECKS_MAX),
        clip_checks: Semaphore::new(CHECKS_MAX),
    };
    // The futures of `Api` are not `Send`, so the handlers pass their requests to this task.
    let (sender, mut requests) = mpsc::channel::<AccessRequest>(CHECKS_MAX);
    let answers = stream::poll_fn(|context| requests.poll_recv(context)).for_each_concurrent(
        None,
        |(attempt, reply)| async move {
            // MediaMTX may have given up meanwhile.
            reply.send(access.allows(&attempt).await).ok();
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
        let purpose = |action: &str, query: &str| {
            let attempt = Attempt {
                action: action.to_owned(),
                query: format!("start=2030-01-01T12:00:00Z&{query}"),
                ..Attempt::default()
            };
            attempt.purpose()
        };
        let clip = Clip {
            from: "2030-01-01T12:00:00Z".parse().expect("a time"),
            to: "2030-01-01T12:15:00Z".parse().expect("a time"),
            lot: Some(7),
        };
        let longest = purpose("playback", "duration=900&lot=7");
        assert_eq!(longest, Some(Purpose::Replay(clip)));
        assert_eq!(purpose("playback", ""), Some(Purpose::Watch));
        for wrong in [
            "duration=900.5",
            "duration=24h",
            "duration=NaN",
            "duration=-1",
            "duration=1&duration=9000",
            "duration=1&start=2030-01-01T09:00:00Z",
            "%64uration=9000",
        ] {
            assert_eq!(purpose("playback", wrong), None, "{wrong}");
        }
        assert_eq!(purpose("metrics", ""), None);
    }
}
