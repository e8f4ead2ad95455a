//! The conversation in a request: client messages, desk replies and internal notes.
//!
//! Each side numbers only the messages that it may read, so notes leave no gaps in the client's numbering.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::messages::{ChatPosition, MESSAGE_BYTES_MAX, Rejection, SUBJECT_BYTES_MAX};
use super::request::ChatSide;
use crate::ids::UserId;
use crate::moment::Moment;

/// The same text from the same user within this time can be a duplicate (a double click, or a retry after a lost response), in ms.
const DUPLICATE_WINDOW_MS: u64 = 10_000;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct StoredChatMessage {
    pub(super) side: ChatSide,
    pub(super) at: Moment,
    /// `None` for a note that the desk adds automatically.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) by: Option<UserId>,
    pub(super) text: Arc<str>,
}

/// All texts of a request. They are deleted some time after it ends; only its metadata remains.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Chat {
    pub(super) subject: Arc<str>,
    /// The messages and notes, oldest first.
    pub(super) said: Vec<StoredChatMessage>,
    /// The last message that each side has read, in that side's numbering.
    read_by_client: u32,
    read_by_desk: u32,
}

impl Chat {
    pub(super) fn new(subject: Arc<str>) -> Self {
        Self {
            subject,
            ..Self::default()
        }
    }

    /// The messages that a side may read, with their numbers for that side.
    pub(super) fn seen_by(
        &self,
        reader: ChatSide,
    ) -> impl Iterator<Item = (u32, &StoredChatMessage)> {
        let messages = self.said.iter();
        let seen = messages
            .filter(move |message| reader != ChatSide::Client || message.side != ChatSide::Note);
        (1..).zip(seen)
    }

    pub(super) fn position(&self, reader: ChatSide) -> ChatPosition {
        let (read, other) = match reader {
            ChatSide::Client => (self.read_by_client, ChatSide::Desk),
            _ => (self.read_by_desk, ChatSide::Client),
        };
        let unread =
            |(number, message): &(u32, &StoredChatMessage)| *number > read && message.side == other;
        ChatPosition {
            last: self.seen_by(reader).count() as u32,
            unread: self.seen_by(reader).filter(unread).count() as u32,
        }
    }

    /// Advances a side's read marker. It never moves back, because two tabs of one user may report in any order.
    pub(super) fn read(&mut self, reader: ChatSide, upto: u32) {
        let upto = upto.min(self.position(reader).last);
        let read = match reader {
            ChatSide::Client => &mut self.read_by_client,
            _ => &mut self.read_by_desk,
        };
        *read = upto.max(*read);
    }

    /// Whether a message duplicates the last one that its author can see. After a reply, the same text is a new answer.
    pub(super) fn repeats_last(&self, new: &StoredChatMessage) -> bool {
        let last = self.seen_by(new.side).last();
        last.is_some_and(|(_, last)| last.side == new.side) && self.is_repeated(new)
    }

    /// Whether the same author has just sent the same text, regardless of the other side's messages.
    pub(super) fn is_repeated(&self, new: &StoredChatMessage) -> bool {
        let last = self.said.iter().rfind(|message| message.side == new.side);
        last.is_some_and(|last| {
            let is_recent = new.at.0.millis_since(last.at.0) < DUPLICATE_WINDOW_MS;
            is_recent && last.by == new.by && last.text == new.text
        })
    }
}

/// Normalises pasted text and removes control characters. Does not check the length.
fn normalise(text: &str) -> String {
    let text = text.replace("\r\n", "\n").replace('\r', "\n");
    let text = text.replace('\t', " ");
    let text = text.replace(|one: char| one.is_control() && one != '\n', "");
    text.trim().to_owned()
}

fn checked(field: &str, text: String, bytes_max: usize) -> Result<Arc<str>, Rejection> {
    match text.len() {
        0 => Err(Rejection::Invalid(format!("{field}: write something"))),
        len if len > bytes_max => Err(Rejection::Invalid(format!(
            "{field}: at most {bytes_max} bytes, and these are {len}"
        ))),
        _ => Ok(text.into()),
    }
}

/// Normalises and validates a message.
pub fn message(text: &str) -> Result<Arc<str>, Rejection> {
    checked("text", normalise(text), MESSAGE_BYTES_MAX)
}

/// Normalises a subject to one line and validates it.
pub fn subject(text: &str) -> Result<Arc<str>, Rejection> {
    checked(
        "subject",
        normalise(text).replace('\n', " "),
        SUBJECT_BYTES_MAX,
    )
}
