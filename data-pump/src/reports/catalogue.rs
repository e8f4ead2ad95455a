//! The list of reports, with their filters and charts.

/// A report: an SQL view, with its supported filters and its chart.
#[derive(Clone, Copy, Debug)]
pub struct Report {
    /// The name to pass to [`run`](super::run).
    pub name: &'static str,
    /// A one-line description for users.
    pub description: &'static str,
    /// Whether the report can be filtered by event: its view has a column `event_id`.
    pub by_event: bool,
    /// Whether the report can be filtered by auction: its view has a column `auction_id`.
    pub by_auction: bool,
    /// Whether the report can be filtered by sale with lots: its view has a column `sale_id`.
    pub by_sale: bool,
    /// The column that [`Selection::since_ms`](super::Selection::since_ms) compares with.
    pub time_column: Option<&'static str>,
    /// How to draw the report, if a chart is useful.
    pub chart: Option<Chart>,
    pub(crate) sql: &'static str,
}

impl Report {
    /// The view's name in the database.
    #[must_use]
    pub fn view(&self) -> String {
        format!("report_{}", self.name)
    }

    /// Looks up a report by name.
    #[must_use]
    pub fn named(name: &str) -> Option<&'static Self> {
        REPORTS.iter().find(|report| report.name == name)
    }
}

/// How to draw a report's columns as a chart.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Chart {
    /// Counts per minute over time, with one colour per series.
    Timeline {
        /// The column with the minute.
        at: &'static str,
        /// The column with the count.
        value: &'static str,
        /// The column with the series' name.
        series: &'static str,
        /// The column that distinguishes series with the same name.
        id: &'static str,
    },
    /// One stacked bar per row.
    Bars {
        /// The columns that label a bar. A column with the same value in all rows is omitted.
        labels: &'static [&'static str],
        /// The columns with the bar's segments.
        values: &'static [&'static str],
        /// The unit of the values, such as `seats`.
        unit: &'static str,
        /// A column, such as the currency, that must be equal in all rows for the bars to be comparable.
        same: Option<&'static str>,
    },
}

/// A report without filters or chart, whose SQL is in `reports/NAME.sql`.
macro_rules! plain {
    ($name:literal) => {
        Report {
            name: $name,
            description: "",
            by_event: false,
            by_auction: false,
            by_sale: false,
            time_column: None,
            chart: None,
            sql: include_str!(concat!("../../reports/", $name, ".sql")),
        }
    };
}

/// All reports, in the order in which they are listed to users.
pub const REPORTS: &[Report] = &[
    Report {
        description: "seats sold, held and free, buyers and revenue of every event",
        by_event: true,
        chart: Some(Chart::Bars {
            labels: &["name"],
            values: &["sold", "held", "available"],
            unit: "seats",
            same: None,
        }),
        ..plain!("sales_by_event")
    },
    Report {
        description: "the same by section, with its price",
        by_event: true,
        chart: Some(Chart::Bars {
            labels: &["event", "section"],
            values: &["sold", "held", "available"],
            unit: "seats",
            same: None,
        }),
        ..plain!("sales_by_section")
    },
    Report {
        description: "tickets and revenue of every event, minute by minute",
        by_event: true,
        time_column: Some("minute"),
        chart: Some(Chart::Timeline {
            at: "minute",
            value: "tickets",
            series: "event",
            id: "event_id",
        }),
        ..plain!("sales_by_minute")
    },
    Report {
        description: "revenue by event, section and price, the largest first",
        by_event: true,
        chart: Some(Chart::Bars {
            labels: &["event", "section", "price"],
            values: &["revenue"],
            unit: "revenue",
            same: Some("currency"),
        }),
        ..plain!("revenue_by_price")
    },
    Report {
        description: "outcomes of holds, and how long buyers took to pay",
        by_event: true,
        chart: Some(Chart::Bars {
            labels: &["event"],
            values: &["confirmed", "released", "expired", "running"],
            unit: "holds",
            same: None,
        }),
        ..plain!("hold_to_sale")
    },
    Report {
        description: "every seat that is still for sale, with its price",
        by_event: true,
        ..plain!("unsold_seats")
    },
    Report {
        description: "a map of every row: # sold, + held, . free, o held back, x taken out",
        by_event: true,
        ..plain!("seat_occupancy")
    },
    Report {
        description: "every purchase with its buyer, time, amount and payment; latest first",
        by_event: true,
        time_column: Some("sold_at"),
        ..plain!("purchase_log")
    },
    Report {
        description: "counter sales by day, cashier and payment method; latest first",
        by_event: true,
        time_column: Some("day"),
        ..plain!("counter_sales")
    },
    Report {
        description: "the host's share of every event's revenue, after refunds, fees and commission",
        by_event: true,
        time_column: Some("starts_at"),
        ..plain!("host_settlements")
    },
    Report {
        description: "tax on ticket orders less refunds, by month, event and rate",
        by_event: true,
        time_column: Some("month"),
        ..plain!("ticket_tax")
    },
    Report {
        description: "every attempt to hold, buy, return or transfer, rejected ones too, with its network address",
        by_event: true,
        time_column: Some("at"),
        ..plain!("purchase_attempts")
    },
    Report {
        description: "every auction: its outcome, highest bid and winner, latest first",
        by_auction: true,
        time_column: Some("ends_at"),
        ..plain!("auction_results")
    },
    Report {
        description: "ended auctions and lots against their estimates",
        by_sale: true,
        by_auction: true,
        time_column: Some("ended_at"),
        ..plain!("hammer_against_estimate")
    },
    Report {
        description: "every bid of single auctions, in order",
        by_auction: true,
        time_column: Some("at"),
        ..plain!("bid_history")
    },
    Report {
        description: "every bid on the lots of sales, in order",
        by_sale: true,
        time_column: Some("at"),
        ..plain!("lot_bids")
    },
    Report {
        description: "bids of every auction and sale, minute by minute",
        by_sale: true,
        by_auction: true,
        time_column: Some("minute"),
        chart: Some(Chart::Timeline {
            at: "minute",
            value: "bids",
            series: "title",
            id: "auction_id",
        }),
        ..plain!("bids_by_minute")
    },
    Report {
        description: "every bidder's bids, wins and losses, the busiest first",
        time_column: Some("last_bid_at"),
        ..plain!("bidder_activity")
    },
    Report {
        description: "bidding that a person should look at, with the reason; no proof of anything",
        by_auction: true,
        time_column: Some("at"),
        ..plain!("suspicious_bidding")
    },
    Report {
        description: "the lots of sales and single auctions together, latest end first",
        by_sale: true,
        by_auction: true,
        time_column: Some("ends_at"),
        ..plain!("all_lots")
    },
    Report {
        description: "every sale with lots: how many sold, for how much, to how many",
        by_sale: true,
        time_column: Some("ends_at"),
        ..plain!("sale_results")
    },
    Report {
        description: "the proceeds of every seller's lots, by sale",
        by_sale: true,
        ..plain!("seller_accounts")
    },
    Report {
        description: "the proceeds and payouts of every consignor, by sale",
        by_sale: true,
        ..plain!("consignor_accounts")
    },
    Report {
        description: "a sale's money by its postings, against its invoices and settlements",
        by_sale: true,
        ..plain!("sale_books")
    },
    Report {
        description: "tax on invoices and commission by month, sale, rule and rate, split by who owes it",
        by_sale: true,
        time_column: Some("month"),
        ..plain!("tax_by_rate")
    },
    Report {
        description: "bidders of sales whom a person should look at, with the reason and the replay; no proof of anything",
        by_sale: true,
        time_column: Some("at"),
        ..plain!("shills_and_rings")
    },
    Report {
        description: "how many came to each waiting room, got in, bought and gave up",
        by_event: true,
        ..plain!("waiting_rooms")
    },
    Report {
        description: "the same minute by minute",
        by_event: true,
        time_column: Some("minute"),
        ..plain!("waiting_room_minutes")
    },
    Report {
        description: "every user's wallet balances, the largest first",
        ..plain!("wallet_balances")
    },
    Report {
        description: "wallet turnover by day and reason; latest first",
        time_column: Some("day"),
        ..plain!("wallet_turnover")
    },
    Report {
        description: "the balance of every ledger account; the sum is zero in each currency",
        ..plain!("trial_balance")
    },
    Report {
        description: "money that left one wallet and never reached the other, or the reverse; none, unless parts of the \
                      grid were restored to different moments",
        time_column: Some("at"),
        ..plain!("broken_transfers")
    },
    Report {
        description: "outcomes of support requests, by day; latest first",
        time_column: Some("day"),
        chart: Some(Chart::Bars {
            labels: &["day"],
            values: &["new", "open", "waiting", "solved", "closed", "cancelled"],
            unit: "requests",
            same: Some("desk_id"),
        }),
        ..plain!("desk_by_day")
    },
    Report {
        description: "support requests per staff member, by day; latest first",
        time_column: Some("day"),
        ..plain!("desk_by_person")
    },
    Report {
        description: "availability and latency against their objectives, by day and kind; latest first",
        time_column: Some("day"),
        chart: Some(Chart::Bars {
            labels: &["day", "kind"],
            values: &["failed", "late"],
            unit: "requests",
            same: None,
        }),
        ..plain!("slo_by_day")
    },
    Report {
        description: "how far the database is written, by partition",
        ..plain!("pump_lag")
    },
];
