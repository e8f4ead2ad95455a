//! Where a partition's export resumes.
//!
//! The partition's last message in the stream is the exact position. A checkpoint in a second stream adds what that message cannot
//! give: the position after retention has deleted the message, and the progress over entries without exported events.

use async_nats::jetstream::message::PublishMessage;
use async_recursion::async_recursion;
use grid_core::{Cursor, PartitionId};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::Shared;
use super::broker::{Connection, last_message};
use super::error::ExportError;
use super::publisher::id_of;
use super::status::Gap;

/// The progress of one partition's export. The broker stores it as JSON.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Checkpoint {
    pub(super) grid_id: Uuid,
    /// Every selected event up to here was published.
    pub(super) position: Cursor,
    /// The last published event.
    pub(super) last_event: Option<Cursor>,
    pub(super) last_gap: Option<Gap>,
}

impl Checkpoint {
    const fn at(grid_id: Uuid, position: Cursor) -> Self {
        Self {
            grid_id,
            position,
            last_event: None,
            last_gap: None,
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

    /// Whether the export has not passed any entry yet.
    pub(super) fn is_at_start(&self) -> bool {
        self.position == Cursor::after_entry(self.position.partition, 0)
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
    /// Finds the position to resume from. `remembered` is this node's own progress, which may be newer than the stored checkpoint.
    #[async_recursion]
    pub(super) async fn open(
        shared: &Shared,
        connection: &Connection,
        partition: PartitionId,
        remembered: Option<Checkpoint>,
    ) -> Result<(Self, Checkpoint), ExportError> {
        let (grid_id, prefix) = (shared.encoder.grid_id, &shared.encoder.subject_prefix);
        let stream = &connection.checkpoints.cached_info().config.name;
        let subject = format!("{stream}.{prefix}.{}", partition.0);
        let message = last_message(&connection.checkpoints, &subject).await?;
        let stored = message.as_ref().map(|message| {
            serde_json::from_slice::<Checkpoint>(&message.payload)
                .map_err(|_| ExportError::ForeignMessage(subject.clone()))
        });
        let stored = stored.transpose()?;
        let events = format!("{prefix}.{}.>", partition.0);
        let last = last_message(&connection.events, &events).await?;
        let last = last.as_ref().map(id_of).transpose()?;

        let mut checkpoint = match (stored, last) {
            (Some(stored), _) => remembered
                .filter(|own| own.grid_id == stored.grid_id && own.position > stored.position)
                .unwrap_or(stored),
            (None, Some(last)) => Checkpoint::at(last.grid_id, last.cursor),
            (None, None) => Checkpoint::at(grid_id, Cursor::after_entry(partition, 0)),
        };
        if let Some(last) = last.filter(|last| last.grid_id == checkpoint.grid_id) {
            checkpoint = checkpoint.corrected(last.cursor);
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
            checkpoint = Checkpoint::at(grid_id, checkpoint.position.min(restored));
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
}
