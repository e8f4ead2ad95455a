//! Finds and stores the log position from which a partition's export to NATS JetStream resumes.
//!
//! The partition's last message in the stream is the exact position. A checkpoint in a second stream adds what that message cannot
//! give: the position after retention has deleted the message, and the progress over entries without exported events. It also
//! shows that the stream was lost, which starts a [`Refill`]: the events are published again from the beginning.

use async_nats::header::NATS_MESSAGE_ID;
use async_nats::jetstream::message::{PublishMessage, StreamMessage};
use async_recursion::async_recursion;
use grid_core::{Cursor, PartitionId};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::Shared;
use super::broker::Connection;
use super::cloud_event::EventId;
use super::error::ExportError;
use super::status::Gap;
use super::stream::Stream;

/// The ID of a message in the stream of events.
pub(super) fn event_id(message: &StreamMessage) -> Result<EventId, ExportError> {
    let header = message.headers.get(NATS_MESSAGE_ID);
    let id = header.and_then(|header| EventId::parse(header.as_str()));
    id.ok_or_else(|| ExportError::ForeignMessage(message.subject.to_string()))
}

/// The export has started over, because the stream had lost the partition's events.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Refill {
    pub(super) at_ms: u64,
    /// Retention would have deleted older events, so they are not published a second time.
    since_ms: u64,
    /// The position at the loss. Later events were never published, and are due whatever their age.
    upto: Cursor,
}

/// The progress of one partition's export. The broker stores it as JSON.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Checkpoint {
    pub(super) grid_id: Uuid,
    /// Every selected event up to here was published.
    pub(super) position: Cursor,
    /// The last published event.
    pub(super) last_event: Option<Cursor>,
    /// The stream sequence of the partition's last message. Older builds store neither this nor `refill`.
    pub(super) last_sequence: Option<u64>,
    pub(super) last_gap: Option<Gap>,
    pub(super) refill: Option<Refill>,
}

impl Checkpoint {
    const fn at(grid_id: Uuid, position: Cursor) -> Self {
        Self {
            grid_id,
            position,
            last_event: None,
            last_sequence: None,
            last_gap: None,
            refill: None,
        }
    }

    /// Corrects the checkpoint by the partition's last message. Retention deletes the oldest messages first, so a last message
    /// before `last_event` means that the broker has lost its newest writes.
    fn corrected(self, last: Cursor) -> Self {
        let has_lost = self.last_event.is_some_and(|published| last < published);
        Self {
            position: match has_lost {
                true => last,
                false => last.max(self.position),
            },
            last_event: Some(last),
            ..self
        }
    }

    /// Whether the export has never passed an entry.
    pub(super) fn is_new(&self) -> bool {
        self.refill.is_none() && self.position == Cursor::after_entry(self.position.partition, 0)
    }

    /// Whether the stream has lost the partition's last message, other than by retention or a purge. This goes by sequences,
    /// because some NATS releases change a stream's creation time when they recover it.
    #[async_recursion]
    pub(super) async fn has_lost_events(&self, events: &Stream) -> Result<bool, ExportError> {
        let state = events.state().await?;
        // An older build's checkpoint shows only that the stream has had a message.
        let Some(sequence) = self.last_sequence.or(self.last_event.map(|_| 1)) else {
            return Ok(false);
        };
        if !(state.first_seq..=state.last_seq).contains(&sequence) {
            return Ok(state.last_seq < sequence);
        }
        // Other partitions may already have filled a new stream beyond that sequence.
        let is_own = |id: EventId| {
            id.cursor.partition == self.position.partition
                && self.last_event.is_none_or(|last| last == id.cursor)
        };
        let found = events.message(sequence).await?;
        Ok(found.is_some_and(|message| !event_id(&message).is_ok_and(is_own)))
    }

    /// Starts over, for a stream that keeps events for `max_age_ms`, or for ever if that is 0.
    fn refilling(self, at_ms: u64, max_age_ms: u64) -> Self {
        let refill = Refill {
            at_ms,
            since_ms: match max_age_ms {
                0 => 0,
                _ => at_ms.saturating_sub(max_age_ms),
            },
            upto: self
                .refill
                .map_or(self.position, |earlier| earlier.upto.max(self.position)),
        };
        Self {
            refill: Some(refill),
            ..Self::at(
                self.grid_id,
                Cursor::after_entry(self.position.partition, 0),
            )
        }
    }

    /// Whether a refill leaves out this event.
    pub(super) fn skips(&self, event: Cursor, at_ms: u64) -> bool {
        at_ms < self.skips_before_ms(event)
    }

    /// The time before which a refill leaves out all events up to `last`.
    pub(super) fn skips_before_ms(&self, last: Cursor) -> u64 {
        let refill = self.refill.filter(|refill| last <= refill.upto);
        refill.map_or(0, |refill| refill.since_ms)
    }
}

/// A partition's subject in the stream of checkpoints.
pub(super) struct CheckpointStore {
    subject: String,
    /// Each write names the stream sequence of the previous one, so a deposed leader cannot move the checkpoint back.
    sequence: u64,
    stored: Option<Checkpoint>,
}

impl CheckpointStore {
    /// Finds the position to resume from. `in_memory` is this node's own progress, which may be newer than the stored checkpoint.
    #[async_recursion]
    pub(super) async fn open(
        shared: &Shared,
        connection: &Connection,
        partition: PartitionId,
        in_memory: Option<Checkpoint>,
    ) -> Result<(Self, Checkpoint), ExportError> {
        let (grid_id, prefix) = (shared.encoder.grid_id, &shared.encoder.subject_prefix);
        let stream = &connection.checkpoints.config.name;
        let subject = format!("{stream}.{prefix}.{}", partition.0);
        let message = connection.checkpoints.last_message(&subject).await?;
        let stored = message.as_ref().map(|message| {
            serde_json::from_slice::<Checkpoint>(&message.payload)
                .map_err(|_| ExportError::ForeignMessage(subject.clone()))
        });
        let stored = stored.transpose()?;
        let events = format!("{prefix}.{}.>", partition.0);
        let last = connection.events.last_message(&events).await?;
        let last_sequence = last.as_ref().map(|message| message.sequence);
        let last = last.as_ref().map(event_id).transpose()?;

        let mut checkpoint = match (stored, last) {
            (Some(stored), _) => in_memory
                .filter(|own| own.grid_id == stored.grid_id && own.position > stored.position)
                .filter(|own| own.refill == stored.refill)
                .unwrap_or(stored),
            (None, Some(last)) => Checkpoint::at(last.grid_id, last.cursor),
            (None, None) => Checkpoint::at(grid_id, Cursor::after_entry(partition, 0)),
        };
        // Only this node's memory shows that both streams were lost.
        let last_known = stored.map_or(in_memory, |_| Some(checkpoint));
        let has_lost_events = match (last, last_known) {
            (None, Some(last_known)) => last_known.has_lost_events(&connection.events).await?,
            _ => false,
        };
        if let Some(last) = last {
            if last.grid_id == checkpoint.grid_id {
                checkpoint = checkpoint.corrected(last.cursor);
            } else if checkpoint.last_event.is_some() {
                // The broker has lost every event since the grid was restored.
                checkpoint = Checkpoint::at(last.grid_id, last.cursor);
            }
            checkpoint.last_sequence = last_sequence;
        }
        if checkpoint.grid_id != grid_id {
            // A restored grid shares its predecessor's log up to the index of the restore.
            let other = checkpoint.grid_id;
            let restored = shared
                .backlog
                .restored_at(other, grid_id, partition)
                .await?;
            let index = restored.ok_or(ExportError::ForeignGrid(other))?;
            let restored = Cursor::after_entry(partition, index);
            checkpoint = Checkpoint {
                last_sequence: checkpoint.last_sequence,
                refill: checkpoint.refill,
                ..Checkpoint::at(grid_id, checkpoint.position.min(restored))
            };
        }
        if has_lost_events {
            let max_age_ms = connection.events.config.max_age_ns / 1_000_000;
            checkpoint = checkpoint.refilling(grid::time::now_ms(), max_age_ms);
            metrics::counter!("pump_export_refills_total", "partition" => partition.to_string())
                .increment(1);
            tracing::error!(
                partition = partition.0,
                "the stream has lost its events, which are exported again; check its limits and its consumers"
            );
        }
        let store = Self {
            subject,
            sequence: message.map_or(0, |message| message.sequence),
            stored,
        };
        Ok((store, checkpoint))
    }

    pub(super) fn has(&self, checkpoint: &Checkpoint) -> bool {
        self.stored.as_ref() == Some(checkpoint)
    }

    /// Stores the checkpoint if it has changed.
    #[async_recursion]
    pub(super) async fn save(
        &mut self,
        connection: &Connection,
        checkpoint: Checkpoint,
    ) -> Result<(), ExportError> {
        if self.has(&checkpoint) {
            return Ok(());
        }
        let body = serde_json::to_vec(&checkpoint)
            .map_err(|error| ExportError::Encoding(error.to_string()))?;
        let publish = PublishMessage::build()
            .payload(body.into())
            .expected_last_subject_sequence(self.sequence);
        let jetstream = &connection.jetstream;
        let sent = jetstream
            .send_publish(self.subject.clone(), publish)
            .await?;
        self.sequence = sent.await?.sequence;
        self.stored = Some(checkpoint);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_streams_last_message_corrects_the_checkpoint() {
        let at = |index| Cursor::after_entry(PartitionId(0), index);
        let checkpoint = Checkpoint {
            last_event: Some(at(5)),
            ..Checkpoint::at(Uuid::nil(), at(8))
        };
        let resumes = |last| checkpoint.corrected(at(last)).position;
        assert_eq!(resumes(5), at(8), "entries 6 to 8 had no events");
        assert_eq!(resumes(9), at(9), "published after the checkpoint");
        assert_eq!(resumes(3), at(3), "the broker has lost event 5");
    }

    #[test]
    fn a_refill_skips_only_published_events_that_retention_would_have_deleted() {
        let at = |index| Cursor::after_entry(PartitionId(0), index);
        let lost = Checkpoint::at(Uuid::nil(), at(8));
        let refilling = lost.refilling(1_000, 100);
        assert_eq!(refilling.position, at(0));
        assert!(!refilling.is_new(), "missing events are a gap");
        assert!(refilling.skips(at(8), 899));
        assert!(!refilling.skips(at(8), 900));
        assert!(!refilling.skips(at(9), 899), "never published");
        assert!(!lost.refilling(1_000, 0).skips(at(1), 1), "no age limit");
        assert!(
            refilling.refilling(1_000, 100).skips(at(8), 899),
            "lost twice"
        );
    }

    #[test]
    fn the_checkpoint_of_an_older_build_is_read() {
        let (grid_id, position) = (Uuid::nil(), Cursor::after_entry(PartitionId(0), 8));
        let stored = serde_json::json!({"grid_id": grid_id, "position": position, "last_event": null, "last_gap": null});
        let read: Checkpoint = serde_json::from_value(stored).expect("readable");
        assert_eq!(read, Checkpoint::at(grid_id, position));
    }
}
