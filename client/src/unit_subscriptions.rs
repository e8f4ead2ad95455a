//! Subscriptions to the entities of deployed units, and their queue of updates.
//!
//! A request names an entity, but later messages carry only a topic ID. The first response connects the two.

use std::collections::VecDeque;

use serde::Deserialize;
use serde_json::{Value, json};
use tokio::time::Instant;
use uuid::Uuid;

use crate::numbers::exact_value;
use crate::raw_json::RawJson;
use crate::subscription::{Retries, UPDATES_MAX};

/// An update of a deployed unit's entity. An integer beyond 64 bits, which a [`Value`] would round, is a string of its digits.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum UnitUpdate {
    /// Sent when a subscription starts, and whenever missed events cannot be replayed individually.
    Snapshot {
        /// The entity, as `unit/type/id`.
        entity: String,
        /// The output of the entity's `watch` query.
        state: Value,
    },
    /// An event that the entity has emitted.
    Event {
        /// The entity, as `unit/type/id`.
        entity: String,
        /// The event's declared name.
        name: String,
        /// The event's payload.
        data: Value,
    },
}

impl UnitUpdate {
    /// The entity, as `unit/type/id`.
    #[must_use]
    pub fn entity(&self) -> &str {
        match self {
            Self::Snapshot { entity, .. } | Self::Event { entity, .. } => entity,
        }
    }
}

/// A cursor, with the epoch in which it is valid.
#[derive(Debug)]
struct Position {
    cursor: String,
    epoch: Option<String>,
}

#[derive(Debug, Default)]
struct Subscription {
    entity: String,
    request_id: Option<u64>,
    retries: Retries,
    /// Known while the subscription is open.
    topic_id: Option<Uuid>,
    epoch: Option<String>,
    /// The position of the last update that the caller received.
    delivered: Option<Position>,
}

#[derive(Deserialize)]
struct Message {
    #[serde(rename = "type")]
    kind: String,
    id: Option<u64>,
    topic_id: Uuid,
    cursor: Option<String>,
    epoch: Option<String>,
    #[serde(default)]
    data: RawJson,
}

#[derive(Deserialize)]
struct Event {
    name: String,
    #[serde(default)]
    data: RawJson,
}

#[derive(Debug, Default)]
pub(crate) struct UnitSubscriptions {
    all: Vec<Subscription>,
    updates: VecDeque<(UnitUpdate, Option<Position>)>,
}

impl UnitSubscriptions {
    pub(crate) fn count(&self) -> usize {
        self.all.len()
    }

    pub(crate) fn add(&mut self, entity: &str) {
        self.all.push(Subscription {
            entity: entity.to_owned(),
            ..Subscription::default()
        });
    }

    pub(crate) fn remove(&mut self, entity: &str) {
        self.all.retain(|other| other.entity != entity);
        self.updates.retain(|(update, _)| update.entity() != entity);
    }

    /// The entity of the subscription that must be reopened first, and when.
    pub(crate) fn closed(&self) -> Option<(Option<Instant>, String)> {
        let closed = self.all.iter().filter(|one| one.topic_id.is_none());
        let first = closed.min_by_key(|one| one.retries.due)?;
        Some((first.retries.due, first.entity.clone()))
    }

    pub(crate) fn request_id(&mut self, entity: &str) -> Option<u64> {
        self.find(entity)?.request_id
    }

    pub(crate) fn retries(&mut self, entity: &str) -> Option<&mut Retries> {
        Some(&mut self.find(entity)?.retries)
    }

    /// Marks the subscription of this request for reopening. The gateway then resends its queued updates.
    pub(crate) fn interrupt(&mut self, request_id: u64) {
        if let Some(one) = self
            .all
            .iter_mut()
            .find(|one| one.request_id == Some(request_id))
        {
            one.topic_id = None;
            self.updates
                .retain(|(update, _)| update.entity() != one.entity);
        }
    }

    /// Serialises a request that resumes after the last delivered update.
    pub(crate) fn subscribe_request(&mut self, entity: &str, id: u64) -> Option<String> {
        let subscription = self.find(entity)?;
        subscription.request_id = Some(id);
        let mut request = json!({"type": "subscribe", "id": id, "topic": "unit", "entity": entity});
        if let Some(Position { cursor, epoch }) = &subscription.delivered {
            request["from"] = json!(cursor);
            if let Some(epoch) = epoch {
                request["epoch"] = json!(epoch);
            }
        }
        Some(request.to_string())
    }

    /// Makes the next subscribe request start from a snapshot. Returns whether there was a cursor.
    pub(crate) fn clear_cursor(&mut self, entity: &str) -> bool {
        let subscription = self.find(entity);
        subscription.is_some_and(|one| one.delivered.take().is_some())
    }

    /// Queues the message's update. Returns `None` if it has none for an open subscription.
    pub(crate) fn handle_message(&mut self, text: &str) -> Option<()> {
        let message: Message = serde_json::from_str(text).ok()?;
        let subscription = self.all.iter_mut().find(|one| match message.id {
            Some(_) => one.request_id == message.id,
            None => one.topic_id == Some(message.topic_id),
        })?;
        subscription.topic_id = Some(message.topic_id);
        subscription.retries = Retries::default();
        if message.epoch.is_some() {
            subscription.epoch = message.epoch;
        }
        let entity = subscription.entity.clone();
        let update = match message.kind.as_str() {
            "snapshot" => UnitUpdate::Snapshot {
                entity,
                state: exact_value(&message.data).ok()?,
            },
            "unit_event" => {
                let Event { name, data } = serde_json::from_str(message.data.get()).ok()?;
                let data = exact_value(&data).ok()?;
                UnitUpdate::Event { entity, name, data }
            }
            _ => return None,
        };
        let epoch = subscription.epoch.clone();
        let position = message.cursor.map(|cursor| Position { cursor, epoch });
        if self.updates.len() < UPDATES_MAX {
            self.updates.push_back((update, position));
        } else {
            self.discard_updates();
        }
        Some(())
    }

    /// Takes the next update from the queue, and advances its subscription's cursor.
    pub(crate) fn take_update(&mut self) -> Option<UnitUpdate> {
        let (update, position) = self.updates.pop_front()?;
        if let (Some(subscription), Some(position)) = (self.find(update.entity()), position) {
            subscription.delivered = Some(position);
        }
        Some(update)
    }

    /// Clears the queue and marks all subscriptions for reopening, so the gateway resends the cleared updates.
    pub(crate) fn discard_updates(&mut self) {
        self.updates.clear();
        for subscription in &mut self.all {
            subscription.topic_id = None;
        }
    }

    fn find(&mut self, entity: &str) -> Option<&mut Subscription> {
        self.all.iter_mut().find(|one| one.entity == entity)
    }
}
