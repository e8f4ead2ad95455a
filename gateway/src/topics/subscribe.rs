//! Opening a subscription: a snapshot, or a replay from the client's cursor.
//!
//! The subscriber is registered first, which fixes the cursor `registered`. From then on the hub delivers events, and the
//! connection buffers them. The snapshot or replay covers everything up to a cursor at or after `registered`, and live events
//! continue from there. No event is lost or duplicated.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::Arc;

use app_rules::auctions::auction::AuctionView;
use app_rules::ticketing::box_office::{self, Answer};
use app_rules::{AuctionId, Change, Currency, EventId, UserId, units};
use bytes::Bytes;
use grid::Read;
use grid_core::Cursor;
use uuid::Uuid;

use super::board::Board;
use super::expired_holds::ExpiredHolds;
use super::hub::Hub;
use super::layout::EventLayout;
use super::messages::{hold_expired_message, unseen_message};
use super::outlet::Outlet;
use super::past::{ClientCursor, Missed, NoReplay, Past, ResumeRequest, replay};
use super::ring::as_delivered;
use super::seats::{EventPast, Loaded, NoBoard};
use super::stream;
use super::subscribers::SubscriberKey;
use crate::api::auctions;
use crate::api::ticketing;
use crate::api::units::output_of;
use crate::calls::{self, Who};
use crate::convert::now;
use crate::failure::Failure;
use crate::grid::no_event;
use crate::observe::ResumedFrom;
use crate::protocol::code::ErrorCode;
use crate::protocol::message::{self, SubscribedHead};
use crate::protocol::pace::{Pace, updates_per_s};
use crate::protocol::topic::Topic;

/// A resuming client gets at most this many events replayed, else a snapshot.
const REPLAY_EVENTS_MAX: usize = 4_096;
/// The retry delay suggested to clients while an event's board is unavailable.
const BOARD_RETRY_AFTER_MS: u64 = 500;
/// The limit on attempts to read matching seats and layout, while edits keep adding seats.
const BOARD_READS_MAX: usize = 3;

/// The initial messages of a subscription.
#[derive(Debug)]
pub(crate) struct Opening {
    /// To be sent first, in this order.
    pub(crate) messages: Vec<Bytes>,
    /// Events after this cursor follow.
    pub(crate) live_after: Cursor,
}

/// The user, connection and options of a subscribe request.
#[derive(Clone, Debug)]
pub(crate) struct Subscriber {
    pub(crate) key: SubscriberKey,
    pub(crate) address: IpAddr,
    pub(crate) outlet: Arc<Outlet>,
    pub(crate) request_id: Option<Box<str>>,
    pub(crate) pace: Pace,
    /// For a topic of a deployed unit: the call that admits the subscriber.
    pub(crate) watch: Option<Box<units::Call>>,
}

impl Subscriber {
    fn user(&self) -> UserId {
        self.key.0
    }
}

/// The outcome of an attempt to resume.
enum Resumed {
    /// The missed events were replayed.
    Told(Opening),
    /// A snapshot must follow these messages.
    Anew(Vec<Bytes>),
}

impl Hub {
    /// Opens a subscription. On an error the subscriber may still be registered: unregister it.
    pub(crate) async fn open(
        &self,
        subscriber: &Subscriber,
        topic: Topic,
        past: &ResumeRequest,
    ) -> Result<Opening, Failure> {
        let past = past.read(&self.grid, topic)?;
        let _lease = self.follow_topic(topic).await?;
        let opening = match topic {
            Topic::Auction(id) => self.open_auction(subscriber, id, past).await,
            Topic::Event(id) => self.open_event(subscriber, id, past).await,
            Topic::Declared(units::TOPIC, _) => self.open_unit(subscriber, topic, past).await,
            Topic::Declared(kind, _) => self.open_declared(subscriber, (topic, kind), past).await,
        }?;
        self.check_visible(topic, subscriber.outlet.viewer())
            .await?;
        Ok(opening)
    }

    /// The header of the first message. If the subscriber requested merged updates, it includes their actual rate at `pace`.
    fn head<'a>(
        &'a self,
        subscriber: &'a Subscriber,
        topic: Topic,
        pace: Pace,
    ) -> SubscribedHead<'a> {
        let interval_ms = pace.interval_ms().unwrap_or(self.seat_update_interval_ms);
        let is_pace_requested = subscriber.pace != Pace::Immediate;
        SubscribedHead {
            id: subscriber.request_id.as_deref(),
            topic,
            epoch: &self.grid.epoch,
            updates_per_s: is_pace_requested.then(|| updates_per_s(interval_ms)),
        }
    }

    async fn open_declared(
        &self,
        subscriber: &Subscriber,
        (topic, kind): (Topic, &str),
        past: Past,
    ) -> Result<Opening, Failure> {
        let watched = calls::watched(kind).ok_or_else(|| Failure::not_found("no such topic"))?;
        let by = subscriber.outlet.viewer();
        let registered = self.registry_of(topic.id()).register(
            (topic, None),
            (subscriber.key, Pace::Immediate),
            by.is_manager,
            Arc::clone(&subscriber.outlet),
        );
        // This also authorises a resuming client, which may have lost access while it was disconnected.
        let stands = calls::current_state(&self.grid, by, (watched, topic.id()), registered);
        let (data, position) = match watched.who {
            Who::Anybody | Who::Watcher => self.present(topic, stands).await?,
            _ => stands
                .await
                .map(|(data, position)| (Arc::new(data), position))?,
        };
        let head = self.head(subscriber, topic, Pace::Immediate);
        // The snapshot of a user's own topic covers all missed events.
        let past = if topic.is_own() { Past::Unasked } else { past };
        let missed = |seen| self.missed((topic, None), seen, registered, subscriber);
        let mut messages = match self.resume(head, past, missed).await? {
            Resumed::Told(opening) => return Ok(opening),
            Resumed::Anew(messages) => messages,
        };
        messages.push(message::snapshot(head, &data, position, now().as_millis()));
        Ok(Opening {
            messages,
            live_after: position,
        })
    }

    async fn open_unit(
        &self,
        subscriber: &Subscriber,
        topic: Topic,
        past: Past,
    ) -> Result<Opening, Failure> {
        let missing = || Failure::bad_request("`entity` is missing: write it as unit/type/id");
        let watch = subscriber.watch.as_deref().ok_or_else(missing)?;
        let registered = self.registry_of(topic.id()).register(
            (topic, None),
            (subscriber.key, Pace::Immediate),
            false,
            Arc::clone(&subscriber.outlet),
        );
        // A resuming client is admitted again, too.
        let (called, position) = super::units::run_watch(&self.grid, watch, registered).await?;
        let data = output_of(called, &watch.to, watch.roles)?;
        self.registry_of(topic.id())
            .add_watcher(topic, subscriber.key, watch, position);
        let head = self.head(subscriber, topic, Pace::Immediate);
        let missed = |seen| self.missed((topic, None), seen, registered, subscriber);
        let mut messages = match self.resume(head, past, missed).await? {
            Resumed::Told(opening) => return Ok(opening),
            Resumed::Anew(messages) => messages,
        };
        messages.push(message::snapshot(head, &data, position, now().as_millis()));
        Ok(Opening {
            messages,
            live_after: position,
        })
    }

    /// Starts a subscription with the events that `missed` finds, or reports that a snapshot is needed instead.
    async fn resume<F>(
        &self,
        head: SubscribedHead<'_>,
        past: Past,
        missed: impl FnOnce(ClientCursor) -> F,
    ) -> Result<Resumed, Failure>
    where
        F: Future<Output = Result<Missed, NoReplay>>,
    {
        match past {
            Past::Unasked => return Ok(Resumed::Anew(Vec::new())),
            Past::Since(seen) => match missed(seen).await {
                Ok((mut events, live_after)) => {
                    let mut messages = vec![message::resumed(head, "replayed")];
                    messages.append(&mut events);
                    return Ok(Resumed::Told(Opening {
                        messages,
                        live_after,
                    }));
                }
                Err(NoReplay::Later(failure)) => return Err(failure),
                Err(NoReplay::Lost | NoReplay::Forgotten) => {}
            },
            Past::Lost => {}
        }
        self.metrics.resumed(ResumedFrom::Snapshot);
        Ok(Resumed::Anew(vec![message::resumed(head, "snapshot")]))
    }

    async fn open_auction(
        &self,
        subscriber: &Subscriber,
        id: Uuid,
        past: Past,
    ) -> Result<Opening, Failure> {
        // The lock coalesces concurrent subscribers into one query.
        let currency = match self.grid.known_currency(AuctionId(id)) {
            Some(currency) => currency,
            None => {
                let _turn = self.query_lock_of(id).await;
                self.grid.auction_currency(AuctionId(id)).await?
            }
        };
        let topic = Topic::Auction(id);
        let registered = self.registry_of(id).register(
            (topic, Some(currency)),
            (subscriber.key, subscriber.pace),
            false,
            Arc::clone(&subscriber.outlet),
        );
        let head = self.head(subscriber, topic, subscriber.pace);
        let missed = |seen| self.missed((topic, Some(currency)), seen, registered, subscriber);
        let mut messages = match self.resume(head, past, missed).await? {
            Resumed::Told(opening) => return Ok(opening),
            Resumed::Anew(messages) => messages,
        };
        let stands = async {
            let (view, reflected) = self
                .grid
                .auction(AuctionId(id), Read::AtLeast(registered))
                .await?;
            Ok((view, reflected.position))
        };
        let (view, position) = self.present(topic, stands).await?;
        let view = AuctionView::clone(&view);
        let mut view = auctions::auction(view, Some(subscriber.user()));
        // Snapshots never include the reserve price; the host reads it over HTTP.
        view.reserve_price = None;
        messages.push(message::snapshot(head, &view, position, now().as_millis()));
        Ok(Opening {
            messages,
            live_after: position,
        })
    }

    /// A topic's messages after the client's cursor, as this subscriber gets them.
    async fn missed(
        &self,
        (topic, currency): (Topic, Option<Currency>),
        seen: ClientCursor,
        registered: Cursor,
        subscriber: &Subscriber,
    ) -> Result<Missed, NoReplay> {
        let from = seen.upto;
        let reader = (subscriber.user(), subscriber.pace);
        let known = || {
            let known = self.registry_of(topic.id()).since(topic, from, reader)?;
            self.metrics.resumed(ResumedFrom::Gateway);
            Some(known)
        };
        let read = |reach| async move {
            let mut events = Vec::new();
            let replayed = replay(
                &self.grid,
                (from, registered),
                reach,
                |cursor, batch, change| {
                    if stream::topic_of(change) == Some(topic) {
                        if stream::ends_replay(change) {
                            return false;
                        }
                        let at_ms = batch.at.as_millis();
                        events.extend(stream::ring_event((topic, currency), change, cursor, at_ms));
                    }
                    events.len() <= REPLAY_EVENTS_MAX
                },
            );
            let live_after = replayed.await?;
            self.metrics.resumed(ResumedFrom::Grid);
            self.registry_of(topic.id())
                .extend_back(topic, (from, live_after), &events);
            Ok((as_delivered(events.iter(), reader), live_after))
        };
        let requester = (topic, subscriber.address);
        self.find_missed(requester, (seen, registered), known, read)
            .await
    }

    /// A topic's current state: the cached snapshot if the topic has not changed since, or else the result of `read`. Concurrent
    /// subscribers share one query.
    async fn present<T: Send + Sync + 'static>(
        &self,
        topic: Topic,
        read: impl Future<Output = Result<(T, Cursor), Failure>>,
    ) -> Result<(Arc<T>, Cursor), Failure> {
        let known = || {
            let (snapshot, position) = self.registry_of(topic.id()).snapshot(topic)?;
            Some((snapshot.downcast().ok()?, position))
        };
        if let Some(known) = known() {
            return Ok(known);
        }
        let _turn = self.query_lock_of(topic.id()).await;
        if let Some(known) = known() {
            return Ok(known);
        }
        let (snapshot, position) = read.await?;
        let snapshot = Arc::new(snapshot);
        self.registry_of(topic.id())
            .keep(topic, snapshot.clone(), position);
        Ok((snapshot, position))
    }

    async fn open_event(
        &self,
        subscriber: &Subscriber,
        id: Uuid,
        past: Past,
    ) -> Result<Opening, Failure> {
        // Check that the event exists before allocating state for it.
        if self.grid.known_event_currency(EventId(id)).is_none() {
            let _turn = self.query_lock_of(id).await;
            self.grid.event_currency(EventId(id)).await?;
        }
        let pace = subscriber.pace.of_seats(self.seat_update_interval_ms);
        let (registered, has_board) = self.registry_of(id).register_event(
            id,
            (subscriber.key, pace),
            Arc::clone(&subscriber.outlet),
        );
        if !has_board {
            let _turn = self.query_lock_of(id).await;
            let is_loaded = self.registry_of(id).with_board(id, |_, _| ()).is_ok();
            if !is_loaded {
                self.load_board(id, registered).await?;
            }
        }
        let head = self.head(subscriber, Topic::Event(id), pace);
        let missed = |seen| self.missed_of_event(id, seen, registered, subscriber);
        let mut messages = match self.resume(head, past, missed).await? {
            Resumed::Told(opening) => return Ok(opening),
            Resumed::Anew(messages) => messages,
        };
        let read = |board: &Board, cursor: Cursor| {
            let snapshot = message::snapshot(head, &board.snapshot(), cursor, now().as_millis());
            (snapshot, cursor)
        };
        let read = self.registry_of(id).with_board(id, read);
        let (snapshot, live_after) = read.map_err(no_board)?;
        messages.push(snapshot);
        Ok(Opening {
            messages,
            live_after,
        })
    }

    /// The current states of the seats that changed after the client's cursor, and the user's hold expiries since then.
    async fn missed_of_event(
        &self,
        id: Uuid,
        seen: ClientCursor,
        registered: Cursor,
        subscriber: &Subscriber,
    ) -> Result<Missed, NoReplay> {
        let from = seen.upto;
        let user = subscriber.user();
        let known = || {
            let known = self.registry_of(id).event_since(id, from, user)?;
            self.metrics.resumed(ResumedFrom::Gateway);
            Some(known)
        };
        let read = |reach| async move {
            // The board has every seat that existed at `registered`.
            let layout = |board: &Board, _| Arc::clone(board.layout());
            let layout = self.registry_of(id).with_board(id, layout);
            let layout = layout.map_err(|missing| NoReplay::Later(no_board(missing)))?;
            let mut past = EventPast {
                from: from.index,
                seats: BTreeMap::new(),
                edited_at: None,
                expired: ExpiredHolds::after(from.index),
            };
            let mut own = Vec::new();
            let replayed = replay(
                &self.grid,
                (from, registered),
                reach,
                |cursor, _, change| {
                    let Change::BoxOffice(change) = change else {
                        return true;
                    };
                    if change.event_id() != EventId(id) {
                        return true;
                    }
                    ticketing::each_seat(change, |seat, _| {
                        past.seats.insert(seat, cursor.index);
                    });
                    if matches!(change, box_office::Change::EventEdited { .. }) {
                        past.edited_at = Some(cursor.index);
                    }
                    if let Some((buyer, message)) = hold_expired_message(change, &layout) {
                        if buyer == user {
                            own.push(message.clone());
                        }
                        past.expired.push(cursor, buyer, message);
                    }
                    own.len() <= REPLAY_EVENTS_MAX
                },
            );
            let replayed_to = replayed.await?;
            self.metrics.resumed(ResumedFrom::Grid);
            // The message has the seats' current states but the replay's cursor. Later changes follow as live events.
            let (unseen, at) = (past.unseen(), (replayed_to, self.grid.epoch.as_str()));
            let show = |board: &Board, _| Some(unseen_message(id, board, &unseen?, at));
            let mut registry = self.registry_of(id);
            let update = registry.with_board(id, show);
            let update = update.map_err(|missing| NoReplay::Later(no_board(missing)))?;
            registry.extend_event_back(id, past, replayed_to);
            let mut messages = Vec::with_capacity(1 + own.len());
            messages.extend(update);
            messages.append(&mut own);
            Ok((messages, replayed_to))
        };
        let requester = (Topic::Event(id), subscriber.address);
        self.find_missed(requester, (seen, registered), known, read)
            .await
    }

    async fn load_board(&self, id: Uuid, registered: Cursor) -> Result<(), Failure> {
        let (event_id, mut at_least) = (EventId(id), registered);
        let query = |query, at_least| {
            let read = Read::AtLeast(at_least);
            self.grid
                .query_box_office(registered.partition, query, read)
        };
        for _ in 0..BOARD_READS_MAX {
            let section = None;
            let (seats, seats_at) =
                query(box_office::Query::Seats { event_id, section }, at_least).await?;
            let (event, layout_at) =
                query(box_office::Query::Layout { event_id }, seats_at.position).await?;
            let (Answer::Seats(seats), Answer::Layout(event)) = (seats, event) else {
                return Err(Failure::unexpected("expected seats and their layout"));
            };
            let (seats, event) = seats.zip(event).ok_or_else(no_event)?;
            if seats.states.len() == event.seat_count() {
                let loaded = Loaded {
                    seats,
                    seats_at: seats_at.position.index,
                    layout: EventLayout::new(&event),
                    layout_at: layout_at.position.index,
                };
                let mut registry = self.registry_of(id);
                return registry.load_board(id, loaded).map_err(no_board);
            }
            at_least = layout_at.position;
        }
        Err(no_board(NoBoard))
    }
}

fn no_board(_: NoBoard) -> Failure {
    let text = "the event changes faster than it can be read just now";
    Failure::later(ErrorCode::Overloaded, text, BOARD_RETRY_AFTER_MS)
}
