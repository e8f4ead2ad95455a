//! Stores the lost period's records, has their domains book them, and sets the others off against repeated refunds and payouts.

use std::collections::BTreeMap;
use std::ops::Bound;
use std::sync::Arc;

use grid_core::{CodecError, Restore, Slot, SlotMap};
use uuid::Uuid;

use super::messages::{
    Answer, Command, Done, Item, ItemKey, ItemState, LATE_PAYMENTS_MS, Outgoing, PERIOD_MARGIN_MS,
    PROGRESS_ID, Progress, ProviderRecord, Query, RecordKind, Rejection, Resolution,
};
use crate::auctions::saleroom::SaleroomDomain;
use crate::common::named::Named;
use crate::common::slots::{Entities, SlotState, SlotsView, restore_slot};
use crate::domain::Domain;
use crate::feature_level::LEVEL_OUTAGES;
use crate::ids::{Actor, EventId};
use crate::messages::Context;
use crate::payments::wallet::WalletDomain;
use crate::ticketing::on_sale::OnSales;
use crate::ticketing::order::OrderDomain;

/// In one partition. An item has a fixed size, apart from its bounded reference and set-offs.
const ITEMS_MAX: usize = 1_000_000;
const SET_OFFS_MAX: usize = 64;
/// Webhooks may be unsigned, so they add no item to a partition with this many open ones.
const OPEN_FOR_WEBHOOKS_MAX: usize = 1_000;
const PAGE_ITEMS_MAX: usize = 500;
const PROBLEM_CHARS_MAX: usize = 500;

#[derive(Clone, Debug, Default)]
struct StoredSlot {
    progress: Named<Option<Progress>>,
    items: Entities<ItemKey, Named<Item>>,
}

impl SlotState for StoredSlot {
    fn encode(&self, out: &mut Vec<u8>) -> Result<(), CodecError> {
        SlotState::encode(&self.progress, out)?;
        self.items.encode(out)
    }

    fn decode(bytes: &[u8]) -> Result<(Self, &[u8]), CodecError> {
        let (progress, rest) = SlotState::decode(bytes)?;
        let (items, rest) = SlotState::decode(rest)?;
        Ok((Self { progress, items }, rest))
    }
}

/// A partition's part of the reconciliation. Empty unless the grid was restored.
#[derive(Debug, Default)]
pub struct ReconciliationDomain {
    slots: SlotMap<StoredSlot>,
    /// Both counts are derived.
    item_count: usize,
    open_count: usize,
}

/// The domains that take payments.
struct Payees<'a> {
    /// Its `state_at` is the start of the first lost period that is not reconciled.
    restore: Restore,
    wallets: &'a mut WalletDomain,
    sales: &'a mut OnSales,
    orders: &'a mut OrderDomain,
    saleroom: &'a mut SaleroomDomain,
}

impl Payees<'_> {
    fn book(
        &mut self,
        context: Context,
        record: &ProviderRecord,
        resolution: Resolution,
    ) -> ItemState {
        if resolution == Resolution::Dismissed {
            return ItemState::Dismissed;
        }
        let state = if self
            .sales
            .box_office
            .starts_at(EventId(record.entity))
            .is_some()
        {
            self.orders
                .book_lost(context, self.sales, (record, self.restore))
        } else {
            let of_sale = self.saleroom.book_lost(context, record);
            of_sale.or_else(|| self.wallets.book_lost(context, record, resolution))
        };
        state.unwrap_or(ItemState::UnknownPayment)
    }
}

impl ReconciliationDomain {
    #[expect(
        clippy::too_many_arguments,
        reason = "the table of domains passes each domain singly"
    )]
    pub(crate) fn apply(
        &mut self,
        context: Context,
        _: Actor,
        command: Command,
        wallets: &mut WalletDomain,
        sales: &mut OnSales,
        orders: &mut OrderDomain,
        saleroom: &mut SaleroomDomain,
    ) -> Result<Done, Rejection> {
        let Some(mut restore) = context.restore().filter(|restore| !restore.is_staging) else {
            return Ok(Done::NotRestored {});
        };
        let mut progress = self.progress_of(restore);
        if context.feature_level() >= LEVEL_OUTAGES {
            restore.state_at = restore.state_at.min(progress.since.0 + PERIOD_MARGIN_MS);
            // Only a grid that has reconciled sends money, so this tells the other partitions.
            if matches!(command, Command::Clear(_)) && !progress.is_paying {
                progress.is_paying = true;
                self.slots.get_mut(Slot::of(PROGRESS_ID)).progress.0 = Some(progress.clone());
            }
        }
        let payees = &mut Payees {
            restore,
            wallets,
            sales,
            orders,
            saleroom,
        };
        match command {
            Command::Book(record, resolution) => {
                return self
                    .book(context, payees, (*record, resolution), restore)
                    .map(Done::State);
            }
            Command::Clear(outgoing) => return Ok(self.clear(context, payees, &outgoing, restore)),
            Command::Status {} => return Ok(Done::Progress(progress)),
            Command::Confirm {} => (progress.is_confirmed, progress.problem) = (true, None),
            Command::Report {
                is_complete,
                problem,
            } => {
                progress
                    .until
                    .get_or_insert((context.now() + PERIOD_MARGIN_MS).into());
                progress.is_paying |= is_complete;
                progress.problem =
                    problem.map(|text| text.chars().take(PROBLEM_CHARS_MAX).collect());
            }
        }
        self.slots.get_mut(Slot::of(PROGRESS_ID)).progress.0 = Some(progress.clone());
        Ok(Done::Progress(progress))
    }

    /// Stores the lost period's start with a restored grid's first entry, so that another restore inherits it however soon it comes.
    pub(crate) fn note_restore(&mut self, context: Context) {
        if let Some(restore) = context.restore()
            && !restore.is_staging
            && context.feature_level() >= LEVEL_OUTAGES
            && self
                .progress()
                .is_none_or(|stored| stored.grid != restore.grid)
        {
            let progress = self.progress_of(restore);
            self.slots.get_mut(Slot::of(PROGRESS_ID)).progress.0 = Some(progress);
        }
    }

    /// The stored progress, which only the partition of [`PROGRESS_ID`] has in full. It may be that of an earlier restore.
    #[must_use]
    pub fn progress(&self) -> Option<&Progress> {
        self.slots.get(Slot::of(PROGRESS_ID))?.progress.0.as_ref()
    }

    /// The number of items that wait for an operator.
    #[must_use]
    pub const fn open_count(&self) -> usize {
        self.open_count
    }

    fn progress_of(&self, restore: Restore) -> Progress {
        let since = match self.progress() {
            Some(stored) if stored.grid == restore.grid => return stored.clone(),
            // The restored grid was lost too, before it had reconciled.
            Some(stored) if !stored.is_paying => stored.since,
            _ => (restore.state_at - PERIOD_MARGIN_MS).into(),
        };
        Progress {
            grid: restore.grid,
            since,
            until: None,
            is_confirmed: false,
            is_paying: false,
            problem: None,
        }
    }

    fn book(
        &mut self,
        context: Context,
        payees: &mut Payees<'_>,
        (record, resolution): (ProviderRecord, Resolution),
        restore: Restore,
    ) -> Result<ItemState, Rejection> {
        record.check()?;
        let key @ (entity, payment, id) = record.key();
        let related = self.items_of(entity, payment);
        let stored = related.iter().find(|item| item.id == id);
        match stored {
            Some(item) if !item.state.is_open() => return Ok(item.state),
            Some(item) if !item.set_off.is_empty() && resolution != Resolution::Dismissed => {
                return Ok(item.state);
            }
            None if self.item_count >= ITEMS_MAX => return Err(Rejection::Full {}),
            _ => {}
        }
        // Held refunds can fill the outbox, so only a charge, which may open a job, needs room there.
        if !context.may_request() || (record.kind == RecordKind::Charge && !context.may_open_job())
        {
            return Err(Rejection::Busy {});
        }
        let resolution = stored
            .filter(|_| resolution == Resolution::Retry)
            .map_or(resolution, retry_of);
        let (kind, state) = (record.kind, payees.book(context, &record, resolution));
        if kind == RecordKind::Webhook && stored.is_none() {
            if !state.is_open()
                || !related.is_empty()
                || context.now() > restore.restored_at + LATE_PAYMENTS_MS
            {
                return Ok(ItemState::Known);
            }
            if self.open_count >= OPEN_FOR_WEBHOOKS_MAX {
                return Ok(state);
            }
        }
        // The provider's record replaces the item of its webhook.
        self.remove((entity, record.payment_id, record.payment_id));
        let set_off = stored.map(|item| item.set_off.clone()).unwrap_or_default();
        self.insert(
            key,
            Item {
                id,
                record,
                state,
                set_off,
                repeated_by: None,
            },
        );
        if kind == RecordKind::Charge && state == ItemState::Booked {
            // Records arrive in any order, so refunds and payouts may have waited for this money.
            self.retry(context, payees, entity, payment);
            self.retry(context, payees, entity, Uuid::nil());
        }
        Ok(state)
    }

    /// Compares the open refunds of a payment, or the open payouts of a wallet, again.
    fn retry(&mut self, context: Context, payees: &mut Payees<'_>, entity: Uuid, payment: Uuid) {
        for mut item in self.items_of(entity, payment) {
            if is_open_outflow(&item) && item.set_off.is_empty() {
                item.state = payees.book(context, &item.record, retry_of(&item));
                self.insert(item.record.key(), item);
            }
        }
    }

    /// Deducts the money that the lost grid has sent. Each attempt of a job calls this, and deducts the same items.
    fn clear(
        &mut self,
        context: Context,
        payees: &mut Payees<'_>,
        outgoing: &Outgoing,
        restore: Restore,
    ) -> Done {
        let (entity, payment, id) = outgoing.key;
        self.retry(context, payees, entity, payment);
        let items = self.items_of(entity, payment);
        if items.iter().any(|item| item.repeated_by == Some(id)) {
            return Done::Repeated {};
        }
        let mut owed = payees
            .orders
            .unsent_refund(outgoing.key)
            .unwrap_or(outgoing.money);
        owed.minor -= items
            .iter()
            .filter_map(|item| item.set_off.get(&id))
            .sum::<i64>();
        let level = context.feature_level();
        let may_be_repeated = |item: &Item| {
            is_open_outflow(item)
                && item
                    .record
                    .may_be_repeated_at(outgoing.ordered_at, restore, level)
        };
        let mut held_by = None;
        for mut item in items.into_iter().filter(may_be_repeated) {
            let is_same_source = outgoing
                .reference
                .as_ref()
                .is_none_or(|reference| *reference == item.record.reference);
            let Some(sent) = item
                .record
                .money
                .filter(|sent| is_same_source && sent.currency == owed.currency && owed.minor > 0)
            else {
                continue;
            };
            let is_other_payout = outgoing.reference.is_none() && sent != owed;
            if is_other_payout
                || item.state == ItemState::MaybeBooked
                || item.set_off.len() >= SET_OFFS_MAX
            {
                held_by = Some(item.id);
                continue;
            }
            let left = sent.minor - item.set_off.values().sum::<i64>();
            let deducted = left.min(owed.minor);
            owed.minor -= deducted;
            *item.set_off.entry(id).or_default() += deducted;
            if deducted == left {
                item.state = ItemState::Booked;
            }
            self.insert(item.record.key(), item);
        }
        if owed == outgoing.money && self.claim_booked_payout(outgoing) {
            return Done::Repeated {};
        }
        held_by
            .filter(|_| owed.minor > 0)
            .map_or(Done::Owed(owed.with(owed.minor.max(0))), Done::HeldBy)
    }

    /// Whether a withdrawal is the first to repeat a booked payout. It may be meant as a new one, so it is not reported as paid.
    ///
    /// It cannot have been sent yet: a wallet books no lost payout while a withdrawal of that amount is open.
    fn claim_booked_payout(&mut self, outgoing: &Outgoing) -> bool {
        let (entity, payment, id) = outgoing.key;
        let repeated = self.items_of(entity, payment).into_iter().find(|item| {
            item.record.kind == RecordKind::Payout
                && item.state == ItemState::Booked
                && item.set_off.is_empty()
                && item.repeated_by.is_none()
                && item.record.money == Some(outgoing.money)
                && outgoing.ordered_at.0 <= item.record.at.0 + LATE_PAYMENTS_MS
        });
        let Some(mut item) = repeated else {
            return false;
        };
        item.repeated_by = Some(id);
        self.insert(item.record.key(), item);
        true
    }

    fn items_of(&self, entity: Uuid, payment: Uuid) -> Vec<Item> {
        let (first, last) = (
            (entity, payment, Uuid::nil()),
            (entity, payment, Uuid::max()),
        );
        let slot = self.slots.get(Slot::of(entity)).into_iter();
        slot.flat_map(|slot| slot.items.range(first..=last))
            .map(|(_, item)| item.0.clone())
            .collect()
    }

    fn items_mut(&mut self, entity: Uuid) -> &mut BTreeMap<ItemKey, Arc<Named<Item>>> {
        &mut self.slots.get_mut(Slot::of(entity)).items
    }

    fn remove(&mut self, key: ItemKey) {
        if let Some(item) = self.items_mut(key.0).remove(&key) {
            self.item_count -= 1;
            self.open_count -= usize::from(item.0.state.is_open());
        }
    }

    fn insert(&mut self, key: ItemKey, item: Item) {
        self.remove(key);
        self.item_count += 1;
        self.open_count += usize::from(item.state.is_open());
        self.items_mut(key.0).insert(key, Arc::new(Named(item)));
    }

    pub(crate) fn query(&self, query: &Query) -> Answer {
        let Query::Items { after } = *query else {
            return Answer::Progress(self.progress().cloned());
        };
        let first_slot = after.map(|key| Slot::of(key.0));
        let slots = self
            .slots
            .iter()
            .filter(|(slot, _)| Some(*slot) >= first_slot);
        let items = slots.flat_map(|(slot, stored)| {
            let start = after
                .filter(|_| Some(slot) == first_slot)
                .map_or(Bound::Unbounded, Bound::Excluded);
            stored.items.range::<ItemKey, _>((start, Bound::Unbounded))
        });
        let mut items: Vec<Item> = items
            .take(PAGE_ITEMS_MAX)
            .map(|(_, item)| item.0.clone())
            .collect();
        let next = items.get(PAGE_ITEMS_MAX - 1).map(|item| item.record.key());
        items.retain(|item| item.state != ItemState::Known);
        Answer::Items { items, next }
    }
}

/// A payout that is known to be missing stays so, even when the wallet's movements no longer prove it.
fn retry_of(item: &Item) -> Resolution {
    match item.state {
        ItemState::AwaitsRepeat => Resolution::Wallet,
        _ => Resolution::Retry,
    }
}

fn is_open_outflow(item: &Item) -> bool {
    item.state.is_open() && matches!(item.record.kind, RecordKind::Refund | RecordKind::Payout)
}

impl Domain for ReconciliationDomain {
    fn view(&self) -> Box<dyn SlotsView> {
        Box::new(self.slots.clone())
    }

    fn restore_slot<'a>(&mut self, slot: Slot, bytes: &'a [u8]) -> Result<&'a [u8], CodecError> {
        let rest = restore_slot(&mut self.slots, slot, bytes)?;
        for item in self.slots.get_mut(slot).items.values() {
            self.item_count += 1;
            self.open_count += usize::from(item.0.state.is_open());
        }
        Ok(rest)
    }

    /// Items have their own bound, and must not use up the budget of an event that is on sale.
    fn bytes_of(&self, _: Slot, _: Uuid) -> u64 {
        0
    }
}
