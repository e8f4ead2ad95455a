//! Distributed tracing: the section `[tracing]`.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};

/// Where a process exports spans, and which requests it samples.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct TracingSettings {
    /// A collector's OTLP/HTTP endpoint, such as `http://127.0.0.1:4318`. `/v1/traces` is added unless the URL ends with it.
    /// Default none: tracing is off.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub otlp_url: Option<String>,
    /// A file of HTTP headers for the collector, one `Name: value` per line, such as an API key. Default none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub otlp_headers_file: Option<PathBuf>,
    /// Of the requests without a `traceparent`, one in this many is traced. Default 1,000; 0 for none.
    pub sample_one_in: u32,
    /// The most traces that one gateway starts in a second, including those that clients ask for. Default 100.
    pub traces_per_s_max: u32,
}

impl Default for TracingSettings {
    fn default() -> Self {
        Self {
            otlp_url: None,
            otlp_headers_file: None,
            sample_one_in: 1_000,
            traces_per_s_max: 100,
        }
    }
}

impl TracingSettings {
    /// The first invalid setting, and the rule that it breaks.
    pub(crate) fn violation(&self) -> Option<(&'static str, String)> {
        let url = self.otlp_url.as_deref()?;
        let host = url.strip_prefix("http://").or(url.strip_prefix("https://"));
        let rule =
            format!("the URL of an OTLP/HTTP endpoint, such as http://127.0.0.1:4318, not {url}");
        host.is_none_or(str::is_empty)
            .then_some(("tracing.otlp_url", rule))
    }
}
