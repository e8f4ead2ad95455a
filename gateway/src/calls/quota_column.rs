//! The call table's quota column. A command that guests or new accounts can use must be listed here; one that needs a role
//! may be.

use crate::quotas::{Meter, Quota};

/// Each quota with the names of its calls.
const COLUMN: [(Quota, &str); 13] = [
    (Quota::DeskRequest, "file_request"),
    (Quota::DeskMessage, "write_message"),
    (Quota::PriceCode, "hold_seats choose_prices"),
    (Quota::Messages, "ask_code"),
    (Quota::Each(Meter::Mails), "send_tickets"),
    (
        Quota::Each(Meter::Payments),
        "top_up withdraw check_out pay_invoice",
    ),
    (Quota::Each(Meter::Transfers), "transfer pass_on offer_gift"),
    (
        Quota::Each(Meter::Records),
        "set_person give_consent change_account follow set_push quote exchange register_to_bid watch_lot \
         object_to_mark invoice_order confirm_totp renew_recovery_codes disable_totp accept_terms",
    ),
    (
        Quota::Each(Meter::Drafts),
        "create_event add_date create_auction create_item create_sale set_artist",
    ),
    // Logging in. The edge and the grid also limit wrong passwords and codes.
    (
        Quota::Commands,
        "log_in passkey_challenge renew_login end_session confirm_mail forget_person start_totp",
    ),
    // Bids, and steps that finish or undo earlier ones. The entity's byte budget bounds them.
    (
        Quota::Commands,
        "place_bid withdraw_bid bid_on_lot withdraw_lot_bid answer_second_offer correct_invoice join_queue leave_queue \
         confirm_hold release_hold leave_seats look_again give_back end_payment withdraw_gift take_gift read_news \
         cancel_request mark_read use_deposit bid_live",
    ),
    // A unit's share of time and its byte limits bound its commands.
    (Quota::Commands, "unit_command"),
    // Only an entity's staff can use these. A stranger's attempt leaves one rejected log entry.
    (
        Quota::Commands,
        "let_in undo_let_in set_returns cancel_event move_event retry_refunds settle_refund refund_order set_payments set_time_zone \
         find_event_staff edit_event edit_hall read_plan sell_at_counter move_ticket set_sale set_lots publish_sale \
         cancel_sale run_lot set_limit credit_invoice note_invoice write_note set_status assign refund_request \
         be_present set_desk send_again edit_lots read_lots postpone_sale offer_lot record_payment set_due_date \
         find_sale_user set_exemption set_consignors issue_statements mark_sellers_paid run_ring register_floor_bidder \
         announce set_stream video_key change_buyer sell_lot enter_written_bid invoice_paddle",
    ),
];

/// The quota that is listed for a command.
pub(super) fn quota_of(name: &str) -> Option<Quota> {
    let lists_it = |names: &str| names.split_whitespace().any(|listed| listed == name);
    let mut rows = COLUMN.into_iter();
    rows.find_map(|(quota, names)| lists_it(names).then_some(quota))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::calls::{CALLS, Call, named};
    use crate::protocol::shape::BODY_BYTES_MAX;

    fn is_open_to_strangers(call: &&Call) -> bool {
        !call.who().needs_staff_role()
    }

    #[test]
    fn every_call_that_guests_or_new_accounts_can_use_has_a_quota() {
        let open = CALLS.iter().filter(is_open_to_strangers);
        let missing: Vec<_> = open.filter(|call| call.quota.is_none()).collect();
        assert!(missing.is_empty(), "list {missing:?} in {}", file!());
    }

    #[test]
    fn the_column_lists_each_command_at_most_once() {
        let mut seen = BTreeSet::new();
        for name in COLUMN
            .iter()
            .flat_map(|(_, names)| names.split_whitespace())
        {
            assert!(named(name).is_some_and(Call::is_command), "{name}");
            assert!(seen.insert(name), "{name} is listed twice");
        }
    }

    #[test]
    fn every_call_that_takes_a_large_body_without_a_role_has_a_guard() {
        for call in CALLS.iter().filter(is_open_to_strangers) {
            let is_large = call.bytes_max > BODY_BYTES_MAX;
            assert!(!is_large || call.guard.is_some(), "{call:?}");
        }
    }
}
