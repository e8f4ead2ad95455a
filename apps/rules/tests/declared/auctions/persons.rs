//! One person under several user IDs, and the flags for similar accounts.

use serde_json::{Value, json};

use super::room::{HOST, Room, SALE, SELLER, billing, payload};
use crate::declared::test_grid::{money, restored, user};

fn sale() -> Room {
    Room::new(&json!({"deposit": null}), &[json!({})])
}

/// Registers as a gateway does, which adds `known`.
fn enrol(room: &mut Room, who: u128, name: &str, mut known: Value) -> Result<Value, &'static str> {
    known["sent"] = json!({"sale_id": SALE, "billing": billing(name)});
    known["reputation"] = room.reputation(who)["counts"].take();
    let command = serde_json::from_value(json!({"Saleroom": {"Enrol": known}})).expect("a command");
    let done = room.grid.submit(user(who), command);
    done.map(|done| payload(&done)).map_err(|it| it.code())
}

fn flags(room: &mut Room, place: usize) -> Value {
    room.query(HOST, "Paddles", json!({}))["paddles"][place]["similar"].take()
}

#[test]
fn a_person_is_the_host_the_seller_and_the_bidder_under_all_their_ids() {
    let mut room = sale();
    let also = |who| json!({"other_ids": [user(who)]});
    assert_eq!(enrol(&mut room, 1, "Hal", also(HOST)), Err("own_lot"));

    enrol(&mut room, 2, "Sam", also(SELLER)).expect("a seller may bid on other lots");
    let partition = room.partition();
    *room.grid.state(partition) = restored(room.grid.state(partition));
    let bid = json!({"lot": 1, "amount": money(10_000)});
    assert_eq!(room.try_run(2, "Bid", bid), Err("own_lot"));

    enrol(&mut room, 3, "Ann", json!({})).expect("registered");
    assert_eq!(enrol(&mut room, 4, "Ann", also(3)), Err("forbidden"));
    enrol(&mut room, 3, "Ann", also(4)).expect("the first ID keeps its paddle");
    room.bid(3, 1, 10_000);
}

#[test]
fn similar_accounts_are_flagged_to_the_staff_and_may_still_bid() {
    let mut room = sale();
    let like_seller = json!({"user": user(SELLER), "shares": "mailbox", "faults": 2});
    let paddle = enrol(&mut room, 1, "Ann", json!({"similar": [like_seller]})).expect("registered");
    assert!(!paddle.to_string().contains("similar"), "{paddle}");
    let flag = flags(&mut room, 0)[0].take();
    assert_eq!(json!([flag["part"], flag["faults"]]), json!(["seller", 2]));
    room.bid(1, 1, 10_000);

    enrol(&mut room, 2, " hall  & SONS.", json!({})).expect("registered");
    let like_issuer = json!([{"shares": "billing", "part": "staff"}]);
    assert_eq!(flags(&mut room, 1), like_issuer);
    enrol(&mut room, 2, "Ben", json!({})).expect("changed");
    assert_eq!(flags(&mut room, 1), like_issuer, "new details shed no flag");

    enrol(&mut room, 3, "Cem", json!({})).expect("registered");
    assert!(flags(&mut room, 2).is_null());
}

#[test]
fn a_bidder_with_the_mailbox_of_a_consignor_without_an_account_is_flagged() {
    for (stored, typed) in [
        ("karl@example.com", "Karl+x@example.com"),
        ("karlroth@gmail.com", "Karl.Roth+x@googlemail.com"),
    ] {
        let mut room = Room::new(
            &json!({"deposit": null}),
            &[json!({"seller": null, "consignor": "K1"})],
        );
        let karl = json!({"code": "K1", "details": {"name": "Karl Roth", "address": "1 High Street, York", "mail": stored}});
        room.run(HOST, "SetConsignors", json!({"consignors": [karl]}));
        enrol(&mut room, 1, "Ann", json!({"address": typed})).expect("registered");
        enrol(&mut room, 2, "Roth, Karl", json!({})).expect("registered");
        for (place, shares) in ["mailbox", "billing"].into_iter().enumerate() {
            assert_eq!(
                flags(&mut room, place),
                json!([{"shares": shares, "part": "seller", "number": 1}])
            );
        }
    }
}
