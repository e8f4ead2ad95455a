//! The state of one connection, without I/O: it packs calls into messages, and routes responses and changes.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use serde::Deserialize;
use serde_json::{Value, json};
use tokio::sync::mpsc::Sender;
use tokio::time::Instant;
use tokio_tungstenite::tungstenite::Utf8Bytes;
use uuid::Uuid;

use super::call::{Attempt, Failure, Kind, MESSAGE_BYTES_MAX, QUEUED_CALLS_MAX, WatchMessage};
use super::connection::Mode;
use crate::code::Code;
use crate::error::Error;
use crate::identity::Authenticator;
use crate::message::{Incoming, Request, read};
use crate::raw_json::RawJson;
use crate::socket::SocketError;

/// A gateway runs this many calls of a batch at once. A longer batch would wait for several commits in a row.
const BATCH_CALLS_MAX: usize = 32;
const BATCH_ENVELOPE_BYTES: usize = 64;
/// At 64 a gateway stops reading, and would not answer pings. Waiting takes do not count.
const MESSAGES_IN_FLIGHT_MAX: usize = 48;
const RENEWALS_IN_FLIGHT_MAX: usize = 56;
/// A gateway admits 2,000 messages a second. Near that rate, calls wait and form larger batches.
const MESSAGE_INTERVAL: Duration = Duration::from_micros(520);
const BURST: Duration = Duration::from_millis(20);
/// With another gateway to go to: the seconds of silence before a ping, and after it before the client leaves.
const PING_AFTER_S: u32 = 2;
const PONG_TIMEOUT_S: u32 = 3;
/// A single address may be a load balancer, so it is worth a new connection too, but at most this often.
const SAME_ADDRESS_PAUSE: Duration = Duration::from_secs(10);
/// With a single gateway: seconds of silence before a ping while no call is unanswered, and after a ping before reconnecting.
const IDLE_TICKS_MAX: u32 = 15;
const PONG_TICKS_MAX: u32 = 6;
/// The session counts its own IDs from here, above those of all callers.
const PING_ID: u64 = 1 << 52;

const READS: usize = 0;
const WRITES: usize = 1;
const SINGLES: usize = 2;
/// The queues before it take turns.
const RENEWALS: usize = 3;

pub(crate) struct Session {
    pub(super) outbox: VecDeque<Utf8Bytes>,
    pub(super) has_succeeded: bool,
    /// The pause that the gateway's `goodbye` has requested.
    pub(super) retry_after: Option<Duration>,
    queues: [VecDeque<Attempt>; 4],
    /// The queue that was served last.
    turn: usize,
    /// By message ID.
    in_flight: BTreeMap<u64, Vec<Attempt>>,
    waiting_takes: BTreeMap<u64, Vec<Attempt>>,
    watches: BTreeMap<Uuid, Sender<WatchMessage>>,
    last_id: u64,
    /// When the messages sent so far would have left at the steady rate.
    paced_until: Instant,
    silent_ticks: u32,
    /// The value of `silent_ticks` at the last ping, if the gateway has been silent since.
    pinged_at: Option<u32>,
    /// When the oldest unanswered ping with [`PING_ID`] was sent.
    ping_sent_at: Option<Instant>,
    mode: Mode,
    can_fail_over: bool,
    opened_at: Instant,
    /// The ID of the unanswered ping that follows `unavailable`.
    check_id: Option<u64>,
}

impl Session {
    pub(super) fn new(mode: Mode, can_fail_over: bool) -> Self {
        Self {
            // The response has the gateway's clock, by which the token is renewed.
            outbox: VecDeque::from([Request::Ping.write(PING_ID).into()]),
            has_succeeded: false,
            retry_after: None,
            queues: Default::default(),
            turn: 0,
            in_flight: BTreeMap::new(),
            waiting_takes: BTreeMap::new(),
            watches: BTreeMap::new(),
            last_id: PING_ID,
            paced_until: Instant::now(),
            silent_ticks: 0,
            pinged_at: None,
            ping_sent_at: Some(Instant::now()),
            mode,
            can_fail_over,
            opened_at: Instant::now(),
            check_id: None,
        }
    }

    pub(super) fn new_id(&mut self) -> u64 {
        self.last_id += 1;
        self.last_id
    }

    fn queued(&self) -> usize {
        self.queues.iter().map(VecDeque::len).sum()
    }

    pub(crate) fn has_room(&self) -> bool {
        self.queued() < QUEUED_CALLS_MAX
    }

    /// Whether a ping is about to decide if the client leaves this gateway.
    pub(crate) fn may_leave(&self) -> bool {
        self.check_id.is_some()
    }

    pub(crate) fn enqueue(&mut self, attempt: Attempt) {
        let queue = match &attempt.call.kind {
            Kind::Read => READS,
            Kind::Write => WRITES,
            Kind::Renewal => RENEWALS,
            Kind::Take { wait, .. } if wait.is_zero() => WRITES,
            Kind::Subscribe(..) => {
                self.close_dropped_watches();
                SINGLES
            }
            _ => SINGLES,
        };
        self.queues[queue].push_back(attempt);
    }

    /// Moves calls to the outbox. If the message rate holds some back, returns the time to call again.
    pub(crate) fn flush(&mut self) -> Option<Instant> {
        while let Some(queue) = self.next_queue() {
            let now = Instant::now();
            if self.mode == Mode::Shared && now + BURST < self.paced_until {
                return Some(self.paced_until - BURST);
            }
            let attempts = self.next_batch(queue);
            let (id, text) = match attempts.as_slice() {
                [] => continue,
                [only] => (only.call.id, only.call.text.clone()),
                all => {
                    let calls: Vec<&str> = all.iter().map(|one| one.call.text.as_str()).collect();
                    let (id, calls) = (self.new_id(), calls.join(","));
                    (
                        id,
                        format!(r#"{{"type":"batch","id":{id},"calls":[{calls}]}}"#),
                    )
                }
            };
            self.outbox.push_back(text.into());
            self.paced_until = self.paced_until.max(now) + MESSAGE_INTERVAL;
            match attempts[0].call.kind.wait().is_zero() {
                true => self.in_flight.insert(id, attempts),
                false => self.waiting_takes.insert(id, attempts),
            };
        }
        None
    }

    /// `None` if no further message may be sent.
    fn next_queue(&self) -> Option<usize> {
        match self.in_flight.len() {
            ..RENEWALS_IN_FLIGHT_MAX if !self.queues[RENEWALS].is_empty() => Some(RENEWALS),
            ..MESSAGES_IN_FLIGHT_MAX if self.queued() > 0 => Some((self.turn + 1) % RENEWALS),
            _ => None,
        }
    }

    /// Takes one message's calls from a queue, and skips those whose callers have given up.
    fn next_batch(&mut self, number: usize) -> Vec<Attempt> {
        if number != RENEWALS {
            self.turn = number;
        }
        let calls_max = if number == SINGLES {
            1
        } else {
            BATCH_CALLS_MAX
        };
        let queue = &mut self.queues[number];
        let (mut batch, mut bytes) = (Vec::<Attempt>::new(), BATCH_ENVELOPE_BYTES);
        while batch.len() < calls_max
            && let Some(attempt) = queue.pop_front()
        {
            bytes += attempt.call.text.len() + 1;
            if bytes > MESSAGE_BYTES_MAX && !batch.is_empty() {
                queue.push_front(attempt);
                break;
            }
            if !attempt.reply.is_closed() && attempt.call.claim() {
                batch.push(attempt);
            }
        }
        batch
    }

    /// Handles a message from the gateway. An error ends the connection.
    pub(super) fn receive(
        &mut self,
        message: &Utf8Bytes,
        incoming: &Incoming<'_>,
        authenticator: &mut Authenticator,
    ) -> Result<(), SocketError> {
        (self.silent_ticks, self.pinged_at) = (0, None);
        match incoming {
            Incoming::Reply { id: PING_ID, data } => {
                if let Some(sent_at) = self.ping_sent_at.take() {
                    let pong = serde_json::from_str(data).unwrap_or_default();
                    authenticator.on_pong(&pong, sent_at.elapsed());
                }
            }
            Incoming::Reply { id, data } if self.check_id == Some(*id) => {
                self.check_id = None;
                let pong = serde_json::from_str(data).unwrap_or_default();
                if should_leave(&pong, self.can_fail_over, self.opened_at.elapsed()) {
                    return Err(SocketError::TimedOut);
                }
            }
            Incoming::Refused { id, .. } if self.check_id == Some(*id) => self.check_id = None,
            Incoming::Reply { id, .. } => {
                authenticator.on_response(*id, Ok(()));
                return self.on_response(*id, incoming);
            }
            Incoming::Refused { id, code, .. } => {
                authenticator.on_response(*id, Err(*code));
                return self.on_response(*id, incoming);
            }
            Incoming::Goodbye { retry_after } => {
                authenticator.on_goodbye(message);
                self.retry_after = Some(*retry_after);
                return Err(SocketError::Closed);
            }
            Incoming::Told { id, .. } => self.on_subscribed(*id),
            Incoming::Other => self.on_topic_message(message),
        }
        Ok(())
    }

    fn on_response(&mut self, id: u64, response: &Incoming<'_>) -> Result<(), SocketError> {
        #[derive(Deserialize)]
        struct Answers<'a> {
            #[serde(borrow)]
            answers: Vec<RawJson<&'a str>>,
        }
        let attempts = self.in_flight.remove(&id);
        let Some(attempts) = attempts.or_else(|| self.waiting_takes.remove(&id)) else {
            return Ok(());
        };
        match response {
            Incoming::Reply { data, .. } if attempts.len() > 1 => {
                let batch: Answers<'_> =
                    serde_json::from_str(data).map_err(std::io::Error::other)?;
                for (attempt, answer) in attempts.into_iter().zip(batch.answers) {
                    self.finish(attempt, &read(answer.get()));
                }
            }
            _ => {
                for attempt in attempts {
                    self.finish(attempt, response);
                }
            }
        }
        Ok(())
    }

    fn finish(&mut self, attempt: Attempt, response: &Incoming<'_>) {
        let Attempt { call, reply } = attempt;
        if self.check_id.is_none()
            && matches!(response, Incoming::Refused { code, .. } if *code == Code::Unavailable)
        {
            let id = self.new_id();
            self.check_id = Some(id);
            self.outbox.push_back(Request::Ping.write(id).into());
        }
        let outcome = match response {
            Incoming::Reply { data, .. } => {
                self.has_succeeded = true;
                if let Kind::Subscribe(topic_id, queue) = &call.kind {
                    self.watches.insert(*topic_id, queue.clone());
                }
                Ok((*data).to_owned())
            }
            Incoming::Refused {
                code,
                retry_after,
                text,
                ..
            } => {
                let error = Error::Refused {
                    code: *code,
                    message: text.message(),
                    detail: match self.mode {
                        Mode::Exclusive => text.detail(),
                        Mode::Shared => text.detail_with_code(),
                    },
                    retry_after: *retry_after,
                };
                Err(Failure::Rejected(error, Some(text.code.to_owned())))
            }
            _ => Err(Failure::Rejected(Error::Nonsense, None)),
        };
        if let (Err(Ok(data)), Kind::Take { space, .. }) = (reply.send(outcome), &call.kind) {
            self.release_abandoned(space, &data);
        }
    }

    /// Returns an entry whose taker has given up. If this request is lost, the lease lapses.
    fn release_abandoned(&mut self, space: &str, reply: &str) {
        let reply: Value = serde_json::from_str(reply).unwrap_or_default();
        let entry = &reply["entry"];
        if !entry["leased_until"].is_null() {
            let data = json!({"space": space, "key": entry["key"], "version": entry["version"]});
            let request = json!({"type": "space_release", "id": self.new_id(), "data": data});
            self.outbox.push_back(request.to_string().into());
        } else if !entry.is_null() {
            tracing::warn!(
                space,
                "a cancelled take has removed an entry: take with a lease"
            );
        }
    }

    /// Except for spaces and waiting rooms, a subscribe request gets no reply: the topic's first message carries its ID.
    fn on_subscribed(&mut self, id: Option<u64>) {
        let Some(id) = id else { return };
        for attempt in self.in_flight.remove(&id).unwrap_or_default() {
            self.finish(attempt, &Incoming::Reply { id, data: "null" });
        }
    }

    fn on_topic_message(&mut self, message: &Utf8Bytes) {
        #[derive(Deserialize)]
        struct Header<'a> {
            #[serde(rename = "type")]
            kind: &'a str,
            id: Option<u64>,
            topic_id: Uuid,
        }
        // Unknown messages are ignored, for compatibility with newer gateways.
        let Ok(Header { kind, id, topic_id }) = serde_json::from_str(message) else {
            return;
        };
        self.on_subscribed(id);
        let Some(queue) = self.watches.get(&topic_id) else {
            return;
        };
        let (next, is_last) = match kind {
            "space_ended" => (WatchMessage::Ended(message.clone()), true),
            // Waiting for a slow watcher would stall every call on the connection.
            "space_changes" if queue.capacity() <= 1 => (WatchMessage::Overflowed, true),
            "space_changes" => (WatchMessage::Changes(message.clone()), false),
            _ => return,
        };
        if queue.try_send(next).is_err() || is_last {
            self.unsubscribe(topic_id);
        }
    }

    fn unsubscribe(&mut self, topic_id: Uuid) {
        self.watches.remove(&topic_id);
        let id = self.new_id();
        let request =
            json!({"type": "unsubscribe", "id": id, "topic": "space", "topic_id": topic_id});
        self.outbox.push_back(request.to_string().into());
    }

    fn close_dropped_watches(&mut self) {
        let dropped = self.watches.iter().filter(|(_, queue)| queue.is_closed());
        let dropped: Vec<Uuid> = dropped.map(|(topic_id, _)| *topic_id).collect();
        for topic_id in dropped {
            self.unsubscribe(topic_id);
        }
    }

    /// Runs once a second. An error ends the connection.
    pub(super) fn tick(&mut self) -> Result<(), SocketError> {
        self.close_dropped_watches();
        self.silent_ticks += 1;
        let (ticks_max, pong_ticks_max) = match (self.can_fail_over, self.in_flight.is_empty()) {
            (true, _) => (PING_AFTER_S, PONG_TIMEOUT_S),
            (false, false) => (PING_AFTER_S, PONG_TICKS_MAX),
            (false, true) => (IDLE_TICKS_MAX, PONG_TICKS_MAX),
        };
        match self.pinged_at {
            Some(at) if self.silent_ticks >= at + pong_ticks_max => {
                return Err(SocketError::TimedOut);
            }
            None if self.silent_ticks >= ticks_max => {
                self.pinged_at = Some(self.silent_ticks);
                self.ping_sent_at.get_or_insert_with(Instant::now);
                self.outbox.push_back(Request::Ping.write(PING_ID).into());
            }
            _ => {}
        }
        Ok(())
    }
}

/// Decides by the reply to the ping that follows `unavailable`. A lost partition is no reason to leave, since it is lost at every
/// gateway. An older gateway does not say whether it is cut off.
fn should_leave(pong: &Value, has_others: bool, connected_for: Duration) -> bool {
    match pong["cut_off"].as_bool() {
        Some(is_cut_off) => is_cut_off && (has_others || connected_for > SAME_ADDRESS_PAUSE),
        None => has_others,
    }
}

#[cfg(test)]
mod tests {
    use tokio::sync::{mpsc, oneshot};

    use super::super::call::Call;
    use super::*;
    use crate::identity::Identity;

    type Response = oneshot::Receiver<Result<String, Failure>>;

    fn session() -> Session {
        let mut session = Session::new(Mode::Shared, true);
        session.outbox.clear();
        session
    }

    fn enqueue(session: &mut Session, id: u64, kind: Kind, padding: usize) -> Response {
        let text = json!({"id": id, "data": "é".repeat(padding)}).to_string();
        let (attempt, response) = Attempt::new(Call::new(id, text, kind));
        session.enqueue(attempt);
        response
    }

    fn sent(session: &mut Session) -> Vec<Value> {
        session.flush();
        let messages = session.outbox.drain(..);
        messages
            .map(|text| serde_json::from_str(&text).unwrap())
            .collect()
    }

    fn receive(session: &mut Session, message: &Value) {
        let mut authenticator = Authenticator::new(Identity::trusted(Uuid::nil()));
        let text = Utf8Bytes::from(message.to_string());
        session
            .receive(&text, &read(&text), &mut authenticator)
            .unwrap();
    }

    #[test]
    fn batches_are_cut_by_bytes_and_each_call_gets_its_own_answer() {
        let mut session = session();
        drop(enqueue(&mut session, 0, Kind::Write, 0));
        let mut writes = [1, 2, 3].map(|id| enqueue(&mut session, id, Kind::Write, 12_000));
        let _read = enqueue(&mut session, 4, Kind::Read, 0);
        let messages = sent(&mut session);
        let calls = &messages[0]["calls"];
        assert_eq!(
            json!([
                calls[0]["id"],
                calls[1]["id"],
                calls[2],
                messages[1]["id"],
                messages[2]["id"]
            ]),
            json!([1, 2, null, 4, 3])
        );

        let answers = json!([{"type": "reply", "id": 1, "data": 7}, {"type": "error", "id": 2, "code": "lease_lost"}]);
        receive(
            &mut session,
            &json!({"type": "reply", "id": messages[0]["id"], "data": {"answers": answers}}),
        );
        assert_eq!(writes[0].try_recv().unwrap().unwrap(), "7");
        let failure = writes[1].try_recv().unwrap().unwrap_err();
        assert!(
            matches!(failure, Failure::Rejected(error, _) if error.code() == Some("lease_lost"))
        );
    }

    #[test]
    fn waiting_takes_go_alone_and_an_abandoned_entry_is_released() {
        let mut session = session();
        let take = || Kind::Take {
            space: "jobs".into(),
            wait: Duration::from_secs(1),
        };
        let takes = [1, 2].map(|id| enqueue(&mut session, id, take(), 0));
        assert_eq!(sent(&mut session).len(), 2);
        drop(takes);
        let entry = json!({"key": "a", "version": 5, "leased_until": "2027-01-01T00:00:00Z"});
        receive(
            &mut session,
            &json!({"type": "reply", "id": 1, "data": {"entry": entry}}),
        );
        assert_eq!(
            sent(&mut session)[0]["data"],
            json!({"space": "jobs", "key": "a", "version": 5})
        );
    }

    #[test]
    fn a_topics_first_message_answers_its_request_even_a_cancelled_one() {
        let mut session = session();
        for field in ["auction_id", "topic_id"] {
            drop(enqueue(&mut session, 0, Kind::Resume, 0));
            let [cancelled, mut awaited] =
                [1, 2].map(|id| enqueue(&mut session, id, Kind::Resume, 0));
            assert_eq!(sent(&mut session).len(), 2);
            drop(cancelled);
            for id in [1, 2] {
                receive(
                    &mut session,
                    &json!({"type": "snapshot", "id": id, field: Uuid::nil()}),
                );
            }
            assert!(awaited.try_recv().unwrap().is_ok());
            assert!(session.in_flight.is_empty());
        }
    }

    #[test]
    fn a_slow_watcher_is_unsubscribed_and_notified() {
        let mut session = session();
        let (queue, mut messages) = mpsc::channel(2);
        session.watches.insert(Uuid::nil(), queue);
        for _ in 0..3 {
            receive(
                &mut session,
                &json!({"type": "space_changes", "topic_id": Uuid::nil()}),
            );
        }
        assert!(matches!(messages.try_recv(), Ok(WatchMessage::Changes(_))));
        assert!(matches!(messages.try_recv(), Ok(WatchMessage::Overflowed)));
        assert_eq!(sent(&mut session)[0]["type"], "unsubscribe");
    }

    #[test]
    fn a_silent_gateway_is_pinged_and_then_left() {
        let mut session = session();
        for _ in 1..PING_AFTER_S + PONG_TIMEOUT_S {
            session.tick().unwrap();
        }
        assert_eq!(sent(&mut session), [json!({"type": "ping", "id": PING_ID})]);
        assert!(session.tick().is_err());
    }
}
