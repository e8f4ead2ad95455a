//! The lifecycle of a request, from filing to the deletion of its texts.
//!
//! ```text
//!   FileRequest ──► New ──answered──► Open ◄──► Waiting for the client
//!                    └──────────────────┴─► Solved ──time──► Closed ──time──► texts deleted
//!                                       ▲       │
//!                                       └───────┘ the client writes again, or the refund fails
//! ```

use std::sync::Arc;

use uuid::Uuid;

use super::chat::{Chat, StoredChatMessage, message, subject};
use super::messages::{
    Assign, DeskRole, Done, FileRequest, REQUESTS_OPEN_MAX, Rejection, SetStatus,
};
use super::request::{AboutKind, ChatSide, DeskRequest, RequestStatus};
use super::retention::TEXT_RETENTION_MS;
use super::state::StoredRequest;
use super::work::{DeskWriter, RETRY_DELAY_MS};
use crate::feature_level::LEVEL_ORDER_TERMS;
use crate::ids::{Actor, UserId};

const HOUR_MS: u64 = 3_600_000;
/// Maximum requests of a desk in memory, because restoring a snapshot reads them all at once. Archived requests do not count.
pub const REQUESTS_MAX: usize = 250_000;

impl DeskWriter<'_, '_> {
    pub(super) fn file_request(
        &mut self,
        client: UserId,
        command: &FileRequest,
    ) -> Result<Done, Rejection> {
        let now = self.context.now();
        let number = self
            .desk
            .filed_count()
            .checked_add(1)
            .ok_or(Rejection::DeskFull {})?;
        let chat_message = StoredChatMessage {
            side: ChatSide::Client,
            at: now.into(),
            by: Some(client),
            text: message(&command.text)?,
        };
        let subject = subject(&command.subject)?;
        let own = self.index.with_texts_of(client);
        let own = own.filter_map(|number| self.desk.by_number(number));
        let own: Vec<&StoredRequest> = own.collect();
        let is_duplicate = |stored: &&&StoredRequest| {
            let is_open = stored.request.status.is_open();
            let is_same_matter = self.context.feature_level() < LEVEL_ORDER_TERMS
                || (stored.request.about == command.about && stored.request.messages == 1);
            is_open
                && is_same_matter
                && stored.chat.subject == subject
                && stored.chat.is_repeated(&chat_message)
        };
        if let Some(duplicate) = own.last().filter(is_duplicate) {
            return Ok(Done::Own(duplicate.client_view()));
        }
        let open = own.iter().filter(|stored| stored.request.status.is_open());
        if open.count() >= REQUESTS_OPEN_MAX {
            return Err(Rejection::TooManyRequests {});
        }
        if self.desk.requests.len() >= REQUESTS_MAX {
            return Err(Rejection::DeskFull {});
        }
        let bytes = chat_message.text.len() + subject.len();
        self.make_room(Some(client), bytes)?;
        let kind = command.about.map_or(AboutKind::Other, |about| about.kind);
        let weight = self.desk.config.weights.get(&kind);
        let id = self.context.mint_id().as_u128();
        let request = DeskRequest {
            request_id: Uuid::from_u128(id >> 32 << 32 | u128::from(number)),
            desk_id: self.desk_id,
            number,
            client,
            about: command.about,
            status: RequestStatus::New,
            weight: weight.copied().unwrap_or(1),
            assigned_to: None,
            assigned_at: None,
            why: None,
            filed_at: now.into(),
            answered_at: None,
            solved_at: None,
            waits_since: Some(now.into()),
            messages: 0,
            notes: 0,
            text_bytes: subject.len() as u32,
            unread: 0,
            refunds: Vec::new(),
        };
        let mut stored = StoredRequest {
            request,
            chat: Arc::new(Chat::new(subject)),
            written_at: now.into(),
            is_begun: false,
            due: None,
        };
        stored.add_message(chat_message);
        let own = stored.client_view();
        self.store(stored);
        Ok(Done::Own(own))
    }

    /// Cancels a request for its client. A request that is no longer open stays unchanged.
    pub(super) fn cancel(&mut self, by: Actor, request_id: Uuid) -> Result<Done, Rejection> {
        let (mut stored, ChatSide::Client) = self.desk.seen_by(by, request_id)? else {
            return Err(Rejection::NotFound {});
        };
        if stored.request.status.is_open() {
            self.change_status(&mut stored, RequestStatus::Cancelled);
        }
        let own = stored.client_view();
        self.store(stored);
        Ok(Done::Own(own))
    }

    pub(super) fn set_status(&mut self, by: Actor, command: SetStatus) -> Result<Done, Rejection> {
        let mut stored = self.desk.for_staff(by, command.request_id)?;
        if matches!(
            command.status,
            RequestStatus::New | RequestStatus::Cancelled
        ) {
            let rule = "status: open, waiting, solved or closed";
            return Err(Rejection::Invalid(rule.to_owned()));
        }
        if stored.request.status != command.status {
            if stored.request.status.is_over() {
                return Err(Rejection::RequestEnded {});
            }
            self.change_status(&mut stored, command.status);
        }
        Ok(Done::Request(Box::new(self.store(stored))))
    }

    /// Assigns a request manually.
    pub(super) fn assign(&mut self, by: Actor, command: Assign) -> Result<Done, Rejection> {
        let mut stored = self.desk.for_staff(by, command.request_id)?;
        let to = command.to.unwrap_or(by.user);
        let assignee = stored.request.assigned_to;
        let is_taken = stored.is_begun || stored.request.why.is_some_and(|why| why.by.is_some());
        if self.desk.config.role(by) != Some(DeskRole::Lead) {
            let is_colleague = |user: &UserId| *user != to && self.desk.config.is_present(*user);
            match assignee.filter(is_colleague).filter(|_| is_taken) {
                _ if to != by.user => return Err(Rejection::NotLead {}),
                Some(by) => return Err(Rejection::AlreadyTaken { by }),
                None => {}
            }
        }
        if !stored.request.status.is_open() {
            return Err(Rejection::RequestEnded {});
        }
        if to == stored.request.client {
            return Err(Rejection::Invalid("to: not its client".to_owned()));
        }
        if !self.desk.config.is_present(to) {
            return Err(Rejection::NotPresent {});
        }
        if assignee != Some(to) || !is_taken {
            self.assign_to(&mut stored, to, Some(by.user));
        }
        Ok(Done::Request(Box::new(self.store(stored))))
    }

    /// Sets a request's status, and updates its timestamps and timer.
    pub(super) fn change_status(&self, stored: &mut StoredRequest, status: RequestStatus) {
        let now = self.context.now();
        let request = &mut stored.request;
        let solved_at = request.solved_at.or(Some(now.into()));
        request.status = status;
        request.waits_since = match status {
            RequestStatus::New | RequestStatus::Open => request.waits_since.or(Some(now.into())),
            _ => None,
        };
        request.solved_at = match status {
            RequestStatus::Solved | RequestStatus::Closed => solved_at,
            _ => None,
        };
        stored.due = match status {
            RequestStatus::Solved => {
                let hours = self.desk.config.close_after_hours;
                Some(now + u64::from(hours) * HOUR_MS)
            }
            status if status.is_over() => Some(now + TEXT_RETENTION_MS),
            _ => None,
        };
    }

    /// Records a reply to the client. A present agent who starts the conversation becomes the assignee.
    pub(super) fn record_reply(&mut self, stored: &mut StoredRequest, by: UserId) {
        let now = self.context.now();
        stored.request.answered_at.get_or_insert(now.into());
        stored.request.waits_since = None;
        if !stored.request.status.is_open() {
            return;
        }
        if stored.request.status == RequestStatus::New {
            stored.request.status = RequestStatus::Open;
        }
        let is_assignee = stored.request.assigned_to == Some(by);
        if !is_assignee && !stored.is_begun && self.desk.config.is_present(by) {
            self.assign_to(stored, by, Some(by));
        }
        stored.is_begun |= stored.request.assigned_to == Some(by);
    }

    /// Closes a solved request whose client has not written again.
    pub(super) fn close(&mut self, number: u32) {
        if let Some(mut stored) = self.desk.by_number(number).cloned() {
            self.change_status(&mut stored, RequestStatus::Closed);
            self.store(stored);
        }
    }

    pub(super) fn postpone_timer(&mut self, number: u32) {
        if let Some(mut stored) = self.desk.by_number(number).cloned() {
            stored.due = Some(self.context.now() + RETRY_DELAY_MS);
            self.store(stored);
        }
    }
}
