//! Exports spans to an OpenTelemetry collector, by OTLP/HTTP with the JSON encoding.
//!
//! Requests never wait for the collector: spans go through a bounded queue, and are dropped and counted when it is full.

use std::time::{Duration, Instant, SystemTime};

use anyhow::Context as _;
use cli_shared::failure::Failure;
use grid::trace::{self, Span, Subject};
use grid_config::TracingSettings;
use http_client::{BoundedClient, Limits};
use hyper::header::{CONTENT_TYPE, HeaderMap, HeaderName, HeaderValue};
use hyper::{Request, Uri};
use metrics::counter;
use serde_json::{Value, json};
use tokio::sync::mpsc;

/// A span has a fixed size of about 130 bytes.
const QUEUE_SPANS_MAX: usize = 8_192;
const BATCH_SPANS_MAX: usize = 1_024;
/// How long a batch collects spans, unless it is full.
const BATCH_PAUSE: Duration = Duration::from_millis(500);
/// The pauses before the retries of a batch.
const RETRY_PAUSES: [Duration; 2] = [Duration::from_secs(1), Duration::from_secs(4)];
const TRACES_PATH: &str = "/v1/traces";

// Values of OTLP's enums `SpanKind` and `StatusCode`.
const KIND_INTERNAL: u8 = 1;
const KIND_SERVER: u8 = 2;
const STATUS_ERROR: u8 = 2;

struct Exporter {
    client: BoundedClient,
    url: Uri,
    headers: HeaderMap,
    resource: Value,
}

/// Turns tracing on if a collector is configured. `instance` names this process, such as `node-2`.
///
/// # Errors
/// [`Failure::Usage`] if the URL or the file of headers is unusable.
pub(crate) fn install(settings: &TracingSettings, instance: &str) -> Result<(), Failure> {
    let Some(url) = &settings.otlp_url else {
        return Ok(());
    };
    let exporter = Exporter::new(url, settings, instance)
        .map_err(|error| Failure::Usage(format!("tracing cannot start: {error:#}")))?;
    let (queue, spans) = mpsc::channel(QUEUE_SPANS_MAX);
    trace::install(move |span| {
        if queue.try_send(span).is_err() {
            count("dropped", 1);
        }
    });
    tokio::spawn(exporter.run(spans));
    Ok(())
}

fn count(outcome: &'static str, spans: usize) {
    counter!("grid_spans_total", "outcome" => outcome).increment(spans as u64);
}

fn endpoint(url: &str) -> anyhow::Result<Uri> {
    let (base, query) = url.split_at(url.find('?').unwrap_or(url.len()));
    let base = base.trim_end_matches('/');
    let base = base.strip_suffix(TRACES_PATH).unwrap_or(base);
    format!("{base}{TRACES_PATH}{query}")
        .parse()
        .context("tracing.otlp_url")
}

/// Parses lines of `Name: value`. Errors do not quote the text, which holds secrets.
fn headers(text: &str) -> anyhow::Result<HeaderMap> {
    let header = |line: &str| {
        let (name, value) = line.split_once(':')?;
        let name = HeaderName::try_from(name.trim()).ok()?;
        Some((name, HeaderValue::try_from(value.trim()).ok()?))
    };
    let lines = text
        .trim_start_matches('\u{feff}')
        .lines()
        .map(str::trim)
        .zip(1..);
    lines
        .filter(|(line, _)| !line.is_empty() && !line.starts_with('#'))
        .map(|(line, number)| {
            header(line).with_context(|| format!("line {number} is not of the form `Name: value`"))
        })
        .collect()
}

impl Exporter {
    fn new(url: &str, settings: &TracingSettings, instance: &str) -> anyhow::Result<Self> {
        let mut headers = match &settings.otlp_headers_file {
            Some(file) => std::fs::read_to_string(file)
                .map_err(anyhow::Error::from)
                .and_then(|text| headers(&text))
                .with_context(|| file.display().to_string())?,
            None => HeaderMap::new(),
        };
        headers.insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
        let attributes = [
            text("service.name", "spacegrid"),
            text("service.version", env!("CARGO_PKG_VERSION")),
            text("service.instance.id", instance),
        ];
        Ok(Self {
            client: BoundedClient::new(url, None, Limits::default())?,
            url: endpoint(url)?,
            headers,
            resource: json!({"attributes": attributes}),
        })
    }

    async fn run(self, mut spans: mpsc::Receiver<Span>) {
        let (mut batch, mut is_failing) = (Vec::new(), false);
        while spans.recv_many(&mut batch, BATCH_SPANS_MAX).await > 0 {
            if batch.len() < BATCH_SPANS_MAX {
                tokio::time::sleep(BATCH_PAUSE).await;
                let room = BATCH_SPANS_MAX - batch.len();
                batch.extend(std::iter::from_fn(|| spans.try_recv().ok()).take(room));
            }
            let result = self.export(&batch).await;
            count(
                if result.is_ok() {
                    "exported"
                } else {
                    "dropped"
                },
                batch.len(),
            );
            match &result {
                Err(error) if !is_failing => {
                    tracing::warn!("spans are dropped; check tracing.otlp_url: {error:#}")
                }
                Ok(()) if is_failing => tracing::info!("spans are exported again"),
                _ => {}
            }
            is_failing = result.is_err();
            batch.clear();
        }
    }

    async fn export(&self, batch: &[Span]) -> anyhow::Result<()> {
        let now = (Instant::now(), SystemTime::now());
        let spans: Vec<Value> = batch.iter().map(|span| encode(span, now)).collect();
        let scope = json!({"scope": {"name": "spacegrid"}, "spans": spans});
        let body = json!({"resourceSpans": [{"resource": self.resource, "scopeSpans": [scope]}]})
            .to_string();
        let mut pauses = RETRY_PAUSES.into_iter();
        loop {
            let mut request = Request::post(&self.url).body(body.clone().into())?;
            request.headers_mut().clone_from(&self.headers);
            let response = self.client.send(request).await;
            let (error, is_retryable) = match response.map(|response| response.status()) {
                Ok(status) if status.is_success() => return Ok(()),
                Ok(status) => (
                    anyhow::anyhow!("the collector answers {status}"),
                    matches!(status.as_u16(), 429 | 502..=504),
                ),
                Err(error) => (error.into(), true),
            };
            tokio::time::sleep(pauses.next().filter(|_| is_retryable).ok_or(error)?).await;
        }
    }
}

fn text(key: &str, value: &str) -> Value {
    json!({"key": key, "value": {"stringValue": value}})
}

/// OTLP writes 64-bit integers as strings.
fn number(key: &str, value: u64) -> Value {
    json!({"key": key, "value": {"intValue": value.to_string()}})
}

fn encode(span: &Span, (now, wall): (Instant, SystemTime)) -> Value {
    let since_epoch = wall
        .duration_since(SystemTime::UNIX_EPOCH)
        .unwrap_or_default();
    let nanos = |at: Instant| {
        since_epoch
            .saturating_sub(now.saturating_duration_since(at))
            .as_nanos()
            .to_string()
    };
    let mut encoded = json!({
        "traceId": format!("{:032x}", span.context.trace_id),
        "spanId": format!("{:016x}", span.context.span_id),
        "name": span.name,
        "kind": KIND_INTERNAL,
        "startTimeUnixNano": nanos(span.start),
        "endTimeUnixNano": nanos(span.end.max(span.start)),
    });
    if let Some(parent) = span.parent_id {
        encoded["parentSpanId"] = format!("{parent:016x}").into();
    }
    let (always, optional) = match span.subject {
        Subject::Request {
            call,
            error,
            is_fault,
        } => {
            encoded["kind"] = KIND_SERVER.into();
            if is_fault {
                encoded["status"] = json!({"code": STATUS_ERROR});
            }
            (
                text("spacegrid.call", call),
                error.map(|code| text("error.type", code)),
            )
        }
        Subject::Command { partition, index } => (
            number("spacegrid.partition", partition.0.into()),
            index.map(|index| number("spacegrid.log_index", index)),
        ),
    };
    encoded["attributes"] = [always].into_iter().chain(optional).collect();
    encoded
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_path_is_added_once() {
        for url in [
            "http://c:4318",
            "http://c:4318/",
            "http://c:4318/v1/traces",
            "http://c:4318/v1/traces/",
        ] {
            assert_eq!(endpoint(url).expect(url), "http://c:4318/v1/traces");
        }
        assert_eq!(
            endpoint("https://c/otlp?a=/").expect("valid"),
            "https://c/otlp/v1/traces?a=/"
        );
    }

    #[test]
    fn headers_are_read_as_editors_save_them() {
        let read =
            headers("\u{feff}# keys\r\nAuthorization: Basic YTpi==\r\n\r\n X-Team :a:b \r\n")
                .expect("valid");
        assert_eq!(read["authorization"], "Basic YTpi==");
        assert_eq!(read["x-team"], "a:b");
        let error = headers("a: b\napi-key=secret").expect_err("no colon");
        assert_eq!(error.to_string(), "line 2 is not of the form `Name: value`");
    }
}
