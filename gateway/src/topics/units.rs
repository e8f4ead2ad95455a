//! Subscriptions to the entities of deployed units. The entity's watch handler admits each subscriber and makes the snapshot.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use bytes::Bytes;
use grid::Read;
use grid_core::Cursor;
use processing_unit::units::{self, Called, Event, Json, Kind, Roles};
use serde::Serialize;
use uuid::Uuid;

use super::subscribers::SubscriberKey;
use crate::convert::now;
use crate::failure::Failure;
use crate::grid::Grid;
use crate::protocol::message;
use crate::protocol::topic::Topic;
use crate::units::query;

/// The subscribers of an unchanged entity are checked this often, because a right may also end with time.
const CHECK_PERIOD: Duration = Duration::from_secs(20);

/// A subscriber's user ID (`None` if anonymous), platform roles, roles that the unit defines, and claims.
type Watcher = (Option<Uuid>, Roles, Vec<String>, String);

/// The admitted subscribers of one entity.
#[derive(Debug)]
pub(super) struct Watchers {
    /// The first subscriber's call. The others differ only in their callers.
    call: units::Call,
    pub(super) callers: BTreeMap<SubscriberKey, Watcher>,
    /// All subscribers were authorised on a state that includes this position.
    checked: Cursor,
    checked_at: Instant,
}

/// One run of the watch handler, which decides for all of a caller's connections.
pub(super) struct Check {
    pub(super) call: units::Call,
    pub(super) subscribers: BTreeSet<SubscriberKey>,
}

impl Watchers {
    pub(super) fn new(call: &units::Call, checked: Cursor) -> Self {
        Self {
            call: call.clone(),
            callers: BTreeMap::new(),
            checked,
            checked_at: Instant::now(),
        }
    }

    pub(super) fn unit(&self) -> &str {
        &self.call.to.unit
    }

    pub(super) fn add(&mut self, key: SubscriberKey, call: &units::Call, admitted: Cursor) {
        self.callers.insert(
            key,
            (
                call.caller,
                call.roles,
                call.own_roles.clone(),
                call.claims.clone(),
            ),
        );
        self.checked = self.checked.min(admitted);
    }

    /// Starts a round of checks if one is due. `changed` is the position of the entity's last change.
    pub(super) fn due_checks(&mut self, changed: Cursor) -> Option<Vec<Check>> {
        if changed <= self.checked && self.checked_at.elapsed() < CHECK_PERIOD {
            return None;
        }
        (self.checked, self.checked_at) = (changed, Instant::now());
        let mut by_caller: BTreeMap<_, BTreeSet<_>> = BTreeMap::new();
        for (key, caller) in &self.callers {
            by_caller.entry(caller.clone()).or_default().insert(*key);
        }
        let checks =
            by_caller
                .into_iter()
                .map(|((caller, roles, own_roles, claims), subscribers)| Check {
                    call: units::Call {
                        caller,
                        roles,
                        own_roles,
                        claims,
                        ..self.call.clone()
                    },
                    subscribers,
                });
        Some(checks.collect())
    }
}

/// Runs the watch handler on a state that includes `registered`, and returns the result with its position.
pub(super) async fn run_watch(
    grid: &Grid,
    call: &units::Call,
    registered: Cursor,
) -> Result<(Called, Cursor), Failure> {
    let watch = units::Query::Call {
        call: call.clone(),
        kind: Kind::Watch,
        now: now(),
    };
    let mut result = query(grid, watch.clone(), Read::AtLeast(registered)).await?;
    // This replica may not have applied the deployment, or the command that admits the caller.
    if !matches!(&result.0, units::Answer::Call(called) if matches!(called.outcome, units::Outcome::Done(_) | units::Outcome::Busy(_)))
    {
        result = query(grid, watch, Read::Linearizable).await?;
    }
    match result {
        (units::Answer::Call(called), position) => Ok((called, position)),
        _ => Err(Failure::unexpected("a unit's snapshot was expected")),
    }
}

pub(super) fn event_message(event: &Event, topic: Topic, cursor: Cursor, at_ms: u64) -> Bytes {
    #[derive(Serialize)]
    struct Data<'a> {
        entity: String,
        name: &'a str,
        data: &'a Json,
    }

    let data = Data {
        entity: event.of.to_string(),
        name: &event.name,
        data: &event.data,
    };
    message::topic("unit_event", topic, &data, Some(cursor), Some(at_ms))
}
