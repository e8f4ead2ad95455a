//! The peaks of traffic that sales with lots will cause: while a clerk conducts them, or while their lots close.

use grid_core::Demand;
use uuid::Uuid;

use super::messages::SaleStage;
use super::space::SaleroomDomain;
use super::state::Sale;

impl SaleroomDomain {
    /// Visits every sale that has not ended. Each registered bidder counts as one user.
    pub(crate) fn visit_demand(&self, visit: &mut dyn FnMut(Demand)) {
        let sales = self.sales_from(Uuid::nil());
        for sale in sales.filter(|sale| !sale.is_over() && !sale.is_single) {
            visit(sale.demand());
        }
    }
}

impl Sale {
    fn demand(&self) -> Demand {
        // A clerk keeps to no timetable, so the rings' latest steps show whether the sale is under way.
        let latest_step = |lot| Some(self.lot(lot).steps.back()?.at.0);
        let conducted_at = self
            .rings
            .values()
            .filter_map(|ring| latest_step(ring.lot))
            .max();
        let planned = self.terms.first_end.0;
        let starts_at = conducted_at.map_or(planned, |at| at.min(planned));
        let is_live = conducted_at.is_some() || self.lots.first().is_some_and(|lot| lot.is_live());
        Demand {
            entity: self.sale_id,
            kind: if is_live { "live sale" } else { "closing sale" },
            starts_at: (self.stage != SaleStage::Draft).then_some(starts_at),
            busy_until: self.last_end.max(conducted_at.unwrap_or_default()),
            users: (self.bidders.len() + self.sparse_bidders.len()) as u64,
        }
    }
}
