//! Each domain's answer to whether a user can be erased. The table calls every domain, so one without an answer does not compile.

use grid_core::Timestamp;
use processing_unit::acts::ActSpace;

use super::Domains;
use crate::accounts::erasure::{ErasureSpace, Obligation};
use crate::accounts::follow::FollowSpace;
use crate::accounts::gift::GiftSpace;
use crate::accounts::handle::HandleSpace;
use crate::accounts::mailbox::MailboxSpace;
use crate::accounts::person::PersonSpace;
use crate::accounts::similar::SimilarSpace;
use crate::archive::ended::ArchiveSpace;
use crate::auctions::auction::AuctionSpace;
use crate::auctions::reputation::ReputationSpace;
use crate::auctions::saleroom::SaleroomSpace;
use crate::budget::BudgetSpace;
use crate::desk::DeskSpace;
use crate::host::HostSpace;
use crate::ids::{AuctionId, UserId};
use crate::payments::rates::RatesSpace;
use crate::payments::reconciliation::ReconciliationSpace;
use crate::payments::wallet::{self, WalletSpace};
use crate::suspension::SuspensionSpace;
use crate::ticketing::on_sale::OnSales;
use crate::ticketing::order::{Order, OrderSpace, Refund, RefundStage};
use crate::ticketing::origin::OriginSpace;
use crate::ticketing::passes::PassSpace;
use crate::ticketing::show::ShowSpace;
use crate::units::UnitsSpace;

/// How long the winner of a single auction waits for an invoice, in ms. A host need not write one, so the wait must end.
const INVOICE_WAIT_MS: u64 = 14 * 86_400_000;

#[derive(Clone, Copy)]
pub(super) struct Inquiry<'a> {
    pub(super) user: UserId,
    pub(super) now: Timestamp,
    pub(super) domains: &'a Domains,
}

pub(super) trait Obligations {
    /// The reasons in this partition why the user cannot be erased.
    fn obligations(&self, inquiry: Inquiry<'_>) -> Vec<Obligation>;
}

impl Obligations for AuctionSpace {
    fn obligations(&self, inquiry: Inquiry<'_>) -> Vec<Obligation> {
        let awaits_invoice = |id: AuctionId, ended_at: Timestamp| {
            inquiry.now.millis_since(ended_at) < INVOICE_WAIT_MS
                && !inquiry.domains.saleroom.has_paddle(id.0, inquiry.user)
                && inquiry.domains.ended.archived_sale(id.0).is_none()
        };
        let titles = self.titles_binding(inquiry.user, awaits_invoice);
        titles.map(Obligation::Sale).collect()
    }
}

impl Obligations for SaleroomSpace {
    fn obligations(&self, inquiry: Inquiry<'_>) -> Vec<Obligation> {
        let titles = self.titles_binding(inquiry.user);
        titles.map(Obligation::Sale).collect()
    }
}

impl Obligations for WalletSpace {
    fn obligations(&self, Inquiry { user, .. }: Inquiry<'_>) -> Vec<Obligation> {
        let wallet::Answer::Wallets(own) = self.query(&wallet::Query::Wallets { user });
        let has_debt = own.wallets.iter().any(|wallet| wallet.owed.is_some());
        // After an earlier erasure, the balance is already listed as unclaimed.
        let has_balance = self.has_money(user) && !self.is_erased(user);
        let all = [
            has_debt.then_some(Obligation::Debt),
            has_balance.then_some(Obligation::Balance),
            (!own.payments.is_empty()).then_some(Obligation::Payment),
        ];
        all.into_iter().flatten().collect()
    }
}

impl Obligations for OrderSpace {
    fn obligations(&self, inquiry: Inquiry<'_>) -> Vec<Obligation> {
        let is_owed = |refund: &Refund| refund.stage != RefundStage::Sent;
        let is_pending = |order: &Order| order.stage.is_open() || order.refunds.iter().any(is_owed);
        let has_pending = self.user_orders(inquiry.user).orders.iter().any(is_pending);
        Vec::from_iter(has_pending.then_some(Obligation::Payment))
    }
}

macro_rules! without_obligations {
    ($($Space:ty,)*) => {$(
        impl Obligations for $Space {
            fn obligations(&self, _: Inquiry<'_>) -> Vec<Obligation> {
                Vec::new()
            }
        }
    )*};
}

without_obligations! {
    // Holds and places expire, tickets stay valid, and managers run an erased host's events.
    OnSales, ShowSpace, OriginSpace, HostSpace, PassSpace, FollowSpace,
    // The erasure removes their personal data. A gift's money is held in the wallet.
    PersonSpace, HandleSpace, GiftSpace, DeskSpace,
    // Marks and hashes outlast an erasure on purpose.
    ReputationSpace, SimilarSpace, MailboxSpace,
    // Only entities whose money is settled are archived.
    ArchiveSpace,
    // A deployed unit's data is its owner's to erase.
    UnitsSpace,
    // These store nothing about a user's dealings.
    RatesSpace, BudgetSpace, ActSpace, ErasureSpace,
    // Their work is the operator's, and money for an erased user is listed as unclaimed.
    ReconciliationSpace, SuspensionSpace<super::PaymentDetails>,
}
