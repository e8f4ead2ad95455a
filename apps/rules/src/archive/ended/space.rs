//! Evicts and reloads entities, and queues their messages and job results while they are archived.

use std::collections::BTreeSet;
use std::sync::Arc;

use grid_core::key::SLOT_COUNT;
use grid_core::{CodecError, Slot, SlotMap, SlowAnswer, Timestamp};
use uuid::Uuid;

use super::messages::{
    Answer, ArchiveRef, Command, Done, Kind, LARGE_PACK_BYTES_MAX, PACK_BYTES_MAX, PIECE_BYTES_MAX,
    Query, Rejection,
};
use super::pack::{self, IndexedPack, Pack, Spaces, SpacesRef};
use super::preparation::{Eviction, Reload};
use super::state::{ArchiveSlot, Round, Tombstone, Unfinished, Waiting};
use super::tombstones::{ArchiveView, Tombstones};
use crate::archive::pack_id;
use crate::auctions::auction::AuctionDomain;
use crate::auctions::saleroom::SaleroomDomain;
use crate::common::deadlines::{Deadlines, scheduled_by};
use crate::common::named::Named;
use crate::common::slots::{SlotsView, remove_and_free, restore_slot};
use crate::common::weight::logical_size;
use crate::desk::DeskDomain;
use crate::domain::Domain;
use crate::domain::records::RecordPage;
use crate::feature_level::{LEVEL_BUDGETS, LEVEL_SALE_ARCHIVING};
use crate::ids::{Actor, EventId, ItemId};
use crate::messages::{Context, Record};
use crate::moment::Moment;
use crate::ticketing::on_sale::OnSales;
use crate::ticketing::order::OrderDomain;
use crate::ticketing::show::model::KEEP_YEARS_DEFAULT;

/// A page of ended entities ends with the slot that brings it to this size.
const ENDED_LISTED_MIN: usize = 256;
/// The buyers in one batch of cross-partition messages, and the pause between batches, in ms.
const BUYERS_PER_BATCH: usize = 128;
const PAUSE_MS: u64 = 100;
/// An entity or a pack of more bytes is encoded and decoded in the background.
const SMALL_BYTES_MAX: u64 = 1 << 20;

/// Eviction and reloading share this limit, so that every pack can be reloaded.
const fn pack_bytes_max(level: u16) -> usize {
    if level >= LEVEL_BUDGETS {
        LARGE_PACK_BYTES_MAX
    } else {
        PACK_BYTES_MAX
    }
}

/// Packs an entity. Below feature level 23, sales and requests are not found, as in the builds of that time.
fn pack_at_level(context: Context, spaces: &Spaces<'_>, entity: Uuid) -> Result<Pack, Rejection> {
    let (saleroom, desks);
    let mut view = spaces.read();
    if context.feature_level() < LEVEL_SALE_ARCHIVING {
        (saleroom, desks) = Default::default();
        (view.saleroom, view.desks) = (&saleroom, &desks);
    }
    Pack::of(view, entity, context.now())
}

/// Evicting or reloading requests sends a cross-partition message for each.
fn check_room(context: Context, kind: Kind) -> Result<(), Rejection> {
    let has_room = kind != Kind::Requests || context.may_request();
    has_room.then_some(()).ok_or(Rejection::Busy)
}

/// The tombstones of a partition's archived entities.
///
/// Invariants: `due` has every round, `wanted` every entity with queued input, and `expiries` the expiries of all slots.
#[derive(Debug, Default)]
pub struct ArchiveDomain {
    slots: SlotMap<Named<ArchiveSlot>>,
    tombstones: Tombstones,
    due: Deadlines<Uuid>,
    wanted: BTreeSet<Uuid>,
    expiries: BTreeSet<(Timestamp, Uuid)>,
    /// The queued input of an entity that was just reloaded; empty between commands.
    released: Vec<Waiting>,
    /// The background work for the latest large eviction, and for the latest large reload.
    eviction: Option<Arc<Eviction>>,
    reload: Option<Arc<Reload>>,
}

scheduled_by!(ArchiveDomain.due);

impl ArchiveDomain {
    /// Frees a slot that holds nothing beside its tombstones.
    fn free_if_idle(&mut self, slot: Slot) {
        let is_idle = |Named(state): &Named<ArchiveSlot>| {
            state.unfinished.is_empty() && state.expiries.is_empty()
        };
        if self.slots.get(slot).is_some_and(is_idle) && self.tombstones.has_any(slot) {
            self.slots.clear(slot);
        }
    }

    fn slot_mut(&mut self, entity: Uuid) -> &mut ArchiveSlot {
        &mut self.slots.get_mut(Slot::of(entity)).0
    }

    /// The pack with this ID, if its entity is archived.
    #[must_use]
    pub fn archived(&self, entity: Uuid) -> Option<ArchiveRef> {
        let tombstone = self.tombstones.get(entity)?;
        tombstone.is_away.then(|| tombstone.archive_ref())
    }

    /// The packs of all archived entities.
    pub fn all_archived(&self) -> impl Iterator<Item = ArchiveRef> {
        let all = self.tombstones.iter().map(|(_, tombstone)| tombstone);
        all.filter(|tombstone| tombstone.is_away)
            .map(Tombstone::archive_ref)
    }

    pub(crate) fn archived_item(&self, item_id: ItemId) -> Option<ArchiveRef> {
        let mut all = self.tombstones.in_slot(Slot::of(item_id.0));
        let found = all.find(|tombstone| tombstone.item == Some(item_id));
        found.map(Tombstone::archive_ref)
    }

    /// The pack of an archived sale, or of the archived invoice of the single auction with this ID.
    pub(crate) fn archived_sale(&self, sale_id: Uuid) -> Option<ArchiveRef> {
        let all = self.tombstones.in_slot(Slot::of(sale_id));
        let mut sales = all.filter(|tombstone| tombstone.is_away && tombstone.kind == Kind::Sale);
        let found = sales
            .find(|sale| sale.entity == sale_id || pack_id::is_of_invoice(sale.entity, sale_id));
        found.map(Tombstone::archive_ref)
    }

    /// The packs that must be reloaded so that a due deadline can delete personal data, the longest overdue first.
    pub fn expired(&self, now: Timestamp) -> impl Iterator<Item = ArchiveRef> {
        let due = self.expiries.range(..=(now, Uuid::max()));
        due.filter_map(|(_, entity)| self.archived(*entity))
    }

    fn add_expiry(&mut self, at: Timestamp, entity: Uuid) {
        self.slot_mut(entity).expiries.push((at, entity));
        self.expiries.insert((at, entity));
    }

    /// Schedules a reload of the events that were archived below feature level 26. Their tombstones do not show whether they have
    /// invoices, so each returns when an invoice of today would expire.
    pub(crate) fn plan_invoice_erasures(&mut self, now: Timestamp) {
        let at = Moment(now).end_of_year(KEEP_YEARS_DEFAULT);
        let all = self.tombstones.iter().map(|(_, tombstone)| tombstone);
        let events = all.filter(|tombstone| tombstone.kind == Kind::Event && tombstone.is_away);
        for entity in Vec::from_iter(events.map(|tombstone| tombstone.entity)) {
            self.add_expiry(at.0, entity);
        }
    }

    /// The packs that must be reloaded because input is queued for them.
    pub fn wanted(&self) -> impl Iterator<Item = ArchiveRef> {
        self.wanted
            .iter()
            .filter_map(|entity| self.archived(*entity))
    }

    pub(crate) fn reloaded_events_in(&self, slot: Slot) -> impl Iterator<Item = EventId> {
        self.tombstones
            .in_slot(slot)
            .filter(|tombstone| tombstone.kind == Kind::Event && !tombstone.is_away)
            .map(|tombstone| EventId(tombstone.entity))
    }

    pub(crate) fn queue_input(&mut self, entity: Uuid, waiting: Waiting) {
        self.update_pending(entity, |unfinished| unfinished.waiting.push(waiting));
    }

    /// Takes the queued input of the entity that the last command reloaded.
    pub(crate) fn take_released(&mut self) -> Vec<Waiting> {
        std::mem::take(&mut self.released)
    }

    /// Changes an entity's pending work, and updates the indexes.
    fn update_pending<T>(&mut self, entity: Uuid, change: impl FnOnce(&mut Unfinished) -> T) -> T {
        let unfinished = remove_and_free(&mut self.slot_mut(entity).unfinished, &entity);
        let mut unfinished = unfinished.unwrap_or_default();
        if let Some((at, _)) = unfinished.round {
            self.due.remove(&(at, entity));
        }
        self.wanted.remove(&entity);
        let changed = change(&mut unfinished);
        self.index_pending(entity, &unfinished);
        if !unfinished.is_empty() {
            self.slot_mut(entity).unfinished.insert(entity, unfinished);
        }
        self.free_if_idle(Slot::of(entity));
        changed
    }

    fn index_pending(&mut self, entity: Uuid, unfinished: &Unfinished) {
        if let Some((at, _)) = unfinished.round {
            self.due.insert((at, entity));
        }
        if !unfinished.waiting.is_empty() {
            self.wanted.insert(entity);
        }
    }

    /// Applies a command. All commands are idempotent.
    ///
    /// # Errors
    /// A rejection, after which no entity was evicted or reloaded.
    #[expect(
        clippy::too_many_arguments,
        reason = "the table of domains fixes the signature"
    )]
    pub(crate) fn apply(
        &mut self,
        context: Context,
        by: Actor,
        command: Command,
        auctions: &mut AuctionDomain,
        sales: &mut OnSales,
        orders: &mut OrderDomain,
        saleroom: &mut SaleroomDomain,
        desks: &mut DeskDomain,
    ) -> Result<Done, Rejection> {
        if !by.is_manager {
            return Err(Rejection::Forbidden);
        }
        let spaces = &mut Spaces {
            auctions,
            sales,
            orders,
            saleroom,
            desks,
        };
        match command {
            Command::Leave(pack) => self.evict(context, spaces, pack),
            Command::Prepare { entity } => {
                let pack = pack_at_level(context, spaces, entity)?;
                if self.eviction_of(&pack).is_none() {
                    let eviction = Arc::new(Eviction::new(pack, LARGE_PACK_BYTES_MAX));
                    self.eviction = Some(Arc::clone(&eviction));
                    context.prepare(move || _ = eviction.summary());
                }
                Ok(Done::Preparing)
            }
            Command::Bring {
                pack,
                length,
                offset,
                piece,
            } => self.reload_piece(context, spaces, (pack, length), (offset, &piece)),
        }
    }

    fn eviction_of(&self, pack: &Pack) -> Option<&Arc<Eviction>> {
        self.eviction
            .as_ref()
            .filter(|eviction| eviction.pack.is_same(pack))
    }

    fn evict(
        &mut self,
        context: Context,
        spaces: &mut Spaces<'_>,
        expected: ArchiveRef,
    ) -> Result<Done, Rejection> {
        let ArchiveRef { entity, digest } = expected;
        if self.archived(entity).is_some() {
            return Ok(Done::Left);
        }
        let now = context.now();
        let pack = pack_at_level(context, spaces, entity)?;
        check_room(context, pack.kind())?;
        let prepared = self
            .eviction
            .take_if(|eviction| eviction.pack.is_same(&pack));
        let bytes_max = pack_bytes_max(context.feature_level());
        let eviction = prepared
            .clone()
            .unwrap_or_else(|| Arc::new(Eviction::new(pack.clone(), bytes_max)));
        let (current, buyers) = eviction.summary()?.clone();
        if current != digest {
            return Err(Rejection::Changed);
        }
        drop(eviction);
        if let Some(prepared) = prepared {
            // The eviction holds the last reference to the entity, and freeing a large entity is slow.
            context.prepare(|| drop(prepared));
        }
        let round = (!buyers.is_empty()).then_some((now, Round::Leaving(buyers)));
        self.update_pending(entity, |unfinished| unfinished.round = round);
        if let Pack::Requests(requests) = &pack {
            requests.recall_copies(context);
        }
        if let Some(at) = pack.expires_at() {
            self.add_expiry(at, entity);
        }
        let tombstone = Tombstone {
            entity,
            kind: pack.kind(),
            digest,
            is_away: true,
            item: pack.take_out(spaces, expected),
        };
        self.tombstones.put(tombstone);
        self.free_if_idle(Slot::of(entity));
        context.emit(tombstone.record());
        Ok(Done::Left)
    }

    fn reload_piece(
        &mut self,
        context: Context,
        spaces: &mut Spaces<'_>,
        (pack, length): (ArchiveRef, u64),
        (offset, piece): (u64, &[u8]),
    ) -> Result<Done, Rejection> {
        let entity = pack.entity;
        let known = self.tombstones.get(entity);
        let mut tombstone = *known.ok_or(Rejection::NotFound)?;
        if !tombstone.is_away {
            return Ok(Done::Back);
        }
        if tombstone.digest != pack.digest {
            return Err(Rejection::Changed);
        }
        if length > pack_bytes_max(context.feature_level()) as u64 || piece.len() > PIECE_BYTES_MAX
        {
            return Err(Rejection::TooLarge);
        }
        check_room(context, tombstone.kind)?;
        // The last piece of a large pack only begins its decoding, and an empty piece after it reloads the entity.
        let defers_decoding = context.feature_level() >= LEVEL_BUDGETS
            && length > SMALL_BYTES_MAX
            && !piece.is_empty();
        let (bytes, is_next_piece) =
            self.update_pending(entity, |Unfinished { brought, .. }| {
                // Two pumps may upload the same pack concurrently.
                let is_next_piece = offset == brought.len() as u64 && !piece.is_empty();
                if is_next_piece {
                    Arc::make_mut(brought).extend_from_slice(piece);
                }
                match defers_decoding || (brought.len() as u64) < length {
                    true => (Arc::clone(brought), is_next_piece),
                    false => (std::mem::take(brought), is_next_piece),
                }
            });
        let offset = bytes.len() as u64;
        if defers_decoding && is_next_piece && offset >= length {
            let reload = Arc::new(Reload::new(bytes, pack.digest));
            self.reload = Some(Arc::clone(&reload));
            context.prepare(move || reload.decode());
            return Ok(Done::Coming { offset });
        }
        if defers_decoding || offset < length {
            return Ok(Done::Coming { offset });
        }
        let prepared = self
            .reload
            .take_if(|reload| Arc::ptr_eq(&reload.bytes, &bytes));
        let reload = prepared.unwrap_or_else(|| Arc::new(Reload::new(bytes, pack.digest)));
        let unpacked = reload.take()?;
        if let IndexedPack::Requests(requests) = &unpacked {
            requests.return_copies(context);
        }
        let item = unpacked.put_back(spaces, entity);
        tombstone.is_away = false;
        self.tombstones.put(tombstone);
        let neighbours = self.tombstones.in_slot(Slot::of(entity)).copied();
        for other in Vec::from_iter(neighbours.filter(|other| other.item == item)) {
            self.tombstones.put(Tombstone {
                item: None,
                ..other
            });
        }
        let slot = self.slot_mut(entity);
        if let Some(place) = slot.expiries.iter().position(|(_, id)| *id == entity) {
            let expiry = slot.expiries.remove(place);
            self.expiries.remove(&expiry);
        }
        let is_event = tombstone.kind == Kind::Event;
        if is_event {
            spaces.orders.mark_restored(EventId(entity));
            let events = &mut spaces.sales.box_office;
            events.plan_invoice_erasure(context, EventId(entity));
        }
        let round = is_event.then_some((context.now(), Round::Returning(0)));
        self.released = self.update_pending(entity, |unfinished| {
            unfinished.round = round;
            std::mem::take(&mut unfinished.waiting)
        });
        context.emit(tombstone.record());
        Ok(Done::Back)
    }

    /// Sends the next batch of messages that remove or restore buyers' copies of their orders.
    pub(crate) fn fire_next(&mut self, context: Context, orders: &mut OrderDomain) {
        let Some(&(_, entity)) = self.due.first() else {
            return;
        };
        let (event_id, next_at) = (EventId(entity), context.now() + PAUSE_MS);
        self.update_pending(entity, |unfinished| {
            let rest = match unfinished.round.take().map(|(_, round)| round) {
                round if !context.may_request() => round,
                Some(Round::Leaving(mut buyers)) => {
                    let batch = buyers.split_off(buyers.len().saturating_sub(BUYERS_PER_BATCH));
                    OrderDomain::recall_copies(context, event_id, &batch);
                    (!buyers.is_empty()).then_some(Round::Leaving(buyers))
                }
                Some(Round::Returning(first)) => orders
                    .return_copies(context, event_id, first, BUYERS_PER_BATCH)
                    .map(Round::Returning),
                None => None,
            };
            unfinished.round = rest.map(|round| (next_at, round));
        });
    }

    pub(crate) fn query(
        &self,
        query: &Query,
        auctions: &AuctionDomain,
        sales: &OnSales,
        orders: &OrderDomain,
        saleroom: &SaleroomDomain,
        desks: &DeskDomain,
    ) -> Answer {
        let view = SpacesRef {
            auctions,
            sales,
            orders,
            saleroom,
            desks,
        };
        match *query {
            Query::Ended { kind, by, first } => {
                let mut entities = Vec::new();
                let mut slots = (first..SLOT_COUNT).filter_map(Slot::new);
                let last_slot = slots.find(|slot| {
                    entities.extend(pack::ended(view, *slot, (kind, by.0)));
                    entities.len() >= ENDED_LISTED_MIN
                });
                let next = last_slot.map(|slot| slot.number() + 1);
                Answer::Ended { entities, next }
            }
            Query::Current { entity } => {
                Answer::Current(self.archived(entity).map(|pack| pack.digest))
            }
            Query::Pack { .. } | Query::PackPart { .. } | Query::Decoded { .. } => self
                .slow_answer(query, view)
                .map_or(Answer::Decoded, |answer| answer()),
        }
    }

    /// See [`grid_core::Space::slow_answer`].
    pub(crate) fn slow_answer(
        &self,
        query: &Query,
        view: SpacesRef<'_>,
    ) -> Option<SlowAnswer<Answer>> {
        let (entity, now, offset) = match *query {
            Query::Ended { .. } | Query::Current { .. } => return None,
            Query::Pack { entity, now } => (entity, now, None),
            Query::PackPart {
                entity,
                now,
                offset,
            } => (entity, now, Some(offset)),
            Query::Decoded { .. } => {
                let reload = self.reload.clone()?;
                return Some(Box::new(move || {
                    reload.decode();
                    Answer::Decoded
                }));
            }
        };
        let pack = match (Pack::of(view, entity, now.0), self.archived(entity)) {
            (Ok(Pack::Requests(_)), Some(away)) => {
                return Some(Box::new(move || Answer::Outdated(away)));
            }
            (_, Some(_)) => return Some(Box::new(|| Answer::Left)),
            (Err(rejection), None) => return Some(Box::new(move || Answer::Stays(rejection))),
            (Ok(pack), None) => pack,
        };
        let bytes = pack.bytes(view, entity);
        let Some(offset) = offset.filter(|_| bytes > SMALL_BYTES_MAX) else {
            let to_answer = |bytes: Vec<u8>| Answer::Pack(bytes.into());
            return Some(Box::new(move || {
                pack.encode(PACK_BYTES_MAX)
                    .map_or_else(Answer::Stays, to_answer)
            }));
        };
        let eviction = self.eviction_of(&pack).cloned();
        Some(Box::new(move || match eviction {
            Some(eviction) => eviction.part(offset).unwrap_or_else(Answer::Stays),
            None => Answer::NotPrepared,
        }))
    }

    /// Checks that each entity with a tombstone is either archived or in memory.
    ///
    /// # Errors
    /// The first entity that is in both places, or in neither.
    pub(crate) fn check_invariants_with(&self, view: SpacesRef<'_>) -> Result<(), String> {
        for (_, tombstone) in self.tombstones.iter() {
            let is_evicted = match tombstone.kind {
                Kind::Requests => view.desks.has_archived(tombstone.archive_ref()),
                _ => matches!(
                    Pack::of(view, tombstone.entity, Timestamp::ZERO),
                    Err(Rejection::NotFound)
                ),
            };
            if is_evicted != tombstone.is_away {
                return Err(format!(
                    "{:?} contradicts the state in memory",
                    tombstone.record()
                ));
            }
        }
        Ok(())
    }

    pub(crate) fn records(&self, slot: Slot, page: &mut RecordPage<Record>) {
        for tombstone in self.tombstones.in_slot(slot) {
            page.add(|| Record::Archived(tombstone.record()));
        }
    }
}

impl Domain for ArchiveDomain {
    fn view(&self) -> Box<dyn SlotsView> {
        Box::new(ArchiveView {
            slots: self.slots.clone(),
            tombstones: self.tombstones.clone(),
        })
    }

    fn restore_slot<'a>(&mut self, slot: Slot, bytes: &'a [u8]) -> Result<&'a [u8], CodecError> {
        let rest = restore_slot(&mut self.slots, slot, bytes)?;
        let unfinished = std::mem::take(&mut self.slots.get_mut(slot).0.unfinished);
        for (entity, unfinished) in &unfinished {
            self.index_pending(*entity, unfinished);
        }
        self.slots.get_mut(slot).0.unfinished = unfinished;
        self.expiries.extend(&self.slots.get_mut(slot).0.expiries);
        for tombstone in std::mem::take(&mut self.slots.get_mut(slot).0.remains) {
            self.tombstones.put(tombstone);
        }
        self.free_if_idle(slot);
        Ok(rest)
    }

    fn bytes_of(&self, slot: Slot, entity: Uuid) -> u64 {
        let unfinished = self
            .slots
            .get(slot)
            .and_then(|slot| slot.0.unfinished.get(&entity));
        unfinished.map_or(0, |unfinished| logical_size(&unfinished.waiting))
    }

    fn check_invariants(&self) -> Result<(), String> {
        let mut recounted = Self::default();
        for (_, Named(slot)) in self.slots.iter() {
            recounted.expiries.extend(&slot.expiries);
            for (entity, unfinished) in &slot.unfinished {
                recounted.index_pending(*entity, unfinished);
            }
        }
        match (&recounted.due, &recounted.wanted, &recounted.expiries)
            == (&self.due, &self.wanted, &self.expiries)
        {
            true => Ok(()),
            false => Err("the archive's indexes differ from a recount".to_owned()),
        }
    }
}
