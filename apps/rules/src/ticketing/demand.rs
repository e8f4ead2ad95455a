//! The peaks of traffic that on-sales and their waiting rooms will cause.

use grid_core::Demand;

use super::on_sale::OnSales;
use super::order::OrderDomain;
use super::show::schedule::Opening;

impl OnSales {
    /// Visits every event that is not cancelled. Each unsold seat counts as one buyer, unless more users are waiting.
    pub(crate) fn visit_demand(&self, orders: &OrderDomain, visit: &mut dyn FnMut(Demand)) {
        for event_id in self.box_office.event_ids() {
            let status = self.box_office.on_sale_status(event_id);
            let Some((status, (_, settings))) = status.zip(self.box_office.settings(event_id))
            else {
                continue;
            };
            if orders.is_cancelled(event_id) {
                continue;
            }
            let has_date = !settings.is_draft && settings.opening != Opening::Awaited;
            let mut demand = Demand {
                entity: event_id.0,
                kind: "on-sale",
                starts_at: has_date.then_some(status.on_sale_at),
                busy_until: status.on_sale_at,
                users: status.unsold.into(),
            };
            self.waiting_rooms.add_demand(event_id, &mut demand);
            visit(demand);
        }
    }
}
