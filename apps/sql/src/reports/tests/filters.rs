//! The filters that reports accept.

use data_pump::reports::{Selection, statement};
use uuid::Uuid;

use crate::Apps;
use crate::reports::catalogue::{BY_AUCTION, BY_EVENT};

#[test]
fn a_selection_becomes_conditions() {
    let selection = Selection {
        ids: vec![(BY_EVENT, Uuid::from_u128(5))],
        since_ms: Some(1_000),
        ..Selection::default()
    };
    let (_, sql) = statement(&Apps, "purchase_log", &selection, Some(7)).expect("taken");
    assert_eq!(
        sql,
        "SELECT * FROM report_purchase_log \
             WHERE event_id = '00000000-0000-0000-0000-000000000005'::uuid \
             AND sold_at >= 'epoch'::timestamptz + 1000::bigint * interval '1 millisecond' LIMIT 7"
    );
}

#[test]
fn an_unsupported_filter_is_rejected_with_the_supported_ones() {
    let by_auction = Selection {
        ids: vec![(BY_AUCTION, Uuid::from_u128(1))],
        ..Selection::default()
    };
    let refused = |name, selection: &Selection| match statement(&Apps, name, selection, None) {
        Err(error) => error.to_string(),
        Ok((_, sql)) => panic!("taken: {sql}"),
    };
    assert_eq!(
        refused("purchase_log", &by_auction),
        "the report `purchase_log` cannot be narrowed by an auction: it takes an event and a time"
    );
    assert_eq!(
        refused("pump_lag", &by_auction),
        "the report `pump_lag` cannot be narrowed by an auction: it has no filters"
    );
    let since = Selection {
        since_ms: Some(1),
        ..Selection::default()
    };
    assert!(refused("sales_by_event", &since).ends_with("it takes an event"));
    assert!(refused("nothing", &since).contains("there are: sales_by_event, "));
}
