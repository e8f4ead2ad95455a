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
use super::retention::TEXTS_KEPT_MS;
use super::state::StoredRequest;
use super::work::{PAUSE_MS, Work};
use crate::feature_level::LEVEL_TERMS;
use crate::ids::{Actor, UserId};

const HOUR_MS: u64 = 3_600_000;
/// Maximum requests of a desk in memory, because restoring a snapshot reads them all at once. Archived requests do not count.
pub const REQUESTS_MAX: usize = 250_000;

impl Work<'_, '_> {
    /// Files a new request.
    pub(super) fn file(&mut self, client: UserId, order: &FileRequest) -> Result<Done, Rejection> {
        let now = self.context.now();
        let number = self
            .desk
            .filed()
            .checked_add(1)
            .ok_or(Rejection::DeskFull {})?;
        let said = StoredChatMessage {
            side: ChatSide::Client,
            at: now.into(),
            by: Some(client),
            text: message(&order.text)?,
        };
        let subject = subject(&order.subject)?;
        let own = self.index.with_texts_of(client);
        let own = own.filter_map(|number| self.desk.by_number(number));
        let own: Vec<&StoredRequest> = own.collect();
        let is_same = |kept: &&&StoredRequest| {
            let is_open = kept.request.status.is_open();
            let is_same_matter = self.context.feature_level() < LEVEL_TERMS
                || (kept.request.about == order.about && kept.request.messages == 1);
            is_open
                && is_same_matter
                && kept.chat.subject == subject
                && kept.chat.is_repeated(&said)
        };
        if let Some(same) = own.last().filter(is_same) {
            return Ok(Done::Own(same.own()));
        }
        let open = own.iter().filter(|kept| kept.request.status.is_open());
        if open.count() >= REQUESTS_OPEN_MAX {
            return Err(Rejection::TooManyRequests {});
        }
        if self.desk.requests.len() >= REQUESTS_MAX {
            return Err(Rejection::DeskFull {});
        }
        let bytes = said.text.len() + subject.len();
        self.make_room(Some(client), bytes)?;
        let kind = order.about.map_or(AboutKind::Other, |about| about.kind);
        let weight = self.desk.rules.weights.get(&kind);
        let id = self.context.mint_id().as_u128();
        let request = DeskRequest {
            request_id: Uuid::from_u128(id >> 32 << 32 | u128::from(number)),
            desk_id: self.desk_id,
            number,
            client,
            about: order.about,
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
        let mut kept = StoredRequest {
            request,
            chat: Arc::new(Chat::new(subject)),
            written_at: now.into(),
            is_begun: false,
            due: None,
        };
        kept.say(said);
        let own = kept.own();
        self.keep(kept);
        Ok(Done::Own(own))
    }

    /// Cancels a request for its client. A request that is no longer open stays unchanged.
    pub(super) fn cancel(&mut self, by: Actor, request_id: Uuid) -> Result<Done, Rejection> {
        let (mut kept, ChatSide::Client) = self.desk.seen_by(by, request_id)? else {
            return Err(Rejection::NotFound {});
        };
        if kept.request.status.is_open() {
            self.change_status(&mut kept, RequestStatus::Cancelled);
        }
        let own = kept.own();
        self.keep(kept);
        Ok(Done::Own(own))
    }

    pub(super) fn set_status(&mut self, by: Actor, order: SetStatus) -> Result<Done, Rejection> {
        let mut kept = self.desk.answered_by(by, order.request_id)?;
        if matches!(order.status, RequestStatus::New | RequestStatus::Cancelled) {
            let rule = "status: open, waiting, solved or closed";
            return Err(Rejection::Invalid(rule.to_owned()));
        }
        if kept.request.status != order.status {
            if kept.request.status.is_over() {
                return Err(Rejection::RequestEnded {});
            }
            self.change_status(&mut kept, order.status);
        }
        Ok(Done::Request(Box::new(self.keep(kept))))
    }

    /// Assigns a request manually.
    pub(super) fn assign(&mut self, by: Actor, order: Assign) -> Result<Done, Rejection> {
        let mut kept = self.desk.answered_by(by, order.request_id)?;
        let to = order.to.unwrap_or(by.user);
        let has_it = kept.request.assigned_to;
        let is_taken = kept.is_begun || kept.request.why.is_some_and(|why| why.by.is_some());
        if self.desk.rules.role(by) != Some(DeskRole::Lead) {
            let is_others = |user: &UserId| *user != to && self.desk.rules.is_present(*user);
            match has_it.filter(is_others).filter(|_| is_taken) {
                _ if to != by.user => return Err(Rejection::NotLead {}),
                Some(by) => return Err(Rejection::AlreadyTaken { by }),
                None => {}
            }
        }
        if !kept.request.status.is_open() {
            return Err(Rejection::RequestEnded {});
        }
        if to == kept.request.client {
            return Err(Rejection::Invalid("to: not its client".to_owned()));
        }
        if !self.desk.rules.is_present(to) {
            return Err(Rejection::NotPresent {});
        }
        if has_it != Some(to) || !is_taken {
            self.give(&mut kept, to, Some(by.user));
        }
        Ok(Done::Request(Box::new(self.keep(kept))))
    }

    /// Sets a request's status, and updates its timestamps and timer.
    pub(super) fn change_status(&self, kept: &mut StoredRequest, status: RequestStatus) {
        let now = self.context.now();
        let request = &mut kept.request;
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
        kept.due = match status {
            RequestStatus::Solved => {
                let hours = self.desk.rules.close_after_hours;
                Some(now + u64::from(hours) * HOUR_MS)
            }
            status if status.is_over() => Some(now + TEXTS_KEPT_MS),
            _ => None,
        };
    }

    /// Records a reply to the client. A present agent who starts the conversation becomes the assignee.
    pub(super) fn answer(&mut self, kept: &mut StoredRequest, by: UserId) {
        let now = self.context.now();
        kept.request.answered_at.get_or_insert(now.into());
        kept.request.waits_since = None;
        if !kept.request.status.is_open() {
            return;
        }
        if kept.request.status == RequestStatus::New {
            kept.request.status = RequestStatus::Open;
        }
        let has_it = kept.request.assigned_to == Some(by);
        if !has_it && !kept.is_begun && self.desk.rules.is_present(by) {
            self.give(kept, by, Some(by));
        }
        kept.is_begun |= kept.request.assigned_to == Some(by);
    }

    /// Closes a solved request whose client has not written again.
    pub(super) fn close(&mut self, number: u32) {
        if let Some(mut kept) = self.desk.by_number(number).cloned() {
            self.change_status(&mut kept, RequestStatus::Closed);
            self.keep(kept);
        }
    }

    /// Postpones a request's timer briefly.
    pub(super) fn put_off(&mut self, number: u32) {
        if let Some(mut kept) = self.desk.by_number(number).cloned() {
            kept.due = Some(self.context.now() + PAUSE_MS);
            self.keep(kept);
        }
    }
}
