//! A desk's effects on other parts: refunds by events, and outgoing webhooks.

use app_rules::desk::webhook::{Webhook, WebhookOutcome};
use app_rules::desk::{
    self, DESK_ID, DeskWebhooks, Receiver, ReceiverNow, RefundRequest, Rejection, RequestStatus,
    SendAgain, SetReceivers, WEBHOOKS_KEPT_MAX, WebhookStage, WebhooksQuery, WriteMessage,
};
use app_rules::domains::{Answer, Done, Task, decode_task};
use app_rules::payments::payment::{ProviderRefund, ProviderRefundState, Reversals, TaskResult};
use app_rules::ticketing::order::{Order, RefundDetail, RefundStage, RetryRefunds};
use uuid::Uuid;

use crate::declared::desk::requests::{
    current_request, file_request, finish_job, get_request, grid_with_agents, manager,
    mark_present, own_requests, send_desk, set_staff, set_status,
};
use crate::declared::test_grid::{TestGrid, restored, user};
use crate::declared::ticketing::orders::{EVENT, PRICE, buy, grid_with_seats, host};

/// A grid with an event on sale and an agent at its desk.
fn grid_with_agent(eve: app_rules::UserId) -> TestGrid {
    let mut grid = grid_with_seats(4);
    set_staff(&mut grid, &[eve]);
    mark_present(&mut grid, eve);
    grid
}

pub(crate) fn refund_of(request_id: Uuid, order: &Order) -> RefundRequest {
    RefundRequest {
        desk_id: None,
        request_id,
        event_id: EVENT,
        order_id: Some(order.order_id),
        tickets: None,
        to_wallet: false,
        client_moved_in: Vec::new(),
    }
}

/// Finishes the event's oldest outbox job, and delivers the resulting messages.
fn finish_refund_job(grid: &mut TestGrid, result: &TaskResult) {
    grid.finish_job_of(EVENT.0, result);
    grid.deliver_all();
}

/// The newest note of a request.
fn last_note(grid: &mut TestGrid, request_id: Uuid) -> String {
    let view = get_request(grid, user(50), request_id).expect("the caller is on the staff");
    let mut notes = view.messages.into_iter();
    let last = notes.rfind(|message| message.from == desk::ChatSide::Note);
    last.map(|message| message.text).unwrap_or_default()
}

#[test]
fn a_request_is_solved_once_its_money_is_on_its_way() {
    let (ann, eve) = (user(1), user(50));
    let mut grid = grid_with_agent(eve);
    let order = buy(&mut grid, ann, &[1, 2]);
    let id = file_request(&mut grid, ann, "I am ill");
    let mut command = refund_of(id, &order);
    // Named by a ticket: its order is found.
    command.order_id = None;
    let invalid = send_desk(&mut grid, eve, command.clone());
    assert!(matches!(invalid, Err(Rejection::Invalid(_))), "{invalid:?}");
    command.tickets = Some(vec![order.tickets[0].ticket_id]);
    let hers = send_desk(&mut grid, ann, command.clone());
    assert_eq!(hers, Err(Rejection::NotStaff {}));
    send_desk(&mut grid, eve, command).expect("the caller is on the staff");
    grid.deliver_all();
    let request = current_request(&mut grid, id);
    assert_eq!(request.status, RequestStatus::New, "no refund was sent yet");
    assert_eq!(request.refunds[0].money.minor, PRICE);

    finish_refund_job(&mut grid, &TaskResult::Paid);
    let request = current_request(&mut grid, id);
    assert_eq!(request.status, RequestStatus::Solved);
    assert_eq!(request.refunds[0].stage, RefundStage::Sent);
    assert_eq!(
        own_requests(&mut grid, ann)[0].status,
        RequestStatus::Solved
    );
    let stored = crate::declared::ticketing::orders::current_order(&mut grid, order.order_id);
    assert_eq!(stored.tickets, order.tickets[1..]);

    // The bank sends it back days later.
    let refund = &stored.refunds[0];
    let bounced = ProviderRefund {
        reference: "re-1".to_owned(),
        refund_id: Some(refund.refund_id),
        money: refund.money,
        state: ProviderRefundState::Failed,
    };
    let refresh = app_rules::ticketing::order::RefreshOrder {
        event_id: EVENT,
        order_id: order.order_id,
    };
    grid.submit(host(), refresh.into()).expect("the host");
    let report = Reversals {
        refunds: vec![bounced],
        disputes: vec![],
    };
    finish_refund_job(&mut grid, &TaskResult::Reviewed(report));
    let request = current_request(&mut grid, id);
    assert_eq!(request.status, RequestStatus::Open);
    assert_eq!(request.refunds[0].detail, Some(RefundDetail::CameBack));
    assert!(last_note(&mut grid, id).contains("the buyer's bank sent it back"));
    let view = get_request(&mut grid, ann, id).expect("as its client");
    assert_eq!(view.messages.len(), 1, "the note is internal");

    let retry = RetryRefunds {
        event_id: EVENT,
        order_id: order.order_id,
    };
    grid.submit(host(), retry.into()).expect("the host");
    finish_refund_job(&mut grid, &TaskResult::Paid);
    assert_eq!(current_request(&mut grid, id).status, RequestStatus::Solved);
}

#[test]
fn a_refund_that_fails_leaves_the_request_open_and_says_why() {
    let (ann, ben, eve) = (user(1), user(2), user(50));
    let mut grid = grid_with_agent(eve);
    let order = buy(&mut grid, ann, &[1]);
    let id = file_request(&mut grid, ann, "I am ill");
    send_desk(&mut grid, eve, refund_of(id, &order)).expect("the caller is on the staff");
    set_status(&mut grid, eve, id, RequestStatus::Waiting).expect("the caller is on the staff");
    grid.deliver_all();
    finish_refund_job(&mut grid, &TaskResult::Declined);
    let request = current_request(&mut grid, id);
    assert_eq!(request.status, RequestStatus::Open);
    assert_eq!(request.refunds[0].stage, RefundStage::Failed);
    assert!(last_note(&mut grid, id).contains("could not be sent"));

    finish_refund_job(&mut grid, &TaskResult::Reviewed(Reversals::default()));

    // These tickets have already ended. And an agent cannot refund their own order.
    send_desk(&mut grid, eve, refund_of(id, &order)).expect("the caller is on the staff");
    grid.deliver_all();
    assert!(last_note(&mut grid, id).contains("this ticket is not good"));
    let hers = buy(&mut grid, eve, &[2]);
    let other = file_request(&mut grid, ben, "A favour");
    send_desk(&mut grid, eve, refund_of(other, &hers)).expect("the caller is on the staff");
    grid.deliver_all();
    assert!(last_note(&mut grid, other).contains("nobody gives their own money back"));
    let stored = crate::declared::ticketing::orders::current_order(&mut grid, hers.order_id);
    assert_eq!(stored.tickets, hers.tickets);
    let partition = grid.layout.partition_of(DESK_ID);
    *grid.state(partition) = restored(grid.state(partition));
}

fn set_receivers(grid: &mut TestGrid, named: &[(&str, &str)]) -> Vec<Uuid> {
    let receivers = named.iter().map(|(name, url)| Receiver {
        name: (*name).to_owned(),
        url: (*url).to_owned(),
    });
    let set = SetReceivers {
        desk_id: None,
        receivers: receivers.collect(),
    };
    match grid.submit_as(manager(), set.into()) {
        Ok(Done::Desk(desk::Done::Receivers(known))) => known.receivers,
        other => panic!("{other:?}"),
    }
}

/// The webhooks in the outbox, with their job numbers.
fn pending_webhooks(grid: &mut TestGrid) -> Vec<(u64, Webhook)> {
    let partition = grid.layout.partition_of(DESK_ID);
    let jobs = grid.state(partition).post().outbox().iter();
    let own = jobs.filter(|job| job.entity == DESK_ID);
    own.filter_map(|job| match decode_task(&job.body)? {
        Task::Signal(webhook) => Some((job.number, webhook)),
        _ => None,
    })
    .collect()
}

fn receiver_statuses(grid: &mut TestGrid) -> Vec<ReceiverNow> {
    match grid.query_as(manager(), WebhooksQuery::default().into()) {
        Answer::Desk(desk::Answer::Signals(DeskWebhooks { receivers })) => receivers,
        other => panic!("{other:?}"),
    }
}

const DELIVERED: WebhookOutcome = WebhookOutcome::Delivered { status: 204 };

fn failed_delivery(status: Option<u16>) -> WebhookOutcome {
    WebhookOutcome::Failed {
        status,
        reason: "no".repeat(200),
    }
}

#[test]
fn each_receiver_gets_every_webhook_in_order_one_at_a_time() {
    let (ann, eve) = (user(1), user(50));
    let mut grid = grid_with_agents(&[eve]);
    let id = file_request(&mut grid, ann, "Hello?");
    let known = set_receivers(
        &mut grid,
        &[
            ("shop", "https://shop.example/hook"),
            ("crm", "https://crm.example"),
        ],
    );
    set_status(&mut grid, eve, id, RequestStatus::Solved).expect("the caller is on the staff");
    let message = WriteMessage {
        desk_id: None,
        request_id: id,
        text: "One more thing".to_owned(),
    };
    send_desk(&mut grid, ann, message).expect("in time");
    set_status(&mut grid, eve, id, RequestStatus::Closed).expect("the caller is on the staff");

    let first = pending_webhooks(&mut grid);
    let kinds = |webhooks: &[(u64, Webhook)]| -> Vec<(Uuid, u64, String)> {
        let webhooks = webhooks.iter();
        webhooks
            .map(|(_, webhook)| (webhook.receiver, webhook.number, webhook.kind.clone()))
            .collect()
    };
    let solved = |place: usize| (known[place], 1, "request.solved".to_owned());
    assert_eq!(kinds(&first), [solved(0), solved(1)]);
    let request = current_request(&mut grid, id);
    let at = first[0].1.at;
    let expected = format!(
        r#"{{"type":"request.solved","timestamp":"{at}","data":{{"desk_id":"{DESK_ID}","request_id":"{id}","number":1,"status":"solved","client":"{ann}"}}}}"#
    );
    assert_eq!(first[0].1.body, expected);
    assert_eq!(request.status, RequestStatus::Closed);

    finish_job(&mut grid, first[0].0, &failed_delivery(Some(500)));
    let next = pending_webhooks(&mut grid);
    let reopened = (known[0], 2, "request.reopened".to_owned());
    assert_eq!(kinds(&next), [solved(1), reopened]);
    finish_job(&mut grid, next[1].0, &DELIVERED);
    let last = pending_webhooks(&mut grid).remove(1);
    assert_eq!(last.1.kind, "request.closed");

    let shop = receiver_statuses(&mut grid).remove(0);
    let stages: Vec<_> = shop.signals.iter().map(|webhook| webhook.stage).collect();
    let expected = [
        WebhookStage::Waiting,
        WebhookStage::Taken,
        WebhookStage::GivenUp,
    ];
    assert_eq!(stages, expected, "the newest first");
    let failed = &shop.signals[2];
    let reason = failed.reason.as_ref().map(String::len);
    assert_eq!((failed.status, reason), (Some(500), Some(300)));
    let retry = |number| SendAgain {
        desk_id: None,
        receiver: known[0],
        number,
    };
    send_desk(&mut grid, eve, retry(1)).expect("as the lead");
    for number in [1, 2, 9] {
        let rejected = send_desk(&mut grid, eve, retry(number));
        assert_eq!(rejected, Err(Rejection::NotGivenUp {}), "{number}");
    }
    finish_job(&mut grid, last.0, &DELIVERED);
    let sent = pending_webhooks(&mut grid).remove(1);
    assert_eq!(sent.1, first[0].1, "a retry has the same content");

    // A new URL gets the webhook that was in flight to the old one.
    let partition = grid.layout.partition_of(DESK_ID);
    *grid.state(partition) = restored(grid.state(partition));
    assert_eq!(
        set_receivers(&mut grid, &[("shop", "https://new.example")]),
        known[..1]
    );
    let moved = pending_webhooks(&mut grid).pop().expect("one is under way");
    assert_eq!((&*moved.1.url, moved.1.number), ("https://new.example", 1));
    finish_job(&mut grid, sent.0, &failed_delivery(None));
    assert_eq!(
        receiver_statuses(&mut grid)[0].signals[2].stage,
        WebhookStage::Waiting
    );
    finish_job(&mut grid, moved.0, &DELIVERED);
    assert_eq!(
        receiver_statuses(&mut grid)[0].signals[2].stage,
        WebhookStage::Taken
    );
}

#[test]
fn an_unreachable_receiver_keeps_only_its_newest_webhooks() {
    let (ann, eve) = (user(1), user(50));
    let mut grid = grid_with_agents(&[eve]);
    grid.is_checked = false;
    set_receivers(&mut grid, &[("shop", "https://shop.example/hook")]);
    let id = file_request(&mut grid, ann, "Hello?");
    for number in 0..=WEBHOOKS_KEPT_MAX {
        let status = match number % 2 {
            0 => RequestStatus::Solved,
            _ => RequestStatus::Open,
        };
        set_status(&mut grid, eve, id, status).expect("the caller is on the staff");
    }
    let first = pending_webhooks(&mut grid);
    assert_eq!((first.len(), first[0].1.number), (1, 1));
    finish_job(&mut grid, first[0].0, &DELIVERED);
    assert_eq!(
        pending_webhooks(&mut grid)[0].1.number,
        2,
        "the oldest that is left"
    );
    let (mut before, mut count) = (None, 0);
    loop {
        let request = WebhooksQuery {
            before,
            ..WebhooksQuery::default()
        };
        let answer = grid.query_as(manager(), request.into());
        let Answer::Desk(desk::Answer::Signals(mut page)) = answer else {
            panic!("{answer:?}");
        };
        let shop = page.receivers.remove(0);
        count += shop.signals.len();
        before = shop.next;
        if before.is_none() {
            break;
        }
    }
    assert_eq!(count, WEBHOOKS_KEPT_MAX);
    let stranger = grid.query(ann, WebhooksQuery::default().into());
    assert_eq!(stranger, Answer::Desk(desk::Answer::Forbidden {}));
}

#[test]
fn a_receiver_that_answers_410_gets_nothing_until_it_is_enabled_again() {
    let (ann, eve) = (user(1), user(50));
    let mut grid = grid_with_agents(&[eve]);
    let shop = [("shop", "https://shop.example/hook")];
    let receiver = set_receivers(&mut grid, &shop)[0];
    let id = file_request(&mut grid, ann, "Hello?");
    let answer = |grid: &mut TestGrid, outcome: &WebhookOutcome| {
        let (job, webhook) = pending_webhooks(grid).pop().expect("one is under way");
        finish_job(grid, job, outcome);
        webhook.number
    };
    set_status(&mut grid, eve, id, RequestStatus::Solved).expect("the caller is on the staff");
    assert_eq!(answer(&mut grid, &failed_delivery(Some(410))), 1);
    let partition = grid.layout.partition_of(DESK_ID);
    *grid.state(partition) = restored(grid.state(partition));
    set_status(&mut grid, eve, id, RequestStatus::Closed).expect("the caller is on the staff");
    assert_eq!(pending_webhooks(&mut grid), []);

    let retry = SendAgain {
        desk_id: None,
        receiver,
        number: 1,
    };
    send_desk(&mut grid, eve, retry).expect("as the lead");
    assert_eq!(answer(&mut grid, &failed_delivery(Some(410))), 1);
    assert_eq!(pending_webhooks(&mut grid), []);
    set_receivers(&mut grid, &shop);
    assert_eq!(answer(&mut grid, &DELIVERED), 2);
}
