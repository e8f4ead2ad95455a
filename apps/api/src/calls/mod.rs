//! The table of all calls, assembled from the entries of each area.

mod destructive;
#[cfg(all(test, debug_assertions))]
mod documents;
pub(crate) mod guards;
#[cfg(test)]
mod tests;

use std::sync::LazyLock;

use app_api_core::auctions::bids::bid_calls;
use app_api_core::ticketing::holds::hold_calls;
use app_api_core::ticketing::waiting_room;
use app_api_core::topics::table::TOPIC_KINDS;
use gateway::calls::CallTable;
use gateway::{spaces, units};

use crate::accounts::{self, gifts, notifications, profiles};
use crate::auctions::{bidders, import, live, office, receipts, saleroom, video};
use crate::payments::wallets;
use crate::ticketing::{orders, places, plans, shows};
use crate::{archive, desk, management};

/// All calls. The generated API documents and the metrics depend on their order.
pub static CALLS: LazyLock<CallTable> = LazyLock::new(|| {
    let tables = [
        crate::auctions::commands::calls(),
        bid_calls(),
        app_api_core::auctions::queries::calls(),
        crate::ticketing::commands::calls(),
        hold_calls(),
        app_api_core::ticketing::queries::calls(),
        waiting_room::commands::calls(),
        waiting_room::queries::calls(),
        waiting_room::marker::calls(),
        waiting_room::places::calls(),
        wallets::calls(),
        orders::calls(),
        profiles::calls(),
        desk::calls(),
        archive::calls(),
        accounts::calls(),
        gifts::calls(),
        notifications::calls(),
        saleroom::calls(),
        office::calls(),
        import::calls(),
        live::calls(),
        video::calls(),
        receipts::calls(),
        shows::calls(),
        places::calls(),
        plans::calls(),
        management::calls(),
        units::calls(),
        spaces::calls(),
        gateway::caller_call::calls(),
    ];
    let topics = TOPIC_KINDS.iter().map(|topic| topic.kind).collect();
    let calls = tables.into_iter().flatten().map(|mut call| {
        call.destroys = destructive::target_reader(call.standard_name());
        // The crate of the hot calls does not know accounts.
        if call.name == "place_bid" {
            call.precheck = Some(bidders::check_not_host);
        }
        call
    });
    CallTable::new(calls.collect(), topics)
});

/// The codes that are not an [`gateway::ErrorCode`].
#[cfg(test)]
pub(crate) fn domain_codes() -> Vec<&'static str> {
    [
        &[gateway::protocol::code::QUOTA_EXCEEDED][..],
        &app_rules::domains::REJECTION_CODES,
        &units::CODES,
        &spaces::CODES,
        &[accounts::captcha::CAPTCHA_REQUIRED],
    ]
    .concat()
}
