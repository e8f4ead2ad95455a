//! The halls of events as clients are sent them, each written once a version.
//!
//! A hall that is kept here is only ever given to who names its version or an older one, or after the leader has said that it is
//! still the newest. One request asks at a time; those who came before its question began take its answer.

use std::time::{Duration, Instant};

use bytes::Bytes;
use grid::{GridError, Read};
use processing_unit::box_office::{Answer, NewEvent, Query};
use processing_unit::{EventId, RULES_HALLS};
use tokio::sync::Mutex as Turn;

use super::{Grid, no_event};
use crate::cache::Cache;
use crate::failure::Failure;

/// Events whose hall is remembered; one of 20,000 seats that are each drawn takes about 300 kB.
const HALLS_CACHED_MAX: usize = 128;
/// Events share so many turns, by their ids: nothing is kept for an id that somebody has made up.
const TURNS: usize = 256;
/// A replica may tell a watcher of an edit before the leader has applied it. That is waited for so long.
const LEADER_BEHIND: Duration = Duration::from_millis(250);

/// What clients are told of a hall, as it is sent.
#[derive(Clone, Debug)]
pub(crate) struct Document {
    pub(crate) json: Bytes,
    /// The same as gzip, where that is shorter.
    pub(crate) packed: Option<Bytes>,
}

/// Makes the document of a hall of a version.
type Write = fn(&NewEvent, u32) -> Option<Document>;

#[derive(Clone, Debug)]
struct Hall {
    version: u32,
    document: Document,
    /// It lacks no edit that was acknowledged before this.
    newest_at: Instant,
}

#[derive(Debug)]
pub(super) struct Halls {
    known: Cache<EventId, Hall>,
    turns: Vec<Turn<()>>,
}

impl Halls {
    pub(super) fn new() -> Self {
        Self {
            known: Cache::new(HALLS_CACHED_MAX),
            turns: (0..TURNS).map(|_| Turn::new(())).collect(),
        }
    }
}

impl Grid {
    /// An event's hall of a version or a later one; without one, the newest.
    pub(crate) async fn hall(
        &self,
        event_id: EventId,
        version: Option<u32>,
        write: Write,
    ) -> Result<Document, Failure> {
        let is_there = |hall: &Hall| version.is_none_or(|version| hall.version >= version);
        let mut hall = self.hall_or_newest(event_id, version, write).await?;
        if !is_there(&hall) {
            tokio::time::sleep(LEADER_BEHIND).await;
            hall = self.hall_or_newest(event_id, version, write).await?;
        }
        match is_there(&hall) {
            true => Ok(hall.document),
            false => Err(Failure::not_found(
                "the hall has no such version: leave `version` out for the newest",
            )),
        }
    }

    async fn hall_or_newest(
        &self,
        event_id: EventId,
        version: Option<u32>,
        write: Write,
    ) -> Result<Hall, Failure> {
        let came = Instant::now();
        let will_do = |hall: &Hall| {
            version.is_some_and(|version| hall.version >= version)
                || hall.newest_at > came
                || self.client.rules() < RULES_HALLS
        };
        if let Some(hall) = self.halls.known.get(event_id).filter(will_do) {
            return Ok(hall);
        }
        let turn = &self.halls.turns[(event_id.0.as_u128() % TURNS as u128) as usize];
        let waiting = tokio::time::timeout_at(self.deadline().into(), turn.lock());
        let _turn = waiting.await.map_err(|_| GridError::Unavailable)?;
        let hall = match self.halls.known.get(event_id) {
            Some(hall) if will_do(&hall) => return Ok(hall),
            known => Box::pin(self.ask_for_hall(event_id, known, write)).await?,
        };
        self.halls.known.insert(event_id, hall.clone());
        Ok(hall)
    }

    async fn ask_for_hall(
        &self,
        event_id: EventId,
        known: Option<Hall>,
        write: Write,
    ) -> Result<Hall, Failure> {
        let query = match self.client.rules() >= RULES_HALLS {
            true => Query::Hall {
                event_id,
                known: known.as_ref().map(|hall| hall.version),
            },
            false => Query::Layout { event_id },
        };
        let (partition, newest_at) = (self.layout.partition_of(event_id.0), Instant::now());
        let asked = self.ask_box_office(partition, query, Read::Linearizable);
        let (version, event) = match (asked.await?.0, known) {
            (Answer::Hall(Some((_, None))), Some(known)) => return Ok(Hall { newest_at, ..known }),
            (Answer::Hall(Some((version, Some(event)))), _) => (version, event),
            (Answer::Layout(Some(event)), _) => (0, event),
            (Answer::Hall(None) | Answer::Layout(None), _) => return Err(no_event()),
            _ => return Err(Failure::unexpected("a hall was asked for")),
        };
        // The largest take a good part of a second.
        let written = tokio::task::spawn_blocking(move || write(&event, version)).await;
        let document = written.ok().flatten();
        Ok(Hall {
            version,
            document: document.ok_or_else(|| Failure::unexpected("a hall can be written"))?,
            newest_at,
        })
    }
}
