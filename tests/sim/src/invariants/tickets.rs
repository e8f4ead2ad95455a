//! Invariant `tickets`: every buyer who has paid has either the seats or a refund, never both. At the end of the run, each order
//! matches the payment provider's records, and the buyer's copy matches the order.

use std::cell::RefCell;
use std::rc::Rc;

use app_rules::payments::payment::DisputeState;
use app_rules::ticketing::order::{Order, Refund, RefundDetail, RefundStage, Stage};
use grid_core::{SLOT_COUNT, Slot, SlotLayout};

use super::check::{Invariant, RunEvent};
use crate::history::History;
use crate::provider::{Payment, Provider};

pub(super) struct Tickets {
    pub(super) layout: SlotLayout,
    pub(super) provider: Rc<RefCell<Provider>>,
}

/// The total of the order's refunds that match `predicate`, in minor units.
fn refund_total(order: &Order, predicate: impl Fn(&Refund) -> bool) -> i64 {
    let refunds = order.refunds.iter().filter(|refund| predicate(refund));
    refunds.map(|refund| refund.money.minor).sum()
}

fn check(order: &Order, provider: &Provider) -> Result<(), String> {
    let payments: Vec<&Payment> = provider.payments_of(order.order_id.0).collect();
    let at_provider: i64 = payments.iter().map(|payment| payment.net_amount()).sum();
    // The wallet's share is only spent if the order was paid.
    let from_wallet = match order.stage {
        Stage::Paid => order.from_wallet.map_or(0, |money| money.minor),
        _ => 0,
    };
    // Refunds wait while a dispute is open.
    let awaits_dispute = |refund: &Refund| {
        let mut disputes = order.disputes.iter();
        refund.detail == Some(RefundDetail::Disputed)
            && disputes.any(|dispute| dispute.state == DisputeState::Open)
    };
    // Refunds missing from the provider's records: those still owed, and those paid by hand or into the wallet.
    let is_outside_provider = |refund: &Refund| {
        let methods = [Some(RefundDetail::ByHand), Some(RefundDetail::ToWallet)];
        refund.stage != RefundStage::Sent || methods.contains(&refund.detail)
    };
    let net_amount = (at_provider + from_wallet - refund_total(order, is_outside_provider)).max(0);
    let prices = order.tickets.iter().map(|ticket| ticket.price.minor);
    // Tickets are invalid at check-in once their whole payment has been refunded or charged back.
    let prices: i64 = match order.is_unpaid() {
        true => 0,
        false => prices.sum(),
    };
    let matches_provider = |refund: &Refund| match (refund.stage, refund.detail) {
        (RefundStage::UnderWay, _) => awaits_dispute(refund),
        // Refunds that the grid did not send through the provider are only compared as part of the total.
        (RefundStage::Sent, Some(_)) => true,
        (stage, _) => {
            let is_sent = |payment: &&Payment| payment.has_sent(refund.refund_id);
            payments.iter().any(is_sent) == (stage == RefundStage::Sent)
        }
    };
    match !order.stage.is_open()
        && prices == net_amount
        && order.refunds.iter().all(matches_provider)
    {
        true => Ok(()),
        false => Err(format!("{order:?}, and the provider has {payments:?}")),
    }
}

impl Invariant for Tickets {
    fn name(&self) -> &'static str {
        "tickets"
    }

    fn check(&mut self, history: &History, run_event: &RunEvent<'_>) -> Result<(), String> {
        let RunEvent::Settled { .. } = run_event else {
            return Ok(());
        };
        let provider = self.provider.borrow();
        for (_, log) in history.logs() {
            let orders = &log.state().space().domains().orders;
            let slots = (0..SLOT_COUNT).filter_map(Slot::new);
            for order in slots.flat_map(|slot| orders.in_slot(slot)) {
                check(&order, &provider)?;
                let buyer_log = history.get(self.layout.partition_of(order.buyer.0));
                let own = buyer_log.map(|log| {
                    log.state()
                        .space()
                        .domains()
                        .orders
                        .user_orders(order.buyer)
                });
                // The buyer's partition drops its copies of old orders.
                let copy = own.and_then(|own| {
                    let mut copies = own.orders.into_iter();
                    copies.find(|copy| copy.order_id == order.order_id)
                });
                if copy.is_some_and(|copy| copy != order) {
                    return Err(format!("the buyer's copy of the order differs: {order:?}"));
                }
            }
        }
        Ok(())
    }
}
