//! The steps of the archiving and restore tests that concern sales with lots and support requests. They share those grids to save time.

use jiff::{SignedDuration, Timestamp};
use reqwest::Method;
use serde_json::{Value, json};
use sqlx::PgConnection;

use super::archiving::{await_list_len, read, request_as_buyer};
use crate::support::browser::{Browser, chromium};
use crate::support::{Grid, person, text, wait_for};

const HOST: u128 = 9;
const LEAD: u128 = 2;

fn party() -> Value {
    json!({"name": "Ann Lee", "address": "1 High Street"})
}

async fn draft(grid: &Grid) -> String {
    let end = Timestamp::now() + SignedDuration::from_hours(1);
    let terms = json!({"title": "Estate", "currency": "EUR", "first_end": end, "issuer": party()});
    let created = grid
        .post("/v1/saleroom/create", person(HOST), json!({"terms": terms}))
        .await;
    text(&created["sale_id"]).to_owned()
}

/// A sale whose only lot is sold to the first user. A live lot closes at once, and a timed one may be extended on a slow machine.
pub(super) async fn ended_sale(grid: &Grid) -> String {
    let sale_id = draft(grid).await;
    let price = json!({"amount": "12.00", "currency": "EUR"});
    let lot = json!({"label": "1", "title": "Meißen vase", "start": price, "closing": "live"});
    for (who, route, mut body) in [
        (HOST, "set-lots", json!({"lots": [lot]})),
        (HOST, "publish", json!({})),
        (1, "register", json!({"billing": party()})),
        (1, "bid", json!({"lot": 1, "maximum": price})),
    ] {
        body["sale_id"] = json!(sale_id);
        grid.post(&format!("/v1/saleroom/{route}"), person(who), body)
            .await;
    }
    let mut step = json!(0);
    for action in ["open", "sell", "end_sale"] {
        let body = json!({"sale_id": sale_id, "step": step, "action": action});
        step = grid.post("/v1/saleroom/run-ring", person(HOST), body).await["step"].clone();
    }
    sale_id
}

fn as_manager(grid: &Grid, call: &str, body: &Value) -> Value {
    grid.run(&["call", call, "--with", &body.to_string()])
        .done()
}

async fn pay(grid: &Grid, sale_id: &str) {
    let own = format!("/v1/saleroom/mine?sale_id={sale_id}");
    let due = wait_for("the invoice", async || {
        grid.get(&own, person(1))
            .await
            .pointer("/invoices/0/due")
            .cloned()
    })
    .await;
    let unpaid = grid.run(&["sale", "archive", sale_id]).json;
    assert!(
        text(&unpaid["staying"][0]["reason"]).starts_with("an invoice is open"),
        "{unpaid}"
    );
    as_manager(
        grid,
        "record_payment",
        &json!({"sale_id": sale_id, "number": 1, "amount": due, "method": "bank_transfer"}),
    );
}

/// Archives the sale, a discarded draft and the invoice of an archived auction. Leaves the sale reloaded.
pub(super) async fn archive_sales(grid: &Grid, sale_id: &str, auction_id: &str) {
    let discard = json!({"sale_id": draft(grid).await});
    grid.post("/v1/saleroom/cancel", person(HOST), discard)
        .await;
    as_manager(
        grid,
        "invoice_auction",
        &json!({"auction_id": auction_id, "issuer": party()}),
    );
    grid.run(&["auction", "archive", auction_id]).done();
    pay(grid, sale_id).await;
    pay(grid, auction_id).await;
    let paths = [
        format!("/v1/saleroom/catalogue?sale_id={sale_id}"),
        format!("/v1/invoice?sale_id={sale_id}&number=1"),
        format!("/v1/invoice?sale_id={auction_id}&number=1"),
        format!("/v1/saleroom/find?ended=true&sale_id={sale_id}"),
    ];
    let before = read(grid, &paths).await;
    let own = grid.get("/v1/saleroom/all-mine", person(1)).await;
    assert_eq!(
        grid.run(&["sale", "archive", "--all"]).done(),
        json!({"archived": 3, "staying": []})
    );
    assert_eq!(grid.run(&["verify"]).done()["ok"], true);
    assert_eq!(read(grid, &paths).await, before);
    assert_eq!(grid.get("/v1/me/archive/sales", person(1)).await, own);
    let found = grid
        .get("/v1/saleroom/find?ended=true&q=meissen", person(1))
        .await;
    assert_eq!(
        (&found["total"], &found["lots"]),
        (&json!(1), &before[3]["lots"])
    );
    await_list_len(grid, "/v1/archive/sales", 1).await;
    await_list_len(grid, "/v1/archive/sales?own=true", 0).await;
    let hosted = grid.get("/v1/archive/sales?own=true", person(HOST)).await;
    assert_eq!(hosted, json!({"items": [before[0]["sale"]]}));
    let first = as_manager(grid, "archived_sales", &json!({"own": true, "limit": 1}));
    let rest = as_manager(
        grid,
        "archived_sales",
        &json!({"own": true, "after": first["next"]}),
    );
    assert_eq!(
        (text(&first["items"][0]["sale_id"]), rest),
        (auction_id, hosted)
    );

    let note = async |tracking: &str| {
        let body = json!({"sale_id": sale_id, "number": 1, "tracking": tracking});
        grid.post("/v1/invoices/note", person(HOST), body).await;
        await_list_len(grid, "/v1/archive/sales", 0).await;
    };
    note("first").await;
    grid.run(&["sale", "archive", sale_id]).done();
    await_list_len(grid, "/v1/archive/sales", 1).await;
    assert_eq!(
        grid.get(&paths[1], person(1)).await["tracking"],
        "first",
        "from the newer pack"
    );
    note("second").await;
}

/// Archives a block in two steps, and erases a client who has texts in it. Leaves the block archived in its third pack.
pub(super) async fn archive_requests(grid: &Grid) {
    let closed = async |client| {
        let question = json!({"subject": "Parking", "text": "Is there a car park?"});
        let id = grid
            .post("/v1/requests/file", person(client), question)
            .await["request_id"]
            .clone();
        grid.post(
            "/v1/requests/status",
            person(LEAD),
            json!({"request_id": id, "status": "closed"}),
        )
        .await;
        text(&id).to_owned()
    };
    let archive = || {
        assert_eq!(
            grid.run(&["desk", "archive", "--all"]).done()["archived"],
            1
        )
    };
    let request_id = closed(1).await;
    let path = [format!("/v1/request?request_id={request_id}")];
    let (before, list) = (
        read(grid, &path).await,
        grid.get("/v1/desk/requests", person(LEAD)).await,
    );
    archive();
    assert_eq!(read(grid, &path).await, before);
    assert_eq!(grid.get("/v1/desk/requests", person(LEAD)).await, list);
    let late = json!({"request_id": request_id, "text": "Hello?"});
    let (_, rejected) = request_as_buyer(grid, Method::POST, "/v1/requests/write", late).await;
    assert_eq!(rejected["code"], "request_ended");

    let of_erased = format!("/v1/request?request_id={}", closed(3).await);
    assert_eq!(grid.run(&["verify"]).done()["ok"], true);
    let own = grid.get("/v1/me/archive/requests", person(1)).await;
    assert_eq!(own["requests"], json!([before[0]["request"]]));
    archive();
    grid.post("/v1/person/forget", person(3), json!({})).await;
    wait_for("the texts are erased", async || {
        (grid.get(&of_erased, person(LEAD)).await["subject"] == "").then_some(())
    })
    .await;
    archive();
}

/// Expects the archived invoice and request that the steps above leave.
pub(super) async fn check_pages(grid: &Grid) {
    let Some(program) = chromium() else {
        return;
    };
    let browser = Browser::start(&program);
    let mut page = browser.page(grid.gateway(0), (390, 844)).await;
    let visitor = json!({"id": person(1), "name": ""});
    for (path, list, row) in [
        ("/bids", "past-invoices", "Clock"),
        ("/requests", "requests", "Parking"),
        ("/selling?manager", "running-sales", "Clock"),
    ] {
        page.eval(&format!(
            "localStorage.setItem('spacegrid.visitor', '{visitor}'); location.assign('{path}')"
        ))
        .await;
        page.until(&format!(
            "document.getElementById('{list}') && !document.getElementById('show-archived').hidden"
        ))
        .await;
        page.eval("document.getElementById('show-archived').click()")
            .await;
        page.until(&format!(
            "document.getElementById('{list}').textContent.includes('{row}')"
        ))
        .await;
    }
    page.assert_clean();
}

/// Expects that the test has backdated all packs. Only the replaced packs of requests may be deleted.
pub(super) async fn check_archiving_by_age(grid: &Grid, sql: &mut PgConnection) {
    await_list_len(grid, "/v1/archive/sales", 1).await;
    wait_for("replaced packs of requests are deleted", async || {
        let counts = sqlx::query_as(
            "SELECT count(*) FILTER (WHERE kind = 'requests'), count(*) FILTER (WHERE kind = 'sale'),
                    (SELECT count(*) FROM pack_holdings WHERE kind = 'requests')
             FROM packs JOIN archived USING (entity)",
        );
        (counts.fetch_one(&mut *sql).await.ok() == Some((1_i64, 5_i64, 2_i64))).then_some(())
    })
    .await;
}

/// An archived sale and an archived request, which must survive a restore.
pub(super) struct Archived {
    sale_id: String,
    request_id: Value,
}

impl Archived {
    pub(super) async fn create(grid: &Grid) -> Self {
        let sale_id = ended_sale(grid).await;
        pay(grid, &sale_id).await;
        grid.run(&["sale", "archive", &sale_id]).done();
        let question = json!({"subject": "Parking", "text": "Is there a car park?"});
        let filed = grid.post("/v1/requests/file", person(1), question).await;
        let request_id = filed["request_id"].clone();
        grid.post(
            "/v1/requests/cancel",
            person(1),
            json!({"request_id": request_id}),
        )
        .await;
        assert_eq!(
            grid.run(&["desk", "archive", text(&filed["desk_id"])])
                .done()["archived"],
            1
        );
        Self {
            sale_id,
            request_id,
        }
    }

    /// Reads both and reloads them. A retried credit note is issued once.
    pub(super) async fn read_and_change(&self, grid: &Grid) {
        let request = as_manager(grid, "request", &json!({"request_id": self.request_id}));
        assert_eq!(request["subject"], "Parking");
        as_manager(
            grid,
            "mark_read",
            &json!({"request_id": self.request_id, "upto": 1}),
        );
        let invoice = json!({"sale_id": self.sale_id, "number": 1});
        assert_eq!(as_manager(grid, "invoice", &invoice)["billing"], party());
        let credit = [
            "call",
            "credit_invoice",
            "--with",
            &invoice.to_string(),
            "--key",
            "credit",
        ];
        assert_eq!(grid.run(&credit).done(), grid.run(&credit).done());
    }
}
