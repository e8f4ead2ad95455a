//! An order keeps its terms through edits and upgrades; holders are notified and can use their rights; invoices are corrected.

use app_rules::accounts::gift::{self, GiftState, Given, GivenTicket, Take};
use app_rules::accounts::person::MailKind;
use app_rules::auctions::auction::Actor;
use app_rules::domains::{Answer, Record};
use app_rules::payments::payment::{
    DisputeState, ProviderDispute, ProviderRefund, ProviderRefundState, Reversals, TaskResult,
};
use app_rules::ticketing::order::{
    self, CancelEvent, CheckIn, MoveEvent, MoveTicket, Order, OrderTicket, PARTIAL_REFUNDS_MAX,
    PAST_TERMS_MAX, RefreshOrder, RefundOrder, ReturnTerms, ReturnTermsQuery, ReturnTickets,
    SetReturns, TransferTicket,
};
use app_rules::ticketing::show::{EditEvent, EventFiguresQuery, InvoiceOrder, TicketInvoiceQuery};
use app_rules::{LEVEL_ORDER_TERMS, Moment, TicketId, UserId};
use grid_core::{Restore, Slot, Timestamp};
use serde_json::{Value, json};
use uuid::Uuid;

use crate::declared::accounts::gifts::offer;
use crate::declared::accounts::profiles::{kinds, mails};
use crate::declared::test_grid::{TestGrid, user};
use crate::declared::ticketing::orders::{EVENT, STARTS_MS, current_order, host};
use crate::declared::ticketing::theatre::{Theatre, block, euros, row, section};

pub(super) const HOUR_MS: u64 = 3_600_000;

pub(super) fn at(ms: u64) -> Moment {
    Timestamp::from_millis(ms).into()
}

/// Seats cost 50.00. `T-1` is a table for three.
fn hall_at(level: u16) -> Theatre {
    let mut grid = TestGrid::new();
    grid.rules = level;
    let table = section("T", 50, vec![row("1", 3, json!({"kind": "table"}))]);
    Theatre::on_grid(grid, vec![block("A", 50, &[300]), table]).expect("a valid hall")
}

fn hall() -> Theatre {
    hall_at(LEVEL_ORDER_TERMS)
}

impl Theatre {
    /// Sets the return policy from pairs of hours before the start and percent.
    pub(super) fn set_policy(&mut self, steps: &[(u32, u8)]) {
        let step =
            |(hours, percent): &(u32, u8)| json!({"hours_before": hours, "percent": percent});
        let steps: Vec<_> = steps.iter().map(step).collect();
        self.submit::<SetReturns>(host(), json!({"steps": steps}))
            .expect("set");
    }

    /// Edits the event as a manager, who may also change the operator's share.
    pub(super) fn edit_as_manager(&mut self, mut edit: Value) {
        edit["event_id"] = json!(EVENT);
        let edit: Box<EditEvent> = serde_json::from_value(edit).expect("an edit");
        let edited = self.0.submit_as(Actor::new(host(), true), edit.into());
        edited.expect("edited");
    }

    pub(super) fn move_to(&mut self, starts_ms: u64, venue: Option<&str>) {
        let moved = json!({"starts_at": at(starts_ms), "venue": venue});
        self.submit::<MoveEvent>(host(), moved).expect("moved");
    }

    pub(super) fn return_terms(
        &mut self,
        holder: UserId,
        ticket_id: TicketId,
    ) -> Option<ReturnTerms> {
        let query = ReturnTermsQuery {
            event_id: EVENT,
            ticket_id,
        };
        let query = order::Query::ReturnTerms { query, holder };
        match self.0.query(holder, query.into()) {
            Answer::Tickets(order::Answer::ReturnTerms(terms)) => terms,
            other => panic!("{other:?}"),
        }
    }

    pub(super) fn settlement(&mut self) -> Value {
        self.query::<EventFiguresQuery>(host(), json!({}))["settlement"].take()
    }

    /// Returns all tickets that `by` may return, and gives the refund.
    fn return_all(&mut self, by: UserId, order: &Order) -> Result<Value, String> {
        let returned = self.submit::<ReturnTickets>(by, json!({"order_id": order.order_id}));
        returned.map(|mut returned| returned["money"].take())
    }

    fn transfer(&mut self, by: UserId, ticket: &OrderTicket, to: UserId) -> TicketId {
        let fields = json!({"ticket_id": ticket.ticket_id, "seat": ticket.seat, "to": to});
        let mut new = self
            .submit::<TransferTicket>(by, fields)
            .expect("transferred");
        serde_json::from_value(new["ticket_id"].take()).expect("an ID")
    }

    fn scan(&mut self, ticket: &OrderTicket, at: Option<Moment>) -> Result<Value, String> {
        let scanned = json!({"ticket_id": ticket.ticket_id, "seat": ticket.seat, "at": at});
        self.submit::<CheckIn>(host(), scanned)
    }

    fn refund(&mut self, by: UserId, order: &Order, amount_eur: i64) -> Result<Value, String> {
        let fields = json!({"order_id": order.order_id, "money": euros(amount_eur)});
        self.submit::<RefundOrder>(by, fields)
    }
}

#[track_caller]
fn assert_rejected(result: Result<Value, String>, reason: &str) {
    let rejection = result.expect_err("rejected");
    assert!(rejection.contains(reason), "{rejection}");
}

fn terms_records(grid: &mut TestGrid) -> usize {
    let partition = grid.layout.partition_of(EVENT.0);
    let domains = grid.state(partition).space().domains();
    let records = domains.records(Slot::of(EVENT.0)).into_iter();
    records
        .filter(|record| matches!(record, Record::OrderTerms(_)))
        .count()
}

#[test]
fn orders_from_before_the_upgrade_keep_the_terms_in_force_at_the_upgrade() {
    let mut hall = hall_at(LEVEL_ORDER_TERMS - 1);
    hall.set_policy(&[(24, 10)]);
    let first = hall.buy(user(1), &["A-1-1"]);
    let moved = json!({"starts_at": at(2 * STARTS_MS), "return_until": at(HOUR_MS)});
    hall.submit::<MoveEvent>(host(), moved).expect("moved");
    let after_the_move = hall.buy(user(2), &["A-1-2"]);
    hall.set_policy(&[(24, 50)]);
    hall.edit_as_manager(json!({"share": {"fee": euros(1)}}));

    hall.0.rules = LEVEL_ORDER_TERMS;
    let new = hall.buy(user(3), &["A-1-3"]);
    assert_eq!(hall.return_all(user(3), &new), Ok(euros(25)));
    assert_eq!(terms_records(&mut hall.0), 0, "the upgrade adds no rows");
    hall.set_policy(&[]);
    assert_eq!(terms_records(&mut hall.0), 2);
    hall.edit_as_manager(json!({"share": {"fee": euros(3)}}));
    hall.restart();
    assert_eq!(hall.settlement()["fees"], euros(2));
    assert_eq!(hall.return_all(user(2), &after_the_move), Ok(euros(50)));
    hall.wait(HOUR_MS);
    assert_eq!(hall.return_all(user(1), &first), Ok(euros(25)));
}

#[test]
fn a_move_reaches_orders_being_paid_and_skips_orders_made_during_its_batches() {
    let mut hall = hall();
    for _ in 0..20 {
        hall.sell_at_counter(json!({"quantity": 1})).expect("sold");
    }
    let (paying, ..) = hall.hold(user(1), json!({"quantity": 1})).expect("held");
    hall.begin_paying(user(1), paying);
    hall.move_to(2 * STARTS_MS, None);
    let later = hall.buy(user(2), &["A-1-300"]);
    hall.wait(1_000);
    hall.wait(1_000);
    hall.finish_payment_job(paying, &TaskResult::Paid);
    hall.0.deliver_all();
    assert_eq!(hall.mailed_seats(user(1), MailKind::EventMoved).len(), 1);
    assert_eq!(kinds(&mut hall.0, user(2)), [MailKind::TicketsReady]);
    let earlier = current_order(&mut hall.0, paying);
    assert_eq!(hall.return_all(user(1), &earlier), Ok(euros(50)));
    assert_rejected(hall.return_all(user(2), &later), "ReturnsClosed");
}

#[test]
fn a_corrected_spelling_is_no_move_unless_the_organiser_names_a_return_deadline() {
    let mut hall = hall();
    hall.move_to(STARTS_MS, Some("Tonw Hall, Hamburg"));
    let order = hall.buy(user(1), &["A-1-1"]);
    hall.move_to(STARTS_MS, Some("Town Hall, Hamburg"));
    hall.wait(1_000);
    assert_eq!(kinds(&mut hall.0, user(1)), [MailKind::TicketsReady]);
    assert_rejected(hall.return_all(user(1), &order), "ReturnsClosed");
    let start = at(STARTS_MS);
    let moved = json!({"starts_at": start, "venue": "Town Hall, Homburg", "return_until": start});
    hall.submit::<MoveEvent>(host(), moved).expect("moved");
    assert_eq!(hall.return_all(user(1), &order), Ok(euros(50)));
}

#[test]
fn a_counter_order_is_not_refunded_to_a_wallet() {
    let mut hall = hall_at(app_rules::LEVEL_RECOVERY);
    let sale = hall
        .sell_at_counter(json!({"seats": ["A-1-1"]}))
        .expect("sold");
    let fields = json!({"order_id": sale["order"]["order_id"], "to_wallet": true});
    assert_rejected(hall.submit::<ReturnTickets>(host(), fields), "to_wallet");
}

#[test]
fn check_ins_survive_a_delay_and_lapse_with_a_new_date() {
    let mut hall = hall();
    let order = hall.buy(user(1), &["A-1-1", "A-1-2"]);
    let (first, second) = (&order.tickets[0], &order.tickets[1]);
    hall.scan(first, None).expect("checked in");
    hall.move_to(STARTS_MS + HOUR_MS, None);
    assert_rejected(hall.scan(first, None), "AlreadyLetIn");

    let offline = at(hall.0.now);
    hall.move_to(2 * STARTS_MS, None);
    hall.restart();
    let uploaded = hall.scan(second, Some(offline)).expect("accepted");
    assert_eq!(uploaded["undone"], true);
    let tickets = current_order(&mut hall.0, order.order_id).tickets;
    assert!(tickets.iter().all(|ticket| ticket.let_in.is_none()));
    hall.scan(first, None).expect("valid on the new date");
    assert_rejected(hall.scan(first, None), "AlreadyLetIn");
    let figures = hall.query::<EventFiguresQuery>(host(), json!({}));
    assert_eq!(figures["let_in"], 1);
    assert_eq!(hall.return_all(user(1), &order), Ok(euros(50)));
    assert_eq!(hall.return_all(host(), &order), Ok(euros(50)));
    let figures = hall.query::<EventFiguresQuery>(host(), json!({}));
    assert_eq!(figures["let_in"], 0, "the ticket is cancelled");
}

#[test]
fn a_cancelled_event_admits_nobody_and_refunds_in_full_before_its_batches_arrive() {
    let mut hall = hall();
    hall.set_policy(&[(1, 50)]);
    for _ in 0..40 {
        hall.sell_at_counter(json!({"quantity": 1})).expect("sold");
    }
    let order = hall.buy(user(1), &["A-1-300"]);
    hall.submit::<CancelEvent>(host(), json!({}))
        .expect("cancelled");
    assert_rejected(hall.scan(&order.tickets[0], None), "EventCancelled");
    assert_eq!(hall.return_all(user(1), &order), Ok(euros(50)));
}

#[test]
fn a_holder_returns_only_their_own_tickets_and_the_payer_gets_the_money() {
    let (mut hall, ann, ben) = (hall(), user(1), user(2));
    hall.set_policy(&[(1, 100)]);
    let order = hall.buy(ann, &["A-1-1", "A-1-2"]);
    let transferred = hall.transfer(ann, &order.tickets[0], ben);
    assert_eq!(hall.return_terms(ann, transferred), None);
    assert_rejected(hall.return_all(user(3), &order), "NotFound");
    let terms = hall.return_terms(ben, transferred).expect("his");
    assert_eq!((terms.is_payer, terms.tickets.len()), (false, 1));
    let order_id = terms.order_id;
    assert_ne!(order_id, order.order_id);
    let anns_ticket = json!({"order_id": order_id, "tickets": [order.tickets[1].ticket_id]});
    assert_rejected(
        hall.submit::<ReturnTickets>(ben, anns_ticket),
        "TicketEnded",
    );
    let to_wallet = json!({"order_id": order_id, "to_wallet": true});
    assert_rejected(hall.submit::<ReturnTickets>(ben, to_wallet), "to_wallet");
    let returned = hall.submit::<ReturnTickets>(ben, json!({"order_id": order_id}));
    assert_eq!(returned.expect("returned")["seats"], json!(["A-1-1"]));
    hall.finish_payment_job(order.order_id, &TaskResult::Paid);
    hall.0.deliver_all();
    assert_eq!(hall.mailed_seats(ann, MailKind::RefundIssued), ["A-1-1"]);
    let bens_mails = [MailKind::TicketReceived, MailKind::TicketsReturned];
    assert_eq!(kinds(&mut hall.0, ben), bens_mails);
    let (_, notice) = mails(&mut hall.0, ben).remove(1);
    assert_eq!((notice.order_id, notice.money), (None, None));
}

#[test]
fn a_holder_is_notified_once_when_the_payment_is_reversed_outside_the_grid() {
    for is_chargeback in [false, true] {
        let (mut hall, ann, ben) = (hall(), user(1), user(2));
        let order = hall.buy(ann, &["A-1-1"]);
        hall.transfer(ann, &order.tickets[0], ben);
        let refund = ProviderRefund {
            reference: "re_1".to_owned(),
            refund_id: None,
            money: order.total,
            state: ProviderRefundState::Sent,
        };
        let dispute = ProviderDispute {
            reference: "dp_1".to_owned(),
            money: order.total,
            state: DisputeState::Lost,
        };
        let reversals = Reversals {
            refunds: Vec::from_iter((!is_chargeback).then_some(refund)),
            disputes: Vec::from_iter(is_chargeback.then_some(dispute)),
        };
        hall.submit::<RefreshOrder>(ann, json!({"order_id": order.order_id}))
            .expect("queried");
        hall.finish_payment_job(order.order_id, &TaskResult::Reviewed(reversals));
        hall.0.deliver_all();
        let bens_mails = [MailKind::TicketReceived, MailKind::TicketsCancelled];
        assert_eq!(kinds(&mut hall.0, ben), bens_mails);
        assert_eq!(hall.return_all(host(), &order).is_err(), is_chargeback);
        hall.0.deliver_all();
        assert_eq!(kinds(&mut hall.0, ben), bens_mails);
    }
}

#[test]
fn a_table_is_returned_whole_even_if_its_seats_were_transferred() {
    let (mut hall, ann, ben) = (hall(), user(1), user(2));
    hall.set_policy(&[(1, 100)]);
    let order = hall.buy(ann, &["A-1-1", "T-1-1", "T-1-2", "T-1-3"]);
    let one =
        |ticket: &OrderTicket| json!({"order_id": order.order_id, "tickets": [ticket.ticket_id]});
    let part = hall.submit::<ReturnTickets>(ann, one(&order.tickets[1]));
    assert_rejected(part, r#"WholeTable { seats: ["T-1-2", "T-1-3"] }"#);
    hall.submit::<ReturnTickets>(ann, one(&order.tickets[0]))
        .expect("not at the table");
    let mut transferred = order.tickets[3].clone();
    transferred.ticket_id = hall.transfer(ann, &transferred, ben);
    assert_rejected(hall.return_all(ann, &order), "WholeTable");
    assert_rejected(hall.return_all(ben, &order), "WholeTable");
    hall.transfer(ben, &transferred, ann);
    hall.submit::<ReturnTickets>(host(), one(&order.tickets[1]))
        .expect("the staff may take back a part");
    assert_eq!(hall.return_all(ann, &order), Ok(euros(100)));
}

#[test]
fn a_pending_gift_follows_a_seat_change_or_its_sender_is_notified() {
    let (mut hall, ann) = (hall(), user(1));
    let order = hall.buy(ann, &["A-1-1", "A-1-2", "A-1-3"]);
    let gifts = [0, 1, 2].map(|number| {
        let ticket = GivenTicket {
            event_id: EVENT,
            ticket_id: order.tickets[number].ticket_id,
            seat: order.tickets[number].seat.clone(),
        };
        let gift = offer(&mut hall.0, ann, Given::Ticket(ticket));
        gift.expect("offered").gift_id
    });
    let take = |hall: &mut Theatre, gift_id| {
        let (from, decline) = (ann, false);
        let take = Take {
            from,
            gift_id,
            decline,
        };
        hall.0.submit(user(2), take.into()).expect("offered");
    };
    let reseat = |hall: &mut Theatre, ticket: &OrderTicket, to: &str| {
        let fields = json!({"ticket_id": ticket.ticket_id, "seat": ticket.seat, "to": to});
        hall.submit::<MoveTicket>(host(), fields).expect("moved");
    };
    reseat(&mut hall, &order.tickets[0], "A-1-10");
    hall.0.deliver_all();
    take(&mut hall, gifts[0]);
    // This acceptance is still on its way to the event when the seat changes.
    take(&mut hall, gifts[1]);
    reseat(&mut hall, &order.tickets[1], "A-1-11");
    let third = json!({"order_id": order.order_id, "tickets": [order.tickets[2].ticket_id]});
    hall.submit::<ReturnTickets>(host(), third).expect("ended");
    hall.0.deliver_all();

    assert_eq!(
        hall.mailed_seats(user(2), MailKind::TicketReceived),
        ["A-1-10"]
    );
    assert_eq!(hall.mailed_seats(ann, MailKind::GiftFailed).len(), 1);
    assert_eq!(
        hall.mailed_seats(ann, MailKind::TicketsCancelled),
        ["A-1-3"]
    );
    let Answer::Gift(newest_first) = hall.0.query(ann, gift::Query { from: ann }.into()) else {
        panic!("gifts were requested");
    };
    let states: Vec<_> = newest_first.iter().map(|(gift, _)| gift.state).collect();
    let expected = [GiftState::Failed, GiftState::Failed, GiftState::Accepted];
    assert_eq!(states, expected);
}

#[test]
fn a_partial_refund_keeps_the_tickets_valid_and_is_never_refunded_again() {
    let (mut hall, ann, clerk) = (hall(), user(1), user(2));
    hall.set_policy(&[(1, 50)]);
    hall.edit(json!({"staff": [{"user": clerk, "may": ["refunds"]}]}));
    let order = hall.buy(ann, &["A-1-1", "A-1-2"]);
    assert_rejected(hall.refund(ann, &order, 10), "Forbidden");
    let own = hall.buy(clerk, &["A-1-3"]);
    assert_rejected(hall.refund(clerk, &own, 10), "Forbidden");
    assert_rejected(hall.refund(clerk, &order, 101), "at most the 100.00 EUR");
    assert_rejected(hall.refund(clerk, &order, 0), "above zero");

    let first = [order.tickets[0].ticket_id];
    let fields = json!({"order_id": order.order_id, "money": euros(10), "tickets": first});
    hall.submit::<RefundOrder>(clerk, fields).expect("refunded");
    let fields = json!({"order_id": order.order_id, "tickets": first});
    let returned = hall.submit::<ReturnTickets>(ann, fields).expect("returned");
    assert_eq!(returned["money"], euros(20), "half of the remaining 40.00");
    let waived = hall.refund(clerk, &order, 20).expect("the retained half");
    assert_eq!(waived["tickets"][0].get("refunded"), None);
    hall.refund(clerk, &order, 50).expect("the whole rest");
    hall.scan(&order.tickets[1], None).expect("still valid");
    let figures = hall.query::<EventFiguresQuery>(host(), json!({}));
    assert_eq!(figures["needing_somebody"], 0);

    for _ in 0..PARTIAL_REFUNDS_MAX {
        hall.refund(host(), &own, 1).expect("within the limit");
    }
    assert_rejected(hall.refund(host(), &own, 1), "partial refunds");
    hall.submit::<CancelEvent>(host(), json!({}))
        .expect("cancelled");
    hall.wait(1_000);
    assert_eq!(hall.settlement()["gone_back"], euros(150));
}

#[test]
fn a_corrected_invoice_is_cancelled_by_a_credit_note_and_replaced() {
    let (mut hall, ann) = (hall(), user(1));
    let party = |name: &str| json!({"name": name, "address": "1 Lane"});
    hall.edit(json!({"billing": {"issuer": party("Hall"), "tax": "7"}}));
    let order = hall.buy(ann, &["A-1-1", "A-1-2"]);
    let to = |name: &str| json!({"order_id": order.order_id, "to": party(name)});
    let query = json!({"order_id": order.order_id});
    hall.submit::<InvoiceOrder>(ann, to("Exmaple"))
        .expect("issued");
    let first = hall.query::<TicketInvoiceQuery>(ann, query.clone());
    hall.refund(host(), &order, 10).expect("refunded");
    hall.edit(json!({"name": "Gala", "billing": {"issuer": party("Hall Ltd"), "tax": "19"}}));
    let again = hall
        .submit::<InvoiceOrder>(ann, to("Exmaple"))
        .expect("known");
    assert_eq!(again["number"], first["number"]);

    hall.submit::<InvoiceOrder>(host(), to("Example"))
        .expect("corrected");
    let second = hall.query::<TicketInvoiceQuery>(ann, query.clone());
    assert_eq!(second["number"], "T00000000-2");
    assert_eq!(
        (&second["to"], &second["issuer"]),
        (&party("Example"), &party("Hall Ltd"))
    );
    assert_eq!(
        (&second["total"], &second["tax_rate"]),
        (&euros(90), &json!("7"))
    );
    assert_eq!(second["event"], first["event"]);
    assert_eq!(second["credit_notes"], json!([]));
    let replaced = &second["replaced"][0];
    for field in ["number", "to", "issuer", "lines", "total", "tax"] {
        assert_eq!(replaced[field], first[field], "{field}");
    }
    let notes = replaced["credit_notes"].as_array().expect("a list");
    let amounts = |note: &Value| json!([note["total"]["amount"], note["tax"]["amount"]]);
    let amounts: Value = notes.iter().map(amounts).collect();
    assert_eq!(amounts, json!([["10.00", "0.65"], ["90.00", "5.89"]]));
    assert_eq!(notes[1]["is_cancellation"], true);
    hall.restart();
    assert_eq!(hall.query::<TicketInvoiceQuery>(ann, query), second);
    hall.0.deliver_all();
    assert_eq!(
        hall.mailed_seats(ann, MailKind::TicketInvoiceCorrected)
            .len(),
        1
    );

    for number in 3..=10 {
        let name = format!("Example {number}");
        hall.submit::<InvoiceOrder>(ann, to(&name))
            .expect("corrected");
    }
    assert_rejected(hall.submit::<InvoiceOrder>(ann, to("Ann")), "too often");
}

#[test]
fn each_restore_starts_a_number_series_and_earlier_documents_keep_their_numbers() {
    let (mut hall, ann) = (hall(), user(1));
    let party = |name: &str| json!({"name": name, "address": "1 Lane"});
    hall.edit(json!({"billing": {"issuer": party("Hall")}}));
    let order = hall.buy(ann, &["A-1-1", "A-1-2"]);
    // A series depends on both the grid's ID and the backup's age.
    for (name, grid, age_ms, is_staging) in [("Marsh", 0xA, 0, false), ("Moor", 0xB, 0x100, true)] {
        let to = json!({"order_id": order.order_id, "to": party(name)});
        hall.submit::<InvoiceOrder>(ann, to).expect("issued");
        hall.refund(host(), &order, 1).expect("refunded");
        let [then, now] = [hall.0.now - age_ms, hall.0.now].map(Timestamp::from_millis);
        let restore = Restore::new(Uuid::from_u128(grid), Uuid::nil(), then, now, is_staging);
        for state in &mut hall.0.partitions {
            state.mark_restored(restore);
        }
        hall.refund(host(), &order, 1).expect("refunded");
    }
    hall.restart();
    let current = hall.query::<TicketInvoiceQuery>(ann, json!({"order_id": order.order_id}));
    let mut numbers = Vec::new();
    for invoice in [&current["replaced"][0], &current] {
        let notes = invoice["credit_notes"].as_array().expect("a list");
        numbers.push(invoice["number"].clone());
        numbers.extend(notes.iter().map(|note| note["number"].clone()));
    }
    let expected = [
        "T00000000-1",
        "T00000000-1-C1",
        "T00000000-1-R0000000A-C2",
        "T00000000-1-R0000000A-C3",
        "T00000000-R0000000A-2",
        "T00000000-R0000000A-2-C1",
        "T00000000-R0000000A-2-TEST0000010B-C2",
    ];
    assert_eq!(numbers, expected);
}

#[test]
fn past_terms_are_bounded_and_edits_without_orders_store_nothing() {
    let mut hall = hall();
    hall.0.is_checked = false;
    for number in 0..PAST_TERMS_MAX {
        hall.sell_at_counter(json!({"quantity": 1})).expect("sold");
        hall.edit(json!({"name": format!("Draft {number}")}));
        hall.edit(json!({"name": format!("Concert {number}")}));
    }
    hall.0.is_checked = true;
    let newest = hall.buy(user(1), &["T-1-1", "T-1-2", "T-1-3"]);
    assert_eq!(usize::from(newest.terms_version), PAST_TERMS_MAX);
    let renamed = hall.submit::<Box<EditEvent>>(host(), json!({"name": "Gala"}));
    assert_rejected(renamed, "too often");
    hall.edit(json!({"sale": "close"}));
    hall.submit::<CancelEvent>(host(), json!({}))
        .expect("cancelled");
}
