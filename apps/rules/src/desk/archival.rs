//! Removes a block's closed and cancelled requests from their desk for archiving, and restores them: see
//! [`crate::archive::ended`].
//!
//! A block has at most one pack. Its other requests stay in memory; to archive them later, the pump reloads the pack first.

use std::collections::BTreeSet;
use std::sync::Arc;

use grid_core::{Slot, Timestamp};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::blocks::block_of;
use super::excerpt::DeskExcerpt;
use super::messages::Notice;
use super::queries::{RequestLine, StaffQuery};
use super::request::OwnRequest;
use super::retention::TEXT_RETENTION_MS;
use super::settings::DeskRole;
use super::space::DeskDomain;
use super::state::{ArchivedBlock, Desk, StoredRequest};
use crate::archive::ended::messages::ArchiveRef;
use crate::archive::pack_id;
use crate::common::named::Named;
use crate::ids::{Actor, UserId};
use crate::messages::{Context, write};

/// The requests of one block that are over, by ascending number. There is at least one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Packed {
    desk_id: Uuid,
    block: u32,
    requests: Vec<Named<StoredRequest>>,
}

impl Packed {
    fn requests(&self) -> impl DoubleEndedIterator<Item = &StoredRequest> {
        self.requests.iter().map(|Named(stored)| stored)
    }

    pub(crate) const fn desk_id(&self) -> Uuid {
        self.desk_id
    }

    /// The size of the texts. The rest of a pack is small.
    pub(crate) fn bytes(&self) -> u64 {
        self.requests().map(StoredRequest::text_size).sum()
    }

    pub(crate) fn expires_at(&self) -> Option<Timestamp> {
        self.requests().filter_map(|stored| stored.due).min()
    }

    pub(crate) fn lines(&self) -> Vec<RequestLine> {
        self.requests().map(StoredRequest::line).collect()
    }

    /// Each request's client with their view of it, newest first.
    pub(crate) fn own_views(&self) -> impl Iterator<Item = (UserId, OwnRequest)> {
        self.requests()
            .rev()
            .map(|stored| (stored.request.client, stored.client_view()))
    }

    pub(crate) fn recall_copies(&self, context: Context) {
        for (client, OwnRequest { request_id, .. }) in self.own_views() {
            write(
                context,
                (self.desk_id, client.0),
                Notice::Archived { request_id },
            );
        }
    }

    pub(crate) fn return_copies(&self, context: Context) {
        for (client, own) in self.own_views() {
            write(context, (self.desk_id, client.0), Notice::Returned(own));
        }
    }
}

fn ended_requests_in(desk: &Desk, block: u32) -> impl Iterator<Item = &StoredRequest> {
    desk.requests
        .in_block(block)
        .filter(|stored| stored.request.status.is_over())
}

/// Only the deadline of its texts records when a request ended. Once they are deleted, the time of its last activity is used.
fn ended_at(stored: &StoredRequest) -> Timestamp {
    let active_at = stored.request.solved_at.unwrap_or(stored.written_at);
    stored
        .due
        .map_or(active_at.0, |due| due - TEXT_RETENTION_MS)
}

impl DeskDomain {
    /// The pack IDs of a slot's blocks whose latest request to end had ended by a time.
    pub(crate) fn ended_in(&self, slot: Slot, by: Timestamp) -> Vec<Uuid> {
        let mut ids = Vec::new();
        for (desk_id, desk) in self
            .slots
            .get(slot)
            .into_iter()
            .flat_map(|slot| &slot.desks)
        {
            let has_ended = |block: &u32| {
                ended_requests_in(desk, *block)
                    .map(ended_at)
                    .max()
                    .is_some_and(|at| at <= by)
            };
            let blocks = desk.requests.blocks().filter(has_ended);
            ids.extend(blocks.map(|block| pack_id::of_part(*desk_id, block)));
        }
        ids
    }

    /// The desk and the block that a pack ID names.
    fn block_of_pack(&self, id: Uuid) -> Option<(Uuid, &Desk, u32)> {
        let mut desks = self.slots.get(Slot::of(id))?.desks.iter();
        desks.find_map(|(desk_id, desk)| Some((*desk_id, &**desk, pack_id::part_in(id, *desk_id)?)))
    }

    pub(crate) fn pack(&self, id: Uuid) -> Option<Packed> {
        let (desk_id, desk, block) = self.block_of_pack(id)?;
        let requests: Vec<_> = ended_requests_in(desk, block).cloned().map(Named).collect();
        (!requests.is_empty()).then_some(Packed {
            desk_id,
            block,
            requests,
        })
    }

    pub(crate) fn has_archived(&self, pack: ArchiveRef) -> bool {
        let block = self
            .block_of_pack(pack.entity)
            .and_then(|(_, desk, block)| desk.archived.get(&block));
        block.is_some_and(|block| block.pack == pack)
    }

    pub(crate) fn take_out(&mut self, packed: &Packed, pack: ArchiveRef) {
        let Some(last) = packed.requests().next_back() else {
            return;
        };
        let with_texts = packed
            .requests()
            .filter(|stored| !stored.chat.said.is_empty());
        let clients: BTreeSet<UserId> = with_texts.map(|stored| stored.request.client).collect();
        let block = ArchivedBlock {
            pack,
            last: last.request.number,
            last_filed_at: last.request.filed_at,
            clients_with_texts: clients.into_iter().collect(),
        };
        self.change(packed.desk_id, |desk, index| {
            packed.requests().for_each(|stored| index.remove(stored));
            desk.requests
                .retain_in(packed.block, |stored| !stored.request.status.is_over());
            desk.archived.insert(packed.block, Arc::new(block));
            desk.config.archived_blocks += 1;
            desk.config.archived_requests += packed.requests.len() as u32;
        });
    }

    pub(crate) fn put_back(&mut self, packed: Packed) {
        self.change(packed.desk_id, |desk, index| {
            // A pump unpacks into an empty space, which has archived nothing.
            if desk.archived.remove(&packed.block).is_some() {
                desk.config.archived_blocks -= 1;
                desk.config.archived_requests -= packed.requests.len() as u32;
            }
            for Named(stored) in packed.requests {
                index.add(&stored);
                desk.requests.insert(stored.request.number, stored);
            }
        });
    }

    /// Gives a pump's copy of a desk the current staff and settings.
    pub(crate) fn configure(&mut self, excerpt: DeskExcerpt) {
        self.change(excerpt.desk_id, |desk, _| desk.config = excerpt.config);
    }

    /// The pack that has the request with this ID's number, if that request is archived.
    pub(crate) fn archived_request(&self, desk_id: Uuid, request_id: Uuid) -> Option<ArchiveRef> {
        let (desk, number) = (self.desk(desk_id)?, request_id.as_u128() as u32);
        let block = desk.archived.get(&block_of(number))?;
        ((1..=block.last).contains(&number) && desk.by_number(number).is_none())
            .then_some(block.pack)
    }

    /// A pack that a query needs. Lists and statistics name one only if the caller may read them.
    pub(crate) fn archive_for_query(
        &self,
        desk_id: Uuid,
        query: &StaffQuery,
        by: Actor,
    ) -> Option<ArchiveRef> {
        let desk = self
            .desk(desk_id)
            .filter(|desk| !desk.archived.is_empty())?;
        match query {
            StaffQuery::Request(query) => self.archived_request(desk_id, query.request_id),
            StaffQuery::Requests(_) | StaffQuery::Figures(_)
                if desk.config.role(by) == Some(DeskRole::Lead) =>
            {
                DeskExcerpt::of(desk_id, desk, Some(&(*query, by.user))).next_pack()
            }
            _ => None,
        }
    }

    /// The IDs of the packs that hold texts of a client. Each is returned only once, so repeated erasures queue nothing more.
    pub(crate) fn take_packs_with_texts(&mut self, desk_id: Uuid, client: UserId) -> Vec<Uuid> {
        if self.desk(desk_id).is_none() {
            return Vec::new();
        }
        let take = |block: &mut Arc<ArchivedBlock>| {
            let place = block.clients_with_texts.binary_search(&client).ok()?;
            Arc::make_mut(block).clients_with_texts.remove(place);
            Some(block.pack.entity)
        };
        self.change(desk_id, |desk, _| {
            desk.archived.values_mut().filter_map(take).collect()
        })
    }
}
