//! The applications' SQL files. Add each new file to its list.

use data_pump::{Schema, SqlFile, sql_files};

use crate::audit::MISSING_CHANGE;
use crate::reports::REPORTS;

pub(crate) static SCHEMA: Schema = Schema {
    migrations: MIGRATIONS,
    base_views: BASE_VIEWS,
    reports: REPORTS,
    report_functions: &["major_units(bigint, smallint)"],
    missing_change_query: Some(MISSING_CHANGE),
};

/// 1, 20 and 22 were released with statements of both layers, and continue the platform's files of the same names.
const MIGRATIONS: &[SqlFile] = sql_files!["migrations":
    "0001_pump",
    "0002_auctions",
    "0003_box_office",
    "0009_lives",
    "0010_waiting_rooms",
    "0012_estimates",
    "0020_refill",
    "0022_domains",
    "0023_orders",
    "0024_purchases",
    "0025_refunds",
    "0026_purchase_times",
    "0028_details",
    "0029_requests",
    "0030_packs",
    "0031_pictures",
    "0032_saleroom",
    "0033_halls",
    "0034_seat_limits",
    "0036_consignment",
    "0037_live_lots",
    "0038_pack_lists",
];

const BASE_VIEWS: &[SqlFile] = sql_files!["reports/base":
    "event_statuses",
    "hold_origins",
    "paid_orders",
    "ticket_purchases",
    "lot_bids",
    "sale_tax_entries",
    "sale_corrections",
    "seller_payouts",
    "sale_manual_bookings",
    "manual_bookings",
];
