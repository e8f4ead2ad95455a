//! One request to the collector, and the meaning of its response under the OTLP specification.

use std::fmt::Display;
use std::io::Write as _;
use std::time::Duration;

use anyhow::Context as _;
use flate2::Compression;
use flate2::write::GzEncoder;
use http_client::{BoundedClient, Limits, SendError};
use hyper::body::Bytes;
use hyper::header::{CONTENT_ENCODING, CONTENT_TYPE, HeaderMap, HeaderValue, USER_AGENT};
use hyper::{Request, Response, Uri};
use serde_json::Value;

use super::options::Options;

/// A longer message of the collector is truncated.
const MESSAGE_CHARS_MAX: usize = 200;
/// Shorter words of a header, such as `Basic`, are not treated as secrets.
const SECRET_BYTES_MIN: usize = 6;

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Outcome {
    /// With the collector's warning, which is usually empty.
    Accepted(String),
    /// The collector objects to this many of the spans. They must not be sent again.
    Rejected { spans: usize, error: String },
    /// The request may be repeated, after the delay if the collector names one.
    Retryable {
        delay: Option<Duration>,
        error: String,
    },
    /// The request must not be repeated.
    Failed(String),
}

impl Outcome {
    pub(super) fn failed(error: impl Display) -> Self {
        Self::Failed(format!("{error:#}"))
    }
}

pub(super) struct Collector {
    client: BoundedClient,
    url: Uri,
    headers: HeaderMap,
    is_compressed: bool,
}

impl Collector {
    /// Reads the headers and the certificates.
    pub(super) fn new(options: &Options) -> anyhow::Result<Self> {
        let url = options.url.parse::<Uri>().ok();
        let url = url.filter(|url| matches!(url.scheme_str(), Some("http" | "https")));
        let url = url.context("tracing.otlp_url or OTEL_EXPORTER_OTLP_ENDPOINT must be a URL such as http://127.0.0.1:4318")?;
        let limits = Limits {
            timeout: options.timeout,
            ..Limits::default()
        };
        let ca_file = options.ca_file.as_deref();
        let client = match (&options.certificate_file, &options.key_file) {
            _ if url.scheme_str() == Some("http") => {
                BoundedClient::new(&options.url, None, limits)?
            }
            (None, None) => BoundedClient::new(&options.url, ca_file, limits)?,
            (Some(certificate), Some(key)) => {
                BoundedClient::with_certificate(certificate, key, ca_file, limits)?
            }
            _ => anyhow::bail!(
                "set OTEL_EXPORTER_OTLP_CLIENT_CERTIFICATE and OTEL_EXPORTER_OTLP_CLIENT_KEY together"
            ),
        };
        Ok(Self {
            client,
            url,
            headers: options.read_headers()?,
            is_compressed: options.is_compressed,
        })
    }

    fn request(&self, json: &str) -> anyhow::Result<Request<Bytes>> {
        let mut headers = self.headers.clone();
        headers.insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
        if let Ok(agent) = HeaderValue::try_from(format!("spacegrid/{}", grid::program_version())) {
            headers.entry(USER_AGENT).or_insert(agent);
        }
        let body = if self.is_compressed {
            headers.insert(CONTENT_ENCODING, HeaderValue::from_static("gzip"));
            let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
            encoder.write_all(json.as_bytes())?;
            encoder.finish()?
        } else {
            json.as_bytes().to_vec()
        };
        let mut request = Request::post(&self.url).body(Bytes::from(body))?;
        *request.headers_mut() = headers;
        Ok(request)
    }

    /// Sends a request with this many spans.
    pub(super) async fn send(&self, json: &str, spans: usize) -> Outcome {
        let request = match self.request(json) {
            Ok(request) => request,
            Err(error) => return Outcome::failed(error),
        };
        match self.client.send(request).await {
            Ok(response) => self.outcome(&response, spans),
            Err(error @ SendError::TooLong(_)) => Outcome::failed(error),
            Err(error) => Outcome::Retryable {
                delay: None,
                error: format!("the collector does not answer: {error}"),
            },
        }
    }

    pub(super) fn outcome(&self, response: &Response<Bytes>, spans: usize) -> Outcome {
        let status = response.status();
        let body: Value = serde_json::from_slice(response.body()).unwrap_or_default();
        if status.is_success() {
            let kind = response.headers().get(CONTENT_TYPE);
            let is_page = kind.is_some_and(|kind| kind.as_bytes().starts_with(b"text/html"));
            if is_page && response.body().trim_ascii_start().starts_with(b"<") {
                return Outcome::failed(
                    "the collector's URL leads to a web page, not to an OTLP endpoint",
                );
            }
            return self.partial_success(&body["partialSuccess"], spans);
        }
        let error = match self.message(&body["message"]).as_str() {
            "" => format!("the collector answers {status}"),
            message => format!("the collector answers {status}: {message}"),
        };
        match status.as_u16() {
            429 | 502..=504 => Outcome::Retryable {
                delay: outbox::retry_after(response.headers()),
                error,
            },
            400 => Outcome::Rejected { spans, error },
            413 => Outcome::Rejected {
                spans,
                error: format!("{error}; lower OTEL_BSP_MAX_EXPORT_BATCH_SIZE"),
            },
            415 => Outcome::Failed(format!(
                "{error}; use a collector that accepts OTLP as JSON"
            )),
            _ => Outcome::Failed(error),
        }
    }

    fn partial_success(&self, partial: &Value, sent: usize) -> Outcome {
        let message = self.message(&partial["errorMessage"]);
        // A 64-bit integer may be a number or a string.
        let count = &partial["rejectedSpans"];
        let count = count.as_u64().or_else(|| count.as_str()?.parse().ok());
        match count.unwrap_or(0).min(sent as u64) as usize {
            0 => Outcome::Accepted(message),
            spans if message.is_empty() => Outcome::Rejected {
                spans,
                error: "the collector rejects spans; see its log".to_owned(),
            },
            spans => Outcome::Rejected {
                spans,
                error: format!("the collector rejects spans: {message}"),
            },
        }
    }

    /// Makes the collector's text fit for the log. It may quote the key that it has refused.
    fn message(&self, text: &Value) -> String {
        let mut text = text
            .as_str()
            .unwrap_or_default()
            .replace(char::is_control, " ");
        let values = self
            .headers
            .values()
            .filter_map(|value| value.to_str().ok());
        let words = values
            .chain(self.url.query())
            .flat_map(|value| value.split([' ', '&', '=']));
        for secret in words.filter(|word| word.len() >= SECRET_BYTES_MIN) {
            text = text.replace(secret, "…");
        }
        text.chars().take(MESSAGE_CHARS_MAX).collect()
    }
}
