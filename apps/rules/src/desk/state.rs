//! The desk state of one slot, exactly as stored in a snapshot. Each request is encoded separately.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use grid_core::{CodecError, Timestamp, codec};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::blocks::{Blocks, block_of};
use super::chat::{Chat, StoredChatMessage};
use super::messages::Rejection;
use super::queries::RequestLine;
use super::receivers::ReceiverState;
use super::request::{AboutKind, ChatSide, DeskRequest, OwnRequest};
use super::settings::{DeskRole, DeskSettings, Staff};
use crate::archive::ended::messages::ArchiveRef;
use crate::common::named::{Named, is_default};
use crate::common::slots::{Entities, SlotState, decode_entities, encode_entities};
use crate::ids::{Actor, UserId};
use crate::moment::Moment;

/// Default for how long a client can reopen a solved request.
const CLOSE_AFTER_HOURS: u16 = 72;
/// Default for how long an agent has for the first reply.
const ANSWER_WITHIN_MINUTES: u16 = 15;

/// The overhead of a message besides its text: author, time and side.
pub(super) const MESSAGE_OVERHEAD_BYTES: u64 = 64;

/// The desks of one slot, and its users' copies of their own requests.
#[derive(Clone, Debug, Default)]
pub(crate) struct DeskSlot {
    pub(super) desks: Entities<Uuid, Desk>,
    pub(super) people: Entities<UserId, Named<OwnRequests>>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Desk {
    pub(super) config: DeskConfig,
    /// The requests in memory.
    pub(super) requests: Blocks<StoredRequest>,
    /// By block. The requests of a block that were not over when it was archived are still in `requests`.
    pub(super) archived: BTreeMap<u32, Arc<ArchivedBlock>>,
    pub(super) receivers: Vec<Arc<ReceiverState>>,
}

/// The summary of a pack of requests.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct ArchivedBlock {
    pub(super) pack: ArchiveRef,
    /// The highest number in the pack, and when that request was filed.
    pub(super) last: u32,
    pub(super) last_filed_at: Moment,
    /// The clients whose erasure must reload the pack, ascending.
    pub(super) clients_with_texts: Vec<UserId>,
}

/// A desk's settings and staff, with their presence.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct DeskConfig {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) name: Option<String>,
    pub(super) staff: BTreeMap<UserId, Member>,
    pub(super) close_after_hours: u16,
    pub(super) answer_within_minutes: u16,
    pub(super) weights: BTreeMap<AboutKind, u8>,
    /// The number of assignments so far.
    pub(super) given: u64,
    /// When the next rebalancing round runs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) round_at: Option<Timestamp>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) archived_requests: u32,
    /// The number of archived blocks, which follow the receivers in a snapshot.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) archived_blocks: u32,
}

/// A member of a desk's staff.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Member {
    pub(super) role: DeskRole,
    /// When their presence expires unless it is renewed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) until: Option<Timestamp>,
    /// The sequence number of their latest assignment; 0 before the first.
    pub(super) given: u64,
    /// The display name that they chose.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) name: Option<String>,
}

impl Default for DeskConfig {
    fn default() -> Self {
        Self {
            name: None,
            staff: BTreeMap::new(),
            close_after_hours: CLOSE_AFTER_HOURS,
            answer_within_minutes: ANSWER_WITHIN_MINUTES,
            weights: BTreeMap::new(),
            given: 0,
            round_at: None,
            archived_requests: 0,
            archived_blocks: 0,
        }
    }
}

impl DeskConfig {
    /// The present staff, with the expiry of their presence.
    pub(super) fn present(&self) -> impl Iterator<Item = (UserId, Timestamp)> {
        let staff = self.staff.iter();
        staff.filter_map(|(user, member)| Some((*user, member.until?)))
    }

    pub(super) fn is_present(&self, user: UserId) -> bool {
        let member = self.staff.get(&user);
        member.is_some_and(|member| member.until.is_some())
    }

    pub(super) fn name_of(&self, user: UserId) -> Option<String> {
        self.staff.get(&user)?.name.clone()
    }

    /// An actor's role at this desk. Managers are always leads.
    pub(super) fn role(&self, by: Actor) -> Option<DeskRole> {
        match by.is_manager {
            true => Some(DeskRole::Lead),
            false if by.lacks_second_factor => None,
            false => self.staff.get(&by.user).map(|member| member.role),
        }
    }

    pub(super) fn settings(&self) -> DeskSettings {
        let staff = self.staff.iter().map(|(user, member)| Staff {
            user: *user,
            role: member.role,
        });
        DeskSettings {
            name: self.name.clone(),
            staff: staff.collect(),
            close_after_hours: self.close_after_hours,
            answer_within_minutes: self.answer_within_minutes,
            weights: self.weights.clone(),
        }
    }
}

/// A request with its messages and timers.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct StoredRequest {
    pub(super) request: DeskRequest,
    pub(super) chat: Arc<Chat>,
    /// When the client or the desk last wrote.
    pub(super) written_at: Moment,
    /// Whether the assignee has replied since the assignment. If so, the request stays with them while they
    /// are present.
    pub(super) is_begun: bool,
    /// For a solved request, when it closes automatically. For an ended one, when its texts are deleted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) due: Option<Timestamp>,
}

impl StoredRequest {
    pub(super) fn add_message(&mut self, message: StoredChatMessage) {
        self.request.text_bytes += message.text.len() as u32;
        match message.side {
            ChatSide::Note => self.request.notes += 1,
            side => {
                self.request.messages += 1;
                self.request.unread += u32::from(side == ChatSide::Client);
                self.written_at = message.at;
            }
        }
        Arc::make_mut(&mut self.chat).said.push(message);
    }

    /// The approximate size of its texts, in bytes; 0 once they are deleted.
    pub(super) fn text_size(&self) -> u64 {
        let DeskRequest {
            messages,
            notes,
            text_bytes,
            ..
        } = self.request;
        match self.chat.said.is_empty() {
            true => 0,
            false => u64::from(text_bytes) + MESSAGE_OVERHEAD_BYTES * u64::from(messages + notes),
        }
    }

    /// The request's row in the staff's lists.
    pub(super) fn line(&self) -> RequestLine {
        RequestLine {
            subject: self.chat.subject.to_string(),
            request: self.request.clone(),
        }
    }

    pub(super) fn client_view(&self) -> OwnRequest {
        let request = &self.request;
        OwnRequest {
            request_id: request.request_id,
            desk_id: request.desk_id,
            number: request.number,
            about: request.about,
            status: request.status,
            filed_at: request.filed_at,
            written_at: self.written_at,
            messages: request.messages,
            unread: self.chat.position(ChatSide::Client).unread,
        }
    }
}

impl Desk {
    /// Finds a request by its ID. The ID ends with the request's number, so no index is needed.
    pub(super) fn request(&self, request_id: Uuid) -> Option<&StoredRequest> {
        let number = request_id.as_u128() as u32;
        let stored = self.by_number(number)?;
        (stored.request.request_id == request_id).then_some(stored)
    }

    pub(super) fn by_number(&self, number: u32) -> Option<&StoredRequest> {
        self.requests.get(number)
    }

    /// The number of requests ever filed, which is also the newest request's number.
    pub(super) const fn filed_count(&self) -> u32 {
        self.requests.len() as u32 + self.config.archived_requests
    }

    /// A request and the caller's side in it. A user is always the client in their own request, even if they
    /// are staff.
    pub(super) fn seen_by(
        &self,
        by: Actor,
        request_id: Uuid,
    ) -> Result<(StoredRequest, ChatSide), Rejection> {
        let stored = self.request(request_id).ok_or(Rejection::NotFound {})?;
        let side = match stored.request.client == by.user {
            true => Some(ChatSide::Client),
            false => self.config.role(by).map(|_| ChatSide::Desk),
        };
        Ok((stored.clone(), side.ok_or(Rejection::NotFound {})?))
    }

    /// A request, provided that the caller is on the desk's side of it.
    pub(super) fn for_staff(
        &self,
        by: Actor,
        request_id: Uuid,
    ) -> Result<StoredRequest, Rejection> {
        match self.seen_by(by, request_id)? {
            (stored, ChatSide::Desk) => Ok(stored),
            _ => Err(Rejection::NotStaff {}),
        }
    }
}

/// A user's own requests at all desks, oldest first.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct OwnRequests {
    pub(super) requests: VecDeque<OwnRequest>,
    /// Every desk at which they have filed a request or set a display name. The default desk may be missing.
    pub(super) desks: BTreeSet<Uuid>,
    /// When their personal data was erased.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) forgotten_at: Option<Timestamp>,
}

impl SlotState for DeskSlot {
    fn encode(&self, out: &mut Vec<u8>) -> Result<(), CodecError> {
        codec::encode_into(&(self.desks.len() as u64, self.people.len() as u64), out)?;
        for (desk_id, desk) in &self.desks {
            let counts = (desk.requests.len() as u64, desk.receivers.len() as u64);
            codec::encode_into(&(desk_id, Named(&desk.config), counts), out)?;
            for stored in desk.requests.iter() {
                codec::encode_into(&Named(stored), out)?;
            }
            for receiver in &desk.receivers {
                codec::encode_into(&Named(&**receiver), out)?;
            }
            for block in desk.archived.values() {
                codec::encode_into(&Named(&**block), out)?;
            }
        }
        encode_entities(&self.people, out)
    }

    fn decode(bytes: &[u8]) -> Result<(Self, &[u8]), CodecError> {
        let ((desks, people), mut rest): ((u64, u64), _) = codec::decode_prefix(bytes)?;
        let mut decoded = Entities::new();
        for _ in 0..desks {
            let ((desk_id, Named::<DeskConfig>(config), (requests, receivers)), after) =
                codec::decode_prefix(rest)?;
            let (requests, after) = decode_all::<StoredRequest>(requests, after)?;
            let (receivers, after) = decode_all(receivers, after)?;
            let (archived, after) =
                decode_all::<ArchivedBlock>(config.archived_blocks.into(), after)?;
            let mut desk = Desk {
                config,
                receivers: receivers.into_iter().map(Arc::new).collect(),
                ..Desk::default()
            };
            for stored in requests {
                desk.requests.insert(stored.request.number, stored);
            }
            for block in archived {
                desk.archived.insert(block_of(block.last), Arc::new(block));
            }
            decoded.insert(desk_id, Arc::new(desk));
            rest = after;
        }
        let (people, rest) = decode_entities(people, rest)?;
        Ok((
            Self {
                desks: decoded,
                people,
            },
            rest,
        ))
    }
}

fn decode_all<T: DeserializeOwned>(
    count: u64,
    mut rest: &[u8],
) -> Result<(Vec<T>, &[u8]), CodecError> {
    let mut all = Vec::new();
    for _ in 0..count {
        let (Named(one), after) = codec::decode_prefix(rest)?;
        all.push(one);
        rest = after;
    }
    Ok((all, rest))
}
