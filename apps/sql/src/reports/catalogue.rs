//! The list of reports, with their filters and charts.

use data_pump::report;
use data_pump::reports::{Chart, IdFilter, Report};

pub const BY_EVENT: IdFilter = IdFilter {
    name: "event",
    column: "event_id",
    noun: "an event",
    help: "Include only this event's rows",
};
pub(crate) const BY_AUCTION: IdFilter = IdFilter {
    name: "auction",
    column: "auction_id",
    noun: "an auction",
    help: "Include only this auction's rows",
};
pub(crate) const BY_SALE: IdFilter = IdFilter {
    name: "sale",
    column: "sale_id",
    noun: "a sale",
    help: "Include only the rows of this sale with lots",
};
pub(crate) const FILTERS: &[IdFilter] = &[BY_EVENT, BY_AUCTION, BY_SALE];

/// In the order in which they are listed to users.
pub(crate) const REPORTS: &[Report] = &[
    Report {
        description: "seats sold, held and free, buyers and revenue of every event",
        filters: &[BY_EVENT],
        chart: Some(Chart::Bars {
            labels: &["name"],
            values: &["sold", "held", "available"],
            unit: "seats",
            same: None,
        }),
        ..report!("sales_by_event")
    },
    Report {
        description: "the same by section, with its price",
        filters: &[BY_EVENT],
        chart: Some(Chart::Bars {
            labels: &["event", "section"],
            values: &["sold", "held", "available"],
            unit: "seats",
            same: None,
        }),
        ..report!("sales_by_section")
    },
    Report {
        description: "tickets and revenue of every event, minute by minute",
        filters: &[BY_EVENT],
        time_column: Some("minute"),
        chart: Some(Chart::Timeline {
            at: "minute",
            value: "tickets",
            series: "event",
            ids: &["event_id"],
        }),
        ..report!("sales_by_minute")
    },
    Report {
        description: "revenue by event, section and price, the largest first",
        filters: &[BY_EVENT],
        chart: Some(Chart::Bars {
            labels: &["event", "section", "price"],
            values: &["revenue"],
            unit: "revenue",
            same: Some("currency"),
        }),
        ..report!("revenue_by_price")
    },
    Report {
        description: "outcomes of holds, and how long buyers took to pay",
        filters: &[BY_EVENT],
        chart: Some(Chart::Bars {
            labels: &["event"],
            values: &["confirmed", "released", "expired", "running"],
            unit: "holds",
            same: None,
        }),
        ..report!("hold_to_sale")
    },
    Report {
        description: "every seat that is still for sale, with its price",
        filters: &[BY_EVENT],
        ..report!("unsold_seats")
    },
    Report {
        description: "a map of every row: # sold, + held, . free, o held back, x taken out",
        filters: &[BY_EVENT],
        ..report!("seat_occupancy")
    },
    Report {
        description: "every purchase with its buyer, time, amount and payment; latest first",
        filters: &[BY_EVENT],
        time_column: Some("sold_at"),
        ..report!("purchase_log")
    },
    Report {
        description: "counter sales by day, cashier and payment method; latest first",
        filters: &[BY_EVENT],
        time_column: Some("day"),
        ..report!("counter_sales")
    },
    Report {
        description: "every payment, refund and payout that staff booked by hand; latest first",
        filters: &[BY_EVENT, BY_SALE],
        time_column: Some("at"),
        ..report!("manual_bookings")
    },
    Report {
        description: "what each cashier's till gained, by day and payment method",
        time_column: Some("day"),
        ..report!("tills")
    },
    Report {
        description: "the host's share of every event's revenue, after refunds, fees and commission",
        filters: &[BY_EVENT],
        time_column: Some("starts_at"),
        ..report!("host_settlements")
    },
    Report {
        description: "tax on ticket orders less refunds, by month, event and rate",
        filters: &[BY_EVENT],
        time_column: Some("month"),
        ..report!("ticket_tax")
    },
    Report {
        description: "every attempt to hold, buy, return or transfer, rejected ones too, with its network address",
        filters: &[BY_EVENT],
        time_column: Some("at"),
        ..report!("purchase_attempts")
    },
    Report {
        description: "every auction: its outcome, highest bid and winner, latest first",
        filters: &[BY_AUCTION],
        time_column: Some("ends_at"),
        ..report!("auction_results")
    },
    Report {
        description: "ended auctions and lots against their estimates",
        filters: &[BY_AUCTION, BY_SALE],
        time_column: Some("ended_at"),
        ..report!("hammer_against_estimate")
    },
    Report {
        description: "every bid of single auctions, in order",
        filters: &[BY_AUCTION],
        time_column: Some("at"),
        ..report!("bid_history")
    },
    Report {
        description: "every bid on the lots of sales, in order",
        filters: &[BY_SALE],
        time_column: Some("at"),
        ..report!("lot_bids")
    },
    Report {
        description: "bids of every auction and sale, minute by minute",
        filters: &[BY_AUCTION, BY_SALE],
        time_column: Some("minute"),
        chart: Some(Chart::Timeline {
            at: "minute",
            value: "bids",
            series: "title",
            ids: &["auction_id", "sale_id"],
        }),
        ..report!("bids_by_minute")
    },
    Report {
        description: "every bidder's bids, wins and losses, the busiest first",
        time_column: Some("last_bid_at"),
        ..report!("bidder_activity")
    },
    Report {
        description: "bidding that a person should look at, with the reason; no proof of anything",
        filters: &[BY_AUCTION],
        time_column: Some("at"),
        ..report!("suspicious_bidding")
    },
    Report {
        description: "the lots of sales and single auctions together, latest end first",
        filters: &[BY_AUCTION, BY_SALE],
        time_column: Some("ends_at"),
        ..report!("all_lots")
    },
    Report {
        description: "every sale with lots: how many sold, for how much, to how many",
        filters: &[BY_SALE],
        time_column: Some("ends_at"),
        ..report!("sale_results")
    },
    Report {
        description: "the proceeds of every seller's lots, by sale",
        filters: &[BY_SALE],
        ..report!("seller_accounts")
    },
    Report {
        description: "the proceeds and payouts of every consignor, by sale",
        filters: &[BY_SALE],
        ..report!("consignor_accounts")
    },
    Report {
        description: "a sale's money by its postings, against its invoices and settlements",
        filters: &[BY_SALE],
        ..report!("sale_books")
    },
    Report {
        description: "tax on invoices and commission by month, sale, rule and rate, split by who owes it",
        filters: &[BY_SALE],
        time_column: Some("month"),
        ..report!("tax_by_rate")
    },
    Report {
        description: "bidders of sales whom a person should look at, with the reason and the replay; no proof of anything",
        filters: &[BY_SALE],
        time_column: Some("at"),
        ..report!("shills_and_rings")
    },
    Report {
        description: "how many came to each waiting room, got in, bought and gave up",
        filters: &[BY_EVENT],
        ..report!("waiting_rooms")
    },
    Report {
        description: "the same minute by minute",
        filters: &[BY_EVENT],
        time_column: Some("minute"),
        ..report!("waiting_room_minutes")
    },
    Report {
        description: "every user's wallet balances, the largest first",
        ..report!("wallet_balances")
    },
    Report {
        description: "money in the wallets of erased users, to be paid out",
        ..report!("unclaimed_balances")
    },
    Report {
        description: "wallet turnover by day and reason; latest first",
        time_column: Some("day"),
        ..report!("wallet_turnover")
    },
    Report {
        description: "the balance of every ledger account; the sum is zero in each currency",
        ..report!("trial_balance")
    },
    Report {
        description: "money that left one wallet and never reached the other, or the reverse; none, unless parts of the \
                      grid were restored to different moments",
        time_column: Some("at"),
        ..report!("broken_transfers")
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
        ..report!("desk_by_day")
    },
    Report {
        description: "support requests per staff member, by day; latest first",
        time_column: Some("day"),
        ..report!("desk_by_person")
    },
];
