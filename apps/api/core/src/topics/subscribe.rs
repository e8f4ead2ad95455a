//! Opens the subscriptions to auctions, events and the topics of the table.

use std::any::Any;
use std::collections::BTreeMap;
use std::fmt::Debug;
use std::sync::Arc;
use std::time::Instant;

use app_rules::auctions::auction::AuctionView;
use app_rules::ticketing::box_office::{self, Answer};
use app_rules::{AuctionId, Change, EventId};
use futures_util::future::BoxFuture;
use gateway::calls::Permission;
use gateway::convert::now;
use gateway::observe::ResumedFrom;
use gateway::protocol::message;
use gateway::protocol::pace::Pace;
use gateway::protocol::topic::{IdField, Topic};
use gateway::topics::codec::EventCodec;
use gateway::topics::resume::{
    ClientCursor, MissedMessages, ReplayError, SubscriptionStart, replay,
};
use gateway::topics::source::TopicSource;
use gateway::topics::subscribe::{REPLAY_EVENTS_MAX, Resumed};
use gateway::topics::{Hub, InitialMessages, Subscriber};
use gateway::{ErrorCode, Failure, Pending};
use grid::Read;
use grid_core::erased::Batch;
use grid_core::{ChangeBatch, Cursor, PartitionId};
use uuid::Uuid;

use super::board::Board;
use super::codec::{AppCodec, edited_draft};
use super::expired_holds::ExpiredHolds;
use super::layout::EventLayout;
use super::messages::{hold_expired_message, snapshot_message, unseen_message};
use super::seat_boards::{backfill_event, event_since, load_board, register_event, with_board};
use super::seats::{LoadedHall, NoBoard, ReplayedChanges};
use super::table::{self, auction_topic, current_state, event_topic};
use crate::auctions::views::auction;
use crate::grid::{AppGrid, no_event};
use crate::ticketing::views::each_seat;

/// The retry delay suggested to clients while an event's board is unavailable.
const BOARD_RETRY_AFTER_MS: u64 = 500;

/// The limit on attempts to read matching seats and layout, while edits keep adding seats.
const BOARD_READS_MAX: usize = 3;

#[derive(Debug)]
pub struct AppTopics {
    pub grid: Arc<AppGrid>,
}

impl TopicSource for AppTopics {
    fn codec(&self) -> &'static dyn EventCodec {
        &AppCodec
    }

    fn open<'a>(
        &'a self,
        hub: &'a Hub,
        subscriber: &'a Subscriber,
        topic: Topic,
        start: SubscriptionStart,
    ) -> Pending<'a, InitialMessages> {
        Box::pin(async move {
            let opening = match topic {
                Topic::ByField(IdField::AuctionId, id) => {
                    self.open_auction(hub, subscriber, id, start).await
                }
                Topic::ByField(IdField::EventId, id) => {
                    self.open_event(hub, subscriber, id, start).await
                }
                Topic::Declared(kind, _) => {
                    self.open_declared(hub, subscriber, (topic, kind), start)
                        .await
                }
            }?;
            let viewer = subscriber.outlet.viewer();
            self.check_visible(hub, topic, viewer).await?;
            Ok(opening)
        })
    }

    fn position<'a>(
        &'a self,
        _: &'a Hub,
        partition: PartitionId,
        read: Read,
        deadline: Instant,
    ) -> Pending<'a, Cursor> {
        self.grid.probe(partition, read, deadline)
    }

    fn before_dispatch<'a>(
        &'a self,
        hub: &'a Hub,
        partition: PartitionId,
        batch: &dyn Batch,
    ) -> Option<BoxFuture<'a, ()>> {
        let batch: &ChangeBatch<Change> = (batch as &dyn Any).downcast_ref()?;
        let position = Cursor::after_entry(partition, batch.index);
        let drafts: Vec<_> = batch.changes.iter().filter_map(edited_draft).collect();
        (!drafts.is_empty()).then(|| Box::pin(self.recheck_drafts(hub, position, drafts)) as _)
    }
}

impl AppTopics {
    async fn open_declared(
        &self,
        hub: &Hub,
        subscriber: &Subscriber,
        (topic, kind): (Topic, &str),
        start: SubscriptionStart,
    ) -> Result<InitialMessages, Failure> {
        let declared = table::find(kind).ok_or_else(|| Failure::not_found("no such topic"))?;
        let by = subscriber.outlet.viewer();
        let registered = hub.registry_of(topic.id()).register(
            (topic, None),
            (subscriber.key, Pace::Immediate),
            by.is_manager,
            Arc::clone(&subscriber.outlet),
        );
        // This also authorises a resuming client, which may have lost access while it was disconnected.
        let read_state = current_state(&self.grid, by, (declared, topic.id()), registered);
        let (data, position) = match declared.kind.who {
            Permission::Public | Permission::PublicByDefault => {
                hub.current_state(topic, read_state).await?
            }
            _ => read_state
                .await
                .map(|(data, position)| (Arc::new(data), position))?,
        };
        let head = hub.head(subscriber, topic, Pace::Immediate);
        // The snapshot of a user's own topic covers all missed events.
        let start = if topic.is_own() {
            SubscriptionStart::NoCursor
        } else {
            start
        };
        let missed = |seen| hub.missed((topic, None), seen, registered, subscriber);
        let mut messages = match hub.resume(head, start, missed).await? {
            Resumed::Replayed(opening) => return Ok(opening),
            Resumed::NeedsSnapshot(messages) => messages,
        };
        messages.push(message::snapshot(head, &data, position, now().as_millis()));
        Ok(InitialMessages {
            messages,
            live_after: position,
        })
    }

    async fn open_auction(
        &self,
        hub: &Hub,
        subscriber: &Subscriber,
        id: Uuid,
        start: SubscriptionStart,
    ) -> Result<InitialMessages, Failure> {
        // The lock coalesces concurrent subscribers into one query.
        let currency = match self.grid.known_currency(AuctionId(id)) {
            Some(currency) => currency,
            None => {
                let _guard = hub.query_lock_of(id).await;
                self.grid.auction_currency(AuctionId(id)).await?
            }
        };
        let topic = auction_topic(id);
        // An auction's change events have amounts without their currency.
        let currency: gateway::topics::codec::CodecData = Arc::new(currency);
        let registered = hub.registry_of(id).register(
            (topic, Some(currency.clone())),
            (subscriber.key, subscriber.pace),
            false,
            Arc::clone(&subscriber.outlet),
        );
        let head = hub.head(subscriber, topic, subscriber.pace);
        let missed = |seen| hub.missed((topic, Some(&currency)), seen, registered, subscriber);
        let mut messages = match hub.resume(head, start, missed).await? {
            Resumed::Replayed(opening) => return Ok(opening),
            Resumed::NeedsSnapshot(messages) => messages,
        };
        let read_state = async {
            let (view, read_position) = self
                .grid
                .auction(AuctionId(id), Read::AtLeast(registered))
                .await?;
            Ok((view, read_position.position))
        };
        let (view, position) = hub.current_state(topic, read_state).await?;
        let view = AuctionView::clone(&view);
        let mut view = auction(view, Some(subscriber.user()));
        // Snapshots never include the reserve price; the host reads it over HTTP.
        view.reserve_price = None;
        messages.push(message::snapshot(head, &view, position, now().as_millis()));
        Ok(InitialMessages {
            messages,
            live_after: position,
        })
    }

    async fn open_event(
        &self,
        hub: &Hub,
        subscriber: &Subscriber,
        id: Uuid,
        start: SubscriptionStart,
    ) -> Result<InitialMessages, Failure> {
        // Check that the event exists before allocating state for it.
        if self.grid.known_event_currency(EventId(id)).is_none() {
            let _guard = hub.query_lock_of(id).await;
            self.grid.event_currency(EventId(id)).await?;
        }
        let pace = subscriber.pace.for_state_updates(hub.state_interval_ms);
        let (registered, has_board) = register_event(
            &mut hub.registry_of(id),
            id,
            (subscriber.key, pace),
            Arc::clone(&subscriber.outlet),
        );
        if !has_board {
            let _guard = hub.query_lock_of(id).await;
            let is_loaded = with_board(&hub.registry_of(id), id, |_, _| ()).is_ok();
            if !is_loaded {
                self.read_board(hub, id, registered).await?;
            }
        }
        let head = hub.head(subscriber, event_topic(id), pace);
        let missed = |seen| self.missed_of_event(hub, id, seen, registered, subscriber);
        let mut messages = match hub.resume(head, start, missed).await? {
            Resumed::Replayed(opening) => return Ok(opening),
            Resumed::NeedsSnapshot(messages) => messages,
        };
        let read = |board: &Board, cursor| (snapshot_message(head, board, pace, cursor), cursor);
        let read = with_board(&hub.registry_of(id), id, read);
        let (snapshot, live_after) = read.map_err(no_board)?;
        messages.push(snapshot);
        Ok(InitialMessages {
            messages,
            live_after,
        })
    }

    /// The current states of the seats that changed after the client's cursor, and the user's hold expiries since then.
    async fn missed_of_event(
        &self,
        hub: &Hub,
        id: Uuid,
        seen: ClientCursor,
        registered: Cursor,
        subscriber: &Subscriber,
    ) -> Result<MissedMessages, ReplayError> {
        let from = seen.upto;
        let (user, pace) = (subscriber.user(), subscriber.pace);
        let known = || {
            let known = event_since(&hub.registry_of(id), id, from, (user, pace))?;
            hub.metrics.resumed(ResumedFrom::Gateway);
            Some(known)
        };
        let read = |reach| async move {
            // The board has every seat that existed at `registered`.
            let layout = |board: &Board, _| Arc::clone(board.layout());
            let layout = with_board(&hub.registry_of(id), id, layout);
            let layout = layout.map_err(|missing| ReplayError::Retryable(no_board(missing)))?;
            let mut past = ReplayedChanges {
                from: from.index,
                seats: BTreeMap::new(),
                edited_at: None,
                expired: ExpiredHolds::after(from.index),
            };
            let mut own = Vec::new();
            let replayed = replay(hub, (from, registered), reach, |cursor, _, change| {
                let Some(Change::BoxOffice(change)) = change.downcast() else {
                    return true;
                };
                if change.event_id() != EventId(id) {
                    return true;
                }
                each_seat(change, |seat, _| {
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
            });
            let replayed_to = replayed.await?;
            hub.metrics.resumed(ResumedFrom::Grid);
            // The message has the seats' current states but the replay's cursor. Later changes follow as live events.
            let (unseen, at) = (past.unseen(), (replayed_to, self.grid.epoch.as_str()));
            let show = |board: &Board, _| Some(unseen_message(id, board, &unseen?, pace, at));
            let mut registry = hub.registry_of(id);
            let update = with_board(&registry, id, show);
            let update = update.map_err(|missing| ReplayError::Retryable(no_board(missing)))?;
            backfill_event(&mut registry, id, past, replayed_to);
            Ok((update.into_iter().chain(own).collect(), replayed_to))
        };
        let requester = (event_topic(id), subscriber.address);
        hub.find_missed(requester, (seen, registered), known, read)
            .await
    }

    async fn read_board(&self, hub: &Hub, id: Uuid, registered: Cursor) -> Result<(), Failure> {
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
                let loaded = LoadedHall {
                    seats,
                    seats_at: seats_at.position.index,
                    layout: EventLayout::new(&event),
                    layout_at: layout_at.position.index,
                };
                let mut registry = hub.registry_of(id);
                return load_board(&mut registry, id, loaded).map_err(no_board);
            }
            at_least = layout_at.position;
        }
        Err(no_board(NoBoard))
    }
}

fn no_board(_: NoBoard) -> Failure {
    let text = "the event changes faster than it can be read just now";
    Failure::retry_after(ErrorCode::Overloaded, text, BOARD_RETRY_AFTER_MS)
}
