//! Each domain's answer to whether a user can be erased. The table calls every domain, so one without an answer does not compile.

use grid_core::Timestamp;
use processing_unit::acts::ActDomain;

use super::Domains;
use crate::accounts::erasure::{ErasureDomain, Obligation};
use crate::accounts::follow::FollowDomain;
use crate::accounts::gift::GiftDomain;
use crate::accounts::handle::HandleDomain;
use crate::accounts::mailbox::MailboxDomain;
use crate::accounts::person::PersonDomain;
use crate::accounts::similar::SimilarDomain;
use crate::archive::ended::ArchiveDomain;
use crate::auctions::auction::AuctionDomain;
use crate::auctions::reputation::ReputationDomain;
use crate::auctions::saleroom::SaleroomDomain;
use crate::budget::BudgetDomain;
use crate::desk::DeskDomain;
use crate::host::HostDomain;
use crate::ids::{AuctionId, UserId};
use crate::payments::rates::RatesDomain;
use crate::payments::reconciliation::ReconciliationDomain;
use crate::payments::wallet::{self, WalletDomain};
use crate::suspension::SuspensionDomain;
use crate::ticketing::on_sale::OnSales;
use crate::ticketing::order::{Order, OrderDomain, Refund, RefundStage};
use crate::ticketing::origin::OriginDomain;
use crate::ticketing::passes::PassDomain;
use crate::ticketing::show::ShowDomain;
use crate::units::UnitsDomain;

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

impl Obligations for AuctionDomain {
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

impl Obligations for SaleroomDomain {
    fn obligations(&self, inquiry: Inquiry<'_>) -> Vec<Obligation> {
        let titles = self.titles_binding(inquiry.user);
        titles.map(Obligation::Sale).collect()
    }
}

impl Obligations for WalletDomain {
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

impl Obligations for OrderDomain {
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
    OnSales, ShowDomain, OriginDomain, HostDomain, PassDomain, FollowDomain,
    // The erasure removes their personal data. A gift's money is held in the wallet.
    PersonDomain, HandleDomain, GiftDomain, DeskDomain,
    // Marks and hashes outlast an erasure on purpose.
    ReputationDomain, SimilarDomain, MailboxDomain,
    // Only entities whose money is settled are archived.
    ArchiveDomain,
    // A deployed unit's data is its owner's to erase.
    UnitsDomain,
    // These store nothing about a user's dealings.
    RatesDomain, BudgetDomain, ActDomain, ErasureDomain,
    // Their work is the operator's, and money for an erased user is listed as unclaimed.
    ReconciliationDomain, SuspensionDomain<super::PaymentDetails>,
}
