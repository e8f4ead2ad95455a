//! A simulated event page: a connection that reconnects, and the layout that the page fetches by version.

use std::sync::Arc;
use std::time::{Duration, SystemTime};

use anyhow::Context as _;
use bytes::Bytes;
use serde::Deserialize;
use serde_json::value::RawValue;
use serde_json::{Value, json};
use spacegrid_client::{Code, Socket};
use tokio::sync::{Semaphore, watch};
use uuid::Uuid;

use super::hall::{EventVersion, Layout};
use crate::harness::http_pool::HttpPool;
use crate::harness::identity;
use crate::harness::session::GatewayAddresses;

/// Connections that a process opens at a time.
const CONNECTING_MAX: usize = 64;
/// The most concurrent layout fetches per process. Its file descriptors are needed for the pages' sockets.
const FETCHING_MAX: usize = 32;
const RETRY_PAUSE: Duration = Duration::from_millis(250);
/// The subscriptions' IDs; requests use higher ones.
const SHOW: u64 = 1;
const SEATS: u64 = 2;
const OWN: u64 = 3;

/// The machine's clock, which all processes of a run share, in ms since the Unix epoch.
pub(super) fn now_ms() -> u64 {
    let since = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default();
    u64::try_from(since.as_millis()).unwrap_or(u64::MAX)
}

/// The state shared by all pages of a process.
#[derive(Debug)]
pub(super) struct Site {
    pub(super) event_id: Uuid,
    updates_per_s: Option<f64>,
    target: GatewayAddresses,
    http: HttpPool,
    connecting: Semaphore,
    fetching: Semaphore,
}

impl Site {
    pub(super) fn new(
        gateways: &[String],
        event_id: Uuid,
        updates_per_s: Option<f64>,
    ) -> anyhow::Result<Self> {
        Ok(Self {
            event_id,
            updates_per_s,
            target: GatewayAddresses::new(gateways)?,
            http: HttpPool::new(gateways)?,
            connecting: Semaphore::new(CONNECTING_MAX),
            fetching: Semaphore::new(FETCHING_MAX),
        })
    }

    async fn layout(&self, turn: usize, user: Uuid, version: u32) -> Option<Layout> {
        let _turn = self.fetching.acquire().await.ok()?;
        let path = format!("/v1/events/{}/layout?version={version}", self.event_id);
        let (name, value) = identity::header(user);
        let request = hyper::Request::get(path).header(name, value);
        let (_, body) = self.http.request(turn, request, Bytes::new()).await.ok()?;
        serde_json::from_slice(&body).ok()
    }
}

/// The layout that a page shows.
#[derive(Debug, Default)]
pub(super) struct ShownLayout {
    pub(super) version: u32,
    pub(super) seats: usize,
    /// The price of each seat that the visitor wants, in cents.
    pub(super) price: Option<u64>,
    /// Each version received, with its arrival time.
    pub(super) arrivals: Vec<(u32, u64)>,
    /// Responses with an older version than requested.
    pub(super) stale: u64,
}

/// A background task that fetches the layout whenever the page needs a newer version.
async fn fetch_layouts(
    site: Arc<Site>,
    (mut turn, user, row): (usize, Uuid, Option<String>),
    mut wanted: watch::Receiver<u32>,
    shown_layout: watch::Sender<ShownLayout>,
) {
    while wanted.changed().await.is_ok() {
        let version = *wanted.borrow_and_update();
        while shown_layout.borrow().arrivals.is_empty() || shown_layout.borrow().version < version {
            match site.layout(turn, user, version).await {
                Some(layout) if layout.version >= version => {
                    shown_layout.send_modify(|shown_layout| {
                        shown_layout.version = layout.version;
                        shown_layout.seats = layout.seats();
                        shown_layout.price = layout.price(row.as_deref());
                        shown_layout.arrivals.push((layout.version, now_ms()));
                    });
                    break;
                }
                Some(_) => shown_layout.send_modify(|shown_layout| shown_layout.stale += 1),
                None => turn += 1,
            }
            tokio::time::sleep(RETRY_PAUSE).await;
        }
    }
}

#[derive(Deserialize)]
struct Message<'a> {
    #[serde(rename = "type")]
    kind: &'a str,
    id: Option<u64>,
    topic: Option<&'a str>,
    code: Option<&'a str>,
    cursor: Option<&'a str>,
    epoch: Option<&'a str>,
    #[serde(borrow)]
    data: Option<&'a RawValue>,
}

#[derive(Deserialize)]
struct Seats<'a> {
    #[serde(borrow)]
    sections: Vec<States<'a>>,
}

#[derive(Deserialize)]
struct States<'a> {
    states: &'a str,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct OwnOrders {
    order: Option<Order>,
    orders: Vec<Order>,
}

/// A shopper's only order.
#[derive(Debug, Deserialize)]
pub(super) struct Order {
    pub(super) stage: String,
    pub(super) url: Option<String>,
}

/// A reply's `data`, or a rejection's code.
pub(super) type CallResult = Result<Value, String>;

pub(super) struct Page {
    pub(super) site: Arc<Site>,
    user: Uuid,
    gateway: usize,
    is_shopper: bool,
    socket: Option<Socket>,
    last_request_id: u64,
    answer: Option<CallResult>,
    /// The cursor and epoch from which the `show` subscription resumes.
    resume: (Option<String>, Option<String>),
    wanted: watch::Sender<u32>,
    pub(super) shown_layout: watch::Receiver<ShownLayout>,
    /// The initial state and each edit received, with their arrival times.
    pub(super) event_versions: Vec<(EventVersion, u64)>,
    /// The number of seats in the last seat snapshot.
    pub(super) states: usize,
    pub(super) order: Option<Order>,
    pub(super) seat_messages: u64,
    /// Why its connections ended.
    pub(super) disconnects: Vec<String>,
}

impl Page {
    /// `row` is the row of the stalls that the visitor wants, if any.
    pub(super) fn new(
        site: Arc<Site>,
        (number, user): (usize, Uuid),
        is_shopper: bool,
        row: Option<String>,
    ) -> Self {
        let (wanted, wanted_versions) = watch::channel(0);
        let (layout_sender, shown_layout) = watch::channel(ShownLayout::default());
        let visitor = (number, user, row);
        tokio::spawn(fetch_layouts(
            Arc::clone(&site),
            visitor,
            wanted_versions,
            layout_sender,
        ));
        Self {
            site,
            user,
            gateway: number,
            is_shopper,
            socket: None,
            last_request_id: OWN,
            answer: None,
            resume: (None, None),
            wanted,
            shown_layout,
            event_versions: Vec::new(),
            states: 0,
            order: None,
            seat_messages: 0,
            disconnects: Vec::new(),
        }
    }

    /// Whether it shows that version of the event or a later one, with its hall and the states of all its seats.
    pub(super) fn shows(&self, version: u32) -> bool {
        let shown_layout = self.shown_layout.borrow();
        self.event_versions.last().is_some_and(|(last, _)| {
            let has_hall =
                !shown_layout.arrivals.is_empty() && shown_layout.version >= last.hall_version;
            last.version >= version && has_hall && self.states == shown_layout.seats
        })
    }

    async fn connect(&self) -> anyhow::Result<Socket> {
        let site = &self.site;
        let _turn = site.connecting.acquire().await?;
        let mut socket = site.target.open(self.gateway, self.user).await?;
        let (id, (from, epoch)) = (site.event_id, &self.resume);
        let topics = [
            json!({"type": "subscribe", "id": SHOW, "topic": "show", "topic_id": id, "from": from, "epoch": epoch}),
            json!({"type": "subscribe", "id": SEATS, "event_id": id, "updates_per_s": site.updates_per_s}),
        ];
        let own = json!({"type": "subscribe", "id": OWN, "topic": "own"});
        for topic in topics.iter().chain(self.is_shopper.then_some(&own)) {
            socket.send(topic.to_string().into()).await?;
        }
        Ok(socket)
    }

    async fn disconnect(&mut self, reason: String) {
        self.disconnects.push(reason);
        self.socket = None;
        self.gateway += 1;
        tokio::time::sleep(RETRY_PAUSE).await;
    }

    /// Handles one message, one layout or one connection attempt. Cancel safe.
    pub(super) async fn receive(&mut self) {
        let Some(socket) = &mut self.socket else {
            match self.connect().await {
                Ok(socket) => self.socket = Some(socket),
                Err(error) => self.disconnect(error.to_string()).await,
            }
            return;
        };
        let handled = tokio::select! {
            received = socket.receive() => match received {
                Ok(text) => self.handle_message(text.as_str()),
                Err(error) => Err(error.into()),
            },
            Ok(()) = self.shown_layout.changed() => Ok(()),
        };
        if let Err(error) = handled {
            self.disconnect(error.to_string()).await;
        }
    }

    fn handle_message(&mut self, text: &str) -> anyhow::Result<()> {
        // Fast path for nearly all messages, since this process shares its machine with the gateways.
        if text.starts_with(r#"{"type":"seats_changed""#) {
            self.seat_messages += 1;
            return Ok(());
        }
        let message: Message<'_> = serde_json::from_str(text)?;
        let data = message.data.map_or("{}", RawValue::get);
        let code = message.code.unwrap_or_default();
        match (message.kind, message.topic) {
            ("goodbye", _) => {
                let goodbye: Value = serde_json::from_str(data)?;
                anyhow::bail!("goodbye: {}", goodbye["reason"]);
            }
            ("error", _) if message.id <= Some(OWN) => anyhow::bail!("refused: {code}"),
            ("reply" | "error", _) if message.id != Some(self.last_request_id) => {}
            ("reply", _) => self.answer = Some(Ok(serde_json::from_str(data)?)),
            ("error", _) => self.answer = Some(Err(code.to_owned())),
            ("snapshot", Some("show")) | ("show_changed", _) => {
                let event_version: EventVersion = serde_json::from_str(data)?;
                self.resume.0 = message.cursor.map(str::to_owned);
                if let Some(epoch) = message.epoch {
                    self.resume.1 = Some(epoch.to_owned());
                }
                self.wanted.send_replace(event_version.hall_version);
                let is_known = self
                    .event_versions
                    .last()
                    .is_some_and(|last| last.0 == event_version);
                if message.kind != "snapshot" || !is_known {
                    self.event_versions.push((event_version, now_ms()));
                }
            }
            ("snapshot", None) => {
                let Seats { sections } = serde_json::from_str(data)?;
                self.states = sections.iter().map(|section| section.states.len()).sum();
            }
            ("snapshot" | "own_order_changed", _) => {
                let own: OwnOrders = serde_json::from_str(data)?;
                self.order = own.order.or_else(|| own.orders.into_iter().next());
            }
            _ => {}
        }
        Ok(())
    }

    /// Receives messages until `condition` holds.
    pub(super) async fn until(&mut self, condition: impl Fn(&Self) -> bool) {
        while !condition(self) {
            self.receive().await;
        }
    }

    /// Receives messages until `other` completes.
    pub(super) async fn during<T>(&mut self, other: impl Future<Output = T>) -> T {
        tokio::select! {
            done = other => done,
            never = async { loop { self.receive().await } } => never,
        }
    }

    /// Retries a call with the same idempotency key until it gets a reply or a non-retryable error.
    pub(super) async fn request(
        &mut self,
        call: &str,
        mut data: Value,
    ) -> anyhow::Result<CallResult> {
        self.last_request_id += 1;
        data["event_id"] = json!(self.site.event_id);
        let id = self.last_request_id;
        let text = json!({"type": call, "id": id, "key": id.to_string(), "data": data}).to_string();
        loop {
            self.until(|page| page.socket.is_some()).await;
            let socket = self.socket.as_mut().context("no connection")?;
            if let Err(error) = socket.send(text.as_str().into()).await {
                self.disconnect(error.to_string()).await;
            }
            self.until(|page| page.answer.is_some() || page.socket.is_none())
                .await;
            match self.answer.take() {
                Some(Err(code)) if Code::named(&code).is_retryable() => {
                    self.during(tokio::time::sleep(RETRY_PAUSE)).await;
                }
                Some(answer) => return Ok(answer),
                None => {}
            }
        }
    }
}
