//! A gateway's work follows its clients' interest: filtered feeds, batched lists, cached pages, and sampled traces.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};

use axum::routing::post;
use reqwest::Method;
use serde_json::{Value, json};

use crate::operations::metrics::Scrape;
use crate::support::{Grid, jobs, person, text, wait_for};

const TRACE_ID: &str = "0af7651916cd43dd8448eb211c80319c";
const PARENT_ID: &str = "b7ad6b7169203331";

type Spans = Arc<Mutex<Vec<Value>>>;

static COLLECTOR_REFUSES: AtomicBool = AtomicBool::new(false);

/// Starts an OTLP collector, which answers its first request with 503.
async fn collector() -> (String, Spans) {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0")
        .await
        .expect("a port");
    let url = format!("http://{}", listener.local_addr().expect("bound"));
    let (spans, first) = (Spans::default(), Arc::new(Mutex::new(Some(()))));
    let collected = Arc::clone(&spans);
    let collect = async move |body: String| {
        if COLLECTOR_REFUSES.load(Ordering::Relaxed) {
            return axum::http::StatusCode::UNAUTHORIZED;
        }
        if first.lock().expect("unpoisoned").take().is_some() {
            return axum::http::StatusCode::SERVICE_UNAVAILABLE;
        }
        let body: Value = serde_json::from_str(&body).expect("JSON");
        let batch = body["resourceSpans"][0]["scopeSpans"][0]["spans"]
            .as_array()
            .expect("spans");
        collected
            .lock()
            .expect("unpoisoned")
            .extend(batch.iter().cloned());
        axum::http::StatusCode::OK
    };
    let routes = axum::Router::new().route("/v1/traces", post(collect));
    tokio::spawn(async { axum::serve(listener, routes).await });
    (url, spans)
}

async fn count(gateway: &str, metric: &str) -> f64 {
    Scrape::of(gateway).await.value(metric)
}

async fn count_on_nodes(grid: &Grid, metric: &str) -> f64 {
    let mut sum = 0.0;
    for place in 0..3 {
        sum += count(grid.gateway(place), metric).await;
    }
    sum
}

fn auction(grid: &Grid) -> String {
    let created = grid
        .run(&["auction", "create", "Clock", "--starting-price", "10.00"])
        .done();
    text(&created["auction_id"]).to_owned()
}

async fn bid(grid: &Grid, auction_id: &str, amount: u32) {
    let body = json!({"amount": format!("{amount}.00")});
    grid.post(
        &format!("/v1/auctions/{auction_id}/bids"),
        person(u128::from(amount % 20)),
        body,
    )
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_gateway_receives_queries_and_traces_only_as_much_as_its_clients_need() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let (otlp_url, spans) = collector().await;
    let environment = [
        ("OTEL_EXPORTER_OTLP_ENDPOINT", otlp_url.as_str()),
        ("OTEL_TRACES_SAMPLER", "parentbased_always_off"),
        ("SPACEGRID_GATEWAY__GATEWAYS_PER_TOPIC", "1"),
    ];
    let grid = Grid::up_with_env(folder.path(), &["--gateways=1"], &environment);
    let auctions: Vec<String> = (0..5).map(|_| auction(&grid)).collect();
    feeds_are_filtered(&grid, &auctions).await;
    lists_are_batched(&grid).await;
    pages_are_cached(&grid).await;
    a_request_is_traced(&grid, &auctions[0], &spans).await;
    the_doctor_reports_a_collector_that_refuses_spans(&grid).await;
    grid.stop().await;
}

async fn feeds_are_filtered(grid: &Grid, auctions: &[String]) {
    let gateway = grid.gateway_process(0);
    let received = async || count(gateway, "gateway_feed_changes_total").await;
    // Of five auctions in four partitions, two share one.
    let layout = grid_core::SlotLayout::new(4).expect("valid");
    let partition = |id: &String| layout.partition_of(id.parse().expect("a UUID"));
    let mut first_in = BTreeMap::new();
    let pair = auctions
        .iter()
        .find_map(|id| Some((first_in.insert(partition(id), id)?, id)));
    let (watched, other) = pair.expect("two in one partition");
    bid(grid, other, 10).await;
    let mut client = Grid::connect_at(gateway, person(5)).await;
    client
        .send(&json!({"type": "subscribe", "id": 1, "auction_id": watched}))
        .await;
    client.next_of_type("snapshot").await;
    for number in 2..22 {
        bid(grid, other, number * 101).await;
    }
    bid(grid, watched, 10).await;
    assert_eq!(
        client.next_of_type("bid_placed").await["data"]["amount"]["amount"],
        "10.00"
    );
    assert_eq!(received().await, 1.0, "only the watched auction's bid");

    let path = format!("/v1/route?auction_id={watched}");
    wait_for("all gateways steer to the same one", async || {
        let mut firsts = Vec::new();
        for place in [0, 1, 2, 0, 1, 2] {
            firsts.push(
                grid.call(place, Method::GET, &path, person(1), json!({}))
                    .await
                    .1["gateways"][0]
                    .take(),
            );
        }
        firsts
            .iter()
            .all(|first| first.is_object() && *first == firsts[0])
            .then_some(())
    })
    .await;
}

async fn lists_are_batched(grid: &Grid) {
    // A partition whose leader has just changed is asked again alone.
    wait_for("a list costs at most one request a node", async || {
        let before = count_on_nodes(grid, "grid_query_batches_total").await;
        let (status, bids) = grid
            .call_at(
                grid.gateway_process(0),
                Method::GET,
                "/v1/me/bids",
                person(10),
                json!({}),
            )
            .await;
        assert_eq!(
            (status, bids["items"].as_array().map(Vec::len)),
            (200, Some(3)),
            "{bids}"
        );
        let batches = count_on_nodes(grid, "grid_query_batches_total").await - before;
        (1.0..=3.0).contains(&batches).then_some(())
    })
    .await;
}

async fn pages_are_cached(grid: &Grid) {
    let gateway = grid.gateway_process(0);
    let find = async |query: &str| {
        grid.call_at(
            gateway,
            Method::GET,
            &format!("/v1/saleroom/find?{query}"),
            person(1),
            json!({}),
        )
        .await
    };
    let latest = find("q=clock").await;
    assert_eq!(
        (
            latest.1["total"].as_u64(),
            count(gateway, "gateway_cache_hits_total").await
        ),
        (Some(5), 0.0)
    );
    wait_for("a page comes from the cache", async || {
        assert_eq!(find("q=clock&read=stale").await, latest);
        (count(gateway, "gateway_cache_hits_total").await > 0.0).then_some(())
    })
    .await;
    auction(grid);
    assert_eq!(find("q=clock&read=latest").await.1["total"], 6);
    wait_for("the cached page expires", async || {
        (find("q=clock&read=stale").await.1["total"] == 6).then_some(())
    })
    .await;
    assert_eq!(find("read=old").await.0, 400);
}

async fn the_doctor_reports_a_collector_that_refuses_spans(grid: &Grid) {
    let send_traced = async || {
        let request = http_client::plain()
            .get(format!("{}/v1/auctions", grid.gateway(0)))
            .header("traceparent", format!("00-{TRACE_ID}-{PARENT_ID}-01"));
        request.send().await.expect("a response");
    };
    COLLECTOR_REFUSES.store(true, Ordering::Relaxed);
    send_traced().await;
    let finding = jobs::await_failing(|arguments| grid.run(arguments), "tracing").await;
    assert!(text(&finding["action"]).contains("otlp_url"), "{finding}");
    COLLECTOR_REFUSES.store(false, Ordering::Relaxed);
    send_traced().await;
    jobs::await_repaired(|arguments| grid.run(arguments), "tracing").await;
}

async fn a_request_is_traced(grid: &Grid, auction_id: &str, spans: &Spans) {
    let request = http_client::plain()
        .post(format!(
            "{}/v1/auctions/{auction_id}/bids",
            grid.gateway_process(0)
        ))
        .header("x-user-id", person(77).to_string())
        .header("traceparent", format!("00-{TRACE_ID}-{PARENT_ID}-01"))
        .json(&json!({"amount": "9000.00"}));
    assert_eq!(request.send().await.expect("a response").status(), 201);
    let route = "POST /v1/auctions/{id}/bids";
    let names = [route, "queue", "replication", "apply", "pump"];
    let names = &names[..4 + usize::from(grid.has_database())];
    let spans = wait_for("every stage has a span", async || {
        let spans = spans.lock().expect("unpoisoned");
        assert!(
            spans.iter().all(|span| span["traceId"] == TRACE_ID),
            "an unsampled request was traced: {spans:?}"
        );
        let find = |name: &&str| spans.iter().find(|span| span["name"] == *name).cloned();
        names.iter().map(find).collect::<Option<Vec<Value>>>()
    })
    .await;
    assert_eq!(spans[0]["parentSpanId"], PARENT_ID);
    assert_eq!(
        spans[0]["attributes"][0]["value"]["stringValue"],
        "place_bid"
    );
    assert!(
        spans[1..]
            .iter()
            .all(|span| span["parentSpanId"] == spans[0]["spanId"]),
        "{spans:?}"
    );
}
