//! A browser tab: performs the steps of a visit, and keeps its WebSocket and subscriptions alive as the JavaScript client does.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use futures_util::{SinkExt, StreamExt};
use hyper::Method;
use serde::Deserialize;
use serde_json::Value;
use serde_json::value::RawValue;
use spacegrid_client::{Code, Incoming};
use tokio::time::{Instant, sleep, sleep_until, timeout_at};
use tokio_tungstenite::tungstenite::Message;

use super::STEP_TIMEOUT;
use super::marker::Place;
use super::network::{Deadline, Network, WebSocket};
use super::visit::{Action, SEATS_TOPIC, Step, Visit, fill};

const PING_INTERVAL: Duration = Duration::from_secs(20);
/// The timer of `orders.js`.
const WEBHOOK_WAIT: Duration = Duration::from_millis(1_500);
/// No other request has this ID.
const PING: &str = r#"{"type":"ping","id":0}"#;
const EACH_TICKET: &str = "$each_ticket";
/// The values that later steps need, and where replies and the waiting room's updates have them.
const CAPTURES: [(&str, &str); 6] = [
    ("credential", "/credential"),
    ("state", "/state"),
    ("pass", "/pass"),
    ("hold_id", "/hold_id"),
    ("second_seat", "/seats/1"),
    ("order_id", "/order_id"),
];

/// The code of a rejection that a retry cannot change.
#[derive(Debug, thiserror::Error)]
#[error("rejected with {0}")]
pub(super) struct Rejection(pub(super) String);

#[derive(Deserialize)]
struct Envelope<'a> {
    #[serde(rename = "type")]
    kind: &'a str,
    id: Option<u64>,
    cursor: Option<&'a str>,
    epoch: Option<&'a str>,
    #[serde(borrow)]
    data: Option<&'a RawValue>,
}

/// The parts of the topics `own` and `show` that a buyer needs.
#[derive(Default, Deserialize)]
#[serde(default)]
struct TopicData {
    order: Option<Order>,
    orders: Vec<Order>,
    hall_version: Option<u64>,
}

#[derive(Deserialize)]
pub(super) struct Order {
    order_id: String,
    pub(super) stage: String,
    pub(super) url: Option<String>,
    #[serde(default)]
    pub(super) tickets: Vec<Ticket>,
}

#[derive(Deserialize)]
pub(super) struct Ticket {
    ticket_id: String,
}

/// A subscription or an unanswered call. Each new connection sends it again.
#[derive(Default)]
struct Pending {
    id: u64,
    fields: String,
    topic: Option<String>,
    cursor: Option<String>,
    epoch: Option<String>,
    send_at: Option<Instant>,
    rejections: u32,
    /// Applies to calls. A page retries a subscription for as long as it is open.
    deadline: Deadline,
}

impl Pending {
    fn text(&self) -> String {
        let Self { id, fields, .. } = self;
        match (&self.topic, &self.cursor, &self.epoch) {
            (None, _, _) => format!(r#"{{{fields},"id":{id},"key":"{id}"}}"#),
            (_, Some(cursor), Some(epoch)) => {
                format!(r#"{{{fields},"id":{id},"from":"{cursor}","epoch":"{epoch}"}}"#)
            }
            _ => format!(r#"{{{fields},"id":{id}}}"#),
        }
    }
}

pub(super) struct Tab {
    pub(super) network: Network,
    /// The visit's `$names`.
    pub(super) values: BTreeMap<&'static str, String>,
    /// The `estimate_s` of the last reply or queue update.
    pub(super) estimate: Duration,
    pub(super) place: Option<Place>,
    pub(super) sockets_opened: usize,
    socket: Option<Box<WebSocket>>,
    pending: Vec<Pending>,
    last_id: u64,
    is_answered: bool,
    ping_at: Instant,
    orders: BTreeMap<String, Order>,
}

impl Tab {
    pub(super) fn new(network: Network) -> Self {
        Self {
            network,
            values: BTreeMap::new(),
            estimate: Duration::ZERO,
            place: None,
            sockets_opened: 0,
            socket: None,
            pending: Vec::new(),
            last_id: 0,
            is_answered: true,
            ping_at: Instant::now(),
            orders: BTreeMap::new(),
        }
    }

    /// The order of the last checkout, once the topic `own` has shown it.
    pub(super) fn order(&self) -> Option<&Order> {
        self.orders.get(self.values.get("order_id")?)
    }

    pub(super) async fn perform(&mut self, visit: &Visit, wanted: Action) -> anyhow::Result<()> {
        for (action, step) in &visit.steps {
            if *action != wanted {
                continue;
            }
            match step {
                Step::Get(templates) => {
                    let paths = self.paths(templates)?;
                    self.network
                        .fetch((&Method::GET, Bytes::new()), paths)
                        .await?;
                }
                Step::Post(path, body) => {
                    let reply = self.network.post(path, fill(body, &self.values)?).await?;
                    self.capture_values(reply.get("place").unwrap_or(&reply));
                }
                Step::Send { fields, topic } => self.send(fields, topic.clone()).await?,
                Step::Reconnect => {
                    self.socket = None;
                    self.poll(Instant::now()).await?;
                }
                Step::Leave => self.leave(),
                Step::AwaitWebhook => {
                    let end = Instant::now() + WEBHOOK_WAIT;
                    while Instant::now() < end
                        && self.order().is_some_and(|order| order.stage == "open")
                    {
                        self.poll(end).await?;
                    }
                }
            }
        }
        Ok(())
    }

    fn paths(&self, templates: &[String]) -> anyhow::Result<Vec<String>> {
        let mut paths = Vec::new();
        for template in templates {
            if template.contains(EACH_TICKET) {
                let tickets = self.order().into_iter().flat_map(|order| &order.tickets);
                paths
                    .extend(tickets.map(|ticket| template.replace(EACH_TICKET, &ticket.ticket_id)));
            } else {
                paths.push(fill(template, &self.values)?);
            }
        }
        Ok(paths)
    }

    /// Navigates away from the page.
    pub(super) fn leave(&mut self) {
        self.socket = None;
        self.pending.clear();
    }

    pub(super) async fn idle_until(&mut self, end: Instant) -> anyhow::Result<()> {
        while Instant::now() < end {
            self.poll(end).await?;
        }
        Ok(())
    }

    /// Waits for the response. A second subscription to a topic resumes from the first one's cursor.
    async fn send(&mut self, template: &str, topic: Option<String>) -> anyhow::Result<()> {
        let earlier = self
            .pending
            .iter()
            .position(|pending| pending.topic == topic);
        let earlier = earlier
            .map(|index| self.pending.remove(index))
            .unwrap_or_default();
        self.last_id += 1;
        self.is_answered = false;
        self.pending.push(Pending {
            id: self.last_id,
            fields: fill(template, &self.values)?,
            topic,
            send_at: Some(Instant::now()),
            ..earlier
        });
        let deadline = Instant::now() + STEP_TIMEOUT;
        while !self.is_answered {
            anyhow::ensure!(Instant::now() < deadline, "no reply to {template}");
            self.poll(deadline).await?;
        }
        Ok(())
    }

    /// Connects if necessary, sends what is due, and handles at most one message that arrives before `until`.
    pub(super) async fn poll(&mut self, until: Instant) -> anyhow::Result<()> {
        if self.socket.is_none() && !self.pending.is_empty() {
            self.socket = Some(Box::pin(self.network.open_socket()).await?);
            self.sockets_opened += 1;
            self.ping_at = Instant::now();
            for pending in &mut self.pending {
                pending.send_at = Some(self.ping_at);
            }
        }
        let Some(socket) = &mut self.socket else {
            sleep_until(until).await;
            return Ok(());
        };
        let (now, mut wake_at, mut is_open) = (Instant::now(), until, true);
        for pending in &mut self.pending {
            if pending.send_at.is_some_and(|at| at <= now) {
                pending.send_at = None;
                self.network.requests += 1;
                is_open &= socket.send(Message::text(pending.text())).await.is_ok();
            }
            wake_at = wake_at.min(pending.send_at.unwrap_or(until));
        }
        if self.ping_at <= now {
            self.ping_at = now + PING_INTERVAL;
            self.network.requests += 1;
            is_open &= socket.send(Message::text(PING)).await.is_ok();
        }
        let received = match is_open {
            true => timeout_at(wake_at.min(self.ping_at), socket.next()).await,
            false => Ok(None),
        };
        let reconnect_after = match received {
            Ok(Some(Ok(Message::Text(text)))) => self.handle(text.as_str())?,
            Ok(Some(Ok(_))) | Err(_) => None,
            Ok(_) => Some(self.network.backoff(0)),
        };
        if let Some(pause) = reconnect_after {
            self.socket = None;
            self.network.count_failure(false);
            sleep(pause).await;
        }
        Ok(())
    }

    /// Returns the pause before reconnecting if the gateway says goodbye.
    fn handle(&mut self, text: &str) -> anyhow::Result<Option<Duration>> {
        let message: Envelope<'_> = serde_json::from_str(text)?;
        let data = message.data.map_or("null", RawValue::get);
        let index = self.pending.iter().position(|pending| match message.id {
            Some(id) => pending.id == id,
            None => pending.topic.as_deref() == Some(SEATS_TOPIC),
        });
        match (message.kind, index) {
            ("snapshot" | "resumed" | "seats_packed" | "seats_changed", Some(index)) => {
                let pending = &mut self.pending[index];
                pending.cursor = message.cursor.map(str::to_owned).or(pending.cursor.take());
                pending.epoch = message.epoch.map(str::to_owned).or(pending.epoch.take());
                if matches!(pending.topic.as_deref(), Some("own" | "show")) {
                    self.read_topic(data)?;
                }
            }
            ("own_order_changed", _) => self.read_topic(data)?,
            ("queue_position" | "admitted", _) => self.capture(data)?,
            ("reply", Some(index)) => {
                self.pending.remove(index);
                self.capture(data)?;
            }
            ("error" | "goodbye", _) => return self.handle_failure(text, index),
            _ => {}
        }
        self.is_answered |= message.id == Some(self.last_id);
        Ok(None)
    }

    fn handle_failure(
        &mut self,
        text: &str,
        index: Option<usize>,
    ) -> anyhow::Result<Option<Duration>> {
        match (spacegrid_client::read(text), index) {
            (Incoming::Goodbye { retry_after }, _) => Ok(Some(retry_after)),
            (
                Incoming::Refused {
                    code, retry_after, ..
                },
                Some(index),
            ) if code.is_retryable() => {
                let pending = &mut self.pending[index];
                let backoff = self.network.backoff(pending.rejections);
                let mut pause = retry_after.unwrap_or(backoff);
                if pending.topic.is_none() {
                    let is_overloaded = matches!(code, Code::Overloaded);
                    pause = self
                        .network
                        .retry_pause(&mut pending.deadline, pause, is_overloaded);
                }
                pending.send_at = Some(Instant::now() + pause);
                pending.rejections += 1;
                Ok(None)
            }
            (Incoming::Refused { .. }, Some(index)) => {
                self.pending.remove(index);
                // The client's `Code` lacks some of the applications' codes.
                let message: Value = serde_json::from_str(text)?;
                let code = message["code"].as_str().unwrap_or(text);
                Err(Rejection(code.to_owned()).into())
            }
            // A ping, or a subscription that another has replaced.
            (Incoming::Refused { .. }, None) => Ok(None),
            _ => anyhow::bail!("an error without a request: {text}"),
        }
    }

    fn capture(&mut self, data: &str) -> anyhow::Result<()> {
        self.capture_values(&serde_json::from_str(data)?);
        Ok(())
    }

    fn capture_values(&mut self, data: &Value) {
        if data.get("credential").is_some() {
            self.place = Place::deserialize(data).ok();
        }
        for (name, pointer) in CAPTURES {
            if let Some(value) = data.pointer(pointer).and_then(Value::as_str) {
                self.values.insert(name, value.to_owned());
            }
        }
        self.estimate = Duration::from_secs(data["estimate_s"].as_u64().unwrap_or(0));
    }

    fn read_topic(&mut self, data: &str) -> anyhow::Result<()> {
        let data: TopicData = serde_json::from_str(data)?;
        if let Some(version) = data.hall_version {
            self.values.insert("hall_version", version.to_string());
        }
        for order in data.orders.into_iter().chain(data.order) {
            if let Some(ticket) = order.tickets.first() {
                self.values.insert("ticket_id", ticket.ticket_id.clone());
            }
            self.orders.insert(order.order_id.clone(), order);
        }
        Ok(())
    }
}
