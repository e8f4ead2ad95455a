//! Answers a desk's queries, according to the caller's role.

use std::collections::BTreeSet;

use super::excerpt::DeskExcerpt;
use super::figures::{figures, samples};
use super::index::DeskIndex;
use super::queries::{
    Answer, ChatMessage, DeskNow, DeskQuery, DeskUsage, DeskWebhooks, OwnRequestList, Query,
    ReceiverNow, RequestNow, RequestQuery, StaffNow, StaffQuery,
};
use super::receivers::ReceiverState;
use super::request::ChatSide;
use super::request_list::{REQUESTS_LISTED_MAX, requests};
use super::settings::DeskRole;
use super::space::DeskDomain;
use super::state::{Desk, StoredRequest};
use crate::domain::message::Query as _;
use crate::ids::{Actor, UserId};

/// The page size of a request's messages.
pub const MESSAGES_LISTED_MAX: usize = 50;
/// The page size of each receiver's webhooks.
pub const WEBHOOKS_LISTED_MAX: usize = 50;

impl DeskDomain {
    #[must_use]
    pub(crate) fn query(&self, query: &Query) -> Answer {
        let (staff_query, by) = match query {
            Query::Own { user } => {
                let requests = self.own(*user);
                return Answer::Own(OwnRequestList { requests });
            }
            Query::Usage { desk_id } => {
                let (desk, index) = (self.desk(*desk_id), self.index(*desk_id));
                return Answer::Usage(DeskUsage {
                    requests: desk.map_or(0, |desk| desk.requests.len() as u64),
                    open_text_bytes: index.map_or(0, |index| index.open_text_bytes),
                });
            }
            Query::Excerpt {
                desk_id,
                asked: staff_query,
            } => {
                let excerpt = self
                    .desk(*desk_id)
                    .map(|desk| DeskExcerpt::of(*desk_id, desk, staff_query.as_ref()).encode());
                return Answer::Excerpt(excerpt.unwrap_or_default().into());
            }
            Query::Staffed {
                asked: staff_query,
                by,
            } => (staff_query, *by),
        };
        let empty = Desk::default();
        let desk_id = query.entity(by.user);
        let desk = self.desk(desk_id).unwrap_or(&empty);
        let role = desk.config.role(by);
        match staff_query {
            StaffQuery::Request(staff_query) => {
                Answer::Request(request_view(desk, by, *staff_query).map(Box::new))
            }
            StaffQuery::Desk(staff_query) if role.is_some() => Answer::Desk(Box::new(desk_view(
                (desk, self.index(desk_id)),
                by.user,
                *staff_query,
            ))),
            StaffQuery::Signals(staff_query) if role == Some(DeskRole::Lead) => {
                let receivers = desk.receivers.iter();
                let selected = receivers
                    .filter(|receiver| staff_query.receiver.is_none_or(|id| receiver.id == id));
                let receivers =
                    selected.map(|receiver| receiver_view(receiver, staff_query.before));
                Answer::Signals(DeskWebhooks {
                    receivers: receivers.collect(),
                })
            }
            StaffQuery::Requests(staff_query) if role == Some(DeskRole::Lead) => {
                Answer::Requests(requests(desk, by.user, *staff_query))
            }
            StaffQuery::Figures(staff_query) if role == Some(DeskRole::Lead) => Answer::Figures(
                figures(&desk.config, *staff_query, &samples(desk, *staff_query)),
            ),
            StaffQuery::Desk(_)
            | StaffQuery::Signals(_)
            | StaffQuery::Requests(_)
            | StaffQuery::Figures(_) => Answer::Forbidden {},
        }
    }
}

fn desk_view(
    (desk, index): (&Desk, Option<&DeskIndex>),
    user: UserId,
    query: DeskQuery,
) -> DeskNow {
    let assigned = |user: UserId| index.and_then(|index| index.assigned.get(&Some(user)));
    let page = |numbers: Option<&BTreeSet<u32>>, after: Option<u32>| {
        let from = after.unwrap_or(0).saturating_add(1);
        let numbers = numbers
            .into_iter()
            .flat_map(|numbers| numbers.range(from..));
        let found = numbers.filter_map(|number| desk.by_number(*number));
        // A member's own requests are hidden here: they see those only as the client.
        let found = found.filter(|stored| stored.request.client != user);
        let mut lines: Vec<_> = found
            .take(REQUESTS_LISTED_MAX + 1)
            .map(StoredRequest::line)
            .collect();
        let has_more = lines.len() > REQUESTS_LISTED_MAX;
        lines.truncate(REQUESTS_LISTED_MAX);
        let last = lines.last().filter(|_| has_more);
        let next = last.map(|line| line.request.number);
        (lines, next)
    };
    let (mine, mine_next) = page(
        assigned(user).map(|assigned| &assigned.requests),
        query.mine_after,
    );
    let unanswered = index.map(|index| &index.unanswered);
    let (waiting, waiting_next) = page(unanswered, query.waiting_after);
    let staff = desk.config.staff.iter().map(|(user, member)| StaffNow {
        user: *user,
        name: member.name.clone(),
        profile_name: None,
        role: member.role,
        is_present: member.until.is_some(),
        load: assigned(*user).map_or(0, |assigned| assigned.load),
        requests: assigned(*user).map_or(0, |assigned| assigned.requests.len() as u32),
    });
    DeskNow {
        settings: desk.config.settings(),
        staff: staff.collect(),
        mine,
        mine_next,
        waiting,
        waiting_next,
        waiting_count: unanswered.map_or(0, |numbers| numbers.len() as u32),
    }
}

fn request_view(desk: &Desk, by: Actor, query: RequestQuery) -> Option<RequestNow> {
    let (stored, reader) = desk.seen_by(by, query.request_id).ok()?;
    let is_staff = reader == ChatSide::Desk;
    let after = query.after.unwrap_or(0);
    let later = stored
        .chat
        .seen_by(reader)
        .filter(|(number, _)| *number > after);
    let page = later
        .take(MESSAGES_LISTED_MAX)
        .map(|(number, chat_message)| ChatMessage {
            number,
            at: chat_message.at,
            from: chat_message.side,
            by: chat_message.by.filter(|_| is_staff),
            name: chat_message.by.and_then(|user| desk.config.name_of(user)),
            text: chat_message.text.to_string(),
        });
    let messages: Vec<_> = page.collect();
    let last = messages.last().map(|message| message.number);
    Some(RequestNow {
        request: stored.client_view(),
        subject: stored.chat.subject.to_string(),
        next: last.filter(|last| *last < stored.chat.position(reader).last),
        messages,
        desk: is_staff.then_some(stored.request),
        client_name: None,
    })
}

fn receiver_view(receiver: &ReceiverState, before: Option<u64>) -> ReceiverNow {
    let webhooks = receiver.signals.iter().rev().map(|webhook| &webhook.now);
    let mut earlier = webhooks.filter(|now| before.is_none_or(|before| now.number < before));
    let webhooks: Vec<_> = earlier
        .by_ref()
        .take(WEBHOOKS_LISTED_MAX)
        .cloned()
        .collect();
    let last = webhooks.last().filter(|_| earlier.next().is_some());
    ReceiverNow {
        receiver: receiver.id,
        name: receiver.name.clone(),
        url: receiver.url.clone(),
        next: last.map(|last| last.number),
        signals: webhooks,
    }
}
