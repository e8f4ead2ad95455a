//! Adding messages to a request, and the resulting status changes.

use std::sync::Arc;

use uuid::Uuid;

use super::chat::{StoredChatMessage, message};
use super::messages::{Done, MESSAGES_MAX, MarkRead, Rejection};
use super::request::{ChatSide, RequestStatus};
use super::work::Work;
use crate::feature_level::LEVEL_TERMS;
use crate::ids::Actor;

impl Work<'_, '_> {
    /// Adds a message to a request, or an internal note if `is_note`.
    pub(super) fn write(
        &mut self,
        by: Actor,
        request_id: Uuid,
        (text, is_note): (&str, bool),
    ) -> Result<Done, Rejection> {
        let (mut kept, reader) = self.desk.seen_by(by, request_id)?;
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
        let is_duplicate = match self.context.feature_level() >= LEVEL_TERMS {
            true => {
                // A client also answers a change of status that came without a message.
                let is_with_desk = matches!(
                    kept.request.status,
                    RequestStatus::New | RequestStatus::Open
                );
                kept.chat.repeats_last(&new) && (side != ChatSide::Client || is_with_desk)
            }
            false => kept.chat.is_repeated(&new),
        };
        if is_duplicate {
            return Ok(Done::Chat(kept.chat.position(reader)));
        }
        if kept.request.status.is_over() {
            return Err(Rejection::RequestEnded {});
        }
        let same = match is_note {
            true => kept.request.notes,
            false => kept.request.messages,
        };
        if same as usize >= MESSAGES_MAX {
            return Err(Rejection::ChatFull {});
        }
        let client = (side == ChatSide::Client).then_some(by.user);
        self.make_room(client, new.text.len())?;
        kept.say(new);
        match side {
            ChatSide::Client if kept.request.status != RequestStatus::New => {
                self.change_status(&mut kept, RequestStatus::Open);
            }
            ChatSide::Desk => self.answer(&mut kept, by.user),
            ChatSide::Client | ChatSide::Note => {}
        }
        let position = kept.chat.position(reader);
        self.keep(kept);
        Ok(Done::Chat(position))
    }

    /// Advances the read marker of the caller's side.
    pub(super) fn mark_read(&mut self, by: Actor, order: MarkRead) -> Result<Done, Rejection> {
        let (mut kept, reader) = self.desk.seen_by(by, order.request_id)?;
        Arc::make_mut(&mut kept.chat).read(reader, order.upto);
        let position = kept.chat.position(reader);
        if reader == ChatSide::Desk {
            kept.request.unread = position.unread;
        }
        self.keep(kept);
        Ok(Done::Chat(position))
    }
}
