//! Event management: edits, prices, the end of the on-sale, staff, figures and invoices.

use app_rules::accounts::person::MailKind;
use app_rules::ids::Actor;
use app_rules::payments::payment::TaskResult;
use app_rules::ticketing::box_office::{self, LATECOMERS_MS, Rejection};
use app_rules::ticketing::order::{
    CancelEvent, CheckIn, ChoosePrices, CounterOrder, LeaveSeats, MoveEvent, MoveTicket,
    ReturnTickets, SendTickets, Stage,
};
use app_rules::ticketing::show::{
    EditEvent, EditHall, EventFiguresQuery, InvoiceOrder, OfficeQuery, OperatorShare, Percent,
    ShowQuery, TicketInvoiceQuery,
};
use app_rules::{LEVEL_HALLS, LEVEL_SALEROOM, Moment};
use grid_core::Timestamp;
use serde_json::{Value, json};

use crate::declared::test_grid::{TestGrid, money, user};
use crate::declared::ticketing::orders::{EVENT, STARTS_MS, current_order, host};
use crate::declared::ticketing::theatre::{Theatre, block, euros};

fn at(ms: u64) -> Value {
    json!(Moment(Timestamp::from_millis(ms)))
}

fn hall() -> Theatre {
    Theatre::new(vec![block("A", 50, &[10])])
}

#[test]
fn a_hold_keeps_its_price_after_a_price_change() {
    let (mut hall, ann) = (hall(), user(1));
    let (hold_id, ..) = hall
        .hold(
            ann,
            json!({"seats": ["A-1-1", "A-1-2", "A-1-3"], "total": euros(150)}),
        )
        .expect("as shown");
    assert_eq!(
        hall.change(json!({"section": "A", "price": euros(80)}))["repriced"],
        10
    );
    let stale = hall.hold(user(2), json!({"seats": ["A-1-4"], "total": euros(50)}));
    assert_eq!(
        stale,
        Err(Rejection::PriceChanged {
            total: money(8_000)
        })
    );
    let left = hall
        .submit::<LeaveSeats>(ann, json!({"hold_id": hold_id, "seats": ["A-1-3"]}))
        .expect("one less");
    hall.restart();
    let order = hall.pay(
        ann,
        serde_json::from_value(left["hold_id"].clone()).expect("an id"),
    );
    assert_eq!(
        (order.total, order.tickets[1].price),
        (money(10_000), money(5_000))
    );
}

#[test]
fn a_payment_that_comes_late_buys_at_its_own_price() {
    let (mut hall, ann) = (hall(), user(1));
    let (hold_id, ..) = hall.hold(ann, json!({"seats": ["A-1-1"]})).expect("free");
    hall.begin_paying(ann, hold_id);
    hall.change(json!({"section": "A", "price": euros(80)}));
    hall.wait(3_600_000);
    hall.allocate(json!({"seats": ["A-1-1"]}));
    hall.wait(3_600_000);
    hall.finish_payment_job(hold_id, &TaskResult::Paid);
    let order = current_order(&mut hall.0, hold_id);
    assert_eq!(
        (order.stage, order.tickets[0].price),
        (Stage::Paid, money(5_000))
    );
}

#[test]
fn phase_group_and_code_discounts_combine() {
    let (mut hall, ann) = (hall(), user(1));
    let show = hall.edit(json!({
        "on_sale_at": at(20_000),
        "phases": [{"name": "Early bird", "until": at(30_000), "off": {"percent": 20}}],
        "groups": [{"name": "Child", "off": {"percent": 50}}],
        "codes": [{"code": "Fan club", "off": {"amount": euros(5)}, "seats_max": 3, "early": true}],
    }));
    assert_eq!(show["phases"][0]["prices"], json!([euros(40)]));
    assert!(!show.to_string().contains("FAN"), "codes are secret");
    assert!(
        hall.allocate(json!({"quantity": 1}))
            .starts_with("OnSaleClosed")
    );
    assert_eq!(
        hall.allocate(json!({"quantity": 1, "code": "guess"})),
        "CodeUnknown"
    );
    let (first, _, total) = hall
        .hold(ann, json!({"quantity": 2, "code": " fanclub"}))
        .expect("early");
    assert_eq!(total, 7_000);
    assert_eq!(
        hall.allocate(json!({"quantity": 2, "code": "FANCLUB"})),
        "CodeUsedUp { left: 1 }"
    );

    hall.begin_paying(ann, first);
    hall.wait(40_000);
    let chosen = hall
        .submit::<ChoosePrices>(
            ann,
            json!({"hold_id": first, "groups": [{"group": "Child"}]}),
        )
        .expect("chosen");
    assert_eq!(chosen["total"], euros(15 + 35), "the early price stays");
    assert_eq!(
        current_order(&mut hall.0, first).stage,
        Stage::Lapsed,
        "its page was for another sum"
    );
    let order = hall.pay(
        ann,
        serde_json::from_value(chosen["hold_id"].clone()).expect("an id"),
    );
    let child = &order.tickets[0];
    assert_eq!((order.total, child.price), (money(5_000), money(1_500)));
    let admission = hall.submit::<CheckIn>(
        host(),
        json!({"ticket_id": child.ticket_id, "seat": child.seat}),
    );
    assert_eq!(admission.expect("checked in")["group"], "Child");
    assert_eq!(
        hall.hold(user(2), json!({"quantity": 1}))
            .expect("on sale")
            .2,
        5_000
    );
}

#[test]
fn an_on_sale_ends_except_at_the_counter_and_for_older_events() {
    let mut hall = hall();
    hall.edit(json!({"sale": "close"}));
    assert!(hall.allocate(json!({"quantity": 1})).starts_with("OffSale"));
    hall.sell_at_counter(json!({"quantity": 1})).expect("sold");
    hall.edit(json!({"sale": "open"}));
    hall.0.now = STARTS_MS + LATECOMERS_MS - 2;
    assert!(hall.allocate(json!({"quantity": 1})).starts_with("A-1-"));
    assert!(hall.allocate(json!({"quantity": 1})).starts_with("OffSale"));

    let mut before = TestGrid::new();
    before.rules = LEVEL_SALEROOM;
    let mut old = Theatre::on_grid(before, vec![block("A", 50, &[1])]).expect("a valid hall");
    (old.0.rules, old.0.now) = (LEVEL_HALLS, 2 * STARTS_MS);
    old.restart();
    assert_eq!(old.allocate(json!({"quantity": 1})), "A-1-1");
}

#[test]
fn a_stale_edit_is_rejected_and_an_unchanged_edit_has_no_effect() {
    let mut hall = hall();
    hall.buy(user(1), &["A-1-1"]);
    let about = json!({"doors_at": at(STARTS_MS - 1_000)});
    assert_eq!(
        hall.edit(json!({"version": 0, "name": "Gala", "about": about}))["version"],
        1
    );
    let late = hall.submit::<Box<EditEvent>>(host(), json!({"version": 0, "name": "Ball"}));
    assert_eq!(late, Err("Show(EditedMeanwhile { version: 1 })".to_owned()));
    assert_eq!(
        hall.edit(json!({"version": 0, "name": "Gala"}))["version"],
        1
    );
    assert_eq!(
        hall.change(json!({"section": "A", "price": euros(50)}))["version"],
        1
    );
    hall.submit::<MoveEvent>(host(), json!({"starts_at": at(STARTS_MS)}))
        .expect("an unchanged date");
    hall.wait(1);
    assert_eq!(hall.mailed_seats(user(1), MailKind::EventMoved).len(), 0);
    hall.submit::<MoveEvent>(host(), json!({"starts_at": at(STARTS_MS + 5_000)}))
        .expect("moved");
    let show = hall.query::<ShowQuery>(user(1), json!({}));
    assert_eq!(
        json!([show["version"], show["about"]["doors_at"]]),
        json!([2, at(STARTS_MS + 4_000)])
    );
    let box_office::Answer::Events(found) = hall.query_box_office(box_office::Query::Events {
        text: Some("gala".to_owned()),
        after: None,
        limit: 9,
    }) else {
        panic!("a list");
    };
    assert_eq!(found.len(), 1, "by its new name");
}

#[test]
fn staff_have_only_their_granted_rights() {
    let (mut hall, clerk, editor) = (hall(), user(7), user(8));
    let order = hall.buy(user(1), &["A-1-1"]);
    hall.edit(json!({"staff": [{"user": clerk, "may": ["counter", "orders"]}, {"user": editor, "may": ["edit"]}]}));
    let is_forbidden =
        |done: Result<Value, String>| done.is_err_and(|rejection| rejection.contains("Forbidden"));
    let sale = json!({"wish": {"quantity": 1}, "buyer": user(99), "way": "cash"});
    assert!(is_forbidden(
        hall.submit::<CounterOrder>(editor, sale.clone())
    ));
    hall.submit::<CounterOrder>(clerk, sale)
        .expect("authorised");
    assert!(is_forbidden(
        hall.submit::<Box<EditEvent>>(clerk, json!({"name": "Mine"}))
    ));
    assert!(is_forbidden(
        hall.submit::<Box<EditEvent>>(editor, json!({"staff": []}))
    ));
    assert!(is_forbidden(hall.submit::<Box<EditEvent>>(
        host(),
        json!({"share": {"commission": "1"}})
    )));
    assert!(is_forbidden(hall.submit::<CancelEvent>(editor, json!({}))));
    let out = json!({"edit": {"changes": [{"section": "A", "seat_use": "taken_out"}]}});
    assert!(
        is_forbidden(hall.submit::<EditHall>(editor, out)),
        "removing sold seats needs the right to refund"
    );
    assert!(
        hall.submit::<ReturnTickets>(clerk, json!({"order_id": order.order_id}))
            .is_err()
    );
    assert_eq!(hall.query::<EventFiguresQuery>(clerk, json!({})), json!({}));
    assert_eq!(
        hall.query::<OfficeQuery>(clerk, json!({}))["terms"],
        Value::Null
    );

    let command = json!({"ticket_id": order.tickets[0].ticket_id, "seat": "A-1-1", "to": "A-1-10"});
    hall.submit::<MoveTicket>(clerk, command)
        .expect("authorised");
    hall.submit::<SendTickets>(clerk, json!({"order_id": order.order_id}))
        .expect("authorised");
    hall.wait(1);
    assert_eq!(
        hall.mailed_seats(user(1), MailKind::TicketsResent),
        ["A-1-10"]
    );
    let activity = &hall.query::<OfficeQuery>(editor, json!({}))["deeds"];
    assert_eq!(
        json!([activity[0]["kind"], activity[0]["by"], activity[1]["kind"]]),
        json!(["tickets_sent", clerk, "tickets_moved"])
    );
}

#[test]
fn the_settlement_and_invoices_reflect_sales_and_refunds() {
    let (mut hall, ann) = (hall(), user(1));
    hall.edit(json!({"billing": {"tax": "7"}}));
    let share = OperatorShare {
        fee: Some(money(200)),
        commission: Percent(1_000),
    };
    let manager = Actor::new(user(5), true);
    hall.0
        .submit_as(
            manager,
            Box::new(EditEvent {
                share: Some(share),
                ..EditEvent::of(EVENT)
            })
            .into(),
        )
        .expect("a manager");
    let order = hall.buy(ann, &["A-1-1", "A-1-2"]);
    hall.sell_at_counter(json!({"quantity": 2})).expect("sold");
    let party = json!({"name": "Ann", "address": "1 Lane"});
    let command = json!({"order_id": order.order_id, "to": party});
    assert!(
        hall.submit::<InvoiceOrder>(ann, command.clone())
            .expect_err("no issuer")
            .contains("NoInvoices")
    );
    hall.edit(json!({"billing": {"issuer": party, "tax": "7"}}));
    assert!(
        hall.submit::<InvoiceOrder>(user(2), command.clone())
            .is_err(),
        "another's order"
    );
    let invoice = hall
        .submit::<InvoiceOrder>(ann, command.clone())
        .expect("issued");
    assert_eq!(
        json!([invoice["number"], invoice["total"], invoice["tax"]]),
        json!(["T00000000-1", euros(100), money(654)])
    );
    assert_eq!(hall.submit::<InvoiceOrder>(ann, command), Ok(invoice));

    hall.submit::<ReturnTickets>(
        host(),
        json!({"order_id": order.order_id, "tickets": [order.tickets[0].ticket_id]}),
    )
    .expect("returned");
    hall.restart();
    let note = &hall.query::<TicketInvoiceQuery>(ann, json!({"order_id": order.order_id}))["credit_notes"]
        [0];
    assert_eq!(
        json!([note["number"], note["total"], note["tax"]]),
        json!(["T00000000-1-C1", euros(50), money(327)])
    );
    let figures = hall.query::<EventFiguresQuery>(host(), json!({}));
    let expected = json!({
        "paid": euros(200), "gone_back": euros(50), "tax": money(981), "fees": euros(6), "commission": money(1_440),
        "for_host": money(12_960), "by_shops": euros(0),
    });
    assert_eq!(figures["settlement"], expected);
    assert_eq!(
        figures["ways"][1],
        json!({"way": "cash", "orders": 1, "paid": euros(100), "gone_back": euros(0)})
    );
    assert_eq!(figures["sales"]["spans"][0]["count"], 4);
    assert_eq!(figures["tickets_sold"]["spans"][0]["count"], 3);
}
