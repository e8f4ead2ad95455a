//! Tracks the running streams through MediaMTX's control API: whether each delivers data, and how many watch it by WebRTC.
//!
//! MediaMTX answers no query about its streams while it waits for an access check. So the checks use the latest poll.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::net::SocketAddr;
use std::time::{Duration, Instant};

use cli_shared::api::{Api, random_uuid};
use grid::jobs::Job;
use parking_lot::Mutex;
use reqwest::{Method, Response};
use serde::Deserialize;
use serde_json::Value;
use sha2::{Digest, Sha256};

use super::{CHECK_PAUSE, ring_of};

/// A publisher that has sent nothing for this long can be replaced, also by its own next connection.
const STALLED_AFTER: Duration = Duration::from_secs(3);
/// The pause between two checks of whether a stream's sale has ended.
const SALE_CHECK_PAUSE: Duration = Duration::from_secs(3);
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
/// MediaMTX needs a moment to start, so a failing control API is reported only after this many polls.
const FAILED_POLLS_REPORTED: u32 = 10;
const STREAMS_MAX: u32 = 10_000;

/// A publisher or a reader.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
struct Client {
    #[serde(rename = "type")]
    kind: String,
    id: String,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
struct ListedPath {
    name: String,
    source: Option<Client>,
    readers: Vec<Client>,
    inbound_bytes: Option<u64>,
    /// The name of `inbound_bytes` before MediaMTX 1.17.
    bytes_received: Option<u64>,
}

#[derive(Debug, Deserialize)]
struct PathList {
    items: Vec<ListedPath>,
}

#[derive(Debug)]
struct Stream {
    publisher: Client,
    bytes: Option<u64>,
    grew_at: Instant,
}

/// Both maps are by the stream's name.
#[derive(Debug, Default)]
struct State {
    streams: BTreeMap<String, Stream>,
    /// The readers at the latest poll, and those that were admitted since. HLS viewers do not count.
    viewers: BTreeMap<String, u32>,
}

impl State {
    fn after_poll(&self, paths: Vec<ListedPath>, now: Instant) -> Self {
        let mut next = Self::default();
        for path in paths {
            let readers = path.readers.iter().map(|reader| &reader.kind);
            let count = readers.filter(|kind| *kind == "webRTCSession" || kind.starts_with("rtmp"));
            next.viewers.insert(path.name.clone(), count.count() as u32);
            let Some(publisher) = path.source else {
                continue;
            };
            let bytes = path.inbound_bytes.or(path.bytes_received);
            let before = self.streams.get(&path.name);
            let unchanged = before.filter(|it| it.publisher == publisher && it.bytes == bytes);
            let stream = Stream {
                publisher,
                bytes,
                grew_at: unchanged.map_or(now, |it| it.grew_at),
            };
            next.streams.insert(path.name, stream);
        }
        next
    }

    fn is_delivering(&self, path: &str, now: Instant) -> bool {
        let stream = self.streams.get(path);
        stream.is_some_and(|it| now.duration_since(it.grew_at) < STALLED_AFTER)
    }

    fn admit_viewer(&mut self, path: &str, viewers_max: u32) -> bool {
        let viewers = self.viewers.entry(path.to_owned()).or_default();
        let has_room = *viewers < viewers_max;
        *viewers += u32::from(has_room);
        has_room
    }
}

#[derive(Debug)]
pub(super) struct Streams {
    address: SocketAddr,
    /// The control API can run commands, so other users of this machine must not reach it.
    password: String,
    viewers_max: u32,
    http: reqwest::Client,
    state: Mutex<State>,
    /// The ID of the latest publisher that gives way to any other.
    placeholder: Mutex<Option<String>>,
}

impl Streams {
    pub(super) fn new(address: SocketAddr, viewers_max: u32) -> anyhow::Result<Self> {
        let http = http_client::plain_builder();
        Ok(Self {
            address,
            password: random_uuid()?.simple().to_string(),
            viewers_max,
            http: http.timeout(REQUEST_TIMEOUT).build()?,
            state: Mutex::default(),
            placeholder: Mutex::default(),
        })
    }

    pub(super) fn is_own_password(&self, password: &str) -> bool {
        // Comparing the hashes takes a time that reveals nothing about the password.
        Sha256::digest(password) == Sha256::digest(&self.password)
    }

    pub(super) fn set_placeholder(&self, id: Option<String>) {
        *self.placeholder.lock() = id;
    }

    /// Whether a publisher other than the placeholder is on air.
    pub(super) fn is_delivering(&self, path: &str) -> bool {
        let state = self.state.lock();
        let publisher = state.streams.get(path).map(|it| &it.publisher.id);
        publisher != self.placeholder.lock().as_ref() && state.is_delivering(path, Instant::now())
    }

    /// MediaMTX's own `maxReaders` cannot do this, because from 1.18 on it also counts the HLS viewers.
    pub(super) fn admit_viewer(&self, path: &str) -> bool {
        self.state.lock().admit_viewer(path, self.viewers_max)
    }

    async fn request(&self, method: Method, route: &str) -> reqwest::Result<Response> {
        let url = format!("http://{}/v3/{route}", self.address);
        let request = self.http.request(method, url);
        let response = request.basic_auth("grid", Some(&self.password)).send();
        response.await?.error_for_status()
    }

    pub(super) async fn keep_polling(&self, job: &Job) -> Infallible {
        let route = format!("paths/list?itemsPerPage={STREAMS_MAX}");
        let mut failures = 0_u32;
        loop {
            let list = async { self.request(Method::GET, &route).await?.json().await };
            let paths = match list.await {
                Ok(PathList { items }) => {
                    failures = 0;
                    job.succeeded();
                    items
                }
                Err(error) => {
                    failures = failures.saturating_add(1);
                    if failures >= FAILED_POLLS_REPORTED {
                        job.failed(format!("publishers and viewers are not limited: {error}"));
                    }
                    Vec::new()
                }
            };
            let next = self.state.lock().after_poll(paths, Instant::now());
            *self.state.lock() = next;
            tokio::time::sleep(CHECK_PAUSE).await;
        }
    }

    async fn stop_if_over(&self, api: &Api, path: &str, publisher: &Client) -> anyhow::Result<()> {
        let Some((sale_id, ring)) = ring_of(path) else {
            return Ok(());
        };
        let route = format!("/v1/saleroom/catalogue?sale_id={sale_id}&limit=1");
        let page: Value = api.get(&route).await?;
        if matches!(page["sale"]["stage"].as_str(), Some("ended" | "cancelled")) {
            // The routes are named after the kinds: `webrtcsessions`, `rtmpconns` and `rtmpsconns`.
            let route = format!("{}s/kick/{}", publisher.kind.to_lowercase(), publisher.id);
            self.request(Method::POST, &route).await?;
            tracing::info!(%sale_id, ring, "a stream is stopped, because its sale has ended");
        }
        Ok(())
    }

    /// An encoder that is left running would show the room after the sale, and fill the disk.
    pub(super) async fn stop_streams_of_ended_sales(&self, api: &Api, job: &Job) -> Infallible {
        loop {
            tokio::time::sleep(SALE_CHECK_PAUSE).await;
            let running: Vec<_> = (self.state.lock().streams.iter())
                .map(|(path, stream)| (path.clone(), stream.publisher.clone()))
                .collect();
            let mut outcome = Ok(());
            for (path, publisher) in running {
                if let Err(error) = self.stop_if_over(api, &path, &publisher).await {
                    outcome = Err(format!("the stream {path} may outlast its sale: {error:#}"));
                }
            }
            job.report(outcome);
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn listed(publisher: &str, bytes: u64, readers: &[&str]) -> Vec<ListedPath> {
        let client = |kind: &str, id: &str| json!({"type": kind, "id": id});
        let readers: Vec<_> = readers.iter().map(|kind| client(kind, "")).collect();
        let source = client("rtmpConn", publisher);
        let path =
            json!({"name": "a", "source": source, "readers": readers, "inboundBytes": bytes});
        vec![serde_json::from_value(path).expect("a path")]
    }

    #[test]
    fn a_publisher_keeps_its_stream_only_while_it_sends_data() {
        let start = Instant::now();
        let later = start + STALLED_AFTER;
        let state = State::default().after_poll(listed("one", 5, &[]), start);
        assert!(state.is_delivering("a", start) && !state.is_delivering("b", start));
        let is_delivering = |paths| state.after_poll(paths, later).is_delivering("a", later);
        assert!(is_delivering(listed("one", 6, &[])));
        assert!(is_delivering(listed("other", 5, &[])));
        assert!(!is_delivering(listed("one", 5, &[])));
        assert!(!is_delivering(Vec::new()));
    }

    #[test]
    fn hls_viewers_take_no_place_of_a_webrtc_viewer() {
        let readers = ["hlsMuxer", "hlsSession", "hidden", "webRTCSession"];
        let poll = |state: &State| state.after_poll(listed("one", 5, &readers), Instant::now());
        let mut state = poll(&State::default());
        let admitted = [(); 3].map(|()| state.admit_viewer("a", 3));
        assert_eq!(admitted, [true, true, false]);
        assert!(poll(&state).admit_viewer("a", 3), "two have left");
    }
}
