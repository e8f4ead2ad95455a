//! The encoding of outbox jobs and their results, and each class's share of the outbox.

use std::fmt::Debug;

use grid_core::ApplyContext;
use grid_core::relay::outbox::JOBS_OPEN_MAX;
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::common::named::{from_bytes, to_bytes};
use crate::feature_level::LEVEL_OUTBOX_SHARES;

/// Decodes a job's result. `None` if an operator abandoned the job, or the result is unreadable.
pub fn decode_result<T: DeserializeOwned>(result: Option<&[u8]>) -> Option<T> {
    result.and_then(|bytes| from_bytes(bytes).ok())
}

/// Encodes a job's result for the log.
#[must_use]
pub fn encode_result(result: &impl Serialize) -> Vec<u8> {
    // Encoding these types cannot fail. If it did, `decode_result` would treat the empty result as an abandoned job.
    to_bytes(result).unwrap_or_default()
}

/// The body of an outbox job or a cross-partition message.
///
/// A value that cannot be encoded is a bug of its type. It is sent all the same, as text that no reader accepts: the job
/// then fails and the message stays unread, and `grid doctor` reports both.
pub fn encode_body(value: &(impl Serialize + Debug)) -> Vec<u8> {
    to_bytes(value).unwrap_or_else(|error| format!("{error}: {value:?}").into_bytes())
}

/// The jobs that must leave room in the outbox for payments. Each class also leaves room for the classes before it.
#[derive(Clone, Copy, Debug)]
pub enum JobClass {
    /// Login codes, gift offers and webhooks.
    Optional,
    Notification,
    BulkNotification,
}

impl JobClass {
    /// Whether the partition's outbox accepts another job of this class.
    pub fn has_room<C>(self, context: &ApplyContext<'_, C>) -> bool {
        let eighths_left_free = match self {
            _ if context.feature_level() < LEVEL_OUTBOX_SHARES => 4,
            Self::Optional => 2,
            Self::Notification => 3,
            Self::BulkNotification => 4,
        };
        context.jobs_left() > JOBS_OPEN_MAX / 8 * eighths_left_free
    }
}
