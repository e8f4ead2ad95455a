//! The applications' metrics.

#[cfg(test)]
mod manual;

use cli_platform::metric_list;
use cli_platform::telemetry::catalogue::{Kind, Labels, Metric, Section, Unit};

pub(crate) const SECTIONS: &[Section] = &[
    Section {
        title: "Sales and emails",
        on_standalone_gateways: false,
        metrics: metric_list! {
            Gauge Count grid_seats_held [] "held seats in partitions that the node leads"
            Gauge Count grid_seats_sold [] "sold seats in partitions that the node leads"
            Gauge Count grid_seats_sold_price [each currency] "total price of sold seats, before wallets, returns and fees"
            Counter Count gateway_doors_total [outcome: let_in refused] "tickets scanned at check-in"
            Counter Count grid_mails_total [outcome: sent refused] "emails that the mail server accepted or rejected"
            Gauge Count grid_mails_waiting [] "emails queued on the node, and for up to three seconds after they were sent"
            Gauge Count grid_notifications_waiting [] "emails and pushes that wait for room in the outboxes that the node leads"
            Counter Count gateway_captchas_total [outcome: passed failed unverified] "CAPTCHA responses of new guests; `unverified` while the provider gives no verdict"
        },
    },
    Section {
        title: "Tickets and the purchase log",
        on_standalone_gateways: true,
        metrics: metric_list! {
            Counter Count gateway_ticket_characters_missing_total [] "characters on tickets that no available font covers"
            Counter Count gateway_purchase_notes_lost_total [] "purchase log records dropped for lack of space"
            Gauge Bytes grid_purchase_log_bytes [] "size of the purchase log not yet written to SQL"
            Gauge Count grid_purchase_log_files [] "purchase log files not yet written to SQL"
        },
    },
];
