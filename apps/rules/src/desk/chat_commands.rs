//! Adding messages to a request, and the resulting status changes.

use std::sync::Arc;

use uuid::Uuid;

use super::chat::{StoredChatMessage, message};
use super::messages::{Done, MESSAGES_MAX, MarkRead, Rejection};
use super::request::{ChatSide, RequestStatus};
use super::work::DeskWriter;
use crate::feature_level::LEVEL_ORDER_TERMS;
use crate::ids::Actor;

impl DeskWriter<'_, '_> {
    /// Adds a message to a request, or an internal note if `is_note`.
    pub(super) fn write(
        &mut self,
        by: Actor,
        request_id: Uuid,
        (text, is_note): (&str, bool),
    ) -> Result<Done, Rejection> {
        let (mut stored, reader) = self.desk.seen_by(by, request_id)?;
        let side = match (reader, is_note) {
            (ChatSide::Client, true) => return Err(Rejection::NotStaff {}),
            (_, true) => ChatSide::Note,
            (side, false) => side,
        };
        let new = StoredChatMessage {
            side,
            at: self.context.now().into(),
            by: Some(by.user),
            text: message(text)?,
        };
        let is_duplicate = match self.context.feature_level() >= LEVEL_ORDER_TERMS {
            true => {
                // A client also answers a change of status that came without a message.
                let is_with_desk = matches!(
                    stored.request.status,
                    RequestStatus::New | RequestStatus::Open
                );
                stored.chat.repeats_last(&new) && (side != ChatSide::Client || is_with_desk)
            }
            false => stored.chat.is_repeated(&new),
        };
        if is_duplicate {
            return Ok(Done::Chat(stored.chat.position(reader)));
        }
        if stored.request.status.is_over() {
            return Err(Rejection::RequestEnded {});
        }
        let count = match is_note {
            true => stored.request.notes,
            false => stored.request.messages,
        };
        if count as usize >= MESSAGES_MAX {
            return Err(Rejection::ChatFull {});
        }
        let client = (side == ChatSide::Client).then_some(by.user);
        self.make_room(client, new.text.len())?;
        stored.add_message(new);
        match side {
            ChatSide::Client if stored.request.status != RequestStatus::New => {
                self.change_status(&mut stored, RequestStatus::Open);
            }
            ChatSide::Desk => self.record_reply(&mut stored, by.user),
            ChatSide::Client | ChatSide::Note => {}
        }
        let position = stored.chat.position(reader);
        self.store(stored);
        Ok(Done::Chat(position))
    }

    /// Advances the read marker of the caller's side.
    pub(super) fn mark_read(&mut self, by: Actor, command: MarkRead) -> Result<Done, Rejection> {
        let (mut stored, reader) = self.desk.seen_by(by, command.request_id)?;
        Arc::make_mut(&mut stored.chat).read(reader, command.upto);
        let position = stored.chat.position(reader);
        if reader == ChatSide::Desk {
            stored.request.unread = position.unread;
        }
        self.store(stored);
        Ok(Done::Chat(position))
    }
}
