//! Filters a sale's history down to one lot.

use app_rules::auctions::saleroom::Change as SaleChange;
use app_rules::domains::DomainChange;
use app_rules::{Change, Named};
use cli_platform::replay::Entry;

/// `None` unless the change belongs to a sale with lots.
pub(crate) fn of_sale(change: &Change) -> Option<&SaleChange> {
    let Change::Domain(Named(domain_change)) = change else {
        return None;
    };
    match &**domain_change {
        DomainChange::Saleroom(domain_change) => Some(domain_change),
        _ => None,
    }
}

/// Keeps the changes that concern this lot or the whole sale. Returns whether this entry lists the lot.
pub(super) fn narrow_to(entry: &mut Entry<Change>, lot: u32) -> bool {
    let mut is_listed = false;
    entry.changes.retain(|(_, change)| match of_sale(change) {
        Some(SaleChange::Set(_) | SaleChange::Changed(_) | SaleChange::Paddle(_)) => true,
        Some(SaleChange::Listed(listed)) => {
            is_listed |= listed.lot == lot;
            listed.lot == lot
        }
        Some(SaleChange::Opened(opened)) => opened.now.lot == lot,
        Some(SaleChange::Step(step)) => step.now.lot == lot,
        Some(SaleChange::Drawn(draw)) => draw.doubled.is_some_and(|[of, _]| of == lot),
        Some(SaleChange::Invoice(invoice)) => invoice.lines.iter().any(|line| line.lot == lot),
        Some(SaleChange::Settled(settled)) => settled.lot == lot,
        Some(SaleChange::Corrected(correction)) => correction.lot().is_none_or(|of| of == lot),
        Some(SaleChange::Clerk(acted)) => acted.lot == Some(lot),
        Some(SaleChange::LiveBid(bid)) => bid.lot == lot,
        Some(
            SaleChange::Ring(_)
            | SaleChange::Committed(_)
            | SaleChange::Sealed(_)
            | SaleChange::Recorded(_)
            | SaleChange::Own(_)
            | SaleChange::Statement(_)
            | SaleChange::Payout(_),
        )
        | None => false,
    });
    is_listed
}
