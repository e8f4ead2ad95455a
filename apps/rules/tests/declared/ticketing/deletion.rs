//! Deleting an event.

use app_rules::ticketing::show::{DeleteEvent, EditEvent};
use serde_json::json;

use super::orders::{HOLD_MS, host};
use super::theatre::{Theatre, block};
use crate::declared::test_grid::user;

fn theatre() -> Theatre {
    Theatre::new(vec![block("A", 50, &[4])])
}

fn delete(theatre: &mut Theatre) -> Result<(), String> {
    theatre.submit::<DeleteEvent>(host(), json!({})).map(drop)
}

#[test]
fn only_its_host_deletes_an_event_and_nothing_brings_it_back() {
    let mut theatre = theatre();
    let by_stranger = theatre.submit::<DeleteEvent>(user(1), json!({}));
    assert!(by_stranger.is_err_and(|it| it.contains("Forbidden") || it.contains("NotHost")));
    theatre.hold(user(1), json!({"quantity": 1})).expect("held");
    assert!(delete(&mut theatre).is_err_and(|it| it.contains("cancel it instead")));
    theatre.wait(HOLD_MS);
    delete(&mut theatre).expect("the hold has expired");

    theatre.restart();
    assert_eq!(theatre.allocate(json!({"quantity": 1})), "EventNotFound");
    let published = theatre.submit::<Box<EditEvent>>(host(), json!({"draft": false}));
    assert!(published.is_err_and(|it| it.contains("NotFound")));
    theatre
        .sell_at_counter(json!({"quantity": 1}))
        .expect_err("deleted");
}

#[test]
fn an_event_with_an_order_can_only_be_cancelled() {
    let mut theatre = theatre();
    let order = theatre.buy(user(1), &["A-1-1"]);
    super::orders::return_tickets(&mut theatre.0, host(), &order).expect("returned");
    assert!(delete(&mut theatre).is_err_and(|it| it.contains("cancel it instead")));
}

#[test]
fn the_date_that_owns_a_shared_limit_stays() {
    let mut theatre = theatre();
    let code = json!({"code": "FRIENDS", "off": {"percent": 10}, "seats_max": 5});
    theatre.edit(json!({"codes": [code], "about": {"series_id": user(7)}}));
    assert!(delete(&mut theatre).is_err_and(|it| it.contains("other dates")));
    theatre.edit(json!({"codes": []}));
    delete(&mut theatre).expect("deleted");
}
