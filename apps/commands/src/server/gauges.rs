//! The gauges of the purchase log, and those of sales and notifications in the partitions that a node leads.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use app_rules::ticketing::box_office::SaleTotals;
use app_rules::{Currency, Unit};
use grid::GridClient;
use metrics::gauge;
use parking_lot::Mutex;

pub(crate) struct Gauges {
    client: GridClient<Unit>,
    /// Currencies with a series, which must drop to 0 when another node takes the lead.
    currencies: Mutex<BTreeSet<Currency>>,
}

impl Gauges {
    pub(crate) fn new(client: GridClient<Unit>) -> Self {
        Self {
            client,
            currencies: Mutex::default(),
        }
    }

    pub(crate) fn publish(&self, outbox: &outbox::Progress) {
        gauge!("grid_mails_waiting").set(outbox.waiting(app_providers::MAIL_QUEUE) as f64);
        let mut all = SaleTotals::default();
        for partition in self.client.local_partitions() {
            if let Some(led) = self.client.look_at_led(partition, Unit::sale_totals) {
                all.add(&led);
            }
        }
        gauge!("grid_seats_held").set(all.held as f64);
        gauge!("grid_seats_sold").set(all.sold as f64);
        let mut currencies = self.currencies.lock();
        currencies.extend(all.prices.keys());
        for currency in &*currencies {
            let minor = all.prices.get(currency).copied().unwrap_or_default();
            let digits = i32::try_from(currency.minor_digits()).unwrap_or_default();
            let price = minor as f64 / 10_f64.powi(digits);
            gauge!("grid_seats_sold_price", "currency" => currency.to_string()).set(price);
        }
        let partitions = self.client.local_partitions();
        let backlog = |unit: &Unit| unit.domains().people.backlog().waiting;
        let waiting =
            partitions.filter_map(|partition| self.client.look_at_led(partition, backlog));
        gauge!("grid_notifications_waiting").set(waiting.sum::<u64>() as f64);
    }
}

pub(crate) fn publish_purchase_log(folder: &Path) {
    // A file may have been written to the database and deleted meanwhile.
    let files = fs::read_dir(folder).into_iter().flatten();
    let sizes = Vec::from_iter(files.filter_map(|file| Some(file.ok()?.metadata().ok()?.len())));
    gauge!("grid_purchase_log_files").set(sizes.len() as f64);
    gauge!("grid_purchase_log_bytes").set(sizes.iter().sum::<u64>() as f64);
}
