//! Invariants of the call table, and its calls in WebSocket messages.

use app_api_core::protocol::body::{BidBody, HoldBody};
use app_api_core::ticketing::holds::seat_choice;
use axum::http::Uri;
use gateway::Failure;
use gateway::calls::{Call, Cost, Input, RawRequest};
use gateway::connection::http::calls::cost;
use gateway::protocol::request::{BadMessage, Envelope, Request};
use gateway::protocol::shape::BODY_BYTES_MAX;
use gateway::protocol::text::Text;
use grid::CommandClass;

use super::CALLS;
use crate::routes::route_cost;

/// The path parameters and the body that a message's call handler receives.
fn given<S>(text: &str) -> Result<(Vec<String>, S), Failure>
where
    S: Input,
{
    let Request::Call(called) = Envelope::read(text, &CALLS).expect("well-formed").request else {
        panic!("no call");
    };
    let (call, sent) = (called.call, called.raw());
    let address = call.path_params_in(sent)?.into_iter().flatten();
    let (request, _) = match call.name {
        "hold_seats" => call.read_command(sent)?,
        _ => call.read(sent)?,
    };
    Ok((address.map(Text::into_string).collect(), request))
}

const ID: &str = "6f0e2d52-3a5c-4c8e-9b58-1f2d3c4b5a69";

fn bad(text: &str) -> BadMessage<'_> {
    Envelope::read(text, &CALLS).expect_err("refused")
}

#[test]
fn a_bid_is_read_with_its_id_and_key() {
    let text = format!(
        r#"{{"type":"place_bid","id":"a\"b","auction_id":"{ID}","amount":150.00,"key":"k","later":[1]}}"#
    );
    let envelope = Envelope::read(&text, &CALLS).expect("well-formed");
    assert_eq!(envelope.id, Some(r#""a\"b""#));
    assert_eq!(envelope.key.as_ref().map(Text::as_str), Some("k"));
    let in_data =
        format!(r#"{{"type":"place_bid","data":{{"auction_id":"{ID}","amount":150.00}}}}"#);
    let with_other = format!(
        r#"{{"type":"place_bid","auction_id":"{ID}","amount":150.00,"data":7,"currencies":1}}"#
    );
    for text in [text, in_data, with_other] {
        let (address, bid) = given::<BidBody>(&text).expect("a bid");
        assert_eq!((address, bid.amount.get()), (vec![ID.to_owned()], "150.00"));
    }
    let nowhere = given::<BidBody>(r#"{"type":"place_bid","amount":1}"#).expect_err("no auction");
    assert_eq!(nowhere.message, "`auction_id` is missing");
}

#[test]
fn seats_are_chosen_one_way_or_the_other() {
    let hold = |rest: &str| {
        let text = format!(r#"{{"type":"hold_seats","id":1,"event_id":"{ID}",{rest}}}"#);
        seat_choice(given::<HoldBody>(&text)?.1)
    };
    assert!(hold(r#""seats":["A-1-1"]"#).is_ok());
    assert!(hold(r#""quantity":2,"best_available":true,"section":"A""#).is_ok());
    assert!(hold(r#""quantity":2,"source":"app","later":[1]"#).is_ok());
    for rest in [
        r#""seats":[]"#,
        r#""seats":["A-1-1"],"quantity":2"#,
        r#""seats":[7]"#,
        r#""quantity":-1"#,
        r#""quantity":1.5"#,
        r#""best_available":true"#,
        r#""quantity":2,"section_name":"A""#,
    ] {
        assert!(hold(rest).is_err(), "{rest}");
    }
}

#[test]
fn a_batch_has_commands_that_are_read_one_by_one() {
    let transfer = format!(r#"{{"type":"transfer","id":"a","data":{{"to":"{ID}"}}}}"#);
    let text = format!(
        r#"{{"type":"batch","id":1,"calls":[{transfer},{{"type":"ping","id":"b"}},{{"id":"c"}}]}}"#
    );
    let Request::Batch(calls) = Envelope::read(&text, &CALLS).expect("well-formed").request else {
        panic!("no batch");
    };
    let Ok(first) = &calls[0] else {
        panic!("{calls:?}");
    };
    assert!(matches!(&first.request, Request::Call(called) if called.call.name == "transfer"));
    let refused = calls[1..]
        .iter()
        .map(|call| call.as_ref().expect_err("refused"));
    let ids: Vec<_> = refused.map(|bad| bad.id).collect();
    assert_eq!(ids, [Some(r#""b""#), Some(r#""c""#)]);
    let nested = format!(r#"{{"type":"batch","calls":[{text}]}}"#);
    let Request::Batch(calls) = Envelope::read(&nested, &CALLS)
        .expect("well-formed")
        .request
    else {
        panic!("no batch");
    };
    assert!(calls[0].is_err());
    assert!(bad(r#"{"type":"batch","calls":[]}"#).reason.contains("256"));
}

#[test]
fn bad_messages_keep_their_id_where_it_can_be_read() {
    for text in [
        r#"{"type":"nonsense","id":7}"#,
        r#"{"id":7}"#,
        r#"{"type":7,"id":7}"#,
        r#"{"type":"subscribe","id":7}"#,
        r#"{"type":"subscribe","id":7,"auction_id":"not-a-uuid"}"#,
        r#"{"type":"place_bid","id":7,"auction_id":[],"amount":"1.00"}"#,
    ] {
        assert_eq!(bad(text).id, Some("7"), "{text}");
    }
    for text in [
        "",
        "{",
        "[]",
        "7",
        r#"{"type":"ping","id":{}}"#,
        "{\"type\"",
    ] {
        assert_eq!(bad(text).id, None, "{text}");
    }
    // Clients could not parse these IDs in a reply.
    for id in ["71e999", r#""\ud800""#] {
        let text = format!(r#"{{"type":"ping","id":{id}}}"#);
        assert_eq!(bad(&text).id, None, "{text}");
    }
    let long = format!(r#"{{"type":"ping","id":"{}"}}"#, "x".repeat(500));
    assert_eq!(bad(&long).id, None);
}

fn is_open_to_strangers(call: &&Call) -> bool {
    !call.permission().needs_staff_role()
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

#[test]
fn lists_are_priced_by_the_work_that_they_request() {
    for (name, address, expected) in [
        ("auctions", "/v1/auctions?q=nothing&limit=1", 10),
        ("events", "/v1/events", 10),
        ("own_bids", "/v1/me/bids", 10),
        ("", "/v1/me/tickets/t/pdf", 10),
        ("auction", "/v1/auctions/a", 1),
        ("bids", "/v1/auctions/a/bids", 1),
        ("bids", "/v1/auctions/a/bids?limit=250", 3),
        ("bids", "/v1/auctions/a/bids?l%69mit=99999", 10),
        ("place_bid", "/v1/auctions/a/bids?limit=250", 1),
        ("tickets", "/v1/events/e/tickets?limit=many", 1),
        ("overview", "/v1/events/e/seats", 1),
        ("", "/", 1),
    ] {
        let uri = Uri::from_static(address);
        assert_eq!(
            cost(CALLS.named(name), &uri, &route_cost),
            expected,
            "{address}"
        );
    }
    let in_message = RawRequest::Data(r#"{"auction_id":"a","limit":250}"#);
    assert_eq!(Cost::Entries.of(in_message), 3);
}

#[test]
fn only_calls_that_finish_earlier_work_are_draining() {
    let draining = CALLS
        .iter()
        .filter(|call| call.class == CommandClass::Draining);
    let names: Vec<_> = draining.map(|call| call.name).collect();
    let expected = "close_auction cancel_auction confirm_hold release_hold leave_queue end_payment \
                    check_out leave_seats look_again let_in undo_let_in pay_invoice choose_prices \
                    space_ack space_renew space_release";
    assert_eq!(names.join(" "), expected);
}
