//! One connection of the overload test. It sends the scheduled requests as long as it has a seat without a request in flight.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::{Duration, Instant};

use spacegrid_client::{Code, Incoming, Request, Socket, SocketError};
use tokio_tungstenite::tungstenite::Utf8Bytes;
use uuid::Uuid;

use super::meter::Meter;
use crate::harness::session::{GatewayAddresses, RETRY_AFTER_MAX, may_be_applied};
use crate::harness::wire::HoldReply;

/// Due requests are sent in batches at this interval, so that thousands of connections cost little CPU.
const TICK: Duration = Duration::from_millis(20);
/// Requests in flight per connection in the closed loop.
const CLOSED_IN_FLIGHT: usize = 2;
/// The pause before a retry or a reconnect.
const RETRY_PAUSE: Duration = Duration::from_millis(100);
/// How long to wait for the last responses of a phase.
const DRAIN_WAIT: Duration = Duration::from_secs(10);

/// The request schedule of one phase.
#[derive(Clone, Debug)]
pub(super) struct Schedule {
    pub(super) start: Instant,
    pub(super) end: Instant,
    /// This connection's rate; `None` for the closed loop.
    pub(super) rate_per_s: Option<f64>,
    pub(super) meter: Arc<Meter>,
}

/// A seat that this connection alternately holds and releases.
#[derive(Debug)]
struct Seat {
    label: String,
    hold: Option<Uuid>,
    /// The request in flight, kept for retries, and when it was sent.
    in_flight: Option<(Utf8Bytes, Instant)>,
    /// Whether the grid may have another state than `hold`. The next reply ends the doubt.
    is_in_doubt: bool,
}

/// A connection with its seats. A request's ID encodes its seat.
#[derive(Debug)]
pub(super) struct Connection {
    target: Arc<GatewayAddresses>,
    gateway: usize,
    number: usize,
    user: Uuid,
    pub(super) event_id: Uuid,
    seats: Vec<Seat>,
    /// Seats that are available for a new request.
    free: VecDeque<usize>,
    /// Seats that are backing off, each with the end of its delay.
    backing_off: Vec<(Instant, usize)>,
    socket: Option<Socket>,
    next_number: u64,
    pub(super) is_impatient: bool,
}

impl Connection {
    pub(super) fn new(
        target: Arc<GatewayAddresses>,
        number: usize,
        user: Uuid,
        event_id: Uuid,
        labels: Vec<String>,
    ) -> Self {
        Self {
            target,
            gateway: number,
            number,
            user,
            event_id,
            free: (0..labels.len()).collect(),
            seats: labels
                .into_iter()
                .map(|label| Seat {
                    label,
                    hold: None,
                    in_flight: None,
                    is_in_doubt: false,
                })
                .collect(),
            backing_off: Vec::new(),
            socket: None,
            next_number: 1,
            is_impatient: false,
        }
    }

    pub(super) async fn open(&mut self) -> Result<(), SocketError> {
        self.socket = Some(self.target.open(self.gateway, self.user).await?);
        Ok(())
    }

    /// The labels of the seats that are not held, if the grid's responses were true.
    pub(super) fn unheld_seats(&self) -> impl Iterator<Item = &str> {
        let is_unheld =
            |seat: &&Seat| seat.hold.is_none() && seat.in_flight.is_none() && !seat.is_in_doubt;
        self.seats.iter().filter(is_unheld).map(|seat| &*seat.label)
    }

    fn in_flight(&self) -> usize {
        self.seats
            .iter()
            .filter(|seat| seat.in_flight.is_some())
            .count()
    }

    /// Runs the schedule, waits for the last responses, and returns the connection for the next phase.
    pub(super) async fn run(mut self, schedule: Schedule) -> Self {
        tokio::time::sleep_until(schedule.start.into()).await;
        let mut issued = 0;
        // Stagger the connections within one interval of the schedule.
        let stagger = self.number as f64 * 0.618_034 % 1.0;
        loop {
            let now = Instant::now();
            if now >= schedule.end + DRAIN_WAIT || (now >= schedule.end && self.in_flight() == 0) {
                return self;
            }
            if let Err(error) = self.step(&schedule, now, stagger, &mut issued).await {
                tracing::debug!(%error, connection = self.number, "a connection was lost");
                let since_start = schedule.start.elapsed();
                schedule
                    .meter
                    .count(since_start, |second| second.errors += 1);
                self.switch_gateway().await;
            }
        }
    }

    async fn step(
        &mut self,
        schedule: &Schedule,
        now: Instant,
        stagger: f64,
        issued: &mut u64,
    ) -> Result<(), SocketError> {
        if self.socket.is_none() {
            self.open().await?;
        }
        self.wake(now).await?;
        if now < schedule.end {
            let wanted = match schedule.rate_per_s {
                Some(rate) => {
                    let elapsed = (now - schedule.start).as_secs_f64();
                    let due = (elapsed * rate + stagger) as u64;
                    let wanted = due - *issued;
                    *issued = due;
                    wanted
                }
                None => CLOSED_IN_FLIGHT.saturating_sub(self.in_flight()) as u64,
            };
            let sent = self.request(wanted, now).await?;
            let unsent = match schedule.rate_per_s {
                Some(_) => wanted - sent,
                None => 0,
            };
            if wanted > 0 {
                let since_start = now - schedule.start;
                schedule.meter.count(since_start, |second| {
                    second.sent += sent;
                    second.unsent += unsent;
                });
            }
        }
        let Some(socket) = &mut self.socket else {
            return Err(SocketError::Closed);
        };
        tokio::select! {
            message = socket.receive() => {
                let message = message?;
                self.handle_message(message.as_str(), schedule)
            }
            () = tokio::time::sleep_until((now + TICK).into()) => Ok(()),
        }
    }

    /// Frees the seats whose backoff has ended, or retries their unanswered requests.
    async fn wake(&mut self, now: Instant) -> Result<(), SocketError> {
        let ready: Vec<usize> = self
            .backing_off
            .extract_if(.., |(until, _)| *until <= now)
            .map(|(_, seat_index)| seat_index)
            .collect();
        for seat_index in ready {
            match &self.seats[seat_index].in_flight {
                None => self.free.push_back(seat_index),
                Some((text, _)) => {
                    let text = text.clone();
                    self.send(text).await?;
                }
            }
        }
        Ok(())
    }

    async fn send(&mut self, text: Utf8Bytes) -> Result<(), SocketError> {
        match &mut self.socket {
            Some(socket) => socket.send(text).await,
            None => Err(SocketError::Closed),
        }
    }

    /// Sends requests for up to `wanted` free seats; returns how many were sent.
    async fn request(&mut self, wanted: u64, now: Instant) -> Result<u64, SocketError> {
        let mut sent = 0;
        while sent < wanted {
            let Some(seat_index) = self.free.pop_front() else {
                break;
            };
            let id = self.next_number * self.seats.len() as u64 + seat_index as u64;
            self.next_number += 1;
            let seat = &mut self.seats[seat_index];
            let event_id = self.event_id;
            let text = match seat.hold {
                None => Request::HoldSeats {
                    event_id,
                    labels: &[&seat.label],
                    pass: None,
                }
                .write(id),
                Some(hold_id) => Request::Release { event_id, hold_id }.write(id),
            };
            let text = Utf8Bytes::from(text);
            seat.in_flight = Some((text.clone(), now));
            sent += 1;
            self.send(text).await?;
        }
        Ok(sent)
    }

    fn handle_message(&mut self, text: &str, schedule: &Schedule) -> Result<(), SocketError> {
        let since_start = schedule.start.elapsed();
        match spacegrid_client::read(text) {
            Incoming::Reply { id, data } => {
                let seat_index = (id % self.seats.len() as u64) as usize;
                let seat = &mut self.seats[seat_index];
                if let Some((_, due)) = seat.in_flight.take() {
                    schedule.meter.done(since_start, due.elapsed());
                    seat.is_in_doubt = false;
                    seat.hold = match seat.hold {
                        None => serde_json::from_str::<HoldReply>(data)
                            .ok()
                            .map(|reply| reply.hold_id),
                        Some(_) => None,
                    };
                    self.free.push_back(seat_index);
                }
                Ok(())
            }
            Incoming::Refused {
                id,
                code,
                retry_after,
                ..
            } => {
                let seat_index = (id % self.seats.len() as u64) as usize;
                self.seats[seat_index].is_in_doubt |= may_be_applied(code, text);
                self.handle_rejection(seat_index, code, retry_after, since_start, schedule);
                Ok(())
            }
            Incoming::Goodbye { .. } => Err(SocketError::Closed),
            Incoming::Told { .. } | Incoming::Other => Ok(()),
        }
    }

    fn handle_rejection(
        &mut self,
        seat_index: usize,
        code: Code,
        retry_after: Option<Duration>,
        since_start: Duration,
        schedule: &Schedule,
    ) {
        let seat = &mut self.seats[seat_index];
        let Some((_, due)) = &seat.in_flight else {
            return;
        };
        let latency_us = due.elapsed().as_micros() as u64;
        let is_overload = code.is_overload();
        schedule.meter.count(since_start, |second| {
            second.refused += u64::from(is_overload);
            second.errors += u64::from(!is_overload);
            second.decided += 1;
            second.latency_us += latency_us;
        });
        let now = Instant::now();
        if is_overload && !seat.is_in_doubt {
            // The request was not executed, so the seat's next use is a new request.
            seat.in_flight = None;
            let wait = retry_after.unwrap_or(RETRY_PAUSE).min(RETRY_AFTER_MAX);
            match self.is_impatient {
                true => self.free.push_back(seat_index),
                false => self.backing_off.push((now + wait, seat_index)),
            }
        } else if code.is_retryable() {
            let requested = retry_after.filter(|_| is_overload && !self.is_impatient);
            let wait = requested.unwrap_or(RETRY_PAUSE).min(RETRY_AFTER_MAX);
            self.backing_off.push((now + wait, seat_index));
        } else {
            // The seat's state is unknown, so stop using it. After a failed release the hold is gone, and the seat can be held
            // again.
            seat.in_flight = None;
            if seat.hold.take().is_some() {
                seat.is_in_doubt |= code.is_error();
                self.free.push_back(seat_index);
            }
        }
    }

    /// Switches to the next gateway after a lost connection, and schedules a retry of all unanswered requests.
    async fn switch_gateway(&mut self) {
        self.socket = None;
        self.gateway += 1;
        tokio::time::sleep(RETRY_PAUSE).await;
        let now = Instant::now();
        self.backing_off
            .retain(|(_, seat_index)| self.seats[*seat_index].in_flight.is_none());
        for (seat_index, seat) in self.seats.iter_mut().enumerate() {
            if seat.in_flight.is_some() {
                seat.is_in_doubt = true;
                self.backing_off.push((now, seat_index));
            }
        }
    }
}
