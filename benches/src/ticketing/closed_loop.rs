//! `grid load onsale` without `--rate`: each connection holds one new seat after another, in one event at a time.
//!
//! A shared counter assigns the seats. When an event has none left, the next copy of it takes over. As in a real on-sale, the
//! events exist beforehand: enough copies for a fast grid are created and written to the database before the measurement starts,
//! and further copies are created before they are needed.

use std::sync::atomic::{AtomicBool, AtomicU8, AtomicU64, Ordering};
use std::sync::{Arc, PoisonError, RwLock};
use std::time::{Duration, Instant};

use spacegrid_client::Request;
use tokio::sync::Notify;
use tokio::task::JoinSet;
use uuid::Uuid;

use crate::api::Api;
use crate::harness::pace::Pace;
use crate::harness::plan::{Plan, START_PAUSE};
use crate::harness::recorder::{Kind, Recorder};
use crate::harness::session::{Outcome, Session};
use crate::harness::wire::HoldReply;
use crate::output::Output;
use crate::pump::await_events_written;
use crate::seat_map::SeatMap;
use crate::ticketing::venue::{EventView, create};

/// Copies that are ready before they are needed.
const COPIES_AHEAD: u64 = 3;
/// The hold rate for which copies are created before the measurement starts.
const EXPECTED_HOLDS_PER_S: f64 = 40_000.0;
/// The most seats that are created before the measurement starts.
const INITIAL_SEATS_MAX: f64 = 600_000.0;
const POLL_PAUSE: Duration = Duration::from_millis(20);

/// The state of a seat's hold, as the client knows it.
const OUTCOME_UNKNOWN: u8 = 1;
const ACKNOWLEDGED: u8 = 2;
const REJECTED: u8 = 3;

/// One copy of the event.
#[derive(Debug)]
pub(crate) struct EventCopy {
    pub(crate) event_id: Uuid,
    seats: Vec<AtomicU8>,
}

impl EventCopy {
    /// Seats whose hold was acknowledged.
    pub(crate) fn acknowledged(&self) -> impl Iterator<Item = usize> {
        self.in_state(ACKNOWLEDGED)
    }

    /// Seats whose hold has an unknown outcome.
    pub(crate) fn unknown(&self) -> impl Iterator<Item = usize> {
        self.in_state(OUTCOME_UNKNOWN)
    }

    pub(crate) fn rejected(&self) -> impl Iterator<Item = usize> {
        self.in_state(REJECTED)
    }

    fn in_state(&self, wanted: u8) -> impl Iterator<Item = usize> {
        let seats = self.seats.iter().enumerate();
        seats
            .filter(move |(_, seat)| seat.load(Ordering::Relaxed) == wanted)
            .map(|(seat_index, _)| seat_index)
    }
}

#[derive(Debug)]
struct SeatSupply {
    /// The same in all copies.
    labels: Vec<String>,
    next: AtomicU64,
    copies: RwLock<Vec<Arc<EventCopy>>>,
    copy_added: Notify,
    failed: AtomicBool,
}

impl SeatSupply {
    /// The next seat, as the index of its copy and its index in that copy.
    fn take(&self) -> (usize, usize) {
        let number = self.next.fetch_add(1, Ordering::Relaxed);
        let seats = self.labels.len() as u64;
        ((number / seats) as usize, (number % seats) as usize)
    }

    async fn copy(&self, number: usize) -> Option<Arc<EventCopy>> {
        loop {
            let added = self.copy_added.notified();
            if let Some(copy) = self.existing_copy(number) {
                return Some(copy);
            }
            if self.failed.load(Ordering::Relaxed) {
                return None;
            }
            added.await;
        }
    }

    fn existing_copy(&self, number: usize) -> Option<Arc<EventCopy>> {
        let copies = self.copies.read().unwrap_or_else(PoisonError::into_inner);
        copies.get(number).cloned()
    }

    fn add(&self, event_id: Uuid) {
        let seats = self.labels.iter().map(|_| AtomicU8::new(0)).collect();
        let copy = Arc::new(EventCopy { event_id, seats });
        self.copies
            .write()
            .unwrap_or_else(PoisonError::into_inner)
            .push(copy);
        self.copy_added.notify_waiters();
    }

    fn copy_count(&self) -> u64 {
        self.copies
            .read()
            .unwrap_or_else(PoisonError::into_inner)
            .len() as u64
    }

    fn needed(&self) -> u64 {
        self.next.load(Ordering::Relaxed) / self.labels.len() as u64 + COPIES_AHEAD
    }
}

async fn hold_seats(mut session: Session, supply: Arc<SeatSupply>, mut pace: Pace) {
    let mut current: Option<(usize, Arc<EventCopy>)> = None;
    while let Some(due) = session.next_due(&mut pace).await {
        let (number, seat_index) = supply.take();
        let copy = match &current {
            Some((known, copy)) if *known == number => Arc::clone(copy),
            _ => match supply.copy(number).await {
                Some(copy) => copy,
                None => return,
            },
        };
        let request = Request::HoldSeats {
            event_id: copy.event_id,
            labels: &[&supply.labels[seat_index]],
            pass: None,
        };
        match session.request::<HoldReply>(Kind::Hold, request, due).await {
            Outcome::Reply(_) => copy.seats[seat_index].store(ACKNOWLEDGED, Ordering::Relaxed),
            Outcome::Unknown => copy.seats[seat_index].store(OUTCOME_UNKNOWN, Ordering::Relaxed),
            Outcome::Rejected => copy.seats[seat_index].store(REJECTED, Ordering::Relaxed),
        }
        current = Some((number, copy));
    }
}

/// Creates copies until `end`, staying ahead of the buyers.
async fn make_copies(
    api: &Api,
    supply: &SeatSupply,
    event: &EventView,
    map: &SeatMap,
    end: Instant,
) -> anyhow::Result<()> {
    while Instant::now() < end {
        if supply.copy_count() >= supply.needed() {
            tokio::time::sleep(POLL_PAUSE).await;
            continue;
        }
        let number = u32::try_from(supply.copy_count() + 1).unwrap_or(u32::MAX);
        match create(api, &event.copy(map, number, false)).await {
            Ok(event_id) => supply.add(event_id),
            Err(error) => {
                supply.failed.store(true, Ordering::Relaxed);
                supply.copy_added.notify_waiters();
                return Err(error.context("a copy of the event could not be made"));
            }
        }
    }
    Ok(())
}

/// Holds seats as fast as the grid allows and returns the events that were used. `on_start` runs after the preparations.
pub(crate) async fn run(
    output: Output,
    plan: &Plan,
    api: &Api,
    (event, map): (&EventView, &SeatMap),
    on_start: impl FnOnce(),
) -> anyhow::Result<(Arc<Recorder>, Vec<Arc<EventCopy>>)> {
    let supply = Arc::new(SeatSupply {
        labels: map.labels.clone(),
        next: AtomicU64::new(0),
        copies: RwLock::default(),
        copy_added: Notify::new(),
        failed: AtomicBool::new(false),
    });
    let expected_holds = plan.duration.as_secs_f64() * EXPECTED_HOLDS_PER_S;
    let initial_copies = expected_holds.min(INITIAL_SEATS_MAX) / map.labels.len().max(1) as f64;
    for number in 1..=(initial_copies.ceil() as u32).max(COPIES_AHEAD as u32) {
        supply.add(create(api, &event.copy(map, number, false)).await?);
    }
    await_events_written(api).await?;
    let warm_up = Arc::new(Recorder::new(Instant::now(), plan.duration, 1)?);
    let sessions = plan.connect(&warm_up).await?;
    on_start();
    let start = Instant::now() + START_PAUSE;
    let recorder = Arc::new(Recorder::new(start, plan.duration, 1)?);
    let mut tasks = JoinSet::new();
    for (number, session) in sessions.into_iter().enumerate() {
        let session = session.with_recorder(Arc::clone(&recorder));
        tasks.spawn(hold_seats(
            session,
            Arc::clone(&supply),
            plan.pace(number, start),
        ));
    }
    let copying = make_copies(api, &supply, event, map, start + plan.duration);
    let watching = plan.watch(output, "closed loop, seconds", start, tasks);
    tokio::try_join!(copying, watching)?;
    let used = supply
        .next
        .load(Ordering::Relaxed)
        .div_ceil(map.labels.len() as u64) as usize;
    let mut copies = supply
        .copies
        .read()
        .unwrap_or_else(PoisonError::into_inner)
        .clone();
    copies.truncate(used);
    Ok((recorder, copies))
}
