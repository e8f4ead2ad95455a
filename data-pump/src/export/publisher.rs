//! Appends one partition's events to the stream. The broker stores an event only directly after its predecessor.
//!
//! Events are sent in bursts. The first event of a burst is sent once its predecessor is acknowledged, and
//! `Nats-Expected-Last-Subject-Sequence` names the last earlier message on its subject. That condition fails if any leader has
//! stored the event already, however long ago. The other events depend on the first in one of two ways:
//!
//! * **A chain**, for a stream with one replica. Each event names its predecessor in `Nats-Expected-Last-Msg-Id`, so the stream
//!   always has a prefix of the burst. The condition covers the whole stream, so it also fails if another node's message arrives
//!   in between. The rest of the burst is then sent again.
//! * **An atomic batch**, for a replicated stream. The stream's leader checks the whole burst, and replicates all of it or nothing.
//!
//! A replicated stream without atomic batches gets bursts of one event. Each replica would check a chain for itself, after
//! replication, and such late rejections make the replicas of several NATS releases diverge.

use std::collections::BTreeMap;
use std::sync::Arc;

use async_nats::HeaderMap;
use async_nats::header::{
    NATS_BATCH_COMMIT, NATS_BATCH_ID, NATS_BATCH_SEQUENCE, NATS_EXPECTED_LAST_SUBJECT_SEQUENCE,
    NATS_MESSAGE_ID,
};
use async_nats::jetstream::ErrorCode;
use async_nats::jetstream::context::{PublishError, PublishErrorKind};
use async_nats::jetstream::message::PublishMessage;
use async_recursion::async_recursion;
use uuid::Uuid;

use super::broker::{BURST_MAX, Connection, Pipelining};
use super::checkpoint::{Checkpoint, event_id};
use super::cloud_event::Message;
use super::connect::BROKER_TIMEOUT;
use super::error::ExportError;

/// The most subjects whose last sequence is cached. A full cache is emptied.
const SUBJECTS_MAX: usize = 1_024;

impl From<PublishError> for ExportError {
    fn from(error: PublishError) -> Self {
        let source = std::error::Error::source(&error);
        let from_stream = source.and_then(|one| one.downcast_ref::<async_nats::jetstream::Error>());
        match from_stream.map(|one| one.error_code()) {
            // The last two mean that the competing message is still being replicated.
            Some(
                ErrorCode::STREAM_WRONG_LAST_SEQUENCE
                | ErrorCode::STREAM_WRONG_LAST_SEQUENCE_CONSTANT
                | ErrorCode::STREAM_DUPLICATE_MESSAGE_CONFLICT,
            ) => Self::Conflict,
            None if error.kind() != PublishErrorKind::MaxPayloadExceeded => {
                Self::unavailable(&error)
            }
            _ => Self::Rejected(error.to_string()),
        }
    }
}

fn headers_of(message: &Message) -> HeaderMap {
    let mut headers = HeaderMap::new();
    headers.insert("Content-Type", "application/cloudevents+json");
    headers.insert(NATS_MESSAGE_ID, message.id.to_string());
    headers
}

/// Publishes for one partition, until the first error.
pub(super) struct Publisher {
    connection: Arc<Connection>,
    /// The stream sequence of the last published message on each subject.
    last_sequences: BTreeMap<String, u64>,
    /// The size limit of the next burst. It doubles after a complete burst, and is otherwise twice the number of events stored.
    burst: usize,
}

impl Publisher {
    pub(super) fn new(connection: Arc<Connection>) -> Self {
        Self {
            connection,
            last_sequences: BTreeMap::new(),
            burst: BURST_MAX,
        }
    }

    /// Sends one burst from the start of `messages`, which follow `checkpoint`. Returns the stream sequences of those that were
    /// stored. If there are none, the next burst is a single event, which is stored or gives an error.
    #[async_recursion]
    pub(super) async fn publish(
        &mut self,
        messages: &[Message],
        checkpoint: &Checkpoint,
    ) -> Result<Vec<u64>, ExportError> {
        let pipelining = self.connection.pipelining;
        let limit = if pipelining == Pipelining::Off {
            1
        } else {
            self.burst
        };
        let burst = &messages[..messages.len().min(limit)];
        let Some(first) = burst.first() else {
            return Ok(Vec::new());
        };
        let last_sequence = self.sequence_before(first, checkpoint).await?;
        let sequences = if pipelining == Pipelining::AtomicBatch && burst.len() > 1 {
            self.send_batch(burst, last_sequence).await?
        } else {
            self.send_chain(burst, last_sequence).await?
        };
        for (message, sequence) in burst.iter().zip(&sequences) {
            if self.last_sequences.len() >= SUBJECTS_MAX {
                self.last_sequences.clear();
            }
            self.last_sequences
                .insert(message.subject.clone(), *sequence);
        }
        let stored = sequences.len();
        let basis = if stored < burst.len() { stored } else { limit };
        self.burst = (2 * basis).clamp(1, BURST_MAX);
        Ok(sequences)
    }

    async fn send_chain(
        &self,
        burst: &[Message],
        last_sequence: u64,
    ) -> Result<Vec<u64>, ExportError> {
        let mut acknowledgements = Vec::with_capacity(burst.len());
        let sending = self.connection.sending.lock().await;
        let mut predecessor = None;
        for message in burst {
            let publish = PublishMessage::build()
                .payload(message.body.clone())
                .headers(headers_of(message));
            let publish = match predecessor.replace(message.id.to_string()) {
                Some(predecessor) => publish.expected_last_message_id(predecessor),
                None => publish.expected_last_subject_sequence(last_sequence),
            };
            let jetstream = &self.connection.jetstream;
            match jetstream
                .send_publish(message.subject.clone(), publish)
                .await
            {
                Ok(acknowledgement) => acknowledgements.push(acknowledgement),
                Err(error) if acknowledgements.is_empty() => return Err(error.into()),
                Err(_) => break,
            }
        }
        drop(sending);

        let mut sequences = Vec::with_capacity(burst.len());
        for acknowledgement in acknowledgements {
            match acknowledgement.await {
                // A replicated stream may know an ID before it has stored the message.
                Ok(acknowledged) if acknowledged.sequence == 0 => {
                    return Err(ExportError::Conflict);
                }
                Ok(acknowledged) => sequences.push(acknowledged.sequence),
                Err(error) if sequences.is_empty() => return Err(error.into()),
                // An error that persists is returned by the next burst, which starts with this message.
                Err(_) => break,
            }
        }
        Ok(sequences)
    }

    /// A rejected batch is no error. The broker does not say which event is at fault, and may only have too many open batches.
    async fn send_batch(
        &self,
        burst: &[Message],
        last_sequence: u64,
    ) -> Result<Vec<u64>, ExportError> {
        let Some((last, others)) = burst.split_last() else {
            return Ok(Vec::new());
        };
        let jetstream = &self.connection.jetstream;
        let (client, batch_id) = (jetstream.client(), Uuid::new_v4().to_string());
        let headers = |message: &Message, number: usize| {
            let mut headers = headers_of(message);
            headers.insert(NATS_BATCH_ID, batch_id.as_str());
            headers.insert(NATS_BATCH_SEQUENCE, number.to_string());
            if number == 1 {
                headers.insert(
                    NATS_EXPECTED_LAST_SUBJECT_SEQUENCE,
                    last_sequence.to_string(),
                );
            }
            headers
        };
        for (message, number) in others.iter().zip(1..) {
            let (subject, body) = (message.subject.clone(), message.body.clone());
            let sending = client.publish_with_headers(subject, headers(message, number), body);
            let sent = tokio::time::timeout(BROKER_TIMEOUT, sending).await;
            if sent.map_err(ExportError::unavailable)?.is_err() {
                return Ok(Vec::new());
            }
        }
        let commit = PublishMessage::build()
            .payload(last.body.clone())
            .headers(headers(last, burst.len()))
            .header(NATS_BATCH_COMMIT, "1");
        let Ok(acknowledgement) = jetstream.send_publish(last.subject.clone(), commit).await else {
            return Ok(Vec::new());
        };
        match acknowledgement.await.map_err(ExportError::from) {
            Ok(acknowledged) => {
                // A batch is stored without other messages in between.
                let before = acknowledged.sequence.checked_sub(burst.len() as u64);
                let first = before.ok_or(ExportError::Conflict)? + 1;
                Ok((first..=acknowledged.sequence).collect())
            }
            Err(ExportError::Rejected(_)) => Ok(Vec::new()),
            Err(error) => Err(error),
        }
    }

    /// The stream sequence of the last message before `next` on the same subject, or 0 if there is none.
    async fn sequence_before(
        &self,
        next: &Message,
        checkpoint: &Checkpoint,
    ) -> Result<u64, ExportError> {
        if let Some(sequence) = self.last_sequences.get(&next.subject) {
            return Ok(*sequence);
        }
        let events = &self.connection.events;
        let last = events.last_message(&next.subject).await?;
        // If the stream was replaced, it would accept the event, which would then hide the loss of all earlier ones.
        if checkpoint.has_lost_events(events).await? {
            return Err(ExportError::Conflict);
        }
        let Some(last) = last else {
            return Ok(0);
        };
        let id = event_id(&last)?;
        if id.grid_id == next.id.grid_id && id.cursor >= next.id.cursor {
            return Err(ExportError::Conflict);
        }
        Ok(last.sequence)
    }
}
