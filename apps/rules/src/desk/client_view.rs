//! A user's view of their own requests: a copy in the user's slot, which desks update by cross-partition messages. It holds
//! no message texts.

use std::sync::Arc;

use grid_core::Slot;
use uuid::Uuid;

use super::messages::{Change, DESK_ID, Notice, OwnRequestChanged};
use super::request::OwnRequest;
use super::space::DeskDomain;
use super::state::OwnRequests;
use crate::accounts::person::messages::{self as person, Mail, MailKind};
use crate::common::slots::remove_and_free;
use crate::feature_level::{LEVEL_ACCOUNTS, LEVEL_DESK, LEVEL_SALE_ARCHIVING};
use crate::ids::UserId;
use crate::messages::{Context, may_notify, write};
use crate::moment::Moment;

/// Maximum requests listed per user. SQL has all of them.
const REQUESTS_LISTED_MAX: usize = 100;

impl DeskDomain {
    pub(super) fn update_client_copy(&mut self, context: Context, user: UserId, own: OwnRequest) {
        let entry = self.entry(user);
        let requests = &mut entry.requests;
        let mut copy = requests.iter_mut().rev();
        let copy = copy.find(|copy| copy.request_id == own.request_id);
        // Notify only of the first unread reply.
        let is_answered = own.unread > 0 && copy.as_ref().is_none_or(|copy| copy.unread == 0);
        match copy {
            Some(copy) => *copy = own,
            None => {
                if requests.len() >= REQUESTS_LISTED_MAX {
                    let ended = requests.iter().position(|copy| !copy.status.is_open());
                    requests.remove(ended.unwrap_or(0));
                }
                requests.push_back(own);
            }
        }
        self.remember_desk(context, user, own.desk_id, own.filed_at);
        if is_answered && context.feature_level() >= LEVEL_ACCOUNTS && may_notify(context) {
            let mail = Mail {
                about: Some(own.request_id),
                ..Mail::of(MailKind::RequestAnswered)
            };
            write(context, (user.0, user.0), person::Notice::Tell(mail));
        }
        let request = own;
        context.emit(Change::OwnChanged(OwnRequestChanged { user, request }));
    }

    /// Records that a desk has stored personal data of a user at a time, for [`Self::forget`].
    pub(super) fn remember_desk(
        &mut self,
        context: Context,
        user: UserId,
        desk_id: Uuid,
        stored_at: Moment,
    ) {
        let entry = self.entry(user);
        // The user was erased while the desk's message was in transit.
        let is_late = entry.forgotten_at.is_some_and(|at| stored_at.0 <= at);
        if entry.desks.insert(desk_id) && is_late {
            write(context, (user.0, desk_id), Notice::Forget {});
        }
    }

    /// Drops the copy of an archived request, and the user's entry if erasure does not need it.
    pub(super) fn drop_copy(&mut self, user: UserId, request_id: Uuid) {
        let entry = self.entry(user);
        entry.requests.retain(|copy| copy.request_id != request_id);
        entry.requests.shrink_to_fit();
        let has_other_desks = entry.desks.iter().any(|desk_id| *desk_id != DESK_ID);
        if entry.requests.is_empty() && !has_other_desks && entry.forgotten_at.is_none() {
            let slot = self.slots.get_mut(Slot::of(user.0));
            remove_and_free(&mut slot.people, &user);
            if slot.people.is_empty() && slot.desks.is_empty() {
                self.slots.clear(Slot::of(user.0));
            }
        }
    }

    /// Restores the copy of a reloaded request, if the list has room.
    pub(super) fn restore_copy(&mut self, user: UserId, own: OwnRequest) {
        let requests = &mut self.entry(user).requests;
        if requests.len() < REQUESTS_LISTED_MAX {
            let is_newer =
                |copy: &OwnRequest| (copy.filed_at, copy.number) > (own.filed_at, own.number);
            let place = requests.iter().position(is_newer);
            requests.insert(place.unwrap_or(requests.len()), own);
        }
    }

    /// Deletes a user's message texts and display name at every desk.
    pub(crate) fn forget(&mut self, context: Context, user: UserId) {
        if context.feature_level() < LEVEL_DESK {
            return;
        }
        let entry = self.entry(user);
        entry.forgotten_at = Some(context.now());
        let mut desks = entry.desks.clone();
        // The user keeps no trace of their archived requests at the default desk.
        desks.extend((context.feature_level() >= LEVEL_SALE_ARCHIVING).then_some(DESK_ID));
        for desk_id in desks {
            write(context, (user.0, desk_id), Notice::Forget {});
        }
    }

    /// A user's requests, newest first.
    #[must_use]
    pub fn own(&self, user: UserId) -> Vec<OwnRequest> {
        let slot = self.slots.get(Slot::of(user.0));
        let entry = slot.and_then(|slot| slot.people.get(&user));
        let requests = entry.into_iter().flat_map(|entry| &entry.0.requests);
        requests.rev().copied().collect()
    }

    fn entry(&mut self, user: UserId) -> &mut OwnRequests {
        let slot = self.slots.get_mut(Slot::of(user.0));
        &mut Arc::make_mut(slot.people.entry(user).or_default()).0
    }
}
