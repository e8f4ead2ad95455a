//! Preparation of a large hall's creation or edit, so that its log entry does not stall the partition.
//!
//! ```text
//!   Command::Prepare(bytes) ──► each replica decodes the bytes and computes the hall, on another thread
//!   Query::Prepared         ──► answered when the leader has finished
//!   the command itself      ──► uses the result, if it has the same bytes and the hall has not changed since
//! ```
//!
//! The result is a cache, not state. A replica without it, such as one that has restarted, does the work in `apply` and
//! gets the same outcome.

use std::sync::{Arc, Mutex, OnceLock, PoisonError};

use grid_core::{Timestamp, codec};
use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;

use super::Command;
use crate::common::named::Named;
use crate::domains;
use crate::ids::EventId;
use crate::messages::Context;
use crate::ticketing::box_office::{self, BoxOfficeDomain, CapturedHall, HallWork, NewHall};
use crate::ticketing::show;

/// A preparation whose command has not come after this long is dropped, in ms.
const KEPT_MS_MAX: u64 = 60_000;

/// Announces a command that creates or edits a hall. It changes no state.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Prepare {
    /// The event that the command is about.
    pub event_id: EventId,
    /// The encoded command.
    pub command: ByteBuf,
}

impl std::fmt::Debug for Prepare {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(
            f,
            "Prepare({}, {} bytes)",
            self.event_id,
            self.command.len()
        )
    }
}

/// A decoded command, and the work on its hall.
type Prepared = (Command, Box<HallWork>);

#[derive(Debug)]
pub(super) struct Preparation {
    announced: Prepare,
    hall: Option<CapturedHall>,
    since: Timestamp,
    /// Holds `None` if the bytes are no command about the hall, and after the result was taken.
    result: OnceLock<Mutex<Option<Prepared>>>,
}

impl Preparation {
    /// Does the work, or waits for the thread that is doing it.
    pub(super) fn finish(&self) -> &Mutex<Option<Prepared>> {
        self.result.get_or_init(|| Mutex::new(self.compute()))
    }

    fn compute(&self) -> Option<Prepared> {
        let command = codec::decode(&self.announced.command).ok()?;
        let work = match &command {
            Command::BoxOffice(
                box_office::Command::CreateEvent { event, .. }
                | box_office::Command::CreateDraft { event, .. },
            ) => HallWork::Creation(NewHall::of(event)),
            Command::Domain(Named(domains::Issued {
                command: domains::Command::Show(show::Command::EditHall(wanted)),
                ..
            })) if wanted.event_id == self.announced.event_id => {
                HallWork::Edit(self.hall.as_ref()?.edit(&wanted.edit))
            }
            _ => return None,
        };
        Some((command, Box::new(work)))
    }
}

/// A partition's newest preparation. Keeping only one bounds the memory.
#[derive(Debug, Default)]
pub(super) struct Preparing(Option<Arc<Preparation>>);

impl Preparing {
    pub(super) fn begin(&mut self, context: Context, events: &BoxOfficeDomain, announced: Prepare) {
        let preparation = Arc::new(Preparation {
            hall: events.capture_hall(announced.event_id),
            announced,
            since: context.now(),
            result: OnceLock::new(),
        });
        let replaced = self.0.replace(Arc::clone(&preparation));
        context.prepare(move || {
            drop(replaced);
            preparation.finish();
        });
    }

    pub(super) fn of(&self, event_id: EventId) -> Option<Arc<Preparation>> {
        let preparation = self.0.as_ref();
        preparation
            .filter(|preparation| preparation.announced.event_id == event_id)
            .cloned()
    }

    /// Takes the result, if `body` is the command that was announced.
    pub(super) fn take(&mut self, body: &[u8]) -> Option<Prepared> {
        let is_announced = |known: &mut Arc<Preparation>| known.announced.command[..] == *body;
        let preparation = self.0.take_if(is_announced)?;
        let result = preparation.finish().lock();
        result.unwrap_or_else(PoisonError::into_inner).take()
    }

    pub(super) fn drop_if_abandoned(&mut self, context: Context) {
        let now = context.now();
        let is_old = |known: &mut Arc<Preparation>| now.millis_since(known.since) > KEPT_MS_MAX;
        if let Some(abandoned) = self.0.take_if(is_old) {
            context.prepare(|| drop(abandoned));
        }
    }
}
