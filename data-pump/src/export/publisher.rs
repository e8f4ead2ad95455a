//! Appends one partition's events to the stream. The broker stores an event only directly after its predecessor.
//!
//! Events are sent in bursts, and each has a condition:
//!
//! * The first event of a burst is sent once its predecessor is acknowledged. `Nats-Expected-Last-Subject-Sequence` names the
//!   last earlier message on its subject. The condition fails if any leader has stored the event already, however long ago.
//! * Each further event names its predecessor in `Nats-Expected-Last-Msg-Id`. The condition fails if the predecessor was rejected
//!   or lost, so the stream always has a prefix of the burst.
//!
//! The second condition covers the whole stream, so it also fails if another node's message arrives in between. The rest of the
//! burst is then sent again. Every burst stores at least its first event.
//!
//! A replicated stream gets bursts of one event. Its replicas would each have to reject the rest of a broken burst, and several
//! NATS releases mishandle such late rejections.

use std::collections::BTreeMap;
use std::sync::Arc;

use async_nats::header::NATS_MESSAGE_ID;
use async_nats::jetstream::context::{PublishError, PublishErrorKind};
use async_nats::jetstream::message::{PublishMessage, StreamMessage};
use async_recursion::async_recursion;

use super::broker::{BURST_MAX, Connection, last_message};
use super::cloud_event::{EventId, Message};
use super::error::ExportError;

/// The most subjects whose last sequence is cached. A full cache is emptied.
const SUBJECTS_MAX: usize = 1_024;

impl From<PublishError> for ExportError {
    fn from(error: PublishError) -> Self {
        let source = std::error::Error::source(&error);
        let is_from_stream = source.is_some_and(|one| one.is::<async_nats::jetstream::Error>());
        match error.kind() {
            PublishErrorKind::WrongLastSequence => Self::Conflict,
            PublishErrorKind::MaxPayloadExceeded => Self::Rejected(error.to_string()),
            _ if is_from_stream => Self::Rejected(error.to_string()),
            _ => Self::unavailable(error),
        }
    }
}

/// The ID of a message in the stream of events.
pub(super) fn id_of(message: &StreamMessage) -> Result<EventId, ExportError> {
    let header = message.headers.get(NATS_MESSAGE_ID);
    let id = header.and_then(|header| EventId::parse(header.as_str()));
    id.ok_or_else(|| ExportError::ForeignMessage(message.subject.to_string()))
}

/// Publishes for one partition, until the first error.
pub(super) struct Publisher {
    connection: Arc<Connection>,
    /// The stream sequence of the last published message on each subject.
    last_sequences: BTreeMap<String, u64>,
    burst: usize,
    burst_max: usize,
}

impl Publisher {
    pub(super) fn new(connection: Arc<Connection>) -> Self {
        let is_replicated = connection.events.cached_info().config.num_replicas > 1;
        let burst_max = if is_replicated { 1 } else { BURST_MAX };
        Self {
            connection,
            last_sequences: BTreeMap::new(),
            burst: burst_max,
            burst_max,
        }
    }

    /// Sends one burst from the start of `messages`, and returns how many the stream has stored. All earlier events of the
    /// partition must be in the stream.
    #[async_recursion]
    pub(super) async fn publish(&mut self, messages: &[Message]) -> Result<usize, ExportError> {
        let burst = &messages[..messages.len().min(self.burst)];
        let Some(first) = burst.first() else {
            return Ok(0);
        };
        let last_sequence = self.sequence_before(first).await?;
        let mut acknowledgements = Vec::with_capacity(burst.len());
        let sending = self.connection.sending.lock().await;
        let mut predecessor = None;
        for message in burst {
            let id = message.id.to_string();
            let publish = PublishMessage::build()
                .payload(message.body.clone())
                .header("Content-Type", "application/cloudevents+json")
                .message_id(&id);
            let publish = match predecessor.replace(id) {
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

        let mut stored = 0;
        for (message, acknowledgement) in burst.iter().zip(acknowledgements) {
            let sequence = match acknowledgement.await {
                // A replicated stream may know an ID before it has stored the message.
                Ok(acknowledged) if acknowledged.sequence == 0 => {
                    return Err(ExportError::Conflict);
                }
                Ok(acknowledged) => acknowledged.sequence,
                Err(error) if stored == 0 => return Err(error.into()),
                // An error that persists is returned by the next burst, which starts with this message.
                Err(_) => break,
            };
            if self.last_sequences.len() >= SUBJECTS_MAX {
                self.last_sequences.clear();
            }
            self.last_sequences
                .insert(message.subject.clone(), sequence);
            stored += 1;
        }
        let basis = if stored < burst.len() {
            stored
        } else {
            self.burst
        };
        self.burst = (2 * basis).min(self.burst_max);
        Ok(stored)
    }

    /// The stream sequence of the last message before `next` on the same subject, or 0 if there is none.
    async fn sequence_before(&self, next: &Message) -> Result<u64, ExportError> {
        if let Some(sequence) = self.last_sequences.get(&next.subject) {
            return Ok(*sequence);
        }
        let Some(last) = last_message(&self.connection.events, &next.subject).await? else {
            return Ok(0);
        };
        let id = id_of(&last)?;
        if id.grid_id == next.id.grid_id && id.cursor >= next.id.cursor {
            return Err(ExportError::Conflict);
        }
        Ok(last.sequence)
    }
}
