//! Tests of single functions and data structures. Private ones come from `app_rules::internals`.

mod address;
mod best_available;
mod bidder_index;
mod buyers;
mod chat;
mod departures;
mod exchange;
mod expiries;
mod folding;
mod free_runs;
mod lists;
mod lottery;
mod messages;
mod order_mails;
mod percent;
mod rates;
mod seat;
mod seat_names;
mod signatures;
mod spelling;
mod tombstones;
mod unit;
mod words;
