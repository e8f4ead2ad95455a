//! Removes a settled sale from the space for archiving, and restores it: see [`crate::archive::ended`].

use std::collections::BTreeSet;
use std::sync::Arc;

use grid_core::{Slot, Timestamp};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::accounts::{Charge, ChargeStage, Consignor, RefundStage, Review};
use super::answers::PageBudget;
use super::consignors::payable;
use super::messages::{DepositState, InvoiceState, OwnSale, SaleHead, SaleStage};
use super::space::SaleroomDomain;
use super::state::{Sale, Timer};
use super::words::{extra_words_of_lot, folded};
use crate::archive::ended::messages::Rejection;
use crate::archive::pack_id;
use crate::common::named::Named;
use crate::common::slots::take_entity;
use crate::ids::{Actor, UserId};

/// A sale with its lots, paddles, invoices and consignors.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Packed(Arc<Named<Sale>>);

/// A [`Packed`] whose derived fields are rebuilt.
#[derive(Debug)]
pub(crate) struct Indexed(Arc<Named<Sale>>);

/// An archived sale's row in lists.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListedSale {
    /// The public view.
    pub head: SaleHead,
    /// The host, followed by the other staff.
    pub staff: Vec<UserId>,
}

impl Sale {
    fn is_discarded(&self) -> bool {
        self.stage == SaleStage::Draft && self.is_cancelled
    }

    fn pack_id(&self) -> Uuid {
        match self.is_single {
            true => pack_id::of_invoice(self.sale_id),
            false => self.sale_id,
        }
    }

    fn has_money_in_flight(&self) -> bool {
        use DepositState::{Asked, Charged, InWallet, OnCard, Paying};

        let is_final = |charge: &Arc<Charge>| {
            let mut refunds = charge.refunds.values();
            charge.stage == ChargeStage::Paid
                && charge.review == Review::None
                && refunds.all(|refund| refund.stage == RefundStage::Sent)
        };
        let mut deposits = self.all_bidders().map(|bidder| bidder.deposit);
        self.escrow != 0
            || deposits.any(|state| matches!(state, Asked | Paying | InWallet | OnCard | Charged))
            || !self.charges.values().all(is_final)
    }

    /// Hosts rarely record a payout to themselves for their own lots, so only their debt counts. A later payout reloads the sale.
    pub(super) fn is_open_account(&self, account: &Consignor) -> bool {
        match account.user == Some(self.host) {
            true => account.due() < 0,
            false => account.balance != 0 || payable(&account.unstated) != 0,
        }
    }

    /// Whether a deadline must fire on time, given that all money is settled.
    fn is_pending(&self, timer: Timer) -> bool {
        match timer {
            // Left over from an invoice or a payment that is now settled.
            Timer::Invoice(_) | Timer::Capture(_) => false,
            Timer::SecondOffer(number) => self.lot(number).offered.is_some(),
            timer => !deletes_personal_data(timer),
        }
    }
}

const fn deletes_personal_data(timer: Timer) -> bool {
    matches!(
        timer,
        Timer::Forget(_) | Timer::ForgetBidder(_) | Timer::ForgetConsignors
    )
}

impl Packed {
    fn sale(&self) -> &Sale {
        &self.0.0
    }

    /// Whether both are the same state. A write copies a shared value, so comparing pointers is enough.
    pub(crate) fn is_same(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }

    pub(crate) fn indexed(mut self) -> Indexed {
        Arc::make_mut(&mut self.0).0.rebuild_derived();
        Indexed(self.0)
    }

    pub(crate) fn bytes(&self) -> u64 {
        self.sale().bytes()
    }

    /// A settled sale binds no user, so erasure need not look for obligations in the archive.
    ///
    /// # Errors
    /// The reason why the sale must stay in memory.
    pub(crate) fn check_settled(&self) -> Result<(), Rejection> {
        let sale = self.sale();
        let (mut invoices, mut accounts) = (sale.invoices.iter(), sale.consignors.iter());
        if !sale.is_over() && !sale.is_discarded() {
            Err(Rejection::NotEnded)
        } else if invoices.any(|stored| stored.invoice.state == InvoiceState::Open) {
            Err(Rejection::InvoiceOpen)
        } else if sale.timers.iter().any(|(_, timer)| sale.is_pending(*timer)) {
            Err(Rejection::WorkPending)
        } else if sale.has_money_in_flight() {
            Err(Rejection::PaymentOpen)
        } else if accounts.any(|account| sale.is_open_account(account)) {
            Err(Rejection::ConsignorUnpaid)
        } else {
            Ok(())
        }
    }

    pub(crate) fn expires_at(&self) -> Option<Timestamp> {
        let mut timers = self.sale().timers.iter();
        timers.find_map(|(at, timer)| deletes_personal_data(*timer).then_some(*at))
    }

    pub(crate) fn listed(&self) -> ListedSale {
        let sale = self.sale();
        let others = sale.terms.staff.iter().filter(|user| **user != sale.host);
        ListedSale {
            head: sale.head(false),
            staff: [&sale.host].into_iter().chain(others).copied().collect(),
        }
    }

    /// The distinct search words of the place and all lots, or `None` if public lists leave the sale out.
    pub(crate) fn search_words(&self) -> Option<String> {
        let sale = Some(self.sale()).filter(|sale| !sale.is_single && !sale.is_discarded())?;
        let mut texts = vec![folded(sale.terms.place.as_deref().unwrap_or_default())];
        for lot in &sale.lots {
            texts.extend([lot.words.to_string(), extra_words_of_lot(&lot.entry)]);
        }
        let words: BTreeSet<&str> = texts.iter().flat_map(|text| text.split(' ')).collect();
        Some(Vec::from_iter(words).join(" "))
    }

    /// The view of each bidder, seller and watcher.
    pub(crate) fn own_views(&self) -> impl Iterator<Item = (UserId, OwnSale)> {
        let sale = self.sale();
        let watchers = sale.watches.iter().map(|(user, _)| user);
        let users = sale
            .paddles
            .keys()
            .chain(sale.sellers.keys())
            .chain(watchers);
        let users: BTreeSet<UserId> = users.filter(|_| !sale.is_discarded()).copied().collect();
        users.into_iter().map(|user| {
            // A stored view outlives the user's roles, so it shows nothing that needs one.
            let by = Actor {
                lacks_host_role: true,
                lacks_second_factor: true,
                ..Actor::new(user, false)
            };
            (user, sale.user_view(by, &mut PageBudget::default()))
        })
    }
}

impl SaleroomDomain {
    /// The pack IDs of a slot's sales that had ended by the time `by`. A discarded draft counts at any age, because no user can see it.
    pub(crate) fn ended_in(&self, slot: Slot, by: Timestamp) -> impl Iterator<Item = Uuid> {
        let sales = self.slots.get(slot).into_iter().flatten();
        sales
            .map(|(_, sale)| &sale.0)
            .filter(move |sale| sale.is_discarded() || (sale.is_over() && sale.last_end <= by))
            .map(Sale::pack_id)
    }

    pub(crate) fn pack(&self, id: Uuid) -> Option<Packed> {
        let mut sales = self.slots.get(Slot::of(id))?.iter();
        let (_, sale) = sales.find(|(sale_id, sale)| match sale.0.is_single {
            true => pack_id::is_of_invoice(id, **sale_id),
            false => id == **sale_id,
        })?;
        Some(Packed(Arc::clone(sale)))
    }

    pub(crate) fn take_out(&mut self, packed: &Packed) {
        let sale_id = packed.sale().sale_id;
        take_entity(&mut self.slots, Slot::of(sale_id), &sale_id);
        self.ids.remove(&sale_id);
        if let Some(at) = packed.sale().next_deadline() {
            self.due.remove(&(at, sale_id));
        }
    }

    pub(crate) fn put_back(&mut self, Indexed(sale): Indexed) {
        self.insert(sale);
    }

    pub(crate) fn is_watching(&self, sale_id: Uuid, user: UserId, lot: u32) -> bool {
        self.sale(sale_id)
            .is_some_and(|sale| sale.watches.contains(&(user, lot)))
    }
}
