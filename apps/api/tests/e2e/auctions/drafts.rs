//! A draft of a sale is visible only to its staff, by every query, topic, list and preview.

use app_api::CALLS;
use reqwest::{Method, StatusCode};
use serde_json::{Value, json};
use uuid::Uuid;

use crate::harness::{Grid, in_hours, person, text};
use crate::payments::wallets::euros;

const LISTS: [&str; 4] = [
    "/v1/saleroom/sales",
    "/v1/saleroom/sales?own=true",
    "/v1/saleroom/all-mine",
    "/v1/saleroom/find?q=heirloom",
];

/// The responses of all queries that take a sale.
async fn responses(
    grid: &Grid,
    sale_id: &str,
    user: Uuid,
) -> Vec<(&'static str, StatusCode, Value)> {
    let mut all = Vec::new();
    for call in CALLS.iter().filter(|call| !call.is_command()) {
        let schema = call.request_schema().unwrap_or_default();
        if !schema["properties"]["sale_id"].is_object() {
            continue;
        }
        let required = schema["required"].as_array().into_iter().flatten();
        let others = required.filter(|field| *field != "sale_id");
        let others: Vec<_> = others.map(|field| format!("&{}=1", text(field))).collect();
        let path = format!("{}?sale_id={sale_id}{}", call.path, others.concat());
        let (status, body) = grid.call(Method::GET, &path, Some(user), &[], None).await;
        all.push((call.path, status, body));
    }
    all
}

/// The lists and pages that mention a sale.
async fn mentions(grid: &Grid, sale_id: &str, user: Uuid) -> Vec<String> {
    let mut found = Vec::new();
    for path in LISTS {
        let (status, body) = grid.call(Method::GET, path, Some(user), &[], None).await;
        assert_eq!(status, StatusCode::OK, "{path}: {body}");
        found.extend(body.to_string().contains(sale_id).then(|| path.to_owned()));
    }
    for (path, sign) in [
        (format!("/catalogue/{sale_id}"), "Secret estate"),
        (format!("/catalogue/{sale_id}?lot=1"), "Heirloom"),
        ("/sitemap.xml".to_owned(), sale_id),
    ] {
        // Pages are cached by host name, so a new name gets a new page.
        let request = grid.http.get(grid.url(&path));
        let page = request.header("host", format!("localhost:{}", user.as_u128() % 65_536));
        let page = page.send().await.expect("a page").text().await;
        found.extend(page.expect("text").contains(sign).then_some(path));
    }
    found
}

#[tokio::test]
async fn a_draft_of_a_sale_looks_like_no_sale_to_all_but_its_staff() {
    let grid = Grid::start().await;
    let (host, seller, stranger) = (person(1), person(2), person(3));
    let terms = json!({"terms": {
        "title": "Secret estate", "currency": "EUR", "first_end": in_hours(48), "issuer": {"name": "Hall", "address": "Here"},
    }});
    let sale_id = text(&grid.post("/v1/saleroom/create", host, terms).await.1["sale_id"]);
    let lot = json!({"label": "1", "title": "Heirloom", "start": euros("10.00"), "seller": seller});
    let lots = json!({"sale_id": sale_id, "lots": [lot]});
    let (status, body) = grid.post("/v1/saleroom/set-lots", host, lots).await;
    assert_eq!(status, StatusCode::OK, "{body}");

    let subscribe = json!({"type": "subscribe", "topic": "saleroom", "topic_id": sale_id});
    let of_no_sale = responses(&grid, &Uuid::max().to_string(), stranger).await;
    assert!(of_no_sale.len() >= 15, "{of_no_sale:?}");
    assert_ne!(responses(&grid, &sale_id, host).await, of_no_sale);
    assert_eq!(mentions(&grid, &sale_id, host).await, [LISTS[1]]);
    for user in [seller, stranger] {
        let of_draft = responses(&grid, &sale_id, user).await;
        for (draft, none) in of_draft.iter().zip(&of_no_sale) {
            assert_eq!(
                (draft.0, draft.1, &draft.2["detail"]),
                (none.0, none.1, &none.2["detail"])
            );
            assert!(!draft.2.to_string().contains("Heirloom"), "{draft:?}");
        }
        assert_eq!(mentions(&grid, &sale_id, user).await, [""; 0]);
        let mut client = grid.connect(user).await;
        client.expect_error(subscribe.clone(), "not_found").await;
    }

    let which = json!({ "sale_id": sale_id });
    grid.post("/v1/saleroom/publish", host, which).await;
    let mut client = grid.connect(stranger).await;
    assert_eq!(client.request(subscribe).await["type"], "snapshot");
    let found = mentions(&grid, &sale_id, person(4)).await;
    for path in [LISTS[0], LISTS[3], "/sitemap.xml"] {
        assert!(found.iter().any(|known| known == path), "{found:?}");
    }
    grid.stop().await;
}
