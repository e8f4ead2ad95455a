//! Transfers a sale to another host. Control moves, and money does not: listed lots keep their seller, and a promoter's budget
//! returns to the wallet that it came from.

use std::sync::Arc;

use uuid::Uuid;

use super::conflicts::STAFF_HISTORY_MAX;
use super::lot_state::PROMOTER;
use super::messages::DepositState;
use super::space::SaleroomDomain;
use super::state::Sale;
use crate::host::messages::Rejection;
use crate::ids::UserId;
use crate::messages::Context;

/// The work of recording one lot's seller, in steps.
const LOT_STEPS: u64 = 16;

impl SaleroomDomain {
    /// Returns the previous host.
    pub(crate) fn set_host(
        &mut self,
        context: Context,
        manager: UserId,
        sale_id: Uuid,
        host: UserId,
    ) -> Result<UserId, Rejection> {
        let sale = self.sale(sale_id).ok_or(Rejection::NotFound {})?;
        let previous = sale.host;
        if sale.paddles.contains_key(&manager) {
            return Err(Rejection::CallerBids {});
        }
        if sale.paddles.contains_key(&host) {
            return Err(Rejection::HostBids {});
        }
        if previous == host {
            return Ok(previous);
        }
        // Twice the limit for staff, so that a host cannot prevent a transfer by filling the history.
        if sale.staff_history.len() >= 2 * STAFF_HISTORY_MAX {
            return Err(Rejection::TooManyHosts {});
        }
        self.change(sale_id, |sale| {
            sale.staff_history.extend([manager, previous]);
            sale.replace_host(context, host);
        });
        Ok(previous)
    }
}

impl Sale {
    fn replace_host(&mut self, context: Context, host: UserId) {
        let previous = std::mem::replace(&mut self.host, host);
        context.spend(self.lots.len() as u64 * LOT_STEPS);
        for lot in &mut self.lots {
            if lot.entry.seller.or(lot.default_seller).is_none() {
                Arc::make_mut(lot).default_seller = Some(previous);
            }
        }
        self.change_terms(|terms| terms.staff.retain(|user| *user != previous));
        // The next `publish_sale` asks the new host's wallet for a budget that is not held yet.
        if let DepositState::NotNeeded | DepositState::Failed = self.bidder(PROMOTER).deposit {
            self.bidder_mut(PROMOTER).user = host;
        }
        self.emit_sale(context);
    }
}
