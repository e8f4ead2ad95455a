//! The table of all calls, assembled from the entries of each area.

use std::sync::LazyLock;

use grid_core::FixedHashMap;

use super::call::Call;
use crate::api::accounts::{self, gifts};
use crate::api::accounts::{notifications, profiles};
use crate::api::auctions::saleroom;
use crate::api::payments::wallets;
use crate::api::ticketing::{self, waiting_room};
use crate::api::ticketing::{orders, shows};
use crate::api::{archive, auctions};
use crate::api::{desk, management, units};

/// All calls. The generated API documents and the metrics depend on their order.
pub static CALLS: LazyLock<Vec<Call>> = LazyLock::new(|| {
    let tables = [
        auctions::commands::calls(),
        auctions::queries::calls(),
        ticketing::commands::calls(),
        ticketing::queries::calls(),
        waiting_room::commands::calls(),
        waiting_room::queries::calls(),
        wallets::calls(),
        orders::calls(),
        profiles::calls(),
        desk::calls(),
        archive::calls(),
        accounts::calls(),
        gifts::calls(),
        notifications::calls(),
        saleroom::calls(),
        auctions::office::calls(),
        auctions::import::calls(),
        auctions::live::calls(),
        auctions::video::calls(),
        shows::calls(),
        ticketing::plans::calls(),
        management::calls(),
        units::calls(),
    ];
    let mut calls: Vec<Call> = tables.into_iter().flatten().collect();
    for (number, call) in calls.iter_mut().enumerate() {
        call.number = number;
    }
    calls
});

/// Finds a call by its released name or by its standard name.
#[must_use]
pub fn named(name: &str) -> Option<&'static Call> {
    static BY_NAME: LazyLock<FixedHashMap<&str, &Call>> = LazyLock::new(|| {
        let names = |call: &'static Call| [(call.standard_name(), call), (call.name, call)];
        CALLS.iter().flat_map(names).collect()
    });
    BY_NAME.get(name).copied()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::shape::BODY_BYTES_MAX;

    fn is_open_to_strangers(call: &&Call) -> bool {
        !call.who().needs_staff_role()
    }

    #[test]
    fn every_call_that_guests_or_new_accounts_can_use_has_a_quota() {
        let open = CALLS.iter().filter(is_open_to_strangers);
        let missing: Vec<_> = open.filter(|call| call.quota.is_none()).collect();
        assert!(missing.is_empty(), "add `.quota(…)` to {missing:?}");
    }

    #[test]
    fn every_call_that_takes_a_large_body_without_a_role_has_a_guard() {
        for call in CALLS.iter().filter(is_open_to_strangers) {
            let is_large = call.bytes_max > BODY_BYTES_MAX;
            assert!(!is_large || call.guard.is_some(), "{call:?}");
        }
    }
}
