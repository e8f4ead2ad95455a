//! Retention and size limits for message texts. Erasing a user deletes their texts.

use std::sync::Arc;

use grid_core::Timestamp;

use super::messages::Rejection;
use super::request::RequestStatus;
use super::state::{MESSAGE_OVERHEAD_BYTES, StoredRequest};
use super::work::DeskWriter;
use crate::ids::UserId;

/// How long the texts of an ended request are kept, in ms.
pub const TEXT_RETENTION_MS: u64 = 90 * 24 * 3_600_000;
/// Maximum requests per user that keep their texts at a desk. Beyond it, the texts of ended requests
/// are deleted.
pub const TEXTS_OF_PERSON_MAX: usize = 100;
/// Maximum bytes of text per user at a desk, including replies. Beyond it, the texts of ended requests
/// are deleted.
pub const TEXT_BYTES_OF_PERSON_MAX: u64 = 1 << 20;
/// Maximum bytes of text per desk. Restoring a snapshot reads them all at once.
pub const TEXT_BYTES_MAX: u64 = 64 << 20;

impl DeskWriter<'_, '_> {
    pub(super) fn delete_texts(&mut self, number: u32) {
        if let Some(mut stored) = self.desk.by_number(number).cloned() {
            stored.chat = Arc::default();
            stored.due = None;
            self.store(stored);
        }
    }

    /// Makes room for a text from a client or the desk, by deleting the texts of ended requests,
    /// oldest first.
    pub(super) fn make_room(
        &mut self,
        client: Option<UserId>,
        bytes: usize,
    ) -> Result<(), Rejection> {
        let bytes = bytes as u64 + MESSAGE_OVERHEAD_BYTES;
        if let Some(client) = client {
            let own: Vec<u32> = self.index.with_texts_of(client).collect();
            let size = |number: &u32| {
                self.desk
                    .by_number(*number)
                    .map_or(0, StoredRequest::text_size)
            };
            let (mut count, mut sum) = (own.len(), own.iter().map(size).sum::<u64>() + bytes);
            let mut to_delete = Vec::new();
            for number in own {
                if count < TEXTS_OF_PERSON_MAX && sum <= TEXT_BYTES_OF_PERSON_MAX {
                    break;
                }
                let stored = self.desk.by_number(number);
                if let Some(stored) = stored.filter(|stored| stored.request.status.is_over()) {
                    (count, sum) = (count - 1, sum - stored.text_size());
                    to_delete.push(number);
                }
            }
            if sum > TEXT_BYTES_OF_PERSON_MAX {
                return Err(Rejection::TooMuchText {});
            }
            for number in to_delete {
                self.delete_texts(number);
            }
        }
        while self.index.text_bytes + bytes > TEXT_BYTES_MAX {
            let oldest = self.index.text_expiries.first().copied();
            let (_, number) = oldest.ok_or(Rejection::DeskFull {})?;
            self.delete_texts(number);
        }
        Ok(())
    }

    /// Ends the requests that a client had filed by a time, and deletes their texts, including the replies.
    pub(super) fn forget(&mut self, client: UserId, filed_by: Timestamp) {
        let own: Vec<u32> = self.index.with_texts_of(client).collect();
        for number in own {
            let stored = self.desk.by_number(number);
            let Some(mut stored) = stored
                .filter(|stored| stored.request.filed_at.0 <= filed_by)
                .cloned()
            else {
                continue;
            };
            match stored.request.status {
                status if status.is_open() => {
                    self.change_status(&mut stored, RequestStatus::Cancelled)
                }
                RequestStatus::Solved => self.change_status(&mut stored, RequestStatus::Closed),
                _ => {}
            }
            stored.chat = Arc::default();
            stored.due = None;
            self.store(stored);
        }
    }
}
