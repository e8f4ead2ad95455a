//! The exporter's variables, its span names, and its handling of a collector's responses.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use axum::routing::post;
use flate2::read::GzDecoder;
use grid::jobs::Jobs;
use grid::trace::{HttpExchange, Span, SpanContext, Subject};
use grid_config::TracingSettings;
use hyper::body::Bytes;
use hyper::{HeaderMap, Response, StatusCode};
use serde_json::Value;

use super::collector::{Collector, Outcome};
use super::encoding::{self, Queued};
use super::exporter::{Exporter, JOB, retry_pause};
use super::options::{Options, Variables};

/// Nothing is sent to this endpoint.
const ENDPOINT: &str = "EXPORTER_OTLP_ENDPOINT=http://general.invalid/otlp";

/// Each variable is `NAME=value`, without the prefix `OTEL_`.
fn read(settings: &TracingSettings, variables: &[&str]) -> (Option<Options>, Vec<String>) {
    let variables = variables.iter().map(|text| {
        let (name, value) = text.split_once('=').expect("a value");
        (format!("OTEL_{name}"), value.to_owned())
    });
    Options::read(settings, "node-1", Variables::new(variables))
}

fn options(variables: &[&str]) -> Option<Options> {
    read(&TracingSettings::default(), variables).0
}

fn request_span(http: Option<HttpExchange>) -> Queued {
    let span = Span {
        context: SpanContext {
            trace_id: 1,
            span_id: 2,
        },
        parent_id: None,
        name: "gateway",
        start: Instant::now(),
        end: Instant::now(),
        subject: Subject::Request {
            call: "place_bid",
            error: None,
            is_fault: false,
        },
    };
    (span, http)
}

#[test]
fn variables_choose_the_endpoint_or_turn_tracing_off() {
    let url = |variable: &str| options(&[ENDPOINT, variable]).map(|options| options.url);
    assert_eq!(
        url("EXPORTER_OTLP_TRACES_ENDPOINT=").unwrap(),
        "http://general.invalid/otlp/v1/traces"
    );
    assert_eq!(
        url("EXPORTER_OTLP_TRACES_ENDPOINT=http://own.invalid/in").unwrap(),
        "http://own.invalid/in"
    );
    assert_eq!(url("SDK_DISABLED=TRUE"), None);
    assert_eq!(url("TRACES_EXPORTER=none"), None);
    assert!(options(&["SERVICE_NAME=shop"]).is_none());
}

#[test]
fn lists_are_percent_decoded_and_the_service_name_wins() {
    let options = options(&[
        ENDPOINT,
        "EXPORTER_OTLP_HEADERS=Authorization=Basic%20a+b==, x-team = a %C3%BC,",
        "RESOURCE_ATTRIBUTES=service.name=other,region=a%2Cb",
        "SERVICE_NAME=shop",
    ])
    .unwrap();
    let headers = options.read_headers().unwrap();
    assert_eq!(headers["authorization"], "Basic a+b==");
    assert_eq!(headers["x-team"].as_bytes(), "a ü".as_bytes());
    assert_eq!(options.resource["service.name"], "shop");
    assert_eq!(options.resource["region"], "a,b");
}

#[test]
fn an_unusable_variable_is_named_and_not_quoted() {
    for variable in [
        "EXPORTER_OTLP_HEADERS=hunter2",
        "EXPORTER_OTLP_TRACES_TIMEOUT=10s",
        "EXPORTER_OTLP_PROTOCOL=grpc",
        "BSP_MAX_QUEUE_SIZE=-1",
        "TRACES_SAMPLER=xray",
        "SERVICENAME=shop",
    ] {
        let (options, warnings) = read(&TracingSettings::default(), &[ENDPOINT, variable]);
        let (name, value) = variable.split_once('=').unwrap();
        assert!(options.is_some() && warnings.len() == 1, "{warnings:?}");
        assert!(
            warnings[0].contains(name) && !warnings[0].contains(value),
            "{warnings:?}"
        );
    }
}

#[test]
fn the_configured_collector_gets_no_other_collectors_key() {
    let settings = TracingSettings {
        otlp_url: Some("http://own.invalid".to_owned()),
        ..TracingSettings::default()
    };
    let headers = |variables: &[&str]| {
        read(&settings, variables)
            .0
            .unwrap()
            .read_headers()
            .unwrap()
            .len()
    };
    assert_eq!(headers(&["EXPORTER_OTLP_HEADERS=key=1"]), 1);
    assert_eq!(headers(&["EXPORTER_OTLP_HEADERS=key=1", ENDPOINT]), 0);
}

#[test]
fn server_spans_are_named_by_method_and_route_or_by_call() {
    let http = |method: &str, route: Option<&str>, status| {
        Some(HttpExchange {
            method: method.to_owned(),
            route: route.map(str::to_owned),
            status,
        })
    };
    for (exchange, name, is_error) in [
        (
            http("POST", Some("/v1/lots/{id}"), 409),
            "POST /v1/lots/{id}",
            false,
        ),
        (http("GET", None, 503), "GET", true),
        (http("BREW", None, 404), "HTTP", false),
        (None, "place_bid", false),
    ] {
        let body = encoding::request(&BTreeMap::new(), &[request_span(exchange)]);
        let body: Value = serde_json::from_str(&body).unwrap();
        let span = &body["resourceSpans"][0]["scopeSpans"][0]["spans"][0];
        assert_eq!(span["name"], name);
        assert_eq!(span["status"]["code"] == 2, is_error, "{span}");
    }
}

#[test]
fn responses_are_read_as_the_specification_says() {
    let collector = Collector::new(&options(&[ENDPOINT]).unwrap()).unwrap();
    let outcome = |status: u16, body: &str| {
        let response = Response::builder()
            .status(status)
            .header("retry-after", "7")
            .header("content-type", "text/html");
        collector.outcome(&response.body(Bytes::from(body.to_owned())).unwrap(), 5)
    };
    let partial = |fields: &str| outcome(200, &format!(r#"{{"partialSuccess":{{{fields}}}}}"#));
    assert_eq!(outcome(200, ""), Outcome::Accepted(String::new()));
    assert_eq!(partial(""), Outcome::Accepted(String::new()));
    assert_eq!(
        partial(r#""errorMessage":"old""#),
        Outcome::Accepted("old".to_owned())
    );
    assert!(matches!(
        partial(r#""rejectedSpans":"2""#),
        Outcome::Rejected { spans: 2, .. }
    ));
    assert!(matches!(
        partial(r#""rejectedSpans":99"#),
        Outcome::Rejected { spans: 5, .. }
    ));
    assert!(matches!(outcome(200, "<html>"), Outcome::Failed(_)));
    let retried: Vec<u16> = (200..600)
        .filter(|status| matches!(outcome(*status, ""), Outcome::Retryable { delay: Some(delay), .. } if delay.as_secs() == 7))
        .collect();
    assert_eq!(retried, [429, 502, 503, 504]);
}

#[test]
fn a_retry_waits_for_the_longer_of_the_backoff_and_retry_after() {
    let seconds =
        |attempt, requested| retry_pause(attempt, Some(Duration::from_secs(requested))).as_secs();
    assert_eq!(seconds(0, 30), 30);
    assert_eq!(seconds(0, 86_400), 3_600);
    assert!((4..=8).contains(&seconds(3, 0)));
}

#[tokio::test]
async fn the_job_reports_a_refused_key_and_rejected_spans_until_they_are_repaired() {
    let collect = async |headers: HeaderMap, body: Bytes| {
        let body = std::io::read_to_string(GzDecoder::new(&body[..])).unwrap();
        if headers["key"] != "renewed" {
            (
                StatusCode::UNAUTHORIZED,
                r#"{"message":"hunter2 has expired"}"#,
            )
        } else if body.matches("traceId").count() > 2 {
            (
                StatusCode::OK,
                r#"{"partialSuccess":{"rejectedSpans":"1","errorMessage":"over budget"}}"#,
            )
        } else {
            (StatusCode::OK, "{}")
        }
    };
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, "key: hunter2").unwrap();
    let settings = TracingSettings {
        otlp_url: Some(format!("http://{}", listener.local_addr().unwrap())),
        otlp_headers_file: Some(file.path().to_owned()),
        ..TracingSettings::default()
    };
    let routes = axum::Router::new().route("/v1/traces", post(collect));
    tokio::spawn(async { axum::serve(listener, routes).await });
    let (options, _) = read(&settings, &["EXPORTER_OTLP_COMPRESSION=gzip"]);
    let job = Jobs::default().register(&JOB);
    let mut exporter = Exporter::new(options.unwrap(), job.clone());
    let error = || job.status().problem.map(|problem| problem.error);
    let batch = [None, None, None].map(request_span);

    assert_eq!(exporter.export(&batch).await, 0);
    assert_eq!(
        error().unwrap(),
        "the collector answers 401 Unauthorized: … has expired"
    );
    std::fs::write(&file, "key: renewed").unwrap();
    assert_eq!(exporter.export(&batch).await, 2);
    assert_eq!(error().unwrap(), "the collector rejects spans: over budget");
    assert_eq!(exporter.export(&batch[..1]).await, 1);
    assert_eq!(error(), None);
}
