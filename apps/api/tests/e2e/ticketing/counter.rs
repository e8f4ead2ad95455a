//! The counter: cash payments, and the permission to print an order's tickets.

use app_api::{GatewayExt, PaymentSetup};
use reqwest::StatusCode;
use serde_json::json;
use uuid::Uuid;

use crate::harness::{Grid, person, text, with_timeout};
use crate::payments::wallets::{choose, provider};
use crate::ticketing::orders::{await_order_stage, hold, host};

/// Returns the status and the number of pages.
async fn print(grid: &Grid, by: Uuid, path: &str) -> (u16, usize) {
    let request = grid.http.get(grid.url(path));
    let answer = request.header("x-user-id", by.to_string()).send();
    let answer = with_timeout("pages", answer).await.expect("an answer");
    let status = answer.status().as_u16();
    let bytes = answer.bytes().await.expect("a body");
    let pages = String::from_utf8_lossy(&bytes).matches("/MediaBox").count();
    (status, pages)
}

#[tokio::test]
async fn clerks_print_counter_sales_and_take_no_cash_beside_fiscal_receipts() {
    let grid = Grid::start().await;
    let _provider = provider(&grid).await;
    let event = grid.event(60).await;
    let (buyer, clerk, refunder) = (person(1), person(7), person(8));
    let staff =
        json!([{"user": clerk, "may": ["counter"]}, {"user": refunder, "may": ["refunds"]}]);
    let edit = json!({"event_id": event, "staff": staff});
    let (status, _) = grid.post("/v1/shows/edit", host(), edit).await;
    assert_eq!(status, StatusCode::OK);
    let held = hold(&grid, &event, buyer, &["A-2-1"]).await;
    let checkout = json!({"event_id": event, "hold_id": held["hold_id"]});
    grid.post("/v1/orders/check-out", buyer, checkout).await;
    choose(&grid, &await_order_stage(&grid, buyer, "open").await, "pay").await;
    let online = await_order_stage(&grid, buyer, "paid").await;
    let sale = |way| json!({"event_id": event, "wish": {"quantity": 2}, "way": way});
    let (_, sold) = grid.post("/v1/shows/counter", clerk, sale("cash")).await;

    let [online, here] = [&online, &sold["order"]]
        .map(|order| format!("/v1/events/{event}/orders/{}/pdf", text(&order["order_id"])));
    let ticket = text(&sold["order"]["tickets"][1]["ticket_id"]);
    for (who, path, expected) in [
        (clerk, &here, (200, 2)),
        (clerk, &format!("{here}?ticket_id={ticket}"), (200, 1)),
        (clerk, &online, (404, 0)),
        (host(), &online, (200, 1)),
        (host(), &format!("{online}?ticket_id={ticket}"), (404, 0)),
        (host(), &format!("{online}?ticket_id=first"), (400, 0)),
        (refunder, &here, (403, 0)),
    ] {
        assert_eq!(print(&grid, who, path).await, expected, "{who} {path}");
    }

    let gateway = grid.gateway.as_ref().expect("it runs");
    gateway.set_payments(PaymentSetup {
        needs_mail: true,
        ..PaymentSetup::default()
    });
    let (_, refused) = grid.post("/v1/shows/counter", clerk, sale("cash")).await;
    assert_eq!(refused["code"], "no_cash", "{refused}");
    let by_card = grid.post("/v1/shows/counter", clerk, sale("terminal"));
    assert_eq!(by_card.await.0, StatusCode::OK);
    grid.stop().await;
}
